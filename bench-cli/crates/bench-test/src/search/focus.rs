//! What a finding says about the entries of its plan: which operations it names, their keys, and their time.

use std::collections::{BTreeSet, VecDeque};
use std::ops::RangeInclusive;
use std::time::Duration;

use bench_harness::checker::counterexample::Counterexample;
use bench_harness::edn::Value;
use bench_harness::function::Function;
use bench_harness::history::{History, Op, OpType, Process};
use bench_harness::schedule::{Plan, PlannedOperation, PlannedStall};

use crate::judge::Cause;
use crate::runner::ExecutedRun;

type Span = RangeInclusive<Duration>;

/// The parts of a failing plan that its finding points to.
#[derive(Clone, Debug, Default)]
pub(super) struct Focus {
    /// Plans that probably still fail, the smallest first. The last has all entries that took effect.
    pub(super) cuts: Vec<Plan>,
    /// The stalls that began before the finding, the likeliest cause first.
    pub(super) suspects: Vec<PlannedStall>,
}

/// An operation of the plan that was invoked.
struct Invoked<'a> {
    planned: &'a PlannedOperation,
    span: Span,
    is_witness: bool,
}

impl Invoked<'_> {
    /// Returns the operation at the time at which its client was free, so that it stays there when others are deleted.
    fn pinned(&self) -> PlannedOperation {
        PlannedOperation { at: whole_millis(*self.span.start()).max(self.planned.at), ..self.planned.clone() }
    }
}

impl Focus {
    pub(super) fn new(plan: &Plan, run: &ExecutedRun, history: &History, cause: &Cause) -> Focus {
        let anomaly = match cause {
            Cause::Overlooked => history.workload().overlooked(history),
            Cause::WrongValue(_) | Cause::Omission(_) => {
                run.result.as_ref().ok().and_then(|result| result.stories.first().cloned())
            }
            _ => None,
        };
        let anomaly = anomaly.as_ref();
        let witnesses = anomaly.map_or_else(|| unanswered(history), |anomaly| named(history, anomaly));
        let operations = invoked(plan, history, run.spec.settings.client_count(), &witnesses);
        let named = || operations.iter().filter(|operation| operation.is_witness);
        let longest_stall = plan.stalls.iter().map(|stall| stall.duration).max().unwrap_or_default();
        let from = named().map(|it| *it.span.start()).min().unwrap_or_default();
        let last_end = named().map(|it| *it.span.end()).max().unwrap_or(Duration::MAX);
        let until = match anomaly {
            // A final read shows the effect of any fault.
            Some(_) if named().count() < witnesses.len() => Duration::MAX,
            Some(_) => last_end,
            None if *cause != Cause::Stuck || witnesses.is_empty() => Duration::MAX,
            // Two stalls in a row can close a deadlock.
            None => from + 2 * longest_stall,
        };

        let stalls: Vec<(PlannedStall, Span)> = (run.injections.stalls.iter())
            .map(|(_, event)| {
                let (stall, at) = (&plan.stalls[event.index], Duration::from_nanos(event.at));
                (pinned(stall, at), at..=at + stall.duration)
            })
            .collect();
        let is_near = |span: &Span| {
            let span = span.start().saturating_sub(longest_stall)..=*span.end();
            named().any(|witness| overlap(&witness.span, &span) && *span.start() <= until)
        };
        let mut fired: Vec<_> = run.injections.faults.iter().collect();
        fired.sort_by_key(|fault| fault.index);
        let cut =
            |until: Duration, operation: &dyn Fn(&Invoked<'_>) -> bool, stall: &dyn Fn(&Span) -> bool| {
                let operations = operations.iter().filter(|it| *it.span.start() <= until && operation(it));
                let stalls = stalls.iter().filter(|(_, span)| *span.start() <= until && stall(span));
                let faults = fired.iter().filter(|fault| fault.at <= until);
                let operations: Vec<_> = operations.map(Invoked::pinned).collect();
                Plan {
                    // A node may fail before the first operation, but a plan needs one.
                    operations: if operations.is_empty() {
                        plan.operations.iter().take(1).cloned().collect()
                    } else {
                        operations
                    },
                    faults: faults.map(|fault| plan.faults[fault.index].clone()).collect(),
                    stalls: stalls.map(|(stall, _)| stall.clone()).collect(),
                    ..plan.clone()
                }
            };
        let named_keys: Vec<&Value> = named().flat_map(|it| keys(it.planned)).collect();
        let shares_key = |it: &Invoked<'_>| keys(it.planned).iter().any(|key| named_keys.contains(key));
        let mut cuts = vec![
            cut(until, &|it| it.is_witness, &is_near),
            cut(until, &|it| it.is_witness || is_near(&it.span), &is_near),
            cut(until, &|it| it.is_witness || shares_key(it) || keys(it.planned).is_empty(), &|_| true),
            cut(until, &|it| *it.span.start() <= last_end, &|_| true),
            cut(until, &|_| true, &|_| true),
            cut(Duration::MAX, &|_| true, &|_| true),
        ];
        // Within a millisecond, pinned operations may change their order.
        let effective = cuts[cuts.len() - 1].clone();
        cuts.push(Plan { operations: plan.operations.clone(), ..effective });
        cuts.iter_mut().for_each(Plan::sort);
        cuts.dedup();

        let mut suspects: Vec<_> = stalls.iter().filter(|(_, span)| *span.start() <= until).collect();
        // A race is mostly at the node that got the operations.
        let suspicion = |stall: &PlannedStall, span: &Span| {
            let is_at_node =
                |it: &Invoked<'_>| it.planned.client % run.spec.names.len() == stall.node.index();
            let during = || named().filter(|witness| overlap(&witness.span, span));
            (during().filter(|it| is_at_node(it)).count(), during().count(), *span.end())
        };
        suspects.sort_by_cached_key(|(stall, span)| std::cmp::Reverse(suspicion(stall, span)));
        Focus { cuts, suspects: suspects.into_iter().map(|(stall, _)| stall.clone()).collect() }
    }
}

fn whole_millis(time: Duration) -> Duration {
    Duration::from_millis(time.as_millis() as u64)
}

fn overlap(one: &Span, other: &Span) -> bool {
    one.start() <= other.end() && other.start() <= one.end()
}

/// Arms a stall just before it `began`, so that it holds the same request when earlier stalls are deleted.
fn pinned(stall: &PlannedStall, began: Duration) -> PlannedStall {
    // At a symbol, the time also decides how many calls pass first.
    let is_symbol = !stall.location.contains([':', '+']);
    let from = if is_symbol { stall.from } else { whole_millis(began) };
    PlannedStall { from: from.max(stall.from), ..stall.clone() }
}

/// Returns the invocations of the operations that prove `anomaly`.
fn named(history: &History, anomaly: &Counterexample) -> BTreeSet<u32> {
    let events = anomaly.moments.iter().filter_map(|it| history.events().get(it.operation as usize));
    events.map(|event| event.invocation).collect()
}

/// Returns the first invocation of each function at each node from which on none got an answer.
fn unanswered(history: &History) -> BTreeSet<u32> {
    let place = |event: &Op| (history.node_of(event.process), event.function);
    let mut pending: Vec<&Op> = Vec::new();
    for (invocation, completion) in history.operations() {
        match completion {
            Some(completion) if !completion.is_time_out() => {
                pending.retain(|earlier| place(earlier) != place(invocation));
            }
            _ if pending.iter().any(|earlier| place(earlier) == place(invocation)) => {}
            _ => pending.push(invocation),
        }
    }
    pending.into_iter().map(|invocation| invocation.invocation).collect()
}

/// Pairs the operations of `plan` with those of `history`. Each client invokes its own in order.
fn invoked<'a>(
    plan: &'a Plan,
    history: &History,
    clients: usize,
    witnesses: &BTreeSet<u32>,
) -> Vec<Invoked<'a>> {
    let end = history.events().last().map_or(0, |event| event.time);
    let mut queues = vec![VecDeque::new(); clients];
    for (invocation, completion) in history.operations().filter(|(invocation, _)| !invocation.is_final) {
        if let (Process::Client(process), OpType::Invoke) = (invocation.process, invocation.kind) {
            queues[process as usize % clients].push_back((invocation, completion));
        }
    }
    let pair = |planned: &'a PlannedOperation| {
        let (invocation, completion) = queues[planned.client % clients].pop_front()?;
        let [start, end] = [invocation.time, completion.map_or(end, |it| it.time)].map(Duration::from_nanos);
        Some(Invoked { planned, span: start..=end, is_witness: witnesses.contains(&invocation.invocation) })
    };
    plan.operations.iter().filter_map(pair).collect()
}

/// Returns the keys of an operation: none in workloads without keys, and for a poll.
pub(super) fn keys(operation: &PlannedOperation) -> Vec<&Value> {
    let items = operation.value.edn().items().unwrap_or_default();
    match operation.function {
        Function::Txn | Function::Send => items.iter().filter_map(|step| step.items()?.get(1)).collect(),
        Function::Assign => items.iter().collect(),
        _ => items.first().filter(|key| key.as_int().is_some()).into_iter().collect(),
    }
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::{Settings, WorkloadKind, node_names};

    use super::*;

    fn plan(workload: WorkloadKind, text: &str) -> Plan {
        Plan::from_text(text, &node_names(1), &Settings { workload, ..Settings::default() }).expect("a plan")
    }

    #[test]
    fn each_workload_with_keys_names_them() {
        for (workload, operation, expected) in [
            (WorkloadKind::LinKv, "cas [3 [1 2]]", "3"),
            (WorkloadKind::TxnListAppend, "txn [[:r 1 nil] [:append 2 7]]", "1 2"),
            (WorkloadKind::Kafka, r#"send [[:send "4" 7]]"#, r#""4""#),
            (WorkloadKind::Kafka, r#"assign ["4" "5"]"#, r#""4" "5""#),
            (WorkloadKind::Kafka, "poll [[:poll]]", ""),
            (WorkloadKind::GCounter, "add 3", ""),
        ] {
            let plan = plan(workload, &format!("0ms client 0 {operation}"));
            let keys: Vec<_> = keys(&plan.operations[0]).iter().map(ToString::to_string).collect();
            assert_eq!(keys.join(" "), expected);
        }
    }

    #[test]
    fn only_a_stall_at_a_line_is_pinned_to_its_start() {
        let plan = plan(WorkloadKind::Echo, "1ms stall n0 at a.go:3 for 1ms\n1ms stall n0 at unlock for 1ms");
        let from = |stall| pinned(stall, Duration::from_micros(7_500)).from.as_millis();
        assert_eq!(plan.stalls.iter().map(from).collect::<Vec<_>>(), [7, 1]);
    }
}
