//! Errors that end a run without a result.

use std::io;
use std::path::{Path, PathBuf};

use bench_harness::run::SetupError;
use rustix::io::Errno;
use rustix::process::Signal;

use crate::process::output_tail::OutputTail;
use crate::process::program::Unrunnable;

/// An error that ends a run without a result.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The node's program cannot be run.
    #[error("cannot run {} as a node: {error}{}", .bin.display(), advice(.bin, .error))]
    Launch {
        /// The program.
        bin: PathBuf,
        /// The system's error.
        error: io::Error,
    },
    /// A node ended, or did something that the run cannot survive.
    #[error("{}. Before that, it wrote to STDOUT:\n\n{}\n\nAnd to STDERR:\n\n{}\n\nFull STDERR logs are available in {}", death(.node, .what, .tail), .tail.stdout, .tail.stderr, .log.display())]
    Node {
        /// The node.
        node: String,
        /// What it did: a predicate, such as "crashed with exit status 3".
        what: String,
        /// Its last lines.
        tail: Box<OutputTail>,
        /// The file with its whole stderr.
        log: PathBuf,
    },
    /// A node could not be set up.
    #[error("{}. Until then, it wrote to STDOUT:\n\n{}\n\nAnd to STDERR:\n\n{}", unready(.error, .tail), .tail.stdout, .tail.stderr)]
    SetUp {
        /// The reason.
        error: SetupError,
        /// The node's last lines.
        tail: Box<OutputTail>,
    },
    /// The run exceeds a limit of this runner that Maelstrom does not have.
    #[error("this runner cannot continue: {what}; real Maelstrom may")]
    Limit {
        /// What exceeds the limit.
        what: String,
    },
    /// A node cannot run in simulated time. The text names the node and the reason.
    #[error("{0}")]
    NotSimulated(String),
    /// A signal ended the run.
    #[error("interrupted")]
    Interrupted(Signal),
    /// An error of a file or of the operating system.
    #[error("{0}")]
    Io(io::Error),
}

fn death(node: &str, what: &str, tail: &OutputTail) -> String {
    format!("Node {node} {what}{}", tail.last_error().map_or(String::new(), |error| format!(": {error}")))
}

fn unready(error: &SetupError, tail: &OutputTail) -> String {
    format!("{error}{}", tail.silence().map_or(String::new(), |silence| format!("; it {silence}")))
}

/// Advice for a program that cannot be run, on a line of its own.
fn advice(bin: &Path, error: &io::Error) -> String {
    if is_exhausted(error) {
        return "\nEach node takes four open files: give fewer nodes, or allow more files (ulimit -Hn)."
            .to_owned();
    }
    Unrunnable::explain(bin, Some(error))
        .map(|problem| format!("\n{} {problem}. To fix it: {}", bin.display(), problem.remedy))
        .unwrap_or_default()
}

/// Whether this system, and not the program, is the reason for the error.
fn is_exhausted(error: &io::Error) -> bool {
    let exhausted = [Errno::MFILE, Errno::NFILE, Errno::NOMEM, Errno::AGAIN];
    exhausted.iter().any(|errno| error.raw_os_error() == Some(errno.raw_os_error()))
}

impl RunError {
    /// The error of the simulation of the node `name`.
    pub fn of_node(name: &str, error: simtime::Error) -> RunError {
        match error {
            simtime::Error::Start(error) => RunError::Io(error),
            simtime::Error::NotSimulated(reason) => {
                RunError::NotSimulated(format!("node {name} cannot run in simulated time: {reason}"))
            }
        }
    }

    /// The error in short, with what the node wrote to stderr: for a line of a table.
    pub fn brief(&self) -> String {
        let (headline, tail) = match self {
            RunError::Node { node, what, tail, .. } => (death(node, what, tail), tail),
            RunError::SetUp { error, tail } => (unready(error, tail), tail),
            _ => return self.to_string(),
        };
        let stderr = if tail.stderr.is_empty() { "nothing" } else { tail.stderr.as_str() };
        format!("{headline}. It wrote to stderr: {stderr}")
    }

    /// Whether a node did not answer in the time that it had before the test.
    pub fn is_slow_start(&self) -> bool {
        matches!(self, RunError::SetUp { error: SetupError::Silent { .. }, .. })
    }

    /// Whether the runner could not continue although Maelstrom might have. The run then says nothing about
    /// the node.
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

/// Why a node did not answer `init`.
#[derive(Debug)]
pub struct Refusal {
    /// Why the node was refused.
    pub error: RunError,
    /// The last warning about the node's output.
    pub warning: Option<String>,
    /// Whether the node may have waited for another node, none of which was there.
    pub may_await_others: bool,
}

impl From<RunError> for Box<Refusal> {
    fn from(error: RunError) -> Box<Refusal> {
        Box::new(Refusal { error, warning: None, may_await_others: false })
    }
}
