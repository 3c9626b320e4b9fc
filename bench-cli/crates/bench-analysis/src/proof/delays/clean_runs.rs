//! Asks for more runs below a timeout at which a value was late by chance.
//!
//! Such a delay strikes at any timeout, and three runs often miss it. A shorter timeout may still be the cure, as for a node
//! that gossips at random, so it is not ruled out: it needs [`CLEAN_RUNS`] runs that are correct and within the limits.
//! So does a timeout above a [partial overload](Overload::Partial), which may have been pauses that are now rarer.

use std::time::Duration;

use bench_data::record::RunRecord;
use bench_data::spec::RunSpec;
use bench_evidence::judge::has_healthy_network;

use super::{Cause, LateValues, has_longer_timeout};
use crate::lateness::{MachineEffect, machine_effect};
use crate::proof::controls::{MIN_FURTHER_TICKS, SLOW};
use crate::proof::{Blame, Failure, Overload, Proof};
use crate::runs::Purpose;

/// A delay that strikes one run in four shows among these with a probability of 97 %.
pub const CLEAN_RUNS: usize = 12;

/// Whether a configuration has the runs that the rare delays of its series ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CleanRuns {
    Enough,
    TooFew,
    /// One of its runs has failed, or has missed a limit.
    Refuted,
}

impl<'a> LateValues<'a> {
    /// Iterates over the runs in which a value was late, so that other timeouts need clean runs.
    pub fn rarely_late(&self) -> impl Iterator<Item = &'a RunRecord> {
        self.late_by_chance().chain(self.partial_overloads())
    }

    pub fn clean_runs(&self, run: &RunSpec) -> CleanRuns {
        let is_in_doubt = self
            .late_by_chance()
            .any(|late| has_longer_timeout(&late.run, run))
            || self
                .partial_overloads()
                .any(|late| has_longer_timeout(run, &late.run));
        if run.batch_timeout.is_none() || !is_in_doubt {
            return CleanRuns::Enough;
        }

        let runs = self.whole_runs_at(run);
        if runs
            .iter()
            .any(|record| !record.is_ok() || !self.limits.are_met_by(record))
        {
            CleanRuns::Refuted
        } else if runs.len() < CLEAN_RUNS {
            CleanRuns::TooFew
        } else {
            CleanRuns::Enough
        }
    }

    fn late_by_chance(&self) -> impl Iterator<Item = &'a RunRecord> {
        self.with_cause(Cause::Chance)
            .chain(self.far_too_late.iter().copied())
    }

    fn partial_overloads(&self) -> impl Iterator<Item = &'a RunRecord> {
        self.with_cause(Cause::Overload(Overload::Partial))
    }

    /// Lists the whole runs that count for the configuration of `run`. Those in simulated time count under Maelstrom too.
    fn whole_runs_at(&self, run: &RunSpec) -> Vec<&'a RunRecord> {
        let sweep = self.proof.runs();
        let mut attempts = sweep.attempts();
        attempts.extend(
            sweep
                .simulated()
                .iter()
                .flat_map(|simulated| simulated.attempts()),
        );

        attempts.retain(|attempt| {
            let other = &attempt.record.run;
            let is_whole = attempt.length.is_none() && attempt.retried.is_none();
            is_whole
                && attempt.variant == self.variant
                && attempt.purpose != Purpose::Partitions
                && other.batch_timeout == run.batch_timeout
                && other.differs_only_in_timeout(run)
                && attempt.is_result()
                && machine_effect(&self.limits, attempt.record) != MachineEffect::Spoiled
        });
        attempts.iter().map(|attempt| attempt.record).collect()
    }
}

/// Returns whether the lost values of `failure` did arrive, but too many timeouts later for those to explain it.
pub(super) fn has_far_too_late_values(proof: Proof<'_>, failure: &Failure<'_>) -> bool {
    let failed = failure.attempt.record;
    let explained = failed.run.batch_timeout.unwrap_or_default() * MIN_FURTHER_TICKS as u32;
    failure.blame == Blame::Configuration
        && has_healthy_network(failed.settings())
        && age_of_lost_values(proof, failed) > explained
        && proof.blame_by_recovery(failure.attempt) == Some(SLOW)
        && !proof.is_loss_by_overload(failed)
}

/// Returns a lower bound on the age of the oldest value that the final reads of `failed` lack.
fn age_of_lost_values(proof: Proof<'_>, failed: &RunRecord) -> Duration {
    let recovery = failed.settings().recovery;
    let max = max_latency(failed);
    match proof.delivering_control(failed).map(max_latency) {
        // The replay has a slower value, which is thus a lost one. It was that old before the recovery began.
        Some(with_lost_values) if with_lost_values > max => recovery + with_lost_values,
        _ => recovery.max(max),
    }
}

/// Unlike a [`Metric`](bench_data::record::Metric), this also reads a run that has failed.
fn max_latency(record: &RunRecord) -> Duration {
    let stable = record.metrics().and_then(|metrics| metrics.stable.as_ref());
    stable.and_then(|stable| stable.max).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;

    use bench_data::spec::Limits;

    use super::*;
    use crate::{SweepRuns, View, conclude};

    /// Concludes from `clean` runs at 300 ms, and runs at 600 ms with these max latencies. Returns the timeout that passes,
    /// or else the runs that the advice asks for.
    fn result(clean: usize, max_at_600: &[u64]) -> Result<u64, usize> {
        let mut rows = Vec::new();
        for (ms, maxima) in [(300, &vec![400; clean][..]), (600, max_at_600)] {
            for (repetition, &max) in (1..).zip(maxima) {
                rows.push(example(ms, repetition).with(|record| {
                    record.stable_mut().p50 = Some(Duration::from_millis(ms / 2));
                    record.stable_mut().max =
                        Some(Duration::from_millis(max + u64::from(repetition)));
                }));
            }
        }

        let sweep = SweepRuns::from_rows(&rows);
        let conclusions = conclude(&sweep, View::new(&[Limits::of_3e()]));
        let answer = &conclusions.answers()[0];
        match answer.outcome.passed() {
            Some(best) => Ok(best.run().batch_timeout_ms().unwrap()),
            None => Err(answer.decision.unwrap().advice().next[0].repetitions),
        }
    }

    #[test]
    fn below_a_far_miss_by_chance_a_timeout_needs_twelve_clean_runs() {
        assert_eq!(result(3, &[700, 3000, 700]), Err(12));
        assert_eq!(result(11, &[700, 3000, 700]), Err(12));
        assert_eq!(result(12, &[700, 3000, 700]), Ok(300));
    }

    #[test]
    fn a_near_miss_and_a_timeout_that_always_misses_say_nothing_about_shorter_ones() {
        assert_eq!(result(3, &[1900, 2300, 1900]), Ok(300));
        assert_eq!(result(3, &[2900, 3000, 3100]), Ok(300));
    }
}
