//! `kafka`: clients append messages to keyed logs, and poll each log from their current offset.

mod anomalies;
mod explain;
mod lag;
mod operations;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use node::Time;
use serde_json::{Value as Json, json};

use self::anomalies::{Analysis, Anomaly, AnomalyKind, InventedMessage};
use self::operations::{LogAction, LogOperations};
use super::prelude::*;
use super::txn::{MicroOperation, TxnGenerator};

/// The maximum interval between two client crashes if there is only one client. With several clients, the
/// interval is divided by their number.
const MAX_CRASH_INTERVAL: Duration = Duration::from_secs(60);
/// The time limit for the final polls.
const FINAL_POLLS_TIME_LIMIT: Duration = Duration::from_secs(10);
/// The maximum pause between two final polls.
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(400);

/// A map from keys to offsets.
type Offsets = BTreeMap<String, i64>;

/// The `kafka` clients. About half of the operations are sends, and half are polls. Occasionally a client
/// changes the set of keys that it polls (`assign`), or crashes.
#[derive(Debug)]
pub(super) struct Kafka {
    generator: TxnGenerator,
    threads: Vec<KafkaClient>,
    next_crash: Time,
    /// The highest offset sent or polled for each key.
    known: Offsets,
    /// For each key with messages that have not been polled yet, the highest offset sent and the highest
    /// offset polled.
    unseen: BTreeMap<String, (i64, i64)>,
}

#[derive(Debug, Default)]
struct KafkaClient {
    process: u32,
    /// The offset to poll next for each assigned key.
    positions: Offsets,
    /// The result of the current poll and the highest offset that it returned for each key. They are kept
    /// here while the client commits those offsets.
    polled: Option<(Value, Offsets)>,
    /// The offset that the final polls must still reach for each key.
    behind: Offsets,
}

impl Kafka {
    pub(super) fn new(settings: &Settings) -> Kafka {
        let threads = 0..settings.client_count() as u32;
        Kafka {
            generator: TxnGenerator::new(settings),
            threads: threads
                .map(|process| KafkaClient {
                    process,
                    ..KafkaClient::default()
                })
                .collect(),
            next_crash: Time::ZERO,
            known: Offsets::new(),
            unseen: BTreeMap::new(),
        }
    }

    /// Returns the client state of `process`. After a crash, the new process starts without assigned keys.
    fn thread(&mut self, process: u32) -> &mut KafkaClient {
        let number = process as usize % self.threads.len();
        let thread = &mut self.threads[number];
        if thread.process != process {
            (thread.process, thread.positions, thread.polled) = (process, Offsets::new(), None);
        }
        thread
    }

    /// Records that an offset of `key` was sent or polled. Pass the offset as either `sent` or `polled`, and
    /// set the other argument to -1.
    fn note(&mut self, key: &str, sent: i64, polled: i64) {
        let known = self.known.entry(key.to_owned()).or_insert(-1);
        *known = sent.max(polled).max(*known);
        let unseen = self.unseen.entry(key.to_owned()).or_insert((-1, -1));
        *unseen = (sent.max(unseen.0), polled.max(unseen.1));
        if unseen.1 >= unseen.0 {
            self.unseen.remove(key);
        }
    }

    /// Completes a poll whose offsets are committed.
    fn finish_poll(&mut self, process: u32) -> Step {
        let thread = self.thread(process);
        let (messages, highest) = thread.polled.take().unwrap_or((Value::Nil, Offsets::new()));
        for (key, offset) in &highest {
            if thread
                .behind
                .get(key)
                .is_some_and(|target| target <= offset)
            {
                thread.behind.remove(key);
            }
        }
        highest
            .iter()
            .for_each(|(key, offset)| self.note(key, -1, *offset));
        Step::Done(Some(single([Value::keyword("poll"), messages])))
    }
}

fn keys(keys: impl IntoIterator<Item = String>) -> OpValue {
    Value::Vector(keys.into_iter().map(Value::Str).collect()).into()
}

/// Wraps a micro-operation as a one-element transaction, which is how Maelstrom records Kafka operations.
fn single<const N: usize>(micro_operation: [Value; N]) -> OpValue {
    Value::Vector(vec![Value::Vector(micro_operation.into())]).into()
}

fn poll() -> Invocation {
    Invocation::new(Function::Poll, single([Value::keyword("poll")]))
}

impl Workload for Kafka {
    fn next(&mut self, turn: &Turn<'_>, rng: &mut RngStream) -> (usize, Invocation) {
        if turn.now >= self.next_crash && rng.below(2) == 0 {
            let longest = MAX_CRASH_INTERVAL.as_nanos() as u64 / self.threads.len() as u64;
            self.next_crash = turn.now + Duration::from_nanos(rng.below(longest));
            return (turn.first(), Invocation::new(Function::Crash, OpValue::Nil));
        }
        let MicroOperation { key, written } = self.generator.micro_operation(rng);
        let key = key.to_string();
        let operation = if rng.below(64) == 0 {
            let is_catching_up = rng.below(3) == 0;
            let unseen = self
                .unseen
                .keys()
                .filter(|other| is_catching_up && **other != key)
                .cloned();
            Invocation::new(Function::Assign, keys(unseen.chain([key.clone()])))
        } else if let Some(value) = written {
            let send = single([Value::keyword("send"), Value::Str(key), Value::Int(value)]);
            Invocation::new(Function::Send, send)
        } else {
            poll()
        };
        (turn.first(), operation)
    }

    /// Makes each thread crash, assign all keys at offset 0, and poll until it has caught up or time runs
    /// out.
    fn last(&mut self, turn: FinalTurn, rng: &mut RngStream) -> Option<(Duration, Invocation)> {
        if self.known.is_empty() {
            return None;
        }
        let thread = &mut self.threads[turn.thread];
        match turn.done {
            0 => Some((
                Duration::ZERO,
                Invocation::new(Function::Crash, OpValue::Nil),
            )),
            1 => {
                thread.behind = self.known.clone();
                let assign = Invocation::new(Function::Assign, keys(self.known.keys().cloned()));
                Some((
                    Duration::ZERO,
                    Invocation {
                        is_final: true,
                        ..assign
                    },
                ))
            }
            done => {
                let longest = if done == 2 {
                    0
                } else {
                    MAX_POLL_INTERVAL.as_nanos() as u64
                };
                let pause = Duration::from_nanos(rng.below(longest));
                let is_over =
                    thread.behind.is_empty() || turn.elapsed + pause > FINAL_POLLS_TIME_LIMIT;
                (!is_over).then(|| (pause, poll()))
            }
        }
    }

    fn begin(&mut self, process: u32, operation: &Invocation) -> Step {
        let thread = self.thread(process);
        let value = json::from_edn(operation.value.edn());
        Step::Ask(match operation.function {
            Function::Crash => return Step::Crash,
            Function::Send => Call::new(
                "send",
                [("key", value[0][1].clone()), ("msg", value[0][2].clone())],
            ),
            Function::Poll => Call::new("poll", [("offsets", json!(thread.positions))]),
            _ if operation.is_final => {
                let keys = value
                    .as_array()
                    .into_iter()
                    .flatten()
                    .filter_map(Json::as_str);
                thread.positions = keys.map(|key| (key.to_owned(), 0)).collect();
                return Step::Done(None);
            }
            _ => Call::new("list_committed_offsets", [("keys", value)]),
        })
    }

    fn answered(&mut self, caller: Caller<'_>, body: &Object) -> Result<Step, Malformed> {
        let (process, value) = (caller.process, caller.operation.value.edn());
        match caller.request {
            "send" => {
                let [offset] = fields(body, caller.request, [("offset", Shape::Int)])?;
                let offset = int("offset", offset)?;
                let Some([name, Value::Str(key), message]) =
                    value.items().and_then(|all| all[0].items())
                else {
                    return Ok(Step::Crash);
                };
                self.note(key, offset, -1);
                let placed = Value::Vector(vec![Value::Int(offset), message.clone()]);
                Ok(Step::Done(Some(single([
                    name.clone(),
                    Value::Str(key.clone()),
                    placed,
                ]))))
            }
            "poll" => {
                let [messages] = fields(body, caller.request, [("msgs", Shape::Object)])?;
                let highest = highest_offsets(messages)?;
                let thread = self.thread(process);
                for (key, _) in messages.as_object().into_iter().flatten() {
                    let position = thread.positions.entry(key.clone()).or_default();
                    *position = highest
                        .get(key)
                        .map_or(0, |offset| offset + 1)
                        .max(*position);
                }
                thread.polled = Some((json::to_edn(messages), highest.clone()));
                if highest.is_empty() {
                    return Ok(self.finish_poll(process));
                }
                Ok(Step::Ask(Call::new(
                    "commit_offsets",
                    [("offsets", json!(highest))],
                )))
            }
            "commit_offsets" => {
                fields(body, caller.request, [])?;
                Ok(self.finish_poll(process))
            }
            _ => {
                let [committed] = fields(body, caller.request, [("offsets", Shape::Object)])?;
                for (key, offset) in committed.as_object().into_iter().flatten() {
                    int(key, offset)?;
                }

                let positions = std::mem::take(&mut self.thread(process).positions);
                let mut assigned = Offsets::new();
                for key in value.items().into_iter().flatten() {
                    let Value::Str(key) = key else { continue };
                    // Maelstrom looks for the key outside of `offsets`, so it never starts at a committed offset.
                    let offset = positions.get(key).copied().unwrap_or(0);
                    assigned.insert(key.clone(), offset);
                }
                self.thread(process).positions = assigned;
                Ok(Step::Done(None))
            }
        }
    }

    fn errors(&self) -> ErrorPolicy {
        ErrorPolicy::Recorded {
            idempotent: Some(Function::Assign),
        }
    }
}

fn int(name: &str, value: &Json) -> Result<i64, Malformed> {
    value.as_i64().ok_or_else(|| {
        Malformed(format!(
            "{name} is {}, which is not a whole number",
            short(value)
        ))
    })
}

/// Returns each key's highest offset in the `msgs` of a poll reply, and validates their structure.
fn highest_offsets(messages: &Json) -> Result<Offsets, Malformed> {
    let mut highest = Offsets::new();
    for (key, list) in messages.as_object().into_iter().flatten() {
        let wrong = || {
            Malformed(format!(
                "msgs has {} for {key:?}, not [[offset, message], …]",
                short(list)
            ))
        };
        // Maelstrom's schemas take `null` for any list, and Go writes it for a nil slice.
        if list.is_null() {
            continue;
        }
        for pair in list.as_array().ok_or_else(wrong)? {
            let Some([offset, _]) = pair.as_array().map(Vec::as_slice) else {
                return Err(wrong());
            };
            let offset = int("an offset in msgs", offset)?;
            highest
                .entry(key.clone())
                .and_modify(|highest| *highest = offset.max(*highest))
                .or_insert(offset);
        }
    }
    Ok(highest)
}

/// Checks that each log keeps its messages in one order, and that clients see all of them in that order.
pub(super) fn check(history: &History) -> WorkloadResult {
    let operations = LogOperations::new(history);
    let mut analysis = match Analysis::new(&operations, history) {
        Ok(analysis) => analysis,
        Err(invented) => {
            let InventedMessage { reader, value, .. } = invented;
            let value = operations::written(history.event(reader), value).unwrap_or(&Value::Nil);
            let reason =
                format!("the poll at index {reader} saw a message that nobody sent: {value}");
            let counterexample = explain::invented_message(history, &operations, invented, value);
            return WorkloadResult::unknown(&reason).with([counterexample], None);
        }
    };
    let is_incomplete = history::file::lacks_messages(history);
    if is_incomplete {
        analysis.anomalies.remove("lost-write");
        analysis.unseen.clear();
        if analysis.anomalies.is_empty() {
            return WorkloadResult::unknown(
                "cannot check for lost messages: history.edn lacks the results of the final polls, as in \
                 all runs of Maelstrom 0.2.3; put the run's history.txt, which has them, next to history.edn",
            );
        }
    }
    let counterexamples = explain::counterexamples(history, &operations, &analysis);
    let Analysis { anomalies, unseen } = analysis;
    let mut types: Vec<&'static str> = anomalies.keys().copied().collect();
    if !unseen.is_empty() {
        types.push("unseen");
    }
    types.sort_unstable();
    let names = Value::List(types.iter().copied().map(Value::keyword).collect());
    let mut causes = Vec::new();
    for event in history
        .events()
        .iter()
        .filter(|event| event.kind == OpType::Info)
    {
        if let (Function::Send | Function::Poll, Some(failure)) = (event.function, &event.failure)
            && !causes.contains(&failure.error)
        {
            causes.push(failure.error.clone());
        }
    }
    let summary = [
        ("worst-realtime-lag", lag::worst(&operations, history)),
        ("bad-error-types", names.clone()),
        ("error-types", names),
        ("info-txn-causes", Value::List(causes)),
    ];
    let anomalies = anomalies
        .into_iter()
        .map(|(name, found)| (name, examples(history, &operations, found)));
    let unseen =
        (!unseen.is_empty()).then(|| ("unseen", unseen_messages(history, &operations, &unseen)));
    let details = summary.into_iter().chain(anomalies).chain(unseen);
    WorkloadResult::new(Validity::of(types.is_empty()), details)
        .with(counterexamples, huge_offsets_warning(&operations))
}

/// Returns a warning if the offsets are so large that real Maelstrom would run out of memory.
fn huge_offsets_warning(operations: &LogOperations<'_>) -> Option<String> {
    /// The limit on the sum of all keys' highest offsets. Maelstrom's checker allocates a slot for every
    /// offset from 0 to the highest, so at this limit it needs gigabytes of memory.
    const MAX_OFFSET_SUM: i64 = 500_000_000;
    let mut highest = vec![0_i64; operations.keys.len()];
    for operation in &operations.all {
        if let LogAction::Send {
            key,
            offset: Some(offset),
            ..
        } = operation.action
        {
            highest[key] = highest[key].max(offset);
        }
    }
    let all = highest
        .iter()
        .fold(0_i64, |all, offset| all.saturating_add(*offset));
    if all <= MAX_OFFSET_SUM {
        return None;
    }

    let highest = highest.into_iter().max()?;
    Some(format!(
        "offsets go up to {highest}: real Maelstrom needs memory for each offset from 0 on, and runs out of it. \
         Number the messages of each log consecutively instead"
    ))
}

fn ints(values: &[i64]) -> Vec<Value> {
    values.iter().copied().map(Value::Int).collect()
}

/// Builds the `results.edn` entry for one anomaly type: the count and the largest examples.
fn examples(
    history: &History,
    operations: &LogOperations<'_>,
    mut anomalies: Vec<(usize, Anomaly)>,
) -> Value {
    const SHOWN: usize = 8;
    let count = Value::Int(anomalies.len() as i64);
    anomalies.sort_by_key(|(_, anomaly)| std::cmp::Reverse(anomaly.size()));
    anomalies.truncate(SHOWN);
    let shown = |(key, anomaly): (usize, Anomaly)| {
        let mut entries = vec![("key", Value::Str(operations.keys[key].to_owned()))];
        entries.extend(details(history, anomaly));
        Value::record(entries)
    };
    Value::record([
        ("count", count),
        (
            "errs",
            Value::List(anomalies.into_iter().map(shown).collect()),
        ),
    ])
}

fn details(history: &History, anomaly: Anomaly) -> Vec<(&'static str, Value)> {
    let Anomaly {
        kind,
        values,
        operations,
    } = anomaly;
    let int = |number: usize| Value::Int(number as i64);
    let value = ("value", Value::Int(values[0]));
    let mut shown: Vec<Value> = operations
        .iter()
        .map(|&index| history::file::operation(history, index))
        .collect();
    let last = shown.pop().unwrap_or(Value::Nil);
    let first = shown.first().cloned().unwrap_or(Value::Nil);
    match kind {
        AnomalyKind::SharedOffset { offset, index } => {
            vec![
                ("offset", Value::Int(offset)),
                ("index", int(index)),
                ("values", Value::Set(ints(&values))),
            ]
        }
        AnomalyKind::Repeated { offsets } => {
            vec![
                value,
                ("count", int(offsets.len())),
                ("offsets", Value::Vector(ints(&offsets))),
            ]
        }
        AnomalyKind::Lost { index, later_index } => {
            let indices = [("index", int(index)), ("max-read-index", int(later_index))];
            [
                &[value],
                &indices[..],
                &[("writer", last), ("max-read", first)],
            ]
            .concat()
        }
        AnomalyKind::Aborted => vec![value, ("writer", first), ("reader", last)],
        AnomalyKind::Early => {
            let step = |kind| ("type", Value::keyword(kind));
            vec![
                ("cycle", Value::Vector(vec![last.clone(), first, last])),
                (
                    "steps",
                    Value::Vector(vec![
                        Value::record([step("realtime")]),
                        Value::record([step("wr"), value]),
                    ]),
                ),
            ]
        }
        AnomalyKind::Jump { delta, skipped } => {
            let skipped = (delta > 1).then(|| ("skipped", Value::List(ints(&skipped))));
            let operations = match shown.is_empty() {
                true => ("op", last),
                false => ("ops", Value::Vector(vec![first, last])),
            };
            let values = [
                ("values", Value::Vector(ints(&values))),
                ("delta", Value::Int(delta)),
            ];
            values
                .into_iter()
                .chain(skipped)
                .chain([operations])
                .collect()
        }
    }
}

/// Builds the `:unseen` entry of `results.edn`: per key, the count and a sample of the acknowledged messages
/// that no poll returned.
fn unseen_messages(
    history: &History,
    operations: &LogOperations<'_>,
    unseen: &BTreeMap<usize, Vec<i64>>,
) -> Value {
    const SHOWN: usize = 32;
    let is_answer = |function| matches!(function, Function::Send | Function::Poll);
    let last = history
        .events()
        .iter()
        .rfind(|event| event.kind == OpType::Ok && is_answer(event.function));
    let by_key = |value: &dyn Fn(&[i64]) -> Value| {
        let mut named: Vec<(&str, &Vec<i64>)> = unseen
            .iter()
            .map(|(key, values)| (operations.keys[*key], values))
            .collect();
        named.sort_unstable();
        Value::Map(
            named
                .into_iter()
                .map(|(key, values)| (Value::Str(key.to_owned()), value(values)))
                .collect(),
        )
    };
    Value::record([
        (
            "time",
            Value::Int(last.map_or(0, |event| event.time as i64)),
        ),
        ("unseen", by_key(&|values| Value::Int(values.len() as i64))),
        (
            "messages",
            by_key(&|values| Value::List(ints(&values[..values.len().min(SHOWN)]))),
        ),
    ])
}
