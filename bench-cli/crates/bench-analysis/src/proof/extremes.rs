//! A tried timeout explains a failure only if more of it makes the failure certain.
//!
//! The two control runs have a timeout that is twice as far from those that work, and new seeds. What the timeout causes
//! then happens in both. A bug that strikes by chance seldom does, so the rule is the same for every symptom.

use std::cmp::Ordering;
use std::time::Duration;

use bench_data::record::RunRecord;
use bench_data::spec::{RunSpec, SweepSpec};

use super::Proof;
use super::at_timeout;
use super::blame::Finding;
use super::controls::{engine_for_control, is_variation_of, lengthen_recovery};
use super::{Blame, Symptom};
use crate::runs::Attempt;

const RUNS: usize = 2;

impl<'a> Proof<'a> {
    /// Returns how the timeout of `failed` compares with those that work, or `None` if it cannot explain the failure.
    /// It is `Equal` if it lies between them.
    pub(crate) fn side_of(self, failed: &RunRecord) -> Option<Ordering> {
        let failed = &*self.with_usual_length(failed);
        let timeout = failed.run.batch_timeout?;
        let is_own = self.runs.has_source_values(&failed.run);
        match Symptom::of(failed) {
            Symptom::Crash if is_own => return None,
            _ if self.is_loss_by_overload(failed) => return Some(Ordering::Less),
            Symptom::Crash | Symptom::Loss | Symptom::Refusal => {}
            Symptom::Backlog if failed.is_simulated() => {}
            _ => return None,
        }

        let mut attempts: Vec<Attempt<'_>> = self.correct_attempts().collect();
        attempts.retain(|attempt| attempt.record.run.differs_only_in_timeout(&failed.run));
        let mut correct = attempts.iter().map(|attempt| &attempt.record.run);
        if let Some(own) = correct.find(|run| self.runs.has_source_values(run)) {
            return (!is_own).then(|| Some(timeout).cmp(&own.batch_timeout));
        }
        // A short run at a longer timeout has few batches, so only an overload makes its success more than luck.
        if is_own && Symptom::of(failed) == Symptom::Loss {
            attempts.retain(|attempt| {
                attempt.record.run.batch_timeout < Some(timeout) || attempt.length.is_none()
            });
        }
        let correct: Vec<&RunSpec> = attempts.iter().map(|attempt| &attempt.record.run).collect();

        let sides = correct
            .iter()
            .map(|run| Some(timeout).cmp(&run.batch_timeout));
        let side = (sides.filter(|side| side.is_ne())).reduce(|first, second| {
            if first == second {
                first
            } else {
                Ordering::Equal
            }
        })?;
        // If the code's own timeout is more extreme, then the code either crashes too, or shows that it was chance.
        let is_crash_of_own_code =
            Symptom::of(failed) == Symptom::Crash && self.has_own_timeout_beyond(&failed.run, side);
        (!is_crash_of_own_code).then_some(side)
    }

    fn has_own_timeout_beyond(self, run: &RunSpec, side: Ordering) -> bool {
        let mut runs = self
            .runs
            .attempts()
            .into_iter()
            .map(|attempt| &attempt.record.run);
        runs.any(|other| self.runs.has_source_values(other) && lies_on_side(other, run, side))
    }

    /// Returns the timeout of the control runs for `failed`.
    fn extreme_timeout(self, failed: &RunRecord) -> Option<Duration> {
        let ms = failed.batch_timeout_ms()?;
        let extreme_ms = match self.side_of(failed)? {
            Ordering::Greater => 2 * ms,
            // Many timers refuse a period of zero.
            Ordering::Less if ms > 1 => ms / 2,
            Ordering::Less | Ordering::Equal => ms,
        };
        if self.unbuildable_ms.contains(&extreme_ms) || extreme_ms == ms {
            failed.run.batch_timeout
        } else {
            Some(Duration::from_millis(extreme_ms))
        }
    }

    /// Lists the control runs that have been made for `failed`.
    pub(super) fn extreme_controls(self, failed: &RunRecord) -> Vec<&'a RunRecord> {
        let at_extreme = self.extreme_controls_at(failed, self.extreme_timeout(failed));
        // Beside a control run with a new seed stands its twin, which is no more extreme.
        let has_twin = failed.run.seed.is_some() && self.has_new_seed(&failed.run);
        if at_extreme.is_empty() && !has_twin {
            // Which timeouts do not build is not stored.
            self.extreme_controls_at(failed, failed.run.batch_timeout)
        } else {
            at_extreme
        }
    }

    /// Lists the control runs for `failed` at `timeout` that have a longer recovery and a new seed.
    fn extreme_controls_at(
        self,
        failed: &RunRecord,
        timeout: Option<Duration>,
    ) -> Vec<&'a RunRecord> {
        self.runs
            .controls()
            .filter(|control| control.run.batch_timeout == timeout)
            .filter(|control| control.settings().recovery > failed.settings().recovery)
            .filter(|control| is_variation_of(&control.run, &failed.run))
            .filter(|control| self.has_new_seed(&control.run))
            .filter(|control| control.run.seed != failed.run.seed)
            .collect()
    }

    /// Returns what the control runs for `failed` show, or `None` if some are missing.
    pub(super) fn blame_by_extremes(self, failed: &RunRecord) -> Option<Finding> {
        if self.is_shown_to_follow_timeout(failed) {
            return Some((
                Blame::Configuration,
                "it is certain at a more extreme timeout",
            ));
        }

        let controls = self.extreme_controls(failed);
        if controls.iter().any(|control| control.is_ok()) {
            Some((Blame::Node, "a run with a more extreme timeout was correct"))
        } else if controls.len() >= RUNS {
            Some((
                Blame::Unexplained,
                "the runs with a more extreme timeout have failed in another way",
            ))
        } else {
            None
        }
    }

    /// Returns whether control runs have blamed the same symptom on the timeout of `failed`, or on a less extreme one.
    fn is_shown_to_follow_timeout(self, failed: &RunRecord) -> bool {
        let records = self
            .runs
            .attempts()
            .into_iter()
            .map(|attempt| attempt.record);
        // A crash under partitions is not among the attempts with these settings.
        records
            .chain([failed])
            .filter(|other| other.has_failed() && Symptom::of(other) == Symptom::of(failed))
            .filter(|other| other.run.differs_only_in_timeout(&failed.run))
            .filter(|other| {
                other.run.batch_timeout == failed.run.batch_timeout
                    || self.lies_beyond(&failed.run, other)
            })
            .any(|other| self.is_made_certain(other))
    }

    /// Returns whether both control runs for `failed` have failed in the same way.
    pub(crate) fn is_made_certain(self, failed: &RunRecord) -> bool {
        if self.runs.controls().next().is_none() || self.side_of(failed).is_none() {
            return false;
        }

        let controls = self.extreme_controls(failed);
        controls.len() >= RUNS && controls.iter().all(|control| fails_alike(control, failed))
    }

    /// Returns whether the timeout of `run` is even further from those that work than that of `failed`.
    fn lies_beyond(self, run: &RunSpec, failed: &RunRecord) -> bool {
        self.side_of(failed)
            .is_some_and(|side| lies_on_side(run, &failed.run, side))
    }

    /// Lists the control runs that `failed` still lacks.
    pub(super) fn missing_extremes(
        self,
        failed: &RunRecord,
        spec: &SweepSpec,
    ) -> anyhow::Result<Vec<RunSpec>> {
        let made = self.extreme_controls(failed);
        let timeout = made
            .first()
            .map_or(self.extreme_timeout(failed), |control| {
                control.run.batch_timeout
            });

        let mut control = at_timeout(spec, &failed.run, timeout)?;
        control.engine = engine_for_control(&failed.run);
        // With the usual recovery, values that only spread slowly would count as lost too.
        lengthen_recovery(&mut control);

        let mut runs = Vec::new();
        for repetition in (self.next_control_number()..).take(RUNS.saturating_sub(made.len())) {
            control.repetition = repetition;
            control.seed = Some(control.seed_from(spec.seed));
            runs.push(control.clone());
        }
        Ok(runs)
    }
}

/// Returns whether `run` differs from `other` only by a timeout that is shorter or longer, as `side` says.
pub(super) fn lies_on_side(run: &RunSpec, other: &RunSpec, side: Ordering) -> bool {
    side.is_ne()
        && run.batch_timeout.cmp(&other.batch_timeout) == side
        && run.differs_only_in_timeout(other)
}

/// More of a timeout may add a second symptom, as when a node that refuses its clients also loses values.
pub(super) fn fails_alike(control: &RunRecord, failed: &RunRecord) -> bool {
    control.has_failed() && Symptom::of(failed).is_shown_by(control)
}
