//! Recognises a median that bends, and finds the range in which it is straight.

use bench_runner::spacing::evenly_spaced;

use super::caveat::Caveat;
use super::conclusions::Curve;
use super::cut_off::is_cut_off;
use super::fit::{Fit, FitRange};
use super::{Series, trend};
use crate::record::Quantile;
use crate::stats::groups::Groups;
use crate::stats::misses::Misses;

/// A line needs this many x to be told from a curve.
const MIN_XS: usize = 3;
/// The most beginnings of a range that are tried.
const MAX_TRIES: usize = 12;

/// The configuration at which the median is furthest from its line.
#[derive(Clone, Debug, PartialEq)]
pub struct Bend {
    /// Its value on the horizontal axis, with the unit.
    pub at: String,
    pub line_ms: f64,
    pub runs_ms: f64,
}

impl Bend {
    /// Returns `None` if the median has no line, no trend, or a line that is close to all runs.
    pub fn find(curve: &Curve<'_>) -> Option<Bend> {
        Bend::from_fit(curve.series(), curve.fit(Quantile::P50).ok()?)
    }

    fn from_fit(series: &Series<'_>, fit: &Fit) -> Option<Bend> {
        match Caveat::of(series, Quantile::P50, fit)? {
            Caveat::Off {
                at,
                line_ms,
                runs_ms,
                ..
            } if !trend::is_absent(fit) => Some(Bend {
                at,
                line_ms,
                runs_ms,
            }),
            _ => None,
        }
    }
}

/// Finds the widest part of the `fitted` range in which the medians of all `curves` are straight. Returns `None` if
/// none of them bends.
///
/// Only the beginning of the range moves. At short timeouts, the network sets the latency, so a line through those
/// alone may be straight, but does not tell what the timeout costs.
pub fn straight_range(curves: &[&Curve<'_>], fitted: FitRange) -> Option<FitRange> {
    let bent = curves.iter().find(|curve| Bend::find(curve).is_some())?;
    let groups = fitted_medians(bent.series(), fitted);
    let groups = groups.as_slice();
    let starts = groups.get(1..=groups.len().checked_sub(MIN_XS)?)?;

    evenly_spaced(starts.len(), MAX_TRIES)
        .into_iter()
        .map(|index| fitted.starting_at(starts[index].x))
        .find(|range| curves.iter().all(|curve| suits(curve, *range)))
}

/// Returns the line that the median of `curve` would have if only `range` were fitted.
pub fn median_within(curve: &Curve<'_>, range: FitRange) -> Option<Fit> {
    range.fit(curve.series(), Quantile::P50).ok()
}

/// Returns whether `range` mends the bend of `curve`, or else leaves it a line that does not bend.
fn suits(curve: &Curve<'_>, range: FitRange) -> bool {
    let series = curve.series();
    let Some(fit) = median_within(curve, range) else {
        return curve.fit(Quantile::P50).is_err();
    };
    if Bend::find(curve).is_none() {
        return Bend::from_fit(series, &fit).is_none();
    }

    let groups = fitted_medians(series, range);
    // Latencies that are cut off level out along a straight line too.
    let is_all_cut_off = (groups.as_slice().iter()).all(|group| is_cut_off(series, group.x));
    groups.as_slice().len() >= MIN_XS
        && !is_all_cut_off
        && Misses::find(&groups, &fit.line).is_none()
}

fn fitted_medians(series: &Series<'_>, range: FitRange) -> Groups {
    let mut points = series.points(Quantile::P50);
    points.retain(|(x, _)| range.contains(*x));
    Groups::of(&points)
}
