//! Runs the batcher between this process's stdin and stdout, and those of a node that it starts.
//!
//! One thread polls all pipes, since in simulated time each switch between threads is costly. The node inherits stderr.

use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::os::fd::AsFd;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, ChildStdin, ChildStdout, Command, ExitCode, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;

use super::Batcher;

/// The capacity of a pipe.
const READ_BYTES: usize = 64 << 10;
/// With more unread input than this, the batcher stops reading too, as the node's own pipe would.
const MAX_UNREAD_BYTES: usize = 1 << 20;
/// How often to look for what no pipe tells: a line that never ends, or a dead node whose children hold its stdout.
const PATROL: Duration = Duration::from_secs(1);
/// The same after the node has closed its stdout, which usually means that it is exiting.
const PATROL_AT_END: Duration = Duration::from_millis(5);

/// Runs `program` behind a batcher, and ends as that does.
pub(crate) fn run(timeout: Duration, program: &OsString, args: &[OsString]) -> ExitCode {
    let started = Instant::now();
    let node = match spawn(program, args) {
        Ok(node) => node,
        Err(error) => {
            eprintln!("the batcher cannot start {}: {error}", program.display());
            if let Ok(folder) = std::env::current_dir()
                && std::path::Path::new(program).is_relative()
            {
                eprintln!(
                    "it has looked in {}, where it was started; give an absolute path",
                    folder.display()
                );
            }
            // These are the statuses of a shell.
            return ExitCode::from(if error.kind() == ErrorKind::NotFound {
                127
            } else {
                126
            });
        }
    };
    match Relay::new(node, timeout, started).and_then(Relay::run) {
        Ok(status) => exit_like(status),
        Err(error) => {
            eprintln!("the batcher has failed: {error}");
            ExitCode::FAILURE
        }
    }
}

fn spawn(program: &OsString, args: &[OsString]) -> io::Result<Child> {
    let start = |command: &mut Command| {
        command
            .args(args)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
    };
    match start(&mut Command::new(program)) {
        // Maelstrom gives a script without a `#!` line to the shell.
        Err(error) if Errno::from_io_error(&error) == Some(Errno::NOEXEC) => {
            start(Command::new("/bin/sh").arg(program))
        }
        started => started,
    }
}

/// Returns the node's exit code, or dies of its signal.
fn exit_like(status: ExitStatus) -> ExitCode {
    if let Some(signal) = status.signal() {
        // A new program has none of Rust's signal handlers, which would swallow SIGSEGV and SIGPIPE.
        let _ = Command::new("/bin/sh")
            .args(["-c", &format!("ulimit -c 0; kill -{signal} $$")])
            .exec();
    }
    status
        .code()
        .map_or(ExitCode::FAILURE, |code| ExitCode::from(code as u8))
}

/// A shell that kills the node once the batcher is gone. Maelstrom kills only the process that it has started, and
/// that signal cannot be caught.
struct Watchdog(Child);

impl Watchdog {
    fn start(node: &Child) -> io::Result<Watchdog> {
        let mut shell = Command::new("/bin/sh");
        // The read ends when the batcher's end of the pipe closes.
        shell.args([
            "-c",
            &format!(
                "trap '' INT TERM HUP; read -r line; kill -KILL {}",
                node.id()
            ),
        ]);
        shell
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .map(Watchdog)
    }

    /// Ends the watch, since the number of a process that has exited may be reused.
    fn dismiss(mut self) -> io::Result<()> {
        self.0.kill()?;
        self.0.wait().map(drop)
    }
}

struct Relay {
    batcher: Batcher,
    started: Instant,
    node: Child,
    watchdog: Watchdog,
    /// `None` once it is closed, like the next.
    node_stdin: Option<ChildStdin>,
    node_stdout: Option<ChildStdout>,
    stdin: Option<io::Stdin>,
    next_patrol: Duration,
    /// Whether the node has written anything since the last patrol.
    has_output: bool,
    buffer: Vec<u8>,
}

/// Which pipes can be read.
#[derive(Clone, Copy, Default)]
struct Readable {
    stdin: bool,
    node_stdout: bool,
}

impl Relay {
    fn new(mut node: Child, timeout: Duration, started: Instant) -> io::Result<Relay> {
        let node_stdin = node.stdin.take();
        if let Some(pipe) = &node_stdin {
            // A node that is busy writing must not keep the batcher from reading.
            rustix::io::ioctl_fionbio(pipe, true)?;
        }
        Ok(Relay {
            batcher: Batcher::new(timeout),
            started,
            watchdog: Watchdog::start(&node)?,
            node_stdin,
            node_stdout: node.stdout.take(),
            node,
            stdin: Some(io::stdin()),
            next_patrol: PATROL,
            has_output: false,
            buffer: vec![0; READ_BYTES],
        })
    }

    fn run(mut self) -> io::Result<ExitStatus> {
        let mut now = self.started.elapsed();
        loop {
            let deadline = self
                .batcher
                .deadline()
                .map_or(self.next_patrol, |tick| tick.min(self.next_patrol));
            let readable = self.wait(deadline.saturating_sub(now))?;
            now = self.started.elapsed();
            self.batcher.handle_time(now);
            if readable.node_stdout {
                self.read_node(now)?;
            }
            if readable.stdin {
                self.read_network()?;
            }
            self.write_network()?;
            self.write_node();
            if now >= self.next_patrol
                && let Some(status) = self.patrol(now)?
            {
                self.watchdog.dismiss()?;
                return Ok(status);
            }
        }
    }

    fn wait(&self, timeout: Duration) -> io::Result<Readable> {
        let stdin = self
            .stdin
            .as_ref()
            .filter(|_| self.batcher.to_node.len() <= MAX_UNREAD_BYTES);
        let mut pipes = Vec::with_capacity(3);
        pipes.extend(stdin.map(|pipe| PollFd::new(pipe, PollFlags::IN)));
        pipes.extend(
            self.node_stdout
                .as_ref()
                .map(|pipe| PollFd::new(pipe, PollFlags::IN)),
        );
        if !self.batcher.to_node.is_empty() {
            pipes.extend(
                self.node_stdin
                    .as_ref()
                    .map(|pipe| PollFd::new(pipe, PollFlags::OUT)),
            );
        }
        match poll(&mut pipes, Timespec::try_from(timeout).ok().as_ref()) {
            Err(Errno::INTR) => return Ok(Readable::default()),
            polled => polled?,
        };
        let mut ready = pipes.iter().map(|pipe| !pipe.revents().is_empty());
        Ok(Readable {
            stdin: stdin.is_some() && ready.next() == Some(true),
            node_stdout: self.node_stdout.is_some() && ready.next() == Some(true),
        })
    }

    fn read_network(&mut self) -> io::Result<()> {
        match read(io::stdin(), &mut self.buffer)? {
            [] => {
                self.batcher.finish_input();
                self.stdin = None;
            }
            bytes => self.batcher.handle_input(bytes),
        }
        Ok(())
    }

    fn read_node(&mut self, now: Duration) -> io::Result<()> {
        let Some(pipe) = &self.node_stdout else {
            return Ok(());
        };
        self.has_output = true;
        match read(pipe, &mut self.buffer)? {
            [] => {
                self.batcher.release_output();
                self.node_stdout = None;
                self.next_patrol = now;
            }
            bytes => self.batcher.handle_output(now, bytes),
        }
        Ok(())
    }

    /// Blocks while nobody reads, as the node's own write would.
    fn write_network(&mut self) -> io::Result<()> {
        let mut rest = &self.batcher.to_network[..];
        while !rest.is_empty() {
            let written = rustix::io::retry_on_intr(|| rustix::io::write(io::stdout(), rest))?;
            rest = &rest[written..];
        }
        self.batcher.to_network.clear();
        Ok(())
    }

    /// Writes as much as the node takes, and closes its stdin after the end of this process's own.
    fn write_node(&mut self) {
        let unread = &mut self.batcher.to_node;
        match &self.node_stdin {
            Some(pipe) if !unread.is_empty() => match rustix::io::write(pipe, unread) {
                Ok(written) => drop(unread.drain(..written)),
                Err(Errno::AGAIN | Errno::INTR) => {}
                Err(_) => self.node_stdin = None,
            },
            _ => {}
        }
        if self.node_stdin.is_none() || (self.stdin.is_none() && unread.is_empty()) {
            self.node_stdin = None;
            unread.clear();
        }
    }

    /// Passes on a line that the node has left unfinished. Returns the node's exit status, if it has ended.
    fn patrol(&mut self, now: Duration) -> io::Result<Option<ExitStatus>> {
        let status = self.node.try_wait()?;
        if status.is_some() && self.wait(Duration::ZERO)?.node_stdout {
            self.read_node(now)?;
        }
        if status.is_some() || (!self.has_output && self.batcher.has_unfinished_output()) {
            self.batcher.release_output();
            self.write_network()?;
        }
        self.has_output = false;
        self.next_patrol = now
            + if self.node_stdout.is_some() {
                PATROL
            } else {
                PATROL_AT_END
            };
        Ok(status)
    }
}

/// Returns the bytes that were read, and none at the end of the pipe.
fn read(pipe: impl AsFd, buffer: &mut [u8]) -> io::Result<&[u8]> {
    let length = rustix::io::retry_on_intr(|| rustix::io::read(&pipe, &mut *buffer))?;
    Ok(&buffer[..length])
}
