//! The patterns of faults that a run can follow. Each is an aim and the effect that it sets off.

use bench_harness::schedule::Direction;

use crate::search::message_types::Wanted;

/// When a fault begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Aim {
    /// At the start of a window. The fault then also shapes the first election.
    Window,
    At(Wanted),
    /// At one of the first outputs of a process.
    Outputs,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    /// Isolates the node, and heals the one before it.
    Isolate,
    /// A partial partition: two nodes cannot reach each other, but both reach the rest.
    Bridge,
    /// Delays what the node sends in reaction to the message, so that it stays longer between two roles.
    Linger,
    /// Kills the node, and restarts it before the others react.
    Restart,
    Pause,
    Clock,
    Delay,
    /// Delays the message, and isolates its sender once it has arrived, so that nothing repairs its damage.
    Straggle,
    /// Delays the message, and isolates its receiver meanwhile, so that the old message is the first that it gets.
    Stale,
    /// Delays the message for longer than a node may wait.
    Timeout,
    Duplicate,
}

impl Effect {
    /// Returns whether the effect is on the triggering message.
    pub(super) fn is_on_message(self) -> bool {
        matches!(
            self,
            Effect::Delay | Effect::Straggle | Effect::Stale | Effect::Timeout | Effect::Duplicate
        )
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Tactic {
    pub(super) name: &'static str,
    /// How often it is drawn for each [`Design`](super::design::Design).
    pub(super) weights: [u64; 3],
    pub(super) aim: Aim,
    pub(super) effect: Effect,
    /// Choices for the number of faults in the time that the nodes take to recover.
    pub(super) frequencies: [f64; 2],
    /// Choices for the longest time from an event to its fault, in round trips. Empty if it follows at once.
    pub(super) lags: &'static [u32],
}

/// Each fault has time to play out.
const SPARSE: [f64; 2] = [0.3, 0.5];
const REGULAR: [f64; 2] = [0.7, 2.0];
/// Nearly every rare event gets a fault.
const DENSE: [f64; 2] = [3.0, 8.0];

const SHORT_LAGS: &[u32] = &[0, 0, 1];

const SENDS_PROMISE: Aim = Aim::At(Wanted::Promise(Direction::Sends));
const RECEIVES_PROMISE: Aim = Aim::At(Wanted::Promise(Direction::Receives));

impl Tactic {
    /// Restarts the voter of [`Tactic::RIVALS`] right after a promise, which it forgets unless it has persisted it.
    pub(super) const AMNESIA: Tactic =
        Tactic::new("amnesia", [0; 3], SENDS_PROMISE, Effect::Restart, DENSE);
    /// Two nodes compete for a quorum, and only the nodes between them keep both from winning.
    pub(super) const RIVALS: Tactic =
        Tactic::new("rivals", [4, 6, 0], Aim::Window, Effect::Bridge, SPARSE);
    /// A node is cut off as it acknowledges a write, so its successor may not know that the write is committed.
    pub(super) const VANISH: Tactic = Tactic::new(
        "vanish",
        [2, 1, 2],
        Aim::At(Wanted::Acknowledgement),
        Effect::Isolate,
        REGULAR,
    )
    .lagging(SHORT_LAGS);
    /// Only for runs with stalls: a node acknowledges a write that a race has kept from its disk.
    pub(super) const RETRACT: Tactic = Tactic::new(
        "retract",
        [0; 3],
        Aim::At(Wanted::Acknowledgement),
        Effect::Restart,
        DENSE,
    );
    /// Only for the events of [`Probes`](super::Probes).
    pub(super) const LINGER: Tactic =
        Tactic::new("linger", [0; 3], RECEIVES_PROMISE, Effect::Linger, DENSE);

    pub(super) const ALL: &[Tactic] = &[
        // Each new leader is deposed with entries that it has not replicated, or not committed.
        Tactic::new(
            "depose",
            [3, 1, 1],
            RECEIVES_PROMISE,
            Effect::Isolate,
            DENSE,
        )
        .lagging(&[1, 3, 6]),
        Tactic::VANISH,
        Tactic::RIVALS,
        Tactic::new(
            "straggle",
            [3, 1, 1],
            Aim::At(Wanted::Request),
            Effect::Straggle,
            REGULAR,
        ),
        Tactic::new("stale", [3, 1, 1], RECEIVES_PROMISE, Effect::Stale, SPARSE),
        Tactic::new(
            "delay",
            [1, 4, 2],
            Aim::At(Wanted::BetweenServers),
            Effect::Delay,
            DENSE,
        ),
        Tactic::new(
            "timeout",
            [6; 3],
            Aim::At(Wanted::WithService),
            Effect::Timeout,
            REGULAR,
        ),
        Tactic::new(
            "duplicate",
            [2; 3],
            Aim::At(Wanted::BetweenNodes),
            Effect::Duplicate,
            DENSE,
        ),
        Tactic::new(
            "crash-point",
            [1, 1, 6],
            Aim::Outputs,
            Effect::Restart,
            SPARSE,
        ),
        Tactic::new("pause", [2; 3], Aim::At(Wanted::Any), Effect::Pause, SPARSE)
            .lagging(SHORT_LAGS),
        Tactic::new(
            "clock",
            [4; 3],
            Aim::At(Wanted::Any),
            Effect::Clock,
            REGULAR,
        ),
    ];

    const fn new(
        name: &'static str,
        weights: [u64; 3],
        aim: Aim,
        effect: Effect,
        frequencies: [f64; 2],
    ) -> Tactic {
        Tactic {
            name,
            weights,
            aim,
            effect,
            frequencies,
            lags: &[],
        }
    }

    const fn lagging(self, lags: &'static [u32]) -> Tactic {
        Tactic { lags, ..self }
    }
}
