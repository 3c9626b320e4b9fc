//! Recognises a median that bends, and finds the range in which it is straight.
//!
//! A line bends if it is more than 10 % away from the mean of some runs, beyond their noise.

use bench_data::record::Quantile;
use bench_data::spec::FitRange;
use bench_data::stats::groups::Groups;
use bench_data::stats::misses::Misses;
use bench_evidence::spacing::evenly_spaced;

use crate::caveat::Caveat;
use crate::curve::Curve;
use crate::cut_off::is_cut_off;
use crate::fit::Fit;
use crate::round_trips::RoundTrip;
use crate::{Series, trend};

/// A line needs this many x to be told from a curve.
const MIN_XS: usize = 3;
/// The most beginnings of a range that are tried.
const MAX_TRIES: usize = 12;

/// The configuration at which the line of a median is furthest from the runs, by more than their noise.
#[derive(Clone, Debug, PartialEq)]
pub struct Bend {
    /// The value on the horizontal axis, with its unit.
    pub at: String,
    pub line_ms: f64,
    pub runs_ms: f64,
}

impl Bend {
    /// Returns `None` if the median has no line, no trend, or a line that holds for all runs. Where the steady-state median
    /// is shown, its line counts.
    pub fn find(curve: &Curve<'_>) -> Option<Bend> {
        let fit = curve.shown_steady_fit().or(curve.fit(Quantile::P50).ok())?;
        Bend::of(curve.series(), fit)
    }

    fn of(series: &Series<'_>, fit: &Fit) -> Option<Bend> {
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

/// Finds the widest part of the fitted range in which the medians of all `curves` are straight. Returns `None` if none bends.
///
/// Only the beginning of the range moves. At short timeouts, the network sets the latency, so a line through those
/// alone may be straight, but does not tell what the timeout costs.
pub fn straight_range(curves: &[&Curve<'_>]) -> Option<FitRange> {
    let bent = curves.iter().find(|curve| Bend::find(curve).is_some())?;
    let groups = fitted_medians(bent.series(), bent.range());
    let groups = groups.as_slice();
    let candidates = groups.get(1..=groups.len().checked_sub(MIN_XS)?)?;

    let mut starts: Vec<f64> = candidates.iter().map(|group| group.x).collect();
    for round_trip in curves
        .iter()
        .filter_map(|curve| RoundTrip::of(curve.series()))
    {
        starts.retain(|ms| *ms >= round_trip.first_ms());
    }
    evenly_spaced(starts.len(), MAX_TRIES)
        .into_iter()
        .map(|index| bent.range().starting_at(starts[index]))
        .find(|range| curves.iter().all(|curve| suits(curve, *range)))
}

/// Returns the line that the median of `curve` would have if only `range` were fitted.
pub fn median_within(curve: &Curve<'_>, range: FitRange) -> Option<Fit> {
    Fit::within(range, curve.series(), Quantile::P50).ok()
}

/// Returns whether a line through `range` alone would be close to all its runs.
fn is_straight_within(curve: &Curve<'_>, range: FitRange) -> bool {
    median_within(curve, range).is_some_and(|fit| Bend::of(curve.series(), &fit).is_none())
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
    let mut points = series.points_to_fit(Quantile::P50);
    points.retain(|(x, _)| range.contains(*x));
    Groups::of(&points)
}

#[cfg(test)]
mod tests {
    use bench_data::examples::with_latencies;

    use super::*;
    use crate::plan::examples::models::normal;
    use crate::{SweepRuns, View, conclude};

    const SWEEPS: u64 = 400;
    const TIMEOUTS: [u64; 4] = [400, 500, 1000, 2000];

    /// Returns the share of sweeps that are said to bend, if each run is off by `noise` times a normal number.
    fn share_of_bends(noise: f64, latency_ms: impl Fn(f64) -> f64) -> f64 {
        let bends = |sweep: &u64| {
            let mut records = Vec::new();
            for timeout in TIMEOUTS.repeat(3) {
                let error = noise * normal(100 * sweep + records.len() as u64);
                let ms = latency_ms(timeout as f64) * (1.0 + error);
                records.push(with_latencies(timeout, ms as u64, 600));
            }
            let runs = SweepRuns::from_rows(&records);
            Bend::find(&conclude(&runs, View::new(&[])).curves()[0]).is_some()
        };
        (0..SWEEPS).filter(bends).count() as f64 / SWEEPS as f64
    }

    #[test]
    fn slow_noise_is_taken_for_a_bend_in_at_most_one_of_twenty_sweeps() {
        for noise in [0.01, 0.03, 0.1, 0.2] {
            for (slope, intercept) in [(0.5, 200.0), (4.5, 0.0)] {
                let share = share_of_bends(noise, |timeout| slope * timeout + intercept);
                println!("noise {noise}, slope {slope}: {share}");
                assert!(share <= 0.05, "{share}");
            }
        }
    }

    #[test]
    fn a_median_that_is_flat_up_to_a_second_bends() {
        let share = share_of_bends(0.03, |timeout| timeout.max(1000.0));
        assert!(share >= 0.95, "{share}");
    }
}
