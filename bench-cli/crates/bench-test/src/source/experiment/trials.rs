//! Builds and runs the variants of a node that the experiment compares.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use bench_harness::results::Plots;
use bench_harness::settings::{NodeCommand, Settings, node_names};

use super::Conditions;
use crate::config::{TestConfig, Verbosity};
use crate::error::RunError;
use crate::options::engine::ClockKind;
use crate::options::usage::BATCH_TIMEOUT_VARIABLE;
use crate::parallel::{cores, in_parallel};
use crate::routes::{self, Routes};
use crate::runner::{Measurements, RunControl, execute, probe};
use crate::signals;
use crate::source::Source;
use crate::source::builds::unreached;
use crate::source::constant::Constant;
use crate::source::tree;

/// The longest time of operations, and of the recovery after them.
const PHASE: Duration = Duration::from_secs(4);

/// In real time, nodes mostly wait.
const REAL_RUNS_PER_CORE: usize = 2;

/// Added to latencies, so that a change from 1 ms to 2 ms is no effect.
const LATENCY_FLOOR_MS: f64 = 20.0;

/// The logarithms of msgs/op, of the stable latency, and of the time that values wait in nodes, in one run.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Cost {
    pub messages: f64,
    pub latency: f64,
    /// `None` if values cannot be followed.
    pub waiting: Option<f64>,
    /// Also in a change, this is the msgs/op of the later run itself.
    pub msgs_per_op: f64,
}

impl Cost {
    /// Batching trades messages for latency, so changes in the other direction do not count.
    pub fn size(self) -> f64 {
        (-self.messages).max(0.0) + self.latency.max(0.0)
    }
}

/// One run of the experiment.
#[derive(Clone, Copy)]
pub(super) enum Trial<'a> {
    AsWritten,
    Doubled(&'a Constant),
    /// The node's environment has this batch timeout, in milliseconds.
    Variable(u32),
}

impl Source {
    /// Returns how each later one of `trials` differs from the first, which must not fail.
    pub(super) fn changes(
        &self,
        trials: &[Trial<'_>],
        conditions: &Conditions<'_>,
        clock: ClockKind,
    ) -> anyhow::Result<Vec<anyhow::Result<Cost>>> {
        let (others, bar) =
            (self.edits(conditions.values)?, self.progress("finding the batch timeout", 2 * trials.len()));
        let base = self.built(&others, false)?;
        let build = |trial: &Trial<'_>| {
            let mut node = NodeCommand { bin: base.clone(), ..conditions.node.clone() };
            let ms = if let Trial::Variable(ms) = trial {
                Some(*ms)
            } else {
                self.mentions_variable().then_some(100)
            };
            if let Some(ms) = ms {
                node.env.retain(|(name, _)| name != BATCH_TIMEOUT_VARIABLE);
                node.env.push((BATCH_TIMEOUT_VARIABLE.to_owned(), ms.to_string()));
            }
            if let Trial::Doubled(constant) = trial {
                node.bin = self.built(&[others.clone(), constant.doubled()?].concat(), false)?;
                ensure!(
                    self.checksum(&base).is_none_or(|same| self.checksum(&node.bin) != Some(same)),
                    unreached("that constant")
                );
            }
            Ok(node)
        };
        // All builds come first, so that none disturbs a run in real time.
        let (mut nodes, mut costs) = (Vec::new(), Vec::<anyhow::Result<Cost>>::new());
        in_parallel(cores().get(), trials.iter(), build, |node| {
            bar.inc(1);
            nodes.push(node);
            !signals::has_arrived()
        });
        if clock == ClockKind::Real {
            probe::warm_up(nodes.iter().flatten(), &node_names(conditions.settings.node_count));
        }
        let jobs = cores().get() * if clock == ClockKind::Real { REAL_RUNS_PER_CORE } else { 1 };
        in_parallel(
            jobs,
            nodes.into_iter(),
            |node| self.cost(node?, conditions.settings, clock),
            |cost| {
                bar.inc(1);
                costs.push(cost);
                costs[0].is_ok() && !signals::has_arrived()
            },
        );
        drop(bar);
        ensure!(!signals::has_arrived(), "interrupted");
        let first = match costs.remove(0) {
            Ok(first) => first,
            Err(error) => {
                return match error.downcast_ref() {
                    Some(RunError::NotSimulated(_)) => self.changes(trials, conditions, ClockKind::Real),
                    Some(_) => Err(self.blame(error, build(&trials[0])?, conditions, clock)),
                    None => Err(error),
                };
            }
        };
        let change = |cost: Cost| Cost {
            messages: cost.messages - first.messages,
            latency: cost.latency - first.latency,
            msgs_per_op: cost.msgs_per_op,
            waiting: cost.waiting.zip(first.waiting).map(|(after, before)| after - before),
        };
        Ok(costs.into_iter().map(|cost| cost.map(change)).collect())
    }

    /// Says whether the node, or only its copy, has caused the `error` of the first trial.
    fn blame(
        &self,
        error: anyhow::Error,
        node: NodeCommand,
        conditions: &Conditions<'_>,
        clock: ClockKind,
    ) -> anyhow::Error {
        const WAY_ON: &str = "let it read BATCH_TIMEOUT_MS, and give only --bin";
        if !self.project.toolchain.works_in_place() {
            let lacks_file =
                error.downcast_ref().is_some_and(|error: &RunError| error.missing_file_hint().is_some());
            return if lacks_file {
                error.context(format!(
                    "the node failed in a copy of its folder (if it works in its own, {WAY_ON})"
                ))
            } else {
                error
            };
        }
        match self
            .built(&[], true)
            .and_then(|bin| self.cost(NodeCommand { bin, ..node }, conditions.settings, clock))
        {
            Err(in_place) => in_place.context("the node failed as it is written"),
            Ok(_) if !self.varied.is_empty() => {
                error.context("the node works as it is written, but not with the first values of --param")
            }
            Ok(_) => error.context(format!(
                "the node works in its own folder, but not in a copy of its files ({WAY_ON})"
            )),
        }
    }

    fn cost(&self, node: NodeCommand, settings: &Settings, clock: ClockKind) -> anyhow::Result<Cost> {
        // Without faults, retry timeouts matter little.
        let settings = Settings {
            workload: settings.workload,
            node_count: settings.node_count,
            concurrency: settings.concurrency,
            rate: settings.rate,
            latency: settings.latency,
            topology: settings.topology,
            time_limit: settings.time_limit.min(PHASE),
            recovery: settings.recovery.min(PHASE),
            ..Settings::default()
        };
        let (measured, routes) = measure(&self.folder, node, settings, Some(clock))?;
        let messages = measured.msgs_per_op().context("the node was sent no operation")?;
        let log = |ms: u64| (ms as f64 + LATENCY_FLOOR_MS).ln();
        let latency = measured
            .stable_latencies
            .map_or(0.0, |latencies| f64::midpoint(log(latencies.median), log(latencies.p95)));
        let waiting = routes
            .map(|routes| log(routes.median.waited_ms + routes.slowest.cost.waited_ms + routes.last_wait_ms));
        Ok(Cost { messages: messages.max(1e-3).ln(), latency, waiting, msgs_per_op: messages })
    }
}

pub(super) fn fastest_clock() -> ClockKind {
    if probe::can_simulate().is_ok() { ClockKind::Simulated } else { ClockKind::Real }
}

/// Executes a run beside the folder of the `builds`. Without a `clock`, it takes whichever the node can have.
pub(super) fn measure(
    builds: &Path,
    node: NodeCommand,
    settings: Settings,
    clock: Option<ClockKind>,
) -> anyhow::Result<(Measurements, Option<Routes>)> {
    let mut folder = tempfile::Builder::new().prefix("trial-").tempdir_in(tree::parent(builds))?;
    let config = TestConfig {
        names: node_names(settings.node_count),
        settings,
        node,
        seed: 1,
        clock: clock.unwrap_or_else(fastest_clock),
        max_operations: None,
        output_kill: None,
        directory: folder.path().to_owned(),
        verbosity: Verbosity { silent: true, ..Verbosity::default() },
        plots: Plots::Skipped,
    };
    let run = execute(
        &config,
        &RunControl { keeps_clock: clock.is_some(), is_disposable: true, ..RunControl::default() },
        &mut |_| (),
    );
    // The error names a log.
    folder.disable_cleanup(matches!(run.result, Err(RunError::Node { .. })));
    let result = run.result?;
    let routes =
        routes::exist_in(&result.history).then(|| routes::follow(&result.history, &result.journal).ok());
    Ok((run.measurements, routes.flatten()))
}
