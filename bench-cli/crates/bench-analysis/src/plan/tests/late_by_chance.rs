//! The error rates of whole searches, for nodes that may be late by chance.

use std::time::Duration;

use bench_evidence::options::engine::EngineKind;

use crate::conclusions::Grade;
use crate::plan::examples::models::{LIMITS, LateNode};
use crate::plan::examples::rows::ExampleSweep;
use crate::{View, conclude};

/// A pass is false if its timeout misses the limits more often.
const MAX_MISS_RATE: f64 = 0.05;
/// A failure is false if some timeout misses them less often.
const MIN_MISS_RATE: f64 = 0.01;

#[derive(Debug, Default)]
struct Tally {
    false_passes: usize,
    false_failures: usize,
    undecided: usize,
    runs: usize,
}

/// Returns the share of runs at `ms` in which the node itself misses the limits.
fn miss_rate(node: LateNode, ms: u64) -> f64 {
    const RUNS: u64 = 400;
    let node = match node {
        LateNode::OnStallingMachine => LateNode::Pauses {
            ticks: f64::INFINITY,
            pause_ms: 0.0,
        },
        node => node,
    };
    let mut run = ExampleSweep::with_timer(ms, 0)
        .request
        .spec
        .first_run()
        .unwrap();
    run.batch_timeout = Some(Duration::from_millis(ms));
    let misses = (0..RUNS).filter(|seed| {
        run.seed = Some(*seed);
        !LIMITS.are_met_by(&node.measure(run.clone()))
    });
    misses.count() as f64 / RUNS as f64
}

fn tally(node: LateNode, searches: u64) -> Tally {
    let engine = match node {
        LateNode::OnStallingMachine => EngineKind::Embedded,
        _ => EngineKind::Simulated,
    };
    let can_pass = [50, 100, 300, 800, 1600]
        .into_iter()
        .any(|ms| miss_rate(node, ms) < MIN_MISS_RATE);

    let mut tally = Tally::default();
    for (seed, own_ms) in (0..searches).zip([50, 300, 1000].into_iter().cycle()) {
        let sweep = ExampleSweep::new(Some(own_ms), 1000 * seed, engine).answer_only();
        let sweep = sweep.searched(&|run| node.measure(run));
        let conclusions = conclude(&sweep.attempts, View::new(&sweep.request.limits));
        match conclusions.answers()[0].outcome.grade() {
            Grade::Passed => {
                let rate = miss_rate(node, sweep.answer_ms().unwrap());
                tally.false_passes += usize::from(rate > MAX_MISS_RATE);
            }
            Grade::Undecided => tally.undecided += 1,
            Grade::Missed | Grade::Failed => tally.false_failures += usize::from(can_pass),
        }
        tally.runs += sweep.run_count();
    }
    tally
}

#[test]
fn a_growing_tail_and_a_plain_overload_get_their_patch() {
    for node in [LateNode::RandomGossip, LateNode::Overloaded] {
        let tally = tally(node, 6);
        assert_eq!(tally.false_failures + tally.undecided, 0, "{node:?}");
    }
}

#[test]
#[ignore = "slow: make statistical"]
fn error_rates_for_nodes_that_are_late_by_chance() {
    const SEARCHES: u64 = 72;
    // False passes, as results/statistics.md has them.
    const MOST_FALSE_PASSES: [usize; LateNode::ALL.len()] = [0, 12, 2, 16, 0, 17, 0, 2, 0];
    let tallies = LateNode::ALL.map(|node| tally(node, SEARCHES));
    for (node, tally) in LateNode::ALL.iter().zip(&tallies) {
        println!("{node:?}: {tally:?}");
    }
    for (tally, most) in tallies.iter().zip(MOST_FALSE_PASSES) {
        assert!(tally.false_passes <= most, "{tally:?}");
        assert_eq!(tally.false_failures, 0, "{tally:?}");
    }
}
