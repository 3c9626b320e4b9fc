//! A judgement in the terms of `maelstrom test`: its last line, and its exit status.

use bench_harness::checker::Validity;
use bench_runner::judge::{Answer, Cause, Class, Judgement};
use bench_runner::runner::FAILED_STATUS;

/// Maelstrom's exit status for a run that ended without results.
pub const CRASHED_STATUS: u8 = 255;

/// The exit status of a replay whose plan no longer tests the node.
pub(crate) const STALE_STATUS: u8 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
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

impl Verdict {
    /// `validity` is that of Maelstrom's checkers, if the run has results.
    pub(super) fn new(judgement: &Judgement, validity: Option<Validity>) -> Verdict {
        let has = |cause| judgement.findings().has(&cause);
        match judgement.answer() {
            Answer::Pass(_) => Verdict::Passed,
            _ if has(Cause::Interrupted) => Verdict::Interrupted,
            Answer::Fail(_) if has(Cause::Crash) || has(Cause::SetUp) => Verdict::Crashed,
            Answer::Fail(failures) => {
                let is_challenge = failures
                    .iter()
                    .all(|finding| finding.class == Class::Challenge);
                if is_challenge && validity == Some(Validity::Valid) {
                    Verdict::ChallengeFailed
                } else {
                    Verdict::Invalid
                }
            }
            Answer::Undecided(_) if has(Cause::NotStarted) => Verdict::NotStarted,
            Answer::Undecided(doubt) if validity.is_none() && doubt.doubt.is_none() => {
                Verdict::RunnerFailed
            }
            Answer::Undecided(_) if has(Cause::StalePlan) => Verdict::Stale,
            Answer::Undecided(_) => Verdict::Unknown,
        }
    }

    /// Returns whether the verdict points to a bug in the node, so that the run is worth reproducing.
    pub fn blames_node(self) -> bool {
        matches!(
            self,
            Verdict::ChallengeFailed | Verdict::Invalid | Verdict::Unknown | Verdict::Crashed
        )
    }

    pub(super) fn exit_status(self) -> u8 {
        match self {
            Verdict::Passed => 0,
            Verdict::ChallengeFailed | Verdict::Invalid => Validity::Invalid.exit_status(),
            Verdict::Unknown => Validity::Unknown.exit_status(),
            Verdict::Crashed | Verdict::NotStarted => CRASHED_STATUS,
            Verdict::Stale => STALE_STATUS,
            Verdict::RunnerFailed | Verdict::Interrupted => FAILED_STATUS,
        }
    }
}
