//! Keeps a search and its patch away from the timeouts that are shown to break the node.
//!
//! Failures seldom begin at one sharp timeout: a bounded queue overflows more often the longer it is filled. A few correct
//! runs just below a failure are therefore no evidence, and closing in on it ends where the node fails now and then.

use std::cmp::Ordering;

use bench_data::record::RunRecord;
use bench_data::spec::RunSpec;
use bench_evidence::judge::has_healthy_network;

use super::Failure;
use super::Proof;
use super::extremes::lies_on_side;
use super::{Blame, Symptom};
use crate::SweepRuns;
use crate::runs::PartitionKind;

/// No timeout is safe within this factor of one that breaks the node, except the code's own.
pub const SAFETY_FACTOR: f64 = 2.0;

/// Returns whether `ms` is too near to a timeout that breaks the node.
pub(crate) fn is_too_near(ms: f64, breaking_ms: f64) -> bool {
    ms * SAFETY_FACTOR > breaking_ms && ms < breaking_ms * SAFETY_FACTOR
}

/// The timeouts that one failure shows to be unsafe, although their own runs may have been correct.
pub(super) struct Exclusion<'a> {
    pub(crate) failed: &'a RunRecord,
    /// That run, with the length of the others in its series.
    run: RunSpec,
    partition_kind: Option<PartitionKind>,
    /// Whether its timeout is shown to break the node, so that others must keep their distance.
    is_breaking: bool,
    /// If more of its timeout makes the failure certain: the run on a healthy network, and on which side of the working
    /// timeouts it lies.
    certain: Option<(RunSpec, Ordering)>,
}

impl<'a> Exclusion<'a> {
    /// Returns `None` unless the values of its configuration are to blame for `failure`.
    pub(super) fn new(failure: &Failure<'a>, proof: Proof<'_>) -> Option<Exclusion<'a>> {
        if failure.blame != Blame::Configuration {
            return None;
        }

        let failed = failure.attempt.record;
        let partition_kind = failure.partition_kind();
        let crash = partition_kind.and_then(|_| proof.crash_without_partitions(failed));
        let usual = proof.with_usual_length(failed);
        let healthy = crash.as_ref().unwrap_or(&usual);
        let certain = proof
            .is_made_certain(healthy)
            .then(|| Some((healthy.run.clone(), proof.side_of(healthy)?)));
        Some(Exclusion {
            failed,
            run: usual.run.clone(),
            partition_kind,
            is_breaking: proof.is_breaking(failure),
            certain: certain.flatten(),
        })
    }

    pub(super) fn rules_out(&self, run: &RunSpec, sweep: &SweepRuns) -> bool {
        let lies_beyond = self
            .certain
            .as_ref()
            .is_some_and(|(failed, side)| lies_on_side(run, failed, *side));
        lies_beyond || self.is_too_near(run, sweep)
    }

    /// Returns whether the failure has a breaking timeout, from which `run` does not keep its distance.
    pub(super) fn is_too_near(&self, run: &RunSpec, sweep: &SweepRuns) -> bool {
        // At the failed timeout itself, the failure counts among its runs, unless it is that of a control run.
        let timeouts = run.batch_timeout_ms().zip(self.failed.batch_timeout_ms());
        let is_near = timeouts.is_some_and(|(ms, failed_ms)| {
            (ms != failed_ms || self.run != self.failed.run)
                && is_too_near(ms as f64, failed_ms as f64)
        });
        self.is_breaking
            && is_near
            && is_in_series(&self.run, self.partition_kind, run)
            && !sweep.has_source_values(run)
    }
}

impl<'a> Proof<'a> {
    /// Lists the runs that show their timeout to break the node in the series of `run`, with or without partitions.
    pub fn breaking_runs(self, run: &RunSpec) -> Vec<&'a RunRecord> {
        self.failures()
            .into_iter()
            .filter(|failure| {
                let failed = self.with_usual_length(failure.attempt.record);
                is_in_series(&failed.run, failure.partition_kind(), run)
            })
            .filter(|failure| self.is_breaking(failure))
            .map(|failure| failure.attempt.record)
            .collect()
    }

    /// Returns on which side of the working timeouts a breaking run lies. Values that spread too slowly need no
    /// correct run to show that their timeout is too long.
    pub(crate) fn side_of_breaking(self, failed: &RunRecord) -> Ordering {
        self.side_of(failed).unwrap_or(Ordering::Greater)
    }

    /// Returns whether `failure` shows that its timeout breaks the node.
    fn is_breaking(self, failure: &Failure<'_>) -> bool {
        let failed = failure.attempt.record;
        // Without control runs, a failure is blamed on its configuration only because nothing else is known.
        let is_examined = self.has_control_runs()
            && failure.attempt.variant == self.runs.variant()
            && failure.attempt.retried.is_none();
        if !is_examined
            || failure.blame != Blame::Configuration
            || failed.run.batch_timeout.is_none()
        {
            return false;
        }

        failure.partition_kind().is_some()
            || has_healthy_network(failed.settings())
                && (Symptom::of(failed) == Symptom::Loss || self.side_of(failed).is_some())
    }
}

/// Returns whether `failed` belongs to the series of `run`, or tries that series with partitions.
fn is_in_series(failed: &RunSpec, partition_kind: Option<PartitionKind>, run: &RunSpec) -> bool {
    match partition_kind {
        Some(_) => PartitionKind::tries_series(failed, run),
        None => failed.differs_only_in_timeout(run),
    }
}
