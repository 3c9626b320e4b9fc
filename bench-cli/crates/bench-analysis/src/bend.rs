//! Recognises a median that bends, and finds the range in which it is straight.

use bench_data::record::Quantile;
use bench_data::spec::FitRange;
use bench_data::stats::groups::Groups;
use bench_data::stats::misses::Misses;
use bench_runner::spacing::evenly_spaced;

use crate::caveat::Caveat;
use crate::conclusions::Curve;
use crate::cut_off::is_cut_off;
use crate::fit::Fit;
use crate::short_grid::{above_round_trip, longest_round_trip_ms};
use crate::{Series, trend};

/// A line needs this many x to be told from a curve.
const MIN_XS: usize = 3;
/// The most beginnings of a range that are tried.
const MAX_TRIES: usize = 12;
/// The share by which a slope may differ from the slope above one round trip.
const SLOPE_TOLERANCE: f64 = 0.1;

/// What shows that a median is no straight line.
#[derive(Clone, Debug, PartialEq)]
pub enum Bend {
    /// The line is far from the runs of a configuration.
    Miss {
        /// The value on the horizontal axis, with its unit, at which the line is furthest from the runs.
        at: String,
        line_ms: f64,
        runs_ms: f64,
    },
    /// The line is close to all runs, but its short timeouts tilt it.
    Tilt { slope_above_round_trip: f64 },
}

impl Bend {
    /// Returns `None` if the median has no line, no trend, or a line that holds for all runs.
    pub fn find(curve: &Curve<'_>) -> Option<Bend> {
        let fit = curve.fit(Quantile::P50).ok()?;
        Bend::miss(curve.series(), fit).or_else(|| Bend::tilt(curve, fit))
    }

    fn miss(series: &Series<'_>, fit: &Fit) -> Option<Bend> {
        match Caveat::of(series, Quantile::P50, fit)? {
            Caveat::Off {
                at,
                line_ms,
                runs_ms,
                ..
            } if !trend::is_absent(fit) => Some(Bend::Miss {
                at,
                line_ms,
                runs_ms,
            }),
            _ => None,
        }
    }

    fn tilt(curve: &Curve<'_>, fit: &Fit) -> Option<Bend> {
        let above = median_within(
            curve,
            above_round_trip(
                &[curve],
                FitRange::between(*fit.range().start(), *fit.range().end()),
            )?,
        )?;
        // Two slopes that may both be 0 can differ by any share.
        if trend::may_have_no_slope(fit) && trend::may_have_no_slope(&above) {
            return None;
        }

        let slope_above_round_trip = above.line.slope;
        let difference = (fit.line.slope - slope_above_round_trip).abs();
        (difference > SLOPE_TOLERANCE * slope_above_round_trip.abs()).then_some(Bend::Tilt {
            slope_above_round_trip,
        })
    }
}

/// Finds the widest part of the `fitted` range that lies above one round trip, and in which the medians of all `curves`
/// are straight. If there is no such part, all timeouts above the round trip still give a better line than `fitted`.
/// Returns `None` if no part does.
pub fn range_to_quote(curves: &[&Curve<'_>], fitted: FitRange) -> Option<FitRange> {
    straight_range(curves, fitted).or_else(|| above_round_trip(curves, fitted))
}

/// Finds the widest range above one round trip in which all `curves` are straight. Returns `None` if none bends.
///
/// Only the beginning of the range moves. At short timeouts, the network sets the latency, so a line through those
/// alone may be straight, but does not tell what the timeout costs.
fn straight_range(curves: &[&Curve<'_>], fitted: FitRange) -> Option<FitRange> {
    let bent = curves.iter().find(|curve| Bend::find(curve).is_some())?;
    let groups = fitted_medians(bent.series(), fitted);
    let groups = groups.as_slice();
    let candidates = groups.get(1..=groups.len().checked_sub(MIN_XS)?)?;

    let mut starts: Vec<f64> = candidates.iter().map(|group| group.x).collect();
    if let Some(round_trip_ms) = longest_round_trip_ms(curves) {
        starts.retain(|ms| *ms > round_trip_ms);
    }
    evenly_spaced(starts.len(), MAX_TRIES)
        .into_iter()
        .map(|index| fitted.starting_at(starts[index]))
        .find(|range| curves.iter().all(|curve| suits(curve, *range)))
}

/// Returns the line that the median of `curve` would have if only `range` were fitted.
pub fn median_within(curve: &Curve<'_>, range: FitRange) -> Option<Fit> {
    Fit::within(range, curve.series(), Quantile::P50).ok()
}

/// Returns whether a line through `range` alone would be close to all its runs.
pub fn is_straight_within(curve: &Curve<'_>, range: FitRange) -> bool {
    median_within(curve, range).is_some_and(|fit| Bend::miss(curve.series(), &fit).is_none())
}

/// Returns whether `range` mends the bend of `curve`, or else leaves it a line that does not bend.
fn suits(curve: &Curve<'_>, range: FitRange) -> bool {
    let series = curve.series();
    let Some(fit) = median_within(curve, range) else {
        return curve.fit(Quantile::P50).is_err();
    };
    if Bend::find(curve).is_none() {
        return is_straight_within(curve, range);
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
