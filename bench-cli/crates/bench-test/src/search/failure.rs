//! Classifies failed runs, so that shrinking can tell whether a smaller run fails in the same way.

use std::sync::Arc;

use bench_harness::checker::{Stats, Validity};
use bench_harness::edn::Value;
use bench_harness::history::{Op, OpType};
use bench_harness::nemesis::timeline;
use bench_harness::network::Loss;
use bench_harness::plan::Plan;
use bench_harness::settings::Settings;

use super::explorer::Candidate;
use super::recorded;
use crate::challenge::{Challenge, Stage};
use crate::error::RunError;
use crate::runner::{ExecutedRun, TestResult};
use crate::store::journal::Message;
use crate::suite::{RunReport, TestCase};

/// How a run failed.
#[derive(Clone, Debug)]
pub struct Failure {
    pub(super) kind: FailureKind,
    /// The number of client operations, excluding the final ones after recovery. 0 if a node crashed.
    pub operations: usize,
    /// The number of partitions, kills and pauses that the nemesis injected.
    pub faults: usize,
    /// The plan that the run followed, if any.
    pub(super) plan: Option<Arc<Plan>>,
    /// A plan made of the operations, faults and stalls that actually took effect in the run.
    pub(super) recorded: Option<Arc<Plan>>,
    /// The challenge and stage, if the run had no anomaly but still failed the challenge.
    pub(super) challenge: Option<(&'static Challenge, &'static Stage)>,
    /// The run's report, which is kept only for real-time runs because they cannot be reproduced.
    pub(super) report: Option<Arc<RunReport>>,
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
    /// There is no anomaly, but `test` fails the run, for example because requests never succeed.
    Verdict,
}

/// Returns whether the run may have failed only because it ended too soon. That is the case if a set workload
/// still had messages in flight at the end, or if the journal is incomplete (for example after a late reply).
pub(super) fn needs_more_time(run: &TestResult) -> bool {
    let is_on_its_way = |message: &Message| message.lost.is_some_and(|(_, why)| why == Loss::Ended);
    !run.journal.is_complete()
        || run.history.workload().is_set() && run.journal.messages().iter().any(is_on_its_way)
}

/// If a type of operation is invoked this many times and never succeeds, the search reports a failure instead
/// of attributing it to chance.
const MIN_HOPELESS_INVOCATIONS: u64 = 40;

fn never_succeeds(result: &TestResult) -> bool {
    let outcomes = Stats::of(&result.history).by_function;
    outcomes.iter().all(|(_, outcomes)| outcomes.ok == 0)
        || outcomes
            .iter()
            .any(|(_, outcomes)| outcomes.ok == 0 && outcomes.count() >= MIN_HOPELESS_INVOCATIONS)
}

impl Failure {
    pub(super) fn new(kind: FailureKind) -> Failure {
        Failure { kind, operations: 0, faults: 0, plan: None, recorded: None, challenge: None, report: None }
    }

    /// Returns how a run of a search failed, if it did.
    pub(super) fn from_candidate(
        candidate: &Candidate,
        case: &TestCase,
        run: &ExecutedRun,
    ) -> Option<Failure> {
        let Some(mut failure) = Failure::from_run(&run.result, &run.spec.settings) else {
            let result = run.result.as_ref().ok().filter(|_| candidate.is_full_test)?;
            let is_failed = RunReport::new(case, run).verdict.blames_node();
            let failure = Failure {
                operations: run.measurements.operations as usize,
                faults: timeline::periods(&result.history).len(),
                challenge: case.challenge,
                ..Failure::new(FailureKind::Verdict)
            };
            return (is_failed && (case.challenge.is_some() || never_succeeds(result))).then_some(failure);
        };
        let recorded = match &candidate.plan {
            Some(plan) => {
                (failure.operations, failure.faults) = (plan.operations.len(), run.injections.faults.len());
                Some(recorded::effective(plan, &run.injections))
            }
            None => run.result.as_ref().ok().map(|result| recorded::from_history(&result.history, &run.spec)),
        };
        Some(Failure { plan: candidate.plan.clone(), recorded: recorded.map(Arc::new), ..failure })
    }

    /// Returns the number of stalls in the run's plan.
    pub fn stalls(&self) -> usize {
        self.plan.as_ref().map_or(0, |plan| plan.stalls.len())
    }

    /// Returns the run's report if it ran in real time. To get the report of a simulated run, repeat the run.
    pub fn report(&self) -> Option<&RunReport> {
        self.report.as_deref()
    }

    pub(super) fn is_overlooked(&self) -> bool {
        self.kind == FailureKind::Overlooked
    }

    /// Returns whether a smaller run could fail in the same way. A `Verdict` failure cannot be shrunk,
    /// because it is only meaningful for a full-length test.
    pub fn can_shrink(&self) -> bool {
        self.kind != FailureKind::Verdict
    }

    /// Classifies a run. Returns `None` if it passed, or if its failure says nothing about the node.
    pub(super) fn from_run(run: &Result<TestResult, RunError>, settings: &Settings) -> Option<Failure> {
        let of_kind = |kind| Some(Failure::new(kind));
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
        let anomalies: Vec<String> =
            finished.stories.iter().map(|counterexample| counterexample.kind.clone()).collect();
        let kind = match () {
            // The run had too few transactions for the checker to analyse, which is not the node's fault.
            () if anomalies == ["empty-transaction-graph"] => return None,
            () if is_invalid(":workload") && !anomalies.is_empty() => FailureKind::Anomalies(anomalies),
            () if is_invalid(":workload") || is_invalid(":availability") => FailureKind::Invalid,
            () if finished.overlooked.is_some() => FailureKind::Overlooked,
            // The run is invalid only because some type of operation never succeeded, which can happen by
            // chance.
            () => return None,
        };
        Some(Failure { operations, faults, ..Failure::new(kind) })
    }

    /// Returns whether a node crashed, or could not be set up.
    pub fn is_crash(&self) -> bool {
        matches!(self.kind, FailureKind::Crash | FailureKind::SetUp)
    }

    /// Returns whether both failures are of the same kind. If both have anomalies, the anomaly types of
    /// `self` must include the first anomaly type of `other`.
    pub(super) fn is_like(&self, other: &Failure) -> bool {
        match (&self.kind, &other.kind) {
            (FailureKind::Anomalies(own), FailureKind::Anomalies(others)) => {
                others.first().is_some_and(|first| own.contains(first))
            }
            (own, other) => own == other,
        }
    }
}
