//! Checks histories of a model store: serial execution must be valid, and each planted bug must be found.

use std::collections::BTreeMap;

use super::{ConsistencyModels, KeyType, MicroOperation, TxnGenerator, check};
use crate::checker::{Validity, WorkloadResult};
use crate::edn::Value;
use crate::history::{Function, History, Op, OpType, Process};
use crate::rng_streams::{RngStream, StreamPurpose};
use crate::settings::Settings;

/// The values written to each key so far. A register exposes only the last.
type State = BTreeMap<i64, Vec<i64>>;

/// Applies a transaction to `state`, and returns the value of its completion.
fn perform(store: KeyType, transaction: &[MicroOperation], state: &mut State) -> Value {
    let items = transaction.iter().map(|operation| {
        let values = state.entry(operation.key).or_default();
        values.extend(operation.written);
        let mut values = values.iter().copied().map(Value::Int);
        let read = match store {
            KeyType::Lists => Value::Vector(values.collect()),
            KeyType::Registers => values.next_back().unwrap_or(Value::Nil),
        };
        store.item(operation, read)
    });
    Value::Vector(items.collect())
}

struct Recorder(History);

impl Recorder {
    fn new() -> Recorder {
        Recorder(History::default())
    }

    /// Records an event and returns its index. `invocation` is `None` if the event is itself an invocation.
    fn push(&mut self, process: u32, kind: OpType, value: Value, invocation: Option<u32>) -> u32 {
        let index = self.0.next_index();
        self.0.push(Op {
            time: u64::from(index) * 1_000,
            process: Process::Client(process),
            kind,
            function: Function::Txn,
            value: value.into(),
            is_final: false,
            failure: None,
            invocation: invocation.unwrap_or(index),
        });
        index
    }

    /// Records a transaction that overlaps no other.
    fn alone(&mut self, process: u32, kind: OpType, value: Value) {
        let invocation = self.push(process, OpType::Invoke, value.clone(), None);
        self.push(process, kind, value, Some(invocation));
    }
}

#[derive(Clone, Copy, Debug)]
enum Bug {
    StaleRead,
    LostUpdate,
    DirtyRead,
}

impl Bug {
    /// Records two transactions, of which the second exhibits the anomaly.
    fn inject(self, store: KeyType, key: i64, state: &mut State, recorder: &mut Recorder) {
        let read = MicroOperation { key, written: None };
        let write = |value| MicroOperation {
            key,
            written: Some(value),
        };
        let before = state.clone();
        let first = perform(store, &[read, write(1_001)], state);
        match self {
            Bug::StaleRead => {
                recorder.alone(100, OpType::Ok, first);
                recorder.alone(
                    101,
                    OpType::Ok,
                    perform(store, &[read], &mut before.clone()),
                );
            }
            Bug::LostUpdate => {
                recorder.alone(100, OpType::Ok, first);
                *state = before;
                recorder.alone(
                    101,
                    OpType::Ok,
                    perform(store, &[read, write(1_002)], state),
                );
            }
            Bug::DirtyRead => {
                recorder.alone(100, OpType::Fail, first);
                recorder.alone(101, OpType::Ok, perform(store, &[read], state));
                *state = before;
            }
        }
    }

    fn anomaly(self) -> &'static str {
        match self {
            Bug::StaleRead => "G-single-item-realtime",
            Bug::LostUpdate => "lost-update",
            Bug::DirtyRead => "G1a",
        }
    }
}

/// A pending transaction: its invocation's index, its micro-operations, and its result once it has been
/// applied.
type Running = (u32, Vec<MicroOperation>, Option<Value>);

/// Generates a history of concurrent clients on a store that applies transactions atomically, apart from one
/// optional bug.
fn history(store: KeyType, seed: u64, bug: Option<Bug>) -> History {
    const CLIENTS: usize = 5;
    const STEPS: usize = 300;
    let mut rng = RngStream::new(seed, StreamPurpose::Generator);
    let mut generator = TxnGenerator::new(&Settings {
        key_count: 3,
        max_writes_per_key: 6,
        ..Settings::default()
    });
    let (mut state, mut recorder) = (State::new(), Recorder::new());
    let mut processes: Vec<u32> = (0..CLIENTS as u32).collect();
    let mut running: Vec<Option<Running>> = vec![None; CLIENTS];
    let buggy_step = STEPS / 3 + rng.index(STEPS / 3);
    for step in 0..STEPS {
        if let Some(bug) = bug.filter(|_| step == buggy_step) {
            let key = *state.keys().next_back().expect("a key that was used");
            bug.inject(store, key, &mut state, &mut recorder);
        }
        let client = rng.index(CLIENTS);
        let process = processes[client];
        running[client] = match running[client].take() {
            None => {
                let transaction = generator.transaction(&mut rng);
                let asked = store.request(&transaction);
                Some((
                    recorder.push(process, OpType::Invoke, asked, None),
                    transaction,
                    None,
                ))
            }
            Some((invocation, transaction, None)) if rng.chance(0.9) => {
                let done = perform(store, &transaction, &mut state);
                Some((invocation, transaction, Some(done)))
            }
            Some((invocation, transaction, done)) => {
                // A client that got no reply does not know whether the transaction happened.
                let (kind, value) = match done {
                    Some(done) if rng.chance(0.9) => (OpType::Ok, done),
                    Some(_) => (OpType::Info, store.request(&transaction)),
                    None => (OpType::Fail, store.request(&transaction)),
                };
                recorder.push(process, kind, value, Some(invocation));
                processes[client] += if kind == OpType::Info {
                    CLIENTS as u32
                } else {
                    0
                };
                None
            }
        };
    }
    recorder.0
}

fn verdict(store: KeyType, history: &History) -> WorkloadResult {
    check(store, history, &ConsistencyModels::default())
}

fn stores_and_seeds(seeds: u64) -> impl Iterator<Item = (KeyType, u64)> {
    (0..seeds).flat_map(|seed| [(KeyType::Lists, seed), (KeyType::Registers, seed)])
}

#[test]
fn transactions_one_after_another_are_valid() {
    for (store, seed) in stores_and_seeds(50) {
        let verdict = verdict(store, &history(store, seed, None));
        assert_eq!(
            verdict.validity,
            Validity::Valid,
            "{store:?}, seed {seed}: {:#?}",
            verdict.stories
        );
    }
}

#[test]
fn each_bug_is_found() {
    for bug in [Bug::StaleRead, Bug::LostUpdate, Bug::DirtyRead] {
        for (store, seed) in stores_and_seeds(20) {
            let verdict = verdict(store, &history(store, seed, Some(bug)));
            let found = verdict
                .stories
                .iter()
                .find(|counterexample| counterexample.kind == bug.anomaly());
            assert_eq!(
                verdict.validity,
                Validity::Invalid,
                "{bug:?}, {store:?}, seed {seed}"
            );
            assert!(
                found.is_some(),
                "{bug:?}, {store:?}, seed {seed}: {:#?}",
                verdict.stories
            );
        }
    }
}

/// A completed transaction: its invocation and completion indices, its micro-operations, and its result.
type Completed = (u32, u32, Vec<MicroOperation>, Value);

/// Generates a short history of a store that often serves stale states. The last transaction reads every key.
fn small_history(store: KeyType, seed: u64) -> (History, Vec<Completed>) {
    let mut rng = RngStream::new(seed, StreamPurpose::Generator);
    let mut generator = TxnGenerator::new(&Settings {
        key_count: 2,
        max_txn_length: 3,
        ..Settings::default()
    });
    let (mut past, mut recorder, mut completed) = (vec![State::new()], Recorder::new(), Vec::new());
    let mut running: [Option<(u32, Vec<MicroOperation>)>; 3] = [const { None }; 3];
    while completed.len() < 5 {
        let client = rng.index(running.len());
        running[client] = match running[client].take() {
            None => {
                let transaction = generator.transaction(&mut rng);
                let asked = store.request(&transaction);
                Some((
                    recorder.push(client as u32, OpType::Invoke, asked, None),
                    transaction,
                ))
            }
            Some((invocation, transaction)) => {
                let mut newest = past.last().expect("a state").clone();
                let mut seen = if rng.chance(0.7) {
                    newest.clone()
                } else {
                    past[rng.index(past.len())].clone()
                };
                let found = perform(store, &transaction, &mut seen);
                perform(store, &transaction, &mut newest);
                past.push(newest);
                let completion =
                    recorder.push(client as u32, OpType::Ok, found.clone(), Some(invocation));
                completed.push((invocation, completion, transaction, found));
                None
            }
        };
    }
    let all = [0, 1].map(|key| MicroOperation { key, written: None });
    let found = perform(store, &all, past.last_mut().expect("a state"));
    recorder.alone(3, OpType::Ok, found.clone());
    let end = recorder.0.next_index();
    completed.push((end - 2, end - 1, all.into(), found));
    (recorder.0, completed)
}

/// Returns whether the transactions are strictly serializable, by trying all orders.
fn has_order(store: KeyType, transactions: &[Completed], state: &State) -> bool {
    let earliest = transactions
        .iter()
        .map(|(_, completion, ..)| *completion)
        .min();
    transactions.is_empty()
        || transactions
            .iter()
            .enumerate()
            .any(|(position, (invocation, _, transaction, found))| {
                let mut state = state.clone();
                let others = || [&transactions[..position], &transactions[position + 1..]].concat();
                Some(*invocation) < earliest
                    && perform(store, transaction, &mut state) == *found
                    && has_order(store, &others(), &state)
            })
}

/// A final read of every list reveals all dependencies, so the verdict on lists must be exact.
#[test]
fn trying_all_orders_gives_the_same_verdict() {
    let mut valid = 0;
    for seed in 0..300 {
        let (history, transactions) = small_history(KeyType::Lists, seed);
        let is_valid = has_order(KeyType::Lists, &transactions, &State::new());
        let verdict = verdict(KeyType::Lists, &history);
        assert_eq!(
            verdict.validity,
            Validity::of(is_valid),
            "seed {seed}: {:#?}",
            verdict.stories
        );
        valid += usize::from(is_valid);

        let (history, transactions) = small_history(KeyType::Registers, seed);
        if has_order(KeyType::Registers, &transactions, &State::new()) {
            assert_eq!(
                check(KeyType::Registers, &history, &ConsistencyModels::default()).validity,
                Validity::Valid,
                "seed {seed}"
            );
        }
    }
    assert!(
        (60..240).contains(&valid),
        "{valid} of 300 histories are valid"
    );
}

/// Parses a transaction on key 0 from a shorthand such as `r1 w2`.
fn on_one_key(store: KeyType, text: &str) -> Value {
    let item = |item: &str| {
        let value: i64 = item[1..].parse().expect("a number");
        let read = if store == KeyType::Lists {
            Value::Vector(vec![Value::Int(value)])
        } else {
            Value::Int(value)
        };
        store.item(
            &MicroOperation {
                key: 0,
                written: item.starts_with('w').then_some(value),
            },
            read,
        )
    };
    Value::Vector(text.split(' ').map(item).collect())
}

/// Checks a serial history, given as `(request, reply)` pairs.
fn verdict_on(store: KeyType, transactions: &[(&str, &str)]) -> WorkloadResult {
    let mut recorder = Recorder::new();
    for (asked, got) in transactions {
        let invocation = recorder.push(0, OpType::Invoke, on_one_key(store, asked), None);
        recorder.push(0, OpType::Ok, on_one_key(store, got), Some(invocation));
    }
    verdict(store, &recorder.0)
}

/// Elle gives up only if the duplicate value was read.
#[test]
fn a_value_that_was_written_twice_to_a_register_is_unknown_if_it_was_read() {
    let wrong_reply = ("w3", "w1");
    let unread = verdict_on(KeyType::Registers, &[("w1", "w1"), wrong_reply]);
    assert_eq!(unread.validity, Validity::Valid, "{unread:#?}");
    let read = verdict_on(
        KeyType::Registers,
        &[("w1", "w1"), wrong_reply, ("r1", "r1")],
    );
    assert_eq!(read.validity, Validity::Unknown, "{read:#?}");
    assert_eq!(
        read.notes[0],
        "key 0 had 1, which several transactions had written; Maelstrom does not check such transactions"
    );
    // A transaction sees its own write, whoever else has written the value.
    let own = verdict_on(KeyType::Registers, &[("w1", "w1"), ("w3 r3", "w1 r1")]);
    assert_eq!(own.validity, Validity::Valid, "{own:#?}");
}

/// Elle orders both writes of 1 after the write of 2, because the second writer read 2.
#[test]
fn writes_of_one_value_come_after_all_that_their_transactions_had_read() {
    let late = verdict_on(
        KeyType::Registers,
        &[("w1", "w1"), ("w2", "w2"), ("r2 w3", "r2 w1")],
    );
    assert_eq!(late.validity, Validity::Invalid, "{late:#?}");
    let in_order = verdict_on(
        KeyType::Registers,
        &[("w2", "w2"), ("r2 w3", "r2 w1"), ("w1", "w1")],
    );
    assert_eq!(in_order.validity, Validity::Valid, "{in_order:#?}");
}

/// Elle looks for duplicate appends in the requests, not in the replies.
#[test]
fn a_value_that_was_appended_twice_to_a_list_is_unknown_only_if_clients_asked_for_it() {
    let asked = verdict_on(KeyType::Lists, &[("w1", "w1"), ("w1", "w1")]);
    assert_eq!(asked.validity, Validity::Unknown, "{asked:#?}");
    let answered = verdict_on(KeyType::Lists, &[("w1", "w1"), ("w2", "w1"), ("r1", "r1")]);
    assert_eq!(answered.validity, Validity::Valid, "{answered:#?}");
}

/// Weak models allow reads that are always empty, but they suggest a bug.
#[test]
fn reads_that_never_find_anything_are_mentioned() {
    let mut recorder = Recorder::new();
    for value in 1..=30 {
        let transaction = [None, Some(value)].map(|written| MicroOperation { key: 0, written });
        recorder.alone(0, OpType::Ok, KeyType::Registers.request(&transaction));
    }
    let verdict = check(
        KeyType::Registers,
        &recorder.0,
        &"read-uncommitted".parse().unwrap(),
    );
    assert_eq!(verdict.validity, Validity::Valid);
    assert_eq!(
        verdict.notes,
        ["all 30 reads found nothing, although keys had been written"]
    );
}

#[test]
fn any_history_gets_a_verdict() {
    for (store, seed) in stores_and_seeds(200) {
        let mut rng = RngStream::new(seed, StreamPurpose::Generator);
        let (mut recorder, mut invocations) = (Recorder::new(), [None; 3]);
        for value in 0..40 {
            let process = rng.index(3);
            let read: Vec<Value> = (0..rng.below(4))
                .map(|_| Value::Int(rng.below(value + 1) as i64))
                .collect();
            let read = match store {
                KeyType::Lists => Value::Vector(read),
                KeyType::Registers => read.first().cloned().unwrap_or(Value::Nil),
            };
            let operations = (0..1 + rng.below(3)).map(|position| {
                let written = rng.chance(0.5).then_some((3 * value + position) as i64);
                store.item(
                    &MicroOperation {
                        key: rng.below(2) as i64,
                        written,
                    },
                    read.clone(),
                )
            });
            let transaction = Value::Vector(operations.collect());
            let kind = [OpType::Ok, OpType::Ok, OpType::Fail, OpType::Info][rng.index(4)];
            invocations[process] = match invocations[process] {
                None => Some(recorder.push(process as u32, OpType::Invoke, transaction, None)),
                invocation => {
                    recorder.push(process as u32, kind, transaction, invocation);
                    None
                }
            };
        }
        let verdict = verdict(store, &recorder.0);
        let is_explained = verdict.validity != Validity::Invalid || !verdict.stories.is_empty();
        assert!(is_explained, "{store:?}, seed {seed}");
    }
}
