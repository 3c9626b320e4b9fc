//! Keeps a search and its patch away from the timeouts that are shown to break the node.
//!
//! Failures seldom begin at one sharp timeout: a bounded queue overflows more often the longer it is filled. A few correct
//! runs just below a failure are therefore no evidence, and closing in on it ends where the node fails now and then.

use std::cmp::Ordering;

use bench_runner::judge::has_healthy_network;

use super::{Blame, Symptom};
use crate::analysis::SweepRuns;
use crate::analysis::runs::{Failure, PartitionKind};
use crate::record::RunRecord;
use crate::spec::RunSpec;

/// No timeout is safe within this factor of one that breaks the node, except the code's own.
#[doc(hidden)]
pub const SAFETY_FACTOR: f64 = 2.0;

/// Returns whether `ms` is too near to a timeout that breaks the node.
pub(crate) fn is_too_near(ms: f64, breaking_ms: f64) -> bool {
    ms * SAFETY_FACTOR > breaking_ms && ms < breaking_ms * SAFETY_FACTOR
}

impl SweepRuns {
    /// Lists the runs that show their timeout to break the node in the series of `run`, with or without partitions.
    #[doc(hidden)]
    pub fn breaking_runs(&self, run: &RunSpec) -> Vec<&RunRecord> {
        self.failures()
            .into_iter()
            .filter(|failure| self.breaks_series(failure, run))
            .map(|failure| failure.attempt.record)
            .collect()
    }

    /// Returns whether `failure` shows that the timeout of `run` is unsafe, although its own runs may have been correct.
    pub(super) fn rules_out(&self, failure: &Failure<'_>, run: &RunSpec) -> bool {
        let failed = failure.attempt.record;
        if failure.blame != Blame::Configuration {
            return false;
        }

        let crash = failure
            .partition_kind()
            .and_then(|_| self.crash_without_partitions(failed));
        let failed = crash.as_ref().unwrap_or(failed);
        let lies_beyond = self.lies_beyond(run, failed) && self.is_made_certain(failed);
        lies_beyond || self.is_near_failure(run, failure)
    }

    /// Returns whether `failure` is that of a breaking timeout, from which `run` does not keep its distance.
    pub(crate) fn is_near_failure(&self, run: &RunSpec, failure: &Failure<'_>) -> bool {
        // At the failed timeout itself, the failure counts among its runs.
        let timeouts = run.batch_timeout_ms().zip(failure.run().batch_timeout_ms());
        let is_near = timeouts.is_some_and(|(ms, failed_ms)| {
            ms != failed_ms && is_too_near(ms as f64, failed_ms as f64)
        });
        is_near && !self.has_source_values(run) && self.breaks_series(failure, run)
    }

    /// Returns on which side of the working timeouts a breaking run lies. Values that spread too slowly need no
    /// correct run to show that their timeout is too long.
    pub(crate) fn side_of_breaking(&self, failed: &RunRecord) -> Ordering {
        self.side_of(failed).unwrap_or(Ordering::Greater)
    }

    fn breaks_series(&self, failure: &Failure<'_>, run: &RunSpec) -> bool {
        let failed = failure.attempt.record;
        // Without control runs, a failure is blamed on its configuration only because nothing else is known.
        let is_examined = self.has_control_runs()
            && failure.attempt.variant == self.variant
            && failure.attempt.retried.is_none();
        if !is_examined
            || failure.blame != Blame::Configuration
            || failed.run.batch_timeout.is_none()
        {
            return false;
        }

        if failure.partition_kind().is_some() {
            return PartitionKind::tries_series(&failed.run, run);
        }
        failed.run.differs_only_in_timeout(run)
            && has_healthy_network(failed.settings())
            && (Symptom::of(failed) == Symptom::Loss || self.side_of(failed).is_some())
    }
}
