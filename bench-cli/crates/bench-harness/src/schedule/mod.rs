//! A run as an explicit plan: its operations, faults and stalls. [`Run::set_plan`](crate::run::Run::set_plan)
//! executes it.
//!
//! Entries do not depend on each other, so any subset of a plan is also a valid plan. A correct node
//! shows no anomaly in any plan, but a very small one may still fail Maelstrom's checks for lack of
//! evidence. For example, a lone `cas` never succeeds, which `:stats` rejects. The checkers also reject a set
//! history without additions, and transactions that are all independent of each other.
//!
//! # Text format
//!
//! ```text
//! # Comments begin with '#'. Lines that begin with `test` or `source` are skipped.
//! 12ms  client 0  write [0 3]
//! 40ms  stall n1 at main.go:30 for 4ms
//! 1s  partition n0 n2 for 500ms
//! after 1.2s when n1 sends append_entries  isolate it for 800ms
//! after 2s when any node receives request_vote  delay the message by 300ms
//! between 3s and 4s when any node receives vote_ok with granted = true  12ms later isolate only it for 2s
//! 5s  slow from n0 to n1 by 700ms for 3s
//! when n2 reaches output 3 after restart 1  kill it for 1ms
//! when n1 reaches output 0  power off it mid-write for 1ms
//! ```
//!
//! Each line has one entry. Times count from the moment at which all nodes have answered `init`. A time or
//! duration is a decimal number with the unit `s`, `ms`, `us` or `ns`. Keywords may have any letter case.
//! A name, type or location that is not a plain word is written as a JSON string.
//!
//! | entry | meaning |
//! |---|---|
//! | `TIME client N FUNCTION [VALUE]` | an operation; the value is EDN, as in `history.edn` |
//! | `TIME stall NODE at LOCATION for DURATION` | a thread is held at a line |
//! | `option NAME` | a [`PlanOption`] |
//! | `TIME ACTION` | a fault at a time |
//! | `[after TIME] when NODE sends TYPE ACTION` | a fault at the first such message; `NODE` may be `any node` |
//! | `[after TIME] when NODE receives TYPE ACTION` | the same, at the receiver |
//! | `… TYPE with FIELD = true ACTION` | the same, for a message with this boolean field; also `false` |
//! | `between TIME and TIME when …` | the same, but no fault if there is no such message in time |
//! | `when NODE reaches output N [after restart N] ACTION` | a fault at an output of one process |
//!
//! A `TARGET` is a node's name, `it` (the node after `when`) or `peer` (the other end of the message). After
//! `when`, an action on nodes or links may begin with `DURATION later`.
//!
//! | action | meaning |
//! |---|---|
//! | `isolate TARGET for DURATION` | cuts the node's links to all other nodes |
//! | `isolate only TARGET for DURATION` | the same, and heals all other cuts |
//! | `partition NODE… for DURATION` | cuts the links between these nodes and the rest |
//! | `cut from TARGET to TARGET for DURATION` | cuts one link in one direction |
//! | `slow from TARGET to TARGET by DELAY for DURATION` | delays the messages of one link in one direction |
//! | `kill TARGET for DURATION` | kills the node, and restarts it after the duration |
//! | `power off TARGET for DURATION` | the same, and the node may lose what it has not synced |
//! | `power off it mid-write for DURATION` | after an output: waits for a write that spans two sectors, and tears it |
//! | `pause TARGET for DURATION` | suspends the node |
//! | `clock TARGET +DURATION`, `clock TARGET -DURATION` | offsets the node's wall clock |
//! | `delay the message by DURATION` | delays a message between two nodes, or a node and a service |
//! | `drop the message`, `duplicate the message` | loses or repeats a message between two nodes |

mod long_partition;
mod operations;
mod read;
#[cfg(test)]
mod tests;
mod words;
mod write;

use std::collections::BTreeSet;
use std::time::Duration;

pub use self::read::PlanError;
use crate::address::NodeId;
use crate::function::Function;
use crate::history::OpValue;

/// Everything that clients and the nemesis do in a run's main phase. Times count from the moment at which all
/// nodes have answered `init`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    pub operations: Vec<PlannedOperation>,
    pub faults: Vec<PlannedFault>,
    pub stalls: Vec<PlannedStall>,
    pub options: BTreeSet<PlanOption>,
}

/// A change of how a plan is executed. Plans that do not ask for it keep their runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PlanOption {
    /// Stalls at time 0 are armed when their node starts, and so can hold it during `init` and `topology`.
    EarlyStalls,
    /// A restarted process is seeded by its node and its time, so that deleting another kill leaves its random draws.
    StableRestarts,
    /// A Go node blocks in its reads, as in real time. Another thread then runs its timers while the reader is stalled.
    BlockingStdin,
    /// The JVM and .NET use only their quick compilers, as in a run without a plan.
    QuickJit,
}

crate::named!(
    PlanOption, "option",
    EarlyStalls => "early-stalls", StableRestarts => "stable-restarts", BlockingStdin => "blocking-stdin",
    QuickJit => "quick-jit"
);

impl Plan {
    /// Sorts each list by time, which is the order of the text format. Simultaneous entries keep their order.
    pub fn sort(&mut self) {
        self.operations.sort_by_key(|operation| operation.at);
        self.faults.sort_by_key(|fault| fault.trigger.sort_key());
        self.stalls.sort_by_key(|stall| stall.from);
    }

    pub fn kills_nodes(&self) -> bool {
        self.faults
            .iter()
            .any(|fault| matches!(fault.action, FaultAction::Kill { .. }))
    }
}

/// A client operation.
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedOperation {
    /// The time at which to invoke the operation. The invocation is postponed while the client is busy, or
    /// while its node is restarting and has not answered `init`.
    pub at: Duration,
    /// The client thread. Its node is `client % nodes`.
    pub client: usize,
    pub function: Function,
    /// The invocation's value, as in the history.
    pub value: OpValue,
}

/// A fault that fires at most once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedFault {
    pub trigger: Trigger,
    /// The time from the trigger to the action. It is zero for a timed fault, a crash point, and an action on
    /// the message.
    pub lag: Duration,
    pub action: FaultAction,
}

impl PlannedFault {
    /// Returns whether the fault kills a process at one of that process's own outputs.
    pub(crate) fn is_crash_point(&self) -> bool {
        let (Trigger::Output { node, .. }, FaultAction::Kill { node: target, .. }) =
            (&self.trigger, &self.action)
        else {
            return false;
        };
        [FaultTarget::Subject, FaultTarget::Node(*node)].contains(target)
    }

    /// Returns a fault that acts as soon as it is triggered.
    pub fn new(trigger: Trigger, action: FaultAction) -> PlannedFault {
        PlannedFault {
            trigger,
            lag: Duration::ZERO,
            action,
        }
    }
}

/// The event at which a fault fires. One message can fire several faults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trigger {
    At(Duration),
    /// Fires at the first matching message to which the fault's action can be applied.
    Message {
        /// Messages before this time do not trigger the fault.
        from: Duration,
        /// Nor do messages from this time on.
        until: Option<Duration>,
        /// The sender or receiver. `None` matches any node.
        node: Option<NodeId>,
        direction: Direction,
        /// The body's `type`.
        kind: String,
        /// A boolean field that the body must have, such as whether a vote is granted.
        flag: Option<Flag>,
    },
    /// Fires when one process of a node has produced `outputs` outputs. If the action kills that same
    /// process, the fault is called a crash point, and the driver counts the outputs. Otherwise the run
    /// counts the messages that the process sends in the main phase.
    Output {
        node: NodeId,
        /// Selects one of the node's processes by the number of restarts before it: 0 for the first process.
        start: u32,
        outputs: u64,
    },
}

impl Trigger {
    /// Returns the earliest time at which the trigger can fire. Output triggers have no time, so they sort
    /// last.
    fn sort_key(&self) -> Duration {
        match *self {
            Trigger::At(time) | Trigger::Message { from: time, .. } => time,
            Trigger::Output { .. } => Duration::MAX,
        }
    }
}

/// The name and value of a boolean field.
pub type Flag = (String, bool);

/// Whether a fault is triggered by sending a message or by receiving it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Direction {
    Sends,
    Receives,
}

/// The node that a fault affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultTarget {
    Node(NodeId),
    /// The node that sent or received the triggering message.
    Subject,
    /// The other node involved in the triggering message. Only messages between two nodes have a peer.
    Peer,
}

/// What a fault does. Overlapping faults add up: a link or a node recovers when its last fault ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultAction {
    /// Cuts the links between one node and all others.
    Isolate {
        node: FaultTarget,
        duration: Duration,
    },
    /// Heals all cuts, and then isolates one node. A series of these moves a partition from node to node.
    IsolateOnly {
        node: FaultTarget,
        duration: Duration,
    },
    /// Cuts the links between `side` and the other nodes.
    Partition {
        side: Vec<NodeId>,
        duration: Duration,
    },
    /// Cuts one link in one direction.
    Cut {
        src: FaultTarget,
        dest: FaultTarget,
        duration: Duration,
    },
    /// Adds `delay` to the latency of one link in one direction.
    Slow {
        src: FaultTarget,
        dest: FaultTarget,
        delay: Duration,
        duration: Duration,
    },
    /// Kills a node, and restarts it after `downtime`.
    Kill {
        node: FaultTarget,
        downtime: Duration,
        loss: DataLoss,
    },
    /// Suspends a node's process.
    Pause {
        node: FaultTarget,
        duration: Duration,
    },
    /// Delays the triggering message, so that later messages can overtake it. Messages to or from clients
    /// cannot be delayed.
    Delay(Duration),
    /// Drops the triggering message. Applies only to messages between two nodes.
    Drop,
    /// Delivers the triggering message twice. Applies only to messages between two nodes.
    Duplicate,
    /// Offsets a node's wall clock. The run passes this on to the driver.
    Clock { node: FaultTarget, offset_ms: i64 },
}

/// What a killed node's files may lose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataLoss {
    /// Only the process dies.
    None,
    /// A power loss: the node may lose what it has not synced.
    Unsynced,
    /// A power loss that waits, from its crash point on, for a write that spans two sectors, and tears it.
    TornWrite,
}

impl FaultAction {
    /// Returns a kill that leaves the node's files as they are.
    pub fn kill(node: FaultTarget, downtime: Duration) -> FaultAction {
        FaultAction::Kill {
            node,
            downtime,
            loss: DataLoss::None,
        }
    }

    pub fn is_power_loss(&self) -> bool {
        matches!(
            self,
            FaultAction::Kill {
                loss: DataLoss::Unsynced | DataLoss::TornWrite,
                ..
            }
        )
    }

    /// Returns whether the action applies to the triggering message, and not to nodes.
    pub fn is_on_message(&self) -> bool {
        matches!(
            self,
            FaultAction::Delay(_) | FaultAction::Drop | FaultAction::Duplicate
        )
    }

    /// Returns whether the action refers to the triggering message, or to its sender or receiver. Such an
    /// action cannot be used with [`Trigger::At`], which involves no message.
    pub(crate) fn needs_message(&self) -> bool {
        self.is_on_message()
            || self
                .targets()
                .iter()
                .any(|target| !matches!(target, FaultTarget::Node(_)))
    }

    /// Returns the nodes that the action names, in order.
    pub(crate) fn targets(&self) -> Vec<FaultTarget> {
        match self {
            FaultAction::Isolate { node, .. }
            | FaultAction::IsolateOnly { node, .. }
            | FaultAction::Kill { node, .. }
            | FaultAction::Pause { node, .. }
            | FaultAction::Clock { node, .. } => vec![*node],
            FaultAction::Partition { side, .. } => {
                side.iter().copied().map(FaultTarget::Node).collect()
            }
            FaultAction::Cut { src, dest, .. } | FaultAction::Slow { src, dest, .. } => {
                vec![*src, *dest]
            }
            FaultAction::Delay(_) | FaultAction::Drop | FaultAction::Duplicate => Vec::new(),
        }
    }
}

/// A stall: one of a node's threads is suspended for a while at a given line of source code. The driver
/// carries out stalls.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedStall {
    pub node: NodeId,
    /// The earliest time at which the stall can begin.
    pub from: Duration,
    /// The source location at which the thread is suspended, such as `main.go:30`.
    pub location: String,
    pub duration: Duration,
}

/// A planned fault whose trigger has occurred.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FiredFault {
    /// The index in [`Plan::faults`].
    pub index: usize,
    /// The time of the trigger.
    pub at: Duration,
    /// The nodes that the fault affected. If the action applies to a message, these are the message's sender
    /// and receiver, excluding services.
    pub nodes: Vec<NodeId>,
}
