//! Why a register is not linearizable, told by as few operations as possible.

use std::fmt::Display;

use serde_json::json;

use super::key_and_value;
use super::register::{RegisterOp, RegisterValue};
use crate::workload::prelude::*;

/// The story of the operation that ends at `impossible`. The register can have held only `values` before it.
pub(super) fn of(
    history: &History,
    key: i64,
    operations: &[RegisterOp],
    impossible: u32,
    values: &[RegisterValue],
) -> Option<Counterexample> {
    /// How many operations are shown if no few of them are a proof.
    const SHOWN: usize = 6;
    let line = history.event(impossible);
    let &last = operations.iter().find(|op| op.end == Some(impossible))?;
    // An operation that was still running may have ended later.
    let end = |begin: u32| {
        let end = history.events().iter().rposition(|line| line.invocation == begin);
        end.map_or(begin, |end| end as u32)
    };
    // What had not ended counts only if it may have changed something.
    let before = operations.iter().filter(|op| op.begin < impossible && op.begin != last.begin);
    let before = before.map(|op| RegisterOp { end: op.end.filter(|end| *end < impossible), ..*op });
    let before: Vec<RegisterOp> = before.filter(|op| op.end.is_some() || !op.action.is_read()).collect();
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
    let moment = |done: &RegisterOp| moment(history, end(done.begin));
    let writes = || before.iter().filter(|done| !done.action.is_read() && done.action.leaves == needed);
    // The last time at which the value can have been written, unless a write may still take effect.
    let written = writes().max_by_key(|done| done.end.unwrap_or(u32::MAX));
    let replaced = written.and_then(|written| {
        let is_between = |done: &&RegisterOp| {
            done.begin > written.end.unwrap_or(u32::MAX)
                && done.end.is_some_and(|end| end < last.begin)
                && done.action.leaves != needed
        };
        Some((written, before.iter().filter(is_between).max_by_key(|done| done.end)?))
    });
    let mut other = node.clone();
    let (name, moments) = match (written, replaced) {
        (None, _) => {
            let held = before
                .iter()
                .rev()
                .find(|done| !done.action.is_read() && done.end.is_some_and(|end| end < last.begin));
            let is_refused = |write: &&Op| {
                write.function == Function::Write && write.kind == OpType::Fail && write.value == line.value
            };
            match history.events().iter().find(is_refused) {
                Some(refused) => {
                    other = history.node_of(refused.process);
                    let refused = RegisterOp { begin: refused.invocation, ..last };
                    ("refused-write", vec![moment(&refused), moment(&last).remark("it is there")])
                }
                None => ("value-from-nowhere", held.into_iter().chain([&last]).map(moment).collect()),
            }
        }
        (_, Some((written, newer))) => {
            other = history.node_at(newer.begin);
            let name = if other == node { "old-value" } else { "old-value-elsewhere" };
            let newer = moment(newer).remark("the newer value");
            (name, vec![moment(written), newer, moment(&last).remark("the old value again")])
        }
        _ => {
            let mut shown: Vec<WitnessOp> =
                before[before.len().saturating_sub(SHOWN)..].iter().map(moment).collect();
            let possible = list(values.iter().map(|held| in_words(*held))).replace(" and ", " or ");
            shown.push(moment(&last).remark(format!("key {key} can only have held {possible}")));
            ("impossible-answer", shown)
        }
    };
    let name = match line.function {
        Function::Cas => "unchecked-cas",
        _ => name,
    };
    // Where the newer value was meanwhile tells more than where the old one came from.
    let subject = match replaced.map(|(_, newer)| newer.action.leaves) {
        Some(RegisterValue::Int(newer)) => json!(newer),
        _ => crate::json::from_edn(value),
    };
    let details: [(&str, &dyn Display); 5] =
        [("what", &what), ("key", &key), ("old", &old), ("node", &node), ("other", &other)];
    let subjects = vec![json!(key), subject];
    Some(Counterexample { subjects, ..Counterexample::new(name, &details, moments) })
}

fn in_words(held: RegisterValue) -> String {
    match held {
        RegisterValue::Nothing => "nothing".to_owned(),
        RegisterValue::Int(value) => value.to_string(),
        RegisterValue::Other => "another value".to_owned(),
    }
}

fn moment(history: &History, index: u32) -> WitnessOp {
    let line = history.event(index);
    let (key, value) = key_and_value(&line.value).unwrap_or((0, &Value::Nil));
    match (line.function, value) {
        (Function::Read, value) => WitnessOp::new(history, index, format!("read {key}"), value.to_string()),
        (Function::Cas, Value::Vector(pair)) if pair.len() == 2 => {
            WitnessOp::new(history, index, format!("cas {key} from {} to {}", pair[0], pair[1]), "ok")
        }
        (_, value) => WitnessOp::new(history, index, format!("write {value} to {key}"), "ok"),
    }
}
