//! The pipes of a program's standard streams.

use std::collections::VecDeque;
use std::io::{self, PipeReader, PipeWriter, pipe};
use std::os::fd::{AsFd as _, BorrowedFd};
use std::process::Command;

use rustix::buffer::spare_capacity;
use rustix::io::{Errno, ioctl_fionbio, read, write};

use crate::{Error, Output, Stream};

/// The most bytes that a program may write at one simulated time.
const MAX_OUTPUT: usize = 16 << 20;
/// The default capacity of a pipe, in bytes.
pub const PIPE_CAPACITY: usize = 64 << 10;

/// The tracer's ends of a program's stdin, stdout and stderr pipes.
pub struct Stdio {
    stdin: PipeWriter,
    /// Input that did not fit into the pipe.
    backlog: VecDeque<u8>,
    readers: [(Stream, PipeReader); 2],
    output: Vec<Output>,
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
        command.stdin(stdin_reader).stdout(stdout_writer).stderr(stderr_writer);
        for pipe in [stdin.as_fd(), stdout.as_fd(), stderr.as_fd()] {
            ioctl_fionbio(pipe, true)?;
        }
        Ok(Stdio {
            stdin,
            backlog: VecDeque::new(),
            readers: [(Stream::Stdout, stdout), (Stream::Stderr, stderr)],
            output: Vec::new(),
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
        self.backlog.len() < before
    }

    /// Returns the read ends of stdout and stderr.
    pub fn readers(&self) -> [BorrowedFd<'_>; 2] {
        self.readers.each_ref().map(|(_, pipe)| pipe.as_fd())
    }

    /// Empties the selected pipes of [`Stdio::readers`]. Returns the number of bytes read.
    ///
    /// # Errors
    /// Fails if the program has written more than `MAX_OUTPUT` bytes that have not been taken.
    pub fn drain(&mut self, selected: [bool; 2], now: u64) -> Result<usize, Error> {
        let mut total = 0;
        for ((stream, pipe), _) in self.readers.iter().zip(selected).filter(|(_, is_selected)| *is_selected) {
            self.buffer.clear();
            // One read takes a full pipe, unless the program has enlarged it.
            while let Ok(count @ 1..) = read(pipe, spare_capacity(&mut self.buffer)) {
                total += count;
                self.has_written_stdout |= *stream == Stream::Stdout;
                // Merge output with the same time and stream, so that it does not matter how the reads split
                // it.
                match self.output.iter_mut().find(|output| (output.at, output.stream) == (now, *stream)) {
                    Some(output) => output.bytes.extend_from_slice(&self.buffer),
                    None => self.output.push(Output { at: now, stream: *stream, bytes: self.buffer.clone() }),
                }
                self.buffer.clear();
                if count < PIPE_CAPACITY || total > MAX_OUTPUT {
                    break;
                }
            }
        }
        if self.output.iter().map(|output| output.bytes.len()).sum::<usize>() > MAX_OUTPUT {
            let limit = MAX_OUTPUT >> 20;
            return Err(Error::NotSimulated(format!("it writes more than {limit} MiB without waiting")));
        }
        Ok(total)
    }

    pub fn take_output(&mut self) -> Vec<Output> {
        self.output.sort_by_key(|output| (output.at, output.stream));
        std::mem::take(&mut self.output)
    }
}
