//! The one procedure that proves a node correct at a configuration. Searches only propose configurations.
//!
//! ```text
//! the planner's line ─┐
//! tune's race ────────┼─► a configuration ─► prove ─► proven | rejected | the node is faulty | more runs are needed
//! confirm, a gate ────┘
//! ```
//!
//! | module | what it decides |
//! |---|---|
//! | `blame` | whether the tried value explains a failure on a healthy network |
//! | `missing` | the runs that a proof still needs |
//!
//! Whether the figures of a configuration meet the limits is up to [`Judge`](super::passing::Judge).

mod blame;
pub(crate) mod missing;

use super::SweepRuns;
use super::conclusions::is_tried_with_partitions;
use super::runs::{Cuts, Design};
use crate::compat::has_ended_before_long_cuts;
use crate::record::RunRecord;
use crate::spec::{Limits, RunSpec};

/// What the runs of a sweep prove about one configuration, apart from its figures.
#[derive(Clone, Copy, Debug)]
pub enum Proof<'a> {
    Proven,
    /// This run has failed, and no timeout is shown to avoid that. `cuts` are its partitions, if it had any.
    Faulty {
        failure: &'a RunRecord,
        cuts: Option<Cuts>,
    },
    /// This run with partitions has failed because of the configuration's values.
    Rejected(&'a RunRecord),
    /// Something went wrong in this run, and it is not known whether the node is to blame.
    Unexplained(&'a RunRecord),
    LacksPartitions,
}

impl Proof<'_> {
    /// Returns whether the node fails even on a healthy network.
    pub fn shows_bug(self) -> bool {
        matches!(self, Proof::Faulty { cuts: None, .. })
    }
}

/// Says what `sweep` proves about the configuration of `run`. `limits` tell whether it needs runs with partitions.
pub fn prove<'a>(sweep: &'a SweepRuns, run: &RunSpec, limits: &Limits) -> Proof<'a> {
    let is_on_line = |failure: &&RunRecord| failure.run.is_on_line_of(run);
    if let Some(failure) = sweep.faults().into_iter().find(is_on_line) {
        return Proof::Faulty {
            failure,
            cuts: None,
        };
    }
    if let Some(failure) = sweep.failure_of_design(run) {
        if sweep.has_lost_reference(failure) {
            return Proof::Unexplained(failure);
        }
        return Proof::Faulty {
            failure,
            cuts: Some(Cuts::of(&failure.run)),
        };
    }

    let mut of_values = sweep.failures_of_patches(run).into_iter();
    if let Some(failure) = of_values.find(|failure| failure.run.batch_timeout == run.batch_timeout)
    {
        return Proof::Rejected(failure);
    }
    if let Some(failure) = sweep.unexplained().into_iter().find(is_on_line) {
        return Proof::Unexplained(failure);
    }

    let required = required_partitions(run, limits, sweep);
    if required
        .iter()
        .all(|run| sweep.partitioned(run).is_some_and(RunRecord::is_ok))
    {
        Proof::Proven
    } else {
        Proof::LacksPartitions
    }
}

/// Lists the runs with partitions that the configuration of `run` must pass, since 3d and 3e build on 3c.
fn required_partitions(run: &RunSpec, limits: &Limits, sweep: &SweepRuns) -> Vec<RunSpec> {
    let applies = !limits.challenge().is_empty()
        && sweep.design == Design::OWN
        && sweep.spec.as_ref().is_some_and(is_tried_with_partitions);
    if !applies || sweep.has_only_record_of_partitions() {
        return Vec::new();
    }

    let kinds: &[Cuts] = if has_ended_before_long_cuts(sweep) {
        &[Cuts::Short]
    } else {
        &Cuts::ALL
    };
    kinds.iter().filter_map(|cuts| cuts.apply(run)).collect()
}
