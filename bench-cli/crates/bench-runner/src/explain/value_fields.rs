//! Finds out from a run which fields of its messages carry values. Values count up from 0, as counters do, so a number
//! alone proves nothing, and neither does the name of its field.

use bench_harness::address::{Address, NodeId};
use bench_harness::history::{History, OpType, OpValue};
use bench_harness::json;
use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::Value as Json;

use crate::store::journal::{Journal, Message, plain};

/// The start of a run shows how its fields are used, so only this much of it is parsed.
const MAX_BYTES: usize = 2 << 20;

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum HasValue {
    No,
    Perhaps,
    Yes,
}

pub(super) struct ValueFields<'a> {
    nodes: &'a [String],
    by_name: FxHashMap<String, HasValue>,
}

/// What a run shows about a field.
#[derive(Default)]
struct Usage {
    /// It had a number before a client broadcast it.
    is_early: bool,
    /// A node has read a value that no other field had brought it.
    has_brought_value: bool,
    is_list: bool,
    /// The fields of the messages that it was in.
    neighbours: FxHashSet<String>,
}

/// For each value that has reached a node, when each field first brought it.
type Arrivals = FxHashMap<(NodeId, String), FxHashMap<String, u64>>;

impl<'a> ValueFields<'a> {
    pub(super) fn of(history: &'a History, journal: &Journal) -> ValueFields<'a> {
        let nodes = history.nodes();
        let broadcasts = broadcasts(history);
        let mut usages: FxHashMap<String, Usage> = FxHashMap::default();
        let mut arrivals = Arrivals::default();
        let (mut bytes, mut end) = (0, u64::MAX);
        for message in journal.messages() {
            bytes += message.body.len();
            if bytes > MAX_BYTES {
                end = message.sent;
                break;
            }
            let items = items(message, nodes);
            let names: FxHashSet<String> = items.iter().map(|item| item.field.clone()).collect();
            for name in &names {
                usages
                    .entry(name.clone())
                    .or_default()
                    .neighbours
                    .extend(names.iter().cloned());
            }
            for Item {
                field,
                text,
                is_in_list,
            } in items
            {
                let usage = usages.entry(field.clone()).or_default();
                usage.is_list |= is_in_list;
                usage.is_early |= broadcasts
                    .get(&text)
                    .is_some_and(|(time, _)| *time > message.sent);
                if let (Address::Node(node), Some(time)) = (message.dest, message.delivered) {
                    let first = arrivals
                        .entry((node, text))
                        .or_default()
                        .entry(field)
                        .or_insert(time);
                    *first = time.min(*first);
                }
            }
        }

        for (place, read_at) in first_reads(history, end) {
            if broadcasts
                .get(&place.1)
                .is_some_and(|(_, origin)| *origin == Some(place.0))
            {
                continue;
            }
            let fields = arrivals.get(&place).into_iter().flatten();
            let mut possible =
                fields.filter(|(field, time)| **time <= read_at && !usages[*field].is_early);
            if let (Some((field, _)), None) = (possible.next(), possible.next()) {
                usages.entry(field.clone()).or_default().has_brought_value = true;
            }
        }

        let by_name = usages
            .iter()
            .map(|(name, usage)| (name.clone(), usage.judge(&usages)))
            .collect();
        ValueFields { nodes, by_name }
    }

    pub(super) fn has(&self, message: &Message, value: &str) -> HasValue {
        if !message.body.contains(value) {
            return HasValue::No;
        }
        let items = items(message, self.nodes);
        let found = items.iter().filter(|item| item.text == value);
        found
            .map(|item| self.role(item))
            .max()
            .unwrap_or(HasValue::No)
    }

    /// Lists the values that `message` is known to carry.
    pub(super) fn values(&self, message: &Message) -> impl Iterator<Item = String> {
        let items = items(message, self.nodes).into_iter();
        items
            .filter(|item| self.role(item) == HasValue::Yes)
            .map(|item| item.text)
    }

    fn role(&self, item: &Item) -> HasValue {
        self.by_name
            .get(&item.field)
            .copied()
            .unwrap_or(HasValue::Perhaps)
    }
}

impl Usage {
    fn judge(&self, all: &FxHashMap<String, Usage>) -> HasValue {
        let is_beside_values = self
            .neighbours
            .iter()
            .any(|other| all[other].has_brought_value);
        let has_rival = all.values().filter(|usage| !usage.is_early).count() > 1;
        if self.is_early {
            HasValue::No
        } else if self.has_brought_value || !has_rival {
            HasValue::Yes
        } else if is_beside_values && !self.is_list {
            // It numbers or counts the values of its message.
            HasValue::No
        } else {
            HasValue::Perhaps
        }
    }
}

/// Returns when each value was broadcast, and at which node.
fn broadcasts(history: &History) -> FxHashMap<String, (u64, Option<NodeId>)> {
    let invocations = history
        .events()
        .iter()
        .filter(|event| event.kind == OpType::Invoke);
    invocations
        .filter_map(|event| match event.value {
            OpValue::Element(value) => {
                let origin = history.node_named(&history.node_of(event.process));
                Some((
                    plain(&json::from_edn(&history.edn(value))),
                    (event.time, origin),
                ))
            }
            _ => None,
        })
        .collect()
}

/// Returns when a read of each node first showed each value, up to the time `end`.
fn first_reads(history: &History, end: u64) -> impl Iterator<Item = ((NodeId, String), u64)> {
    let mut first = FxHashMap::default();
    for event in history.events().iter().take_while(|event| event.time < end) {
        if let OpValue::Read(read) = event.value
            && let Some(node) = history.node_named(&history.node_of(event.process))
        {
            for &value in history.values(read) {
                first.entry((node, value)).or_insert(event.time);
            }
        }
    }
    first
        .into_iter()
        .map(|((node, value), time)| ((node, plain(&json::from_edn(&history.edn(value)))), time))
}

/// A number in a message, which may be written as a string or as a key.
struct Item {
    field: String,
    text: String,
    is_in_list: bool,
}

fn items(message: &Message, nodes: &[String]) -> Vec<Item> {
    let mut items = Vec::new();
    collect(
        &serde_json::from_str(&message.body).unwrap_or_default(),
        ("", false),
        nodes,
        &mut items,
    );
    items
}

fn collect(
    json: &Json,
    (field, is_in_list): (&str, bool),
    nodes: &[String],
    items: &mut Vec<Item>,
) {
    let is_number = |text: &str| text.parse::<i64>().is_ok();
    let item = |text: String, is_in_list| Item {
        field: field.to_owned(),
        text,
        is_in_list,
    };
    match json {
        Json::Array(parts) => parts
            .iter()
            .for_each(|part| collect(part, (field, true), nodes, items)),
        Json::Object(parts) => {
            for (name, part) in parts {
                match name.as_str() {
                    // These two are Maelstrom's.
                    "msg_id" | "in_reply_to" => {}
                    // In {"16": 17}, the key is the value.
                    key if is_number(key) && !part.is_array() && !part.is_object() => {
                        items.push(item(name.clone(), true))
                    }
                    key if is_number(key) || nodes.contains(name) => {
                        collect(part, (field, is_in_list), nodes, items)
                    }
                    _ => collect(part, (name, is_in_list), nodes, items),
                }
            }
        }
        _ => items.extend(
            Some(plain(json))
                .filter(|text| is_number(text))
                .map(|text| item(text, is_in_list)),
        ),
    }
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::WorkloadKind;

    use super::*;
    use crate::explain::tests::{history, journal};

    #[test]
    fn the_run_and_not_the_name_shows_what_a_field_carries() {
        let history = history(
            WorkloadKind::GSet,
            &[
                (10, 0, "invoke", "add", "0"),
                (10, 0, "ok", "add", "0"),
                (11, 0, "invoke", "add", "1"),
                (11, 0, "ok", "add", "1"),
                (50, 0, "invoke", "add", "2"),
                (50, 0, "ok", "add", "2"),
                (90, 1, "invoke", "read", "nil"),
                (90, 1, "ok", "read", "[1 2]"),
            ],
        );
        for (first, second, expected) in [
            (
                r#"{"id":0,"values":[1]}"#,
                r#"{"id":1,"values":[2]}"#,
                HasValue::No,
            ),
            (
                r#"{"values":0,"seq":1}"#,
                r#"{"values":1,"seq":2}"#,
                HasValue::No,
            ),
            (r#"{"id":0}"#, r#"{"id":2}"#, HasValue::Yes),
            (
                r#"{"n":9,"seq":{"0":true,"1":true}}"#,
                r#"{"seq":{"2":true}}"#,
                HasValue::Yes,
            ),
            (r#"{"next":[0,2]}"#, r#"{"values":[1,2]}"#, HasValue::No),
            (r#"{"acks":[0]}"#, r#"{"values":[1,2]}"#, HasValue::Perhaps),
        ] {
            let journal = journal(&[(0, 1, 20, first.to_owned()), (0, 1, 60, second.to_owned())]);
            let fields = ValueFields::of(&history, &journal);
            assert_eq!(fields.has(&journal.messages()[0], "0"), expected, "{first}");
        }
    }
}
