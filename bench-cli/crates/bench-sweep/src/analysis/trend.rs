//! Recognises a grid on which latency shows no trend at all.

use bench_runner::options::durations::milliseconds;

use super::rounding::Rounded;
use super::{Fit, Series};
use crate::spec::Parameter;

/// A line that explains more of the variation than this is a trend, however wide its margin is.
const MAX_R_SQUARED: f64 = 0.5;
/// A line needs this many timeouts to be told from a curve.
const MIN_LONG_TIMEOUTS: usize = 3;
/// The timeouts to suggest, as multiples of a round trip or of the grid's longest timeout, whichever is longer.
const LONGER_TIMEOUTS: [f64; MIN_LONG_TIMEOUTS] = [1.5, 2.5, 4.0];

/// Returns whether the confidence interval of the slope includes 0.
pub fn may_have_no_slope(fit: &Fit) -> bool {
    fit.line.slope.abs() <= fit.line.slope_margin()
}

/// Returns whether the runs are enough to say that they show no trend.
pub fn is_absent(fit: &Fit) -> bool {
    Rounded::shows_margins(fit) && may_have_no_slope(fit) && fit.line.r_squared < MAX_R_SQUARED
}

/// A grid with too few timeouts above one round trip of the network. Below that, latency depends on how timers and
/// messages happen to line up.
#[derive(Clone, Debug, PartialEq)]
pub struct ShortGrid {
    pub round_trip_ms: f64,
    /// How many timeouts are longer than a round trip.
    pub long_timeouts: usize,
    /// The timeouts to add. All are longer than those of the grid.
    pub missing_ms: Vec<u64>,
}

impl ShortGrid {
    /// Returns `None` unless `series` varies the timeout at a known latency, and has short ones but too few long ones.
    pub fn find(series: &Series<'_>) -> Option<ShortGrid> {
        let first = series.records.first()?;
        let round_trip_ms = 2.0 * milliseconds(first.settings().latency.mean);
        if series.axis != Parameter::BatchTimeout
            || !first.run.has_settings()
            || round_trip_ms == 0.0
        {
            return None;
        }

        let timeouts: Vec<f64> = series.by_x().iter().map(|point| point.x).collect();
        let long_timeouts = timeouts
            .iter()
            .filter(|timeout| **timeout > round_trip_ms)
            .count();
        // Without a short timeout, the round trip is not the reason for a missing trend.
        if long_timeouts >= MIN_LONG_TIMEOUTS || long_timeouts == timeouts.len() {
            return None;
        }

        let base_ms = round_trip_ms.max(*timeouts.last()?);
        let factors = &LONGER_TIMEOUTS[..MIN_LONG_TIMEOUTS - long_timeouts];
        Some(ShortGrid {
            round_trip_ms,
            long_timeouts,
            missing_ms: factors
                .iter()
                .map(|factor| (factor * base_ms).ceil() as u64)
                .collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::example;

    #[test]
    fn longer_timeouts_are_longer_than_those_of_the_grid() {
        let to_add = |timeouts: &[u64]| {
            let records: Vec<_> = timeouts
                .iter()
                .map(|&timeout| example(timeout, 1))
                .collect();
            ShortGrid::find(&Series::group(&records)[0]).map(|grid| grid.missing_ms)
        };
        assert_eq!(to_add(&[50, 100, 200]), Some(vec![300, 500, 800]));
        assert_eq!(to_add(&[50, 100, 900]), Some(vec![1350, 2250]));
        assert_eq!(to_add(&[50, 900, 950]), Some(vec![1425]));
        assert_eq!(to_add(&[900, 950]), None);
    }
}
