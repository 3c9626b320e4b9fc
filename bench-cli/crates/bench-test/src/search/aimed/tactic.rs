//! The patterns of faults that a run can follow.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tactic {
    /// Isolates a node as it receives a promise, and heals the node before it. Each new leader is thus deposed
    /// with entries that it has not replicated, or not committed.
    Depose,
    /// Restarts a node within milliseconds of its sending a promise, which it breaks unless it has saved it.
    Amnesia,
    /// Kills a node for long enough that the others react.
    Crash,
    /// Kills processes at one of their first outputs.
    CrashPoints,
    /// Kills all nodes at once, so that none can restore another.
    Blackout,
    Pause,
    /// A partial partition: two nodes cannot reach each other, but both reach the rest.
    Bridge,
    /// A bridge and a blackout together. Two nodes then compete for a quorum, and only the nodes between them
    /// keep both from winning.
    Rivals,
    /// A slow node and a blackout together. The answers to its first attempt at a quorum then arrive during its
    /// next.
    Latecomer,
    /// Cuts one direction of a link.
    Cut,
    Partition,
    /// Delays all messages to or from one node, which then acts on the past.
    Slow,
    /// Delays a message, and isolates its sender once it has arrived, so that nothing repairs its damage.
    Straggler,
    Delay,
    Drop,
    Duplicate,
    Clock,
}

impl Tactic {
    /// How often each tactic is drawn, relative to the other allowed ones.
    pub(super) const WEIGHTS: [(Tactic, u64); 17] = [
        (Tactic::Depose, 6),
        (Tactic::Amnesia, 4),
        (Tactic::Crash, 2),
        (Tactic::CrashPoints, 2),
        (Tactic::Blackout, 1),
        (Tactic::Pause, 3),
        (Tactic::Bridge, 2),
        (Tactic::Rivals, 1),
        (Tactic::Cut, 1),
        (Tactic::Partition, 2),
        (Tactic::Latecomer, 2),
        (Tactic::Slow, 3),
        (Tactic::Straggler, 3),
        (Tactic::Delay, 2),
        (Tactic::Drop, 1),
        (Tactic::Duplicate, 3),
        (Tactic::Clock, 5),
    ];

    /// Returns whether the tactic affects only messages between nodes.
    pub(super) fn is_on_links(self) -> bool {
        use Tactic::{Bridge, Cut, Depose, Drop, Duplicate, Latecomer, Partition, Rivals, Slow, Straggler};
        matches!(
            self,
            Depose | Bridge | Rivals | Latecomer | Cut | Partition | Slow | Straggler | Drop | Duplicate
        )
    }

    pub(super) fn kills(self) -> bool {
        use Tactic::{Amnesia, Blackout, Crash, CrashPoints, Latecomer, Rivals};
        matches!(self, Amnesia | Blackout | Crash | CrashPoints | Rivals | Latecomer)
    }

    /// Returns whether the tactic acts on the triggering message.
    pub(super) fn is_on_message(self) -> bool {
        matches!(self, Tactic::Straggler | Tactic::Delay | Tactic::Drop | Tactic::Duplicate)
    }
}
