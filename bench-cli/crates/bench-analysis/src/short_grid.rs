//! Recognises a grid that has too few of the timeouts which [`round_trips`](crate::round_trips) fits, and names those to add.

use bench_data::record::Quantile;
use bench_evidence::options::durations::milliseconds;

use crate::curve::Curve;
use crate::round_trips::{FIRST, LAST, MIN_TIMEOUTS, RoundTrip, correct_timeouts};

/// The timeouts that a short grid is advised to add, in round trips.
const TIMEOUTS_TO_ADD: [f64; MIN_TIMEOUTS] = [FIRST, 3.0, LAST];

/// The line of a median that has too few long timeouts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ShortGrid {
    /// Two round trips.
    pub first_ms: f64,
    /// Four round trips.
    pub last_ms: f64,
    /// Whether enough timeouts are at `first_ms` or above, so that only one at `last_ms` is missing.
    pub lacks_only_last: bool,
}

impl ShortGrid {
    /// Returns `None` also if the median has no line, or if the network's latency is unknown.
    pub fn find(curve: &Curve<'_>) -> Option<ShortGrid> {
        let round_trip = RoundTrip::of(curve.series())?;
        let range = curve.fit(Quantile::P50).ok()?.range();
        let mut fitted = correct_timeouts(curve.series());
        fitted.retain(|ms| range.contains(ms));

        // Two long timeouts alone give the right slope, although they cannot show a bend.
        let has_only_long =
            *range.start() >= round_trip.first_ms() && *range.end() >= round_trip.last_ms();
        if has_only_long || round_trip.are_enough(&fitted) {
            return None;
        }
        Some(ShortGrid {
            first_ms: round_trip.first_ms(),
            last_ms: round_trip.last_ms(),
            lacks_only_last: round_trip.count_long(&fitted) >= MIN_TIMEOUTS,
        })
    }
}

/// Chooses the timeouts that give the short grids among `curves`, which are those of one sweep, their slopes. The result
/// is in ascending order, and empty if too few timeouts can be measured.
pub fn timeouts_to_add(curves: &[&Curve<'_>]) -> Vec<u64> {
    let mut added = Vec::new();
    for curve in curves
        .iter()
        .filter(|curve| ShortGrid::find(curve).is_some())
    {
        let series = curve.series();
        let Some(round_trip) = RoundTrip::of(series) else {
            continue;
        };

        let mut missing = TIMEOUTS_TO_ADD
            .map(|factor| (factor * round_trip.0).ceil())
            .to_vec();
        // Every series of the sweep gets the new timeouts.
        missing.retain(|&ms| {
            series.at(ms).next().is_none() && curves.iter().all(|curve| can_be_measured(curve, ms))
        });
        if round_trip.are_enough(&[&correct_timeouts(series)[..], &missing].concat()) {
            added.extend(missing.iter().map(|&ms| ms as u64));
        }
    }

    added.sort_unstable();
    added.dedup();
    added
}

/// Returns whether a correct run at a timeout of `ms` is expected to deliver its values before the final reads.
fn can_be_measured(curve: &Curve<'_>, ms: f64) -> bool {
    let settings = curve.series().records[0].settings();
    // The line of a short grid may be flat, but some value waits for a whole timeout.
    let on_line = curve.fit(Quantile::Max).map_or(ms, |fit| fit.line.at(ms));
    on_line.max(ms) <= milliseconds(settings.recovery) && ms < milliseconds(settings.time_limit)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::{failed, with_latencies};
    use bench_data::record::{RunRecord, Status};

    use super::*;
    use crate::{SweepRuns, View, conclude};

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

    /// Returns the fitted range of each series, and the timeouts to add if any grid is short.
    fn outcome(records: &[RunRecord], range: Option<&str>) -> String {
        let sweep = SweepRuns::from_rows(records);
        let view = View {
            fit_range: range.map(|range| range.parse().unwrap()),
            ..View::new(&[])
        };
        let conclusions = conclude(&sweep, view);
        let curves: Vec<&Curve<'_>> = conclusions.curves().iter().collect();

        let mut words: Vec<String> = (curves.iter())
            .map(|curve| format!("{:?}", curve.fit(Quantile::P50).unwrap().range()))
            .collect();
        if curves.iter().any(|curve| ShortGrid::find(curve).is_some()) {
            words.push(format!("add {:?}", timeouts_to_add(&curves)));
        }
        words.join(" ").replace(".0", "")
    }

    #[test]
    fn three_long_timeouts_are_fitted_alone_and_one_is_added_at_four_round_trips() {
        for (timeouts, expected) in [
            (&[50, 300, 400, 500, 800][..], "400..=800"),
            (&[399, 450, 500, 2000], "450..=2000"),
            (&[1000, 2000], "1000..=2000"),
            (&[400, 800], "400..=800"),
            (&[50, 100, 200], "50..=200 add [400, 600, 800]"),
            (&[300, 500, 800], "300..=800 add [400, 600]"),
            (&[100, 400, 600, 799], "400..=799 add [800]"),
            (&[400, 500, 600], "400..=600 add [800]"),
        ] {
            assert_eq!(outcome(&runs(timeouts, 100), None), expected);
        }
    }

    #[test]
    fn a_typed_range_wins_and_no_latency_means_no_range() {
        let records = runs(&[50, 400, 600, 800], 100);
        assert_eq!(outcome(&records, Some("..")), "50..=800");
        assert_eq!(outcome(&records, Some("500..")), "600..=800");
        assert_eq!(outcome(&runs(&[50, 400, 600, 800], 0), None), "50..=800");
        assert_eq!(outcome(&runs(&[1, 2], 0), None), "1..=2");
    }

    #[test]
    fn each_series_has_the_range_of_its_own_network() {
        let timeouts = [20, 100, 200, 400];
        let records = [runs(&timeouts, 10), runs(&timeouts, 250)].concat();
        assert_eq!(
            outcome(&records, None),
            "100..=400 20..=400 add [1000, 1500, 2000]"
        );
    }

    #[test]
    fn no_timeout_is_advised_that_has_failed_or_would_outlast_the_recovery() {
        let mut records = runs(&[100, 200, 500], 100);
        records.push(failed(600, 1, Status::LostValues));
        assert_eq!(outcome(&records, None), "100..=500 add [400, 800]");

        records.push(failed(800, 1, Status::LostValues));
        assert_eq!(outcome(&records, None), "100..=500 add []");
        assert_eq!(
            outcome(&runs(&[100, 200, 500], 1300), None),
            "100..=500 add []"
        );
    }

    #[test]
    fn no_timeout_is_advised_at_which_the_line_of_the_max_outlasts_the_recovery() {
        // The recovery is 10 s, and the advice would be 1600, 2400 and 3200 ms.
        let with_slope = |slope: u64| {
            let mut records = runs(&[100, 200, 400], 400);
            for record in &mut records {
                let max_ms = slope * record.batch_timeout_ms().unwrap();
                record.stable_mut().max = Some(Duration::from_millis(max_ms));
            }
            outcome(&records, None)
        };
        assert_eq!(with_slope(3), "100..=400 add [1600, 2400, 3200]");
        assert_eq!(with_slope(4), "100..=400 add []");
    }
}
