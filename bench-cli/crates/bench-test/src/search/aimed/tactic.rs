//! The patterns of faults that a run can follow. Each is an aim and the effects that it sets off.

use bench_harness::schedule::Direction;

use crate::search::message_types::Wanted;

/// When a fault begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Aim {
    AnyTime,
    /// At the start of a window, which the fault fills. It then also shapes the first election.
    Window,
    At(Wanted),
    /// Mostly at a message, and sometimes at any time.
    AnyMessage,
    /// At one of the first outputs of a process.
    Outputs,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    /// Isolates the node, and heals the one before it.
    Isolate,
    /// A partial partition: two nodes cannot reach each other, but both reach the rest.
    Bridge,
    /// Cuts one direction of a link.
    Cut,
    Partition,
    /// Delays all messages to or from one node, which then acts on the past.
    Slow,
    /// Delays what the node sends in reaction to the message, so that it stays longer between two roles.
    Linger,
    /// Kills the node for long enough that the others react.
    Crash,
    /// Kills the node, and restarts it before the others react.
    Restart,
    /// Cuts the power in the middle of a write.
    Tear,
    /// Restarts all nodes at once, so that none can restore another.
    Blackout,
    Pause,
    Clock,
    Delay,
    /// Delays the message, and isolates its sender once it has arrived, so that nothing repairs its damage.
    Straggle,
    /// Delays the message for longer than a node may wait.
    Timeout,
    Drop,
    Duplicate,
}

impl Effect {
    pub(super) fn kills(self) -> bool {
        matches!(self, Effect::Crash | Effect::Restart | Effect::Tear | Effect::Blackout)
    }

    /// Returns whether the effect is only on messages between nodes.
    pub(super) fn is_on_links(self) -> bool {
        !self.kills() && !matches!(self, Effect::Pause | Effect::Clock | Effect::Delay | Effect::Timeout)
    }

    /// Returns whether the effect is on the triggering message.
    pub(super) fn is_on_message(self) -> bool {
        matches!(self, Effect::Delay | Effect::Straggle | Effect::Timeout | Effect::Drop | Effect::Duplicate)
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Tactic {
    pub(super) name: &'static str,
    /// How often it is drawn, relative to the other allowed ones.
    pub(super) weight: u64,
    pub(super) aim: Aim,
    pub(super) effects: &'static [Effect],
    /// Choices for the number of faults in the time that the nodes take to recover.
    pub(super) frequencies: &'static [f64],
}

const RARE: &[f64] = &[0.1, 0.3];
const SPARSE: &[f64] = &[0.3, 0.5];
const REGULAR: &[f64] = &[0.3, 0.6, 1.0];
const VARIED: &[f64] = &[0.3, 0.6, 2.0];
const FREQUENT: &[f64] = &[1.0, 3.0, 3.0];
const DENSE: &[f64] = &[1.0, 4.0, 16.0];

impl Tactic {
    /// A node breaks a promise that it has just sent, unless it has saved it.
    pub(super) const AMNESIA: Tactic =
        Tactic::new("amnesia", 4, Aim::At(Wanted::Promise(Direction::Sends)), &[Effect::Restart], FREQUENT);
    /// Two nodes compete for a quorum, and only the nodes between them keep both from winning.
    pub(super) const RIVALS: Tactic =
        Tactic::new("rivals", 1, Aim::Window, &[Effect::Bridge, Effect::Blackout], SPARSE);
    pub(super) const SLOW: Tactic = Tactic::new("slow", 3, Aim::Window, &[Effect::Slow], SPARSE);

    /// A node is cut off as it acknowledges a write, so its successor may not know that the write is committed.
    pub(super) const VANISH: Tactic =
        Tactic::new("vanish", 1, Aim::At(Wanted::Acknowledgement), &[Effect::Isolate], FREQUENT);
    /// Only for runs with stalls: a node acknowledges a write that a race has kept from its disk.
    pub(super) const RETRACT: Tactic =
        Tactic::new("retract", 0, Aim::At(Wanted::Acknowledgement), &[Effect::Restart], FREQUENT);
    /// Only for the events of [`Probes`](super::Probes).
    pub(super) const LINGER: Tactic = Tactic::new("linger", 0, Aim::AnyMessage, &[Effect::Linger], FREQUENT);

    pub(super) const ALL: &[Tactic] = &[
        // Each new leader is deposed with entries that it has not replicated, or not committed.
        Tactic::new("depose", 6, Aim::At(Wanted::Promise(Direction::Receives)), &[Effect::Isolate], FREQUENT),
        Tactic::VANISH,
        Tactic::AMNESIA,
        Tactic::new("crash", 2, Aim::AnyMessage, &[Effect::Crash], REGULAR),
        Tactic::new("crash-point", 2, Aim::Outputs, &[Effect::Restart], RARE),
        // What a node makes of a torn write may show only after its next restart.
        Tactic::new("tear", 1, Aim::Outputs, &[Effect::Tear], RARE),
        Tactic::new("blackout", 1, Aim::AnyMessage, &[Effect::Blackout], RARE),
        Tactic::new("pause", 3, Aim::AnyMessage, &[Effect::Pause], REGULAR),
        Tactic::new("clock", 5, Aim::AnyMessage, &[Effect::Clock], VARIED),
        Tactic::new("bridge", 2, Aim::Window, &[Effect::Bridge], RARE),
        Tactic::RIVALS,
        Tactic::SLOW,
        // The answers to a node's first attempt at a quorum arrive during its next.
        Tactic::new("slow-start", 2, Aim::Window, &[Effect::Slow, Effect::Blackout], SPARSE),
        Tactic::new("partition", 2, Aim::AnyTime, &[Effect::Partition], VARIED),
        Tactic::new("cut", 1, Aim::At(Wanted::BetweenNodes), &[Effect::Cut], VARIED),
        Tactic::new("straggle", 3, Aim::At(Wanted::Request), &[Effect::Straggle], SPARSE),
        Tactic::new("delay", 2, Aim::At(Wanted::BetweenServers), &[Effect::Delay], DENSE),
        Tactic::new("timeout", 6, Aim::At(Wanted::WithService), &[Effect::Timeout], VARIED),
        Tactic::new("drop", 1, Aim::At(Wanted::BetweenNodes), &[Effect::Drop], DENSE),
        Tactic::new("duplicate", 3, Aim::At(Wanted::BetweenNodes), &[Effect::Duplicate], DENSE),
    ];

    const fn new(
        name: &'static str,
        weight: u64,
        aim: Aim,
        effects: &'static [Effect],
        frequencies: &'static [f64],
    ) -> Tactic {
        Tactic { name, weight, aim, effects, frequencies }
    }

    pub(super) fn has(self, property: fn(Effect) -> bool) -> bool {
        self.effects.iter().copied().any(property)
    }
}
