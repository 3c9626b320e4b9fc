//! Whether the runs of `bench-cli confirm` confirm a recommendation.

use bench_data::record::RunRecord;

use crate::advice::BestConfiguration;
use crate::check;
use crate::passing::ConfigurationVerdict;

/// A recommended configuration, and the runs that were made to confirm it.
#[derive(Clone, Debug)]
pub struct Rerun<'a> {
    pub recommended: &'a BestConfiguration,
    /// The runs on which the recommendation rests.
    pub earlier: &'a [&'a RunRecord],
    pub runs: Vec<&'a RunRecord>,
    /// The number of `runs` that are correct and meet every limit.
    pub within_limits: usize,
    outcome: RerunOutcome,
}

/// What fresh runs show, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RerunOutcome {
    Confirmed,
    /// All runs meet every limit, but a busy machine has spoiled each of them.
    Spoiled,
    /// All runs meet every limit, but they are so short that their cut may be why.
    TooShort,
    /// A run has no result, or a miss that the machine may explain.
    Inconclusive,
    Missed,
    Failed,
}

impl<'a> Rerun<'a> {
    /// Judges those of the `fresh` runs that have the configuration of the `earlier` ones.
    pub fn new(
        recommended: &'a BestConfiguration,
        earlier: &'a [&'a RunRecord],
        fresh: &'a [RunRecord],
    ) -> Rerun<'a> {
        let configuration = earlier[0].run.configuration();
        let runs: Vec<&RunRecord> = fresh
            .iter()
            .filter(|record| record.run.configuration() == configuration)
            .collect();

        let limits = &recommended.limits;
        let within_limits = runs.iter().filter(|run| limits.are_met_by(run)).count();
        let are_all_within = !runs.is_empty() && within_limits == runs.len();
        let verdict = check::verdict(&runs, limits);
        let outcome = if are_all_within && verdict.is_within_limits() {
            RerunOutcome::Confirmed
        } else if verdict == ConfigurationVerdict::TooShort {
            RerunOutcome::TooShort
        } else if are_all_within {
            RerunOutcome::Spoiled
        } else if runs.iter().any(|run| run.is_result() && !run.is_ok()) {
            RerunOutcome::Failed
        } else if verdict.is_ruled_out() {
            RerunOutcome::Missed
        } else {
            RerunOutcome::Inconclusive
        };

        Rerun {
            recommended,
            earlier,
            runs,
            within_limits,
            outcome,
        }
    }
}

impl RerunOutcome {
    pub fn worst_of(reruns: &[Rerun<'_>]) -> RerunOutcome {
        let outcomes = reruns.iter().map(|rerun| rerun.outcome);
        outcomes.max().unwrap_or(RerunOutcome::Inconclusive)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::{example, failed, late, with_max};
    use bench_data::record::Status;
    use bench_data::spec::Limits;

    use super::RerunOutcome::{Confirmed, Failed, Inconclusive, Missed};
    use super::*;
    use crate::{Advice, Series};

    /// Returns the runs within the limits, all runs, and the outcome, for a recommendation of 100 ms.
    fn judge(fresh: &[RunRecord]) -> (usize, usize, RerunOutcome) {
        let earlier = [example(100, 1), example(100, 2)];
        let recommended = Advice::on(&Series::group(&earlier), &Limits::of_3d()).recommended();
        let earlier = earlier.each_ref();
        let rerun = Rerun::new(&recommended[0], &earlier, fresh);
        (rerun.within_limits, rerun.runs.len(), rerun.outcome)
    }

    #[test]
    fn every_run_of_the_configuration_has_to_stay_below_every_limit() {
        let good = [example(100, 1), example(100, 2), example(800, 1)];
        assert_eq!(judge(&good), (2, 2, Confirmed));
        let bad = [
            example(100, 1),
            with_max(100, 2, 600),
            failed(100, 3, Status::Crashed),
        ];
        assert_eq!(judge(&bad), (1, 3, Failed));
        assert_eq!(judge(&[example(200, 1)]), (0, 0, Inconclusive));
    }

    #[test]
    fn lateness_puts_a_small_miss_in_doubt_and_no_lost_value() {
        for (max, status, outcome) in [
            (599, Status::Ok, Confirmed),
            (610, Status::Ok, Inconclusive),
            (700, Status::Ok, Missed),
            (300, Status::LostValues, Failed),
        ] {
            let late = late(100, 2).with(|record| {
                record.stable_mut().max = Some(Duration::from_millis(max));
                record.measured.status = status;
            });
            assert_eq!(judge(&[example(100, 1), late]).2, outcome, "{max}");
        }
    }
}
