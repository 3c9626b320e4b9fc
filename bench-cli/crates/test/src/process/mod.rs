//! One node's process: what it writes, its log, its last lines.

pub mod capabilities;
pub mod group;
pub mod guard;
pub mod init;
pub mod lines;
pub mod node_log;
pub mod orphans;
pub mod output_tail;
pub mod program;
mod real;
mod startup;
pub mod traced;

use std::io;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};

use bench_harness::settings::NodeCommand;
use node::Time;
use rustix::event::PollFd;
use rustix::process::Signal;
use simtime::Stream;

use self::lines::LineSplitter;
use self::node_log::{LogWrite, NodeLog};
use self::output_tail::{KEPT_BYTES, LastLines, OutputTail};
use self::program::Unrunnable;
use self::real::RealProcess;
use self::traced::{SimulatedProcess, Start, Workers};
use crate::runner::error::RunError;
use crate::wire::protocol_error::ProtocolError;

/// The longest line that is read as a message, in bytes. A read of ten million values fits.
pub(crate) const MAX_LINE_BYTES: usize = 128 << 20;
/// On stderr, a longer line counts as several, in bytes.
const LONGEST_STDERR_LINE: usize = 64 << 10;

/// A running node.
pub(crate) struct NodeProcess {
    execution: Execution,
    bin: PathBuf,
    stdout: Output,
    /// The line after which nothing more is read from stdout.
    refused: Option<ProtocolError>,
    stderr: Output,
    log: NodeLog,
}

/// Where a node's program runs.
pub(crate) enum Host<'a> {
    /// On this machine, in real time.
    Real,
    /// In simulated time.
    Simulated { workers: &'a mut Workers, start: Start },
}

/// What executes a node's program.
enum Execution {
    Real(RealProcess),
    Simulated(Box<SimulatedProcess>),
}

impl Execution {
    /// Reads what the node has written, and returns the new bytes.
    fn read<'a>(&mut self, now: Time, stream: Stream, output: &'a mut Output) -> &'a [u8] {
        let buffer = output.lines.buffer();
        let before = buffer.len();
        let is_open = match self {
            Execution::Real(process) => process.read(stream, buffer),
            Execution::Simulated(process) => process.read(now, stream, buffer),
        };
        output.is_closed = !is_open;
        &output.lines.unfinished()[before..]
    }
}

/// Something that a node writes.
#[derive(Default)]
struct Output {
    lines: LineSplitter,
    last: LastLines,
    is_closed: bool,
}

impl Output {
    /// The whole lines among what was read.
    fn whole_lines(&mut self, longest: usize) -> Vec<String> {
        let mut lines = Vec::new();
        let mut on_line = |line: &str| {
            self.last.push(line);
            lines.push(line.to_owned());
        };
        self.lines.split(&mut on_line);
        if self.is_closed || self.lines.unfinished().len() > longest {
            self.lines.finish(on_line);
        }
        lines
    }
}

impl NodeProcess {
    /// Starts a node whose stderr goes to the file `log_path`.
    pub(crate) fn start(
        name: &str,
        node: &NodeCommand,
        bin: &Path,
        log_path: PathBuf,
        mut host: Host<'_>,
    ) -> Result<NodeProcess, RunError> {
        // Before the first worker thread exists, which inherits the capabilities.
        capabilities::drop_sys_time()?;
        // The mark names the run by a path inside its store.
        let mark = orphans::mark(&log_path);
        let log = NodeLog::open(log_path)?;
        let mut execute = |mut command: Command| {
            command.envs(program::PATH_WITHOUT_PYENV.iter().map(|path| ("PATH", path)));
            command.args(&node.args).envs(node.env.iter().map(|(name, value)| (name, value)));
            command.current_dir(program::working_directory()).process_group(0);
            match &mut host {
                Host::Real => {
                    command.envs(mark.clone());
                    RealProcess::start(command).map(Execution::Real).map_err(simtime::Error::Start)
                }
                // Nothing outlives it, and its environment is the same in each run.
                Host::Simulated { workers, start } => {
                    SimulatedProcess::start(workers, command, start.clone())
                        .map(|process| Execution::Simulated(Box::new(process)))
                }
            }
        };
        let execution = execute(Command::new(bin)).or_else(|error| match &error {
            simtime::Error::Start(cause) => program::shell_command(bin, cause).map_or(Err(error), execute),
            simtime::Error::NotSimulated(_) => Err(error),
        });
        let execution = execution.map_err(|error| match error {
            simtime::Error::Start(error) => RunError::Launch { bin: bin.to_owned(), error },
            simtime::Error::NotSimulated(_) => RunError::of_node(name, error),
        })?;
        let (stdout, stderr) = Default::default();
        Ok(NodeProcess { execution, bin: bin.to_owned(), stdout, refused: None, stderr, log })
    }

    /// The pipes to wait for, in real time.
    pub(crate) fn pipes(&self) -> impl Iterator<Item = PollFd<'_>> {
        let real = match &self.execution {
            Execution::Real(process) => Some(process.pipes(self.refused.is_none())),
            Execution::Simulated(_) => None,
        };
        real.into_iter().flatten()
    }

    /// The process, if it runs in simulated time.
    pub(crate) fn simulated(&mut self) -> Option<&mut SimulatedProcess> {
        match &mut self.execution {
            Execution::Real(_) => None,
            Execution::Simulated(process) => Some(process),
        }
    }

    /// Whether stdout is read.
    pub(crate) fn is_read(&self) -> bool {
        !self.stdout.is_closed && self.refused.is_none()
    }

    /// Writes the message with this number to the node's stdin. Returns how many bytes wait to be read.
    pub(crate) fn send(&mut self, now: Time, id: u64, line: &str) -> usize {
        match &mut self.execution {
            Execution::Real(process) => {
                process.write(line.as_bytes());
                process.flush()
            }
            Execution::Simulated(process) => process.write(now, id, line),
        }
    }

    /// Writes what waits, as far as that is possible, and returns how many bytes still wait.
    pub(crate) fn flush(&mut self) -> usize {
        match &mut self.execution {
            Execution::Real(process) => process.flush(),
            Execution::Simulated(process) => process.unread(),
        }
    }

    /// Reads the node's stdout: whole lines.
    pub(crate) fn read_stdout(&mut self, now: Time) -> Vec<String> {
        if self.refused.is_some() {
            return Vec::new();
        }
        self.execution.read(now, Stream::Stdout, &mut self.stdout);
        self.stdout.whole_lines(usize::MAX)
    }

    /// Whether the node has written more than [`MAX_LINE_BYTES`] bytes without an end of line.
    pub(crate) fn has_endless_line(&self) -> bool {
        self.stdout.lines.unfinished().len() > MAX_LINE_BYTES
    }

    /// Stops reading stdout after this line. The pipe stays open, so the node can write until the pipe is
    /// full, and then blocks.
    pub(crate) fn stop_reading(&mut self, after: ProtocolError) {
        self.refused = Some(after);
        if let Execution::Simulated(process) = &mut self.execution {
            process.ignore_stdout();
        }
        self.stdout.lines = LineSplitter::default();
    }

    /// Copies the node's stderr to its log, and returns the whole lines.
    pub(crate) fn read_stderr(&mut self, now: Time) -> io::Result<(LogWrite, Vec<String>)> {
        let write = self.log.write(self.execution.read(now, Stream::Stderr, &mut self.stderr))?;
        Ok((write, self.stderr.whole_lines(LONGEST_STDERR_LINE)))
    }

    /// Whether the node was killed.
    pub(crate) fn is_killed(&mut self) -> bool {
        self.status().is_some_and(|status| status.signal() == Some(Signal::KILL.as_raw()))
    }

    fn status(&mut self) -> Option<ExitStatus> {
        match &mut self.execution {
            Execution::Real(process) => process.status(),
            Execution::Simulated(process) => process.status(),
        }
    }

    /// How the node ended, if it has, with the reason if its program shows one.
    pub(crate) fn end(&mut self) -> Option<String> {
        /// With these, `env` and shells say that they could not run a program.
        const NOT_RUN: [i32; 2] = [126, 127];
        let status = self.status()?;
        let not_run = status.code().is_some_and(|code| NOT_RUN.contains(&code));
        let reason = Unrunnable::explain(&self.bin, None).filter(|_| not_run);
        let failed = status.code().is_some_and(|code| code != 0);
        let reason = reason.or_else(|| Unrunnable::of_shell(&self.bin).filter(|_| failed));
        let reason = reason.map(|reason| format!(" (its program {reason}; {})", reason.remedy));
        Some(format!("{}{}", describe(status), reason.unwrap_or_default()))
    }

    /// The last lines of stdout and stderr.
    pub(crate) fn output_tail(&self) -> OutputTail {
        let unfinished = self.stdout.lines.unfinished();
        let unfinished =
            String::from_utf8_lossy(&unfinished[..unfinished.len().min(KEPT_BYTES)]).into_owned();
        OutputTail {
            stdout: self.stdout.last.join(),
            unfinished,
            stderr: self.stderr.last.join(),
            refused: self.refused.clone(),
        }
    }

    /// Sends a signal to the node and its child processes. A node that has just ended is noticed elsewhere.
    pub(crate) fn signal(&mut self, now: Time, signal: Signal) -> Result<(), simtime::Error> {
        match &mut self.execution {
            Execution::Real(process) => process.signal(signal).map_err(simtime::Error::Start),
            Execution::Simulated(process) => process.signal(now, signal),
        }
    }
}

/// How a process ended, in words.
fn describe(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("exit status {code}"),
        (None, Some(signal)) => format!("signal {signal}"),
        (None, None) => "an unknown status".to_owned(),
    }
}
