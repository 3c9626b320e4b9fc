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

    match Symptom::of(failed) {
        // Its control run with a longer recovery has lost values too.
        Symptom::Loss => true,
        Symptom::Crash => controls.any(|control| {
            is_idle_repetition(control, failed) && Symptom::of(control) != Symptom::Crash
        }),
        Symptom::Refusal => controls.any(|control| {
            has_doubled_timeout(control, failed) && control.failed_share() <= failed.failed_share()
        }),
        _ => false,
    }
}

fn has_doubled_timeout(control: &RunRecord, failed: &RunRecord) -> bool {
    is_variation_of(&control.run, &failed.run)
        && control.run.batch_timeout == failed.run.batch_timeout.map(|timeout| 2 * timeout)
}

fn is_idle_repetition(control: &RunRecord, failed: &RunRecord) -> bool {
    let mut at_full_rate = control.run.clone();
    at_full_rate.settings.rate = failed.settings().rate;

    control.settings().rate == IDLE_RATE
        && control.settings().time_limit == IDLE_TIME
        && control.run.batch_timeout == failed.run.batch_timeout
        && is_variation_of(&at_full_rate, &failed.run)
}

#[cfg(test)]
mod tests {
    use bench_analysis::proof::Blame;
    use bench_analysis::runs::Purpose;
    use bench_data::examples::of_program;
    use bench_data::record::Status;
    use bench_data::spec::{Limits, Node, SweepSpec};
    use bench_evidence::options::engine::EngineKind;

    use super::*;

    const OWN_MS: u64 = 200;

    fn row(ms: u64, status: Status) -> RunRecord {
        of_program("node", ms).with(|record| {
            record.run.engine = EngineKind::Simulated;
            record.run.seed = Some(ms);
            record.measured.status = status;
        })
    }

    fn idle(status: Status) -> RunRecord {
        row(900, status).with(|record| {
            record.run.settings.rate = IDLE_RATE;
            record.run.settings.time_limit = IDLE_TIME;
        })
    }

    /// Returns the blame for a search run with `status` in a converted folder.
    fn blame(status: Status, control: RunRecord) -> Blame {
        let own = row(OWN_MS, Status::Ok);
        let mut runs = SweepRuns::from_rows(std::slice::from_ref(&own));
        runs.notes_mut().source_values = own.run.values();
        runs.notes_mut().spec = Some(SweepSpec {
            node: Node::Program("node".into()),
            limits: vec![Limits::of_3e()],
            ..SweepSpec::bundled(EngineKind::Simulated, &[], &[Duration::from_millis(OWN_MS)])
        });
        runs.add(Purpose::Search, [row(900, status)]);
        runs.add(Purpose::Control, [control]);

        convert(&mut runs, true);
        Proof::new(&runs).failures()[0].blame
    }

    #[test]
    fn the_control_runs_of_an_earlier_release_keep_a_failure_but_excuse_none() {
        let longer_recovery =
            row(900, Status::LostValues).with(|record| record.run.settings.recovery *= 4);

        assert_eq!(blame(Status::LostValues, longer_recovery), Blame::Node);
        assert_eq!(blame(Status::Crashed, idle(Status::Ok)), Blame::Node);
        assert_eq!(
            blame(Status::Crashed, idle(Status::Crashed)),
            Blame::Unexplained
        );
    }
}
