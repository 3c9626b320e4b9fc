//! The names of the workloads, and the properties that settings and histories need.

use crate::edn::Value;
use crate::function::Function;
use crate::named;

/// A workload of Maelstrom.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum WorkloadKind {
    /// Clients broadcast values, and every node lists all of them.
    #[default]
    Broadcast,
    /// Nodes repeat what they are told.
    Echo,
    /// Nodes generate ids that are never the same.
    UniqueIds,
    /// A set to which clients add elements.
    GSet,
    /// A counter that only grows.
    GCounter,
    /// A counter that grows and shrinks.
    PnCounter,
    /// Logs, to which clients send messages.
    Kafka,
    /// A store of registers.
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
    /// Whether clients perform transactions, so that the settings of transactions count.
    pub fn has_transactions(self) -> bool {
        matches!(self, WorkloadKind::TxnListAppend | WorkloadKind::TxnRwRegister)
    }

    /// Whether clients send numbers only, so that a text in a reply is a fault.
    pub fn has_only_numbers(self) -> bool {
        !matches!(self, WorkloadKind::Echo | WorkloadKind::UniqueIds | WorkloadKind::Kafka)
    }

    /// Whether clients wait for the recovery of the nodes, and then perform their last operations.
    pub fn has_last_operations(self) -> bool {
        self.is_set()
            || matches!(self, WorkloadKind::GCounter | WorkloadKind::PnCounter | WorkloadKind::Kafka)
    }

    /// Whether a run is measured by how soon every node has a value. Others are measured by their operations'
    /// latencies.
    pub fn has_stable_latencies(self) -> bool {
        self == WorkloadKind::Broadcast
    }

    /// The latency by which a run is measured.
    pub fn latency_name(self) -> &'static str {
        if self.has_stable_latencies() { "stable latency" } else { "operation latency" }
    }

    /// Whether clients add elements to a set and read all of them.
    pub fn is_set(self) -> bool {
        self.elements_field().is_some()
    }

    /// The field of the reply to a read that lists a set's elements.
    pub fn elements_field(self) -> Option<&'static str> {
        match self {
            WorkloadKind::Broadcast => Some("messages"),
            WorkloadKind::GSet => Some("value"),
            _ => None,
        }
    }

    /// The workload whose clients perform such an operation. Several workloads read and add; then the value
    /// that a read has found decides.
    pub fn of_operation(function: Function, value: &Value) -> Option<WorkloadKind> {
        Some(match (function, value) {
            (Function::Broadcast, _) => WorkloadKind::Broadcast,
            (Function::Echo, _) => WorkloadKind::Echo,
            (Function::Generate, _) => WorkloadKind::UniqueIds,
            (Function::Txn, value) => transaction_workload(value)?,
            (Function::Write | Function::Cas, _) => WorkloadKind::LinKv,
            (Function::Assign | Function::Crash | Function::Poll | Function::Send, _) => WorkloadKind::Kafka,
            (Function::Read, Value::Vector(_)) => WorkloadKind::GSet,
            // Both counters have the same checker.
            (Function::Read, Value::Int(_)) => WorkloadKind::PnCounter,
            _ => return None,
        })
    }
}

/// The workload that has this transaction, if it writes.
fn transaction_workload(transaction: &Value) -> Option<WorkloadKind> {
    transaction.items()?.iter().find_map(|item| match item.items()?.first()? {
        Value::Keyword(name) if name == "append" => Some(WorkloadKind::TxnListAppend),
        Value::Keyword(name) if name == "w" => Some(WorkloadKind::TxnRwRegister),
        _ => None,
    })
}
