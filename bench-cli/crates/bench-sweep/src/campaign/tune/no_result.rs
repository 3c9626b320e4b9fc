//! Ends a search whose runs say nothing about the node, so that they rule out no candidate.

use anyhow::bail;
use bench_data::record::RunRecord;
use bench_harness::plural::count;

/// Returns whether the engine or the machine has kept `record` from a result. A storm is the node's own doing.
pub(super) fn is_spoiled(record: &RunRecord) -> bool {
    !record.is_result() && record.storm().is_none()
}

/// Fails if one of the `records` of `subject` is spoiled. The next command repeats those runs.
pub(super) fn ensure_results(subject: &str, records: &[RunRecord]) -> anyhow::Result<()> {
    let spoiled: Vec<&RunRecord> = records.iter().filter(|record| is_spoiled(record)).collect();
    let Some(first) = spoiled.first() else {
        return Ok(());
    };

    bail!(
        "{subject} is undecided, because {} of {} gave no result: {}\n\
         Fix that, and repeat the command; finished runs are saved.",
        spoiled.len(),
        count(records.len(), "run"),
        first.measured.reason
    )
}
