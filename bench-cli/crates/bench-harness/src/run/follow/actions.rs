//! Begins and ends the plan's faults on links and processes, and records them as nemesis operations.
//!
//! Each nemesis operation is recorded as completing instantly. The nemesis thus performs one operation at a
//! time in the history, even when faults overlap.

use std::time::Duration;

use node::Time;

use crate::address::{ClientId, NodeId};
use crate::function::Function;
use crate::payload::Payload;
use crate::plan::Outage;
use crate::run::Run;
use crate::run::faults::Link;

/// A change that a fault has scheduled, such as killing a node or healing the links that the fault cut.
#[derive(Debug)]
pub(super) enum Effect {
    Cut(Vec<Link>, Duration),
    /// Heals all links, and then cuts these.
    CutOnly(Vec<Link>, Duration),
    Heal(Vec<Link>),
    Kill(NodeId, Outage),
    Restart(NodeId),
    Pause(NodeId, Duration),
    Resume(NodeId),
    Clock(NodeId, i64),
}

/// The state of a node's faults.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeState {
    pub(super) boot: Boot,
    pub(super) restarts: u32,
    /// The number of messages that the current process has sent in the main phase.
    pub(super) sent: u64,
    /// The time at which the latest pause ends, or `None` if the current process has never been paused.
    pub(super) paused_until: Option<Time>,
    /// The time at which the killed node is due to restart, or `None` if the node is alive.
    dead_until: Option<Time>,
    /// The index of the history event that completed the node's most recent `start` operation.
    start_event: u32,
}

/// The progress of a restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Boot {
    /// No restart is in progress.
    #[default]
    Done,
    /// The driver has yet to start the process.
    Launching,
    /// The process has started, and the given client is waiting for its reply to `init`.
    Init(ClientId),
}

impl<P: Payload> Run<P> {
    pub(super) fn apply(&mut self, now: Time, effect: Effect) {
        match effect {
            Effect::Cut(links, duration) => self.cut(now, links, duration),
            Effect::CutOnly(links, duration) => {
                self.heal_all(now);
                self.cut(now, links, duration);
            }
            Effect::Heal(links) => self.heal_links(now, &links),
            Effect::Kill(node, outage) => self.kill_for(now, node, outage, Run::kill_process),
            Effect::Restart(node) => self.restart_node(now, node),
            Effect::Pause(node, duration) => self.pause_node(now, node, duration),
            Effect::Resume(node) => self.resume_node(now, node),
            Effect::Clock(node, offset_ms) => self.progress.clock_changes.push_back((node, offset_ms)),
        }
    }

    /// Returns the links between `side` and the other nodes, in both directions.
    pub(super) fn links_around(&self, side: &[NodeId]) -> Vec<Link> {
        let others = self.nodes().filter(|node| !side.contains(node));
        others.flat_map(|other| side.iter().flat_map(move |&node| [(node, other), (other, node)])).collect()
    }

    fn cut(&mut self, now: Time, mut links: Vec<Link>, duration: Duration) {
        links.retain(|(src, dest)| src != dest);
        if self.cut_links(&links) {
            self.record_cuts(now);
        }
        self.progress.schedule(now + duration, Effect::Heal(links));
    }

    fn heal_all(&mut self, now: Time) {
        // A pending heal would otherwise end a later cut of the same link.
        self.progress.effects.retain(|_, effect| !matches!(effect, Effect::Heal(_)));
        if !self.network.cut_links.is_empty() {
            self.stop_partition(now);
        }
    }

    /// Keeps a node dead for at least the outage. `kill` is called if it is alive.
    pub(super) fn kill_for(
        &mut self,
        now: Time,
        node: NodeId,
        outage: Outage,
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
        if outage.is_power_loss() {
            self.cut_power(now, node);
        }
        let duration = outage.downtime();
        self.set_boot(node, Boot::Done);
        let state = &mut self.progress.nodes[node.index()];
        state.dead_until = state.dead_until.max(Some(now + duration));
        self.progress.schedule(now + duration, Effect::Restart(node));
    }

    fn restart_node(&mut self, now: Time, node: NodeId) {
        let state = &mut self.progress.nodes[node.index()];
        if state.dead_until.take_if(|until| *until <= now).is_none() {
            return;
        }
        *state = NodeState {
            boot: Boot::Launching,
            restarts: state.restarts + 1,
            start_event: self.history.next_index() + 1,
            ..NodeState::default()
        };
        self.start_process(node);
        self.record_process(now, Function::Start, node, "started");
    }

    /// Handles the restart of a node, to which `client` has just sent `init`. Requests sent to the old
    /// process will never be answered, so their clients give up at once, as they would after a connection
    /// reset.
    pub(in crate::run) fn handle_planned_restart(&mut self, now: Time, node: NodeId, client: ClientId) {
        self.set_boot(node, Boot::Init(client));
        for thread in (node.index()..self.threads.len()).step_by(self.names.len()) {
            if let Some(client) = self.threads[thread].client() {
                self.abandon_request(client);
                self.complete_timeout(now, thread);
            }
        }
    }

    /// Ends a restart. `is_ok` is false if `init` failed or timed out.
    pub(in crate::run) fn finish_planned_restart(&mut self, node: NodeId, is_ok: bool) {
        self.set_boot(node, Boot::Done);
        if !is_ok {
            let result = self.results_value([(node, "init-failed")]);
            self.history.set_value(self.progress.nodes[node.index()].start_event, result);
        }
    }

    /// Sets the node's restart state. If a client was still waiting for the node's reply to `init`, it stops
    /// waiting.
    fn set_boot(&mut self, node: NodeId, boot: Boot) {
        if let Boot::Init(client) = std::mem::replace(&mut self.progress.nodes[node.index()].boot, boot) {
            self.abandon_request(client);
        }
    }

    fn pause_node(&mut self, now: Time, node: NodeId, duration: Duration) {
        if self.is_dead(node) {
            return;
        }
        if self.set_paused(node, true) {
            self.record_process(now, Function::Pause, node, "paused");
        }
        let state = &mut self.progress.nodes[node.index()];
        state.paused_until = state.paused_until.max(Some(now + duration));
        self.progress.schedule(now + duration, Effect::Resume(node));
    }

    fn resume_node(&mut self, now: Time, node: NodeId) {
        let is_over = self.progress.nodes[node.index()].paused_until.is_some_and(|until| until <= now);
        if is_over && self.set_paused(node, false) {
            self.record_process(now, Function::Resume, node, "resumed");
        }
    }
}
