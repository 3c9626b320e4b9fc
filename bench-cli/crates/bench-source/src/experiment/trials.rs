//! Builds and runs the variants of a node that the experiment compares.

use std::fmt;
use std::time::Duration;

use anyhow::{anyhow, ensure};
use bench_evidence::error::RunError;
use bench_evidence::measure::estimate::Estimate;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::usage::BATCH_TIMEOUT_VARIABLE;
use bench_evidence::parallel::{cores, in_parallel};
use bench_harness::settings::Settings;
use bench_runner::runner::probe;
use bench_runner::signals;

use super::measurement::{Cost, Figures};
use super::{OnEstimate, TrialSettings};
use crate::builds::unreached;
use crate::constant::Constant;
use crate::{Edit, Source};

/// The time of operations in a short trial, and of the recovery after them.
const OPERATIONS: Duration = Duration::from_secs(3);
const RECOVERY: Duration = Duration::from_secs(2);

/// A trial's operations should last this many periods of the doubled constant.
const PERIODS: f64 = 3.0;

/// Doubling a shorter duration may change too little to show, since few values arrive that close together.
const MIN_DOUBLED_MS: f64 = 50.0;
/// Such a duration is raised to this, or to the network's round trip if that is longer.
const RAISED_MS: f64 = 200.0;

/// A long trial lasts at most this many short ones. Most constants that would need more are deadlines, which never expire.
const MAX_STRETCH: f64 = 4.0;
const MAX_STRETCH_IN_REAL_TIME: f64 = 2.5;

/// A long trial lowers the rate to cost no more than a short one, but keeps this many operations per second to batch.
const MIN_RATE: f64 = 25.0;

/// In real time, nodes mostly wait.
const REAL_RUNS_PER_CORE: usize = 2;

/// One run of the experiment.
#[derive(Clone, Copy)]
pub(super) enum Trial<'a> {
    AsWritten,
    /// The constant is multiplied by this factor.
    Scaled(&'a Constant, f64),
    /// The node's environment has this batch timeout, in milliseconds.
    Variable(u32),
}

/// Returns the factor by which the first trial of `constant` scales it.
pub(super) fn first_factor(constant: &Constant, settings: &Settings) -> f64 {
    let Some(ms) = constant.ms() else { return 2.0 };
    if ms < MIN_DOUBLED_MS {
        let round_trip_ms = 2e3 * settings.latency.mean.as_secs_f64();
        return (RAISED_MS.max(round_trip_ms) / ms).ceil();
    }

    // If the baseline is long enough for the constant but not for its double, halving it saves two long runs.
    let [as_written, doubled] = [1.0, 2.0].map(|factor| Trial::Scaled(constant, factor).stretch());
    if doubled > 1.0 && as_written <= 1.0 && constant.scaled(0.5).is_ok() {
        0.5
    } else {
        2.0
    }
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
}

/// The run of the node with which its variants are compared.
pub(super) struct Baseline<'a> {
    trial: Trial<'a>,
    pub(crate) figures: Figures,
    /// Real time, if the node cannot be simulated.
    pub(crate) clock: ClockKind,
}

impl Baseline<'_> {
    /// Returns after how many milliseconds the run was stopped, if the nodes flooded the network.
    pub(crate) fn flood_ms(&self) -> Option<u64> {
        match self.figures.estimate {
            Estimate::Flood(message_count) => Some(message_count.elapsed_ms),
            Estimate::Early(_) | Estimate::Figures { .. } => None,
        }
    }

    /// Returns whether values may still have been waiting for `constant` when the run ended.
    pub(crate) fn may_have_ended_before(&self, constant: &Constant) -> bool {
        let is_valid = matches!(
            self.figures.estimate,
            Estimate::Figures { is_valid: true, .. }
        );
        !is_valid
            && constant
                .ms()
                .is_none_or(|ms| ms >= RECOVERY.as_millis() as f64)
    }

    /// Returns whether `trial` needs a long run. It never does if the node floods, since the run would be stopped anyway.
    fn needs_long_run(&self, trial: &Trial<'_>) -> bool {
        trial.stretch() > 1.0 && self.flood_ms().is_none()
    }
}

/// A trial with the settings of its run.
type Planned<'a> = (Trial<'a>, &'a Settings);

impl Source {
    /// Makes the first run. No other run competes with it for the cores, since the user is waiting for its figures.
    pub(super) fn baseline<'a>(
        &self,
        trial: Trial<'a>,
        conditions: &TrialSettings<'_>,
        clock: ClockKind,
        on_early_count: Option<OnEstimate<'_>>,
    ) -> anyhow::Result<Baseline<'a>> {
        let progress = self.progress("building");
        let node = self.node(trial, &self.edits(conditions.values)?, conditions)?;

        self.show_step(&progress, "Measuring your code in a short run".to_owned());
        if clock == ClockKind::Real {
            probe::warm_up([&node], conditions.settings)?;
        }
        let short = short_settings(conditions.settings);
        let error =
            match self.measure_and_watch(node.clone(), &short, conditions, clock, on_early_count) {
                Ok(figures) => {
                    return Ok(Baseline {
                        trial,
                        figures,
                        clock,
                    });
                }
                Err(error) => error,
            };
        drop(progress);

        match error.downcast_ref() {
            Some(RunError::NotSimulated(_)) => {
                self.baseline(trial, conditions, ClockKind::Real, on_early_count)
            }
            // Running the node from a copy of its folder cannot have caused these errors.
            Some(RunError::Limit { .. } | RunError::Interrupted(_)) | None => Err(error),
            Some(_) => Err(self.blame(error, node, conditions, clock)),
        }
    }

    /// Returns how each of the `variants` differs from the `baseline`.
    ///
    /// Long constants are compared with a second, long run of the baseline, so that the other trials stay short.
    pub(super) fn compare(
        &self,
        baseline: &Baseline<'_>,
        variants: &[Trial<'_>],
        conditions: &TrialSettings<'_>,
    ) -> anyhow::Result<Vec<anyhow::Result<Cost>>> {
        let stretch = variants.iter().map(Trial::stretch).fold(1.0, f64::max);
        let short = short_settings(conditions.settings);
        let long = long_settings(&short, stretch, baseline.clock);

        let mut plan: Vec<Planned<'_>> = variants
            .iter()
            .map(|&trial| {
                (
                    trial,
                    if baseline.needs_long_run(&trial) {
                        &long
                    } else {
                        &short
                    },
                )
            })
            .collect();
        // In real time, concurrent runs slow each other down, so the baseline must share the machine too.
        if baseline.clock == ClockKind::Real
            && !variants.iter().all(|trial| baseline.needs_long_run(trial))
        {
            plan.push((baseline.trial, &short));
        }
        let has_long_trials = variants.iter().any(|trial| baseline.needs_long_run(trial));
        if has_long_trials {
            plan.push((baseline.trial, &long));
        }

        let mut results = self.run_trials(&plan, conditions, baseline.clock)?;
        let mut baselines = results.split_off(variants.len());
        let long_baseline = if has_long_trials {
            baselines.pop()
        } else {
            None
        };
        let short_baseline = baselines.pop().unwrap_or(Ok(baseline.figures))?;

        let changes = variants
            .iter()
            .zip(results)
            .map(|(trial, figures)| match &long_baseline {
                Some(Ok(before)) if baseline.needs_long_run(trial) => {
                    Ok(Cost::between(before, &figures?))
                }
                Some(Err(error)) if baseline.needs_long_run(trial) => {
                    Err(anyhow!("the node failed in a longer run: {error:#}"))
                }
                _ => Ok(Cost::between(&short_baseline, &figures?)),
            });
        Ok(changes.collect())
    }

    /// Builds and runs the trials of `plan`, and returns one result for each.
    fn run_trials(
        &self,
        plan: &[Planned<'_>],
        conditions: &TrialSettings<'_>,
        clock: ClockKind,
    ) -> anyhow::Result<Vec<anyhow::Result<Figures>>> {
        let edits = self.edits(conditions.values)?;
        let progress = self.progress("Finding the batch timeout: building variants of your code");
        let mut nodes = Vec::new();
        in_parallel(
            cores().get(),
            plan.iter(),
            |(trial, _)| self.node(*trial, &edits, conditions),
            |node| {
                nodes.push(node);
                !signals::has_arrived()
            },
        );
        ensure!(!signals::has_arrived(), "interrupted");

        let mut concurrent_runs = cores().get();
        if clock == ClockKind::Real {
            probe::warm_up(nodes.iter().flatten(), conditions.settings)?;
            concurrent_runs *= REAL_RUNS_PER_CORE;
        }

        // A simulated run that would be left over gets all cores, which only a run outside the pool can use.
        let has_leftover = clock == ClockKind::Simulated && plan.len() % concurrent_runs == 1;
        let mut numbered =
            nodes
                .into_iter()
                .zip(plan)
                .zip(1..)
                .inspect(|((_, (trial, _)), number)| {
                    let step = format!(
                        "Finding the batch timeout: {} ({number} of {})",
                        self.describe_trial(trial),
                        plan.len()
                    );
                    self.show_step(&progress, step);
                });
        let mut results = Vec::new();
        in_parallel(
            concurrent_runs,
            numbered
                .by_ref()
                .take(plan.len() - usize::from(has_leftover)),
            |((node, (_, settings)), _)| self.measure(node?, settings, conditions, clock),
            |figures| {
                results.push(figures);
                !signals::has_arrived()
            },
        );
        ensure!(!signals::has_arrived(), "interrupted");

        for ((node, (_, settings)), _) in numbered {
            results.push(node.and_then(|node| self.measure(node, settings, conditions, clock)));
            ensure!(!signals::has_arrived(), "interrupted");
        }
        Ok(results)
    }

    fn describe_trial(&self, trial: &Trial<'_>) -> String {
        match trial {
            Trial::AsWritten => "running your unmodified code".to_owned(),
            Trial::Scaled(constant, factor) => {
                let verb = if *factor > 2.0 {
                    "raising"
                } else if *factor > 1.0 {
                    "doubling"
                } else {
                    "shortening"
                };
                let file = self.files[constant.file]
                    .path
                    .file_name()
                    .unwrap_or_default();
                format!("{verb} the value at {}:{}", file.display(), constant.line)
            }
            Trial::Variable(ms) => format!("trying {BATCH_TIMEOUT_VARIABLE}={ms}"),
        }
    }

    /// Builds the node of a trial. `edits` are those of the other parameters.
    fn node(
        &self,
        trial: Trial<'_>,
        edits: &[Edit],
        conditions: &TrialSettings<'_>,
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

    /// Adds [`RepeatedCrash`] to `error` if the node starts, but also crashes with another seed. A sweep is then sure
    /// to meet the crash, which it could miss if that were rare.
    fn mark_repeated_crash(
        &self,
        error: anyhow::Error,
        node: NodeCommand,
        conditions: &TrialSettings<'_>,
        clock: ClockKind,
    ) -> anyhow::Error {
        let short = short_settings(conditions.settings);
        if is_crash(&error) && self.crashes_again(node, &short, clock) {
            error.context(RepeatedCrash)
        } else {
            error
        }
    }

    /// Says whether the node, or only its copy, has caused the `error` of the first trial.
    fn blame(
        &self,
        error: anyhow::Error,
        node: NodeCommand,
        conditions: &TrialSettings<'_>,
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
                self.mark_repeated_crash(error, node, conditions, clock)
            };
        }
        let short = short_settings(conditions.settings);
        match self.built(&[], true).and_then(|bin| {
            self.measure(
                NodeCommand {
                    bin,
                    ..node.clone()
                },
                &short,
                conditions,
                clock,
            )
        }) {
            Err(in_place) => self.mark_repeated_crash(
                in_place.context("your unmodified code failed"),
                node,
                conditions,
                clock,
            ),
            Ok(_) if !self.varied.is_empty() => error
                .context("your unmodified code works, but not with the first values of --param"),
            Ok(_) => error.context(format!(
                "the node works in its own folder, but not in a copy of its files ({WAY_ON})"
            )),
        }
    }
}

/// The context of the error of a node that crashes in every short run.
#[derive(Debug)]
pub struct RepeatedCrash;

impl fmt::Display for RepeatedCrash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the batch timeout cannot be found")
    }
}

fn is_crash(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(RunError::Node { .. }))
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

pub(super) fn fastest_clock() -> ClockKind {
    if probe::can_simulate().is_ok() {
        ClockKind::Simulated
    } else {
        ClockKind::Real
    }
}
