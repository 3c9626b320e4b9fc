//! What each failed attempt does to a gate, and to the exit status of a sweep.

use bench_harness::plural::count;

use super::{Checks, Gate, GatedSweep, MAX_NAMED};
use crate::analysis::SweepRuns;
use crate::analysis::runs::{Failure, FailureKind, Purpose};
use crate::record::RunRecord;
use crate::record::attempts::RetryReason;
use crate::spec::Names;
use crate::spec::names::{distinct, first_names};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    Fails,
    LeavesUndecided,
    /// A pass says that it does not cover the failure.
    StandsBeside,
    /// The run's last attempt counts, and a gate asks for it if it has no result.
    None,
}

fn effect(failure: &Failure<'_>) -> Effect {
    match failure.kind {
        FailureKind::Grid | FailureKind::AsWritten => Effect::Fails,
        FailureKind::Flaky => Effect::LeavesUndecided,
        FailureKind::Explored => Effect::StandsBeside,
        FailureKind::NoResult => Effect::None,
    }
}

/// Returns whether the node has failed in a way that gives a sweep the exit status 1.
pub fn has_failed(runs: &SweepRuns) -> bool {
    runs.failures().iter().any(|failure| effect(failure) == Effect::Fails)
}

/// Returns the doubt of a sweep without a gate, if it has repeated a failed run by itself and that then passed.
pub fn unexplained_failure(sweep: &GatedSweep<'_>) -> Option<Gate> {
    let mut flaky = sweep.failures(Effect::LeavesUndecided);
    // Whoever gives `--retry-failed` has seen the failure, and asks about the new attempt.
    flaky.retain(|failure| failure.attempt.retried != Some(RetryReason::Requested));
    let mut checks = Checks::default();
    sweep.doubt_flaky(&flaky, &mut checks);
    checks.doubt.map(Gate::Undecided)
}

impl<'a> GatedSweep<'a> {
    /// Applies the effect of every failed attempt. The caller deals with the rows for which `is_judged` holds.
    pub(super) fn check_failures(&self, is_judged: impl Fn(&RunRecord) -> bool, checks: &mut Checks) {
        let mut failing = self.failures(Effect::Fails);
        failing.retain(|failure| failure.attempt.retried.is_none());
        let (as_written, mut rows): (Vec<Failure<'_>>, Vec<Failure<'_>>) =
            failing.into_iter().partition(|failure| failure.kind == FailureKind::AsWritten);
        rows.retain(|failure| !is_judged(failure.attempt.record));
        if !rows.is_empty() {
            checks.failures.push(format!("{} of {} failed", rows.len(), count(self.records.len(), "run")));
        }
        if let Some(first) = as_written.first() {
            let runs = count(as_written.len(), "run");
            let reason = &first.attempt.record.measured.reason;
            checks.failures.push(format!("the source as it is written failed in {runs}: {reason}"));
        }
        self.doubt_flaky(&self.failures(Effect::LeavesUndecided), checks);
        if let Some(problem) = self.runs.unreadable.first() {
            checks.doubt(format!("some runs of {} may have failed: {problem}", self.name), self.repeated());
        }
        if self.runs.lacks_as_written() {
            let missing = format!("{} has not measured the source as it is written", self.name);
            checks.doubt(missing, [self.with_flags("")]);
        }
        self.note_uncovered(checks);
    }

    fn failures(&self, wanted: Effect) -> Vec<Failure<'a>> {
        let mut failures = self.runs.failures();
        failures.retain(|failure| effect(failure) == wanted);
        failures
    }

    fn doubt_flaky(&self, flaky: &[Failure<'_>], checks: &mut Checks) {
        let Some(first) = flaky.first() else { return };
        let missing = format!(
            "{} of {} failed ({}), but not when repeated. The node has a rare bug, unless concurrent runs shared a file \
             or a port",
            self.names(flaky),
            self.name,
            first.attempt.record.measured.status
        );
        checks.doubt(missing, self.repeated_with(" --jobs 1"));
    }

    fn note_uncovered(&self, checks: &mut Checks) {
        let (partitioned, searched): (Vec<Failure<'_>>, Vec<Failure<'_>>) = self
            .failures(Effect::StandsBeside)
            .into_iter()
            .partition(|failure| failure.attempt.purpose == Purpose::Partitions);
        for (failures, place) in [(searched, "of the search"), (partitioned, "with partitions")] {
            if !failures.is_empty() {
                checks.uncovered.push(format!("{} {place}", count(failures.len(), "failed run")));
            }
        }
    }

    fn names(&self, failures: &[Failure<'_>]) -> String {
        let names = Names::among(self.records.iter().map(|record| &record.run));
        first_names(
            &distinct(failures.iter().map(|failure| names.run(&failure.attempt.record.run))),
            MAX_NAMED,
        )
    }
}
