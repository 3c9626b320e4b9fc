//! The fault engine: the state of processes and links, the changes that faults make to it, and their record in the
//! history. The random [`nemesis`] and a [plan](super::follow) only decide when to make which change. Both hand their
//! [`effects`] to one queue.

mod effects;
mod nemesis;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use node::Time;

pub(super) use self::effects::Effect;
use self::nemesis::Starting;
use super::Run;
use crate::address::{ClientId, NodeId};
use crate::edn::Value;
use crate::function::Function;
use crate::history::{Invocation, OpType, OpValue, Process};
use crate::nemesis::partition::Grudge;
use crate::nemesis::targets::Targets;
use crate::payload::Payload;

/// How long a node stays down after being killed at a crash point, that is, after a chosen number of outputs.
pub(super) const RESTART_DELAY: Duration = Duration::from_millis(100);

/// One direction of a link: `(sender, receiver)`.
pub(super) type Link = (NodeId, NodeId);

/// What the driver must do to a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProcessAction {
    /// Kill the process (SIGKILL).
    Kill,
    /// Restart the process, and then call [`Run::handle_started`].
    Start,
    /// Suspend the process (SIGSTOP).
    Pause,
    /// Resume the process (SIGCONT).
    Resume,
}

/// The state of a node's process, as the nemesis knows it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum ProcessState {
    #[default]
    Running,
    Paused,
    Dead,
}

/// The progress of a restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Boot {
    /// No restart is in progress.
    #[default]
    Done,
    /// The driver has yet to start the process.
    Launching,
    /// The process has started, and the given client is waiting for its reply to `init`.
    Init(ClientId),
}

/// The state of a node's current process.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeState {
    process: ProcessState,
    boot: Boot,
    pub(super) restarts: u32,
    /// The number of messages that the process has sent in the main phase, while faults waited for their triggers.
    pub(super) sent: u64,
    /// The time at which the latest pause with a duration ends, or `None` if the process has had none.
    pub(super) paused_until: Option<Time>,
    /// The time at which a kill with a downtime ends.
    dead_until: Option<Time>,
    /// When the node lost power, until the driver has applied that to its files.
    power_loss: Option<Time>,
    /// The index of the history event that completed the `start` operation of this node alone.
    start_event: u32,
}

impl NodeState {
    pub(super) fn is_booting(&self) -> bool {
        self.boot != Boot::Done
    }
}

#[derive(Debug, Default)]
pub(super) struct FaultState {
    pub(super) nodes: Vec<NodeState>,
    /// The pending effects, by time and then in the order in which they were scheduled.
    effects: BTreeMap<(Time, u64), Effect>,
    scheduled: u64,
    /// The nemesis's `start` operation in progress. No effect is applied until it completes.
    starting: Option<Starting>,
    /// The actions that the driver has not polled yet.
    actions: VecDeque<(NodeId, ProcessAction)>,
    clock_changes: VecDeque<(NodeId, i64)>,
    /// The number of active faults that cut each link.
    cuts: BTreeMap<Link, usize>,
}

impl FaultState {
    pub(super) fn new(nodes: usize) -> FaultState {
        FaultState {
            nodes: vec![NodeState::default(); nodes],
            ..FaultState::default()
        }
    }

    pub(super) fn schedule(&mut self, at: Time, effect: Effect) {
        self.scheduled += 1;
        self.effects.insert((at, self.scheduled), effect);
    }
}

impl<P: Payload> Run<P> {
    /// Returns the next action that the driver must apply to a process. Poll after every call that may
    /// advance the run.
    pub fn poll_process_action(&mut self) -> Option<(NodeId, ProcessAction)> {
        self.faults.actions.pop_front()
    }

    /// Returns the next node whose wall clock the driver must change, with the fault's offset in
    /// milliseconds. Poll together with [`Run::poll_process_action`].
    pub fn poll_clock_change(&mut self) -> Option<(NodeId, i64)> {
        self.faults.clock_changes.pop_front()
    }

    /// Returns whether the node has been killed and not yet restarted.
    pub(crate) fn is_dead(&self, node: NodeId) -> bool {
        self.faults.nodes[node.index()].process == ProcessState::Dead
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<P> {
        (0..self.names.len() as u32).map(NodeId)
    }

    /// Returns when a node lost power, if it has since its last start. The driver asks before each restart.
    pub fn take_power_loss(&mut self, node: NodeId) -> Option<Time> {
        self.faults.nodes[node.index()].power_loss.take()
    }

    /// Records that the driver killed a node at a crash point, and schedules the node's restart.
    pub fn handle_killed(&mut self, now: Time, node: NodeId) {
        match self.fire_crash_point(now, node) {
            Some((downtime, loss)) => self.kill_for(now, node, downtime, loss, Run::mark_dead),
            None => self.note_crash(now, node),
        }
    }

    /// Handles the restart of a node, to which `client` has just sent `init`.
    pub(super) fn handle_restart(&mut self, now: Time, node: NodeId, client: ClientId) {
        self.set_boot(node, Boot::Init(client));
        // Requests to the old process will never be answered. After Jepsen's `start` operation, their clients wait for
        // the timeout. After any other restart they give up at once, as they would after a connection reset.
        if self.is_nemesis_free() {
            for thread in (node.index()..self.threads.len()).step_by(self.names.len()) {
                if let Some(client) = self.threads[thread].client() {
                    self.abandon_request(client);
                    self.complete_timeout(now, thread);
                }
            }
        }
    }

    /// Handles a restarted node's reply to `init`. `is_ok` is false after an error or a timeout.
    pub(super) fn handle_restart_answer(
        &mut self,
        now: Time,
        node: NodeId,
        client: ClientId,
        is_ok: bool,
    ) {
        self.close_client(client);
        self.set_boot(node, Boot::Done);
        match &mut self.faults.starting {
            _ if is_ok => {}
            Some(starting) => starting.results[node.index()] = "init-failed",
            None => {
                let result = self.results_value([(node, "init-failed")]);
                self.history
                    .set_value(self.faults.nodes[node.index()].start_event, result);
            }
        }
        self.complete_start(now);
    }

    /// Sets the node's restart state. If a client was still waiting for the node's reply to `init`, it stops
    /// waiting.
    fn set_boot(&mut self, node: NodeId, boot: Boot) {
        if let Boot::Init(client) =
            std::mem::replace(&mut self.faults.nodes[node.index()].boot, boot)
        {
            self.abandon_request(client);
        }
    }

    fn is_paused(&self, node: NodeId) -> bool {
        self.faults.nodes[node.index()].process == ProcessState::Paused
    }

    /// Has the driver kill a live process.
    fn kill_process(&mut self, now: Time, node: NodeId) {
        self.faults.actions.push_back((node, ProcessAction::Kill));
        self.mark_dead(now, node);
    }

    /// Messages to a dead node stay queued until its restart discards them.
    fn mark_dead(&mut self, now: Time, node: NodeId) {
        self.faults.nodes[node.index()].process = ProcessState::Dead;
        self.network.kill(now, node);
    }

    /// Makes a dead node lose what it has not synced.
    fn cut_power(&mut self, now: Time, node: NodeId) {
        self.faults.nodes[node.index()]
            .power_loss
            .get_or_insert(now);
    }

    fn start_process(&mut self, node: NodeId) {
        let state = &mut self.faults.nodes[node.index()];
        let (restarts, power_loss) = (state.restarts + 1, state.power_loss);
        *state = NodeState {
            boot: Boot::Launching,
            restarts,
            power_loss,
            ..NodeState::default()
        };
        self.faults.actions.push_back((node, ProcessAction::Start));
    }

    /// Pauses or resumes a live process. Returns whether that changes its state.
    fn set_paused(&mut self, node: NodeId, is_paused: bool) -> bool {
        let is_changed = !self.is_dead(node) && self.is_paused(node) != is_paused;
        if is_changed {
            let (state, action) = if is_paused {
                (ProcessState::Paused, ProcessAction::Pause)
            } else {
                (ProcessState::Running, ProcessAction::Resume)
            };
            self.faults.nodes[node.index()].process = state;
            self.faults.actions.push_back((node, action));
        }
        is_changed
    }

    /// Returns whether one of the links was whole.
    fn cut_links(&mut self, links: &[Link]) -> bool {
        let mut is_changed = false;
        for &link in links {
            *self.faults.cuts.entry(link).or_default() += 1;
            is_changed |= self.network.cut_links.insert(link);
        }
        is_changed
    }

    /// Ends one fault of each of these links.
    fn heal_links(&mut self, now: Time, links: &[Link]) {
        let cuts = &mut self.faults.cuts;
        for link in links {
            cuts.entry(*link).and_modify(|faults| *faults -= 1);
        }
        cuts.retain(|_, faults| *faults > 0);
        if cuts.len() == self.network.cut_links.len() {
            return;
        }
        // The history format can only record healing the whole network. So record that, and then record a new
        // partition for the links that are still cut.
        let rest = std::mem::take(cuts);
        self.stop_partition(now);
        if !rest.is_empty() {
            self.network.cut_links.extend(rest.keys());
            self.faults.cuts = rest;
            self.record_cuts(now);
        }
    }

    /// Records a partition that consists of all cut links.
    fn record_cuts(&mut self, now: Time) {
        let dropped = |dest| {
            self.nodes()
                .filter(|&src| self.faults.cuts.contains_key(&(src, dest)))
                .collect()
        };
        let grudge: Grudge = self.nodes().map(|dest| (dest, dropped(dest))).collect();
        self.record_partition(now, Value::Nil, &grudge);
    }

    fn record_process(
        &mut self,
        now: Time,
        function: Function,
        node: NodeId,
        result: &'static str,
    ) {
        let results = self.results_value([(node, result)]);
        self.record_fault(now, function, Targets::One.edn(), results);
    }

    fn record_partition(&mut self, now: Time, kind: Value, grudge: &Grudge) {
        let isolated = Value::Vector(vec![Value::keyword("isolated"), self.grudge_value(grudge)]);
        self.record_fault(now, Function::StartPartition, kind, isolated.into());
    }

    fn stop_partition(&mut self, now: Time) {
        self.network.cut_links.clear();
        self.faults.cuts.clear();
        let healed = Value::keyword("network-healed");
        self.record_fault(now, Function::StopPartition, Value::Nil, healed.into());
    }

    /// Records a nemesis operation that completes instantly.
    fn record_fault(&mut self, now: Time, function: Function, before: Value, after: OpValue) {
        let time = self.relative(now);
        let invocation = self.history.invoke(
            time,
            Process::Nemesis,
            Invocation::new(function, before.into()),
        );
        self.history
            .complete(time, invocation, OpType::Info, Some(after), None);
        self.count_turn();
    }

    fn grudge_value(&self, grudge: &Grudge) -> Value {
        let name = |node: &NodeId| Value::Str(self.names[node.index()].clone());
        let entry = |(node, dropped): &(NodeId, Vec<NodeId>)| {
            (name(node), Value::Set(dropped.iter().map(name).collect()))
        };
        Value::Map(grudge.iter().map(entry).collect())
    }

    /// Builds the value of a nemesis completion. Jepsen records a map from each node to the result of the
    /// database's function, which in Maelstrom is a keyword (jepsen-io/maelstrom#102).
    fn results_value(&self, results: impl IntoIterator<Item = (NodeId, &'static str)>) -> OpValue {
        let entry = |(node, result): (NodeId, &'static str)| {
            (
                Value::Str(self.names[node.index()].clone()),
                Value::keyword(result),
            )
        };
        Value::Map(results.into_iter().map(entry).collect()).into()
    }
}
