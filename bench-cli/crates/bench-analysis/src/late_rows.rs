//! Recognises runs whose final reads may have come too early.

use bench_data::record::{Quantile, RunRecord};
use bench_data::spec::Parameter;

use crate::curve::Curve;

/// The runs of a series that lack values at timeouts where the max latency exceeds the recovery. The final reads
/// come too early for the last values of such a run, even if the node is correct.
#[derive(Clone, Debug)]
pub struct LateRows<'a> {
    pub runs: Vec<&'a RunRecord>,
    /// The highest latency that is expected in them.
    pub(crate) longest_ms: f64,
}

impl<'a> LateRows<'a> {
    /// Returns `None` if any run has lost values that had enough time, since the node then has a bug.
    pub fn find(curve: &Curve<'a>) -> Option<LateRows<'a>> {
        let series = curve.series();
        let fit = curve.fit(Quantile::Max).ok();
        if series.axis != Parameter::BatchTimeout {
            return None;
        }

        let mut late = LateRows {
            runs: Vec::new(),
            longest_ms: 0.0,
        };
        for &record in series.records.iter().chain(curve.further()) {
            // An overlong timeout has a warning of its own.
            if !record.has_lost_values() || has_overlong_timeout(record) {
                continue;
            }
            let predicted_ms = match fit {
                Some(fit) => fit.line.at(series.x(record)?),
                None => max_of_delivered_ms(record)?,
            };
            if predicted_ms <= record.settings().recovery.as_millis() as f64 {
                return None;
            }
            late.runs.push(record);
            late.longest_ms = late.longest_ms.max(predicted_ms);
        }
        (!late.runs.is_empty()).then_some(late)
    }
}

/// Returns how long the slowest value of a run took, among those that have arrived. Under faults, that says nothing
/// about the last values.
fn max_of_delivered_ms(record: &RunRecord) -> Option<f64> {
    if record.settings().has_faults() {
        return None;
    }
    Some(record.metrics()?.stable?.max?.as_millis() as f64)
}

/// Returns whether a run has lost nearly all values because its batch timeout is at least as long as the run.
pub fn has_overlong_timeout(record: &RunRecord) -> bool {
    lost_nearly_all(record) && timeout_outlasts_run(record)
}

/// Returns whether a run failed with almost no messages between nodes, and nearly all values lost or very
/// slow.
pub(crate) fn lost_nearly_all(record: &RunRecord) -> bool {
    const MAX_MSGS_PER_OP: f64 = 0.5;
    if record.is_ok()
        || record
            .msgs_per_op()
            .is_some_and(|messages| messages > MAX_MSGS_PER_OP)
    {
        return false;
    }
    record.metrics().is_some_and(|metrics| {
        let median = metrics.stable.and_then(|stable| stable.p50);
        let counts_no_values = !record.settings().workload.is_set();
        median.is_some_and(|median| median >= record.settings().recovery)
            || are_most_values_lost(record).unwrap_or(counts_no_values)
    })
}

/// Returns whether nearly all values were lost or never read, or `None` if the run has not counted them.
fn are_most_values_lost(record: &RunRecord) -> Option<bool> {
    const MIN_LOST_FRACTION: f64 = 0.9;
    let metrics = record.metrics()?;
    let lost = metrics.lost_count? + metrics.never_read_count?;
    Some(lost > 0 && lost as f64 >= MIN_LOST_FRACTION * metrics.attempt_count? as f64)
}

/// Returns whether the batch timeout is at least as long as the run.
pub(crate) fn timeout_outlasts_run(record: &RunRecord) -> bool {
    record
        .run
        .batch_timeout
        .is_some_and(|timeout| timeout >= record.settings().time_limit)
}
