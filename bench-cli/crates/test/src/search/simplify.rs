//! Ways to simplify a failing plan other than deleting its entries.

use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::scenario::{FaultAction, PlannedStall, Scenario, Target, Trigger};

/// Returns variants of the plan that each keep only one of its stalls, extended to the total duration of all
/// stalls. Each stall is tried from time 0 and from its original start time. This often works because the
/// other stalls merely delayed a thread until the thread that it races with arrived.
pub(super) fn single_stalls(scenario: &Scenario) -> impl Iterator<Item = Scenario> {
    let duration = scenario.stalls.iter().map(|stall| stall.duration).sum();
    let stalls = scenario.stalls.iter().filter(|_| scenario.stalls.len() > 1);
    stalls.flat_map(move |stall| {
        let with_start = |from| Scenario {
            stalls: vec![PlannedStall { from, duration, ..stall.clone() }],
            ..scenario.clone()
        };
        [Duration::ZERO, stall.from].map(with_start)
    })
}

/// Shifts all entries earlier, so that the first operation is at time 0. Returns `None` if it is already at
/// time 0.
pub(super) fn without_idle_start(scenario: &Scenario) -> Option<Scenario> {
    let idle = scenario.operations.first().map(|operation| operation.at).filter(|at| !at.is_zero())?;
    let mut scenario = scenario.clone();
    let triggers = scenario.faults.iter_mut().filter_map(|fault| match &mut fault.trigger {
        Trigger::At(time) | Trigger::Message { from: time, .. } => Some(time),
        Trigger::Output { .. } => None,
    });
    let operations = scenario.operations.iter_mut().map(|operation| &mut operation.at);
    let stalls = scenario.stalls.iter_mut().map(|stall| &mut stall.from);
    triggers.chain(operations).chain(stalls).for_each(|time| *time = time.saturating_sub(idle));
    Some(scenario)
}

/// Renumbers a plan for a cluster of `nodes` without node `removed`. Returns `None` if an entry needs that node.
pub(super) fn without_node(scenario: &Scenario, removed: usize, nodes: usize) -> Option<Scenario> {
    let renumbered = |index: usize| (index != removed).then(|| index - usize::from(index > removed));
    let mut scenario = scenario.clone();
    for operation in &mut scenario.operations {
        operation.client = operation.client / nodes * (nodes - 1) + renumbered(operation.client % nodes)?;
    }
    let mut named: Vec<&mut NodeId> = scenario.stalls.iter_mut().map(|stall| &mut stall.node).collect();
    for fault in &mut scenario.faults {
        match &mut fault.trigger {
            Trigger::At(_) => {}
            Trigger::Message { node, .. } => named.extend(node),
            Trigger::Output { node, .. } => named.push(node),
        }
        let targets = match &mut fault.action {
            FaultAction::Isolate { node, .. }
            | FaultAction::Kill { node, .. }
            | FaultAction::Pause { node, .. }
            | FaultAction::Clock { node, .. } => vec![node],
            FaultAction::Cut { src, dest, .. } => vec![src, dest],
            FaultAction::Partition { side, .. } => {
                named.extend(side);
                Vec::new()
            }
            FaultAction::Delay(_) | FaultAction::Drop | FaultAction::Duplicate => Vec::new(),
        };
        named.extend(
            targets
                .into_iter()
                .filter_map(|target| if let Target::Node(node) = target { Some(node) } else { None }),
        );
    }
    for node in named {
        *node = NodeId(renumbered(node.index())? as u32);
    }
    Some(scenario)
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::{Concurrency, Settings, WorkloadKind, node_names};

    use super::*;

    fn plan(text: &str, node_count: usize) -> Scenario {
        let concurrency = Concurrency::PerNode(2);
        let settings =
            Settings { workload: WorkloadKind::UniqueIds, node_count, concurrency, ..Settings::default() };
        Scenario::from_text(text, &node_names(node_count), &settings).expect("a plan")
    }

    #[test]
    fn clients_keep_their_node_when_another_one_is_removed() {
        let three = plan("1ms client 5 generate\n2ms kill n2 for 1ms\n3ms stall n0 at a.go:1 for 1ms", 3);
        let two = plan("1ms client 3 generate\n2ms kill n1 for 1ms\n3ms stall n0 at a.go:1 for 1ms", 2);
        assert_eq!([0, 1, 2].map(|node| without_node(&three, node, 3)), [None, Some(two), None]);
    }

    #[test]
    fn an_idle_start_is_cut_from_all_entries() {
        let early = plan("0ms client 0 generate\n0ms kill n0 for 1ms\n1s stall n0 at a.go:1 for 1ms", 1);
        let late = plan("3s client 0 generate\n2s kill n0 for 1ms\n4s stall n0 at a.go:1 for 1ms", 1);
        assert_eq!((without_idle_start(&early), without_idle_start(&late)), (None, Some(early.clone())));
    }
}
