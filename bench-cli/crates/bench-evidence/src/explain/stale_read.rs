//! Finds the stale read of `seq-kv` that made a counter's sum wrong.

use std::collections::BTreeMap;

use bench_harness::address::{Address, Service};
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::history::{Function, History, OpType};
use serde_json::Value as Json;

use crate::store::journal::{Journal, Message};

/// A read of `seq-kv` that missed an earlier change of its key.
pub(super) struct StaleRead<'a> {
    /// The `write` or `cas`.
    pub(super) change: &'a Message,
    pub(super) read: &'a Message,
}

impl<'a> StaleRead<'a> {
    /// Returns a stale read of the node that gave the first wrong sum, if fresh reads would have made that sum right.
    pub(super) fn behind(
        history: &History,
        counterexample: &Counterexample,
        journal: &'a Journal,
    ) -> Option<StaleRead<'a>> {
        let mut operations = counterexample
            .moments
            .iter()
            .map(|witness| history.event(witness.operation));
        let wrong = operations.find(|event| event.is_final && event.kind == OpType::Ok)?;
        let node = history.node_of(wrong.process);
        let is_served = |message: &&Message| {
            message.dest == Address::Service(Service::SeqKv)
                && message.delivered.is_some_and(|at| at <= wrong.time)
        };
        let mut served: Vec<&Message> = journal.messages().iter().filter(is_served).collect();
        served.sort_by_key(|message| message.delivered);
        // For each key: its last change, and how much the node's last read of it missed.
        let (mut changes, mut missed) = (BTreeMap::new(), BTreeMap::new());
        for message in served {
            let json = |text: &str| serde_json::from_str::<Json>(text).unwrap_or_default();
            let (body, reply) = (
                json(&message.body),
                message.reply.as_deref().map(json).unwrap_or_default(),
            );
            let key = body["key"].to_string();
            let is_own_read =
                body["type"] == "read" && history.nodes()[message.src.index()] == *node;
            if reply["type"] == "write_ok" {
                changes.insert(key, (message, total(&body["value"])));
            } else if reply["type"] == "cas_ok" && body["from"] != body["to"] {
                changes.insert(key, (message, total(&body["to"])));
            } else if is_own_read && let Some(&(change, latest)) = changes.get(&key) {
                missed.insert(
                    key,
                    (
                        StaleRead {
                            change,
                            read: message,
                        },
                        latest - total(&reply["value"]),
                    ),
                );
            }
        }
        let fresh = i128::from(wrong.value.edn().as_int()?)
            + missed.values().map(|(_, by)| by).sum::<i128>();
        let stale = missed.into_values().find(|(_, by)| *by != 0)?.0;
        (journal.is_complete() && may_be_sum(history, fresh)).then_some(stale)
    }

    pub(super) fn advice(&self, history: &History) -> String {
        let [reader, writer] =
            [self.read, self.change].map(|message| &history.nodes()[message.src.index()]);
        format!(
            "seq-kv gave {reader} a stale read, without what {writer} had stored. To see the latest state, {reader} must \
             first write a new value to seq-kv."
        )
    }
}

/// Adds up the numbers in a stored value: a count, or the counts of several nodes. A missing key counts as 0.
fn total(value: &Json) -> i128 {
    match value {
        Json::Array(items) => items.iter().map(total).sum(),
        Json::Object(fields) => fields.values().map(total).sum(),
        Json::String(text) => text.parse::<i64>().unwrap_or_default().into(),
        _ => value.as_i64().unwrap_or_default().into(),
    }
}

/// Returns whether the acknowledged additions make `sum`, give or take the indeterminate ones.
fn may_be_sum(history: &History, sum: i128) -> bool {
    let deltas = |kind| {
        let events = history
            .events()
            .iter()
            .filter(move |op| op.function == Function::Add && op.kind == kind);
        events
            .filter_map(|op| op.value.edn().as_int())
            .map(i128::from)
    };
    let least: i128 = deltas(OpType::Info).map(|delta| delta.min(0)).sum();
    let most: i128 = deltas(OpType::Info).map(|delta| delta.max(0)).sum();
    (least..=most).contains(&(sum - deltas(OpType::Ok).sum::<i128>()))
}

#[cfg(test)]
mod tests {
    use bench_harness::address::NodeId;
    use bench_harness::settings::{Settings, WorkloadKind};
    use bench_harness::verdict;
    use node::Time;

    use super::*;
    use crate::explain::{tests, text};

    #[test]
    fn a_stale_read_is_blamed_only_if_it_explains_the_sum() {
        let history = tests::history(
            WorkloadKind::GCounter,
            &[
                (1, 0, "invoke", "add", "3"),
                (3, 0, "ok", "add", "3"),
                (10, 1, "invoke", "read", "nil, :final? true"),
                (12, 1, "ok", "read", "0, :final? true"),
            ],
        );
        let stories = verdict::check(&history, &Settings::default())
            .workload
            .stories;
        for (written, reply, is_blamed) in [
            (3, r#"{"type":"error","code":20}"#, true),
            (3, r#"{"type":"read_ok","value":0}"#, true),
            (3, r#"{"type":"read_ok","value":3}"#, false),
            (1, r#"{"type":"read_ok","value":0}"#, false),
        ] {
            let mut journal = Journal::default();
            let write = format!(r#"{{"type":"write","key":"n0","value":{written}}}"#);
            for (node, ms, body, reply) in [
                (0, 2, &*write, r#"{"type":"write_ok"}"#),
                (1, 11, r#"{"type":"read","key":"n0"}"#, reply),
            ] {
                let link = (
                    Address::Node(NodeId(node)),
                    Address::Service(Service::SeqKv),
                );
                let at = Time::from_nanos(ms * 1_000_000);
                journal.deliver(link, (at, at), body.into(), Some(reply.into()));
            }
            let told = text(&history, &stories, Some(&journal));
            for part in ["seq-kv gave n1 a stale read", "n0 → seq-kv", "← stale"] {
                assert_eq!(told.contains(part), is_blamed, "{told}");
            }
        }
    }
}
