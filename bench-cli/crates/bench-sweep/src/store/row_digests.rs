//! The file `.measured`, which records the code that made each row of the `sweep.csv` beside it.
//!
//! Each line is a *row digest*: the digest of the node, and the fingerprint of a row. A row digest is
//! true in any folder, so git cannot make this file vouch for the rows of other code.

use std::collections::HashSet;
use std::fs::File;
use std::hash::Hasher as _;
use std::io::Write as _;
use std::path::Path;

use anyhow::Context as _;
use bench_data::record::{RunRecord, attempts};
use siphasher::sip::SipHasher13;

use super::folder::read_optional_text;

pub(crate) const ROW_DIGESTS_FILE: &str = ".measured";

/// Returns the fingerprints that `folder` has for `node_digest`, or `None` if it has no row digests at all.
pub(crate) fn read(folder: &Path, node_digest: &str) -> Option<HashSet<String>> {
    let text = read_optional_text(&folder.join(ROW_DIGESTS_FILE))?;
    let fingerprints = text
        .lines()
        .filter_map(|line| line.strip_prefix(node_digest));
    Some(fingerprints.map(|rest| rest.trim().to_owned()).collect())
}

/// Records that the node with `node_digest` has made `rows` in `folder`. Call this before the rows are written. Shards and
/// sweeps of the bundled node have no digest, and get no row digests.
pub(crate) fn add_rows(
    folder: &Path,
    node_digest: Option<&str>,
    rows: &[RunRecord],
) -> anyhow::Result<()> {
    let Some(node_digest) = node_digest else {
        return Ok(());
    };
    let fingerprints = rows.iter().map(fingerprint);
    let known = read(folder, node_digest).unwrap_or_default();
    let mut lines = String::new();
    for fingerprint in fingerprints.filter(|fingerprint| !known.contains(fingerprint)) {
        // The line break comes first, in case a full disk has cut off the last line.
        lines += &format!("\n{node_digest} {fingerprint}");
    }
    if lines.is_empty() {
        return Ok(());
    }

    let path = folder.join(ROW_DIGESTS_FILE);
    let file = File::options().create(true).append(true).open(&path);
    file.and_then(|mut file| {
        file.write_all(lines.as_bytes())?;
        file.sync_data()
    })
    .with_context(|| format!("cannot write {}", path.display()))
}

/// Hashes the main figures of `row`. They are rounded, so that a spreadsheet may save the table.
pub(crate) fn fingerprint(row: &RunRecord) -> String {
    const COLUMNS: [&str; 7] = [
        "batch_timeout_ms",
        "repetition",
        "operations",
        "msgs_per_op",
        "stable_p50_ms",
        "stable_max_ms",
        "lost_count",
    ];

    let fields = attempts::to_fields(row);
    let mut hasher = SipHasher13::new();
    for column in COLUMNS {
        let figure = fields.get(column).and_then(|text| text.parse::<f64>().ok());
        hasher.write(format!("{:.2},", figure.unwrap_or(f64::NAN)).as_bytes());
    }
    format!("{:016x}", hasher.finish())
}
