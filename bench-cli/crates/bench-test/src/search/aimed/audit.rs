//! `lin-kv` operations that expose replicas whose states have diverged.
//!
//! Maelstrom writes five values to one key, so the next write hides a divergence, and any write that timed
//! out can excuse a wrong read. Here each value is written once, to one of many keys. When the faults are
//! over, all keys are read several times, each time with another node away, so that another replica answers.

use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::edn::Value;
use bench_harness::function::Function;
use bench_harness::rng_streams::RngStream;
use bench_harness::schedule::{FaultAction, Plan, PlannedFault, PlannedOperation, Target, Trigger};
use bench_harness::settings::{Fault, Settings};

use super::Scale;
use crate::search::trial::choose;

/// The most nodes that are taken away in turn.
const MAX_ROUNDS: usize = 3;

/// Replaces the functions and values of a plan's operations, and appends the rounds of reads.
pub(super) fn rewrite(plan: &mut Plan, settings: &Settings, scale: Scale, rng: &mut RngStream) {
    let (keys, reads) = (choose(rng, &[1, 2, 6, 12, 16]), choose(rng, &[0.1, 0.1, 0.4]));
    let mut latest: Vec<Option<i64>> = vec![None; keys];
    for (index, operation) in plan.operations.iter_mut().enumerate() {
        let (key, new) = (rng.index(keys), index as i64);
        let (function, value) = match latest[key] {
            Some(_) if rng.chance(reads) => (Function::Read, Value::Nil),
            Some(old) if rng.chance(0.15) => {
                (Function::Cas, Value::Vector(vec![Value::Int(old), Value::Int(new)]))
            }
            _ => (Function::Write, Value::Int(new)),
        };
        if function != Function::Read {
            latest[key] = Some(new);
        }
        *operation = on_key(operation.at, index % settings.client_count(), function, key, value);
    }

    let round = 3 * scale.pace;
    let away = (0..scale.nodes.min(MAX_ROUNDS)).filter(|_| scale.nodes > 2).map(Some);
    for (number, away) in (0..).zip(std::iter::once(None).chain(away)) {
        let start = scale.start + scale.length + round * number;
        let action = away.and_then(|node| removal(settings, Target::Node(NodeId(node as u32)), round));
        plan.faults.extend(action.map(|action| PlannedFault::new(Trigger::At(start), action)));
        // Ask every node that is there, since not all nodes forward requests to their leader.
        for node in (0..scale.nodes).filter(|node| Some(*node) != away).take(2) {
            let read = |key| on_key(start + 2 * scale.pace, node, Function::Read, key, Value::Nil);
            plan.operations.extend((0..keys).filter(|key| latest[*key].is_some()).map(read));
        }
    }
}

fn on_key(at: Duration, client: usize, function: Function, key: usize, value: Value) -> PlannedOperation {
    PlannedOperation {
        at,
        client,
        function,
        value: Value::Vector(vec![Value::Int(key as i64), value]).into(),
    }
}

/// Returns an allowed fault that takes a node away. A kill comes last, since a restart rebuilds the state.
fn removal(settings: &Settings, node: Target, duration: Duration) -> Option<FaultAction> {
    let actions = [
        (Fault::Partition, FaultAction::IsolateOnly { node, duration }),
        (Fault::Pause, FaultAction::Pause { node, duration }),
        (Fault::Kill, FaultAction::kill(node, duration)),
    ];
    actions.into_iter().find(|(fault, _)| settings.nemesis.faults.contains(*fault)).map(|(_, action)| action)
}
