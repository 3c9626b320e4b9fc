//! Measures what the topology `tree4` would give a node that follows the suggested one.

use std::time::Duration;

use anyhow::Context;
use bench_harness::settings::Topology;

use super::{Question, TREE};
use crate::analysis::Goal;
use crate::analysis::conclusions::{Decision, View, conclude};
use crate::campaign::sweep::{Event, Observer, folder};
use crate::record::RunRecord;
use crate::spec::{Limits, RunSpec, SweepSpec};

/// The forecast for `tree4` tries up to this many timeouts, with one run each.
const MAX_PROBES: usize = 6;
/// The best of them then has this many runs, which makes eight at most.
const TREE_RUNS: u32 = 3;
/// The share of the tightest limit on latency that a probe aims at, and how far above it may end. The rest is room for
/// noise.
const AIMED_LOAD: f64 = 0.9;
const LOAD_TOLERANCE: f64 = 0.04;

impl Question<'_> {
    /// Finds a good timeout for `tree4`, within the last of the limits.
    pub(super) fn forecast_tree(&self, observer: &mut impl Observer) -> anyhow::Result<()> {
        let runs = self.runs();
        let conclusions = conclude(&runs, View::new(self.limits));
        let Some((_, decision)) = conclusions.decisions().last() else { return Ok(()) };
        let Some(start) = decision.start_of_tree() else { return Ok(()) };
        if conclusions.scenarios().len() > 1 || !start.is_simulated() || self.is_stopped() {
            return Ok(());
        }
        observer.on(Event::Noted("forecast: with --topology tree4"))?;
        let timeout = self.best_timeout_on_tree(&start.run, decision, observer)?;
        self.run_on_tree(&start.run, timeout, TREE_RUNS, observer).map(drop)
    }

    fn best_timeout_on_tree(
        &self,
        start: &RunSpec,
        decision: &Decision<'_>,
        observer: &mut impl Observer,
    ) -> anyhow::Result<Option<Duration>> {
        let limits = decision.limits();
        let mut probes = Vec::new();
        let mut next = start.batch_timeout;
        while let Some(timeout) = next.filter(|_| probes.len() < MAX_PROBES) {
            let records = self.run_on_tree(start, Some(timeout), 1, observer)?;
            let Some(load) = records.first().and_then(|record| latency_load(&limits.goal(), record)) else {
                break;
            };
            probes.push(Probe { ms: timeout.as_millis() as f64, load });
            next = next_timeout(&probes, limits).map(duration);
        }
        let in_time =
            probes.iter().filter(|probe| probe.load <= AIMED_LOAD + LOAD_TOLERANCE).map(|probe| probe.ms);
        let fastest = probes.iter().map(|probe| probe.ms).reduce(f64::min);
        Ok(in_time.reduce(f64::max).or(fastest).map(duration).or(start.batch_timeout))
    }

    /// Returns the first `count` runs of `start` on `tree4`, and executes those that the folder lacks.
    fn run_on_tree(
        &self,
        start: &RunSpec,
        timeout: Option<Duration>,
        count: u32,
        observer: &mut impl Observer,
    ) -> anyhow::Result<Vec<RunRecord>> {
        let mut run = RunSpec { batch_timeout: timeout, ..start.clone() };
        run.settings.topology = Topology::Tree4;
        let mut spec = SweepSpec::like(Some(&self.grid.spec), &[&run]).context("no run")?;
        spec.grid.repetitions = count;
        let runs = spec.runs()?;
        self.run_chosen_in(TREE, runs.clone(), observer)?;
        let mut records = folder::records_in(&self.options.directory.join(TREE))?;
        records.retain(|record| runs.iter().any(|run| run.identity() == record.run.identity()));
        Ok(records)
    }
}

/// One run on the tree: its timeout, and its share of the tightest limit on latency.
#[derive(Clone, Copy, Debug)]
struct Probe {
    ms: f64,
    load: f64,
}

fn duration(ms: f64) -> Duration {
    Duration::from_millis(ms as u64)
}

/// Returns the share of the tightest limit on latency that a correct run takes.
pub(super) fn latency_load(goal: &Goal, record: &RunRecord) -> Option<f64> {
    let loads = goal.loads(&[record]).into_iter().filter(|(metric, _)| metric.is_latency() && record.is_ok());
    loads.map(|(_, load)| load).reduce(f64::max)
}

/// Follows the line through the last two probes to the aim. Returns `None` if no new timeout is worth a run.
fn next_timeout(probes: &[Probe], limits: &Limits) -> Option<f64> {
    const STEP_MS: f64 = 10.0;
    let (last, earlier) = probes.split_last()?;
    if (last.load - AIMED_LOAD).abs() <= LOAD_TOLERANCE {
        return None;
    }
    // The network's share of the latency makes the line through the origin too steep, and so its step a safe one.
    let steepest = last.load / last.ms.max(STEP_MS);
    let measured = earlier.last().map(|before| (last.load - before.load) / (last.ms - before.ms));
    let slope = measured.filter(|slope| *slope > 0.0).unwrap_or(steepest);
    let aimed = (last.ms + (AIMED_LOAD - last.load) / slope).min(limits.timeout_bound_ms()? as f64);
    let rounded = ((aimed / STEP_MS).round() * STEP_MS).max(STEP_MS);
    probes.iter().all(|probe| probe.ms != rounded).then_some(rounded)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Probes a node whose median is `network_ms + slope × timeout`, within the 1000 ms of 3e.
    fn probed(start_ms: f64, network_ms: f64, slope: f64) -> Vec<f64> {
        let mut probes = Vec::new();
        let mut next = Some(start_ms);
        while let Some(ms) = next {
            probes.push(Probe { ms, load: (network_ms + slope * ms) / 1000.0 });
            next = next_timeout(&probes, &Limits::CHALLENGES[1]);
        }
        probes.iter().map(|probe| probe.ms).collect()
    }

    #[test]
    fn probes_follow_the_line_to_nine_tenths_of_the_limit() {
        assert_eq!(probed(100.0, 300.0, 2.0), [100.0, 180.0, 300.0]);
        assert_eq!(probed(800.0, 300.0, 2.0), [800.0, 380.0, 300.0]);
        assert_eq!(probed(300.0, 300.0, 2.0), [300.0]);
    }

    #[test]
    fn probes_end_if_no_timeout_is_fast_enough_or_any_is() {
        assert_eq!(probed(50.0, 1200.0, 2.0).last(), Some(&10.0));
        assert_eq!(probed(500.0, 300.0, 0.0).last(), Some(&2000.0));
    }
}
