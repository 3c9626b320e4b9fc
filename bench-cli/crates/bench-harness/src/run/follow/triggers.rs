//! Decides when a plan's faults fire, by matching their triggers against messages, output counts and
//! times.

use std::time::Duration;

use node::Time;
use serde_json::Value as Json;

use crate::address::{Address, NodeId};
use crate::network::Delivery;
use crate::network::planned::Fate;
use crate::payload::Payload;
use crate::run::Run;
use crate::run::faults::Effect;
use crate::schedule::{
    DataLoss, Direction, FaultAction, FaultTarget, FiredFault, Flag, PlannedFault,
};

/// How long a node may keep running after receiving a message that triggers a kill or a pause. This gives it
/// time to handle the message.
const HANDLING_TIME: Duration = Duration::from_millis(2);

/// A message, as seen by the node that sends or receives it.
#[derive(Debug)]
struct Sighting<'a, P> {
    subject: NodeId,
    direction: Direction,
    peer: Address,
    payload: &'a P,
}

impl<P: Payload> Run<P> {
    /// Returns the number of outputs after which the driver must kill `node` and call [`Run::handle_killed`],
    /// if any. `start` is the number of times that the node has been restarted: 0 for its first process.
    pub fn crash_point(&self, node: NodeId, start: u32) -> Option<u64> {
        self.progress
            .aimed
            .crash_point((node, start))
            .map(|(outputs, ..)| outputs)
    }

    /// Returns whether that crash point waits for a write to tear.
    pub fn crashes_mid_write(&self, node: NodeId, start: u32) -> bool {
        self.progress
            .aimed
            .crash_point((node, start))
            .is_some_and(|(.., loss)| loss == DataLoss::TornWrite)
    }

    /// Fires the crash point at which the driver has killed a node, and returns its downtime and loss.
    pub(in crate::run) fn fire_crash_point(
        &mut self,
        now: Time,
        node: NodeId,
    ) -> Option<(Duration, DataLoss)> {
        let start = self.faults.nodes[node.index()].restarts;
        let Some((_, index, downtime, loss)) = self.progress.aimed.crash_point((node, start))
        else {
            return self.progress.unlisted_crash;
        };
        self.progress.aimed.remove(index);
        self.note_fired(now, index, vec![node]);
        Some((downtime, loss))
    }

    pub(super) fn fire_timed(&mut self, now: Time, index: usize, fault: &PlannedFault) {
        if let Some(nodes) = self.resolve(&fault.action, None) {
            self.fire(now, now, index, fault, nodes);
        }
    }

    /// Returns whether a fault is waiting for a message or an output.
    pub(in crate::run) fn awaits_triggers(&self) -> bool {
        !self.progress.aimed.is_empty()
    }

    /// Fires the faults that sending a message triggers. Returns their effect on it, and that of slow links.
    pub(in crate::run) fn fire_at_send(
        &mut self,
        now: Time,
        src: Address,
        dest: Address,
        payload: &P,
    ) -> Fate {
        let Address::Node(subject) = src else {
            return Fate::default();
        };
        let mut fate = Fate::default();
        if self.awaits_triggers() && self.is_armed() {
            self.faults.nodes[subject.index()].sent += 1;
            fate = self.fire_aimed(
                now,
                &Sighting {
                    subject,
                    direction: Direction::Sends,
                    peer: dest,
                    payload,
                },
            );
        }
        Fate {
            delay: fate.delay.saturating_add(self.slowness(now, subject, dest)),
            ..fate
        }
    }

    /// Fires the faults that receiving a message triggers, and returns their effect on it.
    pub(in crate::run) fn fire_at_delivery(&mut self, now: Time, delivery: &Delivery<P>) -> Fate {
        if !self.awaits_triggers() || !self.is_armed() {
            return Fate::default();
        }
        let (subject, peer, payload) = (delivery.dest, delivery.src, &delivery.payload);
        self.fire_aimed(
            now,
            &Sighting {
                subject,
                direction: Direction::Receives,
                peer,
                payload,
            },
        )
    }

    /// Returns the delay that slow links add to a message. They are fast again after the main phase.
    fn slowness(&self, now: Time, src: NodeId, dest: Address) -> Duration {
        if !self.is_armed() {
            return Duration::ZERO;
        }

        let links = self.progress.slow_links.iter();
        let own = links.filter(|((from, to), time, _)| {
            (*from, Address::Node(*to)) == (src, dest) && time.contains(&now)
        });
        own.map(|(.., delay)| *delay).sum()
    }

    /// Returns whether one of the plan's pauses or delays may have made a reply from `src` late.
    pub(in crate::run) fn may_be_delayed(&self, src: Address) -> bool {
        self.progress.has_delayed
            || matches!(src, Address::Node(node) if self.faults.nodes[node.index()].paused_until.is_some())
    }

    /// Fires all faults that `message` triggers, and returns their combined effect on the message.
    fn fire_aimed(&mut self, now: Time, message: &Sighting<'_, P>) -> Fate {
        let mut fate = Fate::default();
        let matching = self.take_triggered(now, message);
        let is_cut = |run: &Run<P>| match message.peer {
            Address::Node(peer) => run.network.cut_links.contains(&(message.subject, peer)),
            Address::Client(_) | Address::Service(_) => false,
        };
        let was_cut = is_cut(self);
        let stop_at = if message.direction == Direction::Receives {
            now + HANDLING_TIME
        } else {
            now
        };
        for index in matching {
            let Some(fault) = self.progress.aimed.remove(index) else {
                continue;
            };
            let Some(nodes) = self.resolve(&fault.action, Some(message)) else {
                continue;
            };
            match fault.action {
                FaultAction::Delay(delay) => fate.delay = fate.delay.saturating_add(delay),
                FaultAction::Drop => fate.is_dropped = true,
                FaultAction::Duplicate => fate.duplicates += 1,
                _ => {}
            }
            self.fire(now, stop_at, index, &fault, nodes);
            // Wake the run, so that it checks whether the main phase can end now that this fault has fired.
            self.wake = now;
        }
        Fate {
            is_spared: !was_cut && is_cut(self),
            ..fate
        }
    }

    /// Returns the indices of the faults that a message triggers, in order.
    fn take_triggered(&mut self, now: Time, message: &Sighting<'_, P>) -> Vec<usize> {
        let &Sighting {
            subject,
            direction,
            peer,
            payload,
        } = message;
        let (pending, process) = (
            &mut self.progress.aimed,
            &self.faults.nodes[subject.index()],
        );
        let has_flag =
            |(name, value): &Flag| payload.body().get(name).and_then(Json::as_bool) == Some(*value);
        let mut indices = pending.take_at_message(
            now.saturating_since(self.origin),
            (subject, direction, peer),
            &payload.kind().unwrap_or_default(),
            has_flag,
        );
        if direction == Direction::Sends {
            indices.extend(pending.take_at_output((subject, process.restarts), process.sent, peer));
        }
        indices.sort_unstable();
        indices
    }

    /// Returns the nodes that the action affects, or `None` if it cannot apply to this message.
    fn resolve(
        &self,
        action: &FaultAction,
        message: Option<&Sighting<'_, P>>,
    ) -> Option<Vec<NodeId>> {
        if action.is_on_message() {
            let &Sighting {
                subject,
                direction,
                peer,
                ..
            } = message?;
            return match (peer, direction) {
                (Address::Node(peer), Direction::Sends) => Some(vec![subject, peer]),
                (Address::Node(peer), Direction::Receives) => Some(vec![peer, subject]),
                (Address::Service(_), _) => Some(vec![subject]),
                _ => None,
            };
        }
        let resolve = |target| match (target, message) {
            (FaultTarget::Node(node), _) => (node.index() < self.names.len()).then_some(node),
            (FaultTarget::Subject, Some(message)) => Some(message.subject),
            (
                FaultTarget::Peer,
                Some(&Sighting {
                    peer: Address::Node(peer),
                    ..
                }),
            ) => Some(peer),
            (FaultTarget::Subject | FaultTarget::Peer, _) => None,
        };
        action.targets().into_iter().map(resolve).collect()
    }

    /// Starts a fault that affects `nodes`, after its lag. Kills and pauses do not take effect before
    /// `stop_at`.
    fn fire(
        &mut self,
        now: Time,
        stop_at: Time,
        index: usize,
        fault: &PlannedFault,
        nodes: Vec<NodeId>,
    ) {
        let at = now + fault.lag;
        self.progress.has_delayed |= matches!(
            fault.action,
            FaultAction::Delay(_) | FaultAction::Slow { .. }
        );
        let effect = match fault.action {
            FaultAction::Slow {
                delay, duration, ..
            } => {
                self.progress
                    .slow_links
                    .retain(|(_, time, _)| time.end > now);
                self.progress
                    .slow_links
                    .push(((nodes[0], nodes[1]), at..at + duration, delay));
                None
            }
            FaultAction::Isolate { duration, .. } | FaultAction::Partition { duration, .. } => {
                Some(Effect::Cut(self.links_around(&nodes), duration))
            }
            FaultAction::IsolateOnly { duration, .. } => {
                Some(Effect::CutOnly(self.links_around(&nodes), duration))
            }
            FaultAction::Cut { duration, .. } => {
                Some(Effect::Cut(vec![(nodes[0], nodes[1])], duration))
            }
            FaultAction::Kill { downtime, loss, .. } => {
                Some(Effect::Kill(nodes[0], downtime, loss))
            }
            FaultAction::Pause { duration, .. } => Some(Effect::Pause(nodes[0], duration)),
            FaultAction::Clock { offset_ms, .. } => Some(Effect::Clock(nodes[0], offset_ms)),
            FaultAction::Delay(_) | FaultAction::Drop | FaultAction::Duplicate => None,
        };
        match effect {
            // Cut at once, so that the node's next messages are lost even if it sends them at the same time.
            Some(cut @ (Effect::Cut(..) | Effect::CutOnly(..))) if at == now => {
                self.apply(now, cut)
            }
            Some(stop @ (Effect::Kill(..) | Effect::Pause(..))) => {
                self.faults.schedule(at.max(stop_at), stop)
            }
            Some(effect) => self.faults.schedule(at, effect),
            None => {}
        }
        self.note_fired(now, index, nodes);
    }

    fn note_fired(&mut self, now: Time, index: usize, nodes: Vec<NodeId>) {
        self.progress.idle_since = None;
        self.progress.fired.push(FiredFault {
            index,
            at: now.saturating_since(self.origin),
            nodes,
        });
    }
}
