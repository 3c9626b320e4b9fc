//! Predicts the next run of each batch timeout, from which a [`Judge`] decides whether it reliably meets the limits.
//!
//! "Reliably" means that one further run at that timeout would stay below every limit, if its noise is ordinary:
//! its upper prediction bound, mean · (1 + t · s · √(1 + 1/r)), is below the limit.
//!
//! - s is the relative standard deviation of the repetitions. With fewer than 10 runs, s is the larger of
//!   this timeout's own value and the value pooled with its two neighbours: three runs are a poor estimate,
//!   distant timeouts may have a different variance, and quiet neighbours do not prove that this timeout is
//!   quiet. s is never less than the rounding error.
//! - r is the number of runs at this timeout.
//! - t is one-sided Student's t at 0.05 divided by the number of limits (Bonferroni), so that all limits
//!   together are met with 95 % confidence. The divisor is at least 2, so that `mean ± margin` holds 95 % too.
//!
//! Likewise, a timeout reliably misses the limits if a lower prediction bound reaches its limit. A timeout
//! also fails if any run failed or every run reached a limit, since more runs would not help.
//!
//! Only the evidence counts, which leaves out misses that a busy machine can explain. A timeout
//! never passes with only one such run, or if a run lacks a limited metric or says nothing about the node.
//!
//! The bounds assume roughly normal noise, which is false for a metric with rare outliers. So a timeout never
//! passes if any run reached a limit, and always passes with [`PROOF`](super::PROOF) runs that are all below the limits.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::Limits;
use bench_data::stats::distribution::t_quantile;
use bench_data::stats::groups::Groups;
use bench_data::stats::least_squares::CONFIDENCE;

use crate::lateness;
use crate::passing::{Judge, LimitVerdict, NextRun};
use crate::series::{Point, Series};

/// One timeout of one series, with its verdict.
#[derive(Clone, Debug, PartialEq)]
pub struct Assessed {
    /// The series' name.
    pub series: String,
    /// The value on the series' horizontal axis.
    pub x: f64,
    /// `x` formatted with its unit, such as `100 ms`.
    pub label: String,
    /// The number of runs, including failed ones.
    pub runs: usize,
    pub verdict: LimitVerdict,
    /// The prediction for each metric, in the order of [`Metric::PREDICTED`]. `None` if no ok run has the metric.
    pub figures: [Option<Predicted>; Metric::PREDICTED.len()],
}

/// The prediction interval of a metric for one more run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Predicted {
    /// The mean of the runs so far.
    pub mean: f64,
    /// The half-width of the interval; `None` if neither this timeout nor a neighbour was repeated.
    pub margin: Option<f64>,
}

impl Assessed {
    /// Returns a display name such as `hub at 100 ms`.
    pub fn configuration(&self) -> String {
        if self.label.is_empty() {
            return self.series.clone();
        }
        format!("{} at {}", self.series, self.label)
    }

    /// Returns `x` as a batch timeout in milliseconds. Meaningless if the axis is another parameter.
    pub fn timeout_ms(&self) -> u64 {
        self.x as u64
    }

    /// Finds the runs of this configuration in `series`.
    pub fn runs<'a>(&self, series: &[Series<'a>]) -> Vec<&'a RunRecord> {
        let own = series.iter().filter(|series| series.name == self.series);
        own.flat_map(|series| series.at(self.x)).collect()
    }

    /// Returns the prediction for one metric.
    pub fn predicted(&self, metric: Metric) -> Option<Predicted> {
        let index = Metric::PREDICTED
            .iter()
            .position(|predicted| *predicted == metric)?;
        self.figures[index]
    }

    /// Returns the mean of a metric, or infinity if no run has it.
    pub(super) fn mean(&self, metric: Metric) -> f64 {
        self.predicted(metric)
            .map_or(f64::INFINITY, |predicted| predicted.mean)
    }

    /// Returns whether `other` has more messages, beyond the confidence interval of this configuration's mean.
    pub(super) fn has_fewer_messages_than(&self, other: &Assessed) -> bool {
        /// Two runs have so wide an interval that it would hide a real saving.
        const MAX_TIE: f64 = 0.03;
        let Some(Predicted { mean, margin }) = self.predicted(Metric::MsgsPerOp) else {
            return false;
        };
        let noise = margin.unwrap_or_default() / (self.runs as f64 + 1.0).sqrt();
        other.mean(Metric::MsgsPerOp) > mean + noise.min(MAX_TIE * mean)
    }
}

/// With at least this many runs, a timeout's variance is estimated without its neighbours.
const MIN_UNPOOLED_RUNS: usize = 10;

/// Returns whether a run counts towards a verdict whatever the limits are. A run in which a busy machine delivered
/// messages late may be left out, unless it failed.
pub(crate) fn is_evidence(record: &RunRecord) -> bool {
    record.is_result() && !(record.is_ok() && record.is_late())
}

/// Assesses each value on the horizontal axis of a series.
pub fn assess(series: &Series<'_>, limits: &Limits) -> Vec<Assessed> {
    let predictors = predictors(series, limits);
    let samples = Metric::PREDICTED.map(|metric| Sample::new(metric, &predictors));
    let limited = LimitedMetrics::new(&predictors, limits);

    let mut assessed = Vec::new();
    for Point { x, label, runs, .. } in series.by_x() {
        let figures = samples
            .each_ref()
            .map(|sample| sample.predict(x, limited.tail()));
        let next_run = limited.next_run(x);
        let verdict = Judge::default()
            .judge(limits, &series.at(x).collect::<Vec<_>>(), next_run)
            .verdict();
        assessed.push(Assessed {
            series: series.name.clone(),
            x,
            label,
            runs,
            verdict,
            figures,
        });
    }
    assessed
}

/// Predicts the next run at `x` from its only one, with the noise of the nearest values that were repeated. Predicts
/// nothing if `x` has more runs, since those speak for themselves.
pub(crate) fn next_after_single_run(series: &Series<'_>, x: f64, limits: &Limits) -> NextRun {
    let mut predictors = predictors(series, limits);
    let by_x = predictors
        .records
        .chunk_by(|a, b| series.x(a) == series.x(b));
    let kept = by_x.filter(|runs| (series.x(runs[0]) == Some(x)) == (runs.len() == 1));
    predictors.records = kept.flatten().copied().collect();
    LimitedMetrics::new(&predictors, limits).next_run(x)
}

/// The values of each metric that has a limit, with that limit.
struct LimitedMetrics(Vec<(Sample, f64)>);

impl LimitedMetrics {
    fn new(predictors: &Series<'_>, limits: &Limits) -> LimitedMetrics {
        let bounds = limits.bounds.iter();
        let samples = bounds.map(|&(metric, limit)| (Sample::new(metric, predictors), limit));
        LimitedMetrics(samples.collect())
    }

    /// Returns the error probability that each metric gets.
    fn tail(&self) -> f64 {
        (1.0 - CONFIDENCE) / self.0.len().max(2) as f64
    }

    fn next_run(&self, x: f64) -> NextRun {
        let by_metric =
            (self.0.iter()).map(|(sample, limit)| next_run(sample.predict(x, self.tail()), *limit));
        by_metric.max().unwrap_or(NextRun::Within)
    }
}

/// Keeps the runs from which the next is predicted. A timeout without evidence still shows what was measured.
fn predictors<'a>(series: &Series<'a>, limits: &Limits) -> Series<'a> {
    let mut records = Vec::new();
    for runs in series.records.chunk_by(|a, b| series.x(a) == series.x(b)) {
        let evidence = lateness::evidence(limits, runs.iter().copied());
        records.extend(if evidence.is_empty() {
            runs.to_vec()
        } else {
            evidence
        });
    }
    Series {
        records,
        ..series.clone()
    }
}

/// The values of one metric along a series.
struct Sample {
    groups: Groups,
    resolution: f64,
}

impl Sample {
    fn new(metric: Metric, series: &Series<'_>) -> Sample {
        Sample {
            groups: Groups::of(&series.values(metric)),
            resolution: metric.resolution(),
        }
    }

    fn predict(&self, x: f64, tail: f64) -> Option<Predicted> {
        predict(&self.groups.around(x), x, tail, self.resolution)
    }
}

/// Computes the prediction interval at `timeout` from the runs at that timeout and its neighbours.
/// `resolution` is the step to which the metric is rounded. The noise is taken to be at least the rounding
/// error, even if all repetitions are equal.
fn predict(nearby: &Groups, timeout: f64, tail: f64, resolution: f64) -> Option<Predicted> {
    let index = nearby
        .as_slice()
        .iter()
        .position(|group| group.x == timeout)?;
    let here = &nearby.as_slice()[index];
    let nearby = if here.ys.len() < MIN_UNPOOLED_RUNS {
        nearby
    } else {
        &nearby.alone(index)
    };
    let (mean, count) = (here.mean(), here.ys.len() as f64);
    let margin = nearby.relative_noise().map(|pooled| {
        let own = here.deviation().unwrap_or(0.0);
        let noise = own.max(mean * pooled).max(resolution / 12_f64.sqrt());
        t_quantile(1.0 - tail, nearby.degrees_of_freedom() as f64)
            * noise
            * (1.0 + 1.0 / count).sqrt()
    });
    Some(Predicted { mean, margin })
}

fn next_run(predicted: Option<Predicted>, limit: f64) -> NextRun {
    match predicted {
        Some(Predicted { mean, margin: None }) if mean >= limit => NextRun::Beyond,
        Some(Predicted {
            mean,
            margin: Some(margin),
        }) if mean + margin < limit => NextRun::Within,
        Some(Predicted {
            mean,
            margin: Some(margin),
        }) if mean - margin >= limit => NextRun::Beyond,
        _ => NextRun::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::{example, with_bytes, with_max};
    use bench_data::record::Status;

    use super::*;

    fn verdict_with(max_ms: u64, runs: u32, change: fn(&mut RunRecord)) -> LimitVerdict {
        let mut records: Vec<RunRecord> =
            (1..=runs).map(|run| with_max(100, run, max_ms)).collect();
        records.push(example(100, runs + 1).with(change));
        assess(&Series::group(&records)[0], &Limits::of_3d())[0].verdict
    }

    #[test]
    fn a_run_that_says_nothing_about_the_node_neither_fails_nor_passes() {
        let killed = |record: &mut RunRecord| record.measured.status = Status::RunnerFailed;
        assert_eq!(
            [0, 3, 20].map(|runs| verdict_with(301, runs, killed)),
            [LimitVerdict::Unclear; 3]
        );
        assert_eq!(verdict_with(700, 3, killed), LimitVerdict::Fail);
    }

    #[test]
    fn bytes_are_held_to_their_limit_with_a_margin() {
        let verdict = |records: &[RunRecord], limit| {
            assess(
                &Series::group(records)[0],
                &Limits::default().with(Metric::BytesPerOp, Some(limit)),
            )[0]
            .verdict
        };
        let records =
            [(1, 198.0), (2, 200.0), (3, 202.0)].map(|(run, bytes)| with_bytes(100, run, bytes));
        let verdicts = [250.0, 203.0, 198.0].map(|limit| verdict(&records, limit));
        assert_eq!(
            verdicts,
            [
                LimitVerdict::Pass,
                LimitVerdict::Unclear,
                LimitVerdict::Fail
            ]
        );
        assert_eq!(
            verdict(&[example(100, 1), example(100, 2)], 250.0),
            LimitVerdict::Unclear
        );
    }

    #[test]
    fn a_missing_metric_is_never_a_pass() {
        let blank = |record: &mut RunRecord| record.metrics_mut().msgs_per_op = None;
        assert_eq!(
            [0, 3, 20].map(|runs| verdict_with(301, runs, blank)),
            [LimitVerdict::Unclear; 3]
        );
        assert_eq!(
            verdict_with(700, 3, |record| record.metrics_mut().stable = None),
            LimitVerdict::Fail
        );
        assert_eq!(verdict_with(301, 3, |_| ()), LimitVerdict::Pass);
    }
}
