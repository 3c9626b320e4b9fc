//! What a user may do to a sweep's folder.

use proptest::prelude::*;

use super::folder::Node;

#[derive(Clone, Copy, Debug)]
pub enum Step {
    Sweep {
        change: Change,
        has_gate: bool,
        /// The run during which the user presses Ctrl-C.
        stop_at: Option<usize>,
    },
    /// Types the last command again.
    Repeat,
    /// Types one of the commands that the last screen has advised.
    Paste(usize),
    DeleteFolder,
}

/// What a command asks for, beyond the folder and the program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    Nothing,
    AddTimeout,
    AddTimeoutWithRuns(u32),
    AddTimeoutToOneSeries,
    MoreRuns,
    FewerRuns,
    /// Lists the stored timeouts whose bits are set.
    ListSome(u8),
    Sample,
    /// Drops the stored timeout with this index.
    Drop(usize),
    AddSeries,
    /// Lists the stored strategies, as `make sweep` does.
    ListStrategies,
    /// Replaces the latency, which is refused.
    OtherLatency,
    /// Edits the node, and types one of its two variables.
    Edit,
}

impl Step {
    pub fn whole(change: Change) -> Step {
        Step::Sweep {
            change,
            has_gate: true,
            stop_at: None,
        }
    }

    pub fn stopped(change: Change, run: usize) -> Step {
        Step::Sweep {
            change,
            has_gate: true,
            stop_at: Some(run),
        }
    }
}

pub fn node() -> impl Strategy<Value = Node> {
    prop_oneof![2 => Just(Node::Bundled), 1 => Just(Node::Program)]
}

pub fn sequence() -> impl Strategy<Value = Vec<Step>> {
    prop::collection::vec(step(), 4..=8)
}

fn step() -> impl Strategy<Value = Step> {
    let sweep = (
        change(),
        any::<bool>(),
        prop::option::weighted(0.4, 1..6_usize),
    );
    prop_oneof![
        12 => sweep.prop_map(|(change, has_gate, stop_at)| Step::Sweep { change, has_gate, stop_at }),
        2 => Just(Step::Repeat),
        3 => (0..2_usize).prop_map(Step::Paste),
        1 => Just(Step::DeleteFolder),
    ]
}

fn change() -> impl Strategy<Value = Change> {
    prop_oneof![
        1 => Just(Change::Nothing),
        3 => Just(Change::AddTimeout),
        2 => (1..=3_u32).prop_map(Change::AddTimeoutWithRuns),
        2 => Just(Change::AddTimeoutToOneSeries),
        2 => Just(Change::MoreRuns),
        2 => Just(Change::FewerRuns),
        3 => (1..16_u8).prop_map(Change::ListSome),
        1 => Just(Change::Sample),
        3 => (0..4_usize).prop_map(Change::Drop),
        1 => Just(Change::AddSeries),
        1 => Just(Change::ListStrategies),
        1 => Just(Change::OtherLatency),
        1 => Just(Change::Edit),
    ]
}
