//! `unique-ids`: nodes generate globally unique IDs.

use std::cmp::Reverse;
use std::mem::discriminant;

use rustc_hash::FxHashMap;

use super::prelude::*;
use crate::nemesis::timeline::{self, FaultPeriod};
use crate::settings::Fault;

/// The maximum number of duplicate IDs that the results list, as in Maelstrom.
const SHOWN: usize = 48;

/// The `unique-ids` clients. Each operation requests an ID.
#[derive(Debug)]
pub(super) struct UniqueIds;

impl Workload for UniqueIds {
    fn next(&mut self, turn: &Turn<'_>, _rng: &mut RngStream) -> (usize, Invocation) {
        (
            turn.first(),
            Invocation::new(Function::Generate, OpValue::Nil),
        )
    }

    fn begin(&mut self, _process: u32, _operation: &Invocation) -> Step {
        Step::Ask(Call::plain("generate"))
    }

    fn answered(&mut self, caller: Caller<'_>, body: &Object) -> Result<Step, Malformed> {
        let [id] = fields(body, caller.request, [("id", Shape::Any)])?;
        Ok(Step::Done(Some(json::to_edn(id).into())))
    }

    fn keeps_clients(&self) -> bool {
        true
    }
}

/// Checks that no two operations got the same id.
pub(super) fn check(history: &History) -> WorkloadResult {
    let of_kind = |kind| {
        let events = history.events().iter();
        events.filter(move |event| event.function == Function::Generate && event.kind == kind)
    };
    let ids: Vec<&Value> = of_kind(OpType::Ok).map(|event| event.value.edn()).collect();
    let mut times: FxHashMap<String, (&Value, i64)> = FxHashMap::default();
    for id in &ids {
        times.entry(id.to_string()).or_insert((id, 0)).1 += 1;
    }
    let mut repeated: Vec<(&Value, i64)> = times
        .into_values()
        .filter(|(_, times)| *times > 1)
        .collect();
    repeated.sort_by_key(|&(id, times)| (Reverse(times), id.to_string()));
    let count = |count: usize| Value::Int(count as i64);
    let duplicated_count = repeated.len();
    let counterexample = duplicated_count
        .checked_sub(1)
        .and_then(|others| counterexample(history, others));
    if ids.windows(2).any(|pair| !are_comparable(pair[0], pair[1])) {
        let unknown = WorkloadResult::unknown("ids of different types cannot be compared");
        return WorkloadResult {
            stories: Vec::from_iter(counterexample),
            ..unknown
        };
    }
    // Keep the most frequent duplicates, and list them in ID order.
    repeated.truncate(SHOWN);
    repeated.sort_by(|(one, _), (other, _)| compare(one, other));
    let shown = repeated
        .iter()
        .map(|&(id, times)| (id.clone(), Value::Int(times)));
    let least = ids
        .iter()
        .copied()
        .min_by(|a, b| compare(a, b))
        .cloned()
        .unwrap_or(Value::Nil);
    let greatest = ids
        .iter()
        .copied()
        .max_by(|a, b| compare(a, b))
        .cloned()
        .unwrap_or(Value::Nil);
    let details = [
        ("attempted-count", count(of_kind(OpType::Invoke).count())),
        ("acknowledged-count", count(ids.len())),
        ("duplicated-count", count(duplicated_count)),
        ("duplicated", Value::Map(shown.collect())),
        ("range", Value::Vector(vec![least, greatest])),
    ];
    WorkloadResult::new(Validity::of(duplicated_count == 0), details).with(counterexample, None)
}

/// Explains the first duplicate ID. `others` is the number of further IDs with duplicates.
fn counterexample(history: &History, others: usize) -> Option<Counterexample> {
    let mut given: FxHashMap<String, u32> = FxHashMap::default();
    let mut answers = (0..)
        .zip(history.events())
        .filter(|(_, event)| event.kind == OpType::Ok);
    let (first, second) = answers.find_map(|(index, event)| {
        Some((given.insert(event.value.edn().to_string(), index)?, index))
    })?;
    let id = history.event(first).value.edn();
    let [node, other] = [first, second].map(|index| history.node_at(index));
    let (answered, asked) = (history.event(first).time, history.began(second));
    let is_restart = |period: &FaultPeriod| {
        period.fault == Fault::Kill
            && period.hits(&node)
            && (history.began(first)..=history.event(second).time).contains(&period.began)
    };
    let name = match () {
        () if may_be_rounded(id) => "same-id-rounded",
        () if node != other => "same-id-elsewhere",
        () if timeline::periods(history).iter().any(is_restart) => "same-id-after-restart",
        () if asked <= answered => "same-id-concurrently",
        () => "same-id",
    };
    let (who, again) = if node == other {
        (node.to_string(), " again")
    } else {
        (format!("{node} and {other} both"), "")
    };
    let witness = |index| WitnessOp::new(history, index, "generate", format!("id {id}"));
    let witnesses = vec![witness(first), witness(second).remark("the same id")];
    let counterexample = Counterexample::new(
        name,
        &[
            ("node", &node),
            ("other", &other),
            ("who", &who),
            ("again", &again),
            ("id", id),
        ],
        witnesses,
    );
    Some(Counterexample {
        others,
        subjects: vec![json::from_edn(id)],
        ..counterexample
    })
}

/// Returns whether `id` is a number that a float64 cannot tell from its neighbours, and is one that a float64
/// holds. Go prints the shortest digits that identify the float, and pads them with zeros.
fn may_be_rounded(id: &Value) -> bool {
    let text = id.to_string();
    let text = text.trim_end_matches(['N', 'M']);
    text.parse::<f64>().is_ok_and(|float| {
        let spellings = [format!("{float}"), format!("{float:.0}")];
        float.abs() > 2_f64.powi(53)
            && (text.contains(['e', 'E', '.']) || spellings.iter().any(|one| one == text))
    })
}

/// Returns whether Clojure's `compare` accepts the two values. It does if they have the same type, if both
/// are numbers, or if either is nil.
fn are_comparable(one: &Value, other: &Value) -> bool {
    let is_number =
        |value: &Value| matches!(value, Value::Int(_) | Value::Float(_) | Value::Number(_));
    let is_nil = |value: &Value| *value == Value::Nil;
    discriminant(one) == discriminant(other)
        || is_number(one) && is_number(other)
        || is_nil(one)
        || is_nil(other)
}

/// Compares as Clojure does: vectors by length and then by element, numbers by value, strings
/// lexicographically.
fn compare(one: &Value, other: &Value) -> std::cmp::Ordering {
    match (one, other) {
        (Value::Vector(one), Value::Vector(other)) => {
            let pairs = one.iter().zip(other);
            pairs.fold(one.len().cmp(&other.len()), |order, (one, other)| {
                order.then_with(|| compare(one, other))
            })
        }
        (Value::Str(one), Value::Str(other)) => one.cmp(other),
        (Value::Nil, _) | (_, Value::Nil) => (*one != Value::Nil).cmp(&(*other != Value::Nil)),
        _ => match (one.as_int(), other.as_int()) {
            (Some(one), Some(other)) => one.cmp(&other),
            _ => number(one).total_cmp(&number(other)),
        },
    }
}

fn number(value: &Value) -> f64 {
    value
        .as_float()
        .or_else(|| value.to_string().parse().ok())
        .unwrap_or(f64::NAN)
}
