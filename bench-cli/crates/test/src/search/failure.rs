//! Classifies failed runs, so that shrinking can tell whether a smaller run fails in the same way.

use bench_harness::checker::Validity;
use bench_harness::edn::Value;
use bench_harness::history::{Op, OpType};
use bench_harness::nemesis::timeline;
use bench_harness::network::Loss;
use bench_harness::settings::Settings;

use crate::runner::{RunError, TestResult};
use crate::store::journal::Message;

/// How a run failed.
#[derive(Clone, Debug)]
pub struct Failure {
    pub(super) kind: FailureKind,
    /// The number of client operations, excluding the final ones after recovery. 0 if a node crashed.
    pub operations: usize,
    /// The number of partitions, kills and pauses that the nemesis injected.
    pub faults: usize,
}

/// The class of a failure, which shrinking must preserve.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum FailureKind {
    /// The checker found anomalies of these types.
    Anomalies(Vec<String>),
    /// The run is invalid for another reason.
    Invalid,
    /// The nodes violated a guarantee that Maelstrom's checker does not enforce.
    Overlooked,
    /// A node crashed.
    Crash,
    /// A node could not be set up.
    SetUp,
}

/// Returns whether the run may have failed only for lack of time: a set's messages were still in flight at
/// the end, or the journal is incomplete, as after a late reply.
pub(super) fn needs_more_time(run: &TestResult) -> bool {
    let is_on_its_way = |message: &Message| message.lost.is_some_and(|(_, why)| why == Loss::Ended);
    !run.journal.is_complete()
        || run.history.workload().is_set() && run.journal.messages().iter().any(is_on_its_way)
}

impl Failure {
    /// Classifies a run. Returns `None` if it passed, or if its failure says nothing about the node.
    pub(super) fn from_run(run: &Result<TestResult, RunError>, settings: &Settings) -> Option<Failure> {
        let of_kind = |kind| Some(Failure { kind, operations: 0, faults: 0 });
        let finished = match run {
            Ok(finished) if finished.validity == Validity::Invalid || finished.overlooked.is_some() => {
                finished
            }
            Err(RunError::Node { .. }) => return of_kind(FailureKind::Crash),
            Err(RunError::SetUp { .. }) => return of_kind(FailureKind::SetUp),
            Ok(_) | Err(_) => return None,
        };
        let time_limit = settings.time_limit.as_nanos() as u64;
        let is_operation =
            |event: &&Op| event.kind == OpType::Invoke && !event.is_final && event.time <= time_limit;
        let operations = finished.history.events().iter().filter(is_operation).count();
        let faults = timeline::periods(&finished.history).len();
        let is_invalid = |part| finished.results.at(&[part, ":valid?"]) == Some(&Value::Bool(false));
        let anomalies: Vec<String> = finished.stories.iter().map(|story| story.kind.clone()).collect();
        let kind = match () {
            () if is_invalid(":workload") && !anomalies.is_empty() => FailureKind::Anomalies(anomalies),
            () if is_invalid(":workload") || is_invalid(":availability") => FailureKind::Invalid,
            () if finished.overlooked.is_some() => FailureKind::Overlooked,
            // A type of operation never succeeded, which may be chance.
            () => return None,
        };
        Some(Failure { kind, operations, faults })
    }

    /// Returns whether a node crashed, or could not be set up.
    pub fn is_crash(&self) -> bool {
        matches!(self.kind, FailureKind::Crash | FailureKind::SetUp)
    }

    /// Returns whether both failures have the same kind. For anomalies, `self` must include the first of
    /// `other`.
    pub(super) fn is_like(&self, other: &Failure) -> bool {
        match (&self.kind, &other.kind) {
            (FailureKind::Anomalies(own), FailureKind::Anomalies(others)) => {
                others.first().is_some_and(|first| own.contains(first))
            }
            (own, other) => own == other,
        }
    }
}
