//! Measures what a batcher would give a node that has no batch timeout.

use std::collections::HashMap;

use bench_test::options::batcher;
use bench_test::options::engine::EngineKind;

use super::tree::latency_load;
use super::{BATCHER, Freedom, Question, Reach};
use crate::analysis::conclusions::{View, conclude};
use crate::campaign::sweep::{self, Event, Observer, Options, SweepResult, folder};
use crate::record::RunRecord;
use crate::spec::parameter::BATCH_TIMEOUT;
use crate::spec::{Limits, Parameter, SweepSpec};

/// The fit needs this many timeouts, so they are measured even if the first is too slow.
const MIN_TIMEOUTS: usize = 3;

impl Question<'_> {
    /// Returns the sweep with a batcher, if the node has no batch timeout and needs fewer messages.
    pub(super) fn spec_with_batcher(&self) -> anyhow::Result<Option<SweepSpec>> {
        let Some(timeouts) = self.options.kept_node.batcher_timeouts() else { return Ok(None) };
        let runs = self.runs();
        let conclusions = conclude(&runs, View::new(self.limits));
        if !conclusions.decisions().any(|(_, decision)| decision.needs_batching()) {
            return Ok(None);
        }
        let mut spec = self.grid.spec.clone();
        spec.env.insert(0, batcher::template());
        spec.grid.give(BATCH_TIMEOUT, &timeouts.0)?;
        spec.axis = None;
        Ok(Some(spec))
    }

    pub(super) fn forecast_batcher(
        &self,
        spec: &SweepSpec,
        freedom: Freedom,
        observer: &mut impl Observer,
    ) -> anyhow::Result<()> {
        let mut options = self.options_in(BATCHER)?;
        options.kept_node = options.kept_node.behind_batcher();
        observer.on(Event::Noted("forecast: with a batcher in front of the node"))?;
        // In real time, each further round would take longer than the runs that it can save.
        let grid = if freedom.reach == Reach::AnyTimeout && spec.engine == EngineKind::Simulated {
            self.run_until_too_slow(spec, &options, observer)?
        } else {
            sweep::run(spec, &options, observer)?
        };
        let question = Question { grid: &grid, limits: self.limits, options: &options };
        if grid.stopped || !question.needs_runs() { Ok(()) } else { question.answer(freedom, observer) }
    }

    /// Measures the rising timeouts of `spec` up to the first that is too slow. Longer ones cannot pass, and make many
    /// nodes retry so much that one run takes minutes.
    fn run_until_too_slow(
        &self,
        spec: &SweepSpec,
        options: &Options,
        observer: &mut impl Observer,
    ) -> anyhow::Result<SweepResult> {
        let stored = folder::spec_in(&options.directory)?;
        let mut count = stored.as_ref().map_or(0, timeout_count).max(MIN_TIMEOUTS);
        loop {
            let grid = sweep::run(&with_first_timeouts(spec, count), options, observer)?;
            let is_too_slow = self.limits.iter().all(|limits| ends_too_slow(&grid.records, limits));
            if grid.stopped || is_too_slow || count >= timeout_count(spec) {
                return Ok(grid);
            }
            count += 1;
        }
    }
}

fn timeout_count(spec: &SweepSpec) -> usize {
    spec.grid.values(&Parameter::BatchTimeout).len()
}

fn with_first_timeouts(spec: &SweepSpec, count: usize) -> SweepSpec {
    let mut spec = spec.clone();
    for (parameter, values) in &mut spec.grid.axes {
        if *parameter == Parameter::BatchTimeout {
            values.truncate(count);
        }
    }
    spec
}

/// Returns whether each configuration with the longest timeout misses a limit on latency in most of its runs.
fn ends_too_slow(records: &[RunRecord], limits: &Limits) -> bool {
    let longest = records.iter().filter_map(|record| record.run.batch_timeout).max();
    let mut by_configuration: HashMap<_, Vec<&RunRecord>> = HashMap::new();
    for record in records.iter().filter(|record| record.run.batch_timeout == longest) {
        by_configuration.entry(record.run.configuration()).or_default().push(record);
    }
    by_configuration.values().all(|runs| are_mostly_too_slow(runs, limits))
}

fn are_mostly_too_slow(runs: &[&RunRecord], limits: &Limits) -> bool {
    let goal = limits.goal();
    let loads = runs.iter().filter_map(|record| latency_load(&goal, record));
    let too_slow = loads.filter(|load| *load >= 1.0).count();
    2 * too_slow > runs.len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::{failed, with_max};
    use crate::record::Status;

    #[test]
    fn only_most_runs_of_the_longest_timeout_end_the_list() {
        let [_, of_3e] = Limits::CHALLENGES;
        let ends = |max_ms: [u64; 3]| {
            let last = (1..).zip(max_ms).map(|(repetition, max_ms)| with_max(100, repetition, max_ms));
            ends_too_slow(&last.chain([with_max(50, 1, 9_000)]).collect::<Vec<_>>(), &of_3e)
        };
        assert!(ends([2_100, 1_900, 2_100]) && !ends([1_900, 2_100, 1_900]));
        assert!(!ends_too_slow(&[failed(100, 1, Status::Crashed)], &of_3e));
    }
}
