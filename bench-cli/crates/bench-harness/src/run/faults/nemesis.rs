//! The random nemesis: performs Jepsen's fault operations, one at a time, and ends all faults before the final reads.

use std::collections::VecDeque;

use node::Time;

use super::{ProcessAction, RESTART_DELAY};
use crate::address::NodeId;
use crate::edn::Value;
use crate::function::Function;
use crate::generator::Due;
use crate::history::{Invocation, OpType, Process};
use crate::nemesis::partition::PartitionKind;
use crate::nemesis::targets::Targets;
use crate::payload::Payload;
use crate::run::Run;
use crate::settings::Fault;

/// The state of the nemesis, which performs one operation at a time.
#[derive(Debug)]
pub(in crate::run) struct NemesisState {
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
    pub(in crate::run) fn new() -> NemesisState {
        NemesisState { starting: None, restart: Time::NEVER, last: None }
    }

    /// Returns when to restart nodes killed at a crash point, or [`Time::NEVER`] while the nemesis is busy.
    pub(in crate::run) fn next_restart(&self) -> Time {
        if self.is_free() { self.restart } else { Time::NEVER }
    }

    /// Returns whether a node killed at a crash point is waiting for its restart.
    pub(in crate::run) fn has_restart(&self) -> bool {
        self.restart != Time::NEVER
    }

    /// Returns whether the nemesis can begin an operation.
    pub(in crate::run) fn is_free(&self) -> bool {
        self.starting.is_none()
    }
}

impl<P: Payload> Run<P> {
    /// Records a kill at a crash point, and schedules the restart.
    pub(in crate::run) fn note_crash(&mut self, now: Time, node: NodeId) {
        self.mark_dead(now, node);
        self.record_process(now, Function::Kill, node, "killed");
        self.nemesis.restart = now + RESTART_DELAY;
    }

    /// Restarts nodes killed at a crash point, if their restart is due.
    pub(in crate::run) fn restart(&mut self, now: Time) {
        if self.nemesis.next_restart() <= now {
            self.nemesis.restart = Time::NEVER;
            self.start_all(now);
        }
    }

    /// Performs one step of the nemesis.
    pub(in crate::run) fn inject(&mut self, now: Time, step: Due) {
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
    pub(in crate::run) fn end_faults(&mut self, now: Time) -> bool {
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
                    && !(faults.has_plain_kills() && self.generator.process_rng.chance(0.5))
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
        let invocation = self.history.invoke(self.relative(now), Process::Nemesis, start);
        self.count_turn();
        let mut results = vec!["already-running"; self.names.len()];
        let mut left = 0;
        for node in self.nodes() {
            if self.is_dead(node) {
                self.start_process(node);
                results[node.index()] = "started";
                left += 1;
            }
        }
        self.nemesis.starting = Some(Starting { invocation, left, results });
        self.complete_start(now);
    }

    /// Counts a restarted node's reply to `init` towards the `start` operation in progress, if any.
    pub(in crate::run) fn note_started(&mut self, now: Time, node: NodeId, is_ok: bool) {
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
        let links = grudge.iter().flat_map(|(dest, sources)| sources.iter().map(|src| (*src, *dest)));
        self.cut_links(&links.collect::<Vec<_>>());
        self.record_partition(now, Value::keyword(kind.name()), &grudge);
    }
}
