//! Statistics of the messages that nodes sent: by type and by pair of nodes, with the number of
//! retransmissions and of messages that told the receiver nothing new.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::hash::{Hash as _, Hasher as _};

use bench_harness::address::{Address, NodeId};
use bench_harness::checker::Stats;
use bench_harness::history::History;
use bench_harness::network::Loss;
use maud::{Html, html};
use rustc_hash::{FxHashMap, FxHashSet, FxHasher};

use crate::explain::fields::{self, MESSAGE_IDS, ValueFields};
use crate::output::html;
use crate::output::sheet::Sheet;
use crate::store::journal::Journal;

/// Statistics of the messages that nodes sent to other nodes and to services.
#[derive(Debug)]
pub struct SentMessages<'a> {
    pub(super) journal: &'a Journal,
    nodes: &'a [String],
    /// The fields of the nodes' messages that carry no values.
    pub(super) counters: BTreeSet<String>,
    /// Whether values travel in a form that we cannot read, so that nothing shows which node got one.
    pub(super) has_hidden_values: bool,
    /// The counts for each message type, with the most frequent type first.
    kinds: Vec<MessageType<'a>>,
    /// The number of client invocations, but at least 1 because it is a divisor.
    operations: f64,
}

/// The counts for one message type, sent either to nodes or to one service.
#[derive(Debug, PartialEq)]
struct MessageType<'a> {
    name: &'a str,
    /// The name of the receiving service, or "" for messages to nodes.
    to: &'static str,
    sent: usize,
    /// The number of retransmissions: messages that equal an earlier one between the same nodes, ignoring
    /// message ids, and the counters of a workload that replicates a set.
    repeated: usize,
    /// The number of messages whose values the receiver already had. Counted only in workloads that replicate
    /// a set.
    known: usize,
    /// The number of messages without a payload, such as plain acknowledgements.
    empty: usize,
    lost: usize,
}

/// Counts the messages of each type, and returns the most frequent type first.
fn count_by_type<'a>(
    history: &History,
    journal: &'a Journal,
    set: Option<&ValueFields<'_>>,
) -> Vec<MessageType<'a>> {
    let mut kinds: Vec<MessageType<'a>> = Vec::new();
    let mut indices: FxHashMap<(&str, &str), usize> = FxHashMap::default();
    let mut before: FxHashSet<(NodeId, NodeId, u64)> = FxHashSet::default();
    // One entry per delivered message: the time, the receiver, the body and, if a node sent the message, the
    // index of its type in `kinds`.
    let mut arrivals: Vec<(u64, NodeId, &str, Option<usize>)> = Vec::new();
    let set = set.filter(|fields| !fields.has_hidden_values);
    let is_set = set.is_some();
    // Elsewhere, a number that is no value may still be the news of a message, as a committed offset is.
    let counters = set.map(ValueFields::counters).unwrap_or_default();
    for message in journal.messages() {
        let MessageContent {
            name,
            hash,
            is_empty,
            is_reply,
        } = MessageContent::parse(&message.body, &counters);
        let to = if let Address::Service(service) = message.dest {
            service.name()
        } else {
            ""
        };
        let index = *indices.entry((name, to)).or_insert_with(|| {
            kinds.push(MessageType {
                name,
                to,
                sent: 0,
                repeated: 0,
                known: 0,
                empty: 0,
                lost: 0,
            });
            kinds.len() - 1
        });
        let kind = &mut kinds[index];
        kind.sent += 1;
        kind.empty += usize::from(is_empty);
        kind.lost += usize::from(message.lost.is_some_and(|(_, why)| why != Loss::Ended));
        let Address::Node(dest) = message.dest else {
            continue;
        };
        if !is_empty && !is_reply && !before.insert((message.src, dest, hash)) {
            kind.repeated += 1;
        }
        if let Some(at) = message.delivered
            && is_set
            && !is_empty
        {
            arrivals.push((at, dest, &message.body, Some(index)));
        }
    }
    if is_set {
        let others = journal.others().iter();
        arrivals.extend(others.filter_map(|message| match message.dest {
            Address::Node(node) => Some((message.delivered?, node, &*message.body, None)),
            _ => None,
        }));
        arrivals.sort_by_key(|(at, ..)| *at);
        let mut known = vec![SeenValues::default(); history.nodes().len()];
        for (_, node, body, index) in arrivals {
            let counters = if index.is_some() {
                &counters
            } else {
                &BTreeSet::new()
            };
            let is_new = known[node.index()].add_all(body, counters);
            if let Some(index) = index
                && !is_new
            {
                kinds[index].known += 1;
            }
        }
    }
    kinds.sort_by_key(|kind| Reverse(kind.sent));
    kinds
}

fn operations(history: &History) -> f64 {
    Stats::of(history).invocations.max(1) as f64
}

/// An efficient broadcast sends about `nodes / 2` messages per operation: spreading a value takes `nodes - 1`
/// messages, and half of the operations are reads, which take none.
fn is_heavy(journal: &Journal, nodes: &[String], operations: f64) -> bool {
    nodes.len() >= 2 && journal.messages().len() as f64 / operations >= 0.8 * nodes.len() as f64
}

impl<'a> SentMessages<'a> {
    /// Counts the messages of a run.
    pub fn of(history: &'a History, journal: &'a Journal) -> SentMessages<'a> {
        let operations = operations(history);
        let set = history
            .workload()
            .is_set()
            .then(|| ValueFields::of(history, journal));
        SentMessages {
            journal,
            nodes: history.nodes(),
            counters: set
                .as_ref()
                .map_or_else(|| fields::counters(history, journal), ValueFields::counters),
            has_hidden_values: set.as_ref().is_some_and(|fields| fields.has_hidden_values),
            kinds: count_by_type(history, journal, set.as_ref()),
            operations,
        }
    }

    /// Returns [`SentMessages::in_words`] for a run. The messages are only parsed if there is something to say.
    pub fn describe(history: &History, journal: &Journal) -> String {
        match is_heavy(journal, history.nodes(), operations(history)) {
            true => SentMessages::of(history, journal).in_words(),
            false => String::new(),
        }
    }

    /// Describes the three most frequent message types if the nodes sent unusually many messages per
    /// operation. Otherwise returns "".
    pub fn in_words(&self) -> String {
        let operations = self.operations;
        if !is_heavy(self.journal, self.nodes, operations) {
            return String::new();
        }
        let per_operation = self.journal.messages().len() as f64 / operations;
        let mut text = format!(
            "The nodes sent {per_operation:.1} messages per operation. Most of them were:\n"
        );
        for kind in self.kinds.iter().take(3) {
            let _ = writeln!(text, "- {}", kind.in_words(operations));
        }
        text
    }
}

impl MessageType<'_> {
    fn title(&self) -> String {
        if self.to.is_empty() {
            self.name.to_owned()
        } else {
            format!("{} to {}", self.name, self.to)
        }
    }

    fn in_words(&self, operations: f64) -> String {
        let MessageType {
            sent,
            repeated,
            known,
            empty,
            lost,
            ..
        } = *self;
        let share = |part: usize| (100.0 * part as f64 / sent as f64).round();
        let mut words = format!(
            "{}: {:.1} per operation",
            self.title(),
            sent as f64 / operations
        );
        if share(empty) >= 50.0 {
            words += ", without a payload";
        }
        let parts = [
            (known, "had only values that the receiver knew"),
            (repeated, "were retransmissions"),
            (lost, "were lost"),
        ];
        for (part, what) in parts.into_iter().filter(|(part, _)| share(*part) >= 1.0) {
            let _ = write!(words, "; {} % {what}", share(part));
        }
        words
    }
}

/// Renders the tables of messages by type and by pair of nodes, or nothing if the nodes sent no messages.
pub(super) fn section(sent: &SentMessages<'_>) -> Html {
    /// The maximum number of message types in the table. Without a limit, a node that puts a counter into its
    /// type names would get one row per message.
    const MAX_TYPES: usize = 20;
    let SentMessages {
        journal,
        nodes,
        kinds,
        operations,
        ..
    } = sent;
    if kinds.is_empty() {
        return Html::default();
    }
    let mut sheet = Sheet::new(&[
        "type",
        "sent",
        "per operation",
        "nothing new",
        "retransmitted",
        "no payload",
        "lost",
    ]);
    sheet.rows.extend(kinds.iter().take(MAX_TYPES).map(|kind| {
        let parts = [kind.known, kind.repeated, kind.empty, kind.lost];
        let parts = parts.map(|part| {
            if part == 0 {
                String::new()
            } else {
                part.to_string()
            }
        });
        let per_operation = format!("{:.2}", kind.sent as f64 / operations);
        [
            vec![kind.title(), kind.sent.to_string(), per_operation],
            parts.to_vec(),
        ]
        .concat()
    }));
    let explained = "Nothing new: the receiver already had every value in the message. Retransmitted: \
                     the sender had already sent the same payload to this receiver.";
    html! {
        section {
            h2 { "Message statistics" }
            p class="note" { (explained) }
            (html::sheet("By type", &sheet))
            (pairs(nodes, journal))
        }
    }
}

/// Renders a heat map of the number of messages from each node to each other node.
fn pairs(names: &[String], journal: &Journal) -> Html {
    let mut counts = vec![vec![0_usize; names.len()]; names.len()];
    for message in journal.messages() {
        if let Address::Node(dest) = message.dest {
            counts[message.src.index()][dest.index()] += 1;
        }
    }
    let max_count = counts.iter().flatten().copied().max().unwrap_or_default();
    if max_count == 0 {
        return Html::default();
    }
    let header =
        std::iter::once(("from, to", true)).chain(names.iter().map(|name| (name.as_str(), false)));
    let rows = html! {
        @for (name, counts) in std::iter::zip(names, counts) {
            tr {
                th scope="row" { (name) }
                @for count in counts {
                    @if count == 0 {
                        td {}
                    } @else {
                        td style={ "--part: " ((100 * count).div_ceil(max_count)) "%" } { (count) }
                    }
                }
            }
        }
    };
    html::table(
        "By sender and receiver",
        Some("pairs"),
        &header.collect::<Vec<_>>(),
        rows,
    )
}

/// The type of a message and a hash of its payload, ignoring counters such as `msg_id`.
struct MessageContent<'a> {
    name: &'a str,
    hash: u64,
    is_empty: bool,
    is_reply: bool,
}

impl MessageContent<'_> {
    fn parse<'a>(body: &'a str, counters: &BTreeSet<String>) -> MessageContent<'a> {
        let mut content = MessageContent {
            name: "?",
            hash: 0,
            is_empty: true,
            is_reply: false,
        };
        let mut hasher = FxHasher::default();
        let (mut field, mut is_skipped) = ("", false);
        for token in Tokens(body) {
            match token {
                Token::Name(name) => {
                    content.is_reply |= name == "in_reply_to";
                    (field, is_skipped) = (name, is_counter(name, counters));
                    name.hash(&mut hasher);
                }
                Token::Text(name) if field == "type" && content.name == "?" => content.name = name,
                Token::Number(_) if is_skipped => {}
                Token::Text(value) | Token::Number(value) => {
                    value.hash(&mut hasher);
                    content.is_empty = false;
                }
            }
        }
        MessageContent {
            hash: hasher.finish(),
            ..content
        }
    }
}

fn is_counter(field: &str, counters: &BTreeSet<String>) -> bool {
    MESSAGE_IDS.contains(&field) || counters.contains(field)
}

/// A bit set of the workload values that a node has received.
#[derive(Clone, Debug, Default)]
struct SeenValues(Vec<u64>);

impl SeenValues {
    /// Inserts the integers in a message body, and returns whether any of them was new.
    fn add_all(&mut self, body: &str, counters: &BTreeSet<String>) -> bool {
        /// Integers of this size or larger are assumed to be timestamps or the like, not workload values.
        const MAX_VALUE: usize = 1 << 24;
        let (mut is_skipped, mut is_new) = (false, false);
        for token in Tokens(body) {
            let value = match token {
                Token::Name(name) => {
                    // In a map such as `{"17": 1}`, the key 17 is the workload's value and 1 is a
                    // placeholder.
                    is_skipped = is_counter(name, counters) || name.parse::<usize>().is_ok();
                    name
                }
                Token::Text(value) => value,
                Token::Number(_) if is_skipped => continue,
                Token::Number(value) => value,
            };
            let Some(value) = value
                .parse::<usize>()
                .ok()
                .filter(|value| *value < MAX_VALUE)
            else {
                continue;
            };
            let (word, bit) = (value / 64, 1 << (value % 64));
            if word >= self.0.len() {
                self.0.resize(word + 1, 0);
            }
            is_new |= self.0[word] & bit == 0;
            self.0[word] |= bit;
        }
        is_new
    }
}

/// A JSON token other than punctuation.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Token<'a> {
    /// An object key, with escape sequences left as they are.
    Name(&'a str),
    /// A string, with escape sequences left as they are.
    Text(&'a str),
    /// A number, or `true`, `false` or `null`.
    Number(&'a str),
}

/// An iterator over the tokens of a JSON text. Ten times as fast as a parser that builds values.
struct Tokens<'a>(&'a str);

impl<'a> Iterator for Tokens<'a> {
    type Item = Token<'a>;

    fn next(&mut self) -> Option<Token<'a>> {
        let is_punctuation = |byte: &u8| {
            matches!(
                byte,
                b' ' | b'\t' | b'\r' | b'\n' | b',' | b':' | b'[' | b']' | b'{' | b'}'
            )
        };
        let bytes = self.0.as_bytes();
        let start = bytes.iter().position(|byte| !is_punctuation(byte))?;
        if bytes[start] != b'"' {
            let length = bytes[start..]
                .iter()
                .position(is_punctuation)
                .unwrap_or(bytes.len() - start);
            let (number, rest) = self.0[start..].split_at(length);
            self.0 = rest;
            return Some(Token::Number(number));
        }
        let mut end = start + 1;
        while *bytes.get(end)? != b'"' {
            end += if bytes[end] == b'\\' { 2 } else { 1 };
        }
        let text = &self.0[start + 1..end];
        self.0 = &self.0[end + 1..];
        let is_name = self.0.bytes().find(|byte| !byte.is_ascii_whitespace()) == Some(b':');
        Some(if is_name {
            Token::Name(text)
        } else {
            Token::Text(text)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bench_harness::address::ClientId;
    use bench_harness::settings::WorkloadKind;
    use node::Time;

    use super::*;

    #[test]
    fn json_is_tokenized() {
        let text = r#"{ "type" : "a\"b", "é\\": [1,-2.5e3 , null], "7":{"x":true}}"#;
        let expected = [
            Token::Name("type"),
            Token::Text("a\\\"b"),
            Token::Name("é\\\\"),
            Token::Number("1"),
            Token::Number("-2.5e3"),
            Token::Number("null"),
            Token::Name("7"),
            Token::Name("x"),
            Token::Number("true"),
        ];
        assert_eq!(Tokens(text).collect::<Vec<_>>(), expected);
        for broken in ["\"", "\"\\", "{\"a", "\"é\\"] {
            assert!(Tokens(broken).count() < 2, "{broken}");
        }
    }

    #[test]
    fn repeated_and_known_values_are_counted() {
        let mut journal = Journal::default();
        let node = |number| Address::Node(NodeId(number));
        let messages = [
            (
                Address::Client(ClientId(0)),
                node(0),
                r#"{"type":"broadcast","message":7,"msg_id":1}"#,
            ),
            (
                node(0),
                node(1),
                r#"{"type":"gossip","values":[7],"batch":2,"msg_id":1}"#,
            ),
            // A retransmission, then the same value sent back to n0.
            (
                node(0),
                node(1),
                r#"{"type":"gossip","values":[7],"batch":3,"msg_id":2}"#,
            ),
            (
                node(1),
                node(0),
                r#"{"type":"gossip","values":[7],"msg_id":1}"#,
            ),
            (node(1), node(0), r#"{"type":"gossip_ok","in_reply_to":1}"#),
            (node(1), node(0), r#"{"type":"gossip_ok","in_reply_to":2}"#),
        ];
        for ((src, dest, body), at) in messages.into_iter().zip(1..) {
            let at = Time::from_nanos(at);
            journal.deliver((src, dest), (at, at), Arc::from(body), None);
        }
        let mut history = History::new(WorkloadKind::Broadcast);
        history.set_nodes(&["n0".to_owned(), "n1".to_owned()], 1);
        let kind = |name, sent, repeated, known, empty| MessageType {
            name,
            to: "",
            sent,
            repeated,
            known,
            empty,
            lost: 0,
        };
        assert_eq!(
            SentMessages::of(&history, &journal).kinds,
            [kind("gossip", 3, 1, 2, 0), kind("gossip_ok", 2, 0, 0, 2)]
        );
        assert_eq!(
            SentMessages::of(&history, &journal).in_words(),
            "The nodes sent 5.0 messages per operation. Most of them were:\n\
             - gossip: 3.0 per operation; 67 % had only values that the receiver knew; \
             33 % were retransmissions\n\
             - gossip_ok: 2.0 per operation, without a payload\n"
        );
    }
}
