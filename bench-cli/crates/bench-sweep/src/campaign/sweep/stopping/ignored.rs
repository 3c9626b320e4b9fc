//! Finds a swept parameter that the node ignores.
//!
//! Any two values with different results show that the node reads the parameter. Similar results only raise a
//! suspicion, since a real effect can be smaller than the noise, or appear at other values. Control runs decide.
//!
//! Two short runs can also differ by chance. So the batch timeout comes under suspicion again whenever the shortest and
//! the longest one have similar results on average.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use bench_analysis::runs::IgnoredFinding;
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Parameter, SweepSpec};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::shell;
use bench_evidence::options::usage::BATCH_TIMEOUT_VARIABLE;
use bench_runner::runner::probe;

use super::control_runs::{self, Effect};
use super::mismatch::Mismatch;
use super::script::{Examined, Loss, Script};
use crate::campaign::sweep::{Event, Observer, Options};
use crate::engine::Backend;

/// A parameter that the node ignores, or that a script for Maelstrom loses. `Display` explains how to pass it to the node.
#[derive(Debug)]
pub struct IgnoredParameter {
    parameter: Parameter,
    /// All values of the parameter, as typed.
    values: Vec<String>,
    /// The node's arguments and environment in one of the runs.
    received: String,
    /// What the node did wrong in that run, which may be why the parameter has no effect.
    warning: Option<String>,
    /// The flags with which `--source` has built the node, if they vary a constant.
    built_with: Option<String>,
    /// Present if the node reads the parameter, but does not get it.
    loss: Option<Box<Loss>>,
}

impl std::error::Error for IgnoredParameter {}

/// The ways in which a node can get its batch timeout.
const TIMEOUT_REMEDIES: &str = "  if it reads a variable, add: --node-env 'NAME={batch_timeout_ms}'
  if it has a flag, add:       --node-args '--NAME={batch_timeout_ms}'
    with your own NAME; {batch_timeout_ms} gives 50, and {batch_timeout} 50ms
  if it is a constant, give:   --source FOLDER instead of --bin
  if it does not batch, add:   --batcher, to see what batching would give
  to measure it as it is, use: --batch-timeout none";

impl fmt::Display for IgnoredParameter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.explain(f)?;
        write!(f, "  After such a change, give another --name")
    }
}

impl IgnoredParameter {
    /// Returns what the sweep of `spec` stores, so that later commands know the cause.
    pub(crate) fn finding(&self, spec: &SweepSpec) -> IgnoredFinding {
        IgnoredFinding::new(&self.parameter, spec, self.is_lost_in_script())
    }

    /// Suspects `script` of losing the batch timeout.
    pub(crate) fn from_mismatch(
        spec: &SweepSpec,
        script: &Script,
        mismatch: Mismatch,
    ) -> IgnoredParameter {
        let example = &mismatch.example;
        let ignored = IgnoredParameter::new(spec, &Parameter::BatchTimeout, example);
        let loss = Loss::new(Some(script), &example.run);
        ignored.with_loss(loss.with_mismatch(mismatch))
    }

    pub(super) fn is_lost_in_script(&self) -> bool {
        self.loss.is_some()
    }

    /// Writes the cause and its remedies, as whole lines.
    pub(super) fn explain(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(loss) = &self.loss {
            return loss.explain(&self.parameter, f);
        }

        let words = self.parameter.words();
        let values = match self.values.as_slice() {
            [first, _, .., last] => format!("from {first} to {last}"),
            two => format!("with {}", two.join(" and ")),
        };
        writeln!(
            f,
            "the node ignores the {words}: it behaves the same {values}"
        )?;
        if let Some(warning) = &self.warning {
            writeln!(f, "  this may be why: {warning}")?;
        }

        if let Some(flags) = &self.built_with {
            writeln!(f, "  the node was built with: {flags}")?;
            return writeln!(f, "  name another constant with --vary");
        }

        writeln!(f, "  the node was started as: {}", self.received)?;
        if self.parameter == Parameter::BatchTimeout {
            writeln!(f, "{TIMEOUT_REMEDIES}")?;
            writeln!(f, "  or make the node read {BATCH_TIMEOUT_VARIABLE}")
        } else {
            let name = self.parameter.name();
            writeln!(
                f,
                "  check that it reads {{{name}}} where --node-args or --node-env puts it"
            )
        }
    }

    fn new(spec: &SweepSpec, parameter: &Parameter, record: &RunRecord) -> IgnoredParameter {
        let run = &record.run;
        let variables = run
            .environment()
            .into_iter()
            .map(|(name, value)| format!("{name}={value}"));
        let words: Vec<String> = variables
            .chain([run.node.shown(), run.args_shown()])
            .collect();
        IgnoredParameter {
            parameter: parameter.clone(),
            values: spec
                .grid
                .values(parameter)
                .iter()
                .map(|one| one.text.clone())
                .collect(),
            received: words.join(" ").trim_end().to_owned(),
            warning: record.warning().map(str::to_owned),
            built_with: run
                .source
                .as_ref()
                .filter(|source| !source.vary.is_empty())
                .map(|source| shell::join(&source.words())),
            loss: None,
        }
    }

    fn with_loss(self, loss: Loss) -> IgnoredParameter {
        IgnoredParameter {
            loss: Some(Box::new(loss)),
            ..self
        }
    }
}

/// For each metric, the largest ratio between two runs' results that may be due to noise alone.
const NOISE: [(Metric, f64); 2] = [(Metric::MsgsPerOp, 1.03), (Metric::P50, 1.2)];
/// A latency that follows the timeout rises by at least this share of it.
const MIN_SLOPE: f64 = 0.2;
/// The number of runs after which comparing stops, since it takes quadratic time.
const MAX_WATCHED_RUNS: usize = 200;

/// A swept parameter of the node, and what is known of its effect.
pub(super) struct Suspect {
    parameter: Parameter,
    /// Whether some two of the sweep's runs have shown an effect.
    has_differed: bool,
    /// `None` until control runs have been tried.
    effect: Option<Effect>,
    examined: Examined,
}

impl Suspect {
    pub(crate) fn all(spec: &SweepSpec) -> Vec<Suspect> {
        varying(spec)
            .filter(|parameter| is_for_node(parameter, spec))
            .map(|parameter| Suspect {
                parameter: parameter.clone(),
                has_differed: false,
                effect: None,
                examined: Examined::default(),
            })
            .collect()
    }

    /// Returns the parameter if `records`, with control runs if need be, show that the node ignores it.
    pub(crate) fn examine(
        &mut self,
        spec: &SweepSpec,
        options: &Options,
        records: &[RunRecord],
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Option<IgnoredParameter>> {
        if self.effect == Some(Effect::Present) || records.len() > MAX_WATCHED_RUNS {
            return Ok(None);
        }
        let Some(example) = records.iter().find(|record| record.is_ok()) else {
            return Ok(None);
        };

        if !self.has_differed {
            match Evidence::new(spec, &self.parameter, records) {
                Evidence::None => return Ok(None),
                Evidence::Similar => {}
                Evidence::Different => self.has_differed = true,
            }
        }
        let is_timeout = self.parameter == Parameter::BatchTimeout;
        if self.has_differed && !(is_timeout && are_extreme_timeouts_similar(records)) {
            return Ok(None);
        }

        let effect = match self.effect {
            Some(effect) => effect,
            None => measure_effect(spec, &self.parameter, options, example, observer)?,
        };
        self.effect = Some(effect);
        let is_ignored = match effect {
            Effect::Present => false,
            Effect::Absent => true,
            Effect::Unknown => is_timeout && !self.has_differed && is_flat(spec, records),
        };
        Ok(is_ignored.then(|| IgnoredParameter::new(spec, &self.parameter, example)))
    }

    /// Returns the parameter if `records`, with control runs if need be, show that `script` does not pass it on.
    pub(crate) fn examine_script(
        &mut self,
        script: &Script,
        spec: &SweepSpec,
        options: &Options,
        records: &[RunRecord],
    ) -> Option<IgnoredParameter> {
        let example = records.iter().find(|record| record.is_ok())?;
        let is_lost = records.len() <= MAX_WATCHED_RUNS
            && self
                .examined
                .find_loss(spec, &self.parameter, options, records);
        is_lost.then(|| {
            let loss = Loss::new(Some(script), &example.run);
            IgnoredParameter::new(spec, &self.parameter, example).with_loss(loss)
        })
    }

    /// Returns the parameter if the stored `finding` is about it, and still holds. If the grid has grown, control runs
    /// decide.
    pub(crate) fn recall(
        &mut self,
        finding: &IgnoredFinding,
        spec: &SweepSpec,
        options: &Options,
        records: &[RunRecord],
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Option<IgnoredParameter>> {
        if finding.parameter().as_ref() != Some(&self.parameter) {
            return Ok(None);
        }
        let Some(example) = records.iter().find(|record| record.is_ok()) else {
            return Ok(None);
        };

        if finding.is_lost_in_script {
            let loss = Loss::new(Script::find(spec, &options.programs).as_ref(), &example.run);
            let ignored = IgnoredParameter::new(spec, &self.parameter, example);
            return Ok(Some(ignored.with_loss(loss)));
        }

        let effect = match finding.parameter_in(spec) {
            Some(_) => Effect::Absent,
            None => measure_effect(spec, &self.parameter, options, example, observer)?,
        };
        self.effect = Some(effect);
        Ok((effect == Effect::Absent)
            .then(|| IgnoredParameter::new(spec, &self.parameter, example)))
    }
}

fn is_for_node(parameter: &Parameter, spec: &SweepSpec) -> bool {
    match parameter {
        Parameter::BatchTimeout => !spec.has_batcher,
        other => matches!(other, Parameter::User(_)),
    }
}

/// Returns whether control runs show an effect of `parameter`, which the node ignored when it made `records`.
pub(crate) fn has_gained_effect(
    spec: &SweepSpec,
    parameter: &Parameter,
    options: &Options,
    records: &[RunRecord],
) -> anyhow::Result<bool> {
    let Some(example) = records.iter().find(|record| record.is_ok()) else {
        return Ok(false);
    };
    Ok(measure_effect(spec, parameter, options, example, &mut ())? == Effect::Present)
}

/// Returns the batch timeout if the node has ignored it in the `records` of a search, which has no grid to show that.
pub(super) fn timeout_ignored_in_search(
    spec: &SweepSpec,
    options: &Options,
    records: &[&RunRecord],
    observer: &mut dyn Observer,
) -> anyhow::Result<Option<IgnoredParameter>> {
    // A failure is the result, whatever the timeout does.
    if records.iter().any(|record| !record.is_ok()) {
        return Ok(None);
    }

    let mut by_timeout: BTreeMap<u64, Vec<&RunRecord>> = BTreeMap::new();
    for &record in records {
        if let Some(ms) = record.batch_timeout_ms()
            && record.settings().nemesis.faults.is_empty()
            && !record.run.has_batcher()
        {
            by_timeout.entry(ms).or_default().push(record);
        }
    }
    let (Some((short_ms, shortest)), Some((long_ms, longest))) =
        (by_timeout.pop_first(), by_timeout.pop_last())
    else {
        return Ok(None);
    };

    // Close timeouts always look alike. The runs differ in length, so their messages cannot be compared.
    let least_change_ms = MIN_SLOPE * (long_ms - short_ms) as f64;
    if long_ms < 2 * short_ms || has_max_risen(&shortest, &longest, least_change_ms) {
        return Ok(None);
    }

    let mut control = spec.clone();
    control
        .grid
        .set_timeouts([short_ms, long_ms].map(Duration::from_millis));
    let timeout = Parameter::BatchTimeout;
    let effect = measure_effect(&control, &timeout, options, shortest[0], observer)?;
    Ok((effect == Effect::Absent).then(|| IgnoredParameter::new(&control, &timeout, shortest[0])))
}

/// Makes control runs, if the node that has made `example` can be simulated.
fn measure_effect(
    spec: &SweepSpec,
    parameter: &Parameter,
    options: &Options,
    example: &RunRecord,
    observer: &mut dyn Observer,
) -> anyhow::Result<Effect> {
    if !can_simulate(spec, options, example) {
        return Ok(Effect::Unknown);
    }

    let words = parameter.words();
    observer.on(Event::Noted(&format!(
        "checking that the {words} has an effect"
    )))?;
    Ok(
        control_runs::effect(spec, parameter, options).unwrap_or_else(|error| {
            log::warn!("cannot check the effect of the {words}: {error:#}");
            Effect::Unknown
        }),
    )
}

/// What the pairs of runs that differ only in one parameter show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Evidence {
    /// There is no such pair, or none with a run that passed.
    None,
    /// All pairs have similar results.
    Similar,
    /// Some pair has different results.
    Different,
}

impl Evidence {
    pub(crate) fn new(spec: &SweepSpec, parameter: &Parameter, records: &[RunRecord]) -> Evidence {
        let axes: Vec<&Parameter> = varying(spec).collect();
        let results: Vec<&RunRecord> = records.iter().filter(|record| record.is_result()).collect();
        let pairs = (0..results.len()).flat_map(|a| (0..a).map(move |b| (a, b)));
        pairs
            .map(|(a, b)| Evidence::of_pair(results[a], results[b], parameter, &axes))
            .max()
            .unwrap_or(Evidence::None)
    }

    /// Compares two runs, if `parameter` is the only one of `axes` in which they differ.
    fn of_pair(
        a: &RunRecord,
        b: &RunRecord,
        parameter: &Parameter,
        axes: &[&Parameter],
    ) -> Evidence {
        let is_pair = axes
            .iter()
            .all(|&axis| (axis.of(&a.run) != axis.of(&b.run)) == (axis == parameter));
        if !is_pair {
            return Evidence::None;
        }

        match (a.is_ok(), b.is_ok()) {
            (false, false) => Evidence::None,
            (true, true) if are_similar(&[a], &[b], 0.0) => Evidence::Similar,
            _ => Evidence::Different,
        }
    }
}

pub(super) fn varying(spec: &SweepSpec) -> impl Iterator<Item = &Parameter> {
    spec.grid
        .axes
        .iter()
        .filter(|(_, values)| values.len() > 1)
        .map(|(parameter, _)| parameter)
}

pub(super) fn can_simulate(spec: &SweepSpec, options: &Options, record: &RunRecord) -> bool {
    if spec.engine == EngineKind::Simulated {
        return !record.fell_back();
    }
    let node = options.node_command(&record.run);
    // After a signal, the sweep stops by itself.
    node.is_ok_and(|node| {
        matches!(
            probe::simulates_workload(&node, &record.run.settings),
            Ok(Ok(_))
        )
    })
}

/// Returns whether runs with similar results prove, without control runs, that the node ignores the batch timeout.
/// They do if every timeout has been measured, and the timeouts span more than the median latency and twice the span
/// of the max latencies: the longest timeout would otherwise have delayed values visibly.
pub(super) fn is_flat(spec: &SweepSpec, records: &[RunRecord]) -> bool {
    const MIN_SPAN_MS: f64 = 300.0;
    let timeout = Parameter::BatchTimeout;
    let passed = || records.iter().filter(|record| record.is_ok());
    let timeouts = span(passed().filter_map(|record| timeout.number(&record.run)));
    let is_measured =
        |value| passed().any(|record| timeout.of(&record.run).as_ref() == Some(value));
    matches!(spec.backend(), Backend::Runner(_))
        && varying(spec).eq([&timeout])
        && spec
            .grid
            .values(&timeout)
            .iter()
            .all(|choice| is_measured(&choice.value))
        && timeouts
            >= MIN_SPAN_MS.max(2.0 * span(passed().filter_map(|record| Metric::Max.of(record))))
        && passed().all(|record| {
            record.settings().workload.has_stable_latencies()
                && Metric::P50
                    .of(record)
                    .is_some_and(|median| timeouts >= median)
        })
}

/// Returns the difference between the largest and the smallest of `values`.
fn span(values: impl Iterator<Item = f64> + Clone) -> f64 {
    values.clone().fold(f64::NEG_INFINITY, f64::max) - values.fold(f64::INFINITY, f64::min)
}

/// Returns whether the correct runs with the shortest timeout and those with the longest are similar on average.
pub(super) fn are_extreme_timeouts_similar(records: &[RunRecord]) -> bool {
    let mut by_timeout: BTreeMap<u64, Vec<&RunRecord>> = BTreeMap::new();
    for record in records.iter().filter(|record| record.is_ok()) {
        if let Some(ms) = record.batch_timeout_ms() {
            by_timeout.entry(ms).or_default().push(record);
        }
    }

    let (Some((short_ms, shortest)), Some((long_ms, longest))) =
        (by_timeout.pop_first(), by_timeout.pop_last())
    else {
        return false;
    };
    // A median near 0 differs by any factor, so a latency must also move by a part of the timeouts' span.
    let least_change_ms = MIN_SLOPE * (long_ms - short_ms) as f64;
    let has_max_risen = has_max_risen(&shortest, &longest, least_change_ms);
    are_similar(
        &shortest,
        &longest,
        if has_max_risen { 0.0 } else { least_change_ms },
    )
}

fn has_max_risen(before: &[&RunRecord], after: &[&RunRecord], by_ms: f64) -> bool {
    let maxima = mean(Metric::Max, before).zip(mean(Metric::Max, after));
    maxima.is_some_and(|(before, after)| after - before > by_ms)
}

/// Compares the means of two groups of runs, neither of which is empty. Their latencies may be `slack_ms` further apart.
fn are_similar(first: &[&RunRecord], second: &[&RunRecord], slack_ms: f64) -> bool {
    NOISE.into_iter().all(
        |(metric, factor)| match mean(metric, first).zip(mean(metric, second)) {
            Some((a, b)) => {
                let slack = if metric.is_latency() { slack_ms } else { 0.0 };
                a.max(b) <= tolerance(factor, first[0]) * a.min(b) + metric.resolution() + slack
            }
            None => true,
        },
    )
}

/// Widens a `factor` for noise by the sampling error of `record`, which is inversely proportional to the square root
/// of the number of operations.
pub(super) fn tolerance(factor: f64, record: &RunRecord) -> f64 {
    let settings = record.settings();
    factor + 3.0 / (settings.rate * settings.time_limit.as_secs_f64()).sqrt()
}

pub(super) fn mean(metric: Metric, runs: &[&RunRecord]) -> Option<f64> {
    let sum: Option<f64> = runs.iter().map(|record| metric.of(record)).sum();
    Some(sum? / runs.len() as f64)
}
