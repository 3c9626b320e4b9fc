//! A run as an explicit plan, in the types of earlier releases. They convert to and from those of
//! [`schedule`], which describes the text format.

use std::time::Duration;

use super::plan as view;
use crate::address::NodeId;
use crate::payload::Payload;
use crate::run::Run;
use crate::schedule::{self, DataLoss};
pub use crate::schedule::{
    Direction, FiredFault, Flag, PlanError, PlannedOperation, PlannedStall, Target, Trigger,
};
use crate::settings::Settings;

/// A view of [`schedule::Plan`], without its options.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    pub operations: Vec<PlannedOperation>,
    pub faults: Vec<PlannedFault>,
    pub stalls: Vec<PlannedStall>,
}

/// A view of [`schedule::PlannedFault`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedFault {
    pub trigger: Trigger,
    pub lag: Duration,
    pub action: FaultAction,
}

/// A view of [`schedule::FaultAction`]. The duration of a kill encodes an [`Outage`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultAction {
    Isolate {
        node: Target,
        duration: Duration,
    },
    IsolateOnly {
        node: Target,
        duration: Duration,
    },
    Partition {
        side: Vec<NodeId>,
        duration: Duration,
    },
    Cut {
        src: Target,
        dest: Target,
        duration: Duration,
    },
    Slow {
        src: Target,
        dest: Target,
        delay: Duration,
        duration: Duration,
    },
    Kill {
        node: Target,
        duration: Duration,
    },
    Pause {
        node: Target,
        duration: Duration,
    },
    Delay(Duration),
    Drop,
    Duplicate,
    Clock {
        node: Target,
        offset_ms: i64,
    },
}

/// What the duration of a [`FaultAction::Kill`] stands for. A power loss adds 2^40 s to the downtime, and a torn
/// write 2^41 s.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outage {
    downtime: Duration,
    loss: DataLoss,
}

impl Outage {
    const MARK: Duration = Duration::from_secs(1 << 40);

    pub fn new(downtime: Duration, is_power_loss: bool) -> Outage {
        Outage {
            downtime,
            loss: if is_power_loss {
                DataLoss::Unsynced
            } else {
                DataLoss::None
            },
        }
    }

    /// Returns a power loss that waits, from its crash point on, for a write that spans two sectors, and tears it.
    pub fn mid_write(downtime: Duration) -> Outage {
        Outage {
            downtime,
            loss: DataLoss::TornWrite,
        }
    }

    /// Decodes the duration of a kill.
    pub fn of(duration: Duration) -> Outage {
        match duration.as_secs() / Outage::MARK.as_secs() {
            1 => Outage::new(duration - Outage::MARK, true),
            2 => Outage::mid_write(duration - 2 * Outage::MARK),
            _ => Outage::new(duration, false),
        }
    }

    pub fn is_mid_write(self) -> bool {
        self.loss == DataLoss::TornWrite
    }

    pub fn downtime(self) -> Duration {
        self.downtime
    }

    pub fn is_power_loss(self) -> bool {
        self.loss != DataLoss::None
    }

    /// Returns the action that inflicts this outage on a node.
    pub fn on(self, node: Target) -> FaultAction {
        let mark =
            Outage::MARK * (u32::from(self.is_power_loss()) + u32::from(self.is_mid_write()));
        FaultAction::Kill {
            node,
            duration: self.downtime + mark,
        }
    }
}

/// Implements `From` from the types of one module to those of the other, which differ only in their kills.
macro_rules! convert {
    ($from:ident => $to:ident, Kill $kill:tt => $converted:expr) => {
        impl From<$from::Plan> for $to::Plan {
            fn from($from::Plan { operations, faults, stalls, .. }: $from::Plan) -> Self {
                let mut plan = Self::default();
                (plan.operations, plan.stalls) = (operations, stalls);
                plan.faults = faults.into_iter().map(Into::into).collect();
                plan
            }
        }

        impl From<$from::PlannedFault> for $to::PlannedFault {
            fn from($from::PlannedFault { trigger, lag, action }: $from::PlannedFault) -> Self {
                Self { trigger, lag, action: action.into() }
            }
        }

        impl From<$from::FaultAction> for $to::FaultAction {
            fn from(action: $from::FaultAction) -> Self {
                use $from::FaultAction as Source;
                match action {
                    Source::Isolate { node, duration } => Self::Isolate { node, duration },
                    Source::IsolateOnly { node, duration } => Self::IsolateOnly { node, duration },
                    Source::Partition { side, duration } => Self::Partition { side, duration },
                    Source::Cut { src, dest, duration } => Self::Cut { src, dest, duration },
                    Source::Slow { src, dest, delay, duration } => Self::Slow { src, dest, delay, duration },
                    Source::Kill $kill => $converted,
                    Source::Pause { node, duration } => Self::Pause { node, duration },
                    Source::Delay(delay) => Self::Delay(delay),
                    Source::Drop => Self::Drop,
                    Source::Duplicate => Self::Duplicate,
                    Source::Clock { node, offset_ms } => Self::Clock { node, offset_ms },
                }
            }
        }
    };
}

convert!(schedule => view, Kill { node, downtime, loss } => Outage { downtime, loss }.on(node));
convert!(view => schedule, Kill { node, duration } => {
    let Outage { downtime, loss } = Outage::of(duration);
    Self::Kill { node, downtime, loss }
});

impl Plan {
    /// Parses a plan for the nodes in `names`.
    ///
    /// # Errors
    /// See [`schedule::Plan::from_text`].
    pub fn from_text(text: &str, names: &[String], settings: &Settings) -> Result<Plan, PlanError> {
        schedule::Plan::from_text(text, names, settings).map(Plan::from)
    }

    pub fn generate_operations(settings: &Settings, seed: u64) -> Vec<PlannedOperation> {
        schedule::Plan::generate_operations(settings, seed)
    }

    pub fn sort(&mut self) {
        let mut plan = schedule::Plan::from(std::mem::take(self));
        plan.sort();
        *self = plan.into();
    }

    pub fn to_text(&self, names: &[String]) -> String {
        schedule::Plan::from(self.clone()).to_text(names)
    }
}

impl PlannedFault {
    pub fn new(trigger: Trigger, action: FaultAction) -> PlannedFault {
        PlannedFault {
            trigger,
            lag: Duration::ZERO,
            action,
        }
    }

    pub fn to_text(&self, names: &[String]) -> String {
        schedule::PlannedFault::from(self.clone()).to_text(names)
    }
}

impl FaultAction {
    pub fn is_power_loss(&self) -> bool {
        schedule::FaultAction::from(self.clone()).is_power_loss()
    }

    pub fn is_on_message(&self) -> bool {
        schedule::FaultAction::from(self.clone()).is_on_message()
    }

    pub fn needs_message(&self) -> bool {
        schedule::FaultAction::from(self.clone()).needs_message()
    }

    pub fn targets(&self) -> Vec<Target> {
        schedule::FaultAction::from(self.clone()).targets()
    }
}

impl<P: Payload> Run<P> {
    /// Replaces the generator's operations and faults with those of `plan`; see [`Run::set_plan`].
    pub fn follow(&mut self, plan: Plan) {
        self.set_plan(plan.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_view_encodes_the_loss_of_a_kill_in_its_duration() {
        let text = "1s  kill n0 for 1ms\n2s  power off n0 for 2ms\n\
                    when n0 reaches output 0  power off n0 mid-write for 3ms\n";
        let names = ["n0".to_owned()];
        let plan = Plan::from_text(text, &names, &Settings::default()).unwrap();
        let kills = [(0, 1), (1 << 40, 2), (1 << 41, 3)].map(|(mark, millis)| FaultAction::Kill {
            node: Target::Node(NodeId(0)),
            duration: Duration::from_secs(mark) + Duration::from_millis(millis),
        });
        assert_eq!(
            plan.faults
                .iter()
                .map(|fault| fault.action.clone())
                .collect::<Vec<_>>(),
            kills
        );
        assert_eq!(kills.map(|kill| kill.is_power_loss()), [false, true, true]);
        assert_eq!(plan.to_text(&names), text);
    }
}
