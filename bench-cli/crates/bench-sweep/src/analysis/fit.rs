//! Fits a line to one latency quantile of a series, and checks how well the line fits.

use std::ops::RangeInclusive;

use super::series::Series;
use crate::model::LatencyModel;
use crate::record::Quantile;
use crate::stats::groups::Groups;
use crate::stats::lack_of_fit::{LackOfFit, NEGLIGIBLE, longest_fit};
use crate::stats::least_squares::{FitError, Line};
use crate::stats::theil_sen::TheilSen;

/// The line fitted to one latency quantile of a series. All tables, plots and files show this same line.
#[derive(Clone, Debug, PartialEq)]
pub struct Fit {
    /// The least-squares line through the ok runs within [`Fit::range`].
    pub line: Line,
    /// The Theil–Sen line through the same runs, which is robust to outliers.
    pub robust: TheilSen,
    /// The lack-of-fit test over all timeouts; `None` if there are too few timeouts or repetitions.
    pub lack_of_fit: Option<LackOfFit>,
    /// Copies of [`Fit::range`] and `line`, or `None` unless a test found latency to be linear in that range.
    pub linear: Option<(RangeInclusive<f64>, Line)>,
    /// The line that theory predicts, for this repository's strategies.
    pub model: Option<LatencyModel>,
    range: RangeInclusive<f64>,
    /// The least-squares and robust lines through all ok runs, including those outside `range`. They are
    /// needed to tell whether the timeout has any effect, because latency may be flat within `range` alone.
    overall: (Line, TheilSen),
}

impl Fit {
    /// Fits `quantile` against the horizontal axis of `series`. If latency is not linear over all timeouts,
    /// fits only the longest linear range, provided that this range contains at least half of the timeouts.
    ///
    /// # Errors
    /// Fails if [`Line::fit`] does.
    pub fn of(series: &Series<'_>, quantile: Quantile) -> Result<Fit, FitError> {
        let mut points = series.points(quantile);
        let overall = lines(&points)?;
        let lack_of_fit = LackOfFit::test(&points, &overall.0);
        let xs = || points.iter().map(|point| point.0);
        let measured = xs().fold(f64::INFINITY, f64::min)..=xs().fold(f64::NEG_INFINITY, f64::max);
        let linear = lack_of_fit.and_then(|test| {
            if test.is_linear(&overall.0) { Some(measured.clone()) } else { linear_part(&points) }
        });
        let range = linear.clone().unwrap_or(measured);
        points.retain(|point| range.contains(&point.0));
        let (line, robust) = if points.len() == overall.0.count { overall } else { lines(&points)? };
        let linear = linear.map(|range| (range, line));
        Ok(Fit { line, robust, lack_of_fit, linear, model: series.latency_model(quantile), range, overall })
    }

    /// Returns the range on the horizontal axis that the line was fitted on.
    pub fn range(&self) -> &RangeInclusive<f64> {
        &self.range
    }

    /// Returns the number of ok runs outside [`Fit::range`].
    pub fn left_out(&self) -> usize {
        self.overall.0.count - self.line.count
    }

    /// Returns whether latency is linear within [`Fit::range`], or `None` if that could not be tested.
    pub fn is_linear(&self) -> Option<bool> {
        self.lack_of_fit.map(|_| self.linear.is_some())
    }

    /// Returns whether the robust line is outside the least-squares intervals, by more than [`NEGLIGIBLE`].
    pub fn robust_disagrees(&self) -> bool {
        self.robust.disagrees_with(&self.line) && self.robust_distance() > NEGLIGIBLE
    }

    /// Returns whether latency is independent of the timeout. That is the case if the slope is consistent
    /// with 0, and well below the 0.5 expected for the median latency of a batching node. Tolerates an
    /// outlier if there are enough runs.
    pub fn is_flat(&self) -> bool {
        const BATCHING_SLOPE: f64 = 0.5;
        /// The number of runs needed to trust the robust slope.
        const MIN_ROBUST_RUNS: usize = 6;
        let (line, robust) = &self.overall;
        let is_flat_by_least_squares = line.slope.abs() + line.slope_margin() < BATCHING_SLOPE / 2.0;
        let is_flat_by_theil_sen =
            line.count >= MIN_ROBUST_RUNS && robust.slope.abs() < BATCHING_SLOPE / 10.0;
        self.may_be_flat() && (is_flat_by_least_squares || is_flat_by_theil_sen)
    }

    /// Returns whether the slope is within twice its confidence margin of 0.
    pub fn may_be_flat(&self) -> bool {
        let (line, _) = &self.overall;
        line.slope.abs() <= 2.0 * line.slope_margin()
    }

    /// Returns the largest relative distance between the robust and least-squares lines over the fitted
    /// range.
    fn robust_distance(&self) -> f64 {
        let distance = |x: f64| {
            let robust = self.robust.intercept + self.robust.slope * x;
            ((robust - self.line.at(x)) / self.line.at(x)).abs()
        };
        // Both are straight lines, so the distance is largest at an endpoint.
        distance(*self.range.start()).max(distance(*self.range.end()))
    }
}

fn lines(points: &[(f64, f64)]) -> Result<(Line, TheilSen), FitError> {
    Ok((Line::fit(points)?, TheilSen::fit(points).ok_or(FitError::OneX)?))
}

/// Returns the longest range over which the points are linear. Returns `None` if it has fewer than half of
/// the x values, since a few adjacent points often line up by chance.
fn linear_part(points: &[(f64, f64)]) -> Option<RangeInclusive<f64>> {
    let (range, _) = longest_fit(points)?;
    let groups = Groups::of(points);
    let inside = groups.as_slice().iter().filter(|group| range.contains(&group.x)).count();
    (2 * inside >= groups.as_slice().len()).then_some(range)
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

    #[test]
    fn the_line_is_that_of_its_range() {
        let run = |timeout: u64, noise| with_max(timeout, 1, 2 * timeout.max(200) + noise);
        let records: Vec<RunRecord> = [0, 100, 200, 300, 400, 500]
            .into_iter()
            .flat_map(|timeout| [0, 2].map(|n| run(timeout, n)))
            .collect();
        let fit = Fit::of(&Series::group(&records)[0], Quantile::Max).unwrap();
        assert_eq!((fit.range(), fit.left_out(), fit.is_linear()), (&(200.0..=500.0), 4, Some(true)));
        assert_eq!((fit.line.slope, fit.line.intercept, fit.robust.slope), (2.0, 1.0, 2.0));
        assert_eq!(fit.linear, Some((200.0..=500.0, fit.line)));
    }

    #[test]
    fn a_flat_range_does_not_make_the_series_flat() {
        let run = |timeout: u64, noise| with_max(timeout, 1, 2 * timeout.max(300) + noise);
        let records: Vec<RunRecord> = [0, 100, 200, 300, 500, 600]
            .into_iter()
            .flat_map(|timeout| [0, 2].map(|n| run(timeout, n)))
            .collect();
        let fit = Fit::of(&Series::group(&records)[0], Quantile::Max).unwrap();
        assert!(fit.line.slope == 0.0 && !fit.is_flat(), "{fit:?}");
    }
}
