//! `txn-list-append` and `txn-rw-register`: transactions on a key-value store.

mod check;
mod cycle_search;
mod explain;
mod generator;
pub(super) mod overlooked;
mod refused;
mod registers;
#[cfg(test)]
mod tests;

use serde_json::Value as Json;

pub(super) use self::check::check;
pub(crate) use self::generator::{MicroOperation, TxnGenerator};
use super::prelude::*;
use crate::settings::consistency_models::ConsistencyModels;

/// The data type stored under each key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KeyType {
    /// A list, to which transactions append.
    Lists,
    /// One value, which transactions replace.
    Registers,
}

impl KeyType {
    /// Returns the name of the write micro-operation.
    const fn write(self) -> &'static str {
        match self {
            KeyType::Lists => "append",
            KeyType::Registers => "w",
        }
    }

    /// Converts a micro-operation to its EDN form in the history. `read` is the value to use if it is a read.
    fn item(self, operation: &MicroOperation, read: Value) -> Value {
        let (function, value) = match operation.written {
            Some(value) => (self.write(), Value::Int(value)),
            None => ("r", read),
        };
        Value::Vector(vec![
            Value::keyword(function),
            Value::Int(operation.key),
            value,
        ])
    }

    /// Converts a micro-operation in a node's reply to EDN. Returns `None` if it is malformed.
    fn completed(self, item: &Json) -> Option<Value> {
        let [Json::String(function), key, value] = item.as_array()?.as_slice() else {
            return None;
        };
        let is_fit = self == KeyType::Registers || value.is_array() || value.is_null();
        let function = [self.write(), "r"]
            .into_iter()
            .find(|name| name == function)?;
        (function != "r" || is_fit).then(|| {
            Value::Vector(vec![
                Value::keyword(function),
                json::to_edn(key),
                json::to_edn(value),
            ])
        })
    }

    /// Converts a transaction to the value of its invocation, in which all reads are nil.
    fn request(self, transaction: &[MicroOperation]) -> Value {
        Value::Vector(
            transaction
                .iter()
                .map(|operation| self.item(operation, Value::Nil))
                .collect(),
        )
    }
}

/// The clients of both transaction workloads. Each operation is a random transaction.
#[derive(Debug)]
pub(super) struct Transactions {
    store: KeyType,
    generator: TxnGenerator,
}

impl Transactions {
    pub(super) fn new(store: KeyType, settings: &Settings) -> Transactions {
        Transactions {
            store,
            generator: TxnGenerator::new(settings),
        }
    }
}

impl Workload for Transactions {
    fn next(&mut self, turn: &Turn<'_>, rng: &mut RngStream) -> (usize, Invocation) {
        let transaction = self.store.request(&self.generator.transaction(rng));
        (
            turn.first(),
            Invocation::new(Function::Txn, transaction.into()),
        )
    }

    fn begin(&mut self, _process: u32, operation: &Invocation) -> Step {
        Step::Ask(Call::new(
            "txn",
            [("txn", json::from_edn(operation.value.edn()))],
        ))
    }

    fn answered(&mut self, caller: Caller<'_>, body: &Object) -> Result<Step, Malformed> {
        let [transaction] = fields(body, caller.request, [("txn", Shape::List)])?;
        let items = transaction.as_array().into_iter().flatten();
        let completed = items.map(|item| {
            let [read, write] = match self.store {
                KeyType::Lists => ["[\"r\", key, [values]]", "[\"append\", key, value]"],
                KeyType::Registers => ["[\"r\", key, value]", "[\"w\", key, value]"],
            };
            let problem = || {
                format!(
                    "txn has {}, which is neither {read} nor {write}",
                    short(item)
                )
            };
            self.store
                .completed(item)
                .ok_or_else(|| Malformed(problem()))
        });
        Ok(Step::Done(Some(
            Value::Vector(completed.collect::<Result<_, _>>()?).into(),
        )))
    }

    fn keeps_clients(&self) -> bool {
        true
    }
}
