//! Maelstrom's services: built-in nodes that any node can call, in any workload.
//!
//! Maelstrom treats only IDs that begin with `c` as clients. Messages to and from services therefore have the
//! network's latency, and count as messages between servers. Like a node, each service has an inbound queue.
//! Partitions separate nodes from each other, but never from a service.
//!
//! [`Stores`] holds the services' state, and [`Services`] connects it to the network.

mod eventual;
mod key_value;
mod sequential;
/// Replaces the queue of a lost request with its service.
fn to_service<P>(lost: Lost<P>) -> Lost<P> {
    match lost.dest {
        Address::Node(queue) => Lost {
            dest: Address::Service(Service::ALL[queue.index()]),
            ..lost
        },
        _ => lost,
    }
}

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use node::Time;
use serde_json::{Value as Json, json};

use self::eventual::Eventual;
use self::key_value::{evaluate, field};
use self::sequential::Sequential;
use crate::address::{Address, NodeId, Service};
use crate::json::Object;
use crate::network::counts::MessageCounts;
use crate::network::delays::DeliveryTiming;
use crate::network::planned::Fate;
use crate::network::stable_streams::StableStreams;
use crate::network::{Delivery, Lost, Network};
use crate::payload::Payload;
use crate::rng_streams::{RngStream, StreamPurpose};
use crate::settings::Latency;

/// The state of all four services.
#[derive(Debug)]
pub(crate) struct Stores {
    linearizable: BTreeMap<String, Json>,
    sequential: Sequential,
    eventual: Eventual,
    next_timestamp: u64,
    rng: RngStream,
}

impl Stores {
    /// Creates empty stores that draw their random choices from `rng`.
    pub(crate) fn new(rng: RngStream) -> Stores {
        Stores {
            linearizable: BTreeMap::new(),
            sequential: Sequential::default(),
            eventual: Eventual::default(),
            next_timestamp: 0,
            rng,
        }
    }

    /// Applies a request from `client` and returns the reply, or `None` if the service does not support its
    /// type.
    pub(crate) fn handle(
        &mut self,
        service: Service,
        client: Address,
        mut request: Object,
    ) -> Option<Json> {
        let key = field(&request, "key").to_string();
        let mut answer = match service {
            Service::LinKv => {
                let (answer, change) = evaluate(&request, self.linearizable.get(&key))?;
                self.linearizable.extend(change.map(|value| (key, value)));
                answer
            }
            Service::SeqKv => self
                .sequential
                .handle(client, key, &request, &mut self.rng)?,
            Service::LwwKv => {
                // Maelstrom's `lww-kv` ignores this option.
                request.remove("create_if_not_exists");
                self.eventual.handle(key, &request, &mut self.rng)?
            }
            Service::LinTso if request.get("type")? == "ts" => {
                self.next_timestamp += 1;
                json!({"type": "ts_ok", "ts": self.next_timestamp - 1})
            }
            Service::LinTso => return None,
        };
        answer["in_reply_to"] = request.remove("msg_id").unwrap_or_default();
        Some(answer)
    }
}

/// Estimates the memory of an entry of a map, in bytes.
fn entry_bytes((key, value): (&String, &Json)) -> usize {
    // Double the entry's size, because the nodes of a B-tree are about half full.
    2 * size_of::<(String, Json)>() + key.len() + heap_bytes(value)
}

fn heap_bytes(value: &Json) -> usize {
    match value {
        Json::Null | Json::Bool(_) => 0,
        Json::Number(number) => number.as_str().len().next_multiple_of(16),
        Json::String(text) => text.len(),
        Json::Array(items) => items
            .iter()
            .map(|item| size_of::<Json>() + heap_bytes(item))
            .sum(),
        Json::Object(fields) => fields.iter().map(entry_bytes).sum(),
    }
}

/// A request that a service has taken from its queue.
#[derive(Debug)]
pub struct Served<P> {
    pub service: Service,
    pub src: Address,
    pub payload: P,
    /// The time at which the request was sent.
    pub sent: Time,
    /// The reply, or `None` if the service does not support the request's type.
    pub answer: Option<P>,
}

/// The services, with their inbound message queues.
#[derive(Debug)]
pub struct Services<P> {
    stores: Stores,
    /// The services' queues, modelled as a separate network whose nodes are the services. It is never
    /// partitioned.
    network: Network<P>,
    /// The source of the stores' random choices if the run follows a plan.
    streams: Option<StableStreams>,
}

impl<P: Payload> Services<P> {
    pub(crate) fn new(latency: Latency, timing: DeliveryTiming, seed: u64) -> Services<P> {
        let mut rng = RngStream::new(seed, StreamPurpose::Services);
        let network = Network::new(Service::ALL.len(), latency, timing, rng.bits());
        Services {
            stores: Stores::new(rng),
            network,
            streams: None,
        }
    }

    /// Gives each request its own random stream, so that its latency and its result do not depend on how many
    /// random numbers other requests have used.
    pub(crate) fn stabilise(&mut self, seed: u64) {
        // The services' queues are numbered from 0, just like the nodes. Derive a separate seed, so that a
        // service does not get the same random streams as the node with the same number.
        let seed = RngStream::new(seed, StreamPurpose::Services).bits();
        self.network.stabilise(seed);
        self.streams = Some(StableStreams::new(seed));
    }

    /// See [`Network::next_release`].
    pub(crate) fn next_release(&self) -> Time {
        self.network.next_release()
    }

    /// See [`Network::release`].
    pub(crate) fn release(&mut self, now: Time) {
        self.network.release(now);
    }

    /// Returns the counts of messages sent to services. The nodes' network counts the replies.
    pub(crate) fn counts(&self) -> MessageCounts {
        self.network.counts()
    }

    /// Returns the requests that were dropped or are still in flight.
    pub(super) fn lost(&self, now: Time) -> impl Iterator<Item = Lost<P>> + use<P> {
        self.network
            .clone()
            .take_lost(now)
            .into_iter()
            .map(to_service)
    }

    /// Returns the sender, receiver and payload of each request in flight.
    pub(super) fn undelivered(&self) -> impl Iterator<Item = (Address, Address, &P)> {
        let service = |queue: NodeId| Address::Service(Service::ALL[queue.index()]);
        self.network
            .undelivered()
            .map(move |(src, queue, payload)| (src, service(queue), payload))
    }

    /// Estimates the memory of all keys and values, in bytes.
    pub(super) fn stored_bytes(&self) -> usize {
        let Stores {
            linearizable,
            sequential,
            eventual,
            ..
        } = &self.stores;
        let entries = linearizable
            .iter()
            .chain(sequential.entries())
            .chain(eventual.entries());
        entries.map(entry_bytes).sum()
    }

    /// Returns the time at which the next request is due, or [`Time::NEVER`].
    pub(crate) fn next_deadline(&self) -> Time {
        self.network.next_deadline()
    }

    /// See [`Network::send_with`].
    pub(crate) fn send(
        &mut self,
        now: Time,
        (src, service): (Address, Service),
        payload: P,
        fate: Fate,
    ) {
        self.network
            .send_with(now, (src, NodeId(service as u32)), P::kind, payload, fate);
    }

    /// Handles the next request that is due by `now`, and returns it with the service's reply.
    pub(crate) fn poll(&mut self, now: Time) -> Option<Served<P>> {
        let Delivery {
            src,
            dest,
            payload,
            sent,
            ..
        } = self.network.poll_delivery(now)?;
        let service = Service::ALL[dest.index()];
        if let Some(streams) = &mut self.streams {
            self.stores.rng = streams.next(
                StreamPurpose::Services,
                now,
                (src, dest),
                &payload.kind().unwrap_or_default(),
            );
        }
        let answer = self
            .stores
            .handle(service, src, payload.body())
            .map(|answer| P::of_service(&answer));
        Some(Served {
            service,
            src,
            payload,
            sent,
            answer,
        })
    }
}
