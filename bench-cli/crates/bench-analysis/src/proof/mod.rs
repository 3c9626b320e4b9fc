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
//! | `blame` | whether the node, a tried value or the machine has caused a failure |
//! | `controls` | what the control runs for a failure show |
//! | `control_failures` | which crashes and hangs of control runs are failures of their own |
//! | `extremes` | whether more of a tried timeout makes its failure certain |
//! | `late_values` | whether the timeout has made values late |
//! | `overload` | whether a timeout is too short for the node to keep up |
//! | `distance` | which timeouts are too near to one that breaks the node |
//! | `delays` | which runs are late by chance, and what follows for each timeout |
//! | `rare_delays` | whether a timeout has the clean runs that such a delay asks for |
//! | `stored_failures` | which failures of a finished sweep stay the node's without further control runs |
//! | `missing` | the runs that a proof still needs |
//!
//! Whether the figures of a configuration meet the limits is up to [`Judge`](super::passing::Judge).

mod blame;
#[cfg(test)]
mod chance_tests;
mod control_failures;
mod controls;
mod delays;
pub(crate) mod distance;
mod extremes;
mod late_values;
pub mod missing;
mod overload;
mod own_timeout;
mod rare_delays;
mod stored_failures;
#[cfg(test)]
pub(crate) mod tests;

use bench_data::record::RunRecord;
use bench_data::spec::{Limits, RunSpec};

pub use self::blame::{Blame, Symptom};
pub use self::delays::Delay;
pub(crate) use self::delays::{Cause, Delays};
use self::distance::Exclusion;
pub use self::distance::SAFETY_FACTOR;
pub(crate) use self::overload::Overload;
pub use self::rare_delays::{CLEAN_RUNS, CleanRuns, RareDelays};
use crate::SweepRuns;
use crate::runs::{Failure, PartitionKind};

/// What the runs of a sweep prove about one configuration, apart from its figures.
#[derive(Clone, Copy, Debug)]
pub enum Proof<'a> {
    Proven,
    /// This run has failed, and no timeout is shown to avoid that. `partition_kind` is present if it had partitions.
    Faulty {
        failure: &'a RunRecord,
        partition_kind: Option<PartitionKind>,
    },
    /// This run has failed because of the configuration's values.
    Rejected(&'a RunRecord),
    /// Something went wrong in this run, and it is not known whether the node is to blame.
    Unexplained(&'a RunRecord),
    LacksPartitions,
}

impl Proof<'_> {
    /// Returns whether the node fails even on a healthy network.
    pub(crate) fn shows_bug(self) -> bool {
        matches!(
            self,
            Proof::Faulty {
                partition_kind: None,
                ..
            }
        )
    }
}

/// Says what `sweep` proves about the configuration of `run`. `limits` tell whether it needs runs with partitions.
pub fn prove<'a>(sweep: &'a SweepRuns, run: &RunSpec, limits: &Limits) -> Proof<'a> {
    Prover::new(sweep).prove(run, limits)
}

/// Judges the failures of a sweep once, for a caller that proves many configurations.
pub(crate) struct Prover<'a> {
    sweep: &'a SweepRuns,
    /// The failures and hangs of the sweep's own variant. Those that say most about the node come first.
    failures: Vec<Failure<'a>>,
    exclusions: Vec<Exclusion<'a>>,
}

impl<'a> Prover<'a> {
    pub(crate) fn new(sweep: &'a SweepRuns) -> Prover<'a> {
        let mut failures = sweep.failures_and_hangs();
        let exclusions = failures
            .iter()
            .filter_map(|failure| Exclusion::new(failure, sweep))
            .collect();

        failures.retain(|failure| failure.attempt.variant == sweep.variant);
        failures.sort_by_key(|failure| (failure.blame, sweep.precedence(failure)));
        Prover {
            sweep,
            failures,
            exclusions,
        }
    }

    /// Does the same as [`prove`].
    pub(crate) fn prove(&self, run: &RunSpec, limits: &Limits) -> Proof<'a> {
        for failure in self.failures.iter().filter(|failure| failure.concerns(run)) {
            let record = failure.attempt.record;
            let partition_kind = failure.partition_kind();
            match failure.blame {
                Blame::Node => {
                    return Proof::Faulty {
                        failure: record,
                        partition_kind,
                    };
                }
                // The `Judge` counts such a failure among the runs of its configuration.
                Blame::Configuration if partition_kind.is_none() => {}
                Blame::Configuration | Blame::Parameters => return Proof::Rejected(record),
                Blame::Unexplained => return Proof::Unexplained(record),
                Blame::Machine => {}
            }
        }

        let mut exclusions = self.exclusions.iter();
        if let Some(exclusion) = exclusions.find(|exclusion| exclusion.rules_out(run, self.sweep)) {
            return Proof::Rejected(exclusion.failed);
        }

        let has_passed = |run: &RunSpec| self.sweep.partitioned(run).is_some_and(RunRecord::is_ok);
        if required_partitions(run, limits, self.sweep)
            .iter()
            .all(has_passed)
        {
            Proof::Proven
        } else {
            Proof::LacksPartitions
        }
    }

    /// Returns whether `failed` has a breaking timeout, from which `run` does not keep its distance.
    pub(crate) fn is_too_near(&self, run: &RunSpec, failed: &RunRecord) -> bool {
        self.exclusions
            .iter()
            .any(|exclusion| exclusion.failed.is(failed) && exclusion.is_too_near(run, self.sweep))
    }
}

/// Lists the runs with partitions that the configuration of `run` must pass, since 3d and 3e build on 3c.
fn required_partitions(run: &RunSpec, limits: &Limits, sweep: &SweepRuns) -> Vec<RunSpec> {
    let applies = limits.challenge.is_some() && sweep.has_control_runs();
    if !applies || sweep.has_only_record_of_partitions() {
        return Vec::new();
    }

    PartitionKind::ALL
        .iter()
        .filter_map(|partition_kind| partition_kind.apply(run))
        .collect()
}
