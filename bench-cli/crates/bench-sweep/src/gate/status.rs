//! The exit status of a sweep that was not interrupted.

use bench_runner::runner::budget::Ending;

use super::{Gate, has_failed};
use crate::analysis::SweepRuns;
use crate::analysis::conclusions::{Answer, Doubt, Miss, Outcome};

/// Returns the documented status for a sweep with these `answers`, and with this answer of its `gate`.
///
/// Without a gate, the status is about the listed runs and the unmodified node. A missed limit, or a loss in the
/// partitions that the sweep has added, leaves it at 0.
pub fn exit_status(runs: &SweepRuns, answers: &[Answer<'_, '_>], gate: Option<&Gate>) -> u8 {
    let runs = runs.or_simulated();
    let rows = runs.grid();
    if has_failed(runs)
        || rows
            .iter()
            .any(|row| !row.is_result() && !row.is_undecided())
    {
        return 1;
    }

    let mut is_undecided = rows.iter().any(|row| row.is_undecided());
    for answer in answers {
        match answer.outcome {
            // A whole run would have failed in the same storm. After a budget, nobody knows.
            Outcome::Missed(Miss::Storm(record)) | Outcome::Undecided(Doubt::Storm(record))
                if rows.is_empty() =>
            {
                let would_fail = record
                    .storm()
                    .is_some_and(|tally| tally.ending == Ending::Storm);
                return if would_fail {
                    1
                } else {
                    Gate::UNDECIDED_STATUS
                };
            }
            Outcome::Undecided(Doubt::Machine(_)) => is_undecided |= runs.gaps.search.is_some(),
            Outcome::Passed(_)
            | Outcome::Incorrect { .. }
            | Outcome::Missed(_)
            | Outcome::Undecided(_) => {}
        }
    }

    match gate {
        Some(gate) => gate.exit_status_of(runs),
        None if is_undecided => Gate::UNDECIDED_STATUS,
        None => 0,
    }
}
