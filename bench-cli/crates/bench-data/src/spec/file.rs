//! `sweep.toml`: the specification that a sweep stores in its folder, and that users can write themselves.
//!
//! A [`SpecFile`] may be partial. Command-line flags are collected into a second `SpecFile` that overrides
//! the file, and defaults fill in the rest. A sweep stores the complete specification, so the file reproduces
//! it.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context as _, bail, ensure};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::list::Choice;
use bench_evidence::options::node::Node;
use bench_evidence::options::setting_table::SettingDef;
use bench_evidence::options::source_flags::SourceFlags;
use bench_evidence::options::start_date::StartDate;
use bench_evidence::options::usage::UsageError;
use bench_evidence::options::value_list::ValueList;
use bench_harness::settings::Settings;
use node::StrategyKind;
use serde::de::{Error as _, IgnoredAny};
use serde::{Deserialize, Deserializer, Serialize};

use super::clock_dates::ClockDates;
use super::limits::Limits;
use super::parameter::{BATCH_TIMEOUT, NO_BATCH_TIMEOUT, Parameter, STRATEGY};
use super::sweep::{Grid, SweepSpec};
use super::template::{ArgsTemplate, EnvTemplate};
use crate::record::stored_variables::StoredNodeTable;

const NEMESIS: &str = "nemesis";
const NO_FAULTS: &str = "none";

/// The name of the specification file in a sweep's folder.
pub const SPEC_FILE: &str = "sweep.toml";
/// The default of `--batch-timeout`, in milliseconds.
pub const DEFAULT_BATCH_TIMEOUTS: &str = "50,100,150,300,400,500,800";
/// The default of `--runs`.
pub const DEFAULT_REPETITIONS: u32 = 3;

/// A possibly partial sweep specification, from `sweep.toml` or from flags.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(from = "Keys")]
pub struct SpecFile {
    /// When simulated clocks start; `None` if no file has decided it. `store` writes these keys.
    #[serde(skip_serializing)]
    pub dates: Option<ClockDates>,
    pub engine: Option<EngineKind>,
    /// The base seed from which each run's seed is derived.
    pub seed: Option<u64>,
    /// The number of runs per point of the grid.
    pub repetitions: Option<u32>,
    /// The number of points to measure, spread evenly over the grid; all by default.
    pub sample: Option<u32>,
    /// The horizontal axis of plots and fits: the name of a numeric parameter.
    pub x: Option<String>,
    #[serde(skip_serializing_if = "NodeTable::is_bundled")]
    pub node: NodeTable,
    /// The values of each parameter, by name. A name that is not built in defines a user parameter.
    pub parameters: BTreeMap<String, ValueList>,
    /// The upper limits that the runs' metrics are compared with.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub limits: Vec<Limits>,
}

/// The keys of `sweep.toml`. Those that [`SpecFile`] lacks are read by [`super::description::Description`].
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Keys {
    #[serde(deserialize_with = "engine")]
    engine: Option<EngineKind>,
    seed: Option<u64>,
    repetitions: Option<u32>,
    sample: Option<u32>,
    x: Option<String>,
    node: NodeTable,
    parameters: BTreeMap<String, ValueList>,
    limits: Vec<Limits>,
    #[serde(rename = "format")]
    _format: Option<u32>,
    #[serde(rename = "build")]
    _build: IgnoredAny,
    start_date: Option<StartDate>,
    #[serde(deserialize_with = "timestamp")]
    start_date_changed_at: Option<jiff::Timestamp>,
    #[serde(rename = "fit_range")]
    _fit_range: IgnoredAny,
    #[serde(rename = "node_digest")]
    _node_digest: IgnoredAny,
    #[serde(rename = "node_files")]
    _node_files: IgnoredAny,
    #[serde(rename = "attempts")]
    _attempts: IgnoredAny,
}

impl From<Keys> for SpecFile {
    fn from(keys: Keys) -> SpecFile {
        let Keys {
            engine,
            seed,
            repetitions,
            sample,
            x,
            node,
            parameters,
            limits,
            start_date,
            start_date_changed_at: changed_at,
            ..
        } = keys;
        let dates = (start_date.is_some() || changed_at.is_some()).then(|| ClockDates {
            current: start_date.unwrap_or(StartDate::DEFAULT),
            changed_at,
        });
        SpecFile {
            engine,
            seed,
            repetitions,
            sample,
            x,
            node,
            parameters,
            limits,
            dates,
        }
    }
}

fn timestamp<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<jiff::Timestamp>, D::Error> {
    let text = String::deserialize(deserializer)?;
    text.parse().map(Some).map_err(D::Error::custom)
}

/// The `[node]` table of `sweep.toml`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(from = "StoredNodeTable", into = "StoredNodeTable")]
pub struct NodeTable {
    /// The node's program; `None` for the bundled node.
    pub bin: Option<PathBuf>,
    /// The node's name in tables and plots.
    pub label: Option<String>,
    /// The arguments of the node, with placeholders.
    pub args: Option<ArgsTemplate>,
    /// Variables added to the environment, each as `NAME=TEMPLATE`.
    pub env: Vec<EnvTemplate>,
    /// Present if `--source` builds the node.
    pub source: Option<SourceFlags>,
    /// Whether the node runs behind a batcher.
    pub has_batcher: bool,
}

impl NodeTable {
    /// Returns whether an argument, a variable, a constant or the batcher gets the value of `parameter`.
    pub fn uses(&self, parameter: &str) -> bool {
        self.args.iter().any(|args| args.uses(parameter))
            || self.env.iter().any(|variable| variable.uses(parameter))
            || self.source.iter().any(|source| source.varies(parameter))
            || self.has_batcher && parameter == BATCH_TIMEOUT
    }

    /// Returns whether the table is empty, which selects the bundled node.
    fn is_bundled(&self) -> bool {
        *self == NodeTable::default()
    }

    /// Returns whether `over` names no program, or the same one.
    pub(super) fn keeps_program(&self, over: &NodeTable) -> bool {
        over.bin.is_none() || self.bin.is_some() && self.absolute_path() == over.absolute_path()
    }

    pub(super) fn absolute_path(&self) -> Option<PathBuf> {
        std::path::absolute(self.bin.as_ref()?).ok()
    }

    fn overlaid(self, over: NodeTable) -> NodeTable {
        // The bundled node's arguments mean nothing to the user's program.
        if self.bin.is_none() && over.bin.is_some() {
            return over;
        }
        // Assume that another program is a new version: keep the arguments and the environment, but not the label.
        let is_same_program = self.keeps_program(&over);
        let NodeTable {
            bin,
            label,
            args,
            env,
            source,
            has_batcher,
        } = over;
        let inherited_label = if is_same_program { self.label } else { None };
        NodeTable {
            bin: bin.or(self.bin),
            label: label.or(inherited_label),
            args: args.or(self.args),
            env: if env.is_empty() { self.env } else { env },
            source: source.or(self.source),
            // Another program does not inherit the batcher.
            has_batcher: has_batcher || self.has_batcher && is_same_program,
        }
    }
}

/// Deserializes an engine name, ignoring case.
fn engine<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<EngineKind>, D::Error> {
    String::deserialize(deserializer)?
        .parse()
        .map(Some)
        .map_err(D::Error::custom)
}

impl SpecFile {
    /// Returns whether the file has every key that all versions store, which one written by hand does not.
    pub fn is_stored(&self) -> bool {
        const SETTINGS: &str = "availability concurrency duplication latency latency_dist loss nemesis \
                                nemesis_interval node_count rate time_limit topology";
        self.engine.is_some()
            && self.seed.is_some()
            && self.repetitions.is_some()
            && SETTINGS
                .split(' ')
                .all(|name| self.parameters.contains_key(name))
    }

    /// Returns whether the sweep uses [`DEFAULT_BATCH_TIMEOUTS`] when no batch timeouts are given. The only
    /// exception is a user's program that has user parameters and no placeholder for the batch timeout.
    pub fn has_default_timeouts(&self) -> bool {
        let is_users = |name: &String| {
            ![BATCH_TIMEOUT, STRATEGY].contains(&name.as_str()) && SettingDef::named(name).is_none()
        };
        self.node.bin.is_none()
            || self.node.uses(BATCH_TIMEOUT)
            || !self.parameters.keys().any(is_users)
    }

    /// Merges two specifications; values in `over` take precedence.
    pub fn overlaid(mut self, over: SpecFile) -> SpecFile {
        let SpecFile {
            engine,
            seed,
            repetitions,
            sample,
            x,
            node,
            parameters,
            limits,
            dates,
        } = over;
        if node.bin.is_some() {
            // Only the bundled node has strategies.
            self.parameters.remove(STRATEGY);
        }
        self.parameters.extend(parameters);
        SpecFile {
            engine: engine.or(self.engine),
            seed: seed.or(self.seed),
            repetitions: repetitions.or(self.repetitions),
            sample: sample.or(self.sample),
            x: x.or(self.x),
            node: self.node.overlaid(node),
            parameters: self.parameters,
            limits: Limits::overlaid(&self.limits, &limits),
            dates: dates.or(self.dates),
        }
    }

    /// Fills in defaults, including `engine` and `seed`, and validates the result.
    ///
    /// # Errors
    /// If a parameter, a value or a placeholder is invalid, or the engine or node does not support a setting.
    pub fn resolve(self, engine: EngineKind, seed: u64) -> anyhow::Result<SweepSpec> {
        let has_timeout = self.has_default_timeouts();
        let mut parameters = self.parameters.clone();
        let sets_of_faults = self
            .is_stored()
            .then(|| take_sets_of_faults(&mut parameters))
            .flatten();
        if self.node.has_batcher {
            ensure!(
                self.node.bin.is_some(),
                "--batcher needs --bin or --source; the bundled node batches by itself"
            );
            let is_none = |ValueList(list): &ValueList| list.eq_ignore_ascii_case(NO_BATCH_TIMEOUT);
            ensure!(
                !self.parameters.get(BATCH_TIMEOUT).is_some_and(is_none),
                "--batcher needs timeouts, such as --batch-timeout 100,200"
            );
        }
        let node = self.node.bin.map_or(Node::Bundled, Node::Program);
        let counts = (self.repetitions.unwrap_or(DEFAULT_REPETITIONS), self.sample);
        let mut grid = grid((&node, has_timeout), counts, &parameters)?;
        if let Some(sets) = sets_of_faults {
            give_sets_of_faults(&mut grid, &sets)?;
        }
        let mut spec = SweepSpec {
            engine: self.engine.unwrap_or(engine),
            seed: self.seed.unwrap_or(seed),
            label: self.node.label,
            args: self.node.args.unwrap_or_default(),
            env: self.node.env,
            source: self.node.source,
            has_batcher: self.node.has_batcher,
            grid,
            limits: self.limits,
            axis: None,
            node,
        };
        if spec.run_count() == usize::MAX {
            bail!("the parameters have too many combinations; give fewer values");
        }
        let runs = spec
            .outline()
            .map_err(|error| match error.is::<UsageError>() {
                true => error,
                false => error.context("--node-args, --node-env"),
            })?;
        spec.axis = self
            .x
            .map(|name| Parameter::axis(&name, &runs))
            .transpose()?;
        spec.ensure_runnable(&runs)?;
        Ok(spec)
    }

    /// Serializes the specification. Fails if a path is not valid UTF-8.
    pub fn to_toml(&self) -> anyhow::Result<String> {
        toml::to_string(self).context("the description of the sweep cannot be written")
    }
}

impl From<&SweepSpec> for SpecFile {
    fn from(spec: &SweepSpec) -> SpecFile {
        let bin = if let Node::Program(program) = &spec.node {
            Some(program.clone())
        } else {
            None
        };
        SpecFile {
            engine: Some(spec.engine),
            seed: Some(spec.seed),
            repetitions: Some(spec.grid.repetitions),
            sample: spec.grid.sample,
            x: spec.axis.as_ref().map(|axis| axis.name().to_owned()),
            node: NodeTable {
                bin,
                label: spec.label.clone(),
                args: Some(spec.args.clone()).filter(|args| !args.is_empty()),
                env: spec.env.clone(),
                source: spec.source.clone(),
                has_batcher: spec.has_batcher,
            },
            parameters: parameters(&spec.grid),
            limits: spec.limits.clone(),
            dates: None,
        }
    }
}

/// Removes `nemesis` from the `parameters` of a stored sweep if it lists several sets of faults, and returns these.
///
/// A list of faults is one set. But control runs with and without partitions share a folder, whose list then has `none`
/// beside the other sets.
fn take_sets_of_faults(parameters: &mut BTreeMap<String, ValueList>) -> Option<Vec<String>> {
    let ValueList(list) = parameters.get(NEMESIS)?;
    let sets: Vec<String> = list.split(',').map(str::to_owned).collect();
    if sets.len() < 2 || !sets.iter().any(|set| set == NO_FAULTS) {
        return None;
    }
    parameters.remove(NEMESIS);
    Some(sets)
}

fn give_sets_of_faults(grid: &mut Grid, sets: &[String]) -> anyhow::Result<()> {
    let nemesis = Parameter::named(NEMESIS)?;
    let mut values = Vec::new();
    for set in sets {
        values.extend(
            nemesis
                .read(set)
                .with_context(|| format!("the parameter {NEMESIS}"))?,
        );
    }
    grid.set(nemesis, values);
    Ok(())
}

/// Builds the grid from the `given` parameter lists and the defaults.
fn grid(
    (node, has_timeout): (&Node, bool),
    (repetitions, sample): (u32, Option<u32>),
    given: &BTreeMap<String, ValueList>,
) -> anyhow::Result<Grid> {
    let mut grid = Grid {
        repetitions,
        sample,
        ..Grid::of(&Settings::default())
    };
    if has_timeout {
        grid.give(BATCH_TIMEOUT, DEFAULT_BATCH_TIMEOUTS)?;
    }
    if *node == Node::Bundled {
        grid.give(STRATEGY, StrategyKind::default().name())?;
    }
    for (name, ValueList(values)) in given {
        if name == STRATEGY && *node != Node::Bundled {
            bail!("only the bundled node has strategies; leave out bin");
        }
        let is_users = matches!(Parameter::named(name), Ok(Parameter::User(_)));
        // Built-in parameters accept nested lists such as ["50,100", "200..=400:100"], which arrive quoted.
        let values = if is_users {
            values.clone()
        } else {
            values.replace('"', "")
        };
        grid.give(name, &values)
            .with_context(|| format!("the parameter {name}"))?;
    }
    if *node == Node::Bundled && grid.values(&Parameter::BatchTimeout).is_empty() {
        bail!("the bundled node always has a batch timeout; \"none\" needs --bin");
    }
    ensure!(repetitions > 0, "repetitions must be at least 1");
    ensure!(sample != Some(0), "sample must be at least 1");
    Ok(grid)
}

/// Converts a grid to the `[parameters]` table, keeping each value's original spelling.
pub(crate) fn parameters(grid: &Grid) -> BTreeMap<String, ValueList> {
    let list = |values: &[Choice]| {
        // Among several values, a comma within a set of faults would begin another value.
        let text = |choice: &Choice| match values {
            [_] => choice.text.clone(),
            _ => choice.text.replace(',', "+"),
        };
        values.iter().map(text).collect::<Vec<_>>().join(",")
    };
    let given = grid
        .axes
        .iter()
        .map(|(parameter, values)| (parameter.name().to_owned(), ValueList(list(values))));
    let mut parameters: BTreeMap<String, ValueList> = given.collect();
    if grid.users().next().is_none() {
        let none = || ValueList(NO_BATCH_TIMEOUT.to_owned());
        parameters
            .entry(BATCH_TIMEOUT.to_owned())
            .or_insert_with(none);
    }
    parameters
}

#[cfg(test)]
mod tests;
