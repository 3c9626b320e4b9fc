//! Lets simulated nodes run ahead of the clock, as far as their messages are certain.
//!
//! The later a node begins, the more messages it handles in a row. So it begins when its first work is due, or a
//! little earlier if other threads can do that meanwhile.

use bench_evidence::wire::message;
use bench_evidence::wire::names::AddressBook;
use bench_harness::address::NodeId;
use bench_harness::run::RunPhase;
use bench_harness::settings::Fault;
use node::Time;
use simtime::Shortcut;

use super::Driver;

/// This many times per latency, other threads get the work that is due within two such intervals.
const HEAD_STARTS: u32 = 6;

impl Driver<'_> {
    /// Starts the nodes whose timers come next, unless the harness has work before them at `next`.
    pub(super) fn run_ahead(&mut self, next: Time) {
        if !self.may_run_ahead() {
            return;
        }
        let next = next.min(self.nodes.next_deadline());
        if self.nodes.workers().are_several() && next >= self.next_head_start {
            let interval = self.spec.settings.latency.mean / HEAD_STARTS;
            self.next_head_start = next + interval;
            let mut due: Vec<_> = self
                .names
                .nodes()
                .filter_map(|node| Some((self.next_work(node)?, node)))
                .collect();
            // A runtime needs far longer to start than to handle a message, so it should begin as early as it can.
            let intervals = if self.is_starting() { HEAD_STARTS } else { 2 };
            due.retain(|(at, _)| *at <= next + intervals * interval);
            due.sort_unstable();
            due.into_iter()
                .for_each(|(_, node)| self.start_batch(node, None));
        }
        for node in self.nodes.due(next) {
            if self
                .nodes
                .simulated(node)
                .and_then(|process| process.idle_until())
                .is_some_and(|at| at <= next)
            {
                self.start_batch(node, None);
            }
        }
    }

    /// Starts a node with a message that is being delivered, unless it already has that.
    pub(super) fn run_ahead_with(
        &mut self,
        node: NodeId,
        now: Time,
        line: impl Fn(&AddressBook) -> String,
    ) {
        if self.may_run_ahead()
            && self
                .nodes
                .simulated(node)
                .is_some_and(|process| process.delivered_early() == 0)
        {
            self.start_batch(node, Some((now, line(&self.names).into_bytes())));
        }
    }

    /// Work cannot be undone, so nodes must not be killed or paused.
    fn may_run_ahead(&self) -> bool {
        let faults = self.spec.settings.nemesis.faults;
        let may_be_stopped = faults.contains(Fault::Kill)
            || faults.contains(Fault::Pause)
            || self.spec.output_kill.is_some();
        !may_be_stopped
            && self.control.plan.is_none()
            && self.is_parallel()
            && self.testbed.machine.allows(Shortcut::Lookahead)
    }

    /// Returns whether all nodes have been sent `init`, and some have yet to answer it.
    fn is_starting(&self) -> bool {
        self.launched == self.spec.names.len() && matches!(self.run.phase(), RunPhase::Init(_))
    }

    /// While the nodes are starting, returns the earliest time at which all of them could have answered `init`.
    fn earliest_end_of_init(&mut self) -> Option<Time> {
        if !self.is_starting() {
            return None;
        }
        let silent: Vec<NodeId> = self
            .names
            .nodes()
            .filter(|node| self.initialised[node.index()].is_none())
            .collect();
        // The counts differ if the harness has accepted an answer other than `init_ok`.
        if *self.run.phase() != RunPhase::Init(silent.len()) {
            return None;
        }

        let last_wake = silent
            .into_iter()
            .filter_map(|node| Some(self.nodes.simulated(node)?.next_deadline()))
            .max()?;
        // A message in flight may wake that node sooner. Later messages arrive beyond the reach of any lookahead.
        Some(last_wake.min(self.run.next_deadline()))
    }

    /// Returns the time of an idle node's next timer or message.
    fn next_work(&mut self, node: NodeId) -> Option<Time> {
        let process = self.nodes.simulated(node)?;
        let message = self
            .run
            .next_deliveries(node)
            .nth(process.delivered_early());
        Some(
            process
                .idle_until()?
                .min(message.map_or(Time::NEVER, |(at, ..)| at)),
        )
    }

    fn start_batch(&mut self, node: NodeId, first: Option<(Time, Vec<u8>)>) {
        // The message in `first` may be the last `init`, which is neither in flight nor with its node yet.
        let last_init_answer = if first.is_none() {
            self.earliest_end_of_init()
        } else {
            None
        };
        let Some(process) = self.nodes.simulated(node) else {
            return;
        };
        let now = self.clock.now();
        let until = match last_init_answer {
            Some(at) => self.run.look_ahead_during_init(now, node, at),
            None => self.run.look_ahead(now, node),
        };
        let later = self
            .run
            .next_deliveries(node)
            .skip(process.delivered_early())
            .map(|(at, id, src, body)| {
                (
                    at,
                    message::line(id, &self.names.name(src), self.names.of(node), body)
                        .into_bytes(),
                )
            });
        process.run_ahead(first.into_iter().chain(later).collect(), until);
    }
}
