//! Recognises runs that are too short for their latencies.
//!
//! A stable latency ends at the last read that missed the value, and the reads stop at the time limit. The latencies
//! of the last values are therefore cut off, the more so the longer they are, and that flattens a fitted line.
//!
//! The steady-state median leaves those values out. Runs that lack it must be made longer.
//!
//! Without `--y`, its equation is shown if its slope exceeds the median's by more than 0.1, or than the median's margin.

use std::time::Duration;

use bench_data::record::{Quantile, RunRecord};
use bench_data::spec::{Parameter, RunSpec};
use bench_data::stats::median::Spread;
use bench_evidence::options::durations::milliseconds;

use crate::Series;
use crate::curve::Curve;
use crate::late_rows::LateRows;
use crate::round_trips::correct_timeouts;

/// A row counts as cut off if its run is shorter than this many times its p95.
const MIN_RUN_PER_LATENCY: f64 = 5.0;
/// The length to advise. It leaves room, because the measured p95 is itself cut off.
const ADVISED_RUN_PER_LATENCY: f64 = 10.0;
/// A shorter run may end before the nodes' timers have settled into their steady state.
const MIN_TIMEOUTS_PER_RUN: f64 = 10.0;

/// A latency above this share of the run may have been much longer than it was measured.
const MAX_MEASURABLE_SHARE: f64 = 0.8;
/// An advised duration is a multiple of this.
const ADVISED_STEP: Duration = Duration::from_secs(10);

/// The rows in the line of a median whose latencies are cut off.
#[derive(Clone, Debug, PartialEq)]
pub struct CutOff {
    /// The values of these rows on the horizontal axis, in ascending order and with their unit.
    pub rows: Vec<String>,
    /// Whether all fitted rows from the first of `rows` on are cut off.
    pub reaches_end: bool,
    /// A length of the runs that would settle the slope.
    pub advised_time_limit: Duration,
}

impl CutOff {
    /// Returns the rows for which only longer runs give a slope to quote, since the steady state is missing or unsettled.
    pub fn without_remedy(curve: &Curve<'_>) -> Option<CutOff> {
        match curve.steady_fit() {
            Some(_) => CutOff::of_steady_state(curve),
            None => CutOff::find(curve),
        }
    }

    /// Finds the rows that span only a few timeouts, if the steady state has not made up for that. The end of such a run
    /// flattens the median's line, so a steady state that holds must be steeper.
    fn of_steady_state(curve: &Curve<'_>) -> Option<CutOff> {
        let series = curve.series();
        let (median, steady) = (curve.fit(Quantile::P50).ok()?, curve.steady_fit()?);
        if series.axis != Parameter::BatchTimeout || steady.line.slope > median.line.slope {
            return None;
        }

        let time_limit_ms = milliseconds(known_time_limit(&series.records[0].run)?);
        let mut timeouts = correct_timeouts(series);
        timeouts
            .retain(|ms| median.range().contains(ms) && MIN_TIMEOUTS_PER_RUN * ms > time_limit_ms);
        Some(CutOff {
            // The factor leaves room, as it does for latencies.
            advised_time_limit: round_up(2.0 * MIN_TIMEOUTS_PER_RUN * timeouts.last()?),
            rows: labels(series, &timeouts),
            reaches_end: true,
        })
    }

    pub fn find(curve: &Curve<'_>) -> Option<CutOff> {
        let series = curve.series();
        let fit = curve.fit(Quantile::P50).ok()?;
        let mut xs: Vec<f64> = series
            .records
            .iter()
            .filter_map(|record| series.x(record))
            .collect();
        xs.dedup();
        xs.retain(|x| fit.range().contains(x) && slow_latency_ms(series, *x).is_some());

        let cut: Vec<f64> = xs
            .iter()
            .copied()
            .filter(|x| is_cut_off(series, *x))
            .collect();
        let mut slowest_ms =
            Spread::of(cut.iter().filter_map(|x| slow_latency_ms(series, *x)))?.max;

        let settings = series.records[0].settings();
        if slowest_ms > MAX_MEASURABLE_SHARE * milliseconds(settings.time_limit) {
            // All that is known then is that the values have arrived within the recovery.
            slowest_ms = slowest_ms.max(milliseconds(settings.recovery));
        }
        if let Some(late) = LateRows::find(curve) {
            slowest_ms = slowest_ms.max(late.longest_ms);
        }

        Some(CutOff {
            rows: labels(series, &cut),
            reaches_end: xs.ends_with(&cut),
            advised_time_limit: round_up(ADVISED_RUN_PER_LATENCY * slowest_ms),
        })
    }
}

fn labels(series: &Series<'_>, xs: &[f64]) -> Vec<String> {
    let firsts = xs.iter().filter_map(|x| series.at(*x).next());
    firsts
        .map(|record| series.axis.label(&record.run))
        .collect()
}

/// Returns the recovery that longer runs of `curve` need, unless theirs is enough. A latency above the recovery fails a
/// run only if it hits one of the last values, so a correct run can have one too.
pub(crate) fn advised_recovery(curve: &Curve<'_>) -> Option<Duration> {
    let rows = &curve.series().records;
    let measured = (rows.iter())
        .filter(|row| row.is_ok())
        .filter_map(|row| row.latency(Quantile::Max));
    let predicted_ms = LateRows::find(curve).map(|late| late.longest_ms);
    let longest_ms = Spread::of(measured.map(milliseconds).chain(predicted_ms))?.max;

    // The factor leaves room for slower runs.
    (longest_ms > milliseconds(rows[0].settings().recovery)).then(|| round_up(2.0 * longest_ms))
}

/// Rounds `ms` up to a duration that is easy to read in a command.
fn round_up(ms: f64) -> Duration {
    let steps = (ms / milliseconds(ADVISED_STEP)).ceil();
    ADVISED_STEP.saturating_mul(steps as u32)
}

/// Returns whether the end of the run cuts off the latencies of the row at `x`.
pub(crate) fn is_cut_off(series: &Series<'_>, x: f64) -> bool {
    // On this axis, the effect is the very thing that the user has measured.
    if is_time_limit(&series.axis) {
        return false;
    }
    let time_limit = series
        .at(x)
        .next()
        .and_then(|record| known_time_limit(&record.run));
    let both = time_limit.zip(slow_latency_ms(series, x));
    both.is_some_and(|(time_limit, latency_ms)| {
        MIN_RUN_PER_LATENCY * latency_ms > milliseconds(time_limit)
    })
}

/// Returns the time limit of a run that measures stable latencies without faults. A fault delays values for as long
/// as it lasts, and longer runs would not change that.
fn known_time_limit(run: &RunSpec) -> Option<Duration> {
    let settings = &run.settings;
    let applies =
        run.has_settings() && settings.workload.has_stable_latencies() && !settings.has_faults();
    applies.then_some(settings.time_limit)
}

/// Returns the median over the runs at `x` of their p95, or of their max where the p95 is unknown.
fn slow_latency_ms(series: &Series<'_>, x: f64) -> Option<f64> {
    let latencies = series.at(x).filter_map(|record: &RunRecord| {
        record
            .latency(Quantile::P95)
            .or_else(|| record.latency(Quantile::Max))
    });
    Some(Spread::of(latencies.map(milliseconds))?.median)
}

fn is_time_limit(parameter: &Parameter) -> bool {
    matches!(parameter, Parameter::Setting(setting) if setting.name == "time_limit")
}

#[cfg(test)]
mod tests {
    use bench_data::examples::with_latencies;
    use bench_data::spec::Node;
    use bench_harness::settings::{Faults, WorkloadKind};

    use super::*;
    use crate::Conclusions;

    /// Returns runs of `seconds` at 500 to 2000 ms, whose p95 is five timeouts.
    fn tree(seconds: u64) -> Vec<RunRecord> {
        [500, 800, 1000, 2000]
            .map(|timeout| with_latencies(timeout, 5 * timeout, seconds))
            .to_vec()
    }

    fn cut_off(records: &[RunRecord], range: &str) -> Option<CutOff> {
        let conclusions =
            Conclusions::from_series(Series::group(records), range.parse().unwrap(), &[]);
        CutOff::find(&conclusions.curves()[0])
    }

    #[test]
    fn a_row_is_cut_off_once_its_p95_exceeds_a_fifth_of_the_run() {
        let expected = CutOff {
            rows: vec!["1000 ms".to_owned(), "2000 ms".to_owned()],
            reaches_end: true,
            advised_time_limit: Duration::from_secs(100),
        };
        assert_eq!(cut_off(&tree(20), ".."), Some(expected));
        assert_eq!(cut_off(&tree(49), "..").unwrap().rows, ["2000 ms"]);
        assert_eq!(cut_off(&tree(50), ".."), None);
    }

    #[test]
    fn only_fitted_rows_count() {
        let up_to_1000 = cut_off(&tree(20), "..1000").unwrap();
        assert_eq!(up_to_1000.advised_time_limit, Duration::from_secs(50));
        assert_eq!(cut_off(&tree(25), "..1000"), None);
        assert_eq!(cut_off(&tree(20)[2..], ".."), None, "two runs have no line");
    }

    #[test]
    fn a_latency_as_long_as_the_run_is_taken_to_last_the_whole_recovery() {
        let saturated =
            [500, 800, 1000].map(|timeout| with_latencies(timeout, 2600 + timeout / 5, 3));
        let advised = cut_off(&saturated, "..").unwrap().advised_time_limit;
        assert_eq!(advised, Duration::from_secs(100));
    }

    #[test]
    fn one_slow_run_among_three_is_no_reason_for_longer_runs() {
        let mut records = [tree(50), tree(50), tree(50)].concat();
        records[0].stable_mut().p95 = Some(Duration::from_secs(30));
        assert_eq!(cut_off(&records, ".."), None);
    }

    #[test]
    fn the_max_stands_in_for_an_unknown_p95() {
        let mut records = tree(20);
        for record in &mut records {
            record.stable_mut().p95 = None;
        }
        assert_eq!(cut_off(&records, "..").unwrap().rows[0], "800 ms");
    }

    #[test]
    fn it_takes_stable_latencies_no_faults_and_a_known_time_limit() {
        let changes: [fn(&mut RunSpec); 4] = [
            |run| run.settings.nemesis.faults = Faults::partition(),
            |run| run.settings.message_faults.loss = 0.1,
            |run| run.settings.workload = WorkloadKind::PnCounter,
            |run| run.settings = RunSpec::without_settings(Node::Bundled).settings,
        ];
        for change in changes {
            let mut records = tree(20);
            records
                .iter_mut()
                .for_each(|record| change(&mut record.run));
            assert_eq!(cut_off(&records, ".."), None);
        }
    }

    #[test]
    fn a_steady_state_that_is_no_steeper_needs_longer_runs_at_long_timeouts() {
        let advised_seconds = |longest_ms: u64, steady_slope: f64| {
            let rows = [1000, 1500, longest_ms].map(|ms| {
                bench_data::examples::example(ms, 1).with(|record| {
                    record.stable_mut().p50 = Some(Duration::from_millis(ms / 2));
                    record.metrics_mut().steady_p50 =
                        Some(Duration::from_millis(ms).mul_f64(steady_slope));
                })
            });
            let runs = crate::SweepRuns::from_rows(&rows);
            let conclusions = crate::conclude(&runs, crate::View::new(&[]));
            let cut_off = CutOff::without_remedy(&conclusions.curves()[0]);
            cut_off.map(|cut_off| cut_off.advised_time_limit.as_secs())
        };
        assert_eq!(advised_seconds(3000, 0.45), Some(60));
        assert_eq!(advised_seconds(3000, 0.55), None);
        assert_eq!(advised_seconds(2000, 0.45), None);
    }
}
