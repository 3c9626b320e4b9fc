//! Ends a sweep whose first run under Maelstrom shows a broken set-up. It gets one message instead of a row for each run.

use std::cell::OnceCell;
use std::path::{Path, PathBuf};

use bench_data::record::{RunOutcome, Status};
use bench_data::spec::backend::Backend;
use bench_evidence::store::maelstrom_log::SilentExit;
use bench_runner::runner::probe;
use jiff::Timestamp;

use crate::campaign::sweep::Options;
use crate::campaign::sweep::checks::ensure_no_fault_of_maelstrom;
use crate::campaign::sweep::scheduler::Job;
use crate::engine::child::{LOG_FILE, silent_exit_in};
use crate::engine::jvm;
use crate::engine::locate::Launcher;
use crate::preflight::CheckResult;
use crate::preflight::start::StartCheck;
use crate::store::Snapshot;
use crate::store::folder::MAELSTROM_FILE;

/// The check that the first run of a wave completes.
pub(super) struct FirstRun {
    launcher: Launcher,
    /// The folder that the user has named.
    directory: PathBuf,
    /// Present if the preflight checks have not waited for Maelstrom to load.
    unfinished: Option<StartCheck>,
    /// Whether the set-up had given a result before this wave. It is read at the first failure.
    had_worked: OnceCell<bool>,
    has_hung: bool,
    /// Whether a run has shown if the set-up works.
    pub(crate) is_decided: bool,
}

impl FirstRun {
    pub(crate) fn new(
        launcher: Launcher,
        directory: &Path,
        unfinished: Option<StartCheck>,
    ) -> FirstRun {
        FirstRun {
            launcher,
            directory: directory.to_owned(),
            unfinished,
            had_worked: OnceCell::new(),
            has_hung: false,
            is_decided: false,
        }
    }

    /// Fails if every run would end like that of `job`. Otherwise returns its `outcome`, with what is known of the set-up.
    pub(crate) fn examine(
        &mut self,
        job: &Job,
        outcome: RunOutcome,
        options: &Options,
    ) -> anyhow::Result<RunOutcome> {
        let outcome = match self.exit_only_behind_script(job, &outcome) {
            None if self.hangs_before_any_node(&outcome) => self.blame_script_for_hang(&outcome),
            None => outcome,
            Some(exit) if exit.are_all_silent => blame_script(&exit),
            // Another node may have worked, so the crash counts, and the next one gets the same words.
            Some(_) => {
                return Ok(
                    outcome.with_detail("the node does start outside your script for Maelstrom")
                );
            }
        };

        self.is_decided = !outcome.is_transient();
        if outcome.status() != Status::RunnerFailed {
            return Ok(outcome);
        }
        if let Some(start) = self.unfinished.take() {
            ensure_no_fault_of_maelstrom(vec![start.after_failure(&outcome)], options)?;
        }

        if !outcome.is_transient() && !self.had_worked() {
            let fault = CheckResult::fault(
                "maelstrom",
                format!(
                    "{} failed in the first run: {}",
                    self.launcher.program.display(),
                    outcome.reason()
                ),
                format!(
                    "repair that set-up; the run's output is in {}",
                    job.directory.join(LOG_FILE).display()
                ),
            );
            ensure_no_fault_of_maelstrom(vec![fault], options)?;
        }
        Ok(outcome)
    }

    /// Finds a node that has exited before any message, behind a user's script that has never worked, although the
    /// same command starts here.
    fn exit_only_behind_script(&self, job: &Job, outcome: &RunOutcome) -> Option<SilentExit> {
        if outcome.status() != Status::Crashed
            || !jvm::is_users_script(&self.launcher)
            || self.had_worked()
        {
            return None;
        }

        let exit = silent_exit_in(&job.directory)?;
        // The preflight checks may have started the node with other values.
        // After a signal, the sweep stops by itself.
        let starts = probe::probe(&job.node, &job.run.settings).is_ok_and(|start| start.is_ok());
        starts.then_some(exit)
    }

    /// Returns whether a user's script has timed out before launching a node, and has never produced a result.
    fn hangs_before_any_node(&self, outcome: &RunOutcome) -> bool {
        outcome.status() == Status::TimedOut
            && outcome.is_before_start()
            && jvm::is_users_script(&self.launcher)
            && !self.had_worked()
    }

    /// A script may be slow only at its first start, so it takes a second hang to end the sweep.
    fn blame_script_for_hang(&mut self, killed: &RunOutcome) -> RunOutcome {
        let reason = format!(
            "it printed nothing, launched no node, and was {}",
            killed.reason()
        );
        let outcome = RunOutcome::failed(Status::RunnerFailed, reason);
        if std::mem::replace(&mut self.has_hung, true) {
            outcome
        } else {
            outcome.transient()
        }
    }

    fn had_worked(&self) -> bool {
        *self.had_worked.get_or_init(|| self.has_worked())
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

        let sweep = Snapshot::read(&self.directory).and_then(|stored| stored.runs());
        let sweep = sweep.unwrap_or_default();
        let attempts = sweep.attempts();
        attempts.iter().map(|attempt| attempt.record).any(|record| {
            record.run.backend() == Backend::Maelstrom
                && record.is_result()
                && record.measured.started_at.map(Timestamp::as_second) >= since
        })
    }
}

fn blame_script(
    SilentExit {
        node,
        status,
        stderr,
        ..
    }: &SilentExit,
) -> RunOutcome {
    let stderr = stderr.trim_end_matches('.');
    let reason = format!(
        "{node} exited with {status} before any node had sent a message, and printed: {stderr}. The node does start \
         outside the script, so compare its variables, arguments, interpreter, libraries and files where Maelstrom runs"
    );
    RunOutcome::failed(Status::RunnerFailed, reason)
}

fn second_of_last_change(file: &Path) -> Option<i64> {
    let modified = file.metadata().and_then(|file| file.modified()).ok()?;
    Timestamp::try_from(modified).ok().map(Timestamp::as_second)
}
