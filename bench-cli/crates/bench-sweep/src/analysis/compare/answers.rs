//! Pairs two designs, each at its own answer. `sweep`, `compare` and `plot` all take the change from here.

use super::t_test::TTest;
use super::{NEGLIGIBLE, Pair, SIGNIFICANCE};
use crate::analysis::conclusions::RowVerdict;
use crate::analysis::conclusions::ranking::standing;
use crate::analysis::{Metric, SweepRuns, View, conclude};
use crate::record::RunRecord;
use crate::spec::Limits;
use crate::stats::groups::Group;

const METRICS: [Metric; 2] = [Metric::MsgsPerOp, Metric::P50];

/// A design at the configuration that stands for it.
#[derive(Clone, Debug)]
pub struct Answer<'a> {
    pub runs: Vec<&'a RunRecord>,
    pub verdict: RowVerdict,
    /// Its recommended timeout, or else that of its forecast.
    pub timeout_ms: Option<u64>,
}

/// How the answer within one set of limits has changed.
#[derive(Clone, Debug)]
pub struct Change<'a> {
    pub limits: Limits,
    pub before: Answer<'a>,
    pub after: Answer<'a>,
}

/// The medians of one metric at both answers.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    pub metric: Metric,
    pub before: f64,
    pub after: f64,
    pub significance: Significance,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Significance {
    BeyondNoise,
    WithinNoise,
    /// Each side has one run, which shows no noise.
    Unknown,
}

impl<'a> Answer<'a> {
    /// Returns `None` unless `sweep` has rows of one scenario.
    pub fn new(sweep: &'a SweepRuns, limits: &Limits) -> Option<Answer<'a>> {
        let conclusions = conclude(sweep, View::new(std::slice::from_ref(limits)));
        let [scenario] = conclusions.scenarios() else { return None };
        let decision = &scenario.decisions()[0];
        let candidate = standing(decision, sweep)?;
        let mut decisions = [&conclusions]
            .into_iter()
            .chain(conclusions.with_batcher())
            .flat_map(|design| design.decisions());
        Some(Answer {
            runs: candidate.runs.clone(),
            verdict: RowVerdict::new(candidate, decision),
            timeout_ms: decisions
                .find_map(|(_, decision)| decision.recommendation()?.run().batch_timeout_ms()),
        })
    }
}

/// Returns the change within each of `limits` that both sweeps were asked to meet. Their settings must be the same.
pub fn changes<'a>(before: &'a SweepRuns, after: &'a SweepRuns, limits: &[Limits]) -> Vec<Change<'a>> {
    let mut changes = Vec::new();
    for &limits in limits.iter().filter(|limits| was_asked(before, limits) && was_asked(after, limits)) {
        if let Some((before, after)) = Answer::new(before, &limits).zip(Answer::new(after, &limits))
            && before.runs[0].settings() == after.runs[0].settings()
        {
            changes.push(Change { limits, before, after });
        }
    }
    changes
}

/// A search within other limits has not looked for this answer.
fn was_asked(sweep: &SweepRuns, limits: &Limits) -> bool {
    let asked = sweep.spec.as_ref().map(|spec| spec.limits.as_slice()).unwrap_or_default();
    asked.is_empty() || asked.iter().any(|asked| asked.goal().bounds == limits.goal().bounds)
}

/// Returns whether equal timeouts mean the same in both sweeps, and both have made their listed runs.
pub fn have_comparable_rows(before: &SweepRuns, after: &SweepRuns) -> bool {
    before.gaps.abridged.is_none()
        && after.gaps.abridged.is_none()
        && (before.batches == Some(false)) == (after.batches == Some(false))
}

impl Change<'_> {
    /// Lists the metrics that both answers have.
    pub fn steps(&self) -> Vec<Step> {
        METRICS
            .into_iter()
            .filter_map(|metric| Step::new(metric, &self.before.runs, &self.after.runs))
            .collect()
    }
}

impl Step {
    fn new(metric: Metric, before: &[&RunRecord], after: &[&RunRecord]) -> Option<Step> {
        let pair = Pair { before: group(metric, before), after: group(metric, after) };
        let before = metric.def().spread(before.iter().copied())?.median;
        let after = metric.def().spread(after.iter().copied())?.median;
        let significance = match TTest::new(&[pair], metric) {
            _ if (after - before).abs() <= NEGLIGIBLE * before => Significance::WithinNoise,
            // The line has a test for each metric, and all together must keep the level.
            Some(test) if test.p() < SIGNIFICANCE / METRICS.len() as f64 => Significance::BeyondNoise,
            Some(_) => Significance::WithinNoise,
            None => Significance::Unknown,
        };
        Some(Step { metric, before, after, significance })
    }
}

fn group(metric: Metric, runs: &[&RunRecord]) -> Group {
    Group { x: 0.0, ys: runs.iter().filter_map(|run| metric.of(run)).collect() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::plan::tests::models::normal;
    use crate::examples::example;

    /// Counts in how many of 1,000 pairs of four runs, with 3 % of noise, `factor` times the messages are beyond noise.
    fn alarms(factor: f64) -> usize {
        let steps = (0..1000).map(|trial| {
            let mut runs = vec![example(100, 1); 8];
            for (index, run) in (0..).zip(&mut runs) {
                let level = if index < 4 { 5.0 } else { 5.0 * factor };
                run.metrics_mut().msgs_per_op = Some(level * (1.0 + 0.03 * normal(8 * trial + index)));
            }
            let runs = Vec::from_iter(&runs);
            Step::new(Metric::MsgsPerOp, &runs[..4], &runs[4..]).unwrap()
        });
        steps.filter(|step| step.significance == Significance::BeyondNoise).count()
    }

    #[test]
    fn noise_is_rarely_called_a_change_and_a_change_rarely_noise() {
        let [same, tenth, fifth] = [1.0, 1.1, 1.2].map(alarms);
        println!("beyond noise, of 1000: {same} without a change, {tenth} at +10 %, {fifth} at +20 %");
        assert!(same <= 40 && fifth >= 990);
    }
}
