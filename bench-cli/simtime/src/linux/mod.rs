//! The program as its user sees it: pipes and a clock.

mod alarm;
mod clock;
mod files;
mod filter;
mod image;
mod memory;
mod stop;
mod system;
mod tracees;

use std::io::{PipeReader, PipeWriter, pipe};
use std::os::fd::AsFd as _;
use std::process::{Command, ExitStatus};
use std::rc::Rc;

use rustix::buffer::spare_capacity;
use rustix::io::{Errno, ioctl_fionbio, read, write};

use self::alarm::Alarm;
use self::tracees::Tracees;
use crate::{Error, Output, Stream};

/// The most that a program can write at one time.
const MOST_OUTPUT: usize = 16 << 20;
/// How many bytes are read at once: the capacity of a pipe.
const READ_BYTES: usize = 64 << 10;

/// A program under a simulated clock. Dropping it kills it.
///
/// All calls must come from the thread that has started it.
#[derive(Debug)]
pub struct Program {
    tracees: Tracees,
    /// Interrupts waits for threads that do not stop.
    _alarm: Rc<Alarm>,
    stdin: PipeWriter,
    /// Bytes that wait to be written to stdin.
    outgoing: Vec<u8>,
    pipes: Pipes,
}

/// What the program writes to.
#[derive(Debug)]
struct Pipes {
    pipes: [(Stream, PipeReader); 2],
    output: Vec<Output>,
    /// Reused by each read: new memory takes longer than most reads.
    buffer: Vec<u8>,
}

impl Pipes {
    /// Takes out what the program has written until `now`. Returns whether that was anything.
    ///
    /// # Errors
    /// If it writes without end.
    fn drain(&mut self, now: u64) -> Result<bool, Error> {
        let mut is_any = false;
        for (stream, pipe) in &self.pipes {
            loop {
                self.buffer.clear();
                match read(pipe, spare_capacity(&mut self.buffer)) {
                    Err(Errno::INTR) => continue,
                    Ok(1..) => is_any = true,
                    Ok(0) | Err(_) => break,
                }
                // How often the pipes are drained while the program runs depends on the real clock.
                let is_same = |output: &&mut Output| output.at == now && output.stream == *stream;
                match self.output.iter_mut().find(is_same) {
                    Some(output) => output.bytes.extend_from_slice(&self.buffer),
                    None => self.output.push(Output { at: now, stream: *stream, bytes: self.buffer.clone() }),
                }
                if self.buffer.len() < READ_BYTES {
                    break;
                }
            }
        }
        if self.output.iter().map(|output| output.bytes.len()).sum::<usize>() > MOST_OUTPUT {
            let most = MOST_OUTPUT >> 20;
            return Err(Error::NotSimulated(format!("it writes more than {most} MiB without waiting")));
        }
        Ok(is_any)
    }
}

/// Whether programs run at the same addresses in each run. Some containers refuse personality(2).
pub fn has_fixed_addresses() -> bool {
    use nix::sys::personality::{self, Persona};

    personality::set(Persona::ADDR_NO_RANDOMIZE).and_then(personality::set).is_ok()
}

/// Whether programs can be simulated here.
///
/// # Errors
/// If the system does not allow it.
pub fn check() -> Result<(), Error> {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", "read line"]);
    let mut program = Program::start(shell, 0, 0, false)?;
    program.run(0)?;
    program.write(b"\n");
    program.run(0)?;
    match program.status() {
        Some(_) => Ok(()),
        None => Err(Error::NotSimulated("a program did not end as it should".to_owned())),
    }
}

impl Program {
    /// Starts a program at a time in simulated nanoseconds. It has not run yet. The seed decides its random
    /// numbers and the order of its threads. Only if its outputs are counted, which takes it longer, can it be
    /// [killed between two of them](Program::kill_after).
    ///
    /// # Errors
    /// If the program cannot be run, or this system does not allow to trace it.
    pub fn start(mut command: Command, now: u64, seed: u64, counts_outputs: bool) -> Result<Program, Error> {
        let (stdin_reader, stdin) = pipe().map_err(Error::Start)?;
        let (stdout, stdout_writer) = pipe().map_err(Error::Start)?;
        let (stderr, stderr_writer) = pipe().map_err(Error::Start)?;
        command.stdin(stdin_reader).stdout(stdout_writer).stderr(stderr_writer);
        let tracees = Tracees::start(&mut command, now, seed, counts_outputs)?;
        // Its pipes end with the program, and not with the command, which has copies of them.
        drop(command);
        for pipe in [stdin.as_fd(), stdout.as_fd(), stderr.as_fd()] {
            ioctl_fionbio(pipe, true).map_err(|error| Error::Start(error.into()))?;
        }
        Ok(Program {
            tracees,
            _alarm: Alarm::of_thread().map_err(|error| Error::Start(error.into()))?,
            stdin,
            outgoing: Vec::new(),
            pipes: Pipes {
                pipes: [(Stream::Stdout, stdout), (Stream::Stderr, stderr)],
                output: Vec::new(),
                buffer: Vec::with_capacity(READ_BYTES),
            },
        })
    }

    /// Writes to the program's standard input. It reads that when it [runs](Program::run).
    pub fn write(&mut self, bytes: &[u8]) {
        self.outgoing.extend_from_slice(bytes);
        self.flush();
    }

    /// How many bytes wait to be written, because the program does not read.
    pub fn unread(&self) -> usize {
        self.outgoing.len()
    }

    /// Writes as much as the pipe accepts. Returns whether that was anything.
    fn flush(&mut self) -> bool {
        let before = self.outgoing.len();
        while !self.outgoing.is_empty() {
            match write(&self.stdin, &self.outgoing) {
                Ok(bytes) => drop(self.outgoing.drain(..bytes)),
                Err(Errno::INTR) => {}
                Err(Errno::AGAIN) => break,
                // The program has closed it.
                Err(_) => self.outgoing.clear(),
            }
        }
        self.outgoing.len() < before
    }

    /// When the program next acts by itself, in simulated nanoseconds. `None` if it waits for input alone.
    pub fn next_deadline(&self) -> Option<u64> {
        Some(self.tracees.next_deadline()).filter(|deadline| *deadline != u64::MAX)
    }

    /// Sets the time, and lets the program run until it waits. Returns what it has written.
    ///
    /// Everything that is due by then happens, one after the other.
    ///
    /// # Errors
    /// If the program does something that cannot be simulated.
    pub fn run(&mut self, now: u64) -> Result<Vec<Output>, Error> {
        let Program { tracees, pipes, .. } = self;
        loop {
            tracees.advance(now);
            tracees.run(&mut |now| pipes.drain(now))?;
            pipes.drain(tracees.now())?;
            if tracees.next_deadline() > now {
                break;
            }
        }
        if self.flush() {
            return self.run(now);
        }
        let mut output = std::mem::take(&mut self.pipes.output);
        output.sort_by_key(|output| (output.at, output.stream));
        Ok(output)
    }

    /// Kills the program when it has made so many more outputs, and is about to make the next one. An output
    /// is a write to its standard output, or a change of a file on disk. `None` lets it live.
    pub fn kill_after(&mut self, outputs: Option<u64>) {
        self.tracees.kill_after(outputs);
    }

    /// How the program ended, if it has.
    pub fn status(&self) -> Option<ExitStatus> {
        self.tracees.status()
    }
}
