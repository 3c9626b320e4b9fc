//! Whether a line fits: the lack-of-fit test, and the range of x for which it does.
//!
//! Repetitions at the same x show how much runs scatter by themselves ("pure error"). If the groups' means
//! are farther from the line than that scatter explains, y is not a linear function of x. Draper & Smith,
//! *Applied Regression Analysis*, 3rd edition, section 2.1.

use std::ops::RangeInclusive;

use bench_test::spacing::evenly_spaced;

use super::distribution::f_tail;
use super::groups::Groups;
use super::least_squares::Line;

/// Below this probability a line does not fit. Not 0.05: a sweep tests many lines.
pub const SIGNIFICANCE: f64 = 0.01;
/// A line whose means are all within this fraction of it fits for every practical purpose, even if many
/// repetitions show a significant bend.
pub const NEGLIGIBLE: f64 = 0.05;

/// The outcome of the test.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LackOfFit {
    /// The ratio of the means' scatter about the line to the samples' scatter about their means.
    pub f: f64,
    /// The probability of such a ratio, or a larger one, if the line were right.
    pub p: f64,
    /// The degrees of freedom of both.
    pub degrees_of_freedom: (usize, usize),
    /// The largest distance of a mean from the line, as a fraction of the line's height there.
    pub largest_deviation: f64,
}

impl LackOfFit {
    /// Tests `line`, which was fitted to `points`. `None` if they cannot say: fewer than three different x,
    /// no repetition, or repetitions that are all equal.
    pub fn test(points: &[(f64, f64)], line: &Line) -> Option<LackOfFit> {
        let groups = Groups::of(points);
        let (count, pure_error) = (groups.as_slice().len(), groups.pure_error());
        // Without repetitions the pure error is 0, too.
        if count < 3 || pure_error == 0.0 {
            return None;
        }
        let (between, within) = (count - 2, groups.degrees_of_freedom());
        let distance = |x: f64, mean: f64| mean - line.at(x);
        let means = || groups.as_slice().iter().map(|group| (group.x, group.mean(), group.ys.len()));
        let lack: f64 = means().map(|(x, mean, count)| count as f64 * distance(x, mean).powi(2)).sum();
        let f = (lack / between as f64) / (pure_error / within as f64);
        let relative = means().map(|(x, mean, _)| (distance(x, mean) / line.at(x)).abs());
        Some(LackOfFit {
            f,
            p: f_tail(f, (between as f64, within as f64)),
            degrees_of_freedom: (between, within),
            largest_deviation: relative.fold(0.0, f64::max),
        })
    }

    /// Whether the line fits: the test does not reject it, or what it finds is too small to matter.
    pub fn accepts(&self) -> bool {
        self.p >= SIGNIFICANCE || self.largest_deviation <= NEGLIGIBLE
    }
}

/// With more different x than this, some at even distances stand for all: the number of ranges grows with the
/// square.
const MOST_XS: usize = 40;

/// The contiguous range with the most different x, and at least three of them, for which a line of its own
/// fits, and that line; of several with as many x, the widest. `None` if there is none or repetitions are
/// missing.
pub fn longest_fit(points: &[(f64, f64)]) -> Option<(RangeInclusive<f64>, Line)> {
    let groups = Groups::of(points);
    let groups = groups.as_slice();
    let xs: Vec<f64> =
        evenly_spaced(groups.len(), MOST_XS).into_iter().map(|place| groups[place].x).collect();
    let is_used = |p: &&(f64, f64)| xs.binary_search_by(|x| x.total_cmp(&p.0)).is_ok();
    let points: Vec<(f64, f64)> = points.iter().filter(is_used).copied().collect();
    let fits = |first: usize, last: usize| {
        let inside = |p: &&(f64, f64)| (xs[first]..=xs[last]).contains(&p.0);
        let part: Vec<(f64, f64)> = points.iter().filter(inside).copied().collect();
        let line = Line::fit(&part).ok()?;
        LackOfFit::test(&part, &line).filter(LackOfFit::accepts).map(|_| (xs[first]..=xs[last], line))
    };
    (3..=xs.len()).rev().find_map(|count| {
        let accepted = (0..=xs.len() - count).filter_map(|first| fits(first, first + count - 1));
        let width = |range: &RangeInclusive<f64>| range.end() - range.start();
        accepted.max_by(|a, b| width(&a.0).total_cmp(&width(&b.0)))
    })
}

#[cfg(test)]
pub(super) mod tests;
