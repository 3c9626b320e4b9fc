//! Checks transaction histories for isolation anomalies.
//!
//! The crate `adya` infers the dependencies between transactions and looks for the anomalies that Elle,
//! Maelstrom's checker, reports. Unlike Elle, `adya` omits cycle types that a stronger reported type implies.
//!
//! - [`refused`] makes a history that Elle cannot check unknown instead of valid.
//! - [`registers`] adds the rules for read-write registers that `adya` lacks.
//! - [`cycle_search`] makes the result independent of the machine's speed.

use std::collections::{BTreeMap, BTreeSet};

use adya::history::{Interner, Mop, Op as Transaction, OpType as AdyaOpType, ReadValue, Scalar};
use adya::{Opts, Workload, model};
use serde_json::Value as Json;

use super::{ConsistencyModels, KeyType, cycle_search, explain, refused, registers};
use crate::checker::counterexample::Claim;
use crate::workload::prelude::*;

/// The anomaly types that indicate that `adya` cannot analyse the history. `adya` reports them only if they
/// are requested explicitly.
const NOT_ANALYSED: [&str; 3] = [
    "duplicate-appends",
    "duplicate-writes",
    "unexpected-txn-micro-op-types",
];

/// Checks that the history satisfies all of the consistency `models`.
pub(in super::super) fn check(
    store: KeyType,
    history: &History,
    models: &ConsistencyModels,
) -> WorkloadResult {
    let mut transactions = match transactions(store, history) {
        Ok(transactions) => transactions,
        Err(index) => {
            return WorkloadResult::unknown(&format!("operation {index} is not a transaction"));
        }
    };
    if let Some(verdict) = refused::verdict(store, &transactions, history) {
        return verdict;
    }
    registers::disambiguate_writes(&mut transactions);
    let options = Opts {
        models: models.names().iter().map(ToString::to_string).collect(),
        anomalies: NOT_ANALYSED.map(String::from).into(),
        wfr_keys: true,
        ..Opts::default()
    };
    let workload = if store == KeyType::Lists {
        Workload::ListAppend
    } else {
        Workload::RwRegister
    };
    let report = cycle_search::check(&transactions, workload, &options);
    if let Some(reasons) = NOT_ANALYSED
        .iter()
        .find_map(|kind| report.anomalies.get(*kind))
    {
        return WorkloadResult::unknown(&reasons[0].explanation);
    }
    let adya::Report {
        mut anomalies,
        not,
        also_not,
        ..
    } = report;
    let mut ruled_out = (BTreeSet::from_iter(not), BTreeSet::from_iter(also_not));
    let mut is_valid = report.valid != adya::Valid::False;
    if store == KeyType::Registers {
        // Maelstrom's register checker ignores a cycle search that timed out. Any other anomaly makes the run
        // invalid.
        anomalies.remove(cycle_search::TIMEOUT);
        let own = registers::reads_of_later_writes(&transactions);
        if !own.is_empty() && model::prohibited_by(models.names()).contains("G1c") {
            anomalies.entry("G1c".to_owned()).or_default().extend(own);
            ruled_out = model::boundary(&anomalies.keys().map(String::as_str).collect::<Vec<_>>());
        }
        is_valid = anomalies.is_empty();
    }
    let validity = match is_valid {
        false => Validity::Invalid,
        true if anomalies.is_empty() => Validity::Valid,
        true => Validity::Unknown,
    };
    let is_possible = |model: &&str| !ruled_out.0.contains(*model) && !ruled_out.1.contains(*model);
    let asked = COMMON_MODELS
        .iter()
        .rposition(|model| models.names().contains(model));
    let weaker = COMMON_MODELS
        .into_iter()
        .skip(asked.map_or(0, |place| place + 1))
        .find(is_possible);
    let is_empty = anomalies.contains_key("empty-transaction-graph");
    let weaker = if is_valid || is_empty { None } else { weaker };
    let weaker = weaker.map(|weaker| {
        format!("transactions are not {models}; they would pass with --consistency-models {weaker}")
    });
    let count = |kind| transactions.ops.iter().filter(|op| op.kind == kind).count();
    let is_refused = 2 * count(AdyaOpType::Ok) < count(AdyaOpType::Invoke);
    WorkloadResult {
        overlooked: None,
        validity,
        set: None,
        details: match anomalies.is_empty() {
            false => details(history, &anomalies, &ruled_out),
            true if store == KeyType::Lists => Vec::new(),
            true => vec![
                ("anomaly-types", Value::List(Vec::new())),
                ("anomalies", Value::Nil),
            ],
        },
        // Failed transactions already explain an empty dependency graph.
        stories: explain::counterexamples(history, &anomalies)
            .into_iter()
            .filter(|story| !is_refused || story.claim() != Claim::Nothing)
            .collect(),
        notes: weaker
            .into_iter()
            .chain(empty_reads(&transactions))
            .collect(),
    }
}

/// The isolation levels that databases commonly offer, strongest first.
const COMMON_MODELS: [&str; 5] = [
    "serializable",
    "snapshot-isolation",
    "repeatable-read",
    "read-committed",
    "read-uncommitted",
];

/// Builds Elle's entries of `results.edn`: the anomalies, the weakest models that they rule out (`:not`), and
/// the stronger models that are ruled out with those (`:also-not`).
fn details(
    history: &History,
    anomalies: &BTreeMap<String, Vec<adya::Anomaly>>,
    (not, also_not): &(BTreeSet<String>, BTreeSet<String>),
) -> Vec<(&'static str, Value)> {
    let examples = |found: &[adya::Anomaly]| match found {
        [
            adya::Anomaly {
                detail: Json::Null, ..
            },
        ] => Value::Bool(true),
        found => Value::Vector(
            found
                .iter()
                .map(|anomaly| example(history, anomaly))
                .collect(),
        ),
    };
    let by_type = anomalies
        .iter()
        .map(|(kind, found)| (keyword(kind), examples(found)));
    vec![
        (
            "anomaly-types",
            Value::List(anomalies.keys().map(|kind| keyword(kind)).collect()),
        ),
        ("anomalies", Value::Map(by_type.collect())),
        (
            "not",
            Value::Set(not.iter().map(|model| keyword(model)).collect()),
        ),
        (
            "also-not",
            Value::Set(also_not.iter().map(|model| keyword(model)).collect()),
        ),
    ]
}

/// Returns a note if every read was empty despite writes. Weak models allow that, but it suggests a bug.
fn empty_reads(history: &adya::History) -> Option<String> {
    /// The minimum number of reads and of writes for this note. With fewer, it may be that no client ever
    /// read a key that had been written.
    const MIN_OPERATIONS: usize = 20;
    let done = history
        .ops
        .iter()
        .filter(|op| op.kind == AdyaOpType::Ok)
        .flat_map(|op| &op.value);
    let (reads, writes): (Vec<&Mop>, Vec<&Mop>) =
        done.partition(|mop| matches!(mop, Mop::Read { .. }));
    let is_empty = |mop: &&Mop| match mop {
        Mop::Read {
            value: ReadValue::List(found),
            ..
        } => found.is_empty(),
        Mop::Read { value, .. } => *value == ReadValue::Nil,
        _ => true,
    };
    let is_suspicious = reads.len() >= MIN_OPERATIONS
        && writes.len() >= MIN_OPERATIONS
        && reads.iter().all(is_empty);
    is_suspicious.then(|| {
        format!(
            "all {} reads found nothing, although keys had been written",
            reads.len()
        )
    })
}

/// Converts the history for `adya`. The error is the index of an event that is not a well-formed transaction.
fn transactions(store: KeyType, history: &History) -> Result<adya::History, usize> {
    let mut interner = Interner::default();
    // Intern nil first, so that its ID is `registers::NIL`.
    interner.intern(Scalar::Str("nil".to_owned()));
    let events = history
        .events()
        .iter()
        .enumerate()
        .filter(|(_, event)| event.function == Function::Txn);
    let operation = |(index, event): (usize, &Op)| {
        let items = event.value.edn().items().ok_or(index)?.iter();
        let Process::Client(process) = event.process else {
            return Err(index);
        };
        Ok(Transaction {
            index: index as u64,
            kind: match event.kind {
                OpType::Invoke => AdyaOpType::Invoke,
                OpType::Ok => AdyaOpType::Ok,
                OpType::Fail => AdyaOpType::Fail,
                OpType::Info => AdyaOpType::Info,
            },
            process: Some(i64::from(process)),
            value: items
                .map(|item| mop(store, item, &mut interner).ok_or(index))
                .collect::<Result<_, _>>()?,
            time: Some(event.time as i64),
        })
    };
    let operations = events.map(operation).collect::<Result<_, _>>()?;
    Ok(adya::History::from_ops(operations, interner))
}

fn mop(store: KeyType, item: &Value, interner: &mut Interner) -> Option<Mop> {
    let [Value::Keyword(function), key, value] = item.items()? else {
        return None;
    };
    let mut id = |value: &Value| {
        interner.intern(match value {
            Value::Int(int) => Scalar::Int(*int),
            Value::Str(text) => Scalar::Str(text.clone()),
            other => Scalar::Str(other.to_string()),
        })
    };
    let key = id(key);
    Some(match &**function {
        "r" => Mop::Read {
            key,
            value: match value {
                Value::Nil => ReadValue::Nil,
                Value::Vector(items) | Value::List(items) if store == KeyType::Lists => {
                    ReadValue::List(items.iter().map(id).collect())
                }
                value => ReadValue::Scalar(id(value)),
            },
        },
        "append" => Mop::Append {
            key,
            value: id(value),
        },
        "w" => Mop::Write {
            key,
            value: id(value),
        },
        _ => return None,
    })
}

/// Converts an anomaly to the form that Elle writes in `results.edn`.
fn example(history: &History, anomaly: &adya::Anomaly) -> Value {
    let Some(steps) = anomaly.detail["steps"].as_array() else {
        return edn(history, &anomaly.detail);
    };
    let cycle = anomaly.ops.iter().chain(anomaly.ops.first());
    let step = |step: &Json| {
        let relation = keyword(step["rel"].as_str().unwrap_or_default());
        Value::record([("type", relation), ("why", json::to_edn(&step["why"]))])
    };
    Value::record([
        (
            "cycle",
            Value::Vector(
                cycle
                    .map(|&index| history::file::operation(history, index as u32))
                    .collect(),
            ),
        ),
        ("steps", Value::List(steps.iter().map(step).collect())),
        ("type", keyword(&anomaly.kind)),
    ])
}

/// Converts an anomaly's JSON detail to EDN, replacing `adya`'s operations by the history's own.
fn edn(history: &History, detail: &Json) -> Value {
    match detail {
        Json::Object(fields) => match fields.get("index").and_then(Json::as_u64) {
            Some(index) => history::file::operation(history, index as u32),
            None => {
                let entries = fields.iter();
                Value::Map(
                    entries
                        .map(|(key, value)| (keyword(&key.replace('_', "-")), edn(history, value)))
                        .collect(),
                )
            }
        },
        Json::Array(items) => match items.as_slice() {
            [Json::String(function), key, value] if function == "r" => Value::Vector(vec![
                keyword(function),
                edn(history, key),
                edn(history, value),
            ]),
            items => Value::Vector(items.iter().map(|item| edn(history, item)).collect()),
        },
        Json::String(dots) if dots == "..." => Value::Symbol(dots.clone()),
        scalar => json::to_edn(scalar),
    }
}

/// Converts a name to a keyword. Elle calls strict serializability `strong-serializable`.
fn keyword(name: &str) -> Value {
    let name = if name == "strict-serializable" {
        "strong-serializable"
    } else {
        name
    };
    Value::Keyword(name.to_owned().into())
}
