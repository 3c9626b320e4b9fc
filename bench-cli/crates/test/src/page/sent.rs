//! What the messages between nodes were: how many of each type and between whom, how many repeated an earlier
//! one, and how many brought nothing that the receiver lacked.

use std::cmp::Reverse;
use std::fmt::Write as _;
use std::hash::{Hash as _, Hasher as _};

use bench_harness::address::{Address, NodeId};
use bench_harness::checker::Stats;
use bench_harness::history::History;
use bench_harness::network::Loss;
use maud::{Markup, html};
use rustc_hash::{FxHashMap, FxHashSet, FxHasher};

use crate::output::html;
use crate::output::sheet::Sheet;
use crate::store::journal::{COUNTERS, Journal};

/// The messages of a run, counted.
#[derive(Debug)]
pub struct Traffic<'a> {
    pub(super) journal: &'a Journal,
    nodes: &'a [String],
    /// The most frequent ones first.
    kinds: Vec<MessageType<'a>>,
    /// How many operations clients began, at least one.
    operations: f64,
}

/// The messages of one type to nodes, or to one service.
#[derive(Debug, PartialEq)]
struct MessageType<'a> {
    name: &'a str,
    /// The service that got them; empty for nodes.
    to: &'static str,
    sent: usize,
    /// Those that one node had sent to the same one before, apart from numbers such as `msg_id`.
    repeated: usize,
    /// Those whose values the receiver had all got before. Only known of sets.
    known: usize,
    /// Those without any value.
    empty: usize,
    lost: usize,
}

/// All types, the most frequent first.
fn kinds<'a>(history: &History, journal: &'a Journal) -> Vec<MessageType<'a>> {
    let mut kinds: Vec<MessageType<'a>> = Vec::new();
    let mut places: FxHashMap<(&str, &str), usize> = FxHashMap::default();
    let mut before: FxHashSet<(NodeId, NodeId, u64)> = FxHashSet::default();
    // When which node got which values, and by which type of message if another node sent them.
    let mut arrivals: Vec<(u64, NodeId, &str, Option<usize>)> = Vec::new();
    let is_set = history.workload().is_set();
    for message in journal.messages() {
        let MessageContent { name, hash, is_empty, is_answer } = MessageContent::of(&message.body);
        let to = if let Address::Service(service) = message.dest { service.name() } else { "" };
        let place = *places.entry((name, to)).or_insert_with(|| {
            kinds.push(MessageType { name, to, sent: 0, repeated: 0, known: 0, empty: 0, lost: 0 });
            kinds.len() - 1
        });
        let kind = &mut kinds[place];
        kind.sent += 1;
        kind.empty += usize::from(is_empty);
        kind.lost += usize::from(message.lost.is_some_and(|(_, why)| why != Loss::Ended));
        let Address::Node(dest) = message.dest else { continue };
        if !is_empty && !is_answer && !before.insert((message.src, dest, hash)) {
            kind.repeated += 1;
        }
        if let Some(at) = message.delivered.filter(|_| is_set && !is_empty) {
            arrivals.push((at, dest, &message.body, Some(place)));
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
        for (_, node, body, place) in arrivals {
            let is_new = known[node.index()].add_all(body);
            if let Some(place) = place.filter(|_| !is_new) {
                kinds[place].known += 1;
            }
        }
    }
    kinds.sort_by_key(|kind| Reverse(kind.sent));
    kinds
}

impl<'a> Traffic<'a> {
    /// Counts the messages of a run.
    pub fn of(history: &'a History, journal: &'a Journal) -> Traffic<'a> {
        let operations = Stats::of(history).invocations.max(1) as f64;
        Traffic { journal, nodes: history.nodes(), kinds: kinds(history, journal), operations }
    }

    /// Where the messages come from, if there are many: the three largest types in words. Empty if there are
    /// few.
    pub fn in_words(&self) -> String {
        let (nodes, operations) = (self.nodes.len() as f64, self.operations);
        let per_operation = self.journal.messages().len() as f64 / operations;
        // A value needs a message to each node but one, and half of the operations are reads.
        if nodes < 2.0 || per_operation < 0.8 * nodes {
            return String::new();
        }
        let mut text =
            format!("The nodes sent {per_operation:.1} messages per operation. Most of them were:\n");
        for kind in self.kinds.iter().take(3) {
            let _ = writeln!(text, "- {}", kind.in_words(operations));
        }
        text
    }
}

impl MessageType<'_> {
    fn title(&self) -> String {
        if self.to.is_empty() { self.name.to_owned() } else { format!("{} to {}", self.name, self.to) }
    }

    fn in_words(&self, operations: f64) -> String {
        let MessageType { sent, repeated, known, empty, lost, .. } = *self;
        let share = |part: usize| (100.0 * part as f64 / sent as f64).round();
        let mut words = format!("{}: {:.1} per operation", self.title(), sent as f64 / operations);
        if share(empty) >= 50.0 {
            words += ", without any value";
        }
        let parts = [
            (known, "brought only values that the receiver had"),
            (repeated, "repeated an earlier one"),
            (lost, "got lost"),
        ];
        for (part, what) in parts.into_iter().filter(|(part, _)| share(*part) >= 1.0) {
            let _ = write!(words, "; {} % {what}", share(part));
        }
        words
    }
}

/// The part of the page about this.
pub(super) fn section(sent: &Traffic<'_>) -> Markup {
    /// More types than a reader wants to see have their number in them.
    const MOST: usize = 20;
    let Traffic { journal, nodes, kinds, operations } = sent;
    if kinds.is_empty() {
        return Markup::default();
    }
    let mut sheet =
        Sheet::new(&["type", "sent", "per operation", "nothing new", "repeated", "without values", "lost"]);
    sheet.rows.extend(kinds.iter().take(MOST).map(|kind| {
        let parts = [kind.known, kind.repeated, kind.empty, kind.lost];
        let parts = parts.map(|part| if part == 0 { String::new() } else { part.to_string() });
        let per_operation = format!("{:.2}", kind.sent as f64 / operations);
        [vec![kind.title(), kind.sent.to_string(), per_operation], parts.to_vec()].concat()
    }));
    let explained = "Nothing new: the receiver had got all values in it before. Repeated: the same node had sent the same \
                     to the same one before.";
    html! {
        section {
            h2 { "What the messages were" }
            p class="note" { (explained) }
            (html::sheet("By type", &sheet))
            (pairs(nodes, journal))
        }
    }
}

/// How many messages each node sent to each other one.
fn pairs(names: &[String], journal: &Journal) -> Markup {
    let mut counts = vec![vec![0_usize; names.len()]; names.len()];
    for message in journal.messages() {
        if let Address::Node(dest) = message.dest {
            counts[message.src.index()][dest.index()] += 1;
        }
    }
    let most = counts.iter().flatten().copied().max().unwrap_or_default();
    if most == 0 {
        return Markup::default();
    }
    let header = std::iter::once(("from, to", true)).chain(names.iter().map(|name| (name.as_str(), false)));
    let rows = html! {
        @for (name, counts) in std::iter::zip(names, counts) {
            tr {
                th scope="row" { (name) }
                @for count in counts {
                    @if count == 0 {
                        td {}
                    } @else {
                        td style={ "--part: " ((100 * count).div_ceil(most)) "%" } { (count) }
                    }
                }
            }
        }
    };
    html::table("By sender and receiver", Some("pairs"), &header.collect::<Vec<_>>(), rows)
}

/// What a message says, apart from numbers that count messages.
struct MessageContent<'a> {
    name: &'a str,
    hash: u64,
    is_empty: bool,
    is_answer: bool,
}

impl MessageContent<'_> {
    fn of(body: &str) -> MessageContent<'_> {
        let mut content = MessageContent { name: "?", hash: 0, is_empty: true, is_answer: false };
        let mut hasher = FxHasher::default();
        let (mut field, mut is_counter) = ("", false);
        for token in Tokens(body) {
            match token {
                Token::Name(name) => {
                    content.is_answer |= name == "in_reply_to";
                    (field, is_counter) = (name, COUNTERS.contains(&name));
                    name.hash(&mut hasher);
                }
                Token::Text(name) if field == "type" && content.name == "?" => content.name = name,
                Token::Number(_) if is_counter => {}
                Token::Text(value) | Token::Number(value) => {
                    value.hash(&mut hasher);
                    content.is_empty = false;
                }
            }
        }
        MessageContent { hash: hasher.finish(), ..content }
    }
}

/// A set of small whole numbers.
#[derive(Clone, Debug, Default)]
struct SeenValues(Vec<u64>);

impl SeenValues {
    /// Adds the values in a message. Returns whether it had any that was not there.
    fn add_all(&mut self, body: &str) -> bool {
        /// Larger numbers are no values of a workload, but times, for example.
        const LARGEST: usize = 1 << 24;
        let (mut is_skipped, mut is_new) = (false, false);
        for token in Tokens(body) {
            let value = match token {
                Token::Name(name) => {
                    // A number as a name is a value itself, and a number there only fills its place.
                    is_skipped = COUNTERS.contains(&name) || name.parse::<usize>().is_ok();
                    name
                }
                Token::Text(value) => value,
                Token::Number(_) if is_skipped => continue,
                Token::Number(value) => value,
            };
            let Some(value) = value.parse::<usize>().ok().filter(|value| *value < LARGEST) else { continue };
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

/// A part of a JSON text that is not only punctuation.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Token<'a> {
    /// The name of a field, with its escapes.
    Name(&'a str),
    /// A text, with its escapes.
    Text(&'a str),
    /// A number, or `true`, `false` or `null`.
    Number(&'a str),
}

/// The parts of a JSON text. Ten times as fast as a parser that builds values.
struct Tokens<'a>(&'a str);

impl<'a> Iterator for Tokens<'a> {
    type Item = Token<'a>;

    fn next(&mut self) -> Option<Token<'a>> {
        let is_punctuation = |byte: &u8| {
            matches!(byte, b' ' | b'\t' | b'\r' | b'\n' | b',' | b':' | b'[' | b']' | b'{' | b'}')
        };
        let bytes = self.0.as_bytes();
        let start = bytes.iter().position(|byte| !is_punctuation(byte))?;
        if bytes[start] != b'"' {
            let length = bytes[start..].iter().position(is_punctuation).unwrap_or(bytes.len() - start);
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
        Some(if is_name { Token::Name(text) } else { Token::Text(text) })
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
    fn a_text_is_divided_into_its_parts() {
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
            (Address::Client(ClientId(0)), node(0), r#"{"type":"broadcast","message":7,"msg_id":1}"#),
            (node(0), node(1), r#"{"type":"gossip","values":[7],"msg_id":1}"#),
            // Sent again, and sent back.
            (node(0), node(1), r#"{"type":"gossip","values":[7],"msg_id":2}"#),
            (node(1), node(0), r#"{"type":"gossip","values":[7],"msg_id":1}"#),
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
        assert_eq!(kinds(&history, &journal), [kind("gossip", 3, 1, 2, 0), kind("gossip_ok", 2, 0, 0, 2)]);
        assert_eq!(
            Traffic::of(&history, &journal).in_words(),
            "The nodes sent 5.0 messages per operation. Most of them were:\n\
             - gossip: 3.0 per operation; 67 % brought only values that the receiver had; 33 % repeated an earlier one\n\
             - gossip_ok: 2.0 per operation, without any value\n"
        );
    }
}
