//! Classifies failed runs, so that shrinking can tell whether a smaller run fails in the same way.

use std::sync::Arc;

use bench_evidence::challenge::{Challenge, ChallengeStage};
use bench_evidence::judge::{Cause, Circumstance, Class, Judgement, Policy, judge};
use bench_evidence::store::journal::Message;
use bench_harness::address::Address;
use bench_harness::checker::Stats;
use bench_harness::history::{History, Op, OpType};
use bench_harness::nemesis::timeline;
use bench_harness::network::Loss;
use bench_harness::schedule::Plan;
use bench_harness::settings::WorkloadKind;
use bench_runner::runner::{ExecutedRun, TestResult};

use super::candidate::Candidate;
use super::focus::Focus;
use super::{Search, recorded};
use crate::suite::{RunReport, TestCase};

/// How a run failed.
#[derive(Clone, Debug)]
pub struct TrialFailure {
    /// The causes of the findings that fail the run. Shrinking preserves the first.
    pub(super) causes: Vec<Cause>,
    pub(super) is_of_register: bool,
    /// The number of client operations, excluding the final ones after recovery. 0 if a node crashed.
    pub operations: usize,
    /// The number of partitions, kills and pauses that the nemesis injected.
    pub faults: usize,
    /// The plan that the run followed, if any.
    pub(super) plan: Option<Arc<Plan>>,
    pub(super) focus: Arc<Focus>,
    /// For a run without a plan: a plan made of its operations and faults.
    pub(super) recorded: Option<Arc<Plan>>,
    /// For a run without a plan: `recorded`, with the latency of each message as a fault.
    pub(super) exact: Option<Arc<Plan>>,
    /// The challenge and stage, if the run had no anomaly but still failed the challenge.
    pub(super) challenge: Option<(&'static Challenge, &'static ChallengeStage)>,
    /// The run's report, which is kept only for real-time runs because they cannot be reproduced.
    pub(super) report: Option<Arc<RunReport>>,
}

/// Returns whether the run may have failed only because its network was slow. That is the case if a set workload
/// still had messages in flight at the end, or if the journal is incomplete (for example after a late reply).
fn needs_more_time(run: &TestResult) -> bool {
    let is_on_its_way = |message: &Message| message.lost.is_some_and(|(_, why)| why == Loss::Ended);
    !run.journal.is_complete()
        || run.history.workload().is_set() && run.journal.messages().iter().any(is_on_its_way)
}

/// Returns whether a node still called a service in the second half of a final request that timed out, as it does if
/// its own timeout is shorter than the round trip.
fn keeps_calling_a_service(history: &History, messages: &[Message]) -> bool {
    history
        .events()
        .iter()
        .rfind(|event| event.is_time_out())
        .is_some_and(|timeout| {
            let late = history.began(timeout.invocation).midpoint(timeout.time)..=timeout.time;
            let is_call = |message: &Message| {
                matches!(message.dest, Address::Service(_)) && late.contains(&message.sent)
            };
            timeout.is_final && messages.iter().any(is_call)
        })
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

/// Judges a run of a search, which asks less of runs that are short or slow.
pub(super) fn judgement(
    search: &Search,
    candidate: &Candidate,
    case: &TestCase,
    run: &ExecutedRun,
) -> Judgement {
    let result = run.result.as_ref().ok();
    let is_full = candidate.challenge.is_some()
        || candidate.is_full_test && result.is_some_and(never_succeeds);
    let is_slow = candidate.trial.settings.latency.mean > search.settings.latency.mean;
    let is_retrying =
        |run: &TestResult| keeps_calling_a_service(&run.history, run.journal.messages());
    let evidence = (case.evidence(run))
        .under(Circumstance::SmallRun, !is_full)
        .under(
            Circumstance::SlowNetwork,
            is_slow && result.is_some_and(needs_more_time),
        )
        .with_retrying_nodes(is_slow && result.is_some_and(is_retrying));
    judge(&evidence, Policy::SEARCH)
}

impl TrialFailure {
    pub(super) fn new(causes: Vec<Cause>) -> TrialFailure {
        TrialFailure {
            causes,
            is_of_register: false,
            operations: 0,
            faults: 0,
            plan: None,
            focus: Arc::default(),
            recorded: None,
            exact: None,
            challenge: None,
            report: None,
        }
    }

    /// Returns the failure of a run that has failed, without its size and plans.
    fn from_judgement(judgement: &Judgement) -> Option<TrialFailure> {
        if judgement.failures().is_empty() || judgement.lead().is_none() {
            return None;
        }
        let causes = judgement
            .failures()
            .iter()
            .map(|finding| finding.cause.clone());
        Some(TrialFailure::new(causes.collect()))
    }

    /// Returns how a run of a search failed, if it did.
    pub(super) fn from_candidate(
        candidate: &Candidate,
        run: &ExecutedRun,
        judgement: &Judgement,
    ) -> Option<TrialFailure> {
        let mut failure = TrialFailure::from_judgement(judgement)?;
        failure.is_of_register = run.spec.settings.workload == WorkloadKind::LinKv;
        if let Some(history) = run.history()
            && !failure.is_crash()
        {
            let time_limit = run.spec.settings.time_limit.as_nanos() as u64;
            let is_operation = |event: &&Op| {
                event.kind == OpType::Invoke && !event.is_final && event.time <= time_limit
            };
            failure.operations = history.events().iter().filter(is_operation).count();
            failure.faults = timeline::periods(history).len();
        }
        if !failure.can_shrink() {
            return Some(TrialFailure {
                challenge: candidate.challenge,
                ..failure
            });
        }
        if let Some(plan) = &candidate.plan {
            (failure.operations, failure.faults) =
                (plan.operations.len(), run.injections.faults.len());
            let focus = run
                .history()
                .map(|history| Focus::new(plan, run, history, &failure.causes[0]))
                .unwrap_or_default();
            return Some(TrialFailure {
                plan: Some(Arc::clone(plan)),
                focus: Arc::new(focus),
                ..failure
            });
        }
        let recorded = run
            .history()
            .map(|history| recorded::from_history(history, &run.spec));
        let seeded = recorded.as_ref().zip(run.journal());
        let exact = seeded
            .and_then(|(plan, journal)| recorded::with_latencies(plan, journal))
            .map(Arc::new);
        Some(TrialFailure {
            recorded: recorded.map(Arc::new),
            exact,
            ..failure
        })
    }

    /// Returns the number of stalls in the run's plan.
    pub fn stalls(&self) -> usize {
        self.plan.as_ref().map_or(0, |plan| plan.stalls.len())
    }

    /// Returns whether only `test --strict` fails the run for its first cause.
    pub(super) fn needs_strict(&self) -> bool {
        self.causes.first().is_some_and(|cause| {
            !cause.fails_maelstrom() && !matches!(cause.class(), Class::Safety | Class::Challenge)
        })
    }

    /// Returns whether a smaller run could fail in the same way. Some findings mean nothing in a small run.
    pub fn can_shrink(&self) -> bool {
        !matches!(
            self.causes.first(),
            Some(Cause::NeverSucceeded | Cause::NoFinalRead | Cause::Limits)
        )
    }

    /// Returns whether a node crashed, or could not be set up.
    pub fn is_crash(&self) -> bool {
        matches!(self.causes.first(), Some(Cause::Crash | Cause::SetUp))
    }

    /// Returns whether this failure has the first cause of `other`.
    pub(super) fn is_like(&self, other: &TrialFailure) -> bool {
        // A lost write shows as a missing key or as an old value, depending on what came before it.
        let is_lost_write = |failure: &TrialFailure| {
            failure.is_of_register
                && matches!(
                    failure.causes.first(),
                    Some(Cause::WrongValue(_) | Cause::Overlooked)
                )
        };
        other
            .causes
            .first()
            .is_some_and(|first| self.causes.contains(first))
            || is_lost_write(self) && is_lost_write(other)
    }
}

#[cfg(test)]
mod tests {
    use bench_harness::address::NodeId;
    use bench_harness::history::file::read_edn_of;

    use super::*;

    #[test]
    fn a_node_that_retries_a_service_differs_from_one_that_hangs_after_its_call() {
        let events = "{:index 0, :time 0, :type :invoke, :process 0, :f :read, :value nil, :final? true}\n\
                      {:index 1, :time 5000, :type :fail, :process 0, :f :read, :value nil, :final? true, :error :net-timeout}";
        let history = read_edn_of(events, WorkloadKind::GCounter).unwrap();
        let sent_to = |dest, sent| {
            let body = "{}".into();
            let message = Message {
                src: NodeId(0),
                dest,
                sent,
                delivered: None,
                lost: None,
                body,
                reply: None,
            };
            keeps_calling_a_service(&history, &[message])
        };
        let service = Address::Service("lin-kv".parse().unwrap());
        assert!(sent_to(service, 4_800));
        assert!(!sent_to(service, 300));
        assert!(!sent_to(Address::Node(NodeId(1)), 4_800));
    }
}
