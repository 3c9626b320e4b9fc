//! Chooses the timeouts to fit.
//!
//! Up to two round trips of the network, latency depends on how timers and messages happen to line up. A line through
//! such timeouts may look straight, but its slope does not tell what a longer timeout costs. The range follows from the
//! settings and the grid alone, so noise cannot move it.
//!
//! A series is fitted from two round trips on if it has correct runs at three such timeouts. All timeouts are fitted otherwise,
//! and also if the latency is 0 or unknown, or `--x` names another axis.

use bench_data::spec::{FitRange, Parameter};
use bench_evidence::options::durations::milliseconds;

use crate::Series;

/// The shortest timeout to fit, in round trips.
pub(crate) const FIRST: f64 = 2.0;
/// A slope can be quoted once the longest fitted timeout reaches this many round trips, since it still changes below.
pub(crate) const LAST: f64 = 4.0;
/// A line needs this many timeouts to be told from a curve.
pub(crate) const MIN_TIMEOUTS: usize = 3;

/// A round trip of the network, in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct RoundTrip(pub(crate) f64);

impl RoundTrip {
    /// Returns `None` unless `series` varies the timeout on a network with a known latency.
    pub(crate) fn of(series: &Series<'_>) -> Option<RoundTrip> {
        let first = series.records.first()?;
        let latency = first.settings().latency.mean;
        let applies = series.axis == Parameter::BatchTimeout
            && first.run.has_settings()
            && !latency.is_zero();
        applies.then(|| RoundTrip(2.0 * milliseconds(latency)))
    }

    /// Returns the shortest timeout at which latency follows its line.
    pub(crate) fn first_ms(self) -> f64 {
        FIRST * self.0
    }

    pub(crate) fn last_ms(self) -> f64 {
        LAST * self.0
    }

    /// Returns whether the long ones among these distinct `timeouts` give a slope that can be quoted.
    pub(crate) fn are_enough(self, timeouts: &[f64]) -> bool {
        self.count_long(timeouts) >= MIN_TIMEOUTS && timeouts.iter().any(|ms| *ms >= self.last_ms())
    }

    pub(crate) fn count_long(self, timeouts: &[f64]) -> usize {
        timeouts.iter().filter(|ms| **ms >= self.first_ms()).count()
    }
}

/// Returns the range on which `series` is fitted unless the user chooses one.
pub(crate) fn default_range(series: &Series<'_>) -> FitRange {
    match RoundTrip::of(series) {
        Some(round_trip) if round_trip.count_long(&correct_timeouts(series)) >= MIN_TIMEOUTS => {
            FitRange::ALL.starting_at(round_trip.first_ms())
        }
        _ => FitRange::ALL,
    }
}

/// Returns the timeouts with a run that a line can use, in ascending order.
pub(crate) fn correct_timeouts(series: &Series<'_>) -> Vec<f64> {
    let usable = (series.records.iter()).filter(|record| record.is_ok() && !record.is_spoiled());
    let mut timeouts: Vec<f64> = usable.filter_map(|record| series.x(record)).collect();
    timeouts.dedup();
    timeouts
}
