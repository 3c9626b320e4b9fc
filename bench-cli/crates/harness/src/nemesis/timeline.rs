//! The faults that the nemesis injected, as a history records them. Plots, pages and explanations read them
//! here.

use std::collections::{BTreeMap, BTreeSet};

use crate::edn::Value;
use crate::history::{Function, History, Op, Process};
use crate::settings::Fault;

/// The nemesis began a fault, or ended all faults of one kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultChange {
    /// When, in nanoseconds since operations may begin.
    pub time: u64,
    /// The kind of fault.
    pub fault: Fault,
    /// Whether the fault began.
    pub begins: bool,
    /// The nodes whose processes it changed. Of a partition, the smaller side if it has two sides.
    pub nodes: Vec<String>,
}

/// A fault from its beginning to its end, in nanoseconds since operations may begin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultPeriod {
    /// The kind of fault.
    pub fault: Fault,
    /// As [`FaultChange::nodes`].
    pub nodes: Vec<String>,
    /// When it began.
    pub began: u64,
    /// When it ended; `u64::MAX` if the history ends first.
    pub ended: u64,
}

impl FaultPeriod {
    /// Whether this node may have suffered from it. Both sides of a partition do.
    pub fn hits(&self, node: &str) -> bool {
        self.fault == Fault::Partition || self.nodes.iter().any(|own| own == node)
    }
}

/// All changes in their order. In a small cluster the nemesis may choose no node, which is not a fault.
pub fn changes(history: &History) -> Vec<FaultChange> {
    let is_done =
        |(index, event): &(u32, &Op)| event.process == Process::Nemesis && event.invocation != *index;
    (0..).zip(history.events()).filter(is_done).filter_map(|(_, event)| change(event)).collect()
}

/// All faults, in the order in which they began.
pub fn periods(history: &History) -> Vec<FaultPeriod> {
    let mut periods: Vec<FaultPeriod> = Vec::new();
    for FaultChange { time, fault, begins, nodes } in changes(history) {
        if begins {
            periods.push(FaultPeriod { fault, nodes, began: time, ended: u64::MAX });
        } else {
            let own = periods.iter_mut().filter(|period| period.fault == fault);
            own.for_each(|period| period.ended = period.ended.min(time));
        }
    }
    periods
}

fn change(event: &Op) -> Option<FaultChange> {
    let result = event.value.edn();
    let (fault, begins, nodes) = match event.function {
        Function::Kill => (Fault::Kill, true, touched(result)?),
        Function::Start => (Fault::Kill, false, touched(result)?),
        Function::Pause => (Fault::Pause, true, touched(result)?),
        Function::Resume => (Fault::Pause, false, touched(result).unwrap_or_default()),
        Function::StartPartition => (Fault::Partition, true, smaller_side(result)?),
        Function::StopPartition => (Fault::Partition, false, Vec::new()),
        _ => return None,
    };
    Some(FaultChange { time: event.time, fault, begins, nodes })
}

/// The nodes that changed, in a result such as `{"n1" :killed, "n2" :not-running}`. `None` if none did.
fn touched(result: &Value) -> Option<Vec<String>> {
    let untouched = ["already-running", "not-running"].map(Value::keyword);
    let nodes = result.entries()?.iter().filter(|(_, result)| !untouched.contains(result));
    let nodes: Vec<String> = nodes.map(|(node, _)| name(node)).collect();
    (!nodes.is_empty()).then_some(nodes)
}

/// The smaller side of a partition such as `[:isolated {"n1" #{"n2"}, "n2" #{"n1"}}]`, which says whom each
/// node does not hear. Empty unless it has two sides, and `None` if no link is cut.
fn smaller_side(result: &Value) -> Option<Vec<String>> {
    let mut sides: BTreeMap<BTreeSet<String>, BTreeSet<String>> = BTreeMap::new();
    for (node, unheard) in result.items()?.get(1)?.entries()? {
        if let Value::Set(unheard) = unheard
            && !unheard.is_empty()
        {
            sides.entry(unheard.iter().map(name).collect()).or_default().insert(name(node));
        }
    }
    let smallest = sides.values().min_by_key(|side| side.len())?;
    Some(if sides.len() == 2 { smallest.iter().cloned().collect() } else { Vec::new() })
}

/// A node's name, which is a text or a symbol.
fn name(node: &Value) -> String {
    node.to_string().trim_matches('"').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Invocation, OpType, OpValue};

    /// The faults after these operations of the nemesis, one per nanosecond.
    fn after(operations: &[(Function, &str)]) -> Vec<(Fault, String, u64, u64)> {
        let mut history = History::default();
        for (time, &(function, result)) in (0..).zip(operations) {
            let invocation = history.invoke(time, Process::Nemesis, Invocation::new(function, OpValue::Nil));
            let result = crate::edn::parse(result).expect("EDN");
            history.complete(time, invocation, OpType::Info, Some(result.into()), None);
        }
        periods(&history).iter().map(|one| (one.fault, one.nodes.join(" "), one.began, one.ended)).collect()
    }

    #[test]
    fn a_fault_lasts_until_the_next_end_of_its_kind() {
        let faults = after(&[
            (Function::Kill, r#"{"n1" :killed}"#),
            (Function::Pause, r#"{"n1" :not-running, "n2" :paused}"#),
            (Function::Start, r#"{"n1" :started, "n2" :already-running}"#),
            (Function::StartPartition, r#"[:isolated {"n1" #{"n3"}, "n2" #{"n3"}, "n3" #{"n1" "n2"}}]"#),
            (Function::StopPartition, ":network-healed"),
            (Function::StopPartition, ":network-healed"),
        ]);
        let expected = [
            (Fault::Kill, "n1".to_owned(), 0, 2),
            (Fault::Pause, "n2".to_owned(), 1, u64::MAX),
            (Fault::Partition, "n3".to_owned(), 3, 4),
        ];
        assert_eq!(faults, expected);
    }

    #[test]
    fn an_operation_that_hits_no_node_is_not_a_fault() {
        let faults = after(&[
            (Function::Kill, "{}"),
            (Function::Pause, r#"{"n1" :not-running}"#),
            (Function::StartPartition, r#"[:isolated {"n1" #{}, "n2" #{}}]"#),
        ]);
        assert_eq!(faults, []);
    }
}
