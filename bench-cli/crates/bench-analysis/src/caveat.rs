//! Says what a reader must know beside the equation of a line: where it holds, or why its slope is uncertain.

use std::fmt;
use std::ops::RangeInclusive;

use bench_data::record::Quantile;
use bench_data::stats::groups::{Group, Groups};
use bench_data::stats::misses::Misses;

use crate::fit::{Fit, within};
use crate::{Line, Series};

/// What limits a line. `Display` gives one short clause, such as
/// `not linear below 300 ms (at 50 ms: mean 446 ms, fitted 313 ms)`.
#[derive(Clone, Debug, PartialEq)]
pub enum Caveat {
    /// The line is far from the runs of a configuration.
    Off {
        /// Where the line does not hold, such as `below 300 ms`. `None` if it holds nowhere.
        range: Option<String>,
        /// The configuration that the line misses by the largest share of its latency.
        at: String,
        line_ms: f64,
        runs_ms: f64,
    },
    /// The slope is uncertain, mostly because the runs of this configuration differ.
    Noisy { at: String },
    /// The slope is uncertain, and no one configuration is the cause.
    FewRuns {
        /// The first and the last mean, if latency rises at every step or falls at every step.
        trend_ms: Option<(f64, f64)>,
    },
}

impl Caveat {
    /// Returns `None` if the line holds in its whole range, and its slope is known well.
    pub fn of(series: &Series<'_>, quantile: Quantile, fit: &Fit) -> Option<Caveat> {
        // A significant bend widens the margin, and more runs would not mend it.
        if fit.is_linear() != Some(false) && fit.is_uncertain() {
            let groups = Groups::of(&within(&series.points_to_fit(quantile), fit.range()));
            return Some(match noisiest(&groups, &fit.line) {
                Some(group) => Caveat::Noisy {
                    at: label(series, group.x),
                },
                None => Caveat::FewRuns {
                    trend_ms: trend(&groups),
                },
            });
        }
        let Misses {
            holds,
            largest: (x, runs_ms),
        } = fit.misses.as_ref()?;
        Some(Caveat::Off {
            range: describe_rest(holds, fit.range(), |x| label(series, x)),
            at: label(series, *x),
            line_ms: fit.line.at(*x),
            runs_ms: *runs_ms,
        })
    }

    /// Returns the clause with its remedy, if more runs would help.
    pub fn with_advice(&self, series: &Series<'_>) -> String {
        match self {
            Caveat::Off { .. } => self.to_string(),
            _ => format!("{self}{}", Caveat::remedy(series)),
        }
    }

    /// Returns what to append to a clause about an uncertain slope. It names no flag, since every command shows it. A typed
    /// table gets none.
    pub fn remedy(series: &Series<'_>) -> &'static str {
        let mut records = series.records.iter();
        if !records.clone().all(|record| record.run.has_engine()) {
            ""
        } else if records.all(|record| record.is_from_elsewhere()) {
            "; import more runs"
        } else {
            "; measure more runs"
        }
    }
}

/// Formats the value `x` of the horizontal axis.
fn label(series: &Series<'_>, x: f64) -> String {
    series
        .at(x)
        .next()
        .map_or_else(|| x.to_string(), |run| series.axis.label(&run.run))
}

impl fmt::Display for Caveat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Caveat::Off {
                range,
                at,
                line_ms,
                runs_ms,
            } => {
                let range = range
                    .as_ref()
                    .map(|range| format!(" {range}"))
                    .unwrap_or_default();
                // Adding zero turns -0 into 0.
                let line_ms = line_ms.round() + 0.0;
                write!(
                    f,
                    "not linear{range} (at {at}: mean {runs_ms:.0} ms, fitted {line_ms} ms)"
                )
            }
            Caveat::Noisy { at } => write!(f, "uncertain, since the runs at {at} differ"),
            Caveat::FewRuns { trend_ms: None } => f.write_str("uncertain with so few runs"),
            Caveat::FewRuns {
                trend_ms: Some((first, last)),
            } => {
                let verb = if first < last { "rises" } else { "falls" };
                write!(
                    f,
                    "{verb} from {first:.0} to {last:.0} ms, but the slope is uncertain"
                )
            }
        }
    }
}

/// Returns the configuration whose scatter causes over half of the slope's variance, if there is one.
fn noisiest<'a>(groups: &'a Groups, line: &Line) -> Option<&'a Group> {
    let mut repeated = groups.as_slice().iter().filter(|group| group.ys.len() > 1);
    repeated.find(|group| {
        let weight = (line.slope_weight(group.x) / (1.0 - line.weight(group.x, group.x))).powi(2);
        weight * group.squares() > line.slope_error.powi(2) / 2.0
    })
}

/// Returns the first and the last mean, if all runs of each configuration are above those of the one before, or all
/// below.
fn trend(groups: &Groups) -> Option<(f64, f64)> {
    let groups = groups.as_slice();
    let is_monotonic = groups.is_sorted_by(is_below) || groups.is_sorted_by(|a, b| is_below(b, a));
    is_monotonic.then_some((groups.first()?.mean(), groups.last()?.mean()))
}

/// Returns whether every run of `low` is below every run of `high`.
fn is_below(low: &Group, high: &Group) -> bool {
    low.ys.iter().copied().fold(f64::MIN, f64::max)
        < high.ys.iter().copied().fold(f64::MAX, f64::min)
}

/// Describes `range` without the `parts` in which a line holds: without both ends, or else without the widest part.
fn describe_rest(
    parts: &[RangeInclusive<f64>],
    range: &RangeInclusive<f64>,
    label: impl Fn(f64) -> String,
) -> Option<String> {
    if let [head, tail] = parts
        && (head.start(), tail.end()) == (range.start(), range.end())
    {
        return Some(format!(
            "between {} and {}",
            label(*head.end()),
            label(*tail.start())
        ));
    }
    let width = |part: &RangeInclusive<f64>| part.end() - part.start();
    let widest = parts.iter().max_by(|a, b| width(a).total_cmp(&width(b)))?;
    let (start, end) = (label(*widest.start()), label(*widest.end()));
    Some(
        match (widest.start() == range.start(), widest.end() == range.end()) {
            (true, _) => format!("above {end}"),
            (_, true) => format!("below {start}"),
            _ => format!("below {start} or above {end}"),
        },
    )
}

/// Returns the latency in milliseconds if all ok runs have the same, at two or more x.
pub fn constant(series: &Series<'_>, quantile: Quantile) -> Option<f64> {
    let points = series.points(quantile);
    let (first, last) = (points.first()?, points.last()?);
    (first.0 != last.0 && points.iter().all(|point| point.1 == first.1)).then_some(first.1)
}

#[cfg(test)]
mod tests {
    use bench_data::examples::with_max;
    use bench_data::record::RunRecord;

    use super::*;

    /// Returns the caveat for the latencies of the runs at each timeout.
    fn said<const RUNS: usize>(runs: &[(u64, [u64; RUNS])]) -> Option<String> {
        let records: Vec<RunRecord> = runs
            .iter()
            .flat_map(|&(timeout, runs)| runs.map(|ms| with_max(timeout, 1, ms)))
            .collect();
        let series = &Series::group(&records)[0];
        Caveat::of(
            series,
            Quantile::Max,
            &Fit::of(series, Quantile::Max).unwrap(),
        )
        .map(|caveat| caveat.to_string())
    }

    fn of_means(means: [u64; 6]) -> Option<String> {
        let runs = [50, 100, 150, 300, 500, 800]
            .into_iter()
            .zip(means.map(|ms| [ms - 2, ms, ms + 2]));
        said(&runs.collect::<Vec<_>>())
    }

    #[test]
    fn a_bent_line_says_where_it_holds_and_how_far_it_is_off() {
        for (means, expected) in [
            (
                [454, 549, 603, 1196, 2077, 3373],
                "not linear below 300 ms (at 50 ms: mean 454 ms, fitted 310 ms)",
            ),
            (
                [138, 175, 217, 188, 338, 485],
                "not linear between 100 ms and 500 ms (at 300 ms: mean 188 ms, fitted 249 ms)",
            ),
            (
                [100, 900, 100, 900, 100, 900],
                "not linear (at 500 ms: mean 100 ms, fitted 589 ms)",
            ),
        ] {
            assert_eq!(of_means(means).unwrap(), expected);
        }
    }

    #[test]
    fn a_line_that_is_known_well_has_no_caveat() {
        assert_eq!(of_means([150, 200, 250, 400, 600, 900]), None);
        assert_eq!(of_means([99, 100, 99, 100, 99, 100]), None);
    }

    #[test]
    fn an_uncertain_slope_has_its_cause() {
        assert_eq!(
            said(&[(100, [442, 459]), (200, [614, 606]), (500, [1619, 1098])]).unwrap(),
            "uncertain, since the runs at 500 ms differ"
        );
        assert_eq!(
            said(&[(1, [1759]), (2, [764]), (4, [485]), (16, [304])]).unwrap(),
            "falls from 1759 to 304 ms, but the slope is uncertain"
        );
        assert_eq!(
            said(&[(100, [400]), (200, [900]), (300, [500])]).unwrap(),
            "uncertain with so few runs"
        );
    }

    #[test]
    fn single_runs_show_where_the_line_is_off() {
        let runs = [
            (50, [454]),
            (100, [549]),
            (150, [603]),
            (300, [1196]),
            (500, [2077]),
            (800, [3373]),
        ];
        assert!(
            said(&runs)
                .unwrap()
                .starts_with("not linear below 300 ms (at 50 ms")
        );
    }
}
