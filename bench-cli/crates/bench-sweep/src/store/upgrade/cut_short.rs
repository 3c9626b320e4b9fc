//! Rows that have figures, although the clients of their run were stopped early.

use bench_data::record::{RunRecord, Status};
use bench_evidence::measure::budget::{MessageCount, RunEnd};

use crate::store::Snapshot;

/// Leaves only the count of messages to a row whose clients were stopped early. Such a row is marked by a
/// warning: `it was cut short after 5.6 of 10 s, since its 7500 messages already miss the limit`.
pub(super) fn convert(row: &mut RunRecord) -> bool {
    let warning = row.warning().unwrap_or_default().to_lowercase();
    let Some((_, rest)) = warning.split_once("it was cut short after ") else {
        return false;
    };
    let seconds: f64 = rest
        .split(' ')
        .next()
        .and_then(|seconds| seconds.parse().ok())
        .unwrap_or_default();
    let messages = row
        .metrics()
        .and_then(|metrics| Some(metrics.msgs_per_op? * metrics.operations? as f64));
    row.measured.details.message_count = messages.map(|messages| MessageCount {
        ending: RunEnd::OverBudget,
        messages: messages.round() as u64,
        messages_before_recovery: 0,
        elapsed_ms: (1e3 * seconds) as u64,
    });
    row.measured.status = Status::RunnerFailed;
    "an earlier release cut it short; resuming repeats it".clone_into(&mut row.measured.reason);
    true
}

/// Returns whether the `stored` sweep has such a row, and so cannot go on. Any other run that was stopped has no metrics.
pub(crate) fn has_cut_short_runs(stored: &Snapshot) -> bool {
    if stored.format().is_some() {
        return false;
    }
    let runs = stored.runs().unwrap_or_default();
    let attempts = runs.attempts();
    let mut records = attempts.iter().map(|attempt| attempt.record);
    records.any(|record| record.storm().is_some() && record.metrics().is_some())
}
