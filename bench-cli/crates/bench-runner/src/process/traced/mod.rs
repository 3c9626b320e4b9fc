//! Node processes that run in simulated time, traced by [`simtime`].
//!
//! Worker threads execute the programs while the driver processes the run's events in order. The driver
//! blocks on a node only when the clock reaches the earliest time at which that node could produce output.
//! A node runs ahead of the clock as far as its next messages are certain. It then handles them in a row, with
//! warm caches, and in parallel with other nodes. Neither that nor the number of threads affects the run.

mod affinity;
mod timed_program;
mod workers;

use std::collections::VecDeque;
use std::process::{Command, ExitStatus};

use node::Time;
use rustix::process::Signal;
pub use simtime::ensure_valid_environment;
use simtime::{SimulationError, Stack, Stall, Stream};

use self::timed_program::{Activity, Event, TimedProgram};
pub(crate) use self::timed_program::{StallLog, Start};
use self::workers::Worker;
pub(crate) use self::workers::Workers;

/// The driver's handle to a program that a worker thread executes in simulated time.
pub(crate) struct SimulatedProcess {
    worker: Worker,
    /// The events that the clock has not reached, each with the time at which it becomes visible.
    events: VecDeque<(Time, Event)>,
    /// The output that is readable, on stdout and on stderr.
    readable: [Vec<u8>; 2],
    /// The earliest time at which the program's own timer, or a queued action, can have a visible
    /// effect.
    next_wake: Time,
    /// How many of the network's next deliveries the program already has.
    delivered_early: usize,
    is_stdout_ignored: bool,
    status: Option<ExitStatus>,
    unread: usize,
    in_transit: InTransit,
}

/// The bytes that are on their way between a program and the network.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct InTransit {
    /// The output that the program has written while running ahead of the simulated clock.
    pub(crate) output: usize,
    /// The delivered messages that the program has not received yet.
    pub(crate) input: usize,
}

impl SimulatedProcess {
    /// Starts a program on a worker thread. It does not run until it is first advanced.
    pub(crate) fn start(
        workers: &mut Workers,
        command: Command,
        start: Start,
    ) -> Result<SimulatedProcess, SimulationError> {
        Ok(SimulatedProcess {
            next_wake: start.at,
            worker: workers.start(command, start)?,
            events: VecDeque::new(),
            readable: Default::default(),
            delivered_early: 0,
            is_stdout_ignored: false,
            status: None,
            unread: 0,
            in_transit: InTransit::default(),
        })
    }

    /// Lets the program run in the background until it first blocks.
    pub(crate) fn begin(&mut self) {
        self.advance_to(self.next_wake);
    }

    /// Queues `action` on the worker thread. `first` is the earliest time at which it can have a visible
    /// effect.
    fn act(
        &mut self,
        first: Time,
        action: impl FnOnce(&mut TimedProgram) -> Result<(), SimulationError> + Send + 'static,
    ) {
        // While replies are outstanding, only the program knows how much output they hold.
        let held_bytes = self.worker.is_idle().then_some(self.in_transit.output);
        self.worker.act(move |program| {
            if let Some(bytes) = held_bytes {
                program.set_held_bytes(bytes);
            }
            action(program)
        });
        self.next_wake = self.next_wake.min(first);
    }

    fn advance_to(&mut self, until: Time) {
        self.act(self.next_wake, move |program| program.advance(until));
    }

    /// Returns how many of its next messages [`SimulatedProcess::run_ahead`] has passed to the program.
    pub(crate) fn delivered_early(&self) -> usize {
        self.delivered_early
    }

    /// Returns when the program wakes without further input, or `None` if that is not known yet.
    pub(crate) fn idle_until(&self) -> Option<Time> {
        self.worker.is_idle().then_some(self.next_wake)
    }

    /// Lets the program run up to `until` in the background. `messages` are all that it receives before that,
    /// apart from those that it already has.
    pub(crate) fn run_ahead(&mut self, messages: Vec<(Time, Vec<u8>)>, until: Time) {
        let first = messages
            .first()
            .map_or(Time::NEVER, |(at, _)| *at)
            .min(self.next_wake);
        if first <= until {
            self.delivered_early += messages.len();
            self.act(first, move |program| {
                messages
                    .into_iter()
                    .for_each(|(at, line)| program.deliver(at, line));
                program.run_ahead(until)
            });
        }
    }

    /// Writes a message to the program's stdin, unless [`SimulatedProcess::run_ahead`] has delivered it. Returns
    /// [`SimulatedProcess::unread`].
    pub(crate) fn write(&mut self, now: Time, line: impl FnOnce() -> String) -> usize {
        if self.delivered_early > 0 {
            self.delivered_early -= 1;
        } else {
            let line = line().into_bytes();
            self.act(now, move |program| {
                program.deliver(now, line);
                program.run_ahead(now)
            });
        }
        self.unread
    }

    /// Returns the number of unread input bytes.
    pub(crate) fn unread(&self) -> usize {
        self.unread
    }

    pub(crate) fn in_transit(&self) -> InTransit {
        self.in_transit
    }

    /// Returns the next time at which the program may wake or its output becomes readable, or
    /// [`Time::NEVER`].
    pub(crate) fn next_deadline(&self) -> Time {
        self.events
            .front()
            .map_or(Time::NEVER, |(at, _)| *at)
            .min(self.next_wake)
    }

    /// Runs the program up to `now`. Returns whether it has written output, consumed input or exited.
    pub(crate) fn run(&mut self, now: Time) -> Result<bool, SimulationError> {
        if self.next_wake <= now {
            self.collect()?;
            if self.next_wake <= now {
                self.advance_to(now);
                self.collect()?;
            }
        }
        let due = self.events.iter().take_while(|(at, _)| *at <= now).count();
        self.apply_events(due);
        Ok(due > 0)
    }

    /// Makes the exit of a program visible at once, if it happened by `now`. For the end of a run.
    pub(crate) fn reveal_exit(&mut self, now: Time) {
        if self
            .events
            .iter()
            .any(|(_, event)| matches!(event, Event::Exit(at, _) if *at <= now))
        {
            self.apply_events(self.events.len());
        }
    }

    /// Makes readable at once what the program has written to stderr by `now`.
    pub(crate) fn reveal_stderr(&mut self, now: Time) {
        self.events.retain(|(_, event)| match event {
            Event::Output(output)
                if output.stream == Stream::Stderr && output.at <= now.as_nanos() =>
            {
                self.in_transit.output -= output.bytes.len();
                self.readable[Stream::Stderr as usize].extend(&output.bytes);
                false
            }
            _ => true,
        });
    }

    fn apply_events(&mut self, count: usize) {
        for (_, event) in self.events.drain(..count) {
            self.in_transit.output -= event.output_bytes();
            match event {
                Event::Output(output)
                    if output.stream == Stream::Stdout && self.is_stdout_ignored => {}
                Event::Output(output) => self.readable[output.stream as usize].extend(output.bytes),
                Event::Unread(bytes) => self.unread = bytes,
                Event::Exit(_, status) => self.status = Some(status),
            }
        }
    }

    /// Blocks until the worker thread has finished all queued actions, and records their results.
    fn collect(&mut self) -> Result<(), SimulationError> {
        while let Some(reply) = self.worker.next_reply() {
            let Activity {
                events,
                next_wake,
                inbox_bytes,
            } = reply?;
            self.in_transit.input = inbox_bytes;
            self.in_transit.output += events
                .iter()
                .map(|(_, event)| event.output_bytes())
                .sum::<usize>();
            self.events.extend(events);
            self.next_wake = next_wake;
        }
        Ok(())
    }

    /// Moves the readable output on `stream` to `into`. Returns false at the end of the stream.
    pub(crate) fn read(&mut self, stream: Stream, into: &mut Vec<u8>) -> bool {
        into.append(&mut self.readable[stream as usize]);
        self.status.is_none()
    }

    /// Discards the program's pending and future output on stdout.
    pub(crate) fn ignore_stdout(&mut self) {
        self.is_stdout_ignored = true;
        self.readable[Stream::Stdout as usize].clear();
    }

    /// Returns the exit status, or `None` while the program runs.
    pub(crate) fn status(&self) -> Option<ExitStatus> {
        self.status
    }

    /// Arranges to kill the program after `outputs` more outputs, just before the next one. `None` cancels
    /// this.
    pub(crate) fn kill_after(&mut self, outputs: Option<u64>) -> Result<(), SimulationError> {
        self.act(self.next_wake, move |program| program.kill_after(outputs));
        self.collect()
    }

    /// Queues stalls, each with its index in the plan.
    pub(crate) fn add_stalls(
        &mut self,
        stalls: Vec<(usize, Stall)>,
    ) -> Result<(), SimulationError> {
        self.act(self.next_wake, move |program| {
            program.add_stalls(stalls);
            Ok(())
        });
        self.collect()
    }

    /// Returns where the threads of a native program wait.
    pub(crate) fn stacks(&mut self) -> Result<Vec<Stack>, SimulationError> {
        let (sender, stacks) = std::sync::mpsc::channel();
        self.act(self.next_wake, move |program| {
            let _ = sender.send(program.stacks());
            Ok(())
        });
        self.collect()?;
        Ok(stacks.try_recv().unwrap_or_default())
    }

    pub(crate) fn set_wall_clock_offset(
        &mut self,
        now: Time,
        nanos: i64,
    ) -> Result<(), SimulationError> {
        self.act(now, move |program| {
            program.set_wall_clock_offset(now, nanos)
        });
        self.collect()
    }

    /// Pauses the program on SIGSTOP, and resumes it on SIGCONT. SIGQUIT requests a thread dump. Ignores
    /// other signals; drop the handle to kill.
    pub(crate) fn signal(&mut self, now: Time, signal: Signal) -> Result<(), SimulationError> {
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
