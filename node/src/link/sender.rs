//! The sending half of a link: values that the peer has not acknowledged, and when to send them again.

use std::collections::{VecDeque, vec_deque};
use std::ops::Range;
use std::time::Duration;

use super::header::{AckedPacket, Header};
use super::round_trip::{INITIAL_TIMEOUT, RoundTrip};
use super::{MAX_PROBE_VALUES, MAX_REPORTED_RANGES, PROBE_JITTER, PROBE_WAIT};
use crate::rng::Rng;
use crate::time::Time;

/// Gaps at most this many values apart are retransmitted in one message. The receiver drops the duplicates,
/// and an extra message costs more than extra values.
const MERGE_DISTANCE: u64 = 64;
/// An emptied queue shrinks to this capacity, since a partition may have grown the queues of many links.
pub(super) const KEPT_CAPACITY: usize = 1024;

/// A range of sequence numbers to send in one message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Segment {
    pub(super) numbers: Range<u64>,
    /// In a retransmission, the sender's retransmission count; otherwise zero.
    pub(super) retransmission: u64,
    pub(super) ack_requested: bool,
}

/// A message in flight.
#[derive(Clone, Copy, Debug)]
struct SentPacket {
    /// One past the sequence number of its last value.
    end: u64,
    sent_at: Time,
    /// When the wait for this packet's acknowledgement began: when it was sent, or, if later, at the link's
    /// last retransmission or the end of a process pause.
    waits_from: Time,
    /// The number of the first retransmission that repeated any of its values, or `u64::MAX`. Once the peer
    /// has received that retransmission, its acknowledgement is ambiguous and yields no round-trip sample
    /// (Karn's algorithm).
    retransmitted_at: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Health {
    Live,
    /// The peer has not answered in time, and gets periodic probes. After this node's restart, `since` lies
    /// in the future, to give the peer time to answer.
    Suspect {
        since: Time,
        probe_at: Time,
        wait: Duration,
    },
}

#[derive(Debug)]
pub(super) struct Sender {
    /// Log indices of all unacknowledged values, oldest first.
    pub(super) queue: VecDeque<u32>,
    /// The sequence number of the first value in `queue`.
    base: u64,
    /// The sequence number of the first value that has never been sent.
    pub(super) next: u64,
    in_flight: VecDeque<SentPacket>,
    health: Health,
    /// Ranges of sequence numbers that the next poll retransmits.
    to_retransmit: Vec<Range<u64>>,
    /// How many retransmissions were sent.
    retransmissions: u64,
    /// The longest time for which the peer delays an acknowledgement.
    pub(super) max_ack_delay: Duration,
}

impl Sender {
    pub(super) fn new(max_ack_delay: Duration) -> Sender {
        Sender {
            queue: VecDeque::new(),
            base: 0,
            next: 0,
            in_flight: VecDeque::new(),
            health: Health::Live,
            to_retransmit: Vec::new(),
            retransmissions: 0,
            max_ack_delay,
        }
    }

    /// Marks the peer as suspect, so that the next [`Sender::poll`] probes it.
    pub(super) fn suspect(&mut self, now: Time) {
        self.to_retransmit.clear();
        // `probe` doubles the wait, so start with half of the initial interval.
        self.health = Health::Suspect {
            since: now + INITIAL_TIMEOUT,
            probe_at: now,
            wait: PROBE_WAIT.0 / 2,
        };
    }

    /// Resets the sequence numbers to zero after a restart, and schedules the values at the log indices in
    /// `queue` for immediate sending.
    pub(super) fn restart(&mut self, queue: VecDeque<u32>) {
        self.queue = queue;
        self.base = 0;
        self.next = 0;
        self.in_flight.clear();
        self.health = Health::Live;
        self.to_retransmit.clear();
        if !self.queue.is_empty() {
            self.to_retransmit.push(0..self.end());
        }
    }

    /// Restarts all acknowledgement timeouts after a pause. Acknowledgements may have been waiting unread, so
    /// `retransmitted_at = 0` excludes their packets from round-trip sampling.
    pub(super) fn on_stall(&mut self, now: Time) {
        for packet in &mut self.in_flight {
            packet.waits_from = now;
            packet.retransmitted_at = 0;
        }
    }

    fn end(&self) -> u64 {
        self.base + self.queue.len() as u64
    }

    pub(super) fn has_unsent(&self) -> bool {
        self.next < self.end()
    }

    pub(super) fn is_suspect(&self) -> bool {
        self.health != Health::Live
    }

    pub(super) fn suspect_since(&self) -> Option<Time> {
        match self.health {
            Health::Live => None,
            Health::Suspect { since, .. } => Some(since),
        }
    }

    /// Returns the log indices of `count` unacknowledged values, starting at sequence number `seq`.
    pub(super) fn log_indices(&self, seq: u64, count: usize) -> vec_deque::Iter<'_, u32> {
        let first = (seq - self.base) as usize;
        self.queue.range(first..first + count)
    }

    /// Processes an incoming acknowledgement, and schedules lost values for retransmission. If it yields a
    /// round-trip sample, updates `rtt` and returns the acknowledged packet.
    pub(super) fn on_header(
        &mut self,
        now: Time,
        header: &Header,
        rtt: &mut RoundTrip,
    ) -> Option<AckedPacket> {
        let acked = self.on_ack(header);
        if let Some(acked) = acked {
            rtt.sample(
                now.saturating_since(acked.sent_at)
                    .saturating_sub(acked.ack_delay),
            );
        }
        if self.is_suspect() {
            self.health = Health::Live;
            self.to_retransmit.clear();
            if !self.queue.is_empty() {
                self.to_retransmit.push(self.base..self.end());
            }
        } else if !header.received.is_empty() {
            self.on_gap_report(&header.received);
        }
        acked
    }

    fn on_ack(&mut self, header: &Header) -> Option<AckedPacket> {
        // An acknowledgement of values that were never sent is invalid: ignore it.
        if header.ack <= self.base || header.ack > self.next {
            return None;
        }
        self.queue.drain(..(header.ack - self.base) as usize);
        if self.queue.is_empty() {
            self.queue.shrink_to(KEPT_CAPACITY);
        }
        self.base = header.ack;
        let mut last = None;
        while self
            .in_flight
            .front()
            .is_some_and(|packet| packet.end <= header.ack)
        {
            last = self.in_flight.pop_front();
        }
        let packet = last.filter(|packet| {
            packet.end == header.ack && header.retransmissions_received < packet.retransmitted_at
        })?;
        Some(AckedPacket {
            sent_at: packet.sent_at,
            ack_delay: header.ack_delay?,
        })
    }

    fn on_gap_report(&mut self, received: &[Range<u64>]) {
        self.to_retransmit.clear();
        let mut from = self.base;
        for range in received.iter().take(MAX_REPORTED_RANGES) {
            let to = range.start.min(self.next);
            if from < to {
                match self.to_retransmit.last_mut() {
                    // Do not trust the peer's ranges to be sorted.
                    Some(before) if from.saturating_sub(before.end) <= MERGE_DISTANCE => {
                        before.end = before.end.max(to)
                    }
                    _ => self.to_retransmit.push(from..to),
                }
            }
            from = from.max(range.end);
        }
    }

    /// Marks all unsent values as in flight, and returns their segment.
    pub(super) fn flush(&mut self, now: Time) -> Segment {
        let numbers = self.next..self.end();
        if !numbers.is_empty() {
            self.send_up_to(now, numbers.end);
        }
        Segment {
            numbers,
            retransmission: 0,
            ack_requested: false,
        }
    }

    fn send_up_to(&mut self, now: Time, end: u64) {
        self.next = end;
        self.in_flight.push_back(SentPacket {
            end,
            sent_at: now,
            waits_from: now,
            retransmitted_at: u64::MAX,
        });
    }

    /// Returns the next retransmission or probe that is due. Call this until it returns `None`.
    pub(super) fn poll(&mut self, now: Time, rtt: &RoundTrip, rng: &mut Rng) -> Option<Segment> {
        while let Some(lost) = self.to_retransmit.pop() {
            let lost = lost.start.max(self.base)..lost.end;
            if !lost.is_empty() {
                return Some(self.retransmit(now, lost));
            }
        }
        (self.timeout_at(rtt) <= now).then(|| self.probe(now, rng))
    }

    fn retransmit(&mut self, now: Time, numbers: Range<u64>) -> Segment {
        self.retransmissions += 1;
        let mut start = self.base;
        for packet in &mut self.in_flight {
            // Packets outside the range are not retransmitted, so they still yield round-trip samples.
            if start < numbers.end && numbers.start < packet.end {
                packet.retransmitted_at = packet.retransmitted_at.min(self.retransmissions);
            }
            packet.waits_from = now;
            start = packet.end;
        }
        if numbers.end > self.next {
            self.send_up_to(now, numbers.end);
        }
        Segment {
            numbers,
            retransmission: self.retransmissions,
            ack_requested: false,
        }
    }

    fn probe(&mut self, now: Time, rng: &mut Rng) -> Segment {
        let (since, wait) = match self.health {
            Health::Live => (now, PROBE_WAIT.0),
            Health::Suspect { since, wait, .. } => (since, (wait * 2).min(PROBE_WAIT.1)),
        };
        self.health = Health::Suspect {
            since,
            probe_at: now + wait + rng.below(PROBE_JITTER),
            wait,
        };
        let numbers = self.base..self.next.min(self.base + MAX_PROBE_VALUES);
        Segment {
            ack_requested: true,
            ..self.retransmit(now, numbers)
        }
    }

    /// Returns when the next probe is due: when the oldest unacknowledged packet times out, or, if the peer
    /// is already suspect, when the probe interval ends. Returns [`Time::NEVER`] if no answer is awaited.
    pub(super) fn timeout_at(&self, rtt: &RoundTrip) -> Time {
        match (self.health, self.in_flight.front()) {
            (Health::Suspect { probe_at, .. }, _) => probe_at,
            (Health::Live, Some(oldest)) => oldest.waits_from + self.max_ack_delay + rtt.timeout,
            (Health::Live, None) => Time::NEVER,
        }
    }
}
