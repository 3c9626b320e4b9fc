//! The five laws of a sweep's folder, on random sequences of commands.
//!
//! The first two hold while the node's code is unchanged, and without `--force` or `--retry-failed`.
//!
//! 1. A repeated command does nothing new. After an interruption, it finishes the job. Once the sweep has finished, it
//!    repeats only runs that the machine has spoiled, cancels no run, and exits with the same status.
//! 2. Nothing is measured that nobody asked for. A command makes the runs of the values that it lists, or without a list
//!    the missing runs of earlier commands.
//! 3. Only the user lowers the number of runs. A new timeout gets at least the last `--runs` that was typed.
//! 4. A command says which stored flags it keeps or drops, unless they were typed again or have their default value.
//! 5. Each suggested command runs as it is printed. It does what the message says, and keeps `--fail-if`.
//!
//! A stand-in for Maelstrom makes the runs, so that a test can count them and press Ctrl-C in any of them. The [`ledger`] knows
//! what was asked for. A failing test prints its commands with their screens.

mod folder;
mod ledger;
mod steps;

use proptest::prelude::*;

use self::folder::{Folder, Node};
use self::steps::{Change, Step};

fn live(node: Node, steps: &[Step]) {
    live_with_seed(node, steps, 1);
}

/// The `seed` decides which configurations a sample has.
fn live_with_seed(node: Node, steps: &[Step], seed: u32) {
    let mut folder = Folder::new(node, seed);
    for step in steps {
        folder.take(*step);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { max_shrink_iters: 0, ..test_helpers::props::config(12) })]

    #[test]
    fn slow_every_sequence_of_commands_obeys_the_laws(node in steps::node(), steps in steps::sequence(), seed in any::<u32>()) {
        live_with_seed(node, &steps, seed);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { max_shrink_iters: 0, ..test_helpers::props::config(400) })]

    #[test]
    #[ignore = "statistical"]
    fn statistical_many_more_sequences_obey_the_laws(node in steps::node(), steps in steps::sequence(), seed in any::<u32>()) {
        live_with_seed(node, &steps, seed);
    }
}

#[test]
fn slow_an_interrupted_addition_is_still_an_addition_when_it_is_repeated() {
    let steps = [
        Step::stopped(Change::MoreRuns, 3),
        Step::stopped(Change::AddTimeout, 1),
        Step::Repeat,
        Step::whole(Change::Nothing),
    ];
    live(Node::Bundled, &steps);
}

#[test]
fn slow_a_timeout_that_is_added_to_a_sample_or_to_one_series_asks_for_nothing_else() {
    for first in [Change::Sample, Change::Nothing] {
        let steps = [first, Change::AddTimeoutToOneSeries, Change::MoreRuns].map(Step::whole);
        live(Node::Bundled, &steps);
    }
}

#[test]
fn slow_interrupted_runs_of_a_grid_with_a_gap_are_remembered() {
    let steps = [
        Step::whole(Change::Nothing),
        Step::whole(Change::AddTimeoutToOneSeries),
        Step::stopped(Change::MoreRuns, 2),
        Step::whole(Change::Nothing),
    ];
    live(Node::Bundled, &steps);
}

#[test]
fn slow_an_addition_to_an_unfinished_sweep_multiplies_nothing() {
    let steps = [
        Step::stopped(Change::Nothing, 5),
        Step::whole(Change::AddTimeoutWithRuns(3)),
        Step::whole(Change::Nothing),
    ];
    live(Node::Bundled, &steps);
}

#[test]
fn slow_a_shorter_list_cancels_runs_of_a_sample_that_is_the_whole_grid() {
    let steps = [
        Step::stopped(Change::MoreRuns, 3),
        Step::stopped(Change::Sample, 3),
        Step::whole(Change::ListSome(0b110)),
        Step::whole(Change::Nothing),
    ];
    live(Node::Program, &steps);
}

#[test]
fn slow_the_commands_that_undo_a_cancellation_leave_the_rest_of_the_plan_alone() {
    for first in [Change::Nothing, Change::Sample] {
        for cancelling in [Change::ListSome(0b1), Change::AddTimeoutWithRuns(1)] {
            let steps = [
                Step::whole(first),
                Step::stopped(Change::MoreRuns, 1),
                Step::stopped(cancelling, 1),
                Step::Paste(0),
            ];
            live(Node::Bundled, &steps);
        }
    }
}

#[test]
fn slow_a_further_series_of_an_unfinished_sample_leaves_nothing_to_its_repetition() {
    let steps = [
        Step::whole(Change::Sample),
        Step::stopped(Change::AddTimeout, 1),
        Step::whole(Change::AddSeries),
    ];
    live(Node::Bundled, &steps);
}

#[test]
fn slow_the_timeouts_that_are_advised_with_a_spec_get_its_runs() {
    let fewer_runs = Step::Sweep {
        change: Change::FewerRuns,
        has_gate: false,
        stop_at: None,
    };
    live(
        Node::Program,
        &[Step::whole(Change::Nothing), fewer_runs, Step::Paste(0)],
    );
}

#[test]
fn slow_a_drop_does_not_draw_a_sample_again() {
    let steps = [
        Change::Sample,
        Change::AddTimeout,
        Change::AddTimeout,
        Change::Drop(1),
    ];
    // With this seed, the sample grows to the whole grid, although 300 ms is never asked for.
    live_with_seed(Node::Program, &steps.map(Step::whole), 3_673_738_393);
}

#[test]
fn slow_neither_cancelling_nor_dropping_lowers_the_runs() {
    let steps = [
        Step::stopped(Change::MoreRuns, 8),
        Step::whole(Change::ListSome(0b1)),
        Step::whole(Change::Drop(0)),
        Step::whole(Change::AddTimeout),
    ];
    live(Node::Program, &steps);
}

#[test]
fn slow_the_advice_of_a_refusal_and_of_a_shorter_list_works() {
    let steps = [
        Step::stopped(Change::MoreRuns, 5),
        Step::whole(Change::ListSome(0b11)),
        Step::Paste(0),
        Step::whole(Change::OtherLatency),
        Step::Paste(1),
        Step::whole(Change::OtherLatency),
        Step::Paste(0),
        Step::whole(Change::AddTimeoutToOneSeries),
        Step::whole(Change::Edit),
    ];
    live(Node::Program, &steps);
}
