//! The attempts that were not correct. Each has one [`Blame`], which results, tables, gates and exit statuses read.

use std::collections::HashSet;

use bench_data::record::RunRecord;
use bench_data::spec::RunSpec;
use bench_data::spec::run::ConfigurationId;

use super::Blame;
use super::Proof;
use crate::runs::{Attempt, PartitionKind, Purpose};

/// An attempt that was not correct.
#[derive(Clone, Copy, Debug)]
pub struct Failure<'a> {
    pub attempt: Attempt<'a>,
    pub blame: Blame,
    pub chooser: Chooser,
    /// Whether the same run was attempted again, and did not fail then.
    pub(crate) did_not_repeat: bool,
}

/// Who has chosen the configuration of a run. The exit status covers the user's, whatever is to blame for a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Chooser {
    /// The user has listed it.
    User,
    /// The node's source has these values.
    Source,
    /// It was only tried: by a search, with partitions, or in a forecast.
    Sweep,
}

impl Failure<'_> {
    /// Returns whether the user has asked about this configuration, and the attempt says something about it.
    pub fn is_requested(&self) -> bool {
        self.chooser != Chooser::Sweep && self.blame != Blame::Machine
    }

    pub fn is_only_tried(&self) -> bool {
        self.chooser == Chooser::Sweep && self.blame != Blame::Machine
    }

    pub fn is_flaky(&self) -> bool {
        self.is_requested() && self.did_not_repeat
    }

    /// Returns whether a sweep has the exit status 1 because of this attempt, whatever its result.
    pub fn fails_sweep(&self) -> bool {
        self.is_requested() && !self.did_not_repeat
    }

    /// Returns the partitions that the sweep has added to the run.
    pub(crate) fn partition_kind(&self) -> Option<PartitionKind> {
        self.attempt
            .has_added_partitions()
            .then(|| PartitionKind::of(self.run()))
    }

    pub(crate) fn run(&self) -> &RunSpec {
        &self.attempt.record.run
    }
}

impl<'a> Proof<'a> {
    /// Lists every attempt that was not correct.
    pub fn failures(self) -> Vec<Failure<'a>> {
        let mut failures = self.failures_and_hangs();
        failures.retain(|failure| !failure.attempt.record.is_ok());
        failures
    }

    /// Lists the failures, and the runs that have the status `ok` although a node may have hung.
    pub(crate) fn failures_and_hangs(self) -> Vec<Failure<'a>> {
        let mut attempts = self.runs.attempts();
        let controls = self.failed_controls();
        attempts.retain(|attempt| attempt.has_failed_or_hung(&controls));
        if attempts.is_empty() {
            return Vec::new();
        }

        let listed: HashSet<ConfigurationId> = self
            .runs
            .grid()
            .iter()
            .map(|row| row.run.configuration())
            .collect();
        let mut failures = Vec::new();
        for &attempt in &attempts {
            let last = match attempt.retried {
                Some(_) => attempts
                    .iter()
                    .copied()
                    .find(|last| last.is_failed_repetition_of(attempt)),
                None => Some(attempt),
            };
            failures.push(Failure {
                attempt,
                blame: self.blame(attempt, last),
                chooser: self.chooser(attempt, &listed),
                did_not_repeat: last.is_none(),
            });
        }
        self.blame_parameters(&mut failures);

        // With `--answer-only`, the listed values are only candidates for the search.
        if self.runs.is_only_answer()
            || self
                .runs
                .notes()
                .planning
                .is_some_and(|planning| planning.answer_only)
        {
            for failure in &mut failures {
                if failure.chooser == Chooser::User
                    && failure.blame.is_value()
                    && self.has_control_runs()
                {
                    failure.chooser = Chooser::Sweep;
                }
            }
        }
        failures
    }

    fn chooser(self, attempt: Attempt<'_>, listed: &HashSet<ConfigurationId>) -> Chooser {
        let run = &attempt.record.run;
        if attempt.variant != self.runs.variant() || attempt.has_added_partitions() {
            Chooser::Sweep
        } else if attempt.purpose == Purpose::AsWritten || self.runs.has_source_values(run) {
            Chooser::Source
        } else if run
            .batch_timeout_ms()
            .is_some_and(|ms| self.runs.notes().former_timeouts_ms.contains(&ms))
        {
            Chooser::Sweep
        } else if attempt.purpose == Purpose::Grid || listed.contains(&run.configuration()) {
            Chooser::User
        } else {
            Chooser::Sweep
        }
    }
}

impl Attempt<'_> {
    fn has_failed_or_hung(self, failed_controls: &[&RunRecord]) -> bool {
        match self.purpose {
            Purpose::Control => (failed_controls.iter()).any(|control| control.is(self.record)),
            // A short run that was stopped for its messages has checked nothing.
            _ if self.length.is_some() && self.record.storm().is_some() => false,
            Purpose::Partitions => !self.record.is_ok(),
            _ => {
                !self.record.is_ok()
                    || self.retried.is_none() && self.record.causes().fatal().is_some()
            }
        }
    }

    fn is_failed_repetition_of(self, earlier: Attempt<'_>) -> bool {
        self.retried.is_none()
            && self.purpose == earlier.purpose
            && self.record.has_failed()
            && self.record.run.identity() == earlier.record.run.identity()
    }
}
