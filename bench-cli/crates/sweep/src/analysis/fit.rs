//! Fits a line to one latency quantile of a series, and checks how well the line fits.

use std::ops::RangeInclusive;

use super::series::Series;
use crate::model::LatencyModel;
use crate::record::Quantile;
use crate::stats::lack_of_fit::{LackOfFit, NEGLIGIBLE, longest_fit};
use crate::stats::least_squares::{FitError, Line};
use crate::stats::theil_sen::TheilSen;

/// A fitted line and its diagnostics.
#[derive(Clone, Debug, PartialEq)]
pub struct Fit {
    /// The least-squares line through all ok runs.
    pub line: Line,
    /// The Theil–Sen line, which is robust to outliers.
    pub robust: TheilSen,
    /// The lack-of-fit test of `line`; `None` if there are too few timeouts or repetitions.
    pub lack_of_fit: Option<LackOfFit>,
    /// The longest range of timeouts (ms) over which latency is linear, and the line fitted to that range.
    /// `None` if there is no such range, or there are no repetitions.
    pub linear: Option<(RangeInclusive<f64>, Line)>,
    /// The line that theory predicts, for this repository's strategies.
    pub model: Option<LatencyModel>,
    /// The shortest and the longest timeout measured (ms).
    measured: (f64, f64),
}

impl Fit {
    /// Fits `quantile` against the horizontal axis of `series`.
    ///
    /// # Errors
    /// Fails if [`Line::fit`] does.
    pub fn of(series: &Series<'_>, quantile: Quantile) -> Result<Fit, FitError> {
        let points = series.points(quantile);
        let line = Line::fit(&points)?;
        let robust = TheilSen::fit(&points).ok_or(FitError::OneX)?;
        Ok(Fit {
            line,
            robust,
            lack_of_fit: LackOfFit::test(&points, &line),
            linear: longest_fit(&points),
            measured: points.iter().fold((f64::INFINITY, 0.0), |(min, max), p| (p.0.min(min), p.0.max(max))),
            model: series.latency_model(quantile),
        })
    }

    /// Returns whether the robust line is outside the least-squares intervals, by more than [`NEGLIGIBLE`].
    pub fn robust_disagrees(&self) -> bool {
        self.robust.disagrees_with(&self.line) && self.robust_distance() > NEGLIGIBLE
    }

    /// Returns whether latency is independent of the timeout: the slope may be 0, and is well below the 0.5
    /// expected for the median of a batching node. Tolerates an outlier if there are enough runs.
    pub fn is_flat(&self) -> bool {
        const BATCHING_SLOPE: f64 = 0.5;
        /// The number of runs needed to trust the robust slope.
        const MIN_ROBUST_RUNS: usize = 6;
        let is_flat_by_least_squares =
            self.line.slope.abs() + self.line.slope_margin() < BATCHING_SLOPE / 2.0;
        let is_flat_by_theil_sen =
            self.line.count >= MIN_ROBUST_RUNS && self.robust.slope.abs() < BATCHING_SLOPE / 10.0;
        self.may_be_flat() && (is_flat_by_least_squares || is_flat_by_theil_sen)
    }

    /// Returns whether the slope is within twice its confidence margin of 0.
    pub fn may_be_flat(&self) -> bool {
        self.line.slope.abs() <= 2.0 * self.line.slope_margin()
    }

    /// Returns the largest relative distance between the robust and least-squares lines over the measured
    /// range.
    fn robust_distance(&self) -> f64 {
        let distance = |x: f64| {
            let robust = self.robust.intercept + self.robust.slope * x;
            ((robust - self.line.at(x)) / self.line.at(x)).abs()
        };
        // Both are straight lines, so the distance is largest at an endpoint.
        distance(self.measured.0).max(distance(self.measured.1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::with_max;
    use crate::record::RunRecord;

    #[test]
    fn a_straight_line_is_trusted() {
        let records: Vec<RunRecord> = [50, 100, 200, 400, 600, 800]
            .into_iter()
            .flat_map(|timeout| [0, 5, 11].map(|noise| with_max(timeout, 1, timeout + 200 + noise)))
            .collect();
        let fit = Fit::of(&Series::group(&records)[0], Quantile::Max).unwrap();
        assert!(fit.lack_of_fit.unwrap().accepts() && !fit.robust_disagrees());
        assert_eq!(fit.linear.unwrap().0, 50.0..=800.0);
        assert_eq!(fit.model.unwrap().slope, 1.0..=1.0);
    }
}
