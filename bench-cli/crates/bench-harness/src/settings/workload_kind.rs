//! The list of workloads, with the basic facts about each that the `settings` and `history` modules need.

use crate::edn::Value;
use crate::function::Function;
use crate::named;

/// A workload of Maelstrom.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum WorkloadKind {
    /// Clients broadcast values, and every node lists all of them.
    #[default]
    Broadcast,
    /// Nodes return the text of each request.
    Echo,
    /// Nodes generate globally unique IDs.
    UniqueIds,
    /// A set to which clients add elements.
    GSet,
    /// A counter that only grows.
    GCounter,
    /// A counter that grows and shrinks.
    PnCounter,
    /// Kafka-style append-only logs, which clients send to and poll.
    Kafka,
    /// A linearizable key-value store.
    LinKv,
    /// Transactions that append to lists.
    TxnListAppend,
    /// Transactions that write registers.
    TxnRwRegister,
}

named!(WorkloadKind, "workload",
    Broadcast => "broadcast", Echo => "echo", UniqueIds => "unique-ids", GSet => "g-set",
    GCounter => "g-counter", PnCounter => "pn-counter", Kafka => "kafka", LinKv => "lin-kv",
    TxnListAppend => "txn-list-append", TxnRwRegister => "txn-rw-register");

impl WorkloadKind {
    /// Returns whether the workload consists of transactions.
    pub fn has_transactions(self) -> bool {
        matches!(
            self,
            WorkloadKind::TxnListAppend | WorkloadKind::TxnRwRegister
        )
    }

    /// Returns whether clients send only numbers, so that a string in a reply indicates a bug.
    pub(crate) fn has_only_numbers(self) -> bool {
        !matches!(
            self,
            WorkloadKind::Echo | WorkloadKind::UniqueIds | WorkloadKind::Kafka
        )
    }

    /// Returns whether the workload has a recovery period followed by final operations.
    pub fn has_last_operations(self) -> bool {
        self.is_set()
            || matches!(
                self,
                WorkloadKind::GCounter | WorkloadKind::PnCounter | WorkloadKind::Kafka
            )
    }

    /// Returns whether runs are measured by stable latency, the time until no read lacks a value,
    /// instead of by operation latency.
    pub fn has_stable_latencies(self) -> bool {
        self == WorkloadKind::Broadcast
    }

    /// Returns the name of the latency metric for this workload.
    pub fn latency_name(self) -> &'static str {
        if self.has_stable_latencies() {
            "stable latency"
        } else {
            "operation latency"
        }
    }

    /// Returns whether clients add elements to a set and read the whole set.
    pub fn is_set(self) -> bool {
        self.elements_field().is_some()
    }

    /// Returns the field of `read_ok` that lists the set's elements, or `None` if the workload has no set.
    pub(crate) fn elements_field(self) -> Option<&'static str> {
        match self {
            WorkloadKind::Broadcast => Some("messages"),
            WorkloadKind::GSet => Some("value"),
            _ => None,
        }
    }

    /// Infers the workload from one operation. Several workloads have reads, so for a read the type of
    /// `value` is used to tell them apart. Returns `None` if the operation is ambiguous.
    pub(crate) fn of_operation(function: Function, value: &Value) -> Option<WorkloadKind> {
        Some(match (function, value) {
            (Function::Broadcast, _) => WorkloadKind::Broadcast,
            (Function::Echo, _) => WorkloadKind::Echo,
            (Function::Generate, _) => WorkloadKind::UniqueIds,
            (Function::Txn, value) => transaction_workload(value)?,
            (Function::Write | Function::Cas, _) => WorkloadKind::LinKv,
            (Function::Assign | Function::Crash | Function::Poll | Function::Send, _) => {
                WorkloadKind::Kafka
            }
            (Function::Read, Value::Vector(_)) => WorkloadKind::GSet,
            // The history may also be from `g-counter`, but both counter workloads use the same checker.
            (Function::Read, Value::Int(_)) => WorkloadKind::PnCounter,
            _ => return None,
        })
    }
}

/// Infers the workload from a transaction's writes. Returns `None` for a read-only transaction.
fn transaction_workload(transaction: &Value) -> Option<WorkloadKind> {
    transaction
        .items()?
        .iter()
        .find_map(|item| match item.items()?.first()? {
            Value::Keyword(name) if name == "append" => Some(WorkloadKind::TxnListAppend),
            Value::Keyword(name) if name == "w" => Some(WorkloadKind::TxnRwRegister),
            _ => None,
        })
}
