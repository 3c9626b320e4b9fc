//! The journal: a record of a run's messages, for the run's page and for explaining anomalies.

use std::hash::Hasher as _;
use std::sync::Arc;

use bench_harness::address::{Address, ClientId, NodeId};
use bench_harness::network::traffic::{Traffic, TrafficMeter, compact_len};
use bench_harness::network::{Loss, Lost};
use bench_harness::payload::Payload;
use bench_harness::run::Run;
use node::Time;
use rustc_hash::{FxHashMap, FxHasher};
use serde_json::Value as Json;

use crate::wire::breach::{self, Breach};

/// The estimated memory overhead of a stored message or line, in bytes.
pub const OVERHEAD: usize = 128;

/// The journal's memory limit. A run of a Gossip Glomers challenge needs about a fifth of this.
pub(super) const MAX_BYTES: usize = 256 << 20;

/// The messages of a run, in the order in which they were sent.
#[derive(Clone, Debug, Default)]
pub struct Journal {
    messages: Vec<Message>,
    others: Vec<Message<Address>>,
    /// The batches of `--batcher`. Their contents are in `messages`, so that every analysis sees what the nodes wrote.
    batches: Vec<Message>,
    /// Lost messages, which [`Journal::complete`] merges into the other two lists.
    lost: Vec<Message<Address>>,
    bytes: usize,
    /// Whether messages are missing because a protocol error stopped the reading of a node's stdout.
    has_gaps: bool,
    logs: Vec<LogLine>,
    /// How many more bytes of stderr may be recorded.
    log_room: usize,
}

/// A line that a node wrote to stderr, truncated if it is long. Its time uses the same clock as message
/// times.
#[derive(Clone, Debug)]
pub(crate) struct LogLine {
    pub(crate) node: NodeId,
    pub(crate) at: u64,
    pub(crate) text: String,
}

/// A recorded message. `S` is the type of the sender, which is a node by default.
///
/// After [`Journal::complete`], times are in nanoseconds since the main phase began, as in the history.
#[derive(Clone, Debug)]
pub struct Message<S = NodeId> {
    pub src: S,
    /// The receiver. A client is identified by its worker thread's number.
    pub dest: Address,
    /// When the message was sent.
    pub sent: u64,
    /// When the message was delivered. `None` if it was lost, or still in flight when the run ended.
    pub delivered: Option<u64>,
    /// When and why the message was lost.
    pub lost: Option<(u64, Loss)>,
    /// The text of a JSON object.
    pub body: Arc<str>,
    /// The body of the reply, if the message was a request to a service.
    pub reply: Option<Arc<str>>,
}

impl Message {
    /// Returns whether the message is a reply, that is, has an `in_reply_to` field.
    pub fn is_answer(&self) -> bool {
        self.body.contains("\"in_reply_to\"")
    }

    /// Hashes the body without its `msg_id`, in which the copies of a request may differ.
    pub(crate) fn content_hash(&self) -> u64 {
        let (before, after) = self
            .body
            .split_once("\"msg_id\":")
            .unwrap_or((&self.body, ""));
        let after = after
            .trim_start_matches([' ', '-'])
            .trim_start_matches(|c: char| c.is_ascii_digit());
        let mut hasher = FxHasher::default();
        hasher.write(before.as_bytes());
        hasher.write(after.as_bytes());
        hasher.finish()
    }
}

impl Journal {
    /// Creates an empty journal. If `with_logs` is true, it also records the nodes' stderr, for `run.html`.
    pub fn new(with_logs: bool) -> Journal {
        Journal {
            log_room: if with_logs { MAX_BYTES / 4 } else { 0 },
            ..Journal::default()
        }
    }

    /// Creates the journal of a finished run, from messages in the order sent and on the history's clock.
    pub(super) fn from_messages(messages: Vec<Message<Address>>) -> Journal {
        let mut journal = Journal::default();
        for message in messages {
            if journal.reserve(&message) {
                journal.add(message);
            }
        }
        journal
    }

    /// Records lines of a node's stderr, until the memory set aside for logs is used up.
    pub fn log(&mut self, node: NodeId, at: Time, lines: &[String]) {
        const MAX_LINE_BYTES: usize = 240;
        for line in lines {
            if self.log_room == 0 {
                return;
            }
            let text = line[..line.floor_char_boundary(MAX_LINE_BYTES)].to_owned();
            self.log_room = self.log_room.saturating_sub(OVERHEAD + text.len());
            self.logs.push(LogLine {
                node,
                at: at.as_nanos(),
                text,
            });
        }
    }

    /// Returns the lines of all nodes' stderr, in time order.
    pub(crate) fn logs(&self) -> &[LogLine] {
        &self.logs
    }

    /// Records a delivered message, with the reply if it went to a service. Does nothing if the journal is
    /// full.
    pub fn deliver(
        &mut self,
        (src, dest): (Address, Address),
        (sent, delivered): (Time, Time),
        body: Arc<str>,
        reply: Option<Arc<str>>,
    ) {
        let (sent, delivered) = (sent.as_nanos(), Some(delivered.as_nanos()));
        let message = Message {
            src,
            dest,
            sent,
            delivered,
            lost: None,
            body,
            reply,
        };
        if self.reserve(&message) {
            self.add(message);
        }
    }

    /// Records lost messages, until the journal is full. `text` converts a payload to its JSON body.
    pub fn lose<P>(
        &mut self,
        lost: impl IntoIterator<Item = Lost<P>>,
        text: impl Fn(P) -> Arc<str>,
    ) {
        for Lost {
            src,
            dest,
            payload,
            sent,
            at,
            why,
        } in lost
        {
            let (sent, lost) = (sent.as_nanos(), Some((at.as_nanos(), why)));
            let message = Message {
                src,
                dest,
                sent,
                delivered: None,
                lost,
                body: text(payload),
                reply: None,
            };
            if self.reserve(&message) {
                self.lost.push(message);
            }
        }
    }

    /// Puts the messages that [`Journal::lose`] has recorded among the others.
    pub(crate) fn add_lost(&mut self) {
        for message in std::mem::take(&mut self.lost) {
            self.add(message);
        }
    }

    /// Adds the size of a message to the journal's memory use, and returns whether that is still within the
    /// limit.
    fn reserve(&mut self, message: &Message<Address>) -> bool {
        self.bytes +=
            OVERHEAD + message.body.len() + message.reply.as_ref().map_or(0, |reply| reply.len());
        self.bytes <= MAX_BYTES
    }

    fn add(&mut self, message: Message<Address>) {
        match (message.src, message.dest) {
            (Address::Node(src), Address::Node(_) | Address::Service(_)) => {
                let Message {
                    dest,
                    sent,
                    delivered,
                    lost,
                    body,
                    reply,
                    ..
                } = message;
                self.add_from_node(Message {
                    src,
                    dest,
                    sent,
                    delivered,
                    lost,
                    body,
                    reply,
                });
            }
            _ => self.others.push(message),
        }
    }

    fn add_from_node(&mut self, message: Message) {
        let Some(bodies) = node::batcher::format::bodies(&message.body) else {
            return self.messages.push(message);
        };
        self.bytes += message.body.len() + OVERHEAD * bodies.len();
        self.messages.extend(bodies.into_iter().map(|body| Message {
            body: body.into(),
            ..message.clone()
        }));
        self.batches.push(message);
    }

    /// Returns whether messages between nodes have travelled in the batches of `--batcher`.
    pub(crate) fn has_batches(&self) -> bool {
        !self.batches.is_empty()
    }

    /// Finishes the journal when the run is over. Adds the undelivered messages, drops the messages of the
    /// clients that only set up the nodes, sorts by send time, and converts times to the history's clock.
    pub fn complete<P: Payload>(
        &mut self,
        run: &mut Run<P>,
        now: Time,
        text: impl Fn(P) -> Arc<str>,
    ) {
        self.lose(run.lost(now), text);
        self.add_lost();
        let thread = |address: &mut Address| match address {
            Address::Client(client) => run
                .thread_of(*client)
                .map(|thread| *client = ClientId(thread as u32))
                .is_some(),
            _ => true,
        };
        self.others
            .retain_mut(|message| thread(&mut message.src) && thread(&mut message.dest));
        sort_and_rebase(&mut self.messages, run);
        sort_and_rebase(&mut self.others, run);
        self.logs
            .iter_mut()
            .for_each(|line| line.at = run.relative(Time::from_nanos(line.at)));
    }

    /// Returns the messages between clients and nodes, and the lost replies of services, in the order sent.
    pub fn others(&self) -> &[Message<Address>] {
        &self.others
    }

    /// Returns the first reply of each node that its client could not match to a request.
    pub fn unmatched_replies(&self) -> Vec<(NodeId, Breach)> {
        breach::unmatched_replies(self.others.iter().map(|it| (it.src, it.dest, &*it.body)))
    }

    /// Adds up the recorded messages between `nodes`, and between them and services.
    pub fn traffic(&self, nodes: &[String]) -> Traffic {
        let mut meter = TrafficMeter::new(nodes);
        let was_batched = |message: &Message| {
            self.has_batches() && matches!(message.dest, Address::Node(dest) if dest != message.src)
        };
        let unbatched = self.messages.iter().filter(|message| !was_batched(message));
        for Message {
            src, dest, body, ..
        } in unbatched.chain(&self.batches)
        {
            meter.add(Address::Node(*src), *dest, || compact_len(body));
        }
        for Message {
            src, dest, body, ..
        } in &self.others
        {
            meter.add(*src, *dest, || compact_len(body));
        }
        meter.total()
    }

    /// Marks the journal as incomplete, because a node's stdout is no longer read.
    pub fn stop_reading(&mut self) {
        self.has_gaps = true;
    }

    /// Returns whether the journal has every message of the run.
    pub fn is_complete(&self) -> bool {
        self.bytes <= MAX_BYTES && !self.has_gaps
    }

    /// Finds the first lost update in a key-value service. Returns one node's `write` or `cas`, and the
    /// `write` with which another node replaced it after a stale read.
    pub(crate) fn overwritten_unread(&self) -> Option<[&Message; 2]> {
        let mut served: Vec<&Message> = self
            .messages
            .iter()
            .filter(|message| message.reply.is_some())
            .collect();
        served.sort_by_key(|message| message.delivered);
        let (mut changes, mut reads) = (FxHashMap::default(), FxHashMap::default());
        for message in served {
            let json = |text: &str| serde_json::from_str::<Json>(text).unwrap_or_default();
            let (body, reply) = (
                json(&message.body),
                message.reply.as_deref().map(json).unwrap_or_default(),
            );
            let place = (message.dest, plain(&body["key"]));
            match reply["type"].as_str() {
                Some("write_ok") => {
                    let change = changes.insert(place.clone(), (message, body["value"].clone()));
                    let Some((change, value)) =
                        change.filter(|(change, _)| change.src != message.src)
                    else {
                        continue;
                    };
                    if reads
                        .get(&(message.src, place))
                        .is_some_and(|read| *read != value)
                    {
                        return Some([change, message]);
                    }
                }
                Some("cas_ok") => drop(changes.insert(place, (message, body["to"].clone()))),
                // Reading a key that does not exist yet returns an error without a value. Treat that as 0.
                _ if body["type"] == "read" => {
                    let value = reply.get("value").cloned().unwrap_or_else(|| 0.into());
                    reads.insert((message.src, place), value);
                }
                _ => {}
            }
        }
        None
    }

    /// Returns the messages that nodes sent to each other and to services, in the order sent.
    pub fn messages(&self) -> &[Message] {
        &self.messages
    }
}

/// Sorts messages by send time, and converts their times to the history's clock.
fn sort_and_rebase<S, P: Payload>(messages: &mut [Message<S>], run: &Run<P>) {
    let relative = |time: u64| run.relative(Time::from_nanos(time));
    messages.sort_by_key(|message| message.sent);
    for message in messages {
        message.sent = relative(message.sent);
        message.delivered = message.delivered.map(relative);
        message.lost = message.lost.map(|(at, why)| (relative(at), why));
    }
}

/// Formats a JSON value, without quotes if it is a string, so that `3` and `"3"` compare equal.
pub(crate) fn plain(value: &Json) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use bench_harness::address::Service;
    use serde_json::json;

    use super::*;

    /// Records a message from node `src`, sent and delivered at `now`, with an optional service reply.
    fn note(
        journal: &mut Journal,
        now: u64,
        src: u32,
        dest: Address,
        body: &Json,
        reply: Option<Json>,
    ) {
        let (src, now) = (Address::Node(NodeId(src)), Time::from_nanos(now));
        let text = |json: &Json| Arc::from(json.to_string());
        journal.deliver(
            (src, dest),
            (now, now),
            text(body),
            reply.as_ref().map(text),
        );
    }

    #[test]
    fn a_change_is_overwritten_by_who_has_not_read_it() {
        let overwritten = |requests: &[(u32, Json, Json)]| {
            let mut journal = Journal::default();
            for ((node, body, reply), now) in requests.iter().zip(0..) {
                note(
                    &mut journal,
                    now,
                    *node,
                    Address::Service(Service::SeqKv),
                    body,
                    Some(reply.clone()),
                );
            }
            journal
                .overwritten_unread()
                .map(|both| both.map(|message| message.sent))
        };
        let read = |node, value: i64| {
            (
                node,
                json!({"type": "read", "key": "sum"}),
                json!({"type": "read_ok", "value": value}),
            )
        };
        let write = |node, value: i64| {
            let body = json!({"type": "write", "key": "sum", "value": value});
            (node, body, json!({"type": "write_ok"}))
        };
        let missing = (
            1,
            json!({"type": "read", "key": "sum"}),
            json!({"type": "error", "code": 20}),
        );
        assert_eq!(
            overwritten(&[read(0, 5), read(1, 5), write(0, 7), write(1, 8)]),
            Some([2, 3])
        );
        assert_eq!(
            overwritten(&[read(0, 5), write(0, 7), read(1, 7), write(1, 10)]),
            None
        );
        assert_eq!(
            overwritten(&[missing, write(0, 7), write(1, 0)]),
            Some([1, 2])
        );
        assert_eq!(
            overwritten(&[write(0, 7), write(1, 8)]),
            None,
            "each may hold the whole sum"
        );
    }
}
