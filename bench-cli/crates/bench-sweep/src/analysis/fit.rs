//! Fits a line to one latency quantile of a series, and checks how well the line fits.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use bench_test::options::durations::{DefaultUnit, milliseconds, parse_duration};

use super::noise;
use super::series::Series;
use crate::model::LatencyModel;
use crate::record::Quantile;
use crate::stats::groups::Groups;
use crate::stats::lack_of_fit::{LackOfFit, NEGLIGIBLE};
use crate::stats::least_squares::{FitError, Line};
use crate::stats::theil_sen::TheilSen;

/// A bend matters only if some mean is further from the line than this share of the line's rise over its range.
/// Depending on the seed, `tree` is off by 4 to 6 %, and the median of `hub` by 17 to 19 %.
const MIN_BEND: f64 = 0.1;

/// Returns whether `points` follow their `line`, or `None` if that cannot be tested.
pub(super) fn is_linear(points: &[(f64, f64)], line: &Line) -> Option<bool> {
    let test = LackOfFit::test(points, line)?;
    let groups = Groups::of(points);
    let groups = groups.as_slice();
    let rise = (line.slope * (groups.last()?.x - groups.first()?.x)).abs();
    let is_close = groups.iter().all(|group| (group.mean() - line.at(group.x)).abs() <= MIN_BEND * rise);
    Some(is_close || test.accepts() && test.is_linear(line))
}

/// The values on the horizontal axis to which lines are fitted, with both ends. Durations are in milliseconds.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct FitRange {
    from: f64,
    to: f64,
}

impl FitRange {
    pub const ALL: FitRange = FitRange { from: f64::NEG_INFINITY, to: f64::INFINITY };
}

impl FromStr for FitRange {
    type Err = String;

    fn from_str(text: &str) -> Result<FitRange, String> {
        let end = |text: &str, open: f64| match text.trim() {
            "" => Some(open),
            text => text
                .parse()
                .ok()
                .or_else(|| parse_duration(text, DefaultUnit::Milliseconds).ok().map(milliseconds)),
        };
        let ends = text.split_once("..").and_then(|(from, to)| {
            Some((end(from, FitRange::ALL.from)?, end(to.trim_start_matches('='), FitRange::ALL.to)?))
        });
        match ends {
            Some((from, to)) if from < to => Ok(FitRange { from, to }),
            _ => Err("write FROM..TO with the smaller end first, such as 300..800; one end may be left out"
                .to_owned()),
        }
    }
}

impl fmt::Display for FitRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..{}", self.from, self.to)
    }
}

/// The series of a sweep with their fitted lines. Reports take it, so that they all show the same lines.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct Analysis<'a> {
    series: Vec<Series<'a>>,
    fits: Vec<Fits>,
}

/// The line of each quantile of a series, or why it has none.
#[doc(hidden)]
pub type Fits = [(Quantile, Result<Fit, FitError>); Quantile::ALL.len()];

impl<'a> Analysis<'a> {
    /// Fits each quantile of each series to the runs within `range`.
    pub fn new(series: Vec<Series<'a>>, range: FitRange) -> Analysis<'a> {
        let fits = |one| Quantile::ALL.map(|quantile| (quantile, range.fit(one, quantile)));
        Analysis { fits: series.iter().map(fits).collect(), series }
    }

    pub fn series(&self) -> &[Series<'a>] {
        &self.series
    }

    pub fn by_series(&self) -> impl Iterator<Item = (&Series<'a>, &Fits)> {
        self.series.iter().zip(&self.fits)
    }

    /// Iterates over the lines that could be fitted, by series and then by quantile.
    pub fn lines(&self) -> impl Iterator<Item = (&Series<'a>, Quantile, &Fit)> {
        self.by_series().flat_map(|(series, fits)| {
            fits.iter().filter_map(move |(quantile, fit)| Some((series, *quantile, fit.as_ref().ok()?)))
        })
    }
}

/// The x at which a line is furthest from the mean of the runs, relative to their size.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Furthest {
    pub(super) x: f64,
    pub(super) mean: f64,
}

/// The line fitted to one latency quantile of a series. All tables, plots and files show this same line.
#[derive(Clone, Debug, PartialEq)]
pub struct Fit {
    /// The least-squares line through the ok runs within [`Fit::range`].
    pub line: Line,
    /// The Theil–Sen line through the same runs, which is robust to outliers.
    pub robust: TheilSen,
    /// The lack-of-fit test within [`Fit::range`]; `None` if there are too few timeouts or repetitions.
    pub lack_of_fit: Option<LackOfFit>,
    /// Copies of [`Fit::range`] and `line`, or `None` unless a test found latency to be linear in that range.
    pub linear: Option<(RangeInclusive<f64>, Line)>,
    /// The line that theory predicts, for this repository's strategies.
    pub model: Option<LatencyModel>,
    range: RangeInclusive<f64>,
    pub(super) furthest: Furthest,
    /// The least-squares and robust lines through all ok runs, including those outside `range`. They are
    /// needed to tell whether the timeout has any effect, because latency may be flat within `range` alone.
    overall: (Line, TheilSen),
}

impl FitRange {
    /// Fits `quantile` against the horizontal axis of `series`, over its ok runs in this range.
    ///
    /// # Errors
    /// Fails if [`Line::fit`] does.
    pub fn fit(self, series: &Series<'_>, quantile: Quantile) -> Result<Fit, FitError> {
        let mut points = series.points(quantile);
        let robust = |points: &[(f64, f64)]| TheilSen::fit(points).ok_or(FitError::OneX);
        let overall = (Line::fit(&points)?, robust(&points)?);
        points.retain(|point| (self.from..=self.to).contains(&point.0));
        let line = Line::fit_with_noise_per_x(&points, noise::estimator(series, quantile))?;
        let robust = if line.count == overall.0.count { overall.1 } else { robust(&points)? };
        let groups = Groups::of(&points);
        let groups = groups.as_slice();
        let range = groups[0].x..=groups[groups.len() - 1].x;
        let distance =
            |&Furthest { x, mean }: &Furthest| (line.at(x) - mean).abs() / mean.max(line.at(x)).max(1.0);
        let means = groups.iter().map(|group| Furthest { x: group.x, mean: group.mean() });
        let furthest = means.max_by(|a, b| distance(a).total_cmp(&distance(b))).ok_or(FitError::OneX)?;
        let lack_of_fit = LackOfFit::test(&points, &line);
        let linear = (is_linear(&points, &line) == Some(true)).then(|| (range.clone(), line));
        Ok(Fit {
            line,
            robust,
            lack_of_fit,
            linear,
            model: series.latency_model(quantile),
            range,
            furthest,
            overall,
        })
    }
}

impl Fit {
    /// Fits `quantile` against the horizontal axis of `series`, over all its ok runs.
    ///
    /// # Errors
    /// Fails if [`Line::fit`] does.
    pub fn of(series: &Series<'_>, quantile: Quantile) -> Result<Fit, FitError> {
        FitRange::ALL.fit(series, quantile)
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
        let series = &Series::group(&records)[0];
        let all = Fit::of(series, Quantile::Max).unwrap();
        assert_eq!((all.range(), all.is_linear(), all.furthest.x), (&(0.0..=500.0), Some(false), 0.0));
        let fit = "0.2s..".parse::<FitRange>().unwrap().fit(series, Quantile::Max).unwrap();
        assert_eq!((fit.range(), fit.left_out(), fit.is_linear()), (&(200.0..=500.0), 4, Some(true)));
        assert_eq!((fit.line.slope, fit.line.intercept, fit.robust.slope), (2.0, 1.0, 2.0));
        assert_eq!(fit.linear, Some((200.0..=500.0, fit.line)));
    }

    #[test]
    fn a_bend_counts_only_if_it_is_large_against_the_rise() {
        let is_linear = |means: [u64; 6]| {
            let means = [50, 100, 150, 300, 500, 800].into_iter().zip(means);
            let records: Vec<RunRecord> = means
                .flat_map(|(timeout, mean)| [mean - 2, mean + 2].map(|ms| with_max(timeout, 1, ms)))
                .collect();
            Fit::of(&Series::group(&records)[0], Quantile::Max).unwrap().is_linear()
        };
        // The medians of `tree` are up to 41 % off their line, but by 4 % of its rise. Those of `hub`: 24 % and 18 %.
        assert_eq!(is_linear([454, 549, 603, 1196, 2077, 3373]), Some(true));
        assert_eq!(is_linear([138, 175, 217, 188, 338, 485]), Some(false));
    }

    #[test]
    fn a_flat_range_does_not_make_the_series_flat() {
        let run = |timeout: u64, noise| with_max(timeout, 1, 2 * timeout.max(300) + noise);
        let records: Vec<RunRecord> = [0, 100, 200, 300, 500, 600]
            .into_iter()
            .flat_map(|timeout| [0, 2].map(|n| run(timeout, n)))
            .collect();
        let fit =
            "0..=300".parse::<FitRange>().unwrap().fit(&Series::group(&records)[0], Quantile::Max).unwrap();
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
