//! Follows a [`Plan`]: its operations and faults replace those of the generator.
//!
//! [`triggers`] decides when a fault fires, and hands its effect to the [fault engine](super::faults).

mod pending;
mod triggers;

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use node::Time;

use self::pending::Pending;
use super::faults::{Link, RESTART_DELAY};
use super::{Run, RunPhase};
use crate::history::Invocation;
use crate::payload::Payload;
use crate::schedule::{DataLoss, FiredFault, Plan, PlannedFault, PlannedOperation, Trigger};
use crate::settings::Faults;

/// The progress of a run through its plan.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// Each thread's remaining operations. Each operation is paired with its position in the time-ordered
    /// list of all operations.
    operations: Vec<VecDeque<(usize, PlannedOperation)>>,
    /// The pending faults that fire at a fixed time, earliest first, with their indices in the plan.
    timed: VecDeque<(Duration, usize, PlannedFault)>,
    aimed: Pending,
    fired: Vec<FiredFault>,
    /// The downtime and loss of a crash that the plan does not list. With `None`, the nemesis restarts the node.
    unlisted_crash: Option<(Duration, DataLoss)>,
    /// The links that faults slow down, with the time of that and the delay.
    slow_links: Vec<(Link, Range<Time>, Duration)>,
    /// Whether a fault has delayed a message.
    has_delayed: bool,
    /// The time at which the run became idle, with nothing left to do but wait for the triggers of the faults
    /// in `aimed`.
    idle_since: Option<Time>,
}

impl Progress {
    /// Returns whether the clients' operations are listed, and not drawn by the generator.
    pub(super) fn lists_operations(&self) -> bool {
        !self.operations.is_empty()
    }
}

impl<P: Payload> Run<P> {
    /// Replaces the generator's operations and faults with those of `plan`. Call this before any node
    /// starts.
    ///
    /// The time limit is ignored: the main phase ends when all operations have completed and all faults have
    /// ended. If some faults have not been triggered by then, it waits two more seconds for them. A fault
    /// that names a node outside the cluster never fires. Client numbers are taken modulo the number of
    /// clients.
    pub fn set_plan(&mut self, plan: Plan) {
        let Plan {
            mut operations,
            faults,
            ..
        } = plan;
        let mut progress = Progress {
            operations: vec![VecDeque::new(); self.threads.len()],
            unlisted_crash: Some((RESTART_DELAY, DataLoss::None)),
            ..Progress::default()
        };
        operations.sort_by_key(|operation| operation.at);
        for (rank, operation) in operations.into_iter().enumerate() {
            progress.operations[operation.client % self.threads.len()].push_back((rank, operation));
        }
        for (index, fault) in faults.into_iter().enumerate() {
            match fault.trigger {
                Trigger::At(time) => progress.timed.push_back((time, index, fault)),
                Trigger::Message { .. } | Trigger::Output { .. } => {
                    progress.aimed.add(index, fault)
                }
            }
        }
        progress
            .timed
            .make_contiguous()
            .sort_by_key(|(time, ..)| *time);
        self.progress = progress;
        self.generator.stop();
        self.settings.nemesis.faults = Faults::NONE;
        self.network.stabilise(self.seed);
        self.services.stabilise(self.seed);
    }

    /// Returns the plan's faults that have fired, in the order in which they fired.
    pub fn fired_faults(&self) -> &[FiredFault] {
        &self.progress.fired
    }

    /// Fires the timed faults and invokes the operations that are due. Returns whether the plan is over.
    pub(super) fn operate_planned(&mut self, now: Time) -> bool {
        self.apply_effects(now);
        while self.next_timed_fault() <= now
            && let Some((_, index, fault)) = self.progress.timed.pop_front()
        {
            self.fire_timed(now, index, &fault);
            self.apply_effects(now);
        }
        self.wake = self.next_timed_fault();
        while let Some((at, thread)) = self.next_operation() {
            if at > now {
                self.wake = self.wake.min(at);
                break;
            }
            if let Some((_, operation)) = self.progress.operations[thread].pop_front() {
                self.begin(
                    now,
                    thread,
                    Invocation::new(operation.function, operation.value),
                );
            }
        }
        if self.wake != Time::NEVER
            || self.free_threads < self.threads.len()
            || self.has_pending_faults()
        {
            self.progress.idle_since = None;
            return false;
        }
        let end = self.trigger_deadline(now);
        if now < end {
            self.wake = end;
        }
        now >= end
    }

    fn next_timed_fault(&self) -> Time {
        self.progress
            .timed
            .front()
            .map_or(Time::NEVER, |(time, ..)| self.origin + *time)
    }

    /// Returns the time and the thread of the earliest operation whose client can invoke it.
    fn next_operation(&self) -> Option<(Time, usize)> {
        let (operations, nodes) = (&self.progress.operations, &self.faults.nodes);
        let is_ready = |thread: &usize| {
            self.threads[*thread].is_free() && !nodes[thread % nodes.len()].is_booting()
        };
        let first = |thread: usize| {
            operations[thread]
                .front()
                .map(|(rank, next)| (*rank, next.at, thread))
        };
        let (_, at, thread) = (0..operations.len())
            .filter(is_ready)
            .filter_map(first)
            .min()?;
        Some((self.origin + at, thread))
    }

    /// Returns the time at which an idle run gives up on the faults that have not fired.
    fn trigger_deadline(&mut self, now: Time) -> Time {
        let idle_since = *self.progress.idle_since.get_or_insert(now);
        self.origin
            + self
                .progress
                .aimed
                .deadline(idle_since.saturating_since(self.origin))
    }

    /// Returns whether faults may fire now. They fire only in the main phase, because they would otherwise
    /// disrupt the nodes' set-up or the final reads.
    fn is_armed(&self) -> bool {
        self.phase == RunPhase::Main
    }
}
