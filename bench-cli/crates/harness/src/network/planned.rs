//! The network in a run that follows a scenario: stable random choices, and faults aimed at one message.

use std::time::Duration;

use node::Time;

use super::stable_streams::StableStreams;
use super::{Delivery, InFlight, Loss, Network};
use crate::address::{Address, NodeId};
use crate::rng_streams::Purpose;

/// What the planned faults do to one message. The default is nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Fate {
    pub(crate) is_dropped: bool,
    /// Whether the message passes cut links, because they were cut just after it was sent.
    pub(crate) is_spared: bool,
    pub(crate) duplicates: usize,
    pub(crate) delay: Duration,
}

/// The state that only a run with a scenario needs.
#[derive(Debug)]
pub(super) struct PlannedTraffic<M> {
    pub(super) streams: StableStreams,
    /// The IDs of the messages that pass cut links.
    pub(super) spared: Vec<u64>,
    /// The delayed messages. They stay out of their queues until their deadlines, so that they block nothing.
    pub(super) held: Vec<(NodeId, InFlight<M>)>,
}

impl<M: Clone> Network<M> {
    /// Makes each message's random choices independent of the other messages.
    pub(crate) fn stabilise(&mut self, seed: u64) {
        let traffic =
            PlannedTraffic { streams: StableStreams::new(seed), spared: Vec::new(), held: Vec::new() };
        self.planned = Some(Box::new(traffic));
    }

    /// Sends a message of type `kind`, and applies its fate.
    pub(crate) fn send_planned(
        &mut self,
        now: Time,
        (src, dest): (Address, NodeId),
        kind: &str,
        payload: M,
        fate: Fate,
    ) {
        let id = self.count_sent(src, Address::Node(dest));
        if let Some(planned) = &mut self.planned {
            self.rng = planned.streams.next(Purpose::Network, now, (src, dest), kind);
            planned.spared.extend(fate.is_spared.then_some(id));
        }
        let is_exposed = matches!(src, Address::Node(_));
        let is_lost = self.rng.chance(self.faults.loss) && is_exposed;
        let is_repeated = self.rng.chance(self.faults.duplication) && is_exposed;
        let message = InFlight { deadline: now, id, src, sent: now, payload };
        if is_lost || fate.is_dropped {
            return self.lose(now, dest, [message], Loss::Chance);
        }
        for mut copy in std::iter::repeat_n(message, 1 + usize::from(is_repeated) + fate.duplicates) {
            if !matches!(src, Address::Client(_)) {
                copy.deadline = self.latency.after(now, &mut self.rng);
            }
            self.hold(now, dest, copy, fate.delay);
        }
    }

    /// Applies a fate to a message between servers that was about to be delivered. Returns the message unless
    /// it is dropped or delayed.
    pub(crate) fn intercept(&mut self, now: Time, delivery: Delivery<M>, fate: Fate) -> Option<Delivery<M>> {
        let is_delivered = !fate.is_dropped && fate.delay.is_zero();
        if is_delivered && fate.duplicates == 0 {
            return Some(delivery);
        }
        let Delivery { id, src, dest, sent, .. } = delivery;
        let message = InFlight { deadline: now, id, src, sent, payload: delivery.payload.clone() };
        self.counts.servers.received -= u64::from(!is_delivered);
        if fate.is_dropped {
            self.lose(now, dest, [message], Loss::Chance);
        } else {
            for copy in std::iter::repeat_n(message, fate.duplicates + usize::from(!is_delivered)) {
                self.hold(now, dest, copy, fate.delay);
            }
        }
        is_delivered.then_some(delivery)
    }

    fn hold(&mut self, now: Time, dest: NodeId, message: InFlight<M>, delay: Duration) {
        match &mut self.planned {
            Some(planned) if !delay.is_zero() => {
                planned.held.push((dest, InFlight { deadline: message.deadline + delay, ..message }));
            }
            _ => self.insert(now, dest, message),
        }
    }

    /// Returns the earliest deadline of a delayed message, or [`Time::NEVER`].
    pub(crate) fn next_release(&self) -> Time {
        let held = self.planned.iter().flat_map(|planned| &planned.held);
        held.map(|(_, message)| message.deadline).min().unwrap_or(Time::NEVER)
    }

    /// Queues the delayed messages that are due by `now`.
    pub(crate) fn release(&mut self, now: Time) {
        let Some(planned) = &mut self.planned else { return };
        let due: Vec<_> = planned.held.extract_if(.., |(_, message)| message.deadline <= now).collect();
        for (dest, message) in due {
            self.insert(now, dest, message);
        }
    }
}
