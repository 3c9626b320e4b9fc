//! Network features for runs that follow a plan: faults that affect a single message, and random choices
//! that do not change when other messages are added or removed.

use std::borrow::Cow;
use std::time::Duration;

use node::Time;

use super::stable_streams::StableStreams;
use super::{Delivery, InFlight, Loss, Network};
use crate::address::{Address, NodeId};
use crate::rng_streams::StreamPurpose;

/// The combined effect of a plan's faults on one message. By default, the message is unaffected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Fate {
    pub(crate) is_dropped: bool,
    /// Whether the message is delivered even though its link is cut. This is set when sending the message
    /// triggered the cut, which then affects only later messages.
    pub(crate) is_spared: bool,
    pub(crate) duplicates: usize,
    pub(crate) delay: Duration,
}

/// The state that only a run with a plan needs.
#[derive(Clone, Debug)]
pub(super) struct PlannedTraffic<M> {
    pub(super) streams: StableStreams,
    /// The IDs of the messages that are delivered even if their link is cut.
    pub(super) spared: Vec<u64>,
    /// The messages that a fault has delayed. They are kept out of the receivers' queues until their
    /// deadlines, so that they do not hold up other messages.
    pub(super) held: Vec<(NodeId, InFlight<M>)>,
}

impl<M: Clone> Network<M> {
    /// Gives each message its own random stream, so that its latency, loss and duplication do not depend on
    /// which other messages are sent.
    pub(crate) fn stabilise(&mut self, seed: u64) {
        let traffic = PlannedTraffic {
            streams: StableStreams::new(seed),
            spared: Vec::new(),
            held: Vec::new(),
        };
        self.planned = Some(Box::new(traffic));
    }

    /// Sends a message, dropping, duplicating or delaying it as `fate` specifies. `kind` returns its type, which selects
    /// its random stream.
    pub(crate) fn send_with(
        &mut self,
        now: Time,
        (src, dest): (Address, NodeId),
        kind: fn(&M) -> Option<Cow<'_, str>>,
        payload: M,
        fate: Fate,
    ) {
        let Some(planned) = &mut self.planned else {
            return self.send(now, src, dest, payload);
        };
        self.rng = planned.streams.next(
            StreamPurpose::Network,
            now,
            (src, dest),
            &kind(&payload).unwrap_or_default(),
        );
        planned
            .spared
            .extend(fate.is_spared.then_some(self.next_id));
        let id = self.count_sent(src, Address::Node(dest));
        let is_exposed = matches!(src, Address::Node(_));
        let is_lost = self.rng.chance(self.faults.loss) && is_exposed;
        let is_repeated = self.rng.chance(self.faults.duplication) && is_exposed;
        let message = InFlight {
            deadline: now,
            id,
            src,
            sent: now,
            payload,
        };
        if is_lost || fate.is_dropped {
            return self.lose(now, dest, [message], Loss::Chance);
        }
        for mut copy in std::iter::repeat_n(message, 1 + usize::from(is_repeated) + fate.duplicates)
        {
            if !matches!(src, Address::Client(_)) {
                copy.deadline = self.latency.after(now, &mut self.rng);
            }
            self.hold(now, dest, copy, fate.delay);
        }
    }

    /// Drops, duplicates or delays a message between servers just before its delivery, as `fate` specifies.
    /// Returns the message if it should still be delivered now.
    pub(crate) fn intercept(
        &mut self,
        now: Time,
        delivery: Delivery<M>,
        fate: Fate,
    ) -> Option<Delivery<M>> {
        let is_delivered = !fate.is_dropped && fate.delay.is_zero();
        if is_delivered && fate.duplicates == 0 {
            return Some(delivery);
        }
        let Delivery {
            id,
            src,
            dest,
            sent,
            ..
        } = delivery;
        let message = InFlight {
            deadline: now,
            id,
            src,
            sent,
            payload: delivery.payload.clone(),
        };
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
                planned.held.push((
                    dest,
                    InFlight {
                        deadline: message.deadline + delay,
                        ..message
                    },
                ));
            }
            _ => self.insert(now, dest, message),
        }
    }

    /// Returns the earliest deadline of a delayed message, or [`Time::NEVER`].
    pub(crate) fn next_release(&self) -> Time {
        let held = self.planned.iter().flat_map(|planned| &planned.held);
        held.map(|(_, message)| message.deadline)
            .min()
            .unwrap_or(Time::NEVER)
    }

    /// Queues the delayed messages that are due by `now`.
    pub(crate) fn release(&mut self, now: Time) {
        let Some(planned) = &mut self.planned else {
            return;
        };
        let due: Vec<_> = planned
            .held
            .extract_if(.., |(_, message)| message.deadline <= now)
            .collect();
        for (dest, message) in due {
            self.insert(now, dest, message);
        }
    }
}
