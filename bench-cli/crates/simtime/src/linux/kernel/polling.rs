//! Advances simulated time for threads that busy-wait instead of blocking.
//!
//! A poll is a call that returns at once without having done anything: `sched_yield`, a wait with a timeout of
//! zero, a read that would block, a long series of clock reads. Only time steps let such a loop reach its
//! deadline. They start near the real cost of a poll, since event loops also poll between useful work. A thread
//! that still has not blocked after thousands of polls gets large steps, which make it cheap to simulate.

use nix::unistd::Pid;

use super::Kernel;
use super::thread::{Resume, State};

/// This many consecutive polls take no simulated time.
const FREE_POLLS: u64 = 8;
/// The simulated time that a poll takes once the free polls are used up, and how much longer each further
/// poll takes, in nanoseconds.
const SMALL_STEP: u64 = 1_000;
const SMALL_GROWTH: u64 = 16;
/// After this many polls that took simulated time, a thread that has not blocked gets large time steps.
const MAX_SMALL_STEPS: u64 = 4_096;
/// The time steps of a long-polling thread start at this many nanoseconds, and double with each poll. They
/// can delay the thread's timers, but input wakes it at once.
const MIN_LARGE_STEP: u64 = 125_000;
const MAX_LARGE_STEP: u64 = 1_000_000;
/// How far polling may advance the program's clock beyond the time passed to `run`, in nanoseconds.
const MAX_LEAD: u64 = 100_000;

/// A program that sleeps for fewer nanoseconds than this still counts as busy. Equals Linux's timer slack.
const MIN_IDLE: u64 = 50_000;

#[derive(Clone, Copy, Debug, Default)]
pub struct PollCount {
    /// Polls since the last input or output.
    consecutive: u64,
    /// The number of polls that took simulated time since the thread last blocked.
    steps: u64,
}

impl PollCount {
    /// Counts a poll, and returns the time that it takes.
    fn step(&mut self) -> u64 {
        self.consecutive += 1;
        let Some(excess) = self.consecutive.checked_sub(FREE_POLLS + 1) else {
            return 0;
        };
        self.steps += 1;
        if self.has_large_steps() {
            (MIN_LARGE_STEP << excess.min(8)).min(MAX_LARGE_STEP)
        } else {
            SMALL_STEP + excess * SMALL_GROWTH
        }
    }

    pub fn has_large_steps(self) -> bool {
        self.steps > MAX_SMALL_STEPS
    }

    pub fn on_progress(&mut self) {
        self.consecutive = 0;
    }
}

impl Kernel {
    /// Handles a thread that busy-waits: requeues it behind the other threads, and lets the simulated time
    /// that its poll takes pass.
    pub fn yield_thread(&mut self, tid: Pid, resume: Resume) {
        let polls = &mut self.thread(tid).polls;
        let step = polls.step();
        if polls.steps == MAX_SMALL_STEPS + 1 && !self.has_stalled_thread() {
            self.options.machine.add_poller(self.options.index);
        }
        self.add_cpu_time(tid, step);
        let until = self.clock.now() + step;
        if until > self.now + MAX_LEAD {
            self.enqueue(tid, State::Throttled(resume), until);
        } else {
            self.clock.advance_to(until);
            self.wake(tid, resume);
            self.thread(tid).has_yielded = true;
        }
    }

    /// Resets the step size, because the program has done useful work.
    pub(super) fn on_progress(&mut self) {
        self.threads
            .iter_mut()
            .for_each(|thread| thread.polls.on_progress());
    }

    pub(super) fn on_input(&mut self) {
        self.on_progress();
        self.unblock_all(|thread| matches!(thread.state, State::Throttled(_)));
    }

    /// Resets the poll counts of blocked threads once no thread is runnable. Also ends the busy period,
    /// unless a thread is still polling or about to wake.
    pub(super) fn on_idle(&mut self) {
        for thread in self
            .threads
            .iter_mut()
            .filter(|thread| matches!(thread.state, State::Blocked(_)))
        {
            thread.polls = PollCount::default();
        }
        self.threads
            .iter_mut()
            .for_each(|thread| thread.is_lagging &= thread.stalled_at.is_some());
        let is_polling = self
            .threads
            .iter()
            .any(|thread| matches!(thread.state, State::Throttled(_)));
        let wakes_soon = || {
            self.next_deadline()
                .is_some_and(|deadline| deadline < self.clock.now() + MIN_IDLE)
        };
        if !is_polling && !wakes_soon() {
            self.busy = Default::default();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thousand_polls_take_about_as_long_as_on_a_machine() {
        let mut polls = PollCount::default();
        let total: u64 = (0..1_000).map(|_| polls.step()).sum();
        assert!((1_000_000..20_000_000).contains(&total), "{total}");
        assert!(!polls.has_large_steps());
    }

    #[test]
    fn an_endless_poller_reaches_the_largest_step_soon_after_each_input() {
        let mut polls = PollCount::default();
        assert_eq!(
            (0..5_000).map(|_| polls.step()).last(),
            Some(MAX_LARGE_STEP)
        );
        polls.on_progress();
        let steps: Vec<u64> = (0..12).map(|_| polls.step()).collect();
        assert_eq!(steps[7..], [0, 125_000, 250_000, 500_000, MAX_LARGE_STEP]);
    }
}
