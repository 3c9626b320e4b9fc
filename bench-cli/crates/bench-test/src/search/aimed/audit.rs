//! `lin-kv` operations that expose a lost write, and replicas whose states have diverged.
//!
//! Maelstrom writes five values to one key, so the next write hides a loss, and any write that timed out can excuse a
//! wrong read. Here each value is written once. Either all operations compete for a few keys, or each write has a key
//! of its own, which is read a little later and again when the faults are over.

use std::time::Duration;

use bench_harness::edn::Value;
use bench_harness::function::Function;
use bench_harness::rng_streams::RngStream;
use bench_harness::schedule::{Plan, PlannedOperation};

use super::Scale;
use crate::search::knowledge::Knowledge;
use crate::search::trial::choose;

/// Replaces the functions and values of a plan's operations, and adds reads.
pub(super) fn rewrite(plan: &mut Plan, clients: usize, scale: Scale, known: &Knowledge, rng: &mut RngStream) {
    let times: Vec<Duration> = plan.operations.iter().map(|operation| operation.at).collect();
    let keys = choose(rng, &[1, 2, times.len(), times.len(), times.len()]).max(1);
    let read = |at, client, key| on_key(at, client, Function::Read, key, Value::Nil);
    let mut latest: Vec<Option<i64>> = vec![None; keys];
    plan.operations.clear();
    for (index, at) in times.iter().copied().enumerate() {
        let (key, new) = (if keys == times.len() { index } else { rng.index(keys) }, index as i64);
        let (function, value) = match latest[key] {
            Some(_) if rng.chance(0.5) => {
                plan.operations.push(read(at, index % clients, key));
                continue;
            }
            Some(old) if rng.chance(0.3) => {
                (Function::Cas, Value::Vector(vec![Value::Int(old), Value::Int(new)]))
            }
            _ => (Function::Write, Value::Int(new)),
        };
        plan.operations.push(on_key(at, index % clients, function, key, value));
        // By then, a fault may have brought another leader, or left the old one alone.
        let later = at + Duration::from_millis(rng.below(3 * scale.pace.as_millis() as u64));
        if latest[key].replace(new).is_none() && later < scale.start + scale.length && rng.chance(0.5) {
            plan.operations.push(read(later, rng.index(clients), key));
        }
    }
    let end = scale.start + scale.length + 2 * scale.pace;
    let readers = if known.has_refuser || keys < times.len() { scale.nodes } else { 1 };
    let written = (0..keys).filter(|key| latest[*key].is_some());
    plan.operations
        .extend(written.flat_map(|key| (0..readers).map(move |node| read(end, (key + node) % clients, key))));
}

fn on_key(at: Duration, client: usize, function: Function, key: usize, value: Value) -> PlannedOperation {
    PlannedOperation {
        at,
        client,
        function,
        value: Value::Vector(vec![Value::Int(key as i64), value]).into(),
    }
}
