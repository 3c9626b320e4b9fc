//! Generates runs that look for race conditions. Each sends a burst of overlapping requests while stalling
//! (briefly suspending) the node's threads at random source lines.

use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::edn::Value;
use bench_harness::function::Function;
use bench_harness::rng_streams::{RngStream, StreamPurpose};
use bench_harness::schedule::{Plan, PlanOption, PlannedOperation, PlannedStall};
use bench_harness::settings::{
    Concurrency, Latency, LatencyDistribution, MessageFaults, Nemesis, Noise, Settings, Topology,
    WorkloadKind,
};

use super::candidate::Candidate;
use super::explorer::Explorer;
use super::knowledge::Knowledge;
use super::tactics::Tactics;
use super::trial::{choose, has_keys};

const OPERATIONS: usize = 100;
const STALLS_PER_NODE: usize = 120;
/// The upper bound on the random time added to a stall's minimum duration. It is long enough for further
/// requests to arrive, but much shorter than any timeout.
const MAX_EXTRA_STALL_MS: u64 = 12;

impl Explorer {
    /// Generates the run with index `number`, after `earlier` runs with stalls.
    pub(super) fn draw_stalls(
        &self,
        number: u64,
        earlier: u64,
        known: &Knowledge,
        tactics: &mut Tactics,
    ) -> Candidate {
        let search = &self.search;
        let mut trial = search.draw(number);
        let rng = &mut RngStream::new(!trial.seed, StreamPurpose::Soak);
        let turn = early_turn(earlier, known);
        let early = turn.and_then(|turn| Some((turn, tactics.draw("early", 1.0)?)));
        let node_count = match () {
            () if search.has_all_nodes => trial.settings.node_count,
            () if early.is_some() => 4,
            () => choose(rng, if earlier < 5 { &[1, 2] } else { &[1, 2, 2, 3] }),
        };
        let mut settings = Settings {
            node_count: node_count.min(search.settings.node_count),
            concurrency: Concurrency::PerNode(choose(rng, &[2, 4, 6])),
            // The lowest rate makes the run long enough for requests to overlap with the node's timers.
            rate: choose(rng, &[60.0, 200.0, 600.0]),
            time_limit: Duration::from_secs(2),
            latency: Latency {
                mean: Duration::from_millis(choose(rng, &[0, 3])),
                distribution: LatencyDistribution::Exponential,
            },
            noise: Noise::Idle,
            // Loops over the neighbours then have several passes.
            topology: if early.is_some() {
                Topology::Total
            } else {
                trial.settings.topology
            },
            nemesis: Nemesis::default(),
            message_faults: MessageFaults::default(),
            // Do not check availability: a stalled node may hit its own timeouts and reply with errors.
            availability: None,
            ..trial.settings
        };
        if has_keys(&settings) {
            // Replace keys after only a few writes, to exercise the node's code for creating a key.
            settings.key_count = choose(rng, &[1, 2]);
            settings.max_writes_per_key = choose(rng, &[2, 4, 16]);
        }
        (trial.settings, trial.output_kill) = (settings, None);
        let trial = search.normalise(trial);
        let nodes = trial.settings.node_count;

        let operations = Plan::generate_nonzero_operations(&trial.settings, trial.seed);
        let mut plan = Plan {
            operations,
            ..Plan::default()
        };
        plan.operations
            .truncate(if early.is_some() { 10 } else { OPERATIONS });
        // Nodes that elect a leader need their time, though a race may be in that very election.
        let warm_up = match known.election_time() {
            Some(time) if rng.chance(0.9) => time,
            _ => Duration::ZERO,
        };
        let start = Duration::from_millis(2 * warm_up.as_millis() as u64);
        plan.operations
            .iter_mut()
            .for_each(|operation| operation.at += start);
        if let Some((turn, mut rng)) = early {
            plan.stalls = early_stalls(turn, nodes, known, &mut rng);
            plan.options.insert(PlanOption::EarlyStalls);
            return Candidate::planned(trial, plan);
        }
        if trial.settings.workload == WorkloadKind::Kafka
            && let Some(mut rng) = tactics.draw("assign", 0.5)
        {
            assign_often(&mut plan.operations, &mut rng);
        }
        let targets = draw_targets(known, tactics);
        let count = if plan.operations.is_empty() {
            0
        } else {
            STALLS_PER_NODE * nodes.min(3)
        };
        let stalls = (0..count).map(|_| {
            let operation = &plan.operations[rng.index(plan.operations.len())];
            let (sites, max_extra) = choose(rng, &targets);
            PlannedStall {
                node: NodeId((operation.client % nodes) as u32),
                // Arm some stalls before the first request, to catch initialisation code that runs only once.
                from: if rng.chance(0.1) { start } else { operation.at },
                location: sites[rng.index(sites.len())].clone(),
                duration: Duration::from_millis(
                    known.min_stall.div_ceil(1_000_000) + rng.below(max_extra),
                ),
            }
        });
        plan.stalls = stalls.collect();
        self.add_burst_faults(&mut plan, &trial.settings, known, rng, tactics);
        plan.sort();
        Candidate::planned(trial, plan)
    }
}

/// Returns two lists of sites, each of which gets half of the stalls, with the bound on their length.
fn draw_targets<'a>(known: &'a Knowledge, tactics: &mut Tactics) -> [(&'a [String], u64); 2] {
    let has_maps = !known.map_writes.is_empty() && !known.map_users.is_empty();
    // A map's other user may have released the lock too early, and must be held until the write begins.
    if let Some(mut rng) = has_maps.then(|| tactics.draw("maps", 0.3)).flatten() {
        // A short stall rarely overlaps a timer, or the next request at a low rate.
        let length = MAX_EXTRA_STALL_MS * choose(&mut rng, &[1, 1, 10]);
        return [
            (&known.map_writes, length),
            (&known.map_users, MAX_EXTRA_STALL_MS / 2),
        ];
    }
    [(&known.sites, MAX_EXTRA_STALL_MS); 2]
}

/// Returns how many runs had stalls during the set-up, if the run after `earlier` ones is such a run. They get rarer as
/// the search goes on.
fn early_turn(earlier: u64, known: &Knowledge) -> Option<usize> {
    if known.idle_sites.is_empty() {
        return None;
    }

    let runs = earlier.checked_sub(5)?;
    let turn = (runs / 4).isqrt();
    (4 * turn * turn == runs).then_some(turn as usize)
}

/// Holds each node at one line of its set-up, for long enough that its timers fire meanwhile. The writes to maps come
/// first. The last node starts late, so that the timers of the others are running when `topology` comes.
fn early_stalls(
    turn: usize,
    nodes: usize,
    known: &Knowledge,
    rng: &mut RngStream,
) -> Vec<PlannedStall> {
    let map_writes: Vec<_> = known
        .map_writes
        .iter()
        .filter(|site| known.idle_sites.contains(site))
        .collect();
    let of_node = |node: usize| {
        let stall = |location: &str, millis| PlannedStall {
            node: NodeId(node as u32),
            from: Duration::ZERO,
            location: location.to_owned(),
            duration: Duration::from_millis(millis),
        };
        // A node is stalled for at most half of a second.
        match (
            &known.entry,
            map_writes.get(turn * (nodes - 1).max(1) + node),
        ) {
            (Some(entry), _) if node > 0 && node == nodes - 1 => vec![stall(entry, 240)],
            // Go detects nothing while a map is empty, so further writes are held too. A thread is not held twice in
            // a row at one location, but a loop passes the start of the line in between.
            (_, Some(write)) => {
                let line = write.trim_end_matches("+map");
                std::iter::repeat_n([stall(line, 1), stall(write, 160)], 3)
                    .flatten()
                    .collect()
            }
            (_, None) => vec![stall(
                &known.idle_sites[rng.index(known.idle_sites.len())],
                480,
            )],
        }
    };
    (0..nodes).flat_map(of_node).collect()
}

/// Turns some polls into assignments of the key that was last sent to. Clients list and commit offsets only after an
/// assignment, which Maelstrom's generator draws once in 64 operations.
fn assign_often(operations: &mut [PlannedOperation], rng: &mut RngStream) {
    let mut key = None;
    for operation in operations {
        match (operation.function, &key) {
            (Function::Send, _) => key = super::focus::keys(operation).first().copied().cloned(),
            (Function::Poll, Some(key)) if rng.chance(0.4) => {
                (operation.function, operation.value) =
                    (Function::Assign, Value::Vector(vec![key.clone()]).into());
            }
            _ => {}
        }
    }
}
