//! The state of a thread.

use nix::unistd::Pid;

use super::polling::PollCount;
use crate::disk::FileId;
use crate::platform::arch::Registers;
use crate::platform::clock::NEVER;
use crate::platform::descriptor::WatchedDescriptor;
use crate::platform::syscall::types::Sigset;

/// The affinity mask of the simulated machine's two CPUs. With only one, many runtimes would start a single
/// worker thread, and programs that work on any laptop would deadlock.
pub const ALL_CPUS: u64 = 0b11;

/// A traced thread.
#[derive(Debug)]
pub struct Thread {
    pub tid: Pid,
    pub pid: Pid,
    pub state: State,
    /// The system call at whose entry the thread is held.
    pub call: Option<PendingCall>,
    /// The simulated time at which the thread's wait times out, or `NEVER`.
    pub deadline: u64,
    /// The position in the run queue, or in the wait queue.
    pub sequence: u64,
    /// Whether the thread has yielded, and so runs only when no other thread is runnable.
    pub has_yielded: bool,
    pub polls: PollCount,
    /// Whether a signal may be pending that this thread must take.
    pub is_signalled: bool,
    /// The number and first argument of a call that slept in the real kernel, if the tracer has sent SIGSTOP to
    /// interrupt it.
    pub interrupted_call: Option<(i64, u64)>,
    /// The registers and deadline of a system call that a signal without a handler interrupted. Linux
    /// restarts such a call, and the restarted call keeps this deadline.
    pub restart: Option<(Registers, u64)>,
    pub cpu_time: u64,
    pub affinity: u64,
    /// The file descriptor of the thread's last `epoll_wait`, cached as known to be an epoll instance.
    pub last_epoll_fd: Option<i32>,
    /// The site at which the thread was stalled, until it runs again.
    pub stalled_at: Option<usize>,
    /// Whether the thread yields each time it wakes, from a stall until the program is next idle.
    pub is_lagging: bool,
}

#[derive(Debug)]
pub enum State {
    Runnable(Resume),
    /// At most one thread is running.
    Running,
    Blocked(Wait),
    /// The thread is busy-waiting, and is paused until its time step has passed or input arrives.
    Throttled(Resume),
    /// Held at a breakpoint until its deadline. Signals stay pending, as for a thread that has lost its processor.
    Stalled,
    /// The process is held before its first instruction, for the time that it would take to start.
    Starting,
    /// The thread waits until this child calls `execve` or exits.
    Vforked(Pid),
    /// Stopped by a signal, until SIGCONT.
    Stopped,
    /// The process's main thread has exited, but other threads still run.
    Zombie,
}

/// How a runnable thread continues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resume {
    /// Resumes from its ptrace-stop. The kernel executes any pending system call.
    Continue,
    /// The pending system call is skipped, and returns this value.
    Return(i64),
    /// The handler of the pending system call runs again.
    Retry,
    /// Resumes in the middle of `clone`, which returns this virtual process ID.
    FinishClone(i32),
}

/// What ends a wait, besides its deadline and a signal.
#[derive(Debug)]
pub enum Wait {
    Nothing,
    Futex(FutexWait),
    Descriptors(Vec<WatchedDescriptor>),
    /// A state change of a child process.
    Child,
    /// One of these signals becomes pending, even if it is blocked.
    Signals(Sigset),
    /// A condition that the tracer cannot watch, such as a file lock. The system call is retried whenever
    /// another thread has run or I/O has happened.
    Activity,
}

#[derive(Debug)]
pub struct FutexWait {
    pub key: FutexKey,
    pub bitset: u32,
    /// The address of the futex word.
    pub address: u64,
    pub value: u32,
}

/// Identifies a futex, as the kernel's `union futex_key` does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FutexKey {
    /// A futex used with `FUTEX_PRIVATE_FLAG`, identified by process and address.
    Private(Pid, u64),
    /// A futex in private memory, used without `FUTEX_PRIVATE_FLAG`. Identified by process and address.
    Anonymous(Pid, u64),
    /// A futex in shared memory, identified by the mapped file and the offset in it.
    Shared(FileId, u64),
}

/// A system call that has not completed. Its handler may run several times.
#[derive(Debug)]
pub struct PendingCall {
    pub registers: Registers,
    pub is_first_attempt: bool,
    /// When the call times out.
    pub deadline: Option<u64>,
    /// Whether the deadline is an absolute time of `CLOCK_REALTIME`.
    pub follows_wall_clock: bool,
    /// The signal mask that replaces the thread's during the call.
    pub sigmask: Option<Sigset>,
    /// The bytes that a read or write has already transferred.
    pub transferred: u64,
    /// Whether the call first ran untraced and blocked in the real kernel, until the tracer interrupted it.
    pub has_slept: bool,
    /// Whether the call is a plain read of a pipe, which the kernel completes once the pipe is readable.
    pub is_reading_pipe: bool,
    /// The process that holds the record lock for which the call waits.
    pub lock_holder: Option<Pid>,
    /// The file descriptor of a named pipe that this `open` has already opened while it waits for a writer.
    pub opened_fd: Option<i64>,
    /// The value of the activity counter `Kernel::epoch` when the call blocked.
    pub blocked_at: u64,
    /// The cached result of polling the call's file descriptors: the `Kernel::epoch` for which it is valid,
    /// and whether any was ready.
    pub readiness: Option<(u64, bool)>,
}

impl PendingCall {
    pub fn new(registers: Registers) -> PendingCall {
        PendingCall {
            registers,
            is_first_attempt: true,
            deadline: None,
            follows_wall_clock: false,
            sigmask: None,
            transferred: 0,
            has_slept: false,
            is_reading_pipe: false,
            lock_holder: None,
            opened_fd: None,
            blocked_at: 0,
            readiness: None,
        }
    }
}

impl Thread {
    pub fn new(tid: Pid, pid: Pid) -> Thread {
        Thread {
            tid,
            pid,
            state: State::Runnable(Resume::Continue),
            call: None,
            deadline: NEVER,
            sequence: 0,
            has_yielded: false,
            polls: PollCount::default(),
            is_signalled: false,
            interrupted_call: None,
            restart: None,
            cpu_time: 0,
            affinity: ALL_CPUS,
            last_epoll_fd: None,
            stalled_at: None,
            is_lagging: false,
        }
    }

    pub fn is_runnable(&self) -> bool {
        matches!(self.state, State::Runnable(_))
    }

    pub fn watches(&self) -> &[WatchedDescriptor] {
        match &self.state {
            State::Blocked(Wait::Descriptors(watches)) => watches,
            _ => &[],
        }
    }

    pub fn futex(&self) -> Option<&FutexWait> {
        match &self.state {
            State::Blocked(Wait::Futex(futex)) => Some(futex),
            _ => None,
        }
    }
}
