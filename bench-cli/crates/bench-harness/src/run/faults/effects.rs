//! The queue of effects: the changes to links and processes that are due at a time.
//!
//! A fault with a duration schedules its own end. Its beginning and its end are recorded as nemesis operations that
//! complete instantly, so that the history shows one operation at a time even when faults overlap.

use std::time::Duration;

use node::Time;

use super::{Boot, Link, NodeState};
use crate::address::NodeId;
use crate::function::Function;
use crate::generator::Due;
use crate::payload::Payload;
use crate::run::Run;
use crate::schedule::DataLoss;

/// A change that a fault has scheduled, such as killing a node or healing the links that the fault cut.
#[derive(Debug)]
pub(in crate::run) enum Effect {
    Cut(Vec<Link>, Duration),
    /// Heals all links, and then cuts these.
    CutOnly(Vec<Link>, Duration),
    Heal(Vec<Link>),
    Kill(NodeId, Duration, DataLoss),
    Restart(NodeId),
    Pause(NodeId, Duration),
    Resume(NodeId),
    Clock(NodeId, i64),
    /// An operation of the random nemesis. It has no duration, but lasts until a later one ends it.
    Nemesis(Due),
}

impl<P: Payload> Run<P> {
    /// Returns the time of the next effect or of the release of a delayed message, or [`Time::NEVER`].
    pub(in crate::run) fn next_effect(&self) -> Time {
        let effect = match self.faults.effects.first_key_value() {
            Some(((at, _), _)) if self.is_nemesis_free() => *at,
            _ => Time::NEVER,
        };
        effect
            .min(self.network.next_release())
            .min(self.services.next_release())
    }

    /// Returns whether an effect, a delayed message or a restart has yet to end.
    pub(in crate::run) fn has_pending_faults(&self) -> bool {
        self.next_effect() != Time::NEVER || self.faults.nodes.iter().any(NodeState::is_booting)
    }

    /// Applies the effects that are due.
    pub(in crate::run) fn apply_effects(&mut self, now: Time) {
        while self.is_nemesis_free()
            && let Some(due) = self
                .faults
                .effects
                .first_entry()
                .filter(|entry| entry.key().0 <= now)
        {
            let effect = due.remove();
            self.apply(now, effect);
        }
        self.network.release(now);
        self.services.release(now);
    }

    /// Applies an effect ahead of those in the queue.
    pub(in crate::run) fn apply(&mut self, now: Time, effect: Effect) {
        match effect {
            Effect::Cut(links, duration) => self.cut(now, links, duration),
            Effect::CutOnly(links, duration) => {
                self.heal_all(now);
                self.cut(now, links, duration);
            }
            Effect::Heal(links) => self.heal_links(now, &links),
            Effect::Kill(node, downtime, loss) => {
                self.kill_for(now, node, downtime, loss, Run::kill_process)
            }
            Effect::Restart(node) => self.restart_node(now, node),
            Effect::Pause(node, duration) => self.pause_node(now, node, duration),
            Effect::Resume(node) => self.resume_node(now, node),
            Effect::Clock(node, offset_ms) => {
                self.faults.clock_changes.push_back((node, offset_ms))
            }
            Effect::Nemesis(step) => self.perform(now, step),
        }
    }

    /// Returns the links between `side` and the other nodes, in both directions.
    pub(in crate::run) fn links_around(&self, side: &[NodeId]) -> Vec<Link> {
        let others = self.nodes().filter(|node| !side.contains(node));
        others
            .flat_map(|other| {
                side.iter()
                    .flat_map(move |&node| [(node, other), (other, node)])
            })
            .collect()
    }

    fn cut(&mut self, now: Time, mut links: Vec<Link>, duration: Duration) {
        links.retain(|(src, dest)| src != dest);
        if self.cut_links(&links) {
            self.record_cuts(now);
        }
        self.faults.schedule(now + duration, Effect::Heal(links));
    }

    fn heal_all(&mut self, now: Time) {
        // A pending heal would otherwise end a later cut of the same link.
        self.faults
            .effects
            .retain(|_, effect| !matches!(effect, Effect::Heal(_)));
        if !self.network.cut_links.is_empty() {
            self.stop_partition(now);
        }
    }

    /// Keeps a node dead for at least `downtime`. `kill` is called if it is alive.
    pub(super) fn kill_for(
        &mut self,
        now: Time,
        node: NodeId,
        downtime: Duration,
        loss: DataLoss,
        kill: fn(&mut Self, Time, NodeId),
    ) {
        if self.is_paused(node) {
            // Record a resume before the kill, so that the history shows the end of the pause.
            self.record_process(now, Function::Resume, node, "resumed");
        }
        if !self.is_dead(node) {
            kill(self, now, node);
            self.record_process(now, Function::Kill, node, "killed");
        }
        if loss != DataLoss::None {
            self.cut_power(now, node);
        }
        self.set_boot(node, Boot::Done);
        let state = &mut self.faults.nodes[node.index()];
        state.dead_until = state.dead_until.max(Some(now + downtime));
        self.faults.schedule(now + downtime, Effect::Restart(node));
    }

    fn restart_node(&mut self, now: Time, node: NodeId) {
        let state = &mut self.faults.nodes[node.index()];
        if state.dead_until.take_if(|until| *until <= now).is_none() {
            return;
        }
        self.start_process(node);
        self.faults.nodes[node.index()].start_event = self.history.next_index() + 1;
        self.record_process(now, Function::Start, node, "started");
    }

    fn pause_node(&mut self, now: Time, node: NodeId, duration: Duration) {
        if self.is_dead(node) {
            return;
        }
        if self.set_paused(node, true) {
            self.record_process(now, Function::Pause, node, "paused");
        }
        let state = &mut self.faults.nodes[node.index()];
        state.paused_until = state.paused_until.max(Some(now + duration));
        self.faults.schedule(now + duration, Effect::Resume(node));
    }

    fn resume_node(&mut self, now: Time, node: NodeId) {
        let is_over = self.faults.nodes[node.index()]
            .paused_until
            .is_some_and(|until| until <= now);
        if is_over && self.set_paused(node, false) {
            self.record_process(now, Function::Resume, node, "resumed");
        }
    }
}
