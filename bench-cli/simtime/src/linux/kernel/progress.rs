//! The limit that ends the simulation of a program that never becomes idle.

use std::time::Duration;

use nix::time::clock_getcpuclockid;
use nix::unistd::Pid;

use super::Kernel;
use crate::LONGEST_COMPUTATION;

/// The most processor time that a program may use without becoming idle. It is the time that Maelstrom gives a
/// node to start, so it allows for compilers and virtual machines.
const MAX_BUSY_TIME: Duration = Duration::from_secs(10);
/// The tracer's share of the cost of a ptrace-stop, roughly.
const STOP_COST: Duration = Duration::from_micros(10);
/// Processor time is measured after so many stops. A tick of the watchdog counts as a quarter of them.
const CHECK_INTERVAL: u32 = 256;

/// The time since all threads of a program were last blocked.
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
    pub fn count_stop(&mut self) {
        self.stops = self.stops.saturating_add(1);
        self.since_check += 1;
    }

    pub fn count_tick(&mut self) {
        self.since_check += CHECK_INTERVAL / 4;
    }
}

/// Returns the real processor time that a process has used.
pub fn processor_time(pid: Pid) -> Duration {
    clock_getcpuclockid(pid).and_then(nix::time::ClockId::now).map(Duration::from).unwrap_or_default()
}

impl Kernel {
    /// Fails if the simulation is cancelled, or has long been slower than real time without a pause.
    pub(super) fn ensure_progress(&mut self) -> Result<(), String> {
        if self.options.machine.is_cancelled() {
            return Err("the simulation was cancelled".to_owned());
        }
        if let Some(refusal) = self.refusal.filter(|refusal| self.find_thread(refusal.tid).is_none()) {
            return Err(format!("it ends after calling {}, which is not simulated", refusal.call));
        }
        if self.busy.since_check < CHECK_INTERVAL {
            return Ok(());
        }
        self.busy.since_check = 0;
        let programs: Duration = self.processes.iter().map(|process| processor_time(process.pid)).sum();
        let sample = Sample {
            cost: programs + STOP_COST * self.busy.stops,
            simulated_time: self.clock.now(),
            has_poller: self.threads.iter().any(|thread| thread.polls.has_large_steps()),
        };
        // Small steps are expensive, so a poller is judged by its large ones.
        self.busy.start.take_if(|start| sample.has_poller && !start.has_poller);
        let start = *self.busy.start.get_or_insert(sample);
        let cost = sample.cost.saturating_sub(start.cost);
        let elapsed = Duration::from_nanos(sample.simulated_time - start.simulated_time);
        // The other programs of the machine are probably as expensive, and two of them run at a time.
        let is_slower = cost * self.options.machine.program_count().div_ceil(2) as u32 > elapsed;
        match sample.has_poller {
            true if is_slower && cost > LONGEST_COMPUTATION => {
                Err("it polls without sleeping, and simulating that is slower than real time".to_owned())
            }
            false if is_slower && cost > MAX_BUSY_TIME => {
                Err(format!("its threads run for {} s without all of them waiting", MAX_BUSY_TIME.as_secs()))
            }
            _ => Ok(()),
        }
    }
}
