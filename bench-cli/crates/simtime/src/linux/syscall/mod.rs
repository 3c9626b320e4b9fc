//! Traced system calls: [`table`] classifies them, and a module for each family has their handlers.
//!
//! A handler has the arguments of its man page. If the call must wait, [`SystemCall::wait`] fails with
//! [`SyscallError::Blocked`], and the handler runs again from the start when the thread wakes. Wherever it can,
//! a handler lets the real kernel do the work, in a form that cannot block.

mod call;
mod disk;
mod fifo;
mod file;
pub mod format;
mod futex;
mod io;
mod poll;
mod process;
mod random;
mod signal;
mod socket;
mod splice;
pub mod table;
mod time;
mod timer;
pub mod types;

use nix::errno::Errno;
use nix::unistd::Pid;
use syscalls::Sysno;

pub use self::call::SystemCall;
use self::call::Wakeup;
use super::kernel::thread::Resume;
use super::kernel::{Kernel, Next};
use super::tracee::{self, TraceError};

type SyscallResult = Result<Action, SyscallError>;

/// How a system call completes.
pub enum Action {
    /// The real kernel executes the call unchanged.
    Native,
    Return(i64),
    /// The thread yields to the others, and then the call's handler runs again.
    Retry,
    /// A signal is pending. `sigmask` is the address of the mask that applies while it is delivered, or 0.
    Interrupt {
        restart: Restart,
        sigmask: u64,
    },
    /// The thread no longer exists.
    Gone,
}

/// Whether Linux restarts a system call that a signal interrupted; see signal(7). The values are Linux's
/// `EINTR`, `ERESTARTSYS`, `ERESTARTNOINTR` and `ERESTARTNOHAND`.
#[derive(Clone, Copy)]
pub enum Restart {
    Never = 4,
    /// Restarted unless a signal handler without `SA_RESTART` runs.
    IfRequested = 512,
    Always = 513,
    /// Restarted unless any signal handler runs.
    WithoutHandler = 514,
}

impl From<Restart> for Action {
    fn from(restart: Restart) -> Action {
        Action::Interrupt {
            restart,
            sigmask: 0,
        }
    }
}

/// Why a handler returns early.
pub enum SyscallError {
    /// The call fails with this error.
    Failed(Errno),
    /// The thread is blocked.
    Blocked,
    Trace(TraceError),
}

impl From<Errno> for SyscallError {
    fn from(errno: Errno) -> SyscallError {
        SyscallError::Failed(errno)
    }
}

impl From<TraceError> for SyscallError {
    fn from(error: TraceError) -> SyscallError {
        SyscallError::Trace(error)
    }
}

/// Returns the error for an operation that is not simulated. `what` is a phrase such as "calls ptrace".
fn unsupported(what: impl std::fmt::Display) -> SyscallError {
    TraceError::Unsupported(format!("it {what}, which is not simulated")).into()
}

/// Runs the handler of the running thread's pending call.
pub fn handle(kernel: &mut Kernel, tid: Pid) -> Result<Next, TraceError> {
    let mut call = SystemCall::new(kernel, tid);
    let resume = match table::dispatch(&mut call) {
        Ok(Action::Native) => Resume::Continue,
        Ok(Action::Return(result)) => Resume::Return(result),
        Err(SyscallError::Failed(errno)) => Resume::Return(-(errno as i64)),
        Ok(Action::Retry) => {
            (call.pending().is_first_attempt, call.is_poll) = (false, true);
            Resume::Retry
        }
        Ok(Action::Interrupt { restart, sigmask }) => return interrupt(call, restart, sigmask),
        Ok(Action::Gone) | Err(SyscallError::Blocked) => return Ok(Next::Schedule),
        Err(SyscallError::Trace(error)) => return Err(error),
    };
    let is_poll = call.is_poll;
    kernel.charge(tid);
    if is_poll {
        kernel.yield_thread(tid, resume);
    } else if kernel.has_new_signals() {
        // Return to the scheduler, which assigns the new signals to threads before this one can take them.
        kernel.wake(tid, resume);
        kernel.thread(tid).sequence = 0;
    } else {
        return kernel.prepare_resume(tid, resume);
    }
    Ok(Next::Schedule)
}

/// Interrupts a blocked call for a pending signal. The real kernel then delivers the signal, and either
/// restarts the call or fails it with `EINTR`, as `restart` specifies.
fn interrupt(call: SystemCall, restart: Restart, sigmask: u64) -> Result<Next, TraceError> {
    // Replace the call with a `ppoll` that returns at once. Interrupted by the pending signal, `ppoll` keeps
    // `sigmask` in effect until the signal has been delivered, as the original call would.
    // It ignores its first argument, which must stay: aarch64 may restart the call with this value.
    let first = call.registers.arguments()[0];
    call.registers
        .with_call(Sysno::ppoll, [first, 0, call.tracee.zeros(), sigmask, 8, 0])
        .set(call.tid)?;
    tracee::step_syscall(call.tid)?;
    call.registers
        .with_result(-(restart as i64))
        .set(call.tid)?;
    call.kernel.trace_result(call.tid, -(restart as i64));
    call.kernel.prepare_resume(call.tid, Resume::Continue)
}
