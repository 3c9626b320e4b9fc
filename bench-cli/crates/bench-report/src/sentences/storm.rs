//! The verdict on a node whose first run was stopped because of its messages.

use bench_sweep::analysis::SweepRuns;
use bench_sweep::analysis::plan::Abridged;
use bench_sweep::spec::Limits;
use bench_test::runner::budget::Ending;

/// Says what the run proves, and what to do. Returns `None` unless a storm has ended the sweep.
pub fn verdict(runs: &SweepRuns, limits: &Limits) -> Option<String> {
    let has_only_storms = runs.gaps.abridged.is_some()
        && !runs.grid().is_empty()
        && runs.grid().iter().all(|row| row.storm().is_some());
    if runs.gaps.abridged != Some(Abridged::Storm) && !has_only_storms {
        return None;
    }
    let record = runs.storm()?;
    let tally = record.storm()?;
    let at_least = record.min_msgs_per_op()?;
    let finding = match limits.msgs_per_op {
        Some(limit) if at_least >= limit => {
            format!("misses the limit: at least {} msgs/op (limit {limit})", at_least.floor())
        }
        _ => "sends a storm of messages".to_owned(),
    };
    let advice = match (record.causes().bug(), tally.ending) {
        (Some(bug), _) => bug.text.clone(),
        (None, Ending::Storm) => format!("Cause: {}.", record.measured.reason.trim_end_matches('.')),
        (None, _) => "Send each value to fewer peers, and no more once a peer has confirmed it.".to_owned(),
    };
    Some(format!(
        "{}: as it is written, the node {finding}. Its run was stopped after {} messages in {:.1} s, so its correctness \
         was not checked. {advice}",
        limits.at([record.settings()]).short(),
        tally.messages,
        tally.elapsed_ms as f64 / 1e3
    ))
}
