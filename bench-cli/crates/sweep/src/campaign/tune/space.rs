//! The configurations to choose from: a value for each parameter that has several.

use std::collections::BTreeSet;
use std::time::Duration;

use bench_test::options::list::Choice;
use bench_test::options::value::{Number, Value};
use bench_test::spacing::evenly_spaced;

use crate::spec::sample::{coordinates, sample};
use crate::spec::{Parameter, RunSpec, SweepSpec};

/// A configuration: a value for each axis of a [`Space`], in the axes' order.
pub(super) type Configuration = Vec<Choice>;

/// The most values of a numeric parameter that the search begins with.
const COARSE: usize = 5;
/// The most configurations to begin with that are all combinations of words and ends.
const LARGEST: usize = 4096;

/// A parameter that has several values.
#[derive(Clone, Debug)]
struct Dimension {
    parameter: Parameter,
    /// As the user gave them; numbers and durations by size.
    values: Vec<Choice>,
    /// Whether all values are numbers, or all are durations.
    is_numeric: bool,
}

/// The configurations to choose from.
#[derive(Clone, Debug)]
pub(super) struct Space {
    /// The sweep over all values that were given.
    sweep: SweepSpec,
    axes: Vec<Dimension>,
}

impl Dimension {
    fn new(parameter: Parameter, mut values: Vec<Choice>) -> Dimension {
        let kind = std::mem::discriminant(&values[0].value);
        let is_numeric =
            values.iter().all(|one| one.value.size().is_some() && std::mem::discriminant(&one.value) == kind);
        if is_numeric {
            values.sort_by(|a, b| a.value.cmp(&b.value));
        }
        Dimension { parameter, values, is_numeric }
    }

    /// The values to begin with: words all, numbers coarsely, with both ends.
    fn coarse(&self, most: usize) -> Vec<&Choice> {
        if !self.is_numeric {
            return self.values.iter().collect();
        }
        evenly_spaced(self.values.len(), most).into_iter().map(|place| &self.values[place]).collect()
    }

    /// A value between two: the middle one of those that were given, else half way, if the parameter is the
    /// node's own. Whole numbers stay whole. `None` if there is none.
    fn between(&self, low: &Choice, high: &Choice) -> Option<Choice> {
        let inside = |one: &&Choice| one.value > low.value && one.value < high.value;
        let given: Vec<&Choice> = self.values.iter().filter(inside).collect();
        if let Some(middle) = given.get(given.len() / 2) {
            return Some((*middle).clone());
        }
        if let Parameter::Setting(_) = self.parameter {
            return None;
        }
        let middle = f64::midpoint(low.value.size()?, high.value.size()?);
        let choice = match low.value {
            Value::Duration(_) => {
                let ms = middle.floor() as u64;
                Choice { value: Value::Duration(Duration::from_millis(ms)), text: format!("{ms}ms") }
            }
            _ => {
                let is_whole =
                    self.values.iter().filter_map(|one| one.value.size()).all(|value| value.fract() == 0.0);
                let value = Number::new(if is_whole { middle.floor() } else { rounded(middle) })?;
                Choice { value: Value::Number(value), text: value.to_string() }
            }
        };
        (choice.value > low.value && choice.value < high.value).then_some(choice)
    }
}

/// A number to three digits.
fn rounded(value: f64) -> f64 {
    format!("{value:.2e}").parse().unwrap_or(value)
}

impl Space {
    /// The space of a sweep's grid: its parameters that have several values.
    pub(super) fn of(sweep: &SweepSpec) -> Space {
        let several = sweep.grid.axes.iter().filter(|(_, values)| values.len() > 1);
        let axes =
            several.map(|(parameter, values)| Dimension::new(parameter.clone(), values.clone())).collect();
        Space { sweep: sweep.clone(), axes }
    }

    /// The numbers of the numeric axes.
    pub(super) fn numeric(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.axes.len()).filter(|&axis| self.axes[axis].is_numeric)
    }

    /// The configurations to begin with: every word, and numbers as coarsely as it takes to have `most` of
    /// them. Where both ends of each number make more, they are all taken, or a sample if they are more
    /// than [`LARGEST`].
    pub(super) fn coarse(&self, most: usize) -> Vec<Configuration> {
        let lengths = |values: usize| -> Vec<usize> {
            self.axes.iter().map(|axis| axis.coarse(values).len()).collect()
        };
        let size = |values: usize| lengths(values).into_iter().fold(1, usize::saturating_mul);
        let fitting = (2..=COARSE).rev().find(|&values| size(values) <= most);
        let values = fitting.unwrap_or(2);
        let places = match fitting {
            None if size(2) > LARGEST => sample(&lengths(2), most.max(1), self.sweep.seed),
            _ => (0..size(values)).collect(),
        };
        let axes: Vec<Vec<&Choice>> = self.axes.iter().map(|axis| axis.coarse(values)).collect();
        let lengths = lengths(values);
        let point = |place: usize| -> Configuration {
            let along = coordinates(&lengths, place);
            axes.iter().zip(along).map(|(values, place)| values[place].clone()).collect()
        };
        places.into_iter().map(point).collect()
    }

    /// The point in the middle between two that differ along one axis.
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

    /// The points that differ from `point` along one axis by one step: another word, or the next number to
    /// either side of those that were given or tried.
    pub(super) fn around<'a>(
        &self,
        point: &Configuration,
        tried: impl Iterator<Item = &'a Configuration>,
    ) -> Vec<Configuration> {
        let tried: Vec<&Configuration> = tried.collect();
        let mut around = Vec::new();
        for (place, axis) in self.axes.iter().enumerate() {
            let known = axis.values.iter().chain(tried.iter().map(|point| &point[place]));
            let others: Vec<&Choice> = known.filter(|one| **one != point[place]).collect();
            let own = &point[place].value;
            let steps: Vec<&Choice> = if axis.is_numeric {
                let below = others.iter().filter(|one| one.value < *own).max_by(|a, b| a.value.cmp(&b.value));
                let above = others.iter().filter(|one| one.value > *own).min_by(|a, b| a.value.cmp(&b.value));
                below.into_iter().chain(above).copied().collect()
            } else {
                others.into_iter().filter(|one| axis.values.contains(one)).collect()
            };
            for step in steps {
                let mut other = point.clone();
                other[place] = step.clone();
                if !around.contains(&other) {
                    around.push(other);
                }
            }
        }
        around
    }

    /// The sweep of some points' values, each point measured `repetitions` times.
    pub(super) fn sweep_of<'a>(
        &self,
        points: impl Iterator<Item = &'a Configuration>,
        repetitions: u32,
    ) -> SweepSpec {
        let points: Vec<&Configuration> = points.collect();
        let mut sweep = self.sweep.clone();
        sweep.grid.repetitions = repetitions;
        for (place, axis) in self.axes.iter().enumerate() {
            let mut seen = BTreeSet::new();
            let values = points.iter().map(|point| point[place].clone());
            let mut values: Vec<Choice> = values.filter(|one| seen.insert(one.value.clone())).collect();
            if axis.is_numeric {
                values.sort_by(|a, b| a.value.cmp(&b.value));
            }
            sweep.grid.set(axis.parameter.clone(), values);
        }
        sweep
    }

    /// A repetition of a point on the engine of the space, with a seed of its own.
    ///
    /// # Errors
    /// If the node's arguments cannot be made.
    pub(super) fn run(&self, point: &Configuration, repetition: u32) -> anyhow::Result<RunSpec> {
        let sweep = self.sweep_of(std::iter::once(point), 1);
        let run = RunSpec { repetition, ..sweep.first_run()?.identity() };
        Ok(RunSpec { seed: sweep.engine.takes_seed().then(|| run.seed_from(sweep.seed)), ..run })
    }
}
