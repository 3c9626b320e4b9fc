//! The faults that wait for a message or an output, indexed so that a message costs no more in a longer plan.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use crate::address::{Address, NodeId};
use crate::schedule::{DataLoss, Direction, FaultAction, FaultTarget, Flag, PlannedFault, Trigger};

/// How long the main phase keeps waiting for faults whose triggering message or output has not occurred, once
/// the rest of the plan has finished.
const TRIGGER_TIMEOUT: Duration = Duration::from_secs(2);

/// Who may be at the other end of a fault's message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Peers {
    Nodes,
    /// Nodes may rely on a service's messages arriving exactly once, so those are only delayed.
    Servers,
    All,
}

impl Peers {
    fn of(action: &FaultAction) -> Peers {
        match action {
            FaultAction::Delay(_) => Peers::Servers,
            _ if action.is_on_message() || action.targets().contains(&FaultTarget::Peer) => {
                Peers::Nodes
            }
            _ => Peers::All,
        }
    }

    fn include(self, peer: Address) -> bool {
        match peer {
            Address::Node(_) => true,
            Address::Service(_) => self != Peers::Nodes,
            Address::Client(_) => self == Peers::All,
        }
    }
}

/// A node, and the number of its restarts.
type Process = (NodeId, u32);
type Group = (Direction, Option<NodeId>, Option<Flag>, Peers);
/// The faults that wait for one type of message. A message fires all faults of a group, or none.
type Groups = Vec<(Group, Vec<usize>)>;

/// Faults are known by their index in the plan.
#[derive(Debug, Default)]
pub(super) struct Pending {
    faults: BTreeMap<usize, PlannedFault>,
    /// The faults at messages whose time has not come.
    future: BTreeSet<(Duration, usize)>,
    by_type: HashMap<String, Groups>,
    by_output: BTreeMap<Process, BTreeSet<(u64, usize)>>,
    /// The faults that kill a process at one of its own outputs, which the driver counts.
    crash_points: BTreeMap<Process, BTreeSet<(u64, usize)>>,
    /// Until when each fault is awaited at least.
    deadlines: BTreeSet<(Duration, usize)>,
    /// The faults without a window that ends.
    open_ended: BTreeSet<usize>,
}

fn deadline(trigger: &Trigger) -> Duration {
    match trigger {
        Trigger::Message { from, until, .. } => until.unwrap_or(*from + TRIGGER_TIMEOUT),
        Trigger::At(_) | Trigger::Output { .. } => Duration::ZERO,
    }
}

impl Pending {
    pub(super) fn add(&mut self, index: usize, fault: PlannedFault) {
        match fault.trigger {
            Trigger::At(_) => return,
            Trigger::Message { from, .. } => self.future.insert((from, index)),
            Trigger::Output {
                node,
                start,
                outputs,
            } => {
                let all = if fault.is_crash_point() {
                    &mut self.crash_points
                } else {
                    &mut self.by_output
                };
                all.entry((node, start))
                    .or_default()
                    .insert((outputs, index))
            }
        };
        if !matches!(fault.trigger, Trigger::Message { until: Some(_), .. }) {
            self.open_ended.insert(index);
        }
        self.deadlines.insert((deadline(&fault.trigger), index));
        self.faults.insert(index, fault);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.faults.is_empty()
    }

    pub(super) fn remove(&mut self, index: usize) -> Option<PlannedFault> {
        let fault = self.faults.remove(&index)?;
        self.deadlines.remove(&(deadline(&fault.trigger), index));
        self.open_ended.remove(&index);
        Some(fault)
    }

    /// Returns the time at which a run that has been idle since `idle_since` gives up on these faults.
    pub(super) fn deadline(&self, idle_since: Duration) -> Duration {
        let open_ended = if self.open_ended.is_empty() {
            Duration::ZERO
        } else {
            idle_since + TRIGGER_TIMEOUT
        };
        self.deadlines
            .last()
            .map_or(Duration::ZERO, |(deadline, _)| *deadline)
            .max(open_ended)
    }

    /// Returns the earliest crash point of a process: its outputs, its index, its downtime and its loss.
    pub(super) fn crash_point(&self, process: Process) -> Option<(u64, usize, Duration, DataLoss)> {
        self.crash_points
            .get(&process)?
            .iter()
            .find_map(|&(outputs, index)| match self.faults.get(&index)?.action {
                FaultAction::Kill { downtime, loss, .. } => Some((outputs, index, downtime, loss)),
                _ => None,
            })
    }

    /// Returns the faults that a process triggers with its message number `sent`.
    pub(super) fn take_at_output(
        &mut self,
        process: Process,
        sent: u64,
        peer: Address,
    ) -> Vec<usize> {
        let Some(waiting) = self.by_output.get_mut(&process) else {
            return Vec::new();
        };
        let applies =
            |(_, index): &(u64, usize)| Peers::of(&self.faults[index].action).include(peer);
        let due: Vec<(u64, usize)> = waiting
            .range(..=(sent, usize::MAX))
            .copied()
            .filter(applies)
            .collect();
        due.into_iter()
            .filter(|entry| waiting.remove(entry))
            .map(|(_, index)| index)
            .collect()
    }

    /// Returns the faults that a message of type `kind` triggers at `subject`.
    pub(super) fn take_at_message(
        &mut self,
        now: Duration,
        (subject, direction, peer): (NodeId, Direction, Address),
        kind: &str,
        has_flag: impl Fn(&Flag) -> bool,
    ) -> Vec<usize> {
        while let Some(&(_, index)) = self.future.first().filter(|(from, _)| *from <= now) {
            self.future.pop_first();
            if let PlannedFault {
                trigger:
                    Trigger::Message {
                        node,
                        direction,
                        kind,
                        flag,
                        ..
                    },
                action,
                ..
            } = &self.faults[&index]
            {
                let group = (*direction, *node, flag.clone(), Peers::of(action));
                let groups = self.by_type.entry(kind.clone()).or_default();
                match groups.iter_mut().find(|(other, _)| *other == group) {
                    Some((_, indices)) => indices.push(index),
                    None => groups.push((group, vec![index])),
                }
            }
        }
        let Some(groups) = self.by_type.get_mut(kind) else {
            return Vec::new();
        };
        let matching = groups.extract_if(.., |((wanted, node, flag, peers), _)| {
            *wanted == direction
                && node.is_none_or(|node| node == subject)
                && peers.include(peer)
                && flag.as_ref().is_none_or(&has_flag)
        });
        let is_over = |index: &usize| matches!(self.faults[index].trigger, Trigger::Message { until: Some(until), .. } if until <= now);
        matching
            .flat_map(|(_, indices)| indices)
            .filter(|index| !is_over(index))
            .collect()
    }
}
