//! `lin-kv`: a store of registers, each of which must be linearizable.
//!
//! This module has its own checker. Existing crates (`todc-utils`, `stateright`) take minutes on histories
//! that it checks in a fraction of a second, and do not identify the operation that cannot be linearized.

mod explain;
pub(super) mod overlooked;
mod register;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use rustc_hash::FxHashMap;
use serde_json::json;

use self::register::{Budget, NotLinearized, RegisterAction, RegisterOp, RegisterValue};
use super::prelude::*;
use crate::results;
use crate::settings::InvalidSetting;

/// The number of processes that may use a key before it is replaced by a new one.
const PROCESSES_PER_KEY: usize = 20;

/// The `lin-kv` clients. The threads are divided into groups of `2 × nodes`, and each group has its own key.
/// Half of the threads in the first group only read. All other threads perform writes and compare-and-sets.
#[derive(Debug)]
pub(super) struct LinKv {
    nodes: usize,
    threads: usize,
    timeout: Duration,
    /// For each group of threads, its current key and the number of crashes that the group had had when it
    /// switched to that key.
    keys: Vec<(i64, usize)>,
}

impl LinKv {
    pub(super) fn new(settings: &Settings) -> LinKv {
        let (nodes, threads) = (settings.node_count, settings.client_count());
        let timeout = (10 * settings.latency.mean).max(Duration::from_secs(1));
        let groups = threads.div_ceil(2 * nodes) as i64;
        LinKv {
            nodes,
            threads,
            timeout,
            keys: (0..groups).map(|key| (key, 0)).collect(),
        }
    }

    /// Checks that the clients can be divided into groups of `2 × nodes`.
    pub(super) fn validate(settings: &Settings) -> Result<(), InvalidSetting> {
        let (clients, nodes) = (settings.client_count(), settings.node_count);
        if clients % (2 * nodes) == 0 {
            return Ok(());
        }
        Err(InvalidSetting(format!(
            "lin-kv needs a multiple of {} clients, two for each node, and not {clients}; \
             use --concurrency 2n",
            2 * nodes
        )))
    }

    /// Returns the key of the thread's group, first replacing it if too many processes have used it.
    fn key(&mut self, turn: &Turn<'_>, thread: usize) -> i64 {
        let size = 2 * self.nodes;
        let group = thread / size;
        let threads = group * size..((group + 1) * size).min(self.threads);
        let crashed = threads
            .map(|thread| turn.process(thread) as usize / self.threads)
            .sum();
        let newest = self
            .keys
            .iter()
            .map(|(key, _)| *key)
            .max()
            .unwrap_or_default();
        let (key, crashed_before) = &mut self.keys[group];
        if crashed - *crashed_before > PROCESSES_PER_KEY.saturating_sub(size) {
            (*key, *crashed_before) = (newest + 1, crashed);
        }
        *key
    }
}

impl Workload for LinKv {
    fn next(&mut self, turn: &Turn<'_>, rng: &mut RngStream) -> (usize, Invocation) {
        let thread = loop {
            let (group, half) = (rng.index(self.keys.len()), rng.index(2));
            let is_of_group = |thread: usize| thread / (2 * self.nodes) == group;
            let is_of_half = |thread: usize| group > 0 || thread / self.nodes == half;
            let in_half = turn.first_among(|thread| is_of_group(thread) && is_of_half(thread));
            if let Some(thread) = in_half.or_else(|| turn.first_among(is_of_group)) {
                break thread;
            }
        };
        let mut value = || Value::Int(rng.below(5) as i64);
        let (function, value) = if thread < self.nodes {
            (Function::Read, Value::Nil)
        } else {
            let (one, other) = (value(), value());
            match rng.below(3) {
                0 => (Function::Write, one),
                _ => (Function::Cas, Value::Vector(vec![one, other])),
            }
        };
        let key = Value::Int(self.key(turn, thread));
        (
            thread,
            Invocation::new(function, Value::Vector(vec![key, value]).into()),
        )
    }

    fn begin(&mut self, _process: u32, operation: &Invocation) -> Step {
        let Some((key, value)) = key_and_value(&operation.value) else {
            return Step::Crash;
        };
        let (key, value) = (json!(key), json::from_edn(value));
        Step::Ask(match operation.function {
            Function::Read => Call::new("read", [("key", key)]),
            Function::Write => Call::new("write", [("key", key), ("value", value)]),
            _ => Call::new(
                "cas",
                [
                    ("key", key),
                    ("from", value[0].clone()),
                    ("to", value[1].clone()),
                ],
            ),
        })
    }

    fn answered(&mut self, caller: Caller<'_>, body: &Object) -> Result<Step, Malformed> {
        if caller.operation.function != Function::Read {
            fields(body, caller.request, [])?;
            return Ok(Step::Done(None));
        }
        let [value] = fields(body, caller.request, [("value", Shape::Any)])?;
        let key =
            key_and_value(&caller.operation.value).map_or(Value::Nil, |(key, _)| Value::Int(key));
        Ok(Step::Done(Some(
            Value::Vector(vec![key, json::to_edn(value)]).into(),
        )))
    }

    fn errors(&self) -> ErrorPolicy {
        ErrorPolicy::Recorded {
            idempotent: Some(Function::Read),
        }
    }

    fn timeout(&self) -> Duration {
        self.timeout
    }

    fn keeps_clients(&self) -> bool {
        true
    }
}

/// Splits an operation's `[key value]` pair.
fn key_and_value(value: &OpValue) -> Option<(i64, &Value)> {
    let [key, value] = value.edn().items()? else {
        return None;
    };
    Some((key.as_int()?, value))
}

/// Checks that each key is linearizable.
pub(super) fn check(history: &History) -> WorkloadResult {
    let keys = match operations_by_key(history) {
        Ok(keys) => keys,
        Err(index) => {
            return WorkloadResult::unknown(&format!("the operation at index {index} has no key"));
        }
    };
    let mut budget = Budget::new();
    let (mut by_key, mut failures, mut worst) = (Vec::new(), Vec::new(), Validity::Valid);
    let mut counterexamples = Vec::new();
    for (key, operations) in keys {
        let (validity, details) = match register::check(&operations, &mut budget) {
            Ok(()) => (Validity::Valid, Vec::new()),
            Err(NotLinearized::TooManyOrders) => {
                let reason = "too many orders are possible, because too many operations had no answer or ran at once";
                (
                    Validity::Unknown,
                    vec![("error", Value::Str(reason.to_owned()))],
                )
            }
            Err(NotLinearized::Impossible { number, states }) => {
                failures.push(Value::Int(key));
                let mut values: Vec<RegisterValue> =
                    states.iter().map(|(value, _)| *value).collect();
                values.dedup();
                counterexamples.extend(explain::counterexample(
                    history,
                    key,
                    &operations,
                    number,
                    &values,
                ));
                (Validity::Invalid, proof(history, key, number, states))
            }
        };
        worst = worst.max(validity);
        let validity = results::validity(validity);
        let entries = std::iter::once(("valid?", validity.clone())).chain(details);
        let of_key = Value::record([
            ("linearizable", Value::record(entries)),
            ("timeline", Value::record([("valid?", Value::Bool(true))])),
            ("valid?", validity),
        ]);
        by_key.push((Value::Int(key), of_key));
    }
    counterexamples.sort_by_key(|counterexample| {
        (
            counterexample.moments.len(),
            counterexample.moments.last().map(|last| last.operation),
        )
    });
    let details = [
        ("results", Value::Map(by_key)),
        ("failures", Value::Vector(failures)),
    ];
    WorkloadResult::new(worst, details).with(merged(counterexamples), None)
}

/// Groups the operations by key, in invocation order and without failed ones. The error is the history index
/// of an invocation that has no key.
fn operations_by_key(history: &History) -> Result<BTreeMap<i64, Vec<RegisterOp>>, u32> {
    let events = || {
        (0..)
            .zip(history.events())
            .filter(|(_, event)| event.process != Process::Nemesis)
    };
    let completions = events().filter(|(_, event)| event.kind != OpType::Invoke);
    let ends: FxHashMap<u32, u32> = completions
        .map(|(index, event)| (event.invocation, index))
        .collect();
    let mut keys: BTreeMap<i64, Vec<RegisterOp>> = BTreeMap::new();
    for (begin, event) in events().filter(|(_, event)| event.kind == OpType::Invoke) {
        let (key, _) = key_and_value(&event.value).ok_or(begin)?;
        let end = ends.get(&begin).copied();
        let last = end.map_or(event, |end| history.event(end));
        let end = if last.kind == OpType::Ok { end } else { None };
        let happened = if last.kind == OpType::Fail {
            None
        } else {
            action(last)
        };
        keys.entry(key)
            .or_default()
            .extend(happened.map(|action| RegisterOp { begin, end, action }));
    }
    Ok(keys)
}

/// Returns an operation's effect on its register, or `None` for a read of `nil`, which matches any value in
/// Maelstrom.
fn action(line: &Op) -> Option<RegisterAction> {
    let held = |value: &Value| match value {
        Value::Nil => RegisterValue::Nothing,
        value => value
            .as_int()
            .map_or(RegisterValue::Other, RegisterValue::Int),
    };
    let (_, value) = key_and_value(&line.value)?;
    Some(match (line.function, value) {
        (Function::Read, Value::Nil) => return None,
        (Function::Read, value) => RegisterAction {
            needs: Some(held(value)),
            leaves: held(value),
        },
        (Function::Cas, Value::Vector(values)) if values.len() == 2 => RegisterAction {
            needs: Some(held(&values[0])),
            leaves: held(&values[1]),
        },
        (_, value) => RegisterAction {
            needs: None,
            leaves: held(value),
        },
    })
}

/// Builds the `results.edn` entries that Knossos, Maelstrom's linearizability checker, writes for a key that
/// is not linearizable.
fn proof(
    history: &History,
    key: i64,
    number: u32,
    states: Vec<(RegisterValue, Vec<u32>)>,
) -> Vec<(&'static str, Value)> {
    let of_key = |line: &Op| key_and_value(&line.value).is_some_and(|(other, _)| other == key);
    let before = (0..).zip(&history.events()[..number as usize]);
    let previous = before
        .filter(|(_, line)| line.kind == OpType::Ok && of_key(line))
        .last();
    let state = |(held, running): (RegisterValue, Vec<u32>)| {
        let value = if let RegisterValue::Int(value) = held {
            Value::Int(value)
        } else {
            Value::Nil
        };
        let model = Value::Tagged(
            "knossos.model.CASRegister",
            Box::new(Value::record([("value", value)])),
        );
        let pending = running
            .into_iter()
            .map(|end| shown(history, history.event(end).invocation));
        Value::record([
            ("model", model),
            ("pending", Value::Vector(pending.collect())),
        ])
    };
    vec![
        (
            "configs",
            Value::List(states.into_iter().map(state).collect()),
        ),
        (
            "previous-ok",
            previous.map_or(Value::Nil, |(index, _)| shown(history, index)),
        ),
        ("op", shown(history, number)),
    ]
}

/// Converts an event to EDN with the key removed from its value, as in Maelstrom's per-key results.
fn shown(history: &History, index: u32) -> Value {
    let line = history.event(index);
    let mut event = history::file::event(history, index, line.function.name());
    if let (Value::Map(entries), Some((_, value))) = (&mut event, key_and_value(&line.value)) {
        entries
            .iter_mut()
            .filter(|(name, _)| *name == Value::keyword("value"))
            .for_each(|entry| {
                entry.1 = value.clone();
            });
    }
    event
}
