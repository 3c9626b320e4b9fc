//! What the nemesis does: it cuts links, kills and stops processes, and undoes all of that in the end.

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

/// After this, a node that was killed at a point of its program starts again.
const RESTART: Duration = Duration::from_millis(100);

/// What the driver must do to a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProcessAction {
    /// End it, so that it has no time to react (SIGKILL).
    Kill,
    /// Start it again, and then call [`Run::handle_started`].
    Start,
    /// Stop it where it is (SIGSTOP).
    Pause,
    /// Resume it (SIGCONT).
    Resume,
}

/// The state of a node's process, as the nemesis knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ProcessState {
    Running,
    Paused,
    Dead,
}

/// The nemesis: one operation at a time.
#[derive(Debug)]
pub(super) struct NemesisState {
    processes: Vec<ProcessState>,
    /// What the driver has not done yet.
    actions: VecDeque<(NodeId, ProcessAction)>,
    /// The start that has not completed.
    starting: Option<Starting>,
    /// When nodes that died by themselves start again, or [`Time::NEVER`].
    restart: Time,
    /// What ends all faults after the time limit. Filled when that begins.
    last: Option<VecDeque<Due>>,
}

/// A start of killed nodes.
#[derive(Debug)]
struct Starting {
    invocation: u32,
    /// How many nodes have not answered `init`.
    left: usize,
    /// What became of each node, in their order.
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

    /// When it must start nodes that died by themselves, or [`Time::NEVER`].
    pub(super) fn next_restart(&self) -> Time {
        if self.is_free() { self.restart } else { Time::NEVER }
    }

    /// Whether nodes that died by themselves have not started again.
    pub(super) fn has_restart(&self) -> bool {
        self.restart != Time::NEVER
    }

    /// Whether it can begin an operation.
    pub(super) fn is_free(&self) -> bool {
        self.starting.is_none()
    }

    fn state(&mut self, node: NodeId) -> &mut ProcessState {
        &mut self.processes[node.index()]
    }
}

impl<P: Payload> Run<P> {
    /// The next thing to do to a process. Ask after everything that may advance the run.
    pub fn poll_process_action(&mut self) -> Option<(NodeId, ProcessAction)> {
        self.nemesis.actions.pop_front()
    }

    /// Whether the node's process was killed, and not started again.
    pub fn is_dead(&self, node: NodeId) -> bool {
        self.nemesis.processes[node.index()] == ProcessState::Dead
    }

    /// A node's process was killed at a point of its program. It starts again soon.
    pub fn handle_killed(&mut self, now: Time, node: NodeId) {
        *self.nemesis.state(node) = ProcessState::Dead;
        self.network.kill(now, node);
        let results = self.results_value([(node, "killed")]);
        self.record_fault(now, Function::Kill, Targets::One.edn(), results);
        self.nemesis.restart = now + RESTART;
    }

    /// Starts nodes that died by themselves, if that is due.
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

    /// Ends all faults, one after the other as jepsen does. Returns whether all have ended.
    pub(super) fn end_faults(&mut self, now: Time) -> bool {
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

    fn nodes(&self) -> impl Iterator<Item = NodeId> + use<P> {
        (0..self.names.len() as u32).map(NodeId)
    }

    /// Kills, pauses or resumes nodes, except dead ones.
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
                // What others send it waits in its queue, until a restart throws the queue away.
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

    /// A restarted node has answered `init`, or has not in time.
    pub(super) fn handle_restart_answer(&mut self, now: Time, node: NodeId, client: ClientId, is_ok: bool) {
        self.close_client(client);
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
        let isolated = Value::Vector(vec![Value::keyword("isolated"), self.grudge_value(&grudge)]);
        self.record_fault(now, Function::StartPartition, Value::keyword(kind.name()), isolated.into());
    }

    fn stop_partition(&mut self, now: Time) {
        self.network.cut_links.clear();
        let healed = Value::keyword("network-healed");
        self.record_fault(now, Function::StopPartition, Value::Nil, healed.into());
    }

    /// Records an operation of the nemesis that ends at once.
    fn record_fault(&mut self, now: Time, function: Function, before: Value, after: OpValue) {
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

    /// What was done to each node. Jepsen's nemesis records a map from node to what the database's function
    /// returned. In Maelstrom (jepsen-io/maelstrom#102) that is a keyword.
    fn results_value(&self, results: impl IntoIterator<Item = (NodeId, &'static str)>) -> OpValue {
        let entry = |(node, result): (NodeId, &'static str)| {
            (Value::Str(self.names[node.index()].clone()), Value::keyword(result))
        };
        Value::Map(results.into_iter().map(entry).collect()).into()
    }
}
