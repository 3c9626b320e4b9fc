//! Runs one thread, and handles each of its ptrace-stops.

use std::time::{Duration, Instant};

use nix::libc;
use nix::unistd::Pid;

use super::Kernel;
use super::progress::processor_time;
use super::stalls::Trap;
use super::thread::{PendingCall, Resume, State};
use crate::LONGEST_COMPUTATION;
use crate::platform::arch::Registers;
use crate::platform::memory::Memory;
use crate::platform::procfs::{self, Activity};
use crate::platform::slowdown::scaled;
use crate::platform::syscall::types::{RESTART_CODES, Siginfo};
use crate::platform::syscall::{self, table};
use crate::platform::tracee::{self, MAX_SLEEP, TraceError, WaitEvent};
use crate::platform::{runtimes, sys};

/// How many watchdog ticks come early for a thread that is about to block.
const MAX_HURRIES: u32 = 8;
/// Threads usually stop sooner than this, and are not worth a look into `/proc` before.
const USUAL_SLICE: Duration = Duration::from_micros(700);

/// What happens after a stop has been handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// The thread runs on, and receives this signal unless it is 0.
    Resume(i32),
    /// The thread has blocked, yielded or exited, so the scheduler picks the next one.
    Schedule,
}

impl Kernel {
    /// Runs a runnable thread until it blocks, yields or ends.
    pub(super) fn run_thread(&mut self, mut tid: Pid) -> Result<(), TraceError> {
        let thread = self.thread(tid);
        let State::Runnable(resume) = std::mem::replace(&mut thread.state, State::Running) else {
            unreachable!("the scheduler picks runnable threads")
        };
        let pid = thread.pid;
        self.charged_until = self.clock.now();
        self.switch_to(tid);
        self.arm_stalls(tid)?;
        let mut next = self.prepare_resume(tid, resume)?;
        while let Next::Resume(signal) = next {
            self.epoch += 1;
            self.publish_waiters(pid);
            let stop = self
                .resume(tid, signal)
                .map_err(TraceError::from)
                .and_then(|()| self.wait_for_stop(pid, tid));
            self.catch_up_with_wakes(tid);
            let mut stop = stop?;
            while stop == Some(WaitEvent::Signal(libc::SIGTRAP)) {
                match self.on_trap(tid)? {
                    Trap::Foreign => break,
                    Trap::Stalled => {
                        self.end_buffering();
                        self.trace_event(tid, "--- stalled");
                        return Ok(());
                    }
                    Trap::Passed => self.resume(tid, 0)?,
                }
                stop = self.wait_for_stop(pid, tid)?;
            }
            self.end_buffering();
            if stop == Some(WaitEvent::Vanished) && tid != pid {
                stop = Some(tracee::expect_stop(pid)?);
                self.become_leader(tid);
                tid = pid;
            }
            let Some(stop) = stop else { break };
            self.charge(tid);
            next = self.on_stop(tid, stop)?;
            self.ensure_progress().map_err(TraceError::Unsupported)?;
            if next == Next::Resume(0) && self.is_preempted() {
                self.wake(tid, Resume::Continue);
                break;
            }
        }
        Ok(())
    }

    /// Completes the pending call of the running thread as `resume` says.
    pub fn prepare_resume(&mut self, tid: Pid, resume: Resume) -> Result<Next, TraceError> {
        if resume == Resume::Retry {
            self.count_stop();
            return syscall::handle(self, tid);
        }
        match (resume, self.thread(tid).call.take()) {
            (Resume::Return(result), Some(call)) => call.registers.skipped(result).set(tid)?,
            (Resume::FinishClone(id), _) => {
                tracee::step_syscall(tid)?;
                Registers::get(tid)?.with_result(id.into()).set(tid)?;
                self.trace_result(tid, id.into());
            }
            _ => {}
        }
        Ok(Next::Resume(0))
    }

    fn on_stop(&mut self, tid: Pid, stop: WaitEvent) -> Result<Next, TraceError> {
        self.count_stop();
        match stop {
            WaitEvent::Seccomp => {
                self.thread(tid).call = Some(PendingCall::new(Registers::get(tid)?));
                syscall::handle(self, tid)
            }
            WaitEvent::Clone | WaitEvent::Vfork => self.on_clone(tid, stop == WaitEvent::Vfork),
            WaitEvent::Exec => self.on_exec(tid),
            WaitEvent::Signal(libc::SIGSTOP) if self.thread(tid).interrupted_call.is_some() => {
                self.take_over_call(tid)
            }
            WaitEvent::Signal(signal) => self.on_signal(tid, signal),
            WaitEvent::Exited(status) => {
                self.on_thread_exit(tid, status);
                Ok(Next::Schedule)
            }
            WaitEvent::Vanished => Err(TraceError::Killed(None)),
            WaitEvent::Syscall => Ok(Next::Resume(0)),
        }
    }

    /// Waits for the running thread's next ptrace-stop. At each watchdog tick, checks whether the thread
    /// hangs. Returns `None` if it is a main thread that exited before the others, which `waitpid` does not
    /// report.
    fn wait_for_stop(&mut self, pid: Pid, tid: Pid) -> Result<Option<WaitEvent>, TraceError> {
        let (mut computing_since, mut asleep_since) = (None::<Duration>, None::<Instant>);
        let mut hurries = if runtimes::is_about_to_block(self, pid) {
            MAX_HURRIES
        } else {
            0
        };
        let mut has_spilled = false;
        let first_look = Instant::now()
            + if hurries > 0 {
                Duration::ZERO
            } else {
                USUAL_SLICE
            };
        loop {
            if hurries > 0 {
                hurries -= 1;
                self.watchdog.hurry();
            }
            if let Some(stop) = self.wait_and_trace(tid) {
                if has_spilled {
                    // Take the rest too, so that the room in the pipes does not depend on real time.
                    self.spill()?;
                }
                return Ok(Some(stop));
            }
            self.busy.count_tick();
            self.ensure_progress().map_err(TraceError::Unsupported)?;
            if Instant::now() < first_look {
                continue;
            }
            self.collect_killed_siblings(pid, tid);
            match procfs::activity(tid) {
                Activity::Dead if tid == pid && self.on_leader_exit(pid) => return Ok(None),
                Activity::Dead | Activity::Stopped => {}
                Activity::Running => {
                    asleep_since = None;
                    let used = processor_time(pid);
                    let computed = used.saturating_sub(*computing_since.get_or_insert(used));
                    if computed > LONGEST_COMPUTATION / 100 {
                        self.shorten_buffering();
                    }
                    if computed > scaled(LONGEST_COMPUTATION) {
                        let seconds = scaled(LONGEST_COMPUTATION).as_secs_f64();
                        return Err(TraceError::Unsupported(format!(
                            "it computes for {seconds:.1} s without waiting{}",
                            self.spinning_place()
                        )));
                    }
                }
                // Pipes are only emptied while the thread sleeps. Otherwise, the result of a non-blocking write
                // would depend on real time.
                Activity::Sleeping(..) if self.spill()? => {
                    (asleep_since, has_spilled) = (None, true)
                }
                Activity::Sleeping(number, fd) => {
                    if table::can_take_over(number)
                        && procfs::regular_file(tid, fd as i32).is_none()
                    {
                        if self
                            .thread(tid)
                            .interrupted_call
                            .replace((number, fd))
                            .is_none()
                        {
                            sys::queue_signal(
                                pid,
                                Some(tid),
                                &Siginfo::new(libc::SIGSTOP, libc::SI_QUEUE),
                            )?;
                        }
                    } else if asleep_since.get_or_insert_with(Instant::now).elapsed()
                        > scaled(MAX_SLEEP)
                    {
                        return Err(TraceError::blocked_in(number));
                    }
                }
            }
        }
    }

    fn spill(&mut self) -> Result<bool, TraceError> {
        self.stdio
            .spill()
            .map_err(|error| TraceError::Unsupported(error.to_string()))
    }

    /// Emulates the rest of a read or write that blocked in the real kernel, after the tracer has interrupted
    /// it. Such calls on the standard streams run untraced, since they are frequent and rarely block.
    fn take_over_call(&mut self, tid: Pid) -> Result<Next, TraceError> {
        let (registers, seen) = (
            Registers::get(tid)?,
            self.thread(tid).interrupted_call.take(),
        );
        let Some((registers, result)) =
            seen.and_then(|seen| registers.last_call(Memory(tid), seen))
        else {
            return Ok(Next::Resume(0));
        };
        let was_interrupted =
            result > 0 || result == -i64::from(libc::EINTR) || RESTART_CODES.contains(&-result);
        if !was_interrupted || !table::can_take_over(registers.number()) {
            return Ok(Next::Resume(0));
        }
        self.tracee(tid).enter_seccomp_stop(registers)?;
        registers.set(tid)?;
        self.trace_entry(tid, registers);
        let call = PendingCall {
            transferred: result.max(0) as u64,
            has_slept: true,
            ..PendingCall::new(registers)
        };
        self.thread(tid).call = Some(call);
        syscall::handle(self, tid)
    }
}
