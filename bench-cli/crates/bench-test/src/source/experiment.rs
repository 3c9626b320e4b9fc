//! Finds the batch timeout among a node's durations: doubles each in a short run, and sees which one matters most.

use std::time::Duration;

use anyhow::{Context as _, bail};
use bench_harness::results::Plots;
use bench_harness::settings::{NodeCommand, Settings, node_names};

use super::constant::Constant;
use super::{Edit, Source, Values};
use crate::config::{TestConfig, Verbosity};
use crate::error::RunError;
use crate::options::engine::ClockKind;
use crate::options::template::BATCH_TIMEOUT;
use crate::options::usage::UsageError;
use crate::parallel::{cores, in_parallel};
use crate::program::folder::temporary_folder;
use crate::runner::{RunControl, execute, probe};

/// The longest time of operations, and of the recovery after them.
const PHASE: Duration = Duration::from_secs(4);
/// Each costs a build and a run.
const MAX_CANDIDATES: usize = 16;
/// Smaller effects, as logarithms of ratios, are within what a shifted timer causes by chance.
const MIN_EFFECT: f64 = 0.1;
/// A runner-up with this share of the largest effect leaves the choice to the user.
const TIE: f64 = 0.85;
/// Added to latencies, so that a change from 1 ms to 2 ms is no effect.
const LATENCY_FLOOR_MS: f64 = 20.0;

/// How the node will be run.
pub struct Conditions<'a> {
    pub settings: &'a Settings,
    /// Its program is ignored.
    pub node: &'a NodeCommand,
    /// The values of the other parameters.
    pub values: &'a Values,
}

/// The logarithms of msgs/op and of the stable latency in one run.
#[derive(Clone, Copy, Debug)]
struct Cost {
    messages: f64,
    latency: f64,
}

/// The change of the [`Cost`] when a constant is doubled.
#[derive(Clone, Copy, Debug)]
pub(super) struct Effect<'a> {
    pub constant: &'a Constant,
    change: Cost,
}

impl Effect<'_> {
    /// Batching trades messages for latency, so changes in the other direction do not count.
    fn size(&self) -> f64 {
        (-self.change.messages).max(0.0) + self.change.latency.max(0.0)
    }

    /// A retry timeout below the round trip also saves messages when it is doubled, but delays nothing.
    fn delays(&self) -> bool {
        self.change.latency >= MIN_EFFECT
    }

    pub fn describe(&self) -> String {
        let percent = |change: f64| format!("{:+.0} %", 100.0 * change.exp_m1());
        format!(
            "doubled: msgs/op {}, latency {}",
            percent(self.change.messages),
            percent(self.change.latency)
        )
    }
}

impl Source {
    /// Returns the batch timeout, and the effects that are more than noise, the timeout's first.
    pub(super) fn experiment(
        &self,
        conditions: &Conditions<'_>,
    ) -> anyhow::Result<(&Constant, Vec<Effect<'_>>)> {
        let all = self.candidates();
        let ask = |why: &str, constants: &[&Constant]| {
            UsageError::new(format!("{why}; name the batch timeout:{}", self.list(BATCH_TIMEOUT, constants)))
        };
        if all.is_empty() {
            bail!(UsageError::new(
                "the node's source has no duration that could be a batch timeout; name it with --vary FILE:LINE:ms, or give --batch-timeout none"
            ));
        }
        if all.len() > MAX_CANDIDATES {
            bail!(ask("the node has too many durations to try each", &all));
        }
        let without_simulation =
            |why: &str| match all[..] {
                [only] => Ok((only, Vec::new())),
                _ => Err(ask(&format!("the durations cannot be tried in simulated time, since {why}"), &all)
                    .into()),
            };
        if let Err(why) = probe::can_simulate() {
            return without_simulation(&why);
        }
        let others = self.edits(conditions.values)?;
        let measure = |constant: Option<&Constant>| {
            let doubled = constant.map_or(Ok(Vec::new()), Constant::doubled)?;
            self.cost([others.clone(), doubled].concat(), conditions)
        };
        let mut costs = Vec::new();
        let variants = std::iter::once(None).chain(all.iter().copied().map(Some));
        in_parallel(cores().get(), variants, measure, |cost| {
            let is_interrupted = matches!(
                cost.as_ref().map_err(anyhow::Error::downcast_ref),
                Err(Some(RunError::Interrupted(_)))
            );
            costs.push(cost);
            costs[0].is_ok() && !is_interrupted
        });
        let base = match costs.remove(0) {
            Ok(base) => base,
            Err(error) => match error.downcast_ref() {
                Some(RunError::NotSimulated(why)) => return without_simulation(why),
                Some(_) => {
                    return Err(
                        error.context("the node failed as it is written, so its durations cannot be tried")
                    );
                }
                None => return Err(error),
            },
        };
        anyhow::ensure!(costs.len() == all.len() && !crate::signals::has_arrived(), "interrupted");
        let effect = |(constant, cost): (_, anyhow::Result<Cost>)| {
            let Cost { messages, latency } = cost.ok()?;
            Some(Effect {
                constant,
                change: Cost { messages: messages - base.messages, latency: latency - base.latency },
            })
        };
        let effects = ranked(all.iter().copied().zip(costs).filter_map(effect).collect());
        let Some(best) = effects.first() else {
            bail!(ask("doubling none of the node's durations changes its messages or its latency", &all))
        };
        let tied = effects
            .iter()
            .filter(|other| other.delays() == best.delays() && other.size() >= TIE * best.size());
        let tied: Vec<&Constant> = tied.map(|effect| effect.constant).collect();
        if tied.len() > 1 {
            bail!(ask(
                "several durations matter about equally (repeat --vary to give them the same values)",
                &tied
            ));
        }
        Ok((best.constant, effects))
    }

    fn cost(
        &self,
        edits: Vec<Edit>,
        Conditions { settings, node, .. }: &Conditions<'_>,
    ) -> anyhow::Result<Cost> {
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
        let folder = temporary_folder()?;
        let config = TestConfig {
            names: node_names(settings.node_count),
            settings,
            node: NodeCommand { bin: self.built(&edits)?, ..(*node).clone() },
            seed: 1,
            clock: ClockKind::Simulated,
            max_operations: None,
            output_kill: None,
            directory: folder.path().to_owned(),
            verbosity: Verbosity { silent: true, ..Verbosity::default() },
            plots: Plots::Skipped,
        };
        let run = execute(
            &config,
            &RunControl { keeps_clock: true, is_disposable: true, ..RunControl::default() },
            &mut |_| (),
        );
        run.result?;
        let messages = run.measurements.msgs_per_op().context("the node was sent no operation")?;
        let log = |ms: u64| (ms as f64 + LATENCY_FLOOR_MS).ln();
        let latency = run
            .measurements
            .stable_latencies
            .map_or(0.0, |latencies| f64::midpoint(log(latencies.median), log(latencies.p95)));
        Ok(Cost { messages: messages.max(1e-3).ln(), latency })
    }
}

/// Drops the effects that may be noise, and sorts the others, the likeliest batch timeout first.
fn ranked(mut effects: Vec<Effect<'_>>) -> Vec<Effect<'_>> {
    effects.retain(|effect| effect.size() >= MIN_EFFECT);
    effects.sort_by(|a, b| b.delays().cmp(&a.delays()).then(b.size().total_cmp(&a.size())));
    effects
}
