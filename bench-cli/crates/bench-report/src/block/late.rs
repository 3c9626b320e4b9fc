//! The cause of a loss whose values a control run has delivered.

use bench_analysis::Proof;
use bench_analysis::SweepRuns;
use bench_data::record::{Quantile, RunRecord};
use bench_evidence::causes::{Defect, Explanation};

use crate::sentences::answer::values;

/// A value that is late by this many timeouts has waited for something other than the timer.
const MIN_TICKS_OF_PAUSE: u32 = 30;

/// Returns whether `cause` says that a value was never sent, which is wrong if the value has arrived later.
pub(super) fn refutes(cause: &Explanation) -> bool {
    cause.defect.is_in_timeline() || cause.defect == Defect::SendsOneWay
}

/// Says how late the values were that `failure` has lost. No client reads during the recovery, so only bounds are known.
pub(super) fn delay(failure: &RunRecord, sweep: &SweepRuns) -> Option<String> {
    let control = Proof::new(sweep).delivering_control(failure)?;
    Some(format!(
        "The missing values were sent, but arrived too late for the final reads. A control run with the same seed shows \
         that they arrive between {:.1} and {:.1} s after the last operation.",
        failure.settings().recovery.as_secs_f64(),
        control.settings().recovery.as_secs_f64()
    ))
}

/// Describes a long pause in another failed run of the same series. The values that `failure` lacks may be held up by a
/// pause that has outlasted its own control run, so its messages do not prove that they are never sent.
pub(super) fn pause_elsewhere(failure: &RunRecord, sweep: &SweepRuns) -> Option<String> {
    let (paused, control) = Proof::new(sweep)
        .failures()
        .into_iter()
        .map(|other| other.attempt.record)
        .filter(|other| {
            other.settings() == failure.settings() && other.run.parameters == failure.run.parameters
        })
        .filter(|other| {
            let timeout = other.run.batch_timeout;
            timeout.is_some_and(|timeout| MIN_TICKS_OF_PAUSE * timeout <= other.settings().recovery)
        })
        .find_map(|other| Some((other, Proof::new(sweep).delivering_control(other)?)))?;
    Some(format!(
        "The missing values may only be late. Another run, with {}, lacked values too, and its control run shows that \
         those arrive between {:.1} and {:.1} s after the last operation. Look for a rare pause or a slow retry.",
        values(&paused.run),
        paused.settings().recovery.as_secs_f64(),
        control.settings().recovery.as_secs_f64()
    ))
}

/// Names the quickest whole run with at least the timeout of `failure`, if the values of `failure` were only late.
pub(super) fn comparison(failure: &RunRecord, sweep: &SweepRuns) -> Option<String> {
    Proof::new(sweep).delivering_control(failure)?;

    let (longest, quickest) = sweep
        .attempts()
        .into_iter()
        .filter(|attempt| attempt.length.is_none() && attempt.variant == sweep.variant())
        .map(|attempt| attempt.record)
        .filter(|other| {
            other.is_ok()
                && other.settings() == failure.settings()
                && other.run.parameters == failure.run.parameters
                && other.run.batch_timeout >= failure.run.batch_timeout
        })
        .filter_map(|other| Some((other.latency(Quantile::Max)?, other)))
        // Reads end with the operations, so a latency near their length is only a lower bound.
        .filter(|(longest, _)| *longest < failure.settings().time_limit / 2)
        .min_by_key(|(longest, _)| *longest)?;
    Some(format!(
        "Another run with {} delivered every value within {} ms. Look for a rare pause or a slow retry.",
        values(&quickest.run),
        longest.as_millis()
    ))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_analysis::runs::Purpose;
    use bench_data::examples::with_bytes;
    use bench_data::record::Status;
    use bench_evidence::options::engine::EngineKind;

    use super::*;

    fn row(seed: u64, recovery_seconds: u64, status: Status) -> RunRecord {
        with_bytes(500, 1, 1.0).with(|record| {
            record.run.engine = EngineKind::Simulated;
            record.run.seed = Some(seed);
            record.run.settings.recovery = Duration::from_secs(recovery_seconds);
            record.measured.status = status;
        })
    }

    #[test]
    fn only_a_delay_of_many_timeouts_casts_doubt_on_another_loss() {
        let failure = row(1, 10, Status::LostValues);
        for (ms, is_pause) in [(100, true), (2000, false)] {
            let [late, control] = [row(2, 10, Status::LostValues), row(2, 80, Status::Ok)]
                .map(|row| row.with(|row| row.run.batch_timeout = Some(Duration::from_millis(ms))));
            let mut sweep = SweepRuns::from_rows(&[failure.clone(), late]);
            sweep.add(Purpose::Control, [control]);

            assert_eq!(pause_elsewhere(&failure, &sweep).is_some(), is_pause);
        }
    }

    #[test]
    fn values_are_called_late_only_if_a_run_with_the_same_seed_has_delivered_them() {
        let failure = row(1, 10, Status::LostValues);
        for (control, is_late) in [
            (row(1, 29, Status::Ok), true),
            (row(1, 29, Status::LostValues), false),
            (row(2, 29, Status::Ok), false),
        ] {
            let mut sweep = SweepRuns::from_rows(std::slice::from_ref(&failure));
            sweep.add(Purpose::Control, [control]);

            let cause = crate::block::failed::explain_with_controls(&failure, &sweep);
            assert_eq!(
                cause.contains("between 10.0 and 29.0 s"),
                is_late,
                "{cause}"
            );
        }
    }
}
