//! Signals. The real kernel queues and delivers them; this module wakes the thread that Linux would choose.

use nix::errno::Errno;
use nix::libc;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use syscalls::Sysno;

use super::Kernel;
use super::stops::Next;
use super::thread::{Resume, State, Thread, Wait};
use crate::platform::arch::{self, Registers};
use crate::platform::clock::{MONOTONIC_OFFSET, NEVER};
use crate::platform::memory::Memory;
use crate::platform::procfs::{self, Signals};
use crate::platform::sys;
use crate::platform::syscall::types::{Siginfo, Sigset};
use crate::platform::tracee::TraceError;

/// The signals whose default action is to do nothing.
const IGNORED_BY_DEFAULT: Sigset =
    Sigset::from_signals(&[libc::SIGCHLD, libc::SIGCONT, libc::SIGURG, libc::SIGWINCH]);

/// Returns the signals in `pending` that should wake `thread`. Linux queues even ignored signals for a traced
/// process, but those must not interrupt a system call.
fn wanted(thread: &Thread, signals: Signals, pending: Sigset) -> Sigset {
    let ignored = signals.ignored | (IGNORED_BY_DEFAULT & !signals.caught);
    let blocked = thread
        .call
        .as_ref()
        .and_then(|call| call.sigmask)
        .unwrap_or(signals.blocked);
    let awaited = match thread.state {
        State::Blocked(Wait::Signals(set)) => set,
        _ => Sigset::EMPTY,
    };
    pending & (!(blocked | ignored) | awaited)
}

impl Kernel {
    /// Returns whether a pending signal interrupts the thread's call, and if so, whether it has a handler.
    pub fn interruption(&mut self, tid: Pid) -> Option<bool> {
        let signals = procfs::signals(tid);
        let pending = wanted(
            self.thread(tid),
            signals,
            signals.thread_pending | signals.process_pending,
        );
        (!pending.is_empty()).then(|| !(pending & signals.caught).is_empty())
    }

    /// Wakes a thread to which a signal has been sent, unless it blocks or ignores the signal.
    pub fn notify_thread(&mut self, tid: Pid) {
        self.epoch += 1;
        if self.find_thread(tid).is_some() && self.interruption(tid).is_some() {
            self.interrupt(tid);
        }
    }

    fn interrupt(&mut self, tid: Pid) {
        let thread = self.thread(tid);
        thread.is_signalled = true;
        if matches!(thread.state, State::Blocked(_) | State::Throttled(_)) {
            self.unblock(tid);
        }
    }

    /// Sends SIGQUIT to the processes that have a handler for it.
    pub fn request_thread_dump(&mut self) {
        self.epoch += 1;
        for process in &mut self.processes {
            if procfs::signals(process.pid).caught.contains(libc::SIGQUIT) {
                process.has_new_signals |= kill(process.pid, Signal::SIGQUIT).is_ok();
            }
        }
    }

    pub fn has_new_signals(&self) -> bool {
        self.processes.iter().any(|process| process.has_new_signals)
    }

    /// Chooses a thread for the signals of each process, and reaps processes that were killed.
    pub(super) fn dispatch_signals(&mut self) {
        let mut index = 0;
        while let Some(process) = self.processes.get(index) {
            index += 1;
            if process.has_new_signals
                && process.signal_target.is_none()
                && !self.dispatch_to(process.pid)
            {
                index = 0;
            }
        }
    }

    /// Chooses the thread that takes a process's pending signals. Returns false if the process was killed.
    fn dispatch_to(&mut self, pid: Pid) -> bool {
        let leader = procfs::signals(pid);
        let pending = leader.process_pending;
        if pending.contains(libc::SIGKILL) {
            self.reap(pid);
            return false;
        }
        if matches!(self.thread(pid).state, State::Stopped)
            && (pending | leader.thread_pending).contains(libc::SIGCONT)
        {
            self.wake(pid, Resume::Continue);
            self.on_job_control(pid);
        }
        // Linux prefers to deliver to the main thread, which comes first in `threads`.
        let target = self
            .threads
            .iter()
            .filter(|thread| thread.pid == pid && !pending.is_empty())
            .find(|thread| {
                matches!(
                    thread.state,
                    State::Runnable(_) | State::Blocked(_) | State::Throttled(_)
                ) && !wanted(thread, procfs::signals(thread.tid), pending).is_empty()
            });
        let target = target.map(|thread| thread.tid);
        target.inspect(|tid| self.interrupt(*tid));
        // The chosen thread may block some of the pending signals, so check the process again after it has
        // run.
        let process = self.process(pid);
        (process.signal_target, process.has_new_signals) = (target, target.is_some());
        true
    }

    /// Handles a signal-delivery-stop or a group-stop of the running thread.
    pub(super) fn on_signal(&mut self, tid: Pid, signal: i32) -> Result<Next, TraceError> {
        let pid = self.thread(tid).pid;
        let mut info = match sys::siginfo(tid) {
            Err(Errno::EINVAL) => return self.on_group_stop(pid),
            info => info?,
        };
        if arch::COUNTER_FAULTS.contains(&(signal, info.code)) && self.read_counter(tid, signal)? {
            self.yield_thread(tid, Resume::Continue);
            return Ok(Next::Schedule);
        }
        if signal == libc::SIGCONT {
            self.on_job_control(pid);
        }
        self.on_dequeue(pid, &mut info);
        sys::set_siginfo(tid, &info)?;
        Ok(Next::Resume(signal))
    }

    /// Rewrites the `siginfo` of a signal that a process is about to receive: the sender's ID becomes its
    /// virtual ID, and a timer's signal gets the simulated overrun count.
    pub fn on_dequeue(&mut self, pid: Pid, info: &mut Siginfo) {
        let is_from_tracer = info.pid == std::process::id() as i32;
        match info.code {
            libc::SI_TIMER => info.uid = self.on_timer_signal(pid, info.pid),
            libc::SI_USER if is_from_tracer && info.signo == libc::SIGALRM => {
                *info = Siginfo::new(libc::SIGALRM, libc::SI_KERNEL)
            }
            libc::SI_USER | libc::SI_QUEUE | libc::SI_TKILL => {
                info.pid = self.ids.to_virtual(info.pid)
            }
            1.. if info.signo == libc::SIGCHLD => {
                info.pid = self.ids.to_virtual(info.pid);
                info.cpu_times = [0; 2];
            }
            _ => {}
        }
    }

    fn on_job_control(&mut self, pid: Pid) {
        let parent = self.process(pid).parent;
        self.on_child_change(parent, pid);
    }

    fn on_group_stop(&mut self, pid: Pid) -> Result<Next, TraceError> {
        if self
            .threads
            .iter()
            .any(|thread| thread.pid == pid && thread.tid != pid)
        {
            return Err(TraceError::Unsupported(
                "it stops a process with several threads by a signal".to_owned(),
            ));
        }
        self.enqueue(pid, State::Stopped, NEVER);
        self.on_job_control(pid);
        Ok(Next::Schedule)
    }

    /// Emulates the faulting instruction if it reads the time stamp counter.
    fn read_counter(&mut self, tid: Pid, signal: i32) -> Result<bool, TraceError> {
        let now = || MONOTONIC_OFFSET + self.clock.tick();
        let Some(registers) = Registers::get(tid)?.read_counter(Memory(tid), now) else {
            return Ok(false);
        };
        self.charge(tid);
        self.undo_fault(tid, signal, registers)?;
        Ok(true)
    }

    /// Hides a fault that the tracer has caused, and sets the thread's registers. A fault while its signal is
    /// blocked or ignored resets the disposition, and unblocks the signal.
    pub(super) fn undo_fault(
        &mut self,
        tid: Pid,
        signal: i32,
        registers: Registers,
    ) -> Result<(), TraceError> {
        let pid = self.thread(tid).pid;
        // A trapped `rdtsc` raises SIGSEGV, and a breakpoint SIGTRAP. If the program had blocked or ignored the
        // signal, Linux has now unblocked it and reset its action, so restore both.
        if let Some(action) = *self.process(pid).fault_action(signal) {
            let signals = procfs::signals(tid);
            if !(signals.caught | signals.ignored).contains(signal) {
                let tracee = self.tracee(tid);
                tracee.enter_seccomp_stop(registers)?;
                let arguments = [signal as u64, tracee.scratch(&[action])?.0, 0, 8, 0, 0];
                tracee.inject(registers, Sysno::rt_sigaction, arguments)?;
                if action.handler != libc::SIG_IGN as u64 {
                    sys::set_signal_mask(tid, signals.blocked | Sigset::from_signals(&[signal]))?;
                }
            }
        }
        Ok(registers.set(tid)?)
    }
}
