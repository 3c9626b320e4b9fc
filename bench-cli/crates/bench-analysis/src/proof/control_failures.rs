//! Crashes and hangs in control runs.
//!
//! A control run is expected to fail in the way that it examines. If it crashes or hangs instead, that is a failure of its
//! own, and is judged like one in any other run. Control runs are long, and so meet a rare bug more often than the others.

use std::borrow::Cow;

use bench_data::record::RunRecord;

use super::Proof;
use super::Symptom;
use super::controls::{is_variation_of, seed_for_control};
use crate::runs::{Attempt, Purpose};

impl<'a> Proof<'a> {
    /// Lists the control runs that have crashed or hung, except those that have reproduced the crash which they examine.
    pub(crate) fn failed_controls(self) -> Vec<&'a RunRecord> {
        let mut candidates = self
            .runs
            .controls()
            .filter(|control| is_fatal(control))
            .peekable();
        if candidates.peek().is_none() {
            return Vec::new();
        }

        let mut crashes: Vec<Cow<'_, RunRecord>> = Vec::new();
        for attempt in self.runs.attempts() {
            let record = attempt.record;
            if attempt.purpose != Purpose::Control && is_crash(record) {
                crashes.extend(self.without_partitions(record).map(Cow::Owned));
                crashes.push(Cow::Borrowed(record));
            }
        }

        let mut failed = Vec::new();
        for control in candidates {
            if !is_crash(control) {
                failed.push(control);
            } else if !crashes.iter().any(|crash| self.examines(control, crash)) {
                failed.push(control);
                // Later control runs may examine this crash in turn.
                crashes.push(self.with_usual_length(control));
            }
        }
        failed
    }

    /// Returns whether `control` was made because of `crash`.
    fn examines(self, control: &RunRecord, crash: &RunRecord) -> bool {
        let has_its_seed = control.run.seed == Some(seed_for_control(&crash.run));
        let repeats_it = control.run.batch_timeout == crash.run.batch_timeout
            || self.is_replay_as_written(&control.run);
        let extremes = self.extreme_controls(crash);
        has_its_seed && repeats_it || extremes.iter().any(|other| other.is(control))
    }

    /// Gives a control run the length of the other runs in its series, so that it can be compared with them. Returns any
    /// other `record` as it is.
    pub fn with_usual_length<'r>(self, record: &'r RunRecord) -> Cow<'r, RunRecord> {
        if !self.runs.controls().any(|control| control.is(record)) {
            return Cow::Borrowed(record);
        }

        let mut usual = record.clone();
        let mut attempts = self.runs.attempts().into_iter();
        if let Some(other) = attempts.find(|attempt| is_ordinary_run_in_series(attempt, record)) {
            usual.run.settings = other.record.settings().clone();
        }
        Cow::Owned(usual)
    }
}

fn is_ordinary_run_in_series(attempt: &Attempt<'_>, control: &RunRecord) -> bool {
    attempt.purpose != Purpose::Control && is_variation_of(&control.run, &attempt.record.run)
}

fn is_fatal(control: &RunRecord) -> bool {
    // In real time, a slow node cannot be told from one that hangs.
    let hangs = Symptom::of(control) == Symptom::Hang && control.is_simulated();
    is_crash(control) || hangs && control.has_failed()
}

fn is_crash(record: &RunRecord) -> bool {
    record.has_failed() && Symptom::of(record) == Symptom::Crash
}
