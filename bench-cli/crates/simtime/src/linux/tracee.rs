//! Control of one traced thread: its stops, and system calls that the tracer injects.

use std::time::{Duration, Instant};

use bytemuck::Pod;
use nix::errno::Errno;
use nix::libc;
use nix::sys::ptrace;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use rustix::process::{WaitOptions, WaitStatus, waitpid};
use syscalls::Sysno;

use super::arch::{self, Registers};
use super::clock::WAITERS_OFFSET;
use super::memory::{Memory, Ptr};
use super::procfs::{self, Activity};
use super::slowdown::scaled;
use super::sys;
use super::syscall::types::Sigset;

/// How long an untraced or injected system call may sleep in the real kernel, for example on a network file
/// system, before the simulation ends because the call blocks.
pub const MAX_SLEEP: Duration = Duration::from_millis(500);

/// A state change of a thread, as `waitpid` reports it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaitEvent {
    /// The entry of a call that the filter traces.
    Seccomp,
    /// The entry or exit of a call, after `PTRACE_SYSCALL`.
    Syscall,
    Clone,
    Vfork,
    Exec,
    /// A signal-delivery-stop or a group-stop.
    Signal(i32),
    /// The thread has ended, with this wait status.
    Exited(i32),
    /// The thread ID no longer exists: the thread called `execve`, and now has the main thread's ID.
    Vanished,
}

impl From<WaitStatus> for WaitEvent {
    fn from(status: WaitStatus) -> WaitEvent {
        let Some(signal) = status.stopping_signal() else {
            return WaitEvent::Exited(status.as_raw());
        };
        match status.as_raw() >> 16 {
            libc::PTRACE_EVENT_SECCOMP => WaitEvent::Seccomp,
            libc::PTRACE_EVENT_CLONE | libc::PTRACE_EVENT_FORK => WaitEvent::Clone,
            libc::PTRACE_EVENT_VFORK => WaitEvent::Vfork,
            libc::PTRACE_EVENT_EXEC => WaitEvent::Exec,
            _ if signal == libc::SIGTRAP | 0x80 => WaitEvent::Syscall,
            _ => WaitEvent::Signal(signal),
        }
    }
}

/// Why the tracer cannot go on with a thread.
#[derive(Debug)]
pub enum TraceError {
    /// The thread was killed. Holds its wait status if that has been collected.
    Killed(Option<i32>),
    /// The program cannot be simulated, for this reason.
    Unsupported(String),
}

impl From<Errno> for TraceError {
    fn from(errno: Errno) -> TraceError {
        match errno {
            Errno::ESRCH => TraceError::Killed(None),
            _ => TraceError::Unsupported(format!("tracing it failed: {}", errno.desc())),
        }
    }
}

impl TraceError {
    pub fn blocked_in(number: i64) -> TraceError {
        TraceError::Unsupported(format!(
            "it blocks in {}, which is not simulated",
            call_name(number)
        ))
    }
}

pub fn call_name(number: i64) -> String {
    Sysno::new(number as usize).map_or_else(
        || format!("system call {number}"),
        |call| call.name().to_owned(),
    )
}

/// Waits for a thread's next stop. Returns `None` if the watchdog interrupted the wait.
pub fn wait(tid: Pid) -> Option<WaitEvent> {
    wait_with(tid, WaitOptions::empty())
}

pub fn try_wait(tid: Pid) -> Option<WaitEvent> {
    wait_with(tid, WaitOptions::NOHANG)
}

fn wait_with(tid: Pid, options: WaitOptions) -> Option<WaitEvent> {
    let options = options | WaitOptions::from_bits_retain(libc::__WALL as u32);
    match waitpid(rustix::process::Pid::from_raw(tid.as_raw()), options) {
        Ok(changed) => changed.map(|(_, status)| status.into()),
        Err(rustix::io::Errno::INTR) => None,
        Err(_) => Some(WaitEvent::Vanished),
    }
}

/// Waits for a ptrace-stop that the thread reaches without help from other threads. Fails if the thread dies
/// or blocks instead.
pub fn expect_stop(tid: Pid) -> Result<WaitEvent, TraceError> {
    let mut asleep_since = None;
    loop {
        match wait(tid) {
            Some(WaitEvent::Exited(status)) => return Err(TraceError::Killed(Some(status))),
            Some(WaitEvent::Vanished) => return Err(TraceError::Killed(None)),
            Some(stop) => return Ok(stop),
            None => match procfs::activity(tid) {
                // A dead main thread: `waitpid` would not report it until all other threads are reaped.
                Activity::Dead => return Err(TraceError::Killed(None)),
                Activity::Sleeping(number, _) => {
                    if asleep_since.get_or_insert_with(Instant::now).elapsed() > scaled(MAX_SLEEP) {
                        return Err(TraceError::blocked_in(number));
                    }
                }
                Activity::Running | Activity::Stopped => asleep_since = None,
            },
        }
    }
}

/// Resumes a thread until it enters or leaves a system call.
pub fn step_syscall(tid: Pid) -> Result<(), TraceError> {
    loop {
        ptrace::syscall(tid, None)?;
        match expect_stop(tid)? {
            WaitEvent::Syscall => return Ok(()),
            WaitEvent::Seccomp => {}
            stop => return Err(unexpected(stop)),
        }
    }
}

/// Executes instructions that are not system calls, one at a time, until `outcome` returns a value. Signals stay
/// pending meanwhile.
pub fn step_until<T>(
    tid: Pid,
    mut outcome: impl FnMut() -> Result<Option<T>, TraceError>,
) -> Result<T, TraceError> {
    with_signals_blocked(tid, || {
        // A trap while SIGTRAP is blocked would reset its disposition.
        sys::set_signal_mask(tid, !Sigset::from_signals(&[libc::SIGTRAP]))?;
        loop {
            ptrace::step(tid, None)?;
            match expect_stop(tid)? {
                WaitEvent::Signal(libc::SIGTRAP) => {}
                stop => return Err(unexpected(stop)),
            }
            if let Some(value) = outcome()? {
                return Ok(value);
            }
        }
    })
}

fn unexpected(stop: WaitEvent) -> TraceError {
    TraceError::Unsupported(format!("it was stopped from outside ({stop:?})"))
}

/// A traced thread whose process has the tracer's code and shared memory mapped, so that system calls can be
/// injected into it.
#[derive(Clone, Copy, Debug)]
pub struct Tracee {
    pub tid: Pid,
    /// The address of [`arch::CODE`]. The shared memory follows it.
    pub code: u64,
}

/// The layout of the shared memory: the clock comes first, then 64 zero bytes at this offset, then the
/// area for copying a descriptor, and then scratch space for the arguments of other injected system calls.
const ZEROS_OFFSET: u64 = 64;
const TRANSFER_OFFSET: u64 = 128;
pub const TRANSFER_SIZE: u64 = 128;
const SCRATCH_OFFSET: u64 = TRANSFER_OFFSET + TRANSFER_SIZE;

impl Tracee {
    pub fn memory(self) -> Memory {
        Memory(self.tid)
    }

    /// Returns the address of 64 zero bytes, such as a timeout of zero.
    pub fn zeros(self) -> u64 {
        self.code + arch::CODE_SIZE + ZEROS_OFFSET
    }

    pub fn transfer_area(self) -> u64 {
        self.code + arch::CODE_SIZE + TRANSFER_OFFSET
    }

    /// Copies an argument of an injected call into the process, where it stays until the next such copy.
    pub fn scratch<T: Pod>(self, values: &[T]) -> Result<Ptr<T>, TraceError> {
        if size_of_val(values) as u64 > WAITERS_OFFSET - SCRATCH_OFFSET {
            return Err(Errno::E2BIG.into());
        }
        let pointer = Ptr::new(self.code + arch::CODE_SIZE + SCRATCH_OFFSET);
        self.memory().write_slice(pointer, values)?;
        Ok(pointer)
    }

    /// Executes a system call in a thread that is in a seccomp stop with these registers. Afterwards the
    /// thread is in such a stop again, with the same registers. Returns the raw result.
    pub fn inject(
        self,
        registers: Registers,
        number: Sysno,
        arguments: [u64; 6],
    ) -> Result<i64, TraceError> {
        let result = self.run_to_trap(registers.with_call(number, arguments), registers)?;
        registers.set(self.tid)?;
        Ok(result)
    }

    /// Moves a thread from any other stop into a seccomp stop. The caller sets its registers afterwards.
    pub fn enter_seccomp_stop(self, registers: Registers) -> Result<(), TraceError> {
        self.run_to_trap(registers.skipped(0), registers).map(drop)
    }

    fn run_to_trap(self, registers: Registers, original: Registers) -> Result<i64, TraceError> {
        with_signals_blocked(self.tid, || {
            registers
                .returning_to_trap(self.code + arch::TRAP_OFFSET, original)
                .set(self.tid)?;
            let mut has_stop_signal = false;
            loop {
                sys::resume(self.tid, 0)?;
                match expect_stop(self.tid)? {
                    WaitEvent::Seccomp => break,
                    // SIGSTOP cannot be blocked, so it is discarded here and sent again later.
                    WaitEvent::Signal(libc::SIGSTOP) => has_stop_signal = true,
                    stop => return Err(unexpected(stop)),
                }
            }
            if has_stop_signal {
                kill(self.tid, Signal::SIGSTOP)?;
            }
            let trapped = Registers::get(self.tid)?;
            debug_assert_eq!(trapped.number(), i64::from(Sysno::sched_yield.id()));
            Ok(trapped.arguments()[1] as i64)
        })
    }
}

/// Runs `action` with all signals of the thread blocked, so that no signal handler runs while the tracer
/// injects system calls.
pub fn with_signals_blocked<T>(
    tid: Pid,
    action: impl FnOnce() -> Result<T, TraceError>,
) -> Result<T, TraceError> {
    let mask = sys::signal_mask(tid)?;
    sys::set_signal_mask(tid, Sigset::FULL)?;
    let result = action()?;
    sys::set_signal_mask(tid, mask)?;
    Ok(result)
}
