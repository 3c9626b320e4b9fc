//! Node processes: starting them, exchanging lines with them, and making sure that none is left behind.
//!
//! - `real` and [`traced`] execute a program in real and in simulated time; `startup` models its boot time.
//! - [`lines`] and [`node_log`] handle a node's output.
//! - [`group`], [`guard`], [`orphans`] and [`init`] clean up processes.
//! - [`capabilities`] keeps nodes from setting the machine's clock.

pub mod capabilities;
pub mod group;
pub mod guard;
pub mod init;
pub mod lines;
pub(crate) mod node_log;
pub mod orphans;
mod real;
mod startup;
pub mod traced;

use std::borrow::Cow;
use std::io;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};

use bench_evidence::error::RunError;
use bench_evidence::options::batcher;
use bench_evidence::options::jit;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::secrets;
use bench_evidence::output_tail::{KEPT_BYTES, LastLines, OutputTail};
use bench_evidence::quote::without_colours;
use bench_evidence::wire::protocol_error::ProtocolError;
use node::Time;
use rustix::event::PollFd;
use rustix::process::Signal;
use simtime::Stream;

use self::lines::LineSplitter;
use self::node_log::{LogWrite, NodeLog};
use self::real::RealProcess;
use self::traced::{SimulatedProcess, Start, Workers};
use crate::failure::{launch_error, simulation_error};
use crate::program::directory::WorkingDirectory;
use crate::program::{self, Unrunnable};

/// The maximum length of a message line, in bytes. It is enough for a reply that lists ten million values.
pub(crate) const MAX_LINE_BYTES: usize = 128 << 20;
/// The size above which an unterminated line on stderr is treated as complete.
const MAX_STDERR_LINE_BYTES: usize = 64 << 10;
const LOG_BUFFER_BYTES: usize = 32 << 10;

/// Environment variables that depend on where and how a shell started bench-cli. Simulated nodes do not get
/// them: their lengths would change a node's heap layout and the timing of its garbage collections, so that
/// the same seed could give a different run.
const SHELL_STATE: [&str; 4] = ["_", "PWD", "OLDPWD", "SHLVL"];

/// A running node.
pub(crate) struct NodeProcess {
    execution: Execution,
    bin: PathBuf,
    stdout: Output,
    /// The protocol error after which stdout is no longer read, if there was one.
    refused: Option<ProtocolError>,
    stderr: Output,
    log: NodeLog,
}

/// Selects whether a node's program runs in real or in simulated time.
pub(crate) enum Host<'a> {
    Real,
    Simulated {
        workers: &'a mut Workers,
        start: Start,
    },
}

/// A node's running program, in real or simulated time.
enum Execution {
    Real(RealProcess),
    Simulated(Box<SimulatedProcess>),
}

impl Execution {
    /// Reads what the node has written, and returns the new bytes.
    fn read<'a>(&mut self, stream: Stream, output: &'a mut Output) -> &'a [u8] {
        let buffer = output.lines.buffer();
        let before = buffer.len();
        let is_open = match self {
            Execution::Real(process) => process.read(stream, buffer),
            Execution::Simulated(process) => process.read(stream, buffer),
        };
        output.is_closed = !is_open;
        &output.lines.unfinished()[before..]
    }
}

/// The read state of a node's stdout or stderr.
#[derive(Default)]
struct Output {
    lines: LineSplitter,
    last: LastLines,
    is_closed: bool,
}

impl Output {
    /// Takes the complete lines read so far. An unterminated line is included at end of file, or if it is
    /// longer than `max_bytes`.
    fn take_lines(&mut self, max_bytes: usize) -> Vec<String> {
        let mut lines = Vec::new();
        let mut on_line = |line: &str| {
            self.last.push(line);
            lines.push(line.to_owned());
        };
        self.lines.split(&mut on_line);
        if self.is_closed || self.lines.unfinished().len() > max_bytes {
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
        directory: &WorkingDirectory,
        log_path: PathBuf,
        mut host: Host<'_>,
    ) -> Result<NodeProcess, RunError> {
        // Do this before the first worker thread is spawned, since threads inherit capabilities.
        capabilities::drop_sys_time()?;
        // The orphan mark identifies the run by a path inside its directory.
        let mark = orphans::mark(&log_path);
        let shown_log = std::path::absolute(&log_path).unwrap_or_default();
        // In real time, do not buffer the log, since the user may be watching it with `tail -f`.
        let log = NodeLog::open(
            log_path,
            if let Host::Real = host {
                0
            } else {
                LOG_BUFFER_BYTES
            },
        )?;
        let batched = batcher::command(node, bin)?;
        let program = batched.as_ref().map_or(bin, |batched| &batched.bin);
        let node = batched.as_ref().unwrap_or(node);
        let mut execute = |mut command: Command| {
            command.envs(
                program::PATH_WITHOUT_PYENV
                    .iter()
                    .map(|path| ("PATH", path)),
            );
            command.envs(directory.is_new().then(|| ("TMPDIR", directory.path())));
            for name in &node.withheld_variables {
                command.env_remove(name);
            }
            command.args(&node.args).envs(secrets::revealed(&node.env));
            command.current_dir(directory.path()).process_group(0);
            match &mut host {
                Host::Real => {
                    command.envs(mark.clone());
                    RealProcess::start(command)
                        .map(Execution::Real)
                        .map_err(simtime::SimulationError::Start)
                }
                // Do not set the variable that marks orphans. Traced processes cannot outlive the run, and
                // their environment must be the same in every run.
                Host::Simulated { workers, start } => {
                    for name in SHELL_STATE {
                        command.env_remove(name);
                    }
                    jit::choose(&mut command, start.wants_quick_jit);
                    if batched.is_some() {
                        start.machine.add_relay(program, bin);
                    }
                    start.machine.annotate_trace(
                        start.node.index(),
                        format_args!("{name}, with the log {}", shown_log.display()),
                    );
                    SimulatedProcess::start(workers, command, start.clone())
                        .map(|process| Execution::Simulated(Box::new(process)))
                }
            }
        };
        let execution = execute(Command::new(program)).or_else(|error| match &error {
            simtime::SimulationError::Start(cause) => {
                program::shell_command(bin, cause).map_or(Err(error), execute)
            }
            simtime::SimulationError::NotSimulated(_) => Err(error),
        });
        let execution = execution.map_err(|error| match error {
            simtime::SimulationError::Start(error) => launch_error(bin, error),
            simtime::SimulationError::NotSimulated(_) => simulation_error(name, error),
        })?;
        let (stdout, stderr) = Default::default();
        Ok(NodeProcess {
            execution,
            bin: bin.to_owned(),
            stdout,
            refused: None,
            stderr,
            log,
        })
    }

    /// Returns the pipes to poll. A simulated process has none.
    pub(crate) fn pipes(&self) -> impl Iterator<Item = PollFd<'_>> {
        let real = match &self.execution {
            Execution::Real(process) => Some(process.pipes(self.refused.is_none())),
            Execution::Simulated(_) => None,
        };
        real.into_iter().flatten()
    }

    /// Returns the process if it runs in simulated time.
    pub(crate) fn simulated(&mut self) -> Option<&mut SimulatedProcess> {
        match &mut self.execution {
            Execution::Real(_) => None,
            Execution::Simulated(process) => Some(process),
        }
    }

    /// Returns whether stdout is still being read: it is open, and there was no protocol error.
    pub(crate) fn is_read(&self) -> bool {
        !self.stdout.is_closed && self.refused.is_none()
    }

    /// Writes a line to the node's stdin. Returns the number of input bytes still pending.
    pub(crate) fn send(&mut self, now: Time, line: impl FnOnce() -> String) -> usize {
        match &mut self.execution {
            Execution::Real(process) => {
                process.write(line().as_bytes());
                process.flush()
            }
            Execution::Simulated(process) => process.write(now, line),
        }
    }

    /// Writes as much pending input as the node accepts, and returns the number of bytes still pending.
    pub(crate) fn flush(&mut self) -> usize {
        match &mut self.execution {
            Execution::Real(process) => process.flush(),
            Execution::Simulated(process) => process.unread(),
        }
    }

    /// Returns the new complete lines on the node's stdout.
    pub(crate) fn read_stdout(&mut self) -> Vec<String> {
        if self.refused.is_some() {
            return Vec::new();
        }
        self.execution.read(Stream::Stdout, &mut self.stdout);
        self.stdout.take_lines(usize::MAX)
    }

    /// Returns the new lines on stdout that are not messages, and copies them to the node's log if possible.
    pub(crate) fn log_stdout(&mut self) -> Vec<String> {
        let mut lines = self.read_stdout();
        lines.retain(|line| !line.starts_with('{'));
        let copied = lines
            .iter()
            .try_for_each(|line| self.log.write(format!("{line}\n").as_bytes()).map(drop));
        if let Err(error) = copied {
            log::debug!("stdout is not copied to the node's log: {error}");
        }
        lines
    }

    /// Returns whether the node has written more than [`MAX_LINE_BYTES`] bytes without a newline.
    pub(crate) fn has_endless_line(&self) -> bool {
        self.stdout.lines.unfinished().len() > MAX_LINE_BYTES
    }

    /// Stops reading stdout after a protocol error. The pipe stays open, so a node in real time blocks once
    /// the pipe is full.
    pub(crate) fn stop_reading(&mut self, after: ProtocolError) {
        self.refused = Some(after);
        if let Execution::Simulated(process) = &mut self.execution {
            process.ignore_stdout();
        }
        self.stdout.lines = LineSplitter::default();
    }

    /// Copies new stderr output to the node's log. Returns whether the log truncated or skipped the output,
    /// along with the new complete lines.
    pub(crate) fn read_stderr(&mut self) -> io::Result<(LogWrite, Vec<String>)> {
        let write = self
            .log
            .write(self.execution.read(Stream::Stderr, &mut self.stderr))?;
        let mut lines = self.stderr.take_lines(MAX_STDERR_LINE_BYTES);
        for line in &mut lines {
            if let Cow::Owned(plain) = without_colours(line) {
                *line = plain;
            }
        }
        Ok((write, lines))
    }

    /// Returns whether the node was terminated by SIGKILL.
    pub(crate) fn is_killed(&mut self) -> bool {
        self.status()
            .is_some_and(|status| status.signal() == Some(Signal::KILL.as_raw()))
    }

    /// See [`RealProcess::work_before_input`].
    pub(crate) fn work_before_input(&self) -> Option<u64> {
        match &self.execution {
            Execution::Real(process) => process.work_before_input(),
            Execution::Simulated(_) => None,
        }
    }

    pub(crate) fn status(&mut self) -> Option<ExitStatus> {
        match &mut self.execution {
            Execution::Real(process) => process.status(),
            Execution::Simulated(process) => process.status(),
        }
    }

    /// Describes how the node exited, and adds the cause if inspecting its executable reveals one. Returns
    /// `None` while the node is running.
    pub(crate) fn end(&mut self) -> Option<String> {
        /// The exit codes with which `env` and shells report that they could not run a program.
        const NOT_RUN: [i32; 2] = [126, 127];
        let status = self.status()?;
        let not_run = status.code().is_some_and(|code| NOT_RUN.contains(&code));
        let failed = status.code().is_some_and(|code| code != 0);
        let reason = if let Some(unrunnable) = Unrunnable::explain(&self.bin, None)
            && not_run
        {
            Some(unrunnable)
        } else if let Some(fallback) = Unrunnable::from_shell_fallback(&self.bin)
            && failed
        {
            Some(fallback)
        } else {
            None
        };
        let reason = reason.map(|reason| format!(" (its program {reason}; {})", reason.remedy));
        Some(format!(
            "{}{}",
            describe(status),
            reason.unwrap_or_default()
        ))
    }

    /// Returns the last lines of stdout and stderr.
    pub(crate) fn output_tail(&self) -> OutputTail {
        let unfinished = self.stdout.lines.unfinished();
        let unfinished =
            String::from_utf8_lossy(&unfinished[..unfinished.len().min(KEPT_BYTES)]).into_owned();
        OutputTail {
            stdout: self.stdout.last.join(),
            unfinished,
            stderr: self.stderr.last.join(),
            refused: self.refused.clone(),
            ..OutputTail::default()
        }
    }

    /// Sends a signal to the node and its child processes. It is not an error if the node has just exited.
    pub(crate) fn signal(
        &mut self,
        now: Time,
        signal: Signal,
    ) -> Result<(), simtime::SimulationError> {
        match &mut self.execution {
            Execution::Real(process) => process
                .signal(signal)
                .map_err(simtime::SimulationError::Start),
            Execution::Simulated(process) => process.signal(now, signal),
        }
    }
}

/// Formats an exit status as "exit status 3" or "signal 9".
fn describe(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("exit status {code}"),
        (None, Some(signal)) => format!("signal {signal}"),
        (None, None) => "an unknown status".to_owned(),
    }
}
