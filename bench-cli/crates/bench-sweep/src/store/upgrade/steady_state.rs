//! Whether a stored steady-state median may be used.
//!
//! By its earlier definition, the steady state ended anywhere in a batch timeout. Latency is a sawtooth, so the part of a timeout
//! added only slow or only fast values. That matters if the steady state is only a few timeouts long.

use bench_data::record::{Quantile, RunRecord};
use std::ops::Range;
use std::time::Duration;

use bench_harness::checker::set_full::steady_state::MIN_TIMEOUTS;
use jiff::Timestamp;

/// The last revision of the bundled node whose rows have the earlier definition.
const EARLIER_REVISION: &str = "+node.3f7dd873";
/// When every build had the earlier definition: from 2027-01-05T11:59:25Z to 2027-01-08T14:19:27Z.
const EARLIER_PERIOD: Range<Timestamp> =
    Timestamp::constant(1_799_150_365, 0)..Timestamp::constant(1_799_417_967, 0);
/// The share of the median by which the earlier definition may be off.
const TOLERANCE: f64 = 0.05;

/// Removes a median that today's definition would not give. Returns whether `row` had one.
pub(super) fn convert(row: &mut RunRecord) -> bool {
    let is_outdated = row
        .steady_median()
        .is_some_and(|median| !holds(row, median));
    if is_outdated && let Some(metrics) = &mut row.measured.figures {
        metrics.steady_p50 = None;
    }
    is_outdated
}

/// Returns whether `median`, which `record` has stored, is what today's definition gives, or close to it.
fn holds(record: &RunRecord, median: Duration) -> bool {
    let timeout = record.run.batch_timeout.unwrap_or_default();
    if timeout.is_zero() || !record.run.has_settings() {
        return true;
    }
    let Some(max_latency) = record.latencies().and_then(|all| Quantile::Max.of(all)) else {
        return false;
    };
    let length = record.settings().time_limit.saturating_sub(max_latency);
    let timeouts = length.div_duration_f64(timeout);
    // Half a timeout of slow values moves the median of a sawtooth this far.
    let bias = timeout.as_secs_f64() / (4.0 * timeouts);

    timeouts >= f64::from(MIN_TIMEOUTS)
        && !(has_earlier_definition(record) && bias > TOLERANCE * median.as_secs_f64())
}

fn has_earlier_definition(record: &RunRecord) -> bool {
    let measured = &record.measured;
    // An imported run is older than its figures.
    let is_swept = !measured.bench_version.is_empty();
    measured.engine_version.ends_with(EARLIER_REVISION)
        || is_swept
            && measured
                .started_at
                .is_some_and(|time| EARLIER_PERIOD.contains(&time))
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;

    use super::*;

    #[test]
    fn the_earlier_definition_counts_only_where_many_timeouts_fit_into_the_run() {
        let is_used = |timeout_ms, revision: &str, started_at: &str| {
            let record = example(timeout_ms, 1).with(|record| {
                record.measured.engine_version = format!("0.2.0+node.{revision}");
                record.measured.started_at = started_at.parse().ok();
            });
            holds(&record, Duration::from_millis(timeout_ms / 2))
        };
        let (before, after) = ("2027-01-08T14:19:26Z", "2027-01-08T14:19:27Z");

        assert!(is_used(3000, "38517160", after));
        assert!(!is_used(3000, "3f7dd873", after) && !is_used(3000, "38517160", before));
        assert!(is_used(1000, "3f7dd873", before));
        assert!(!is_used(7000, "38517160", after));
    }
}
