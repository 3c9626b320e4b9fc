//! Says why the points of a series bend, and over which range a line would fit.

use std::fmt;

use bench_test::spacing::evenly_spaced;

use super::breakdown::{self, Breakdown, Waits};
use super::fit::{Fit, Furthest, is_linear};
use super::{Line, Series};
use crate::record::Quantile;

/// A line that does not fit. `Display` gives a clause that begins with "not linear".
#[derive(Clone, Debug, PartialEq)]
pub struct Bend {
    /// The change of the wait that causes the bend, or else where the line is furthest off.
    reason: String,
    /// Whether `reason` describes the waits.
    has_cause: bool,
    straight: Option<(f64, f64)>,
}

impl Bend {
    /// Returns `None` unless the points of `fit` bend.
    pub fn of(series: &Series<'_>, quantile: Quantile, fit: &Fit) -> Option<Bend> {
        if fit.is_linear() != Some(false) {
            return None;
        }
        let Furthest { x, mean } = fit.furthest;
        let label = series.axis.label(&series.at(x).next()?.run);
        let cause = cause(series, fit);
        let mut points = series.points(quantile);
        points.retain(|point| fit.range().contains(&point.0));
        let from = cause.as_ref().and_then(Waits::change).unwrap_or(*fit.range().start());
        let furthest =
            || format!("at {label} the line gives {:.0} ms, the runs {mean:.0} ms", fit.line.at(x));
        Some(Bend {
            reason: cause.as_ref().map_or_else(furthest, |waits| waits.clause("a value")),
            has_cause: cause.is_some(),
            straight: straight_part(&points, from),
        })
    }

    /// Returns the change of the wait that causes the bend, if the routes show one.
    pub fn cause(&self) -> Option<&str> {
        self.has_cause.then_some(&self.reason)
    }
}

impl fmt::Display for Bend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "not linear: {}", self.reason)?;
        self.straight.map_or(Ok(()), |(from, to)| write!(f, "; try --fit-range {from}..{to}"))
    }
}

/// Returns the waits if they change, and miss a line of their own by at least half of what the latency misses its line.
fn cause(series: &Series<'_>, fit: &Fit) -> Option<Waits> {
    let mut all = Breakdown::all(series);
    all.retain(|one| fit.range().contains(&one.x));
    let points: Vec<(f64, f64)> = all.iter().map(|one| (one.x, one.waited_ms)).collect();
    let Furthest { x, mean } = fit.furthest;
    let off = points.iter().find(|point| point.0 == x)?.1 - Line::fit(&points).ok()?.at(x);
    let waits = breakdown::waits(series, &all);
    (off / (mean - fit.line.at(x)) >= 0.5 && waits.change().is_some()).then_some(waits)
}

/// Finds the longest range of at least three x over which a line fits. It begins at `from` or later and ends at the
/// last x, or else begins at the first x.
fn straight_part(points: &[(f64, f64)], from: f64) -> Option<(f64, f64)> {
    const MAX_TRIES: usize = 12;
    let mut xs: Vec<f64> = points.iter().map(|point| point.0).collect();
    xs.dedup();
    let last = xs.len().checked_sub(1)?;
    let starts = &xs[xs.partition_point(|&x| x < from).min(last.checked_sub(1)?)..last - 1];
    let ends = &xs[2..];
    let tails = evenly_spaced(starts.len(), MAX_TRIES).into_iter().map(|index| (starts[index], xs[last]));
    let heads = evenly_spaced(ends.len(), MAX_TRIES).into_iter().rev().map(|index| (xs[0], ends[index]));
    tails.chain(heads).find(|&(from, to)| {
        let part: Vec<(f64, f64)> =
            points.iter().copied().filter(|point| (from..=to).contains(&point.0)).collect();
        Line::fit(&part).is_ok_and(|line| is_linear(&part, &line) != Some(false))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::breakdown::tests::swept;

    #[test]
    fn a_bend_is_blamed_on_the_waits_only_if_they_bend_too() {
        let said = |waits| {
            let records = swept([138, 175, 217, 188, 338, 485], waits, 0);
            let series = &Series::group(&records)[0];
            Bend::of(series, Quantile::P50, &Fit::of(series, Quantile::P50).unwrap()).unwrap().to_string()
        };
        assert_eq!(
            said([50, 100, 149, 102, 263, 425]),
            "not linear: up to 150 ms a value waits 1.0 timeouts, from 300 ms on 0.3–0.5; try --fit-range 300..800"
        );
        assert_eq!(
            said([75, 100, 125, 200, 300, 450]),
            "not linear: at 300 ms the line gives 249 ms, the runs 188 ms; try --fit-range 300..800"
        );
    }
}
