//! Checks that the files in a sweep's folder belong together. Git replaces or removes the files that it tracks, and
//! leaves the others, so a folder can hold parts of two sweeps, or half of one.

use std::path::{Path, PathBuf};

use bench_data::record::csv_file;
use bench_data::spec::file::SPEC_FILE;

use super::code::Code;
use super::folder::{CSV_FILE, ORIGIN_FILE, RUNS_FOLDER, SHARDS_FOLDER, files_in};
use super::row_digests::{self, ROW_DIGESTS_FILE};
use super::sweep_folder::parts_on_disk;
use super::{Snapshot, manifest, upgrade};
use crate::engine::child::LOG_FILE;

/// Why the runs in a folder cannot be credited to any code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Flaw {
    Replaced(PathBuf),
    Missing(PathBuf),
    /// The file has runs that cannot be resumed.
    CutShort(PathBuf),
}

impl std::fmt::Display for Flaw {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (Flaw::Replaced(file) | Flaw::Missing(file) | Flaw::CutShort(file)) = self;
        let file = file.strip_prefix(".").unwrap_or(file).display();
        match self {
            Flaw::Replaced(_) => write!(
                formatter,
                "{file} does not match the rest of its sweep (git may have replaced it)"
            ),
            Flaw::Missing(_) => write!(formatter, "{file} is missing"),
            Flaw::CutShort(_) => write!(formatter, "{file} has runs that were cut short"),
        }
    }
}

impl Flaw {
    /// Examines the `sweep` before its runs are reused.
    pub(crate) fn find(sweep: &Snapshot) -> Option<Flaw> {
        if let Some(flaw) = Flaw::find_cut_short(sweep) {
            return Some(flaw);
        }
        if sweep.folder().is_self_contained() {
            return None;
        }
        missing_file(sweep)
            .map(Flaw::Missing)
            .or_else(|| Flaw::find_replaced(sweep))
    }

    pub(crate) fn find_cut_short(sweep: &Snapshot) -> Option<Flaw> {
        upgrade::has_cut_short_runs(sweep).then(|| Flaw::CutShort(sweep.path().to_owned()))
    }

    /// Examines the `sweep` before it is shown or gated, for which `sweep.toml` and `sweep.csv` are enough.
    pub fn find_replaced(sweep: &Snapshot) -> Option<Flaw> {
        let folder = sweep.folder();
        if !sweep.has_runs() || folder.is_self_contained() {
            return None;
        }

        let replaced = replaced_file(sweep, sweep).map(|name| sweep.path().join(name));
        if !folder.reads_working_material() {
            return replaced.map(Flaw::Replaced);
        }
        replaced
            .or_else(|| replaced_in_answer(sweep, &Code::read(sweep)))
            .map(Flaw::Replaced)
    }
}

/// Lists the entries of `committed` that make the sweep `rest` whole again, after git has taken them from it.
/// Returns `None` unless the row digests in `rest` vouch for them.
pub(crate) fn entries_that_complete(rest: &Snapshot, committed: &Snapshot) -> Option<Vec<PathBuf>> {
    let is_vouched_for = rest.path().join(ROW_DIGESTS_FILE).exists()
        && committed.digest_in_spec().is_some()
        && committed.has_rows()
        && replaced_file(rest, committed).is_none();
    if !is_vouched_for || missing_file(rest).is_some() || missing_file(committed).is_some() {
        return None;
    }

    let mut entries = vec![SPEC_FILE.into(), CSV_FILE.into()];
    let code = Code::read(rest);
    if replaced_in_answer(rest, &code).is_some() {
        if replaced_in_answer(committed, &code).is_some() || !manifest::is_claimed(committed.path())
        {
            return None;
        }
        entries.push(manifest::FOLDER.into());
    }
    Some(entries)
}

/// Returns whether the files that identify the code in `folder` are not those of its `sweep.toml` and its rows.
pub(crate) fn has_files_of_other_sweep(folder: &Snapshot) -> bool {
    replaced_file(folder, folder).is_some()
}

/// Returns whether git has left only `sweep.toml` to identify the code, and the parts are of other code.
pub(crate) fn has_foreign_parts(sweep: &Snapshot) -> bool {
    let Some(own) = sweep.digest_in_spec() else {
        return false;
    };
    let mut digests =
        read_parts(sweep).filter_map(|part| part.claimed_origin().ok()??.node_digest());
    !sweep.path().join(ORIGIN_FILE).exists() && digests.any(|digest| digest != own)
}

/// Finds a file in the folder `answer` of `sweep` that is not from `code`.
fn replaced_in_answer(sweep: &Snapshot, code: &Code) -> Option<PathBuf> {
    for part in read_parts(sweep).filter(Snapshot::has_rows) {
        if let Some(name) = replaced_file(&part, &part) {
            return Some(part.path().join(name));
        }
        if code.compare(&Code::read(&part)).is_other() {
            return Some(part.path().join(CSV_FILE));
        }
    }
    None
}

/// Names a file that is not from the node which `folder` claims. `sweep.toml` and `sweep.csv` are read in `committed`.
fn replaced_file(folder: &Snapshot, committed: &Snapshot) -> Option<&'static str> {
    let in_spec = committed.digest_in_spec();
    let Ok(origin) = folder.claimed_origin() else {
        return in_spec.and(Some(ORIGIN_FILE));
    };
    let claimed = origin?.node_digest()?;
    if in_spec.is_some_and(|digest| digest != claimed) {
        return Some(SPEC_FILE);
    }

    // Row digests are optional, since users need not commit them.
    let known = row_digests::read(folder.path(), &claimed)?;
    let rows = csv_file::read(&committed.path().join(CSV_FILE))
        .inspect_err(|error| log::debug!("the row_digests are not checked: {error:#}"))
        .ok()?
        .records;
    rows.iter()
        .any(|row| !known.contains(&row_digests::fingerprint(row)))
        .then_some(CSV_FILE)
}

fn missing_file(stored: &Snapshot) -> Option<PathBuf> {
    let sweep = stored.path();
    if sweep.join(SHARDS_FOLDER).exists() {
        return None;
    }

    let has_origin = matches!(stored.origin(), Ok(Some(origin)) if origin.is_whole);
    let has_row_digests = sweep.join(ROW_DIGESTS_FILE).exists();
    let mut required = Vec::new();
    if has_origin || has_row_digests || has_run_logs(sweep) {
        required.push(sweep.join(CSV_FILE));
    }
    if has_row_digests {
        required.push(sweep.join(SPEC_FILE));
    }
    for part in parts(sweep).iter().filter(|part| has_run_logs(part)) {
        required.push(part.join(CSV_FILE));
    }
    if stored.build().source.is_some() && stored.has_runs() && stored.digest_in_spec().is_none() {
        required.push(sweep.join(ORIGIN_FILE));
    }
    required.into_iter().find(|file| !file.exists())
}

/// Returns whether the folder `answer` of `sweep` has logs of runs. Git ignores those, and so leaves them behind.
pub(crate) fn has_run_logs_in_answer(sweep: &Path) -> bool {
    parts(sweep).iter().any(|part| has_run_logs(part))
}

fn has_run_logs(folder: &Path) -> bool {
    files_in(&folder.join(RUNS_FOLDER))
        .iter()
        .any(|run| run.join(LOG_FILE).exists())
}

/// Lists the parts in the folder `answer` of `sweep`.
fn parts(sweep: &Path) -> Vec<PathBuf> {
    let all = parts_on_disk(sweep).into_iter();
    all.filter(|part| part.starts_with(manifest::FOLDER))
        .map(|part| sweep.join(part))
        .collect()
}

/// Leaves out a part that cannot be read, which the reader of the runs reports.
fn read_parts(sweep: &Snapshot) -> impl Iterator<Item = Snapshot> {
    let parts = parts(sweep.path()).into_iter();
    parts.filter_map(|part| sweep.read_part(&part).ok())
}
