//! Decides what has caused a failure. It is the node, unless the runs show that a tried value or the machine explains it.

use std::borrow::Cow;

use bench_data::record::attempts::RetryReason;
use bench_data::record::{RunRecord, Status, Validity};
use bench_data::spec::{Node, Parameter, RunSpec};
use bench_evidence::causes::Defect;
use bench_evidence::judge::has_healthy_network;

use super::Failure;
use super::Proof;
use super::controls::Lacking;
use crate::Series;
use crate::flat::ignores_timeout;
use crate::runs::is_tried_with_partitions;
use crate::runs::{Attempt, NodeVariant, PartitionKind, Purpose};

/// What has caused a failure, the most decisive first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Blame {
    /// No other value can clear the node.
    Node,
    /// The tried configuration, so that another timeout may pass.
    Configuration,
    /// The tried values of `--param`, at any timeout.
    Parameters,
    /// The attempt says nothing about this build of the node.
    Machine,
    /// The run that would tell is missing, or there can be none.
    Unexplained,
}

impl Blame {
    pub(crate) fn is_value(self) -> bool {
        matches!(self, Blame::Configuration | Blame::Parameters)
    }
}

/// A blame, and the reason for it.
pub(super) type Finding = (Blame, &'static str);

/// How a run has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    Hang,
    Crash,
    Loss,
    /// Operations were refused or ignored.
    Refusal,
    /// A node was still working through its input at the end.
    Backlog,
    /// The run was killed at its deadline.
    Overrun,
    /// The engine has left nothing to judge.
    NoResults,
    /// Anything else, such as a value that nobody sent, or a data race.
    Other,
}

impl Symptom {
    pub fn of(record: &RunRecord) -> Symptom {
        match record.causes().fatal().map(|cause| cause.defect) {
            Some(Defect::Hangs) => return Symptom::Hang,
            Some(_) => return Symptom::Crash,
            None => {}
        }

        let passes_maelstrom = record
            .metrics()
            .is_some_and(|metrics| metrics.validity == Validity::Valid);
        match record.measured.status {
            Status::Crashed => Symptom::Crash,
            Status::TimedOut => Symptom::Overrun,
            Status::BadArguments | Status::Unreadable | Status::RunnerFailed => Symptom::NoResults,
            _ if record.has_fallen_behind() => Symptom::Backlog,
            Status::LostValues => Symptom::Loss,
            _ if record.has_lost_values() => Symptom::Loss,
            // Only a wrong reply or a race makes such a run invalid.
            Status::Invalid if passes_maelstrom => Symptom::Other,
            Status::Invalid | Status::Unknown if record.failed_share() > Some(0.0) => {
                Symptom::Refusal
            }
            Status::Invalid | Status::Unknown | Status::Ok => Symptom::Other,
        }
    }

    /// Returns whether the failed `record` has this symptom, if only beside its [main one](Symptom::of).
    pub(super) fn is_shown_by(self, record: &RunRecord) -> bool {
        match self {
            _ if Symptom::of(record) == self => true,
            Symptom::Loss => record.has_lost_values(),
            Symptom::Refusal => record.failed_share() > Some(0.0),
            Symptom::Backlog => record.has_fallen_behind(),
            _ => false,
        }
    }
}

impl Failure<'_> {
    /// Returns whether the failure speaks against the configuration of `run`, which has no added partitions.
    pub(crate) fn concerns(&self, run: &RunSpec) -> bool {
        let failed = self.run();
        let partitioned = self
            .partition_kind()
            .and_then(|partition_kind| partition_kind.apply(run));
        let mut run = Cow::Borrowed(partitioned.as_ref().unwrap_or(run));
        // A control run stands for the runs of its series, although it is longer.
        if self.attempt.purpose == Purpose::Control {
            let settings = &mut run.to_mut().settings;
            settings.time_limit = failed.settings.time_limit;
            settings.recovery = failed.settings.recovery;
        }
        let run = &*run;

        // All values meet the same partitions, so other parameters can prove that they survive them.
        let may_be_cured =
            self.partition_kind().is_some() && !no_survivor_excuses(self.attempt.record);

        match self.blame {
            Blame::Node | Blame::Unexplained if !may_be_cured => {
                failed.settings == run.settings && failed.has_batcher() == run.has_batcher()
            }
            Blame::Node | Blame::Unexplained | Blame::Parameters => {
                failed.differs_only_in_timeout(run)
            }
            Blame::Configuration => {
                failed.batch_timeout == run.batch_timeout && failed.differs_only_in_timeout(run)
            }
            Blame::Machine => false,
        }
    }
}

impl<'a> Proof<'a> {
    /// Blames `attempt`. `last` is the last attempt of the same run, if that has failed too.
    pub(crate) fn blame(self, attempt: Attempt<'_>, last: Option<Attempt<'_>>) -> Blame {
        self.finding(attempt, last.unwrap_or(attempt)).0
    }

    /// Returns the swept parameter that has no effect: the one that has stopped the sweep, or else the batch timeout if a
    /// whole grid shows that.
    pub fn ignored_parameter(self) -> Option<Parameter> {
        // A search or a forecast has its own answer for a timer that holds no value back.
        let is_only_grid = self.runs.missing_data().unfinished_grid.is_none()
            && self.runs.confirmations().is_empty()
            && self.runs.forecasts().is_empty();
        let is_of_program = |row: &RunRecord| matches!(row.run.node, Node::Program(_));
        self.runs.stopping_parameter().or_else(|| {
            let is_flat = is_only_grid
                && self.runs.grid().iter().all(is_of_program)
                && ignores_timeout(&Series::group(self.runs.grid()));
            is_flat.then_some(Parameter::BatchTimeout)
        })
    }

    /// Logs the blame for each failure, with its reason.
    pub fn log_blames(self) {
        if !log::log_enabled!(log::Level::Debug) {
            return;
        }
        for Failure { attempt, blame, .. } in self.failures_and_hangs() {
            let reason = match self.finding(attempt, attempt) {
                (found, reason) if found == blame => reason,
                _ if attempt.retried.is_some() => "its repetition shows that",
                _ => "of the runs with other values of --param",
            };
            let run = &attempt.record.run;
            log::debug!(
                "{:?} in {} run {} at {:?}: blamed on {blame:?}, because {reason}",
                Symptom::of(attempt.record),
                attempt.purpose.name(),
                run.repetition,
                run.batch_timeout.unwrap_or_default(),
            );
        }
    }

    fn finding(self, attempt: Attempt<'_>, deciding: Attempt<'_>) -> Finding {
        const MISSING: Finding = (Blame::Unexplained, "a control run is missing");

        let record = self.with_usual_length(deciding.record);
        let deciding = Attempt {
            record: &record,
            ..deciding
        };
        self.blame_without_controls(attempt, deciding)
            .unwrap_or_else(|| match self.blame_by_controls(deciding) {
                Ok(finding) => finding,
                Err(Lacking::Extremes) if self.runs.is_settled_failure(deciding.record) => {
                    (Blame::Node, "the sweep has ended with this failure")
                }
                Err(_) => MISSING,
            })
    }

    /// Returns `None` if the timeout may explain the failure, which only control runs can show.
    pub(super) fn blame_without_controls(
        self,
        attempt: Attempt<'_>,
        deciding: Attempt<'_>,
    ) -> Option<Finding> {
        let record = deciding.record;

        Some(match Symptom::of(record) {
            _ if !attempt.is_result() => (Blame::Machine, "the attempt has no result"),
            _ if attempt.variant != self.runs.variant() => {
                (Blame::Configuration, "it is a forecast")
            }
            _ if attempt.purpose == Purpose::Partitions => (
                self.blame_with_partitions(attempt),
                "of the other runs with the same partitions",
            ),
            _ if attempt.has_added_partitions() => (
                Blame::Node,
                "a control run with partitions has no reference",
            ),
            _ if !self.can_blame_node(record) => (
                Blame::Configuration,
                "such a run only counts against its own values",
            ),

            // Whoever gives `--retry-failed` has seen the failure, and asks about the new attempt.
            _ if deciding.retried == Some(RetryReason::Requested) => (
                Blame::Configuration,
                "the user has asked for another attempt",
            ),
            _ if deciding.retried.is_some() => {
                (Blame::Unexplained, "the next attempt did not fail")
            }
            Symptom::NoResults => (Blame::Unexplained, "the engine has left nothing to judge"),
            Symptom::Hang | Symptom::Refusal
                if !record.is_simulated() && (record.is_ok() || record.is_late()) =>
            {
                (
                    Blame::Unexplained,
                    "in real time, a slow node cannot be told from one that hangs",
                )
            }

            // In real time, the machine shares the load, and a control run in simulated time would not feel it.
            Symptom::Backlog | Symptom::Overrun
                if !record.is_simulated() && self.works_only_at_longer_timeouts(record) =>
            {
                (
                    Blame::Configuration,
                    "only longer timeouts, with fewer messages, were correct",
                )
            }
            Symptom::Backlog if !record.is_simulated() => {
                (Blame::Unexplained, "the machine may have been too slow")
            }
            Symptom::Loss if record.run.batch_timeout >= Some(record.settings().recovery) => (
                Blame::Configuration,
                "the timeout is longer than the recovery",
            ),

            Symptom::Loss | Symptom::Crash | Symptom::Refusal | Symptom::Backlog => return None,
            Symptom::Hang | Symptom::Overrun | Symptom::Other => {
                (Blame::Node, "no timeout explains such a failure")
            }
        })
    }

    /// Returns whether the node has worked at a longer timeout than that of `failed`, but at none that is as short.
    fn works_only_at_longer_timeouts(self, failed: &RunRecord) -> bool {
        let correct = self.correct_in_series(&failed.run);
        let shortest = correct.filter_map(|run| run.batch_timeout).min();
        shortest > failed.run.batch_timeout
    }

    /// Returns whether the sweep makes the runs that can clear its node.
    pub(crate) fn has_control_runs(self) -> bool {
        self.runs.variant() == NodeVariant::ORIGINAL
            && self.runs.spec().is_some_and(is_tried_with_partitions)
    }

    /// Returns whether `failed` can count against more than its own configuration. That takes the user's node, on a
    /// healthy network. A plain grid has no control runs, and so blames the node only for failures that no
    /// control run could explain.
    fn can_blame_node(self, failed: &RunRecord) -> bool {
        let is_users_node = self.runs.variant() == NodeVariant::ORIGINAL
            && self
                .runs
                .spec()
                .is_some_and(|spec| spec.node != Node::Bundled)
            && !failed.run.has_batcher();
        let needs_no_control = failed.measured.status == Status::Invalid
            && matches!(Symptom::of(failed), Symptom::Hang | Symptom::Other);
        is_users_node
            && has_healthy_network(failed.settings())
            && (self.has_control_runs() || needs_no_control)
    }

    /// Blames the tried values if a reference has survived the same partitions. A crash also needs its control runs.
    fn blame_with_partitions(self, attempt: Attempt<'_>) -> Blame {
        let failed = attempt.record;
        let run = &failed.run;

        if let Some(crash) = self.crash_without_partitions(failed) {
            return match self.blame_by_extremes(&crash) {
                Some((blame, _)) => blame,
                // A stored failure stays a failure.
                None if self.runs.has_finished_search() && no_survivor_excuses(failed) => {
                    Blame::Node
                }
                None => Blame::Unexplained,
            };
        }

        // Without a seed, a run has met other partitions.
        let survivors = if run.seed.is_none() || no_survivor_excuses(failed) {
            Vec::new()
        } else {
            self.runs.survivors_of(run)
        };

        if survivors.iter().any(|other| self.is_reference(other, run)) {
            // The reference may have been lucky, so a control run has the last word, where there is one.
            self.blame_by_recovery(attempt)
                .map_or(Blame::Configuration, |(blame, _)| blame)
        } else if self.runs.notes().source_values.is_empty()
            && survivors
                .iter()
                .any(|other| other.parameters != run.parameters)
        {
            Blame::Parameters
        } else if self.runs.has_lost_reference(failed) {
            Blame::Unexplained
        } else {
            Blame::Node
        }
    }

    /// Returns whether `survivor` can show that the values of `failed` matter under its partitions.
    fn is_reference(self, survivor: &RunSpec, failed: &RunSpec) -> bool {
        let is_shorter = survivor.differs_only_in_timeout(failed)
            && survivor.batch_timeout < failed.batch_timeout;
        self.runs.has_source_values(survivor)
            || is_shorter && self.runs.compares_with_shorter_timeout()
    }

    /// Returns `failed`, a run with partitions, with the settings of its series on a healthy network, where its
    /// [control runs](super::extremes) are made. Returns `None` unless it is a crash at a tried timeout, and a reference
    /// has survived the same partitions.
    pub(super) fn crash_without_partitions(self, failed: &RunRecord) -> Option<RunRecord> {
        let run = &failed.run;
        if Symptom::of(failed) != Symptom::Crash || run.seed.is_none() || !self.has_control_runs() {
            return None;
        }
        let survivors = self.runs.survivors_of(run);
        if !survivors.iter().any(|other| self.is_reference(other, run)) {
            return None;
        }

        self.without_partitions(failed)
            .filter(|crash| self.side_of(crash).is_some())
    }

    /// Returns `failed` with the settings of its series on a healthy network, if it is a run with partitions.
    pub(super) fn without_partitions(self, failed: &RunRecord) -> Option<RunRecord> {
        let healthy = self
            .correct_runs()
            .find(|correct| PartitionKind::tries_series(&failed.run, correct))?;
        let mut record = failed.clone();
        record.run.settings = healthy.settings.clone();
        Some(record)
    }

    /// Lists the failures that are blamed on the node: those on a healthy network first, and of these the unmodified code's.
    pub(crate) fn node_failures(self) -> Vec<Failure<'a>> {
        let mut node_failures = self.failures_and_hangs();
        node_failures.retain(|failure| failure.blame == Blame::Node);
        node_failures.sort_by_key(|failure| self.precedence(failure));
        node_failures
    }

    /// Orders failures by how well they stand for the node.
    pub(super) fn precedence(self, failure: &Failure<'_>) -> impl Ord + use<> {
        (
            failure.partition_kind().is_some(),
            !self.runs.has_source_values(failure.run()),
            failure.attempt.retried.is_some(),
        )
    }

    /// Returns whether the series of `run` fails on a healthy network in a way that no timeout cures.
    pub fn fails_at_every_timeout(self, run: &RunSpec) -> bool {
        self.failures_and_hangs().iter().any(|failure| {
            matches!(failure.blame, Blame::Node | Blame::Parameters)
                && failure.partition_kind().is_none()
                && failure.concerns(run)
        })
    }

    /// Lists the runs on a healthy network that prove a bug of the node.
    pub fn faults(self) -> Vec<&'a RunRecord> {
        let healthy = self
            .node_failures()
            .into_iter()
            .filter(|failure| failure.partition_kind().is_none());
        healthy.map(|failure| failure.attempt.record).collect()
    }

    /// Iterates over the failures with partitions that no tried value explains.
    pub(crate) fn failed_with_partitions(self) -> impl Iterator<Item = Attempt<'a>> {
        self.failures()
            .into_iter()
            .filter(|failure| {
                failure.attempt.purpose == Purpose::Partitions
                    && matches!(failure.blame, Blame::Node | Blame::Unexplained)
            })
            .map(|failure| failure.attempt)
    }

    /// Lists the failures with partitions in the series of `run` that are blamed on their values.
    pub fn rejected_with_partitions(self, run: &RunSpec) -> Vec<&'a RunRecord> {
        self.failures()
            .into_iter()
            .filter(|failure| {
                failure.partition_kind().is_some()
                    && failure.blame.is_value()
                    && failure.attempt.variant == self.runs.variant()
            })
            .map(|failure| failure.attempt.record)
            .filter(|failed| PartitionKind::tries_series(&failed.run, run))
            .collect()
    }
}

/// Returns whether it takes more to explain this failure than another run that survives the same partitions.
fn no_survivor_excuses(failed: &RunRecord) -> bool {
    failed.is_simulated() && failed.causes().fatal().is_some()
        || Symptom::of(failed) == Symptom::Other
}
