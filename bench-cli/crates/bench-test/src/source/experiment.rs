//! Finds the batch timeout among a node's durations: doubles each in a short run, and sees which one matters most.

use std::time::Duration;

use anyhow::ensure;
use anyhow::{Context as _, bail};
use bench_harness::results::Plots;
use bench_harness::settings::{NodeCommand, Settings, node_names};

use super::builds::unreached;
use super::constant::Constant;
use super::tokens::{Kind, Token, tokens};
use super::tree;
use super::vary::Varied;
use super::{Source, Values};
use crate::config::{TestConfig, Verbosity};
use crate::error::RunError;
use crate::options::engine::ClockKind;
use crate::options::template::BATCH_TIMEOUT;
use crate::options::usage::BATCH_TIMEOUT_VARIABLE;
use crate::options::usage::UsageError;
use crate::parallel::{cores, in_parallel};
use crate::runner::{RunControl, execute, probe};
use crate::signals;
use crate::signals::CaughtSignals;

/// The longest time of operations, and of the recovery after them.
const PHASE: Duration = Duration::from_secs(4);
/// Each costs a build and a run.
const MAX_CANDIDATES: usize = 16;
/// Smaller effects, as logarithms of ratios, are within what a shifted timer causes by chance.
const MIN_EFFECT: f64 = 0.1;
/// The same for the variable, which is multiplied by 8.
const MIN_EFFECT_OF_VARIABLE: f64 = 3.0 * MIN_EFFECT;

/// In real time, nodes mostly wait.
const REAL_RUNS_PER_CORE: usize = 2;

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
#[derive(Clone, Copy, Debug, Default)]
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

impl Cost {
    /// Batching trades messages for latency, so changes in the other direction do not count.
    fn size(self) -> f64 {
        (-self.messages).max(0.0) + self.latency.max(0.0)
    }
}

impl Effect<'_> {
    fn size(&self) -> f64 {
        self.change.size()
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

/// How much may be done to find the batch timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effort {
    Experiment,
    /// Nothing is built or run: in a dry run, or if an earlier command has found no constant.
    ReadOnly,
}

/// One run of the experiment.
#[derive(Clone, Copy)]
enum Trial<'a> {
    AsWritten,
    Doubled(&'a Constant),
    /// The node's environment has this batch timeout, in milliseconds.
    Variable(u32),
}

impl Source {
    /// Varies the constant that is the batch timeout, unless the node reads that from its environment. Returns notes for
    /// the user.
    pub fn find_timeout(
        &mut self,
        conditions: &Conditions<'_>,
        effort: Effort,
    ) -> anyhow::Result<Vec<String>> {
        let effects = match (effort, &self.candidates()[..]) {
            (Effort::ReadOnly, _) | (_, []) if self.mentions_variable() => return Ok(Vec::new()),
            (_, []) => bail!(no_timer("the node's source has no duration that could be a batch timeout")),
            (Effort::ReadOnly, &[constant]) => vec![Effect { constant, change: Cost::default() }],
            (Effort::ReadOnly, all) => {
                return Ok(vec![format!(
                    "the batch timeout would be found among:{}",
                    self.list(BATCH_TIMEOUT, all)
                )]);
            }
            (Effort::Experiment, _) => {
                let caught = CaughtSignals::catch()?;
                let effects = self.experiment(conditions);
                // Ctrl-C also ends the compilers, whose errors then say nothing about the source.
                if let Some(signal) = caught.arrived() {
                    bail!(RunError::Interrupted(signal));
                }
                effects?
            }
        };
        let Some(Effect { constant, .. }) = effects.first() else { return Ok(Vec::new()) };
        let (vary, code) = (
            |constant| self.vary(&Varied::new(BATCH_TIMEOUT, constant, None)),
            |constant| self.code(constant, None),
        );
        if constant.ms().is_none() {
            let (vary, code) = (vary(constant), code(constant));
            bail!(UsageError::new(format!(
                "the batch timeout is `{code}`, but its unit is unknown; add --vary {vary}:ms or --vary {vary}:s"
            )));
        }
        let others = effects[1..]
            .iter()
            .map(|other| {
                format!(
                    "also matters: --vary {}  {} ({})",
                    vary(other.constant),
                    code(other.constant),
                    other.describe()
                )
            })
            .collect();
        self.varied.push(Varied::new(BATCH_TIMEOUT, constant, None));
        Ok(others)
    }

    /// Says that the batch timeout is not varied, and how to vary it too. Returns `None` if the source has no duration.
    pub fn fixed_timeout_note(&self) -> Option<String> {
        const MAX_LISTED: usize = 4;
        let candidates = self.candidates();
        let listed = candidates.get(..MAX_LISTED).unwrap_or(&candidates);
        (!listed.is_empty()).then(|| {
            format!(
                "note: with --param, the batch timeout stays as it is written; to vary it too, add its constant:{}",
                self.list(BATCH_TIMEOUT, listed)
            )
        })
    }

    /// Returns whether the node may read its batch timeout from the environment.
    pub fn mentions_variable(&self) -> bool {
        self.files.iter().any(|file| {
            let text = file.searchable();
            let is_variable =
                |token: &Token<'_>| token.kind == Kind::Text && token.text.contains(BATCH_TIMEOUT_VARIABLE);
            text.contains(BATCH_TIMEOUT_VARIABLE)
                && (text.contains("process.env") || tokens(&text, file.language).iter().any(is_variable))
                || text.contains(&format!("env.{BATCH_TIMEOUT_VARIABLE}"))
        })
    }

    /// Returns the effects that are more than noise, the batch timeout's first, or none if the node reads the variable.
    fn experiment(&self, conditions: &Conditions<'_>) -> anyhow::Result<Vec<Effect<'_>>> {
        let all = self.candidates();
        let ask = |why: &str, constants: &[&Constant]| {
            UsageError::new(format!("{why}; name the batch timeout:{}", self.list(BATCH_TIMEOUT, constants)))
        };
        let clock = if probe::can_simulate().is_ok() { ClockKind::Simulated } else { ClockKind::Real };
        let is_mentioned = self.mentions_variable();
        if is_mentioned {
            // Far apart, since a node may not batch at all at the shorter one.
            let changes = self.changes(&[Trial::Variable(100), Trial::Variable(800)], conditions, clock)?;
            if changes[0].as_ref().ok().is_none_or(|change| change.size() >= MIN_EFFECT_OF_VARIABLE) {
                return Ok(Vec::new());
            }
        }
        ensure!(all.len() <= MAX_CANDIDATES, ask("the node has too many durations to try each", &all));
        let trials: Vec<Trial<'_>> =
            [Trial::AsWritten].into_iter().chain(all.iter().copied().map(Trial::Doubled)).collect();
        let changes = self.changes(&trials, conditions, clock)?;
        let effect = |(&constant, change): (_, &anyhow::Result<Cost>)| {
            Some(Effect { constant, change: *change.as_ref().ok()? })
        };
        let effects = ranked(all.iter().zip(&changes).filter_map(effect).collect(), clock);
        let Some(best) = effects.first() else {
            if is_mentioned {
                return Ok(Vec::new());
            }
            let failed =
                all.iter().zip(changes).find_map(|(constant, change)| Some((constant, change.err()?)));
            let Some((constant, error)) = failed else {
                bail!(no_timer("doubling none of the node's durations changes its messages or its latency"));
            };
            return Err(error.context(format!(
                "no batch timeout was found, and `{}` could not be doubled (--batch-timeout none measures the node as it is)",
                self.code(constant, None)
            )));
        };
        let tied = effects
            .iter()
            .filter(|other| other.delays() == best.delays() && other.size() >= TIE * best.size());
        let tied: Vec<&Constant> = tied.map(|effect| effect.constant).collect();
        ensure!(
            tied.len() == 1,
            ask("several durations matter about equally (repeat --vary to give them the same values)", &tied)
        );
        Ok(effects)
    }

    /// Returns how each later one of `trials` differs from the first, which must not fail.
    fn changes(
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
            return error.context(format!(
                "the node failed in a copy of its folder (if it works in its own, {WAY_ON})"
            ));
        }
        match self
            .built(&[], true)
            .and_then(|bin| self.cost(NodeCommand { bin, ..node }, conditions.settings, clock))
        {
            Err(own) => own.context("the node failed as it is written, so its durations cannot be tried"),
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
        let mut folder = tempfile::Builder::new().prefix("trial-").tempdir_in(tree::parent(&self.folder))?;
        let config = TestConfig {
            names: node_names(settings.node_count),
            settings,
            node,
            seed: 1,
            clock,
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
        // The error names a log.
        folder.disable_cleanup(matches!(run.result, Err(RunError::Node { .. })));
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

fn no_timer(evidence: &str) -> UsageError {
    UsageError::new(format!(
        "{evidence}, so it seems not to batch on a timer. To measure it as it is, add --batch-timeout none. If it has a timer, \
         name that with --vary FILE:LINE:ms"
    ))
}

/// Drops the effects that may be noise, and sorts the others, the likeliest batch timeout first.
fn ranked(mut effects: Vec<Effect<'_>>, clock: ClockKind) -> Vec<Effect<'_>> {
    // In real time, each launch shifts the timers differently, even with one seed.
    let least = if clock == ClockKind::Real { 2.0 * MIN_EFFECT } else { MIN_EFFECT };
    effects.retain(|effect| effect.size() >= least);
    effects.sort_by(|a, b| b.delays().cmp(&a.delays()).then(b.size().total_cmp(&a.size())));
    effects
}
