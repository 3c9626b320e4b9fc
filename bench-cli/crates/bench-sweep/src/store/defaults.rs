//! Reads what the sweep in a folder supplies to the next command.

use std::collections::HashMap;
use std::path::Path;

use bench_source::TrackedFiles;

use super::attempts_table::AttemptsTable;
use super::folder::{self, RUNS_FOLDER};
use super::{SweepFolder, extension};
use crate::spec::defaults::StoredDefaults;
use crate::spec::file::DEFAULT_REPETITIONS;

impl StoredDefaults {
    /// Returns `None` if `folder` has no `sweep.toml`.
    ///
    /// # Errors
    /// If that file does not describe a sweep.
    pub fn read(folder: &Path) -> anyhow::Result<Option<StoredDefaults>> {
        let Some(mut description) = folder::description_in(folder)? else {
            return Ok(None);
        };
        if let Some(runs) = runs_of_every_configuration(folder) {
            description.file.repetitions = Some(runs);
        }

        // Resuming reports a damaged table of attempts.
        let attempts_table = AttemptsTable::read(folder)
            .ok()
            .flatten()
            .unwrap_or_default();
        Ok(Some(StoredDefaults {
            is_cloned: !has_run_here(folder),
            description,
            former_timeouts_ms: attempts_table.former_timeouts_ms,
        }))
    }
}

/// Returns whether a node has been started in `sweep`. That leaves a folder `runs`, which git does not bring.
fn has_run_here(sweep: &Path) -> bool {
    let parts = SweepFolder::on_disk(sweep).parts_of_answer();
    let has_runs_folder = sweep.join(RUNS_FOLDER).is_dir()
        || parts
            .iter()
            .any(|part| part.path().join(RUNS_FOLDER).is_dir());
    has_runs_folder && !has_committed_runs(sweep)
}

fn has_committed_runs(sweep: &Path) -> bool {
    TrackedFiles::in_folder(sweep).is_some_and(|tracked| {
        let mut files = tracked.unchanged.iter().chain(&tracked.changed);
        files.any(|file| Path::new(file).iter().any(|name| name == RUNS_FOLDER))
    })
}

/// Returns the number of runs that the whole grid has, after a command has finished runs for only a part of it.
///
/// `sweep.toml` then has the largest number, which nobody has asked of the other configurations.
fn runs_of_every_configuration(folder: &Path) -> Option<u32> {
    let extension = extension::read(folder).ok()??;
    let whole = folder::spec_in(folder).ok()??;
    let records = folder::records_in(folder).ok()?;
    if extension::missing_runs(&extension, &records).ok()? > 0 {
        return None;
    }

    let mut repetitions = HashMap::new();
    for record in &records {
        let highest = repetitions.entry(record.run.configuration()).or_insert(0);
        *highest = record.run.repetition.max(*highest);
    }

    let configurations = whole.run_count() / whole.grid.repetitions as usize;
    let mut fewest = whole.grid.repetitions;
    for run in whole.first_runs(configurations).ok()? {
        // A sweep skips configurations only if it was not given --runs for them.
        let runs = repetitions.get(&run.configuration()).copied();
        fewest = fewest.min(runs.unwrap_or(DEFAULT_REPETITIONS));
    }
    Some(fewest)
}
