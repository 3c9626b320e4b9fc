//! `lin-kv` operations that expose a lost write, and replicas whose states have diverged.
//!
//! Maelstrom writes five values to one key, so the next write hides a loss, and any write that timed out can excuse a
//! wrong read. Here each value is written once, and a key has only a few consecutive operations. It may be read again
//! later, under another leader, and is read when the faults are over.

use std::time::Duration;

use bench_harness::edn::Value;
use bench_harness::function::Function;
use bench_harness::rng_streams::RngStream;
use bench_harness::schedule::PlannedOperation;

use super::scale::Scale;
use crate::search::knowledge::Knowledge;

/// Returns operations at the times of `planned`, `per_key` on each key, and the later reads.
pub(super) fn operations(
    planned: &[PlannedOperation],
    (clients, per_key): (usize, usize),
    scale: Scale,
    known: &Knowledge,
    rng: &mut RngStream,
) -> Vec<PlannedOperation> {
    let end = scale.start + scale.length;
    let mut operations = Vec::new();
    for (key, group) in planned.chunks(per_key).enumerate() {
        let mut add = |at, client, function, value| {
            let value = Value::Vector(vec![Value::Int(key as i64), value]).into();
            operations.push(PlannedOperation {
                at,
                client,
                function,
                value,
            });
        };
        let mut written: Vec<Value> = Vec::new();
        for (index, operation) in group.iter().enumerate() {
            let new = Value::Int((key * per_key + index) as i64);
            let (function, value) = match written.len() {
                0 => (Function::Write, new.clone()),
                _ if rng.chance(0.4) => (Function::Read, Value::Nil),
                _ if rng.chance(0.3) => (Function::Write, new.clone()),
                // A cas both writes and observes. It may overtake the last write, or run beside it.
                count => {
                    let old = written[count - 1 - rng.index(count.min(2))].clone();
                    (Function::Cas, Value::Vector(vec![old, new.clone()]))
                }
            };
            written.extend((function != Function::Read).then_some(new));
            add(operation.at, rng.index(clients), function, value);
        }
        if rng.chance(0.4) {
            let last = group[group.len() - 1].at;
            let wait = rng.below(end.saturating_sub(last).as_millis() as u64 + 1);
            add(
                last + Duration::from_millis(wait),
                rng.index(clients),
                Function::Read,
                Value::Nil,
            );
        }
        for node in 0..if known.has_refuser { scale.nodes } else { 1 } {
            add(
                end + 2 * scale.pace,
                (key + node) % clients,
                Function::Read,
                Value::Nil,
            );
        }
    }
    operations
}
