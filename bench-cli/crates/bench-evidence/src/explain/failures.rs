//! The operations of a run that did not succeed, and why.

use std::collections::BTreeMap;

use bench_harness::checker::counterexample::{error_in_words, problem};
use bench_harness::checker::{Stats, Validity};
use bench_harness::edn::Value;
use bench_harness::history::{Function, History, MalformedReply, Op, OpType, Process};
use bench_harness::nemesis::timeline;
use bench_harness::nemesis::timeline::FaultPeriod;
use bench_harness::settings::{Fault, WorkloadKind};

/// A group of failed operations that have the same function, such as `read`, and the same kind of error.
pub(crate) struct Failures {
    pub(crate) function: Function,
    pub(crate) count: u64,
    /// The client process of the first failed operation.
    pub(crate) first: Process,
    /// What the node did, as a phrase that can follow its name, such as "did not answer in time".
    pub(crate) error: String,
    /// The request's type, if the node seems not to know the format of the reply. The diagnosis can then show
    /// an example.
    pub(crate) misunderstood: Option<String>,
}

/// Describes how the node responded to each kind of operation, such as `read`, that never succeeded.
pub fn unanswered(history: &History) -> Vec<String> {
    let failures = failures(history);
    let first = never_succeeded(history).into_iter();
    let first = first.filter_map(|function| {
        failures
            .iter()
            .find(|failures| failures.function == function)
    });
    first
        .map(|first| format!("{}: it {}", first.function.name(), first.error))
        .collect()
}

/// Returns the functions, such as `read`, that never succeeded.
fn never_succeeded(history: &History) -> Vec<Function> {
    let stats = Stats::of(history);
    let never = stats
        .by_function
        .iter()
        .filter(|(_, outcomes)| outcomes.validity() == Validity::Invalid);
    never.map(|(function, _)| *function).collect()
}

/// Groups the failed and indeterminate client operations by function and error.
pub(crate) fn failures(history: &History) -> Vec<Failures> {
    let mut failures: BTreeMap<(Function, String), Failures> = BTreeMap::new();
    let (faults, never_succeeded) = (timeline::periods(history), never_succeeded(history));
    for event in history
        .events()
        .iter()
        .filter(|event| matches!(event.kind, OpType::Fail | OpType::Info))
    {
        let (Some(failure), Process::Client(_)) = (&event.failure, event.process) else {
            continue;
        };
        let name = error_name(failure.cause());
        if name.is_some_and(|name| is_expected(history.workload(), name))
            && !never_succeeded.contains(&event.function)
        {
            continue;
        }
        let (error, misunderstood) = if let Some((request, problems)) = failure.malformation() {
            (MalformedReply::phrase(&request, &problems), Some(request))
        } else if event.is_time_out() {
            let fault = fault_during(&faults, history, event);
            let is_unknown = fault.is_none() && never_succeeded.contains(&event.function);
            (
                format!("did not answer in time{}", fault.map_or("", fault_clause)),
                is_unknown.then(|| event.function.name().to_owned()),
            )
        } else if let error @ Value::Vector(_) = failure.cause() {
            (format!("answered with {}", error_in_words(error)), None)
        } else {
            (format!("crashed its client: {}", problem(event)), None)
        };
        let kind = name
            .or_else(|| error.split('"').next())
            .unwrap_or_default()
            .to_owned();
        let new = Failures {
            function: event.function,
            count: 0,
            first: event.process,
            error,
            misunderstood,
        };
        failures.entry((event.function, kind)).or_insert(new).count += 1;
    }
    failures.into_values().collect()
}

/// Returns the name of an error reply such as `[:abort "text"]`.
fn error_name(error: &Value) -> Option<&str> {
    let Value::Vector(parts) = error else {
        return None;
    };
    if let Value::Keyword(name) = parts.first()? {
        Some(name)
    } else {
        None
    }
}

/// Returns whether a correct node may reply with this error in the normal course of the workload.
fn is_expected(workload: WorkloadKind, error: &str) -> bool {
    workload == WorkloadKind::LinKv
        && ["key-does-not-exist", "precondition-failed"].contains(&error)
}

/// Returns whether the nemesis kept `node` paused at any time at or after `since`, which is in nanoseconds on
/// the history's clock.
pub fn was_stopped(history: &History, node: &str, since: u64) -> bool {
    timeline::periods(history)
        .iter()
        .any(|one| one.fault == Fault::Pause && one.hits(node) && one.ended >= since)
}

/// Returns the first fault that affected the node during the operation whose completion is `end`.
pub(super) fn fault_during(faults: &[FaultPeriod], history: &History, end: &Op) -> Option<Fault> {
    let (began, node) = (history.began(end.invocation), history.node_of(end.process));
    let meets = |period: &&FaultPeriod| {
        began <= period.ended && period.began <= end.time && period.hits(&node)
    };
    faults.iter().find(meets).map(|period| period.fault)
}

/// Returns the clause that follows "did not answer in time" for a timeout during `fault`.
fn fault_clause(fault: Fault) -> &'static str {
    match fault {
        Fault::Pause => ", because --nemesis had stopped it",
        Fault::Kill => ", because --nemesis had killed it",
        Fault::Partition => " while the network was cut",
    }
}

#[cfg(test)]
mod tests {
    use bench_harness::history;

    use super::*;
    use crate::explain::silence::{counterexample, silenced};

    /// Builds an echo history on two nodes. Each event is a time in seconds and the rest of its EDN line.
    fn history(events: &[(u64, &str)]) -> History {
        let line = |(index, (time, event)): (usize, &(u64, &str))| {
            format!("{{:index {index}, :time {time}000000000, {event}}}\n")
        };
        let text: String = events.iter().enumerate().map(line).collect();
        let mut history = history::file::read_edn_of(&text, WorkloadKind::Echo).expect("a history");
        history.set_nodes(&["n0", "n1"].map(str::to_owned), 2);
        history
    }

    const ASKED: &str = ":type :invoke, :process 0, :f :echo, :value \"a\"";
    const ANSWERED: &str = ":type :ok, :process 0, :f :echo, :value \"a\"";
    const SILENT: &str = ":type :info, :process 0, :f :echo, :value \"a\", :error :net-timeout";

    #[test]
    fn a_node_that_was_stopped_is_not_to_blame() {
        let pause = ":type :info, :process :nemesis, :f :pause, :value";
        let resume = ":type :info, :process :nemesis, :f :resume, :value";
        let failed = |paused: &str, resumed| {
            let paused = format!("{pause} {paused}");
            let history = history(&[
                (1, &format!("{pause} :one")),
                (1, &paused),
                (2, ASKED),
                (resumed, &format!("{resume} :all")),
                (resumed, &format!("{resume} {{}}")),
                (7, SILENT),
            ]);
            let [
                Failures {
                    error,
                    misunderstood,
                    ..
                },
            ] = &*failures(&history)
            else {
                panic!("one failure")
            };
            (error.clone(), misunderstood.is_some())
        };
        let silent = "did not answer in time";
        assert_eq!(
            failed("{\"n0\" :paused}", 6),
            (format!("{silent}, because --nemesis had stopped it"), false)
        );
        assert_eq!(failed("{\"n1\" :paused}", 6), (silent.to_owned(), true));
        assert_eq!(
            failed("{\"n0\" :paused}", 1),
            (silent.to_owned(), true),
            "it ran again"
        );
    }

    #[test]
    fn an_answer_is_late_because_of_a_stop_shortly_before() {
        let pause = ":type :info, :process :nemesis, :f :pause, :value";
        let resume = ":type :info, :process :nemesis, :f :resume, :value";
        let (begin, end) = (format!("{pause} :one"), format!("{resume} :all"));
        let (began, ended) = (
            format!("{pause} {{\"n0\" :paused}}"),
            format!("{resume} {{}}"),
        );
        let history = history(&[(1, &begin), (1, &began), (9, &end), (9, &ended)]);
        assert!(was_stopped(&history, "n0", 4_000_000_000));
        assert!(
            !was_stopped(&history, "n0", 10_000_000_000)
                && !was_stopped(&history, "n1", 4_000_000_000)
        );
    }

    #[test]
    fn a_node_that_answers_nothing_more_is_found() {
        let events = [
            (1, ASKED),
            (2, ANSWERED),
            (3, ASKED),
            (8, SILENT),
            (9, ASKED),
            (14, SILENT),
        ];
        let counterexample =
            counterexample(&history(&events), &silenced(&history(&events))).expect("a silent node");
        assert_eq!(
            counterexample.headline,
            "Node stuck: n0 stopped answering; no client got a reply after 2.000 s."
        );
        assert_eq!(
            silenced(&history(&events[..4])),
            [],
            "one answer may be lost"
        );
        assert_eq!(silenced(&history(&events[2..])), [], "it never answered");
        let recovered = [&events[..], &[(15, ASKED), (16, ANSWERED)]].concat();
        assert_eq!(silenced(&history(&recovered)), []);
    }

    #[test]
    fn failures_do_not_depend_on_the_words_of_their_errors() {
        for (data, expected) in [
            (
                r#":request "add", :problems "type is missing""#,
                "answered add with a malformed reply: type is missing",
            ),
            (":body :net-timeout", "did not answer in time"),
            (r#":body [:abort "no"]"#, "answered with error abort: no"),
            (":type :other", "crashed its client: any words"),
        ] {
            let events = format!(
                "{{:index 0, :time 0, :type :invoke, :process 0, :f :add, :value 1}}\n\
                 {{:index 1, :time 1, :type :info, :process 0, :f :add, :value 1, \
                 :exception {{:data {{{data}}}}}, :error \"indeterminate: any words\"}}"
            );
            let history =
                history::file::read_edn_of(&events, WorkloadKind::GCounter).expect("a history");
            assert_eq!(unanswered(&history), [format!("add: it {expected}")]);
        }
    }
}
