//! The `gossip` strategy, which most people write first: at each timeout, a node sends its new values to its neighbours
//! in Maelstrom's topology, except to the neighbour that a value came from.
//!
//! The timer runs freely from the start of the process, so a value waits in each node on its way. The slope of the latency
//! therefore follows the number of hops.
//!
//! Maelstrom does not repeat the topology after a restart. A restarted node therefore takes all others for its neighbours,
//! and exchanges everything that it knows with each of them, once.

use std::ops::Range;
use std::time::Duration;

use super::{Context, Strategy, others};
use crate::links::Links;
use crate::message::{PeerId, PeerMessage};
use crate::time::{Time, next_point};

#[derive(Debug)]
pub(super) struct Gossip {
    me: PeerId,
    nodes: u32,
    /// `None` until a topology has named them.
    neighbours: Option<Vec<PeerId>>,
    period: Duration,
    started: Time,
    links: Links,
    /// The next tick of the timer, if values wait for it.
    flush_at: Option<Time>,
}

impl Gossip {
    pub(super) fn new(
        me: PeerId,
        nodes: u32,
        period: Duration,
        started: Time,
        links: Links,
    ) -> Gossip {
        Gossip {
            me,
            nodes,
            neighbours: None,
            period,
            started,
            links,
            flush_at: None,
        }
    }

    fn neighbours(&self) -> Vec<PeerId> {
        let everyone = || others(self.me, self.nodes).collect();
        self.neighbours.clone().unwrap_or_else(everyone)
    }

    /// Queues the values at these indices of the log for each neighbour but their `sender`.
    fn spread(&mut self, now: Time, indices: Range<u32>, sender: Option<PeerId>) {
        if indices.is_empty() {
            return;
        }
        for peer in self.neighbours() {
            if Some(peer) != sender {
                self.links.push(peer, indices.clone());
                self.flush_at
                    .get_or_insert(next_point(self.started, self.period, now));
            }
        }
    }
}

impl Strategy for Gossip {
    fn on_neighbours(&mut self, neighbours: &[PeerId]) {
        let is_peer = |peer: &PeerId| *peer != self.me && peer.0 < self.nodes;
        self.neighbours = Some(neighbours.iter().copied().filter(is_peer).collect());
    }

    fn on_restart(&mut self, cx: &mut Context<'_>) {
        for peer in others(self.me, self.nodes) {
            self.links.reopen(cx.now, peer, cx.values.len());
        }
    }

    fn on_stall(&mut self, now: Time) {
        self.links.on_stall(now);
    }

    fn on_value(&mut self, cx: &mut Context<'_>, index: u32) {
        self.spread(cx.now, index..index + 1, None);
    }

    fn on_message(&mut self, cx: &mut Context<'_>, from: PeerId, message: PeerMessage) {
        let PeerMessage::Link(message) = message else {
            return;
        };
        if self.links.on_message(cx.now, from, &message).restarted {
            self.links.resync(from, cx.values.len());
        }
        let new = cx.values.insert_all(&message.values);
        self.spread(cx.now, new, Some(from));
        while let Some(message) = self.links.poll(cx.now, from, cx.values, cx.rng) {
            cx.send_link(from, message);
        }
    }

    fn on_timeout(&mut self, cx: &mut Context<'_>) {
        if self.flush_at.take_if(|at| *at <= cx.now).is_some() {
            // All links, since values may have been queued before the topology arrived.
            let peers: Vec<PeerId> = self.links.peers().map(|(peer, _)| peer).collect();
            for peer in peers {
                // A peer that is not responding is skipped, and gets its values once it answers.
                if let Some(message) = self.links.flush_unsent(cx.now, peer, cx.values) {
                    cx.send_link(peer, message);
                }
            }
        }
        while let Some((peer, message)) = self.links.poll_due(cx.now, cx.values, cx.rng) {
            cx.send_link(peer, message);
        }
    }

    fn deadline(&self) -> Option<Time> {
        Time::earliest([self.flush_at, self.links.deadline()])
    }

    fn is_idle(&self) -> bool {
        self.flush_at.is_none() && self.links.is_idle()
    }
}
