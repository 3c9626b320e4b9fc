//! Applies the nemesis's faults (partitions, kills and pauses), and heals them before the final operations.

use std::collections::VecDeque;
use std::time::Duration;

use node::Time;

use super::Run;
use crate::address::{ClientId, NodeId};
use crate::edn::Value;
use crate::function::Function;
use crate::generator::Due;
use crate::history::{Invocation, OpType, OpValue, Process};
use crate::nemesis::partition::{Grudge, PartitionKind};
use crate::nemesis::targets::Targets;
use crate::payload::Payload;
use crate::settings::Fault;

/// How long a node stays down after being killed at a crash point, that is, after a chosen number of outputs.
pub(super) const RESTART_DELAY: Duration = Duration::from_millis(100);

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
pub(super) enum ProcessState {
    Running,
    Paused,
    Dead,
}

/// The state of the nemesis, which performs one operation at a time.
#[derive(Debug)]
pub(super) struct NemesisState {
    processes: Vec<ProcessState>,
    /// The actions that the driver has not polled yet.
    pub(super) actions: VecDeque<(NodeId, ProcessAction)>,
    /// The `start` operation in progress, if any.
    starting: Option<Starting>,
    /// The time at which to restart nodes killed at a crash point, or [`Time::NEVER`].
    restart: Time,
    /// The nemesis steps that are still needed to end all faults after the time limit. `None` until the
    /// nemesis begins to end them.
    last: Option<VecDeque<Due>>,
}

/// A `start` operation that is waiting for the restarted nodes to answer `init`.
#[derive(Debug)]
struct Starting {
    invocation: u32,
    /// How many nodes have not answered `init`.
    left: usize,
    /// The result keyword of each node, such as `started`, in node order.
    results: Vec<&'static str>,
}

impl NemesisState {
    pub(super) fn new(nodes: usize) -> NemesisState {
        NemesisState {
            processes: vec![ProcessState::Running; nodes],
            actions: VecDeque::new(),
            starting: None,
            restart: Time::NEVER,
            last: None,
        }
    }

    /// Returns when to restart nodes killed at a crash point, or [`Time::NEVER`] while the nemesis is busy.
    pub(super) fn next_restart(&self) -> Time {
        if self.is_free() { self.restart } else { Time::NEVER }
    }

    /// Returns whether a node killed at a crash point is waiting for its restart.
    pub(super) fn has_restart(&self) -> bool {
        self.restart != Time::NEVER
    }

    /// Returns whether the nemesis can begin an operation.
    pub(super) fn is_free(&self) -> bool {
        self.starting.is_none()
    }

    pub(super) fn state(&mut self, node: NodeId) -> &mut ProcessState {
        &mut self.processes[node.index()]
    }
}

impl<P: Payload> Run<P> {
    /// Returns the next action that the driver must apply to a process. Poll after every call that may
    /// advance the run.
    pub fn poll_process_action(&mut self) -> Option<(NodeId, ProcessAction)> {
        self.nemesis.actions.pop_front()
    }

    /// Returns whether the node has been killed and not yet restarted.
    pub fn is_dead(&self, node: NodeId) -> bool {
        self.nemesis.processes[node.index()] == ProcessState::Dead
    }

    /// Records that the driver killed a node at a crash point, and schedules the node's restart.
    pub fn handle_killed(&mut self, now: Time, node: NodeId) {
        if self.is_following {
            return self.handle_planned_crash(now, node);
        }
        *self.nemesis.state(node) = ProcessState::Dead;
        self.network.kill(now, node);
        let results = self.results_value([(node, "killed")]);
        self.record_fault(now, Function::Kill, Targets::One.edn(), results);
        self.nemesis.restart = now + RESTART_DELAY;
    }

    /// Restarts nodes killed at a crash point, if their restart is due.
    pub(super) fn restart(&mut self, now: Time) {
        if self.nemesis.next_restart() <= now {
            self.nemesis.restart = Time::NEVER;
            self.start_all(now);
        }
    }

    /// Performs one step of the nemesis.
    pub(super) fn inject(&mut self, now: Time, step: Due) {
        match step {
            Due::StartPartition(kind) => self.start_partition(now, kind),
            Due::StopPartition => self.stop_partition(now),
            Due::Kill(targets) => self.change_processes(now, targets, ProcessAction::Kill),
            Due::Pause(targets) => self.change_processes(now, targets, ProcessAction::Pause),
            Due::Resume => self.change_processes(now, Targets::All, ProcessAction::Resume),
            Due::Start => self.start_all(now),
            Due::Operate | Due::Wait(_) | Due::Blocked | Due::Exhausted => {}
        }
    }

    /// Heals all faults one after the other, as Jepsen does. Returns whether healing is complete.
    pub(super) fn end_faults(&mut self, now: Time) -> bool {
        if self.is_following {
            // A plan's faults all have a duration, and have already ended by this point.
            return true;
        }
        let faults = self.settings.nemesis.faults;
        self.nemesis.last.get_or_insert_with(|| {
            let ends = [
                (Fault::Partition, Due::StopPartition),
                (Fault::Pause, Due::Resume),
                (Fault::Kill, Due::Start),
            ];
            ends.into_iter().filter(|(fault, _)| faults.contains(*fault)).map(|(_, end)| end).collect()
        });
        while self.nemesis.is_free() {
            let Some(step) = self.nemesis.last.as_mut().and_then(VecDeque::pop_front) else { return true };
            self.inject(now, step);
        }
        false
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<P> {
        (0..self.names.len() as u32).map(NodeId)
    }

    /// Kills, pauses or resumes the target nodes, skipping dead ones.
    fn change_processes(&mut self, now: Time, targets: Targets, action: ProcessAction) {
        let (function, state, result) = match action {
            ProcessAction::Kill => (Function::Kill, ProcessState::Dead, "killed"),
            ProcessAction::Pause => (Function::Pause, ProcessState::Paused, "paused"),
            ProcessAction::Resume | ProcessAction::Start => {
                (Function::Resume, ProcessState::Running, "resumed")
            }
        };
        let mut results = Vec::new();
        for node in targets.choose(self.names.len(), &mut self.generator.process_rng) {
            let before = self.nemesis.state(node);
            if *before == ProcessState::Dead {
                results.push((node, "not-running"));
                continue;
            }
            if std::mem::replace(before, state) != state {
                self.nemesis.actions.push_back((node, action));
            }
            if action == ProcessAction::Kill {
                // Messages to the dead node stay queued until its restart discards them.
                self.network.kill(now, node);
            }
            results.push((node, result));
        }
        let results = self.results_value(results);
        self.record_fault(now, function, targets.edn(), results);
    }

    /// Starts the dead nodes. The operation completes when they have answered `init`.
    fn start_all(&mut self, now: Time) {
        let start = Invocation::new(Function::Start, Targets::All.edn().into());
        let invocation = self.history.invoke(self.relative(now), Process::Nemesis, start);
        self.count_turn();
        let mut results = vec!["already-running"; self.names.len()];
        let mut left = 0;
        for node in self.nodes() {
            if *self.nemesis.state(node) == ProcessState::Dead {
                *self.nemesis.state(node) = ProcessState::Running;
                self.nemesis.actions.push_back((node, ProcessAction::Start));
                results[node.index()] = "started";
                left += 1;
            }
        }
        self.nemesis.starting = Some(Starting { invocation, left, results });
        self.complete_start(now);
    }

    /// Handles a restarted node's reply to `init`. `is_ok` is false after an error or a timeout.
    pub(super) fn handle_restart_answer(&mut self, now: Time, node: NodeId, client: ClientId, is_ok: bool) {
        self.close_client(client);
        if self.is_following {
            return self.finish_planned_restart(node, is_ok);
        }
        if let Some(starting) = &mut self.nemesis.starting {
            starting.left -= 1;
            if !is_ok {
                starting.results[node.index()] = "init-failed";
            }
        }
        self.complete_start(now);
    }

    fn complete_start(&mut self, now: Time) {
        if let Some(Starting { invocation, results, .. }) =
            self.nemesis.starting.take_if(|starting| starting.left == 0)
        {
            let results = self.results_value(self.nodes().zip(results));
            self.history.complete(self.relative(now), invocation, OpType::Info, Some(results), None);
        }
    }

    fn start_partition(&mut self, now: Time, kind: PartitionKind) {
        let grudge = kind.grudge(self.names.len(), &mut self.generator.nemesis_rng);
        for (dest, sources) in &grudge {
            self.network.cut_links.extend(sources.iter().map(|src| (*src, *dest)));
        }
        self.record_partition(now, Value::keyword(kind.name()), &grudge);
    }

    pub(super) fn record_partition(&mut self, now: Time, kind: Value, grudge: &Grudge) {
        let isolated = Value::Vector(vec![Value::keyword("isolated"), self.grudge_value(grudge)]);
        self.record_fault(now, Function::StartPartition, kind, isolated.into());
    }

    pub(super) fn stop_partition(&mut self, now: Time) {
        self.network.cut_links.clear();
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
