//! The hub: it collects the values of all nodes, and flushes them periodically.

use std::ops::Range;
use std::time::Duration;

use super::{HUB, LONG_PERIOD, SPREAD};
use crate::links::Links;
use crate::message::{Announcement, LinkMessage, PeerId, PeerMessage};
use crate::strategy::{Context, Linked, Strategy, others};
use crate::time::{Time, next_point};

/// With a shorter period than this, the hub keeps no fixed schedule: leaves send at once, and the hub
/// forwards one period after the first value arrives. That takes fewer messages.
const MIN_PERIOD: Duration = Duration::from_millis(250);
/// A batch that a leaf timed for a flush counts as having just missed it if it arrives within the first
/// 1/`LATE_PART` of the next period.
const LATE_PART: u32 = 4;
/// How long the hub waits for more late batches before it forwards them in an extra, unscheduled flush.
const EXTRA_FLUSH_DELAY: Duration = Duration::from_millis(2);
/// The hub makes at most one extra flush for late batches in this many periods.
const PERIODS_PER_EXTRA: u32 = 8;

#[derive(Debug)]
pub(super) struct Hub {
    nodes: u32,
    period: Duration,
    links: Links,
    /// The phase of the flushes: they happen at this time plus whole periods. Set by the first value.
    grid: Option<Time>,
    /// When the pending values are flushed.
    flush_at: Option<Time>,
    /// The earliest time for another extra flush, which forwards batches that just missed a regular one.
    extra_from: Time,
}

impl Hub {
    pub(super) fn new(nodes: u32, period: Duration, links: Links) -> Hub {
        Hub {
            nodes,
            period,
            links,
            grid: None,
            flush_at: None,
            extra_from: Time::ZERO,
        }
    }

    /// Returns when to forward values that arrive at `now`. `aimed` means that the leaf timed the batch for a
    /// flush; if it just missed that flush, it may get an extra one.
    fn next_flush(&mut self, now: Time, from: PeerId, aimed: bool) -> Time {
        let in_a_period = now + self.period;
        if self.period < MIN_PERIOD {
            return in_a_period;
        }
        let Some(grid) = self.grid else {
            return match self.period >= LONG_PERIOD {
                false => *self.grid.insert(in_a_period),
                // Let the leaves' first batches, which arrive together, fix the flush schedule. The hub's own
                // value waits for them.
                true if from == HUB => in_a_period + SPREAD * 2,
                true => {
                    self.grid = Some(in_a_period);
                    now + SPREAD
                }
            };
        };
        let next = next_point(grid, self.period, now);
        let is_late = aimed && now >= grid && next > now + (self.period - self.period / LATE_PART);
        if is_late && now >= self.extra_from {
            self.extra_from = now + self.period * PERIODS_PER_EXTRA;
            return now + EXTRA_FLUSH_DELAY;
        }
        next
    }

    /// Queues new values for all leaves except the one that sent them.
    fn spread(&mut self, now: Time, new: Range<u32>, from: PeerId, aimed: bool) {
        for leaf in others(HUB, self.nodes).filter(|leaf| *leaf != from) {
            self.links.push(leaf, new.clone());
        }
        // If a flush is already overdue because the process was busy, keep it: it will include these values.
        if self.flush_at.is_none_or(|at| at > now) {
            let at = self.next_flush(now, from, aimed);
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
            self.spread(cx.now, index..index + 1, HUB, false);
        }
    }

    fn on_message(&mut self, cx: &mut Context<'_>, from: PeerId, message: PeerMessage) {
        let PeerMessage::Link(message) = message else {
            return;
        };
        if self.links.on_message(cx.now, from, &message).restarted {
            self.links.resync(from, cx.values.len());
        }
        if !message.values.is_empty() {
            let new = cx.values.insert_all(&message.values);
            self.spread(cx.now, new, from, message.aimed);
        }
        while let Some(message) = self.links.poll(cx.now, from, cx.values, cx.rng) {
            self.send(cx, from, message);
        }
    }

    fn on_timeout(&mut self, cx: &mut Context<'_>) {
        if self.flush_at.take_if(|at| *at <= cx.now).is_some() {
            for leaf in others(HUB, self.nodes) {
                // A leaf that is not responding is skipped, and gets its values once it answers.
                if let Some(message) = self.links.flush_owed(cx.now, leaf, cx.values) {
                    self.send(cx, leaf, message);
                }
            }
        }
        while let Some((leaf, message)) = self.links.poll_due(cx.now, cx.values, cx.rng) {
            self.send(cx, leaf, message);
        }
    }

    fn deadline(&self) -> Option<Time> {
        Time::earliest([self.flush_at, self.links.deadline()])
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
        assert_eq!(hub.next_flush(at(10), HUB, false), at(410));
        assert_eq!(hub.next_flush(at(200), PeerId(1), false), at(410));
        assert_eq!(hub.next_flush(at(4011), PeerId(1), false), at(4410));
        assert_eq!(hub.next_flush(at(4410), PeerId(1), false), at(4410));
    }

    #[test]
    fn in_a_long_period_the_first_batches_are_flushed_together_and_set_the_grid() {
        let mut hub = hub(1000);
        assert_eq!(
            hub.next_flush(at(10), HUB, false),
            at(1210),
            "should no batch come"
        );
        assert_eq!(hub.next_flush(at(1000), PeerId(1), false), at(1100));
        assert_eq!(hub.next_flush(at(1101), PeerId(2), false), at(2000));
    }

    #[test]
    fn a_late_batch_gets_a_flush_of_its_own_but_not_often() {
        let mut hub = hub(400);
        assert_eq!(hub.next_flush(at(0), HUB, false), at(400));
        assert_eq!(
            hub.next_flush(at(1), PeerId(1), true),
            at(400),
            "there was no flush before"
        );
        assert_eq!(
            hub.next_flush(at(430), PeerId(1), false),
            at(800),
            "not aimed"
        );
        assert_eq!(
            hub.next_flush(at(430), PeerId(1), true),
            at(430) + EXTRA_FLUSH_DELAY
        );
        assert_eq!(hub.next_flush(at(810), PeerId(1), true), at(1200));
        assert_eq!(
            hub.next_flush(at(4020), PeerId(1), true),
            at(4020) + EXTRA_FLUSH_DELAY
        );
        assert_eq!(
            hub.next_flush(at(8110), PeerId(1), true),
            at(8400),
            "early for the next flush, not late"
        );
    }

    #[test]
    fn a_short_period_is_a_window_that_the_first_value_opens() {
        let mut hub = hub(100);
        assert_eq!(hub.next_flush(at(10), HUB, false), at(110));
        assert_eq!(hub.next_flush(at(250), PeerId(1), false), at(350));
    }
}
