//! Finds where a line holds, and recognises a grid on which latency shows no trend at all.

use bench_runner::options::durations::milliseconds;

use super::rounding::Rounded;
use super::{Fit, FitRange, Series, caveat};
use crate::record::Quantile;
use crate::spec::Parameter;

/// A line that explains more of the variation than this is a trend, however wide its margin is.
const MAX_R_SQUARED: f64 = 0.5;
/// A line needs this many timeouts to be told from a curve.
const MIN_LONG_TIMEOUTS: usize = 3;
/// The timeouts to suggest, in round trips. With the default latency, they are the three longest default timeouts.
const LONG_TIMEOUTS: [f64; MIN_LONG_TIMEOUTS] = [1.5, 2.5, 4.0];

/// Returns whether the confidence interval of the slope includes 0.
pub fn may_have_no_slope(fit: &Fit) -> bool {
    fit.line.slope.abs() <= fit.line.slope_margin()
}

/// Returns whether the runs are enough to say that they show no trend.
pub fn is_absent(fit: &Fit) -> bool {
    Rounded::shows_margins(fit) && may_have_no_slope(fit) && fit.line.r_squared < MAX_R_SQUARED
}

/// Fits the longest range of `series` in which a line holds, if `fit` misses runs outside it.
pub fn straight_fit(series: &Series<'_>, quantile: Quantile, fit: &Fit) -> Option<Fit> {
    let range = caveat::straight_part(series, quantile, fit)?;
    FitRange::from(range).fit(series, quantile).ok()
}

/// A grid with too few timeouts above one round trip of the network. Below that, latency depends on how timers and
/// messages happen to line up.
#[derive(Clone, Debug, PartialEq)]
pub struct ShortGrid {
    pub round_trip_ms: f64,
    /// How many timeouts are longer than a round trip.
    pub long_timeouts: usize,
    /// The timeouts to add.
    pub missing_ms: Vec<u64>,
}

impl ShortGrid {
    /// Returns `None` unless `series` varies the timeout at a known latency, and has too few long ones.
    pub fn find(series: &Series<'_>) -> Option<ShortGrid> {
        let first = series.records.first()?;
        let round_trip_ms = 2.0 * milliseconds(first.settings().latency.mean);
        if series.axis != Parameter::BatchTimeout
            || !first.run.has_settings()
            || round_trip_ms == 0.0
        {
            return None;
        }

        let mut long: Vec<f64> = series.by_x().iter().map(|point| point.x).collect();
        long.retain(|timeout| *timeout > round_trip_ms);
        if long.len() >= MIN_LONG_TIMEOUTS {
            return None;
        }

        let mut missing_ms = LONG_TIMEOUTS
            .map(|round_trips| (round_trips * round_trip_ms).ceil() as u64)
            .to_vec();
        missing_ms.retain(|&timeout| !long.contains(&(timeout as f64)));
        Some(ShortGrid {
            round_trip_ms,
            long_timeouts: long.len(),
            missing_ms,
        })
    }
}
