//! What a user does, and how often.

use proptest::prelude::*;

use super::desk::{Design, Morning};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Sweep {
    pub is_named: bool,
    pub is_answer_only: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Engine {
    Simulated,
    /// A stand-in for Maelstrom that agrees with simulated time.
    Maelstrom,
}

impl Engine {
    pub const ALL: [Engine; 2] = [Engine::Simulated, Engine::Maelstrom];
}

#[derive(Clone, Copy, Debug)]
pub enum Step {
    Sweep(Sweep),
    /// Ctrl-C, once so many runs have ended.
    Stop(Sweep, usize),
    Edit(Design),
    Comment,
    Undo,
    ApplyPatch,
    ChangeChallenge,
    ChangeEngine(Engine),
    /// Deletes the folder with this index, modulo their number.
    Delete(usize),
    AddFile,
    AddSweep,
    PlotVersions,
    /// Gates the latest sweep against the one before.
    Compare,
    /// Runs each command that the last screen has printed.
    Paste,
    Git(Git),
    Grid(GridStep),
}

/// Work on a grid of the bundled node. Each `sweep` has only the flag that its step is about.
#[derive(Clone, Copy, Debug)]
pub enum GridStep {
    MoreRuns,
    MoreTimeouts,
    /// Repeats the sweep with nothing but its name.
    OmitFlags,
    EditCell,
    Plot,
    FitRange,
    CommitAll,
    CommitRecord,
    /// Commits one plot, without the report.
    CommitFigure,
    Merge,
    /// Commits the record, and goes on in a clone.
    Clone,
}

impl GridStep {
    const ALL: [GridStep; 11] = [
        GridStep::MoreRuns,
        GridStep::MoreTimeouts,
        GridStep::OmitFlags,
        GridStep::EditCell,
        GridStep::Plot,
        GridStep::FitRange,
        GridStep::CommitAll,
        GridStep::CommitRecord,
        GridStep::CommitFigure,
        GridStep::Merge,
        GridStep::Clone,
    ];
}

#[derive(Clone, Copy, Debug)]
pub enum Git {
    CommitNode,
    /// Commits the node with `sweep.toml` and `sweep.csv`, as the manual advises.
    CommitRows,
    CommitAll,
    /// Goes to the other of two branches.
    Switch,
    Stash,
    RestoreResults,
    Clean,
}

impl Git {
    const COMMITS: [Git; 3] = [Git::CommitNode, Git::CommitRows, Git::CommitAll];
    const BEFORE_SWEEP: [Git; 5] = [
        Git::CommitNode,
        Git::Switch,
        Git::Stash,
        Git::RestoreResults,
        Git::Clean,
    ];
}

pub fn morning() -> impl Strategy<Value = Morning> {
    prop_oneof![2 => Just(Morning::Empty), 1 => Just(Morning::OfF8b020d3), 1 => Just(Morning::OfB1f6f35f), 1 => Just(Morning::OfC2a63c0a)]
}

/// A day is a few rounds, each of some changes, a sweep, a look at its results, and some work on the grid.
pub fn day() -> impl Strategy<Value = Vec<Step>> {
    let commit = prop::option::of(prop::sample::select(&Git::COMMITS[..]).prop_map(Step::Git));
    let grid_step = prop::sample::select(&GridStep::ALL[..]).prop_map(Step::Grid);
    let round = (
        prop::collection::vec(change(), 1..=2),
        sweep(),
        look(),
        commit,
        prop::collection::vec(grid_step, 0..=2),
    )
        .prop_map(|(changes, sweep, look, commit, grid)| {
            [changes, vec![sweep], look, Vec::from_iter(commit), grid].concat()
        });
    prop::collection::vec(round, 3..=4).prop_map(|rounds| rounds.concat())
}

fn change() -> impl Strategy<Value = Step> {
    let design = prop::sample::select(
        &[
            Design::Direct,
            Design::Hub,
            Design::TooPatient,
            Design::Silent,
        ][..],
    );
    prop_oneof![
        4 => design.prop_map(Step::Edit),
        3 => Just(Step::Comment),
        3 => Just(Step::Undo),
        8 => prop::sample::select(&Git::BEFORE_SWEEP[..]).prop_map(Step::Git),
        2 => Just(Step::ApplyPatch),
        2 => Just(Step::ChangeChallenge),
        2 => prop::sample::select(&Engine::ALL[..]).prop_map(Step::ChangeEngine),
        1 => (0..4_usize).prop_map(Step::Delete),
        1 => Just(Step::AddFile),
        1 => Just(Step::AddSweep),
    ]
}

fn sweep() -> impl Strategy<Value = Step> {
    let flags = (prop::bool::weighted(0.8), prop::bool::weighted(0.85));
    (flags, prop::option::weighted(0.25, 1..=16_usize)).prop_map(
        |((is_named, is_answer_only), stop)| {
            let sweep = Sweep {
                is_named,
                is_answer_only,
            };
            stop.map_or(Step::Sweep(sweep), |runs| Step::Stop(sweep, runs))
        },
    )
}

fn look() -> impl Strategy<Value = Vec<Step>> {
    prop_oneof![
        Just(vec![]),
        Just(vec![Step::Paste]),
        Just(vec![Step::PlotVersions, Step::Paste]),
        Just(vec![Step::Compare, Step::Paste]),
    ]
}
