//! Control runs, which repeat a failure with one change.
//!
//! | the suspect | the change | the suspect is to blame if |
//! |---|---|---|
//! | the timeout, for a loss | a longer recovery | the values arrive, and [other runs are slow too](super::late_values) |
//! | a tried timeout | [more of it](super::extremes), with new seeds | two runs of two fail in the same way, and [the code as it is written](super::own_timeout) does not |
//! | a tried timeout, for a crash under partitions | more of it, with new seeds and no partitions | two runs of two crash, and the code as it is written survives those partitions |
//! | the values of `--param` | those of a correct series, with the same seed | the run is correct |

use std::cmp::{Ordering, Reverse};
use std::time::Duration;

use anyhow::Context as _;
use bench_data::record::{Quantile, RunRecord};
use bench_data::spec::parameter::BATCH_TIMEOUT;
use bench_data::spec::{RunSpec, SweepSpec};
use bench_evidence::options::engine::EngineKind;

use super::Failure;
use super::Proof;
use super::blame::Finding;
use super::late_values::OtherRuns;
use super::overload::has_skipped_value;
use super::{Blame, Symptom};
use crate::runs::{Attempt, Purpose};

/// A control run waits for at least this many further timeouts, since a node may repair only on every tenth tick.
pub(super) const MIN_FURTHER_TICKS: usize = 30;
/// A rare bug does not strike in this many runs without exception, or lose this share of the values.
const MIN_SYSTEMATIC_RUNS: usize = 3;
const MIN_SYSTEMATIC_LOSS: f64 = 0.1;

pub(super) const SLOW: Finding = (
    Blame::Configuration,
    "the values arrive with a longer recovery",
);

/// The control runs without which a failure cannot be blamed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lacking {
    Recovery,
    Comparison,
    Extremes,
    OwnTimeout,
}

impl<'a> Proof<'a> {
    /// Returns the next control runs, after the run that they examine. The timeout that is nearest to those that work
    /// comes first, since it may explain the others too.
    pub(crate) fn next_controls(
        self,
        spec: &SweepSpec,
    ) -> anyhow::Result<Option<(&'a RunSpec, Vec<RunSpec>)>> {
        if !self.has_control_runs() {
            return Ok(None);
        }
        let mut failures = self.failures_and_hangs();
        failures.retain(|failure| {
            failure.partition_kind().is_none() && failure.attempt.retried.is_none()
        });
        failures.sort_by_key(|failure| {
            let timeout = failure.run().batch_timeout;
            let is_short = self.side_of(failure.attempt.record) == Some(Ordering::Less);
            (
                is_short,
                is_short.then_some(Reverse(timeout)),
                timeout,
                failure.run().repetition,
            )
        });

        for failure in &failures {
            let failed = &failure.attempt.record.run;
            let usual = self.with_usual_length(failure.attempt.record);
            let is_settled = failures.iter().any(|other| {
                other.blame == Blame::Node
                    && other.concerns(&usual.run)
                    && !self.awaits(other, Lacking::Extremes)
            });
            if is_settled {
                continue;
            }

            let controls = self.missing_controls(failure, &failures, spec)?;
            if !controls.is_empty() {
                return Ok(Some((failed, controls)));
            }
        }

        if let Some((failed, crash)) = self.unexamined_crash_with_partitions() {
            return Ok(Some((failed, self.missing_extremes(&crash, spec)?)));
        }
        Ok(self
            .unproven_slow_repair()
            .map(|attempt| (&attempt.record.run, vec![self.recovery_control(attempt)])))
    }

    fn missing_controls(
        self,
        failure: &Failure<'_>,
        failures: &[Failure<'_>],
        spec: &SweepSpec,
    ) -> anyhow::Result<Vec<RunSpec>> {
        let record = self.with_usual_length(failure.attempt.record);
        let attempt = Attempt {
            record: &record,
            ..failure.attempt
        };
        let failed = &record.run;
        if self.awaits(failure, Lacking::Comparison) {
            return Ok(vec![self.run_to_compare(attempt.record, spec)]);
        }
        if self.awaits(failure, Lacking::Extremes) {
            return self.missing_extremes(attempt.record, spec);
        }
        if self.awaits(failure, Lacking::OwnTimeout) {
            return Ok(Vec::from_iter(self.replay_as_written(attempt)));
        }
        if !matches!(failure.blame, Blame::Unexplained | Blame::Parameters) {
            return Ok(Vec::new());
        }

        if self.blame(attempt, Some(attempt)) == Blame::Node {
            if self.parameter_control(failed, failures).is_none()
                && let Some(reference) = self.correct_series(failed, failures)
            {
                let mut control =
                    repetition_with(at_timeout(spec, reference, failed.batch_timeout)?, attempt);
                lengthen_recovery(&mut control);
                // Several series may be compared with the same configuration.
                control.repetition = self.next_control_number();
                return Ok(vec![control]);
            }
        } else if failure.blame == Blame::Unexplained
            && may_be_slow_spreading(attempt.record)
            && self.blame_by_recovery(attempt).is_none()
        {
            return Ok(vec![self.recovery_control(attempt)]);
        }
        Ok(Vec::new())
    }

    /// Returns whether the `lacking` runs are the next step for `failure`.
    fn awaits(self, failure: &Failure<'_>, lacking: Lacking) -> bool {
        let record = self.with_usual_length(failure.attempt.record);
        let attempt = Attempt {
            record: &record,
            ..failure.attempt
        };
        let is_settled = failure.blame == Blame::Node
            && self.runs.notes().planning.is_some()
            && self.runs.has_finished_search();
        !is_settled
            && self.blame_without_controls(attempt, attempt).is_none()
            && self.blame_by_controls(attempt) == Err(lacking)
    }

    /// Finds a crash under partitions that lacks its control runs. Returns its run, and its record without the partitions.
    fn unexamined_crash_with_partitions(self) -> Option<(&'a RunSpec, RunRecord)> {
        self.failures()
            .into_iter()
            .filter(|failure| {
                failure.partition_kind().is_some()
                    && failure.attempt.variant == self.runs.variant()
                    && failure.blame != Blame::Machine
            })
            .map(|failure| failure.attempt.record)
            .filter_map(|failed| Some((&failed.run, self.crash_without_partitions(failed)?)))
            .find(|(_, crash)| self.blame_by_extremes(crash).is_none())
    }

    pub(crate) fn next_control_number(self) -> u32 {
        let numbers = self.runs.controls().map(|made| made.run.repetition);
        numbers.max().unwrap_or(0) + 1
    }

    /// Returns the run that repeats `failed` with a longer recovery.
    fn recovery_control(self, failed: Attempt<'_>) -> RunSpec {
        let mut control = repetition_with(failed.record.run.clone(), failed);
        lengthen_recovery(&mut control);
        if self
            .runs
            .controls()
            .any(|made| made.run.identity() == control.identity())
        {
            control.repetition = self.next_control_number();
        }
        control
    }

    /// Finds a loss under partitions that is blamed on a long timeout, although its values are not known to arrive later.
    fn unproven_slow_repair(self) -> Option<Attempt<'a>> {
        if !self.node_failures().is_empty() {
            return None;
        }
        self.failures()
            .into_iter()
            .filter(|failure| {
                failure.partition_kind().is_some()
                    && failure.blame == Blame::Configuration
                    && failure.attempt.variant == self.runs.variant()
            })
            .map(|failure| failure.attempt)
            .filter(|attempt| {
                attempt.record.is_simulated() && Symptom::of(attempt.record) == Symptom::Loss
            })
            .find(|attempt| {
                let failed = &attempt.record.run;
                self.correct_in_series(failed)
                    .any(|correct| correct.batch_timeout < failed.batch_timeout)
                    && self.blame_by_recovery(*attempt).is_none()
            })
    }

    /// Chooses between the node and the timeout, for a failure on a healthy network.
    pub(super) fn blame_by_controls(self, attempt: Attempt<'_>) -> Result<Finding, Lacking> {
        let failed = attempt.record;
        if self.is_loss_by_overload(failed) {
            if self.has_skipped_for_good(failed) {
                return Ok((
                    Blame::Node,
                    "after a longer recovery, a value is missing among later ones",
                ));
            }
            if has_skipped_value(failed) && self.blame_by_recovery(attempt).is_none() {
                return Err(Lacking::Recovery);
            }
        }

        if may_be_slow_spreading(failed) {
            // A loss that is known to come with such timeouts needs no run of its own.
            let by_extremes = self
                .blame_by_extremes(failed)
                .filter(|(blame, _)| blame.is_value());
            let finding = by_extremes
                .or_else(|| self.blame_by_recovery(attempt))
                .ok_or(Lacking::Recovery)?;
            if finding == SLOW {
                return self.blame_for_late_values(failed);
            }
            if finding.0 != Blame::Node {
                return self.check_own_timeout(failed, finding);
            }
        }

        let has_side = self.side_of(failed).is_some();
        if !has_side && Symptom::of(failed) == Symptom::Backlog {
            Ok((
                Blame::Unexplained,
                "no other timeout shows whether the node can keep up",
            ))
        } else if !has_side {
            Ok((
                Blame::Node,
                "it is the source's own timeout, or no other has been correct",
            ))
        } else if let Some(finding) = self.blame_by_extremes(failed) {
            self.check_own_timeout(failed, finding)
        } else if self.follows_confirmation(attempt) {
            Ok((Blame::Node, "the timeout had been confirmed"))
        } else {
            Err(Lacking::Extremes)
        }
    }

    /// Chooses between the node and the timeout, for values that are known to arrive after the final reads.
    fn blame_for_late_values(self, failed: &RunRecord) -> Result<Finding, Lacking> {
        // Without a control run of its own, the failure is explained by that of a shorter timeout.
        let has_control = self.runs.controls().any(|control| {
            control.run.batch_timeout == failed.run.batch_timeout
                && is_variation_of(&control.run, &failed.run)
        });
        match self.compare_delay(failed) {
            OtherRuns::Quick => Ok((
                Blame::Node,
                "another run with such a timeout was far quicker",
            )),
            OtherRuns::Lacking if has_control => Err(Lacking::Comparison),
            OtherRuns::Lacking | OtherRuns::Slow => Ok(SLOW),
        }
    }

    /// Says whether lost values were only slow. Returns `None` if the control run has not been made.
    pub(super) fn blame_by_recovery(self, attempt: Attempt<'_>) -> Option<Finding> {
        let failed = attempt.record;
        let timeout = failed.run.batch_timeout;
        let controls = self.recovery_controls(failed);
        let is_slow_at_shorter_timeout = controls
            .iter()
            .any(|control| control.run.batch_timeout < timeout && control.is_ok());

        match controls
            .iter()
            .find(|control| control.run.batch_timeout == timeout)
        {
            Some(control) if !control.is_result() => {
                Some((Blame::Unexplained, "the control run has no result"))
            }
            Some(control)
                if shows_slow_spreading(control, failed) || self.shows_backlog(control, failed) =>
            {
                Some(SLOW)
            }
            Some(_) => Some((Blame::Node, "a longer recovery has not repaired the loss")),
            None if is_slow_at_shorter_timeout => Some(SLOW),
            None if self.follows_confirmation(attempt) => {
                Some((Blame::Node, "the timeout had been confirmed"))
            }
            None if failed
                .batch_timeout_ms()
                .is_some_and(|ms| self.unbuildable_ms.contains(&ms)) =>
            {
                Some((Blame::Unexplained, "the control run does not build"))
            }
            None => None,
        }
    }

    /// Finds the correct run that has repeated `failed` with a longer recovery. Only simulated time repeats a run exactly.
    pub fn delivering_control(self, failed: &RunRecord) -> Option<&'a RunRecord> {
        self.recovery_controls(failed).into_iter().find(|control| {
            let is_replay = failed.is_simulated()
                && control.is_simulated()
                && control.run.seed == failed.run.seed
                && control.run.batch_timeout == failed.run.batch_timeout;
            is_replay && control.is_ok()
        })
    }

    /// Lists the runs that have repeated a loss in the series of `failed` with a longer recovery.
    fn recovery_controls(self, failed: &RunRecord) -> Vec<&'a RunRecord> {
        if Symptom::of(failed) != Symptom::Loss {
            return Vec::new();
        }

        self.runs
            .controls()
            .filter(|control| control.settings().recovery > failed.settings().recovery)
            .filter(|control| is_variation_of(&control.run, &failed.run))
            .filter(|control| {
                !self.has_borrowed_seed(&control.run) && !self.has_new_seed(&control.run)
            })
            .collect()
    }

    /// The runs that have confirmed a timeout are the control for a later failure.
    fn follows_confirmation(self, attempt: Attempt<'_>) -> bool {
        attempt.purpose == Purpose::Confirm
            || attempt.purpose == Purpose::Inherited && self.is_confirmed(&attempt.record.run)
    }

    /// Returns whether `control` repeats no other run.
    pub(super) fn has_new_seed(self, control: &RunSpec) -> bool {
        self.runs.attempts().iter().all(|attempt| {
            attempt.purpose == Purpose::Control
                || control.seed != Some(seed_for_control(&attempt.record.run))
        })
    }

    /// Moves the blame from the node to the values of `--param`, in each series where these are shown to break it.
    pub(crate) fn blame_parameters(self, failures: &mut [Failure<'_>]) {
        let before = failures.to_vec();
        let mut examined: Vec<&RunSpec> = Vec::new();
        for fault in before
            .iter()
            .filter(|fault| fault.blame == Blame::Node && fault.partition_kind().is_none())
        {
            let run = fault.run();
            if run.parameters.is_empty()
                || examined
                    .iter()
                    .any(|line| line.differs_only_in_timeout(run))
            {
                continue;
            }
            examined.push(run);

            let blame = match self.parameter_control(run, &before) {
                _ if self.has_own_parameters(run) && !self.fails_systematically(run, &before) => {
                    continue;
                }
                Some(control) if control.is_ok() => Blame::Parameters,
                Some(control) if control.is_result() => continue,
                Some(_) => Blame::Unexplained,
                None if self.correct_series(run, &before).is_none() => continue,
                None => Blame::Unexplained,
            };
            for failure in failures
                .iter_mut()
                .filter(|failure| failure.run().differs_only_in_timeout(run))
            {
                if matches!(failure.blame, Blame::Node | Blame::Unexplained) {
                    failure.blame = blame;
                }
            }
        }
    }

    /// Finds the run that has repeated a failure in the series of `run` with other parameters.
    fn parameter_control(self, run: &RunSpec, failures: &[Failure<'_>]) -> Option<&'a RunRecord> {
        let in_series = failures
            .iter()
            .map(Failure::run)
            .filter(|failed| failed.differs_only_in_timeout(run));
        self.runs.controls().find(|control| {
            in_series
                .clone()
                .any(|failed| has_seed_of_other_line(&control.run, failed))
        })
    }

    /// Returns whether `control` examines a failure with other parameters, and so says nothing about one with its own.
    fn has_borrowed_seed(self, control: &RunSpec) -> bool {
        self.runs.attempts().iter().any(|attempt| {
            !matches!(attempt.purpose, Purpose::Control | Purpose::Partitions)
                && has_seed_of_other_line(control, &attempt.record.run)
        })
    }

    /// Finds a correct run in a series with other parameters that is not under suspicion, the source's own if possible.
    fn correct_series(self, run: &RunSpec, failures: &[Failure<'_>]) -> Option<&'a RunSpec> {
        let suspects: Vec<&Failure<'_>> = failures
            .iter()
            .filter(|failure| self.blame(failure.attempt, Some(failure.attempt)) == Blame::Node)
            .collect();
        self.correct_runs()
            .filter(|other| other.settings == run.settings && other.parameters != run.parameters)
            .filter(|other| {
                !suspects
                    .iter()
                    .any(|suspect| suspect.run().differs_only_in_timeout(other))
            })
            .min_by_key(|other| !self.has_own_parameters(other))
    }

    fn has_own_parameters(self, run: &RunSpec) -> bool {
        let mut own = self
            .runs
            .notes()
            .source_values
            .iter()
            .filter(|(name, _)| name != BATCH_TIMEOUT)
            .peekable();
        own.peek().is_some() && own.all(|value| run.parameters.contains(value))
    }

    /// Returns whether the series of `run` fails so reliably that correct runs with other parameters are no luck.
    fn fails_systematically(self, run: &RunSpec, failures: &[Failure<'_>]) -> bool {
        let failed: Vec<&RunRecord> = failures
            .iter()
            .filter(|failure| {
                failure.attempt.retried.is_none() && failure.run().differs_only_in_timeout(run)
            })
            .map(|failure| failure.attempt.record)
            .collect();
        let loses_much = failed
            .iter()
            .filter_map(|record| record.metrics())
            .filter_map(|metrics| metrics.lost_count.zip(metrics.attempt_count))
            .any(|(lost, attempts)| lost as f64 > MIN_SYSTEMATIC_LOSS * attempts as f64);
        self.correct_in_series(run).next().is_none()
            && (loses_much || failed.len() >= MIN_SYSTEMATIC_RUNS)
    }

    pub(super) fn correct_runs(self) -> impl Iterator<Item = &'a RunSpec> {
        self.correct_attempts().map(|attempt| &attempt.record.run)
    }

    pub(super) fn correct_attempts(self) -> impl Iterator<Item = Attempt<'a>> {
        self.runs.attempts().into_iter().filter(|attempt| {
            attempt.record.is_ok()
                && attempt.variant == self.runs.variant()
                && attempt.purpose != Purpose::Control
        })
    }

    pub(super) fn correct_in_series(self, run: &RunSpec) -> impl Iterator<Item = &'a RunSpec> {
        self.correct_runs()
            .filter(|other| other.differs_only_in_timeout(run))
    }

    fn is_confirmed(self, run: &RunSpec) -> bool {
        let correct = self
            .runs
            .grid()
            .iter()
            .chain(self.runs.further())
            .filter(|record| record.is_ok());
        correct
            .filter(|record| record.run.configuration() == run.configuration())
            .count()
            > 1
    }
}

/// Returns the first run of `spec` in the series of `run`, at `timeout`. The node's arguments may depend on that.
pub(crate) fn at_timeout(
    spec: &SweepSpec,
    run: &RunSpec,
    timeout: Option<Duration>,
) -> anyhow::Result<RunSpec> {
    let mut line = SweepSpec::like(Some(spec), &[run]).context("a sweep has no run")?;
    if timeout.is_some() {
        line.grid.set_timeouts(timeout);
    }
    line.first_run()
}

fn may_be_slow_spreading(failed: &RunRecord) -> bool {
    Symptom::of(failed) == Symptom::Loss && failed.run.batch_timeout.is_some()
}

/// Returns the run that repeats `failed` with the node's values of `run`.
pub(super) fn repetition_with(mut run: RunSpec, failed: Attempt<'_>) -> RunSpec {
    let original = &failed.record.run;
    run.seed = Some(seed_for_control(original));
    run.engine = engine_for_control(original);
    if let Some(short) = failed.length {
        run.settings.time_limit = short.operations;
    }
    run
}

/// Maelstrom takes neither a seed nor another recovery, so simulated time stands in for it.
pub(super) fn engine_for_control(failed: &RunSpec) -> EngineKind {
    match failed.engine {
        EngineKind::Maelstrom => EngineKind::Simulated,
        engine => engine,
    }
}

pub(super) fn lengthen_recovery(run: &mut RunSpec) {
    let settings = &mut run.settings;
    let ticks = MIN_FURTHER_TICKS.max(2 * settings.node_count) as u32;
    settings.recovery += ticks * (run.batch_timeout.unwrap_or_default() + settings.latency.mean)
        + Duration::from_secs(1);
}

pub(super) fn seed_for_control(failed: &RunSpec) -> u64 {
    failed.seed.unwrap_or_else(|| failed.seed_from(0))
}

fn has_seed_of_other_line(control: &RunSpec, failed: &RunSpec) -> bool {
    control.parameters != failed.parameters && control.seed == Some(seed_for_control(failed))
}

/// Returns whether `control` differs from `run` at most in its timeout and its length.
pub fn is_variation_of(control: &RunSpec, run: &RunSpec) -> bool {
    let mut of_full_length = control.clone();
    of_full_length.settings.time_limit = run.settings.time_limit;
    of_full_length.settings.recovery = run.settings.recovery;
    of_full_length.differs_only_in_timeout(run)
}

/// Returns whether the values that `failed` has lost were still on their way.
fn shows_slow_spreading(control: &RunRecord, failed: &RunRecord) -> bool {
    if control.is_simulated() && failed.is_simulated() {
        // A backlog may outlast even the longer recovery, but it shrinks.
        let [remaining, lost] = [control, failed].map(|run| {
            run.metrics()
                .and_then(|metrics| metrics.lost_count)
                .unwrap_or(0)
        });
        return control.is_ok()
            || control.run.seed == failed.run.seed
                && (1..lost).contains(&remaining)
                && !has_skipped_value(control);
    }

    // A run in real time cannot be repeated exactly, so a rare bug need not strike again. The latency must show the cause.
    let observable = failed
        .settings()
        .recovery
        .min(control.settings().time_limit);
    control
        .latency(Quantile::Max)
        .is_some_and(|max| max >= observable / 2)
}
