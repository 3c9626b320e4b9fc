//! Chooses the thread that runs next, and wakes blocked threads.

use nix::unistd::Pid;
use rustix::event::PollFlags;

use super::Kernel;
use super::thread::{Resume, State, Thread, Wait};
use super::trace::Trace;
use crate::mix;
use crate::platform::clock::NEVER;
use crate::platform::descriptor::{self, WatchedDescriptor};
use crate::platform::runtimes;
use crate::platform::stdio::PIPE_CAPACITY;
use crate::platform::tracee::TraceError;
use crate::{Schedule, SimulationError};

/// One in this many decisions picks a random runnable thread instead of the first, as a multicore machine
/// might.
const OUT_OF_TURN: u64 = 16;
/// A deadline more than a century ahead counts as none.
const MAX_DEADLINE: u64 = 1 << 62;
/// Output times are rounded down to this, so that a few more reads of the clock do not change them.
const OUTPUT_RESOLUTION: u64 = 16_000;

impl Kernel {
    /// Runs threads, one at a time, until none is runnable and nothing more is due at `now`.
    pub fn run(&mut self, now: u64) -> Result<(), SimulationError> {
        if let Err(error) = self.run_until_idle(now) {
            self.trace_event(self.root, format_args!("--- not simulated: {error}"));
            return Err(error);
        }
        self.trace
            .as_ref()
            .map_or(Ok(()), Trace::ensure_written)
            .map_err(SimulationError::Start)
    }

    fn run_until_idle(&mut self, now: u64) -> Result<(), SimulationError> {
        if now > self.now {
            (self.now, self.decisions) = (now, 0);
        }
        self.clock.advance_to(now);
        if self.is_preempted() {
            return Ok(());
        }
        if self.has_urgent_thread() && self.busy.is_long() {
            // Threads that keep each other busy must not starve timers and input.
            self.poll_descriptors()
                .map_err(SimulationError::NotSimulated)?;
            while self.expire_next() {}
        }
        loop {
            self.ensure_progress()
                .map_err(SimulationError::NotSimulated)?;
            self.dispatch_signals();
            if !self.has_urgent_thread() {
                self.poll_descriptors()
                    .map_err(SimulationError::NotSimulated)?;
                self.retry_waiters();
                if !self.has_urgent_thread() && self.expire_next() {
                    continue;
                }
            }
            if self.is_preempted() {
                // Collect the output before pausing the program, since its threads will not block.
                return self
                    .poll_descriptors()
                    .map_err(SimulationError::NotSimulated);
            }
            let Some(tid) = self.pick() else { break };
            let pid = self.thread(tid).pid;
            let result = self.run_thread(tid);
            self.trace_unfinished(tid);
            match result {
                Ok(()) => {}
                Err(TraceError::Killed(status)) => self.on_killed(pid, tid, status),
                Err(TraceError::Unsupported(reason)) => {
                    return Err(SimulationError::NotSimulated(reason));
                }
            }
        }
        self.on_idle();
        Ok(())
    }

    /// Returns the earliest deadline of a thread or timer.
    pub fn next_deadline(&self) -> Option<u64> {
        // A thread is still runnable only if the program ran ahead and was paused. It must continue at its
        // own clock's time, even if a deadline is earlier.
        if self.threads.iter().any(Thread::is_runnable) {
            return Some(self.clock.now());
        }
        let threads = self.first_sleeper().map(|thread| thread.deadline);
        let timers = self.first_timer().map(|index| self.timers[index].due());
        threads
            .into_iter()
            .chain(timers)
            .min()
            .filter(|deadline| *deadline < MAX_DEADLINE)
    }

    /// Returns the threads that have a deadline.
    pub(super) fn sleepers(&self) -> impl Iterator<Item = &Thread> {
        self.threads
            .iter()
            .filter(|thread| thread.deadline != NEVER && !runtimes::can_sleep_on(self, thread))
    }

    fn first_sleeper(&self) -> Option<&Thread> {
        self.sleepers()
            .min_by_key(|thread| (thread.deadline, thread.sequence))
    }

    /// Expires the earliest timer or deadline, if it is due.
    fn expire_next(&mut self) -> bool {
        let sleeper = self
            .first_sleeper()
            .map(|thread| (thread.deadline, thread.tid));
        let sleeper = sleeper.filter(|(deadline, _)| *deadline <= self.now);
        if self.expire_timer(sleeper.map_or(self.now, |(deadline, _)| deadline)) {
            return true;
        }
        sleeper.inspect(|(_, tid)| self.unblock(*tid)).is_some()
    }

    fn has_urgent_thread(&self) -> bool {
        self.threads
            .iter()
            .any(|thread| thread.is_runnable() && !thread.has_yielded)
    }

    /// Returns the first thread of the run queue, or sometimes a random one. Threads that yielded come last.
    fn pick(&mut self) -> Option<Pid> {
        let is_urgent = self.has_urgent_thread();
        let runnable = || {
            self.threads
                .iter()
                .filter(|thread| thread.is_runnable() && thread.has_yielded != is_urgent)
        };
        let mut chosen = runnable().min_by_key(|thread| thread.sequence)?;
        if runnable().nth(1).is_some() {
            let mut queue: Vec<&Thread> = runnable().collect();
            queue.sort_by_key(|thread| thread.sequence);
            self.decisions += 1;
            let random = mix(mix(mix(self.options.seed) ^ self.now) ^ self.decisions);
            if random.is_multiple_of(OUT_OF_TURN) {
                chosen = queue[(random / OUT_OF_TURN) as usize % queue.len()];
            }
        }
        let (tid, pid) = (chosen.tid, chosen.pid);
        // Linux delivers a process's signal to whichever thread runs first, so run the chosen receiver now.
        let target = self.process(pid).signal_target.take();
        Some(
            target
                .filter(|tid| {
                    self.find_thread(*tid)
                        .is_some_and(|thread| thread.is_runnable())
                })
                .unwrap_or(tid),
        )
    }

    /// Moves a thread to another state, and to the end of that state's queue.
    pub fn enqueue(&mut self, tid: Pid, state: State, deadline: u64) {
        self.sequence += 1;
        let sequence = self.sequence;
        let thread = self.thread(tid);
        (
            thread.state,
            thread.deadline,
            thread.sequence,
            thread.has_yielded,
        ) = (state, deadline, sequence, thread.is_lagging);
    }

    pub fn wake(&mut self, tid: Pid, resume: Resume) {
        self.enqueue(tid, State::Runnable(resume), NEVER);
    }

    /// Makes a waiting thread runnable. If it was blocked in a system call, the call's handler runs again and
    /// determines why it woke.
    pub fn unblock(&mut self, tid: Pid) {
        match self.thread(tid).state {
            State::Blocked(_) => self.wake(tid, Resume::Retry),
            State::Throttled(resume) => self.wake(tid, resume),
            State::Starting | State::Stalled => self.wake(tid, Resume::Continue),
            _ => {}
        }
    }

    pub fn unblock_all(&mut self, is_selected: impl Fn(&Thread) -> bool) {
        let selected: Vec<Pid> = self
            .threads
            .iter()
            .filter(|thread| is_selected(thread))
            .map(|thread| thread.tid)
            .collect();
        selected.into_iter().for_each(|tid| self.unblock(tid));
    }

    fn retry_waiters(&mut self) {
        let epoch = self.epoch;
        self.unblock_all(|thread| {
            matches!(thread.state, State::Blocked(Wait::Activity))
                && thread
                    .call
                    .as_ref()
                    .is_some_and(|call| call.blocked_at != epoch)
        });
    }

    /// Transfers pending stdin, stdout and stderr data, and wakes the threads whose file descriptors are
    /// ready. A single `poll` call checks both.
    fn poll_descriptors(&mut self) -> Result<(), String> {
        // Only the program and the tracer change its descriptors, unless it shares files with other programs.
        self.epoch += u64::from(self.stdio.flush());
        if self.polled_at == Some((self.epoch, self.sequence)) && self.is_isolated() {
            return Ok(());
        }
        let mut results = std::mem::take(&mut self.poll_results);
        loop {
            let pipes = self.stdio.readers().map(|pipe| (pipe, PollFlags::IN));
            let watches = self
                .threads
                .iter()
                .flat_map(Thread::watches)
                .map(WatchedDescriptor::request);
            if self.has_only_buffered() {
                results.clear();
                results.resize(pipes.len() + watches.count(), false);
            } else {
                descriptor::poll_into(pipes.into_iter().chain(watches), &mut results);
            }
            // A pipe that blocks its writer holds at least half its capacity, unless a splice has given each small
            // write a page of its own. After draining that much, poll again, since the writer may now continue.
            let min_full = if self.has_spliced {
                1
            } else {
                PIPE_CAPACITY / 2
            };
            if self.drain([results[0], results[1]])? < min_full {
                break;
            }
            self.epoch += 1 + u64::from(self.stdio.flush());
        }
        self.polled_at = Some((self.epoch, self.sequence));
        let mut ready = &results[2..];
        for index in 0..self.threads.len() {
            let thread = &mut self.threads[index];
            let own;
            (own, ready) = ready.split_at(thread.watches().len());
            if own.is_empty() {
                continue;
            }
            let Some(call) = thread.call.as_mut() else {
                continue;
            };
            let (tid, is_ready) = (thread.tid, own.contains(&true));
            call.readiness = Some((self.epoch, is_ready));
            if is_ready && call.blocked_at == self.epoch {
                // The file descriptor was already ready when the thread blocked, so count the call as a
                // busy-wait.
                self.yield_thread(tid, Resume::Retry);
            } else if is_ready {
                self.wake(tid, Resume::Retry);
            }
        }
        self.poll_results = results;
        Ok(())
    }

    pub(super) fn is_isolated(&self) -> bool {
        self.options.machine.schedule() == Schedule::Parallel
    }

    /// Reads the program's stdout if `selected[0]`, and its stderr if `selected[1]`. Returns the bytes read.
    fn drain(&mut self, selected: [bool; 2]) -> Result<usize, String> {
        if selected[0] || self.stdio.has_captured_stdout() {
            self.on_progress();
            self.refusal
                .iter_mut()
                .for_each(|refusal| refusal.is_answering = true);
        }
        self.stdio
            .drain(selected, output_time(self.now, self.clock.now()))
            .map_err(|error| error.to_string())
    }
}

/// Returns the time of output from a program that woke at `now`, and whose own clock shows `clock`.
pub(super) fn output_time(now: u64, clock: u64) -> u64 {
    let ahead = clock.saturating_sub(now);
    now + ahead - ahead % OUTPUT_RESOLUTION
}
