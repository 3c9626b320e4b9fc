//! Errors that end a run without a result.

use std::io;
use std::path::{Path, PathBuf};

use bench_harness::run::SetupError;
use rustix::io::Errno;
use rustix::process::Signal;

use crate::missing_file::{missing_file_hint, working_directory};
use crate::output_tail::OutputTail;

/// An error that ends a run without a result.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The node's program cannot be run.
    #[error("cannot run {} as a node: {error}{advice}", .bin.display())]
    Launch {
        bin: PathBuf,
        error: io::Error,
        /// Begins with a newline, unless it is empty.
        advice: String,
    },
    /// A node crashed.
    #[error("{}.{}{}{}", crash_headline(.node, .what, .tail), hint(.tail), .tail.quoted("Before that"), full_log(.tail, .log))]
    Node {
        /// The node's name.
        node: String,
        /// What the node did, as a phrase to follow its name, such as "crashed with exit status 3".
        what: String,
        /// The node's last output.
        tail: Box<OutputTail>,
        /// The path of the node's complete stderr log.
        log: PathBuf,
    },
    /// A node could not be set up.
    #[error("{}.{}{}{}", set_up_headline(.error, .tail), remedy(.tail), hint(.tail), .tail.quoted("Until then"))]
    SetUp {
        error: SetupError,
        /// The node's last output.
        tail: Box<OutputTail>,
    },
    /// The run exceeds a limit of this runner that Maelstrom does not have.
    #[error("this runner cannot continue, though real Maelstrom may: {what}")]
    Limit {
        /// A description of the exceeded limit.
        what: String,
    },
    /// A node cannot run in simulated time. The text names the node and the reason.
    #[error("{0}")]
    NotSimulated(String),
    /// SIGINT, SIGTERM or SIGHUP ended the run.
    #[error("interrupted")]
    Interrupted(Signal),
    /// A file operation or another system call failed.
    #[error("{0}")]
    Io(io::Error),
}

fn crash_headline(node: &str, what: &str, tail: &OutputTail) -> String {
    if let Some(error) = tail.error_line() {
        return format!("Node {node} {what}; it wrote to STDERR: {error}");
    }
    let last_line = tail
        .last_line()
        .map(|line| format!("; its last line on STDERR: {line}"));
    format!(
        "Node {node} {what}{}{}",
        last_error(tail),
        last_line.unwrap_or_default()
    )
}

fn last_error(tail: &OutputTail) -> String {
    tail.last_error()
        .map(|error| format!(": {error}"))
        .unwrap_or_default()
}

fn full_log(tail: &OutputTail, log: &Path) -> String {
    match tail.stderr.is_empty() {
        true => String::new(),
        false => format!("\n\nFull STDERR logs are available in {}", log.display()),
    }
}

fn remedy(tail: &OutputTail) -> String {
    tail.remedy()
        .map(|remedy| format!(" {remedy}"))
        .unwrap_or_default()
}

fn hint(tail: &OutputTail) -> String {
    missing_file_hint(&tail.stderr, &working_directory())
        .map(|hint| format!(" {hint}"))
        .unwrap_or_default()
}

fn set_up_headline(error: &SetupError, tail: &OutputTail) -> String {
    format!(
        "{error}{}",
        tail.silence()
            .map_or(String::new(), |silence| format!("; it {silence}"))
    )
}

/// Returns whether the system ran out of file descriptors, memory or processes.
pub fn is_exhausted(error: &io::Error) -> bool {
    let exhausted = [Errno::MFILE, Errno::NFILE, Errno::NOMEM, Errno::AGAIN];
    exhausted
        .iter()
        .any(|errno| error.raw_os_error() == Some(errno.raw_os_error()))
}

impl RunError {
    /// Says what happened in one line.
    pub fn headline(&self) -> String {
        match self {
            RunError::Node {
                node, what, tail, ..
            } => crash_headline(node, what, tail),
            RunError::SetUp { error, tail } => set_up_headline(error, tail),
            RunError::Limit { what } => what.clone(),
            _ => self
                .to_string()
                .lines()
                .next()
                .unwrap_or_default()
                .to_owned(),
        }
    }

    /// Returns a short description for table cells: what happened, and the end of the node's stderr.
    pub fn brief(&self) -> String {
        match self {
            RunError::Node { tail, .. } if tail.last_error().is_some() => self.headline(),
            RunError::Node {
                node, what, tail, ..
            } => {
                format!(
                    "Node {node} {what}. It wrote to stderr: {}",
                    tail.last_words()
                )
            }
            RunError::SetUp { tail, .. } => {
                format!("{}. It wrote to stderr: {}", self.headline(), tail.cause())
            }
            _ => self.to_string(),
        }
    }

    /// Returns advice if the node missed a file that is in the temporary directory.
    pub fn missing_file_hint(&self) -> Option<String> {
        let (RunError::Node { tail, .. } | RunError::SetUp { tail, .. }) = self else {
            return None;
        };
        missing_file_hint(&tail.stderr, &working_directory())
    }

    /// Returns whether a node timed out during set-up.
    pub fn is_slow_start(&self) -> bool {
        matches!(
            self,
            RunError::SetUp {
                error: SetupError::Silent { .. },
                ..
            }
        )
    }

    /// Returns whether the error was caused by the runner rather than by a node. Maelstrom might have
    /// completed such a run, so the error says nothing about the node's correctness.
    pub fn is_runners(&self) -> bool {
        match self {
            RunError::Launch { error, .. } => is_exhausted(error),
            RunError::Limit { .. } | RunError::NotSimulated(_) | RunError::Io(_) => true,
            RunError::Node { .. } | RunError::SetUp { .. } | RunError::Interrupted(_) => false,
        }
    }
}

impl From<io::Error> for RunError {
    fn from(error: io::Error) -> RunError {
        RunError::Io(error)
    }
}

/// Adds context to an I/O error: "could not `action` `path`: `error`".
pub fn with_path(action: &str, path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(
        error.kind(),
        format!("could not {action} {}: {error}", path.display()),
    )
}
