//! A leaf, which is any node but the hub. It sends its clients' values so that they reach the hub just before
//! the hub's next flush (its periodic send to all leaves).

use std::time::Duration;

use super::detour::Detour;
use super::jitter::{Direction, Jitter};
use super::{HUB, LONG_PERIOD, SPREAD};
use crate::link::{ACK_DELAY, AckedPacket};
use crate::links::Links;
use crate::message::{LinkMessage, PeerId, PeerMessage};
use crate::strategy::{Context, Linked, Strategy};
use crate::time::{Time, next_point};

/// How long before the flush a batch should arrive.
///
/// Real Maelstrom's delivery thread oversleeps by up to 10 ms once in ten thousand messages, which delays
/// everything queued for the hub. A larger margin would add directly to the maximum latency.
pub(super) const MARGIN: Duration = Duration::from_micros(10_500);

#[derive(Debug)]
pub(super) struct Leaf {
    period: Duration,
    links: Links,
    /// A batch that leaves at this time, or whole periods later, reaches the hub at the moment of a flush.
    target: Option<Time>,
    /// By how much the last sample differed from `target`.
    last_error: Duration,
    jitter: Jitter,
    /// When the first batch leaves, with a long period. Used until the hub's first message arrives.
    first: Option<Time>,
    /// When the pending values go to the hub.
    flush_at: Option<Time>,
    /// Whether they leave too late for a trip of the usual length. If they miss the flush, that is then no sign of a stall.
    is_long_shot: bool,
    detour: Detour,
}

impl Leaf {
    pub(super) fn new(me: PeerId, nodes: u32, period: Duration, mut links: Links) -> Leaf {
        // The hub acknowledges with its next flush, or after `ACK_DELAY` if the period is longer.
        links.set_max_ack_delay(HUB, period.min(ACK_DELAY));
        Leaf {
            period,
            links,
            target: None,
            last_error: Duration::MAX,
            jitter: Jitter::new(period),
            first: None,
            flush_at: None,
            is_long_shot: false,
            detour: Detour::new(me, nodes, period),
        }
    }

    /// Returns when to send a new value: in time for the hub's next flush if that is known, and otherwise
    /// now.
    fn next_flush(&self, now: Time) -> Time {
        let Some(target) = self.target else {
            return self.provisional_flush(now);
        };
        let Some(range) = self.jitter.range() else {
            return next_point(target - MARGIN, self.period, now);
        };

        // The batch leaves early enough for a slow trip. Later values leave at once, for as long as a quick trip may
        // still bring them in time.
        let lead = range + MARGIN;
        let grace = lead / 4;
        let last_chance = next_point(target + grace, self.period, now);
        (last_chance - (lead + grace)).max(now)
    }

    /// Returns whether the time to send with constant latencies was in the last half of a period.
    fn has_just_passed_target(&self, now: Time) -> bool {
        self.target.is_some_and(|target| {
            next_point(target - MARGIN, self.period, now) > now + self.period / 2
        })
    }

    /// Returns when to send a new value before the hub has said when it flushes.
    fn provisional_flush(&self, now: Time) -> Time {
        let Some(first) = self.first else {
            return now;
        };
        if now <= first {
            return first;
        }

        // The earliest of all first batches has set the hub's schedule, and this leaf's may have been the latest.
        let second = first + (self.period - SPREAD - MARGIN);
        second.max(now)
    }

    /// Learns from a message of the hub, which flushes `next_flush` after it has sent that.
    fn on_schedule(&mut self, now: Time, answered: Option<AckedPacket>, next_flush: Duration) {
        self.jitter.record(Direction::FromHub, now + next_flush);
        if let Some(answered) = answered {
            self.aim(answered, next_flush);
        }

        if self.jitter.range().is_some() {
            self.flush_at = self
                .flush_at
                .map(|planned| planned.min(self.next_flush(now)));
        }
    }

    /// Updates the estimate of when a batch must be sent to reach the hub exactly at a flush. `next_flush` is
    /// the time from the hub's acknowledgement of `answered` to its next flush.
    ///
    /// The sample is exact for the latency of the acknowledged batch. It needs neither synchronised clocks
    /// nor symmetric latencies.
    fn aim(&mut self, answered: AckedPacket, next_flush: Duration) {
        let sample = answered.sent_at + answered.ack_delay + next_flush;
        self.jitter.record(Direction::ToHub, sample);
        let Some(target) = self.target else {
            self.target = Some(sample);
            self.last_error = Duration::MAX;
            return;
        };

        let nearest = next_point(target, self.period, sample - self.period / 2);
        let error = sample.max(nearest).saturating_since(sample.min(nearest));
        // A single large error is probably due to a stall, so the leaf uses the smaller of its last two errors. It moves
        // its flush by only a quarter of that error, since latencies may vary.
        let step = error.min(self.last_error) / 4;
        self.last_error = error;
        self.target = Some(if sample > nearest {
            nearest + step
        } else {
            nearest - step
        });
    }

    /// Sets the `aimed` and `hub_unreachable` flags of a message, and sends it.
    fn send(&self, cx: &mut Context<'_>, to: PeerId, mut message: Box<LinkMessage>) {
        message.aimed = to == HUB && self.target.is_some() && !self.is_long_shot;
        message.hub_unreachable = to != HUB && self.detour.is_open();
        cx.send_link(to, message);
    }
}

impl Linked for Leaf {
    fn links(&mut self) -> &mut Links {
        &mut self.links
    }
}

impl Strategy for Leaf {
    /// With a long period, schedules the first batch so that all leaves send theirs together.
    fn on_topology(&mut self, now: Time) {
        if self.period >= LONG_PERIOD && self.target.is_none() {
            self.first = Some(now + (self.period - SPREAD));
        }
    }

    fn on_restart(&mut self, cx: &mut Context<'_>) {
        self.links.reopen(cx.now, HUB, cx.values.len());
    }

    fn on_stall(&mut self, now: Time) {
        self.links.on_stall(now);
    }

    fn on_value(&mut self, cx: &mut Context<'_>, index: u32) {
        self.links.push(HUB, [index]);
        if self.flush_at.is_none() {
            let flush_at = self.next_flush(cx.now);
            self.is_long_shot = flush_at == cx.now && self.has_just_passed_target(cx.now);
            self.flush_at = Some(flush_at);
        }
        self.detour.on_value(cx.now, index, &mut self.links);
    }

    fn on_message(&mut self, cx: &mut Context<'_>, from: PeerId, message: PeerMessage) {
        let PeerMessage::Link(message) = message else {
            return;
        };
        let heard = self.links.on_message(cx.now, from, &message);
        if from == HUB {
            if heard.restarted {
                self.links.resync(HUB, cx.values.len());
                self.target = None;
                self.jitter = Jitter::new(self.period);
            }
            if let Some(next_flush) = message.announcement().next_flush {
                self.on_schedule(cx.now, heard.acked, next_flush);
            }
            if self.first.take().is_some() {
                self.flush_at = self.flush_at.map(|_| self.next_flush(cx.now));
            }
        } else {
            self.detour
                .on_leaf_message(cx.now, from, message.hub_unreachable);
        }
        cx.values.insert_all(&message.values);
        while let Some(message) = self.links.poll(cx.now, from, cx.values, cx.rng) {
            self.send(cx, from, message);
        }
        self.detour.update(cx.now, &mut self.links);
    }

    fn on_timeout(&mut self, cx: &mut Context<'_>) {
        if self.flush_at.take_if(|at| *at <= cx.now).is_some()
            && let Some(message) = self.links.flush_unsent(cx.now, HUB, cx.values)
        {
            self.send(cx, HUB, message);
        }
        while let Some((peer, message)) = self.links.poll_due(cx.now, cx.values, cx.rng) {
            self.send(cx, peer, message);
        }
        self.detour.update(cx.now, &mut self.links);
        for leaf in self.detour.due(cx.now) {
            if let Some(message) = self.links.flush_unsent(cx.now, leaf, cx.values) {
                self.send(cx, leaf, message);
            }
        }
    }

    fn deadline(&self) -> Option<Time> {
        Time::earliest([
            self.flush_at,
            self.detour.deadline(&self.links),
            self.links.deadline(),
        ])
    }

    fn is_idle(&self) -> bool {
        self.flush_at.is_none() && self.detour.is_idle() && self.links.is_idle()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn at(ms: u32) -> Time {
        Time::ZERO + MS * ms
    }

    fn leaf(period_ms: u32) -> Leaf {
        Leaf::new(PeerId(1), 25, MS * period_ms, Links::default())
    }

    #[test]
    fn one_answer_tells_when_to_send() {
        let mut leaf = leaf(400);
        assert_eq!(leaf.next_flush(at(5)), at(5));
        // Sent at 5 ms and acknowledged on arrival, 250 ms before the flush: a batch sent at 255 ms would
        // arrive exactly at the flush.
        leaf.aim(
            AckedPacket {
                sent_at: at(5),
                ack_delay: Duration::ZERO,
            },
            MS * 250,
        );
        assert_eq!(leaf.next_flush(at(205)), at(255) - MARGIN);
        assert_eq!(leaf.next_flush(at(253)), at(655) - MARGIN);
        assert_eq!(leaf.next_flush(at(4255) - MARGIN), at(4255) - MARGIN);
    }

    #[test]
    fn a_quarter_of_an_error_is_corrected() {
        let mut leaf = leaf(400);
        let answered = |sent_at, ack_delay| AckedPacket {
            sent_at: at(sent_at),
            ack_delay: MS * ack_delay,
        };
        leaf.aim(answered(0, 0), MS * 300);
        leaf.aim(answered(690, 2), MS * 400);
        assert_eq!(
            leaf.target,
            Some(at(1100) - MS * 2),
            "8 ms late, so it leaves earlier"
        );
        leaf.aim(answered(1090, 28), MS * 400);
        assert_eq!(leaf.target, Some(at(1500)), "20 ms early, of which 8 count");
    }

    #[test]
    fn one_delayed_batch_does_not_move_the_aim() {
        let mut leaf = leaf(400);
        for (sent_at, next_flush) in [(0, 300), (690, 10), (1090, 310)] {
            let answered = AckedPacket {
                sent_at: at(sent_at),
                ack_delay: Duration::ZERO,
            };
            leaf.aim(answered, MS * next_flush);
        }
        assert_eq!(leaf.target, Some(at(1500)));
    }

    #[test]
    fn with_varying_latencies_the_batch_leaves_early_and_later_values_at_once() {
        let mut leaf = leaf(1000);
        leaf.target = Some(at(5000));
        leaf.jitter.record(Direction::FromHub, at(1000));
        leaf.jitter.record(Direction::FromHub, at(2040));

        assert_eq!(leaf.next_flush(at(4300)), at(4800) - MARGIN);
        assert_eq!(leaf.next_flush(at(4900)), at(4900));
        assert_eq!(leaf.next_flush(at(5040)), at(5040));
        assert_eq!(leaf.next_flush(at(5100)), at(5800) - MARGIN);
    }

    #[test]
    fn latencies_that_vary_only_on_the_way_to_the_hub_are_noticed() {
        let range_after = |trips_ms: [u32; 3]| {
            let mut leaf = leaf(1000);
            // The hub flushes at whole seconds, answers each batch on arrival, and its answer takes 100 ms.
            for (second, trip_ms) in (0..).zip(trips_ms) {
                let answered = AckedPacket {
                    sent_at: at(1000 * second),
                    ack_delay: Duration::ZERO,
                };
                let now = at(1000 * second + trip_ms + 100);
                leaf.on_schedule(now, Some(answered), MS * (1000 - trip_ms));
            }
            leaf.jitter.range()
        };
        assert_eq!(range_after([100, 100, 100]), None);
        assert!(range_after([100, 140, 60]).is_some());
    }

    #[test]
    fn first_batches_of_a_long_period_go_out_together() {
        let mut long = leaf(1000);
        long.on_topology(at(50));
        assert_eq!(
            (long.next_flush(at(60)), long.next_flush(at(950))),
            (at(950), at(950))
        );
        assert_eq!(long.next_flush(at(951)), at(1850) - MARGIN);
        assert_eq!(
            long.next_flush(at(1900)),
            at(1900),
            "still no word from the hub"
        );
        let mut short = leaf(400);
        short.on_topology(at(50));
        assert_eq!(short.next_flush(at(60)), at(60));
    }
}
