//! Reads the sweeps of releases that had a control run for each symptom, so that they keep their results.

use std::time::Duration;

use bench_data::record::RunRecord;

use super::blame::Finding;
use super::controls::is_variation_of;
use super::{Blame, Symptom};
use crate::SweepRuns;

/// The control run for a crash had hardly any operations.
const IDLE_RATE: f64 = 2.0;
const IDLE_TIME: Duration = Duration::from_secs(1);

impl SweepRuns {
    /// Returns what such a control run shows about `failed`, if the sweep has one.
    pub(super) fn blame_by_stored_control(&self, failed: &RunRecord) -> Option<Finding> {
        let mut controls = self
            .controls()
            .filter(|control| control.is_result() && !self.is_replay_as_written(&control.run))
            .filter(|control| control.settings().recovery <= failed.settings().recovery);

        let is_explained = match Symptom::of(failed) {
            Symptom::Crash => {
                let idle = controls.find(|control| is_idle_repetition(control, failed))?;
                // It had the seed of the crash. A node that refuses a timeout does so with every seed.
                let has_worked = self
                    .correct_in_series(&failed.run)
                    .any(|run| run.batch_timeout == failed.run.batch_timeout);
                Symptom::of(idle) == Symptom::Crash && !has_worked
            }
            Symptom::Refusal => {
                let timeout = failed.run.batch_timeout?;
                let longer: Vec<&RunRecord> = controls
                    .filter(|control| is_variation_of(&control.run, &failed.run))
                    .filter(|control| control.run.batch_timeout > Some(timeout))
                    .collect();
                let refuses_more = longer.iter().any(|control| {
                    control.has_failed() && control.failed_share() > failed.failed_share()
                });
                let has_own = longer
                    .iter()
                    .any(|control| control.run.batch_timeout == Some(2 * timeout));
                if !refuses_more && !has_own {
                    return None;
                }
                refuses_more
            }
            _ => return None,
        };

        let blame = if is_explained {
            Blame::Configuration
        } else {
            Blame::Node
        };
        Some((blame, "a control run of an earlier release shows it"))
    }

    /// Blames a failure for which those releases made no further run, unless the sweep is going to.
    pub(super) fn blame_in_finished_sweep(&self, failed: &RunRecord) -> Option<Finding> {
        match Symptom::of(failed) {
            _ if self.missing_data.unfinished_search.is_some() => None,
            Symptom::Loss => Some((Blame::Node, "a longer recovery has not repaired the loss")),
            Symptom::Backlog if self.works_only_at_longer_timeouts(failed) => {
                Some((Blame::Configuration, "only longer timeouts were correct"))
            }
            _ => None,
        }
    }
}

fn is_idle_repetition(control: &RunRecord, failed: &RunRecord) -> bool {
    let mut at_full_rate = control.run.clone();
    at_full_rate.settings.rate = failed.settings().rate;

    control.settings().rate == IDLE_RATE
        && control.settings().time_limit == IDLE_TIME
        && control.run.batch_timeout == failed.run.batch_timeout
        && is_variation_of(&at_full_rate, &failed.run)
}
