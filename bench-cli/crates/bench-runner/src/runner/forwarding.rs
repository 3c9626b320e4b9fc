//! Names the most common message storm early: nodes that forward a broadcast value each time they receive it.
//!
//! Tickers, retry loops and acknowledgements repeat messages too. So a message counts as evidence only if all of
//! this holds:
//!
//! - One node sent it to another in a burst, far faster than a timer would.
//! - That node had just received a similar number of copies.
//! - No node ever sent many more copies than it had received. So the copies stem from forwarding, not from a queue.

use std::time::Duration;

use bench_evidence::config::TestConfig;
use bench_evidence::error::RunError;
use bench_evidence::measure::message_storm::flooding;
use bench_evidence::store::journal::{Journal, Message};
use bench_harness::address::{Address, NodeId};
use bench_harness::settings::WorkloadKind;
use rustc_hash::FxHashMap;
use serde_json::{Map, Value as Json};

/// The journal is first searched after this many messages.
const MIN_MESSAGES: u64 = 5_000;
/// A longer journal takes too long to search. Values that multiply show much earlier.
const MAX_MESSAGES: usize = 400_000;
/// In small clusters, flooding is so cheap that ordinary gossip exceeds it.
const MIN_MESSAGES_PER_OPERATION: usize = 100;

/// A burst has [`MIN_BURST`] copies on one link within this time.
const BURST_WINDOW: Duration = Duration::from_millis(5);
const MIN_BURST: usize = 64;
/// A batcher releases at once what a fast ticker has written, so each ms of its timeout explains this many copies.
const COPIES_PER_BATCHED_MS: usize = 3;

/// A forwarding node sends each received copy to a peer at most this often, including retransmissions.
const MAX_SENDS_PER_COPY: usize = 4;

/// Searches a run's journal for values that multiply, whenever the number of messages has grown enough.
#[derive(Debug)]
pub(super) struct ForwardingGuard<'a> {
    names: &'a [String],
    /// The number of messages at which the next search is due.
    next_search: u64,
    /// Time is divided into windows of this many nanoseconds.
    window: u64,
    min_burst: usize,
}

/// The messages that one node sent to another within one window.
struct Burst<'a> {
    messages: Vec<&'a Message>,
    src: NodeId,
    dest: NodeId,
    window_index: u64,
}

impl<'a> ForwardingGuard<'a> {
    pub(super) fn new(config: &'a TestConfig) -> ForwardingGuard<'a> {
        let batching = config.node.batcher.unwrap_or_default();
        let guard = ForwardingGuard::for_broadcast(&config.names, batching);
        match config.settings.workload {
            WorkloadKind::Broadcast => guard,
            _ => ForwardingGuard {
                next_search: u64::MAX,
                ..guard
            },
        }
    }

    fn for_broadcast(names: &'a [String], batching: Duration) -> ForwardingGuard<'a> {
        ForwardingGuard {
            names,
            next_search: MIN_MESSAGES,
            window: (BURST_WINDOW + batching).as_nanos() as u64,
            min_burst: MIN_BURST + COPIES_PER_BATCHED_MS * batching.as_millis() as usize,
        }
    }

    /// Fails if the nodes forward values that they have already seen. `sent` counts the messages between them.
    pub(super) fn check(
        &mut self,
        sent: u64,
        operations: u64,
        journal: &Journal,
    ) -> Result<(), RunError> {
        let per_operation = flooding(self.names.len()).max(MIN_MESSAGES_PER_OPERATION) as u64;
        if sent < self.next_search.max(per_operation * operations)
            || journal.messages().len() > MAX_MESSAGES
        {
            return Ok(());
        }
        // All searches together then cost a few times as much as the last.
        self.next_search = sent + sent / 3;
        let Some(burst) = self.find_storm(journal.messages()) else {
            return Ok(());
        };
        let what = format!(
            "the node forwards values that it has already seen ({} sent {} the same message {} times within {} ms). \
             Forward a value only when the node first receives it",
            self.names[burst.src.index()],
            self.names[burst.dest.index()],
            burst.messages.len(),
            burst.milliseconds()
        );
        Err(RunError::Limit { what })
    }

    /// Returns the largest burst of a message that multiplies by being forwarded.
    fn find_storm<'m>(&self, messages: &'m [Message]) -> Option<Burst<'m>> {
        let requests: Vec<&Message> = messages
            .iter()
            .filter(|message| !message.is_answer())
            .collect();
        // Most heavy nodes have no burst even of different messages, so that no body needs to be parsed.
        if self.bursts(&requests).is_empty() {
            return None;
        }
        let mut by_content: FxHashMap<String, Vec<&Message>> = FxHashMap::default();
        for message in requests {
            if let Some(content) = content(&message.body, self.names) {
                by_content.entry(content).or_default().push(message);
            }
        }
        by_content
            .values()
            .filter(|copies| copies.len() >= self.min_burst && stem_from_forwarding(copies))
            .flat_map(|copies| {
                self.bursts(copies)
                    .into_iter()
                    .filter(|burst| self.is_passed_on(burst, copies))
            })
            .max_by_key(|burst| {
                (
                    burst.messages.len(),
                    burst.window_index,
                    burst.src,
                    burst.dest,
                )
            })
    }

    fn bursts<'m>(&self, messages: &[&'m Message]) -> Vec<Burst<'m>> {
        let mut groups: FxHashMap<(NodeId, NodeId, u64), Vec<&Message>> = FxHashMap::default();
        for &message in messages {
            if let Address::Node(dest) = message.dest {
                groups
                    .entry((message.src, dest, message.sent / self.window))
                    .or_default()
                    .push(message);
            }
        }
        groups
            .into_iter()
            .filter(|(_, messages)| messages.len() >= self.min_burst)
            .map(|((src, dest, window_index), messages)| Burst {
                messages,
                src,
                dest,
                window_index,
            })
            .collect()
    }

    /// Returns whether the sender of `burst` received enough `copies` for it, in its window or the one before.
    fn is_passed_on(&self, burst: &Burst<'_>, copies: &[&Message]) -> bool {
        let windows = burst.window_index.saturating_sub(1)..=burst.window_index;
        let received = copies
            .iter()
            .filter(|copy| copy.dest == Address::Node(burst.src))
            .filter_map(|copy| copy.delivered)
            .filter(|delivered| windows.contains(&(delivered / self.window)))
            .count();
        burst.messages.len() <= MAX_SENDS_PER_COPY * received
    }
}

impl Burst<'_> {
    /// Returns the time from the first message to the last, rounded up.
    fn milliseconds(&self) -> u64 {
        let times = self.messages.iter().map(|message| message.sent);
        let nanos = times.clone().max().unwrap_or_default() - times.min().unwrap_or_default();
        nanos.div_ceil(1_000_000).max(1)
    }
}

/// Returns whether no node ever sent a peer more `copies` of a message than those it had received explain.
fn stem_from_forwarding(copies: &[&Message]) -> bool {
    let mut receipts: FxHashMap<NodeId, Vec<u64>> = FxHashMap::default();
    let mut sends: FxHashMap<(NodeId, NodeId), Vec<u64>> = FxHashMap::default();
    for copy in copies {
        let Address::Node(dest) = copy.dest else {
            continue;
        };
        receipts.entry(dest).or_default().extend(copy.delivered);
        sends.entry((copy.src, dest)).or_default().push(copy.sent);
    }
    receipts
        .values_mut()
        .chain(sends.values_mut())
        .for_each(|times| times.sort_unstable());
    sends.iter().all(|((src, _), times)| {
        let receipts = receipts.get(src).map_or(&[][..], Vec::as_slice);
        times.iter().enumerate().all(|(sent_before, sent)| {
            // One more copy may have come from a client.
            let received = 1 + receipts.partition_point(|delivered| delivered <= sent);
            sent_before < MAX_SENDS_PER_COPY * received
        })
    })
}

/// Returns what stays the same when a body is forwarded: all but its `msg_id` and the names of nodes. Returns `None`
/// if it has no number that could be a value.
fn content(body: &str, names: &[String]) -> Option<String> {
    let mut fields: Map<String, Json> = serde_json::from_str(body).ok()?;
    fields.retain(|key, value| {
        key != "msg_id" && !names.iter().any(|name| value.as_str() == Some(name))
    });
    fields
        .values()
        .any(has_number)
        .then(|| Json::Object(fields).to_string())
}

fn has_number(value: &Json) -> bool {
    match value {
        Json::Number(_) => true,
        Json::Array(items) => items.iter().any(has_number),
        Json::Object(fields) => fields.values().any(has_number),
        Json::Null | Json::Bool(_) | Json::String(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use bench_harness::settings::node_names;
    use node::Time;

    use super::*;

    const NODES: u32 = 4;
    const MICROS_PER_MS: u64 = 1000;
    const COPY: &str = r#"{"type":"pass","values":[7]}"#;
    const ACK: &str = r#"{"type":"ack","value":7}"#;

    /// Four nodes in a ring, and their messages. Times are in microseconds.
    struct Ring {
        journal: Journal,
        latency: u64,
    }

    fn neighbours(node: u32) -> [u32; 2] {
        [(node + 1) % NODES, (node + NODES - 1) % NODES]
    }

    impl Ring {
        fn new(latency_ms: u64) -> Ring {
            // A pipe takes some time too.
            Ring {
                journal: Journal::default(),
                latency: latency_ms * MICROS_PER_MS + 50,
            }
        }

        /// Returns when the message arrives.
        fn send(&mut self, src: u32, dest: u32, sent: u64, body: &str) -> u64 {
            let arrival = sent + self.latency;
            let [sent, delivered] =
                [sent, arrival].map(|micros| Time::ZERO + Duration::from_micros(micros));
            let link = (Address::Node(NodeId(src)), Address::Node(NodeId(dest)));
            self.journal
                .deliver(link, (sent, delivered), body.into(), None);
            arrival
        }

        /// Lets each node send `copies` to each neighbour in each period, and acknowledge each one.
        fn repeat(&mut self, period_ms: usize, copies: u64) {
            for ms in (0..1000).step_by(period_ms) {
                for (src, copy) in
                    (0..NODES).flat_map(|src| (0..copies).map(move |copy| (src, copy)))
                {
                    for dest in neighbours(src) {
                        let arrival = self.send(src, dest, ms * MICROS_PER_MS + copy, COPY);
                        self.send(dest, src, arrival, ACK);
                    }
                }
            }
        }

        fn is_storm(&self) -> bool {
            let sent = self.journal.messages().len() as u64;
            assert!(
                sent >= MIN_MESSAGES,
                "the guard would not search {sent} messages"
            );
            let names = node_names(NODES as usize);
            ForwardingGuard::for_broadcast(&names, Duration::ZERO)
                .check(sent, 10, &self.journal)
                .is_err()
        }
    }

    #[test]
    fn a_ticker_or_a_retry_of_one_millisecond_is_no_storm() {
        for latency_ms in [0, 100] {
            let mut ring = Ring::new(latency_ms);
            ring.repeat(1, 1);
            assert!(!ring.is_storm(), "{latency_ms} ms");
        }
    }

    #[test]
    fn a_queue_of_equal_messages_is_no_storm() {
        for latency_ms in [0, 100] {
            let mut ring = Ring::new(latency_ms);
            ring.repeat(200, 300);
            assert!(!ring.is_storm(), "{latency_ms} ms");
        }
    }

    #[test]
    fn forwarding_each_copy_is_a_storm() {
        for latency_ms in [0, 100] {
            let mut ring = Ring::new(latency_ms);
            let mut arrivals = VecDeque::from([(0, 0)]);
            for _ in 0..MIN_MESSAGES {
                let (node, now) = arrivals.pop_front().unwrap();
                arrivals
                    .extend(neighbours(node).map(|dest| (dest, ring.send(node, dest, now, COPY))));
            }
            assert!(ring.is_storm(), "{latency_ms} ms");
        }
    }
}
