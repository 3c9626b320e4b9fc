//! The runs that a sweep has planned, but not made.

use super::recommendation::{is_tried_with_partitions, with_partitions};
use super::{Conclusions, Recommendation};
use crate::analysis::runs::{Design, RunCount, Searcher};
use crate::analysis::{Goal, SweepRuns};
use crate::record::RunRecord;

/// A step that is unfinished, in the order in which they are named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Missing {
    Listed(RunCount),
    /// The listed timeouts with a batcher.
    Forecast(RunCount),
    AsWritten,
    /// The search along the line, and the fresh runs that confirm its result.
    Search,
    Partitions,
    /// Whatever follows the other steps.
    Rest,
    Confirm(RunCount),
}

impl Conclusions<'_> {
    /// Lists the unfinished steps. Resuming the sweep makes all but [`Missing::Confirm`].
    pub fn missing(&self) -> Vec<Missing> {
        let gaps = &self.runs().gaps;
        let mut missing = Vec::from_iter(gaps.grid.map(Missing::Listed));
        let forecast = self.with_batcher();
        missing.extend(forecast.and_then(|forecast| forecast.runs().gaps.grid).map(Missing::Forecast));
        for conclusions in [self].into_iter().chain(forecast) {
            for (_, decision) in conclusions.decisions() {
                let Some(answer) = decision.recommendation() else { continue };
                for step in after_grid(answer, conclusions.runs(), &decision.limits().goal()) {
                    if !missing.contains(&step) {
                        missing.push(step);
                    }
                }
            }
        }
        match gaps.search {
            Some(Searcher::Tune) => missing.insert(0, Missing::Search),
            Some(Searcher::Sweep) if missing.is_empty() => missing.push(Missing::Rest),
            Some(Searcher::Sweep) | None => {}
        }
        missing.extend(gaps.confirm.map(Missing::Confirm));
        missing
    }
}

fn after_grid(answer: &Recommendation<'_>, sweep: &SweepRuns, goal: &Goal) -> Vec<Missing> {
    let Some(spec) = &sweep.spec else { return Vec::new() };
    let mut missing = Vec::new();
    if sweep.lacks_as_written() {
        missing.push(Missing::AsWritten);
    }
    let is_search_planned = (sweep.patch_base.is_some() || spec.has_batcher())
        && sweep.tuned.is_none()
        && sweep.gaps.search != Some(Searcher::Tune)
        && spec.has_default_timeouts();
    let has_search_ended =
        answer.confirmation.is_some() || sweep.searched.iter().any(|searched| searched.bounds == goal.bounds);
    if is_search_planned && !has_search_ended {
        missing.push(Missing::Search);
    }
    let needs_partitions =
        goal.challenge.is_some() && is_tried_with_partitions(spec) && with_partitions(answer.run()).is_some();
    let has_partitions = answer.partitioned.as_ref().map(|run| run.record).is_some_and(RunRecord::is_result);
    if needs_partitions
        && !has_partitions
        && (sweep.design == Design::BATCHER || sweep.of_design(Design::BATCHER).is_none())
    {
        missing.push(Missing::Partitions);
    }
    missing
}
