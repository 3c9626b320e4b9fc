//! The part of the kernel that is simulated: which thread runs, what it waits for, and when it wakes.

mod buffering;
pub mod ids;
mod lifecycle;
mod polling;
mod progress;
mod scheduler;
mod signals;
mod spinning;
mod stall_queue;
mod stalls;
mod stops;
pub mod thread;
pub mod timers;
mod trace;
mod waking;
mod wall_clock;

use std::collections::{HashMap, HashSet};
use std::io;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::process::{Command, ExitStatus};
use std::rc::Rc;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::SeedableRng as _;
use nix::errno::Errno;
use nix::sys::ptrace;
use nix::unistd::Pid;
use rustix::time::{ClockId, clock_gettime};
use syscalls::Sysno;

use self::buffering::Buffering;
use self::ids::Ids;
pub use self::lifecycle::TracedProcess;
use self::progress::BusyPeriod;
use self::stall_queue::StallQueue;
pub use self::stops::Next;
use self::thread::Thread;
use self::timers::ProcessTimer;
use self::trace::Trace;
use self::waking::Waking;
use super::clock::{Clock, SECOND};
use super::stdio::Stdio;
use super::syscall::table::Profile;
use super::syscall_buffer::SyscallBuffer;
use super::tracee::{self, TraceError, Tracee};
use super::watchdog::Watchdog;
use super::{descriptor, obstacle, runtimes, scm_rights, sys};
use crate::disk::FileId;
use crate::{LaunchOptions, Shortcut, SimulationError, StallEvent, shortcut, trace_folder};

/// The simulated kernel of one program.
pub struct Kernel {
    pub options: LaunchOptions,
    pub clock: Clock,
    pub stdio: Stdio,
    /// All threads in order of creation, so a process's main thread comes before its other threads.
    pub threads: Vec<Thread>,
    pub processes: Vec<TracedProcess>,
    pub timers: Vec<ProcessTimer>,
    pub ids: Ids,
    /// The source of the program's random bytes. Scheduling decisions do not draw from it.
    pub random: ChaCha8Rng,
    /// The addresses of the program's Unix domain sockets.
    pub bound_addresses: Vec<Vec<u8>>,
    /// The named pipes that the program has opened for reading.
    pub fifos_with_reader: HashSet<FileId>,
    /// The files that the program has opened for reading and writing, and has not read. Logs are often opened so.
    pub unread_files: HashMap<FileId, PathBuf>,
    /// The path in the program's last call of `mkdir`.
    pub last_mkdir: Vec<u8>,
    /// Whether the program has created a signalfd. If so, threads poll their own file descriptors, since a
    /// signalfd polled by the tracer would show the tracer's signals.
    pub has_signalfd: bool,
    /// Whether the program has called `splice` or a sibling, which can fill a pipe with a few bytes.
    pub has_spliced: bool,
    /// How many more stdout writes and file changes the program may make before it is killed.
    pub outputs_left: Option<u64>,
    pub refusal: Option<RefusedCall>,
    pub stalls: StallQueue,
    pub stall_events: Vec<StallEvent>,
    /// The exit status of the first process.
    pub status: Option<ExitStatus>,
    /// A counter that grows whenever a file descriptor's readiness may have changed, for example because a
    /// thread ran or the tracer did I/O. A poll result is valid as long as the counter stays the same.
    pub epoch: u64,
    /// `epoch` and `sequence` at the last poll of the descriptors. While both stay, so does its result.
    polled_at: Option<(u64, u64)>,
    /// Reused by each poll.
    poll_results: Vec<bool>,
    root: Pid,
    /// The simulated time that the caller last passed to `run`. `clock` may be slightly ahead, since each
    /// clock read advances it.
    now: u64,
    /// A counter that numbers threads as they enter the run queue or a wait queue, to keep both in FIFO
    /// order.
    sequence: u64,
    /// The number of random scheduling decisions since `now` last advanced.
    decisions: u64,
    /// The simulated time up to which the running thread's CPU time has been accounted.
    charged_until: u64,
    busy: BusyPeriod,
    /// Mapped when it is first used.
    syscall_buffer: Option<SyscallBuffer>,
    buffering: Buffering,
    waking: Waking,
    trace: Option<Trace>,
    watchdog: Rc<Watchdog>,
}

/// A call that the tracer failed with `ENOSYS` although the real kernel has it. Most programs have a
/// fallback.
#[derive(Clone, Copy, Debug)]
pub struct RefusedCall {
    pub call: Sysno,
    pub tid: Pid,
    /// Whether the program has written to stdout since the call failed.
    pub is_answering: bool,
}

impl Kernel {
    /// Starts a program, and holds it before its first instruction.
    pub fn start(mut command: Command, options: LaunchOptions) -> Result<Kernel, SimulationError> {
        crate::ensure_valid_environment()
            .map_err(|reason| SimulationError::Start(io::Error::other(reason)))?;
        let trace = options
            .machine
            .open_trace(options.index)
            .map_err(SimulationError::Start)?
            .map(Trace::new);
        // The size of the environment affects a program's addresses, and so could change the run under inspection.
        command
            .env_remove(shortcut::VARIABLE)
            .env_remove(trace_folder::VARIABLE);
        obstacle::check_kernel().map_err(SimulationError::NotSimulated)?;
        let watchdog = Watchdog::current().map_err(|error| SimulationError::Start(error.into()))?;
        let clock = Clock::new(options.now, options.machine.start_date())
            .map_err(SimulationError::Start)?;
        let stdio = Stdio::new(&mut command).map_err(SimulationError::Start)?;
        let is_go = options.machine.allows(Shortcut::GoStdin)
            && runtimes::is_known_go(options.machine.behind_relay(command.get_program().as_ref()));
        let tracks_disk = options.machine.disk().is_some();
        let profile = Profile {
            is_go,
            counts_outputs: options.counts_outputs,
            tracks_disk,
        };
        runtimes::set_environment(&mut command, &options);
        crate::inherit_only_stdio(&mut command);
        sys::trace(&mut command);
        // Record the real start time from the coarse clock, which Linux also uses for file timestamps.
        let real = clock_gettime(ClockId::RealtimeCoarse);
        options.machine.add_program(
            options.index,
            i128::from(real.tv_sec) * i128::from(SECOND) + i128::from(real.tv_nsec),
        );
        let fork = descriptor::guard_fork();
        let root = Pid::from_raw(command.spawn().map_err(spawn_error)?.id() as i32);
        // Close our copies of the child's pipe ends, which `command` still holds.
        drop(command);
        let mut kernel = Kernel {
            ids: Ids::new(options.seed),
            random: ChaCha8Rng::seed_from_u64(options.seed),
            now: options.now,
            charged_until: options.now,
            busy: BusyPeriod::default(),
            syscall_buffer: None,
            buffering: Buffering::default(),
            waking: Waking::default(),
            options,
            clock,
            stdio,
            threads: Vec::new(),
            processes: Vec::new(),
            timers: Vec::new(),
            bound_addresses: Vec::new(),
            fifos_with_reader: HashSet::new(),
            unread_files: HashMap::new(),
            last_mkdir: Vec::new(),
            has_signalfd: false,
            has_spliced: false,
            outputs_left: None,
            refusal: None,
            stalls: StallQueue::default(),
            stall_events: Vec::new(),
            status: None,
            epoch: 0,
            polled_at: None,
            poll_results: Vec::new(),
            root,
            sequence: 0,
            decisions: 0,
            trace,
            watchdog,
        };
        // The first process stops after `execve`, because of `PTRACE_TRACEME`.
        let stop = tracee::expect_stop(root);
        drop(fork);
        stop.and_then(|_| kernel.attach(profile)).map_err(|error| {
            kernel.kill_process(root);
            match error {
                TraceError::Unsupported(reason) => SimulationError::NotSimulated(reason),
                TraceError::Killed(_) => {
                    SimulationError::Start(io::Error::other("it was killed as it started"))
                }
            }
        })?;
        Ok(kernel)
    }

    /// Takes control of the first process.
    fn attach(&mut self, profile: Profile) -> Result<(), TraceError> {
        use ptrace::Options as O;
        let events = O::PTRACE_O_TRACECLONE
            | O::PTRACE_O_TRACEFORK
            | O::PTRACE_O_TRACEVFORK
            | O::PTRACE_O_TRACEEXEC;
        ptrace::setoptions(
            self.root,
            events | O::PTRACE_O_TRACESECCOMP | O::PTRACE_O_TRACESYSGOOD | O::PTRACE_O_EXITKILL,
        )?;
        self.add_process(TracedProcess::new(self.root));
        self.add_thread(Thread::new(self.root, self.root));
        self.load_image(self.root, Some(profile))
    }

    pub fn write_input(&mut self, bytes: &[u8]) {
        self.stdio.write(bytes);
        self.epoch += 1;
        self.refusal.take_if(|refusal| refusal.is_answering);
        self.on_input();
    }

    pub fn find_thread(&mut self, tid: Pid) -> Option<&mut Thread> {
        self.threads.iter_mut().find(|thread| thread.tid == tid)
    }

    pub fn thread(&mut self, tid: Pid) -> &mut Thread {
        self.find_thread(tid).expect("a live thread")
    }

    pub fn find_process(&mut self, pid: Pid) -> Option<&mut TracedProcess> {
        self.processes.iter_mut().find(|process| process.pid == pid)
    }

    pub fn process(&mut self, pid: Pid) -> &mut TracedProcess {
        self.find_process(pid).expect("a live process")
    }

    pub fn tracee(&mut self, tid: Pid) -> Tracee {
        let pid = self.thread(tid).pid;
        Tracee {
            tid,
            code: self.process(pid).code,
        }
    }

    /// Returns a copy of a descriptor, or `None` if it is not open. The first copy needs the help of `tid`, and is
    /// `None` too unless that thread is held in a system call.
    pub fn descriptor(&mut self, tid: Pid, fd: i32) -> Result<Option<Rc<OwnedFd>>, TraceError> {
        let pid = self.thread(tid).pid;
        if let Some(copy) = self.process(pid).descriptors.get(fd) {
            return Ok(Some(copy));
        }
        let Some(registers) = self.thread(tid).call.as_ref().map(|call| call.registers) else {
            return Ok(None);
        };
        let copy = scm_rights::copy(self.tracee(tid), pid, registers, fd)?;
        Ok(copy.map(|copy| self.process(pid).descriptors.insert(fd, copy)))
    }

    /// Adds the simulated time since the last call to the CPU-time clocks of the running thread.
    pub fn charge(&mut self, tid: Pid) {
        let now = self.clock.now();
        let spent = now.saturating_sub(std::mem::replace(&mut self.charged_until, now));
        self.add_cpu_time(tid, spent);
    }

    /// Publishes the running thread's CPU number and CPU-time clocks to the patched vDSO.
    pub fn switch_to(&mut self, tid: Pid) {
        self.charge(tid);
        let Thread {
            pid,
            affinity,
            cpu_time,
            ..
        } = *self.thread(tid);
        let process_time = self.process(pid).cpu_time;
        self.clock
            .switch_to(affinity.trailing_zeros(), [process_time, cpu_time]);
    }

    fn add_cpu_time(&mut self, tid: Pid, spent: u64) {
        let thread = self.thread(tid);
        thread.cpu_time += spent;
        let pid = thread.pid;
        self.process(pid).cpu_time += spent;
    }
}

impl Drop for Kernel {
    fn drop(&mut self) {
        self.kill();
    }
}

fn spawn_error(error: io::Error) -> SimulationError {
    match error.raw_os_error().map(Errno::from_raw) {
        Some(sys::PTRACE_REFUSED) => SimulationError::NotSimulated(obstacle::to_ptrace()),
        Some(sys::PTRACE_MISSING) => SimulationError::NotSimulated(obstacle::EMULATION.to_owned()),
        _ => SimulationError::Start(error),
    }
}
