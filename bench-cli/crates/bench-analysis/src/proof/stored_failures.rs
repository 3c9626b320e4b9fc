//! Keeps a finished sweep failed if its stored control runs only doubled the timeout, or left the cluster idle.
//! Those runs cannot show that the node is correct.

use std::time::Duration;

use bench_data::record::RunRecord;

use super::Proof;
use super::Symptom;
use super::controls::is_variation_of;

/// The control run for a crash had hardly any operations.
const IDLE_RATE: f64 = 2.0;
const IDLE_TIME: Duration = Duration::from_secs(1);

impl<'a> Proof<'a> {
    /// Returns whether the sweep has ended by blaming the node for `failed`, which has no runs at a more extreme timeout.
    pub(super) fn has_blamed_node(self, failed: &RunRecord) -> bool {
        let mut controls = self.runs.controls().filter(|control| {
            control.is_result() && control.settings().recovery <= failed.settings().recovery
        });
        let is_doubled = |control: &RunRecord| {
            is_variation_of(&control.run, &failed.run)
                && control.run.batch_timeout == failed.run.batch_timeout.map(|timeout| 2 * timeout)
        };

        match Symptom::of(failed) {
            _ if !self.runs.has_finished_search() => false,
            // Its control run with a longer recovery has lost values too.
            Symptom::Loss => true,
            Symptom::Crash => controls.any(|control| {
                is_idle_repetition(control, failed) && Symptom::of(control) != Symptom::Crash
            }),
            Symptom::Refusal => controls.any(|control| {
                is_doubled(control) && control.failed_share() <= failed.failed_share()
            }),
            _ => false,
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
