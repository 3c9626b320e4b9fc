//! Describes the failures of a completed run for the node's author.

use std::fmt::Write as _;

use bench_harness::address::Service;
use bench_harness::checker::{Report, Validity};
use bench_harness::history::{History, OpType};
use serde_json::Value as Json;

use super::failures::{Failures, failures};
use crate::output_tail::OutputTail;
use crate::quote::quote;
use crate::stack_trace::ErrorReport;

/// The number of lines quoted from the end of a node's stdout and stderr.
const MAX_QUOTED_LINES: usize = 5;
/// The maximum number of characters quoted from an error.
const MAX_QUOTED_CHARS: usize = 200;

/// The name and last output of each node, in index order.
type NodeTails = [(String, OutputTail)];

/// Describes the operations that failed, and quotes the last output of a node on which they failed. Returns
/// an empty string if nothing failed.
pub fn diagnose(history: &History, report: &Report, nodes: &NodeTails) -> String {
    let mut text = String::new();
    let (mut suspect, mut first_failed) = (None, None);
    for Failures {
        function,
        count,
        first,
        error,
        misunderstood,
    } in failures(history)
    {
        let name = history.node_of(first);
        first_failed = first_failed.or_else(|| nodes.iter().find(|(node, _)| *node == name));
        let total = report
            .stats
            .by_function
            .iter()
            .find(|(of, _)| *of == function);
        let total = total.map_or(0, |(_, outcomes)| outcomes.count());
        let _ = writeln!(
            text,
            "- {count} of {total} {} operations failed, the first because {name} {}",
            function.name(),
            error.chars().take(MAX_QUOTED_CHARS).collect::<String>()
        );
        if let Some(request) = misunderstood {
            let right = history.workload().right_reply(&request);
            let _ = writeln!(
                text,
                "  A right reply: {right}, with the request's msg_id as in_reply_to"
            );
            suspect = suspect.or_else(|| nodes.iter().find(|(node, _)| *node == name));
        }
    }
    if report
        .workload
        .set
        .as_ref()
        .is_some_and(|set| set.attempts == 0)
    {
        text.push_str("- clients added no values, so there was nothing to check\n");
    }
    for note in &report.workload.notes {
        let _ = writeln!(text, "- {note}");
    }
    if report.availability.validity == Validity::Invalid {
        let reached = report.availability.ok_fraction.unwrap_or(1.0);
        let _ = writeln!(
            text,
            "- {reached} of all requests succeeded, less than --availability demands"
        );
    }
    let codes = nodes
        .iter()
        .filter_map(|(name, tail)| Some((name, wrong_code(tail)?)));
    if let Some((name, code)) = codes.into_iter().next() {
        let _ = writeln!(
            text,
            "- {name} sent errors whose code is {code}, so clients cannot know what happened. It must be a number, such \
             as 30 for txn-conflict"
        );
    }
    if text.is_empty() {
        return text;
    }
    if let Some((name, service)) = suspect
        .filter(|(name, _)| is_blocked(history, name))
        .and_then(|(name, tail)| Some((name, last_asked(tail)?)))
    {
        let _ = writeln!(
            text,
            "- {name} last asked {service}, which answers. Does it read STDIN while it waits?"
        );
    }
    let failed = nodes
        .iter()
        .find(|(_, tail)| ErrorReport::first(&tail.stderr).is_some())
        .or(suspect);
    let first = if report.workload.stories.is_empty() {
        first_failed.or(nodes.first())
    } else {
        None
    };
    if report.validity() != Validity::Valid
        && let Some((name, OutputTail { stdout, stderr, .. })) = failed.or(first)
    {
        let _ = write!(text, "Last lines of {name} on stdout:\n{}", last(stdout));
        let _ = write!(text, "and on stderr:\n{}", last(stderr));
    }
    format!("What the nodes did:\n{text}")
}

/// Parses the messages in a node's last output, skipping truncated or invalid lines.
fn messages(tail: &OutputTail) -> impl DoubleEndedIterator<Item = Json> {
    tail.stdout
        .lines()
        .filter_map(|line| serde_json::from_str(line).ok())
}

/// Returns whether a request to `node` timed out, and the node answered none that came later.
fn is_blocked(history: &History, node: &str) -> bool {
    let own = || {
        history
            .events()
            .iter()
            .filter(|event| history.node_of(event.process) == node)
    };
    own()
        .find(|event| event.is_time_out())
        .is_some_and(|first| {
            own().all(|event| event.kind != OpType::Ok || event.invocation < first.invocation)
        })
}

/// Returns the destination of the node's last message, if it is a service.
fn last_asked(tail: &OutputTail) -> Option<Service> {
    messages(tail).next_back()?["dest"].as_str()?.parse().ok()
}

/// Finds an error reply whose `code` is not a number, and describes that code.
fn wrong_code(tail: &OutputTail) -> Option<String> {
    let mut errors = messages(tail).filter(|message| message["body"]["type"] == "error");
    errors.find_map(|message| match &message["body"]["code"] {
        Json::Number(_) => None,
        Json::Null => Some("missing".to_owned()),
        Json::String(code) => Some(format!("the text \"{code}\"")),
        code => Some(code.to_string()),
    })
}

fn last(lines: &str) -> String {
    let all: Vec<&str> = lines.lines().collect();
    let shown = &all[all.len().saturating_sub(MAX_QUOTED_LINES)..];
    if shown.is_empty() {
        return "  (nothing)\n".to_owned();
    }
    shown
        .iter()
        .map(|line| format!("  {}\n", quote(line)))
        .collect()
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::{Settings, WorkloadKind};
    use bench_harness::{history, verdict};

    use super::*;

    /// Returns the diagnosis for a node that wrote `tail` and did not answer a read.
    fn said(tail: OutputTail) -> String {
        let events = "{:index 0, :time 0, :type :invoke, :process 0, :f :read, :value nil, :final? true}\n\
                      {:index 1, :time 1, :type :info, :process 0, :f :read, :value nil, :final? true, :error :net-timeout}";
        let mut history =
            history::file::read_edn_of(events, WorkloadKind::GCounter).expect("a history");
        history.set_nodes(&["n0".to_owned()], 1);
        let report = verdict::check(&history, &Settings::default());
        let nodes = [("n0".to_owned(), tail)];
        diagnose(&history, &report, &nodes)
    }

    fn stdout(text: &str) -> OutputTail {
        OutputTail {
            stdout: text.to_owned(),
            ..OutputTail::default()
        }
    }

    #[test]
    fn the_output_of_a_silent_node_tells_why() {
        let waits = said(stdout(
            r#"{"src": "n0", "dest": "seq-kv", "body": {"type": "read", "msg_id": 8}}"#,
        ));
        assert!(
            waits.contains("n0 last asked seq-kv, which answers. Does it read STDIN"),
            "{waits}"
        );
        assert!(
            waits.contains("no last read succeeded, so the sum was not checked"),
            "{waits}"
        );
        assert!(
            waits.contains("A right reply: {\"type\": \"read_ok\", \"value\": 8}"),
            "{waits}"
        );
        let stderr =
            "Traceback (most recent call last):\n  File \"/n.py\", line 3\nKeyError: 6".to_owned();
        let failures = said(OutputTail {
            stderr,
            ..OutputTail::default()
        });
        assert!(failures.ends_with("KeyError: 6\n"), "{failures}");
    }

    #[test]
    fn a_code_that_is_not_a_number_is_named() {
        let said = |code: &str| {
            let body = format!(
                r#"{{"type": "error", "in_reply_to": 4, "code": {code}, "text": "conflict"}}"#
            );
            said(stdout(&format!(
                r#"{{"src": "n0", "dest": "c1", "body": {body}}}"#
            )))
        };
        assert!(said("\"30\"").contains("n0 sent errors whose code is the text \"30\", so"));
        assert!(!said("30").contains("whose code"));
    }
}
