//! A judgement in the terms of `maelstrom test`: its last line, and its exit status.

use bench_evidence::judge::{Answer, Cause, Class, Judgement};
use bench_harness::checker::Validity;
use bench_runner::runner::FAILED_STATUS;

/// Maelstrom's exit status for a run that ended without results.
pub const CRASHED_STATUS: u8 = 255;

/// The exit status of a replay whose plan no longer tests the node.
pub(crate) const STALE_STATUS: u8 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SuiteVerdict {
    Passed,
    /// The history is valid, but the run misses a requirement of its challenge.
    ChallengeFailed,
    Invalid,
    /// The checker cannot decide, a finding is in doubt, or the run has checked nothing.
    Unknown,
    /// A node crashed or could not be set up.
    Crashed,
    /// The node's program could not be executed.
    NotStarted,
    /// The runner could not continue, through no fault of the nodes.
    RunnerFailed,
    Interrupted,
    /// The plan no longer tests the node.
    Stale,
}

impl SuiteVerdict {
    /// `validity` is that of Maelstrom's checkers, if the run has results.
    pub(super) fn new(judgement: &Judgement, validity: Option<Validity>) -> SuiteVerdict {
        let has = |cause| judgement.findings().has(&cause);
        match judgement.answer() {
            Answer::Pass(_) => SuiteVerdict::Passed,
            _ if has(Cause::Interrupted) => SuiteVerdict::Interrupted,
            Answer::Fail(_) if has(Cause::Crash) || has(Cause::SetUp) => SuiteVerdict::Crashed,
            Answer::Fail(failures) => {
                let is_challenge = failures
                    .iter()
                    .all(|finding| finding.class == Class::Challenge);
                if is_challenge && validity == Some(Validity::Valid) {
                    SuiteVerdict::ChallengeFailed
                } else {
                    SuiteVerdict::Invalid
                }
            }
            Answer::Undecided(_) if has(Cause::NotStarted) => SuiteVerdict::NotStarted,
            Answer::Undecided(doubt) if validity.is_none() && doubt.doubt.is_none() => {
                SuiteVerdict::RunnerFailed
            }
            Answer::Undecided(_) if has(Cause::StalePlan) => SuiteVerdict::Stale,
            Answer::Undecided(_) => SuiteVerdict::Unknown,
        }
    }

    /// Returns whether the verdict points to a bug in the node, so that the run is worth reproducing.
    pub fn blames_node(self) -> bool {
        matches!(
            self,
            SuiteVerdict::ChallengeFailed
                | SuiteVerdict::Invalid
                | SuiteVerdict::Unknown
                | SuiteVerdict::Crashed
        )
    }

    pub(super) fn exit_status(self) -> u8 {
        match self {
            SuiteVerdict::Passed => 0,
            SuiteVerdict::ChallengeFailed | SuiteVerdict::Invalid => {
                Validity::Invalid.exit_status()
            }
            SuiteVerdict::Unknown => Validity::Unknown.exit_status(),
            SuiteVerdict::Crashed | SuiteVerdict::NotStarted => CRASHED_STATUS,
            SuiteVerdict::Stale => STALE_STATUS,
            SuiteVerdict::RunnerFailed | SuiteVerdict::Interrupted => FAILED_STATUS,
        }
    }
}
