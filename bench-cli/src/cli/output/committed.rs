//! Finds the reports and plots that are committed to git and still match the committed runs.
//!
//! A report also depends on what lies around its sweep, such as earlier versions and today's code. If a command that has
//! measured nothing wrote it again, `git switch` could refuse to leave the branch.

use std::collections::BTreeSet;
use std::path::Path;

use bench_source::TrackedFiles;
use bench_sweep::record::ALL_RUNS_FILE;
use bench_sweep::spec::file::SPEC_FILE;
use bench_sweep::store::folder::CSV_FILE;

use super::artifacts::REPORT;

#[derive(Debug, Default)]
pub(super) struct Committed(BTreeSet<String>);

impl Committed {
    /// Finds the committed files of the sweep in `folder`. It finds none if the record has changed since, or if the user
    /// has deleted the report to have everything drawn again.
    pub fn in_folder(folder: &Path) -> Committed {
        let tracked = TrackedFiles::in_folder(folder).unwrap_or_default();
        let has_changed = [SPEC_FILE, ALL_RUNS_FILE, REPORT]
            .iter()
            .any(|name| tracked.changed.contains(*name));
        if has_changed || !tracked.unchanged.contains(CSV_FILE) {
            return Committed::default();
        }
        Committed(tracked.unchanged)
    }

    pub fn has(&self, name: &str) -> bool {
        self.0.contains(name)
    }
}
