//! Tells counters from keys and values. Two fields carry a key and its value if each message with both has a pair that a
//! client has requested before.

use std::collections::{BTreeMap, BTreeSet};

use bench_harness::history::{History, OpType};
use bench_harness::json;
use rustc_hash::FxHashMap;
use serde_json::Value as Json;

use super::{Place, is_number, items, sample};
use crate::store::journal::{Journal, plain};

/// For each key, when a client first requested each of its values.
#[derive(Default)]
struct Requests(FxHashMap<String, FxHashMap<String, u64>>);

/// Returns the fields of single numbers that stand beside other numbers, and form such pairs with none of them.
pub(super) fn counters(history: &History, journal: &Journal) -> BTreeSet<String> {
    let requests = Requests::from_history(history);
    // For a field of keys and a field of values, whether they have always had a requested pair.
    let mut pairs: BTreeMap<[String; 2], bool> = BTreeMap::new();
    let mut lists = BTreeSet::new();
    for message in sample(journal) {
        let mut numbers: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for item in items(message, history.nodes()) {
            if item.place != Place::Alone {
                lists.insert(item.field.clone());
            }
            numbers.entry(item.field).or_default().insert(item.text);
        }

        for (key_field, keys) in numbers.iter().take(MAX_FIELDS) {
            for (value_field, values) in numbers.iter().take(MAX_FIELDS) {
                if key_field != value_field {
                    let holds = pairs
                        .entry([key_field.clone(), value_field.clone()])
                        .or_insert(true);
                    *holds = *holds && requests.has_pair(keys, values, message.sent);
                }
            }
        }
    }

    // Then even the keys and the values are unknown.
    if !pairs.values().any(|holds| *holds) {
        return BTreeSet::new();
    }
    let mut counters: BTreeSet<String> = pairs.keys().flatten().cloned().collect();
    let carriers = pairs
        .iter()
        .filter(|(_, holds)| **holds)
        .flat_map(|(fields, _)| fields);
    for field in carriers.chain(&lists) {
        counters.remove(field);
    }
    counters
}

/// The pairs grow with the square of a message's fields, which a node may name after its data.
const MAX_FIELDS: usize = 16;

impl Requests {
    fn from_history(history: &History) -> Requests {
        let mut requests = Requests::default();
        for event in history
            .events()
            .iter()
            .filter(|event| event.kind == OpType::Invoke)
        {
            requests.add(&json::from_edn(event.value.edn()), event.time);
        }
        requests
    }

    /// Adds `[key, value]`, `[key, [from, to]]`, `["append", key, value]`, or a list of those.
    fn add(&mut self, request: &Json, time: u64) {
        let parts = request.as_array().map_or(&[][..], Vec::as_slice);
        let Some(index) = parts.iter().position(|part| is_number(&plain(part))) else {
            return parts.iter().for_each(|part| self.add(part, time));
        };

        let known = self.0.entry(plain(&parts[index])).or_default();
        for part in &parts[index + 1..] {
            for value in part
                .as_array()
                .map_or(std::slice::from_ref(part), Vec::as_slice)
            {
                known.entry(plain(value)).or_insert(time);
            }
        }
    }

    /// Returns whether a client has requested one of `values` for one of `keys`, by `time`.
    fn has_pair(&self, keys: &BTreeSet<String>, values: &BTreeSet<String>, time: u64) -> bool {
        let requested = keys.iter().filter_map(|key| self.0.get(key)).flatten();
        requested
            .filter(|(_, since)| **since <= time)
            .any(|(value, _)| values.contains(value))
    }
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::WorkloadKind;

    use super::*;
    use crate::explain::tests::{history, journal};

    #[test]
    fn keys_and_values_stay_in_every_encoding() {
        let history = history(
            WorkloadKind::TxnListAppend,
            &[(10, 0, "invoke", "txn", "[[:r 2 nil] [:append 3 7]]")],
        );
        for (body, expected) in [
            (r#"{"key":"3","msg":7,"offset":0}"#, &["offset"][..]),
            (r#"{"key":3,"log":[[0,7]],"epoch":7000}"#, &["epoch"]),
            (r#"{"key":3,"value":{"v":7,"ts":12}}"#, &["ts"]),
            (r#"{"state":{"3":{"v":7,"clock":1}}}"#, &["clock"]),
            (r#"{"txn":[["append",3,7]],"round":1}"#, &["round"]),
            (r#"{"value":7}"#, &[]),
            (r#"{"key":3,"value":99}"#, &[]),
        ] {
            let found = counters(&history, &journal(&[(0, 1, 20, body.to_owned())]));
            assert_eq!(Vec::from_iter(found), expected, "{body}");
        }
    }
}
