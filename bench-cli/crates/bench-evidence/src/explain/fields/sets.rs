//! Judges the fields of a run that replicates a set. A field of values never has a number before a client has broadcast
//! it, and the reads of its receivers go on to show its numbers.

use std::collections::BTreeSet;

use bench_harness::address::{Address, NodeId};
use bench_harness::history::{History, OpType, OpValue};
use bench_harness::json;
use rustc_hash::{FxHashMap, FxHashSet};

use super::{Item, Place, items, sample};
use crate::store::journal::{Journal, Message, plain};

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum HasValue {
    No,
    Perhaps,
    Yes,
}

pub(crate) struct ValueFields<'a> {
    nodes: &'a [String],
    broadcasts: Broadcasts,
    usages: FxHashMap<String, Usage>,
    roles: FxHashMap<String, HasValue>,
    /// Whether a node has read a value that no field had brought it. Values then travel in a form that we cannot read,
    /// such as ranges or a bit set, or through a service.
    pub(crate) has_hidden_values: bool,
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

/// For each value, when it was broadcast, and at which node.
type Broadcasts = FxHashMap<String, (u64, Option<NodeId>)>;

impl<'a> ValueFields<'a> {
    pub(crate) fn of(history: &'a History, journal: &Journal) -> ValueFields<'a> {
        let nodes = history.nodes();
        let broadcasts = broadcasts(history);
        let sample = sample(journal);
        let (mut usages, arrivals) = scan(sample, nodes, &broadcasts);

        let end = journal
            .messages()
            .get(sample.len())
            .map_or(u64::MAX, |next| next.sent);
        let mut has_hidden_values = false;
        for (place, read_at) in first_reads(history, end) {
            let broadcast = broadcasts.get(&place.1);
            if broadcast.is_some_and(|(_, origin)| *origin == Some(place.0)) {
                continue;
            }
            let mut fields = Vec::from_iter(arrivals.get(&place).into_iter().flatten());
            fields.retain(|(field, _)| !usages[*field].is_early);
            has_hidden_values |= broadcast.is_some() && fields.is_empty();

            fields.retain(|(_, time)| **time <= read_at);
            if let [(field, _)] = fields[..] {
                usages.entry(field.clone()).or_default().has_brought_value = true;
            }
        }

        let possible = usages.values().filter(|usage| !usage.is_early).count();
        let roles = usages
            .iter()
            .map(|(name, usage)| (name.clone(), usage.judge(&usages, possible > 1)))
            .collect();
        ValueFields {
            nodes,
            broadcasts,
            usages,
            roles,
            has_hidden_values,
        }
    }

    pub(crate) fn has(&self, message: &Message, value: &str) -> HasValue {
        if !message.body.contains(value) {
            return HasValue::No;
        }
        let found = candidates(message, self.nodes).filter(|item| item.text == value);
        found
            .map(|item| self.role(&item.field))
            .max()
            .unwrap_or(HasValue::No)
    }

    /// Lists the numbers of `message` that are values at least as surely as `at_least`.
    pub(crate) fn values(
        &self,
        message: &Message,
        at_least: HasValue,
    ) -> impl Iterator<Item = String> {
        candidates(message, self.nodes)
            .filter(move |item| self.role(&item.field) >= at_least)
            .map(|item| item.text)
    }

    /// Lists the fields without values. A single number in doubt is one of them, if the values have a likelier field.
    pub(crate) fn counters(&self) -> BTreeSet<String> {
        let is_likely = |name: &String| match self.role(name) {
            HasValue::Yes => true,
            HasValue::Perhaps => self.usages[name].is_list,
            // A list of ranges has numbers that nobody has broadcast yet.
            HasValue::No => self.usages[name].is_list && self.has_hidden_values,
        };
        let has_likely_field = self.roles.keys().any(is_likely);

        let names = self
            .roles
            .keys()
            .filter(|name| !name.is_empty() && !is_likely(name));
        names
            .filter(|name| has_likely_field || self.role(name) == HasValue::No)
            .cloned()
            .collect()
    }

    /// Returns `None` if no client has sent `value`, and otherwise the node that got it, if that is known.
    pub(crate) fn origin(&self, value: &str) -> Option<Option<NodeId>> {
        self.broadcasts.get(value).map(|(_, origin)| *origin)
    }

    fn role(&self, field: &str) -> HasValue {
        self.roles.get(field).copied().unwrap_or(HasValue::Perhaps)
    }
}

impl Usage {
    /// `has_rival` says whether the values could be in more than one field.
    fn judge(&self, all: &FxHashMap<String, Usage>, has_rival: bool) -> HasValue {
        let is_beside_values = self
            .neighbours
            .iter()
            .any(|other| all[other].has_brought_value);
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

/// Iterates over the numbers of a message that could be values.
fn candidates(message: &Message, nodes: &[String]) -> impl Iterator<Item = Item> + use<> {
    items(message, nodes)
        .into_iter()
        .filter(|item| item.place != Place::InMap)
}

fn scan(
    messages: &[Message],
    nodes: &[String],
    broadcasts: &Broadcasts,
) -> (FxHashMap<String, Usage>, Arrivals) {
    /// Neighbours grow with the square of a message's fields, which a node may name after its data.
    const MAX_NEIGHBOURS: usize = 16;

    let mut usages: FxHashMap<String, Usage> = FxHashMap::default();
    let mut arrivals = Arrivals::default();
    for message in messages {
        let items = Vec::from_iter(candidates(message, nodes));
        let names = BTreeSet::from_iter(items.iter().map(|item| item.field.clone()));
        for name in &names {
            let usage = usages.entry(name.clone()).or_default();
            usage
                .neighbours
                .extend(names.iter().take(MAX_NEIGHBOURS).cloned());
        }

        for Item { field, text, place } in items {
            let usage = usages.entry(field.clone()).or_default();
            usage.is_list |= place == Place::InList;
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
    (usages, arrivals)
}

fn broadcasts(history: &History) -> Broadcasts {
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
            (
                r#"{"log":[[0,1]]}"#,
                r#"{"log":[[0,2]]}"#,
                HasValue::Perhaps,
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
