//! The lack-of-fit F test for a line, and a search for the range of x over which a line fits.
//!
//! Repetitions at the same x measure the noise ("pure error"). If the group means are farther from the line
//! than noise explains, y is not a linear function of x. Draper & Smith, *Applied Regression Analysis*, 3rd
//! edition, section 2.1.

use std::ops::RangeInclusive;

use bench_test::spacing::evenly_spaced;

use super::distribution::f_tail;
use super::groups::Groups;
use super::least_squares::Line;

/// The p-value below which a line is rejected. Stricter than 0.05 because a sweep tests many lines.
pub const SIGNIFICANCE: f64 = 0.01;
/// A line is accepted if every group mean is within this fraction of the line's value, even if the lack of
/// fit is statistically significant.
pub const NEGLIGIBLE: f64 = 0.05;
/// A line is accepted if lack of fit causes at most this share of the variance. As a result, R² ≥ 0.99 always
/// counts as linear.
const SMALL_SHARE: f64 = 0.01;
/// If lack of fit causes more than this share of the variance, weaker evidence is enough to reject the line:
/// the p-value only has to be below [`WEAK_SIGNIFICANCE`].
const LARGE_SHARE: f64 = 0.05;
/// The p-value below which a line with a large lack of fit is rejected. With the usual, lower level, noisy
/// repetitions would let even a clearly curved series pass as linear.
const WEAK_SIGNIFICANCE: f64 = 0.1;

/// The result of a lack-of-fit test.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LackOfFit {
    /// The F statistic: the mean square for lack of fit, divided by the mean square for pure error.
    pub f: f64,
    /// The p-value: the probability of an F at least this large if y is linear in x.
    pub p: f64,
    /// The degrees of freedom of the numerator and the denominator of `f`.
    pub degrees_of_freedom: (usize, usize),
    /// The largest distance of a group mean from the line, relative to the line's value at that x.
    pub largest_deviation: f64,
}

impl LackOfFit {
    /// Tests `line`, which was fitted to `points`. Returns `None` if there are fewer than three distinct x,
    /// or no repetitions that differ.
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

    /// Returns the share of the variance of y that is due to lack of fit, from 0 to 1. `line` is the tested
    /// line.
    pub fn share(&self, line: &Line) -> f64 {
        let (between, within) = self.degrees_of_freedom;
        // The residuals are the sum of lack of fit and pure error; F gives their ratio.
        let lack = self.f * between as f64;
        (1.0 - line.r_squared) * lack / (lack + within as f64)
    }

    /// Returns whether the tested `line` fits, considering both the size and the significance of the lack of
    /// fit.
    pub fn is_linear(&self, line: &Line) -> bool {
        match self.share(line) {
            ..=SMALL_SHARE => true,
            ..=LARGE_SHARE => self.accepts(),
            _ => self.p >= WEAK_SIGNIFICANCE || self.largest_deviation <= NEGLIGIBLE,
        }
    }

    /// Returns whether the deviation is either not significant or negligible. [`LackOfFit::is_linear`] also
    /// considers its share of the variance.
    pub fn accepts(&self) -> bool {
        self.p >= SIGNIFICANCE || self.largest_deviation <= NEGLIGIBLE
    }
}

/// The maximum number of distinct x that [`longest_fit`] uses, since the number of ranges is quadratic.
/// Larger inputs are thinned out evenly.
const MAX_XS: usize = 40;

/// The counterpart of [`SMALL_SHARE`] for [`longest_fit`]. It is stricter because the longest range tends to
/// extend into the curved part of the data, which distorts the slope.
const SMALL_SHARE_OF_PART: f64 = 0.005;

/// Finds the range with the most distinct x (at least three) over which a line fits, and returns the range
/// and its line. Ties go to the widest range. Returns `None` if there is no such range, or there are no
/// repetitions.
pub fn longest_fit(points: &[(f64, f64)]) -> Option<(RangeInclusive<f64>, Line)> {
    let groups = Groups::of(points);
    let groups = groups.as_slice();
    let xs: Vec<f64> = evenly_spaced(groups.len(), MAX_XS).into_iter().map(|index| groups[index].x).collect();
    let is_used = |p: &&(f64, f64)| xs.binary_search_by(|x| x.total_cmp(&p.0)).is_ok();
    let points: Vec<(f64, f64)> = points.iter().filter(is_used).copied().collect();
    let fits = |first: usize, last: usize| {
        let inside = |p: &&(f64, f64)| (xs[first]..=xs[last]).contains(&p.0);
        let part: Vec<(f64, f64)> = points.iter().filter(inside).copied().collect();
        let line = Line::fit(&part).ok()?;
        let test = LackOfFit::test(&part, &line)?;
        let is_linear = test.is_linear(&line) && (test.accepts() || test.share(&line) <= SMALL_SHARE_OF_PART);
        is_linear.then(|| (xs[first]..=xs[last], line))
    };
    (3..=xs.len()).rev().find_map(|count| {
        let accepted = (0..=xs.len() - count).filter_map(|first| fits(first, first + count - 1));
        let width = |range: &RangeInclusive<f64>| range.end() - range.start();
        accepted.max_by(|a, b| width(&a.0).total_cmp(&width(&b.0)))
    })
}

#[cfg(test)]
pub(super) mod tests;
