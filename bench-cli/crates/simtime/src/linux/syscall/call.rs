//! The interface for system call handlers: reading arguments, injecting other calls, and blocking the thread.

use std::os::fd::OwnedFd;
use std::rc::Rc;

use nix::errno::Errno;
use nix::unistd::Pid;
use rustix::event::PollFlags;
use syscalls::Sysno;

use super::types::{Pollfd, Sigset};
use super::{Action, SyscallError, SyscallResult, unsupported};
use crate::platform::arch::Registers;
use crate::platform::clock::NEVER;
use crate::platform::descriptor::{self, WatchedDescriptor};
use crate::platform::kernel::thread::{PendingCall, State, Thread, Wait};
use crate::platform::kernel::{Kernel, TracedProcess};
use crate::platform::memory::{Memory, Ptr};
use crate::platform::tracee::{Tracee, call_name};

/// The highest errno that a system call can return.
const MAX_ERRNO: i64 = 4095;

/// The system call that the running thread is making.
pub struct SystemCall<'a> {
    pub kernel: &'a mut Kernel,
    pub tid: Pid,
    pub pid: Pid,
    pub tracee: Tracee,
    pub registers: Registers,
    /// Set by a handler if the call returns at once without having done anything. The thread then yields.
    pub is_poll: bool,
}

/// Why a wait ended before its condition was met.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wakeup {
    TimedOut,
    Interrupted,
}

/// A descriptor, and the events that end a wait for it.
pub type Interest = (i32, PollFlags);

impl<'a> SystemCall<'a> {
    pub fn new(kernel: &'a mut Kernel, tid: Pid) -> SystemCall<'a> {
        let tracee = kernel.tracee(tid);
        let thread = kernel.thread(tid);
        let call = thread.call.as_mut().expect("a pending call");
        let registers = call.registers;
        if let Some((interrupted, deadline)) = thread.restart.take()
            && interrupted.instruction_pointer() == registers.instruction_pointer()
            && interrupted.arguments() == registers.arguments()
        {
            call.deadline = Some(deadline);
        }
        SystemCall {
            pid: thread.pid,
            kernel,
            tid,
            tracee,
            registers,
            is_poll: false,
        }
    }

    pub fn name(&self) -> String {
        call_name(self.registers.number())
    }

    pub fn number(&self) -> Sysno {
        Sysno::new(self.registers.number() as usize).expect("only known calls have a handler")
    }

    pub fn thread(&mut self) -> &mut Thread {
        self.kernel.thread(self.tid)
    }

    pub fn process(&mut self) -> &mut TracedProcess {
        self.kernel.process(self.pid)
    }

    pub fn pending(&mut self) -> &mut PendingCall {
        self.thread().call.as_mut().expect("a pending call")
    }

    pub fn is_first_attempt(&mut self) -> bool {
        self.pending().is_first_attempt
    }

    pub fn memory(&self) -> Memory {
        self.tracee.memory()
    }

    pub fn now(&self) -> u64 {
        self.kernel.clock.now()
    }

    /// Executes another system call in the thread. It must not block.
    pub fn inject(&mut self, number: Sysno, arguments: [u64; 6]) -> Result<i64, SyscallError> {
        match self.tracee.inject(self.registers, number, arguments)? {
            result if (-MAX_ERRNO..0).contains(&result) => {
                Err(Errno::from_raw(-result as i32).into())
            }
            result => Ok(result),
        }
    }

    /// Executes this call with some arguments replaced, each given with its index.
    pub fn execute_with(&mut self, replaced: &[(usize, u64)]) -> Result<i64, SyscallError> {
        let mut arguments = self.registers.arguments();
        replaced
            .iter()
            .for_each(|&(index, value)| arguments[index] = value);
        self.inject(self.number(), arguments)
    }

    pub fn execute(&mut self) -> Result<i64, SyscallError> {
        self.execute_with(&[])
    }

    /// Lets the real kernel execute a call that returns at once, and makes the thread yield as in a
    /// busy-wait.
    pub fn poll_natively(&mut self) -> SyscallResult {
        self.is_poll = true;
        Ok(Action::Native)
    }

    /// Translates a process ID, a thread ID or a negated process group ID for the real kernel.
    pub fn real_id(&self, id: i32) -> Result<i32, SyscallError> {
        match self.kernel.ids.to_real(id) {
            None if self.kernel.options.machine.has_process(id.wrapping_abs()) => Err(unsupported(
                format_args!("calls {} for a process of another node", self.name()),
            )),
            // Pass any other ID on unchanged. It is either a real ID, or the virtual ID of an exited thread,
            // which the real kernel rejects because it is above the highest possible process ID.
            real => Ok(real.unwrap_or(id)),
        }
    }

    pub fn virtual_id(&self, real: i64) -> i64 {
        self.kernel.ids.to_virtual(real as i32).into()
    }

    /// Returns a copy of one of the process's descriptors.
    pub fn descriptor(&mut self, fd: i32) -> Result<Rc<OwnedFd>, SyscallError> {
        Ok(self.kernel.descriptor(self.tid, fd)?.ok_or(Errno::EBADF)?)
    }

    /// Returns the deadline for a relative timeout, which counts from the first attempt.
    pub fn deadline_after(&mut self, timeout: Option<u64>) -> u64 {
        let deadline = timeout.map_or(NEVER, |timeout| self.now().saturating_add(timeout));
        *self.pending().deadline.get_or_insert(deadline)
    }

    /// Replaces the thread's signal mask while the call waits, unless `sigmask` is null.
    pub fn set_sigmask(
        &mut self,
        sigmask: Ptr<Sigset>,
        sigsetsize: u64,
    ) -> Result<(), SyscallError> {
        if !sigmask.is_null() && sigsetsize != size_of::<Sigset>() as u64 {
            return Err(Errno::EINVAL.into());
        }
        self.pending().sigmask = self
            .memory()
            .read_optional(sigmask)?
            .map(|mask| mask & !Sigset::UNBLOCKABLE);
        Ok(())
    }

    /// Returns whether a signal may interrupt the call before it blocks.
    pub fn may_be_interrupted(&mut self) -> bool {
        self.thread().is_signalled || self.pending().sigmask.is_some()
    }

    /// Blocks the thread, unless the deadline has passed or a signal is pending.
    pub fn wait(
        &mut self,
        deadline: u64,
        condition: impl FnOnce(&mut Self) -> Result<Wait, SyscallError>,
    ) -> Result<Wakeup, SyscallError> {
        self.wait_until(deadline, deadline, condition)
    }

    /// Like [`SystemCall::wait`], but also wakes the thread at `retry_at` to try the system call again.
    pub fn wait_until(
        &mut self,
        deadline: u64,
        retry_at: u64,
        condition: impl FnOnce(&mut Self) -> Result<Wait, SyscallError>,
    ) -> Result<Wakeup, SyscallError> {
        if deadline <= self.now() {
            self.is_poll = self.is_first_attempt();
            return Ok(Wakeup::TimedOut);
        }
        if self.may_be_interrupted() {
            self.thread().is_signalled = false;
            if let Some(has_handler) = self.kernel.interruption(self.tid) {
                self.thread().restart = (!has_handler).then_some((self.registers, deadline));
                return Ok(Wakeup::Interrupted);
            }
        }
        let (wait, epoch) = (condition(self)?, self.kernel.epoch);
        let pending = self.pending();
        (
            pending.is_first_attempt,
            pending.blocked_at,
            pending.readiness,
        ) = (false, epoch, None);
        self.kernel
            .enqueue(self.tid, State::Blocked(wait), retry_at);
        Err(SyscallError::Blocked)
    }

    /// Builds a wait condition that holds once any of the descriptors is ready.
    pub fn watch(&mut self, interests: &[Interest]) -> Result<Wait, SyscallError> {
        if self.kernel.has_signalfd {
            return Ok(Wait::Activity);
        }
        self.copy_all(interests).map(Wait::Descriptors)
    }

    fn copy_all(&mut self, interests: &[Interest]) -> Result<Vec<WatchedDescriptor>, SyscallError> {
        interests
            .iter()
            .map(|&(fd, events)| {
                Ok(WatchedDescriptor {
                    file: self.descriptor(fd)?,
                    events,
                })
            })
            .collect()
    }

    /// Returns whether one of the descriptors is ready, or is not open.
    pub fn is_ready(&mut self, interests: &[Interest]) -> Result<bool, SyscallError> {
        let epoch = self.kernel.epoch;
        if let Some((_, is_ready)) = self.pending().readiness.filter(|(at, _)| *at == epoch) {
            return Ok(is_ready);
        }
        if self.kernel.has_signalfd {
            return self.poll_in_tracee(interests);
        }
        match self.copy_all(interests) {
            Ok(watches) => Ok(
                descriptor::ready(watches.iter().map(WatchedDescriptor::request)).contains(&true),
            ),
            Err(SyscallError::Failed(_)) => Ok(true),
            Err(error) => Err(error),
        }
    }

    fn poll_in_tracee(&mut self, interests: &[Interest]) -> Result<bool, SyscallError> {
        let fds: Vec<Pollfd> = interests
            .iter()
            .map(|&(fd, events)| Pollfd {
                fd,
                events: events.bits(),
                revents: 0,
            })
            .collect();
        let address = self.tracee.scratch(&fds)?;
        if self.inject(
            Sysno::ppoll,
            [address.0, fds.len() as u64, self.tracee.zeros(), 0, 0, 0],
        )? == 0
        {
            return Ok(false);
        }
        let fds = self.memory().read_slice(address, fds.len())?;
        Ok(fds
            .iter()
            .any(|fd| fd.revents & (fd.events | PollFlags::NVAL.bits()) != 0))
    }
}
