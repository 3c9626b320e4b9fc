//! Generates a plan's operations, and validates those that were written by hand.

use std::time::Duration;

use node::Time;
use rustc_hash::FxHashMap;

use super::{Plan, PlannedOperation};
use crate::edn::{self, Value};
use crate::function::Function;
use crate::generator::{Due, Generator};
use crate::history::{Element, Invocation, OpValue};
use crate::settings::{Nemesis, Settings, WorkloadKind};
use crate::workload::{Threads, Turn};

impl Plan {
    /// Draws operations from the workload's generator, at `settings.rate` until `settings.time_limit`. Their
    /// times are whole milliseconds.
    pub(crate) fn generate_operations(settings: &Settings, seed: u64) -> Vec<PlannedOperation> {
        let mut generator = Generator::new(
            &Settings {
                nemesis: Nemesis::default(),
                ..settings.clone()
            },
            seed,
        );
        let mut workload = settings.workload.clients(settings, &mut generator.rng);
        let (mut now, mut operations) = (Time::ZERO, Vec::new());
        loop {
            match generator.step(now, true, true) {
                Due::Wait(until) => now = until,
                Due::Operate => {
                    let at = Duration::from_millis(now.as_nanos() / 1_000_000);
                    // The `lin-kv` workload switches to a new key after a number of client crashes, to limit
                    // its checker's work. A plan is generated before any crash is known, so estimate
                    // their number by assuming that half of the clients always time out.
                    let crashes = (at.as_millis() / (2 * workload.timeout()).as_millis()) as usize;
                    let threads = FreeThreads {
                        count: settings.client_count(),
                        crashes,
                    };
                    let turn = Turn {
                        now,
                        threads: &threads,
                        next: operations.len() % threads.count,
                    };
                    let (
                        client,
                        Invocation {
                            function, value, ..
                        },
                    ) = workload.next(&turn, &mut generator.rng);
                    operations.push(PlannedOperation {
                        at,
                        client,
                        function,
                        value,
                    });
                }
                _ => return operations,
            }
        }
    }

    /// Like [`Plan::generate_operations`], but a set's elements begin at 1, as the values of `kafka` and of transactions
    /// do. A zero that a node's language has filled in is then a value that nobody sent.
    pub fn generate_nonzero_operations(settings: &Settings, seed: u64) -> Vec<PlannedOperation> {
        let mut operations = Plan::generate_operations(settings, seed);
        for operation in &mut operations {
            if let OpValue::Element(element) = &mut operation.value {
                *element = Element::generated(element.number() as u32 + 1);
            }
        }
        operations
    }
}

/// Client threads that are always free, and have each crashed `crashes` times.
#[derive(Debug)]
struct FreeThreads {
    count: usize,
    crashes: usize,
}

impl Threads for FreeThreads {
    fn count(&self) -> usize {
        self.count
    }

    fn process(&self, thread: usize) -> u32 {
        (thread + self.crashes * self.count) as u32
    }

    fn is_free(&self, _thread: usize) -> bool {
        true
    }
}

/// Returns the workload's functions, each with an example of its value.
fn examples(workload: WorkloadKind) -> &'static [(Function, &'static str)] {
    match workload {
        WorkloadKind::Broadcast => &[(Function::Broadcast, "7"), (Function::Read, "")],
        WorkloadKind::Echo => &[(Function::Echo, r#""hello""#)],
        WorkloadKind::UniqueIds => &[(Function::Generate, "")],
        WorkloadKind::GSet | WorkloadKind::GCounter | WorkloadKind::PnCounter => {
            &[(Function::Add, "3"), (Function::Read, "")]
        }
        WorkloadKind::TxnListAppend => &[(Function::Txn, "[[:r 1 nil] [:append 1 2]]")],
        WorkloadKind::TxnRwRegister => &[(Function::Txn, "[[:r 1 nil] [:w 1 2]]")],
        WorkloadKind::Kafka => &[
            (Function::Send, r#"[[:send "1" 7]]"#),
            (Function::Poll, "[[:poll]]"),
            (Function::Assign, r#"["1" "2"]"#),
            (Function::Crash, ""),
        ],
        WorkloadKind::LinKv => &[
            (Function::Read, "[0 nil]"),
            (Function::Write, "[0 3]"),
            (Function::Cas, "[0 [3 4]]"),
        ],
    }
}

/// Parses the operations of one plan. Rejects operations that could make the checker fail a correct node,
/// such as writing the same value twice.
#[derive(Debug)]
pub(super) struct OperationReader {
    workload: WorkloadKind,
    /// Maps the description of each write that must be unique to the number of the line that contains it, so
    /// that duplicates can be reported.
    writes: FxHashMap<String, usize>,
}

impl OperationReader {
    pub(super) fn new(workload: WorkloadKind) -> OperationReader {
        OperationReader {
            workload,
            writes: FxHashMap::default(),
        }
    }

    /// Parses an operation from its function `name` and the EDN `text` of its value. Empty text stands for
    /// nil.
    pub(super) fn read(
        &mut self,
        line: usize,
        name: &str,
        text: &str,
    ) -> Result<(Function, OpValue), String> {
        let examples = examples(self.workload);
        let known = examples
            .iter()
            .find(|(function, _)| function.name().eq_ignore_ascii_case(name));
        let Some(&(function, example)) = known else {
            let names: Vec<&str> = examples
                .iter()
                .map(|(function, _)| function.name())
                .collect();
            return Err(format!(
                "{} has no operation {name:?}; use {}",
                self.workload,
                names.join(", ")
            ));
        };
        let invalid = || match example {
            "" => format!("{function} takes no value; remove {text:?}"),
            _ => format!(
                "invalid value {text:?} for {function}; write it like `{function} {example}`"
            ),
        };
        let value = if text.is_empty() {
            Value::Nil
        } else {
            edn::parse(text).map_err(|_| invalid())?
        };
        for write in self.unique_writes(function, &value).ok_or_else(invalid)? {
            if let Some(first) = self.writes.insert(write.clone(), line) {
                return Err(format!(
                    "line {first} already writes {write}; use another value"
                ));
            }
        }
        let is_set = matches!(self.workload, WorkloadKind::Broadcast | WorkloadKind::GSet);
        let value = match value {
            Value::Nil => OpValue::Nil,
            Value::Int(number) if is_set => {
                OpValue::Element(Element::from_int(number).ok_or_else(invalid)?)
            }
            value => value.into(),
        };
        Ok((function, value))
    }

    /// Returns a description of each write in the operation that the checker requires to be unique. Returns
    /// `None` if `value` is not valid for `function`.
    fn unique_writes(&self, function: Function, value: &Value) -> Option<Vec<String>> {
        use Value::{Int, Keyword, Nil, Str};
        use WorkloadKind::{GCounter, LinKv, PnCounter, TxnListAppend};

        let is_valid = match (self.workload, function, value, value.items()) {
            (LinKv, Function::Read, _, Some([Int(_), Nil])) => true,
            (LinKv, Function::Write, _, Some([Int(_), Int(_)])) => true,
            (LinKv, Function::Cas, _, Some([Int(_), Value::Vector(pair)])) => {
                matches!(pair[..], [Int(_), Int(_)])
            }
            (LinKv, ..) => false,
            // Limit increments to 32 bits, so that the checker's sums cannot overflow.
            (GCounter, Function::Add, Int(delta), _) => u32::try_from(*delta).is_ok(),
            (PnCounter, Function::Add, Int(delta), _) => i32::try_from(*delta).is_ok(),
            (_, Function::Add | Function::Broadcast, Int(element), _) => {
                return Some(vec![element.to_string()]);
            }
            (_, Function::Read | Function::Generate | Function::Crash, Nil, _) => true,
            (_, Function::Echo, Str(_), _) => true,
            (_, Function::Assign, _, Some(keys)) => keys.iter().all(|key| matches!(key, Str(_))),
            (_, Function::Poll, _, Some([poll])) => poll.items()? == [Value::keyword("poll")],
            (_, Function::Send, _, Some([send])) => {
                let [Keyword(name), Str(key), Int(message)] = send.items()? else {
                    return None;
                };
                return (name == "send").then(|| vec![format!("{message} to key {key:?}")]);
            }
            (workload, Function::Txn, _, Some(steps @ [_, ..])) => {
                let write = if workload == TxnListAppend {
                    "append"
                } else {
                    "w"
                };
                let mut writes = Vec::new();
                for step in steps {
                    match step.items()? {
                        [Keyword(name), Int(_), Nil] if name == "r" => {}
                        [Keyword(name), Int(key), Int(written)] if name == write => {
                            writes.push(format!("{written} to key {key}"));
                        }
                        _ => return None,
                    }
                }
                return Some(writes);
            }
            _ => false,
        };
        is_valid.then(Vec::new)
    }
}
