//! The random nemesis: performs Jepsen's fault operations, one at a time, and ends all faults before the final reads.

use node::Time;

use super::{Effect, NodeState, ProcessAction, RESTART_DELAY};
use crate::address::NodeId;
use crate::edn::Value;
use crate::function::Function;
use crate::generator::Due;
use crate::history::{Invocation, OpType, Process};
use crate::nemesis::partition::PartitionKind;
use crate::nemesis::targets::Targets;
use crate::payload::Payload;
use crate::run::Run;
use crate::settings::{Fault, FaultKind};

/// The operation that ends each fault, in Jepsen's order.
const ENDS: [(Fault, Due); 3] = [
    (Fault::Partition, Due::StopPartition),
    (Fault::Pause, Due::Resume),
    (Fault::Kill, Due::Start),
];

/// A `start` operation that is waiting for the restarted nodes to answer `init`.
#[derive(Debug)]
pub(super) struct Starting {
    invocation: u32,
    /// The result keyword of each node, such as `started`, in node order.
    pub(super) results: Vec<&'static str>,
}

impl<P: Payload> Run<P> {
    /// Returns whether the nemesis can begin an operation.
    pub(in crate::run) fn is_nemesis_free(&self) -> bool {
        self.faults.starting.is_none()
    }

    /// Records a kill at a crash point, and schedules one `start` for all nodes that are dead by then.
    pub(super) fn note_crash(&mut self, now: Time, node: NodeId) {
        self.mark_dead(now, node);
        self.record_process(now, Function::Kill, node, "killed");
        self.faults
            .effects
            .retain(|_, effect| !matches!(effect, Effect::Nemesis(Due::Start)));
        self.faults
            .schedule(now + RESTART_DELAY, Effect::Nemesis(Due::Start));
    }

    pub(super) fn perform(&mut self, now: Time, step: Due) {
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

    /// Schedules the end of the nemesis's faults, once. Returns whether they have ended.
    pub(in crate::run) fn end_faults(&mut self, now: Time) -> bool {
        let faults = std::mem::take(&mut self.settings.nemesis.faults);
        for (_, end) in ENDS
            .into_iter()
            .filter(|(fault, _)| faults.contains(*fault))
        {
            self.faults.schedule(now, Effect::Nemesis(end));
        }
        self.apply_effects(now);
        self.is_nemesis_free()
    }

    /// Kills, pauses or resumes the target nodes, skipping dead ones.
    fn change_processes(&mut self, now: Time, targets: Targets, action: ProcessAction) {
        let (function, result) = match action {
            ProcessAction::Kill => (Function::Kill, "killed"),
            ProcessAction::Pause => (Function::Pause, "paused"),
            ProcessAction::Resume | ProcessAction::Start => (Function::Resume, "resumed"),
        };
        let (faults, mut results) = (self.settings.nemesis.faults, Vec::new());
        for node in targets.choose(self.names.len(), &mut self.generator.process_rng) {
            if self.is_dead(node) {
                results.push((node, "not-running"));
                continue;
            }
            if action == ProcessAction::Kill {
                self.kill_process(now, node);
                if faults.has_power_loss()
                    && !(faults.has(FaultKind::Kill) && self.generator.process_rng.chance(0.5))
                {
                    self.cut_power(now, node);
                }
            } else {
                self.set_paused(node, action == ProcessAction::Pause);
            }
            results.push((node, result));
        }
        let results = self.results_value(results);
        self.record_fault(now, function, targets.edn(), results);
    }

    /// Starts the dead nodes. The operation completes when they have answered `init`.
    fn start_all(&mut self, now: Time) {
        let start = Invocation::new(Function::Start, Targets::All.edn().into());
        let invocation = self
            .history
            .invoke(self.relative(now), Process::Nemesis, start);
        self.count_turn();
        let mut results = vec!["already-running"; self.names.len()];
        for node in self.nodes() {
            if self.is_dead(node) {
                self.start_process(node);
                results[node.index()] = "started";
            }
        }
        self.faults.starting = Some(Starting {
            invocation,
            results,
        });
        self.complete_start(now);
    }

    /// Completes the `start` operation in progress, if all nodes have answered `init`.
    pub(super) fn complete_start(&mut self, now: Time) {
        let is_booting = self.faults.nodes.iter().any(NodeState::is_booting);
        if !is_booting
            && let Some(Starting {
                invocation,
                results,
            }) = self.faults.starting.take()
        {
            let results = self.results_value(self.nodes().zip(results));
            self.history.complete(
                self.relative(now),
                invocation,
                OpType::Info,
                Some(results),
                None,
            );
        }
    }

    fn start_partition(&mut self, now: Time, kind: PartitionKind) {
        let grudge = kind.grudge(self.names.len(), &mut self.generator.nemesis_rng);
        let links = grudge
            .iter()
            .flat_map(|(dest, sources)| sources.iter().map(|src| (*src, *dest)));
        self.cut_links(&links.collect::<Vec<_>>());
        self.record_partition(now, Value::keyword(kind.name()), &grudge);
    }
}
