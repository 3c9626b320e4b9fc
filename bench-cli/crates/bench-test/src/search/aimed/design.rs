//! The designs of node that need different runs, and the times of those runs.

use std::time::Duration;

use bench_harness::rng_streams::RngStream;
use bench_harness::settings::{Latency, LatencyDistribution, WorkloadKind};

use crate::search::knowledge::Knowledge;
use crate::search::trial::choose;

pub(super) const MIN_PACE: Duration = Duration::from_millis(100);
const MAX_PACE: Duration = Duration::from_secs(4);
const MAX_LATENCY_MS: u64 = 300;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Design {
    /// A new cluster talks for a while before it completes an operation, as in Raft.
    Leader,
    /// A replicated `lin-kv` store that answers at once, as with Paxos for each key.
    Quorum,
    Other,
}

pub(super) struct Shape {
    /// About how long the nodes take to recover from a fault.
    pub(super) pace: Duration,
    pub(super) latency: Latency,
    /// The number of requests in that time. Few leave the processor to the faults.
    pub(super) requests: f64,
    /// The number of rules.
    pub(super) rules: usize,
}

impl Design {
    pub(super) fn guess(workload: WorkloadKind, known: &Knowledge) -> Design {
        match () {
            () if !known.messages.has_peer_traffic() => Design::Other,
            () if known.election_time().is_some() => Design::Leader,
            () if workload == WorkloadKind::LinKv => Design::Quorum,
            () => Design::Other,
        }
    }

    pub(super) fn draw_shape(self, known: &Knowledge, rng: &mut RngStream) -> Shape {
        let millis = Duration::from_millis;
        let pace = match known.election_time() {
            Some(time) => millis((time.as_millis() as u64 / 8) * 10).min(MAX_PACE),
            None if self == Design::Quorum => MIN_PACE * choose(rng, &[1, 1, 1, 20]),
            None => MIN_PACE * choose(rng, &[1, 3, 10]),
        };
        let (latency, requests, rules): (u64, &[f64], &[usize]) = match self {
            // A quick network leaves many round trips between two elections.
            Design::Leader => (
                pace.as_millis() as u64 / choose(rng, &[40, 100]),
                &[4.0, 8.0],
                &[2, 3, 3],
            ),
            // Without a leader, it is the requests that compete, so they must overlap.
            Design::Quorum => (
                (pace.as_millis() as u64 / choose(rng, &[4, 10])).min(MAX_LATENCY_MS),
                &[1.5, 3.0],
                &[1, 2],
            ),
            Design::Other => (choose(rng, &[0, 2, 10]), &[3.0, 6.0, 12.0], &[1, 2, 3]),
        };
        // Random latencies would make each deletion change the next election, and so keep a plan from shrinking.
        let distribution = if self == Design::Leader {
            LatencyDistribution::Constant
        } else {
            LatencyDistribution::Exponential
        };
        let latency = Latency {
            mean: millis(latency),
            distribution,
        };
        Shape {
            pace,
            latency,
            requests: choose(rng, requests),
            rules: choose(rng, rules),
        }
    }
}
