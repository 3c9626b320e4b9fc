//! Aims requests at nodes that change their role: a read at a new leader, a retry after a restart.
//!
//! A run is deterministic, so a first run shows when each node receives a rare promise, such as a vote, and when it
//! restarts. The second run has a request at each of these moments. Its plan is an ordinary one.

use std::time::Duration;

use bench_harness::address::Address;
use bench_harness::edn::Value;
use bench_harness::function::Function;
use bench_harness::history::{OpType, OpValue};
use bench_harness::nemesis::timeline;
use bench_harness::rng_streams::RngStream;
use bench_harness::schedule::{Direction, Plan, PlannedFault, PlannedOperation};
use bench_harness::settings::{Fault, WorkloadKind};
use bench_runner::runner::TestResult;

use super::rule::{REACTION, Rule};
use super::scale::Scale;
use super::tactic::Tactic;
use crate::search::candidate::Candidate;
use crate::search::knowledge::Knowledge;
use crate::search::message_types::{Event, Wanted};
use crate::search::tactics::Tactics;
use crate::search::trial::choose;

/// A type of message that a run has more often than this marks no change of role.
const MAX_PER_EVENT: usize = 60;
/// How many clients of each node send only probes, so that one is free. `lin-kv` needs an even number.
pub(super) const SPARE_CLIENTS: usize = 2;

#[derive(Clone, Debug)]
pub(in crate::search) struct Probes {
    events: Vec<Event>,
    /// The time from an event to its request.
    lag: Duration,
}

impl Probes {
    pub(super) fn draw(known: &Knowledge, rng: &mut RngStream) -> Probes {
        let mut events = known.messages.rarest_promises(choose(rng, &[2, 3, 3]));
        let other = known
            .messages
            .draw_event(Wanted::Promise(Direction::Receives), rng);
        events.extend(other.filter(|event| event.has_peer && !events.contains(event)));
        Probes {
            events,
            lag: REACTION * choose(rng, &[1, 3, 3, 6]) / 2,
        }
    }

    /// Returns faults of the network that make changes of role frequent, and keep a node in the middle of one.
    pub(super) fn faults(
        &self,
        known: &Knowledge,
        scale: Scale,
        tactics: &mut Tactics,
    ) -> Vec<PlannedFault> {
        let mut faults = Vec::new();
        if let Some(rng) = &mut tactics.draw(Tactic::VANISH.name, 0.7) {
            faults.extend(Rule::draw(Tactic::VANISH, known, rng).faults(scale, known, rng));
        }
        if let Some(rng) = &mut tactics.draw(Tactic::LINGER.name, 0.7) {
            let linger = |event: &Event| {
                Rule::at(Tactic::LINGER, vec![event.clone()], rng).faults(scale, known, rng)
            };
            faults.extend(self.events.iter().flat_map(linger));
        }
        faults
    }

    /// Returns `candidate` with a request at each event of its run, unless that had none.
    pub(in crate::search) fn added_to(
        &self,
        candidate: &Candidate,
        run: &TestResult,
    ) -> Option<Candidate> {
        let (settings, mut plan) = (
            &candidate.trial.settings,
            Plan::clone(candidate.plan.as_ref()?),
        );
        let end = plan.operations.last()?.at;
        let mut moments = self.moments(run);
        moments.retain(|(at, ..)| *at <= end);
        moments.sort();
        let (nodes, clients) = (settings.node_count, settings.client_count());
        let mut added = Vec::new();
        for (turn, (at, node, is_restart)) in moments.into_iter().enumerate() {
            let of_node: Vec<usize> = (node..clients)
                .step_by(nodes)
                .rev()
                .take(SPARE_CLIENTS)
                .collect();
            let Some(client) = of_node.get(turn % of_node.len().max(1)).copied() else {
                continue;
            };
            let earlier = plan
                .operations
                .partition_point(|operation| operation.at < at);
            let last_of_node = plan.operations[..earlier]
                .iter()
                .rfind(|operation| operation.client % nodes == node);
            let read = plan
                .operations
                .iter()
                .find(|operation| operation.function == Function::Read);
            let request = match (settings.workload, last_of_node, read) {
                (WorkloadKind::LinKv, Some(last), _) if is_restart && turn % 2 == 1 => {
                    Some((last.function, last.value.clone()))
                }
                (WorkloadKind::LinKv, ..) => {
                    read_of_last_write(run, at).map(|value| (Function::Read, value))
                }
                (_, _, Some(read)) => Some((read.function, read.value.clone())),
                // Other requests may have unique values, so the next one comes early instead.
                _ => (earlier < plan.operations.len())
                    .then(|| plan.operations.remove(earlier))
                    .map(|next| (next.function, next.value)),
            };
            added.extend(request.map(|(function, value)| PlannedOperation {
                at,
                client,
                function,
                value,
            }));
        }
        if added.is_empty() {
            return None;
        }
        plan.operations.extend(added);
        plan.sort();
        Some(Candidate {
            is_follow_up: true,
            strategy: candidate.strategy,
            tactics: candidate.tactics.clone(),
            ..Candidate::planned(candidate.trial.clone(), plan)
        })
    }

    /// Returns the time and the node of each event, and whether it is a restart.
    fn moments(&self, run: &TestResult) -> Vec<(Duration, usize, bool)> {
        let mut moments = Vec::new();
        for event in &self.events {
            let received = run.journal.messages().iter().filter_map(|message| {
                let (Address::Node(node), Some(at)) = (message.dest, message.delivered) else {
                    return None;
                };
                event.matches(&message.body).then(|| {
                    (
                        Duration::from_micros(at / 1_000) + self.lag,
                        node.index(),
                        false,
                    )
                })
            });
            let received: Vec<_> = received.take(MAX_PER_EVENT + 1).collect();
            if received.len() <= MAX_PER_EVENT {
                moments.extend(received);
            }
        }
        // A request waits until its node has answered `init`.
        for kill in timeline::periods(&run.history)
            .iter()
            .filter(|period| period.fault == Fault::Kill)
        {
            let killed = run
                .history
                .nodes()
                .iter()
                .enumerate()
                .filter(|(_, name)| kill.hits(name));
            moments.extend(killed.map(|(node, _)| {
                (
                    Duration::from_micros(kill.ended.div_ceil(1_000)),
                    node,
                    true,
                )
            }));
        }
        moments
    }
}

/// Returns the value of a `lin-kv` read of the key that was last written before `at`, which is the likeliest to be stale.
fn read_of_last_write(run: &TestResult, at: Duration) -> Option<OpValue> {
    let earlier = run
        .history
        .events()
        .iter()
        .take_while(|event| u128::from(event.time) <= at.as_nanos());
    let write = earlier
        .filter(|event| event.kind == OpType::Ok && event.function != Function::Read)
        .last()?;
    let OpValue::Edn(value) = &write.value else {
        return None;
    };
    Some(Value::Vector(vec![value.items()?.first()?.clone(), Value::Nil]).into())
}
