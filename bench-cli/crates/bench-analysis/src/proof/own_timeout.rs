//! Tests the code's own timeout, if it is near one that breaks the node.
//!
//! That is the only timeout which may pass without [its distance](super::distance), so it must survive the seed of the
//! failure. This run can only blame the node. If it is correct, the other control runs decide as they would without it.

use bench_data::record::RunRecord;
use bench_data::spec::RunSpec;

use super::Blame;
use super::Proof;
use super::blame::Finding;
use super::controls::{Lacking, is_variation_of, repetition_with};
use super::distance::is_too_near;
use super::extremes::fails_alike;
use crate::runs::{Attempt, Purpose};

impl<'a> Proof<'a> {
    /// Returns the `finding` of the runs at a more extreme timeout, unless the code's own timeout refutes it.
    pub(super) fn check_own_timeout(
        self,
        failed: &RunRecord,
        finding: Finding,
    ) -> Result<Finding, Lacking> {
        // The replay has a shorter timeout, so an overload explains its loss too, and already rules that timeout out.
        if finding.0 != Blame::Configuration || self.is_loss_by_overload(failed) {
            return Ok(finding);
        }

        let replay = self.runs.controls().find(|control| {
            is_variation_of(&control.run, &failed.run) && self.is_replay_as_written(&control.run)
        });
        match replay {
            Some(replay) if fails_alike(replay, failed) => Ok((
                Blame::Node,
                "the same seed fails at the source's own timeout",
            )),
            None if self.own_run_just_below(failed).is_some() => Err(Lacking::OwnTimeout),
            _ => Ok(finding),
        }
    }

    /// Returns the run that repeats `failed` with the code as it is written.
    pub(super) fn replay_as_written(self, failed: Attempt<'_>) -> Option<RunSpec> {
        let as_written = self.own_run_just_below(failed.record)?;
        let mut replay = repetition_with(as_written.clone(), failed);
        replay.repetition = self.next_control_number();
        Some(replay)
    }

    /// Returns whether `control` has the seed of a run with a longer timeout. It need not have the code's current
    /// timeout, because editing that constant must not clear the node.
    pub(super) fn is_replay_as_written(self, control: &RunSpec) -> bool {
        self.runs.attempts().iter().any(|attempt| {
            let run = &attempt.record.run;
            attempt.purpose != Purpose::Control
                && run.seed == control.seed
                && run.batch_timeout > control.batch_timeout
        })
    }

    /// Finds a correct run of the code as it is written, if its timeout is shorter than that of `failed`, and near it.
    fn own_run_just_below(self, failed: &RunRecord) -> Option<&'a RunSpec> {
        // A seed repeats a run only in simulated time.
        if !failed.is_simulated() {
            return None;
        }

        let failed_ms = failed.batch_timeout_ms()?;
        self.correct_in_series(&failed.run)
            .filter(|run| self.runs.has_source_values(run))
            .find(|run| {
                run.batch_timeout_ms()
                    .is_some_and(|ms| ms < failed_ms && is_too_near(ms as f64, failed_ms as f64))
            })
    }
}
