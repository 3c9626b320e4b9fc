//! What a sweep remembers of the planner's choices.

use std::path::PathBuf;

use bench_data::spec::{Limits, Node, SweepSpec};
use serde::{Deserialize, Serialize};

use super::NodeVariant;

/// A command that chooses its runs as it goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Searcher {
    Sweep,
    Tune,
}

/// What the planner may choose, because the user has left out the flag that would fix it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PlanningOptions {
    /// `--batch-timeout` was left out, so the search may go beyond the default timeouts.
    #[serde(rename = "of_timeouts")]
    pub may_choose_timeouts: bool,
    /// `--runs`, `--batch-timeout` and `--fail-if` were left out, so the planner may skip listed runs, or add repetitions.
    #[serde(rename = "of_runs")]
    pub may_choose_runs: bool,
    /// `--topology` was left out, so the planner may add a forecast on `tree4`.
    #[serde(rename = "of_topology")]
    pub may_choose_topology: bool,
    /// `--answer-only` was given, so the runs that only the plots need are skipped.
    #[serde(rename = "skips_rest")]
    pub answer_only: bool,
    /// This command or an earlier one had `--answer-only` for a node that gets its timeout from outside. Such a node is
    /// otherwise measured only at the listed timeouts.
    #[serde(rename = "searches", skip_serializing_if = "std::ops::Not::not")]
    pub wants_search: bool,
}

/// Why a sweep does not make all its listed runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SkipReason {
    /// The user has given `--answer-only`.
    OnRequest,
    /// The node fails as it is written, or in a way that its timeout does not explain.
    Fails,
    /// The node as it is written misses a limit by so much that other timeouts would tell nothing.
    ClearMiss,
    /// The varied constant is not a batch timeout: it delays no broadcast value, and none of its settings meets the
    /// limits.
    NoBatchTimeout,
    /// The node sends so many messages that its first run was stopped.
    Storm,
}

/// An update to the stored list of checks that confirm a timeout, for one node variant and one set of limits.
#[derive(Clone, Debug, PartialEq)]
pub struct Revision {
    pub variant: NodeVariant,
    pub limits: Limits,
    /// The folders of the checks that now count as confirmations, with the best one last.
    pub confirmed: Vec<PathBuf>,
    /// The folders of the checks that no longer count as confirmations.
    pub withdrawn: Vec<PathBuf>,
}

/// Returns whether the answers of `spec` to 3d and 3e get a run with partitions, since both challenges build on 3c.
pub fn is_tried_with_partitions(spec: &SweepSpec) -> bool {
    let names_challenge = spec.limits.iter().any(|limits| limits.challenge.is_some());
    spec.node != Node::Bundled && (names_challenge || spec.has_source())
}
