//! Finds the x at which a line is far from the mean of the samples, and tests whether noise explains that.

use std::ops::RangeInclusive;

use super::distribution::{satterthwaite, t_two_sided};
use super::groups::{Group, Groups};
use super::least_squares::Line;

/// The probability that normal noise makes some miss of a line significant. Skewed noise does so more often.
const SIGNIFICANCE: f64 = 0.05;

/// Returns how far a line may be from a latency in milliseconds: a tenth of it, or the 1 ms to which it is rounded.
pub fn tolerance(latency_ms: f64) -> f64 {
    relative_tolerance(latency_ms).max(1.0)
}

/// Returns how far a line may be from a `value` that is not rounded.
pub fn relative_tolerance(value: f64) -> f64 {
    0.1 * value.abs()
}

/// Returns the distance of `line` from the mean of `group`, in units of the [`tolerance`].
fn distance(group: &Group, line: &Line) -> f64 {
    (group.mean() - line.at(group.x)).abs() / tolerance(group.mean())
}

/// Where a line is within the [`tolerance`] of the means, and where it is furthest from them.
#[derive(Clone, Debug, PartialEq)]
pub struct Misses {
    /// The ranges of two or more adjacent x at which the line is within the tolerance.
    pub holds: Vec<RangeInclusive<f64>>,
    /// The x and the mean that the line misses by the largest share of that mean.
    pub largest: (f64, f64),
}

impl Misses {
    /// Returns `None` if `line` is within the tolerance at every x.
    pub fn find(groups: &Groups, line: &Line) -> Option<Misses> {
        let is_missed = |group: &Group| distance(group, line) > 1.0;
        let missed = groups.as_slice().iter().filter(|group| is_missed(group));
        let largest = missed.max_by(|a, b| distance(a, line).total_cmp(&distance(b, line)))?;
        let holds = groups
            .as_slice()
            .split(is_missed)
            .filter_map(|part| match part {
                [first, .., last] => Some(first.x..=last.x),
                _ => None,
            });
        Some(Misses {
            holds: holds.collect(),
            largest: (largest.x, largest.mean()),
        })
    }
}

/// Returns `false` if `line`, which was fitted to `groups`, misses some mean significantly and by more than the
/// [`tolerance`]. Returns `None` with fewer than three x, or without repetitions.
///
/// A miss is a weighted sum of the means, so it has Welch's t test, with Bonferroni's correction for the number of x.
pub fn is_linear(groups: &Groups, line: &Line) -> Option<bool> {
    let (noise, all) = (groups.relative_noise()?, groups.as_slice());
    let variance = |group: &Group| match group.deviation() {
        Some(deviation) => (deviation.powi(2), group.ys.len() as f64 - 1.0),
        None => (
            (noise * group.mean()).powi(2),
            groups.degrees_of_freedom() as f64,
        ),
    };
    let is_significant = |missed: &Group| {
        let term = |group: &Group| {
            let (count, (variance, degrees)) = (group.ys.len() as f64, variance(group));
            let weight = f64::from(group.x == missed.x) - count * line.weight(group.x, missed.x);
            (weight.powi(2) * variance / count, degrees)
        };
        let (variance, degrees) = satterthwaite(&all.iter().map(term).collect::<Vec<_>>());
        let t = (missed.mean() - line.at(missed.x)) / variance.sqrt();
        variance == 0.0 || t_two_sided(t, degrees) * (all.len() as f64) < SIGNIFICANCE
    };
    (all.len() >= 3).then(|| {
        !all.iter()
            .any(|group| distance(group, line) > 1.0 && is_significant(group))
    })
}
