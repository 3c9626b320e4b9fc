//! Where a search under Maelstrom starts: at what simulated time has found. Maelstrom has the last word.

use super::TIMER;
use super::search::has_lost;
use crate::analysis::conclusions::Decision;
use crate::analysis::runs::Design;
use crate::analysis::{SweepRuns, View, conclude};
use crate::spec::{Limits, RunSpec};

/// A value that simulated time recommends.
#[derive(Clone, Debug, PartialEq)]
pub struct Proposal {
    /// The title of its decision.
    pub title: String,
    pub limits: Limits,
    pub design: Design,
    pub run: RunSpec,
    /// The names of its patch in the sweep's folder.
    pub patches: Vec<String>,
}

impl Proposal {
    /// Lists what the simulated part of `sweep` recommends within each of `limits`.
    pub fn all(sweep: &SweepRuns, limits: &[Limits]) -> Vec<Proposal> {
        let Some(simulated) = finished(sweep) else {
            return Vec::new();
        };
        let conclusions = conclude(simulated, View::new(limits));
        let mut proposals = Vec::new();
        for of_design in [&conclusions].into_iter().chain(conclusions.with_batcher()) {
            for (_, decision) in of_design.decisions() {
                let Some(answer) = decision
                    .recommendation()
                    .filter(|answer| answer.confirmation.is_some())
                else {
                    continue;
                };
                proposals.push(Proposal {
                    title: decision.title().to_owned(),
                    limits: *decision.limits(),
                    design: of_design.runs().design,
                    run: answer.run().clone(),
                    patches: answer.patch_names().map(str::to_owned).collect(),
                });
            }
        }
        proposals
    }

    /// Returns whether `sweep` goes on, and its runs have neither confirmed nor refuted this value.
    pub fn is_open(&self, sweep: &SweepRuns) -> bool {
        let bounds = self.limits.goal().bounds;
        let checks = sweep
            .of_design(self.design)
            .into_iter()
            .flat_map(|runs| &runs.checks);
        let mut checks = checks.filter(|check| check.goal.bounds == bounds);
        let is_unchecked = checks.all(|check| {
            Some(check.timeout_ms()) == self.run.batch_timeout_ms()
                && !check.is_complete()
                && !has_lost(&check.runs, &self.limits)
        });
        is_unchecked && sweep.gaps.search.is_some()
    }
}

fn finished(sweep: &SweepRuns) -> Option<&SweepRuns> {
    sweep
        .simulated
        .as_deref()
        .filter(|simulated| simulated.gaps.search.is_none())
}

/// Returns the timeout that Maelstrom checks first: the simulated answer, or else the one that came closest.
pub(super) fn first_timeout_ms(sweep: &SweepRuns, design: Design, limits: Limits) -> Option<u64> {
    let conclusions = conclude(finished(sweep)?.of_design(design)?, View::new(&[limits]));
    let (_, decision) = conclusions.decisions().next()?;
    best_run(decision)?.batch_timeout_ms()
}

fn best_run<'a>(decision: &Decision<'a>) -> Option<&'a RunSpec> {
    match decision.recommendation() {
        Some(answer) => Some(answer.run()),
        None => Some(decision.remedy()?.witness.run()),
    }
}

/// Returns the value that the simulated forecast has given to the node's own timer.
pub(super) fn timer_behind_batcher(sweep: &SweepRuns) -> Option<String> {
    let attempts = finished(sweep)?.of_design(Design::BATCHER)?.attempts();
    let (_, value) = attempts
        .first()?
        .record
        .run
        .parameters
        .iter()
        .find(|(name, _)| name == TIMER)?;
    Some(value.to_string())
}
