//! Finds the batch timeout at which a latency reaches its limit.

use std::fmt;

use bench_runner::options::durations::milliseconds;

use super::advice::Advice;
use super::fit::Fits;
use super::rounding::Rounded;
use super::{Fit, Metric, Series};
use crate::record::Quantile;
use crate::spec::Parameter;
use crate::stats::groups::Groups;
use crate::stats::lack_of_fit::NEGLIGIBLE;

/// The first limit that a series reaches as its batch timeout grows.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Crossing {
    pub quantile: Quantile,
    pub limit_ms: f64,
    pub timeout_ms: f64,
    /// Whether the timeout lies between measured ones.
    pub is_inside: bool,
    /// The two timeouts between which it is interpolated. `None` if it follows from the fitted line.
    pub interpolated: Option<(f64, f64)>,
}

impl Crossing {
    /// Returns the crossing that ends the recommended series' passes. If nothing passes, returns the highest crossing
    /// of all series, with the name of that series.
    pub(super) fn of<'a, 'r: 'a>(
        fitted: impl Iterator<Item = (&'a Series<'r>, &'a Fits)>,
        advice: &Advice,
    ) -> Option<(&'a str, Crossing)> {
        /// How far beyond the longest measured timeout a line is trusted, as a factor.
        const MAX_REACH: f64 = 4.0;
        let best = advice.best(Metric::MsgsPerOp);
        let limits = [
            (Quantile::P50, advice.limits.median),
            (Quantile::Max, advice.limits.max),
        ];
        let candidates = fitted.filter(|(series, _)| {
            series.axis == Parameter::BatchTimeout
                && best.is_none_or(|best| best.series == series.name)
        });
        let crossings = candidates.filter_map(|(series, fits)| {
            let each = limits.iter().filter_map(|&(quantile, limit)| {
                Crossing::new(
                    series,
                    quantile,
                    fits[quantile as usize].1.as_ref().ok(),
                    milliseconds(limit?),
                )
            });
            let first = each.min_by(|a, b| a.timeout_ms.total_cmp(&b.timeout_ms))?;
            let longest = series.x(series.records.last()?)?;
            let is_useful = first.timeout_ms > best.map_or(0.0, |best| best.x)
                && first.timeout_ms <= MAX_REACH * longest;
            is_useful.then_some((series.name.as_str(), first))
        });
        crossings.max_by(|a, b| a.1.timeout_ms.total_cmp(&b.1.timeout_ms))
    }

    /// Takes the crossing from the line, unless that bends or contradicts the runs on either side. Then interpolates
    /// between these. The timeout is 0 if no timeout is known to meet the limit.
    fn new(
        series: &Series<'_>,
        quantile: Quantile,
        fit: Option<&Fit>,
        limit_ms: f64,
    ) -> Option<Crossing> {
        let groups = Groups::of(&series.points(quantile));
        let means: Vec<(f64, f64)> = groups
            .as_slice()
            .iter()
            .map(|group| (group.x, group.mean()))
            .collect();
        let (below, above) =
            means.split_at(means.iter().take_while(|mean| mean.1 < limit_ms).count());
        let (below, above) = (below.last(), above.first());
        let between = below.map_or(0.0, |at| at.0)..=above.map_or(f64::INFINITY, |at| at.0);
        let of_line = fit
            .filter(|fit| fit.line.slope > fit.line.slope_margin())
            .map(|fit| (limit_ms - Rounded::intercept(fit).value) / Rounded::slope(fit).value)
            .filter(|x| between.contains(x));
        let is_straight = fit.is_some_and(|fit| fit.is_linear() != Some(false));
        let mut interpolated = None;
        let timeout = match (below, above) {
            (Some(low), Some(high)) => {
                let of_runs = low.0 + (high.0 - low.0) * (limit_ms - low.1) / (high.1 - low.1);
                match of_line {
                    Some(x) if is_straight && (x - of_runs).abs() <= NEGLIGIBLE * of_runs => x,
                    _ => {
                        interpolated = Some((low.0, high.0));
                        of_runs
                    }
                }
            }
            (None, Some(_)) => of_line.unwrap_or(0.0),
            (_, None) => of_line?,
        };
        let is_inside = below.is_some() && above.is_some();
        let step = if timeout < 1000.0 { 1.0 } else { 10.0 };
        Some(Crossing {
            quantile,
            limit_ms,
            timeout_ms: (timeout / step).round() * step,
            is_inside,
            interpolated,
        })
    }
}

impl fmt::Display for Crossing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let reaches = if self.is_inside {
            "reaches"
        } else {
            "would reach"
        };
        write!(
            f,
            "{} {reaches} {} ms near {} ms",
            self.quantile.label(),
            self.limit_ms,
            self.timeout_ms
        )
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use crate::analysis::{View, conclude};
    use crate::examples::with_max;
    use crate::record::RunRecord;
    use crate::spec::Limits;

    fn said(latency: fn(u64) -> u64, limit_ms: u64) -> Option<String> {
        let run = |timeout: u64, n: u32| {
            with_max(timeout, n, latency(timeout) + u64::from(n) - 2)
                .with(|record| record.metrics_mut().msgs_per_op = Some(1e3 / timeout as f64))
        };
        let records: Vec<RunRecord> = [200, 400, 600, 800]
            .into_iter()
            .flat_map(|timeout| [1, 2, 3].map(|n| run(timeout, n)))
            .collect();
        let limits = Limits {
            max: Some(Duration::from_millis(limit_ms)),
            ..Limits::default()
        };
        let runs = crate::analysis::SweepRuns::from_rows(&records);
        let conclusions = conclude(&runs, View::new(&[limits]));
        conclusions.scenarios()[0].decisions()[0]
            .crossing()
            .map(|(_, crossing)| crossing.to_string())
    }

    #[test]
    fn a_line_is_followed_to_its_limit_but_not_against_the_runs() {
        let straight = |timeout| timeout + 105;
        assert_eq!(
            said(straight, 600).unwrap(),
            "max reaches 600 ms near 495 ms"
        );
        assert_eq!(
            said(straight, 2005).unwrap(),
            "max would reach 2005 ms near 1900 ms"
        );
        assert_eq!(
            said(straight, 200).unwrap(),
            "max would reach 200 ms near 95 ms"
        );
        assert_eq!(
            [
                said(straight, 100),
                said(straight, 9000),
                said(|_| 300, 600)
            ],
            [None, None, None]
        );
        let knee = |timeout| if timeout < 800 { 500 } else { 1500 };
        assert_eq!(said(knee, 600).unwrap(), "max reaches 600 ms near 620 ms");
    }
}
