//! A program, and the time that messages take into it and out of it.
//!
//! Computing takes hardly any time there, but a message does: through a pipe, until the node wakes, and out
//! again. Those delays are as on a real machine ([`HostDelays`]). Without them, requests would never overlap
//! on a network without latency.

use std::collections::VecDeque;
use std::path::Path;
use std::process::{Command, ExitStatus};
use std::sync::Arc;
use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::network::delays::{HostDelays, RecentDeliveries, StageDelays};
use bench_harness::rng_streams::{Purpose, RngStream};
use bench_harness::settings::Noise;
use node::Time;
use simtime::{Error, Machine, Options, Output, Program};

use crate::process::startup;

/// The time that a program takes for a message. The fastest one needs more, and some make ids from a clock
/// with microseconds.
const HANDLING: Duration = Duration::from_micros(2);

/// Messages wait longer only for a program that was stopped.
const BACKLOG: Duration = Duration::from_millis(10);

/// A program with a schedule.
#[derive(Debug)]
pub(super) struct TimedProgram {
    program: Program,
    /// When its runtime has started. Earlier messages wait until then.
    ready_at: Time,
    now: Time,
    /// Text that the program has not read, and when it does.
    inbox: VecDeque<(Time, Vec<u8>)>,
    /// The program's own deadline, and when it wakes for that.
    timer: Option<(Time, Time)>,
    is_paused: bool,
    /// When others can read what the program has written last.
    last_written: Time,
    delays: &'static HostDelays,
    stages: &'static StageDelays,
    rng: RngStream,
}

/// How a program starts.
#[derive(Clone)]
pub struct Start {
    pub(crate) node: NodeId,
    pub(crate) machine: Machine,
    /// How many nodes start together, and compete for the processors.
    pub(crate) competitors: usize,
    /// When it runs for the first time.
    pub(crate) at: Time,
    /// Decides its random numbers.
    pub(crate) seed: u64,
    /// The load of the machine.
    pub(crate) noise: Noise,
    /// Whether it may be killed between two outputs.
    pub(crate) counts_outputs: bool,
}

/// What a program has done.
#[derive(Debug)]
pub(super) struct Activity {
    /// What it has written, and when others can read it.
    pub(super) written: Vec<(Time, Output)>,
    /// When it next acts by itself, or [`Time::NEVER`].
    pub(super) next_wake: Time,
    /// How it ended, if it has.
    pub(super) status: Option<ExitStatus>,
    /// How many bytes it has not read, because it is busy or paused.
    pub(super) unread: usize,
}

impl TimedProgram {
    /// Starts a program.
    pub(super) fn start(command: Command, start: Start) -> Result<TimedProgram, Error> {
        let Start { node, machine, competitors, at, seed, noise, counts_outputs } = start;
        let startup_time = Arc::new(move |executable: &Path, is_answering: bool| {
            startup::delay(executable, if is_answering { 1 } else { competitors }, seed)
        });
        let (now, index) = (at.as_nanos(), node.index());
        let options = Options { now, seed, counts_outputs, machine, index, startup_time: Some(startup_time) };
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
        })
    }

    /// Delivers a message at a time after which no earlier one comes, and lets the program handle it and all
    /// before.
    pub(super) fn deliver(&mut self, at: Time, text: Vec<u8>) -> Result<Activity, Error> {
        let readable_at = self.stages.stdin.after(at.max(self.ready_at), &mut self.rng);
        let wakes_at = self.stages.wakeup.after(readable_at, &mut self.rng).max(self.now);
        self.inbox.push_back((wakes_at, text));
        self.advance(if self.is_paused { at } else { wakes_at })
    }

    /// Lets the program handle everything that is due until then, one thing after the other.
    pub(super) fn advance(&mut self, until: Time) -> Result<Activity, Error> {
        let mut written = Vec::new();
        while self.next_wake() <= until {
            self.now = self.now.max(self.next_wake());
            let readable = self.readable();
            self.inbox.drain(..readable).for_each(|(_, text)| self.program.write(&text));
            self.wake(&mut written)?;
            if readable > 0 {
                self.now = self.now + HANDLING;
            }
        }
        Ok(Activity {
            written,
            next_wake: self.next_wake(),
            status: self.program.status(),
            unread: self.inbox.iter().map(|(_, text)| text.len()).sum::<usize>() + self.program.unread(),
        })
    }

    /// How many messages the program reads now: one, or all that have waited in its pipe while it was
    /// stopped. A program can tell from that how old they are.
    fn readable(&self) -> usize {
        let due = self.inbox.partition_point(|(at, _)| *at <= self.now);
        let has_waited = self.inbox.front().is_some_and(|(at, _)| *at + BACKLOG < self.now);
        if has_waited { due } else { due.min(1) }
    }

    /// Stops or resumes the program. One that is resumed notices that time has jumped, and finds all its
    /// messages.
    pub(super) fn pause(&mut self, at: Time, is_paused: bool) -> Result<Activity, Error> {
        self.is_paused = is_paused;
        self.now = self.now.max(at);
        self.advance(self.now)
    }

    /// Kills the program between two outputs, after so many from now on.
    pub(super) fn kill_after(&mut self, outputs: Option<u64>) -> Result<Activity, Error> {
        self.program.kill_after(outputs);
        self.advance(self.now)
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
        self.timer = self.program.next_deadline().map(Time::from_nanos).map(|deadline| match self.timer {
            Some((before, wake)) if before == deadline && wake > self.now => (before, wake),
            _ => (deadline, self.delays.timer.after(deadline.max(self.now), &mut self.rng)),
        });
        Ok(())
    }
}
