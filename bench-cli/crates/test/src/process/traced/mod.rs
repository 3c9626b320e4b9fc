//! Node processes that run in simulated time, traced by [`simtime`].
//!
//! Worker threads execute the programs while the driver processes the run's events in order. The driver
//! blocks on a node only when the clock reaches the earliest time at which that node could produce output.
//! Once the network has chosen a node's next message, nothing can overtake it, so the node can handle it
//! ahead of the clock, in parallel with other nodes. The number of threads does not affect the run.

mod affinity;
mod timed_program;
mod workers;

use std::collections::VecDeque;
use std::process::{Command, ExitStatus};

use node::Time;
use rustix::process::Signal;
use simtime::{Error, Machine, Output, Schedule, Stall, Stream};

pub(crate) use self::timed_program::StallLog;
pub use self::timed_program::Start;
use self::timed_program::{Activity, TimedProgram};
use self::workers::Worker;
pub use self::workers::Workers;

/// Calls `attempt` with a machine that executes nodes in parallel. If the nodes turn out to share a file,
/// calls it again with a machine that executes them one at a time.
pub fn on_machine<T>(mut attempt: impl FnMut(&Machine) -> T) -> T {
    let parallel = Machine::new(Schedule::Parallel, crate::runner::signals::has_arrived);
    let outcome = attempt(&parallel);
    if !parallel.needs_lockstep() {
        return outcome;
    }
    attempt(&Machine::new(Schedule::Lockstep, crate::runner::signals::has_arrived))
}

/// The driver's handle to a program that a worker thread executes in simulated time.
pub struct SimulatedProcess {
    worker: Worker,
    /// The program's unread output, each piece with the time at which it becomes readable.
    outbox: VecDeque<(Time, Output)>,
    /// The earliest time at which the program's own timer, or a queued action, can have a visible
    /// effect.
    next_wake: Time,
    /// The ID of the last message that was delivered early, before the clock reached its due time.
    given: Option<u64>,
    is_stdout_ignored: bool,
    status: Option<ExitStatus>,
    unread: usize,
}

impl SimulatedProcess {
    /// Starts a program on a worker thread. It does not run until it is first advanced.
    pub(crate) fn start(
        workers: &mut Workers,
        command: Command,
        start: Start,
    ) -> Result<SimulatedProcess, Error> {
        Ok(SimulatedProcess {
            next_wake: start.at,
            worker: workers.start(command, start)?,
            outbox: VecDeque::new(),
            given: None,
            is_stdout_ignored: false,
            status: None,
            unread: 0,
        })
    }

    /// Lets the program run in the background until it first blocks.
    pub fn begin(&mut self) {
        self.advance_to(self.next_wake);
    }

    /// Queues `action` on the worker thread. `first` is the earliest time at which it can have a visible
    /// effect.
    fn act(
        &mut self,
        first: Time,
        action: impl FnOnce(&mut TimedProgram) -> Result<Activity, Error> + Send + 'static,
    ) {
        self.worker.act(action);
        self.next_wake = self.next_wake.min(first);
    }

    fn advance_to(&mut self, until: Time) {
        self.act(self.next_wake, move |program| program.advance(until));
    }

    /// Delivers message `id` before the clock reaches its due time `at`, so that the program can handle it in
    /// the background. Does nothing if the message has already been delivered.
    pub fn give(&mut self, at: Time, id: u64, line: impl FnOnce() -> String) {
        if self.given != Some(id) {
            self.given = Some(id);
            let line = line().into_bytes();
            self.act(at, move |program| program.deliver(at, line));
        }
    }

    /// Lets an idle program run its timers up to `until`. No message may arrive before that time.
    pub fn advance(&mut self, until: Time) {
        if self.worker.is_idle() && self.next_wake < until {
            self.advance_to(until);
        }
    }

    /// Writes message `id` to the program's stdin, unless [`SimulatedProcess::give`] already delivered it.
    /// Returns [`SimulatedProcess::unread`].
    pub(crate) fn write(&mut self, now: Time, id: u64, line: &str) -> usize {
        if self.given != Some(id) {
            let line = line.as_bytes().to_vec();
            self.act(now, move |program| program.deliver(now, line));
        }
        self.unread
    }

    /// Returns the number of unread input bytes, as last reported by the worker thread.
    pub(crate) fn unread(&self) -> usize {
        self.unread
    }

    /// Returns the next time at which the program may wake or its output becomes readable, or
    /// [`Time::NEVER`].
    pub fn next_deadline(&self) -> Time {
        self.outbox.front().map_or(Time::NEVER, |(at, _)| *at).min(self.next_wake)
    }

    /// Runs the program up to `now`. Returns whether it has readable output or may have consumed input.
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

    /// Blocks until the worker thread has finished all queued actions, and records their results.
    fn collect(&mut self) -> Result<(), Error> {
        while let Some(reply) = self.worker.next_reply() {
            let Activity { written, next_wake, status, unread } = reply?;
            let is_read = |output: &Output| !(self.is_stdout_ignored && output.stream == Stream::Stdout);
            self.outbox.extend(written.into_iter().filter(|(_, output)| is_read(output)));
            (self.next_wake, self.status, self.unread) = (next_wake, status, unread);
        }
        Ok(())
    }

    /// Appends the output on `stream` that is readable at `now` to `into`. Returns false at the end of the
    /// stream.
    pub(crate) fn read(&mut self, now: Time, stream: Stream, into: &mut Vec<u8>) -> bool {
        let is_due = |(at, output): &(Time, Output)| *at <= now && output.stream == stream;
        for (_, output) in self.outbox.iter().filter(|entry| is_due(entry)) {
            into.extend_from_slice(&output.bytes);
        }
        self.outbox.retain(|entry| !is_due(entry));
        // Report end of file only once all output is due, so that the other stream's last lines are not lost.
        self.status.is_none() || self.outbox.iter().any(|(at, output)| output.stream == stream || *at > now)
    }

    /// Discards the program's pending and future output on stdout.
    pub(crate) fn ignore_stdout(&mut self) {
        self.is_stdout_ignored = true;
        self.outbox.retain(|(_, output)| output.stream != Stream::Stdout);
    }

    /// Returns the exit status, or `None` while the program runs.
    pub(crate) fn status(&self) -> Option<ExitStatus> {
        self.status
    }

    /// Arranges to kill the program after `outputs` more outputs, just before the next one. `None` cancels
    /// this.
    pub fn kill_after(&mut self, outputs: Option<u64>) -> Result<(), Error> {
        self.act(self.next_wake, move |program| program.kill_after(outputs));
        self.collect()
    }

    /// Queues stalls, each with its index in the scenario.
    pub(crate) fn add_stalls(&mut self, stalls: Vec<(usize, Stall)>) -> Result<(), Error> {
        self.act(self.next_wake, move |program| Ok(program.add_stalls(stalls)));
        self.collect()
    }

    pub(crate) fn set_wall_clock_offset(&mut self, now: Time, nanos: i64) -> Result<(), Error> {
        self.act(now, move |program| program.set_wall_clock_offset(now, nanos));
        self.collect()
    }

    /// Pauses the program on SIGSTOP, and resumes it on SIGCONT. SIGQUIT requests a thread dump. Ignores
    /// other signals; drop the handle to kill.
    pub(crate) fn signal(&mut self, now: Time, signal: Signal) -> Result<(), Error> {
        let is_paused = signal == Signal::STOP;
        if is_paused || signal == Signal::CONT {
            self.act(now, move |program| program.pause(now, is_paused));
            self.collect()?;
        } else if signal == Signal::QUIT {
            self.act(now, move |program| program.request_thread_dump(now));
            self.collect()?;
        }
        Ok(())
    }
}
