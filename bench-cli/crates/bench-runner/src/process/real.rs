//! A program that runs in real time: a child process and its pipes.

use std::io;
use std::os::fd::OwnedFd;
use std::process::{Child, Command, ExitStatus, Stdio};

use rustix::buffer::spare_capacity;
use rustix::event::{PollFd, PollFlags};
use rustix::io::{Errno, ioctl_fionbio};
use rustix::process::Signal;
use simtime::Stream;

use crate::process::group::ProcessGroup;

/// How many bytes are read at once: the capacity of a pipe.
const READ_BYTES: usize = 64 << 10;
/// The approximate maximum number of bytes to read from one stream at a time, so that others are not starved.
const TURN_BYTES: usize = 1 << 20;

/// A running program.
pub(crate) struct RealProcess {
    group: ProcessGroup,
    child: Child,
    /// `None` once the program has closed its stdin.
    stdin: Option<OwnedFd>,
    /// Bytes that wait to be written to stdin.
    outgoing: Vec<u8>,
    /// The program's stdout and stderr; `None` once it has closed them.
    pipes: [Option<OwnedFd>; 2],
}

impl RealProcess {
    /// Spawns `command` with non-blocking pipes. The command must have `process_group(0)` set.
    pub(crate) fn start(mut command: Command) -> io::Result<RealProcess> {
        simtime::inherit_only_stdio(&mut command);
        let command = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn()?;
        let stdin = child.stdin.take().map(OwnedFd::from);
        let pipes = [
            child.stdout.take().map(OwnedFd::from),
            child.stderr.take().map(OwnedFd::from),
        ];
        let process = RealProcess {
            group: ProcessGroup::led_by(child.id()),
            child,
            stdin,
            outgoing: Vec::new(),
            pipes,
        };
        for pipe in process.stdin.iter().chain(process.pipes.iter().flatten()) {
            ioctl_fionbio(pipe, true)?;
        }
        Ok(process)
    }

    /// Returns the pipes to poll: stderr, stdout if `with_stdout` is set, and stdin if input is pending.
    pub(crate) fn pipes(&self, with_stdout: bool) -> impl Iterator<Item = PollFd<'_>> {
        let stdin = if self.outgoing.is_empty() {
            None
        } else {
            self.stdin.as_ref()
        };
        let outputs = self.pipes.iter().skip(usize::from(!with_stdout)).flatten();
        let outputs = outputs.map(|pipe| PollFd::new(pipe, PollFlags::IN));
        stdin
            .map(|pipe| PollFd::new(pipe, PollFlags::OUT))
            .into_iter()
            .chain(outputs)
    }

    /// Queues bytes for the program's stdin. [`RealProcess::flush`] writes them.
    pub(crate) fn write(&mut self, bytes: &[u8]) {
        if self.stdin.is_some() {
            self.outgoing.extend_from_slice(bytes);
        }
    }

    /// Writes as much queued input as the pipe accepts, and returns the number of bytes left. Discards the
    /// input if the program has closed its stdin.
    pub(crate) fn flush(&mut self) -> usize {
        while let Some(stdin) = &self.stdin
            && !self.outgoing.is_empty()
        {
            match rustix::io::write(stdin, &self.outgoing) {
                Ok(bytes) => drop(self.outgoing.drain(..bytes)),
                Err(Errno::AGAIN) => break,
                Err(Errno::INTR) => {}
                Err(_) => {
                    self.outgoing.clear();
                    self.stdin = None;
                }
            }
        }
        self.outgoing.len()
    }

    /// Appends the program's new output on `stream` to `into`. Returns false at the end of the stream.
    pub(crate) fn read(&mut self, stream: Stream, into: &mut Vec<u8>) -> bool {
        let pipe = &mut self.pipes[stream as usize];
        pipe.take_if(|pipe| !read_available(pipe, into));
        pipe.is_some()
    }

    /// Returns the processor time that the program's children have used, in clock ticks. Returns `None` once the program
    /// has read its input.
    pub(crate) fn work_before_input(&self) -> Option<u64> {
        let unread = rustix::io::ioctl_fionread(self.stdin.as_ref()?).ok()?;
        (unread > 0).then(|| self.group.ticks_of_children())
    }

    /// Returns the exit status, or `None` while the program runs.
    pub(crate) fn status(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok()?
    }

    /// Sends a signal to the program and its child processes. SIGQUIT goes only to those that handle it.
    pub(crate) fn signal(&self, signal: Signal) -> io::Result<()> {
        if signal == Signal::QUIT {
            self.group.request_thread_dump()
        } else {
            self.group.signal(signal)
        }
    }
}

impl Drop for RealProcess {
    fn drop(&mut self) {
        let _ = self.signal(Signal::KILL);
        let _ = self.child.wait();
    }
}

/// Appends the bytes that can be read without waiting, up to about [`TURN_BYTES`]. Returns false at the end
/// of the stream.
fn read_available(from: &OwnedFd, into: &mut Vec<u8>) -> bool {
    let enough = into.len() + TURN_BYTES;
    while into.len() < enough {
        into.reserve(READ_BYTES);
        let room = into.capacity() - into.len();
        match rustix::io::read(from, spare_capacity(into)) {
            Ok(0) => return false,
            // A short read has probably drained the pipe. If not, the next `poll` reports it again.
            Ok(bytes) if bytes < room.min(READ_BYTES) => return true,
            Ok(_) | Err(Errno::INTR) => {}
            Err(Errno::AGAIN) => return true,
            Err(_) => return false,
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use std::os::fd::AsRawFd as _;
    use std::os::unix::process::CommandExt as _;

    use super::*;

    #[test]
    fn a_program_inherits_only_its_standard_streams() {
        let file = tempfile::tempfile().unwrap();
        // Unlike `try_clone`, `dup` does not set `FD_CLOEXEC`.
        let inheritable = rustix::io::dup(&file).unwrap();
        let command = || {
            let mut command = Command::new("/bin/sh");
            let script = format!(
                "test -e /dev/fd/2 && test ! -e /dev/fd/{}",
                inheritable.as_raw_fd()
            );
            command.args(["-c", &script]).process_group(0);
            command
        };
        assert!(
            RealProcess::start(command())
                .unwrap()
                .child
                .wait()
                .unwrap()
                .success()
        );
        assert!(
            !command().status().unwrap().success(),
            "other children still inherit it"
        );
    }
}
