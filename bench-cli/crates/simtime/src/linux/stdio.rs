//! The pipes of a program's standard streams.

use std::collections::VecDeque;
use std::io::{self, PipeReader, PipeWriter, pipe};
use std::os::fd::{AsFd as _, BorrowedFd};
use std::process::Command;

use nix::unistd::Pid;
use rustix::buffer::spare_capacity;
use rustix::event::PollFlags;
use rustix::fs::{Stat, fstat, stat};
use rustix::io::{Errno, ioctl_fionbio, ioctl_fionread, read, write};

use super::{descriptor, procfs};
use crate::{Output, SimulationError, Stream};

/// The most bytes that a program may write at one simulated time.
const MAX_OUTPUT: usize = 16 << 20;
/// The default capacity of a pipe, in bytes.
pub const PIPE_CAPACITY: usize = 64 << 10;

/// The tracer's ends of a program's stdin, stdout and stderr pipes.
pub struct Stdio {
    stdin: PipeWriter,
    /// Input that did not fit into the pipe.
    backlog: VecDeque<u8>,
    /// Whether the last write found the stdin pipe full.
    is_stdin_full: bool,
    /// Indexed by [`Stream`].
    readers: [PipeReader; 2],
    /// Whether the stdin pipe may hold bytes.
    is_stdin_used: bool,
    /// What the program has written to the system call buffer instead of stdout and stderr, since the last drain.
    captured: [Vec<u8>; 2],
    /// What [`Stdio::spill`] has taken from the pipes since the last drain.
    spilled: [Vec<u8>; 2],
    output: Vec<Output>,
    /// The index in `output` at which the current turn begins.
    turn: usize,
    /// Reused by each read, since an allocation takes longer than most reads.
    buffer: Vec<u8>,
    pub has_written_stdout: bool,
}

impl Stdio {
    /// Creates the pipes, and gives their other ends to the command.
    pub fn new(command: &mut Command) -> io::Result<Stdio> {
        let (stdin_reader, stdin) = pipe()?;
        let (stdout, stdout_writer) = pipe()?;
        let (stderr, stderr_writer) = pipe()?;
        command
            .stdin(stdin_reader)
            .stdout(stdout_writer)
            .stderr(stderr_writer);
        for pipe in [stdin.as_fd(), stdout.as_fd(), stderr.as_fd()] {
            ioctl_fionbio(pipe, true)?;
        }
        Ok(Stdio {
            stdin,
            backlog: VecDeque::new(),
            is_stdin_full: false,
            readers: [stdout, stderr],
            is_stdin_used: false,
            captured: Default::default(),
            spilled: Default::default(),
            output: Vec::new(),
            turn: 0,
            buffer: Vec::with_capacity(PIPE_CAPACITY),
            has_written_stdout: false,
        })
    }

    pub fn write(&mut self, bytes: &[u8]) {
        self.backlog.extend(bytes);
        self.flush();
    }

    pub fn backlog(&self) -> usize {
        self.backlog.len()
    }

    /// Writes as much of the backlog as the pipe accepts. Returns whether the backlog shrank.
    pub fn flush(&mut self) -> bool {
        // Even a write that fails wakes a reader in an edge-triggered `epoll_wait`, which would then seem to busy-wait.
        if self.is_stdin_full && !self.can_write_stdin() {
            return false;
        }

        let before = self.backlog.len();
        while !self.backlog.is_empty() {
            match write(&self.stdin, self.backlog.make_contiguous()) {
                Ok(count) => drop(self.backlog.drain(..count)),
                Err(Errno::INTR) => {}
                Err(Errno::AGAIN) => break,
                // The program has closed its standard input.
                Err(_) => self.backlog.clear(),
            }
        }
        self.is_stdin_full = !self.backlog.is_empty();
        self.is_stdin_used |= self.backlog.len() < before;
        self.backlog.len() < before
    }

    /// Returns whether the pipe has room, or the program has closed it.
    fn can_write_stdin(&self) -> bool {
        let request = (self.stdin.as_fd(), PollFlags::OUT | PollFlags::ERR);
        descriptor::ready([request].into_iter()) == [true]
    }

    /// Returns whether the program has read all its input.
    pub fn is_stdin_empty(&mut self) -> bool {
        self.is_stdin_used = self.is_stdin_used && ioctl_fionread(&self.stdin) != Ok(0);
        !self.is_stdin_used && self.backlog.is_empty()
    }

    /// Adds bytes that the next drain returns as if they were at the front of the stream's pipe.
    pub fn capture(&mut self, stream: Stream, bytes: &[u8]) {
        self.captured[stream as usize].extend_from_slice(bytes);
    }

    pub fn has_captured_stdout(&self) -> bool {
        [&self.captured, &self.spilled]
            .iter()
            .any(|streams| !streams[Stream::Stdout as usize].is_empty())
    }

    /// Dates the captured output, and keeps all output so far before any later one.
    pub fn end_turn(&mut self, now: u64) {
        self.drain_captured(now);
        self.output[self.turn..].sort_by_key(|output| (output.at, output.stream));
        self.turn = self.output.len();
    }

    fn drain_captured(&mut self, now: u64) {
        for stream in [Stream::Stdout, Stream::Stderr] {
            let mut bytes = std::mem::take(&mut self.captured[stream as usize]);
            self.add_output(now, stream, &bytes);
            bytes.clear();
            self.captured[stream as usize] = bytes;
        }
    }

    /// Merges output with the same time and stream, so that it does not matter how reads split it.
    fn add_output(&mut self, at: u64, stream: Stream, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        self.has_written_stdout |= stream == Stream::Stdout;
        match self.output[self.turn..]
            .iter_mut()
            .find(|output| (output.at, output.stream) == (at, stream))
        {
            Some(output) => output.bytes.extend_from_slice(bytes),
            None => self.output.push(Output {
                at,
                stream,
                bytes: bytes.to_vec(),
            }),
        }
    }

    /// Returns the read ends of stdout and stderr.
    pub fn readers(&self) -> [BorrowedFd<'_>; 2] {
        self.readers.each_ref().map(|pipe| pipe.as_fd())
    }

    /// Returns whether a thread's descriptors 0, 1 and 2 are the other ends of these pipes.
    pub fn is_connected_to(&self, tid: Pid) -> bool {
        let id = |stat: Stat| (stat.st_dev, stat.st_ino);
        let mut pipes = (0..).zip([self.stdin.as_fd()].into_iter().chain(self.readers()));
        pipes.all(|(fd, pipe)| {
            stat(procfs::descriptor_path(tid, fd))
                .is_ok_and(|own| fstat(pipe).map(id) == Ok(id(own)))
        })
    }

    /// Empties both pipes for a writer that is blocked in the real kernel. Returns whether they held anything.
    ///
    /// The writer continues meanwhile, so the number of bytes depends on real time. They get their simulated time
    /// from the next drain, as if the pipes had been large enough.
    ///
    /// # Errors
    /// As for [`Stdio::drain`].
    pub fn spill(&mut self) -> Result<bool, SimulationError> {
        let mut total = 0;
        for (pipe, spilled) in self.readers.iter().zip(&mut self.spilled) {
            while spilled.len() <= MAX_OUTPUT {
                spilled.reserve(PIPE_CAPACITY);
                let Ok(count @ 1..) = read(pipe, spare_capacity(spilled)) else {
                    break;
                };
                total += count;
            }
        }
        ensure_within_limit(self.spilled.iter().map(Vec::len).sum())?;
        Ok(total > 0)
    }

    /// Empties the selected pipes of [`Stdio::readers`]. Returns the number of bytes read, with those spilled.
    ///
    /// # Errors
    /// Fails if the program has written more than `MAX_OUTPUT` bytes that have not been taken.
    pub fn drain(&mut self, selected: [bool; 2], now: u64) -> Result<usize, SimulationError> {
        self.drain_captured(now);
        let (mut total, mut buffer) = (0, std::mem::take(&mut self.buffer));
        for stream in [Stream::Stdout, Stream::Stderr] {
            let spilled = std::mem::take(&mut self.spilled[stream as usize]);
            total += spilled.len();
            self.add_output(now, stream, &spilled);
        }
        for stream in [Stream::Stdout, Stream::Stderr]
            .into_iter()
            .filter(|stream| selected[*stream as usize])
        {
            // One read takes a full pipe, unless the program has enlarged it.
            while let Ok(count @ 1..) =
                read(&self.readers[stream as usize], spare_capacity(&mut buffer))
            {
                total += count;
                self.add_output(now, stream, &buffer);
                buffer.clear();
                if count < PIPE_CAPACITY || total > MAX_OUTPUT {
                    break;
                }
            }
        }
        self.buffer = buffer;
        ensure_within_limit(
            self.output[self.turn..]
                .iter()
                .map(|output| output.bytes.len())
                .sum(),
        )?;
        Ok(total)
    }

    pub fn take_output(&mut self) -> Vec<Output> {
        self.output[std::mem::take(&mut self.turn)..]
            .sort_by_key(|output| (output.at, output.stream));
        std::mem::take(&mut self.output)
    }
}

fn ensure_within_limit(bytes: usize) -> Result<(), SimulationError> {
    if bytes > MAX_OUTPUT {
        let limit = MAX_OUTPUT >> 20;
        return Err(SimulationError::NotSimulated(format!(
            "it writes more than {limit} MiB without waiting"
        )));
    }
    Ok(())
}
