//! Checks that the files in a sweep's folder belong together. Git replaces or removes the files that it tracks, and
//! leaves the others, so a folder can hold parts of two sweeps, or half of one.

use std::path::{Path, PathBuf};

use bench_data::record::csv_file;
use bench_data::spec::file::SPEC_FILE;

use super::code::Code;
use super::folder::{self, CSV_FILE, ORIGIN_FILE, RUNS_FOLDER, SHARDS_FOLDER, files_in, has_runs};
use super::origin::{Origin, digest_in_spec};
use super::receipts::{self, RECEIPTS_FILE};
use super::{SweepFolder, manifest};
use crate::engine::child::LOG_FILE;

/// Why the runs in a folder cannot be credited to any code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Flaw {
    Replaced(PathBuf),
    Missing(PathBuf),
}

impl std::fmt::Display for Flaw {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (Flaw::Replaced(file) | Flaw::Missing(file)) = self;
        let file = file.strip_prefix(".").unwrap_or(file).display();
        match self {
            Flaw::Replaced(_) => write!(
                formatter,
                "{file} does not match the rest of its sweep (git may have replaced it)"
            ),
            Flaw::Missing(_) => write!(formatter, "{file} is missing"),
        }
    }
}

impl Flaw {
    /// Examines the folder `sweep` before its runs are reused.
    pub(crate) fn find(sweep: &Path) -> Option<Flaw> {
        if SweepFolder::open(sweep).is_self_contained() {
            return None;
        }
        missing_file(sweep)
            .map(Flaw::Missing)
            .or_else(|| Flaw::find_replaced(sweep))
    }

    /// Examines the folder `sweep` before it is shown or gated, for which `sweep.toml` and `sweep.csv` are enough.
    pub fn find_replaced(sweep: &Path) -> Option<Flaw> {
        let folder = SweepFolder::open(sweep);
        if !has_runs(sweep) || folder.is_self_contained() {
            return None;
        }
        let replaced = replaced_file(sweep, sweep).map(|name| sweep.join(name));
        if !folder.reads_working_material() {
            return replaced.map(Flaw::Replaced);
        }
        replaced
            .or_else(|| replaced_in_answer(sweep, &Code::read(sweep)))
            .map(Flaw::Replaced)
    }
}

/// Lists the entries of `committed` that make the sweep in `rest` whole again, after git has taken them from it.
/// Returns `None` unless the receipts in `rest` vouch for them.
pub(crate) fn entries_that_complete(rest: &Path, committed: &Path) -> Option<Vec<PathBuf>> {
    let is_vouched_for = rest.join(RECEIPTS_FILE).exists()
        && digest_in_spec(committed).is_some()
        && folder::has_rows(committed)
        && replaced_file(rest, committed).is_none();
    if !is_vouched_for
        || missing_file(rest)
            .or_else(|| missing_file(committed))
            .is_some()
    {
        return None;
    }

    let mut entries = vec![SPEC_FILE.into(), CSV_FILE.into()];
    let code = Code::read(rest);
    if replaced_in_answer(rest, &code).is_some() {
        if replaced_in_answer(committed, &code).is_some() || !manifest::is_claimed(committed) {
            return None;
        }
        entries.push(manifest::FOLDER.into());
    }
    Some(entries)
}

/// Returns whether the files that identify the code in `folder` are not those of its `sweep.toml` and its rows.
pub(crate) fn has_files_of_other_sweep(folder: &Path) -> bool {
    replaced_file(folder, folder).is_some()
}

/// Returns whether git has left only `sweep.toml` to identify the code, and the parts are of other code.
pub(crate) fn has_foreign_parts(sweep: &Path) -> bool {
    let own = digest_in_spec(sweep).filter(|_| !sweep.join(ORIGIN_FILE).exists());
    own.is_some_and(|own| {
        parts(sweep)
            .iter()
            .filter_map(|part| Origin::claimed(part).ok()??.node_digest())
            .any(|digest| digest != own)
    })
}

/// Finds a file in the folder `answer` of `sweep` that is not from `code`.
fn replaced_in_answer(sweep: &Path, code: &Code) -> Option<PathBuf> {
    for part in parts(sweep).iter().filter(|part| folder::has_rows(part)) {
        if let Some(name) = replaced_file(part, part) {
            return Some(part.join(name));
        }
        if code.compare(&Code::read(part)).is_other() {
            return Some(part.join(CSV_FILE));
        }
    }
    None
}

/// Names a file that is not from the node which `folder` claims. `sweep.toml` and `sweep.csv` are read in `committed`.
fn replaced_file(folder: &Path, committed: &Path) -> Option<&'static str> {
    let in_spec = digest_in_spec(committed);
    let Ok(origin) = Origin::claimed(folder) else {
        return in_spec.and(Some(ORIGIN_FILE));
    };
    let claimed = origin?.node_digest()?;
    if in_spec.is_some_and(|digest| digest != claimed) {
        return Some(SPEC_FILE);
    }

    // Receipts are optional: not every format has them, and users need not commit them.
    let known = receipts::read(folder, &claimed)?;
    let rows = csv_file::read(&committed.join(CSV_FILE)).ok()?.records;
    rows.iter()
        .any(|row| !known.contains(&receipts::fingerprint(row)))
        .then_some(CSV_FILE)
}

fn missing_file(sweep: &Path) -> Option<PathBuf> {
    if sweep.join(SHARDS_FOLDER).exists() {
        return None;
    }

    let has_origin = matches!(Origin::read(sweep), Ok(Some(origin)) if origin.is_whole);
    let has_receipts = sweep.join(RECEIPTS_FILE).exists();
    let mut required = Vec::new();
    if has_origin || has_receipts || has_run_logs(sweep) {
        required.push(sweep.join(CSV_FILE));
    }
    if has_receipts {
        required.push(sweep.join(SPEC_FILE));
    }
    for part in parts(sweep).iter().filter(|part| has_run_logs(part)) {
        required.push(part.join(CSV_FILE));
    }
    if folder::build_in(sweep).source.is_some()
        && has_runs(sweep)
        && digest_in_spec(sweep).is_none()
    {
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

fn parts(sweep: &Path) -> Vec<PathBuf> {
    SweepFolder::on_disk(sweep)
        .parts_of_answer()
        .iter()
        .map(SweepFolder::path)
        .collect()
}
