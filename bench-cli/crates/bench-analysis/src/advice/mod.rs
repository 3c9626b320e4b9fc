//! Finds the batch timeouts that meet the limits, recommends the best, and suggests what to measure next.
//!
//! If two message counts differ only by noise, and by at most 3 %, the configuration with the lower latency wins.

pub mod describe;
mod next_sweep;
mod verdict;

pub(crate) use self::verdict::next_after_single_run;
pub use crate::passing::{LimitVerdict, PROOF};
use bench_data::record::Metric;
use bench_data::spec::{Limits, Parameter};
pub use next_sweep::NextSweep;
use next_sweep::next_sweep;
pub(crate) use next_sweep::shorter_than;
pub(crate) use verdict::is_evidence;
pub use verdict::{Assessed, Predicted, assess};

use crate::series::Series;

/// Relative differences up to this size are never significant.
pub const NEGLIGIBLE: f64 = 0.02;

pub const FEWEST_MESSAGES: &str = "fewest messages";

/// The metrics that a recommendation can minimise, each with its label.
pub const AIMS: [(Metric, &str); 2] = [
    (Metric::MsgsPerOp, FEWEST_MESSAGES),
    (Metric::Max, "lowest latency"),
];

/// A configuration that a sweep recommends.
#[derive(Clone, Debug, PartialEq)]
pub struct BestConfiguration {
    /// The limits that the configuration meets.
    pub limits: Limits,
    /// What the configuration is best at: "fewest messages" or "lowest latency".
    pub aim: &'static str,
    /// The configuration and its predicted metrics.
    pub assessed: Assessed,
}

/// The result of checking every configuration of a sweep against one set of limits.
#[derive(Clone, Debug, PartialEq)]
pub struct Advice {
    pub(crate) limits: Limits,
    /// Every timeout (or value on another horizontal axis) of every series, with its verdict.
    pub assessed: Vec<Assessed>,
    /// Suggested follow-up sweeps; empty if more runs would not help. If any configuration passes, a sweep is
    /// suggested only for the series with the fewest messages. The lowest latency needs no search, since it
    /// is always at the shortest timeouts.
    pub next: Vec<NextSweep>,
}

impl Advice {
    /// Assesses every timeout of every series, and suggests follow-up sweeps.
    pub fn on(series: &[Series<'_>], limits: &Limits) -> Advice {
        let assessed = series
            .iter()
            .flat_map(|series| assess(series, limits))
            .collect();
        Advice::from_assessed(series, limits, assessed)
    }

    /// Suggests follow-up sweeps for `series`, whose configurations are `assessed` already.
    pub(crate) fn from_assessed(
        series: &[Series<'_>],
        limits: &Limits,
        assessed: Vec<Assessed>,
    ) -> Advice {
        let mut advice = Advice {
            limits: limits.clone(),
            assessed,
            next: Vec::new(),
        };
        // Suggest sweeps only if the x axis is the batch timeout. For other parameters, we do not know in
        // which direction the metrics change.
        if series
            .iter()
            .any(|series| series.axis != Parameter::BatchTimeout)
        {
            return advice;
        }
        let best = advice
            .best(Metric::MsgsPerOp)
            .map(|best| best.series.clone());
        let by_series = advice.assessed.chunk_by(|a, b| a.series == b.series);
        let promising = by_series
            .filter(|assessed| best.as_ref().is_none_or(|best| *best == assessed[0].series));
        advice.next = promising
            .filter_map(|assessed| next_sweep(assessed, limits))
            .collect();
        advice
    }

    /// Returns the configurations that reliably meet the limits.
    pub fn meeting(&self) -> impl Iterator<Item = &Assessed> {
        self.assessed
            .iter()
            .filter(|assessed| assessed.verdict == LimitVerdict::Pass)
    }

    /// Returns two passing configurations: the one with the fewest messages and the one with the lowest
    /// maximum latency. Empty if none passes.
    pub fn recommended(&self) -> Vec<BestConfiguration> {
        AIMS.into_iter()
            .filter_map(|(metric, aim)| {
                Some(BestConfiguration {
                    limits: self.limits.clone(),
                    aim,
                    assessed: self.best(metric)?.clone(),
                })
            })
            .collect()
    }

    /// Returns the passing configuration with the lowest mean of `metric`. Among those whose messages differ only by
    /// noise, it returns the one with the lowest latency.
    pub fn best(&self, metric: Metric) -> Option<&Assessed> {
        let lowest = self
            .meeting()
            .min_by(|a, b| a.mean(metric).total_cmp(&b.mean(metric)))?;
        if metric != Metric::MsgsPerOp {
            return Some(lowest);
        }
        let latency = |one: &Assessed| one.mean(Metric::P50) + one.mean(Metric::Max);
        let tied = self
            .meeting()
            .filter(|one| !lowest.has_fewer_messages_than(one));
        tied.min_by(|a, b| latency(a).total_cmp(&latency(b)))
    }

    /// Returns the configuration that would be better in `metric` than the best passing one, if more runs made its
    /// unclear verdict a pass. That can only happen if all its runs in `series` have met the limits.
    pub fn contender(&self, series: &[Series<'_>], metric: Metric) -> Option<&Assessed> {
        let bar = self.best(metric)?.mean(metric) * (1.0 - NEGLIGIBLE);
        let open = self.assessed.iter().filter(|one| {
            one.verdict == LimitVerdict::Unclear
                && one.mean(metric) < bar
                && one
                    .runs(series)
                    .iter()
                    .all(|record| self.limits.are_met_by(record))
        });
        open.min_by(|a, b| a.mean(metric).total_cmp(&b.mean(metric)))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::{example, with_max};
    use bench_data::record::{RunRecord, Status};
    use bench_evidence::challenge::RunLimits;

    use super::next_sweep::between;
    use super::*;

    /// Returns three runs per timeout, with about 2 % noise.
    fn records(timeouts: &[u64]) -> Vec<RunRecord> {
        let run = |timeout: u64, (repetition, percent): (u32, u64)| {
            with_max(timeout, repetition, (200 + timeout) * percent / 100)
        };
        let scatter = [(1, 98), (2, 100), (3, 102)];
        timeouts
            .iter()
            .flat_map(|&timeout| scatter.map(|sample| run(timeout, sample)))
            .collect()
    }

    fn advice(records: &[RunRecord]) -> Advice {
        Advice::on(&Series::group(records), &Limits::of_3d())
    }

    fn verdicts(advice: &Advice) -> Vec<(u64, LimitVerdict)> {
        advice
            .assessed
            .iter()
            .map(|assessed| (assessed.timeout_ms(), assessed.verdict))
            .collect()
    }

    #[test]
    fn the_prediction_bound_decides() {
        let advice = advice(&records(&[100, 300, 380, 800]));
        // 3d: max < 600 ms. At 380 ms all runs are below the limit, but the prediction interval is not.
        assert_eq!(
            verdicts(&advice),
            [
                (100, LimitVerdict::Pass),
                (300, LimitVerdict::Pass),
                (380, LimitVerdict::Unclear),
                (800, LimitVerdict::Fail)
            ]
        );
        let max = advice.assessed[1].predicted(Metric::Max).unwrap();
        // R: 500 * qt(1 - 0.05/3, 6) * 0.02 * sqrt(1 + 1/3), less the rounding to whole milliseconds
        assert!((max.margin.unwrap() - 31.72).abs() < 0.15, "{max:?}");
        assert_eq!(advice.best(Metric::Max).unwrap().timeout_ms(), 100);
    }

    #[test]
    fn the_next_timeouts_are_unclear_or_next_to_an_end() {
        let next = advice(&records(&[100, 300, 380, 800])).next;
        assert_eq!(next[0].timeouts_ms, [320, 340, 360, 380]);
        assert!(
            advice(&records(&[100, 110, 800])).next[0]
                .timeouts_ms
                .iter()
                .all(|timeout| *timeout > 110)
        );
        // The maximum reaches 600 ms at a timeout of 400 ms.
        let next = advice(&records(&[100, 200, 1600])).next;
        assert!(
            next[0]
                .timeouts_ms
                .iter()
                .all(|timeout| (201..400).contains(timeout)),
            "{next:?}"
        );
        assert_eq!(between(100, 104), [101, 102, 103]);
        assert_eq!(between(0, 1), Vec::<u64>::new());
        assert_eq!(between(400, 800), [500, 600, 700]);
    }

    #[test]
    fn better_timeouts_may_be_beyond_the_measured_ones() {
        let own = |timeouts: &[u64], limit: Limits| {
            Advice::on(&Series::group(&records(timeouts)), &limit)
        };
        let next = |advice: &Advice| {
            advice
                .next
                .iter()
                .flat_map(|next| next.timeouts_ms.clone())
                .collect::<Vec<_>>()
        };
        let of_3e = || Limits::of_3e();
        assert_eq!(next(&own(&[200, 400, 600], of_3e())), [750, 900, 1200]);
        let below = |ms: u64| {
            Limits::from(RunLimits {
                max: Some(Duration::from_millis(ms)),
                ..RunLimits::default()
            })
        };
        assert_eq!(
            next(&own(&[700, 800], below(300))),
            [50, 100, 150, 200, 250]
        );
        // No timeout of 2 s keeps the latency below 2 s.
        assert_eq!(next(&own(&[400, 1600], below(2000))), [1700, 1800, 1900]);
        // Without a latency limit, a longer timeout is always better, so there is nothing to suggest.
        let messages = Limits::from(RunLimits {
            msgs_per_op: Some(9.0),
            ..RunLimits::default()
        });
        assert!(next(&own(&[200, 400], messages)).is_empty());
    }

    #[test]
    fn a_failed_run_is_a_miss_and_a_single_run_no_proof() {
        let mut records = records(&[100, 200]);
        records[5].measured.status = Status::LostValues;
        assert_eq!(
            verdicts(&advice(&records)),
            [(100, LimitVerdict::Pass), (200, LimitVerdict::Fail)]
        );
        let single: Vec<RunRecord> = records.iter().step_by(3).cloned().collect();
        assert!(
            verdicts(&advice(&single))
                .iter()
                .all(|(_, verdict)| *verdict == LimitVerdict::Unclear)
        );
    }

    #[test]
    fn a_timeout_with_a_run_over_a_limit_never_reliably_meets_it() {
        // 23 of 25 runs are far below the limit of 600 ms and two are over it, between neighbours without
        // outliers.
        let mut records: Vec<RunRecord> = [300, 350, 400]
            .into_iter()
            .flat_map(|timeout| (1..=25).map(move |repetition| (timeout, repetition)))
            .map(|(timeout, repetition)| {
                with_max(
                    timeout,
                    repetition,
                    100 + timeout + u64::from(repetition % 3),
                )
                .with(|record| record.stable_mut().p50 = Some(Duration::from_millis(200)))
            })
            .collect();
        records[30].stable_mut().max = Some(Duration::from_millis(601));
        records[40].stable_mut().max = Some(Duration::from_millis(603));
        let all = verdicts(&advice(&records));
        assert_eq!(
            all,
            [
                (300, LimitVerdict::Pass),
                (350, LimitVerdict::Unclear),
                (400, LimitVerdict::Pass)
            ]
        );
    }

    #[test]
    fn ten_runs_have_a_verdict_of_their_own() {
        // At 400 ms the maximum scatters from 200 to 1000 ms.
        let max = |timeout, run| {
            if timeout == 400 {
                200 + 100 * u64::from(run)
            } else {
                500 + u64::from(run % 3)
            }
        };
        let advice = |runs: u32| {
            let runs = [200, 400]
                .into_iter()
                .flat_map(|timeout| (1..=runs).map(move |run| (timeout, run)));
            let records: Vec<RunRecord> = runs
                .map(|(timeout, run)| with_max(timeout, run, max(timeout, run)))
                .collect();
            verdicts(&self::advice(&records))[0].1
        };
        assert_eq!(
            (advice(8), advice(10)),
            (LimitVerdict::Unclear, LimitVerdict::Pass)
        );
    }

    #[test]
    fn nineteen_runs_below_the_limits_are_a_proof() {
        // Every run is just below the limit of 600 ms.
        let max = |run: u32| 540 + 50 * u64::from(run % 2);
        let verdict = |runs: u32| {
            let runs: Vec<RunRecord> = (1..=runs).map(|run| with_max(200, run, max(run))).collect();
            verdicts(&advice(&runs))[0].1
        };
        assert_eq!(
            (verdict(18), verdict(19)),
            (LimitVerdict::Unclear, LimitVerdict::Pass)
        );
    }

    #[test]
    fn a_timeout_fails_if_every_run_reached_a_limit() {
        // The lower prediction bound is below 600 ms, so the interval alone is inconclusive.
        let noisy = |lowest: u64| {
            let runs = [(1, lowest), (2, 700), (3, 900)].map(|(run, max)| with_max(350, run, max));
            verdicts(&advice(&runs))[0].1
        };
        assert_eq!(noisy(600), LimitVerdict::Fail);
        assert_eq!(noisy(599), LimitVerdict::Unclear);
    }

    #[test]
    fn pooling_does_not_hide_a_noisy_timeout() {
        let max = |timeout, repetition| match (timeout, repetition) {
            (200, 1) => 380,
            (200, _) => 420,
            _ => 400,
        };
        let records: Vec<RunRecord> = [100, 200, 300]
            .into_iter()
            .flat_map(|timeout| [1, 2, 3].map(|repetition| (timeout, repetition)))
            .map(|(timeout, repetition)| with_max(timeout, repetition, max(timeout, repetition)))
            .collect();
        let margin = |index: usize| {
            advice(&records).assessed[index]
                .predicted(Metric::Max)
                .unwrap()
                .margin
                .unwrap()
        };
        // R: sd(c(380, 420, 420)) * qt(1 - 0.05/3, 6) * sqrt(1 + 1/3)
        assert!((margin(1) - 73.26).abs() < 0.05, "{}", margin(1));
        assert!(margin(0) < margin(1));
    }

    #[test]
    fn equal_repetitions_still_scatter_by_their_rounding() {
        let records: Vec<RunRecord> = (1..=4).map(|repetition| example(100, repetition)).collect();
        let advice = advice(&records);
        let max = advice.assessed[0].predicted(Metric::Max).unwrap();
        // R: sqrt(1/12) * qt(1 - 0.05/3, 3) * sqrt(1 + 1/4)
        assert!((max.margin.unwrap() - 1.199).abs() < 0.01, "{max:?}");
    }

    #[test]
    fn fewest_messages_and_lowest_latency_differ() {
        let mut records = records(&[100, 200, 300]);
        for record in &mut records {
            record.metrics_mut().msgs_per_op =
                Some(300.0 / record.batch_timeout_ms().unwrap() as f64);
        }
        let advice = advice(&records);
        assert_eq!(advice.best(Metric::MsgsPerOp).unwrap().timeout_ms(), 300);
        assert_eq!(advice.best(Metric::P50).unwrap().timeout_ms(), 100);
    }

    #[test]
    fn a_latency_of_zero_passes_and_so_does_its_neighbour() {
        let zeros = [1, 2, 3].map(|repetition| with_max(0, repetition, 0));
        assert_eq!(verdicts(&advice(&zeros)), [(0, LimitVerdict::Pass)]);
        let both = [zeros.to_vec(), records(&[100])].concat();
        assert_eq!(
            verdicts(&advice(&both)),
            [(0, LimitVerdict::Pass), (100, LimitVerdict::Pass)]
        );
    }

    #[test]
    fn a_tie_in_messages_goes_to_the_lower_latency_and_an_unclear_saving_is_named() {
        let mut records = records(&[100, 300, 380]);
        for (record, messages) in records
            .iter_mut()
            .zip([2.60, 2.66, 2.72, 2.56, 2.62, 2.68, 1.5, 1.5, 1.6])
        {
            record.metrics_mut().msgs_per_op = Some(messages);
        }
        let (series, advice) = (Series::group(&records), advice(&records));
        assert_eq!(advice.best(Metric::MsgsPerOp).unwrap().timeout_ms(), 100);
        assert_eq!(
            advice
                .contender(&series, Metric::MsgsPerOp)
                .unwrap()
                .timeout_ms(),
            380
        );
    }
}
