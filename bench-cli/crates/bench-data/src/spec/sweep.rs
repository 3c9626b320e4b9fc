//! The specification of a sweep, and its expansion into runs.

use std::time::Duration;

use anyhow::{bail, ensure};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::list::Choice;
use bench_evidence::options::node::Node;
use bench_evidence::options::setting_table::SettingDef;
use bench_evidence::options::source_flags::SourceFlags;
use bench_evidence::options::value::ParameterValue;
use bench_evidence::options::value_list::ValueList;
use bench_harness::plural::are;
use bench_harness::settings::{Settings, WorkloadKind};
use node::StrategyKind;

use super::limits::Limits;
use super::names::distinct;
use super::parameter::{BATCH_TIMEOUT, Parameter, did_you_mean};
use super::run::RunSpec;
use super::sample::{coordinates, sample};
use super::template::{ArgsTemplate, EnvTemplate};
use crate::spec::MAX_RUNS;
use crate::spec::backend::Backend;

/// A complete description of a sweep, which determines its runs and their seeds.
#[derive(Clone, Debug, PartialEq)]
pub struct SweepSpec {
    pub engine: EngineKind,
    pub node: Node,
    /// The node's name in tables and plots, replacing its strategy or program name.
    pub label: Option<String>,
    /// The node's arguments. For the bundled node, they follow `--batch-timeout` and `--strategy`.
    pub args: ArgsTemplate,
    /// Variables added to the node's environment, in addition to the batch timeout.
    pub env: Vec<EnvTemplate>,
    /// Present if `--source` builds the node.
    pub source: Option<SourceFlags>,
    /// Whether the batch timeouts are those of a batcher in front of the node.
    pub has_batcher: bool,
    /// The parameter combinations to measure, and the number of repetitions.
    pub grid: Grid,
    /// The base seed from which each run's seed is derived ([`RunSpec::seed_from`]).
    pub seed: u64,
    /// The upper limits that the runs' metrics are compared with.
    pub limits: Vec<Limits>,
    /// The horizontal axis of plots and fits, if the user asked for one.
    pub axis: Option<Parameter>,
}

/// The Cartesian product of the parameters' values. Each combination is a *point*.
#[derive(Clone, Debug, PartialEq)]
pub struct Grid {
    /// The number of runs per point; at least 1.
    pub repetitions: u32,
    /// The number of points to measure, spread evenly over the grid; `None` for all.
    pub sample: Option<u32>,
    /// Each parameter with its values. The order is settings, strategy, user parameters, batch timeout; the
    /// last varies fastest from run to run. Parameters that the node does not have are omitted.
    pub axes: Vec<(Parameter, Vec<Choice>)>,
}

impl Grid {
    /// Creates a grid with a single point, `settings`, and one repetition.
    pub(crate) fn of(settings: &Settings) -> Grid {
        let axis = |setting: &'static SettingDef| {
            let parameter = Parameter::Setting(setting);
            let value = parameter.choice((setting.get)(settings));
            (parameter, vec![value])
        };
        Grid {
            repetitions: 1,
            sample: None,
            axes: SettingDef::ALL.iter().map(axis).collect(),
        }
    }

    /// Returns the values of `parameter`; empty if the grid lacks it.
    pub fn values(&self, parameter: &Parameter) -> &[Choice] {
        self.axes
            .iter()
            .find(|(own, _)| own == parameter)
            .map_or(&[], |(_, values)| values)
    }

    /// Returns the axes of user-defined parameters.
    pub fn users(&self) -> impl Iterator<Item = &(Parameter, Vec<Choice>)> {
        self.axes
            .iter()
            .filter(|(parameter, _)| matches!(parameter, Parameter::User(_)))
    }

    /// Returns whether two grids have the same axes, ignoring strategy and batch timeout.
    pub fn has_same_settings(&self, other: &Grid) -> bool {
        let varies = |parameter: &Parameter| {
            matches!(parameter, Parameter::Strategy | Parameter::BatchTimeout)
        };
        let settings = |grid: &Grid| {
            grid.axes
                .iter()
                .filter(|(one, _)| !varies(one))
                .cloned()
                .collect::<Vec<_>>()
        };
        settings(self) == settings(other)
    }

    /// Returns the axes in display order: the node's parameters first, then the settings.
    pub fn own_first(&self) -> impl Iterator<Item = &(Parameter, Vec<Choice>)> {
        let (settings, own): (Vec<_>, Vec<_>) = self
            .axes
            .iter()
            .partition(|(parameter, _)| matches!(parameter, Parameter::Setting(_)));
        own.into_iter().chain(settings)
    }

    /// Parses `list` and sets it as the values of the parameter `name`.
    ///
    /// # Errors
    /// If the name or a value is invalid.
    pub fn give(&mut self, name: &str, list: &str) -> anyhow::Result<()> {
        let parameter = Parameter::named(name)?;
        let values = parameter.read(list)?;
        self.set(parameter, values);
        Ok(())
    }

    /// Sets the values of `parameter`, or removes the axis if `values` is empty. Batch timeouts are sorted.
    pub fn set(&mut self, parameter: Parameter, mut values: Vec<Choice>) {
        let rank = |(parameter, _): &(Parameter, _)| match parameter {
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
        self.axes.sort_by_key(rank);
    }

    pub fn set_timeouts(&mut self, timeouts: impl IntoIterator<Item = Duration>) {
        let values = timeouts
            .into_iter()
            .map(|timeout| ParameterValue::Duration(timeout).into());
        self.set(Parameter::BatchTimeout, values.collect());
    }

    /// Extends each axis with the values that only `other` has.
    pub fn include(&mut self, other: &Grid) {
        for (parameter, mut values) in self.axes.clone() {
            let new = other
                .values(&parameter)
                .iter()
                .filter(|one| !values.contains(one));
            let new: Vec<Choice> = new.cloned().collect();
            values.extend(new);
            self.set(parameter, values);
        }
    }

    /// Replaces the values of each axis with those that occur in `runs`, in order of first appearance.
    pub fn among(mut self, runs: &[&RunSpec]) -> Grid {
        for (parameter, typed) in self.axes.clone() {
            let choice = |value: ParameterValue| {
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

    /// Returns the first run of each configuration of `grid`, for the node of this sweep.
    pub fn configurations_in(&self, grid: &Grid) -> anyhow::Result<Vec<RunSpec>> {
        let mut once = self.clone();
        once.grid = Grid {
            repetitions: 1,
            ..grid.clone()
        };
        once.runs()
    }

    /// Fails if the sweep uses a setting that its engine or node does not support.
    pub fn ensure_settings_exist(&self) -> anyhow::Result<()> {
        self.ensure_runnable(&self.outline()?)
    }

    /// Fails if one of `runs` uses a setting that the engine or the node does not support.
    pub(super) fn ensure_runnable(&self, runs: &[RunSpec]) -> anyhow::Result<()> {
        let any =
            |predicate: fn(&Settings) -> bool| runs.iter().any(|run| predicate(&run.settings));
        if self.node == Node::Bundled
            && any(|settings| settings.workload != WorkloadKind::default())
        {
            bail!(
                "the bundled node is for {}; name a node for this workload with --bin",
                WorkloadKind::default()
            );
        }
        let default = Settings::default();
        let unsupported = SettingDef::ALL
            .iter()
            .filter(|setting| !setting.engines.contains(&self.engine));
        for setting in unsupported {
            if runs
                .iter()
                .any(|run| (setting.get)(&run.settings) != (setting.get)(&default))
            {
                let engines: Vec<&str> =
                    setting.engines.iter().map(|engine| engine.name()).collect();
                bail!(
                    "the engine {} has no --{}, which is always {}; use --engine {}",
                    self.engine,
                    setting.flag(),
                    setting.text_of(&default),
                    engines.join(" or ")
                );
            }
        }
        Ok(())
    }

    /// Fails if the sweep varies a setting that affects none of its runs, because it would then compare
    /// identical runs.
    pub fn refuse_idle_settings(&self) -> anyhow::Result<()> {
        let runs = self.outline()?;
        for (parameter, values) in self.grid.axes.iter().filter(|(_, values)| values.len() > 1) {
            let Parameter::Setting(setting) = parameter else {
                continue;
            };
            ensure!(
                runs.iter().any(|run| setting.scope.includes(&run.settings)),
                "--{} {} makes no difference to these runs; give one value, or {}",
                setting.flag(),
                values
                    .iter()
                    .map(|one| one.text.as_str())
                    .collect::<Vec<_>>()
                    .join(","),
                setting.scope.remedy()
            );
        }
        Ok(())
    }

    /// Creates a sweep of the bundled node over `strategies` and `batch_timeouts`, with three repetitions and
    /// the default settings.
    pub fn bundled(
        engine: EngineKind,
        strategies: &[StrategyKind],
        batch_timeouts: &[Duration],
    ) -> SweepSpec {
        let mut grid = Grid {
            repetitions: 3,
            ..Grid::of(&Settings::default())
        };
        grid.set(
            Parameter::Strategy,
            strategies
                .iter()
                .map(|one| ParameterValue::word(one.name()).into())
                .collect(),
        );
        grid.set_timeouts(batch_timeouts.iter().copied());
        SweepSpec {
            engine,
            node: Node::Bundled,
            label: None,
            args: ArgsTemplate::default(),
            env: Vec::new(),
            source: None,
            has_batcher: false,
            grid,
            seed: 1,
            limits: Vec::new(),
            axis: None,
        }
    }

    /// Returns the runs in execution order: the whole grid (or its sample) once per repetition.
    ///
    /// In this order an interrupted sweep covers as many points as possible, and a machine that slows down
    /// over time is not mistaken for the effect of a parameter.
    ///
    /// # Errors
    /// If a placeholder has no parameter, or a user parameter has no placeholder.
    pub fn runs(&self) -> anyhow::Result<Vec<RunSpec>> {
        self.first_runs(usize::MAX)
    }

    /// Returns the first `max` runs without generating the rest.
    ///
    /// # Errors
    /// As [`SweepSpec::runs`].
    pub fn first_runs(&self, max: usize) -> anyhow::Result<Vec<RunSpec>> {
        self.ensure_parameters_used()?;
        let lengths = self.lengths();
        let run = |index: usize| self.run_at(&coordinates(&lengths, index));
        let once = self
            .points()
            .into_iter()
            .take(max)
            .map(run)
            .collect::<Result<Vec<RunSpec>, _>>()?;
        let repeated = |repetition| {
            once.iter().map(move |run| RunSpec {
                repetition,
                ..run.clone()
            })
        };
        let mut runs: Vec<RunSpec> = (1..=self.grid.repetitions)
            .flat_map(repeated)
            .take(max)
            .collect();
        if self.engine.takes_seed() {
            runs.iter_mut()
                .for_each(|run| run.seed = Some(run.seed_from(self.seed)));
        }
        Ok(runs)
    }

    /// Counts the runs without generating them. Saturates at `usize::MAX`.
    pub fn run_count(&self) -> usize {
        let all = self.size();
        let points = self
            .grid
            .sample
            .map_or(all, |sample| all.min(sample as usize));
        points.saturating_mul(self.grid.repetitions as usize)
    }

    /// Counts the points of the full grid, ignoring `sample`.
    fn size(&self) -> usize {
        self.lengths().into_iter().fold(1, usize::saturating_mul)
    }

    /// Returns a small set of runs, without seeds, that covers every parameter value. Each run changes at
    /// most one parameter and leaves all others at their first value.
    ///
    /// However large the grid is, these runs show which parameters vary and whether the templates can be
    /// filled.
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

    /// Returns the unseeded run in which every parameter has its first value.
    ///
    /// # Errors
    /// As [`SweepSpec::runs`].
    pub fn first_run(&self) -> anyhow::Result<RunSpec> {
        self.ensure_parameters_used()?;
        self.run_at(&vec![0; self.lengths().len()])
    }

    fn ensure_parameters_used(&self) -> anyhow::Result<()> {
        let unused = self
            .grid
            .users()
            .map(|(parameter, _)| parameter.name())
            .find(|name| !self.mentions(name));
        let Some(name) = unused else { return Ok(()) };
        bail!(
            "nothing uses the parameter {name}: write {{{name}}} in --node-args or --node-env where the node should find it{}",
            did_you_mean(name)
        )
    }

    /// Builds the run for the first repetition of a grid point. `point` has the index of a value on each
    /// axis.
    fn run_at(&self, point: &[usize]) -> anyhow::Result<RunSpec> {
        let mut run = RunSpec::of(self.engine, self.node.clone());
        let mut bindings = Vec::new();
        for ((parameter, values), &index) in self.axes().zip(point) {
            let choice = &values[index];
            parameter.set(&mut run, choice)?;
            if let Parameter::User(_) | Parameter::BatchTimeout = parameter {
                bindings.push((parameter.name(), choice.value.clone(), choice.text.clone()));
            }
        }
        run.label = self.label_of(run.strategy);
        run.args = bundled_args(run.strategy, run.batch_timeout);
        run.args.extend(self.args.fill(&bindings)?);
        run.batcher = if self.has_batcher {
            run.batch_timeout
        } else {
            None
        };
        run.env = self
            .env
            .iter()
            .map(|one| one.fill(&bindings))
            .collect::<Result<_, _>>()?;
        if let Some(source) = &self.source {
            run.source = Some(source.fill(&bindings)?);
        }
        Ok(run)
    }

    /// Returns the grid's axes, omitting the strategy unless the node is the bundled one.
    fn axes(&self) -> impl Iterator<Item = &(Parameter, Vec<Choice>)> {
        let is_bundled = self.node == Node::Bundled;
        self.grid
            .axes
            .iter()
            .filter(move |(parameter, _)| is_bundled || *parameter != Parameter::Strategy)
    }

    /// Returns the row-major indices of the grid points to measure.
    fn points(&self) -> Vec<usize> {
        match self.grid.sample {
            Some(count) => sample(&self.lengths(), count as usize, self.seed),
            None => (0..self.size()).collect(),
        }
    }

    /// Returns this sweep with the smallest sample that includes every configuration of `parts`. Returns `None` if that
    /// sample would have more runs than a sweep may have.
    pub(crate) fn with_sample_including(mut self, parts: &[&SweepSpec]) -> Option<SweepSpec> {
        let mut required = Vec::new();
        for part in parts {
            for point in part.points() {
                required.push(self.index_of_point(part, point)?);
            }
        }

        // A larger sample includes every smaller one, so a binary search finds the smallest.
        let lengths = self.lengths();
        let largest = self.size().min(MAX_RUNS / self.grid.repetitions as usize);
        let counts: Vec<usize> = (1..=largest).collect();
        let too_small = counts.partition_point(|&count| {
            let points = sample(&lengths, count, self.seed);
            required
                .iter()
                .any(|point| points.binary_search(point).is_err())
        });

        let count = *counts.get(too_small)?;
        self.grid.sample = (count < self.size()).then_some(count as u32);
        Some(self)
    }

    /// Returns the row-major index in this grid of the point that has `index` in the grid of `other`.
    fn index_of_point(&self, other: &SweepSpec, index: usize) -> Option<usize> {
        let point = coordinates(&other.lengths(), index);
        let mut own_index = 0;
        for (parameter, values) in self.axes() {
            let axis = other.axes().position(|(own, _)| own == parameter)?;
            let choice = &other.grid.values(parameter)[point[axis]];
            own_index =
                own_index * values.len() + values.iter().position(|value| value == choice)?;
        }
        Some(own_index)
    }

    /// Returns the number of values on each axis, slowest-varying first.
    fn lengths(&self) -> Vec<usize> {
        self.axes().map(|(_, values)| values.len()).collect()
    }

    /// Describes, for the user, how much of the grid is sampled. Returns `None` if the whole grid is
    /// measured.
    pub fn sampled(&self) -> Option<String> {
        let all = self.size();
        let sample = self
            .grid
            .sample
            .map(|sample| sample as usize)
            .filter(|sample| *sample < all)?;
        let rest = all - sample;
        Some(format!(
            "{sample} of {all} configurations, spread evenly; {rest} {} left out",
            are(rest)
        ))
    }

    /// Returns the user's label for the runs of `strategy`. If the sweep has other strategies, the strategy's
    /// name is appended so that each remains a separate series.
    pub fn label_of(&self, strategy: Option<StrategyKind>) -> Option<String> {
        let label = self.label.as_ref()?;
        let mut all = self.grid.values(&Parameter::Strategy).iter();
        match strategy.filter(|own| all.any(|other| other.text != own.name())) {
            Some(strategy) => Some(format!("{label} {}", strategy.name())),
            None => Some(label.clone()),
        }
    }

    /// Returns whether the node's arguments, its environment, its source or its batcher get the value of `parameter`.
    pub fn mentions(&self, parameter: &str) -> bool {
        self.args.uses(parameter)
            || self.env.iter().any(|variable| variable.uses(parameter))
            || self.source.iter().any(|source| source.varies(parameter))
            || self.has_batcher && parameter == BATCH_TIMEOUT
    }

    /// Returns this sweep with a batcher in front of its node, which gets `timeouts`.
    pub fn behind_batcher(&self, timeouts: &ValueList) -> anyhow::Result<SweepSpec> {
        let mut batched = SweepSpec {
            axis: None,
            has_batcher: true,
            ..self.clone()
        };
        batched.grid.give(BATCH_TIMEOUT, &timeouts.0)?;
        Ok(batched)
    }

    /// Returns a sweep of the same node over exactly the parameter values in `runs`.
    ///
    /// `spec` is the sweep that produced the runs. Returns `None` if there are no runs, or if `spec` is
    /// `None` and [`RunSpec::as_sweep`] cannot reconstruct it.
    pub fn like(spec: Option<&SweepSpec>, runs: &[&RunSpec]) -> Option<SweepSpec> {
        let first = runs.first()?;
        let like = spec.cloned().or_else(|| first.as_sweep())?;
        Some(SweepSpec {
            grid: Grid {
                sample: None,
                ..like.grid.among(runs)
            },
            ..like
        })
    }
}

/// Returns the arguments that pass the strategy and batch timeout to the bundled node.
fn bundled_args(strategy: Option<StrategyKind>, batch_timeout: Option<Duration>) -> Vec<String> {
    let Some((strategy, batch_timeout)) = strategy.zip(batch_timeout) else {
        return Vec::new();
    };
    let batch_timeout = format!("{}ms", batch_timeout.as_millis());
    [
        "--batch-timeout",
        &batch_timeout,
        "--strategy",
        strategy.name(),
    ]
    .map(str::to_owned)
    .into()
}

impl RunSpec {
    /// Reconstructs a sweep of this single run, for records whose `sweep.toml` is missing.
    ///
    /// Returns `None` if the node has user-supplied arguments or environment variables. These may have this
    /// run's batch timeout filled in, and would then be wrong for any other timeout.
    pub fn as_sweep(&self) -> Option<SweepSpec> {
        let own = self
            .args
            .strip_prefix(bundled_args(self.strategy, self.batch_timeout).as_slice())?;
        let strategies = self.strategy.as_slice();
        let is_bare = own.is_empty() && self.env.is_empty() && self.source.is_none();
        (is_bare && !self.has_batcher()).then(|| {
            let mut sweep =
                SweepSpec::bundled(self.engine, strategies, self.batch_timeout.as_slice());
            sweep.node.clone_from(&self.node);
            sweep.label.clone_from(&self.label);
            sweep.grid = Grid {
                repetitions: 1,
                ..sweep.grid.among(&[self])
            };
            sweep.seed = self.seed.unwrap_or(1);
            sweep
        })
    }

    /// Like [`RunSpec::as_sweep`], but keeps a program's arguments and variables as they are. So the sweep can only be
    /// repeated, not given other values.
    pub fn as_fixed_sweep(&self) -> Option<SweepSpec> {
        let bare = RunSpec {
            args: Vec::new(),
            env: Vec::new(),
            source: None,
            batcher: None,
            parameters: Vec::new(),
            ..self.clone()
        }
        .as_sweep()?;
        let env = self
            .env
            .iter()
            .map(|(name, value)| format!("{name}={value}").parse().ok())
            .collect::<Option<_>>()?;
        Some(SweepSpec {
            args: bare.args.extended(&self.args).ok()?,
            env,
            source: self.source.clone(),
            has_batcher: self.has_batcher(),
            ..bare
        })
    }
}

#[cfg(test)]
mod tests;
