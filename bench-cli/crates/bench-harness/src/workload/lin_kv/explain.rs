//! Builds a short counterexample for a register that is not linearizable.

use std::fmt::Display;

use serde_json::json;

use super::register::{RegisterOp, RegisterValue};
use super::{action, key_and_value};
use crate::workload::prelude::*;

/// Explains the operation that completes at history index `impossible` and cannot be linearized. `values`
/// lists the values that the register could have held before it.
pub(super) fn counterexample(
    history: &History,
    key: i64,
    operations: &[RegisterOp],
    impossible: u32,
    values: &[RegisterValue],
) -> Option<Counterexample> {
    /// The number of preceding operations to show if there is no shorter proof.
    const SHOWN: usize = 6;
    let line = history.event(impossible);
    let &last = operations.iter().find(|op| op.end == Some(impossible))?;
    // Search the whole history: an operation that was still pending may have completed later.
    let end = |begin: u32| {
        let end = history
            .events()
            .iter()
            .rposition(|line| line.invocation == begin);
        end.map_or(begin, |end| end as u32)
    };
    // A pending operation matters only if it may have changed the register.
    let before = operations
        .iter()
        .filter(|op| op.begin < impossible && op.begin != last.begin);
    let before = before.map(|op| RegisterOp {
        end: op.end.filter(|end| *end < impossible),
        ..*op
    });
    let before: Vec<RegisterOp> = before
        .filter(|op| op.end.is_some() || !op.action.is_read())
        .collect();
    let needed = last.action.needs?;
    let node = history.node_of(line.process);
    let value = key_and_value(&line.value)?.1;
    let what = match (line.function, value) {
        (Function::Cas, Value::Vector(pair)) => {
            format!("{node} changed key {key} from {} to {}", pair[0], pair[1])
        }
        (_, value) => format!("{node} read {value} from key {key}"),
    };
    let old = in_words(needed);
    let witness = |done: &RegisterOp| witness(history, end(done.begin));
    let writes = || {
        before
            .iter()
            .filter(|done| !done.action.is_read() && done.action.leaves == needed)
    };
    // Find the latest write of the value that the impossible operation expected to find. A pending write
    // counts as the latest, since it may still take effect.
    let written = writes().max_by_key(|done| done.end.unwrap_or(u32::MAX));
    let replaced = written.and_then(|written| {
        // A write without an answer has taken effect once a read has returned its value.
        let is_sighting = |done: &&RegisterOp| {
            done.action.is_read() && done.action.leaves == needed && done.end > Some(written.begin)
        };
        let written = if written.end.is_some() {
            written
        } else {
            before.iter().find(is_sighting)?
        };
        let is_between = |done: &&RegisterOp| {
            done.begin > written.end.unwrap_or(u32::MAX)
                && done.end.is_some_and(|end| end < last.begin)
                && done.action.leaves != needed
        };
        Some((
            written,
            before
                .iter()
                .filter(is_between)
                .max_by_key(|done| done.end)?,
        ))
    });
    let mut other = node.clone();
    let (name, witnesses) = match (written, replaced) {
        (None, _) => {
            let held = before.iter().rev().find(|done| {
                !done.action.is_read() && done.end.is_some_and(|end| end < last.begin)
            });
            let is_refused = |write: &&Op| {
                write.kind == OpType::Fail
                    && write.invocation < impossible
                    && key_and_value(&write.value).is_some_and(|(of, _)| of == key)
                    && action(write).is_some_and(|action| action.leaves == needed)
                    && write.function != Function::Read
            };
            match history.events().iter().rfind(is_refused) {
                Some(refused) if line.function == Function::Read => {
                    other = history.node_of(refused.process);
                    let name = if other == node {
                        "refused-write"
                    } else {
                        "refused-write-elsewhere"
                    };
                    let refused = RegisterOp {
                        begin: refused.invocation,
                        ..last
                    };
                    (
                        name,
                        vec![
                            witness(&refused),
                            witness(&last).remark("sees the refused write"),
                        ],
                    )
                }
                _ => (
                    "value-from-nowhere",
                    held.into_iter().chain([&last]).map(witness).collect(),
                ),
            }
        }
        (_, Some((written, newer))) => {
            other = history.node_at(newer.begin);
            let name = if other == node {
                "old-value"
            } else {
                "old-value-elsewhere"
            };
            let newer = witness(newer).remark("the newer value");
            (
                name,
                vec![
                    witness(written),
                    newer,
                    witness(&last).remark("the old value again"),
                ],
            )
        }
        _ => {
            let mut shown: Vec<WitnessOp> = before[before.len().saturating_sub(SHOWN)..]
                .iter()
                .map(witness)
                .collect();
            let possible = list(values.iter().map(|held| in_words(*held))).replace(" and ", " or ");
            shown.push(witness(&last).remark(format!("key {key} can only have held {possible}")));
            ("impossible-answer", shown)
        }
    };
    let name = match line.function {
        Function::Cas => "unchecked-cas",
        _ => name,
    };
    // If the value was overwritten, show the messages between nodes that carry the newer value. They reveal
    // more about the bug than those that carry the stale value.
    let subject = match replaced.map(|(_, newer)| newer.action.leaves) {
        Some(RegisterValue::Int(newer)) => json!(newer),
        _ => crate::json::from_edn(value),
    };
    let details: [(&str, &dyn Display); 5] = [
        ("what", &what),
        ("key", &key),
        ("old", &old),
        ("node", &node),
        ("other", &other),
    ];
    let subjects = vec![json!(key), subject];
    Some(Counterexample {
        subjects,
        ..Counterexample::new(name, &details, witnesses)
    })
}

fn in_words(held: RegisterValue) -> String {
    match held {
        RegisterValue::Nothing => "nothing".to_owned(),
        RegisterValue::Int(value) => value.to_string(),
        RegisterValue::Other => "another value".to_owned(),
    }
}

pub(super) fn witness(history: &History, index: u32) -> WitnessOp {
    let line = history.event(index);
    let (key, value) = key_and_value(&line.value).unwrap_or((0, &Value::Nil));
    match (line.function, value) {
        (Function::Read, value) => {
            WitnessOp::new(history, index, format!("read {key}"), value.to_string())
        }
        (Function::Cas, Value::Vector(pair)) if pair.len() == 2 => WitnessOp::new(
            history,
            index,
            format!("cas {key} from {} to {}", pair[0], pair[1]),
            "ok",
        ),
        (_, value) => WitnessOp::new(history, index, format!("write {value} to {key}"), "ok"),
    }
}
