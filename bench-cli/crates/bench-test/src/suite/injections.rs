//! Describes the node stalls and message faults that were injected into a run. The history does not show
//! them.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

use bench_evidence::config::TestConfig;
use bench_harness::address::NodeId;
use bench_harness::history::{History, Op, OpType, Process};
use bench_harness::nemesis::timeline::{self, FaultPeriod};
use bench_harness::plural::count;
use bench_harness::schedule::{FaultAction, Plan, Trigger};
use bench_harness::settings::Fault;
use bench_runner::runner::ExecutedRun;
use simtime::StallEvent;

use super::{active_stalls, anchor};

/// The maximum number of stalls to describe, and likewise of faults. A run that has been shrunk has fewer.
const MAX_ENTRIES: usize = 4;

/// Describes the injected stalls, message faults and clock offsets that took effect during a run. Returns an
/// empty string if there were none.
pub(crate) fn describe(plan: &Plan, run: &ExecutedRun) -> String {
    let (injections, config) = (&run.injections, &run.spec);
    let names = &config.names;
    let quoted = active_stalls::select(run, MAX_ENTRIES);
    let stalls = quoted
        .iter()
        .map(|(node, stall)| describe_stall(*node, stall, config, run.history()));
    let faults = injections.faults.iter().filter_map(|fired| {
        let planned = &plan.faults[fired.index];
        let nodes: Vec<&str> = fired
            .nodes
            .iter()
            .map(|node| names[node.index()].as_str())
            .collect();
        let kind = if let Trigger::Message { kind, .. } = &planned.trigger {
            kind.as_str()
        } else {
            ""
        };
        let message = format!("A {kind} message of {}", nodes.join(" to "));
        let what = match planned.action {
            FaultAction::Drop => format!("{message} was dropped"),
            FaultAction::Duplicate => format!("{message} was delivered twice"),
            FaultAction::Delay(delay) => {
                format!("{message} was delayed by {} ms", delay.as_millis())
            }
            FaultAction::Slow {
                delay, duration, ..
            } => {
                let (link, delay, length) =
                    (nodes.join(" to "), delay.as_millis(), duration.as_millis());
                format!("Messages of {link} became {delay} ms slower for {length} ms")
            }
            FaultAction::Clock { offset_ms, .. } => {
                format!(
                    "The wall clock of {} was offset by {offset_ms:+} ms",
                    nodes.concat()
                )
            }
            _ => return None,
        };
        Some(format!("{what} at {:.3} s.", fired.at.as_secs_f64()))
    });
    let mut lines = abridged(stalls.collect(), injections.stalls.len(), "stall");
    let sources = quoted
        .iter()
        .filter_map(|(_, stall)| Some(stall.source.as_ref()?.0.as_path()));
    let edited = sources.filter(|source| anchor::is_newer(source, &config.node.bin));
    lines.extend(edited.filter_map(Path::file_name).collect::<BTreeSet<_>>().into_iter().map(|source| {
        let (source, program) = (source.display(), config.node.bin.display());
        format!("{source} is newer than {program}, so its lines are not shown; build the node again.")
    }));
    let faults: Vec<String> = faults.collect();
    let total = faults.len();
    lines.extend(abridged(faults, total, "fault"));
    lines.join("\n")
}

/// Lists what the first power losses took.
pub(super) fn power_losses(losses: &[String]) -> String {
    abridged(losses.to_vec(), losses.len(), "such power cut").join("\n")
}

fn abridged(mut lines: Vec<String>, total: usize, noun: &str) -> Vec<String> {
    lines.truncate(MAX_ENTRIES);
    if total > lines.len() {
        lines.push(format!(
            "The run has {}.",
            count(total - lines.len(), &format!("more {noun}"))
        ));
    }
    lines
}

fn describe_stall(
    node: NodeId,
    stall: &StallEvent,
    config: &TestConfig,
    history: Option<&History>,
) -> String {
    let (name, program) = (&config.names[node.index()], &config.node.bin);
    let is_kill = |period: &FaultPeriod| {
        period.fault == Fault::Kill
            && period.hits(name)
            && (stall.at..stall.at + stall.duration).contains(&period.began)
    };
    let kill = history.and_then(|history| timeline::periods(history).into_iter().find(is_kill));
    let stall = &StallEvent {
        duration: kill
            .as_ref()
            .map_or(stall.duration, |kill| kill.began - stall.at),
        ..stall.clone()
    };
    let millis = (stall.duration as f64 / 1e6).ceil();
    let mut text = match stall.location.line() {
        Some((path, line)) if stall.location.is_map_write() => {
            format!("{name} was held for {millis} ms at {path}:{line}, inside the write to a map")
        }
        _ => format!("{name} was held for {millis} ms at {}", stall.location),
    };
    if !stall.function.is_empty() && stall.function != stall.location.to_string() {
        let _ = write!(text, ", in {}", stall.function);
    }
    let _ = write!(
        text,
        ", from {:.3} s{}.",
        stall.at as f64 / 1e9,
        kill.map_or("", |_| " until it was killed")
    );
    text.extend(history.and_then(|history| meanwhile(history, name, stall)));
    text.extend(source_line(stall, program));
    text
}

/// Names an operation that the node answered during the stall, or else one that it received.
fn meanwhile(history: &History, node: &str, stall: &StallEvent) -> Option<String> {
    let during = stall.at..=stall.at + stall.duration;
    let find = |is_invocation: bool, verb: &str| {
        (0..).zip(history.events()).find_map(|(index, event)| {
            let Process::Client(process) = event.process else {
                return None;
            };
            let is_match = during.contains(&event.time)
                && if is_invocation {
                    event.kind == OpType::Invoke
                } else {
                    is_answer(event)
                };
            (is_match && history.node_at(index) == node).then(|| {
                format!(
                    " Meanwhile it {verb} {} from client {process}.",
                    event.function
                )
            })
        })
    };
    find(false, "answered").or_else(|| find(true, "was sent"))
}

/// Returns whether a node's reply completed the operation, and not a timeout or a kill.
fn is_answer(event: &Op) -> bool {
    let is_error_reply = || {
        event
            .failure
            .as_ref()
            .is_some_and(|failure| failure.cause().items().is_some())
    };
    event.kind == OpType::Ok || event.kind != OpType::Invoke && is_error_reply()
}

/// Quotes the line of a stall, unless the source is newer than the compiled `program`.
fn source_line(stall: &StallEvent, program: &Path) -> Option<String> {
    let (path, number) = stall
        .source
        .as_ref()
        .filter(|(path, _)| !anchor::is_newer(path, program))?;
    let source = bench_evidence::text::read_lossy(path)
        .inspect_err(|error| log::debug!("{} is not read: {error}", path.display()))
        .ok()?;
    let line = source.lines().nth(number.checked_sub(1)? as usize)?;
    Some(format!(
        "\n  {number} | {}",
        line.trim().chars().take(100).collect::<String>()
    ))
}
