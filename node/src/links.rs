//! A node's links to all its peers. They share one timer queue, and their packets are turned into messages
//! here.

use std::time::Duration;

use crate::link::{ACK_DELAY, HeaderInfo, Link, Packet};
use crate::message::{Incarnation, LinkMessage, PeerId};
use crate::rng::Rng;
use crate::time::Time;
use crate::timer_queue::TimerQueue;
use crate::values::Values;

/// A node's links to its peers. Each is created on first use, because most nodes talk only to the hub.
#[derive(Debug, Default)]
pub(crate) struct Links {
    /// Indexed by peer. Grows on demand.
    links: Vec<Option<Box<Link>>>,
    /// Each link's deadline.
    timers: TimerQueue<Time>,
    /// This node's incarnation.
    local: Incarnation,
    /// When this process last resumed from a pause. Kept so that links created later also learn of the pause.
    stalled_until: Option<Time>,
}

impl Links {
    pub(crate) fn new(local: Incarnation) -> Links {
        Links {
            local,
            ..Links::default()
        }
    }

    /// Sets how long `peer` may delay acknowledgements. The default is [`ACK_DELAY`].
    pub(crate) fn set_max_ack_delay(&mut self, peer: PeerId, max_ack_delay: Duration) {
        self.change(peer, |link| link.set_max_ack_delay(max_ack_delay));
    }

    pub(crate) fn get(&self, peer: PeerId) -> Option<&Link> {
        self.links.get(peer.index())?.as_deref()
    }

    pub(crate) fn has_unsent(&self, peer: PeerId) -> bool {
        self.get(peer).is_some_and(Link::has_unsent)
    }

    /// Iterates over the existing links.
    pub(crate) fn peers(&self) -> impl Iterator<Item = (PeerId, &Link)> {
        (0..)
            .map(PeerId)
            .zip(&self.links)
            .filter_map(|(peer, link)| Some((peer, link.as_deref()?)))
    }

    /// Queues the values at these log indices for `peer`. No deadline changes.
    pub(crate) fn push(&mut self, peer: PeerId, log_indices: impl IntoIterator<Item = u32>) {
        self.link_mut(peer).push(log_indices);
    }

    /// Processes an incoming message's header. The caller delivers the values, and then calls [`Links::poll`]
    /// until it returns `None`, which also updates the link's timer.
    pub(crate) fn on_message(
        &mut self,
        now: Time,
        from: PeerId,
        message: &LinkMessage,
    ) -> HeaderInfo {
        self.link_mut(from)
            .on_packet(now, &message.header, message.values.len())
    }

    /// Announces this node's restart to `peer`, and sends the first `known` values of the log once it
    /// answers. A node without a log learns of its restart late, so the link may be in use, and keeps its sequence numbers.
    pub(crate) fn reopen(&mut self, now: Time, peer: PeerId, known: usize) {
        self.change(peer, |link| {
            link.push(0..known as u32);
            link.reopen(now);
        });
    }

    /// Queues the first `known` values of the log for a peer that has restarted.
    pub(crate) fn resync(&mut self, peer: PeerId, known: usize) {
        self.change(peer, |link| link.resync(known as u32));
    }

    /// Tells every link that this process was paused until `now`.
    pub(crate) fn on_stall(&mut self, now: Time) {
        self.stalled_until = Some(now);
        for peer in (0..self.links.len() as u32).map(PeerId) {
            if self.get(peer).is_some() {
                self.change(peer, |link| link.on_stall(now));
            }
        }
    }

    /// Returns a message with all unsent values for `peer`, or only an acknowledgement if there are none.
    /// Returns `None` while the peer is not responding.
    pub(crate) fn flush(
        &mut self,
        now: Time,
        peer: PeerId,
        values: &Values,
    ) -> Option<Box<LinkMessage>> {
        let packet = self.change(peer, |link| link.flush(now))?;
        Some(self.message(peer, packet, values))
    }

    /// Like [`Links::flush`], but returns `None` if there are no unsent values.
    pub(crate) fn flush_unsent(
        &mut self,
        now: Time,
        peer: PeerId,
        values: &Values,
    ) -> Option<Box<LinkMessage>> {
        if self.has_unsent(peer) {
            self.flush(now, peer, values)
        } else {
            None
        }
    }

    /// Like [`Links::flush_unsent`], but also sends a pending acknowledgement early.
    pub(crate) fn flush_owed(
        &mut self,
        now: Time,
        peer: PeerId,
        values: &Values,
    ) -> Option<Box<LinkMessage>> {
        let owes = self
            .get(peer)
            .is_some_and(|link| link.has_unsent() || link.owes_ack());
        if owes {
            self.flush(now, peer, values)
        } else {
            None
        }
    }

    /// Returns the next acknowledgement, probe or retransmission that is due for `peer`.
    pub(crate) fn poll(
        &mut self,
        now: Time,
        peer: PeerId,
        values: &Values,
        rng: &mut Rng,
    ) -> Option<Box<LinkMessage>> {
        let packet = self.change(peer, |link| link.poll(now, rng))?;
        Some(self.message(peer, packet, values))
    }

    /// Returns the next message of any link whose deadline has passed.
    pub(crate) fn poll_due(
        &mut self,
        now: Time,
        values: &Values,
        rng: &mut Rng,
    ) -> Option<(PeerId, Box<LinkMessage>)> {
        let peer = PeerId(self.timers.due(now)? as u32);
        Some((peer, self.poll(now, peer, values, rng)?))
    }

    /// Returns the earliest deadline of any link.
    pub(crate) fn deadline(&self) -> Option<Time> {
        Some(self.timers.earliest()).filter(|earliest| *earliest < Time::NEVER)
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.peers().all(|(_, link)| link.is_idle())
    }

    fn link_mut(&mut self, peer: PeerId) -> &mut Link {
        if peer.index() >= self.links.len() {
            self.links.resize_with(peer.index() + 1, || None);
        }
        self.links[peer.index()].get_or_insert_with(|| {
            let mut link = Box::new(Link::new(self.local, ACK_DELAY));
            if let Some(now) = self.stalled_until {
                link.on_stall(now);
            }
            link
        })
    }

    /// Applies `change` to the link to `peer`, and updates the link's timer.
    fn change<T>(&mut self, peer: PeerId, change: impl FnOnce(&mut Link) -> T) -> T {
        let link = self.link_mut(peer);
        let result = change(link);
        let deadline = link.deadline();
        self.timers.set(peer.index(), deadline);
        result
    }

    fn message(&self, peer: PeerId, packet: Packet, values: &Values) -> Box<LinkMessage> {
        let link = self.links[peer.index()]
            .as_deref()
            .expect("the packet's own link");
        let values = link
            .log_indices(&packet)
            .map(|&index| values.as_slice()[index as usize])
            .collect();
        Box::new(LinkMessage {
            header: packet.header,
            values,
            ..LinkMessage::default()
        })
    }
}
