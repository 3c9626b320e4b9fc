//! Finds the batch timeout at which a latency reaches its limit.

use std::fmt;
use std::ops::RangeInclusive;

use bench_data::record::Quantile;
use bench_data::spec::{Limits, Parameter};
use bench_data::stats::groups::{Group, Groups};
use bench_evidence::options::durations::milliseconds;

use crate::curve::Curve;
use crate::fit::NEGLIGIBLE;
use crate::rounding::Rounded;
use crate::{Fit, Series};

/// How far beyond the longest measured timeout a line is trusted, as a factor.
const MAX_REACH: f64 = 4.0;

/// The shortest timeout to which a line is extended, in network latencies. Below it, values wait for the network rather
/// than for the timer, and their latency levels off.
const MIN_NETWORK_LATENCIES: f64 = 2.0;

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
    /// Finds the first of `limits` that `series` reaches. Returns `None` if the runs do not tell which that is, or where.
    pub(crate) fn first(
        series: &Series<'_>,
        curve: &Curve<'_>,
        limits: &Limits,
    ) -> Option<Crossing> {
        if series.axis != Parameter::BatchTimeout {
            return None;
        }
        let network_ms = milliseconds(series.records.first()?.settings().latency.mean);

        let mut known = Vec::new();
        let mut unknown = Vec::new();
        for (quantile, limit) in [
            (Quantile::P50, limits.median()),
            (Quantile::Max, limits.max()),
        ] {
            let Some(limit) = limit else { continue };
            let latency = LimitedLatency {
                quantile,
                limit_ms: milliseconds(limit),
                groups: Groups::of(&series.points(quantile)),
                fit: curve.fit(quantile).ok(),
            };
            match latency.crossing(network_ms) {
                Some(crossing) => known.push(crossing),
                None => unknown.push(latency),
            }
        }

        let first = known
            .into_iter()
            .min_by(|a, b| a.timeout_ms.total_cmp(&b.timeout_ms))?;
        let is_first = unknown
            .iter()
            .all(|latency| latency.is_within_limit_up_to(first.timeout_ms));
        is_first.then_some(first)
    }
}

/// One quantile of a series, with its limit.
struct LimitedLatency<'a> {
    quantile: Quantile,
    limit_ms: f64,
    /// The runs at each timeout.
    groups: Groups,
    fit: Option<&'a Fit>,
}

impl LimitedLatency<'_> {
    /// Takes the crossing from the line where that agrees with the runs, and otherwise interpolates between them.
    fn crossing(&self, network_ms: f64) -> Option<Crossing> {
        let groups = self.groups.as_slice();
        let within_limit = groups
            .iter()
            .take_while(|group| group.mean() < self.limit_ms)
            .count();
        let (below, above) = groups.split_at(within_limit);

        let mut interpolated = None;
        let timeout = match (below.last(), above.first()) {
            (Some(low), Some(high)) => {
                let share = (self.limit_ms - low.mean()) / (high.mean() - low.mean());
                let by_runs = low.x + share * (high.x - low.x);
                let is_straight = self.fit.is_some_and(|fit| fit.is_linear() != Some(false));
                match self.by_line(low.x..=high.x) {
                    Some(by_line) if is_straight && is_near(by_line, by_runs) => by_line,
                    _ => {
                        interpolated = Some((low.x, high.x));
                        by_runs
                    }
                }
            }
            (None, Some(first)) if self.is_on_line(first) => {
                self.by_line((MIN_NETWORK_LATENCIES * network_ms).max(1.0)..=first.x)?
            }
            (Some(last), None) if self.is_on_line(last) => {
                self.by_line(last.x..=MAX_REACH * last.x)?
            }
            _ => return None,
        };
        if self.has_run_against(timeout) {
            return None;
        }

        let step = if timeout < 1000.0 { 1.0 } else { 10.0 };
        Some(Crossing {
            quantile: self.quantile,
            limit_ms: self.limit_ms,
            timeout_ms: (timeout / step).round() * step,
            is_inside: !below.is_empty() && !above.is_empty(),
            interpolated,
        })
    }

    /// Solves the printed equation for the limit. Returns `None` unless the line rises, and reaches it in `range`.
    fn by_line(&self, range: RangeInclusive<f64>) -> Option<f64> {
        let fit = self
            .fit
            .filter(|fit| fit.line.slope > fit.line.slope_margin())?;
        let timeout = (self.limit_ms - Rounded::intercept(fit).value) / Rounded::slope(fit).value;
        range.contains(&timeout).then_some(timeout)
    }

    fn is_on_line(&self, group: &Group) -> bool {
        self.fit
            .is_some_and(|fit| is_near(fit.line.at(group.x), group.mean()))
    }

    /// Returns whether a run has missed the limit well below `timeout`, or has met it well above.
    fn has_run_against(&self, timeout: f64) -> bool {
        let mut distant = self
            .groups
            .as_slice()
            .iter()
            .filter(|group| !is_near(group.x, timeout));
        distant.any(|group| {
            let should_meet = group.x < timeout;
            group
                .ys
                .iter()
                .any(|&latency| (latency < self.limit_ms) != should_meet)
        })
    }

    /// Returns whether the runs rule out that this limit is reached before `timeout`.
    fn is_within_limit_up_to(&self, timeout: f64) -> bool {
        for group in self.groups.as_slice() {
            if group.ys.iter().any(|&latency| latency >= self.limit_ms) {
                return false;
            }
            if group.x >= timeout {
                return true;
            }
        }

        // A table may lack this quantile.
        let Some(last) = self.groups.as_slice().last() else {
            return true;
        };
        self.fit.is_some_and(|fit| {
            let steepest = fit.line.slope + fit.line.slope_margin();
            last.mean() + steepest * (timeout - last.x) < self.limit_ms
        })
    }
}

fn is_near(value: f64, reference: f64) -> bool {
    (value - reference).abs() <= NEGLIGIBLE * reference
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

    use bench_data::examples::with_max;
    use bench_data::record::RunRecord;
    use bench_data::spec::{FitRange, Limits};
    use bench_evidence::challenge::RunLimits;

    use crate::{View, conclude};

    fn said(latency: fn(u64) -> u64, limit_ms: u64) -> Option<String> {
        let run = |timeout: u64, n: u32| {
            with_max(timeout, n, latency(timeout) + u64::from(n) - 2)
                .with(|record| record.metrics_mut().msgs_per_op = Some(1e3 / timeout as f64))
        };
        let records: Vec<RunRecord> = [200, 400, 600, 800]
            .into_iter()
            .flat_map(|timeout| [1, 2, 3].map(|n| run(timeout, n)))
            .collect();
        let limits = Limits::from(RunLimits {
            max: Some(Duration::from_millis(limit_ms)),
            ..RunLimits::default()
        });
        let runs = crate::SweepRuns::from_rows(&records);
        let view = View {
            fit_range: Some(FitRange::ALL),
            ..View::new(std::slice::from_ref(&limits))
        };
        let conclusions = conclude(&runs, view);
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

    /// Finds the crossing of 3e for rows of a timeout, a median and a max.
    fn of_rows(rows: &[(u64, u64, u64)]) -> Option<String> {
        let mut records = Vec::new();
        for (repetition, &(timeout, median, max)) in (1..).zip(rows) {
            let mut record = with_max(timeout, repetition, max);
            record.stable_mut().p50 = Some(Duration::from_millis(median));
            records.push(record);
        }
        let runs = crate::SweepRuns::from_rows(&records);
        let conclusions = conclude(&runs, View::new(&[Limits::of_3e()]));
        let (_, crossing) = conclusions.scenarios()[0].decisions()[0].crossing()?;
        Some(crossing.to_string())
    }

    #[test]
    fn a_later_limit_never_stands_in_for_an_unknown_one() {
        let near_its_limit = [
            (100, 300, 500),
            (200, 800, 800),
            (300, 950, 1100),
            (400, 990, 1400),
        ];
        assert_eq!(of_rows(&near_its_limit), None);

        let far_below = near_its_limit.map(|(timeout, median, max)| (timeout, median / 10, max));
        assert_eq!(
            of_rows(&far_below).unwrap(),
            "max would reach 2000 ms near 600 ms"
        );
    }

    #[test]
    fn a_line_is_not_extended_to_where_the_network_sets_the_latency() {
        let with_intercept =
            |ms| [600, 700, 800, 900].map(|timeout| (timeout, timeout + ms, timeout + ms));
        assert_eq!(
            of_rows(&with_intercept(500)).unwrap(),
            "median would reach 1000 ms near 500 ms"
        );
        assert_eq!(of_rows(&with_intercept(900)), None);
    }

    #[test]
    fn a_line_is_not_extended_from_an_end_that_it_misses() {
        let levels_off = |timeout: u64| timeout.min(650);
        assert_eq!(said(levels_off, 1000), None);
    }

    #[test]
    fn no_crossing_contradicts_a_run() {
        let passes_again = [
            (100, 500, 1500),
            (200, 1200, 1500),
            (300, 900, 1500),
            (400, 1400, 1500),
        ];
        let misses_early = [
            (100, 300, 1500),
            (100, 1100, 1500),
            (300, 900, 1500),
            (400, 1400, 1500),
        ];
        assert_eq!(of_rows(&passes_again), None);
        assert_eq!(of_rows(&misses_early), None);
    }
}
