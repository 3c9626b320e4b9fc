//! The size of a run, in the units that its faults are measured in.

use std::ops::Range;
use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::rng_streams::RngStream;
use bench_harness::schedule::FaultTarget;
use bench_harness::settings::{Faults, Settings};

use crate::search::knowledge::Knowledge;

#[derive(Clone, Copy, Debug)]
pub(super) struct Scale {
    pub(super) nodes: usize,
    /// About how long the nodes take to recover from a fault, for example by an election.
    pub(super) pace: Duration,
    pub(super) round_trip: Duration,
    /// Faults begin from this time on, for `length`.
    pub(super) start: Duration,
    pub(super) length: Duration,
    pub(super) allowed: Faults,
    /// For each rule, since a restart costs as much as a hundred messages, and that of a script far more.
    pub(super) max_restarts: u32,
}

impl Scale {
    pub(super) fn new(
        settings: &Settings,
        known: &Knowledge,
        allowed: Faults,
        pace: Duration,
        time: Range<Duration>,
    ) -> Scale {
        Scale {
            nodes: settings.node_count,
            pace,
            round_trip: 2 * (settings.latency.mean + Duration::from_millis(1)),
            start: time.start,
            length: time.end - time.start,
            allowed,
            max_restarts: if known.is_script { 6 } else { 36 },
        }
    }

    pub(super) fn targets(self) -> impl Iterator<Item = FaultTarget> {
        (0..self.nodes as u32).map(NodeId).map(FaultTarget::Node)
    }

    pub(super) fn shuffled_nodes(self, rng: &mut RngStream) -> Vec<NodeId> {
        let mut nodes: Vec<NodeId> = (0..self.nodes as u32).map(NodeId).collect();
        rng.shuffle(&mut nodes);
        nodes
    }
}
