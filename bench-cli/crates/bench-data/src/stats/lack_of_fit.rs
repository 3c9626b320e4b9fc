//! The lack-of-fit F test for a line.
//!
//! Repetitions at the same x measure the noise ("pure error"). If the group means are farther from the line
//! than noise explains, y is not a linear function of x. Draper & Smith, *Applied Regression Analysis*, 3rd
//! edition, section 2.1.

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
        let means = || {
            groups
                .as_slice()
                .iter()
                .map(|group| (group.x, group.mean(), group.ys.len()))
        };
        let lack: f64 = means()
            .map(|(x, mean, count)| count as f64 * distance(x, mean).powi(2))
            .sum();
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

#[cfg(test)]
pub(super) mod tests;
