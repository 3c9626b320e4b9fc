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
//! | `failure` | which attempts were not correct, and who has chosen their values |
//! | `blame` | whether the node, a tried value or the machine has caused a failure |
//! | `controls` | what the control runs for a failure show |
//! | `control_failures` | which crashes and hangs of control runs are failures of their own |
//! | `extremes` | whether more of a tried timeout makes its failure certain |
//! | `late_values` | whether the timeout has made values late |
//! | `overload` | whether a timeout is too short for the node to keep up |
//! | `distance` | which timeouts are too near to one that breaks the node |
//! | `delays` | which runs are late by chance, what follows for each timeout, and which need clean runs |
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
mod failure;
mod late_values;
mod overload;
mod own_timeout;
#[cfg(test)]
pub(crate) mod tests;

use bench_data::record::RunRecord;
use bench_data::spec::{Limits, RunSpec};

pub use self::blame::{Blame, Symptom};
pub(crate) use self::controls::at_timeout;
pub use self::controls::is_variation_of;
pub(crate) use self::delays::Cause;
pub use self::delays::{CLEAN_RUNS, CleanRuns, Delay, LateValues};
use self::distance::Exclusion;
pub use self::distance::SAFETY_FACTOR;
pub use self::failure::{Chooser, Failure};
pub(crate) use self::overload::Overload;
use crate::SweepRuns;
use crate::runs::{NodeVariant, PartitionKind};

/// A run that exceeds a limit by this factor needs no repetition.
pub(crate) const CLEAR_MISS: f64 = 1.25;

/// Judges the runs of a sweep: which have failed, what is to blame, and what that proves about each configuration.
#[derive(Clone, Copy, Debug)]
pub struct Proof<'a> {
    runs: &'a SweepRuns,
    unbuildable_ms: &'a [u64],
}

impl<'a> Proof<'a> {
    pub fn new(runs: &'a SweepRuns) -> Proof<'a> {
        Proof {
            runs,
            unbuildable_ms: &[],
        }
    }

    /// Adds the timeouts with which the source has not built during this command. No run can have them.
    #[must_use]
    pub fn with_unbuildable(self, unbuildable_ms: &'a [u64]) -> Proof<'a> {
        Proof {
            unbuildable_ms,
            ..self
        }
    }

    pub fn runs(self) -> &'a SweepRuns {
        self.runs
    }

    pub fn unbuildable_ms(self) -> &'a [u64] {
        self.unbuildable_ms
    }

    /// Returns this proof, or that of the forecast which has `variant`.
    pub(crate) fn of_variant(self, variant: NodeVariant) -> Option<Proof<'a>> {
        if self.runs.variant() == variant {
            return Some(self);
        }
        self.runs.of_variant(variant).map(Proof::new)
    }

    /// Says what the runs prove about the configuration of `run`. `limits` tell whether it needs runs with partitions.
    pub fn prove(self, run: &RunSpec, limits: &Limits) -> ProofResult<'a> {
        Prover::new(self).prove(run, limits)
    }
}

impl<'a> From<&'a SweepRuns> for Proof<'a> {
    fn from(runs: &'a SweepRuns) -> Proof<'a> {
        Proof::new(runs)
    }
}

/// What the runs of a sweep prove about one configuration, apart from its figures.
#[derive(Clone, Copy, Debug)]
pub enum ProofResult<'a> {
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

impl ProofResult<'_> {
    /// Returns whether the node fails even on a healthy network.
    pub(crate) fn shows_bug(self) -> bool {
        matches!(
            self,
            ProofResult::Faulty {
                partition_kind: None,
                ..
            }
        )
    }
}

/// Judges the failures of a sweep once, for a caller that proves many configurations.
pub(crate) struct Prover<'a> {
    proof: Proof<'a>,
    /// The failures and hangs of the sweep's own variant. Those that say most about the node come first.
    failures: Vec<Failure<'a>>,
    exclusions: Vec<Exclusion<'a>>,
}

impl<'a> Prover<'a> {
    pub(crate) fn new(proof: Proof<'a>) -> Prover<'a> {
        let mut failures = proof.failures_and_hangs();
        let exclusions = failures
            .iter()
            .filter_map(|failure| Exclusion::new(failure, proof))
            .collect();

        failures.retain(|failure| failure.attempt.variant == proof.runs.variant());
        failures.sort_by_key(|failure| (failure.blame, proof.precedence(failure)));
        Prover {
            proof,
            failures,
            exclusions,
        }
    }

    /// Does the same as [`Proof::prove`].
    pub(crate) fn prove(&self, run: &RunSpec, limits: &Limits) -> ProofResult<'a> {
        for failure in self.failures.iter().filter(|failure| failure.concerns(run)) {
            let record = failure.attempt.record;
            let partition_kind = failure.partition_kind();
            match failure.blame {
                Blame::Node => {
                    return ProofResult::Faulty {
                        failure: record,
                        partition_kind,
                    };
                }
                // The `Judge` counts such a failure among the runs of its configuration.
                Blame::Configuration if partition_kind.is_none() => {}
                Blame::Configuration | Blame::Parameters => return ProofResult::Rejected(record),
                Blame::Unexplained => return ProofResult::Unexplained(record),
                Blame::Machine => {}
            }
        }

        let mut exclusions = self.exclusions.iter();
        if let Some(exclusion) =
            exclusions.find(|exclusion| exclusion.rules_out(run, self.proof.runs))
        {
            return ProofResult::Rejected(exclusion.failed);
        }

        if required_partitions(run, limits, self.proof)
            .iter()
            .all(|partitioned| self.has_passed(partitioned))
        {
            ProofResult::Proven
        } else {
            ProofResult::LacksPartitions
        }
    }

    fn has_passed(&self, partitioned: &RunSpec) -> bool {
        let record = self.proof.runs.partitioned(partitioned);
        record.is_some_and(RunRecord::is_ok)
    }

    /// Returns whether `failed` has a breaking timeout, from which `run` does not keep its distance.
    pub(crate) fn is_too_near(&self, run: &RunSpec, failed: &RunRecord) -> bool {
        self.exclusions.iter().any(|exclusion| {
            exclusion.failed.is(failed) && exclusion.is_too_near(run, self.proof.runs)
        })
    }
}

/// Lists the runs with partitions that the configuration of `run` must pass, since 3d and 3e build on 3c.
fn required_partitions(run: &RunSpec, limits: &Limits, proof: Proof<'_>) -> Vec<RunSpec> {
    let applies = limits.challenge.is_some() && proof.has_control_runs();
    if !applies || proof.runs.has_only_record_of_partitions() {
        return Vec::new();
    }

    PartitionKind::ALL
        .iter()
        .filter_map(|partition_kind| partition_kind.apply(run))
        .collect()
}
