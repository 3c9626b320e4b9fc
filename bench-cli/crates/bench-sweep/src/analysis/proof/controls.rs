//! Control runs, which repeat a failure with one change.
//!
//! | the suspect | the change | the suspect is to blame if |
//! |---|---|---|
//! | the timeout, for a loss | a longer recovery | the values arrive |
//! | the timeout, for a crash | hardly any operations | the node still crashes |
//! | the timeout, for failed operations | twice the timeout | more of them fail |
//! | the values of `--param` | those of a correct line, with the same seed | the run is correct |

use std::time::Duration;

use bench_runner::options::engine::EngineKind;

use super::missing::at_timeout;
use super::{Blame, Symptom};
use crate::analysis::SweepRuns;
use crate::analysis::runs::{Attempt, Failure, Purpose};
use crate::record::{MaybeMissing as _, Quantile, RunRecord};
use crate::spec::parameter::BATCH_TIMEOUT;
use crate::spec::{RunSpec, SweepSpec};

/// A control run waits for at least this many further timeouts, since a node may repair only on every tenth tick.
const MIN_FURTHER_TICKS: usize = 30;
/// The operations of the control run for a crash. They are too few for a race or a full buffer.
const IDLE_OPERATIONS: f64 = 2.0;
const IDLE_TIME: Duration = Duration::from_secs(1);
/// A rare bug does not strike in this many runs without exception, or lose this share of the values.
const MIN_SYSTEMATIC_RUNS: usize = 3;
const MIN_SYSTEMATIC_LOSS: f64 = 0.1;

impl SweepRuns {
    /// Returns the next control run, after the run that it examines. The shortest timeout comes first, since it may
    /// explain the longer ones too.
    pub(super) fn next_control(
        &self,
        spec: &SweepSpec,
    ) -> anyhow::Result<Option<(&RunSpec, RunSpec)>> {
        if !self.has_control_runs() {
            return Ok(None);
        }
        let mut incidents = self.incidents();
        incidents
            .retain(|incident| incident.cuts().is_none() && incident.attempt.retried.is_none());
        incidents.sort_by_key(|incident| (incident.run().batch_timeout, incident.run().repetition));

        for Failure { attempt, blame, .. } in incidents.iter().copied() {
            let failed = &attempt.record.run;
            let is_settled = incidents
                .iter()
                .any(|other| other.blame == Blame::Node && other.concerns(failed));
            if is_settled || !matches!(blame, Blame::Unexplained | Blame::Parameters) {
                continue;
            }

            if self.blame(attempt, Some(attempt)) == Blame::Node {
                if self.parameter_control(failed, &incidents).is_none()
                    && let Some(reference) = self.correct_line(failed, &incidents)
                {
                    let mut control = repetition_with(
                        at_timeout(spec, reference, failed.batch_timeout)?,
                        attempt,
                    );
                    lengthen_recovery(&mut control);
                    // Several lines may be compared with the same configuration.
                    control.repetition = self
                        .controls()
                        .map(|made| made.run.repetition)
                        .max()
                        .unwrap_or(0)
                        + 1;
                    return Ok(Some((failed, control)));
                }
            } else if blame == Blame::Unexplained
                && self.may_be_timeout(attempt.record)
                && self.blame_by_control(attempt).is_none()
            {
                return Ok(Some((failed, timeout_control(attempt, spec)?)));
            }
        }
        match self.unproven_slow_repair() {
            Some(attempt) => Ok(Some((&attempt.record.run, timeout_control(attempt, spec)?))),
            None => Ok(None),
        }
    }

    /// Finds a loss under partitions that is blamed on a long timeout, although its values are not known to arrive later.
    fn unproven_slow_repair(&self) -> Option<Attempt<'_>> {
        // A finished sweep stays finished.
        if self.gaps.search.is_none() || !self.convictions().is_empty() {
            return None;
        }
        self.failures()
            .into_iter()
            .filter(|failure| {
                failure.cuts().is_some()
                    && failure.blame == Blame::Configuration
                    && failure.attempt.design == self.design
            })
            .map(|failure| failure.attempt)
            .filter(|attempt| {
                attempt.record.is_simulated() && Symptom::of(attempt.record) == Symptom::Loss
            })
            .find(|attempt| {
                let failed = &attempt.record.run;
                self.correct_on_line(failed)
                    .any(|correct| correct.batch_timeout < failed.batch_timeout)
                    && self.blame_by_control(*attempt).is_none()
            })
    }

    /// Returns whether a control run could show that the timeout has caused the failure.
    pub(super) fn may_be_timeout(&self, failed: &RunRecord) -> bool {
        let run = &failed.run;
        match Symptom::of(failed) {
            _ if run.batch_timeout.is_none() => false,
            Symptom::Loss => true,
            Symptom::Crash => !self.is_as_written(run),
            Symptom::Refusal => self
                .correct_on_line(run)
                .any(|correct| correct.batch_timeout < run.batch_timeout),
            _ => false,
        }
    }

    /// Chooses between the node and the timeout. Returns `None` if the control run has not been made.
    pub(super) fn blame_by_control(&self, attempt: Attempt<'_>) -> Option<Blame> {
        let failed = attempt.record;
        let symptom = Symptom::of(failed);
        let timeout = failed.run.batch_timeout;
        let controls: Vec<&RunRecord> = self
            .controls()
            .filter(|control| {
                is_control_for(&control.run, failed) && !self.has_borrowed_seed(&control.run)
            })
            .collect();
        let wanted = timeout_of_control(failed);
        let own = controls
            .iter()
            .find(|control| control.run.batch_timeout == wanted);

        let is_explained = match (symptom, own) {
            // The node refuses the timeout, as by an assertion.
            (Symptom::Crash, Some(control)) => Symptom::of(control) == Symptom::Crash,
            (Symptom::Loss, Some(control)) => {
                control.is_result() && shows_slow_spreading(control, failed)
            }
            (Symptom::Loss, None) => controls
                .iter()
                .any(|control| control.run.batch_timeout < timeout && control.is_ok()),
            (Symptom::Refusal, _) => controls.iter().any(|control| {
                control.run.batch_timeout > timeout
                    && control.has_failed()
                    && control.failed_share() > failed.failed_share()
            }),
            _ => false,
        };
        // The runs that have confirmed this timeout are its control.
        let follows_confirmation = attempt.purpose == Purpose::Confirm
            || attempt.purpose == Purpose::Inherited && self.is_confirmed(&failed.run);
        let is_unbuildable = wanted
            .is_some_and(|timeout| self.unbuildable_ms.contains(&(timeout.as_millis() as u64)));

        match own {
            _ if is_explained => Some(Blame::Configuration),
            Some(control) if control.is_result() => Some(Blame::Node),
            None if follows_confirmation => Some(Blame::Node),
            None if !is_unbuildable => None,
            _ => Some(Blame::Unexplained),
        }
    }

    /// Moves the blame from the node to the values of `--param`, on each line where these are shown to break it.
    pub(crate) fn blame_parameters(&self, incidents: &mut [Failure<'_>]) {
        let before = incidents.to_vec();
        let mut examined: Vec<&RunSpec> = Vec::new();
        for fault in before
            .iter()
            .filter(|fault| fault.blame == Blame::Node && fault.cuts().is_none())
        {
            let run = fault.run();
            if run.parameters.is_empty() || examined.iter().any(|line| line.is_on_line_of(run)) {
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
                None if self.correct_line(run, &before).is_none() => continue,
                None if self.gaps.search.is_some() => Blame::Unexplained,
                // A finished sweep without such a control run has only the other line to go by.
                None => Blame::Parameters,
            };
            for incident in incidents
                .iter_mut()
                .filter(|incident| incident.run().is_on_line_of(run))
            {
                if matches!(incident.blame, Blame::Node | Blame::Unexplained) {
                    incident.blame = blame;
                }
            }
        }
    }

    /// Finds the run that has repeated a failure on the line of `run` with other parameters.
    fn parameter_control(&self, run: &RunSpec, incidents: &[Failure<'_>]) -> Option<&RunRecord> {
        let on_line = incidents
            .iter()
            .map(Failure::run)
            .filter(|failed| failed.is_on_line_of(run));
        self.controls().find(|control| {
            on_line
                .clone()
                .any(|failed| has_seed_of_other_line(&control.run, failed))
        })
    }

    /// Returns whether `control` examines a failure with other parameters, and so says nothing about one with its own.
    fn has_borrowed_seed(&self, control: &RunSpec) -> bool {
        self.attempts().iter().any(|attempt| {
            !matches!(attempt.purpose, Purpose::Control | Purpose::Partitions)
                && has_seed_of_other_line(control, &attempt.record.run)
        })
    }

    /// Finds a correct run on a line with other parameters that is not under suspicion, the source's own if possible.
    fn correct_line(&self, run: &RunSpec, incidents: &[Failure<'_>]) -> Option<&RunSpec> {
        let suspects: Vec<&Failure<'_>> = incidents
            .iter()
            .filter(|incident| self.blame(incident.attempt, Some(incident.attempt)) == Blame::Node)
            .collect();
        self.correct_runs()
            .filter(|other| other.settings == run.settings && other.parameters != run.parameters)
            .filter(|other| {
                !suspects
                    .iter()
                    .any(|suspect| suspect.run().is_on_line_of(other))
            })
            .min_by_key(|other| !self.has_own_parameters(other))
    }

    fn has_own_parameters(&self, run: &RunSpec) -> bool {
        let mut own = self
            .written
            .iter()
            .filter(|(name, _)| name != BATCH_TIMEOUT)
            .peekable();
        own.peek().is_some() && own.all(|value| run.parameters.contains(value))
    }

    /// Returns whether the line of `run` fails so reliably that correct runs with other parameters are no luck.
    fn fails_systematically(&self, run: &RunSpec, incidents: &[Failure<'_>]) -> bool {
        let failed: Vec<&RunRecord> = incidents
            .iter()
            .filter(|incident| {
                incident.attempt.retried.is_none() && incident.run().is_on_line_of(run)
            })
            .map(|incident| incident.attempt.record)
            .collect();
        let loses_much = failed
            .iter()
            .filter_map(|record| record.metrics())
            .filter_map(|metrics| {
                metrics
                    .lost_count
                    .known()
                    .zip(metrics.attempt_count.known())
            })
            .any(|(lost, attempts)| lost as f64 > MIN_SYSTEMATIC_LOSS * attempts as f64);
        self.correct_on_line(run).next().is_none()
            && (loses_much || failed.len() >= MIN_SYSTEMATIC_RUNS)
    }

    fn correct_runs(&self) -> impl Iterator<Item = &RunSpec> {
        self.attempts()
            .into_iter()
            .filter(|attempt| {
                attempt.record.is_ok()
                    && attempt.design == self.design
                    && attempt.purpose != Purpose::Control
            })
            .map(|attempt| &attempt.record.run)
    }

    pub(super) fn correct_on_line(&self, run: &RunSpec) -> impl Iterator<Item = &RunSpec> {
        self.correct_runs().filter(|other| other.is_on_line_of(run))
    }

    fn is_confirmed(&self, run: &RunSpec) -> bool {
        let correct = self
            .grid()
            .iter()
            .chain(self.further())
            .filter(|record| record.is_ok());
        correct
            .filter(|record| record.run.configuration() == run.configuration())
            .count()
            > 1
    }
}

fn timeout_of_control(failed: &RunRecord) -> Option<Duration> {
    match Symptom::of(failed) {
        Symptom::Refusal => Some(2 * failed.run.batch_timeout?),
        _ => failed.run.batch_timeout,
    }
}

fn timeout_control(failed: Attempt<'_>, spec: &SweepSpec) -> anyhow::Result<RunSpec> {
    let record = failed.record;
    let mut control = repetition_with(record.run.clone(), failed);
    match Symptom::of(record) {
        Symptom::Loss => lengthen_recovery(&mut control),
        Symptom::Refusal => {
            control = repetition_with(
                at_timeout(spec, &record.run, timeout_of_control(record))?,
                failed,
            );
            // With the same seed, a rare bug would strike again too.
            control.seed = Some(control.seed_from(spec.seed));
        }
        _ => {
            control.settings.time_limit = IDLE_TIME;
            control.settings.rate = IDLE_OPERATIONS;
        }
    }
    Ok(control)
}

/// Returns the run that repeats `failed` with the node's values of `run`.
fn repetition_with(mut run: RunSpec, failed: Attempt<'_>) -> RunSpec {
    let original = &failed.record.run;
    run.seed = Some(seed_for_control(original));
    // Maelstrom takes neither a seed nor another recovery.
    run.engine = match original.engine {
        EngineKind::Maelstrom => EngineKind::Simulated,
        engine => engine,
    };
    if let Some(short) = failed.length {
        run.settings.time_limit = short.operations;
    }
    run
}

fn lengthen_recovery(run: &mut RunSpec) {
    let settings = &mut run.settings;
    let ticks = MIN_FURTHER_TICKS.max(2 * settings.node_count) as u32;
    settings.recovery += ticks * (run.batch_timeout.unwrap_or_default() + settings.latency.mean)
        + Duration::from_secs(1);
}

fn seed_for_control(failed: &RunSpec) -> u64 {
    failed.seed.unwrap_or_else(|| failed.seed_from(0))
}

fn has_seed_of_other_line(control: &RunSpec, failed: &RunSpec) -> bool {
    control.parameters != failed.parameters && control.seed == Some(seed_for_control(failed))
}

/// Returns whether `control` examines the symptom of `failed`, on its line.
fn is_control_for(control: &RunSpec, failed: &RunRecord) -> bool {
    let original = failed.settings();
    let mut of_full_length = control.clone();
    of_full_length.settings.time_limit = original.time_limit;
    of_full_length.settings.recovery = original.recovery;

    let examined = if control.settings.recovery > original.recovery {
        Symptom::Loss
    } else if control.settings.rate == IDLE_OPERATIONS && control.settings.time_limit == IDLE_TIME {
        of_full_length.settings.rate = original.rate;
        Symptom::Crash
    } else {
        Symptom::Refusal
    };
    examined == Symptom::of(failed) && of_full_length.is_on_line_of(&failed.run)
}

/// Returns whether the values that `failed` has lost were still on their way.
fn shows_slow_spreading(control: &RunRecord, failed: &RunRecord) -> bool {
    if control.is_simulated() && failed.is_simulated() {
        // A backlog may outlast even the longer recovery, but it shrinks.
        let [remaining, lost] =
            [control, failed].map(|run| run.metrics().map_or(0, |metrics| metrics.lost_count));
        return control.is_ok()
            || control.run.seed == failed.run.seed && (1..lost).contains(&remaining);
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
