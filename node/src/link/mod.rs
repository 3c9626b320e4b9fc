//! Reliable delivery of values to one peer at almost no cost in messages: a very small transport protocol, in
//! the terms of QUIC (RFC 9000, RFC 9002).
//!
//! A [`Link`] is one end of the connection between two nodes. It numbers the values that it sends, and counts
//! those that it receives. Acknowledgements are piggybacked on traffic in the other direction. If there is
//! none, a bare acknowledgement goes out after [`ACK_DELAY`].
//!
//! - **Order.** Messages may be reordered. The receiver delivers values as they arrive, and uses their
//!   sequence numbers only to detect gaps.
//! - **Gaps.** The receiver reports a gap as soon as it stays open for longer than reordering explains. The
//!   sender then retransmits the missing values, with one message for gaps that are close together.
//! - **Silence.** A peer that does not acknowledge in time becomes *suspect*. The sender then sends it a
//!   small probe every one to two seconds. A peer that does not answer the first probe is *unreachable*. Any
//!   message from the peer ends the suspicion, and everything that it lacks goes out in one message. So a
//!   partition that heals causes no storm, only a few messages on each link that lost something: up to N²/4
//!   links.
//! - **Idle.** When everything is acknowledged, a link has no deadline and sends nothing.
//!
//! # Restarts
//!
//! A node that is killed forgets its links: which values its peers lack, and which numbers they used. Each
//! message therefore names the [incarnation](Incarnation) of its sender and the one that it is meant for,
//! like the connection ids of QUIC. An incarnation is one life of a node; a later life has a higher number.
//!
//! ```text
//!      n1 (first life)     p          the link at p
//!      ── seq 40, values ─►           received 0..41 from n1's first life
//!      ✗ killed
//!      n1 (second life)
//!      ── from 2: hello ──►           a new life: both directions count from zero again
//!      ◄─ to 2: seq 0, everything ──
//!      ── from 2: seq 0, everything from the log ─►
//! ```
//!
//! - **A restarted node** treats each peer that it must talk to as suspect ([`Link::reopen`]). So it sends a
//!   probe at once, repeats it until the peer answers, and then sends all values that it knows in one
//!   message.
//! - **A peer that hears a new incarnation** starts the link over: it forgets the numbers that it received,
//!   and counts its own from zero. It queues what the old life had not acknowledged. The strategy can replace
//!   that by [everything that the node knows](Link::resync), because the old life may have forgotten what it
//!   acknowledged. Receivers drop duplicates.
//! - **A message from an earlier incarnation** may still be in flight. Its values are accepted, but its
//!   sequence numbers and acknowledgements are ignored.
//! - **A message for an earlier incarnation** comes from a peer that has not noticed the restart. Its numbers
//!   and acknowledgements are ignored too, and it is answered at once, so that the peer notices.
//!
//! None of this costs a message unless a node restarts.
//!
//! A link knows values only by their index in the node's log (`u32`), and messages only by their [`Header`]s.
//!
//! | module | content |
//! |---|---|
//! | [`header`] | the message header |
//! | [`sender`] | unacknowledged values, retransmission, probes |
//! | [`receiver`] | acknowledgements, gap reports |
//! | [`received_ranges`] | the set of received sequence numbers |
//! | [`round_trip`] | the round-trip time, and the timeouts derived from it |

mod header;
mod received_ranges;
mod receiver;
mod round_trip;
mod sender;
#[cfg(test)]
mod tests;

use std::collections::{VecDeque, vec_deque};
use std::time::Duration;

pub use self::header::Incarnation;
pub(crate) use self::header::{AckedPacket, Header, HeaderInfo, Packet, is_default};
use self::receiver::Receiver;
use self::round_trip::RoundTrip;
use self::sender::{Segment, Sender};
use crate::rng::Rng;
use crate::time::Time;

/// How long an acknowledgement waits to be piggybacked on another message.
pub(crate) const ACK_DELAY: Duration = Duration::from_secs(3);
/// The initial and the maximum interval between probes, the small retransmissions that test whether a silent
/// peer is back.
const PROBE_WAIT: (Duration, Duration) = (Duration::from_secs(1), Duration::from_millis(1750));
/// The maximum random delay added to each probe interval, so that many nodes do not probe at once.
const PROBE_JITTER: Duration = Duration::from_millis(250);
/// The maximum number of values in a probe.
const MAX_PROBE_VALUES: u64 = 64;
/// The maximum number of ranges in a gap report.
const MAX_REPORTED_RANGES: usize = 128;

/// One end of the connection to one peer.
#[derive(Debug)]
pub(crate) struct Link {
    sender: Sender,
    receiver: Receiver,
    rtt: RoundTrip,
    /// This node's incarnation.
    local: Incarnation,
    /// The peer's incarnation, once a message from it has arrived.
    remote: Option<Incarnation>,
}

impl Link {
    /// Creates a link to a peer that delays acknowledgements by at most `max_ack_delay`. `local` is this
    /// node's incarnation.
    pub(crate) fn new(local: Incarnation, max_ack_delay: Duration) -> Link {
        Link {
            sender: Sender::new(max_ack_delay),
            receiver: Receiver::default(),
            rtt: RoundTrip::default(),
            local,
            remote: None,
        }
    }

    /// Reconnects after this node's restart: probes the peer until it answers, then sends the queued values.
    pub(crate) fn reopen(&mut self, now: Time) {
        self.sender.suspect(now);
    }

    /// Queues the node's first `known` values for retransmission, replacing the current queue. Used after
    /// the peer restarts, when it may lack any of them. [`Link::poll`] sends them.
    pub(crate) fn resync(&mut self, known: u32) {
        self.sender.restart((0..known).collect());
    }

    /// Handles a pause of this process. Restarts the acknowledgement timeouts, and takes no round-trip
    /// samples from messages that were queued during the pause.
    pub(crate) fn on_stall(&mut self, now: Time) {
        self.sender.on_stall(now);
        self.receiver.on_stall(now);
    }

    /// Sets how long the peer may delay an acknowledgement.
    pub(crate) fn set_max_ack_delay(&mut self, max_ack_delay: Duration) {
        self.sender.max_ack_delay = max_ack_delay;
    }

    /// Queues the values at these indices of the node's log. They leave with the next [`Link::flush`].
    pub(crate) fn push(&mut self, log_indices: impl IntoIterator<Item = u32>) {
        self.sender.queue.extend(log_indices);
    }

    /// Returns whether any queued value has never been sent.
    pub(crate) fn has_unsent(&self) -> bool {
        self.sender.has_unsent()
    }

    /// Returns whether an acknowledgement or a gap report to the peer is pending.
    pub(crate) fn owes_ack(&self) -> bool {
        self.receiver.deadline() < Time::NEVER
    }

    /// Returns whether the peer has timed out, or has not answered since this node restarted. [`Link::flush`]
    /// then sends nothing; the whole queue goes out once the peer answers.
    pub(crate) fn is_suspect(&self) -> bool {
        self.sender.is_suspect()
    }

    /// Returns when a peer that has timed out starts to count as unreachable, or `None` if it has not timed
    /// out. The delay gives a slow peer time to answer the first probe.
    pub(crate) fn unreachable_from(&self) -> Option<Time> {
        self.sender
            .suspect_since()
            .map(|since| since + self.rtt.timeout.min(PROBE_WAIT.0))
    }

    /// Returns whether nothing is pending in either direction.
    pub(crate) fn is_idle(&self) -> bool {
        self.sender.queue.is_empty() && self.deadline() == Time::NEVER
    }

    /// Returns the smoothed round-trip time, once measured.
    pub(crate) fn round_trip(&self) -> Option<Duration> {
        self.rtt.smoothed()
    }

    /// Returns the log indices of all unacknowledged values, oldest first.
    pub(crate) fn unacknowledged(&self) -> &VecDeque<u32> {
        &self.sender.queue
    }

    /// Returns the indices of a packet's values in the node's log. Call this before changing the link again.
    pub(crate) fn log_indices(&self, packet: &Packet) -> vec_deque::Iter<'_, u32> {
        self.sender.log_indices(packet.header.seq, packet.count)
    }

    /// Processes the header of an incoming message with `count` values. The caller delivers the values
    /// regardless of the header, and then calls [`Link::poll`].
    pub(crate) fn on_packet(&mut self, now: Time, header: &Header, count: usize) -> HeaderInfo {
        let mut heard = HeaderInfo::default();
        match self.remote {
            Some(known) if header.from < known => return heard,
            Some(known) if header.from > known => {
                heard.restarted = true;
                self.receiver = Receiver::default();
                self.sender.restart(self.sender.queue.clone());
            }
            _ => {}
        }
        self.remote = Some(header.from);
        if header.to.is_some_and(|to| to != self.local) {
            self.receiver.ack_requested = true;
            return heard;
        }
        heard.acked = self.sender.on_header(now, header, &mut self.rtt);
        self.receiver.on_packet(now, header, count, &self.rtt);
        heard
    }

    /// Returns a packet with all unsent values, or only an acknowledgement if there are none. Returns `None`
    /// while the peer is not responding; see [`Link::is_suspect`].
    pub(crate) fn flush(&mut self, now: Time) -> Option<Packet> {
        if self.is_suspect() {
            return None;
        }
        let segment = self.sender.flush(now);
        Some(self.packet(now, segment))
    }

    /// Returns a packet with an acknowledgement and no values.
    pub(crate) fn acknowledge(&mut self, now: Time) -> Packet {
        let header = self.receiver.acknowledge(now);
        self.without_values(header)
    }

    /// Returns the next acknowledgement, probe or retransmission that is due. Call this until it returns
    /// `None`, after [`Link::on_packet`] and at [`Link::deadline`].
    pub(crate) fn poll(&mut self, now: Time, rng: &mut Rng) -> Option<Packet> {
        if let Some(segment) = self.sender.poll(now, &self.rtt, rng) {
            return Some(self.packet(now, segment));
        }
        if self.receiver.gap_at <= now {
            let header = self.receiver.report_gaps(now, &self.rtt);
            return Some(self.without_values(header));
        }
        self.receiver.ack_is_due(now).then(|| self.acknowledge(now))
    }

    /// Returns when [`Link::poll`] is next due, or [`Time::NEVER`]. Ignores retransmissions and requested
    /// acknowledgements, which the poll after [`Link::on_packet`] sends.
    pub(crate) fn deadline(&self) -> Time {
        self.sender
            .timeout_at(&self.rtt)
            .min(self.receiver.deadline())
    }

    fn packet(&mut self, now: Time, segment: Segment) -> Packet {
        let Segment {
            numbers,
            retransmission,
            ack_requested,
        } = segment;
        let acknowledgement = self.receiver.acknowledge(now);
        let header = Header {
            seq: numbers.start,
            retransmission,
            ack_requested,
            ..acknowledgement
        };
        Packet {
            header: self.addressed(header),
            count: (numbers.end - numbers.start) as usize,
        }
    }

    fn without_values(&self, header: Header) -> Packet {
        Packet {
            header: self.addressed(Header {
                seq: self.sender.next,
                ..header
            }),
            count: 0,
        }
    }

    fn addressed(&self, header: Header) -> Header {
        Header {
            from: self.local,
            to: self.remote,
            ..header
        }
    }
}
