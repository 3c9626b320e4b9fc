//! The baseline for comparisons: a published tutorial's protocol, kept faithful, its costs included.
//!
//! A leader sits in the middle of a [grid](TreeGrid). Every node sends its clients' values to the leader and
//! to its own children, and passes received values on to its children. A ticker that runs freely from the
//! process start flushes one batch per peer. The receiver acknowledges every batch at once. After a second
//! without an acknowledgement the sender backs off and sends the batch again under a new id, for ever. A late
//! acknowledgement does not count, so the resending never ends if a round trip takes over a second, as in the original.
//!
//! The original's ticker cannot have a period of zero. Here zero flushes at once.

mod grid;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

pub use self::grid::TreeGrid;
use super::{Context, Strategy};
use crate::message::{Batch, Incarnation, MAX_BATCH, PeerId, PeerMessage};
use crate::time::{Time, nanos};
use crate::values::fitting;

/// How long an acknowledgement may take.
const ACK_TIMEOUT: Duration = Duration::from_secs(1);
/// The delay before a batch's retransmission doubles with each attempt, until it reaches or exceeds this.
const BACKOFF_CEILING: Duration = Duration::from_millis(500);
/// The maximum random delay added to each backoff.
const JITTER: Duration = Duration::from_millis(50);
/// Message IDs start at the incarnation (the node's start time in milliseconds) shifted left by this many
/// bits. No node sends 2^10 batches per millisecond, so a restarted node never reuses an ID.
const MSG_ID_BITS: u32 = 10;

#[derive(Debug)]
struct Unacknowledged {
    to: PeerId,
    values: Batch,
    backoff: Duration,
}

#[derive(Debug)]
pub(super) struct Tree {
    children: Vec<PeerId>,
    /// `None` if this node is the leader.
    leader: Option<PeerId>,
    /// The log indices to send to the children at the next tick. Children get all values.
    for_children: Range<u32>,
    /// The log indices to send to the leader at the next tick. The leader gets only values from clients.
    for_leader: Vec<u32>,
    started: Time,
    period: Duration,
    tick_at: Option<Time>,
    last_msg_id: u64,
    /// Batches awaiting acknowledgement, by message ID, with their deadlines. The lowest ID expires first.
    in_flight: BTreeMap<u64, (Time, Unacknowledged)>,
    /// Timed-out batches, by retransmission time and message ID. Late acknowledgements of them are ignored.
    backing_off: BTreeMap<(Time, u64), Unacknowledged>,
}

impl Tree {
    pub(super) fn new(
        me: PeerId,
        nodes: u32,
        period: Duration,
        started: Time,
        incarnation: Incarnation,
    ) -> Tree {
        let grid = TreeGrid::new(nodes);
        Tree {
            children: grid.children(me),
            leader: Some(grid.leader()).filter(|leader| *leader != me),
            for_children: 0..0,
            for_leader: Vec::new(),
            started,
            period,
            tick_at: None,
            // A late acknowledgement for an earlier incarnation must not match a new batch.
            last_msg_id: incarnation.0 << MSG_ID_BITS,
            in_flight: BTreeMap::new(),
            backing_off: BTreeMap::new(),
        }
    }

    /// Queues values for the children.
    fn add_for_children(&mut self, now: Time, new: Range<u32>) {
        if !self.children.is_empty() {
            let start = if self.for_children.is_empty() {
                new.start
            } else {
                self.for_children.start
            };
            self.for_children = start.min(new.start)..new.end;
        }
        self.start_ticker(now);
    }

    /// Queues values for both the leader and the children.
    fn add_for_all(&mut self, now: Time, new: Range<u32>) {
        if self.leader.is_some() {
            self.for_leader.extend(new.clone());
        }
        self.add_for_children(now, new);
    }

    fn start_ticker(&mut self, now: Time) {
        if self.tick_at.is_none() && !(self.for_children.is_empty() && self.for_leader.is_empty()) {
            self.tick_at = Some(self.next_tick(now));
        }
    }

    /// Returns the time of the first tick after `now`.
    fn next_tick(&self, now: Time) -> Time {
        let period = nanos(self.period);
        let Some(ticks) = nanos(now.saturating_since(self.started)).checked_div(period) else {
            return now;
        };
        self.started + Duration::from_nanos((ticks + 1).saturating_mul(period))
    }

    fn flush(&mut self, cx: &mut Context<'_>) {
        let for_children = std::mem::take(&mut self.for_children);
        if !for_children.is_empty() {
            let range = for_children.start as usize..for_children.end as usize;
            let values: Batch = cx.values.as_slice()[range].into();
            for i in 0..self.children.len() {
                self.post_in_parts(cx, self.children[i], values.clone());
            }
        }
        if let Some(leader) = self.leader.filter(|_| !self.for_leader.is_empty()) {
            let log = cx.values.as_slice();
            let values = self
                .for_leader
                .drain(..)
                .map(|index| log[index as usize])
                .collect();
            self.post_in_parts(cx, leader, values);
        }
    }

    /// Sends values for the first time, split into several batches if they exceed [`MAX_BATCH`].
    fn post_in_parts(&mut self, cx: &mut Context<'_>, to: PeerId, mut values: Batch) {
        let backoff = Duration::from_millis(1);
        loop {
            let (part, rest) = values.split_at(fitting(&values, MAX_BATCH));
            if rest.is_empty() {
                return self.post(
                    cx,
                    Unacknowledged {
                        to,
                        values,
                        backoff,
                    },
                );
            }
            self.post(
                cx,
                Unacknowledged {
                    to,
                    values: part.into(),
                    backoff,
                },
            );
            values = rest.into();
        }
    }

    fn post(&mut self, cx: &mut Context<'_>, batch: Unacknowledged) {
        self.last_msg_id += 1;
        let msg_id = self.last_msg_id;
        cx.send(
            batch.to,
            PeerMessage::TreeBatch {
                msg_id,
                values: batch.values.clone(),
            },
        );
        self.in_flight.insert(msg_id, (cx.now + ACK_TIMEOUT, batch));
    }
}

impl Strategy for Tree {
    /// Forwards all values recovered from the write-ahead log. This extends the tutorial's protocol, whose
    /// nodes forget everything when they restart.
    fn on_restart(&mut self, cx: &mut Context<'_>) {
        self.add_for_all(cx.now, 0..cx.values.len() as u32);
    }

    fn on_value(&mut self, cx: &mut Context<'_>, index: u32) {
        self.add_for_all(cx.now, index..index + 1);
    }

    fn on_message(&mut self, cx: &mut Context<'_>, from: PeerId, message: PeerMessage) {
        match message {
            PeerMessage::TreeBatch { msg_id, values } => {
                let new = cx.values.insert_all(&values);
                self.add_for_children(cx.now, new);
                cx.send(
                    from,
                    PeerMessage::TreeAck {
                        in_reply_to: msg_id,
                    },
                );
            }
            PeerMessage::TreeAck { in_reply_to } => {
                self.in_flight.remove(&in_reply_to);
            }
            PeerMessage::Link(_) => {}
        }
    }

    fn on_timeout(&mut self, cx: &mut Context<'_>) {
        if self.tick_at.take_if(|at| *at <= cx.now).is_some() {
            self.flush(cx);
        }
        while let Some(oldest) = self
            .in_flight
            .first_entry()
            .filter(|oldest| oldest.get().0 <= cx.now)
        {
            let (msg_id, (_, batch)) = oldest.remove_entry();
            let at = cx.now + batch.backoff + cx.rng.below(JITTER);
            self.backing_off.insert((at, msg_id), batch);
        }
        while let Some(first) = self
            .backing_off
            .first_entry()
            .filter(|first| first.key().0 <= cx.now)
        {
            let mut batch = first.remove();
            if batch.backoff < BACKOFF_CEILING {
                batch.backoff *= 2;
            }
            self.post(cx, batch);
        }
    }

    fn deadline(&self) -> Option<Time> {
        let expires_at = self
            .in_flight
            .first_key_value()
            .map(|(_, (expires_at, _))| *expires_at);
        let backed_off_at = self.backing_off.first_key_value().map(|((at, _), _)| *at);
        Time::earliest([self.tick_at, expires_at, backed_off_at])
    }

    fn is_idle(&self) -> bool {
        self.tick_at.is_none() && self.in_flight.is_empty() && self.backing_off.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ticker_keeps_its_phase() {
        let ms = Duration::from_millis;
        let tree = Tree::new(
            PeerId(0),
            2,
            ms(200),
            Time::ZERO + ms(7),
            Incarnation::default(),
        );
        let tick = |at: u64| {
            tree.next_tick(Time::ZERO + ms(at))
                .saturating_since(Time::ZERO)
        };
        assert_eq!(tick(7), ms(207));
        assert_eq!(tick(206), ms(207));
        assert_eq!(tick(207), ms(407));
        assert_eq!(tick(10_000), ms(10_007));
    }
}
