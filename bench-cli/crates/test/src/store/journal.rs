//! The messages of a run, for its page and for the explanation of faults.

use std::sync::Arc;

use bench_harness::address::{Address, ClientId, NodeId};
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::history::History;
use bench_harness::network::{Loss, Lost};
use bench_harness::payload::Payload;
use bench_harness::run::Run;
use node::Time;
use rustc_hash::FxHashMap;
use serde_json::Value as Json;

use crate::runner::flood::OVERHEAD;

/// How much memory the messages may take, in bytes. Runs of the challenges need a fifth of that.
const MOST_BYTES: usize = 256 << 20;

/// The messages of a run, in the order in which they were sent.
#[derive(Clone, Debug, Default)]
pub struct Journal {
    messages: Vec<Message>,
    others: Vec<Message<Address>>,
    /// Lost messages, until the run is over.
    lost: Vec<Message<Address>>,
    bytes: usize,
    /// Whether nothing more was read from some node.
    lacks_some: bool,
}

/// A message, of a node if nothing else is said. Times are those of the history: nanoseconds since operations
/// may begin.
#[derive(Clone, Debug)]
pub struct Message<S = NodeId> {
    /// The sender.
    pub src: S,
    /// The receiver. The number of a client is that of its thread of operations.
    pub dest: Address,
    /// When it was sent.
    pub sent: u64,
    /// When it was delivered. `None` if it was lost, or still on its way when the run ended.
    pub delivered: Option<u64>,
    /// When and why it was lost.
    pub lost: Option<(u64, Loss)>,
    /// Its body: a JSON object.
    pub body: Arc<str>,
    /// The body of the answer, if it was a request to a service.
    pub reply: Option<Arc<str>>,
}

impl Message {
    /// Whether it answers another one, so that it brings no news and asks nothing.
    pub fn is_answer(&self) -> bool {
        self.body.contains("\"in_reply_to\"")
    }
}

impl Journal {
    /// Notes that a message was delivered, and what a service answered, unless there are too many.
    pub fn deliver(
        &mut self,
        (src, dest): (Address, Address),
        (sent, delivered): (Time, Time),
        body: Arc<str>,
        reply: Option<Arc<str>>,
    ) {
        let (sent, delivered) = (sent.as_nanos(), Some(delivered.as_nanos()));
        let message = Message { src, dest, sent, delivered, lost: None, body, reply };
        if self.reserve(&message) {
            self.add(message);
        }
    }

    /// Notes messages that nobody received, unless there are too many.
    pub fn lose<P>(&mut self, lost: impl IntoIterator<Item = Lost<P>>, text: impl Fn(P) -> Arc<str>) {
        for Lost { src, dest, payload, sent, at, why } in lost {
            let (sent, lost) = (sent.as_nanos(), Some((at.as_nanos(), why)));
            let message =
                Message { src, dest, sent, delivered: None, lost, body: text(payload), reply: None };
            if self.reserve(&message) {
                self.lost.push(message);
            }
        }
    }

    /// Counts the memory of a message, and returns whether there is room for it.
    fn reserve(&mut self, message: &Message<Address>) -> bool {
        self.bytes += OVERHEAD + message.body.len() + message.reply.as_ref().map_or(0, |reply| reply.len());
        self.bytes <= MOST_BYTES
    }

    fn add(&mut self, message: Message<Address>) {
        match (message.src, message.dest) {
            (Address::Node(src), Address::Node(_) | Address::Service(_)) => {
                let Message { dest, sent, delivered, lost, body, reply, .. } = message;
                self.messages.push(Message { src, dest, sent, delivered, lost, body, reply });
            }
            _ => self.others.push(message),
        }
    }

    /// Adds the messages that nobody received, puts all in order, and leaves out those of the set-up. To be
    /// called when the run is over.
    pub fn complete<P: Payload>(&mut self, run: &mut Run<P>, now: Time, text: impl Fn(P) -> Arc<str>) {
        self.lose(run.take_lost(now), text);
        std::mem::take(&mut self.lost).into_iter().for_each(|message| self.add(message));
        let thread = |address: &mut Address| match address {
            Address::Client(client) => {
                run.thread_of(*client).map(|thread| *client = ClientId(thread as u32)).is_some()
            }
            _ => true,
        };
        self.others.retain_mut(|message| thread(&mut message.src) && thread(&mut message.dest));
        in_order(&mut self.messages, run);
        in_order(&mut self.others, run);
    }

    /// The messages between clients and nodes, and the answers of services, in the order in which they were
    /// sent.
    pub fn others(&self) -> &[Message<Address>] {
        &self.others
    }

    /// Notes that nothing more is read from some node.
    pub fn stop_reading(&mut self) {
        self.lacks_some = true;
    }

    /// Whether all messages were kept.
    pub fn is_complete(&self) -> bool {
        self.bytes <= MOST_BYTES && !self.lacks_some
    }

    /// The messages that contain all these values, in the order in which they were sent. If there are two,
    /// the first is a key, and the second stands next to it.
    pub fn about(&self, values: &[Json]) -> impl Iterator<Item = &Message> {
        self.with(values, |body, texts| match texts {
            [key, value] => has_together(body, key, value),
            texts => texts.iter().all(|text| has(body, text, false)),
        })
    }

    /// The messages about a fault while it happened: a value may have been used before, and be used later.
    pub fn of_story<'a>(
        &'a self,
        history: &History,
        story: &'a Counterexample,
    ) -> impl Iterator<Item = &'a Message> {
        let operations = || story.moments.iter().map(|moment| moment.operation);
        let begin = operations().map(|index| history.began(index)).min().unwrap_or_default();
        let end = operations().map(|index| history.event(index).time).max().unwrap_or(u64::MAX);
        self.about(&story.subjects).filter(move |message| (begin..=end).contains(&message.sent))
    }

    /// The messages that have these values in their text, and whose body and values are as `is_meant` says.
    fn with(
        &self,
        values: &[Json],
        is_meant: impl Fn(&Json, &[String]) -> bool,
    ) -> impl Iterator<Item = &Message> {
        let texts: Vec<String> = values.iter().map(plain).collect();
        self.messages.iter().filter(move |message| {
            // Most messages are ruled out by their text.
            texts.iter().all(|text| message.body.contains(text))
                && serde_json::from_str(&message.body).is_ok_and(|body| is_meant(&body, &texts))
        })
    }

    /// The last message by which a service got these values, and the write that then replaced them by others.
    pub fn overwritten<'a>(&'a self, values: &'a [Json]) -> Option<[&'a Message; 2]> {
        let is_done =
            |message: &&Message, by: &str| message.reply.as_ref().is_some_and(|reply| reply.contains(by));
        let key = |message: &Message| Some(serde_json::from_str::<Json>(&message.body).ok()?["key"].clone());
        let stored =
            self.about(values).filter(|message| is_done(message, "write_ok") || is_done(message, "cas_ok"));
        let stored = stored.max_by_key(|message| message.delivered)?;
        let later = self.messages.iter().filter(|message| message.delivered > stored.delivered);
        let mut writes = later.filter(|message| message.dest == stored.dest && is_done(message, "write_ok"));
        Some([stored, writes.find(|write| key(write) == key(stored))?])
    }

    /// The first change of a stored number that another node's `write` replaced without having read it.
    pub fn overwritten_unread(&self) -> Option<[&Message; 2]> {
        let mut served: Vec<&Message> =
            self.messages.iter().filter(|message| message.reply.is_some()).collect();
        served.sort_by_key(|message| message.delivered);
        let (mut changes, mut reads) = (FxHashMap::default(), FxHashMap::default());
        for message in served {
            let json = |text: &str| serde_json::from_str::<Json>(text).unwrap_or_default();
            let (body, reply) = (json(&message.body), message.reply.as_deref().map(json).unwrap_or_default());
            let place = (message.dest, plain(&body["key"]));
            match reply["type"].as_str() {
                Some("write_ok") => {
                    let change = changes.insert(place.clone(), (message, body["value"].clone()));
                    let Some((change, value)) = change.filter(|(change, _)| change.src != message.src) else {
                        continue;
                    };
                    if reads.get(&(message.src, place)).is_some_and(|read| *read != value) {
                        return Some([change, message]);
                    }
                }
                Some("cas_ok") => drop(changes.insert(place, (message, body["to"].clone()))),
                // A key that does not exist yet is an error without a value, and counts as 0.
                _ if body["type"] == "read" => {
                    let value = reply.get("value").cloned().unwrap_or_else(|| 0.into());
                    reads.insert((message.src, place), value);
                }
                _ => {}
            }
        }
        None
    }

    /// Whether a message has all these values, perhaps as parts of texts.
    pub fn mentions(&self, values: &[Json]) -> bool {
        let has_all = |body: &Json, texts: &[String]| texts.iter().all(|text| has(body, text, true));
        self.with(values, has_all).next().is_some()
    }

    /// What nodes sent to each other and to services, in the order in which it was sent.
    pub fn messages(&self) -> &[Message] {
        &self.messages
    }
}

/// Sorts messages by the times at which they were sent, and counts times as the history does.
fn in_order<S, P: Payload>(messages: &mut [Message<S>], run: &Run<P>) {
    let relative = |time: u64| run.relative(Time::from_nanos(time));
    messages.sort_by_key(|message| message.sent);
    for message in messages {
        message.sent = relative(message.sent);
        message.delivered = message.delivered.map(relative);
        message.lost = message.lost.map(|(at, why)| (relative(at), why));
    }
}

/// Fields whose numbers count something else than values.
pub const COUNTERS: [&str; 12] = [
    "msg_id",
    "in_reply_to",
    "version",
    "offset",
    "term",
    "seq",
    "ack",
    "round",
    "timestamp",
    "ts",
    "secs",
    "nanos",
];

/// A value as text, so that the key 3 is also found as "3".
pub fn plain(value: &Json) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// The parts of a value with their names.
fn parts(body: &Json) -> Vec<(&str, &Json)> {
    match body {
        Json::Array(items) => items.iter().map(|item| ("", item)).collect(),
        Json::Object(fields) => {
            let fields = fields.iter().map(|(name, field)| (name.as_str(), field));
            fields.filter(|(name, _)| !COUNTERS.contains(name)).collect()
        }
        _ => Vec::new(),
    }
}

/// Whether a value is somewhere in another, or the name of a field there. It may be only a part of a text.
fn has(body: &Json, value: &str, in_texts: bool) -> bool {
    let is_in = |text: &str| text == value || in_texts && text.contains(value);
    let parts = parts(body);
    // A number as a name is a value itself, and a number there only fills its place.
    let fills = |name: &str, part: &Json| !in_texts && part.is_number() && name.parse::<i64>().is_ok();
    parts.iter().any(|(name, part)| is_in(name) || !fills(name, part) && has(part, value, in_texts))
        || parts.is_empty() && is_in(&plain(body))
}

/// Whether a key is somewhere with a value: as the name of the value's field, or next to the value.
fn has_together(body: &Json, key: &str, value: &str) -> bool {
    let parts = parts(body);
    // A list of values has no key, but an operation such as ["append", 9, 4] has one.
    let may_have_key = body.is_object() || body.get(0).is_some_and(Json::is_string);
    let is_key = |part: &Json| !part.is_array() && !part.is_object() && plain(part) == key;
    let is_next_to = |own: usize| {
        parts.iter().enumerate().any(|(place, (_, part))| place != own && has(part, value, false))
    };
    parts.iter().enumerate().any(|(place, (name, part))| {
        *name == key && has(part, value, false)
            || may_have_key && is_key(part) && is_next_to(place)
            || has_together(part, key, value)
    })
}

#[cfg(test)]
mod tests {
    use bench_harness::address::Service;
    use serde_json::json;

    use super::*;

    /// Notes that a node's message was delivered at this time, and what a service answered.
    fn note(journal: &mut Journal, now: u64, src: u32, dest: Address, body: &Json, reply: Option<Json>) {
        let (src, now) = (Address::Node(NodeId(src)), Time::from_nanos(now));
        let text = |json: &Json| Arc::from(json.to_string());
        journal.deliver((src, dest), (now, now), text(body), reply.as_ref().map(text));
    }

    #[test]
    fn messages_are_found_by_their_content() {
        let n1 = Address::Node(NodeId(1));
        let mut journal = Journal::default();
        let bodies = [
            json!({"type": "gossip", "values": [16, 17]}),
            json!({"type": "gossip", "msg_id": 17, "values": {"16": 17}}),
            json!({"logs": {"3": [17]}}),
        ];
        (0..).zip(&bodies).for_each(|(now, body)| note(&mut journal, now, 0, n1, body, None));
        let sent = |values: &[Json]| journal.about(values).map(|message| message.sent).collect::<Vec<_>>();
        assert_eq!(sent(&[json!(17)]), [0, 2]);
        assert_eq!(sent(&[json!("3"), json!(17)]), [2]);
    }

    #[test]
    fn a_value_that_a_service_lost_was_overwritten() {
        let mut journal = Journal::default();
        for (now, value) in [(0, json!([6, 7])), (1, json!([6])), (2, json!([6, 8]))] {
            let body = json!({"type": "write", "key": "all", "value": value});
            let lin_kv = Address::Service(Service::LinKv);
            note(&mut journal, now, 0, lin_kv, &body, Some(json!({"type": "write_ok"})));
        }
        for (value, expected) in [(7, Some([0, 1])), (8, None)] {
            let values = [json!(value)];
            assert_eq!(journal.overwritten(&values).map(|all| all.map(|message| message.sent)), expected);
        }
    }

    #[test]
    fn a_change_is_overwritten_by_who_has_not_read_it() {
        let overwritten = |requests: &[(u32, Json, Json)]| {
            let mut journal = Journal::default();
            for ((node, body, reply), now) in requests.iter().zip(0..) {
                note(&mut journal, now, *node, Address::Service(Service::SeqKv), body, Some(reply.clone()));
            }
            journal.overwritten_unread().map(|both| both.map(|message| message.sent))
        };
        let read = |node, value: i64| {
            (node, json!({"type": "read", "key": "sum"}), json!({"type": "read_ok", "value": value}))
        };
        let write = |node, value: i64| {
            let body = json!({"type": "write", "key": "sum", "value": value});
            (node, body, json!({"type": "write_ok"}))
        };
        let missing = (1, json!({"type": "read", "key": "sum"}), json!({"type": "error", "code": 20}));
        assert_eq!(overwritten(&[read(0, 5), read(1, 5), write(0, 7), write(1, 8)]), Some([2, 3]));
        assert_eq!(overwritten(&[read(0, 5), write(0, 7), read(1, 7), write(1, 10)]), None);
        assert_eq!(overwritten(&[missing, write(0, 7), write(1, 0)]), Some([1, 2]));
        assert_eq!(overwritten(&[write(0, 7), write(1, 8)]), None, "each may hold the whole sum");
    }

    #[test]
    fn a_value_belongs_to_the_key_next_to_it() {
        for (body, is_about) in [
            (json!({"type": "write", "key": 9, "value": [1, 4]}), true),
            (json!({"txn": [["append", 9, 4]]}), true),
            (json!({"lists": {"9": [4]}}), true),
            (json!({"key": 8, "value": [9, 4]}), false),
            (json!({"txn": [["append", 8, 4], ["r", 9, null]]}), false),
            (json!({"key": 9, "version": 4}), false),
        ] {
            assert_eq!(has_together(&body, "9", "4"), is_about, "{body}");
        }
    }
}
