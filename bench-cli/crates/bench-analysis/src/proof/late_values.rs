//! Whether the timeout has made values late, once a longer recovery has shown that they do arrive.
//!
//! A rare pause, or a value that only a slow repair brings in, is late at any timeout. If the timeout is the cause, then
//! every run with as much of it is slow.

use std::cmp::Ordering;
use std::time::Duration;

use bench_data::record::{Quantile, RunRecord};
use bench_data::spec::{RunSpec, SweepSpec};

use super::Proof;
use super::controls::{engine_for_control, is_variation_of};
use crate::runs::{Attempt, Purpose};

/// The timeout does not explain a delay that is this many times the longest of another run.
const MAX_RATIO_OF_DELAYS: u32 = 3;

/// What other runs say about the values that were late in a failed one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OtherRuns {
    /// One has delivered every value much sooner.
    Quick,
    Slow,
    /// There is none to compare with.
    Lacking,
}

impl<'a> Proof<'a> {
    pub(super) fn compare_delay(self, failed: &RunRecord) -> OtherRuns {
        let mut others = self.runs.attempts();
        others.retain(|other| self.is_comparable(other, failed));

        // The final reads have missed a value, so it took at least the recovery.
        let delay = failed
            .latency(Quantile::Max)
            .unwrap_or_default()
            .max(failed.settings().recovery);
        // Another loss may be chance too.
        let is_telling =
            |other: &Attempt<'_>| other.purpose == Purpose::Control || other.record.is_ok();

        if others
            .iter()
            .any(|other| is_much_quicker(other.record, delay))
        {
            OtherRuns::Quick
        } else if others.iter().any(is_telling) {
            OtherRuns::Slow
        } else {
            OtherRuns::Lacking
        }
    }

    /// Returns a run of full length with the values of `failed`, and a new seed.
    pub(super) fn run_to_compare(self, failed: &RunRecord, spec: &SweepSpec) -> RunSpec {
        let mut run = failed.run.clone();
        run.engine = engine_for_control(&failed.run);
        run.repetition = self.next_control_number();
        // The seed of that repetition may be one that the grid has used.
        run.seed = Some(run.seed_from(!spec.seed));
        run
    }

    /// Returns whether `other` is a whole run with another seed than `failed`, and a timeout that is at least as extreme.
    fn is_comparable(self, other: &Attempt<'_>, failed: &RunRecord) -> bool {
        let run = &other.record.run;
        let is_as_extreme = match self.side_of_breaking(failed) {
            // A short timeout makes values late by flooding the network.
            Ordering::Less => run.batch_timeout <= failed.run.batch_timeout,
            Ordering::Equal | Ordering::Greater => run.batch_timeout >= failed.run.batch_timeout,
        };
        let repeats_a_run = other.purpose == Purpose::Control && !self.has_new_seed(run);
        // A short run ends before a backlog has grown, or a slow value has shown its delay.
        other.length.is_none()
            && other.variant == self.runs.variant()
            && is_as_extreme
            && is_variation_of(run, &failed.run)
            && !repeats_a_run
    }
}

fn is_much_quicker(record: &RunRecord, delay: Duration) -> bool {
    longest_delay(record).is_some_and(|longest| longest * MAX_RATIO_OF_DELAYS < delay)
}

/// Returns how long the slowest value of a correct run took. Reads end with the operations, so a latency near their
/// length is only a lower bound, and gives `None`.
fn longest_delay(record: &RunRecord) -> Option<Duration> {
    let operations = record.settings().time_limit;
    record
        .latency(Quantile::Max)
        .filter(|longest| record.is_ok() && *longest < operations / 2)
}
