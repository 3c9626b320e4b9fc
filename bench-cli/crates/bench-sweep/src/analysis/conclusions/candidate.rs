//! A configuration that a decision can recommend, with all its runs.

use std::cmp::Ordering;

use crate::analysis::advice::{Assessed, assess};
use crate::analysis::passing::{Judge, Judgement, NextRun};
use crate::analysis::runs::{Confirmation, Failure, FailureKind};
use crate::analysis::{MetricDef, Series, SweepRuns};
use crate::record::RunRecord;
use crate::spec::{Limits, RunSpec};

/// A configuration with its verdict.
#[derive(Clone, Debug)]
pub struct Candidate<'a> {
    pub assessed: Assessed,
    pub judgement: Judgement,
    /// Its runs in the grid and after it. The judgement rests on all of them.
    pub runs: Vec<&'a RunRecord>,
    /// Its runs in the grid.
    pub listed: Vec<&'a RunRecord>,
    /// The first of its attempts in which the node failed, wherever that was.
    pub failure: Option<&'a RunRecord>,
    /// Whether its design fails with the partitions that the challenge requires, which no timeout mends.
    pub has_unfit_design: bool,
    /// The latest check that has confirmed it within these limits.
    pub confirmation: Option<&'a Confirmation>,
}

impl<'a> Candidate<'a> {
    /// Judges each configuration of `series`, by ascending x.
    pub(super) fn all(
        series: &Series<'a>,
        limits: &Limits,
        sweep: &'a SweepRuns,
        failures: &[Failure<'a>],
    ) -> Vec<Candidate<'a>> {
        let further = sweep.further();
        let judge = Judge::new(failures);
        let mut candidates = Vec::new();
        for mut assessed in assess(series, limits) {
            let runs: Vec<&RunRecord> = series.at(assessed.x).collect();
            let mut listed = runs.clone();
            listed.retain(|run| !further.iter().any(|other| std::ptr::eq(*run, *other)));
            let confirmation = find_confirmation(sweep, limits, &runs[0].run);
            let next_run = if confirmation.is_some() {
                NextRun::Within
            } else {
                assessed.verdict.into()
            };
            let mut of_patches = sweep.failures_of_patches(&runs[0].run).into_iter();
            let of_patch =
                of_patches.find(|failed| failed.run.batch_timeout == runs[0].run.batch_timeout);
            let judgement = if of_patch.is_some() {
                Judgement::Failed
            } else {
                judge.judge(limits, &runs, next_run)
            };
            let failure = first_failure(&runs, failures, &judge).or(of_patch);
            let has_unfit_design =
                !limits.challenge().is_empty() && sweep.failure_of_design(&runs[0].run).is_some();
            assessed.verdict = judgement.verdict();
            candidates.push(Candidate {
                assessed,
                judgement,
                runs,
                listed,
                failure,
                has_unfit_design,
                confirmation,
            });
        }
        candidates
    }

    /// Returns one run of the configuration.
    pub fn run(&self) -> &'a RunSpec {
        &self.runs[0].run
    }

    /// Returns the median of `metric`, as tables show it.
    pub fn median(&self, metric: &MetricDef) -> Option<f64> {
        Some(metric.spread(self.runs.iter().copied())?.median)
    }

    /// Returns the median of msgs/op, or infinity if that was not measured.
    pub fn messages(&self) -> f64 {
        self.median(MetricDef::MSGS_PER_OP).unwrap_or(f64::INFINITY)
    }

    /// Orders those whose runs are all within the limits first, and then by messages.
    pub fn cmp_cost_within_limits(&self, other: &Candidate<'_>) -> Ordering {
        let by_limits = other
            .judgement
            .is_within_limits()
            .cmp(&self.judgement.is_within_limits());
        by_limits.then(self.messages().total_cmp(&other.messages()))
    }

    /// Returns whether both are the same configuration of one decision.
    pub fn is(&self, other: &Candidate<'_>) -> bool {
        std::ptr::eq(self.runs[0], other.runs[0])
    }
}

fn find_confirmation<'a>(
    sweep: &'a SweepRuns,
    limits: &Limits,
    run: &RunSpec,
) -> Option<&'a Confirmation> {
    sweep.confirmations.iter().rev().find(|confirmation| {
        confirmation.goal.bounds == limits.goal().bounds
            && confirmation
                .runs
                .iter()
                .any(|fresh| fresh.run.configuration() == run.configuration())
    })
}

fn first_failure<'a>(
    runs: &[&'a RunRecord],
    failures: &[Failure<'a>],
    judge: &Judge,
) -> Option<&'a RunRecord> {
    if let Some(failed) = runs.iter().find(|run| run.is_result() && !run.is_ok()) {
        return Some(failed);
    }
    judge.of_failures(&runs[0].run)?;
    let results = failures
        .iter()
        .filter(|failure| failure.kind != FailureKind::NoResult);
    let configuration = runs[0].run.configuration();
    results
        .map(|failure| failure.attempt.record)
        .find(|failed| failed.run.configuration() == configuration)
}
