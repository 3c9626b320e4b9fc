//! A sweep, described once: what is run, with which values of which parameters, how often, and from which
//! seed.

use std::time::Duration;

use anyhow::{bail, ensure};
use bench_harness::plural::are;
use bench_harness::settings::{Settings, WorkloadKind};
use bench_test::options::engine::EngineKind;
use bench_test::options::list::Choice;
use bench_test::options::node::Node;
use bench_test::options::setting_table::SettingDef;
use bench_test::options::value::Value;
use node::StrategyKind;

use super::limits::Limits;
use super::names::distinct;
use super::parameter::{Parameter, did_you_mean};
use super::run::RunSpec;
use super::sample::{coordinates, sample};
use super::template::{ArgsTemplate, EnvTemplate};
use crate::engine::Backend;

/// Everything that decides which runs a sweep makes, and from which random choices.
#[derive(Clone, Debug, PartialEq)]
pub struct SweepSpec {
    /// What executes the runs.
    pub engine: EngineKind,
    /// What runs as a node.
    pub node: Node,
    /// What the user calls the node in tables and plots, in place of its strategy or program name.
    pub label: Option<String>,
    /// The node's arguments, after those for strategy and batch timeout that this repository's node is
    /// given.
    pub args: ArgsTemplate,
    /// Variables added to the node's environment, in addition to the batch timeout.
    pub env: Vec<EnvTemplate>,
    /// The points, and how often each is measured.
    pub grid: Grid,
    /// The seed from which those of all runs follow ([`RunSpec::seed_from`]).
    pub seed: u64,
    /// What the user wants runs to stay below.
    pub limits: Vec<Limits>,
    /// The horizontal axis of plots and fits, if the user asked for one.
    pub axis: Option<Parameter>,
}

/// Every combination of some parameters' values, and how often each is measured.
#[derive(Clone, Debug, PartialEq)]
pub struct Grid {
    /// How often each point is measured. At least 1.
    pub repetitions: u32,
    /// How many points of the grid are measured, spread evenly over it; `None` for all.
    pub sample: Option<u32>,
    /// Each parameter with its values, the one whose values change slowest first: the settings, the
    /// strategy, the user's parameters, the batch timeout. A parameter that the node lacks is not among
    /// them.
    pub axes: Vec<(Parameter, Vec<Choice>)>,
}

impl Grid {
    /// The one point that has these settings and no other parameters, measured once.
    pub fn of(settings: &Settings) -> Grid {
        let axis = |setting: &'static SettingDef| {
            let parameter = Parameter::Setting(setting);
            let value = parameter.choice((setting.get)(settings));
            (parameter, vec![value])
        };
        Grid { repetitions: 1, sample: None, axes: SettingDef::ALL.iter().map(axis).collect() }
    }

    /// The values of a parameter; none if the node does not have it.
    pub fn values(&self, parameter: &Parameter) -> &[Choice] {
        self.axes.iter().find(|(own, _)| own == parameter).map_or(&[], |(_, values)| values)
    }

    /// The parameters that the user added.
    pub fn users(&self) -> impl Iterator<Item = &(Parameter, Vec<Choice>)> {
        self.axes.iter().filter(|(parameter, _)| matches!(parameter, Parameter::User(_)))
    }

    /// Whether two grids have the same values of all parameters but the strategy and the batch timeout.
    pub fn has_same_settings(&self, other: &Grid) -> bool {
        let varies =
            |parameter: &Parameter| matches!(parameter, Parameter::Strategy | Parameter::BatchTimeout);
        let settings =
            |grid: &Grid| grid.axes.iter().filter(|(one, _)| !varies(one)).cloned().collect::<Vec<_>>();
        settings(self) == settings(other)
    }

    /// The axes for people: the node's parameters before network, workload and faults.
    pub fn own_first(&self) -> impl Iterator<Item = &(Parameter, Vec<Choice>)> {
        let (settings, own): (Vec<_>, Vec<_>) =
            self.axes.iter().partition(|(parameter, _)| matches!(parameter, Parameter::Setting(_)));
        own.into_iter().chain(settings)
    }

    /// Gives a parameter the values of a list as it is typed.
    ///
    /// # Errors
    /// If the name cannot be one of a parameter, or the list is not one of its values.
    pub fn give(&mut self, name: &str, list: &str) -> anyhow::Result<()> {
        let parameter = Parameter::named(name)?;
        let values = parameter.read(list)?;
        self.set(parameter, values);
        Ok(())
    }

    /// Gives a parameter these values, batch timeouts in rising order; without any the node does not have it.
    pub(crate) fn set(&mut self, parameter: Parameter, mut values: Vec<Choice>) {
        let place = |(parameter, _): &(Parameter, _)| match parameter {
            Parameter::Setting(_) => 0,
            Parameter::Strategy => 1,
            Parameter::User(_) => 2,
            Parameter::BatchTimeout => 3,
        };
        if parameter == Parameter::BatchTimeout {
            values.sort_by(|a, b| a.value.cmp(&b.value));
        }
        match self.axes.iter_mut().find(|(own, _)| *own == parameter) {
            Some((_, own)) => *own = values,
            None => self.axes.push((parameter, values)),
        }
        self.axes.retain(|(_, values)| !values.is_empty());
        self.axes.sort_by_key(place);
    }

    /// Gives the node these batch timeouts.
    pub fn set_timeouts(&mut self, timeouts: impl IntoIterator<Item = Duration>) {
        let values = timeouts.into_iter().map(|timeout| Value::Duration(timeout).into());
        self.set(Parameter::BatchTimeout, values.collect());
    }

    /// Adds the values of another grid over the same parameters.
    pub fn include(&mut self, other: &Grid) {
        for (parameter, mut values) in self.axes.clone() {
            let new = other.values(&parameter).iter().filter(|one| !values.contains(one));
            let new: Vec<Choice> = new.cloned().collect();
            values.extend(new);
            self.set(parameter, values);
        }
    }

    /// The grid with the values that its parameters have in some runs, in the order in which they first
    /// appear.
    pub(crate) fn among(mut self, runs: &[&RunSpec]) -> Grid {
        for (parameter, typed) in self.axes.clone() {
            let choice = |value: Value| {
                let same = typed.iter().find(|choice| choice.value == value);
                same.cloned().unwrap_or_else(|| parameter.choice(value))
            };
            let values = distinct(runs.iter().filter_map(|run| parameter.of(run)));
            self.set(parameter.clone(), values.into_iter().map(choice).collect());
        }
        self
    }
}

impl SweepSpec {
    /// Returns how this sweep's runs are executed.
    pub const fn backend(&self) -> Backend {
        Backend::new(self.engine, &self.node)
    }

    /// Fails if the engine or the node lacks a setting of the sweep.
    pub fn ensure_settings_exist(&self) -> anyhow::Result<()> {
        self.ensure_runnable(&self.outline()?)
    }

    /// Refuses settings that the engine or the node does not have.
    pub(super) fn ensure_runnable(&self, runs: &[RunSpec]) -> anyhow::Result<()> {
        let any = |is_such: fn(&Settings) -> bool| runs.iter().any(|run| is_such(&run.settings));
        if self.node == Node::Bundled && any(|settings| settings.workload != WorkloadKind::default()) {
            bail!(
                "the bundled node is for {}; name a node for this workload with --bin",
                WorkloadKind::default()
            );
        }
        let default = Settings::default();
        let lacked = SettingDef::ALL.iter().filter(|setting| !setting.engines.contains(&self.engine));
        for setting in lacked {
            if runs.iter().any(|run| (setting.get)(&run.settings) != (setting.get)(&default)) {
                let engines: Vec<&str> = setting.engines.iter().map(|engine| engine.name()).collect();
                bail!(
                    "the engine {} has no --{}, so that it is always {}; use --engine {}",
                    self.engine,
                    setting.flag(),
                    setting.text_of(&default),
                    engines.join(" or ")
                );
            }
        }
        Ok(())
    }

    /// Refuses to compare runs that differ in nothing but a setting that makes no difference to them.
    ///
    /// # Errors
    /// If such a setting has several values.
    pub fn refuse_idle_settings(&self) -> anyhow::Result<()> {
        let runs = self.outline()?;
        for (parameter, values) in self.grid.axes.iter().filter(|(_, values)| values.len() > 1) {
            let Parameter::Setting(setting) = parameter else { continue };
            ensure!(
                runs.iter().any(|run| setting.scope.includes(&run.settings)),
                "--{} {} makes no difference to these runs; give one value, or {}",
                setting.flag(),
                values.iter().map(|one| one.text.as_str()).collect::<Vec<_>>().join(","),
                setting.scope.remedy()
            );
        }
        Ok(())
    }

    /// The sweep that runs this repository's node at these timeouts, and is made by default otherwise: the
    /// hub, three repetitions, the challenge's settings.
    pub fn bundled(
        engine: EngineKind,
        strategies: &[StrategyKind],
        batch_timeouts: &[Duration],
    ) -> SweepSpec {
        let mut grid = Grid { repetitions: 3, ..Grid::of(&Settings::default()) };
        grid.set(Parameter::Strategy, strategies.iter().map(|one| Value::word(one.name()).into()).collect());
        grid.set_timeouts(batch_timeouts.iter().copied());
        SweepSpec {
            engine,
            node: Node::Bundled,
            label: None,
            args: ArgsTemplate::default(),
            env: Vec::new(),
            grid,
            seed: 1,
            limits: Vec::new(),
            axis: None,
        }
    }

    /// The runs in the order in which they are executed: the whole grid (or its sample) once, then again for
    /// each repetition. So a sweep that is stopped early has every point, and a machine that gets slower does
    /// not look like an effect of the timeout.
    ///
    /// # Errors
    /// If the node's arguments have a placeholder that no parameter fills, or a parameter is in none of them.
    pub fn runs(&self) -> anyhow::Result<Vec<RunSpec>> {
        self.first_runs(usize::MAX)
    }

    /// The first `most` runs, without making the others.
    ///
    /// # Errors
    /// As [`SweepSpec::runs`].
    pub fn first_runs(&self, most: usize) -> anyhow::Result<Vec<RunSpec>> {
        self.refuse_unused()?;
        let lengths = self.lengths();
        let run = |place: usize| self.run_at(&coordinates(&lengths, place));
        let once = self.points().into_iter().take(most).map(run).collect::<Result<Vec<RunSpec>, _>>()?;
        let repeated = |repetition| once.iter().map(move |run| RunSpec { repetition, ..run.clone() });
        let mut runs: Vec<RunSpec> = (1..=self.grid.repetitions).flat_map(repeated).take(most).collect();
        if self.engine.takes_seed() {
            runs.iter_mut().for_each(|run| run.seed = Some(run.seed_from(self.seed)));
        }
        Ok(runs)
    }

    /// How many runs there are, without making them.
    pub fn run_count(&self) -> usize {
        let all = self.size();
        let points = self.grid.sample.map_or(all, |sample| all.min(sample as usize));
        points.saturating_mul(self.grid.repetitions as usize)
    }

    /// How many points the grid has.
    fn size(&self) -> usize {
        self.lengths().into_iter().fold(1, usize::saturating_mul)
    }

    /// A run for each value of each parameter, the other parameters at their first values: enough to tell
    /// which parameters vary and whether the node's arguments can be made, however large the grid is. The
    /// runs have no seeds.
    ///
    /// # Errors
    /// As [`SweepSpec::runs`].
    pub fn outline(&self) -> anyhow::Result<Vec<RunSpec>> {
        let mut runs = vec![self.first_run()?];
        let lengths = self.lengths();
        for (axis, &length) in lengths.iter().enumerate() {
            for value in 1..length {
                let mut point = vec![0; lengths.len()];
                point[axis] = value;
                runs.push(self.run_at(&point)?);
            }
        }
        Ok(runs)
    }

    /// The run of the first value of each parameter, without a seed.
    ///
    /// # Errors
    /// As [`SweepSpec::runs`].
    pub fn first_run(&self) -> anyhow::Result<RunSpec> {
        self.refuse_unused()?;
        self.run_at(&vec![0; self.lengths().len()])
    }

    fn refuse_unused(&self) -> anyhow::Result<()> {
        let unused =
            self.grid.users().map(|(parameter, _)| parameter.name()).find(|name| !self.mentions(name));
        let Some(name) = unused else { return Ok(()) };
        bail!(
            "nothing uses the parameter {name}: write {{{name}}} in --node-args or --node-env where the node should find it{}",
            did_you_mean(name)
        )
    }

    /// The first run of the point at this place along each axis of [`SweepSpec::lengths`].
    fn run_at(&self, point: &[usize]) -> anyhow::Result<RunSpec> {
        let mut run = RunSpec::of(self.engine, self.node.clone());
        let mut bindings = Vec::new();
        for ((parameter, values), &place) in self.axes().zip(point) {
            let choice = &values[place];
            parameter.set(&mut run, choice);
            if let Parameter::User(_) | Parameter::BatchTimeout = parameter {
                bindings.push((parameter.name(), choice.value.clone(), choice.text.clone()));
            }
        }
        run.label = self.label_of(run.strategy);
        run.args = bundled_args(run.strategy, run.batch_timeout);
        run.args.extend(self.args.fill(&bindings)?);
        run.env = self.env.iter().map(|one| one.fill(&bindings)).collect::<Result<_, _>>()?;
        Ok(run)
    }

    /// The axes of the grid; only this repository's node has strategies.
    fn axes(&self) -> impl Iterator<Item = &(Parameter, Vec<Choice>)> {
        let is_bundled = self.node == Node::Bundled;
        self.grid.axes.iter().filter(move |(parameter, _)| is_bundled || *parameter != Parameter::Strategy)
    }

    /// The places of the points that are measured, among all of the grid's.
    fn points(&self) -> Vec<usize> {
        match self.grid.sample {
            Some(count) => sample(&self.lengths(), count as usize, self.seed),
            None => (0..self.size()).collect(),
        }
    }

    /// How many values each axis of the grid has, the one whose values change slowest first.
    fn lengths(&self) -> Vec<usize> {
        self.axes().map(|(_, values)| values.len()).collect()
    }

    /// Which part of the grid is measured, in words; `None` if it is the whole.
    pub fn sampled(&self) -> Option<String> {
        let all = self.size();
        let sample = self.grid.sample.map(|sample| sample as usize).filter(|sample| *sample < all)?;
        let rest = all - sample;
        Some(format!("{sample} of {all} configurations, spread evenly; {rest} {} left out", are(rest)))
    }

    /// The label of a strategy's runs; `None` if the user gives none. Of several strategies a label
    /// alone would make one series.
    pub fn label_of(&self, strategy: Option<StrategyKind>) -> Option<String> {
        let label = self.label.as_ref()?;
        let mut all = self.grid.values(&Parameter::Strategy).iter();
        match strategy.filter(|own| all.any(|other| other.text != own.name())) {
            Some(strategy) => Some(format!("{label} {}", strategy.name())),
            None => Some(label.clone()),
        }
    }

    /// Whether the node's arguments or environment mention a parameter.
    pub fn mentions(&self, parameter: &str) -> bool {
        self.args.uses(parameter) || self.env.iter().any(|variable| variable.uses(parameter))
    }

    /// The sweep over the values that `runs` have, of the same node. `spec` describes the sweep that made
    /// them. `None` if there are no runs, or if without a description it is not known what arguments the node
    /// has at other timeouts.
    pub fn like(spec: Option<&SweepSpec>, runs: &[&RunSpec]) -> Option<SweepSpec> {
        let first = runs.first()?;
        let like = spec.cloned().or_else(|| first.as_sweep())?;
        Some(SweepSpec { grid: Grid { sample: None, ..like.grid.among(runs) }, ..like })
    }
}

/// The arguments that tell this repository's node its strategy and batch timeout.
fn bundled_args(strategy: Option<StrategyKind>, batch_timeout: Option<Duration>) -> Vec<String> {
    let Some((strategy, batch_timeout)) = strategy.zip(batch_timeout) else { return Vec::new() };
    let batch_timeout = format!("{}ms", batch_timeout.as_millis());
    ["--batch-timeout", &batch_timeout, "--strategy", strategy.name()].map(str::to_owned).into()
}

impl RunSpec {
    /// The sweep of this run alone, for a sweep of which only the records are left. `None` if the arguments
    /// of the node may hold the batch timeout, so that they would be wrong for another one.
    pub fn as_sweep(&self) -> Option<SweepSpec> {
        let own = self.args.strip_prefix(bundled_args(self.strategy, self.batch_timeout).as_slice())?;
        let strategies = self.strategy.as_slice();
        (own.is_empty() && self.env.is_empty()).then(|| {
            let mut sweep = SweepSpec::bundled(self.engine, strategies, self.batch_timeout.as_slice());
            sweep.node.clone_from(&self.node);
            sweep.label.clone_from(&self.label);
            sweep.grid = Grid { repetitions: 1, ..sweep.grid.among(&[self]) };
            sweep.seed = self.seed.unwrap_or(1);
            sweep
        })
    }
}

#[cfg(test)]
mod tests;
