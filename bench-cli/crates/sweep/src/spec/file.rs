//! `sweep.toml`: a sweep's description in its folder, and the form in which a user writes one.
//!
//! A [`SpecFile`] may leave things out. Flags are one, too: what they say is laid over a file's, and what
//! nobody says has its default. A sweep writes the complete description, so that the file repeats the sweep
//! exactly.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use bench_harness::settings::Settings;
use bench_test::options::engine::EngineKind;
use bench_test::options::list::Choice;
use bench_test::options::node::Node;
use bench_test::options::setting_table::SettingDef;
use bench_test::options::value_list::ValueList;
use bench_test::text;
use node::StrategyKind;
use serde::de::{Error as _, IgnoredAny};
use serde::{Deserialize, Deserializer, Serialize};

use super::limits::Limits;
use super::parameter::{BATCH_TIMEOUT, NO_BATCH_TIMEOUT, Parameter, STRATEGY};
use super::sweep::{Grid, SweepSpec};
use super::template::{ArgsTemplate, EnvTemplate};

/// The file of a sweep's folder that describes it.
pub const SPEC_FILE: &str = "sweep.toml";
/// The batch timeouts of a sweep that names none.
pub const DEFAULT_BATCH_TIMEOUTS: &str = "50,100,150,300,500,800";
/// The repetitions of a sweep that names none.
pub const DEFAULT_REPETITIONS: u32 = 3;

/// A sweep as far as somebody described it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SpecFile {
    /// What executes the runs.
    #[serde(deserialize_with = "engine")]
    pub engine: Option<EngineKind>,
    /// The seed from which those of all runs follow.
    pub seed: Option<u64>,
    /// How often each point is measured.
    pub repetitions: Option<u32>,
    /// How many points of the grid are measured, spread evenly over it; all by default.
    pub sample: Option<u32>,
    /// The horizontal axis of plots and fits: the name of a numeric parameter.
    pub x: Option<String>,
    /// What runs as a node.
    #[serde(skip_serializing_if = "NodeTable::is_bundled")]
    pub node: NodeTable,
    /// The parameters' values, by name. A name that is not built in is the user's.
    pub parameters: BTreeMap<String, ValueList>,
    /// What runs are to stay below.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub limits: Vec<Limits>,
    /// The grids that this one extends, in a file of an earlier version. Their runs are in the records.
    #[serde(skip_serializing)]
    pub extends: IgnoredAny,
}

/// What runs as a node; without a program, this repository's.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct NodeTable {
    /// A program other than this repository's node.
    pub bin: Option<PathBuf>,
    /// Its name in tables and plots.
    pub label: Option<String>,
    /// The arguments of the node, with placeholders.
    pub args: Option<ArgsTemplate>,
    /// Variables added to the environment, each as `NAME=TEMPLATE`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub env: Vec<EnvTemplate>,
}

impl NodeTable {
    /// Whether it is this repository's node without further arguments.
    fn is_bundled(&self) -> bool {
        *self == NodeTable::default()
    }
}

/// The engine of this name, in capitals or not.
fn engine<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<EngineKind>, D::Error> {
    String::deserialize(deserializer)?.parse().map(Some).map_err(D::Error::custom)
}

impl SpecFile {
    /// Reads a file.
    ///
    /// # Errors
    /// If it cannot be read, or is not a description of a sweep; the message names the line.
    pub fn read(path: &Path) -> anyhow::Result<SpecFile> {
        let text = text::read(path).with_context(|| format!("cannot read {}", path.display()))?;
        let mut file: SpecFile =
            toml::from_str(&text).with_context(|| format!("{} does not describe a sweep", path.display()))?;
        // Only a sweep writes down everything. Those of older versions left out that a node has no timeout.
        let is_complete = file.seed.is_some() && file.parameters.contains_key("node_count");
        if is_complete && file.node.bin.is_some() {
            let timeouts = file.parameters.entry(BATCH_TIMEOUT.to_owned());
            timeouts.or_insert_with(|| ValueList(NO_BATCH_TIMEOUT.to_owned()));
        }
        Ok(file)
    }

    /// Whether the node has a batch timeout although nobody gives it a value. A program has none if it has
    /// only other parameters.
    pub fn has_default_timeouts(&self) -> bool {
        let is_users = |name: &String| {
            ![BATCH_TIMEOUT, STRATEGY].contains(&name.as_str()) && SettingDef::named(name).is_none()
        };
        self.node.bin.is_none()
            || self.node.args.iter().any(|args| args.uses(BATCH_TIMEOUT))
            || self.node.env.iter().any(|variable| variable.uses(BATCH_TIMEOUT))
            || !self.parameters.keys().any(is_users)
    }

    /// This description with what `over` says in place of what this says.
    pub fn overlaid(mut self, over: SpecFile) -> SpecFile {
        if over.node.bin.is_some() {
            // Arguments and strategies of one program mean nothing to another.
            self.parameters.remove(STRATEGY);
        }
        self.parameters.extend(over.parameters);
        let node = match over.node.bin {
            Some(_) => over.node,
            None => NodeTable {
                bin: self.node.bin,
                label: over.node.label.or(self.node.label),
                args: over.node.args.or(self.node.args),
                env: if over.node.env.is_empty() { self.node.env } else { over.node.env },
            },
        };
        SpecFile {
            engine: over.engine.or(self.engine),
            seed: over.seed.or(self.seed),
            repetitions: over.repetitions.or(self.repetitions),
            sample: over.sample.or(self.sample),
            x: over.x.or(self.x),
            node,
            parameters: self.parameters,
            limits: if over.limits.is_empty() { self.limits } else { over.limits },
            extends: IgnoredAny,
        }
    }

    /// The complete description. `engine` and `seed` are the defaults.
    ///
    /// # Errors
    /// If a parameter does not exist or has no such value, or the node's arguments have a fault.
    pub fn resolve(self, engine: EngineKind, seed: u64) -> anyhow::Result<SweepSpec> {
        let has_timeout = self.has_default_timeouts();
        let node = self.node.bin.map_or(Node::Bundled, Node::Program);
        let counts = (self.repetitions.unwrap_or(DEFAULT_REPETITIONS), self.sample);
        let mut spec = SweepSpec {
            engine: self.engine.unwrap_or(engine),
            seed: self.seed.unwrap_or(seed),
            label: self.node.label,
            args: self.node.args.unwrap_or_default(),
            env: self.node.env,
            grid: grid((&node, has_timeout), counts, &self.parameters)?,
            limits: self.limits,
            axis: None,
            node,
        };
        if spec.run_count() == usize::MAX {
            bail!("the parameters have more combinations than can be counted; give fewer values");
        }
        let runs = spec.outline().context("--node-args, --node-env")?;
        spec.axis = self.x.map(|name| Parameter::axis(&name, &runs)).transpose()?;
        spec.ensure_runnable(&runs)?;
        Ok(spec)
    }

    /// The description as TOML.
    ///
    /// # Errors
    /// If a path in it is not text.
    pub fn to_toml(&self) -> anyhow::Result<String> {
        toml::to_string(self).context("the description of the sweep cannot be written")
    }
}

impl From<&SweepSpec> for SpecFile {
    fn from(spec: &SweepSpec) -> SpecFile {
        let bin = if let Node::Program(program) = &spec.node { Some(program.clone()) } else { None };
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
            },
            parameters: parameters(&spec.grid),
            limits: spec.limits.clone(),
            extends: IgnoredAny,
        }
    }
}

/// A grid from the values that somebody gave, of a node that has a batch timeout or not.
fn grid(
    (node, has_timeout): (&Node, bool),
    (repetitions, sample): (u32, Option<u32>),
    given: &BTreeMap<String, ValueList>,
) -> anyhow::Result<Grid> {
    let mut grid = Grid { repetitions, sample, ..Grid::of(&Settings::default()) };
    if has_timeout {
        grid.give(BATCH_TIMEOUT, DEFAULT_BATCH_TIMEOUTS)?;
    }
    if *node == Node::Bundled {
        grid.give(STRATEGY, StrategyKind::default().name())?;
    }
    for (name, ValueList(values)) in given {
        if name == STRATEGY && *node != Node::Bundled {
            bail!("only this repository's node has strategies; leave out bin");
        }
        let is_users = matches!(Parameter::named(name), Ok(Parameter::User(_)));
        // What bench-cli reads itself may be a list in a list, such as ["50,100", "200..=400:100"].
        let values = if is_users { values.clone() } else { values.replace('"', "") };
        grid.give(name, &values).with_context(|| format!("the parameter {name}"))?;
    }
    if *node == Node::Bundled && grid.values(&Parameter::BatchTimeout).is_empty() {
        bail!("this repository's node always has a batch timeout; only --bin can do without");
    }
    ensure!(repetitions > 0, "repetitions must be at least 1");
    ensure!(sample != Some(0), "sample must be at least 1");
    Ok(grid)
}

/// The values of a grid, each as it is typed.
pub fn parameters(grid: &Grid) -> BTreeMap<String, ValueList> {
    let list = |values: &[Choice]| values.iter().map(|one| one.text.clone()).collect::<Vec<_>>().join(",");
    let given =
        grid.axes.iter().map(|(parameter, values)| (parameter.name().to_owned(), ValueList(list(values))));
    let mut parameters: BTreeMap<String, ValueList> = given.collect();
    if grid.users().next().is_none() {
        let none = || ValueList(NO_BATCH_TIMEOUT.to_owned());
        parameters.entry(BATCH_TIMEOUT.to_owned()).or_insert_with(none);
    }
    parameters
}

#[cfg(test)]
mod tests;
