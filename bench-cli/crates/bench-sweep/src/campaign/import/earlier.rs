//! An earlier import in the same folder, which a corrected command keeps as a version.

use std::path::{Path, PathBuf};

use bench_data::record::RunRecord;
use bench_data::record::table::Table;
use bench_data::spec::file::SPEC_FILE;

use crate::campaign::sweep::{CSV_FILE, StoredSweep};
use crate::store::Snapshot;
use crate::store::folder::RUNS_FOLDER;
use crate::store::versions::relocation::ensure_movable;
use crate::store::versions::{IsReport, VersionHistory};

/// Returns whether `folder` is known to hold an import, and no run that bench-cli has measured.
pub fn is_import(folder: &Path) -> bool {
    if folder.join(SPEC_FILE).exists() || folder.join(RUNS_FOLDER).exists() {
        return false;
    }

    // Every release has written its version into the rows that it measured, but a user may have cut that column.
    let has_version_column = bench_evidence::text::read_lossy(&folder.join(CSV_FILE))
        .is_ok_and(|text| Table::find(&text, &["bench_version"]).is_ok());
    has_version_column
        && StoredSweep::read(folder)
            .is_ok_and(|sweep| sweep.records.iter().all(RunRecord::is_from_elsewhere))
}

/// Moves the import in the locked `folder` aside, and returns where it is now.
///
/// # Errors
/// If its files cannot be moved.
pub fn keep_as_version(folder: &Path, is_report: IsReport) -> anyhow::Result<PathBuf> {
    ensure_movable(folder, is_report)?;

    let history = VersionHistory::read(&Snapshot::read(folder)?, true, None);
    let version = history.next_folder();
    history.archival(is_report).execute(&history.latest)?;
    Ok(version)
}
