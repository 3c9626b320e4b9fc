//! A failure on a healthy network counts against the node, unless a control run shows that the tried timeout explains it.

use std::time::Duration;

use bench_harness::settings::Settings;
use bench_runner::causes::Habit;
use bench_runner::options::engine::EngineKind;

use crate::analysis::SweepRuns;
use crate::analysis::conclusions::is_tried_with_partitions;
use crate::analysis::runs::{Attempt, Design, Purpose};
use crate::record::attempts::RetryReason;
use crate::record::{Quantile, RunRecord, Status};
use crate::spec::RunSpec;

/// A control run waits for at least this many further timeouts, since a node may repair only on every tenth tick.
const MIN_FURTHER_TICKS: usize = 30;
/// The operations of the control run for a crash. They are too few for a race or a full buffer.
const IDLE_OPERATIONS: f64 = 2.0;

/// What has caused a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Blame {
    Node,
    /// The tried timeout, so that another one may pass.
    Timeout,
    /// Its control run has not been made.
    Untested,
    /// The machine or other runs may have.
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Symptom {
    Hang,
    Crash,
    Loss,
}

impl Symptom {
    fn of(record: &RunRecord) -> Option<Symptom> {
        match record.causes().fatal().map(|cause| cause.habit) {
            Some(Habit::Hangs) => Some(Symptom::Hang),
            Some(_) => Some(Symptom::Crash),
            None if record.measured.status == Status::Crashed => Some(Symptom::Crash),
            None if record.has_failed() && record.has_lost_values() => Some(Symptom::Loss),
            None => None,
        }
    }
}

impl SweepRuns {
    /// Lists the runs on a healthy network that prove a bug of the node, those of the unmodified code first.
    pub fn faults(&self) -> Vec<&RunRecord> {
        let mut faults: Vec<&RunRecord> = self
            .blamed_on(&[Blame::Node])
            .map(|attempt| attempt.record)
            .collect();
        faults.sort_by_key(|record| !self.is_as_written(&record.run));
        faults
    }

    /// Lists the runs on a healthy network that may show a bug of the node.
    pub(crate) fn unexplained(&self) -> Vec<&RunRecord> {
        self.blamed_on(&[Blame::Untested, Blame::Unknown])
            .map(|attempt| attempt.record)
            .collect()
    }

    /// Returns the next control run. It is at the shortest untested timeout, which may explain the longer ones too.
    pub(super) fn next_control(&self) -> Option<RunSpec> {
        let faults = self.faults();
        let failed = self
            .blamed_on(&[Blame::Untested])
            .filter(|attempt| {
                !faults
                    .iter()
                    .any(|fault| fault.run.is_on_line_of(&attempt.record.run))
            })
            .min_by_key(|attempt| {
                (
                    attempt.record.run.batch_timeout,
                    attempt.record.run.repetition,
                )
            })?;
        Some(control_run(failed))
    }

    fn blamed_on(&self, wanted: &[Blame]) -> impl Iterator<Item = Attempt<'_>> {
        let needs_proof =
            self.design == Design::OWN && self.spec.as_ref().is_some_and(is_tried_with_partitions);
        let attempts = if needs_proof {
            self.attempts()
        } else {
            Vec::new()
        };
        attempts.into_iter().filter(|attempt| {
            self.blame(*attempt)
                .is_some_and(|blame| wanted.contains(&blame))
        })
    }

    /// Returns `None` unless the node itself has lost values, hung or crashed on a healthy network.
    fn blame(&self, attempt: Attempt<'_>) -> Option<Blame> {
        let record = attempt.record;
        let symptom = Symptom::of(record)?;
        let is_of_node = attempt.design == Design::OWN
            && attempt.purpose != Purpose::Control
            && !record.run.has_batcher();
        if !is_of_node || !attempt.is_result() || !is_healthy(record.settings()) {
            return None;
        }

        match attempt.retried {
            // Whoever gives `--retry-failed` has seen the failure, and asks about the new attempt.
            Some(RetryReason::Requested) => return None,
            // The last attempt speaks for both.
            Some(_) if record.is_ok() || self.has_failed_again(attempt) => return None,
            Some(_) => return Some(Blame::Unknown),
            None => {}
        }
        Some(match symptom {
            // In real time, a slow node cannot be told from one that hangs.
            Symptom::Hang if !record.is_simulated() && (record.is_ok() || record.is_late()) => {
                Blame::Unknown
            }
            Symptom::Hang => Blame::Node,
            Symptom::Crash if self.is_as_written(&record.run) => Blame::Node,
            _ if record.run.batch_timeout.is_none() => Blame::Node,
            Symptom::Loss if record.run.batch_timeout >= Some(record.settings().recovery) => {
                Blame::Timeout
            }
            Symptom::Crash | Symptom::Loss => self.blame_by_control(attempt, symptom),
        })
    }

    fn has_failed_again(&self, earlier: Attempt<'_>) -> bool {
        self.attempts()
            .iter()
            .any(|last| !last.record.is_ok() && last.is_failed_repetition_of(earlier))
    }

    fn blame_by_control(&self, attempt: Attempt<'_>, symptom: Symptom) -> Blame {
        let failed = attempt.record;
        let controls: Vec<&RunRecord> = self
            .controls()
            .filter(|control| is_control_for(&control.run, &failed.run, symptom))
            .collect();

        match controls
            .iter()
            .find(|control| control.run.batch_timeout == failed.run.batch_timeout)
        {
            Some(control) if !control.is_result() => Blame::Unknown,
            // The node refuses the timeout, as by an assertion.
            Some(control) if symptom == Symptom::Crash && Symptom::of(control) == Some(symptom) => {
                Blame::Timeout
            }
            Some(control) if symptom == Symptom::Loss && shows_slow_spreading(control, failed) => {
                Blame::Timeout
            }
            Some(_) => Blame::Node,
            None => {
                let mut shorter = controls
                    .iter()
                    .filter(|control| control.run.batch_timeout < failed.run.batch_timeout);
                if symptom == Symptom::Loss && shorter.any(|control| control.is_ok()) {
                    Blame::Timeout
                } else if attempt.purpose == Purpose::Confirm
                    || attempt.purpose == Purpose::Inherited && self.is_confirmed(&failed.run)
                {
                    // The runs that have confirmed this timeout are its control.
                    Blame::Node
                } else {
                    Blame::Untested
                }
            }
        }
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

fn is_healthy(settings: &Settings) -> bool {
    settings.nemesis.faults.is_empty() && settings.message_faults.loss == 0.0
}

/// Repeats a loss with a longer recovery, and a crash with hardly any operations.
fn control_run(failed: Attempt<'_>) -> RunSpec {
    let mut run = failed.record.run.clone();
    let settings = &mut run.settings;
    if Symptom::of(failed.record) == Some(Symptom::Loss) {
        let ticks = MIN_FURTHER_TICKS.max(2 * settings.node_count) as u32;
        settings.recovery += ticks
            * (run.batch_timeout.unwrap_or_default() + settings.latency.mean)
            + Duration::from_secs(1);
        settings.time_limit = failed
            .length
            .map_or(settings.time_limit, |short| short.operations);
    } else {
        settings.time_limit = Duration::from_secs(1);
        settings.rate = IDLE_OPERATIONS;
    }

    // Maelstrom's recovery is fixed.
    if run.engine == EngineKind::Maelstrom {
        run.engine = EngineKind::Simulated;
        run.seed = Some(run.seed_from(0));
    }
    run
}

/// Returns whether `control` examines this `symptom` on the line of `failed`.
fn is_control_for(control: &RunSpec, failed: &RunSpec, symptom: Symptom) -> bool {
    let mut of_full_length = control.clone();
    of_full_length.settings.time_limit = failed.settings.time_limit;
    of_full_length.settings.recovery = failed.settings.recovery;
    if symptom == Symptom::Crash {
        of_full_length.settings.rate = failed.settings.rate;
    }
    let examines_loss = control.settings.recovery > failed.settings.recovery;
    of_full_length.is_on_line_of(failed) && examines_loss == (symptom == Symptom::Loss)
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
