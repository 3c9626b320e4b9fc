//! Which attempts count as failures, and what each means for the sweep.

use std::collections::HashSet;

use super::{Attempt, Purpose, SweepRuns};

use crate::spec::run::ConfigurationId;

/// An attempt that was not correct.
#[derive(Clone, Copy, Debug)]
pub struct Failure<'a> {
    pub kind: FailureKind,
    pub attempt: Attempt<'a>,
    /// Whether the same run was attempted again, and did not fail then.
    pub did_not_repeat: bool,
}

/// What a failure means for the sweep. That depends on its configuration, and not on the purpose of its run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FailureKind {
    /// The node failed at a value of the grid.
    Grid,
    /// The node failed with the values that its source has.
    AsWritten,
    /// One of those two, but the failure did not repeat.
    Flaky,
    /// The node failed at a value that only the search tried, with partitions, or in a forecast.
    Explored,
    /// The attempt says nothing about this build of the node.
    NoResult,
}

impl SweepRuns {
    /// Lists every attempt that was not correct.
    pub fn failures(&self) -> Vec<Failure<'_>> {
        let attempts = self.attempts();
        // A short run that was stopped for its messages has checked nothing.
        let checked = attempts
            .iter()
            .filter(|attempt| attempt.length.is_none() || attempt.record.storm().is_none());
        let failed = checked
            .filter(|attempt| !attempt.record.is_ok() && attempt.purpose != Purpose::Control);
        let failed: Vec<Attempt<'_>> = failed.copied().collect();
        if failed.is_empty() {
            return Vec::new();
        }
        let listed: HashSet<ConfigurationId> = self
            .grid
            .iter()
            .map(|row| row.run.configuration())
            .collect();
        let mut failures = Vec::new();
        for &attempt in &failed {
            let did_not_repeat = attempt.retried.is_some()
                && !failed
                    .iter()
                    .any(|last| last.is_failed_repetition_of(attempt));
            let kind = match self.failure_kind(attempt, &listed) {
                FailureKind::Grid | FailureKind::AsWritten if did_not_repeat => FailureKind::Flaky,
                kind => kind,
            };
            failures.push(Failure {
                kind,
                attempt,
                did_not_repeat,
            });
        }
        failures
    }

    fn failure_kind(&self, attempt: Attempt<'_>, listed: &HashSet<ConfigurationId>) -> FailureKind {
        let run = &attempt.record.run;
        if !attempt.is_result() {
            FailureKind::NoResult
        } else if attempt.design != self.design || attempt.purpose == Purpose::Partitions {
            FailureKind::Explored
        } else if attempt.purpose == Purpose::AsWritten || self.is_as_written(run) {
            FailureKind::AsWritten
        } else if run
            .batch_timeout_ms()
            .is_some_and(|ms| self.former_timeouts_ms.contains(&ms))
        {
            FailureKind::Explored
        } else if attempt.purpose == Purpose::Grid || listed.contains(&run.configuration()) {
            FailureKind::Grid
        } else {
            FailureKind::Explored
        }
    }
}

impl Attempt<'_> {
    pub(crate) fn is_failed_repetition_of(self, earlier: Attempt<'_>) -> bool {
        self.retried.is_none()
            && self.purpose == earlier.purpose
            && self.is_result()
            && self.record.run.repetition == earlier.record.run.repetition
            && self.record.run.identity() == earlier.record.run.identity()
    }
}
