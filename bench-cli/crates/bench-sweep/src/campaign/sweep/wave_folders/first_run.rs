//! Ends a sweep whose first run under Maelstrom shows a broken set-up. It gets one message instead of a row for each run.

use std::path::{Path, PathBuf};

use jiff::Timestamp;

use crate::analysis::SweepRuns;
use crate::campaign::sweep::Options;
use crate::campaign::sweep::checks::ensure_no_fault_of_maelstrom;
use crate::engine::locate::Launcher;
use crate::preflight::Finding;
use crate::preflight::start::StartCheck;
use crate::record::{Outcome, Status};
use crate::spec::backend::Backend;
use crate::store::folder::MAELSTROM_FILE;

/// The check that the first run of a wave completes.
pub(super) struct FirstRun {
    launcher: Launcher,
    /// The folder that the user has named.
    directory: PathBuf,
    /// Present if the preflight checks have not waited for Maelstrom to load.
    unfinished: Option<StartCheck>,
}

impl FirstRun {
    pub fn new(launcher: Launcher, directory: &Path, unfinished: Option<StartCheck>) -> FirstRun {
        FirstRun {
            launcher,
            directory: directory.to_owned(),
            unfinished,
        }
    }

    /// Fails if every run would end like this one, whose output is in `log`. Returns the check if the run has not
    /// decided it.
    pub fn examine(
        mut self,
        outcome: &Outcome,
        log: &Path,
        options: &Options,
    ) -> anyhow::Result<Option<FirstRun>> {
        if outcome.status() != Status::RunnerFailed {
            return Ok(None);
        }
        if let Some(start) = self.unfinished.take() {
            ensure_no_fault_of_maelstrom(vec![start.after_failure(outcome)], options)?;
        }
        if outcome.is_transient() {
            return Ok(Some(self));
        }

        if !self.has_worked() {
            let fault = Finding::fault(
                "maelstrom",
                format!(
                    "{} failed in the first run: {}",
                    self.launcher.program.display(),
                    outcome.reason()
                ),
                format!(
                    "repair that set-up; the run's output is in {}",
                    log.display()
                ),
            );
            ensure_no_fault_of_maelstrom(vec![fault], options)?;
        }
        Ok(None)
    }

    /// Returns whether Maelstrom has given a result in this folder since its script was last chosen or edited.
    fn has_worked(&self) -> bool {
        let files = [
            self.launcher.program.clone(),
            self.directory.join(MAELSTROM_FILE),
        ];
        // Start times are stored rounded down to seconds.
        let since = files
            .iter()
            .filter_map(|file| second_of_last_change(file))
            .max();

        let sweep = SweepRuns::read_so_far(&self.directory).unwrap_or_default();
        let attempts = sweep.attempts();
        attempts.iter().map(|attempt| attempt.record).any(|record| {
            record.run.backend() == Backend::Maelstrom
                && record.is_result()
                && record.measured.started_at.map(Timestamp::as_second) >= since
        })
    }
}

fn second_of_last_change(file: &Path) -> Option<i64> {
    let modified = file.metadata().and_then(|file| file.modified()).ok()?;
    Timestamp::try_from(modified).ok().map(Timestamp::as_second)
}
