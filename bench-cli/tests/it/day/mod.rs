//! A user's day: random sequences of sweeps, edits and pasted commands, held against a small model after each step.
//!
//! A failing test prints its seed, its steps and the last screen. `make props` runs more days.

mod desk;
mod figures;
mod grid;
mod screen;
mod steps;

use proptest::prelude::*;

use self::desk::{Design, Desk, Morning};
use self::steps::{Engine, Git, GridStep, Step, Sweep};

const SWEEP: Sweep = Sweep {
    is_named: true,
    is_answer_only: true,
};

fn live(morning: Morning, steps: &[Step]) {
    let mut desk = Desk::new(morning);
    for (index, step) in steps.iter().enumerate() {
        println!("step {index} of {morning:?} {steps:?}");
        desk.take(*step);
    }
}

proptest! {
    // Each attempt to shrink would take seconds.
    #![proptest_config(ProptestConfig { max_shrink_iters: 0, ..test_helpers::props::config(4) })]

    #[test]
    fn slow_no_day_loses_a_run_or_misleads(morning in steps::morning(), steps in steps::day()) {
        live(morning, &steps);
    }
}

#[test]
fn slow_a_comment_after_ctrl_c_an_undone_bug_and_the_next_challenge() {
    live(
        Morning::Empty,
        &[
            Step::ChangeChallenge,
            Step::Stop(SWEEP, 3),
            Step::Comment,
            Step::Sweep(SWEEP),
            Step::Edit(Design::Silent),
            Step::Sweep(SWEEP),
            Step::Paste,
            Step::Undo,
            Step::AddFile,
            Step::Sweep(SWEEP),
            Step::ChangeChallenge,
            Step::Comment,
            Step::Sweep(SWEEP),
            Step::Compare,
            Step::Paste,
            Step::PlotVersions,
        ],
    );
}

#[test]
fn slow_a_patch_and_another_engine_leave_no_old_failure() {
    live(
        Morning::Empty,
        &[
            Step::Edit(Design::TooPatient),
            Step::Sweep(SWEEP),
            Step::ApplyPatch,
            Step::PlotVersions,
            Step::Paste,
            Step::Sweep(SWEEP),
            Step::ChangeEngine(Engine::Maelstrom),
            Step::Sweep(SWEEP),
        ],
    );
}

#[test]
fn slow_ctrl_c_after_each_simulated_answer_is_a_way_to_work() {
    let stop = Step::Stop(SWEEP, 17);
    let with_maelstrom = Step::ChangeEngine(Engine::Maelstrom);
    live(
        Morning::Empty,
        &[
            with_maelstrom,
            stop,
            Step::Comment,
            stop,
            Step::ApplyPatch,
            Step::Sweep(SWEEP),
            Step::Paste,
        ],
    );
}

#[test]
fn slow_an_undone_edit_brings_back_a_version_of_an_earlier_release() {
    for morning in [Morning::OfB1f6f35f, Morning::OfC2a63c0a] {
        let mut desk = Desk::new(morning);
        for step in [Step::Undo, Step::Undo, Step::Sweep(SWEEP)] {
            desk.take(step);
        }
        assert!(desk.screen.text.contains("results/mine.v1 is copied"));
        assert_eq!(desk.folders().len(), 4);
        // Those releases made fewer runs with partitions.
        let mut runs = desk
            .screen
            .text
            .lines()
            .filter(|line| line.starts_with('['));
        assert!(
            runs.all(|run| run.contains("partition") || run.contains("cut off")),
            "{}",
            desk.screen.text
        );
    }
}

#[test]
fn slow_a_grid_that_grows_and_is_shared_has_one_fit_everywhere() {
    let steps = [
        GridStep::MoreRuns,
        GridStep::CommitFigure,
        GridStep::MoreTimeouts,
        GridStep::CommitRecord,
        GridStep::Clone,
        GridStep::OmitFlags,
        GridStep::FitRange,
        GridStep::CommitAll,
        GridStep::Plot,
        GridStep::CommitAll,
        GridStep::EditCell,
        GridStep::Merge,
        GridStep::Clone,
        GridStep::MoreTimeouts,
    ];
    live(Morning::Empty, &steps.map(Step::Grid));
}

#[test]
fn slow_git_replaces_and_removes_the_results() {
    let sweep = Step::Sweep(SWEEP);
    live(
        Morning::OfC2a63c0a,
        &[
            sweep,
            Step::Git(Git::CommitRows),
            Step::Git(Git::Switch),
            Step::Edit(Design::Direct),
            Step::Git(Git::CommitNode),
            sweep,
            Step::Git(Git::CommitRows),
            Step::Git(Git::Switch),
            sweep,
            Step::PlotVersions,
            Step::Edit(Design::Direct),
            sweep,
            Step::Git(Git::RestoreResults),
            sweep,
            Step::Compare,
            Step::Git(Git::Stash),
            sweep,
            Step::Git(Git::Clean),
            sweep,
            Step::Git(Git::CommitAll),
            Step::PlotVersions,
        ],
    );
}
