//! The number of the stored format, and all that is known about the formats before it.
//!
//! A folder whose `sweep.toml` has no number, and a bare CSV file, are converted as they are read, which changes no file.
//! The first command that writes such a folder [stores](store) the converted rows, and only then the number.
//!
//! | module | converts |
//! |---|---|
//! | `description` | `sweep.toml` |
//! | `cut_short`, `steady_state` | rows |
//! | `failures` | what the stored runs say about a failure |
//! | `searches` | searches that an earlier release has ended, in any format |
//! | `extension` | the plan in `extension.toml` |
//! | `node` | `origin.toml` and `source.toml` |
//! | `versions` | versions without `version.toml` |
//! | `ignore` | `.gitignore` |
//! | `shards` | shards without `sweep.toml` |
//!
//! To change the format, raise [`FORMAT`], and convert the folders with a lower number here.

mod cut_short;
pub(super) mod description;
pub(crate) mod extension;
pub(super) mod failures;
pub(super) mod ignore;
pub(super) mod node;
pub(super) mod searches;
pub(crate) mod shards;
mod steady_state;
pub(super) mod versions;

use std::path::Path;

use anyhow::ensure;
use bench_data::record::RunRecord;
use bench_data::record::all_runs::{self, ALL_RUNS_FILE};
use bench_data::record::attempts::{self, ATTEMPTS_FILE};
use bench_data::record::csv_file::CsvFile;

pub(crate) use self::cut_short::has_cut_short_runs;
use super::Snapshot;
use super::folder::replace_file;

/// The format that this release writes.
pub const FORMAT: u32 = 1;

/// Refuses a `file` whose `format` is that of a later release, which may mean something else by the same keys.
pub(super) fn ensure_known(format: Option<u32>, file: &Path) -> anyhow::Result<()> {
    ensure!(
        format <= Some(FORMAT),
        "{} has format {}, but bench-cli {} knows only formats up to {FORMAT}; upgrade bench-cli",
        file.display(),
        format.unwrap_or_default(),
        super::VERSION
    );
    Ok(())
}

/// Converts the `rows` of a file with this `format`. Returns whether that has changed any.
pub(crate) fn rows<'r>(
    format: Option<u32>,
    rows: impl IntoIterator<Item = &'r mut RunRecord>,
) -> bool {
    if format.is_some() {
        return false;
    }
    let mut has_changed = false;
    for row in rows {
        has_changed |= cut_short::convert(row);
        has_changed |= steady_state::convert(row);
    }
    has_changed
}

/// Converts the tables of the `stored` sweep on the disk, so that its `sweep.toml` may get the number. `csv` is its open
/// `sweep.csv`, which has these `records`. Converting twice does no harm, so a kill at any point loses nothing.
pub(crate) fn store(
    stored: &Snapshot,
    csv: &mut CsvFile,
    records: &mut [RunRecord],
) -> anyhow::Result<()> {
    let (folder, format) = (stored.path(), stored.format());
    if format.is_some() {
        return Ok(());
    }
    if rows(format, &mut *records) {
        csv.rewrite(records)?;
    }

    // A damaged table is reported by whoever needs it.
    if let Ok(mut replaced) = attempts::read(folder)
        && rows(
            format,
            replaced.iter_mut().map(|attempt| &mut attempt.record),
        )
    {
        replace_file(&folder.join(ATTEMPTS_FILE), &attempts::to_csv(&replaced))?;
    }
    if let Ok(Some(mut entries)) = all_runs::read(folder)
        && rows(format, entries.iter_mut().map(|entry| &mut entry.record))
    {
        replace_file(
            &folder.join(ALL_RUNS_FILE),
            &all_runs::to_csv(&entries, records),
        )?;
    }
    Ok(())
}
