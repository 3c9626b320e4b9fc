//! Builds and runs the variants of a node that the experiment compares.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, ScopedJoinHandle};
use std::time::Duration;

use anyhow::{Context as _, anyhow, ensure};
use bench_harness::checker::set_full::Quantiles;
use bench_harness::results::Plots;
use bench_harness::settings::{NodeCommand, Settings, node_names};
use bench_runner::config::{TestConfig, Verbosity};
use bench_runner::error::RunError;
use bench_runner::options::engine::ClockKind;
use bench_runner::options::usage::BATCH_TIMEOUT_VARIABLE;
use bench_runner::parallel::{cores, in_parallel};
use bench_runner::routes;
use bench_runner::runner::budget::{Ending, Tally};
use bench_runner::runner::{RunControl, budget, execute, probe};
use bench_runner::signals;

use super::Conditions;
use crate::builds::unreached;
use crate::constant::Constant;
use crate::{Edit, Source, tree};

/// The time of operations in a short trial, and of the recovery after them.
const OPERATIONS: Duration = Duration::from_secs(3);
const RECOVERY: Duration = Duration::from_secs(2);

/// A trial's operations should last this many periods of the doubled constant.
const PERIODS: f64 = 3.0;

/// A long trial lasts at most this many short ones. Most constants that would need more are deadlines, which never expire.
const MAX_STRETCH: f64 = 4.0;
const MAX_STRETCH_IN_REAL_TIME: f64 = 2.5;

/// A long trial lowers the rate to cost no more than a short one, but keeps this many operations per second to batch.
const MIN_RATE: f64 = 25.0;

/// A trial ends once the nodes have sent this many messages for each planned operation. That is over three times
/// the highest limit of a challenge, and a node that sends more would take minutes for its trials.
const MAX_MESSAGES_PER_OPERATION: f64 = 100.0;

/// In real time, nodes mostly wait.
const REAL_RUNS_PER_CORE: usize = 2;

/// Added to latencies, so that a change from 1 ms to 2 ms is no effect.
const LATENCY_FLOOR_MS: f64 = 20.0;

/// How msgs/op and the stable latency differ between two runs, as logarithms of ratios.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Cost {
    pub messages: f64,
    pub latency: f64,
}

impl Cost {
    fn between(before: &Figures, after: &Figures) -> Cost {
        let latencies = before.log_latency().zip(after.log_latency());
        Cost {
            messages: after.log_messages() - before.log_messages(),
            latency: latencies.map_or(0.0, |(before, after)| after - before),
        }
    }

    /// Returns the change in the other direction.
    pub fn reversed(self) -> Cost {
        Cost {
            messages: -self.messages,
            latency: -self.latency,
        }
    }

    /// Batching trades messages for latency, so changes in the other direction do not count.
    pub fn size(self) -> f64 {
        (-self.messages).max(0.0) + self.latency.max(0.0)
    }
}

/// One run of the experiment.
#[derive(Clone, Copy)]
pub(super) enum Trial<'a> {
    AsWritten,
    /// The constant is multiplied by this factor.
    Scaled(&'a Constant, f64),
    /// The node's environment has this batch timeout, in milliseconds.
    Variable(u32),
}

impl Trial<'_> {
    /// Returns how many times as long as a short trial this one should last.
    fn stretch(&self) -> f64 {
        let Trial::Scaled(constant, factor) = self else {
            return 1.0;
        };
        let seconds = factor * constant.ms().unwrap_or_default() / 1e3;
        (PERIODS * seconds / OPERATIONS.as_secs_f64()).max(1.0)
    }

    fn is_long(&self) -> bool {
        self.stretch() > 1.0
    }
}

/// What one trial has measured.
struct Figures {
    msgs_per_op: f64,
    latencies: Option<Quantiles>,
    /// How long values wait in each node, if they do.
    wait_ms: Option<u64>,
}

impl Figures {
    fn extrapolated(tally: Tally, settings: &Settings) -> Figures {
        let stretch = (settings.time_limit + settings.recovery).as_millis() as f64
            / tally.elapsed_ms.max(1) as f64;
        let operations = settings.rate * settings.time_limit.as_secs_f64();
        Figures {
            msgs_per_op: tally.messages as f64 * stretch / operations,
            latencies: None,
            wait_ms: None,
        }
    }

    fn log_messages(&self) -> f64 {
        self.msgs_per_op.max(1e-3).ln()
    }

    fn log_latency(&self) -> Option<f64> {
        let log = |ms: u64| (ms as f64 + LATENCY_FLOOR_MS).ln();
        self.latencies
            .map(|latencies| f64::midpoint(log(latencies.median), log(latencies.p95)))
    }
}

/// The result of [`Source::compare`].
pub(super) struct Comparison {
    /// One for each variant.
    pub changes: Vec<anyhow::Result<Cost>>,

    /// How long values wait in each node of the baseline, if they do.
    pub wait_ms: Option<u64>,
}

/// A trial with the settings of its run.
type Planned<'a> = (Trial<'a>, &'a Settings);

/// A trial whose build has ended.
enum Job<'scope> {
    Running(ScopedJoinHandle<'scope, anyhow::Result<Figures>>),
    Waiting(anyhow::Result<NodeCommand>),
}

impl Source {
    /// Returns how each of the `variants` differs from the `baseline`, which must not fail.
    ///
    /// Long constants are compared with a second, long run of the baseline, so that the other trials stay short.
    pub(super) fn compare(
        &self,
        baseline: Trial<'_>,
        variants: &[Trial<'_>],
        conditions: &Conditions<'_>,
        clock: ClockKind,
    ) -> anyhow::Result<Comparison> {
        let stretch = variants.iter().map(Trial::stretch).fold(1.0, f64::max);
        let short = short_settings(conditions.settings);
        let long = long_settings(&short, stretch, clock);
        let mut plan = vec![(baseline, &short)];
        plan.extend(
            variants
                .iter()
                .map(|&trial| (trial, if trial.is_long() { &long } else { &short })),
        );
        if variants.iter().any(Trial::is_long) {
            plan.push((baseline, &long));
        }
        let edits = self.edits(conditions.values)?;
        let mut results = self
            .run_trials(&plan, &edits, conditions, clock)?
            .into_iter();
        let short_baseline = match results.next().context("no trial has run")? {
            Ok(figures) => figures,
            Err(error) => {
                return match error.downcast_ref() {
                    Some(RunError::NotSimulated(_)) => {
                        self.compare(baseline, variants, conditions, ClockKind::Real)
                    }
                    // A copy of the files causes no storm.
                    Some(RunError::Limit { .. }) | None => Err(error),
                    Some(_) => Err(self.blame(
                        error,
                        self.node(baseline, &edits, conditions)?,
                        &short,
                        clock,
                    )),
                };
            }
        };
        let measured: Vec<_> = results.by_ref().take(variants.len()).collect();
        let long_baseline = results.next();
        let changes = variants
            .iter()
            .zip(measured)
            .map(|(trial, figures)| match &long_baseline {
                Some(Ok(before)) if trial.is_long() => Ok(Cost::between(before, &figures?)),
                Some(Err(error)) if trial.is_long() => {
                    Err(anyhow!("the node failed in a longer run: {error:#}"))
                }
                _ => Ok(Cost::between(&short_baseline, &figures?)),
            });
        Ok(Comparison {
            changes: changes.collect(),
            wait_ms: short_baseline.wait_ms,
        })
    }

    /// Builds and runs the trials of `plan`. If the first fails, its error is the only result.
    fn run_trials(
        &self,
        plan: &[Planned<'_>],
        edits: &[Edit],
        conditions: &Conditions<'_>,
        clock: ClockKind,
    ) -> anyhow::Result<Vec<anyhow::Result<Figures>>> {
        let _spinner = self.progress("Finding the batch timeout in your code");
        let (first_trial, first_settings) = plan[0];
        let first_node = self.node(first_trial, edits, conditions)?;
        let has_first_failed = AtomicBool::new(false);
        let should_go_on = || !has_first_failed.load(Ordering::Relaxed) && !signals::has_arrived();
        let run_first = || {
            let result = self.figures(first_node.clone(), first_settings, clock);
            if result.is_err() {
                has_first_failed.store(true, Ordering::Relaxed);
            }
            result
        };
        let mut results = Vec::new();
        thread::scope(|scope| {
            // Builds would disturb a run in real time, but not a simulated one.
            let early_start = (clock == ClockKind::Simulated).then(|| scope.spawn(run_first));
            let mut nodes = Vec::new();
            in_parallel(
                cores().get(),
                plan[1..].iter().take_while(|_| should_go_on()),
                |(trial, _)| self.node(*trial, edits, conditions),
                |node| {
                    nodes.push(node);
                    true
                },
            );
            let mut concurrent_runs = cores().get();
            if clock == ClockKind::Real {
                let names = node_names(conditions.settings.node_count);
                probe::warm_up(
                    std::iter::once(&first_node).chain(nodes.iter().flatten()),
                    &names,
                );
                concurrent_runs *= REAL_RUNS_PER_CORE;
            }
            // As a job, the first trial takes up one of the concurrent runs.
            let first = Job::Running(early_start.unwrap_or_else(|| scope.spawn(run_first)));
            let others = nodes
                .into_iter()
                .map(Job::Waiting)
                .take_while(|_| should_go_on());
            in_parallel(
                concurrent_runs,
                std::iter::once(first).chain(others).zip(plan),
                |(job, (_, settings))| match job {
                    Job::Running(run) => run
                        .join()
                        .unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
                    Job::Waiting(node) => self.figures(node?, settings, clock),
                },
                |figures| {
                    results.push(figures);
                    should_go_on()
                },
            );
        });
        ensure!(!signals::has_arrived(), "interrupted");
        Ok(results)
    }

    /// Builds the node of a trial. `edits` are those of the other parameters.
    fn node(
        &self,
        trial: Trial<'_>,
        edits: &[Edit],
        conditions: &Conditions<'_>,
    ) -> anyhow::Result<NodeCommand> {
        let base = self.built(edits, false)?;
        let mut node = NodeCommand {
            bin: base.clone(),
            ..conditions.node.clone()
        };
        let ms = if let Trial::Variable(ms) = trial {
            Some(ms)
        } else {
            self.mentions_variable().then_some(100)
        };
        if let Some(ms) = ms {
            node.env.retain(|(name, _)| name != BATCH_TIMEOUT_VARIABLE);
            node.env
                .push((BATCH_TIMEOUT_VARIABLE.to_owned(), ms.to_string()));
        }
        if let Trial::Scaled(constant, factor) = trial {
            node.bin = self.built(&[edits.to_vec(), constant.scaled(factor)?].concat(), false)?;
            ensure!(
                self.checksum(&base)
                    .is_none_or(|same| self.checksum(&node.bin) != Some(same)),
                unreached("that constant")
            );
        }
        Ok(node)
    }

    /// Says whether the node, or only its copy, has caused the `error` of the first trial.
    fn blame(
        &self,
        error: anyhow::Error,
        node: NodeCommand,
        settings: &Settings,
        clock: ClockKind,
    ) -> anyhow::Error {
        const WAY_ON: &str = "let it read BATCH_TIMEOUT_MS, and give only --bin";
        if !self.project.toolchain.works_in_place() {
            let lacks_file = error
                .downcast_ref()
                .is_some_and(|error: &RunError| error.missing_file_hint().is_some());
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
            .and_then(|bin| self.figures(NodeCommand { bin, ..node }, settings, clock))
        {
            Err(in_place) => in_place.context("your unmodified code failed"),
            Ok(_) if !self.varied.is_empty() => error
                .context("your unmodified code works, but not with the first values of --param"),
            Ok(_) => error.context(format!(
                "the node works in its own folder, but not in a copy of its files ({WAY_ON})"
            )),
        }
    }

    fn figures(
        &self,
        node: NodeCommand,
        settings: &Settings,
        clock: ClockKind,
    ) -> anyhow::Result<Figures> {
        measure(&self.folder, node, settings.clone(), clock)
    }
}

/// Returns the settings of a short trial. It has no faults, so that retry timeouts matter little.
fn short_settings(settings: &Settings) -> Settings {
    Settings {
        workload: settings.workload,
        node_count: settings.node_count,
        concurrency: settings.concurrency,
        rate: settings.rate,
        latency: settings.latency,
        topology: settings.topology,
        time_limit: settings.time_limit.min(OPERATIONS),
        recovery: settings.recovery.min(RECOVERY),
        ..Settings::default()
    }
}

/// Returns the settings of a trial that should last `stretch` times as long as a short one.
fn long_settings(short: &Settings, stretch: f64, clock: ClockKind) -> Settings {
    let stretch = stretch.min(if clock == ClockKind::Real {
        MAX_STRETCH_IN_REAL_TIME
    } else {
        MAX_STRETCH
    });
    Settings {
        rate: (short.rate / stretch).max(MIN_RATE).min(short.rate),
        time_limit: OPERATIONS.mul_f64(stretch),
        recovery: RECOVERY.mul_f64(stretch),
        ..short.clone()
    }
}

fn max_messages(settings: &Settings) -> u64 {
    let operations = settings.rate * settings.time_limit.as_secs_f64();
    budget::MIN_MESSAGES.max((MAX_MESSAGES_PER_OPERATION * operations) as u64)
}

pub(super) fn fastest_clock() -> ClockKind {
    if probe::can_simulate().is_ok() {
        ClockKind::Simulated
    } else {
        ClockKind::Real
    }
}

/// Executes a run beside the folder of the `builds`.
fn measure(
    builds: &Path,
    node: NodeCommand,
    settings: Settings,
    clock: ClockKind,
) -> anyhow::Result<Figures> {
    let mut folder = tempfile::Builder::new()
        .prefix("trial-")
        .tempdir_in(tree::parent(builds))?;
    std::fs::write(
        folder.path().join(budget::FILE),
        max_messages(&settings).to_string(),
    )?;
    let config = TestConfig {
        names: node_names(settings.node_count),
        settings,
        node,
        seed: 1,
        clock,
        max_operations: None,
        output_kill: None,
        directory: folder.path().to_owned(),
        verbosity: Verbosity {
            silent: true,
            ..Verbosity::default()
        },
        plots: Plots::Skipped,
    };
    let run = execute(
        &config,
        &RunControl {
            keeps_clock: true,
            is_disposable: true,
            ..RunControl::default()
        },
        &mut |_| (),
    );
    // The error names a log.
    folder.disable_cleanup(matches!(run.result, Err(RunError::Node { .. })));
    if let Some(tally) =
        Tally::read(folder.path()).filter(|tally| tally.ending == Ending::OverBudget)
    {
        return Ok(Figures::extrapolated(tally, &config.settings));
    }
    let result = run.result?;
    let routes =
        routes::exist_in(&result.history).then(|| routes::follow(&result.history, &result.journal));
    Ok(Figures {
        msgs_per_op: run
            .measurements
            .msgs_per_op()
            .context("the node was sent no operation")?,
        latencies: run.measurements.stable_latencies,
        wait_ms: routes.and_then(|routes| routes.ok()?.wait_in_each_node_ms()),
    })
}
