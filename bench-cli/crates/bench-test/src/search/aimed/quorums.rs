//! `lin-kv` plans in which each round of a leaderless protocol reaches only a bare majority in time.
//!
//! The safety of such a protocol rests on the one node in which two quorums intersect. A healthy network hides a mistake
//! there, since all nodes hear everything. With a constant latency, the times of a request's rounds are known beforehand.

use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::edn::Value;
use bench_harness::function::Function;
use bench_harness::rng_streams::RngStream;
use bench_harness::schedule::{
    FaultAction, FaultTarget, Plan, PlannedFault, PlannedOperation, Trigger,
};
use bench_harness::settings::{Fault, Latency, LatencyDistribution};

use super::design::Shape;
use super::rule::{lose_power, quick_restart, up_to};
use super::scale::Scale;

/// A new key starts every `pace`, which equals the client timeout, so all clients are free by then.
pub(super) const SHAPE: Shape = Shape {
    pace: Duration::from_secs(1),
    latency: Latency {
        mean: Duration::from_millis(20),
        distribution: LatencyDistribution::Constant,
    },
    requests: 5.0,
    rules: 0,
};

/// Draws for each key a write, three requests that compete on different nodes, and a read.
pub(super) fn plan(clients: usize, scale: Scale, rng: &mut RngStream) -> Plan {
    let round = scale.round_trip;
    let has_restarts = scale.allowed.contains(Fault::Kill) && rng.chance(0.4);
    // A broken promise needs requests that overlap. A late message needs earlier requests that have succeeded.
    let (max_gap, max_keys) = if has_restarts {
        (round, scale.max_restarts / 2)
    } else {
        (7 * round, u32::MAX)
    };
    let (mut plan, mut proposer) = (Plan::default(), NodeId(0));
    for key in 0..(scale.length.div_duration_f64(scale.pace) as u32).min(max_keys) {
        // The voter is in all quorums, and restarts once it has answered a request that overlaps an earlier one.
        let voter = has_restarts.then(|| scale.shuffled_nodes(rng)[0]);
        let (mut at, mut written) = (scale.pace * key, Vec::new());
        for turn in 0..5 {
            at += match turn {
                0 => Duration::ZERO,
                1 | 4 => 4 * round,
                _ => up_to(max_gap, rng),
            };
            let mut others = scale.shuffled_nodes(rng).into_iter();
            proposer = others
                .find(|node| *node != proposer && Some(*node) != voter)
                .unwrap_or(proposer);
            let client = (proposer.index() + scale.nodes * (turn as usize / 2)) % clients;
            let (function, value) = request(turn, &mut written, rng);
            let value = Value::Vector(vec![Value::Int(key.into()), value]).into();
            plan.operations.push(PlannedOperation {
                at,
                client,
                function,
                value,
            });
            if (1..4).contains(&turn) {
                for number in 0..3 {
                    plan.faults.extend(bare_quorum(
                        proposer,
                        voter,
                        at + round * number,
                        scale,
                        rng,
                    ));
                }
            }
            if let (Some(voter), 2 | 3) = (voter, turn) {
                let kill = FaultAction::kill(FaultTarget::Node(voter), quick_restart(rng));
                plan.faults
                    .push(PlannedFault::new(Trigger::At(at + round * 3 / 5), kill));
            }
        }
    }
    lose_power(&mut plan.faults, scale, rng);
    plan
}

/// Draws one request for a key. It prefers cas, which writes and also checks the old value.
fn request(turn: i64, written: &mut Vec<Value>, rng: &mut RngStream) -> (Function, Value) {
    if turn == 4 || turn > 0 && rng.chance(0.2) {
        return (Function::Read, Value::Nil);
    }
    let old = written
        .iter()
        .nth_back(rng.index(written.len().clamp(1, 2)))
        .cloned();
    written.push(Value::Int(turn));
    match old {
        Some(old) if rng.chance(0.8) => (Function::Cas, Value::Vector(vec![old, Value::Int(turn)])),
        _ => (Function::Write, Value::Int(turn)),
    }
}

/// Keeps the round that begins at `start` from a minority, which `voter` is not in.
fn bare_quorum(
    proposer: NodeId,
    voter: Option<NodeId>,
    start: Duration,
    scale: Scale,
    rng: &mut RngStream,
) -> Vec<PlannedFault> {
    let (src, duration) = (FaultTarget::Node(proposer), scale.round_trip);
    let peers = scale
        .shuffled_nodes(rng)
        .into_iter()
        .filter(|node| *node != proposer && Some(*node) != voter);
    let hinder = |dest| {
        let action = match rng.chance(0.4) {
            true => FaultAction::Cut {
                src,
                dest,
                duration,
            },
            false => FaultAction::Slow {
                src,
                dest,
                delay: up_to(16 * duration, rng),
                duration,
            },
        };
        // `round_trip` overestimates a round, so the fault starts early.
        PlannedFault::new(Trigger::At(start - duration / 4), action)
    };
    peers
        .take((scale.nodes - 1) / 2)
        .map(FaultTarget::Node)
        .map(hinder)
        .collect()
}
