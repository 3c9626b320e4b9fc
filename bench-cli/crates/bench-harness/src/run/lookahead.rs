//! Tells a driver which messages a node will receive next, so that the node can run ahead of the clock.
//!
//! This is conservative parallel simulation, with the latency as its lookahead. Requests have no latency, so
//! their times and receivers are forecast instead. Looking ahead never changes a run.

use node::Time;

use super::{Run, RunPhase};
use crate::address::{Address, NodeId};
use crate::generator::Due;
use crate::payload::Payload;

impl<P: Payload> Run<P> {
    /// Lets [`Run::look_ahead`] decide several deliveries at once. Call this before any node starts. It changes the
    /// random numbers behind the times of deliveries.
    pub fn enable_lookahead(&mut self) {
        self.network.enable_lookahead();
    }

    /// Decides as many of the node's deliveries as possible. Returns the time before which it receives only
    /// [`Run::next_deliveries`], unless it is killed.
    pub fn look_ahead(&mut self, now: Time, node: NodeId) -> Time {
        let horizon = self.next_request(now, node);
        self.network.look_ahead(now, node, horizon)
    }

    /// Like [`Run::look_ahead`], for a node that has been sent `init`. Clients send nothing more until all nodes have
    /// answered `init`, which cannot happen before `last_answer`.
    pub fn look_ahead_during_init(&mut self, now: Time, node: NodeId, last_answer: Time) -> Time {
        self.network.look_ahead(now, node, last_answer.max(now))
    }

    /// Returns the time, ID, sender and payload of the messages that `node` is certain to receive next. There are
    /// none if the run follows a plan, since any message may trigger a fault that changes what is delivered.
    pub fn next_deliveries(&self, node: NodeId) -> impl Iterator<Item = (Time, u64, Address, &P)> {
        self.network.next_deliveries(node)
    }

    /// Returns the earliest time at which a client may send `node` a request, or the nemesis may act.
    fn next_request(&mut self, now: Time, node: NodeId) -> Time {
        let earliest = match self.phase {
            RunPhase::Main
                if self.is_nemesis_free() && !self.settings.latency.minimum().is_zero() =>
            {
                if self.forecast.is_empty() {
                    self.forecast = self.forecast_requests(now);
                }
                self.forecast[node.index()]
            }
            RunPhase::Recovery(until) => until,
            // In the other phases, a reply can trigger the next request at once.
            _ => now,
        };
        earliest.min(self.next_effect()).max(now)
    }

    /// Plays the next operations on a copy of the generator, and returns when each node may get its first one.
    ///
    /// An operation goes to the first free thread in turn. Replies cannot be foreseen, so it may go to any thread
    /// up to the first that is certainly free.
    fn forecast_requests(&self, now: Time) -> Vec<Time> {
        let mut generator = self.generator.clone();
        let mut may_be_busy: Vec<bool> = self
            .threads
            .iter()
            .map(|thread| !thread.is_free())
            .collect();
        let mut earliest = vec![Time::NEVER; self.names.len()];
        let mut reach = |thread: usize, at: Time| {
            let earliest = &mut earliest[self.threads[thread].node().index()];
            *earliest = at.min(*earliest);
        };
        let (count, mut turn, mut at) = (self.threads.len(), self.next_thread, now);
        // The next operation discards this forecast, and no node runs more than one latency ahead. So stop one
        // latency after that operation.
        let mut end = Time::NEVER;
        while at <= end {
            match generator.step(at, true, true) {
                Due::Wait(until) => at = until,
                Due::Operate if self.workload.skip(&mut generator.rng) => {
                    end = end.min(at + self.settings.latency.mean);
                    let in_turn = (turn..count).chain(0..turn);
                    let free = in_turn
                        .inspect(|&thread| reach(thread, at))
                        .find(|&thread| !may_be_busy[thread]);
                    let Some(free) = free else { break };
                    (may_be_busy[free], turn) = (true, (turn + 1) % (count + 1));
                }
                _ => break,
            }
        }
        if !self.workload.skip(&mut generator.rng) {
            // The reply to a pending request may trigger another.
            (0..count)
                .filter(|&thread| may_be_busy[thread])
                .for_each(|thread| reach(thread, now));
        }
        earliest.iter().map(|earliest| at.min(*earliest)).collect()
    }
}
