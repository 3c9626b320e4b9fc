//! Keeps a finished sweep failed if its stored control runs only doubled the timeout, or left the cluster idle.
//! Those runs cannot show that the node is correct.

use std::time::Duration;

use bench_analysis::proof::{Symptom, is_variation_of};
use bench_analysis::{Proof, SweepRuns};
use bench_data::record::RunRecord;

/// The control run for a crash had hardly any operations.
const IDLE_RATE: f64 = 2.0;
const IDLE_TIME: Duration = Duration::from_secs(1);

/// Notes what the `runs` of a folder without a number leave unsaid about their failures. `has_record` is false if its
/// `sweep.toml` is older than `all-runs.csv`, and so does not repeat the control runs.
pub(in crate::store) fn convert(runs: &mut SweepRuns, has_record: bool) {
    runs.missing_data_mut().may_lack_controls = !has_record;
    if !runs.has_finished_search() {
        return;
    }

    let proof = Proof::new(runs);
    let mut settled = Vec::new();
    for attempt in runs.attempts() {
        let record = attempt.record;
        if !record.is_ok() && has_blamed_node(runs, &proof.with_usual_length(record)) {
            settled.push(record.id());
        }
    }
    runs.notes_mut().settled_failures = settled;
}

/// Returns whether the sweep has ended by blaming the node for `failed`, which has no runs at a more extreme timeout.
fn has_blamed_node(runs: &SweepRuns, failed: &RunRecord) -> bool {
    let mut controls = runs.controls().filter(|control| {
        control.is_result() && control.settings().recovery <= failed.settings().recovery
    });
    let is_doubled = |control: &RunRecord| {
        is_variation_of(&control.run, &failed.run)
            && control.run.batch_timeout == failed.run.batch_timeout.map(|timeout| 2 * timeout)
    };

    match Symptom::of(failed) {
        // Its control run with a longer recovery has lost values too.
        Symptom::Loss => true,
        Symptom::Crash => controls.any(|control| {
            is_idle_repetition(control, failed) && Symptom::of(control) != Symptom::Crash
        }),
        Symptom::Refusal => controls
            .any(|control| is_doubled(control) && control.failed_share() <= failed.failed_share()),
        _ => false,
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
