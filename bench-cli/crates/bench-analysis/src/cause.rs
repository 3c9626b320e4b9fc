//! The cause of a run's failure, or of a limit that it misses.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::Limits;
use bench_evidence::causes::{Explanation, RunProblems};

/// Returns the defect that explains most of why `record` does not meet these limits, if its messages prove one.
pub fn cause_of_miss<'a>(limits: &Limits, record: &'a RunRecord) -> Option<&'a Explanation> {
    let messages = record.msgs_per_op().zip(limits.bound(Metric::MsgsPerOp));
    record.causes().lead(RunProblems {
        has_failed: !record.is_ok(),
        load_of_messages: messages.map_or(0.0, |(sent, limit)| sent / limit),
        is_too_slow: limits
            .missed_by(&[record])
            .iter()
            .any(|metric| metric.is_latency()),
    })
}
