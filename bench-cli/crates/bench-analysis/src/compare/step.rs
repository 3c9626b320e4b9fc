//! Whether the code has changed a metric, between two sides that may have different timeouts.
//!
//! Two searches of the same code end at somewhat different timeouts. So a difference between two answers proves nothing if
//! the designs are alike at a timeout that they share. Nor does one that the timeouts can explain: if the timeout grows by
//! some factor, messages usually fall and latency rises by at most that factor.

use bench_data::record::Metric;
use bench_data::stats::groups::Group;

use super::answers::{Change, Side};
use super::t_test::TTest;
use super::{Pair, SIGNIFICANCE};

/// The factor within which the answers of equal code lie. See `results/statistics.md`.
pub const MAX_SEARCH_SPREAD: f64 = 1.25;

/// Runs of equal code differ by fewer standard errors than this.
const MAX_STANDARD_ERRORS: f64 = 3.0;

/// The medians of one metric on both sides.
#[derive(Clone, Copy, Debug)]
pub struct MedianChange {
    pub metric: Metric,
    pub before: f64,
    pub after: f64,
    pub significance: ChangeSignificance,
    /// The largest relative rise that the runs leave possible, if they have repetitions.
    pub(crate) upper_bound: Option<f64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeSignificance {
    BeyondNoise,
    WithinNoise,
    /// The same code could differ as much at these two timeouts.
    OfTimeouts,
    /// Each side has one run, which shows no noise.
    Unknown,
}

impl MedianChange {
    pub(super) fn all(
        change: &Change<'_>,
        metrics: &[Metric],
        threshold: f64,
    ) -> Vec<MedianChange> {
        // All tests together must keep the level.
        let level = SIGNIFICANCE / metrics.len() as f64;
        let mut steps: Vec<MedianChange> = metrics
            .iter()
            .filter_map(|metric| MedianChange::new(*metric, change, threshold, level))
            .collect();
        let Some(stretch) = stretch(change) else {
            return steps;
        };
        let is_near = stretch.max(1.0 / stretch) <= MAX_SEARCH_SPREAD;
        let median = MedianChange::new(Metric::P50, change, threshold, level);
        let is_trade = median.is_some_and(|median| median.pays_for(stretch, change, threshold));
        let is_same_design = [Metric::MsgsPerOp, Metric::P50]
            .iter()
            .all(|metric| is_alike_at_control(*metric, change, threshold).unwrap_or(false));
        for step in steps
            .iter_mut()
            .filter(|step| step.significance == ChangeSignificance::BeyondNoise)
        {
            let is_explained = match step.metric {
                _ if is_same_design => true,
                Metric::MsgsPerOp => {
                    (is_near || is_trade)
                        && step.could_be_between_one_and(1.0 / stretch, change, threshold)
                }
                // Timers that beat against each other can make a slightly longer timeout faster.
                _ => {
                    step.could_be_between_one_and(stretch, change, threshold)
                        || is_near
                            && step.could_be_between_one_and(1.0 / stretch, change, threshold)
                }
            };
            if is_explained {
                step.significance = ChangeSignificance::OfTimeouts;
            }
        }
        steps
    }

    fn new(
        metric: Metric,
        change: &Change<'_>,
        threshold: f64,
        level: f64,
    ) -> Option<MedianChange> {
        let before = metric.spread(change.before.runs.iter().copied())?.median;
        let after = metric.spread(change.after.runs.iter().copied())?.median;
        let test = test(metric, change, 1.0);
        let significance = match test {
            _ if (after - before).abs() <= threshold * before => ChangeSignificance::WithinNoise,
            Some(test) if test.p() < level => ChangeSignificance::BeyondNoise,
            Some(_) => ChangeSignificance::WithinNoise,
            None => ChangeSignificance::Unknown,
        };
        Some(MedianChange {
            metric,
            before,
            after,
            significance,
            upper_bound: test.map(TTest::upper_bound),
        })
    }

    /// Returns whether this step of the median is the price of a timeout that is `stretch` times as long. A design that
    /// allows a far longer timeout at about the same latency is better.
    fn pays_for(&self, stretch: f64, change: &Change<'_>, threshold: f64) -> bool {
        let follows = self.significance == ChangeSignificance::BeyondNoise
            && (self.after > self.before) == (stretch > 1.0);
        let is_slight = (self.after / self.before).ln().abs() < stretch.ln().abs() / 2.0;
        let is_other_design = is_alike_at_control(self.metric, change, threshold) == Some(false);
        follows && !(is_slight && is_other_design)
    }

    /// Returns whether the ratio of the two sides is between 1 and `factor`, or beyond `factor` only by noise.
    fn could_be_between_one_and(&self, factor: f64, change: &Change<'_>, threshold: f64) -> bool {
        let ratio = self.after / self.before;
        let is_in_direction = (ratio > 1.0) == (factor > 1.0);
        let is_short_of_it = ratio.ln().abs() <= factor.ln().abs() + threshold;
        is_in_direction
            && (is_short_of_it
                || test(self.metric, change, factor).is_some_and(|test| test.p() >= SIGNIFICANCE))
    }

    pub(crate) fn is_regression(&self) -> bool {
        self.significance == ChangeSignificance::BeyondNoise && self.after > self.before
    }
}

/// Returns `None` without a control. That often has single runs, so the answers' runs supply the noise.
fn is_alike_at_control(metric: Metric, change: &Change<'_>, threshold: f64) -> Option<bool> {
    let [before, after] = change
        .control
        .as_ref()?
        .each_ref()
        .map(|side| group(metric, side, 1.0));
    if before.ys.is_empty() || after.ys.is_empty() {
        return None;
    }
    let answers = [&change.before, &change.after].map(|side| group(metric, side, 1.0));
    let noise = answers
        .iter()
        .filter_map(|runs| Some(runs.deviation()? / runs.mean()))
        .fold(0.0, f64::max);
    let standard_error =
        noise * (1.0 / before.ys.len() as f64 + 1.0 / after.ys.len() as f64).sqrt();
    let ratio = metric.above_zero(after.mean()) / metric.above_zero(before.mean());
    Some(ratio.ln().abs() <= threshold.max(MAX_STANDARD_ERRORS * standard_error))
}

/// Returns the factor from the earlier batch timeout to the later, if both sides have one and they differ.
fn stretch(change: &Change<'_>) -> Option<f64> {
    let (before, after) = change
        .before
        .batch_timeout_ms()
        .zip(change.after.batch_timeout_ms())?;
    (before != after && before.min(after) > 0).then(|| after as f64 / before as f64)
}

/// Tests whether the later side differs from `factor` times the earlier.
fn test(metric: Metric, change: &Change<'_>, factor: f64) -> Option<TTest> {
    TTest::new(
        &[Pair {
            before: group(metric, &change.before, factor),
            after: group(metric, &change.after, 1.0),
        }],
        metric,
    )
}

fn group(metric: Metric, side: &Side<'_>, factor: f64) -> Group {
    Group {
        x: 0.0,
        ys: side
            .runs
            .iter()
            .filter_map(|run| Some(factor * metric.of(run)?))
            .collect(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::example;
    use bench_data::spec::Limits;

    use super::ChangeSignificance::{BeyondNoise, OfTimeouts, WithinNoise};
    use super::*;
    use crate::SweepRuns;
    use crate::compare::NEGLIGIBLE;
    use crate::compare::answers::{ComparisonBasis, DesignAtBest};

    /// Returns four runs that differ by 1 %.
    fn runs((timeout_ms, messages, median_ms): (u64, f64, f64)) -> SweepRuns {
        let mut rows = Vec::new();
        for repetition in 1..=4 {
            let noise = 1.0 + 0.01 * f64::from(repetition % 2);
            let mut row = example(timeout_ms, repetition);
            row.metrics_mut().msgs_per_op = Some(noise * messages);
            row.stable_mut().p50 = Some(Duration::from_millis((noise * median_ms) as u64));
            rows.push(row);
        }
        SweepRuns::from_rows(&rows)
    }

    #[test]
    fn only_what_the_timeouts_cannot_explain_is_a_change() {
        let limits = Limits::default();
        let before = runs((200, 4.0, 500.0));
        for (after, expected) in [
            ((200, 4.0, 500.0), [WithinNoise, WithinNoise]),
            ((200, 3.6, 550.0), [BeyondNoise, BeyondNoise]),
            ((220, 3.7, 530.0), [OfTimeouts, OfTimeouts]),
            ((220, 2.0, 500.0), [BeyondNoise, WithinNoise]),
            ((220, 4.4, 800.0), [BeyondNoise, BeyondNoise]),
            ((400, 2.1, 900.0), [OfTimeouts, OfTimeouts]),
            ((400, 2.1, 500.0), [BeyondNoise, WithinNoise]),
        ] {
            let later = runs(after);
            let [before, later] =
                [&before, &later].map(|sweep| DesignAtBest::new(sweep, &limits).unwrap().side);
            let change = Change {
                limits: limits.clone(),
                basis: ComparisonBasis::Answers,
                before,
                after: later,
                control: None,
                has_harder_check: false,
            };
            let steps = change.steps(&[Metric::MsgsPerOp, Metric::P50], NEGLIGIBLE);
            assert_eq!(
                Vec::from_iter(steps.iter().map(|step| step.significance)),
                expected,
                "{after:?}"
            );
        }
    }

    #[test]
    fn a_shared_timeout_tells_a_better_design_from_a_luckier_search() {
        let limits = Limits::default();
        let sweeps = [
            (400, 2.0, 500.0),
            (1200, 1.5, 500.0),
            (100, 8.0, 200.0),
            (100, 6.0, 200.0),
        ]
        .map(runs);
        let [before, after, own, better] = sweeps
            .each_ref()
            .map(|sweep| DesignAtBest::new(sweep, &limits).unwrap().side);
        for (later_own, expected) in [(&own, OfTimeouts), (&better, BeyondNoise)] {
            let control = Some([own.clone(), later_own.clone()]);
            let change = Change {
                limits: limits.clone(),
                basis: ComparisonBasis::Answers,
                before: before.clone(),
                after: after.clone(),
                control,
                has_harder_check: false,
            };
            assert_eq!(
                change.steps(&[Metric::MsgsPerOp], NEGLIGIBLE)[0].significance,
                expected
            );
        }
    }

    /// The figures are those of a tutorial's tree, and of the same node as a star.
    #[test]
    fn fewer_hops_are_a_gain_although_the_answer_is_a_little_slower() {
        let limits = Limits::default();
        let sweeps = [
            (215, 3.25, 818.0),
            (630, 1.4, 906.0),
            (200, 3.41, 725.0),
            (200, 3.37, 282.0),
        ]
        .map(runs);
        let [before, after, tree, star] = sweeps
            .each_ref()
            .map(|sweep| DesignAtBest::new(sweep, &limits).unwrap().side);
        let change = Change {
            limits,
            basis: ComparisonBasis::Answers,
            before,
            after,
            control: Some([tree, star]),
            has_harder_check: false,
        };
        assert_eq!(
            change.steps(&[Metric::MsgsPerOp], NEGLIGIBLE)[0].significance,
            BeyondNoise
        );
    }
}
