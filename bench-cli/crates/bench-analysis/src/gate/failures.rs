//! What each failed attempt does to a gate, and to the exit status of a sweep.

use std::collections::BTreeMap;

use bench_data::record::RunRecord;
use bench_data::record::attempts::RetryReason;
use bench_data::spec::names::{distinct, first_names};
use bench_data::spec::{Names, RunSpec};
use bench_harness::plural::count;

use super::{Checks, Gate, GatedSweep, MAX_NAMED};
use crate::Proof;
use crate::SweepRuns;
use crate::plan::UnfinishedStep;
use crate::proof::Blame;
use crate::proof::{Chooser, Failure};
use crate::runs::{Attempt, NodeVariant, PartitionKind, Purpose};

/// Returns whether the node has failed in a way that gives a sweep the exit status 1.
pub fn has_failed(runs: &SweepRuns) -> bool {
    Proof::new(runs).failures().iter().any(Failure::fails_sweep)
}

/// Returns the doubt of a sweep without a gate, if it has repeated a failed run by itself and that then passed.
pub fn unexplained_failure(sweep: &GatedSweep<'_>) -> Option<Gate> {
    let mut flaky = sweep.failures(Failure::is_flaky);
    // Whoever gives `--retry-failed` has seen the failure, and asks about the new attempt.
    flaky.retain(|failure| failure.attempt.retried != Some(RetryReason::Requested));
    let mut checks = Checks::default();
    sweep.doubt_flaky(&flaky, &mut checks);
    checks.doubt.map(Gate::Undecided)
}

impl<'a> GatedSweep<'a> {
    /// Applies the effect of every failed attempt. The caller deals with the rows for which `is_judged` holds.
    pub(super) fn check_failures(
        &self,
        is_judged: impl Fn(&RunRecord) -> bool,
        checks: &mut Checks,
    ) {
        let mut failing = self.failures(Failure::fails_sweep);
        failing.retain(|failure| failure.attempt.retried.is_none());
        let (as_written, mut listed): (Vec<Failure<'_>>, Vec<Failure<'_>>) = failing
            .into_iter()
            .partition(|failure| failure.chooser == Chooser::Source);
        listed.retain(|failure| !(failure.attempt.is_row() && is_judged(failure.attempt.record)));
        if let Some(first) = listed.first() {
            let further = listed
                .iter()
                .filter(|failure| !failure.attempt.is_row())
                .count();
            let runs = count(self.records.len() + further, "run");
            checks.failures.push(format!(
                "{} of {runs} failed ({})",
                listed.len(),
                self.describe_run(first.attempt.record)
            ));
        }
        if let Some(first) = as_written.first() {
            let runs = count(as_written.len(), "run");
            let reason = first.attempt.record.reason_and_log(&self.folder);
            checks
                .failures
                .push(format!("your unmodified code failed in {runs}: {reason}"));
        }
        self.doubt_flaky(&self.failures(Failure::is_flaky), checks);
        if let Some(problem) = self.runs.missing_data().unreadable.first() {
            checks.doubt(
                format!("some runs of {} may have failed: {problem}", self.name),
                self.repeated(),
            );
        }
        if self.runs.lacks_as_written() {
            let missing = format!(
                "{} is unfinished, and has not measured your unmodified code",
                self.name
            );
            checks.doubt(missing, [self.resume()]);
        }
        let noted = checks.uncovered.len();
        self.note_uncovered(checks);
        checks
            .other_failures
            .extend_from_slice(&checks.uncovered[noted..]);
        self.note_missing_data(checks);
    }

    fn failures(&self, is_wanted: fn(&Failure<'a>) -> bool) -> Vec<Failure<'a>> {
        let mut failures = Proof::new(self.runs).failures();
        failures.retain(is_wanted);
        failures
    }

    /// Raises a doubt about every failure that did not repeat, also at a value of the search.
    pub(super) fn doubt_all_flaky(&self, checks: &mut Checks) {
        let mut flaky = Proof::new(self.runs).failures();
        flaky.retain(|failure| failure.did_not_repeat && failure.blame != Blame::Machine);
        self.doubt_flaky(&flaky, checks);
    }

    fn doubt_flaky(&self, flaky: &[Failure<'_>], checks: &mut Checks) {
        let Some(first) = flaky.first() else { return };
        let missing = format!(
            "{} of {} failed ({}), but not when repeated. The node has a rare bug, unless concurrent runs shared a file \
             or a port",
            self.names(flaky),
            self.name,
            first.attempt.record.reason_and_log(&self.folder)
        );
        checks.doubt(
            missing,
            self.repeated().map(|command| command.with("--jobs", 1)),
        );
    }

    fn note_uncovered(&self, checks: &mut Checks) {
        let mut by_place: BTreeMap<&str, Vec<Attempt<'_>>> = BTreeMap::new();
        for Failure { attempt, .. } in self.failures(Failure::is_only_tried) {
            let place = match attempt.purpose {
                _ if attempt.variant != NodeVariant::ORIGINAL => "of a forecast",
                Purpose::Partitions => "with partitions",
                _ => "of the search",
            };
            by_place.entry(place).or_default().push(attempt);
        }
        for (place, failed) in by_place {
            let runs = count(failed.len(), "failed run");
            checks.uncovered.push(format!(
                "{runs} {place} ({})",
                self.describe_run(failed[0].record)
            ));
        }
    }

    fn note_missing_data(&self, checks: &mut Checks) {
        let missing_data = &self.runs.missing_data();
        if missing_data.unfinished_search.is_some() || missing_data.unfinished_confirm.is_some() {
            checks
                .uncovered
                .push("the runs that an unfinished command has yet to make".to_owned());
        }
        if missing_data.skip_reason.is_some() {
            checks
                .uncovered
                .push("the runs for the plots, which the sweep skipped".to_owned());
        }
        if !missing_data.deleted_files.is_empty() {
            let files: Vec<String> = missing_data
                .deleted_files
                .iter()
                .map(|file| file.display().to_string())
                .collect();
            checks.uncovered.push(format!(
                "what is missing from the folder ({})",
                first_names(&files, MAX_NAMED)
            ));
        }
        if missing_data.unknown_attempts > 0 {
            let attempts = count(missing_data.unknown_attempts, "earlier attempt");
            checks.uncovered.push(format!(
                "{attempts} without a stored result, which may have failed"
            ));
        }
        if missing_data.may_lack_answer {
            checks.uncovered.push(
                "any runs beyond those of the requested values, which may have failed".to_owned(),
            );
        }
    }

    /// Returns whether the sweep has yet to try its node with the partitions of `run`.
    fn lacks_partitions_of(&self, run: &RunSpec) -> bool {
        let limits = self.runs.spec().map_or(&[][..], |spec| &spec.limits);
        self.runs.missing_data().may_lack_answer
            || !self.runs.has_tried(PartitionKind::of(run))
                && UnfinishedStep::all(self.runs, limits).contains(&UnfinishedStep::Partitions)
    }

    /// Fails if the node fails with partitions, unless it does in `baseline` too.
    pub(super) fn check_partitions(&self, baseline: &GatedSweep<'_>, checks: &mut Checks) {
        if let Some(earlier) = Proof::new(baseline.runs).failed_with_partitions().next() {
            if baseline.runs.has_lost_reference(earlier.record)
                && Proof::new(self.runs)
                    .failed_with_partitions()
                    .next()
                    .is_some()
            {
                checks.doubt(format!("{} fails with partitions, and {} does not tell whether its unmodified code did", self.name, baseline.name), [baseline.resume()]);
            }
            return;
        }
        let failures = Proof::new(self.runs).failed_with_partitions();
        let Some(failed) =
            failures.min_by_key(|failed| baseline.lacks_partitions_of(&failed.record.run))
        else {
            return;
        };
        let failure = format!(
            "{} fails with partitions ({})",
            self.name,
            self.describe_run(failed.record)
        );
        if baseline.lacks_partitions_of(&failed.record.run) {
            checks.doubt(
                format!("{failure}, and {} has no such run", baseline.name),
                [baseline.resume()],
            );
        } else {
            checks
                .failures
                .push(format!("{failure}, which {} did not", baseline.name));
        }
    }

    /// Names a failed run, with its reason and its log.
    pub(super) fn describe_run(&self, failed: &RunRecord) -> String {
        let names = Names::among(self.records.iter().map(|record| &record.run));
        format!(
            "{}: {}",
            names.run(&failed.run),
            failed.reason_and_log(&self.folder)
        )
    }

    fn names(&self, failures: &[Failure<'_>]) -> String {
        let names = Names::among(self.records.iter().map(|record| &record.run));
        first_names(
            &distinct(
                failures
                    .iter()
                    .map(|failure| names.run(&failure.attempt.record.run)),
            ),
            MAX_NAMED,
        )
    }
}
