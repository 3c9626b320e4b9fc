//! Builds a counterexample for each type of transaction anomaly that `adya` found.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value as Json;

use crate::checker::counterexample::CAUSES_FIRST;
use crate::workload::prelude::*;

/// Returns one counterexample per anomaly type, with causes ordered before their effects. For each type, the
/// anomaly that involves the fewest transactions is used.
pub(super) fn counterexamples(
    history: &History,
    anomalies: &BTreeMap<String, Vec<adya::Anomaly>>,
) -> Vec<Counterexample> {
    let size = |anomaly: &&adya::Anomaly| (anomaly.ops.len(), anomaly.ops.iter().max().copied());
    let mut kinds: Vec<(usize, &Vec<adya::Anomaly>)> = Vec::new();
    for found in anomalies.values() {
        let first = found.iter().min_by_key(size).map(base_kind);
        let position = CAUSES_FIRST.lines().position(|name| Some(name) == first);
        kinds.extend(position.map(|position| (position, found)));
    }
    kinds.sort_by_key(|(position, found)| (*position, found[0].kind.len()));
    // Skip likely consequences: further anomalies of the same transactions, and long cycles once any anomaly
    // has been reported.
    let mut reported: BTreeSet<BTreeSet<u64>> = BTreeSet::new();
    let counterexamples = kinds.into_iter().filter_map(|(_, found)| {
        let max_steps = if reported.is_empty() { usize::MAX } else { 2 };
        let is_cause = |anomaly: &&adya::Anomaly| {
            anomaly.detail["steps"].as_array().map_or(0, Vec::len) <= max_steps
                && (anomaly.ops.is_empty()
                    || reported.insert(anomaly.ops.iter().copied().collect()))
        };
        let causes: Vec<&adya::Anomaly> = found.iter().filter(is_cause).collect();
        let first = causes.iter().copied().min_by_key(size)?;
        Some(Counterexample {
            others: causes.len() - 1,
            ..counterexample(history, first, base_kind(first))
        })
    });
    merged(counterexamples)
}

/// Returns the anomaly's type as [`CAUSES_FIRST`] names it, without a `-process` or `-realtime` suffix.
fn base_kind(anomaly: &adya::Anomaly) -> &str {
    match anomaly.ops.len() {
        // A transaction that depends on itself has read its own later write.
        1 if anomaly.kind == "G1c" => "future-read",
        _ => anomaly
            .kind
            .trim_end_matches("-process")
            .trim_end_matches("-realtime"),
    }
}

/// An edge of a dependency cycle, as `adya` reports it: why transaction `from` precedes `to`.
#[derive(Debug, Deserialize)]
struct CycleStep {
    from: u32,
    to: u32,
    rel: String,
    why: String,
}

fn counterexample(history: &History, anomaly: &adya::Anomaly, name: &str) -> Counterexample {
    let began = |index: u32| history.event(index).invocation;
    let steps: Vec<CycleStep> =
        serde_json::from_value(anomaly.detail["steps"].clone()).unwrap_or_default();
    let mut operations: Vec<u32> = anomaly.ops.iter().map(|&index| index as u32).collect();
    if operations.is_empty() {
        operations = readers(history, &anomaly.detail);
    }
    if steps.is_empty() {
        operations.sort_by_key(|&index| began(index));
        operations.dedup();
    } else {
        let first = (0..operations.len()).min_by_key(|&position| began(operations[position]));
        operations.rotate_left(first.unwrap_or_default());
    }
    let renamed = |text: &str| renamed(text, &operations);
    let reason = |CycleStep { from, to, rel, why }: &CycleStep| match &**rel {
        "realtime" => renamed(&format!("T{from} ended before T{to} began")),
        "process" => renamed(&format!("the same client performed T{from} before T{to}")),
        _ => renamed(why),
    };
    let witness = |(number, &index): (usize, &u32)| {
        let step = steps.iter().find(|step| step.from == index);
        witness(history, index, number, operations.len())
            .remark(step.map(reason).unwrap_or_default())
    };
    let witnesses: Vec<WitnessOp> = (1..).zip(&operations).map(witness).collect();
    let step_of = |relation: &str| steps.iter().find(|step| step.rel == relation);
    let (in_time, missed) = (step_of("realtime"), step_of("rw"));
    let missed_key = missed.and_then(key_of);
    let is_of_time = in_time.is_some() || step_of("process").is_some();
    let (gone, vanished) = vanished(history, &anomaly.detail, &operations).unzip();
    let name = match () {
        () if is_of_time && missed.is_some() => "old-data",
        () if is_of_time => "late-effect",
        () if vanished.is_some() => "vanished-append",
        // A transaction missed a write and then changed the same key.
        () if steps.len() == 2
            && missed_key.is_some()
            && missed_key == step_of("ww").and_then(key_of) =>
        {
            "lost-update"
        }
        () => name,
    };
    let sentence = match (vanished, &steps[..], in_time, missed) {
        (Some(vanished), ..) => vanished,
        _ if anomaly.kind == "lost-update" => {
            let names = list((0..operations.len()).map(|position| format!("T{}", position + 1)));
            format!(
                "{names} read the same state of key {}, and each then changed it",
                anomaly.detail["key"]
            )
        }
        (_, [], ..) => without_notes(&renamed(&anomaly.explanation)),
        (_, [_], ..) => witnesses[0].remark.clone(),
        (_, [_, _], Some(CycleStep { from, to, .. }), Some(_)) => renamed(&format!(
            "{} answered T{to} without what T{from} had written, although T{from} had ended before T{to} began",
            history.node_at(*to)
        )),
        (_, [one, other], ..) => {
            // Put the anti-dependency (the missed write) last in the sentence.
            let (one, other) = if one.rel == "rw" {
                (other, one)
            } else {
                (one, other)
            };
            let and = if one.rel == other.rel { "and" } else { "but" };
            format!("{}, {and} {}", reason(one), reason(other))
        }
        _ => match steps.iter().find(|step| step.to < began(step.from)) {
            Some(late) => {
                let times = format!(
                    ", although T{} had ended before T{} began",
                    late.to, late.from
                );
                reason(late) + &renamed(&times)
            }
            None => {
                let count = operations.len();
                format!("no order of these {count} transactions explains what they read and wrote")
            }
        },
    };
    let detail = |name: &str| {
        anomaly
            .detail
            .get(name)
            .filter(|value| !value.is_null())
            .cloned()
    };
    let key = detail("key").or_else(|| detail("mop").map(|mop| mop[1].clone()));
    let last = operations.iter().max().copied();
    Counterexample {
        kind: anomaly.kind.clone(),
        failing: missed.map(|step| step.from).or(last),
        picture: if steps.is_empty() {
            Diagram::Timeline
        } else {
            Diagram::Cycle
        },
        subjects: key.into_iter().chain(detail("element").or(gone)).collect(),
        ..Counterexample::new(name, &[("what", &sentence)], witnesses)
    }
}

/// Removes the trailing parenthesized note from `adya`'s explanation. A note of the form `(expected …)` is
/// worked into the sentence instead.
fn without_notes(text: &str) -> String {
    match text
        .strip_suffix(')')
        .and_then(|text| text.rsplit_once(" ("))
    {
        Some((start, note)) => match note.strip_prefix("expected ") {
            Some(expected) => format!(
                "{start} it should be {}",
                expected.replace("[\"...\",", "[… ")
            ),
            // The parenthesis only names the anomaly, as the headline already does.
            None => start.to_owned(),
        },
        None => text.to_owned(),
    }
}

/// Extracts the key from `adya`'s explanation of a cycle edge.
fn key_of(step: &CycleStep) -> Option<&str> {
    let before = [" key ", " state of ", " to "];
    let rest = before
        .iter()
        .find_map(|before| Some(step.why.split_once(before)?.1))?;
    rest.split([' ', ',']).next()
}

/// Finds an element that one read of a list returned and a later read lacks. Returns it with a sentence that
/// describes the loss.
fn vanished(history: &History, detail: &Json, operations: &[u32]) -> Option<(Json, String)> {
    let &[first, second] = operations else {
        return None;
    };
    let lists: Vec<&Vec<Json>> = detail["values"]
        .as_array()?
        .iter()
        .filter_map(Json::as_array)
        .collect();
    let [one, other] = lists[..] else { return None };
    let key = &detail["key"];
    // Determine which of the two lists the earlier transaction read.
    let is_first = readers(history, detail).first() == Some(&first);
    let (earlier, later) = if is_first { (one, other) } else { (other, one) };
    let gone = earlier.iter().find(|element| !later.contains(element))?;
    let (before, after) = (history.node_at(first), history.node_at(second));
    let text = format!(
        "{before} had {gone} in key {key} for T1, and later {after} had no {gone} in it for T2"
    );
    Some((gone.clone(), text))
}

/// Returns, for each conflicting value in an anomaly's `detail`, the first transaction that read it.
fn readers(history: &History, detail: &Json) -> Vec<u32> {
    let seen: Vec<Value> = detail["values"]
        .as_array()
        .into_iter()
        .flatten()
        .map(json::to_edn)
        .collect();
    let versions = detail["scc"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Json::as_str);
    let seen = seen.into_iter().chain(
        versions
            .take(3)
            .filter_map(|text| text.parse().ok())
            .map(Value::Int),
    );
    let key = json::to_edn(&detail["key"]);
    let read = |wanted: Value| {
        let wanted = Value::Vector(vec![Value::keyword("r"), key.clone(), wanted]);
        (0..).zip(history.events()).find(|(_, event)| {
            let mut items = event.value.edn().items().into_iter().flatten();
            event.kind == OpType::Ok && items.any(|item| *item == wanted)
        })
    };
    seen.filter_map(read).map(|(index, _)| index).collect()
}

/// Rewrites `adya`'s explanation for users: renumbers the transactions as `T1`, `T2`, … by their position in
/// `operations`, and replaces jargon.
fn renamed(text: &str, operations: &[u32]) -> String {
    let mut parts = text.split('T');
    let mut named = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = part
            .find(|character: char| !character.is_ascii_digit())
            .unwrap_or(part.len());
        let position = part[..end]
            .parse()
            .ok()
            .and_then(|index: u32| operations.iter().position(|&other| other == index));
        match position {
            Some(_) if operations.len() == 1 => named.push_str("the transaction"),
            Some(position) => named.push_str(&format!("T{}", position + 1)),
            None => named.push_str(&format!("T{}", &part[..end])),
        }
        named.push_str(&part[end..]);
    }
    let words = [
        ("did not observe", "did not see"),
        ("observed", "saw"),
        ("the initial (empty) state of", "nothing in"),
        (" = nil, and ", " as empty before "),
        ("nil", "nothing"),
        ("null", "nothing"),
        (
            "inconsistent with its own earlier reads and appends",
            "but after its own earlier operations",
        ),
        ("before committing", "before it ended"),
        (
            "; neither is a prefix of the other, so no single order of appends explains them",
            "",
        ),
    ];
    let named = words
        .iter()
        .fold(named, |named, (theirs, ours)| named.replace(theirs, ours));
    match named.strip_suffix(", which came later in the version order") {
        Some(start) => start.replace(", and ", " before "),
        None => named,
    }
}

/// Describes the transaction at `index` and the results of its reads. It is labelled `T{number}` if the
/// counterexample has several transactions (`all > 1`).
pub(super) fn witness(history: &History, index: u32, number: usize, all: usize) -> WitnessOp {
    let (mut asked, mut found) = (Vec::new(), Vec::new());
    for item in history
        .event(index)
        .value
        .edn()
        .items()
        .into_iter()
        .flatten()
        .filter_map(Value::items)
    {
        let [function, key, value] = item else {
            continue;
        };
        if *function == Value::keyword("r") {
            asked.push(format!("read {key}"));
            found.push(format!("{key}: {}", shortened(value)));
        } else if *function == Value::keyword("append") {
            asked.push(format!("append {value} to {key}"));
        } else {
            asked.push(format!("write {value} to {key}"));
        }
    }
    let name = if all > 1 {
        format!("T{number}: ")
    } else {
        String::new()
    };
    let answer = if found.is_empty() {
        "ok".to_owned()
    } else {
        found.join(", ")
    };
    WitnessOp::new(history, index, name + &asked.join(", "), answer)
}

/// Formats the result of a read, showing only the end of a long list.
fn shortened(value: &Value) -> String {
    const SHOWN: usize = 6;
    match value.items() {
        Some(items) if items.len() > SHOWN => {
            let end: Vec<String> = items[items.len() - SHOWN..]
                .iter()
                .map(ToString::to_string)
                .collect();
            format!("[… {}]", end.join(" "))
        }
        _ if *value == Value::Nil => "nothing".to_owned(),
        _ => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transactions_are_named_in_the_order_of_the_counterexample() {
        assert_eq!(
            renamed("T103 did not observe T10's append", &[10, 103]),
            "T2 did not see T1's append"
        );
        assert_eq!(
            renamed("T10 read key 3", &[10]),
            "the transaction read key 3"
        );
    }
}
