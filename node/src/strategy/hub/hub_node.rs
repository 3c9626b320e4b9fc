//! The hub: it collects the values of all nodes, and flushes them periodically.
//!
//! [The parent module](super), in `mod.rs`, explains the design.

use std::ops::Range;
use std::time::Duration;

use super::late_batches::LateBatches;
use super::{HUB, LONG_PERIOD, MIN_PERIOD, SPREAD};
use crate::links::Links;
use crate::message::{Announcement, LinkMessage, PeerId, PeerMessage};
use crate::strategy::{Context, Linked, Strategy, others};
use crate::time::{Time, next_point};

#[derive(Debug)]
pub(super) struct Hub {
    nodes: u32,
    period: Duration,
    links: Links,
    /// The phase of the flushes: they happen at this time plus whole periods. Set by the first value.
    grid: Option<Time>,
    /// When the pending values are flushed.
    flush_at: Option<Time>,
    /// When the pending values are flushed ahead of the schedule, because some have just missed a flush.
    extra_flush_at: Option<Time>,
    late_batches: LateBatches,
}

impl Hub {
    pub(super) fn new(nodes: u32, period: Duration, links: Links) -> Hub {
        Hub {
            nodes,
            period,
            links,
            grid: None,
            flush_at: None,
            extra_flush_at: None,
            late_batches: LateBatches::new(period),
        }
    }

    /// Returns the regular flush for values that arrive at `now`.
    fn next_flush(&mut self, now: Time, from: PeerId) -> Time {
        // With so short a period, the leaves do not aim, and need no schedule.
        if self.period < MIN_PERIOD {
            return now + self.period;
        }

        match self.grid {
            Some(grid) => next_point(grid, self.period, now),
            None => self.first_flush(now, from),
        }
    }

    /// Returns the flush for values that arrive before there is a schedule, and begins that schedule if it can.
    fn first_flush(&mut self, now: Time, from: PeerId) -> Time {
        let in_a_period = now + self.period;
        if self.period < LONG_PERIOD {
            self.grid = Some(in_a_period);
            return in_a_period;
        }

        // The leaves' first batches arrive together, and fix the schedule. The hub's own value waits for them.
        if from == HUB {
            return in_a_period + SPREAD * 2;
        }
        self.grid = Some(in_a_period);
        now + SPREAD
    }

    /// Returns whether a batch that arrives at `now` has missed the flush for which its leaf timed it.
    fn is_late(&self, now: Time, batch: &LinkMessage) -> bool {
        let Some(grid) = self.grid else {
            return false;
        };

        let is_nearer_to_last_flush = next_point(grid, self.period, now) > now + self.period / 2;
        if now >= grid {
            return batch.aimed && is_nearer_to_last_flush;
        }

        // With a long period, the batches that leave before any word from the hub are meant for its first flush.
        let is_first_batch = self.period >= LONG_PERIOD && batch.header.to.is_none();
        let first_flush_is_over = now + self.period >= grid + SPREAD;
        is_first_batch && first_flush_is_over && is_nearer_to_last_flush
    }

    /// Queues new values for all leaves except the one that sent them.
    fn spread(&mut self, now: Time, new: Range<u32>, from: PeerId) {
        for leaf in others(HUB, self.nodes).filter(|leaf| *leaf != from) {
            self.links.push(leaf, new.clone());
        }

        // If a flush is already overdue because the process was busy, keep it: it will include these values.
        if self.flush_at.is_none_or(|at| at > now) {
            let at = self.next_flush(now, from);
            self.flush_at = Some(self.flush_at.map_or(at, |earlier| earlier.min(at)));
        }
    }

    /// Sends a link's message, with the time of the next flush.
    fn send(&self, cx: &mut Context<'_>, leaf: PeerId, mut message: Box<LinkMessage>) {
        message.announcement = self.grid.map(|grid| {
            let next = next_point(grid, self.period, cx.now).saturating_since(cx.now);
            Box::new(Announcement {
                next_flush: Some(next),
                plan: None,
            })
        });
        cx.send_link(leaf, message);
    }
}

impl Linked for Hub {
    fn links(&mut self) -> &mut Links {
        &mut self.links
    }
}

impl Strategy for Hub {
    fn on_restart(&mut self, cx: &mut Context<'_>) {
        for leaf in others(HUB, self.nodes) {
            self.links.reopen(cx.now, leaf, cx.values.len());
        }
    }

    fn on_stall(&mut self, now: Time) {
        self.links.on_stall(now);
    }

    fn on_value(&mut self, cx: &mut Context<'_>, index: u32) {
        if self.nodes > 1 {
            self.spread(cx.now, index..index + 1, HUB);
        }
    }

    fn on_message(&mut self, cx: &mut Context<'_>, from: PeerId, message: PeerMessage) {
        let PeerMessage::Link(message) = message else {
            return;
        };

        // A leaf that has restarted may have forgotten everything.
        if self.links.on_message(cx.now, from, &message).restarted {
            self.links.resync(from, cx.values.len());
        }

        if !message.values.is_empty() {
            let new = cx.values.insert_all(&message.values);
            let flush_is_overdue = self.flush_at.is_some_and(|at| at <= cx.now);
            if !flush_is_overdue && self.is_late(cx.now, &message) {
                self.extra_flush_at = self.late_batches.on_arrival(cx.now).or(self.extra_flush_at);
            }
            self.spread(cx.now, new, from);
        }

        // The link may owe the leaf an answer that cannot wait for the flush.
        while let Some(message) = self.links.poll(cx.now, from, cx.values, cx.rng) {
            self.send(cx, from, message);
        }
    }

    fn on_timeout(&mut self, cx: &mut Context<'_>) {
        let next_flush = Time::earliest([self.flush_at, self.extra_flush_at]);
        if next_flush.is_some_and(|at| at <= cx.now) {
            self.flush_at = None;
            self.extra_flush_at = None;
            for leaf in others(HUB, self.nodes) {
                // A leaf that is not responding is skipped, and gets its values once it answers.
                if let Some(message) = self.links.flush_owed(cx.now, leaf, cx.values) {
                    self.send(cx, leaf, message);
                }
            }
        }

        // The links have their own timers, for acknowledgements and resends.
        while let Some((leaf, message)) = self.links.poll_due(cx.now, cx.values, cx.rng) {
            self.send(cx, leaf, message);
        }
    }

    fn deadline(&self) -> Option<Time> {
        Time::earliest([self.flush_at, self.extra_flush_at, self.links.deadline()])
    }

    fn is_idle(&self) -> bool {
        self.flush_at.is_none() && self.links.is_idle()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Time {
        Time::ZERO + Duration::from_millis(ms)
    }

    fn hub(period_ms: u64) -> Hub {
        Hub::new(25, Duration::from_millis(period_ms), Links::default())
    }

    #[test]
    fn the_first_value_fixes_the_grid() {
        let mut hub = hub(400);
        assert_eq!(hub.next_flush(at(10), HUB), at(410));
        assert_eq!(hub.next_flush(at(200), PeerId(1)), at(410));
        assert_eq!(hub.next_flush(at(4011), PeerId(1)), at(4410));
        assert_eq!(hub.next_flush(at(4410), PeerId(1)), at(4410));
    }

    #[test]
    fn in_a_long_period_the_first_batches_are_flushed_together_and_set_the_grid() {
        let mut hub = hub(1000);
        assert_eq!(
            hub.next_flush(at(10), HUB),
            at(1210),
            "should no batch come"
        );
        assert_eq!(hub.next_flush(at(1000), PeerId(1)), at(1100));
        assert_eq!(hub.next_flush(at(1101), PeerId(2)), at(2000));
    }

    #[test]
    fn only_an_aimed_batch_after_a_flush_is_late() {
        let batch = |aimed| LinkMessage {
            aimed,
            ..LinkMessage::default()
        };
        let mut hub = hub(400);
        hub.next_flush(at(0), HUB);

        assert!(
            !hub.is_late(at(1), &batch(true)),
            "there was no flush before"
        );
        assert!(!hub.is_late(at(400), &batch(true)));
        assert!(!hub.is_late(at(430), &batch(false)));
        assert!(hub.is_late(at(430), &batch(true)));
        assert!(
            !hub.is_late(at(610), &batch(true)),
            "early for the next flush"
        );
    }

    #[test]
    fn a_short_period_is_a_window_that_the_first_value_opens() {
        let mut hub = hub(100);
        assert_eq!(hub.next_flush(at(10), HUB), at(110));
        assert_eq!(hub.next_flush(at(250), PeerId(1)), at(350));
    }
}
