//! Lets simulated nodes run ahead of the clock, as far as their messages are certain.
//!
//! The later a node begins, the more messages it handles in a row. So it begins when its first work is due, or a
//! little earlier if other threads can do that meanwhile.

use bench_harness::address::NodeId;
use bench_harness::settings::Fault;
use node::Time;
use simtime::Shortcut;

use super::Driver;
use crate::wire::message;
use crate::wire::names::AddressBook;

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
            due.retain(|(at, _)| *at <= next + 2 * interval);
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
        let Some(process) = self.nodes.simulated(node) else {
            return;
        };
        let until = self.run.look_ahead(self.clock.now(), node);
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
