//! Strategies decide to which peers new values are sent, and when.

pub(crate) mod auto;
mod direct;
mod gossip;
mod hub;
pub(crate) mod tree;

use std::collections::VecDeque;
use std::fmt;

use crate::config::{Config, StrategyKind};
use crate::links::Links;
use crate::message::{Incarnation, LinkMessage, MAX_BATCH, PeerId, PeerMessage, Plan, Transmit};
use crate::rng::Rng;
use crate::time::Time;
use crate::values::{Values, fitting};

/// The parts of a node that a strategy may use while it handles an event.
pub(crate) struct Context<'a> {
    pub(crate) now: Time,
    pub(crate) values: &'a mut Values,
    pub(crate) out: &'a mut VecDeque<Transmit>,
    pub(crate) rng: &'a mut Rng,
    /// The number of broadcasts and reads that this node has handled.
    pub(crate) operations: u64,
    /// The strategy and batch timeout that `auto` has chosen, if any. Attached to every outgoing link
    /// message.
    pub(crate) plan: Option<Plan>,
    /// Diagnostics to print on the node's stderr.
    pub(crate) notices: &'a mut Vec<String>,
}

impl Context<'_> {
    fn send(&mut self, to: PeerId, message: PeerMessage) {
        self.out.push_back(Transmit::ToPeer { to, message });
    }

    /// Sends a link's message, split if it exceeds [`MAX_BATCH`]. Sequence numbers count values rather than
    /// messages, so splitting is invisible to the link.
    fn send_link(&mut self, to: PeerId, mut message: Box<LinkMessage>) {
        if self.plan.is_some() {
            message.announcement.get_or_insert_default().plan = self.plan;
        }
        loop {
            let fitting = fitting(&message.values, MAX_BATCH);
            if fitting == message.values.len() {
                return self.send(to, PeerMessage::Link(message));
            }
            let mut part = message.clone();
            part.values = message.values[..fitting].into();
            // Request an acknowledgement only for the last part.
            part.header.ack_requested = false;
            self.send(to, PeerMessage::Link(part));
            message.values = message.values[fitting..].into();
            message.header.seq += fitting as u64;
        }
    }
}

/// Exchanges values between one node and its peers. Client replies are the job of [`Node`](crate::Node).
pub(crate) trait Strategy: fmt::Debug + Send {
    /// Handles `topology`, which Maelstrom sends to all nodes at about the same time, before clients begin.
    fn on_topology(&mut self, _now: Time) {}
    /// Learns this node's neighbours in Maelstrom's topology.
    fn on_neighbours(&mut self, _neighbours: &[PeerId]) {}

    /// Resynchronises with the peers after this node's restart. They may lack values recovered from its log,
    /// and may have values that it lacks.
    fn on_restart(&mut self, cx: &mut Context<'_>);
    /// Handles a pause of this process, for example by SIGSTOP. Peers must not time out because of it.
    fn on_stall(&mut self, _now: Time) {}
    /// Spreads a client's new value, which is at `index` in the log.
    fn on_value(&mut self, cx: &mut Context<'_>, index: u32);
    /// Handles a peer's message. Messages of other strategies are ignored.
    fn on_message(&mut self, cx: &mut Context<'_>, from: PeerId, message: PeerMessage);
    /// Does the work that is due at [`Strategy::deadline`].
    fn on_timeout(&mut self, cx: &mut Context<'_>);
    /// Returns when to call [`Strategy::on_timeout`] next.
    fn deadline(&self) -> Option<Time>;
    /// Returns whether nothing is left to send or acknowledge.
    fn is_idle(&self) -> bool;
}

/// A strategy that sends through [`Links`], the reliable connections to its peers. Exposing them lets
/// `--strategy auto` switch strategies at run time without losing unacknowledged values.
pub(crate) trait Linked: Strategy {
    fn links(&mut self) -> &mut Links;
}

/// Creates the configured strategy for node `me` in a cluster of `nodes`. `started` is the process's start
/// time.
pub(crate) fn build(
    config: &Config,
    me: PeerId,
    nodes: u32,
    started: Time,
    incarnation: Incarnation,
) -> Box<dyn Strategy> {
    let period = config.batch_timeout;
    let links = Links::new(incarnation);
    match config.strategy {
        StrategyKind::Tree => Box::new(tree::Tree::new(me, nodes, period, started, incarnation)),
        StrategyKind::Direct => Box::new(direct::Direct::new(me, nodes, period, links)),
        StrategyKind::Gossip => Box::new(gossip::Gossip::new(me, nodes, period, started, links)),
        StrategyKind::Hub => hub::build(me, nodes, period, links),
        StrategyKind::Auto(target) => Box::new(auto::Auto::new(me, nodes, period, target, links)),
    }
}

/// Iterates over all nodes except `me`.
fn others(me: PeerId, nodes: u32) -> impl Iterator<Item = PeerId> {
    (0..nodes).map(PeerId).filter(move |peer| *peer != me)
}
