//! Recognises a fit with too few timeouts above one round trip of the network.
//!
//! Up to a round trip, latency depends on how timers and messages happen to line up. A line through such timeouts may
//! look straight, but its slope does not tell what a longer timeout costs.

use bench_data::record::Quantile;
use bench_data::spec::{FitRange, Parameter};
use bench_runner::options::durations::milliseconds;

use crate::Series;
use crate::conclusions::Curve;

/// A line needs this many timeouts to be told from a curve.
const MIN_LONG_TIMEOUTS: usize = 3;
/// The timeouts to choose from, in round trips. At longer ones, a node with many hops may deliver its values too late.
const TIMEOUTS_TO_ADD: [f64; MIN_LONG_TIMEOUTS] = [1.5, 2.25, 3.0];

/// The fit of a median that has short timeouts, and too few long ones.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ShortGrid {
    pub round_trip_ms: f64,
    /// How many fitted timeouts are longer than a round trip.
    pub long_timeouts: usize,
}

impl ShortGrid {
    /// Returns `None` also if the median has no line, or if the network's latency is unknown.
    pub fn find(curve: &Curve<'_>) -> Option<ShortGrid> {
        let round_trip_ms = round_trip_ms(curve.series())?;
        let has_short_timeout = *fitted_timeouts(curve).first()? <= round_trip_ms;
        let long_timeouts = fitted_timeouts_above(round_trip_ms, curve).len();

        (has_short_timeout && long_timeouts < MIN_LONG_TIMEOUTS).then_some(ShortGrid {
            round_trip_ms,
            long_timeouts,
        })
    }
}

/// The timeouts that would give each line of a short grid its slope.
#[derive(Clone, Debug, PartialEq)]
pub struct LongerTimeouts {
    /// In ascending order.
    pub missing_ms: Vec<u64>,
    /// The range to fit once they are measured.
    pub range: FitRange,
}

impl LongerTimeouts {
    /// Chooses the timeouts for the `curves` of one sweep. They share a range, so the longest round trip counts for all.
    /// Returns `None` if too few are left to choose from, because the others have failed or lie outside the fit.
    pub fn choose(curves: &[&Curve<'_>]) -> Option<LongerTimeouts> {
        let round_trip_ms = longest_round_trip_ms(curves)?;
        let mut missing_ms = Vec::new();
        for curve in curves {
            add_missing(curve, round_trip_ms, &mut missing_ms)?;
        }
        missing_ms.sort_by(f64::total_cmp);

        let measured =
            (curves.iter()).flat_map(|curve| fitted_timeouts_above(round_trip_ms, curve));
        let shortest_ms = measured.fold(*missing_ms.first()?, f64::min);
        Some(LongerTimeouts {
            missing_ms: missing_ms.iter().map(|&ms| ms as u64).collect(),
            range: FitRange::ALL.starting_at(shortest_ms),
        })
    }
}

/// Adds to `missing_ms` until `curve` has enough long timeouts. Each is as far from the others as possible, since
/// a wide range gives a small margin.
fn add_missing(curve: &Curve<'_>, round_trip_ms: f64, missing_ms: &mut Vec<f64>) -> Option<()> {
    let is_new = |ms: &f64| curve.series().at(*ms).next().is_none();
    let mut long = fitted_timeouts_above(round_trip_ms, curve);
    long.extend(missing_ms.iter().copied().filter(is_new));

    while long.len() < MIN_LONG_TIMEOUTS {
        let choices = TIMEOUTS_TO_ADD.map(|factor| (factor * round_trip_ms).ceil());
        let farthest = (choices.into_iter())
            .filter(|ms| is_new(ms) && !long.contains(ms))
            .max_by(|a, b| distance(*a, &long).total_cmp(&distance(*b, &long)))?;
        long.push(farthest);
        missing_ms.push(farthest);
    }
    Some(())
}

fn distance(ms: f64, others: &[f64]) -> f64 {
    let distances = others.iter().map(|other| (other - ms).abs());
    distances.fold(f64::INFINITY, f64::min)
}

/// Narrows the `fitted` range to the timeouts above the round trips of all `curves`. Returns `None` if it has no
/// others, or if a curve would be left with too few.
pub(crate) fn above_round_trip(curves: &[&Curve<'_>], fitted: FitRange) -> Option<FitRange> {
    let round_trip_ms = longest_round_trip_ms(curves)?;
    let mut has_short_timeout = false;
    let mut shortest_ms = f64::INFINITY;
    for curve in curves {
        let long = fitted_timeouts_above(round_trip_ms, curve);
        if long.len() < MIN_LONG_TIMEOUTS {
            return None;
        }
        has_short_timeout |= long.len() < fitted_timeouts(curve).len();
        shortest_ms = shortest_ms.min(long[0]);
    }
    has_short_timeout.then(|| fitted.starting_at(shortest_ms))
}

pub(crate) fn longest_round_trip_ms(curves: &[&Curve<'_>]) -> Option<f64> {
    let round_trips = (curves.iter()).filter_map(|curve| round_trip_ms(curve.series()));
    round_trips.reduce(f64::max)
}

/// Returns `None` unless `series` varies the timeout on a network with a known latency.
fn round_trip_ms(series: &Series<'_>) -> Option<f64> {
    let first = series.records.first()?;
    let latency = first.settings().latency.mean;
    let applies =
        series.axis == Parameter::BatchTimeout && first.run.has_settings() && !latency.is_zero();
    applies.then(|| 2.0 * milliseconds(latency))
}

/// Returns the timeouts in the median's line, in ascending order.
fn fitted_timeouts(curve: &Curve<'_>) -> Vec<f64> {
    let Ok(fit) = curve.fit(Quantile::P50) else {
        return Vec::new();
    };
    let points = curve.series().points(Quantile::P50);
    let mut timeouts: Vec<f64> = points.into_iter().map(|(ms, _)| ms).collect();
    timeouts.dedup();
    timeouts.retain(|ms| fit.range().contains(ms));
    timeouts
}

fn fitted_timeouts_above(round_trip_ms: f64, curve: &Curve<'_>) -> Vec<f64> {
    let mut timeouts = fitted_timeouts(curve);
    timeouts.retain(|ms| *ms > round_trip_ms);
    timeouts
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::{failed, with_latencies};
    use bench_data::record::{RunRecord, Status};

    use super::*;
    use crate::Conclusions;

    fn runs(timeouts: &[u64], latency_ms: u64) -> Vec<RunRecord> {
        let mut records = Vec::new();
        for &timeout in timeouts {
            for noise in 0..3 {
                let mut record = with_latencies(timeout, timeout + noise, 20);
                record.run.settings.latency.mean = Duration::from_millis(latency_ms);
                records.push(record);
            }
        }
        records
    }

    /// Returns the timeouts to add and their range, or `None` if the grid is not short.
    fn advice(records: &[RunRecord], range: &str) -> Option<String> {
        let series = Series::group(records);
        let conclusions = Conclusions::from_series(series, range.parse().unwrap(), &[]);
        let curves: Vec<&Curve<'_>> = conclusions.curves().iter().collect();

        curves.iter().find_map(|curve| ShortGrid::find(curve))?;
        Some(match LongerTimeouts::choose(&curves) {
            Some(longer) => format!("{:?} {}", longer.missing_ms, longer.range),
            None => "none left".to_owned(),
        })
    }

    #[test]
    fn the_missing_timeouts_are_far_from_the_measured_ones() {
        for (timeouts, expected) in [
            (&[50, 100, 200][..], "[300, 450, 600] 300.."),
            (&[100, 200, 400], "[300, 600] 300.."),
            (&[100, 300, 500], "[600] 300.."),
            (&[100, 250, 300], "[600] 250.."),
            (&[50, 900, 950], "[300] 300.."),
        ] {
            assert_eq!(advice(&runs(timeouts, 100), "..").unwrap(), expected);
        }
    }

    #[test]
    fn a_grid_is_short_only_if_its_fit_has_a_short_timeout_at_a_known_latency() {
        assert_eq!(advice(&runs(&[900, 950], 100), ".."), None);
        assert_eq!(advice(&runs(&[100, 201, 300, 400], 100), ".."), None);
        assert_eq!(advice(&runs(&[100, 300, 400], 100), "300.."), None);
        assert_eq!(advice(&runs(&[50, 100], 0), ".."), None);
        assert!(advice(&runs(&[100, 300, 400, 500], 100), "..400").is_some());
    }

    #[test]
    fn the_longest_round_trip_counts_for_all_series() {
        let records = [runs(&[100, 200, 400], 10), runs(&[100, 200, 400], 250)].concat();
        assert_eq!(advice(&records, "..").unwrap(), "[750, 1125, 1500] 750..");
    }

    #[test]
    fn a_timeout_that_has_failed_is_not_advised_again() {
        let mut records = runs(&[100, 200, 400], 100);
        records.push(failed(600, 1, Status::LostValues));
        assert_eq!(advice(&records, "..").unwrap(), "[300, 450] 300..");

        records.drain(6..9);
        assert_eq!(advice(&records, "..").unwrap(), "none left");
    }
}
