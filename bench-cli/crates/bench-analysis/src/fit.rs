//! Fits a line to one metric of a series, and checks how well the line fits.

use std::ops::RangeInclusive;

use bench_data::model::LatencyModel;
use bench_data::record::RunRecord;
use bench_data::record::{Metric, Shape};
use bench_data::spec::{FitRange, Parameter};
use bench_data::stats::groups::Groups;
use bench_data::stats::least_squares::{FitError, Line};
use bench_data::stats::median::Spread;
use bench_data::stats::misses::{self, Misses};
use bench_data::stats::outliers;
use bench_data::stats::theil_sen::TheilSen;

use crate::series::Series;

/// The relative distance within which two lines count as the same, whatever a test says.
pub(crate) const NEGLIGIBLE: f64 = 0.05;

/// The line fitted to one metric of a series. All tables, plots and files show this same line.
#[derive(Clone, Debug, PartialEq)]
pub struct Fit {
    /// The least-squares line through the ok runs within [`Fit::range`], with HC3 standard errors.
    pub line: Line,
    /// With [`Shape::Inverse`], the x of the lines and of the outliers is 1/x.
    pub shape: Shape,
    /// The Theil–Sen line through the same runs, which is robust to outliers.
    pub robust: TheilSen,
    /// The line that theory predicts, for this repository's strategies.
    pub model: Option<LatencyModel>,
    range: RangeInclusive<f64>,
    /// The step to which the metric is rounded.
    resolution: f64,
    is_linear: Option<bool>,
    /// Where the line deviates from the measured means. `None` if the line is close to the mean of every
    /// configuration, or if noise explains the deviations.
    pub(crate) misses: Option<Misses>,
    left_out: usize,
    /// Judged by all ok runs, since latency may be flat within `range` alone.
    flatness: Flatness,
    outliers: Vec<(f64, f64)>,
    slope_without_outliers: Option<f64>,
}

/// Whether latency is independent of the timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flatness {
    Flat,
    Possible,
    Excluded,
}

impl Flatness {
    fn from_points(points: &[(f64, f64)]) -> Result<Flatness, FitError> {
        /// Half the slope of 0.5 that the median latency of a batching node has.
        const MAX_SLOPE: f64 = 0.25;
        /// The number of runs needed to trust the medians.
        const MIN_ROBUST_RUNS: usize = 6;

        let line = Line::fit(points)?;
        let groups = Groups::of(points);
        if line.slope.abs() > 2.0 * line.slope_margin()
            || misses::is_linear(&groups, &line) == Some(false)
        {
            return Ok(Flatness::Excluded);
        }

        let spreads = groups
            .as_slice()
            .iter()
            .filter_map(|group| Spread::of(group.ys.iter().copied()));
        let are_medians_alike = Spread::of(spreads.map(|spread| spread.median))
            .is_some_and(|medians| medians.max - medians.min <= misses::tolerance(medians.median));

        let is_flat = line.slope.abs() + line.slope_margin() < MAX_SLOPE
            || line.count >= MIN_ROBUST_RUNS && are_medians_alike;
        Ok(if is_flat {
            Flatness::Flat
        } else {
            Flatness::Possible
        })
    }
}

impl Fit {
    /// Fits a line to those `(x, latency in milliseconds)` pairs that are within `range`.
    fn from_points(all_points: &[(f64, f64)], range: FitRange) -> Result<Fit, FitError> {
        let flatness = Flatness::from_points(all_points)?;
        let points = within(all_points, &range.into());
        let line = Line::fit_hc3(&points)?;
        let groups = Groups::of(&points);
        let xs = Spread::of(points.iter().map(|point| point.0)).ok_or(FitError::OneX)?;
        let is_linear = misses::is_linear(&groups, &line);

        let robust = TheilSen::fit(&points).ok_or(FitError::OneX)?;
        let outliers = outliers::find(all_points, robust);

        Ok(Fit {
            line,
            shape: Shape::Linear,
            robust,
            slope_without_outliers: robust_slope_without(&points, &outliers),
            outliers,
            model: None,
            range: xs.min..=xs.max,
            resolution: 0.0,
            is_linear,
            misses: if is_linear == Some(true) {
                None
            } else {
                Misses::find(&groups, &line)
            },
            left_out: all_points.len() - points.len(),
            flatness,
        })
    }

    /// Fits `metric` against the horizontal axis of `series`, over all its ok runs. A sweep may
    /// choose a narrower range.
    ///
    /// # Errors
    /// Fails if [`Line::fit`] does.
    pub fn of(series: &Series<'_>, metric: impl Into<Metric>) -> Result<Fit, FitError> {
        Fit::within(FitRange::ALL, series, metric)
    }

    /// Fits `metric` against the horizontal axis of `series`, over its ok runs in `range`.
    ///
    /// # Errors
    /// Fails if [`Line::fit`] does, or if `metric` refines a quantile, and a run has only that quantile.
    pub(crate) fn within(
        range: FitRange,
        series: &Series<'_>,
        metric: impl Into<Metric>,
    ) -> Result<Fit, FitError> {
        let metric = metric.into();
        let plain = metric.quantile().map_or(metric, Metric::from);
        let points = series.points_to_fit(metric);
        let inside = within(&points, &range.into());
        if inside.len() < within(&series.points_to_fit(plain), &range.into()).len() {
            return Err(FitError::Lacking(metric.label()));
        }

        let has_periods =
            series.axis == Parameter::BatchTimeout && inside.iter().all(|&(x, _)| x > 0.0);
        let fit = match metric.shape() {
            Shape::Inverse if has_periods => Fit::inverse(&inside)?,
            // Outside the range, only the plain quantile is shown.
            _ if plain != metric => Fit::from_points(&inside, FitRange::ALL)?,
            _ => Fit::from_points(&points, range)?,
        };
        let modelled = if plain == metric {
            metric.quantile()
        } else {
            None
        };
        Ok(Fit {
            resolution: metric.resolution(),
            left_out: series.values(plain).len() - fit.line.count,
            model: modelled.and_then(|quantile| series.latency_model(quantile)),
            ..fit
        })
    }

    /// Fits a line in 1/x to all `points`.
    fn inverse(points: &[(f64, f64)]) -> Result<Fit, FitError> {
        let inverted: Vec<_> = points.iter().map(|&(x, y)| (x.recip(), y)).collect();
        let fit = Fit::from_points(&inverted, FitRange::ALL)?;
        let xs = Spread::of(points.iter().map(|point| point.0)).ok_or(FitError::OneX)?;
        Ok(Fit {
            shape: Shape::Inverse,
            range: xs.min..=xs.max,
            ..fit
        })
    }

    /// Returns whether the line was fitted to `record`, which is a correct run of its series at `x`.
    pub fn has_run(&self, x: f64, record: &RunRecord) -> bool {
        self.range.contains(&x) && !record.is_spoiled()
    }

    /// Returns the range on the horizontal axis that the line was fitted on.
    pub fn range(&self) -> &RangeInclusive<f64> {
        &self.range
    }

    /// Returns the number of ok runs that are outside [`Fit::range`], or that a busy machine has spoiled.
    pub fn left_out(&self) -> usize {
        self.left_out
    }

    /// Returns `(x, latency in milliseconds)` of the runs that are far slower than the others, the slowest first.
    /// Those within [`Fit::range`] are part of the fit all the same.
    pub fn outliers(&self) -> &[(f64, f64)] {
        &self.outliers
    }

    /// Returns the Theil–Sen slope of the other runs, if the fit includes outliers. Among four or five runs, an
    /// outlier can move even [`Fit::robust`].
    pub fn slope_without_outliers(&self) -> Option<f64> {
        self.slope_without_outliers
    }

    /// Returns the parts of [`Fit::range`] in which the line fits the measured means, in ascending order.
    pub fn holds(&self) -> &[RangeInclusive<f64>] {
        self.misses
            .as_ref()
            .map_or(std::slice::from_ref(&self.range), |misses| &misses.holds)
    }

    /// Returns whether latency is linear within [`Fit::range`], or `None` if that could not be tested. Latency counts
    /// as nonlinear if the line deviates from the mean of some configuration by a statistically significant amount
    /// that also exceeds 10 % of that mean.
    pub fn is_linear(&self) -> Option<bool> {
        self.is_linear
    }

    /// Returns the value that the equation gives at `x`.
    pub fn at(&self, x: f64) -> f64 {
        self.line.at(self.regressor(x))
    }

    /// Converts `x` to the variable in which [`Fit::line`] is straight.
    fn regressor(&self, x: f64) -> f64 {
        match self.shape {
            Shape::Linear => x,
            Shape::Inverse => x.recip(),
        }
    }

    /// Returns whether the slope's margin is over half of the slope, and large enough to matter. A slope of
    /// 0.001 ± 0.002 is known well.
    pub fn is_uncertain(&self) -> bool {
        let start = self.regressor(*self.range.start());
        let end = self.regressor(*self.range.end());
        let middle = self.line.at(f64::midpoint(start, end));
        let tolerance = misses::relative_tolerance(middle).max(self.resolution);

        let margin = self.line.slope_margin();
        margin > self.line.slope.abs() / 2.0 && margin * (end - start).abs() > tolerance
    }

    /// Returns whether the robust line is outside the least-squares intervals, by more than [`NEGLIGIBLE`].
    pub(crate) fn robust_disagrees(&self) -> bool {
        self.robust.disagrees_with(&self.line) && self.robust_distance() > NEGLIGIBLE
    }

    /// Returns whether latency is independent of the timeout. That is the case if the slope is consistent
    /// with 0, and well below the 0.5 expected for the median latency of a batching node. Tolerates an
    /// outlier if there are enough runs.
    pub(crate) fn is_flat(&self) -> bool {
        self.flatness == Flatness::Flat
    }

    /// Returns whether the slope is within twice its confidence margin of 0, and no test found latency to be
    /// nonlinear.
    pub(crate) fn may_be_flat(&self) -> bool {
        self.flatness != Flatness::Excluded
    }

    /// Returns the largest relative distance between the robust and least-squares lines over the fitted
    /// range.
    fn robust_distance(&self) -> f64 {
        // Both are straight lines, so the distance is largest at an endpoint.
        let at_start = self.robust_distance_at(*self.range.start());
        let at_end = self.robust_distance_at(*self.range.end());
        at_start.max(at_end)
    }

    fn robust_distance_at(&self, x: f64) -> f64 {
        let robust = self.robust.intercept + self.robust.slope * x;
        ((robust - self.line.at(x)) / self.line.at(x)).abs()
    }
}

/// Fits the `points` that are not `outliers`. Returns `None` if that leaves out nothing.
fn robust_slope_without(points: &[(f64, f64)], outliers: &[(f64, f64)]) -> Option<f64> {
    let mut others = points.to_vec();
    others.retain(|point| !outliers.contains(point));
    if others.len() == points.len() {
        return None;
    }
    TheilSen::fit(&others).map(|line| line.slope)
}

/// Returns the points whose x is in `range`.
pub(crate) fn within(points: &[(f64, f64)], range: &RangeInclusive<f64>) -> Vec<(f64, f64)> {
    points
        .iter()
        .copied()
        .filter(|point| range.contains(&point.0))
        .collect()
}

#[cfg(test)]
mod tests {
    use bench_data::examples::with_max;
    use bench_data::record::{Quantile, RunRecord};
    use bench_data::spec::Node;
    use node::StrategyKind;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_straight_line_is_trusted() {
        let records: Vec<RunRecord> = [50, 100, 200, 400, 600, 800]
            .into_iter()
            .flat_map(|timeout| [0, 5, 11].map(|noise| with_max(timeout, 1, timeout + 200 + noise)))
            .collect();
        let fit = Fit::of(&Series::group(&records)[0], Quantile::Max).unwrap();
        assert!(fit.is_linear() == Some(true) && !fit.robust_disagrees());
        assert_eq!(
            (fit.is_linear, fit.range.clone()),
            (Some(true), 50.0..=800.0)
        );
        assert_eq!(fit.model.unwrap().slope, 1.0..=1.0);
    }

    /// Fits runs that do not depend on the timeout, and differ from their mean by the fraction `scatter`.
    fn flat_fit(metric: Metric, scatter: f64) -> Fit {
        let mut records = Vec::new();
        for timeout in [100, 200, 400] {
            for factor in [1.0 - scatter, 1.0, 1.0 + scatter] {
                let mut record = with_max(timeout, 1, (1000.0 * factor) as u64);
                record.metrics_mut().msgs_per_op = Some(0.5 * factor);
                records.push(record);
            }
        }
        Fit::of(&Series::group(&records)[0], metric).unwrap()
    }

    #[test]
    fn a_flat_line_is_uncertain_only_if_its_runs_scatter() {
        for metric in [Metric::Max, Metric::MsgsPerOp] {
            assert!(!flat_fit(metric, 0.01).is_uncertain(), "{metric:?}");
            assert!(flat_fit(metric, 0.5).is_uncertain(), "{metric:?}");
        }
    }

    #[test]
    fn the_line_is_that_of_its_range() {
        let run = |timeout: u64, noise| with_max(timeout, 1, 2 * timeout.max(200) + noise);
        let records: Vec<RunRecord> = [0, 100, 200, 300, 400, 500]
            .into_iter()
            .flat_map(|timeout| [0, 2].map(|n| run(timeout, n)))
            .collect();
        let series = &Series::group(&records)[0];
        let all = Fit::of(series, Quantile::Max).unwrap();
        assert_eq!(
            (all.range(), all.is_linear()),
            (&(0.0..=500.0), Some(false))
        );
        let fit = Fit::within("0.2s..".parse().unwrap(), series, Quantile::Max).unwrap();
        assert_eq!(
            (fit.range(), fit.left_out(), fit.is_linear()),
            (&(200.0..=500.0), 4, Some(true))
        );
        assert_eq!(
            (fit.line.slope, fit.line.intercept, fit.robust.slope),
            (2.0, 1.0, 2.0)
        );
        assert_eq!(
            (fit.is_linear, fit.range.clone()),
            (Some(true), 200.0..=500.0)
        );
    }

    proptest! {
        #![proptest_config(test_helpers::props::config(256))]

        #[test]
        fn renaming_a_node_changes_no_figure(maxima in prop::collection::vec(100..2000_u64, 4..=18)) {
            let fit = |strategy: Option<StrategyKind>| {
                let runs = [50, 100, 150, 300, 500, 800].into_iter().cycle().zip(&maxima);
                let records: Vec<RunRecord> = runs
                    .map(|(timeout, max)| with_max(timeout, 1, *max).with(|record| {
                        record.run.strategy = strategy;
                        record.run.node = strategy.map_or(Node::Program("mine".into()), |_| Node::Bundled);
                    }))
                    .collect();
                let series = &Series::group(&records)[0];
                Quantile::ALL.map(|quantile| Fit::of(series, quantile).map(|fit| Fit { model: None, ..fit }))
            };
            for strategy in StrategyKind::ALL {
                prop_assert_eq!(fit(Some(strategy)), fit(None));
            }
        }
    }

    #[test]
    fn neither_a_plateau_nor_noise_is_flat() {
        let is_flat = |runs: [[u16; 2]; 4]| {
            let runs = [50.0, 100.0, 400.0, 800.0].into_iter().zip(runs);
            let points: Vec<_> = runs
                .flat_map(|(x, ys)| ys.map(|y| (x, f64::from(y))))
                .collect();
            Fit::from_points(&points, FitRange::ALL).unwrap().is_flat()
        };
        assert!(is_flat([[300, 302], [301, 299], [300, 303], [298, 302]]));
        assert!(!is_flat([[200, 202], [301, 299], [300, 303], [298, 302]]));
        assert!(!is_flat([[300, 302], [301, 299], [300, 303], [298, 2000]]));
    }

    #[test]
    fn a_flat_range_does_not_make_the_series_flat() {
        let run = |timeout: u64, noise| with_max(timeout, 1, 2 * timeout.max(300) + noise);
        let records: Vec<RunRecord> = [0, 100, 200, 300, 500, 600]
            .into_iter()
            .flat_map(|timeout| [0, 2].map(|n| run(timeout, n)))
            .collect();
        let fit = Fit::within(
            "0..=300".parse().unwrap(),
            &Series::group(&records)[0],
            Quantile::Max,
        )
        .unwrap();
        assert!(fit.line.slope == 0.0 && !fit.is_flat(), "{fit:?}");
    }

    #[test]
    fn a_range_has_ends_in_order_and_reads_back() {
        for text in ["300..800", "-4..=2.5", "..1s", "50ms.."] {
            let range: FitRange = text.parse().unwrap();
            assert_eq!(range.to_string().parse(), Ok(range));
        }
        assert!(
            ["800..300", "300", "300-800", "a..b", "nan..1"]
                .iter()
                .all(|text| text.parse::<FitRange>().is_err())
        );
    }
}
