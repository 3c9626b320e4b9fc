//! Extracts the injected faults from a history, so that plots, reports and explanations can show them.

use std::collections::{BTreeMap, BTreeSet};

use crate::edn::Value;
use crate::history::{Function, History, Op, Process};
use crate::settings::Fault;

/// An event at which the nemesis started a fault, or ended faults of one kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultChange {
    /// The time of the change, in nanoseconds on the history's clock.
    pub time: u64,
    pub fault: Fault,
    /// True if the fault started, false if it ended.
    pub begins: bool,
    /// The affected nodes. For a partition into exactly two sides, these are the nodes on the smaller side.
    /// For any other partition, the list is empty.
    pub nodes: Vec<String>,
}

/// The interval during which a fault was active. Times are nanoseconds on the history's clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultPeriod {
    pub fault: Fault,
    /// The affected nodes; see [`FaultChange::nodes`].
    pub nodes: Vec<String>,
    /// The time at which the fault started.
    pub began: u64,
    /// The time at which the fault ended, or `u64::MAX` if the history ends first.
    pub ended: u64,
}

impl FaultPeriod {
    /// Returns whether the fault may have affected `node`. A partition affects every node.
    pub fn hits(&self, node: &str) -> bool {
        self.fault == Fault::Partition || self.nodes.iter().any(|own| own == node)
    }
}

/// Returns the starts and ends of faults in time order. Omits faults that affected no node, as can happen in
/// a small cluster.
pub fn changes(history: &History) -> Vec<FaultChange> {
    completions(history).filter_map(change).collect()
}

fn completions(history: &History) -> impl Iterator<Item = &Op> {
    let is_done = |(index, event): &(u32, &Op)| {
        event.process == Process::Nemesis && event.invocation != *index
    };
    (0..)
        .zip(history.events())
        .filter(is_done)
        .map(|(_, event)| event)
}

/// Returns the period of each fault, ordered by start time.
pub fn periods(history: &History) -> Vec<FaultPeriod> {
    let mut periods: Vec<FaultPeriod> = Vec::new();
    for event in completions(history) {
        let Some(FaultChange {
            time,
            fault,
            begins,
            nodes,
        }) = change(event)
        else {
            continue;
        };
        if begins {
            periods.push(FaultPeriod {
                fault,
                nodes,
                began: time,
                ended: u64::MAX,
            });
        } else {
            // End only the faults of the nodes that this event lists. Jepsen lists all nodes, whereas a
            // plan restarts or resumes one node at a time.
            let listed = event.value.edn().entries().unwrap_or_default();
            let is_listed = |period: &FaultPeriod| {
                listed.is_empty() || listed.iter().any(|(node, _)| period.hits(&name(node)))
            };
            let own = periods
                .iter_mut()
                .filter(|period| period.fault == fault && period.ended > time && is_listed(period));
            own.for_each(|period| period.ended = time);
        }
    }
    periods
}

fn change(event: &Op) -> Option<FaultChange> {
    let result = event.value.edn();
    let (fault, begins, nodes) = match event.function {
        Function::Kill => (Fault::Kill, true, changed_nodes(result)?),
        Function::Start => (Fault::Kill, false, changed_nodes(result)?),
        Function::Pause => (Fault::Pause, true, changed_nodes(result)?),
        Function::Resume => (
            Fault::Pause,
            false,
            changed_nodes(result).unwrap_or_default(),
        ),
        Function::StartPartition => (Fault::Partition, true, smaller_side(result)?),
        Function::StopPartition => (Fault::Partition, false, Vec::new()),
        _ => return None,
    };
    Some(FaultChange {
        time: event.time,
        fault,
        begins,
        nodes,
    })
}

/// Returns the nodes whose state changed in a nemesis result such as `{"n1" :killed, "n2" :not-running}`, or
/// `None` if there are none.
fn changed_nodes(result: &Value) -> Option<Vec<String>> {
    let untouched = ["already-running", "not-running"].map(Value::keyword);
    let nodes = result
        .entries()?
        .iter()
        .filter(|(_, result)| !untouched.contains(result));
    let nodes: Vec<String> = nodes.map(|(node, _)| name(node)).collect();
    (!nodes.is_empty()).then_some(nodes)
}

/// Returns the smaller side of a partition such as `[:isolated {"n1" #{"n2"}, "n2" #{"n1"}}]`, which maps
/// each node to the senders that it drops. The list is empty unless there are exactly two sides. Returns
/// `None` if no link is cut.
fn smaller_side(result: &Value) -> Option<Vec<String>> {
    let mut sides: BTreeMap<BTreeSet<String>, BTreeSet<String>> = BTreeMap::new();
    for (node, dropped) in result.items()?.get(1)?.entries()? {
        if let Value::Set(dropped) = dropped
            && !dropped.is_empty()
        {
            sides
                .entry(dropped.iter().map(name).collect())
                .or_default()
                .insert(name(node));
        }
    }
    let smallest = sides.values().min_by_key(|side| side.len())?;
    // The partition has two sides only if each group drops exactly the other group's messages. Links that are
    // cut in only one direction do not qualify.
    let is_split = sides.len() == 2
        && sides
            .iter()
            .all(|(dropped, side)| sides.get(side) == Some(dropped));
    Some(if is_split {
        smallest.iter().cloned().collect()
    } else {
        Vec::new()
    })
}

/// Returns a node's name from an EDN string or symbol.
fn name(node: &Value) -> String {
    node.to_string().trim_matches('"').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Invocation, OpType, OpValue};

    /// Returns the fault periods of a history with these nemesis operations, one per nanosecond.
    fn after(operations: &[(Function, &str)]) -> Vec<(Fault, String, u64, u64)> {
        let mut history = History::default();
        for (time, &(function, result)) in (0..).zip(operations) {
            let invocation = history.invoke(
                time,
                Process::Nemesis,
                Invocation::new(function, OpValue::Nil),
            );
            let result = crate::edn::parse(result).expect("EDN");
            history.complete(time, invocation, OpType::Info, Some(result.into()), None);
        }
        periods(&history)
            .iter()
            .map(|one| (one.fault, one.nodes.join(" "), one.began, one.ended))
            .collect()
    }

    #[test]
    fn a_fault_lasts_until_the_next_end_of_its_kind() {
        let faults = after(&[
            (Function::Kill, r#"{"n1" :killed}"#),
            (Function::Pause, r#"{"n1" :not-running, "n2" :paused}"#),
            (Function::Start, r#"{"n1" :started, "n2" :already-running}"#),
            (
                Function::StartPartition,
                r#"[:isolated {"n1" #{"n3"}, "n2" #{"n3"}, "n3" #{"n1" "n2"}}]"#,
            ),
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
            (
                Function::StartPartition,
                r#"[:isolated {"n1" #{}, "n2" #{}}]"#,
            ),
        ]);
        assert_eq!(faults, []);
    }
}
