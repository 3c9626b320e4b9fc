//! The one table that turns a command and its result into an exit status.

use bench_data::record::RunRecord;
use bench_evidence::measure::budget::RunEnd;

use super::{Gate, has_failed};
use crate::Proof;
use crate::conclusions::{ChallengeOutcome, ChallengeResult, Doubt, Grade, Miss};
use crate::{Conclusions, SweepRuns};

const SUCCESS: u8 = 0;
const FAILURE: u8 = 1;
const UNDECIDED: u8 = Gate::UNDECIDED_STATUS;

/// What a command has done, without being interrupted.
#[derive(Clone, Copy, Debug)]
pub enum Task<'a> {
    /// `sweep`, or `merge` without `--fail-if`. `lacks_runs` says that shards have left some out.
    Measure {
        gate: Option<&'a Gate>,
        lacks_runs: bool,
    },
    /// `plot` or `merge` with `--fail-if`.
    Check(&'a Gate),
    Tune {
        has_recommendation: bool,
    },
    /// `are_within_limits` is about the `fresh` runs.
    Confirm {
        fresh: &'a SweepRuns,
        are_within_limits: bool,
    },
}

/// Returns the documented status. The first row that applies counts.
pub fn exit_status(task: Task<'_>, conclusions: &Conclusions<'_>) -> u8 {
    let runs = conclusions.runs().or_simulated();
    let rows = runs.grid();
    let results = conclusions.answers();
    let has_failed_challenge = results
        .iter()
        .any(|result| result.outcome.grade() == Grade::Failed);
    let is_requested = runs.spec().is_some_and(|spec| !spec.limits.is_empty());

    match task {
        // `tune` chooses among topologies, so that a failure on another one does not count.
        Task::Tune {
            has_recommendation: true,
        } => SUCCESS,
        Task::Measure { gate: None, .. } if has_failed_challenge && is_requested => FAILURE,
        Task::Measure { gate: Some(_), .. }
        | Task::Check(_)
        | Task::Tune { .. }
        | Task::Confirm { .. }
            if has_failed_challenge =>
        {
            FAILURE
        }

        Task::Tune { .. } if rows.iter().any(RunRecord::is_undecided) => UNDECIDED,
        Task::Tune { .. }
            if results
                .iter()
                .any(|result| result.outcome.needs_longer_runs()) =>
        {
            UNDECIDED
        }
        Task::Tune { .. } => FAILURE,

        Task::Confirm { fresh, .. } if are_only_killed(fresh.grid()) => UNDECIDED,
        Task::Confirm {
            are_within_limits: false,
            ..
        } => FAILURE,
        Task::Confirm { fresh, .. } if is_flaky(fresh) => UNDECIDED,
        Task::Confirm { .. } => SUCCESS,

        Task::Measure { .. } | Task::Check(_) if has_failed(runs) => FAILURE,
        Task::Measure {
            lacks_runs: true, ..
        } => FAILURE,
        Task::Measure { .. }
            if rows
                .iter()
                .any(|row| !row.is_result() && !row.is_undecided()) =>
        {
            FAILURE
        }
        // A whole run would have failed in the same storm. After a budget, nobody knows.
        Task::Measure { .. } if rows.is_empty() && storm(&results) == Some(RunEnd::Storm) => {
            FAILURE
        }
        Task::Measure { gate: None, .. } if rows.is_empty() && storm(&results).is_some() => {
            UNDECIDED
        }

        Task::Measure {
            gate: Some(gate), ..
        }
        | Task::Check(gate) => gate.status(),
        Task::Measure { .. } if rows.iter().any(RunRecord::is_undecided) => UNDECIDED,
        Task::Measure { .. }
            if runs.missing_data().unfinished_search.is_some()
                && results.iter().any(is_blocked) =>
        {
            UNDECIDED
        }
        Task::Measure { .. } if Proof::new(runs).ignored_parameter().is_some() => UNDECIDED,
        Task::Measure { .. } => SUCCESS,
    }
}

fn are_only_killed(runs: &[RunRecord]) -> bool {
    runs.iter().any(RunRecord::is_undecided)
        && runs.iter().all(|run| run.is_ok() || run.is_undecided())
}

fn is_flaky(runs: &SweepRuns) -> bool {
    Proof::new(runs)
        .failures()
        .iter()
        .any(|failure| failure.is_flaky())
}

fn is_blocked(result: &ChallengeResult<'_, '_>) -> bool {
    matches!(
        result.outcome,
        ChallengeOutcome::Undecided(Doubt::Machine(_) | Doubt::FarTooSlow(_))
    )
}

/// Returns how the run has ended whose messages have decided one of the `results`.
fn storm(results: &[ChallengeResult<'_, '_>]) -> Option<RunEnd> {
    results.iter().find_map(|result| match result.outcome {
        ChallengeOutcome::Missed(Miss::Storm(run))
        | ChallengeOutcome::Undecided(Doubt::Storm(run)) => Some(run.storm()?.ending),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use bench_data::record::Status;

    use super::*;
    use crate::proof::tests::{LIMITS, proven, row};
    use crate::runs::Purpose;
    use crate::runs::SkipReason;
    use crate::{View, conclude};

    /// A timeout beyond the recovery, which explains a loss by itself.
    const TOO_LONG_MS: u64 = 20_000;

    /// Returns the statuses of `sweep`, of `plot` with a gate that fails, and of `confirm` with correct runs.
    fn statuses(sweep: &SweepRuns) -> [u8; 3] {
        let conclusions = conclude(sweep, View::new(std::slice::from_ref(&LIMITS)));
        [
            Task::Measure {
                gate: None,
                lacks_runs: false,
            },
            Task::Check(&Gate::Fail(Vec::new())),
            Task::Confirm {
                fresh: &proven(),
                are_within_limits: true,
            },
        ]
        .map(|task| exit_status(task, &conclusions))
    }

    #[test]
    fn the_status_follows_the_blame_and_who_has_chosen_the_value() {
        // The failed run, and then the statuses if it was only tried, and if it was listed.
        for (record, tried, listed) in [
            (row(900, Status::Ok), [0, 3, 0], [0, 3, 0]),
            (row(900, Status::Invalid), [1, 1, 1], [1, 1, 1]),
            (row(TOO_LONG_MS, Status::LostValues), [0, 3, 0], [1, 1, 0]),
            (row(900, Status::RunnerFailed), [0, 3, 0], [1, 3, 0]),
            (row(900, Status::TimedOut), [0, 3, 0], [4, 3, 0]),
        ] {
            let status = record.measured.status;
            let mut search = proven();
            search.add(Purpose::Search, [record.clone()]);
            assert_eq!(statuses(&search), tried, "{status}");

            let mut grid = proven();
            grid.add_row(record);
            assert_eq!(statuses(&grid), listed, "{status}");
        }
    }

    #[test]
    fn with_answer_only_a_rejected_value_does_not_fail_the_sweep() {
        let mut sweep = proven();
        sweep.missing_data_mut().skip_reason = Some(SkipReason::OnRequest);
        sweep.add_row(row(TOO_LONG_MS, Status::LostValues));
        assert_eq!(statuses(&sweep), [0, 3, 0]);

        sweep.add_row(row(900, Status::Invalid));
        assert_eq!(statuses(&sweep), [1, 1, 1]);
    }
}
