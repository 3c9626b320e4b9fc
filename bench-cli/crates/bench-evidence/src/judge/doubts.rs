//! Which circumstance of a run puts which finding in doubt. `INTERNALS.md` shows the same table.
//!
//! A circumstance is never a fault of the node, so no fault excuses another. None puts a wrong value in doubt.

use serde::{Deserialize, Serialize};

use super::Cause;

/// Something about a run that could explain a finding although the node is correct.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Circumstance {
    /// The run is a plan, or was drawn by a search, and may have very few operations.
    SmallRun,
    /// Only the history is known, without the number of nodes.
    UnknownNodes,
    /// Messages were delivered so late that requests can have timed out.
    BusyMachine,
    /// A paused node answered a client that had left, so that nothing more was read from it.
    Pause,
    /// The latency is higher than the node must tolerate, and messages were still in flight at the end.
    SlowNetwork,
    MessageLoss,
    /// The final reads came earlier than under Maelstrom, while a value was still spreading.
    ShortRecovery,
    /// Requests that timed out could not be repeated after the run.
    NoLivenessCheck,
    /// Clients repeated requests after the run, which they never do under Maelstrom.
    RepeatedRequests,
    /// A node polled without sleeping, so that simulated time advanced in large steps.
    Polling,
}

/// What a doubt does to a pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Weight {
    /// The finding is to be expected. The run can pass by what it did check.
    Expected,
    /// The run is undecided. A search can pass by its other runs.
    Run,
    /// The node itself may be at fault, so a search with this run is undecided, too.
    Search,
}

impl Circumstance {
    #[cfg(test)]
    pub(crate) const ALL: [Circumstance; 10] = {
        use Circumstance::*;
        [
            SmallRun,
            UnknownNodes,
            BusyMachine,
            Pause,
            SlowNetwork,
            MessageLoss,
            ShortRecovery,
            NoLivenessCheck,
            RepeatedRequests,
            Polling,
        ]
    };

    /// Returns whether a correct node can have a finding with this cause under this circumstance.
    pub(crate) const fn explains(self, cause: &Cause) -> bool {
        use Cause::*;
        let is_timeout = matches!(cause, NeverSucceeded | Availability | NoFinalRead);
        let is_absence = is_timeout || matches!(cause, Omission(_) | MissingValues);
        let is_silence = matches!(cause, Stuck | NeverAnswered);
        match self {
            Circumstance::SmallRun => matches!(cause, NeverSucceeded | NoFinalRead | Undecided),
            Circumstance::UnknownNodes | Circumstance::MessageLoss => {
                matches!(cause, MissingValues)
            }
            Circumstance::ShortRecovery => matches!(cause, Omission(_) | MissingValues),
            Circumstance::BusyMachine => is_timeout,
            Circumstance::Pause | Circumstance::SlowNetwork => is_absence,
            Circumstance::NoLivenessCheck => is_silence,
            Circumstance::RepeatedRequests => matches!(cause, BrokeAfterRun),
            Circumstance::Polling => {
                is_absence
                    || is_silence
                    || matches!(
                        cause,
                        Crash | SetUp | Storm | StrayLine | BrokeAfterRun | Limits
                    )
            }
        }
    }

    pub(crate) const fn weight(self) -> Weight {
        use Circumstance::*;
        match self {
            SmallRun | UnknownNodes => Weight::Expected,
            BusyMachine | Pause | SlowNetwork | MessageLoss | ShortRecovery | NoLivenessCheck => {
                Weight::Run
            }
            RepeatedRequests | Polling => Weight::Search,
        }
    }

    /// Returns a clause that can follow "but".
    pub(crate) const fn reason(self) -> &'static str {
        match self {
            Circumstance::SmallRun => "the run is too small to tell",
            Circumstance::UnknownNodes => "the number of nodes is unknown",
            Circumstance::BusyMachine => "a busy machine delivered messages late",
            Circumstance::Pause => "a node was not read after a pause",
            Circumstance::SlowNetwork => "messages were still in flight on a slow network",
            Circumstance::MessageLoss => "random losses can delay a value for any time",
            Circumstance::ShortRecovery => "it was still spreading after the short recovery",
            Circumstance::NoLivenessCheck => "the requests could not be repeated after the run",
            Circumstance::RepeatedRequests => "Maelstrom repeats no request",
            Circumstance::Polling => {
                "a node polls without sleeping, and the time steps for that may be the cause"
            }
        }
    }
}
