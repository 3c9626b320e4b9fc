//! Adds realistic input and output delays to a program in simulated time.
//!
//! Computation takes almost no simulated time. But a real message needs time to cross the stdin pipe, wake
//! the node, and leave through stdout. [`HostDelays`] models these delays. Without them, requests would never
//! overlap on a network without latency.

use std::collections::VecDeque;
use std::path::Path;
use std::process::{Command, ExitStatus};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::network::delays::{HostDelays, RecentDeliveries, StageDelays};
use bench_harness::rng_streams::{Purpose, RngStream};
use bench_harness::settings::Noise;
use node::Time;
use simtime::{Coverage, Error, Machine, Options, Output, Program, Stall, StallEvent};

use crate::process::startup;

/// The simulated time that handling a message takes. It is less than any real program needs, but not zero,
/// because some nodes derive IDs from a microsecond clock.
const HANDLING_TIME: Duration = Duration::from_micros(2);

/// A message that has waited longer than this is assumed to have queued up while the program was paused.
const BACKLOG_AGE: Duration = Duration::from_millis(10);

/// A simulated program whose input, output and timers are delayed as on a real machine.
#[derive(Debug)]
pub(super) struct TimedProgram {
    program: Program,
    /// When the language runtime has finished starting. Earlier messages wait until then.
    ready_at: Time,
    now: Time,
    /// Pending input, each message with the time at which the program wakes to read it.
    inbox: VecDeque<(Time, Vec<u8>)>,
    /// The program's next deadline, and the slightly later time at which it actually wakes.
    timer: Option<(Time, Time)>,
    is_paused: bool,
    /// The time at which the latest output becomes readable. Later output must not become readable before it.
    last_written: Time,
    delays: &'static HostDelays,
    stages: &'static StageDelays,
    rng: RngStream,
    node: NodeId,
    stall_log: StallLog,
}

/// The parameters for starting a program in simulated time.
#[derive(Clone)]
pub struct Start {
    pub(crate) node: NodeId,
    pub(crate) machine: Machine,
    /// The number of nodes that start at the same time and so compete for CPU time.
    pub(crate) competitors: usize,
    /// The simulated time at which the program first runs.
    pub(crate) at: Time,
    /// The seed of the program's random numbers and delays.
    pub(crate) seed: u64,
    /// The background load on the simulated machine, which determines the I/O and timer delays.
    pub(crate) noise: Noise,
    /// Whether to count the program's outputs, as a crash point requires.
    pub(crate) counts_outputs: bool,
    pub(crate) has_stalls: bool,
    pub(crate) stall_log: StallLog,
    pub(crate) coverage: Option<Coverage>,
}

/// A record of the thread stalls that took effect in a run. It is shared, so that it survives node crashes.
#[derive(Clone, Debug, Default)]
pub(crate) struct StallLog(Arc<Mutex<Vec<(NodeId, StallEvent)>>>);

impl StallLog {
    fn add(&self, node: NodeId, stall: StallEvent) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push((node, stall));
    }

    pub(crate) fn take(&self) -> Vec<(NodeId, StallEvent)> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// A program's output and state after it has been advanced.
#[derive(Debug)]
pub(super) struct Activity {
    /// The new output, each piece with the time at which it becomes readable.
    pub(super) written: Vec<(Time, Output)>,
    /// When the program next wakes without further input, or [`Time::NEVER`].
    pub(super) next_wake: Time,
    /// The exit status, or `None` while the program runs.
    pub(super) status: Option<ExitStatus>,
    /// The number of input bytes that the program has not read, because it is busy or paused.
    pub(super) unread: usize,
}

impl TimedProgram {
    pub(super) fn start(command: Command, start: Start) -> Result<TimedProgram, Error> {
        let Start {
            node,
            machine,
            competitors,
            at,
            seed,
            noise,
            counts_outputs,
            has_stalls,
            stall_log,
            coverage,
        } = start;
        let startup_time = Arc::new(move |executable: &Path, is_answering: bool| {
            startup::delay(executable, if is_answering { 1 } else { competitors }, seed)
        });
        let (now, index) = (at.as_nanos(), node.index());
        let startup_time = Some(startup_time as _);
        let options =
            Options { now, seed, counts_outputs, machine, index, startup_time, has_stalls, coverage };
        let delays = HostDelays::of(noise);
        let program = Program::with_options(command, options)?;
        let ready_at = program.next_deadline().map_or(at, Time::from_nanos);
        Ok(TimedProgram {
            program,
            ready_at,
            now: at,
            inbox: VecDeque::new(),
            timer: Some((ready_at, ready_at)),
            is_paused: false,
            last_written: at,
            delays,
            stages: delays.stages(Time::ZERO, &RecentDeliveries::default()),
            rng: RngStream::new(seed, Purpose::Stdin),
            node,
            stall_log,
        })
    }

    /// Delivers a message at `at`, and runs the program until it has handled the message, unless it is
    /// paused. Messages must be delivered in time order.
    pub(super) fn deliver(&mut self, at: Time, text: Vec<u8>) -> Result<Activity, Error> {
        let readable_at = self.stages.stdin.after(at.max(self.ready_at), &mut self.rng);
        let wakes_at = self.stages.wakeup.after(readable_at, &mut self.rng).max(self.now);
        self.inbox.push_back((wakes_at, text));
        self.advance(if self.is_paused { at } else { wakes_at })
    }

    /// Runs the program through all messages and timers that are due by `until`, in order.
    pub(super) fn advance(&mut self, until: Time) -> Result<Activity, Error> {
        let mut written = Vec::new();
        while self.next_wake() <= until {
            self.now = self.now.max(self.next_wake());
            let readable = self.readable();
            self.inbox.drain(..readable).for_each(|(_, text)| self.program.write(&text));
            self.wake(&mut written)?;
            if readable > 0 {
                self.now = self.now + HANDLING_TIME;
            }
        }
        Ok(self.activity(written))
    }

    pub(super) fn activity(&self, written: Vec<(Time, Output)>) -> Activity {
        Activity {
            written,
            next_wake: self.next_wake(),
            status: self.program.status(),
            unread: self.inbox.iter().map(|(_, text)| text.len()).sum::<usize>() + self.program.unread(),
        }
    }

    /// Returns how many messages to write to stdin now: one, or all that queued up during a pause. As with a
    /// real pipe, a program can tell from such a burst that the messages are old.
    fn readable(&self) -> usize {
        let due = self.inbox.partition_point(|(at, _)| *at <= self.now);
        let has_waited = self.inbox.front().is_some_and(|(at, _)| *at + BACKLOG_AGE < self.now);
        if has_waited { due } else { due.min(1) }
    }

    /// Pauses or resumes the program at `at`. A resumed program sees the clock jump, and finds its queued
    /// messages.
    pub(super) fn pause(&mut self, at: Time, is_paused: bool) -> Result<Activity, Error> {
        self.is_paused = is_paused;
        self.now = self.now.max(at);
        self.advance(self.now)
    }

    /// Arranges to kill the program after `outputs` more outputs. `None` cancels this.
    pub(super) fn kill_after(&mut self, outputs: Option<u64>) -> Result<Activity, Error> {
        self.program.kill_after(outputs);
        self.advance(self.now)
    }

    /// Makes the program print the stacks of its threads at `at`, if its runtime can.
    pub(super) fn request_thread_dump(&mut self, at: Time) -> Result<Activity, Error> {
        self.program.request_thread_dump();
        self.timer = Some((at, at));
        self.advance(at)
    }

    pub(super) fn add_stalls(&mut self, stalls: Vec<(usize, Stall)>) -> Activity {
        stalls.into_iter().for_each(|(index, stall)| self.program.add_stall(index, stall));
        self.activity(Vec::new())
    }

    /// Offsets the wall clock at `at`, and wakes the program, since its timers may have moved.
    pub(super) fn set_wall_clock_offset(&mut self, at: Time, nanos: i64) -> Result<Activity, Error> {
        self.program.set_wall_clock_offset(nanos);
        self.timer = Some((at, at));
        self.advance(at)
    }

    fn next_wake(&self) -> Time {
        if self.is_paused || self.program.status().is_some() {
            return Time::NEVER;
        }
        let input = self.inbox.front().map_or(Time::NEVER, |(at, _)| *at);
        input.min(self.timer.map_or(Time::NEVER, |(_, at)| at))
    }

    fn wake(&mut self, written: &mut Vec<(Time, Output)>) -> Result<(), Error> {
        for output in self.program.run(self.now.as_nanos())? {
            let at = self.stages.stdout.after(Time::from_nanos(output.at), &mut self.rng);
            self.last_written = self.last_written.max(at);
            written.push((self.last_written, output));
        }
        self.program.take_stall_events().into_iter().for_each(|stall| self.stall_log.add(self.node, stall));
        self.timer = self.program.next_deadline().map(Time::from_nanos).map(|deadline| match self.timer {
            Some((before, wake)) if before == deadline && wake > self.now => (before, wake),
            _ => (deadline, self.delays.timer.after(deadline.max(self.now), &mut self.rng)),
        });
        Ok(())
    }
}
