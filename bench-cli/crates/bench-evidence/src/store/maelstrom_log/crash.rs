//! Explains why Maelstrom ended a run with "Test crashed!".

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bench_harness::edn;
use bench_harness::history::{History, MalformedReply};
use bench_harness::run::SetupError;

use super::refusals::refusals_in_text;
use super::{FILE, refusals, tail, without_class};
use crate::error::RunError;
use crate::optional_file;
use crate::output_tail::OutputTail;
use crate::store::abort::on_one_line;
use crate::store::net_journal::Recording;
use crate::store::node_logs;
use crate::wire::protocol_error::ProtocolError;

const CRASHED: &str = "Test crashed!\n";
/// Stands for the name of a node that the run's files do not identify.
const UNNAMED: &str = "?";

/// Returns the crash that a Maelstrom log reports, if any.
pub(crate) fn reported_crash(log: &Path) -> Option<String> {
    let text = optional_file::read(log, tail)?;
    crash_in(&text.replace("\r\n", "\n"), log.parent()?)
}

/// Returns the last crash that the text of a log reports, on one line. The run's files are in `directory`.
pub fn crash_in(log: &str, directory: &Path) -> Option<String> {
    describe_crash(log, Some(directory))
}

/// Like [`crash_in`], for a log that was saved without the run's files.
pub fn crash_in_text(log: &str) -> Option<String> {
    describe_crash(log, None)
}

fn describe_crash(log: &str, directory: Option<&Path>) -> Option<String> {
    let report = without_class(log.rsplit_once(CRASHED)?.1);
    let reason = match node_crash(report, directory) {
        Some(error) => error.brief(),
        None => match set_up_error(report) {
            Some(error) => set_up_reason(error, log, directory),
            None => report.lines().next().unwrap_or_default().to_owned(),
        },
    };
    Some(on_one_line(&reason))
}

/// Like [`crash_in`], but only if the process of a node has ended.
pub(crate) fn node_crash_in(log: &str, directory: &Path) -> Option<String> {
    crash_status(log)?;
    crash_in(log, directory)
}

/// Returns whether a log reports that a node crashed, could not be set up, or could not be executed.
pub fn blames_node(log: &str) -> bool {
    let Some((_, report)) = log.rsplit_once(CRASHED) else {
        return false;
    };

    let report = without_class(report);
    split_crash(report).is_some()
        || set_up_error(report).is_some()
        || is_about_executing_node(report)
}

/// A node that never began to work, although nothing is known against its code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LaunchFailure {
    /// Maelstrom could not execute the program. This is Java's complaint.
    NotExecuted(String),
    /// The node exited with one of the statuses by which a shell, `env` or the loader says that something is missing or
    /// cannot be executed.
    NotFound(SilentExit),
}

/// A node that has exited in a run in which no node is known to have sent a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SilentExit {
    pub node: String,
    pub status: i32,
    /// What it has printed about the cause, on one line.
    pub stderr: String,
    /// Whether the run's files show that the other nodes have sent nothing either.
    pub are_all_silent: bool,
}

/// Recognises a node that could not be launched. The run's files are in `directory`.
pub fn launch_failure(log: &str, directory: &Path) -> Option<LaunchFailure> {
    let report = without_class(log.rsplit_once(CRASHED)?.1);
    if is_about_executing_node(report) {
        return Some(LaunchFailure::NotExecuted(on_one_line(
            report.lines().next()?,
        )));
    }

    silent_exit(log, directory)
        .filter(|exit| matches!(exit.status, 126 | 127))
        .map(LaunchFailure::NotFound)
}

/// Recognises a crash before any message. The run's files are in `directory`.
pub fn silent_exit(log: &str, directory: &Path) -> Option<SilentExit> {
    let (node, status, report) = split_crash(without_class(log.rsplit_once(CRASHED)?.1))?;
    let (stdout, _) = report.split_once("And to STDERR:")?;
    if stdout
        .lines()
        .any(|line| line.trim_start().starts_with('{'))
    {
        return None;
    }

    // The report is about one node. Only the journal tells of the others, unless none was launched.
    let are_all_silent = match Recording::read(directory) {
        Ok(recording) if recording.has_message_of_node() => return None,
        Ok(_) => true,
        Err(_) => node_logs::names(directory) == [node],
    };

    let tail = stderr_of_crashed(node, report, Some(directory));
    Some(SilentExit {
        node: node.to_owned(),
        status,
        are_all_silent,
        stderr: on_one_line(&tail.cause()),
    })
}

fn is_about_executing_node(report: &str) -> bool {
    // Maelstrom calls git to note its own revision.
    report.starts_with("Cannot run program") && !report.starts_with("Cannot run program \"git\"")
}

/// Returns the last Java exception in a log, without its stack trace. Of a chain of exceptions, that is the root cause.
pub fn exception_in(log: &str) -> Option<String> {
    let (before_last_frame, _) = log.rsplit_once("\n\tat ")?;
    before_last_frame
        .lines()
        .rev()
        .find_map(exception_on_line)
        .map(on_one_line)
}

/// Returns `line` from the name of an exception's class on, if the line begins a stack trace.
fn exception_on_line(line: &str) -> Option<&str> {
    let exception = match line.strip_prefix("Exception in thread \"") {
        Some(rest) => rest.split_once("\" ")?.1,
        None => line.trim_start_matches("Caused by: "),
    };

    let class = exception.split(':').next()?;
    let is_class = class.contains('.') && !class.contains(char::is_whitespace);
    (is_class && (class.contains("Exception") || class.ends_with("Error"))).then_some(exception)
}

/// Returns whether a log reports that a node did not answer `init` or `topology` in time.
pub fn is_slow_start(log: &str) -> bool {
    let error = log
        .rsplit_once(CRASHED)
        .and_then(|(_, report)| set_up_error(without_class(report)));
    matches!(error, Some(SetupError::Silent { .. }))
}

/// Returns the exit status of the node whose crash a log reports.
pub(in crate::store) fn crash_status(log: &str) -> Option<i32> {
    let (_, status, _) = split_crash(without_class(log.rsplit_once(CRASHED)?.1))?;
    Some(status)
}

/// Splits the report of a node's crash into the node, its exit status, and the rest.
fn split_crash(report: &str) -> Option<(&str, i32, &str)> {
    let (node, rest) = report
        .strip_prefix("Node ")?
        .split_once(" crashed with exit status ")?;
    Some((node, rest.split('.').next()?.parse().ok()?, rest))
}

/// Reads what `node` has written to stderr, if the run's files are at hand.
fn stderr_of(node: &str, directory: Option<&Path>) -> Option<Vec<u8>> {
    optional_file::read(&node_logs::path(directory?, node), fs::read)
}

/// Returns the stderr of `node`, whose crash has this `report`. The report has only the last lines, which may lack the
/// start of a long stack trace, so the node's own log comes first.
fn stderr_of_crashed(node: &str, report: &str, directory: Option<&Path>) -> OutputTail {
    let quoted = || {
        let (_, stderr) = report.split_once("And to STDERR:")?;
        Some(stderr.split("Full STDERR").next()?.trim().into())
    };
    let log = stderr_of(node, directory)
        .filter(|log| !log.is_empty())
        .or_else(quoted);
    OutputTail::from_stderr(&log.unwrap_or_default())
}

fn node_crash(report: &str, directory: Option<&Path>) -> Option<RunError> {
    let (node, status, rest) = split_crash(report)?;
    // Java reports signal N as 128 + N, and cannot tell it from an exit with that status.
    let what = match status - 128 {
        signal @ 1..=31 => {
            format!("crashed with exit status {status}, which is how Java reports signal {signal}")
        }
        _ => format!("crashed with exit status {status}"),
    };
    let tail = Box::new(stderr_of_crashed(node, rest, directory));
    Some(RunError::Node {
        node: node.to_owned(),
        what,
        tail,
        log: PathBuf::new(),
    })
}

fn set_up_error(report: &str) -> Option<SetupError> {
    let message = report.lines().next()?;
    // Only the stack trace shows which request has failed.
    let rpc = [("topology_BANG_", "topology"), ("maelstrom.db$", "init")].into_iter();
    let rpc = rpc
        .filter_map(|(frame, rpc)| report.contains(frame).then_some(rpc))
        .next();
    let silent = |node: &str, rpc, seconds| SetupError::Silent {
        node: node.to_owned(),
        rpc,
        timeout: Duration::from_secs(seconds),
    };
    if let Some((start, _)) = message.split_once(" to respond to an init message,") {
        return Some(silent(start.rsplit(' ').next()?, "init", 10));
    }
    if message == "Client read timeout" {
        return Some(silent(UNNAMED, rpc.filter(|&rpc| rpc == "topology")?, 5));
    }
    let (node, answer) = match MalformedReply::parse(report) {
        Some(reply) => (
            reply.node,
            format!("{}, which is malformed: {}", reply.body, reply.problems),
        ),
        None => {
            let error = edn::parse(message.strip_prefix("throw+: ")?).ok()?;
            let (code, text) = (
                error.get(":code")?,
                error.at(&[":body", ":text"]).unwrap_or(&edn::Value::Nil),
            );
            (
                UNNAMED.to_owned(),
                format!("an error (code {code}): {text}"),
            )
        }
    };
    Some(SetupError::Refused {
        node,
        rpc: rpc?,
        answer,
    })
}

/// Describes `error` with what the rest of the `log` and the run's files add: the node, and what it wrote.
fn set_up_reason(mut error: SetupError, log: &str, directory: Option<&Path>) -> String {
    let is_silent = matches!(error, SetupError::Silent { .. });
    let (SetupError::Silent { node, rpc, .. }
    | SetupError::Unread { node, rpc }
    | SetupError::Refused { node, rpc, .. }) = &mut error;
    // The reply that was waited for may have come after all, and that is not why it was missed.
    let is_cause = |refusal: &ProtocolError| match refusal {
        ProtocolError::Unwanted(_) => false,
        ProtocolError::SecondInit => *rpc != "init",
        _ => true,
    };
    let refusals = match directory {
        _ if !is_silent => Vec::new(),
        // The text may be only the end of the log.
        Some(directory) if directory.join(FILE).exists() => {
            refusals(directory, &History::default())
        }
        _ => refusals_in_text(log),
    };
    let refused = refusals
        .into_iter()
        .find(|(name, refusal)| is_cause(refusal) && [name, UNNAMED].contains(&&**node));
    let recording = directory.and_then(|directory| {
        Recording::read(directory)
            .inspect_err(|error| log::debug!("{} has no journal: {error}", directory.display()))
            .ok()
    });
    if node == UNNAMED {
        let from_journal = || {
            let reply = (!is_silent).then_some("error");
            recording
                .as_ref()?
                .node_that_replied(rpc, reply)
                .map(str::to_owned)
        };
        match refused
            .as_ref()
            .map(|(name, _)| name.clone())
            .or_else(from_journal)
        {
            Some(name) => *node = name,
            None => {
                return error
                    .to_string()
                    .replacen(&format!("node {UNNAMED}"), "a node", 1);
            }
        }
    }
    let stderr = stderr_of(node, directory);
    let refused = refused.map(|(_, refusal)| refusal);
    let breach = match recording {
        Some(recording) if is_silent => recording.unmatched_reply(node).map(Box::new),
        _ => None,
    };
    if refused.is_some() {
        error = SetupError::Unread {
            node: node.clone(),
            rpc,
        };
    }
    // Maelstrom does not store stdout, so it must not count as empty.
    let tail = Box::new(OutputTail {
        refused,
        breach,
        stdout: "…".to_owned(),
        ..OutputTail::from_stderr(stderr.as_deref().unwrap_or_default())
    });
    let error = RunError::SetUp { error, tail };
    match stderr {
        Some(_) => error.brief(),
        None => error.headline(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reason(report: &str, files: &[(&str, &str)]) -> String {
        let directory = tempfile::tempdir().unwrap();
        fs::create_dir(directory.path().join(node_logs::FOLDER)).unwrap();
        for (name, text) in files {
            fs::write(directory.path().join(name), text).unwrap();
        }
        crash_in(
            &format!("WARN {CRASHED}clojure.lang.ExceptionInfo: {report}"),
            directory.path(),
        )
        .unwrap()
    }

    #[test]
    fn a_crash_has_its_error_and_its_signal() {
        let crash = |status: u8| {
            format!(
                "Node n1 crashed with exit status {status}. Before crashing, …\nAnd to STDERR:\n\nend\nFull STDERR"
            )
        };
        let trace = format!(
            "panic: no map\n\ngoroutine 1 [running]:\nmain.f()\n\t/m.go:5\n{}",
            "\tmore\n".repeat(40)
        );
        let panic = reason(&crash(2), &[("node-logs/n1.log", &trace)]);
        assert!(
            panic.starts_with("Node n1 crashed with exit status 2: panic: no map (/m.go:5)"),
            "{panic}"
        );
        assert_eq!(
            reason(&crash(139), &[]),
            "Node n1 crashed with exit status 139, which is how Java reports signal 11. It wrote to stderr: end"
        );
    }

    #[test]
    fn a_failed_set_up_names_the_request() {
        let error = "throw+: {:type :rpc-error, :code 10, :body {:text \"no\"}}\n\tat ";
        assert_eq!(
            reason(&format!("{error}x$topology_BANG_"), &[]),
            "a node answered topology with an error (code 10): \"no\""
        );
        assert_eq!(
            reason(&format!("{error}maelstrom.db$db"), &[]),
            "a node answered init with an error (code 10): \"no\""
        );
        let timeout = "Client read timeout\n\tat x$topology_BANG_";
        assert_eq!(
            reason(timeout, &[]),
            "expected a node to respond to topology, but it did not within 5s"
        );
        assert!(
            is_slow_start(&format!("{CRASHED}a.B: {timeout}"))
                && !is_slow_start(&format!("{CRASHED}{error}"))
        );
    }

    #[test]
    fn an_init_ok_is_a_second_one_only_if_init_was_answered() {
        let log = "[n1 stdout] maelstrom.process: Error!\na.B: Invalid dest for message {:dest \"c0\", :body {:type \
                   \"init_ok\"}}\n\tat a.b\n";
        let files = [("jepsen.log", log)];
        let slow = reason(
            "Expected node n1 to respond to an init message, but node did not respond.",
            &files,
        );
        assert!(
            slow == "expected node n1 to respond to init, but it did not within 10s",
            "{slow}"
        );
        let twice = reason("Client read timeout\n\tat x$topology_BANG_", &files);
        assert!(
            twice.starts_with("expected node n1 to respond to topology; it answered init twice"),
            "{twice}"
        );
    }
}
