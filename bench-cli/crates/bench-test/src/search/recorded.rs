//! Turns what happened in a run into a plan, whose entries can then be deleted one by one.

use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::history::{History, OpType, Process};
use bench_harness::nemesis::timeline;
use bench_harness::plan::{FaultAction, Outage, Plan, PlannedFault, PlannedOperation, Target, Trigger};
use bench_harness::settings::Fault;

use crate::config::TestConfig;
use crate::runner::Injections;

/// How long a node stays down after `--kill-after-output` has killed it.
const CRASH_DOWNTIME: Duration = Duration::from_millis(100);

/// Returns `plan` without the faults and stalls that never took effect.
pub(super) fn effective(plan: &Plan, injections: &Injections) -> Plan {
    let (fired, begun) = injections.indices();
    let faults = plan.faults.iter().enumerate().filter(|(index, _)| fired.contains(index));
    let stalls = plan.stalls.iter().enumerate().filter(|(index, _)| begun.contains(index));
    Plan {
        operations: plan.operations.clone(),
        faults: faults.map(|(_, fault)| fault.clone()).collect(),
        stalls: stalls.map(|(_, stall)| stall.clone()).collect(),
    }
}

/// Builds a plan from the history of a randomly generated run. It is only an approximation: message
/// latencies are not recorded, and every partition becomes a split of the cluster into two groups.
pub(super) fn from_history(history: &History, config: &TestConfig) -> Plan {
    let clients = config.settings.client_count();
    let invocations = history.events().iter().filter(|event| event.kind == OpType::Invoke && !event.is_final);
    let operations = invocations.filter_map(|event| {
        let Process::Client(process) = event.process else { return None };
        let (at, client) = (Duration::from_nanos(event.time), process as usize % clients);
        Some(PlannedOperation { at, client, function: event.function, value: event.value.clone() })
    });
    let id =
        |name: &String| config.names.iter().position(|other| other == name).map(|index| NodeId(index as u32));
    let end = history.events().last().map_or(0, |event| event.time);
    let mut faults = Vec::new();
    for period in timeline::periods(history) {
        let duration = Duration::from_nanos(period.ended.min(end).saturating_sub(period.began));
        let side: Vec<NodeId> = period.nodes.iter().filter_map(id).collect();
        let targets = side.iter().map(|node| Target::Node(*node));
        let actions = match period.fault {
            Fault::Kill if config.output_kill.is_some() => Vec::new(),
            Fault::Kill => {
                let outage = Outage::new(duration, config.settings.nemesis.faults.has_power_loss());
                targets.map(|node| outage.on(node)).collect()
            }
            Fault::Pause => targets.map(|node| FaultAction::Pause { node, duration }).collect(),
            Fault::Partition if side.is_empty() => Vec::new(),
            Fault::Partition => vec![FaultAction::Partition { side, duration }],
        };
        let trigger = Trigger::At(Duration::from_nanos(period.began));
        faults.extend(actions.into_iter().map(|action| PlannedFault::new(trigger.clone(), action)));
    }
    faults.extend(config.output_kill.as_ref().and_then(|kill| {
        let node = id(&kill.node)?;
        let action = FaultAction::Kill { node: Target::Node(node), duration: CRASH_DOWNTIME };
        Some(PlannedFault::new(Trigger::Output { node, start: 0, outputs: kill.outputs }, action))
    }));
    let mut plan = Plan { operations: operations.collect(), faults, stalls: Vec::new() };
    plan.sort();
    plan
}
