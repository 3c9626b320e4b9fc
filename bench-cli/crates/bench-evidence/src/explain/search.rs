//! Finds the messages that contain a workload's values, in a protocol that we do not know.

use std::collections::BTreeSet;

use bench_harness::checker::counterexample::Counterexample;
use bench_harness::history::History;
use bench_harness::settings::WorkloadKind;
use serde_json::Value as Json;

use super::fields::{self, MESSAGE_IDS};
use crate::store::journal::{Journal, Message, plain};

pub(super) struct Search<'a> {
    journal: &'a Journal,
    /// The fields that are skipped.
    counters: BTreeSet<String>,
    /// Whether the offsets of `kafka` are skipped too.
    skips_offsets: bool,
}

impl<'a> Search<'a> {
    /// Skips the run's counters and offsets, for the claim that a message has a value.
    pub(super) fn without_counters(history: &History, journal: &'a Journal) -> Search<'a> {
        let counters = fields::counters(history, journal);
        let skips_offsets = history.workload() == WorkloadKind::Kafka;
        Search {
            journal,
            counters,
            skips_offsets,
        }
    }

    /// Looks everywhere, for the claim that no message has a value.
    pub(super) fn in_all_fields(journal: &'a Journal) -> Search<'a> {
        Search {
            journal,
            counters: BTreeSet::new(),
            skips_offsets: false,
        }
    }

    /// Iterates over the messages that contain all `values`, in the order sent. Two values are taken as a key
    /// and its value, which must appear together.
    pub(super) fn about(&self, values: &[Json]) -> impl Iterator<Item = &'a Message> {
        self.matching(values, |body, texts| match texts {
            [key, value] => has_together(body, key, value),
            texts => texts.iter().all(|text| has(body, text, false)),
        })
    }

    /// Iterates over the messages that contain a counterexample's values and were sent during its operations.
    /// At other times, the same values may mean something else.
    pub(super) fn of_counterexample(
        &self,
        history: &History,
        counterexample: &Counterexample,
    ) -> impl Iterator<Item = &'a Message> {
        let operations = counterexample
            .moments
            .iter()
            .map(|witness| witness.operation);
        let begin = operations.clone().map(|index| history.began(index)).min();
        let end = operations.map(|index| history.event(index).time).max();
        let period = begin.unwrap_or_default()..=end.unwrap_or(u64::MAX);

        self.about(&counterexample.subjects)
            .filter(move |message| period.contains(&message.sent))
    }

    /// Returns whether any message contains all `values`, even as substrings of strings.
    pub(super) fn mentions(&self, values: &[Json]) -> bool {
        let has_all =
            |body: &Json, texts: &[String]| texts.iter().all(|text| has(body, text, true));
        self.matching(values, has_all).next().is_some()
    }

    /// Returns whether `message` has `word`, even as a part of a text such as the key `"next 9"`.
    pub(super) fn has_word(&self, message: &Message, word: &str) -> bool {
        let text = payload(&message.body, &self.counters).to_string();
        text.split(|it: char| !it.is_alphanumeric())
            .any(|other| other == word)
    }

    /// Returns the last successful request that stored `values` in a service, and the later `write` to the
    /// same key that replaced them.
    pub(super) fn overwritten(&self, values: &[Json]) -> Option<[&'a Message; 2]> {
        let stored = self
            .about(values)
            .filter(|message| has_reply(message, "write_ok") || has_reply(message, "cas_ok"))
            .max_by_key(|message| message.delivered)?;

        let replacing = self.journal.messages().iter().find(|message| {
            message.delivered > stored.delivered
                && message.dest == stored.dest
                && has_reply(message, "write_ok")
                && key(message) == key(stored)
        })?;
        Some([stored, replacing])
    }

    /// Iterates over the messages whose text contains all `values`, and for which `matches` accepts the
    /// payload and the values as strings.
    fn matching(
        &self,
        values: &[Json],
        matches: impl Fn(&Json, &[String]) -> bool,
    ) -> impl Iterator<Item = &'a Message> {
        let texts: Vec<String> = values.iter().map(plain).collect();
        self.journal.messages().iter().filter(move |message| {
            // A substring search rules out most messages without parsing them.
            if !texts.iter().all(|text| message.body.contains(text)) {
                return false;
            }

            let mut payload = payload(&message.body, &self.counters);
            if self.skips_offsets {
                remove_offsets(&mut payload);
            }
            matches(&payload, &texts)
        })
    }
}

fn has_reply(message: &Message, kind: &str) -> bool {
    message
        .reply
        .as_ref()
        .is_some_and(|reply| reply.contains(kind))
}

fn key(request: &Message) -> Option<Json> {
    Some(serde_json::from_str::<Json>(&request.body).ok()?["key"].take())
}

/// Returns whether the JSON text `body` contains all `values` outside of `counters`, as [`plain`] formats them.
pub(crate) fn mentions_all(body: &str, values: &[String], counters: &BTreeSet<String>) -> bool {
    if !values.iter().all(|value| body.contains(value)) {
        return false;
    }
    let payload = payload(body, counters);
    values.iter().all(|value| has(&payload, value, false))
}

/// Parses a body, and leaves out its message ids and `counters`.
fn payload(body: &str, counters: &BTreeSet<String>) -> Json {
    let mut json = serde_json::from_str(body).unwrap_or_default();
    remove_counters(&mut json, counters);
    json
}

fn remove_counters(json: &mut Json, counters: &BTreeSet<String>) {
    match json {
        Json::Array(items) => items
            .iter_mut()
            .for_each(|item| remove_counters(item, counters)),
        Json::Object(fields) => {
            fields.retain(|name, _| {
                !MESSAGE_IDS.contains(&name.as_str()) && !counters.contains(name)
            });
            fields
                .values_mut()
                .for_each(|field| remove_counters(field, counters));
        }
        _ => {}
    }
}

/// Removes the fields that hold or ask for offsets, and the offsets from each log of `[offset, message]` pairs. Offsets and
/// messages are both small numbers. `withoutOffsets` in `page/search.js` does the same for the run's page.
fn remove_offsets(json: &mut Json) {
    match json {
        Json::Array(entries) if entries.iter().all(is_pair_of_numbers) => {
            for pair in entries.iter_mut().filter_map(Json::as_array_mut) {
                pair.remove(0);
            }
        }
        Json::Array(items) => items.iter_mut().for_each(remove_offsets),
        Json::Object(fields) => {
            fields.retain(|name, _| {
                !name.ends_with("offset") && !name.ends_with("offsets") && name != "keys"
            });
            fields.values_mut().for_each(remove_offsets);
        }
        _ => {}
    }
}

fn is_pair_of_numbers(json: &Json) -> bool {
    json.as_array()
        .is_some_and(|items| items.len() == 2 && items.iter().all(Json::is_number))
}

/// Returns the children of a JSON value with their names. The items of an array have empty names.
fn parts(body: &Json) -> Vec<(&str, &Json)> {
    match body {
        Json::Array(items) => items.iter().map(|item| ("", item)).collect(),
        Json::Object(fields) => fields
            .iter()
            .map(|(name, field)| (name.as_str(), field))
            .collect(),
        _ => Vec::new(),
    }
}

/// Returns whether `value` occurs anywhere in `body`, as a value or a field name. If `in_texts` is true, it
/// also matches as a substring.
fn has(body: &Json, value: &str, in_texts: bool) -> bool {
    let is_in = |text: &str| text == value || in_texts && text.contains(value);
    let parts = parts(body);
    // In a map such as {"16": 17}, the key is the workload's value, and the number is only metadata.
    let fills =
        |name: &str, part: &Json| !in_texts && part.is_number() && name.parse::<i64>().is_ok();
    parts
        .iter()
        .any(|(name, part)| is_in(name) || !fills(name, part) && has(part, value, in_texts))
        || parts.is_empty() && is_in(&plain(body))
}

/// Returns whether `body` associates `key` with `value`. It does if a field named `key` contains `value`, or
/// if `key` is an element of an object or array in which another element contains `value`.
fn has_together(body: &Json, key: &str, value: &str) -> bool {
    let parts = parts(body);
    // A list of values has no key, but an operation such as ["append", 9, 4] has one.
    let may_have_key = body.is_object() || body.get(0).is_some_and(Json::is_string);
    let is_key = |part: &Json| !part.is_array() && !part.is_object() && plain(part) == key;
    let is_next_to = |own: usize| {
        parts
            .iter()
            .enumerate()
            .any(|(place, (_, part))| place != own && has(part, value, false))
    };
    parts.iter().enumerate().any(|(place, (name, part))| {
        *name == key && has(part, value, false)
            || may_have_key && is_key(part) && is_next_to(place)
            || has_together(part, key, value)
    })
}

#[cfg(test)]
mod tests {
    use bench_harness::address::{Address, NodeId, Service};
    use node::Time;
    use serde_json::json;

    use super::*;
    use crate::explain::tests::{history, journal};

    fn sent_ms(search: &Search<'_>, values: &[Json]) -> Vec<u64> {
        search
            .about(values)
            .map(|message| message.sent / 1_000_000)
            .collect()
    }

    #[test]
    fn messages_are_found_by_their_content() {
        let journal = journal(&[
            (
                0,
                1,
                0,
                json!({"type": "gossip", "values": [16, 17]}).to_string(),
            ),
            (
                0,
                1,
                1,
                json!({"type": "gossip", "msg_id": 17, "values": {"16": 17}}).to_string(),
            ),
            (0, 1, 2, json!({"logs": {"3": [17]}}).to_string()),
        ]);
        let search = Search::in_all_fields(&journal);

        assert_eq!(sent_ms(&search, &[json!(17)]), [0, 2]);
        assert_eq!(sent_ms(&search, &[json!("3"), json!(17)]), [2]);
    }

    #[test]
    fn a_value_belongs_to_the_key_next_to_it() {
        for (body, is_about) in [
            (json!({"type": "write", "key": 9, "value": [1, 4]}), true),
            (json!({"txn": [["append", 9, 4]]}), true),
            (json!({"lists": {"9": [4]}}), true),
            (json!({"key": 8, "value": [9, 4]}), false),
            (json!({"txn": [["append", 8, 4], ["r", 9, null]]}), false),
        ] {
            assert_eq!(has_together(&body, "9", "4"), is_about, "{body}");
        }
    }

    #[test]
    fn a_counter_beside_a_key_is_not_its_value_whatever_their_names() {
        let history = history(
            WorkloadKind::LinKv,
            &[
                (10, 0, "invoke", "write", "[0 4]"),
                (10, 0, "ok", "write", "[0 4]"),
                (30, 0, "invoke", "write", "[0 1]"),
                (30, 0, "ok", "write", "[0 1]"),
            ],
        );
        for (value, counter) in [("value", "term"), ("value", "epoch"), ("version", "value")] {
            let journal = journal(&[
                (
                    0,
                    1,
                    20,
                    json!({"key": 0, value: 4, counter: 1}).to_string(),
                ),
                (
                    0,
                    1,
                    40,
                    json!({"key": 0, value: 1, counter: 1}).to_string(),
                ),
            ]);
            let search = Search::without_counters(&history, &journal);

            assert_eq!(sent_ms(&search, &[json!(0), json!(1)]), [40], "{counter}");
            assert_eq!(sent_ms(&search, &[json!(0), json!(4)]), [20], "{counter}");
        }
    }

    #[test]
    fn a_value_that_a_service_lost_was_overwritten() {
        let mut journal = Journal::default();
        let link = (Address::Node(NodeId(0)), Address::Service(Service::LinKv));
        for (now, value) in [(0, json!([6, 7])), (1, json!([6])), (2, json!([6, 8]))] {
            let body = json!({"type": "write", "key": "all", "value": value}).to_string();
            let now = Time::from_nanos(now);
            journal.deliver(
                link,
                (now, now),
                body.into(),
                Some(r#"{"type":"write_ok"}"#.into()),
            );
        }
        let search = Search::in_all_fields(&journal);

        for (value, expected) in [(7, Some([0, 1])), (8, None)] {
            let found = search.overwritten(&[json!(value)]);
            assert_eq!(found.map(|both| both.map(|message| message.sent)), expected);
        }
    }

    #[test]
    fn an_offset_is_not_a_message_of_kafka() {
        let history = history(WorkloadKind::Kafka, &[]);
        for (body, has_message) in [
            (
                json!({"msgs": {"9": [[11, 12], [13, 15], [14, 16]]}}),
                false,
            ),
            (json!({"key": "9", "entries": [[13, 15]]}), false),
            (json!({"type": "poll", "offsets": {"9": 13}}), false),
            (json!({"key": "9", "msg": 15, "offset": 13}), false),
            (json!({"msgs": {"9": [[11, 12], [12, 13]]}}), true),
            (json!({"key": "9", "msg": 13, "offset": 12}), true),
            (json!({"key": "9", "log": [13, 15]}), true),
        ] {
            let journal = journal(&[(0, 1, 20, body.to_string())]);
            let search = Search::without_counters(&history, &journal);

            let found = sent_ms(&search, &[json!("9"), json!(13)]);
            assert_eq!(!found.is_empty(), has_message, "{body}");
        }
    }
}
