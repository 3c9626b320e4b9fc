//! Finds the lines after which Maelstrom stopped reading a node's stdout.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::time::Duration;

use bench_harness::edn;
use bench_harness::history::{Function, History};
use bench_harness::json::from_edn;
use serde_json::Value as Json;

use super::{FILE, without_class};
use crate::explain::failures::was_stopped;
use crate::optional_file;
use crate::wire::message::parse_line;
use crate::wire::protocol_error::{ProtocolError, shortened};

const NOT_JSON: &str = " printed a line to STDOUT which was not well-formed JSON:";

/// Returns each node whose output Maelstrom refused in the run in `directory`, with the reason.
pub(crate) fn refusals(directory: &Path, history: &History) -> Vec<(String, ProtocolError)> {
    let Some(file) = optional_file::read(&directory.join(FILE), File::open) else {
        return Vec::new();
    };
    refusals_in(BufReader::new(file), history)
}

/// Like [`refusals`], for the text of a log.
pub(super) fn refusals_in_text(log: &str) -> Vec<(String, ProtocolError)> {
    refusals_in(log.as_bytes(), &History::default())
}

fn refusals_in(log: impl BufRead, history: &History) -> Vec<(String, ProtocolError)> {
    let classify = |(node, report): (String, String)| {
        let error = protocol_error(&node, without_class(&report), history);
        (node, error)
    };
    reports(log).into_iter().map(classify).collect()
}

/// Returns the exception, without its stack trace, that ended each reader of a node's stdout.
fn reports(log: impl BufRead) -> Vec<(String, String)> {
    let lines = log.split(b'\n').map_while(Result::ok);
    let lines = lines.map(|line| {
        String::from_utf8_lossy(&line)
            .trim_end_matches('\r')
            .to_owned()
    });
    // The nodes leave the network one by one, so the messages of correct nodes are refused from then on.
    let mut lines = lines.take_while(|line| !begins_teardown(line));
    let mut reports = Vec::new();
    while let Some(line) = lines.next() {
        if let Some(node) = node_of_failed_reader(&line) {
            let report: Vec<String> = lines
                .by_ref()
                .take_while(|line| !is_stack_frame(line))
                .collect();
            reports.push((node.to_owned(), report.join("\n")));
        } else if let Some((before, stray)) = line.split_once(NOT_JSON)
            && let Some((_, node)) = before.rsplit_once("Node ")
        {
            // Our own runner logs this without Maelstrom's header, and with the stray line beside it.
            let stray = if stray.trim().is_empty() {
                lines.next().unwrap_or_default()
            } else {
                stray.to_owned()
            };
            reports.push((node.to_owned(), format!("{NOT_JSON}\n{}", stray.trim())));
        }
    }
    reports
}

/// `jepsen.log` and the terminal have a layout each.
fn begins_teardown(line: &str) -> bool {
    line.contains("] maelstrom.db: Tearing down ") || line.contains(" - maelstrom.db Tearing down ")
}

/// Returns the node if `line` says, in either layout, that the reader of its stdout has failed.
fn node_of_failed_reader(line: &str) -> Option<&str> {
    let start = line
        .strip_suffix(" stdout] maelstrom.process: Error!")
        .or_else(|| line.strip_suffix(" stdout - maelstrom.process Error!"))?;
    start.rsplit(['[', ' ']).next()
}

/// A terminal may have turned the tab into spaces.
fn is_stack_frame(line: &str) -> bool {
    line.starts_with(char::is_whitespace) && line.trim_start().starts_with("at ")
}

fn protocol_error(node: &str, report: &str, history: &History) -> ProtocolError {
    let between = |start: &str, end: &str| report.split_once(start)?.1.split(end).next();
    let message = |text: &str| Some(from_edn(&edn::parse(text).ok()?));
    let of_line = |line: &str| {
        parse_line(line)
            .err()
            .map(|problem| ProtocolError::because(line, &problem))
    };
    let error = if let Some(line) = between("which was not well-formed JSON:\n", "\n") {
        of_line(line)
    } else if let Some(text) = between("message via STDOUT:\n", "\nThis is malformed because:") {
        match text.trim() {
            "{:body {}}" => Some(ProtocolError::NoMessage(
                "it is empty, null or {}".to_owned(),
            )),
            text => message(text).and_then(|message| of_line(&message.to_string())),
        }
    } else if let Some(text) = between("Invalid source for message ", "\n") {
        message(text)
            .and_then(|message| Some(ProtocolError::Sender(message["src"].as_str()?.to_owned())))
    } else if let Some(text) = between("Invalid dest for message ", "\n") {
        message(text).and_then(|message| undeliverable(node, message, history))
    } else if let Some(class) = between("Don't know how to create ISeq from: ", "\n") {
        let value = if class.ends_with("Boolean") {
            "true or false"
        } else {
            "a number"
        };
        Some(ProtocolError::NoMessage(format!(
            "it has {value} in the place of an object"
        )))
    } else {
        None
    };
    let first_line = report.lines().next().unwrap_or_default();
    error.unwrap_or_else(|| {
        ProtocolError::NoMessage(format!("Maelstrom says {:?}", shortened(first_line)))
    })
}

/// Classifies a message whose receiver was not on the network.
fn undeliverable(node: &str, mut message: Json, history: &History) -> Option<ProtocolError> {
    // Maelstrom has added the id.
    message.as_object_mut()?.remove("id");
    let (dest, line) = (message["dest"].as_str()?, shortened(&message.to_string()));
    if dest
        .strip_prefix('c')
        .is_none_or(|number| number.parse::<u64>().is_err())
    {
        return Some(ProtocolError::Receiver(dest.to_owned(), line));
    }
    let request = message["body"]["type"]
        .as_str()
        .and_then(|kind| kind.strip_suffix("_ok"));
    Some(match request {
        Some("init") => ProtocolError::SecondInit,
        Some("topology") => ProtocolError::Unwanted(line),
        _ => late(node, request.and_then(|name| name.parse().ok()), history)
            .unwrap_or(ProtocolError::Unwanted(line)),
    })
}

/// Returns the error for a late reply of `node`, if a request such as `function` has timed out there.
fn late(node: &str, function: Option<Function>, history: &History) -> Option<ProtocolError> {
    let timed_out = history.events().iter().find(|op| {
        op.is_time_out()
            && function.is_none_or(|one| one == op.function)
            && history.node_of(op.process) == node
    })?;
    let began = history.began(timed_out.invocation);
    let timeout =
        Duration::from_secs(Duration::from_nanos(timed_out.time.saturating_sub(began)).as_secs());
    let request = function.map_or("a request", Function::name);
    Some(match was_stopped(history, node, began) {
        true => ProtocolError::Resumed(request, timeout),
        false => ProtocolError::Late(request, timeout),
    })
}

#[cfg(test)]
mod tests {
    use bench_harness::history;

    use super::*;

    const HEADER: &str =
        "2026-01-01 04:45:19,462{GMT}\tWARN\t[n1 stdout] maelstrom.process: Error!";

    fn invalid(end: &str, dest: &str, kind: &str) -> String {
        format!(
            "java.lang.AssertionError: Assert failed: Invalid {end} for message #maelstrom.net.message.Message{{:id 2, \
             :src \"me\", :dest \"{dest}\", :body {{:type \"{kind}\"}}}}\n(get queues (:dest m))"
        )
    }

    fn said(log: &str) -> Vec<String> {
        let events = "{:index 0, :time 0, :type :invoke, :process 1, :f :broadcast, :value 1}\n\
                      {:index 1, :time 5002000000, :type :info, :process 1, :f :broadcast, :value 1, :error :net-timeout}";
        let mut history = history::file::read_edn(events).unwrap();
        history.set_nodes(&["n0", "n1"].map(str::to_owned), 2);
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join(FILE), log).unwrap();
        refusals(directory.path(), &history)
            .iter()
            .map(|(node, error)| format!("{node} {}", error.what()))
            .collect()
    }

    #[test]
    fn each_exception_of_the_reader_is_a_protocol_error() {
        let malformed = |message: &str| {
            format!(
                "clojure.lang.ExceptionInfo: Malformed network message. Node n1 tried to send the following message \
                 via STDOUT:\n\n{message}\n\nThis is malformed because:\n\n{{}}\n\nSee doc/protocol.md"
            )
        };
        for (report, what) in [
            (invalid("dest", "c7", "broadcast_ok"), "answered broadcast after more than 5s"),
            (invalid("dest", "c7", "error"), "answered a request after more than 5s"),
            // No read has timed out, so this is a second reply.
            (invalid("dest", "c7", "read_ok"), "sent a message to a client that had left"),
            (invalid("dest", "c0", "init_ok"), "answered init twice"),
            (invalid("dest", "n99", "x"), "sent a message to \"n99\", which is not on the network"),
            (invalid("source", "n0", "x"), "sent a message as \"me\""),
            (
                malformed("{:src \"n1\",\n :dest \"n0\", :type 1, :body {}}"),
                "(the key \"type\" is not allowed)",
            ),
            (malformed("{:body {}}"), "is not a message: it is empty"),
            ("a.B: Don't know how to create ISeq from: java.lang.Integer".to_owned(), "it has a number in"),
            ("a.B: nth not supported".to_owned(), "Maelstrom says \"nth not supported\""),
            (
                "a.B: Node n1 printed a line to STDOUT which was not well-formed JSON:\nhi\nDid you"
                    .to_owned(),
                "JSON: hi",
            ),
        ] {
            let log = format!("INFO x\n{HEADER}\n{report}\n\tat a.b\n\tat c.d\nINFO y\n");
            for log in [log.replace('\n', "\r\n"), log] {
                let [said] = &said(&log)[..] else { panic!("{log}") };
                assert!(said.starts_with("n1 ") && said.contains(what), "{said}");
            }
        }
    }

    #[test]
    fn a_message_to_a_node_that_was_torn_down_is_no_error() {
        let report = invalid("dest", "n0", "gossip");
        let log = format!(
            "INFO\t[jepsen node n0] maelstrom.db: Tearing down n0\n{HEADER}\n{report}\n\tat a.b\n"
        );
        assert_eq!(said(&log), [""; 0]);
    }
}
