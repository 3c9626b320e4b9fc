//! Pairs each message between nodes with its reply, and with what came just before it.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::ops::Range;

use bench_harness::address::{Address, NodeId};
use rustc_hash::FxHashMap;
use serde::Deserialize;

use crate::store::journal::{Journal, Message};

/// A defect shows long before this, and a storm would take seconds to examine.
const MAX_MESSAGES: usize = 100_000;
const MAX_BYTES: usize = 32 << 20;

pub(super) const MS: u64 = 1_000_000;
/// A message that a node sends within this time of an event is its reaction.
pub(super) const REACTION: u64 = 5 * MS;

/// Beyond this, a run is late, and a short timer would pass for a reaction.
const MAX_LATENESS: u64 = 25 * MS;

type Link = (NodeId, NodeId);

/// A message between nodes that is no reply. Times are in nanoseconds.
pub(super) struct Request<'a> {
    pub(crate) link: Link,
    pub(crate) kind: Cow<'a, str>,
    pub(crate) sent: u64,
    pub(crate) has_msg_id: bool,
    /// Whether its body has a list of several items.
    pub(crate) has_list: bool,
    pub(crate) arrived: Option<u64>,
    /// When its reply has arrived.
    pub(crate) answered: Option<u64>,
    /// When a message has arrived that seems to confirm it, although that has no `in_reply_to`.
    pub(crate) confirmed: Option<u64>,
    /// Whether it is such a message itself.
    is_confirmation: bool,
    /// A hash of its body without the `msg_id`.
    pub(crate) content: u64,
    /// The indices of the sender's last request: to any node, on this link, and on this link with this content.
    pub(crate) last_of_node: Option<usize>,
    pub(crate) last_on_link: Option<usize>,
    pub(crate) last_copy: Option<usize>,
    /// The number of its earlier copies on this link.
    earlier_copies: usize,
    /// When the first reply to one of those has arrived.
    first_answered: Option<u64>,
    /// Whether a newer request of its type has used the link since its first copy. A node that sends its whole state, or
    /// all that is unconfirmed, repeats only its latest message.
    pub(crate) is_overtaken: bool,
}

impl Request<'_> {
    /// Returns whether it repeats a request that had been answered, and so is no retry.
    pub(super) fn ignores_reply(&self) -> bool {
        self.first_answered
            .is_some_and(|at| at + REACTION < self.sent)
    }
}

/// The first messages between the nodes of a run.
#[derive(Default)]
pub(super) struct Exchanges<'a> {
    /// In the order in which they were sent.
    pub(crate) requests: Vec<Request<'a>>,
    /// With the replies.
    pub(crate) message_count: usize,
    /// The same, but a batch counts once.
    pub(crate) network_count: usize,
    pub(crate) to_self_count: usize,
    /// Twice the median time on the network.
    pub(crate) round_trip: u64,
    /// [`REACTION`], widened by how late this run's messages were. Under Maelstrom, its pipes count in a reaction.
    pub(crate) reaction: u64,
    /// Whether most nodes pass on their first value as it arrives, and not on a tick.
    pub(crate) sends_at_once: bool,
    /// When each node has received each content, in order.
    arrivals: FxHashMap<(NodeId, u64), Vec<u64>>,
    /// When each node has received replies, in order.
    replies: FxHashMap<NodeId, Vec<u64>>,
}

#[derive(Deserialize)]
struct Head<'a> {
    // Go reads a key in any case, so its nodes work without the tag `json:"type"`.
    #[serde(borrow, default, alias = "Type")]
    r#type: Cow<'a, str>,
    msg_id: Option<i128>,
    in_reply_to: Option<i128>,
}

impl<'a> Exchanges<'a> {
    pub(super) fn new(journal: &'a Journal) -> Exchanges<'a> {
        let mut exchanges = Exchanges::default();
        // A node may repeat a request with the same `msg_id`, and gets a reply for each copy.
        let mut open: FxHashMap<(Link, i128), VecDeque<usize>> = FxHashMap::default();
        let mut last_batch: FxHashMap<Link, u64> = FxHashMap::default();
        let mut delays = Vec::new();
        for (message, dest) in between_nodes(journal) {
            let link = (message.src, dest);
            let is_batched = journal.has_batches() && dest != message.src;
            let joins_batch =
                is_batched && last_batch.insert(link, message.sent) == Some(message.sent);
            exchanges.message_count += 1;
            exchanges.network_count += usize::from(!joins_batch);
            exchanges.to_self_count += usize::from(dest == message.src);
            delays.extend(message.delivered.map(|at| at.saturating_sub(message.sent)));
            let Ok(head) = serde_json::from_str::<Head<'_>>(&message.body) else {
                continue;
            };
            // Some libraries write 0 where they mean none.
            let request = head
                .in_reply_to
                .and_then(|id| open.get_mut(&((dest, message.src), id))?.pop_front());
            if request.is_some() || head.in_reply_to.is_some_and(|id| id != 0) {
                exchanges
                    .replies
                    .entry(dest)
                    .or_default()
                    .extend(message.delivered);
                request
                    .into_iter()
                    .for_each(|index| exchanges.requests[index].answered = message.delivered);
                continue;
            }
            if let Some(id) = head.msg_id
                && message.delivered.is_some()
            {
                open.entry((link, id))
                    .or_default()
                    .push_back(exchanges.requests.len());
            }
            exchanges.add_request(message, link, head);
        }
        delays.sort_unstable();
        let [median, p99] =
            [50, 99].map(|percentile| *delays.get(delays.len() * percentile / 100).unwrap_or(&0));
        exchanges.round_trip = 2 * median;
        // A message passes two pipes, and a random latency is no lateness.
        exchanges.reaction = REACTION + (2 * (p99 - median)).min(MAX_LATENESS);
        exchanges
            .arrivals
            .values_mut()
            .chain(exchanges.replies.values_mut())
            .for_each(|times| times.sort_unstable());
        exchanges.link_requests();
        exchanges.sends_at_once = exchanges.are_first_requests_reactions(journal);
        // A batcher holds a confirmation until its next batch.
        exchanges.find_confirmations(if journal.has_batches() {
            u64::MAX
        } else {
            REACTION
        });
        exchanges.follow_copies();
        exchanges
    }

    fn add_request(&mut self, message: &Message, link: Link, head: Head<'a>) {
        let content = message.content_hash();
        self.arrivals
            .entry((link.1, content))
            .or_default()
            .extend(message.delivered);
        self.requests.push(Request {
            link,
            kind: head.r#type,
            sent: message.sent,
            has_msg_id: head.msg_id.is_some(),
            has_list: message
                .body
                .split('[')
                .skip(1)
                .any(|list| list.matches([',', ']']).next() == Some(",")),
            arrived: message.delivered,
            answered: None,
            confirmed: None,
            is_confirmation: false,
            content,
            last_of_node: None,
            last_on_link: None,
            last_copy: None,
            earlier_copies: 0,
            first_answered: None,
            is_overtaken: false,
        });
    }

    fn link_requests(&mut self) {
        let mut of_node = FxHashMap::default();
        let mut on_link = FxHashMap::default();
        let mut copies = FxHashMap::default();
        for (index, request) in self.requests.iter_mut().enumerate() {
            request.last_of_node = of_node.insert(request.link.0, index);
            request.last_on_link = on_link.insert(request.link, index);
            request.last_copy = copies.insert((request.link, request.content), index);
        }
    }

    /// Tells each repeat what has happened since its first copy.
    fn follow_copies(&mut self) {
        let mut newest = FxHashMap::default();
        for index in 0..self.requests.len() {
            let (earlier, later) = self.requests.split_at_mut(index);
            let request = &mut later[0];
            let channel = (request.link, request.kind.clone());
            let Some(copy) = request.last_copy.map(|index| &earlier[index]) else {
                newest.insert(channel, request.content);
                continue;
            };
            request.earlier_copies = copy.earlier_copies + 1;
            request.first_answered = copy.first_answered.or(copy.answered);
            request.is_overtaken = newest.get(&channel) != Some(&request.content);
        }
    }

    fn are_first_requests_reactions(&self, journal: &Journal) -> bool {
        let mut first_broadcast = FxHashMap::default();
        for message in journal
            .others()
            .iter()
            .filter(|message| matches!(message.src, Address::Client(_)))
        {
            if message.body.contains("\"broadcast\"") {
                first_broadcast
                    .entry(message.dest)
                    .or_insert(message.delivered);
            }
        }
        let mut first_from_peer = FxHashMap::default();
        for request in &self.requests {
            first_from_peer
                .entry(request.link.1)
                .or_insert(request.arrived);
        }
        let mut nodes = 0;
        let mut reacting = 0;
        for first in self
            .requests
            .iter()
            .filter(|request| request.last_of_node.is_none())
        {
            let node = first.link.0;
            let arrivals = [
                first_broadcast.get(&Address::Node(node)),
                first_from_peer.get(&node),
            ];
            let mut arrivals = arrivals.into_iter().flatten().flatten();
            nodes += 1;
            reacting +=
                usize::from(arrivals.any(|&at| (at..=at + self.reaction).contains(&first.sent)));
        }
        2 * reacting > nodes
    }

    /// Pairs each unanswered request with a message of another type that its receiver sends back `within` this time.
    fn find_confirmations(&mut self, within: u64) {
        let mut open: FxHashMap<Link, VecDeque<(usize, u64)>> = FxHashMap::default();
        for index in 0..self.requests.len() {
            let Request {
                link: (src, dest),
                sent,
                arrived,
                answered,
                ..
            } = self.requests[index];
            let received = open.entry((dest, src)).or_default();
            while received
                .front()
                .is_some_and(|(_, at)| sent.saturating_sub(*at) > within)
            {
                received.pop_front();
            }
            match received.front() {
                Some(&(request, at))
                    if at <= sent && self.requests[request].kind != self.requests[index].kind =>
                {
                    self.requests[request].confirmed = arrived;
                    self.requests[index].is_confirmation = true;
                    received.pop_front();
                }
                _ if answered.is_none() => open
                    .entry((src, dest))
                    .or_default()
                    .extend(arrived.map(|at| (index, at))),
                _ => {}
            }
        }
    }

    /// Lists the requests that were sent before, each with its last copy.
    pub(super) fn repeats(&self) -> impl Iterator<Item = (&Request<'a>, &Request<'a>)> {
        let requests = self
            .requests
            .iter()
            .filter(|request| !request.is_confirmation);
        requests.filter_map(|request| Some((request, &self.requests[request.last_copy?])))
    }

    /// Lists the repeats that go on to the end, although newer requests of their type have followed.
    /// A node that sends a fixed number of copies has none.
    pub(super) fn endless_repeats(&self) -> Vec<&Request<'a>> {
        let end = self.requests.last().map_or(0, |last| last.sent);
        let mut spans: FxHashMap<(Link, u64), Range<u64>> = FxHashMap::default();
        for request in &self.requests {
            spans
                .entry((request.link, request.content))
                .or_insert(request.sent..request.sent)
                .end = request.sent;
        }
        let mut repeats = Vec::new();
        for (request, _) in self.repeats() {
            let span = &spans[&(request.link, request.content)];
            let lasts = span.end - span.start;
            let is_endless = lasts >= (end - span.start) * 3 / 4 && lasts > 2 * self.round_trip;
            if is_endless && request.is_overtaken {
                repeats.push(request);
            }
        }
        repeats
    }

    /// Returns whether the sender of `request` had received a copy for each time that it has repeated it, however long ago.
    pub(super) fn has_copy_for_each_repeat(&self, request: &Request<'_>) -> bool {
        let arrivals = self.arrivals.get(&(request.link.0, request.content));
        arrivals.is_some_and(|times| {
            times.partition_point(|at| *at <= request.sent) >= request.earlier_copies
        })
    }

    /// Returns whether the sender of `request` had received the same content `within` this time before.
    pub(super) fn follows_copy(&self, request: &Request<'_>, within: u64) -> bool {
        has_time_before(
            self.arrivals.get(&(request.link.0, request.content)),
            request.sent,
            within,
        )
    }

    /// Returns whether `node` has received a reply `within` this time before `time`.
    pub(super) fn follows_reply(&self, node: NodeId, time: u64, within: u64) -> bool {
        has_time_before(self.replies.get(&node), time, within)
    }

    /// Returns the share of all messages, in per cent, that `requests` and their replies make up.
    pub(super) fn percent<'r>(&self, requests: impl IntoIterator<Item = &'r Request<'r>>) -> f64 {
        let requests = requests
            .into_iter()
            .filter(|request| !request.is_confirmation);
        let messages: usize = requests
            .map(|request| 1 + usize::from(request.answered.or(request.confirmed).is_some()))
            .sum();
        100.0 * messages as f64 / self.message_count.max(1) as f64
    }
}

fn has_time_before(times: Option<&Vec<u64>>, time: u64, within: u64) -> bool {
    let earlier = times.and_then(|times| times[..times.partition_point(|at| *at <= time)].last());
    earlier.is_some_and(|at| time - at <= within)
}

fn between_nodes(journal: &Journal) -> impl Iterator<Item = (&Message, NodeId)> {
    let mut bytes = 0;
    let first = journal
        .messages()
        .iter()
        .take(MAX_MESSAGES)
        .take_while(move |message| {
            bytes += message.body.len();
            bytes <= MAX_BYTES
        });
    first.filter_map(|message| {
        if let Address::Node(dest) = message.dest {
            Some((message, dest))
        } else {
            None
        }
    })
}
