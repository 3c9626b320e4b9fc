//! The verdict on a node whose first run was stopped because of its messages.

use bench_runner::runner::budget::Ending;
use bench_sweep::analysis::SweepRuns;

use bench_sweep::record::RunRecord;
use bench_sweep::spec::Limits;

/// Says what the run proves, and what to do.
pub(super) fn verdict(record: &RunRecord, runs: &SweepRuns, limits: &Limits) -> Option<String> {
    let tally = record.storm()?;
    let at_least = record.min_msgs_per_op()?;
    let finding = match limits.msgs_per_op {
        Some(limit) if at_least >= limit => {
            let so_far = rate(runs, record).filter(|rate| *rate > 1.1 * at_least);
            let so_far = so_far
                .map(|rate| format!("about {rate:.0} msgs/op so far, and in a whole run "))
                .unwrap_or_default();
            format!(
                "misses the limit: {so_far}at least {} msgs/op (limit {limit})",
                at_least.floor()
            )
        }
        _ => "sends a storm of messages".to_owned(),
    };
    let advice = match (record.causes().bug(), tally.ending) {
        (Some(bug), _) => bug.text.clone(),
        (None, Ending::Storm) => {
            format!("Cause: {}.", record.measured.reason.trim_end_matches('.'))
        }
        (None, _) => {
            "Send each value to fewer peers, and no more once a peer has confirmed it.".to_owned()
        }
    };
    Some(format!(
        "{}: as it is written, the node {finding}. Its run was stopped after {} messages in {:.1} s, so its correctness \
         was not checked. {advice}",
        limits.at([record.settings()]).short(),
        tally.messages,
        tally.elapsed_ms as f64 / 1e3
    ))
}

/// Returns the messages of a stopped run for each operation that was due until then.
fn rate(runs: &SweepRuns, record: &RunRecord) -> Option<f64> {
    let attempt = runs
        .attempts()
        .into_iter()
        .find(|attempt| std::ptr::eq(attempt.record, record))?;
    let planned = attempt
        .length
        .map_or(record.settings().time_limit, |length| length.operations);
    let tally = record.storm()?;
    let operations =
        record.settings().rate * planned.as_secs_f64().min(tally.elapsed_ms as f64 / 1e3);
    (operations >= 1.0).then(|| tally.messages as f64 / operations)
}
