//! The fault engine: the state of processes and links, the changes that faults make to it, and their record in the
//! history. The random [`nemesis`] and a [plan](super::follow) only decide when to make which change.

mod nemesis;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use node::Time;

pub(super) use self::nemesis::NemesisState;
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
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ProcessState {
    Running,
    Paused,
    Dead,
}

#[derive(Debug)]
pub(super) struct FaultState {
    processes: Vec<ProcessState>,
    /// For each node, when it lost power, until the driver has applied that to its files.
    power_losses: Vec<Option<Time>>,
    /// The actions that the driver has not polled yet.
    actions: VecDeque<(NodeId, ProcessAction)>,
    /// The number of active faults that cut each link.
    cuts: BTreeMap<Link, usize>,
}

impl FaultState {
    pub(super) fn new(nodes: usize) -> FaultState {
        FaultState {
            processes: vec![ProcessState::Running; nodes],
            power_losses: vec![None; nodes],
            actions: VecDeque::new(),
            cuts: BTreeMap::new(),
        }
    }
}

impl<P: Payload> Run<P> {
    /// Returns the next action that the driver must apply to a process. Poll after every call that may
    /// advance the run.
    pub fn poll_process_action(&mut self) -> Option<(NodeId, ProcessAction)> {
        self.faults.actions.pop_front()
    }

    /// Returns whether the node has been killed and not yet restarted.
    pub fn is_dead(&self, node: NodeId) -> bool {
        self.faults.processes[node.index()] == ProcessState::Dead
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<P> {
        (0..self.names.len() as u32).map(NodeId)
    }

    /// Returns when a node lost power, if it has since its last start. The driver asks before each restart.
    #[doc(hidden)]
    pub fn take_power_loss(&mut self, node: NodeId) -> Option<Time> {
        self.faults.power_losses[node.index()].take()
    }

    /// Records that the driver killed a node at a crash point, and schedules the node's restart.
    pub fn handle_killed(&mut self, now: Time, node: NodeId) {
        if self.is_following { self.handle_planned_crash(now, node) } else { self.note_crash(now, node) }
    }

    /// Handles a restarted node's reply to `init`. `is_ok` is false after an error or a timeout.
    pub(super) fn handle_restart_answer(&mut self, now: Time, node: NodeId, client: ClientId, is_ok: bool) {
        self.close_client(client);
        if self.is_following {
            self.finish_planned_restart(node, is_ok)
        } else {
            self.note_started(now, node, is_ok)
        }
    }

    pub(super) fn is_paused(&self, node: NodeId) -> bool {
        self.faults.processes[node.index()] == ProcessState::Paused
    }

    /// Has the driver kill a live process.
    pub(super) fn kill_process(&mut self, now: Time, node: NodeId) {
        self.faults.actions.push_back((node, ProcessAction::Kill));
        self.mark_dead(now, node);
    }

    /// Messages to a dead node stay queued until its restart discards them.
    pub(super) fn mark_dead(&mut self, now: Time, node: NodeId) {
        self.faults.processes[node.index()] = ProcessState::Dead;
        self.network.kill(now, node);
    }

    /// Makes a dead node lose what it has not synced.
    pub(super) fn cut_power(&mut self, now: Time, node: NodeId) {
        self.faults.power_losses[node.index()].get_or_insert(now);
    }

    pub(super) fn start_process(&mut self, node: NodeId) {
        self.faults.processes[node.index()] = ProcessState::Running;
        self.faults.actions.push_back((node, ProcessAction::Start));
    }

    /// Pauses or resumes a live process. Returns whether that changes its state.
    pub(super) fn set_paused(&mut self, node: NodeId, is_paused: bool) -> bool {
        let is_changed = !self.is_dead(node) && self.is_paused(node) != is_paused;
        if is_changed {
            let (state, action) = if is_paused {
                (ProcessState::Paused, ProcessAction::Pause)
            } else {
                (ProcessState::Running, ProcessAction::Resume)
            };
            self.faults.processes[node.index()] = state;
            self.faults.actions.push_back((node, action));
        }
        is_changed
    }

    /// Returns whether one of the links was whole.
    pub(super) fn cut_links(&mut self, links: &[Link]) -> bool {
        let mut is_changed = false;
        for &link in links {
            *self.faults.cuts.entry(link).or_default() += 1;
            is_changed |= self.network.cut_links.insert(link);
        }
        is_changed
    }

    /// Ends one fault of each of these links.
    pub(super) fn heal_links(&mut self, now: Time, links: &[Link]) {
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
    pub(super) fn record_cuts(&mut self, now: Time) {
        let dropped =
            |dest| self.nodes().filter(|&src| self.faults.cuts.contains_key(&(src, dest))).collect();
        let grudge: Grudge = self.nodes().map(|dest| (dest, dropped(dest))).collect();
        self.record_partition(now, Value::Nil, &grudge);
    }

    pub(super) fn record_process(
        &mut self,
        now: Time,
        function: Function,
        node: NodeId,
        result: &'static str,
    ) {
        let results = self.results_value([(node, result)]);
        self.record_fault(now, function, Targets::One.edn(), results);
    }

    pub(super) fn record_partition(&mut self, now: Time, kind: Value, grudge: &Grudge) {
        let isolated = Value::Vector(vec![Value::keyword("isolated"), self.grudge_value(grudge)]);
        self.record_fault(now, Function::StartPartition, kind, isolated.into());
    }

    pub(super) fn stop_partition(&mut self, now: Time) {
        self.network.cut_links.clear();
        self.faults.cuts.clear();
        let healed = Value::keyword("network-healed");
        self.record_fault(now, Function::StopPartition, Value::Nil, healed.into());
    }

    /// Records a nemesis operation that completes instantly.
    pub(super) fn record_fault(&mut self, now: Time, function: Function, before: Value, after: OpValue) {
        let time = self.relative(now);
        let invocation =
            self.history.invoke(time, Process::Nemesis, Invocation::new(function, before.into()));
        self.history.complete(time, invocation, OpType::Info, Some(after), None);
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
    pub(super) fn results_value(&self, results: impl IntoIterator<Item = (NodeId, &'static str)>) -> OpValue {
        let entry = |(node, result): (NodeId, &'static str)| {
            (Value::Str(self.names[node.index()].clone()), Value::keyword(result))
        };
        Value::Map(results.into_iter().map(entry).collect()).into()
    }
}
