//! The receiving half of a link: which values came in, and when to acknowledge them or to report a gap.

use std::time::Duration;

use super::header::Header;
use super::received_ranges::ReceivedRanges;
use super::round_trip::{INITIAL_REORDER_WINDOW, RoundTrip};
use super::{ACK_DELAY, MAX_REPORTED_RANGES};
use crate::time::Time;

/// How long a resumed process may take to read the input that queued up while it was paused.
const BACKLOG: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(super) struct Receiver {
    pub(super) ranges: ReceivedRanges,
    /// The highest [`Header::retransmission`] received from the peer.
    retransmissions: u64,
    /// One past the highest sequence number received, and its arrival time if that is reliable.
    largest: (u64, Option<Time>),
    /// Messages read before this time may have been queued during a pause, so their arrival time is unknown.
    backlog_until: Time,
    /// Whether to acknowledge at once: the peer requested it, or has not noticed this node's restart.
    pub(super) ack_requested: bool,
    /// The deadline for a delayed acknowledgement, or [`Time::NEVER`].
    ack_at: Time,
    /// The deadline for a gap report, or [`Time::NEVER`].
    pub(super) gap_at: Time,
    /// All gaps below this sequence number have been reported.
    reported: u64,
}

impl Default for Receiver {
    fn default() -> Receiver {
        Receiver {
            ranges: ReceivedRanges::default(),
            retransmissions: 0,
            largest: (0, None),
            backlog_until: Time::ZERO,
            ack_requested: false,
            ack_at: Time::NEVER,
            gap_at: Time::NEVER,
            reported: 0,
        }
    }
}

impl Receiver {
    /// Records an incoming message with `count` values.
    pub(super) fn on_packet(&mut self, now: Time, header: &Header, count: usize, rtt: &RoundTrip) {
        self.ack_requested |= header.ack_requested;
        self.retransmissions = self.retransmissions.max(header.retransmission);
        if count > 0 {
            self.on_values(now, header.seq, count, rtt);
        }
    }

    fn on_values(&mut self, now: Time, seq: u64, count: usize, rtt: &RoundTrip) {
        let Some(end) = seq.checked_add(count as u64) else {
            return;
        };
        self.ranges.insert(seq..end);
        if end > self.largest.0 {
            self.largest = (end, (now >= self.backlog_until).then_some(now));
        }
        self.ack_at = self.ack_at.min(now + ACK_DELAY);
        if !self.ranges.has_gap() {
            self.gap_at = Time::NEVER;
        } else if self.ranges.contiguous >= self.reported {
            // Every gap reported so far has been filled, so this one is new: report it after the reordering
            // window, instead of waiting for the timer that repeats the last report.
            self.gap_at = self.gap_at.min(now + rtt.reordering());
        }
    }

    /// Records that the process was paused until `now`.
    pub(super) fn on_stall(&mut self, now: Time) {
        self.backlog_until = now + BACKLOG;
    }

    pub(super) fn ack_is_due(&self, now: Time) -> bool {
        self.ack_requested || self.ack_at <= now
    }

    /// Returns when the next gap report or delayed acknowledgement is due.
    pub(super) fn deadline(&self) -> Time {
        self.gap_at.min(self.ack_at)
    }

    /// Builds the acknowledgement for an outgoing message, and cancels the pending one.
    pub(super) fn acknowledge(&mut self, now: Time) -> Header {
        self.ack_requested = false;
        self.ack_at = Time::NEVER;
        let ack = self.ranges.contiguous;
        let arrival = self.largest.1.filter(|_| ack > 0 && self.largest.0 == ack);
        let ack_delay = arrival.map(|arrival| now.saturating_since(arrival));
        Header {
            ack,
            ack_delay,
            retransmissions_received: self.retransmissions,
            ..Header::default()
        }
    }

    /// Builds an acknowledgement with a gap report.
    pub(super) fn report_gaps(&mut self, now: Time, rtt: &RoundTrip) -> Header {
        let received: Box<[_]> = self
            .ranges
            .beyond
            .iter()
            .take(MAX_REPORTED_RANGES)
            .cloned()
            .collect();
        self.reported = received.last().map_or(0, |range| range.start);
        // Report again later, in case this report or its answer is lost.
        self.gap_at = now + rtt.reordering() * 2 + INITIAL_REORDER_WINDOW;
        Header {
            received,
            ..self.acknowledge(now)
        }
    }
}
