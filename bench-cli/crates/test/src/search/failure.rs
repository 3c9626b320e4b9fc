//! How a run fails.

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
    /// The operations of clients, without the last ones after the recovery. 0 if a node crashed.
    pub operations: usize,
    /// How often the network was cut, or nodes were killed or stopped.
    pub faults: usize,
}

/// What runs that fail in the same way have in common.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum FailureKind {
    /// The checker has proved these types of faults.
    Anomalies(Vec<String>),
    /// The run is invalid for another reason.
    Invalid,
    /// The nodes broke a promise, which Maelstrom's checker lets pass.
    Overlooked,
    /// A node crashed.
    Crash,
    /// A node could not be set up.
    SetUp,
}

/// Whether values may still have spread when a run ended, or a node answered so late that the rest was not
/// read.
pub(super) fn needs_more_time(run: &TestResult) -> bool {
    let is_on_its_way = |message: &Message| message.lost.is_some_and(|(_, why)| why == Loss::Ended);
    !run.journal.is_complete()
        || run.history.workload().is_set() && run.journal.messages().iter().any(is_on_its_way)
}

impl Failure {
    /// How a run with these settings failed. `None` if it passed, or says nothing about the node.
    pub(super) fn of(run: &Result<TestResult, RunError>, settings: &Settings) -> Option<Failure> {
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

    /// Whether a node crashed, or could not be set up.
    pub fn is_crash(&self) -> bool {
        matches!(self.kind, FailureKind::Crash | FailureKind::SetUp)
    }

    /// Whether both are of one kind.
    pub(super) fn is_like(&self, other: &Failure) -> bool {
        match (&self.kind, &other.kind) {
            (FailureKind::Anomalies(own), FailureKind::Anomalies(others)) => {
                others.first().is_some_and(|first| own.contains(first))
            }
            (own, other) => own == other,
        }
    }
}
