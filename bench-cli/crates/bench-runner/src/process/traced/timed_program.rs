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
use bench_harness::rng_streams::{RngStream, StreamPurpose};
use bench_harness::settings::Noise;
use node::Time;
use simtime::{
    Coverage, Input, LaunchOptions, Lookahead, LookaheadProgress, Machine, Output, Program,
    SimulationError, Stack, Stall, StallEvent,
};

use crate::process::startup;

/// The simulated time that handling a message takes. It is less than any real program needs, but not zero,
/// because some nodes derive IDs from a microsecond clock.
const HANDLING_TIME: Duration = Duration::from_micros(2);

/// A message that has waited longer than this is assumed to have queued up while the program was paused.
const BACKLOG_AGE: Duration = Duration::from_millis(10);

/// A program stops running ahead of the clock after this many bytes of output, so that a flood is noticed in time.
const MAX_BYTES_AHEAD: usize = 1 << 20;

/// The limit on the total output that a program may write while running ahead of the simulated clock.
const MAX_BYTES_HELD: usize = 4 << 20;

/// How many timer delays are drawn in advance, and so how many timers can expire in one call of the tracer.
const TIMER_DELAYS: usize = 8;

/// A simulated program whose input, output and timers are delayed as on a real machine.
#[derive(Debug)]
pub(super) struct TimedProgram {
    program: Program,
    /// When the language runtime has finished starting. Earlier messages wait until then.
    ready_at: Time,
    now: Time,
    /// Pending input, each message with the time at which the program wakes to read it.
    inbox: VecDeque<(Time, Vec<u8>)>,
    /// The earliest time at which the program can read a further message.
    next_input: Time,
    /// The program's next deadline, and the slightly later time at which it actually wakes.
    timer: Option<(Time, Time)>,
    is_paused: bool,
    /// The time at which the latest event becomes visible. Later events must not become visible before it.
    last_event: Time,
    /// The events that [`TimedProgram::take_activity`] has not returned yet.
    events: Vec<(Time, Event)>,
    /// The bytes of output in `events`.
    output_bytes: usize,
    /// The bytes of earlier output that the driver still holds.
    held_bytes: usize,
    /// The bytes of the messages in `inbox`.
    inbox_bytes: usize,
    reported_unread: usize,
    delays: &'static HostDelays,
    stages: &'static StageDelays,
    /// A stream for each kind of delay, so that they do not depend on how far the program runs ahead.
    input_rng: RngStream,
    output_rng: RngStream,
    timer_rng: RngStream,
    /// How many nanoseconds after each of its next deadlines the program wakes.
    timer_delays: Vec<u64>,
    node: NodeId,
    stall_log: StallLog,
}

/// The parameters for starting a program in simulated time.
#[derive(Clone)]
pub(crate) struct Start {
    pub(crate) node: NodeId,
    pub(crate) machine: Machine,
    /// The number of nodes that start at the same time and so compete for CPU time.
    pub(crate) competitors: usize,
    /// The simulated time at which the program first runs.
    pub(crate) at: Time,
    /// The seed of the program's random numbers and delays.
    pub(crate) seed: u64,
    /// Changes the program's random numbers, but not its delays.
    pub(crate) variation: u64,
    /// The background load on the simulated machine, which determines the I/O and timer delays.
    pub(crate) noise: Noise,
    /// Whether to count the program's outputs, as a crash point requires.
    pub(crate) counts_outputs: bool,
    pub(crate) has_stalls: bool,
    /// See [`bench_evidence::options::jit`].
    pub(crate) wants_quick_jit: bool,
    pub(crate) stall_log: StallLog,
    pub(crate) coverage: Option<Coverage>,
}

/// A record of the thread stalls that took effect in a run. It is shared, so that it survives node crashes.
#[derive(Clone, Debug, Default)]
pub(crate) struct StallLog(Arc<Mutex<Vec<(NodeId, StallEvent)>>>);

impl StallLog {
    fn add(&self, node: NodeId, stall: StallEvent) {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push((node, stall));
    }

    pub(crate) fn take(&self) -> Vec<(NodeId, StallEvent)> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Something that the driver can observe of a program.
#[derive(Debug)]
pub(super) enum Event {
    Output(Output),
    /// The number of input bytes that the program has not read, because it is busy or paused, has changed.
    Unread(usize),
    /// The program exited at this time. The event comes later, after its last output.
    Exit(Time, ExitStatus),
}

impl Event {
    pub(super) fn output_bytes(&self) -> usize {
        match self {
            Event::Output(output) => output.bytes.len(),
            Event::Unread(_) | Event::Exit(..) => 0,
        }
    }
}

/// What a program has done.
#[derive(Debug)]
pub(super) struct Activity {
    /// The new events in order, each with the time at which it becomes visible.
    pub(super) events: Vec<(Time, Event)>,
    /// When the program next wakes without further input, or [`Time::NEVER`].
    pub(super) next_wake: Time,
    /// The size of the delivered messages that the program has not received yet.
    pub(super) inbox_bytes: usize,
}

impl TimedProgram {
    pub(super) fn start(command: Command, start: Start) -> Result<TimedProgram, SimulationError> {
        let Start {
            node,
            machine,
            competitors,
            at,
            seed,
            variation,
            noise,
            counts_outputs,
            has_stalls,
            wants_quick_jit: _,
            stall_log,
            coverage,
        } = start;
        let startup_time = Arc::new(move |executable: &Path, is_answering: bool| {
            startup::delay(executable, if is_answering { 1 } else { competitors }, seed)
        });
        let (now, index) = (at.as_nanos(), node.index());
        let startup_time = Some(startup_time as _);
        let options = LaunchOptions {
            now,
            seed: seed ^ variation.rotate_right(16),
            counts_outputs,
            machine,
            index,
            startup_time,
            has_stalls,
            coverage,
        };
        let delays = HostDelays::of(noise);
        let program = Program::with_options(command, options)?;
        let ready_at = program.next_deadline().map_or(at, Time::from_nanos);
        Ok(TimedProgram {
            program,
            ready_at,
            now: at,
            inbox: VecDeque::new(),
            next_input: at,
            timer: Some((ready_at, ready_at)),
            is_paused: false,
            last_event: at,
            events: Vec::new(),
            output_bytes: 0,
            held_bytes: 0,
            inbox_bytes: 0,
            reported_unread: 0,
            delays,
            stages: delays.stages(Time::ZERO, &RecentDeliveries::default()),
            input_rng: RngStream::new(seed, StreamPurpose::Stdin),
            output_rng: RngStream::new(seed, StreamPurpose::Stdout),
            timer_rng: RngStream::new(seed, StreamPurpose::Overshoot),
            timer_delays: Vec::new(),
            node,
            stall_log,
        })
    }

    /// Queues a message that is delivered at `at`. Messages must come in time order.
    pub(super) fn deliver(&mut self, at: Time, text: Vec<u8>) {
        let readable_at = self
            .stages
            .stdin
            .after(at.max(self.ready_at), &mut self.input_rng);
        let wakes_at = self
            .stages
            .wakeup
            .after(readable_at, &mut self.input_rng)
            .max(self.next_input);
        self.inbox_bytes += text.len();
        self.inbox.push_back((wakes_at, text));
        self.next_input = wakes_at + HANDLING_TIME;
        self.report_unread(at);
    }

    /// Runs the program through all messages and timers that are due by `until`, in order. Stops early if its output grows large.
    pub(super) fn advance(&mut self, until: Time) -> Result<(), SimulationError> {
        while self.next_wake() <= until && self.output_bytes < MAX_BYTES_HELD {
            self.wake(until)?;
        }
        Ok(())
    }

    /// Runs the program through all its messages, and the timers that are due by then or by `until`. Stops early if
    /// it writes much.
    pub(super) fn run_ahead(&mut self, until: Time) -> Result<(), SimulationError> {
        let until = self.inbox.back().map_or(until, |(at, _)| until.max(*at));
        while self.next_wake() <= until
            && self.output_bytes < MAX_BYTES_AHEAD
            && self.held_bytes < MAX_BYTES_HELD
        {
            self.wake(until)?;
        }
        Ok(())
    }

    pub(super) fn set_held_bytes(&mut self, bytes: usize) {
        self.held_bytes = bytes;
    }

    pub(super) fn take_activity(&mut self) -> Activity {
        self.held_bytes += std::mem::take(&mut self.output_bytes);
        Activity {
            events: std::mem::take(&mut self.events),
            next_wake: self.next_wake(),
            inbox_bytes: self.inbox_bytes,
        }
    }

    /// Writes all messages that queued up during a pause at once. As with a real pipe, a program can tell from such
    /// a burst that the messages are old. Returns whether there were any.
    fn write_backlog(&mut self) -> bool {
        let has_waited = self
            .inbox
            .front()
            .is_some_and(|(at, _)| *at + BACKLOG_AGE < self.now);
        if has_waited {
            let due = self.inbox.partition_point(|(at, _)| *at <= self.now);
            for (_, text) in self.inbox.drain(..due) {
                self.inbox_bytes -= text.len();
                self.program.write(&text);
            }
        }
        has_waited
    }

    /// Pauses or resumes the program at `at`. A resumed program sees the clock jump, and finds its queued
    /// messages.
    pub(super) fn pause(&mut self, at: Time, is_paused: bool) -> Result<(), SimulationError> {
        self.is_paused = is_paused;
        self.now = self.now.max(at);
        self.advance(self.now)
    }

    /// Arranges to kill the program after `outputs` more outputs. `None` cancels this.
    pub(super) fn kill_after(&mut self, outputs: Option<u64>) -> Result<(), SimulationError> {
        self.program.kill_after(outputs);
        self.advance(self.now)
    }

    /// Makes the program print the stacks of its threads at `at`, if its runtime can.
    pub(super) fn request_thread_dump(&mut self, at: Time) -> Result<(), SimulationError> {
        self.program.request_thread_dump();
        self.timer = Some((at, at));
        self.advance(at)
    }

    pub(super) fn stacks(&self) -> Vec<Stack> {
        self.program.stacks()
    }

    pub(super) fn add_stalls(&mut self, stalls: Vec<(usize, Stall)>) {
        stalls
            .into_iter()
            .for_each(|(index, stall)| self.program.add_stall(index, stall));
    }

    /// Offsets the wall clock at `at`, and wakes the program, since its timers may have moved.
    pub(super) fn set_wall_clock_offset(
        &mut self,
        at: Time,
        nanos: i64,
    ) -> Result<(), SimulationError> {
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

    /// Runs the program at [`TimedProgram::next_wake`]. It may go on with what is due by `until`.
    fn wake(&mut self, until: Time) -> Result<(), SimulationError> {
        self.now = self.now.max(self.next_wake());
        self.use_timer_delays(usize::from(
            self.timer.is_some_and(|(deadline, _)| deadline <= self.now),
        ));
        let (has_backlog, now) = (self.write_backlog(), self.now);
        // Overdue messages come one by one, each after the one before has been handled.
        let is_overdue = self
            .inbox
            .get(1)
            .is_some_and(|(at, _)| *at < now + HANDLING_TIME);
        let ahead = Lookahead {
            inputs: self.inbox.iter().map(|(at, text)| Input {
                at: at.as_nanos(),
                bytes: text,
            }),
            until: if is_overdue { 0 } else { until.as_nanos() },
            timer_delays: &self.timer_delays,
        };
        let LookaheadProgress {
            now: last_wake,
            inputs,
            timers,
            outputs,
        } = self.program.run_ahead(now.as_nanos(), ahead)?;
        self.now = now.max(Time::from_nanos(last_wake));
        self.use_timer_delays(timers);
        let mut last_input = None;
        for (at, text) in self.inbox.drain(..inputs.min(self.inbox.len())) {
            self.inbox_bytes -= text.len();
            last_input = Some(at.max(now));
        }
        for output in outputs {
            let at = self
                .stages
                .stdout
                .after(Time::from_nanos(output.at), &mut self.output_rng);
            self.output_bytes += output.bytes.len();
            self.report(at, Event::Output(output));
        }
        self.report_unread(self.now);
        if let Some(status) = self.program.status() {
            self.report(self.now, Event::Exit(self.now, status));
        }
        self.program
            .take_stall_events()
            .into_iter()
            .for_each(|stall| self.stall_log.add(self.node, stall));
        let deadline = self.program.next_deadline().map(Time::from_nanos);
        let delay = Duration::from_nanos(self.timer_delays[0]);
        self.timer = deadline.map(|deadline| (deadline, deadline.max(self.now) + delay));
        if has_backlog || last_input == Some(self.now) {
            self.now = self.now + HANDLING_TIME;
        }
        Ok(())
    }

    fn use_timer_delays(&mut self, count: usize) {
        self.timer_delays
            .drain(..count.min(self.timer_delays.len()));
        self.timer_delays.resize_with(TIMER_DELAYS, || {
            self.delays.timer.nanos(&mut self.timer_rng)
        });
    }

    fn report(&mut self, at: Time, event: Event) {
        self.last_event = self.last_event.max(at);
        self.events.push((self.last_event, event));
    }

    fn report_unread(&mut self, at: Time) {
        // Unless the program is paused, it has yet to get the messages in the inbox.
        let held = self.inbox.iter().take_while(|_| self.is_paused);
        let unread = held.map(|(_, text)| text.len()).sum::<usize>() + self.program.unread();
        if std::mem::replace(&mut self.reported_unread, unread) != unread {
            self.report(at, Event::Unread(unread));
        }
    }
}
