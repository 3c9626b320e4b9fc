//! Builds `results.edn`, the checkers' report, in the same format as Maelstrom.

use crate::checker::set_full::{Quantiles, SetFull, Stale};
use crate::checker::{
    AvailabilityReport, Exceptions, Outcomes, Report, Stats, Validity, WorkloadResult,
    messages_per_operation,
};
use crate::edn::Value;
use crate::function::Function;
use crate::history::{Element, History};
use crate::network::counts::{Count, MessageCounts};
use crate::{edn, history};

/// Whether plots are drawn for a stored run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Plots {
    /// `latency-raw.png`, `latency-quantiles.png`, `rate.png` and `timeline.html` are drawn.
    #[default]
    Drawn,
    /// No plots are drawn, and `results.edn` marks them as `:skipped?`.
    Skipped,
}

/// Builds the contents of `results.edn`.
pub fn results(history: &History, counts: MessageCounts, report: &Report, plots: Plots) -> Value {
    let plot = || match plots {
        Plots::Drawn => Value::record([("valid?", Value::Bool(true))]),
        Plots::Skipped => Value::record([
            ("valid?", Value::Bool(true)),
            ("skipped?", Value::Bool(true)),
        ]),
    };
    Value::record([
        (
            "perf",
            Value::record([
                ("latency-graph", plot()),
                ("rate-graph", plot()),
                ("valid?", Value::Bool(true)),
            ]),
        ),
        ("timeline", plot()),
        ("exceptions", exceptions(history, &report.exceptions)),
        ("stats", stats(&report.stats)),
        ("availability", availability(&report.availability)),
        ("net", net(counts, report.stats.invocations)),
        ("workload", workload(history, &report.workload)),
        ("valid?", validity(report.validity())),
    ])
}

/// Builds the sections of `results.edn` that follow from the history alone, as `bench-cli check` prints them.
pub fn from_history(history: &History, report: &Report) -> Value {
    history_sections(history, report, [("valid?", validity(report.validity()))])
}

/// Like [`from_history`], but for an aborted run: the result is invalid and has `crash` as its `:error`.
pub fn of_broken_run(history: &History, report: &Report, crash: &str) -> Value {
    let crash = ("error", Value::Str(crash.to_owned()));
    history_sections(history, report, [crash, ("valid?", Value::Bool(false))])
}

fn history_sections<const N: usize>(
    history: &History,
    report: &Report,
    rest: [(&'static str, Value); N],
) -> Value {
    let sections = [
        ("stats", stats(&report.stats)),
        ("availability", availability(&report.availability)),
        ("workload", workload(history, &report.workload)),
    ];
    Value::record(sections.into_iter().chain(rest))
}

/// Converts a verdict to `true`, `false` or `:unknown`.
pub(crate) fn validity(validity: Validity) -> Value {
    match validity {
        Validity::Valid => Value::Bool(true),
        Validity::Unknown => Value::keyword("unknown"),
        Validity::Invalid => Value::Bool(false),
    }
}

fn exceptions(history: &History, exceptions: &Exceptions) -> Value {
    let all = exceptions.example.map(|example| {
        let one = Value::record([
            ("count", Value::Int(exceptions.count as i64)),
            (
                "class",
                Value::Symbol("clojure.lang.ExceptionInfo".to_owned()),
            ),
            ("example", history::file::operation(history, example)),
        ]);
        ("exceptions", Value::List(vec![one]))
    });
    Value::record([("valid?", Value::Bool(true))].into_iter().chain(all))
}

fn stats(stats: &Stats) -> Value {
    let by_function = stats.by_function.iter().map(|(function, outcomes)| {
        (
            function.name(),
            Value::record(counts(outcomes, outcomes.validity())),
        )
    });
    let by_function = ("by-f", Value::record(by_function));
    Value::record(
        counts(&stats.all(), stats.validity())
            .into_iter()
            .chain([by_function]),
    )
}

fn counts(outcomes: &Outcomes, valid: Validity) -> [(&'static str, Value); 5] {
    [
        ("valid?", validity(valid)),
        ("count", Value::Int(outcomes.count() as i64)),
        ("ok-count", Value::Int(outcomes.ok as i64)),
        ("fail-count", Value::Int(outcomes.fail as i64)),
        ("info-count", Value::Int(outcomes.info as i64)),
    ]
}

fn availability(report: &AvailabilityReport) -> Value {
    Value::record([
        ("valid?", validity(report.validity)),
        (
            "ok-fraction",
            report.ok_fraction.map_or(Value::Int(1), float),
        ),
    ])
}

fn net(counts: MessageCounts, operations: u64) -> Value {
    let MessageCounts {
        clients, servers, ..
    } = counts;
    let all = Count {
        sent: clients.sent + servers.sent,
        received: clients.received + servers.received,
    };
    let per_operation = messages_per_operation(counts, operations);
    Value::record([
        ("all", count(all, per_operation.map(|(all, _)| all))),
        ("clients", count(clients, None)),
        (
            "servers",
            count(servers, per_operation.map(|(_, servers)| servers)),
        ),
        ("valid?", Value::Bool(true)),
    ])
}

fn count(count: Count, per_operation: Option<f32>) -> Value {
    let counts = [
        ("send-count", Value::Int(count.sent as i64)),
        ("recv-count", Value::Int(count.received as i64)),
        ("msg-count", Value::Int(count.sent as i64)),
    ];
    Value::record(
        counts
            .into_iter()
            .chain(per_operation.map(|ratio| ("msgs-per-op", float(ratio)))),
    )
}

fn workload(history: &History, verdict: &WorkloadResult) -> Value {
    if let Some(set) = &verdict.set {
        return set_full(history, set);
    }
    let details = verdict.details.iter().cloned();
    let entries = std::iter::once(("valid?", validity(verdict.validity))).chain(details);
    Value::record(entries)
}

fn set_full(history: &History, set: &SetFull) -> Value {
    let elements = |elements: &[Element]| {
        Value::List(
            elements
                .iter()
                .map(|&element| history.edn(element))
                .collect(),
        )
    };
    let worst = set
        .worst_stale
        .iter()
        .map(|stale| worst_stale(history, stale))
        .collect();
    let size = |count: usize| Value::Int(count as i64);
    let entries = [
        ("worst-stale", Some(Value::List(worst))),
        ("duplicated-count", Some(Value::Int(0))),
        ("valid?", Some(validity(set.validity))),
        ("lost-count", Some(size(set.lost.len()))),
        ("lost", Some(elements(&set.lost))),
        ("stable-count", Some(size(set.stable))),
        ("stale-count", Some(size(set.stale.len()))),
        ("stale", Some(elements(&set.stale))),
        ("never-read-count", Some(size(set.never_read.len()))),
        ("stable-latencies", set.stable_latencies.map(quantiles)),
        ("attempt-count", Some(size(set.attempts))),
        ("lost-latencies", set.lost_latencies.map(quantiles)),
        ("never-read", Some(elements(&set.never_read))),
        ("duplicated", Some(Value::Map(Vec::new()))),
    ];
    Value::record(
        entries
            .into_iter()
            .filter_map(|(key, value)| Some((key, value?))),
    )
}

fn quantiles(quantiles: Quantiles) -> Value {
    let Quantiles {
        min,
        median,
        p95,
        p99,
        max,
    } = quantiles;
    let ms = |latency: u64| Value::Int(latency as i64);
    Value::Map(vec![
        (Value::Int(0), ms(min)),
        (Value::Float(0.5), ms(median)),
        (Value::Float(0.95), ms(p95)),
        (Value::Float(0.99), ms(p99)),
        (Value::Int(1), ms(max)),
    ])
}

fn worst_stale(history: &History, stale: &Stale) -> Value {
    Value::record([
        ("element", history.edn(stale.element)),
        ("outcome", Value::keyword("stable")),
        ("stable-latency", Value::Int(stale.stable_latency as i64)),
        ("lost-latency", Value::Nil),
        ("known", set_event(history, stale.known)),
        (
            "last-absent",
            stale
                .last_absent
                .map_or(Value::Nil, |index| set_event(history, index)),
        ),
    ])
}

/// Converts a number so that it prints like Maelstrom's 32-bit floats.
fn float(value: f32) -> Value {
    Value::Float(edn::shortest(value))
}

/// Converts an event as Jepsen's set checker prints it: `:f` is `:add` for everything but a read.
fn set_event(history: &History, index: u32) -> Value {
    let function = history.event(index).function;
    let function = if function == Function::Read {
        function
    } else {
        Function::Add
    };
    Value::Tagged(
        "jepsen.history.Op",
        Box::new(history::file::event(history, index, function.name())),
    )
}
