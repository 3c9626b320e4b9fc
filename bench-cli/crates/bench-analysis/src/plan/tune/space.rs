//! The search space: one dimension for each parameter that has several values.

use std::collections::BTreeSet;
use std::time::Duration;

use bench_data::spec::sample::{coordinates, sample};
use bench_data::spec::{Parameter, RunSpec, SweepSpec};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::list::Choice;
use bench_evidence::options::value::{Number, ParameterValue};
use bench_evidence::spacing::evenly_spaced;

use crate::plan::timeout_step;

/// A configuration: a value for each axis of a [`Space`], in the axes' order.
pub(super) type Configuration = Vec<Choice>;

/// The maximum number of values per numeric parameter in the first round.
const MAX_COARSE_VALUES: usize = 5;
/// If even the coarsest grid has more configurations than this, the first round uses a sample.
const MAX_COARSE_GRID: usize = 4096;

/// A parameter that has several values.
#[derive(Clone, Debug)]
struct Dimension {
    parameter: Parameter,
    /// The values that the user gave, sorted if they are numeric.
    values: Vec<Choice>,
    /// Whether all values are numbers, or all are durations.
    is_numeric: bool,
}

/// The configurations to choose from.
#[derive(Clone, Debug)]
pub struct Space {
    /// The sweep over all values that were given.
    sweep: SweepSpec,
    axes: Vec<Dimension>,
    /// The values that the node's source has. They may lie outside the given range.
    own: Vec<(String, ParameterValue)>,
}

impl Dimension {
    fn new(parameter: Parameter, mut values: Vec<Choice>) -> Dimension {
        let kind = std::mem::discriminant(&values[0].value);
        let is_numeric = values
            .iter()
            .all(|one| one.value.size().is_some() && std::mem::discriminant(&one.value) == kind);
        if is_numeric {
            values.sort_by(|a, b| a.value.cmp(&b.value));
        }
        Dimension {
            parameter,
            values,
            is_numeric,
        }
    }

    /// Returns the values for the first round: up to `most` evenly spaced ones if numeric, or else all.
    fn coarse(&self, most: usize) -> Vec<&Choice> {
        if !self.is_numeric {
            return self.values.iter().collect();
        }
        evenly_spaced(self.values.len(), most)
            .into_iter()
            .map(|index| &self.values[index])
            .collect()
    }

    /// Returns a value strictly between `low` and `high`, if there is one. If the user listed values in that
    /// range, returns the middle one. Otherwise interpolates a new value, but only for a parameter of the
    /// node. An integer parameter always gets an integer.
    fn between(&self, low: &Choice, high: &Choice) -> Option<Choice> {
        let inside = |one: &&Choice| one.value > low.value && one.value < high.value;
        let given: Vec<&Choice> = self.values.iter().filter(inside).collect();
        if let Some(middle) = given.get(given.len() / 2) {
            return Some((*middle).clone());
        }
        if let Parameter::Setting(_) = self.parameter {
            return None;
        }
        let choice = self.interpolated(f64::midpoint(low.value.size()?, high.value.size()?))?;
        (choice.value > low.value && choice.value < high.value).then_some(choice)
    }

    /// Returns the value strictly between `from` and `to` that is closest to `fraction` of the way. For a
    /// test setting, as opposed to a parameter of the node, only values that the user listed are considered.
    fn towards(&self, from: &Choice, to: &Choice, fraction: f64) -> Option<Choice> {
        let (start, end) = (from.value.size()?, to.value.size()?);
        let mut wanted = start + fraction * (end - start);
        if let ParameterValue::Duration(_) = from.value {
            wanted = round_timeout(wanted, start);
            if wanted == start {
                return None;
            }
        }
        let mut choices = self.values.to_vec();
        if !matches!(self.parameter, Parameter::Setting(_)) {
            choices.extend(self.interpolated(wanted));
            choices.extend(self.interpolated(wanted.ceil()));
        }

        let sized = choices
            .into_iter()
            .filter_map(|choice| Some((choice.value.size()?, choice)));
        let inside = sized.filter(|(size, _)| start.min(end) < *size && *size < start.max(end));
        inside
            .min_by(|a, b| (a.0 - wanted).abs().total_cmp(&(b.0 - wanted).abs()))
            .map(|(_, choice)| choice)
    }

    /// Converts the number `size` to a rounded value of this parameter's type, such as a duration.
    fn interpolated(&self, size: f64) -> Option<Choice> {
        Some(match self.values[0].value {
            ParameterValue::Duration(_) => {
                let ms = size.floor() as u64;
                Choice {
                    value: ParameterValue::Duration(Duration::from_millis(ms)),
                    text: format!("{ms}ms"),
                }
            }
            _ => {
                let is_whole = self
                    .values
                    .iter()
                    .filter_map(|one| one.value.size())
                    .all(|value| value.fract() == 0.0);
                let value = Number::new(if is_whole {
                    size.floor()
                } else {
                    rounded(size)
                })?;
                Choice {
                    value: ParameterValue::Number(value),
                    text: value.to_string(),
                }
            }
        })
    }
}

/// Rounds a duration in milliseconds to a value that a person would write, in the direction of `safe`.
fn round_timeout(ms: f64, safe: f64) -> f64 {
    let step = timeout_step(ms);
    if safe < ms {
        ((ms / step).floor() * step).max(safe)
    } else {
        ((ms / step).ceil() * step).min(safe)
    }
}

/// Rounds to three significant digits.
fn rounded(value: f64) -> f64 {
    format!("{value:.2e}").parse().unwrap_or(value)
}

impl Space {
    /// Creates a space from the parameters of `sweep` that have several values.
    /// `own` are the values of the node's source, if it has one.
    pub fn new(sweep: &SweepSpec, own: &[(String, ParameterValue)]) -> Space {
        let several = sweep.grid.axes.iter().filter(|(parameter, values)| {
            values.len() > 1
                || own
                    .iter()
                    .any(|(name, value)| name == parameter.name() && *value != values[0].value)
        });
        let axes = several
            .map(|(parameter, values)| Dimension::new(parameter.clone(), values.clone()))
            .collect();
        Space {
            sweep: sweep.clone(),
            axes,
            own: own.to_vec(),
        }
    }

    fn own_choice(&self, axis: &Dimension) -> Option<Choice> {
        let (_, value) = self
            .own
            .iter()
            .find(|(name, _)| name == axis.parameter.name())?;
        let listed = axis.values.iter().find(|choice| choice.value == *value);
        Some(listed.cloned().unwrap_or_else(|| value.clone().into()))
    }

    /// Returns whether `run` has the values of the node's source.
    pub(super) fn is_own(&self, run: &RunSpec) -> bool {
        run.has_values(&self.own)
    }

    /// Returns whether the search may propose `point`.
    pub(super) fn contains(&self, point: &Configuration) -> bool {
        self.axes.iter().zip(point).all(|(axis, choice)| {
            let is_between = axis.is_numeric
                && (&axis.values[0].value..&axis.values[axis.values.len() - 1].value)
                    .contains(&&choice.value);
            is_between || axis.values.contains(choice)
        })
    }

    /// Returns the index of the batch timeout among the axes.
    pub(super) fn timeout_axis(&self) -> Option<usize> {
        self.axes
            .iter()
            .position(|axis| axis.parameter == Parameter::BatchTimeout)
    }

    /// Returns the engine of the search.
    pub(super) fn engine(&self) -> EngineKind {
        self.sweep.engine
    }

    /// Returns the number of parameters that have several values.
    pub(super) fn dimensions(&self) -> usize {
        self.axes.len()
    }

    /// Returns the configuration of `run`, or `None` if one of its values lies outside the search space.
    pub(super) fn point_of(&self, run: &RunSpec) -> Option<Configuration> {
        self.axes
            .iter()
            .map(|axis| self.choice_of(axis, run))
            .collect()
    }

    /// Returns the value of `run` along `axis`, or `None` if it lies outside the search space.
    fn choice_of(&self, axis: &Dimension, run: &RunSpec) -> Option<Choice> {
        let value = axis.parameter.of(run)?;
        if let Some(given) = axis
            .values
            .iter()
            .chain(&self.own_choice(axis))
            .find(|one| one.value == value)
        {
            return Some(given.clone());
        }
        let is_inside = axis.values.first()?.value < value && value < axis.values.last()?.value;
        let interpolates = axis.is_numeric && !matches!(axis.parameter, Parameter::Setting(_));
        if is_inside && interpolates {
            axis.interpolated(value.size()?)
        } else {
            None
        }
    }

    /// Returns the first run that the search would make of the configuration of `run`, if that lies in the space.
    pub fn first_run_like(&self, run: &RunSpec) -> Option<RunSpec> {
        self.run(&self.point_of(run)?, 1).ok()
    }

    /// Counts the configurations of a first round that aims for `most`.
    pub fn first_round_size(&self, most: usize) -> usize {
        self.coarse(most).len()
    }

    /// Returns whether the search could arrive at the configuration of `run`.
    pub(super) fn has_configuration_of(&self, run: &RunSpec) -> bool {
        self.first_run_like(run)
            .is_some_and(|possible| possible.configuration() == run.configuration())
    }

    /// Interpolates between two configurations that differ only along `axis`. `fraction` says how far to move
    /// from the first towards the second.
    pub(super) fn towards(
        &self,
        axis: usize,
        from: &Configuration,
        to: &Configuration,
        fraction: f64,
    ) -> Option<Configuration> {
        let mut point = from.clone();
        point[axis] = self.axes[axis].towards(&from[axis], &to[axis], fraction)?;
        Some(point)
    }

    /// Returns the indices of the numeric axes.
    pub(super) fn numeric(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.axes.len()).filter(|&axis| self.axes[axis].is_numeric)
    }

    /// Returns the first round: every non-numeric value, combined with as many numeric values as fit in
    /// `most` configurations. The two ends of each numeric axis are always included, unless that gives more
    /// than [`MAX_COARSE_GRID`] configurations, in which case a sample is taken.
    pub(super) fn coarse(&self, most: usize) -> Vec<Configuration> {
        let fitting = (2..=MAX_COARSE_VALUES)
            .rev()
            .find(|&values| self.coarse_size(values) <= most);
        let values = fitting.unwrap_or(2);
        let indices = match fitting {
            None if self.coarse_size(2) > MAX_COARSE_GRID => {
                sample(&self.coarse_lengths(2), most.max(1), self.sweep.seed)
            }
            _ => (0..self.coarse_size(values)).collect(),
        };
        let axes: Vec<Vec<&Choice>> = self.axes.iter().map(|axis| axis.coarse(values)).collect();
        let lengths = self.coarse_lengths(values);
        let own = self.axes.iter().map(|axis| {
            self.own_choice(axis)
                .unwrap_or_else(|| axis.values[0].clone())
        });
        let mut points: Vec<Configuration> = indices
            .into_iter()
            .map(|index| {
                let along = coordinates(&lengths, index);
                axes.iter()
                    .zip(along)
                    .map(|(values, index)| values[index].clone())
                    .collect()
            })
            .collect();
        let own: Configuration = own.collect();
        if !self.own.is_empty() && !points.contains(&own) {
            // First, so that no budget cuts it off.
            points.insert(0, own);
        }
        points
    }

    /// Counts the configurations of the first round, if a numeric axis has at most `values`.
    fn coarse_size(&self, values: usize) -> usize {
        self.coarse_lengths(values)
            .into_iter()
            .fold(1, usize::saturating_mul)
    }

    /// Counts the values of each axis in the first round, if a numeric one has at most `values`.
    fn coarse_lengths(&self, values: usize) -> Vec<usize> {
        self.axes
            .iter()
            .map(|axis| axis.coarse(values).len())
            .collect()
    }

    /// Returns the midpoint of two configurations that differ only along `axis`.
    pub(super) fn between(
        &self,
        axis: usize,
        low: &Configuration,
        high: &Configuration,
    ) -> Option<Configuration> {
        let mut point = low.clone();
        point[axis] = self.axes[axis].between(&low[axis], &high[axis])?;
        Some(point)
    }

    /// Returns the neighbours of `point`, which differ from it along one axis. On a numeric axis, these are
    /// the nearest given or tried values on either side; on other axes, all other values.
    pub(super) fn around<'a>(
        &self,
        point: &Configuration,
        tried: impl Iterator<Item = &'a Configuration>,
    ) -> Vec<Configuration> {
        let tried: Vec<&Configuration> = tried.collect();
        let mut around = Vec::new();
        for (index, axis) in self.axes.iter().enumerate() {
            let known = axis
                .values
                .iter()
                .chain(tried.iter().map(|point| &point[index]));
            let others: Vec<&Choice> = known.filter(|one| **one != point[index]).collect();
            let own = &point[index].value;
            let steps: Vec<&Choice> = if axis.is_numeric {
                let below = others
                    .iter()
                    .filter(|one| one.value < *own)
                    .max_by(|a, b| a.value.cmp(&b.value));
                let above = others
                    .iter()
                    .filter(|one| one.value > *own)
                    .min_by(|a, b| a.value.cmp(&b.value));
                below.into_iter().chain(above).copied().collect()
            } else {
                others
                    .into_iter()
                    .filter(|one| axis.values.contains(one))
                    .collect()
            };
            for step in steps {
                let mut other = point.clone();
                other[index] = step.clone();
                if !around.contains(&other) {
                    around.push(other);
                }
            }
        }
        around
    }

    /// Builds a sweep over the values that occur in `points`.
    pub(super) fn sweep_of<'a>(
        &self,
        points: impl Iterator<Item = &'a Configuration>,
        repetitions: u32,
    ) -> SweepSpec {
        let points: Vec<&Configuration> = points.collect();
        let mut sweep = self.sweep.clone();
        sweep.grid.repetitions = repetitions;
        for (index, axis) in self.axes.iter().enumerate() {
            let mut seen = BTreeSet::new();
            let values = points.iter().map(|point| point[index].clone());
            let mut values: Vec<Choice> = values
                .filter(|one| seen.insert(one.value.clone()))
                .collect();
            if axis.is_numeric {
                values.sort_by(|a, b| a.value.cmp(&b.value));
            }
            sweep.grid.set(axis.parameter.clone(), values);
        }
        sweep
    }

    /// Builds the run for one repetition of `point`, with a seed derived from both.
    ///
    /// # Errors
    /// If the node's arguments cannot be built.
    pub(super) fn run(&self, point: &Configuration, repetition: u32) -> anyhow::Result<RunSpec> {
        let sweep = self.sweep_of(std::iter::once(point), 1);
        let run = RunSpec {
            repetition,
            ..sweep.first_run()?
        };
        Ok(RunSpec {
            seed: sweep.engine.takes_seed().then(|| run.seed_from(sweep.seed)),
            ..run
        })
    }
}
