//! The network: latency, head-of-line blocking, partitions, lost and duplicated messages.
//!
//! Each node has one inbound queue, ordered by deadline: the time sent plus the latency. A delivery thread
//! serves the queue as Maelstrom's does. As soon as it is free, it takes the head of the queue. It drops the
//! message if a partition cuts the node off from the sender. Otherwise it sleeps until the message is due.
//! Messages that arrive meanwhile wait, even if they are due earlier. So a client's request, which has no
//! latency of its own, can wait up to one whole latency behind a message from another node.

pub mod counts;
pub mod delays;
pub mod latency;
mod lookahead;
pub(crate) mod planned;
pub(crate) mod stable_streams;
pub mod traffic;

#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use node::{Deadline, Time, TimerQueue};
use rustc_hash::FxHashSet;

use self::counts::MessageCounts;
use self::delays::DeliveryTiming;
use self::planned::PlannedTraffic;
use crate::address::{Address, NodeId};
use crate::rng_streams::{RngStream, StreamPurpose};
use crate::settings::{Latency, MessageFaults};

/// A message that is due at a node.
#[derive(Clone, Debug, PartialEq)]
pub struct Delivery<M> {
    /// The message's ID, in order of sending. A duplicate has the ID of its original.
    pub id: u64,
    pub src: Address,
    pub dest: NodeId,
    pub payload: M,
    /// The time at which the message was sent.
    pub sent: Time,
    /// The delivery time according to the network model. The actual delivery is later if the driver polls
    /// late.
    pub due: Time,
}

/// A message that nobody received.
#[derive(Clone, Debug, PartialEq)]
pub struct Lost<M> {
    pub src: Address,
    pub dest: Address,
    pub payload: M,
    /// The time at which the message was sent.
    pub sent: Time,
    /// The time at which the message was dropped.
    pub at: Time,
    pub why: Loss,
}

/// The reason why a message was not delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// The network dropped the message at random (see [`MessageFaults::loss`]), or as a plan planned.
    Chance,
    /// A partition separated the receiver from the sender.
    Partition,
    /// The receiver was killed.
    Killed,
    /// The run ended before the message arrived.
    Ended,
}

/// The network that carries messages to nodes.
#[derive(Clone, Debug)]
pub struct Network<M> {
    inboxes: Vec<Inbox<M>>,
    /// For each node, the time at which its delivery thread wakes, paired with the ID of the message that it
    /// will deliver. The ID breaks ties.
    wake_ups: TimerQueue<(Time, u64)>,
    /// The links that a partition has cut, as `(sender, receiver)`. Each entry blocks one direction.
    pub(super) cut_links: FxHashSet<(NodeId, NodeId)>,
    latency: Latency,
    /// The probabilities of losing and duplicating a message between nodes.
    pub(super) faults: MessageFaults,
    timing: DeliveryTiming,
    rng: RngStream,
    overshoot_rng: RngStream,
    /// A stream for each node that replaces `overshoot_rng`. Empty unless lookahead is enabled.
    inbox_rngs: Vec<RngStream>,
    next_id: u64,
    counts: MessageCounts,
    /// The messages dropped since the last call of [`Network::drain_lost`].
    lost: Vec<Lost<M>>,
    /// `None` unless the run follows a plan.
    planned: Option<Box<PlannedTraffic<M>>>,
}

/// A node's inbound queue and its delivery thread.
#[derive(Clone, Debug)]
struct Inbox<M> {
    /// The queued messages, ordered by deadline and then by ID.
    waiting: VecDeque<InFlight<M>>,
    /// The message that the delivery thread has taken from the queue and will deliver when it wakes.
    taken: Option<Scheduled<M>>,
    /// The messages that the thread is certain to take after that one, in order; see [`lookahead`].
    following: VecDeque<Scheduled<M>>,
    is_paused: bool,
}

impl<M> Inbox<M> {
    fn scheduled(&self) -> impl DoubleEndedIterator<Item = &Scheduled<M>> {
        self.taken.iter().chain(&self.following)
    }

    fn take_scheduled(&mut self) -> impl Iterator<Item = InFlight<M>> + use<M> {
        self.taken
            .take()
            .into_iter()
            .chain(std::mem::take(&mut self.following))
            .map(|one| one.message)
    }
}

/// A message whose time of delivery is decided.
#[derive(Clone, Debug)]
struct Scheduled<M> {
    /// When the delivery thread wakes.
    at: Time,
    /// See [`Delivery::due`].
    due: Time,
    message: InFlight<M>,
}

#[derive(Clone, Debug)]
struct InFlight<M> {
    deadline: Time,
    id: u64,
    src: Address,
    sent: Time,
    payload: M,
}

impl<M: Clone> Network<M> {
    /// Creates a network of `nodes` nodes without partitions.
    pub(crate) fn new(
        nodes: usize,
        latency: Latency,
        timing: DeliveryTiming,
        seed: u64,
    ) -> Network<M> {
        let inbox = || Inbox {
            waiting: VecDeque::new(),
            taken: None,
            following: VecDeque::new(),
            is_paused: false,
        };
        Network {
            inboxes: (0..nodes).map(|_| inbox()).collect(),
            wake_ups: TimerQueue::new(nodes),
            cut_links: FxHashSet::default(),
            latency,
            faults: MessageFaults::default(),
            timing,
            rng: RngStream::new(seed, StreamPurpose::Network),
            overshoot_rng: RngStream::new(seed, StreamPurpose::Overshoot),
            inbox_rngs: Vec::new(),
            next_id: 0,
            counts: MessageCounts::default(),
            lost: Vec::new(),
            planned: None,
        }
    }

    /// Empties the network at the end of a run. Returns the dropped messages and those still in flight.
    pub(crate) fn take_lost(&mut self, now: Time) -> Vec<Lost<M>> {
        for dest in (0..self.inboxes.len() as u32).map(NodeId) {
            self.empty(now, dest, Loss::Ended);
        }
        let held = self
            .planned
            .as_mut()
            .map(|planned| std::mem::take(&mut planned.held));
        for (dest, message) in held.unwrap_or_default() {
            self.lose(now, dest, [message], Loss::Ended);
        }
        self.drain_lost()
    }

    /// Removes and returns the messages dropped so far.
    pub(crate) fn drain_lost(&mut self) -> Vec<Lost<M>> {
        std::mem::take(&mut self.lost)
    }

    /// Returns the sender, receiver and payload of each message in flight.
    pub(crate) fn undelivered(&self) -> impl Iterator<Item = (Address, NodeId, &M)> {
        (0..)
            .map(NodeId)
            .zip(&self.inboxes)
            .flat_map(|(dest, inbox)| {
                let messages = inbox
                    .scheduled()
                    .map(|one| &one.message)
                    .chain(&inbox.waiting);
                messages.map(move |message| (message.src, dest, &message.payload))
            })
    }

    /// Drops all messages in flight to `dest`.
    fn empty(&mut self, now: Time, dest: NodeId, why: Loss) {
        let inbox = &mut self.inboxes[dest.index()];
        let taken = inbox.take_scheduled();
        let waiting = std::mem::take(&mut inbox.waiting);
        self.wake_ups.set(dest.index(), Deadline::NEVER);
        self.lose(now, dest, taken.chain(waiting), why);
    }

    fn lose(
        &mut self,
        at: Time,
        dest: NodeId,
        messages: impl IntoIterator<Item = InFlight<M>>,
        why: Loss,
    ) {
        let dest = Address::Node(dest);
        let messages = messages.into_iter();
        self.lost.extend(messages.map(
            |InFlight {
                 src, sent, payload, ..
             }| Lost {
                src,
                dest,
                payload,
                sent,
                at,
                why,
            },
        ));
    }

    pub(crate) fn counts(&self) -> MessageCounts {
        self.counts
    }

    /// Sends a message to a node. A message from another node may be lost or duplicated at random.
    pub(crate) fn send(&mut self, now: Time, src: Address, dest: NodeId, payload: M) {
        let id = self.count_sent(src, Address::Node(dest));
        if matches!(src, Address::Node(_)) && self.faults.any() {
            if self.rng.chance(self.faults.loss) {
                let message = InFlight {
                    deadline: now,
                    id,
                    src,
                    sent: now,
                    payload,
                };
                return self.lose(now, dest, [message], Loss::Chance);
            }
            if self.rng.chance(self.faults.duplication) {
                self.enqueue(now, id, src, dest, payload.clone());
            }
        }
        self.enqueue(now, id, src, dest, payload);
    }

    fn enqueue(&mut self, now: Time, id: u64, src: Address, dest: NodeId, payload: M) {
        let deadline = match src {
            Address::Client(_) => now,
            Address::Node(_) | Address::Service(_) => self.latency.after(now, &mut self.rng),
        };
        self.insert(
            now,
            dest,
            InFlight {
                deadline,
                id,
                src,
                sent: now,
                payload,
            },
        );
    }

    #[inline]
    fn insert(&mut self, now: Time, dest: NodeId, message: InFlight<M>) {
        let InFlight { deadline, id, .. } = message;
        let inbox = &mut self.inboxes[dest.index()];
        if inbox.taken.is_some() || inbox.is_paused {
            let key = (deadline, id);
            let position = inbox
                .waiting
                .partition_point(|other| (other.deadline, other.id) <= key);
            inbox.waiting.insert(position, message);
        } else {
            // The delivery thread is idle, so the queue is empty.
            if self.is_cut_off(dest, &message) {
                return self.lose(now, dest, [message], Loss::Partition);
            }
            let taken_at = if deadline == now {
                now
            } else {
                now + self.timing.take_delay
            };
            let scheduled = self.schedule(taken_at, taken_at, dest, message);
            self.take(dest, scheduled);
        }
    }

    /// Counts `messages` messages as received by clients.
    pub(crate) fn count_received_by_client(&mut self, messages: u64) {
        self.counts.clients.received += messages;
    }

    /// Returns the time of the next delivery, or [`Time::NEVER`].
    pub(crate) fn next_deadline(&self) -> Time {
        self.wake_ups.earliest().0
    }

    /// Removes and returns the next message that is due by `now`, if any.
    pub(crate) fn poll_delivery(&mut self, now: Time) -> Option<Delivery<M>> {
        let dest = NodeId(self.wake_ups.due((now, u64::MAX))? as u32);
        let taken = self.inboxes[dest.index()].taken.take();
        let Scheduled { due, message, .. } =
            taken.expect("a delivery thread sleeps only when it has taken a message");
        let InFlight {
            id,
            src,
            sent,
            payload,
            ..
        } = message;
        match src {
            Address::Client(_) => {
                self.counts.clients.received += 1;
                self.counts.request_delays.add(sent, due);
            }
            Address::Node(_) | Address::Service(_) => self.counts.servers.received += 1,
        }
        if let Some(next) = self.inboxes[dest.index()].following.pop_front() {
            self.take(dest, next);
        } else if self.inboxes[dest.index()].is_paused {
            self.wake_ups.set(dest.index(), Deadline::NEVER);
        } else {
            self.take_next(now, due, dest);
        }
        Some(Delivery {
            id,
            src,
            dest,
            payload,
            sent,
            due,
        })
    }

    /// Suspends delivery to a node that is not reading its input, until [`Network::resume`]. A message that
    /// the delivery thread has already taken is still delivered.
    pub(crate) fn pause(&mut self, node: NodeId) {
        self.inboxes[node.index()].is_paused = true;
    }

    /// Handles the death of a node's process: suspends delivery and drops the message being delivered. Queued
    /// messages stay until [`Network::restart`].
    pub(crate) fn kill(&mut self, now: Time, node: NodeId) {
        let inbox = &mut self.inboxes[node.index()];
        inbox.is_paused = true;
        let taken = inbox.take_scheduled();
        self.wake_ups.set(node.index(), Deadline::NEVER);
        self.lose(now, node, taken, Loss::Killed);
    }

    /// Handles the restart of a killed node: drops its queued messages and resumes delivery.
    pub(crate) fn restart(&mut self, now: Time, node: NodeId) {
        self.empty(now, node, Loss::Killed);
        self.resume(now, node);
    }

    /// Resumes delivery to a paused node.
    pub(crate) fn resume(&mut self, now: Time, node: NodeId) {
        let inbox = &mut self.inboxes[node.index()];
        inbox.is_paused = false;
        if inbox.taken.is_none() {
            self.take_next(now, now, node);
        }
    }

    /// Hands the next queued message to the node's delivery thread, dropping any that a partition blocks.
    ///
    /// `free` is the time at which the thread finished its previous delivery according to the model. It is
    /// earlier than `now` if the driver polled late, and is used to keep that lateness out of the message's
    /// `due` time.
    fn take_next(&mut self, now: Time, free: Time, node: NodeId) {
        while let Some(message) = self.inboxes[node.index()].waiting.pop_front() {
            if !self.is_cut_off(node, &message) {
                let scheduled = self.schedule(now, free, node, message);
                return self.take(node, scheduled);
            }
            self.lose(now, node, [message], Loss::Partition);
        }
        self.wake_ups.set(node.index(), Deadline::NEVER);
    }

    fn is_cut_off(&self, node: NodeId, message: &InFlight<M>) -> bool {
        matches!(message.src, Address::Node(src) if self.cut_links.contains(&(src, node)))
            && self
                .planned
                .as_ref()
                .is_none_or(|planned| !planned.spared.contains(&message.id))
    }

    /// Hands a message to the node's delivery thread, and schedules the thread's wake-up.
    fn take(&mut self, node: NodeId, scheduled: Scheduled<M>) {
        self.wake_ups
            .set(node.index(), (scheduled.at, scheduled.message.id));
        self.inboxes[node.index()].taken = Some(scheduled);
    }

    /// Decides when to deliver a message that the node's delivery thread takes at `now`.
    fn schedule(
        &mut self,
        now: Time,
        free: Time,
        node: NodeId,
        message: InFlight<M>,
    ) -> Scheduled<M> {
        let wakes_from = after_whole_millis(now, message.deadline);
        let sleeps = wakes_from > now;
        let at = match self.timing.overshoot {
            Some(overshoot) if sleeps => {
                let rng = self
                    .inbox_rngs
                    .get_mut(node.index())
                    .unwrap_or(&mut self.overshoot_rng);
                if let Some(planned) = &mut self.planned {
                    *rng = planned.streams.next(
                        StreamPurpose::Overshoot,
                        now,
                        (message.src, node),
                        "",
                    );
                }
                overshoot.after(wakes_from, rng)
            }
            _ => wakes_from,
        };
        let due = if sleeps {
            at
        } else {
            now.min(free.max(message.deadline))
        };
        Scheduled { at, due, message }
    }

    /// Counts a message as sent and returns its ID. Messages to clients have no latency, so the network only
    /// counts them.
    pub(crate) fn count_sent(&mut self, src: Address, dest: Address) -> u64 {
        match (src, dest) {
            (Address::Client(_), _) | (_, Address::Client(_)) => self.counts.clients.sent += 1,
            _ => self.counts.servers.sent += 1,
        }
        let id = self.next_id;
        self.next_id += 1;
        id
    }
}

/// Returns the end of a sleep from `now` until `deadline`. The duration is rounded down to whole
/// milliseconds, as for Java's `Thread.sleep`.
fn after_whole_millis(now: Time, deadline: Time) -> Time {
    const MILLISECOND: u64 = 1_000_000;
    let sleep = deadline.as_nanos().saturating_sub(now.as_nanos()) / MILLISECOND * MILLISECOND;
    Time::from_nanos(now.as_nanos() + sleep)
}
