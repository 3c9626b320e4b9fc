//! Decides deliveries before their time, as far as nothing that happens meanwhile can change them.
//!
//! With a constant latency, messages between nodes keep their order. Only a client's request, which has no
//! latency, can get in between. Nothing is decided in a network that follows a plan, since any message may trigger a
//! fault that changes what is delivered.

use node::Time;

use super::{InFlight, Network, Scheduled};
use crate::address::{Address, NodeId};
use crate::rng_streams::{RngStream, StreamPurpose};

impl<M: Clone> Network<M> {
    /// Gives each delivery thread a random stream of its own, so that the order in which deliveries are decided
    /// does not matter.
    pub(crate) fn enable_lookahead(&mut self) {
        let stream = |_| RngStream::new(self.overshoot_rng.bits(), StreamPurpose::Overshoot);
        self.inbox_rngs = self.inboxes.iter().map(stream).collect();
    }

    /// Decides the node's next deliveries, given that no client sends it a request and no partition changes
    /// before `horizon`. Returns the time before which it receives only [`Network::next_deliveries`].
    pub(crate) fn look_ahead(&mut self, now: Time, node: NodeId, horizon: Time) -> Time {
        if self.planned.is_some() {
            return now;
        }
        let earliest_deadline = now + self.latency.minimum();
        loop {
            let inbox = &self.inboxes[node.index()];
            let last = inbox
                .scheduled()
                .next_back()
                .map(|last| (last.at, last.due));
            let (free_at, due) = last.unwrap_or((now, now));
            let Some(head) = inbox.waiting.front() else {
                return free_at.max(horizon.min(now + self.latency.shortest()));
            };
            let is_next =
                free_at < horizon && head.deadline <= earliest_deadline && !inbox.is_paused;
            if !is_next || self.inbox_rngs.is_empty() || self.is_cut_off(node, head) {
                return free_at;
            }
            if let Some(head) = self.inboxes[node.index()].waiting.pop_front() {
                let scheduled = self.schedule(free_at, due, node, head);
                self.inboxes[node.index()].following.push_back(scheduled);
            }
        }
    }

    /// Returns the time, ID, sender and payload of the node's decided deliveries, in order.
    pub(crate) fn next_deliveries(
        &self,
        node: NodeId,
    ) -> impl Iterator<Item = (Time, u64, Address, &M)> {
        let inbox = self.planned.is_none().then(|| &self.inboxes[node.index()]);
        inbox
            .into_iter()
            .flat_map(|inbox| inbox.scheduled())
            .map(|scheduled| {
                let Scheduled {
                    at,
                    message:
                        InFlight {
                            id, src, payload, ..
                        },
                    ..
                } = scheduled;
                (*at, *id, *src, payload)
            })
    }
}
