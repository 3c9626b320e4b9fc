//! Tells a folder in which a sweep has run from one that git or a copy has brought.

use std::path::Path;

use bench_data::spec::file::SPEC_FILE;
use bench_source::TrackedFiles;

use super::SweepFolder;
use super::folder::{self, IGNORE_FILE, RUNS_FOLDER};
use super::ignore::is_marked_as_measured_here;
use super::receipts::RECEIPTS_FILE;

/// The files of a sweep that git tracks. Anyone who can commit may have written them.
struct Committed(Vec<String>);

impl Committed {
    fn in_folder(sweep: &Path) -> Committed {
        let tracked = TrackedFiles::in_folder(sweep).into_iter();
        Committed(
            tracked
                .flat_map(|files| files.unchanged.into_iter().chain(files.changed))
                .collect(),
        )
    }

    fn has(&self, name: &str) -> bool {
        self.0.iter().any(|file| file == name)
    }

    fn has_logs(&self) -> bool {
        let mut names = self.0.iter().flat_map(|file| Path::new(file).iter());
        names.any(|name| name == RUNS_FOLDER)
    }
}

/// Returns whether the sweep in `folder` has run there. That leaves several files, and any of them is evidence unless
/// git has brought it. `leaves_logs` is false for a sweep that starts no process.
pub(super) fn has_run_here(sweep: &Path, leaves_logs: bool) -> bool {
    let committed = Committed::in_folder(sweep);
    if !leaves_logs && !committed.has(SPEC_FILE) {
        return true;
    }

    let has_own_logs = has_runs_folder(sweep) && !committed.has_logs();
    let has_own_receipts = sweep.join(RECEIPTS_FILE).exists() && !committed.has(RECEIPTS_FILE);
    let has_own_mark = is_marked_as_measured_here(sweep) && !committed.has(IGNORE_FILE);
    has_own_logs || has_own_receipts || has_own_mark
}

fn has_runs_folder(sweep: &Path) -> bool {
    let parts = SweepFolder::on_disk(sweep).parts_of_answer();
    sweep.join(RUNS_FOLDER).is_dir()
        || parts
            .iter()
            .any(|part| part.path().join(RUNS_FOLDER).is_dir())
}

/// Returns whether the file `name` is committed, and the sweep has begun on another machine. Runs that were added in a
/// clone do not make that file its owner's.
pub(super) fn is_from_elsewhere(sweep: &Path, name: &str) -> bool {
    let committed = Committed::in_folder(sweep);
    committed.has(name) && (committed.has_logs() || !has_log_of_first_row(sweep))
}

fn has_log_of_first_row(sweep: &Path) -> bool {
    // Rows that cannot be read vouch for nothing.
    let rows = folder::records_in(sweep).unwrap_or_default();
    rows.first().is_some_and(|row| {
        let log = Path::new(&row.measured.log);
        let is_inside = log.starts_with(RUNS_FOLDER) && log.iter().all(|name| name != "..");
        is_inside && sweep.join(log).is_file()
    })
}
