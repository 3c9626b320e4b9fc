//! Chooses the best configuration by its figures. Whether the node passes with it is up to [`super::ChallengeOutcome`].

use bench_data::record::RunRecord;
use bench_data::spec::RunSpec;
use statrs::statistics::Statistics as _;

use super::{Candidate, Choice, Decision, Grade};
use crate::SweepRuns;
use crate::passing::ConfigurationVerdict;
use crate::runs::{Confirmation, PartitionKind, Searcher};

/// The smallest relative improvement that is worth a change.
pub const MIN_GAIN: f64 = 0.03;

/// The saving that a single run can show. Single runs of one configuration differ by less.
pub(crate) const CLEAR_GAIN: f64 = 0.1;

/// The configuration to use.
#[derive(Clone, Debug)]
pub struct Recommendation<'a> {
    pub best: Candidate<'a>,
    /// Whether the source has these values already.
    pub has_source_values: bool,

    /// The source as it is written, if that is another configuration and was measured.
    pub instead_of: Option<Candidate<'a>>,
    pub confirmation: Option<&'a Confirmation>,
    /// Its runs with partitions. One that has not passed comes first.
    pub partitioned: Vec<&'a RunRecord>,
}

impl<'a> Recommendation<'a> {
    /// Chooses among the candidates of `decision`, which are configurations of `sweep`.
    pub(super) fn new(decision: &Decision<'a>, sweep: &'a SweepRuns) -> Option<Recommendation<'a>> {
        let limits = decision.limits();
        let is_tuned = match &sweep.notes().tuned {
            Some(tuned) => tuned.bounds == limits.bounds,
            None => sweep.missing_data().unfinished_search == Some(Searcher::Tune),
        };
        let as_written = as_written(decision, sweep);
        let mut confirmed = decision.confirmed_of_each_strategy(sweep).into_iter();
        let confirmed = if is_tuned {
            confirmed.next()
        } else {
            confirmed.min_by(|a, b| a.messages().total_cmp(&b.messages()))
        };

        let best = match (confirmed, decision.choice()) {
            // `tune` has compared its result with the source, perhaps by another metric than messages.
            (Some(confirmed), _) if is_tuned => confirmed,
            (None, _) if is_tuned => return None,
            (Some(confirmed), _) => unless_as_good(confirmed, as_written),
            (None, Choice::Best(cheapest)) => unless_as_good(cheapest, as_written),
            (None, Choice::Undecided(_) | Choice::None) => return None,
        };
        let has_source_values = sweep.has_source_values(best.run());
        let mut partitioned: Vec<&RunRecord> = PartitionKind::ALL
            .iter()
            .filter_map(|partition_kind| sweep.partitioned(&partition_kind.apply(best.run())?))
            .collect();
        partitioned.sort_by_key(|record| record.is_ok());
        Some(Recommendation {
            best: best.clone(),

            has_source_values,
            instead_of: if has_source_values {
                None
            } else {
                as_written.cloned()
            },
            confirmation: best.confirmation,
            partitioned,
        })
    }

    /// Returns one run of the configuration.
    pub fn run(&self) -> &'a RunSpec {
        self.best.run()
    }

    /// Returns whether the runs so far show that a patch is better than the code as it is written.
    pub fn has_known_gain(&self) -> bool {
        let Some(as_written) = &self.instead_of else {
            return false;
        };
        match as_written.judgement {
            verdict if verdict.lacks_evidence() => false,
            ConfigurationVerdict::WithinSoFar => {
                self.best.messages() <= as_written.messages() * (1.0 - CLEAR_GAIN)
            }
            // Code that has passed is only replaced for a proven saving.
            _ => true,
        }
    }
}

/// Finds the configuration that the source has. If other parameters make several, finds the best of them.
fn as_written<'d, 'a>(decision: &'d Decision<'a>, sweep: &SweepRuns) -> Option<&'d Candidate<'a>> {
    let as_written = decision
        .candidates()
        .iter()
        .filter(|candidate| sweep.has_source_values(candidate.run()));
    as_written.min_by(|a, b| a.cmp_cost_within_limits(b))
}

impl<'a> Decision<'a> {
    /// Finds the configuration of each strategy that fresh runs have confirmed last, among those that no run has
    /// contradicted since. The latest comes first. A user's node counts as one strategy.
    pub(crate) fn confirmed_of_each_strategy(&self, sweep: &SweepRuns) -> Vec<&Candidate<'a>> {
        let mut confirmed: Vec<&Candidate<'a>> = Vec::new();
        for confirmation in sweep.confirmations().iter().rev() {
            let candidate = self.candidates().iter().find(|candidate| {
                candidate.judgement.is_within_limits()
                    && candidate.confirmation.is_some_and(|latest| {
                        latest.check == confirmation.check && latest.limits == confirmation.limits
                    })
            });
            if let Some(candidate) = candidate
                && confirmed
                    .iter()
                    .all(|later| later.run().strategy != candidate.run().strategy)
            {
                confirmed.push(candidate);
            }
        }
        confirmed
    }
}

/// Returns `winner`, unless the source's own value passes too, and the runs show no saving. No patch makes passing code worse.
fn unless_as_good<'d, 'a>(
    winner: &'d Candidate<'a>,
    as_written: Option<&'d Candidate<'a>>,
) -> &'d Candidate<'a> {
    as_written
        .filter(|as_written| is_as_good(as_written, winner))
        .unwrap_or(winner)
}

fn is_as_good(as_written: &Candidate<'_>, winner: &Candidate<'_>) -> bool {
    if as_written.judgement == ConfigurationVerdict::Passed {
        !shows_saving(&messages_of(as_written), &messages_of(winner))
    } else {
        // Its runs are too few to weigh a small saving.
        as_written.grade() == Grade::Passed && as_written.messages() <= winner.messages()
    }
}

fn messages_of(candidate: &Candidate<'_>) -> Vec<f64> {
    candidate
        .runs
        .iter()
        .filter_map(|run| run.msgs_per_op())
        .collect()
}

/// Returns whether the msgs/op of the runs `after` a patch are lower by [`MIN_GAIN`], and by two standard errors.
fn shows_saving(before: &[f64], after: &[f64]) -> bool {
    let saving = before.mean() - after.mean();
    // The variance of a single run is NaN, which `max` ignores.
    let variance: f64 = [before, after]
        .iter()
        .map(|runs| f64::max(runs.variance(), 0.0) / runs.len() as f64)
        .sum();
    saving > MIN_GAIN * before.mean() && saving > 2.0 * variance.sqrt()
}

#[cfg(test)]
mod tests {
    use chacha20::ChaCha8Rng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    /// Counts the savings that are shown in 1000 pairs of checks, whose runs vary by up to `noise`.
    fn shown_savings(gain: f64, noise: f64) -> usize {
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        let mut check =
            |mean: f64| [(); 4].map(|()| mean * (1.0 + rng.random_range(-noise..noise)));
        (0..1000)
            .filter(|_| shows_saving(&check(1.0), &check(1.0 - gain)))
            .count()
    }

    #[test]
    fn noise_is_rarely_taken_for_a_saving_and_rarely_hides_one() {
        for (noise, gain) in [(0.03, 0.1), (0.1, 0.2)] {
            let false_alarms = shown_savings(0.0, noise);
            let misses = 1000 - shown_savings(gain, noise);
            println!("noise {noise}: {false_alarms} false alarms, {misses} misses of {gain}");
            assert!(false_alarms < 70);
            assert!(misses < 70);
        }
    }
}
