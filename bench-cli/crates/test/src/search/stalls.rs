//! Runs that look for races: a burst of overlapping requests, while threads are held at random lines.

use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::rng_streams::{Purpose, RngStream};
use bench_harness::scenario::{PlannedStall, Scenario};
use bench_harness::settings::{Concurrency, MessageFaults, Nemesis, Noise, Settings};

use super::Search;
use super::explorer::Candidate;
use super::knowledge::Knowledge;
use super::trial::{choose, has_keys};

const OPERATIONS: usize = 120;
const STALLS_PER_NODE: usize = 50;
/// Long enough for the next requests to arrive, and short against any timeout.
const MAX_EXTRA_STALL_MS: u64 = 12;
/// The delay of some bursts, for nodes that must first elect a leader.
const WARM_UP: Duration = Duration::from_secs(3);

impl Search {
    pub(super) fn draw_stalls(&self, number: u64, known: &Knowledge) -> Candidate {
        let mut trial = self.draw(number);
        let rng = &mut RngStream::new(!trial.seed, Purpose::Soak);
        let node_count =
            if self.has_all_nodes { trial.settings.node_count } else { choose(rng, &[1, 2, 2, 3]) };
        let mut settings = Settings {
            node_count: node_count.min(self.settings.node_count),
            concurrency: Concurrency::PerNode(choose(rng, &[2, 4, 6])),
            // The slow rate spreads requests over a node's timers.
            rate: choose(rng, &[60.0, 400.0, 1_000.0, 1_000.0]),
            time_limit: Duration::from_secs(2),
            noise: Noise::Idle,
            nemesis: Nemesis::default(),
            message_faults: MessageFaults::default(),
            // A stalled node may miss its own deadlines, and say so.
            availability: None,
            ..trial.settings
        };
        settings.latency.mean = settings.latency.mean.min(Duration::from_millis(choose(rng, &[0, 0, 5])));
        if has_keys(&settings) {
            // Many fresh keys exercise the code that creates them.
            settings.key_count = choose(rng, &[1, 1, 2]);
            settings.max_writes_per_key = choose(rng, &[2, 4, 16]);
        }
        (trial.settings, trial.output_kill) = (settings, None);
        let trial = self.normalise(trial);

        let mut operations = Scenario::generate_operations(&trial.settings, trial.seed);
        operations.truncate(OPERATIONS);
        let start = choose(rng, &[Duration::ZERO, Duration::ZERO, WARM_UP]);
        operations.iter_mut().for_each(|operation| operation.at += start);

        // Stalls at all lines slow every handler alike, which hides some races. So most runs take a subset.
        let mut sites: Vec<&String> = known.sites.iter().collect();
        rng.shuffle(&mut sites);
        sites.truncate(sites.len().div_ceil(choose(rng, &[1, 2, 4])));
        let nodes = trial.settings.node_count;
        let count = if operations.is_empty() { 0 } else { STALLS_PER_NODE * nodes.min(3) };
        let stalls = (0..count).map(|_| {
            let operation = &operations[rng.index(operations.len())];
            PlannedStall {
                node: NodeId((operation.client % nodes) as u32),
                // Initialisation runs only once, so it needs stalls that wait from the beginning.
                from: if rng.chance(0.15) { start } else { operation.at },
                location: sites[rng.index(sites.len())].clone(),
                duration: Duration::from_millis(
                    known.min_stall.div_ceil(1_000_000) + rng.below(MAX_EXTRA_STALL_MS),
                ),
            }
        });
        let mut scenario = Scenario { stalls: stalls.collect(), operations, faults: Vec::new() };
        scenario.sort();
        Candidate::planned(trial, scenario)
    }
}
