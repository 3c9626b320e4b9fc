//! Holds the planner's shortcuts against whole runs, on nodes whose design and bug are known.
//!
//! SQLite runs its tests with its optimisations on and off in the same way. The nodes are in the crate `test-family`.

mod checks;
mod partitions;
mod sample;
mod steady_state;
mod subject;
mod versions;

use std::sync::LazyLock;

use bench_data::record::Metric;
use bench_data::spec::Limits;
use bench_evidence::causes::Defect;
use bench_evidence::parallel::{cores, in_parallel};
use test_family::{BatchContent, Bug, Design, Replies, Sends};

use self::checks::Examination;
use self::subject::Size;

/// The smallest runs whose initial run and probes are short.
static SMALL: LazyLock<Size> = LazyLock::new(|| Size {
    settings: &[
        ("node_count", "4"),
        ("rate", "50"),
        ("time_limit", "6s"),
        ("recovery", "4s"),
    ],
    timeouts: "120,300,800",
    limits: Limits::of_3e(),
});

/// As at the size of 3e, a node that does not batch has too many messages. Only a challenge asks for partitions.
static SMALL_AND_TIGHT: LazyLock<Size> = LazyLock::new(|| Size {
    limits: Limits {
        challenge: None,
        ..Limits::of_3e().with(Metric::MsgsPerOp, Some(2.0))
    },
    ..SMALL.clone()
});

static CHALLENGE: LazyLock<Size> = LazyLock::new(|| Size {
    settings: &[],
    timeouts: "120,300,500,800",
    limits: Limits::of_3e(),
});

/// A recommended value should pass 95 % of fresh runs, so a large sample has some misses.
const MISS_PERCENT: usize = 5;

/// Gives the tight limits to the nodes that may need a batcher, or have too many messages for their timer.
fn small(design: Design) -> &'static Size {
    let is_costly = design.sends == Sends::AtOnce || design.replies == Replies::WithNextBatch;
    if is_costly && !design.has(Defect::OmitsValue) {
        &SMALL_AND_TIGHT
    } else {
        &SMALL
    }
}

/// `miss_percent` of the recommended values may miss in a fresh run.
fn examine(designs: &[Design], size: fn(Design) -> &'static Size, seed: u64, miss_percent: usize) {
    let mut examinations = Vec::new();
    in_parallel(
        cores().get(),
        designs.iter(),
        |design| Examination::new(*design, size(*design), seed),
        |examination| {
            examinations.push(examination);
            true
        },
    );
    let planted = designs
        .iter()
        .filter(|design| matches!(design.bug, Some(Bug::Has(_))))
        .count();
    let found = examinations
        .iter()
        .filter(|examination| examination.has_found_cause)
        .count();
    let faulty = examinations
        .iter()
        .filter(|examination| !examination.faults.is_empty())
        .count();
    println!(
        "{faulty} of {} nodes have a wrong result; {found} of {planted} planted causes are found",
        designs.len()
    );
    let missed = examinations
        .iter()
        .filter(|examination| examination.misses_fresh_run);
    let missed: Vec<Design> = missed.map(|examination| examination.design).collect();
    let recommended = examinations
        .iter()
        .filter(|examination| examination.has_recommendation)
        .count();
    println!(
        "{} of {recommended} recommended values miss in a fresh run",
        missed.len()
    );
    let faults: Vec<String> = examinations
        .into_iter()
        .flat_map(|examination| examination.faults)
        .collect();
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert!(
        100 * missed.len() <= miss_percent * recommended,
        "{missed:#?}"
    );
    assert!(5 * found >= 4 * planted);
}

#[test]
fn slow_no_shortcut_changes_a_verdict_for_any_pair_of_choices() {
    examine(&sample::with_each_pair(1), small, 1, 0);
}

#[test]
fn slow_a_node_without_a_timer_passes_if_it_has_room() {
    let mut designs = Design::all();
    designs.retain(|design| !design.has_timer() && design.bug.is_none());
    examine(&designs, small, 2, 0);
}

#[test]
#[ignore = "slow: make statistical"]
fn statistical_no_correct_node_is_accused() {
    let mut designs = Design::all();
    designs.retain(|design| design.bug.is_none());
    examine(&designs, small, 2, MISS_PERCENT);
}

#[test]
#[ignore = "slow: make statistical"]
fn statistical_other_samples_keep_their_verdicts() {
    examine(
        &[3, 4].map(sample::with_each_pair).concat(),
        small,
        3,
        MISS_PERCENT,
    );
}

#[test]
#[ignore = "slow: make statistical"]
fn statistical_verdicts_hold_at_the_size_of_3e() {
    let mut designs = sample::shuffled(5);
    // The plain sweeps of the others have gigabytes of messages.
    designs.retain(|design| {
        let is_light = design.content == BatchContent::New
            || design.content != BatchContent::WholeState && design.sends != Sends::AtOnce;
        is_light && matches!(design.bug, None | Some(Bug::LosesLate))
    });
    examine(&designs[..8], |_| &CHALLENGE, 5, MISS_PERCENT);
}
