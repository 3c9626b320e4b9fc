//! Describes the node stalls and message faults that were injected into a run. The history does not show
//! them.

use std::fmt::Write as _;

use bench_harness::address::NodeId;
use bench_harness::history::{History, OpType, Process};
use bench_harness::plan::{FaultAction, Plan, Trigger};
use bench_harness::plural::count;
use simtime::StallEvent;

use crate::runner::Injections;

/// The maximum number of stalls to describe, and likewise of faults. A run that has been shrunk has fewer.
const MAX_ENTRIES: usize = 4;

/// Describes the injected stalls, message faults and clock offsets that took effect during a run. Returns an
/// empty string if there were none.
pub fn describe(plan: &Plan, injections: &Injections, names: &[String], history: Option<&History>) -> String {
    let stalls = injections.stalls.iter().map(|(node, stall)| describe_stall(*node, stall, names, history));
    let faults = injections.faults.iter().filter_map(|fired| {
        let planned = &plan.faults[fired.index];
        let nodes: Vec<&str> = fired.nodes.iter().map(|node| names[node.index()].as_str()).collect();
        let kind = if let Trigger::Message { kind, .. } = &planned.trigger { kind.as_str() } else { "" };
        let message = format!("A {kind} message of {}", nodes.join(" to "));
        let what = match planned.action {
            FaultAction::Drop => format!("{message} was dropped"),
            FaultAction::Duplicate => format!("{message} was delivered twice"),
            FaultAction::Delay(delay) => format!("{message} was delayed by {} ms", delay.as_millis()),
            FaultAction::Slow { delay, duration, .. } => {
                let (link, delay, length) = (nodes.join(" to "), delay.as_millis(), duration.as_millis());
                format!("Messages of {link} became {delay} ms slower for {length} ms")
            }
            FaultAction::Clock { offset_ms, .. } => {
                format!("The wall clock of {} was offset by {offset_ms:+} ms", nodes.concat())
            }
            _ => return None,
        };
        Some(format!("{what} at {:.3} s.", fired.at.as_secs_f64()))
    });
    let mut lines = abridged(stalls.collect(), "stall");
    lines.extend(abridged(faults.collect(), "fault"));
    lines.join("\n")
}

fn abridged(mut lines: Vec<String>, noun: &str) -> Vec<String> {
    if lines.len() > MAX_ENTRIES {
        let rest = lines.split_off(MAX_ENTRIES).len();
        lines.push(format!("The plan has {} more.", count(rest, noun)));
    }
    lines
}

fn describe_stall(node: NodeId, stall: &StallEvent, names: &[String], history: Option<&History>) -> String {
    let (name, millis) = (&names[node.index()], (stall.duration as f64 / 1e6).ceil());
    let mut text = format!("{name} was held for {millis} ms at {}", stall.location);
    if !stall.function.is_empty() && stall.function != stall.location.to_string() {
        let _ = write!(text, ", in {}", stall.function);
    }
    let _ = write!(text, ", from {:.3} s.", stall.at as f64 / 1e9);
    text.extend(history.and_then(|history| meanwhile(history, name, stall)));
    text.extend(source_line(stall).map(|(number, line)| format!("\n  {number} | {line}")));
    text
}

/// Names an operation that the node answered during the stall, or else one that it received.
fn meanwhile(history: &History, node: &str, stall: &StallEvent) -> Option<String> {
    let during = stall.at..=stall.at + stall.duration;
    let find = |is_invocation: bool, verb: &str| {
        (0..).zip(history.events()).find_map(|(index, event)| {
            let Process::Client(process) = event.process else { return None };
            let is_match = during.contains(&event.time) && (event.kind == OpType::Invoke) == is_invocation;
            (is_match && history.node_at(index) == node)
                .then(|| format!(" Meanwhile it {verb} {} from client {process}.", event.function))
        })
    };
    find(false, "answered").or_else(|| find(true, "was sent"))
}

fn source_line(stall: &StallEvent) -> Option<(u32, String)> {
    let (path, number) = stall.source.as_ref()?;
    let source = crate::text::read(path).ok()?;
    let line = source.lines().nth(number.checked_sub(1)? as usize)?;
    Some((*number, line.trim().chars().take(100).collect()))
}
