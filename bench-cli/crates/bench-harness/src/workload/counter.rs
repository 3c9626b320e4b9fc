//! `g-counter` and `pn-counter`: clients add numbers, and reads return the sum.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::time::Duration;

use serde_json::json;

use super::prelude::*;
use crate::checker::counterexample::seconds;
use crate::settings::WorkloadKind;

/// The counter clients. Half of the operations add a delta from −5 to 4, and the rest read. `g-counter`
/// discards negative deltas, so two thirds of its operations are reads.
#[derive(Debug)]
pub(super) struct Counter {
    pub(super) shrinks: bool,
}

impl Counter {
    fn draw(&self, rng: &mut RngStream) -> Invocation {
        loop {
            if rng.below(2) == 1 {
                return Invocation::new(Function::Read, OpValue::Nil);
            }
            let delta = rng.below(10) as i64 - 5;
            if self.shrinks || delta >= 0 {
                return Invocation::new(Function::Add, Value::Int(delta).into());
            }
        }
    }
}

impl Workload for Counter {
    fn next(&mut self, turn: &Turn<'_>, rng: &mut RngStream) -> (usize, Invocation) {
        (turn.first(), self.draw(rng))
    }

    fn skip(&self, rng: &mut RngStream) -> bool {
        self.draw(rng);
        true
    }

    fn last(&mut self, turn: FinalTurn, _rng: &mut RngStream) -> Option<(Duration, Invocation)> {
        let read = Invocation {
            is_final: true,
            ..Invocation::new(Function::Read, OpValue::Nil)
        };
        (turn.done == 0).then_some((Duration::ZERO, read))
    }

    fn begin(&mut self, _process: u32, operation: &Invocation) -> Step {
        Step::Ask(match int(&operation.value) {
            Some(delta) => Call::new("add", [("delta", json!(delta))]),
            None => Call::plain("read"),
        })
    }

    fn answered(&mut self, caller: Caller<'_>, body: &Object) -> Result<Step, Malformed> {
        if caller.operation.function == Function::Add {
            fields(body, caller.request, [])?;
            return Ok(Step::Done(None));
        }
        let [value] = fields(body, caller.request, [("value", Shape::Int)])?;
        Ok(Step::Done(Some(json::to_edn(value).into())))
    }

    fn errors(&self) -> ErrorPolicy {
        ErrorPolicy::Thrown
    }
}

fn int(value: &OpValue) -> Option<i64> {
    value.edn().as_int()
}

/// Returns the successful final reads with their history indices.
fn final_reads(history: &History) -> impl Iterator<Item = (u32, &Op)> {
    (0..)
        .zip(history.events())
        .filter(|(_, event)| event.is_final && event.kind == OpType::Ok)
}

/// Checks that each final read equals the sum of all acknowledged additions plus some subset of the
/// indeterminate ones.
pub(super) fn check(history: &History) -> WorkloadResult {
    let additions = |kind| {
        let events = history.events().iter();
        let events =
            events.filter(move |event| event.function == Function::Add && event.kind == kind);
        events.filter_map(|event| int(&event.value))
    };
    let mut possible = BTreeSet::from([additions(OpType::Ok).sum::<i64>()]);
    for delta in additions(OpType::Info) {
        possible.extend(possible.iter().map(|sum| sum + delta).collect::<Vec<i64>>());
    }
    let reads = || final_reads(history);
    let is_wrong =
        |(_, event): &(u32, &Op)| !int(&event.value).is_some_and(|value| possible.contains(&value));
    let wrong: Vec<u32> = reads().filter(is_wrong).map(|(index, _)| index).collect();
    let errors: Vec<Value> = wrong
        .iter()
        .map(|&index| history::file::operation(history, index))
        .collect();
    let values = reads()
        .map(|(_, event)| history::file::value(history, &event.value, usize::MAX))
        .collect();
    let is_unchecked = reads().next().is_none() && !history.events().is_empty();
    let unchecked =
        is_unchecked.then(|| "no last read succeeded, so the sum was not checked".to_owned());
    let details = [
        (
            "errors",
            if errors.is_empty() {
                Value::Nil
            } else {
                Value::List(errors)
            },
        ),
        ("final-reads", Value::List(values)),
        ("acceptable", Value::List(ranges(&possible))),
    ];
    WorkloadResult::new(Validity::of(wrong.is_empty()), details)
        .with(counterexample(history, &wrong, &possible), unchecked)
}

/// Finds a read below the sum of the subtractions that had begun, or above that of the additions. Maelstrom's checker
/// looks only at the final reads.
pub(super) fn impossible_read(history: &History) -> Option<Counterexample> {
    let (mut least, mut most) = (0_i64, 0_i64);
    for (index, event) in (0..).zip(history.events()) {
        let value = event.value.edn();
        match (event.function, event.kind, value.as_int()) {
            (Function::Add, OpType::Invoke, Some(delta)) => {
                (least, most) = (
                    least.saturating_add(delta.min(0)),
                    most.saturating_add(delta.max(0)),
                );
            }
            (Function::Read, OpType::Ok, Some(sum))
                if event.is_final || (least..=most).contains(&sum) => {}
            (Function::Read, OpType::Ok, _) => {
                let details: [(&str, &dyn Display); 5] = [
                    ("node", &history.node_at(index)),
                    ("value", value),
                    ("time", &seconds(event.time)),
                    ("least", &least),
                    ("most", &most),
                ];
                let witnesses = vec![WitnessOp::new(history, index, "read", value.to_string())];
                return Some(Counterexample::new("sum-from-nowhere", &details, witnesses));
            }
            _ => {}
        }
    }
    None
}

/// Explains the first wrong final read, with the sum of the additions that each node acknowledged.
fn counterexample(
    history: &History,
    wrong: &[u32],
    possible: &BTreeSet<i64>,
) -> Option<Counterexample> {
    /// The maximum number of nodes to consider when looking for nodes whose additions are missing. With more
    /// nodes, too many subsets would match the sum by chance.
    const MAX_NODES: usize = 8;
    /// The maximum number of wrong reads to show. The same limit applies to the additions shown.
    const SHOWN: usize = 3;
    /// One second in nanoseconds.
    const SECOND: u64 = 1_000_000_000;
    let &first = wrong.first()?;
    let read = history.event(first);
    let (node, value) = (history.node_of(read.process), int(&read.value)?);
    let mut sums: BTreeMap<Cow<'_, str>, i64> = BTreeMap::new();
    for event in history
        .events()
        .iter()
        .filter(|event| event.function == Function::Add && event.kind == OpType::Ok)
    {
        *sums.entry(history.node_of(event.process)).or_default() +=
            int(&event.value).unwrap_or_default();
    }
    let sums: Vec<(String, i64)> = sums
        .into_iter()
        .map(|(name, sum)| (name.into_owned(), sum))
        .collect();
    let total: i64 = sums.iter().map(|(_, sum)| sum).sum();
    let without = |chosen: u32| {
        let sums = sums
            .iter()
            .enumerate()
            .filter(move |(position, _)| chosen & 1 << position != 0);
        sums.map(|(_, (name, sum))| (name, *sum))
    };
    // Finds the subsets of other nodes, as bit masks, whose missing additions would explain the value read.
    let fitting = |read: u32| -> Vec<u32> {
        let read = history.event(read);
        let (own, value) = (history.node_of(read.process), int(&read.value));
        let choices = 1..1_u32 << sums.len().min(MAX_NODES);
        let fits = |chosen: &u32| {
            without(*chosen).all(|(name, _)| *name != *own)
                && Some(total - without(*chosen).map(|(_, sum)| sum).sum::<i64>()) == value
        };
        choices.filter(fits).collect()
    };
    // Blame particular nodes only if missing additions explain every wrong read, because a single read may
    // match by chance.
    let all_fit = possible.len() == 1 && wrong.iter().all(|&read| !fitting(read).is_empty());
    let missing: Vec<&String> = match fitting(first)[..] {
        [chosen] if all_fit => without(chosen).map(|(name, _)| name).collect(),
        _ => Vec::new(),
    };
    let accepted = if possible.len() == 1 {
        total.to_string()
    } else {
        list(possible.iter()).replace(" and ", " or ")
    };
    let events = |function| {
        history
            .events()
            .iter()
            .filter(move |event| event.function == function && event.kind == OpType::Ok)
    };
    let of_others =
        || final_reads(history).filter(|(_, event)| history.node_of(event.process) != node);
    let name = match () {
        () if events(Function::Read).all(|event| int(&event.value) == Some(0)) => "sum-always-zero",
        () if !missing.is_empty() => "sum-without-some",
        () if history.workload() == WorkloadKind::GCounter && Some(&value) > possible.last() => {
            "sum-too-large"
        }
        () if sums.len() > 1
            && of_others().next().is_some()
            && final_reads(history).all(|(_, event)| int(&event.value) == Some(value)) =>
        {
            let has_shrunk =
                events(Function::Add).any(|event| int(&event.value).is_some_and(i64::is_negative));
            if has_shrunk {
                "sum-of-all"
            } else {
                "sum-of-all-growing"
            }
        }
        () if of_others().any(|(index, _)| !wrong.contains(&index)) => "sum-of-others",
        () if sums.len() == 1 => "sum-of-one",
        () => "sum",
    };
    let added = |op: &Op| int(&op.value).unwrap_or_default();
    let is_addition = |(_, op): &(u32, &Op)| {
        op.function == Function::Add && [OpType::Ok, OpType::Info].contains(&op.kind)
    };
    let all: Vec<(u32, &Op)> = (0..).zip(history.events()).filter(is_addition).collect();
    let is_missing = |op: &Op| {
        missing
            .iter()
            .any(|name| **name == *history.node_of(op.process))
    };
    let is_repeated = |op: &Op| added(op) != 0 && possible.contains(&(value - added(op)));
    let is_forgotten = |op: &Op| added(op) != 0 && possible.contains(&(value + added(op)));
    // Find the additions that would explain the wrong sum if they were lost or applied twice. Prefer the one
    // that took the most seconds to complete, since it is the likeliest cause.
    let explaining = all
        .iter()
        .filter(|(_, op)| is_repeated(op) || is_forgotten(op));
    let explaining = explaining.max_by_key(|(index, op)| {
        (
            (op.time - history.event(op.invocation).time) / SECOND,
            *index,
        )
    });
    let shown: Vec<&(u32, &Op)> = match explaining {
        _ if !missing.is_empty() => all.iter().filter(|(_, op)| is_missing(op)).collect(),
        Some(one) => vec![one],
        None => all.iter().collect(),
    };
    let additions = shown[shown.len().saturating_sub(SHOWN)..]
        .iter()
        .map(|&&(index, op)| {
            let remark = match () {
                () if is_missing(op) => "not in the sum".to_owned(),
                () if is_repeated(op) => format!("counted twice, it makes {value}"),
                () if is_forgotten(op) => format!("without it, the sum is {value}"),
                () => String::new(),
            };
            WitnessOp::new(history, index, format!("add {}", added(op)), "ok").remark(remark)
        });
    let witnesses = wrong.iter().take(SHOWN).map(|&index| {
        let value = int(&history.event(index).value).unwrap_or_default();
        let off = possible
            .iter()
            .map(|sum| value - sum)
            .min_by_key(|off| off.abs())
            .unwrap_or_default();
        let side = if off > 0 { "above" } else { "below" };
        WitnessOp::new(history, index, "read, at the end", value.to_string())
            .remark(format!("{} {side} the sum", off.abs()))
    });
    let mut values: Vec<(String, bool)> = sums
        .iter()
        .map(|(name, sum)| (format!("{name}: {sum}"), missing.contains(&name)))
        .collect();
    values.push((format!("all: {total}"), false));
    let own = ValueRow {
        name: format!("{node} read"),
        values: vec![(value.to_string(), true)],
    };
    let picture = Diagram::Rows(vec![
        ValueRow {
            name: "added at".to_owned(),
            values,
        },
        own,
    ]);
    let missing = list(missing.iter());
    let details: [(&str, &dyn Display); 4] = [
        ("node", &node),
        ("value", &value),
        ("accepted", &accepted),
        ("missing", &missing),
    ];
    let others = wrong.len().saturating_sub(SHOWN);
    Some(Counterexample {
        others,
        failing: wrong.first().copied(),
        picture,
        ..Counterexample::new(name, &details, additions.chain(witnesses).collect())
    })
}

/// Compresses the sums into inclusive `[first last]` ranges.
fn ranges(sums: &BTreeSet<i64>) -> Vec<Value> {
    let mut ranges: Vec<[i64; 2]> = Vec::new();
    for &sum in sums {
        match ranges.last_mut() {
            Some([_, last]) if *last + 1 == sum => *last = sum,
            _ => ranges.push([sum, sum]),
        }
    }
    ranges
        .into_iter()
        .map(|range| Value::Vector(range.map(Value::Int).into()))
        .collect()
}
