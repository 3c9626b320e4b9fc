//! Prints a plan in the text format.

use std::time::Duration;

use super::words::{duration, word};
use super::{
    DataLoss, Direction, FaultAction, FaultTarget, Plan, PlannedFault, PlannedOperation,
    PlannedStall, Trigger,
};
use crate::address::{Address, NodeId};
use crate::history::OpValue;

impl Plan {
    /// Formats the plan with one entry per line, sorted by time. `names` lists the nodes.
    pub fn to_text(&self, names: &[String]) -> String {
        let faults = self
            .faults
            .iter()
            .map(|fault| (fault.trigger.sort_key(), fault.to_text(names)));
        let stalls = self
            .stalls
            .iter()
            .map(|stall| (stall.from, stall.to_text(names)));
        let operations = self
            .operations
            .iter()
            .map(|operation| (operation.at, operation.to_text()));
        let mut lines: Vec<(Duration, String)> = faults.chain(stalls).chain(operations).collect();
        lines.sort_by_key(|(time, _)| *time);
        let options = self.options.iter().map(|option| format!("option {option}"));
        options
            .chain(lines.into_iter().map(|(_, line)| line))
            .map(|line| line + "\n")
            .collect()
    }
}

impl PlannedOperation {
    /// Formats the entry as a line of the text format.
    pub(crate) fn to_text(&self) -> String {
        let start = format!(
            "{}  client {}  {}",
            duration(self.at),
            self.client,
            self.function
        );
        match &self.value {
            OpValue::Nil | OpValue::Read(_) => start,
            OpValue::Element(element) => format!("{start} {}", element.number()),
            OpValue::Edn(value) => format!("{start} {value}"),
        }
    }
}

impl PlannedStall {
    /// Formats the entry as a line of the text format.
    pub fn to_text(&self, names: &[String]) -> String {
        let (node, location) = (name(self.node, names), word(&self.location));
        format!(
            "{}  stall {node} at {location} for {}",
            duration(self.from),
            duration(self.duration)
        )
    }
}

impl PlannedFault {
    /// Formats the entry as a line of the text format.
    pub fn to_text(&self, names: &[String]) -> String {
        let lag = if self.lag.is_zero() {
            String::new()
        } else {
            format!("{} later ", duration(self.lag))
        };
        format!(
            "{}  {lag}{}",
            trigger(&self.trigger, names),
            action(&self.action, names)
        )
    }
}

fn name(node: NodeId, names: &[String]) -> String {
    names
        .get(node.index())
        .map_or_else(|| Address::Node(node).to_string(), |name| word(name))
}

fn trigger(trigger: &Trigger, names: &[String]) -> String {
    match trigger {
        Trigger::At(time) => duration(*time),
        Trigger::Message {
            from,
            until,
            node,
            direction,
            kind,
            flag,
        } => {
            let node = node.map_or("any node".to_owned(), |node| name(node, names));
            let verb = if *direction == Direction::Sends {
                "sends"
            } else {
                "receives"
            };
            let window = match until {
                Some(until) => format!("between {} and {}", duration(*from), duration(*until)),
                None => format!("after {}", duration(*from)),
            };
            let flag = flag
                .as_ref()
                .map(|(name, value)| format!(" with {} = {value}", word(name)));
            format!(
                "{window} when {node} {verb} {}{}",
                word(kind),
                flag.unwrap_or_default()
            )
        }
        Trigger::Output {
            node,
            start,
            outputs,
        } => {
            let process = if *start == 0 {
                String::new()
            } else {
                format!(" after restart {start}")
            };
            format!(
                "when {} reaches output {outputs}{process}",
                name(*node, names)
            )
        }
    }
}

fn action(action: &FaultAction, names: &[String]) -> String {
    let target = |target: &FaultTarget| match target {
        FaultTarget::Node(node) => name(*node, names),
        FaultTarget::Subject => "it".to_owned(),
        FaultTarget::Peer => "peer".to_owned(),
    };
    let (fault, length) = match action {
        FaultAction::Isolate { node, duration } => (format!("isolate {}", target(node)), duration),
        FaultAction::IsolateOnly { node, duration } => {
            (format!("isolate only {}", target(node)), duration)
        }
        FaultAction::Partition { side, duration } => {
            let side: Vec<String> = side.iter().map(|node| name(*node, names)).collect();
            (format!("partition {}", side.join(" ")), duration)
        }
        FaultAction::Cut {
            src,
            dest,
            duration,
        } => (
            format!("cut from {} to {}", target(src), target(dest)),
            duration,
        ),
        FaultAction::Slow {
            src,
            dest,
            delay,
            duration: length,
        } => (
            format!(
                "slow from {} to {} by {}",
                target(src),
                target(dest),
                duration(*delay)
            ),
            length,
        ),
        FaultAction::Kill {
            node,
            downtime,
            loss,
        } => match loss {
            DataLoss::None => (format!("kill {}", target(node)), downtime),
            DataLoss::Unsynced => (format!("power off {}", target(node)), downtime),
            DataLoss::TornWrite => (format!("power off {} mid-write", target(node)), downtime),
        },
        FaultAction::Pause { node, duration } => (format!("pause {}", target(node)), duration),
        FaultAction::Delay(delay) => return format!("delay the message by {}", duration(*delay)),
        FaultAction::Drop => return "drop the message".to_owned(),
        FaultAction::Duplicate => return "duplicate the message".to_owned(),
        FaultAction::Clock { node, offset_ms } => {
            let sign = if *offset_ms < 0 { '-' } else { '+' };
            let offset = duration(Duration::from_millis(offset_ms.unsigned_abs()));
            return format!("clock {} {sign}{offset}", target(node));
        }
    };
    format!("{fault} for {}", duration(*length))
}
