//! Turns what happened in a run into a plan, whose entries can then be deleted one by one.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use bench_evidence::config::TestConfig;
use bench_evidence::store::journal::{Journal, Message};
use bench_harness::address::{Address, NodeId};
use bench_harness::history::{History, OpType, Process};
use bench_harness::nemesis::timeline;
use bench_harness::network::Loss;
use bench_harness::schedule::{
    DataLoss, FaultAction, FaultTarget, Plan, PlannedFault, PlannedOperation, Trigger,
};
use bench_harness::settings::Fault;

/// How long a node stays down after `--kill-after-output` has killed it.
const CRASH_DOWNTIME: Duration = Duration::from_millis(100);

/// The most messages whose latencies become faults. Each costs some runs to delete.
const MAX_RECORDED_MESSAGES: usize = 20_000;
/// How much earlier or later than in the recorded run a message may be sent, and still get its latency.
const MAX_MARGIN: Duration = Duration::from_millis(100);

/// Builds a plan from the history of a randomly generated run. It is only an approximation: message
/// latencies are not recorded, and every partition becomes a split of the cluster into two groups.
pub(super) fn from_history(history: &History, config: &TestConfig) -> Plan {
    let clients = config.settings.client_count();
    let invocations = history
        .events()
        .iter()
        .filter(|event| event.kind == OpType::Invoke && !event.is_final);
    let operations = invocations.filter_map(|event| {
        let Process::Client(process) = event.process else {
            return None;
        };
        let (at, client) = (Duration::from_nanos(event.time), process as usize % clients);
        Some(PlannedOperation {
            at,
            client,
            function: event.function,
            value: event.value.clone(),
        })
    });
    let id = |name: &String| {
        config
            .names
            .iter()
            .position(|other| other == name)
            .map(|index| NodeId(index as u32))
    };
    let end = history.events().last().map_or(0, |event| event.time);
    let mut faults = Vec::new();
    for period in timeline::periods(history) {
        let duration = Duration::from_nanos(period.ended.min(end).saturating_sub(period.began));
        let side: Vec<NodeId> = period.nodes.iter().filter_map(id).collect();
        let targets = side.iter().map(|node| FaultTarget::Node(*node));
        let actions = match period.fault {
            Fault::Kill if config.output_kill.is_some() => Vec::new(),
            Fault::Kill => {
                let has_power_loss = config.settings.nemesis.faults.has_power_loss();
                let loss = if has_power_loss {
                    DataLoss::Unsynced
                } else {
                    DataLoss::None
                };
                targets
                    .map(|node| FaultAction::Kill {
                        node,
                        downtime: duration,
                        loss,
                    })
                    .collect()
            }
            Fault::Pause => targets
                .map(|node| FaultAction::Pause { node, duration })
                .collect(),
            Fault::Partition if side.is_empty() => Vec::new(),
            Fault::Partition => vec![FaultAction::Partition { side, duration }],
        };
        let trigger = Trigger::At(Duration::from_nanos(period.began));
        faults.extend(
            actions
                .into_iter()
                .map(|action| PlannedFault::new(trigger.clone(), action)),
        );
    }
    faults.extend(config.output_kill.as_ref().and_then(|kill| {
        let node = id(&kill.node)?;
        let action = FaultAction::kill(FaultTarget::Node(node), CRASH_DOWNTIME);
        Some(PlannedFault::new(
            Trigger::Output {
                node,
                start: 0,
                outputs: kill.outputs,
            },
            action,
        ))
    }));
    let mut plan = Plan {
        operations: operations.collect(),
        faults,
        ..Plan::default()
    };
    plan.sort();
    plan
}

/// Turns the latencies and losses of a run's messages into faults of their links, which replace the partitions in the
/// `plan` of that run. Without latency, the result repeats the run almost exactly. `None` if it would be too long.
pub(super) fn with_latencies(plan: &Plan, journal: &Journal) -> Option<Plan> {
    let mut plan = (journal.messages().len() <= MAX_RECORDED_MESSAGES).then(|| plan.clone())?;
    // A request may wait behind a message of another node.
    let requests = journal.others().iter().filter_map(|message| {
        let Address::Client(client) = message.src else {
            return None;
        };
        Some((
            (client.0 as usize, Duration::from_nanos(message.sent)),
            message.delivered?,
        ))
    });
    let delivered: HashMap<_, _> = requests.collect();
    for operation in &mut plan.operations {
        operation.at = delivered
            .get(&(operation.client, operation.at))
            .map_or(operation.at, |at| micros(*at));
    }
    let mut links: BTreeMap<(NodeId, NodeId), Vec<&Message>> = BTreeMap::new();
    for message in journal.messages() {
        if let Address::Node(dest) = message.dest {
            links.entry((message.src, dest)).or_default().push(message);
        }
    }
    plan.faults
        .retain(|fault| !matches!(fault.action, FaultAction::Partition { .. }));
    plan.faults.extend(
        links
            .into_iter()
            .flat_map(|(link, messages)| link_faults(link, messages)),
    );
    plan.sort();
    Some(plan)
}

/// Gives each message of a link a window of its own, from halfway after the one before to halfway before the next.
fn link_faults((src, dest): (NodeId, NodeId), mut messages: Vec<&Message>) -> Vec<PlannedFault> {
    messages.dedup_by_key(|message| micros(message.sent));
    let (src, dest) = (FaultTarget::Node(src), FaultTarget::Node(dest));
    let (mut faults, mut from) = (Vec::<PlannedFault>::new(), Duration::ZERO);
    for (index, message) in messages.iter().enumerate() {
        let sent = micros(message.sent);
        let halfway = messages
            .get(index + 1)
            .map(|next| micros(message.sent.midpoint(next.sent)));
        let until = halfway
            .unwrap_or(sent + MAX_MARGIN)
            .max(sent + Duration::from_micros(1));
        let start = std::mem::replace(&mut from, until).max(sent.saturating_sub(MAX_MARGIN));
        let duration = until.min(sent + MAX_MARGIN).saturating_sub(start);
        let action = match (message.delivered, message.lost) {
            (Some(at), _) | (_, Some((at, Loss::Killed))) => FaultAction::Slow {
                src,
                dest,
                delay: micros(at.saturating_sub(message.sent)),
                duration,
            },
            (_, Some((_, Loss::Partition | Loss::Chance))) => FaultAction::Cut {
                src,
                dest,
                duration,
            },
            _ => continue,
        };
        match (faults.last_mut(), action) {
            // One cut loses a whole series of messages.
            (
                Some(PlannedFault {
                    trigger: Trigger::At(began),
                    action:
                        FaultAction::Cut {
                            duration: length, ..
                        },
                    ..
                }),
                FaultAction::Cut { .. },
            ) => *length = start + duration - *began,
            (_, action) => faults.push(PlannedFault::new(Trigger::At(start), action)),
        }
    }
    faults
}

fn micros(nanos: u64) -> Duration {
    Duration::from_micros(nanos / 1_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(sent: u64, delivered: Option<u64>) -> Message {
        const MS: u64 = 1_000_000;
        Message {
            src: NodeId(0),
            dest: Address::Node(NodeId(1)),
            sent: sent * MS,
            delivered: delivered.map(|at| at * MS),
            lost: delivered.is_none().then_some((sent * MS, Loss::Partition)),
            body: "{}".into(),
            reply: None,
        }
    }

    #[test]
    fn each_latency_gets_a_window_and_a_series_of_losses_one_cut() {
        let messages = [
            (10, Some(400)),
            (10, Some(400)),
            (20, Some(25)),
            (500, None),
            (900, None),
            (910, Some(911)),
        ]
        .map(|(sent, delivered)| message(sent, delivered));
        let plan = Plan {
            faults: link_faults((NodeId(0), NodeId(1)), messages.iter().collect()),
            ..Plan::default()
        };
        let expected = "0ms  slow from n0 to n1 by 390ms for 15ms\n15ms  slow from n0 to n1 by 5ms for 105ms\n\
                        400ms  cut from n0 to n1 for 505ms\n905ms  slow from n0 to n1 by 1ms for 105ms\n";
        assert_eq!(
            plan.to_text(&bench_harness::settings::node_names(2)),
            expected
        );
    }
}
