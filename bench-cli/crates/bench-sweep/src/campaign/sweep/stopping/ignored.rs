//! Finds a swept parameter that the node ignores.
//!
//! Any two values with different results show that the node reads the parameter. Similar results only raise a
//! suspicion, since a real effect can be smaller than the noise, or appear at other values. Control runs decide.

use std::fmt;

use bench_runner::options::engine::EngineKind;
use bench_runner::options::usage::BATCH_TIMEOUT_VARIABLE;
use bench_runner::runner::probe;

use super::control_runs::{self, Effect};
use crate::analysis::Metric;
use crate::campaign::sweep::{Event, Observer, Options};
use crate::engine::Backend;
use crate::record::RunRecord;
use crate::spec::{Parameter, SweepSpec};

/// A parameter that the node ignores. `Display` explains how to pass it to the node.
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
}

impl std::error::Error for IgnoredParameter {}

impl fmt::Display for IgnoredParameter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let IgnoredParameter {
            parameter,
            values,
            received,
            warning,
            built_with,
        } = self;
        let words = parameter.words();
        let values = match values.as_slice() {
            [first, _, .., last] => format!("all {} values from {first} to {last}", values.len()),
            two => two.join(" and "),
        };
        if let Some(warning) = warning {
            writeln!(f, "{warning}")?;
        }
        writeln!(
            f,
            "the node ignores the {words}: runs with {values} differ only by chance"
        )?;
        if let Some(flags) = built_with {
            return write!(
                f,
                "  the node was built with: {flags}\n  name another constant with --vary, and give another --name"
            );
        }
        writeln!(f, "  the node was started as: {received}")?;
        if *parameter != Parameter::BatchTimeout {
            let name = parameter.name();
            return write!(
                f,
                "  check that it reads {{{name}}} where --node-args or --node-env puts it"
            );
        }
        writeln!(
            f,
            "  if it is a constant, give:   --source FOLDER instead of --bin"
        )?;
        writeln!(
            f,
            "  if it has a flag, add:       --node-args '--batch-timeout={{batch_timeout}}'"
        )?;
        writeln!(
            f,
            "    with your flag's name; {{batch_timeout}} gives 50ms, and {{batch_timeout_ms}} gives 50"
        )?;
        writeln!(
            f,
            "  if it reads a variable, add: --node-env 'TIMEOUT={{batch_timeout_ms}}'"
        )?;
        writeln!(
            f,
            "  if it does not batch, add:   --batcher, which shows what batching would give"
        )?;
        writeln!(f, "  to measure it as it is, add: --batch-timeout none")?;
        write!(
            f,
            "  or read {BATCH_TIMEOUT_VARIABLE}. After such a change, give another --name"
        )
    }
}

impl IgnoredParameter {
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
                .source_flags()
                .filter(|flags| flags.contains("--vary"))
                .map(str::to_owned),
        }
    }
}

/// For each metric, the largest ratio between two runs' results that may be due to noise alone.
const NOISE: [(Metric, f64); 2] = [(Metric::MsgsPerOp, 1.03), (Metric::P50, 1.2)];
/// The number of runs after which comparing stops, since it takes quadratic time.
const MAX_WATCHED_RUNS: usize = 200;

/// A swept parameter of the node, and what is known of its effect.
pub(super) struct Suspect {
    parameter: Parameter,
    /// `None` until the sweep's runs show an effect, or control runs have been tried.
    effect: Option<Effect>,
}

impl Suspect {
    pub fn all(spec: &SweepSpec) -> Vec<Suspect> {
        let of_node = |parameter: &&Parameter| match parameter {
            Parameter::BatchTimeout => !spec.has_batcher(),
            other => matches!(other, Parameter::User(_)),
        };
        let suspect = |parameter: &Parameter| Suspect {
            parameter: parameter.clone(),
            effect: None,
        };
        varying(spec).filter(of_node).map(suspect).collect()
    }

    /// Returns the parameter if `records`, with control runs if need be, show that the node ignores it.
    pub fn examine(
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
        let effect = match (Evidence::new(spec, &self.parameter, records), self.effect) {
            (Evidence::None, _) => return Ok(None),
            (Evidence::Different, _) => Effect::Present,
            (Evidence::Similar, Some(effect)) => effect,
            (Evidence::Similar, None) if !can_simulate(spec, options, example) => Effect::Unknown,
            (Evidence::Similar, None) => {
                let words = self.parameter.words();
                observer.on(Event::Noted(&format!(
                    "checking that the {words} has an effect"
                )))?;
                control_runs::effect(spec, &self.parameter, options).unwrap_or_else(|error| {
                    log::warn!("cannot check the effect of the {words}: {error:#}");
                    Effect::Unknown
                })
            }
        };
        self.effect = Some(effect);
        let is_ignored = match effect {
            Effect::Present => false,
            Effect::Absent => true,
            Effect::Unknown => self.parameter == Parameter::BatchTimeout && is_flat(spec, records),
        };
        Ok(is_ignored.then(|| IgnoredParameter::new(spec, &self.parameter, example)))
    }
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
    pub fn new(spec: &SweepSpec, parameter: &Parameter, records: &[RunRecord]) -> Evidence {
        let axes: Vec<&Parameter> = varying(spec).collect();
        let of_pair = |a: &RunRecord, b: &RunRecord| {
            let is_pair = axes
                .iter()
                .all(|&axis| (axis.of(&a.run) != axis.of(&b.run)) == (axis == parameter));
            match (a.is_ok(), b.is_ok()) {
                _ if !is_pair => Evidence::None,
                (false, false) => Evidence::None,
                (true, true) if are_similar(a, b) => Evidence::Similar,
                _ => Evidence::Different,
            }
        };
        let results: Vec<&RunRecord> = records.iter().filter(|record| record.is_result()).collect();
        let pairs = (0..results.len()).flat_map(|a| (0..a).map(move |b| (a, b)));
        pairs
            .map(|(a, b)| of_pair(results[a], results[b]))
            .max()
            .unwrap_or(Evidence::None)
    }
}

fn varying(spec: &SweepSpec) -> impl Iterator<Item = &Parameter> {
    spec.grid
        .axes
        .iter()
        .filter(|(_, values)| values.len() > 1)
        .map(|(parameter, _)| parameter)
}

fn can_simulate(spec: &SweepSpec, options: &Options, record: &RunRecord) -> bool {
    if spec.engine == EngineKind::Simulated {
        return !record.fell_back();
    }
    let node = options.node_command(&record.run);
    node.is_ok_and(|node| probe::simulates_workload(&node, &record.run.settings).is_ok())
}

/// Returns whether runs with similar results prove, without control runs, that the node ignores the batch timeout.
/// They do if every timeout has been measured, and the timeouts span more than the median latency and twice the span
/// of the max latencies: the longest timeout would otherwise have delayed values visibly.
pub(super) fn is_flat(spec: &SweepSpec, records: &[RunRecord]) -> bool {
    const MIN_SPAN_MS: f64 = 300.0;
    let timeout = Parameter::BatchTimeout;
    let passed = || records.iter().filter(|record| record.is_ok());
    let span = |of: &dyn Fn(&RunRecord) -> Option<f64>| {
        let values = || passed().filter_map(of);
        values().fold(f64::NEG_INFINITY, f64::max) - values().fold(f64::INFINITY, f64::min)
    };
    let timeouts = span(&|record| timeout.number(&record.run));
    let is_measured =
        |value| passed().any(|record| timeout.of(&record.run).as_ref() == Some(value));
    matches!(spec.backend(), Backend::Runner(_))
        && varying(spec).eq([&timeout])
        && spec
            .grid
            .values(&timeout)
            .iter()
            .all(|choice| is_measured(&choice.value))
        && timeouts >= MIN_SPAN_MS.max(2.0 * span(&|record| Metric::Max.of(record)))
        && passed().all(|record| {
            record.settings().workload.has_stable_latencies()
                && Metric::P50
                    .of(record)
                    .is_some_and(|median| timeouts >= median)
        })
}

fn are_similar(a: &RunRecord, b: &RunRecord) -> bool {
    // Widen the `NOISE` tolerances by the sampling error, which is inversely proportional to the square root
    // of the number of operations.
    let sampling = 3.0 / (a.settings().rate * a.settings().time_limit.as_secs_f64()).sqrt();
    NOISE
        .into_iter()
        .all(|(metric, factor)| match metric.of(a).zip(metric.of(b)) {
            Some((a, b)) => a.max(b) <= (factor + sampling) * a.min(b) + metric.resolution(),
            None => true,
        })
}
