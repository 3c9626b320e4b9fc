//! The nodes' launch times.
//!
//! Maelstrom launches all nodes in parallel, one thread each. The threads compete for the processors, so the
//! processes start at different times. The nodes' periodic timers keep these offsets for the whole run, which
//! affects latency: a batch may arrive just before the receiver's timer fires in one run, and just after it
//! in another.
//!
//! The launch times are not evenly spread. They also depend on the nodes' order, since the threads start in
//! that order (except for the first node, which has more to set up). So this module replays whole recorded
//! launches.
//!
//! The recorded times are those of native programs. In simulated time, `bench-test`'s `process::startup` adds
//! the start-up time of an interpreter or a virtual machine.

use std::time::Duration;

use crate::address::NodeId;
use crate::rng_streams::{RngStream, StreamPurpose};

/// One recorded launch per line: the start times of nodes `n0` to `n24` relative to the earliest, in units of
/// 0.1 ms. Recorded with Maelstrom v0.2.4 on a 2-core machine.
///
/// The times come from the runs' journals: the phase of a node's periodic timer (period 100 to 800 ms) gives
/// the start of its process. On a quieter machine, Maelstrom's log lines about the launches spread over 28,
/// 57 and 75 ms in a similar order.
///
/// Launch times have a large effect on the results. At 100 ms, the median latencies of simulated runs that
/// use the same recorded launch agree within 20 ms. With different launches they differ by up to 150 ms, as
/// do those of real runs.
const RECORDED: &str = include_str!("../data/launches.csv");

/// Returns each node's launch time, earliest first and starting at zero. The seed selects a recorded launch.
///
/// For node counts other than 25, the recorded times are interpolated. They are also scaled in proportion to
/// the node count, because every node takes the same processor time to launch.
pub fn schedule(nodes: usize, seed: u64) -> Vec<(Duration, NodeId)> {
    let chosen = RngStream::new(seed, StreamPurpose::Launch).index(RECORDED.lines().count());
    let recorded = RECORDED.lines().nth(chosen).unwrap_or_default().split(',');
    let recorded: Vec<usize> = recorded
        .map(|time| time.parse().expect("a whole number"))
        .collect();
    let mut launches: Vec<(Duration, NodeId)> = (0..nodes)
        .map(|node| (offset(&recorded, node, nodes), NodeId(node as u32)))
        .collect();
    launches.sort_unstable();
    let first = launches.first().map_or(Duration::ZERO, |&(at, _)| at);
    for (at, _) in &mut launches {
        *at -= first;
    }
    launches
}

/// Interpolates the recorded time at the node's relative position, and scales it by the node count.
fn offset(recorded: &[usize], node: usize, nodes: usize) -> Duration {
    let steps = (nodes - 1).max(1);
    let position = node * (recorded.len() - 1);
    let (index, rest) = (position / steps, position % steps);
    let (here, next) = (
        recorded[index],
        recorded[(index + 1).min(recorded.len() - 1)],
    );
    let tenths = (here * (steps - rest) + next * rest) / steps;
    Duration::from_micros((tenths * 100 * nodes / recorded.len()) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_node_is_launched_once_and_the_first_at_once() {
        for nodes in [0, 1, 2, 24, 25, 26, 100, 1_000] {
            let launches = schedule(nodes, 3);
            assert!(launches.first().is_none_or(|&(at, _)| at.is_zero()));
            assert!(launches.is_sorted_by_key(|&(at, _)| at));
            let mut launched: Vec<u32> = launches.iter().map(|&(_, node)| node.0).collect();
            launched.sort_unstable();
            assert_eq!(launched, (0..nodes as u32).collect::<Vec<_>>());
        }
    }

    #[test]
    fn twenty_five_nodes_are_launched_as_recorded() {
        let launches = RECORDED
            .lines()
            .map(|launch| launch.split(',').map(|at| at.parse().unwrap()).collect());
        let launches: Vec<Vec<u64>> = launches.collect();
        assert!(
            launches
                .iter()
                .all(|launch| launch.len() == 25 && launch.contains(&0))
        );
        for seed in 0..50 {
            let mut own = schedule(25, seed);
            own.sort_unstable_by_key(|(_, node)| node.index());
            let own: Vec<u64> = own
                .iter()
                .map(|(at, _)| at.as_micros() as u64 / 100)
                .collect();
            assert!(launches.contains(&own), "seed {seed}");
        }
    }

    #[test]
    fn more_nodes_take_longer() {
        let spread = |nodes| {
            schedule(nodes, 1)
                .last()
                .map_or(0.0, |&(at, _)| at.as_secs_f64())
        };
        let ratio = spread(100) / spread(25);
        assert!((3.5..=4.0).contains(&ratio), "{ratio}");
    }

    #[test]
    fn a_seed_decides_the_order() {
        let order = |seed| {
            schedule(25, seed)
                .into_iter()
                .map(|(_, node)| node)
                .collect::<Vec<_>>()
        };
        assert_eq!(order(1), order(1));
        assert!((2..20).any(|seed| order(seed) != order(1)));
    }
}
