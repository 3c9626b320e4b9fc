//! What a finding says about the entries of its plan: which operations it names, their keys, and their time.

use std::collections::{BTreeSet, VecDeque};
use std::ops::RangeInclusive;
use std::time::Duration;

use bench_evidence::judge::Cause;
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::edn::Value;
use bench_harness::function::Function;
use bench_harness::history::{History, Op, OpType, Process};
use bench_harness::schedule::{Plan, PlannedFault, PlannedOperation, PlannedStall};
use bench_runner::runner::ExecutedRun;

type Span = RangeInclusive<Duration>;

/// How many faults before and after the finding's operations an excerpt keeps.
const EXCERPT_MARGINS: [usize; 2] = [2, 6];

/// The entries of a failing plan that took effect, with their times and their relation to the finding.
#[derive(Clone, Debug, Default)]
pub(super) struct Focus {
    plan: Plan,
    nodes: usize,
    operations: Vec<Invoked>,
    stalls: Vec<(PlannedStall, Span)>,
    /// In the order of the plan, each with the time at which it fired.
    faults: Vec<(PlannedFault, Duration)>,
    /// Nothing after this time has caused the finding.
    until: Duration,
}

/// An operation of the plan that was invoked.
#[derive(Clone, Debug)]
struct Invoked {
    /// At the time at which its client was free, so that it stays there when others are deleted.
    operation: PlannedOperation,
    span: Span,
    is_witness: bool,
}

impl Focus {
    pub(super) fn new(plan: &Plan, run: &ExecutedRun, history: &History, cause: &Cause) -> Focus {
        let anomaly = match cause {
            Cause::Overlooked => history.workload().overlooked(history),
            Cause::WrongValue(_) | Cause::Omission(_) => run
                .result
                .as_ref()
                .ok()
                .and_then(|result| result.stories.first().cloned()),
            _ => None,
        };
        let named = anomaly
            .as_ref()
            .map_or_else(|| unanswered(history), |anomaly| named(history, anomaly));
        let stalls = run.injections.stalls.iter().map(|(_, event)| {
            let (stall, at) = (&plan.stalls[event.index], Duration::from_nanos(event.at));
            (pinned(stall, at), at..=at + stall.duration)
        });
        let mut fired: Vec<_> = run.injections.faults.iter().collect();
        fired.sort_by_key(|fault| fault.index);
        let focus = Focus {
            plan: plan.clone(),
            nodes: run.spec.names.len(),
            operations: invoked(plan, history, run.spec.settings.client_count(), &named),
            stalls: stalls.collect(),
            faults: fired
                .iter()
                .map(|fault| (plan.faults[fault.index].clone(), fault.at))
                .collect(),
            until: Duration::MAX,
        };
        let until = match (anomaly, focus.witness_span()) {
            // A final read, which is not in the plan, shows the effect of any fault.
            (Some(_), Some(span)) if focus.witnesses().count() == named.len() => *span.end(),
            // Two stalls in a row can close a deadlock.
            (None, Some(span)) if *cause == Cause::Stuck => {
                *span.start() + 2 * focus.longest_stall()
            }
            _ => Duration::MAX,
        };
        Focus { until, ..focus }
    }

    /// Returns plans that probably still fail, the smallest first. The last has all entries that took effect.
    pub(super) fn cuts(&self) -> Vec<Plan> {
        let named_keys: Vec<&Value> = self
            .witnesses()
            .flat_map(|it| keys(&it.operation))
            .collect();
        let may_conflict = |it: &Invoked| {
            let own = keys(&it.operation);
            own.is_empty() || own.iter().any(|key| named_keys.contains(key))
        };
        let last_end = self
            .witness_span()
            .map_or(Duration::MAX, |span| *span.end());
        let (before, is_near) = (Duration::ZERO..=self.until, |span: &Span| {
            self.is_near(span)
        });
        let effective = self.cut(&(Duration::ZERO..=Duration::MAX), |_| true, |_| true);
        let mut cuts = vec![
            self.cut(&before, |_| false, is_near),
            self.cut(&before, |it| is_near(&it.span), is_near),
            self.cut(&before, may_conflict, |_| true),
            self.cut(&before, |it| *it.span.start() <= last_end, |_| true),
            self.cut(&before, |_| true, |_| true),
            effective.clone(),
            // Within a millisecond, pinned operations may change their order.
            Plan {
                operations: self.plan.operations.clone(),
                ..effective
            },
        ];
        cuts.dedup();
        cuts
    }

    /// Returns small plans that may fail with other seeds: the time around the finding's first operations, and the plan
    /// without its stalls. A fault at a message adapts to another run, in which another node leads.
    pub(super) fn excerpts(&self) -> Vec<Plan> {
        let mut starts: Vec<Duration> = self.witnesses().map(|it| *it.span.start()).collect();
        starts.sort();
        // The last one only observes.
        starts.truncate(starts.len().saturating_sub(1).max(1));
        let mut times: Vec<Duration> = self.faults.iter().map(|(_, at)| *at).collect();
        times.sort();
        times.dedup();
        let around = |margin: usize| {
            let [first, last] = [starts.first()?, starts.last()?]
                .map(|at| times.partition_point(|other| other < at));
            let from = first
                .checked_sub(margin + 1)
                .map_or(Duration::ZERO, |index| {
                    times[index] + Duration::from_nanos(1)
                });
            let until = times
                .get(last + margin)
                .map_or(self.until, |at| self.until.min(*at));
            Some(self.cut(&(from..=until), |_| true, |_| true))
        };
        let mut excerpts: Vec<Plan> = EXCERPT_MARGINS.into_iter().filter_map(around).collect();
        excerpts.push(Plan {
            stalls: Vec::new(),
            ..self.plan.clone()
        });
        excerpts.retain(|plan| 3 * disturbances(plan) < 2 * disturbances(&self.plan));
        excerpts
    }

    /// Returns the stalls that began before the finding, the likeliest cause first.
    pub(super) fn suspects(&self) -> Vec<PlannedStall> {
        let mut suspects: Vec<_> = self
            .stalls
            .iter()
            .filter(|(_, span)| *span.start() <= self.until)
            .collect();
        // A race is mostly at the node that got the operations.
        let suspicion = |stall: &PlannedStall, span: &Span| {
            let is_at_node = |it: &&Invoked| it.operation.client % self.nodes == stall.node.index();
            let during = || {
                self.witnesses()
                    .filter(|witness| overlap(&witness.span, span))
            };
            (
                during().filter(is_at_node).count(),
                during().count(),
                *span.end(),
            )
        };
        suspects.sort_by_cached_key(|(stall, span)| std::cmp::Reverse(suspicion(stall, span)));
        suspects
            .into_iter()
            .map(|(stall, _)| stall.clone())
            .collect()
    }

    /// Returns the plan with the finding's operations, and with the selected entries that begin in `time`.
    fn cut(
        &self,
        time: &Span,
        operation: impl Fn(&Invoked) -> bool,
        stall: impl Fn(&Span) -> bool,
    ) -> Plan {
        let is_kept = |it: &&Invoked| {
            it.is_witness && *it.span.start() <= self.until
                || time.contains(it.span.start()) && operation(it)
        };
        let stalls = self
            .stalls
            .iter()
            .filter(|(_, span)| time.contains(span.start()) && stall(span));
        let faults = self.faults.iter().filter(|(_, at)| time.contains(at));
        let mut plan = Plan {
            operations: self
                .operations
                .iter()
                .filter(is_kept)
                .map(|it| it.operation.clone())
                .collect(),
            faults: faults.map(|(fault, _)| fault.clone()).collect(),
            stalls: stalls.map(|(stall, _)| stall.clone()).collect(),
            options: self.plan.options.clone(),
        };
        // A node may fail before the first operation, but a plan needs one.
        if plan.operations.is_empty() {
            plan.operations
                .extend(self.plan.operations.first().cloned());
        }
        plan.sort();
        plan
    }

    fn witnesses(&self) -> impl Iterator<Item = &Invoked> {
        self.operations
            .iter()
            .filter(|operation| operation.is_witness)
    }

    fn witness_span(&self) -> Option<Span> {
        Some(
            self.witnesses().map(|it| *it.span.start()).min()?
                ..=self.witnesses().map(|it| *it.span.end()).max()?,
        )
    }

    fn longest_stall(&self) -> Duration {
        self.plan
            .stalls
            .iter()
            .map(|stall| stall.duration)
            .max()
            .unwrap_or_default()
    }

    /// Returns whether something overlaps an operation of the finding, or follows it within the time of a stall.
    fn is_near(&self, span: &Span) -> bool {
        let span = span.start().saturating_sub(self.longest_stall())..=*span.end();
        self.witnesses()
            .any(|witness| overlap(&witness.span, &span))
    }
}

/// Returns the number of faults and stalls.
pub(super) fn disturbances(plan: &Plan) -> usize {
    plan.faults.len() + plan.stalls.len()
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
    let from = if is_symbol {
        stall.from
    } else {
        whole_millis(began)
    };
    PlannedStall {
        from: from.max(stall.from),
        ..stall.clone()
    }
}

/// Returns the invocations of the operations that prove `anomaly`.
fn named(history: &History, anomaly: &Counterexample) -> BTreeSet<u32> {
    let events = anomaly
        .moments
        .iter()
        .filter_map(|it| history.events().get(it.operation as usize));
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
            _ if pending
                .iter()
                .any(|earlier| place(earlier) == place(invocation)) => {}
            _ => pending.push(invocation),
        }
    }
    pending
        .into_iter()
        .map(|invocation| invocation.invocation)
        .collect()
}

/// Pairs the operations of `plan` with those of `history`. Each client invokes its own in order.
fn invoked(
    plan: &Plan,
    history: &History,
    clients: usize,
    witnesses: &BTreeSet<u32>,
) -> Vec<Invoked> {
    let end = history.events().last().map_or(0, |event| event.time);
    let mut queues = vec![VecDeque::new(); clients];
    for (invocation, completion) in history
        .operations()
        .filter(|(invocation, _)| !invocation.is_final)
    {
        if let (Process::Client(process), OpType::Invoke) = (invocation.process, invocation.kind) {
            queues[process as usize % clients].push_back((invocation, completion));
        }
    }
    let pair = |planned: &PlannedOperation| {
        let (invocation, completion) = queues[planned.client % clients].pop_front()?;
        let [start, end] =
            [invocation.time, completion.map_or(end, |it| it.time)].map(Duration::from_nanos);
        let operation = PlannedOperation {
            at: whole_millis(start).max(planned.at),
            ..planned.clone()
        };
        Some(Invoked {
            operation,
            span: start..=end,
            is_witness: witnesses.contains(&invocation.invocation),
        })
    };
    plan.operations.iter().filter_map(pair).collect()
}

/// Returns the keys of an operation: none in workloads without keys, and for a poll.
pub(super) fn keys(operation: &PlannedOperation) -> Vec<&Value> {
    let items = operation.value.edn().items().unwrap_or_default();
    match operation.function {
        Function::Txn | Function::Send => items
            .iter()
            .filter_map(|step| step.items()?.get(1))
            .collect(),
        Function::Assign => items.iter().collect(),
        _ => items
            .first()
            .filter(|key| key.as_int().is_some())
            .into_iter()
            .collect(),
    }
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::{Settings, WorkloadKind, node_names};

    use super::*;

    fn plan(workload: WorkloadKind, text: &str) -> Plan {
        Plan::from_text(
            text,
            &node_names(1),
            &Settings {
                workload,
                ..Settings::default()
            },
        )
        .expect("a plan")
    }

    #[test]
    fn each_workload_with_keys_names_them() {
        for (workload, operation, expected) in [
            (WorkloadKind::LinKv, "cas [3 [1 2]]", "3"),
            (
                WorkloadKind::TxnListAppend,
                "txn [[:r 1 nil] [:append 2 7]]",
                "1 2",
            ),
            (WorkloadKind::Kafka, r#"send [[:send "4" 7]]"#, r#""4""#),
            (WorkloadKind::Kafka, r#"assign ["4" "5"]"#, r#""4" "5""#),
            (WorkloadKind::Kafka, "poll [[:poll]]", ""),
            (WorkloadKind::GCounter, "add 3", ""),
        ] {
            let plan = plan(workload, &format!("0ms client 0 {operation}"));
            let keys: Vec<_> = keys(&plan.operations[0])
                .iter()
                .map(ToString::to_string)
                .collect();
            assert_eq!(keys.join(" "), expected);
        }
    }

    #[test]
    fn an_excerpt_has_the_faults_around_the_write_and_the_read_that_misses_it() {
        let pauses: String = (0..20)
            .map(|second| format!("{second}s pause n0 for 1ms\n"))
            .collect();
        let operations =
            "500ms client 0 write [1 1]\n9500ms client 0 write [0 1]\n30s client 0 read [0 nil]";
        let plan = plan(WorkloadKind::LinKv, &(pauses + operations));
        let invoked = |it: &PlannedOperation| Invoked {
            operation: it.clone(),
            span: it.at..=it.at,
            is_witness: it.at.as_secs() > 0,
        };
        let focus = Focus {
            operations: plan.operations.iter().map(invoked).collect(),
            faults: plan
                .faults
                .iter()
                .cloned()
                .zip((0..).map(Duration::from_secs))
                .collect(),
            until: Duration::from_secs(30),
            plan: plan.clone(),
            ..Focus::default()
        };
        let excerpt = &focus.excerpts()[0];
        assert_eq!(
            (&excerpt.faults[..], &excerpt.operations[..]),
            (&plan.faults[8..=12], &plan.operations[1..])
        );
    }

    #[test]
    fn only_a_stall_at_a_line_is_pinned_to_its_start() {
        let plan = plan(
            WorkloadKind::Echo,
            "1ms stall n0 at a.go:3 for 1ms\n1ms stall n0 at unlock for 1ms",
        );
        let from = |stall| pinned(stall, Duration::from_micros(7_500)).from.as_millis();
        assert_eq!(plan.stalls.iter().map(from).collect::<Vec<_>>(), [7, 1]);
    }
}
