//! Nodes in simulated time.
//!
//! Threads execute the nodes' programs while the driver goes through the run's events in their order. It
//! waits for a node only when the run has come to the time at which that may say something. A message that is
//! on its way to a node is the next that the node gets, whatever else happens. So the node can handle it in
//! advance, and the others at the same time. How many threads there are does not change a run.

mod timed_program;
mod workers;

use std::collections::VecDeque;
use std::process::{Command, ExitStatus};
use std::sync::mpsc::Receiver;

use node::Time;
use rustix::process::Signal;
use simtime::{Error, Machine, Output, Schedule, Stream};

pub use self::timed_program::Start;
use self::timed_program::{Activity, TimedProgram};
use self::workers::Worker;
pub use self::workers::Workers;

/// Runs `attempt` with nodes in parallel, and again in lockstep if they turn out to share a file.
pub fn on_machine<T>(mut attempt: impl FnMut(&Machine) -> T) -> T {
    let parallel = Machine::new(Schedule::Parallel, crate::runner::signals::has_arrived);
    let outcome = attempt(&parallel);
    if !parallel.needs_lockstep() {
        return outcome;
    }
    attempt(&Machine::new(Schedule::Lockstep, crate::runner::signals::has_arrived))
}

/// A node's program as the driver sees it.
#[derive(Debug)]
pub struct SimulatedProcess {
    worker: Worker,
    /// What the program has written, and when others can read it.
    outbox: VecDeque<(Time, Output)>,
    /// The results of what it was told to do that have not been collected.
    ahead: Vec<Receiver<Result<Activity, Error>>>,
    /// When the program next acts by itself, or the first thing happens in `ahead` that others may notice.
    next_wake: Time,
    /// The number of the message that the program has been given in advance.
    given: Option<u64>,
    is_stdout_ignored: bool,
    status: Option<ExitStatus>,
    unread: usize,
}

impl SimulatedProcess {
    /// Starts a program, which does not run before [`SimulatedProcess::begin`].
    ///
    /// # Errors
    /// If the program cannot be run, or not be simulated.
    pub(crate) fn start(
        workers: &mut Workers,
        command: Command,
        start: Start,
    ) -> Result<SimulatedProcess, Error> {
        Ok(SimulatedProcess {
            next_wake: start.at,
            worker: workers.start(command, start)?,
            outbox: VecDeque::new(),
            ahead: Vec::new(),
            given: None,
            is_stdout_ignored: false,
            status: None,
            unread: 0,
        })
    }

    /// Lets the program run until it waits for the first time.
    pub fn begin(&mut self) {
        self.advance_to(self.next_wake);
    }

    /// Has the program do something that others may notice from `first` on.
    fn act(
        &mut self,
        first: Time,
        action: impl FnOnce(&mut TimedProgram) -> Result<Activity, Error> + Send + 'static,
    ) {
        self.ahead.push(self.worker.act(action));
        self.next_wake = self.next_wake.min(first);
    }

    fn advance_to(&mut self, until: Time) {
        self.act(self.next_wake, move |program| program.advance(until));
    }

    /// Gives the program the message that it reads next, at a time in the future.
    pub fn give(&mut self, at: Time, id: u64, line: impl FnOnce() -> String) {
        if self.given != Some(id) {
            self.given = Some(id);
            let line = line().into_bytes();
            self.act(at, move |program| program.deliver(at, line));
        }
    }

    /// Lets the program handle its own deadlines, if it gets no message until then.
    pub fn advance(&mut self, until: Time) {
        if self.ahead.is_empty() && self.next_wake < until {
            self.advance_to(until);
        }
    }

    /// Writes the message with this number to the program's stdin, unless the program has it already. Returns
    /// how many bytes it had not read when it was last looked at.
    pub(crate) fn write(&mut self, now: Time, id: u64, line: &str) -> usize {
        if self.given != Some(id) {
            let line = line.as_bytes().to_vec();
            self.act(now, move |program| program.deliver(now, line));
        }
        self.unread
    }

    /// How many bytes the program had not read when it was last looked at.
    pub(crate) fn unread(&self) -> usize {
        self.unread
    }

    /// When the program next does something that can be noticed, or [`Time::NEVER`].
    pub fn next_deadline(&self) -> Time {
        self.outbox.front().map_or(Time::NEVER, |(at, _)| *at).min(self.next_wake)
    }

    /// Lets the program handle what is due. Returns whether something can be read, or the program may read
    /// more.
    pub fn run(&mut self, now: Time) -> Result<bool, Error> {
        let wakes = self.next_wake <= now;
        if wakes {
            self.collect()?;
            if self.next_wake <= now {
                self.advance_to(now);
                self.collect()?;
            }
        }
        Ok(wakes || self.outbox.front().is_some_and(|(at, _)| *at <= now))
    }

    /// Waits until the program has done everything that it was told to do.
    fn collect(&mut self) -> Result<(), Error> {
        for result in self.ahead.drain(..) {
            let ended = |_| Err(Error::NotSimulated("the thread that executes it has ended".to_owned()));
            let Activity { written, next_wake, status, unread } = result.recv().unwrap_or_else(ended)?;
            let is_read = |output: &Output| !(self.is_stdout_ignored && output.stream == Stream::Stdout);
            self.outbox.extend(written.into_iter().filter(|(_, output)| is_read(output)));
            (self.next_wake, self.status, self.unread) = (next_wake, status, unread);
        }
        Ok(())
    }

    /// Appends what the program has written by now. Returns false at the end of the stream.
    pub(crate) fn read(&mut self, now: Time, stream: Stream, into: &mut Vec<u8>) -> bool {
        let is_due = |(at, output): &(Time, Output)| *at <= now && output.stream == stream;
        for (_, output) in self.outbox.iter().filter(|entry| is_due(entry)) {
            into.extend_from_slice(&output.bytes);
        }
        self.outbox.retain(|entry| !is_due(entry));
        // What the program has written last to its other stream arrives before its end is noticed.
        self.status.is_none() || self.outbox.iter().any(|(at, output)| output.stream == stream || *at > now)
    }

    /// Drops what the program has written to stdout, and will write.
    pub(crate) fn ignore_stdout(&mut self) {
        self.is_stdout_ignored = true;
        self.outbox.retain(|(_, output)| output.stream != Stream::Stdout);
    }

    /// How the program ended, if it has.
    pub(crate) fn status(&self) -> Option<ExitStatus> {
        self.status
    }

    /// Kills the program when it has made so many more outputs, and before the next one. `None` lets it live.
    pub fn kill_after(&mut self, outputs: Option<u64>) -> Result<(), Error> {
        self.act(self.next_wake, move |program| program.kill_after(outputs));
        self.collect()
    }

    /// Stops or resumes the program now. It is killed when it is dropped.
    pub(crate) fn signal(&mut self, now: Time, signal: Signal) -> Result<(), Error> {
        let is_paused = signal == Signal::STOP;
        if is_paused || signal == Signal::CONT {
            self.act(now, move |program| program.pause(now, is_paused));
            self.collect()?;
        }
        Ok(())
    }
}
