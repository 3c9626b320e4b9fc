//! Ways to simplify a failing plan other than deleting its entries.

use std::collections::BTreeSet;
use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::schedule::{
    FaultAction, FaultTarget, Plan, PlannedFault, PlannedOperation, PlannedStall, Trigger,
};

/// How many lines before and after a stall are tried in its place.
const NEARBY_LINES: u32 = 4;
/// More stalls than this are left to deletion, since each one costs 18 runs here.
const MAX_REPLACED_STALLS: usize = 4;
const MAX_SUSPECTS: usize = 6;
const MAX_LONE_STALL: Duration = Duration::from_millis(200);

/// Returns plans in which one long stall replaces several.
///
/// Several stalls often steer two threads into a race indirectly, from inside a critical section. A single
/// stall at a nearby line then has the same effect, and shows where the race is.
pub(super) fn single_stalls(plan: &Plan) -> impl Iterator<Item = Plan> {
    let duration = plan.stalls.iter().map(|stall| stall.duration).sum();
    let stalls: &[PlannedStall] = if (2..=MAX_REPLACED_STALLS).contains(&plan.stalls.len()) {
        &plan.stalls
    } else {
        &[]
    };
    stalls.iter().flat_map(move |stall| {
        nearby(&stall.location)
            .into_iter()
            .flat_map(move |location| {
                [Duration::ZERO, stall.from].map(|from| {
                    let single = PlannedStall {
                        node: stall.node,
                        from,
                        location: location.clone(),
                        duration,
                    };
                    Plan {
                        stalls: vec![single],
                        ..plan.clone()
                    }
                })
            })
    })
}

/// Returns plans that stall at only one line, for each of `suspects` in turn. Deleting stalls in chunks can get stuck,
/// since each shifts the later ones.
///
/// The line first gets a stall for every second request. If it is in the race's window, the race happens again without
/// the stalls that steered the threads into it.
pub(super) fn lone_stalls(plan: &Plan, suspects: &[PlannedStall]) -> Vec<Plan> {
    let total: Duration = plan.stalls.iter().map(|stall| stall.duration).sum();
    let longest = plan
        .stalls
        .iter()
        .map(|stall| stall.duration)
        .max()
        .unwrap_or_default();
    let has_lines = plan.stalls.len() > 2
        && plan
            .stalls
            .iter()
            .any(|it| it.location != plan.stalls[0].location);
    let mut lines = BTreeSet::new();
    let repeated = suspects
        .iter()
        .filter(|it| has_lines && lines.insert((&it.location, it.node)))
        .take(2 * MAX_SUSPECTS)
        .map(|suspect| {
            let duration = longest.min(4 * suspect.duration);
            let stall = |operation: &PlannedOperation| PlannedStall {
                from: operation.at,
                duration,
                ..suspect.clone()
            };
            plan.operations.iter().step_by(2).map(stall).collect()
        });
    let max_alone = if plan.stalls.len() > 1 {
        MAX_SUSPECTS
    } else {
        0
    };
    let alone = suspects.iter().take(max_alone).flat_map(|suspect| {
        [suspect.duration, total.min(MAX_LONE_STALL)].map(|duration| {
            vec![PlannedStall {
                duration,
                ..suspect.clone()
            }]
        })
    });
    let mut alone: Vec<Vec<PlannedStall>> = alone.collect();
    // The likeliest suspect alone is worth a try first.
    let rest = alone.split_off(alone.len().min(1));
    alone
        .into_iter()
        .chain(repeated)
        .chain(rest)
        .map(|stalls| Plan {
            stalls,
            ..plan.clone()
        })
        .collect()
}

/// Returns plans in which a stall is added to its neighbour. Many stalls matter only for the time that they take.
pub(super) fn merged_stalls(plan: &Plan) -> impl Iterator<Item = Plan> {
    let pairs = (1..plan.stalls.len()).flat_map(|index| [(index - 1, index), (index, index - 1)]);
    pairs.map(|(kept, removed)| {
        let mut merged = plan.clone();
        merged.stalls[kept].duration += plan.stalls[removed].duration;
        merged.stalls.remove(removed);
        merged
    })
}

/// Returns plans without one kill, in which the crash points of later processes keep their place.
pub(super) fn fewer_restarts(plan: &Plan) -> Vec<Plan> {
    let start_of = |fault: &PlannedFault| match fault.trigger {
        Trigger::Output { node, start, .. } => Some((node, start)),
        _ => None,
    };
    let restarted: BTreeSet<_> = plan
        .faults
        .iter()
        .filter_map(start_of)
        .filter(|(_, start)| *start > 0)
        .collect();
    let mut plans = Vec::new();
    for (index, kill) in plan
        .faults
        .iter()
        .enumerate()
        .filter(|(_, fault)| matches!(fault.action, FaultAction::Kill { .. }))
    {
        for &(node, first) in restarted.iter().filter(|(node, first)| {
            start_of(kill).is_none_or(|(own, start)| own == *node && start < *first)
        }) {
            let mut plan = plan.clone();
            plan.faults.remove(index);
            for fault in &mut plan.faults {
                if let Trigger::Output {
                    node: own, start, ..
                } = &mut fault.trigger
                    && *own == node
                    && *start >= first
                {
                    *start -= 1;
                }
            }
            plans.push(plan);
        }
    }
    plans
}

/// Returns plans without all faults of one kind. A run follows several rules, of which mostly one matters.
pub(super) fn without_one_kind(plan: &Plan) -> Vec<Plan> {
    let kind = |fault: &PlannedFault| match &fault.trigger {
        Trigger::Message { kind, .. } => Some(kind.clone()),
        Trigger::At(_) => None,
        Trigger::Output { .. } => Some(String::new()),
    };
    let kinds: BTreeSet<_> = plan.faults.iter().map(kind).collect();
    if kinds.len() < 2 {
        return Vec::new();
    }
    let without = |deleted: &Option<String>| {
        let faults = plan
            .faults
            .iter()
            .filter(|fault| kind(fault) != *deleted)
            .cloned()
            .collect();
        Plan {
            faults,
            ..plan.clone()
        }
    };
    kinds.iter().map(without).collect()
}

/// Returns plans in which one power loss is a plain kill.
pub(super) fn milder_kills(plan: &Plan) -> impl Iterator<Item = Plan> {
    plan.faults.iter().enumerate().filter_map(|(index, fault)| {
        let FaultAction::Kill { node, downtime, .. } = fault.action else {
            return None;
        };
        let mut milder = fault.action.is_power_loss().then(|| plan.clone())?;
        milder.faults[index].action = FaultAction::kill(node, downtime);
        Some(milder)
    })
}

/// Returns `location` and, if it is a source line, its neighbours, the nearest first.
fn nearby(location: &str) -> Vec<String> {
    let mut all = vec![location.to_owned()];
    if let Some((file, Ok(line))) = location
        .rsplit_once(':')
        .map(|(file, line)| (file, line.parse::<u32>()))
    {
        let lines = (1..=NEARBY_LINES)
            .flat_map(|distance| [line + distance, line.saturating_sub(distance)]);
        all.extend(
            lines
                .filter(|line| *line > 0)
                .map(|line| format!("{file}:{line}")),
        );
    }
    all
}

/// Shifts all entries earlier, so that the first operation is at time 0. Returns `None` if it is already at
/// time 0.
pub(super) fn without_idle_start(plan: &Plan) -> Option<Plan> {
    let idle = plan
        .operations
        .first()
        .map(|operation| operation.at)
        .filter(|at| !at.is_zero())?;
    let mut plan = plan.clone();
    let triggers = plan
        .faults
        .iter_mut()
        .flat_map(|fault| match &mut fault.trigger {
            Trigger::At(time) => [Some(time), None],
            Trigger::Message { from, until, .. } => [Some(from), until.as_mut()],
            Trigger::Output { .. } => [None, None],
        });
    let operations = plan
        .operations
        .iter_mut()
        .map(|operation| &mut operation.at);
    let stalls = plan.stalls.iter_mut().map(|stall| &mut stall.from);
    triggers
        .flatten()
        .chain(operations)
        .chain(stalls)
        .for_each(|time| *time = time.saturating_sub(idle));
    plan.faults.retain(|fault| {
        !matches!(
            fault.trigger,
            Trigger::Message {
                until: Some(Duration::ZERO),
                ..
            }
        )
    });
    Some(plan)
}

/// Renumbers a plan for a cluster of `nodes` without node `removed`, and deletes the entries that need that node.
pub(super) fn without_node(plan: &Plan, removed: usize, nodes: usize) -> Plan {
    let renumber = |node: &mut NodeId| {
        let is_kept = node.index() != removed;
        node.0 -= u32::from(node.index() > removed);
        is_kept
    };
    let mut plan = plan.clone();
    plan.operations.retain_mut(|operation| {
        let mut node = NodeId((operation.client % nodes) as u32);
        let is_kept = renumber(&mut node);
        operation.client = operation.client / nodes * (nodes - 1) + node.index();
        is_kept
    });
    plan.stalls.retain_mut(|stall| renumber(&mut stall.node));
    plan.faults
        .retain_mut(|fault| named_nodes(fault).into_iter().all(renumber));
    plan
}

fn named_nodes(fault: &mut PlannedFault) -> Vec<&mut NodeId> {
    let mut named: Vec<&mut NodeId> = match &mut fault.trigger {
        Trigger::At(_) => Vec::new(),
        Trigger::Message { node, .. } => node.iter_mut().collect(),
        Trigger::Output { node, .. } => vec![node],
    };
    let targets = match &mut fault.action {
        FaultAction::Isolate { node, .. }
        | FaultAction::IsolateOnly { node, .. }
        | FaultAction::Kill { node, .. }
        | FaultAction::Pause { node, .. }
        | FaultAction::Clock { node, .. } => vec![node],
        FaultAction::Cut { src, dest, .. } | FaultAction::Slow { src, dest, .. } => vec![src, dest],
        FaultAction::Partition { side, .. } => {
            named.extend(side);
            Vec::new()
        }
        FaultAction::Delay(_) | FaultAction::Drop | FaultAction::Duplicate => Vec::new(),
    };
    named.extend(targets.into_iter().filter_map(|it| {
        if let FaultTarget::Node(node) = it {
            Some(node)
        } else {
            None
        }
    }));
    named
}

/// Returns plans whose only fault is one of the crash points, at one of the first outputs of the first process. Deleting
/// other entries rarely finds such a plan, since each deletion shifts the output count.
pub(super) fn early_crash_points(plan: &Plan) -> Vec<Plan> {
    const OUTPUTS: u64 = 8;
    let last = plan
        .faults
        .iter()
        .rev()
        .find_map(|fault| match fault.trigger {
            Trigger::Output {
                node,
                start,
                outputs,
            } => Some((fault, node, start, outputs)),
            _ => None,
        });
    let Some((fault, node, start, outputs)) = last else {
        return Vec::new();
    };
    let end = if plan.faults.len() == 1 && start == 0 {
        outputs.min(OUTPUTS)
    } else {
        OUTPUTS
    };
    let early = |outputs| PlannedFault {
        trigger: Trigger::Output {
            node,
            start: 0,
            outputs,
        },
        ..fault.clone()
    };
    (0..end)
        .map(|outputs| Plan {
            faults: vec![early(outputs)],
            ..plan.clone()
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::{Concurrency, Settings, WorkloadKind, node_names};

    use super::*;

    fn plan(text: &str, node_count: usize) -> Plan {
        let concurrency = Concurrency::PerNode(2);
        let settings = Settings {
            workload: WorkloadKind::UniqueIds,
            node_count,
            concurrency,
            ..Settings::default()
        };
        Plan::from_text(text, &node_names(node_count), &settings).expect("a plan")
    }

    #[test]
    fn clients_keep_their_node_when_another_one_is_removed() {
        let three = plan(
            "1ms client 5 generate\n2ms kill n2 for 1ms\n3ms stall n0 at a.go:1 for 1ms",
            3,
        );
        let two = plan(
            "1ms client 3 generate\n2ms kill n1 for 1ms\n3ms stall n0 at a.go:1 for 1ms",
            2,
        );
        let without_n2 = plan("3ms stall n0 at a.go:1 for 1ms", 2);
        assert_eq!(
            [1, 2].map(|node| without_node(&three, node, 3)),
            [two, without_n2]
        );
    }

    #[test]
    fn faults_of_one_kind_are_deleted_together() {
        let [timed, aimed] = [
            "1ms kill n0 for 1ms\n2ms pause n0 for 1ms\n",
            "after 3ms when n0 sends vote kill it for 1ms\n",
        ];
        assert_eq!(
            without_one_kind(&plan(&[timed, aimed].concat(), 1)),
            [plan(aimed, 1), plan(timed, 1)]
        );
        assert!(without_one_kind(&plan(timed, 1)).is_empty());
    }

    #[test]
    fn an_idle_start_is_cut_from_all_entries() {
        let early = plan(
            "0ms client 0 generate\n0ms kill n0 for 1ms\n1s stall n0 at a.go:1 for 1ms",
            1,
        );
        let late = plan(
            "3s client 0 generate\n2s kill n0 for 1ms\n4s stall n0 at a.go:1 for 1ms",
            1,
        );
        assert_eq!(
            (without_idle_start(&early), without_idle_start(&late)),
            (None, Some(early.clone()))
        );
    }

    #[test]
    fn a_crash_point_keeps_its_process_when_an_earlier_kill_goes() {
        let two = plan(
            "1ms power off n0 for 1ms\nwhen n0 reaches output 2 after restart 1 kill it for 1ms",
            1,
        );
        assert_eq!(
            fewer_restarts(&two),
            [plan("when n0 reaches output 2 kill it for 1ms", 1)]
        );
        assert_eq!(
            early_crash_points(&two)[1],
            plan("when n0 reaches output 1 kill it for 1ms", 1)
        );
        assert!(
            early_crash_points(&plan("when n0 reaches output 0 kill it for 1ms", 1)).is_empty()
        );
        let milder = plan(
            "1ms kill n0 for 1ms\nwhen n0 reaches output 2 after restart 1 kill it for 1ms",
            1,
        );
        assert_eq!(milder_kills(&two).collect::<Vec<_>>(), [milder]);
    }

    #[test]
    fn a_suspect_is_tried_alone_then_for_many_requests_and_then_for_longer() {
        let stalls = "0ms stall n0 at a.go:1 for 1ms\n0ms stall n0 at a.go:2 for 9ms\n0ms stall n0 at a.go:3 for 9ms\n";
        let plan = plan(
            &format!("{stalls}{}", "1ms client 0 generate\n".repeat(4)),
            1,
        );
        let millis = |plan: &Plan| {
            plan.stalls
                .iter()
                .map(|stall| stall.duration.as_millis())
                .collect::<Vec<_>>()
        };
        let plans = lone_stalls(&plan, &plan.stalls[1..2]);
        assert_eq!(
            plans.iter().map(millis).collect::<Vec<_>>(),
            [vec![9], vec![9, 9], vec![19]]
        );
        assert!(
            plans
                .iter()
                .flat_map(|plan| &plan.stalls)
                .all(|stall| stall.location == "a.go:2")
        );
    }
}
