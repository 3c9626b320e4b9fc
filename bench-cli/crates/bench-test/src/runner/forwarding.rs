//! Names the most common message storm early: nodes that forward a broadcast value each time they receive it.
//!
//! Tickers, retry loops and acknowledgements repeat messages too. So a message counts as evidence only if all of
//! this holds:
//!
//! - One node sent it to another in a burst, far faster than a timer would.
//! - That node had just received a similar number of copies.
//! - No node ever sent many more copies than it had received. So the copies stem from forwarding, not from a queue.

use std::time::Duration;

use bench_harness::address::{Address, NodeId};
use bench_harness::settings::WorkloadKind;
use rustc_hash::FxHashMap;
use serde_json::{Map, Value as Json};

use super::message_storm::flooding;
use crate::config::TestConfig;
use crate::error::RunError;
use crate::options::batcher;
use crate::store::journal::{Journal, Message};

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
    config: &'a TestConfig,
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
        let batching = batcher::timeout_in(&config.node.env).unwrap_or_default();
        let is_broadcast = config.settings.workload == WorkloadKind::Broadcast;
        ForwardingGuard {
            config,
            next_search: if is_broadcast { MIN_MESSAGES } else { u64::MAX },
            window: (BURST_WINDOW + batching).as_nanos() as u64,
            min_burst: MIN_BURST + COPIES_PER_BATCHED_MS * batching.as_millis() as usize,
        }
    }

    /// Fails if the nodes forward values that they have already seen. `sent` counts the messages between them.
    pub(super) fn check(&mut self, sent: u64, operations: u64, journal: &Journal) -> Result<(), RunError> {
        let per_operation = flooding(self.config.names.len()).max(MIN_MESSAGES_PER_OPERATION) as u64;
        if sent < self.next_search.max(per_operation * operations) || journal.messages().len() > MAX_MESSAGES
        {
            return Ok(());
        }
        // All searches together then cost a few times as much as the last.
        self.next_search = sent + sent / 3;
        let Some(burst) = self.find_storm(journal.messages()) else { return Ok(()) };
        let what = format!(
            "the node forwards values that it has already seen ({} sent {} the same message {} times within {} ms). \
             Forward a value only when the node first receives it",
            self.config.names[burst.src.index()],
            self.config.names[burst.dest.index()],
            burst.messages.len(),
            burst.milliseconds()
        );
        Err(RunError::Limit { what })
    }

    /// Returns the largest burst of a message that multiplies by being forwarded.
    fn find_storm<'m>(&self, messages: &'m [Message]) -> Option<Burst<'m>> {
        let requests: Vec<&Message> = messages.iter().filter(|message| !message.is_answer()).collect();
        // Most heavy nodes have no burst even of different messages, so that no body needs to be parsed.
        if self.bursts(&requests).is_empty() {
            return None;
        }
        let mut by_content: FxHashMap<String, Vec<&Message>> = FxHashMap::default();
        for message in requests {
            if let Some(content) = content(&message.body, &self.config.names) {
                by_content.entry(content).or_default().push(message);
            }
        }
        by_content
            .values()
            .filter(|copies| copies.len() >= self.min_burst && stem_from_forwarding(copies))
            .flat_map(|copies| {
                self.bursts(copies).into_iter().filter(|burst| self.is_passed_on(burst, copies))
            })
            .max_by_key(|burst| (burst.messages.len(), burst.window_index, burst.src, burst.dest))
    }

    fn bursts<'m>(&self, messages: &[&'m Message]) -> Vec<Burst<'m>> {
        let mut groups: FxHashMap<(NodeId, NodeId, u64), Vec<&Message>> = FxHashMap::default();
        for &message in messages {
            if let Address::Node(dest) = message.dest {
                groups.entry((message.src, dest, message.sent / self.window)).or_default().push(message);
            }
        }
        groups
            .into_iter()
            .filter(|(_, messages)| messages.len() >= self.min_burst)
            .map(|((src, dest, window_index), messages)| Burst { messages, src, dest, window_index })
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
        let Address::Node(dest) = copy.dest else { continue };
        receipts.entry(dest).or_default().extend(copy.delivered);
        sends.entry((copy.src, dest)).or_default().push(copy.sent);
    }
    receipts.values_mut().chain(sends.values_mut()).for_each(|times| times.sort_unstable());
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
    fields.retain(|key, value| key != "msg_id" && !names.iter().any(|name| value.as_str() == Some(name)));
    fields.values().any(has_number).then(|| Json::Object(fields).to_string())
}

fn has_number(value: &Json) -> bool {
    match value {
        Json::Number(_) => true,
        Json::Array(items) => items.iter().any(has_number),
        Json::Object(fields) => fields.values().any(has_number),
        Json::Null | Json::Bool(_) | Json::String(_) => false,
    }
}
