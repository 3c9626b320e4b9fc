//! Handles programs that never become idle: advances their clock, and eventually ends their simulation.

use std::time::Duration;

use nix::time::{ClockId, clock_getcpuclockid};
use nix::unistd::Pid;

use super::Kernel;
use super::thread::State;
use crate::LONGEST_COMPUTATION;
use crate::platform::slowdown::scaled;

/// The most processor time that a program may use without becoming idle. It is the time that Maelstrom gives a
/// node to start, so it allows for compilers and virtual machines.
const MAX_BUSY_TIME: Duration = Duration::from_secs(10);
/// After this many ptrace-stops without becoming idle, each further stop takes `STOP_TIME`. Otherwise,
/// threads that hand work back and forth until a deadline would never reach it.
const FREE_STOPS: u32 = 20_000;
/// About the real cost of a system call with a context switch, in nanoseconds.
const STOP_TIME: u64 = 5_000;
/// How far a busy program's clock may run ahead of the time passed to `run`, in nanoseconds.
const TIME_SLICE: u64 = 1_000_000;
/// The number of ptrace-stops between measurements of real CPU time. A watchdog tick counts as a quarter of
/// this interval.
const CHECK_INTERVAL: u32 = 256;

/// Tracks the work that a program has done since all its threads were last blocked.
#[derive(Debug, Default)]
pub struct BusyPeriod {
    stops: u32,
    since_check: u32,
    start: Option<Sample>,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    cost: Duration,
    simulated_time: u64,
    has_poller: bool,
}

impl BusyPeriod {
    pub fn is_long(&self) -> bool {
        self.stops > FREE_STOPS
    }

    pub fn would_be_long_after(&self, stops: u32) -> bool {
        self.stops.saturating_add(stops) > FREE_STOPS
    }

    pub fn count_tick(&mut self) {
        self.since_check += CHECK_INTERVAL / 4;
    }
}

/// Returns the real processor time that a process has used.
pub fn processor_time(pid: Pid) -> Duration {
    clock_getcpuclockid(pid)
        .and_then(ClockId::now)
        .map(Duration::from)
        .unwrap_or_default()
}

impl Kernel {
    pub(super) fn count_stop(&mut self) {
        self.busy.stops = self.busy.stops.saturating_add(1);
        self.busy.since_check += 1;
        if self.busy.is_long() {
            self.clock.advance_to(self.clock.now() + STOP_TIME);
        }
    }

    /// Returns whether a program that never blocks has run so far ahead of the time passed to `run` that it
    /// must pause until that time catches up.
    pub(super) fn is_preempted(&self) -> bool {
        self.busy.is_long()
            && self.clock.now() > self.now + TIME_SLICE
            && self
                .threads
                .iter()
                .any(|thread| matches!(thread.state, State::Runnable(_) | State::Running))
    }

    /// Fails if the simulation was cancelled, if a thread ended after a refused system call, or if the
    /// program has long been busy and simulates more slowly than real time.
    pub(super) fn ensure_progress(&mut self) -> Result<(), String> {
        if self.options.machine.is_cancelled() {
            return Err("the simulation was cancelled".to_owned());
        }
        if let Some(refusal) = self
            .refusal
            .filter(|refusal| self.find_thread(refusal.tid).is_none())
        {
            return Err(format!(
                "it ends after calling {}, which is not simulated",
                refusal.call
            ));
        }
        if self.busy.since_check < CHECK_INTERVAL {
            return Ok(());
        }
        self.busy.since_check = 0;
        let programs: Duration = self
            .processes
            .iter()
            .map(|process| processor_time(process.pid))
            .sum();
        // Estimate how many programs share this tracer thread, assuming two tracers and equal costs.
        let sharers = self.options.machine.program_count().div_ceil(2) as u32;
        let tracer = ClockId::CLOCK_THREAD_CPUTIME_ID
            .now()
            .map(Duration::from)
            .unwrap_or_default();
        let sample = Sample {
            cost: programs + tracer / sharers,
            simulated_time: self.clock.now(),
            has_poller: self
                .threads
                .iter()
                .any(|thread| thread.polls.has_large_steps()),
        };
        // Restart the measurement once a polling thread gets large time steps. Its earlier small steps are
        // expensive to simulate, and would overstate the cost.
        self.busy
            .start
            .take_if(|start| sample.has_poller && !start.has_poller);
        let start = *self.busy.start.get_or_insert(sample);
        let cost = sample.cost.saturating_sub(start.cost);
        let elapsed = Duration::from_nanos(sample.simulated_time - start.simulated_time);
        let is_slower = cost * sharers > elapsed;
        match sample.has_poller {
            true if is_slower && cost > scaled(LONGEST_COMPUTATION) => Err(format!(
                "it polls without sleeping{}, and simulating that is slower than real time",
                self.spinning_place()
            )),
            false if is_slower && cost > scaled(MAX_BUSY_TIME) => Err(format!(
                "its threads run for {} s without all of them waiting",
                scaled(MAX_BUSY_TIME).as_secs()
            )),
            _ => Ok(()),
        }
    }
}
