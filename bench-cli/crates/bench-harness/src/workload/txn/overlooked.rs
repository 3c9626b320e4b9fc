//! Wrong replies to transactions that Elle, Maelstrom's checker, lets pass.

use std::fmt::Display;

use rustc_hash::FxHashSet;

use super::explain;
use crate::checker::counterexample::seconds;
use crate::workload::prelude::*;

/// Finds a reply that differs from its request, or else a read of a value that no client had written.
pub(in super::super) fn find(history: &History) -> Option<Counterexample> {
    changed_transaction(history).or_else(|| value_from_nowhere(history))
}

/// Iterates over the micro-operations of a transaction: whether each is a read, its key and its value.
fn micro_operations(transaction: &Op) -> impl Iterator<Item = (bool, &Value, &Value)> {
    transaction
        .value
        .edn()
        .items()
        .into_iter()
        .flatten()
        .filter_map(|item| {
            let [Value::Keyword(function), key, value] = item.items()? else {
                return None;
            };
            Some((**function == *"r", key, value))
        })
}

fn changed_transaction(history: &History) -> Option<Counterexample> {
    // Compare reads by key only, because the reply fills in the value.
    let asked = |transaction| {
        micro_operations(transaction)
            .map(|(is_read, key, value)| (key, (!is_read).then_some(value)))
    };
    let (index, reply) = (0..).zip(history.events()).find(|(_, event)| {
        event.kind == OpType::Ok && !asked(event).eq(asked(history.event(event.invocation)))
    })?;
    let [request, answer] =
        [history.event(reply.invocation), reply].map(|op| json::from_edn(op.value.edn()));
    let details: [(&str, &dyn Display); 3] = [
        ("node", &history.node_at(index)),
        ("request", &request),
        ("answer", &answer),
    ];
    let witness = WitnessOp::new(history, index, format!("txn {request}"), answer.to_string());
    Some(Counterexample::new(
        "changed-transaction",
        &details,
        vec![witness],
    ))
}

/// Any write that has been invoked counts. Whether a failed one may be seen depends on the consistency model.
fn value_from_nowhere(history: &History) -> Option<Counterexample> {
    let id = |value: &Value| value.as_int().ok_or_else(|| value.to_string());
    let is_list = history.workload() == crate::settings::WorkloadKind::TxnListAppend;
    let mut written = FxHashSet::default();
    for (index, event) in (0..).zip(history.events()) {
        for (is_read, key, value) in micro_operations(event) {
            if !is_read && event.kind == OpType::Invoke {
                written.insert((id(key), id(value)));
            } else if is_read && event.kind == OpType::Ok && *value != Value::Nil {
                let values = match value.items() {
                    Some(items) if is_list => items,
                    _ => std::slice::from_ref(value),
                };
                let Some(found) = values
                    .iter()
                    .find(|value| !written.contains(&(id(key), id(value))))
                else {
                    continue;
                };
                let details: [(&str, &dyn Display); 4] = [
                    ("node", &history.node_at(index)),
                    ("value", found),
                    ("key", key),
                    ("time", &seconds(event.time)),
                ];
                let witnesses = vec![explain::witness(history, index, 1, 1)];
                return Some(Counterexample::new("unwritten-value", &details, witnesses));
            }
        }
    }
    None
}
