//! Shortcuts for language runtimes. They make a run faster, and [`Shortcut`] switches those for Go off.
//!
//! Ruby's timer thread and its `SIGVTALRM` timer need none. The JVM gets no directory for its performance
//! counters; see [`is_denied`]. .NET and Erlang get [`ENVIRONMENT`]. The others are for Go:
//!
//! - The runtime's monitor thread, `sysmon`, wakes every 20 µs to 10 ms. It has work only while another thread
//!   holds a processor outside the scheduler, so it sleeps on at all other times.
//! - `GOMAXPROCS` is 1 unless the user has set it, while `runtime.NumCPU` is 2. Only one thread runs at a time
//!   anyway, and waking a second one for each goroutine makes a run 1.7 times as expensive.
//! - Goroutines start with a stack of [`STACK_SIZE`]. Maelstrom's library starts one for each message, and growing
//!   their stacks would take a sixth of the node's time.
//! - Standard input is made non-blocking if the program reads it through `os.Stdin`. The runtime then waits for
//!   it with epoll, holds no processor, and its reads need not be traced. A program can notice this one, for
//!   example through a second `os.File` for descriptor 0; see [`on_status_flags`].
//! - On x86-64, such a program also reads, writes and waits without system calls; see [`go_hooks`].
//!
//! Apart from `GOMAXPROCS`, these rely on the internals of Go's runtime. An unknown version of Go gets none of them.

pub mod go_hooks;
mod go_version;
pub mod inline_tree;
pub mod pclntab;

use std::fs::File;
use std::io::Read as _;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use nix::libc;
use nix::unistd::Pid;
use syscalls::Sysno;

use self::go_hooks::GoHooks;
use self::pclntab::Functions;
use super::filter;
use super::kernel::Kernel;
use super::kernel::thread::{State, Thread, Wait};
use super::memory::{Memory, PAGE_SIZE, Ptr};
use super::procfs;
use super::syscall::table::Profile;
use super::syscall::{SyscallError, SystemCall};
use crate::{LaunchOptions, Machine, Shortcut};

/// How many stack frames of a system call are searched for a known function of the Go runtime.
const MAX_FRAMES: usize = 6;

/// The largest stack that Go takes from its per-processor cache.
const STACK_SIZE: u32 = 16 << 10;

/// Environment variables that make language runtimes cheaper to simulate. Every command gets all of them,
/// since a script may start any runtime. The .NET and Erlang ones stop idle worker threads from spinning,
/// which is useless when only one thread runs at a time.
const ENVIRONMENT: [(&str, &str); 3] = [
    ("GOMAXPROCS", "1"),
    ("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0"),
    ("ERL_AFLAGS", "+sbwt none +sbwtdcpu none +sbwtdio none"),
];

/// Adds the variables of [`ENVIRONMENT`], and `GODEBUG` for [`STACK_SIZE`], unless the user has set them.
pub fn set_environment(command: &mut Command, options: &LaunchOptions) {
    let executable = options.machine.behind_relay(command.get_program().as_ref());
    // Each garbage collection would otherwise replace `STACK_SIZE`.
    let has_stack_size = options.machine.allows(Shortcut::GoStack)
        && go_functions(executable).is_some_and(|go| go.starting_stack_size.is_some());
    let fixed_stack_size = has_stack_size.then_some(("GODEBUG", "adaptivestackstart=0"));
    for (name, value) in ENVIRONMENT.into_iter().chain(fixed_stack_size) {
        // A stalled goroutine keeps its processor, so the others need a second one.
        let value = if options.has_stalls && name == "GOMAXPROCS" {
            "2"
        } else {
            value
        };
        if std::env::var_os(name).is_none() && command.get_envs().all(|(set, _)| set != name) {
            command.env(name, value);
        }
    }
}

/// Returns whether opening `path` must fail, which is the case for the JVM's performance counter files. Each
/// JVM locks those of all others to remove stale ones, which would force the nodes to run one at a time. A
/// JVM that cannot open them uses private memory.
pub fn is_denied(path: &[u8]) -> bool {
    path.starts_with(b"/tmp/hsperfdata_")
}

/// Returns whether an executable was built by Go, whose linker writes an ELF note into the first page.
fn is_go(executable: &Path) -> bool {
    const NOTE: &[u8] = b"\x04\0\0\0Go\0\0";
    let mut page = Vec::new();
    let read = File::open(executable).and_then(|file| file.take(PAGE_SIZE).read_to_end(&mut page));
    read.is_ok() && page.windows(NOTE.len()).any(|bytes| bytes == NOTE)
}

/// Returns whether an executable was built by a version of Go for which the shortcuts are known to work.
pub fn is_known_go(executable: &Path) -> bool {
    go_functions(executable).is_some()
}

fn go_functions(executable: &Path) -> Option<Arc<Functions>> {
    is_go(executable).then(|| Functions::from_executable(executable))?
}

/// What is known about the runtime of a Go process.
pub struct GoRuntime {
    functions: Arc<Functions>,
    /// The address at which a position-independent executable is loaded.
    bias: u64,
    sysmon: Option<Pid>,
    /// The epoll descriptor of the runtime's network poller.
    netpoll_fd: Option<u64>,
    stdin: Stdin,
    /// Whether the `os` package has finished creating `os.Stdin`.
    has_os_stdin: bool,
    hooks: GoHooks,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stdin {
    Untouched,
    /// Go's `os` package was told that stdin is non-blocking, and has registered it with the network poller.
    Registered,
    /// The first read has shown whether the program reads through `os.Stdin`, or the shortcut is off.
    Decided,
}

impl GoRuntime {
    /// Prepares a process that has just called `execve`, if it is in a known version of Go.
    pub fn attach(pid: Pid, machine: &Machine) -> Option<GoRuntime> {
        let functions = go_functions(format!("/proc/{pid}/exe").as_ref())?;
        let bias = procfs::auxiliary_vector(pid)(libc::AT_ENTRY)?.wrapping_sub(functions.entry);
        if let Some(address) = functions.starting_stack_size
            && machine.allows(Shortcut::GoStack)
        {
            let _ = Memory(pid).write(Ptr::new(address.wrapping_add(bias)), &STACK_SIZE);
        }
        machine.add_go_program();
        Some(GoRuntime {
            functions,
            bias,
            sysmon: None,
            netpoll_fd: None,
            stdin: if machine.allows(Shortcut::GoStdin) {
                Stdin::Untouched
            } else {
                Stdin::Decided
            },
            has_os_stdin: false,
            hooks: GoHooks::default(),
        })
    }

    /// Records the first new thread as `sysmon`, the monitor thread that the Go runtime starts before any
    /// other.
    pub fn on_new_thread(&mut self, tid: Pid) {
        self.sysmon.get_or_insert(tid);
    }

    /// Returns whether a thread sleeps idle in Go's scheduler, rather than in a goroutine's own system call.
    fn is_parked(&self, thread: &Thread) -> bool {
        let (State::Blocked(wait), Some(call)) = (&thread.state, &thread.call) else {
            return false;
        };
        match wait {
            Wait::Descriptors(_) => self.netpoll_fd == Some(call.registers.arguments()[0]),
            _ => self
                .functions
                .parks
                .contains(call.registers.instruction_pointer().wrapping_sub(self.bias)),
        }
    }
}

/// Returns whether a thread's deadline can be ignored: it is Go's monitor thread `sysmon`, and has nothing to
/// do because all threads of its process are idle.
pub fn can_sleep_on(kernel: &Kernel, thread: &Thread) -> bool {
    let go = kernel
        .processes
        .iter()
        .find(|process| process.pid == thread.pid)
        .and_then(|process| process.go.as_ref());
    go.is_some_and(|go| {
        go.sysmon == Some(thread.tid)
            && kernel.options.machine.allows(Shortcut::GoSysmon)
            && kernel
                .threads
                .iter()
                .all(|other| other.pid != thread.pid || go.is_parked(other))
    })
}

/// Returns whether a process is about to block in a call that is not traced: Go's first read of standard input.
pub fn is_about_to_block(kernel: &mut Kernel, pid: Pid) -> bool {
    !kernel.stdio.has_written_stdout
        && kernel
            .process(pid)
            .go
            .as_ref()
            .is_some_and(|go| go.stdin == Stdin::Registered)
}

/// Remembers the epoll file descriptor of Go's network poller, if this `epoll_wait` comes from that poller.
pub fn on_epoll_wait(call: &mut SystemCall) {
    let (registers, memory) = (call.registers, Memory(call.tid));
    if let Some(go) = call
        .process()
        .go
        .as_mut()
        .filter(|go| go.netpoll_fd.is_none())
    {
        let mut callers = registers.callers(memory).take(MAX_FRAMES);
        if callers.any(|address| go.functions.netpoll.contains(address.wrapping_sub(go.bias))) {
            go.netpoll_fd = Some(registers.arguments()[0]);
        }
    }
}

/// Notes that a call closes or replaces descriptor `fd` and perhaps later ones, or changes its flags.
pub fn on_descriptor_change(call: &mut SystemCall, fd: u32) {
    if let Some(go) = &mut call.process().go
        && fd <= 2
    {
        go.hooks.registration = None;
    }
}

/// Notes that a call reads or sets the status flags of `fd`. The `os` package does so for descriptor 0, and then
/// for 1. Any later call for descriptor 0 is the program's own, as in `os.NewFile` or `syscall.SetNonblock`.
pub fn on_status_flags(call: &mut SystemCall, fd: i32) {
    let Some(go) = &mut call.process().go else {
        return;
    };
    go.has_os_stdin |= fd == 1;
    if fd == 0 && go.has_os_stdin {
        call.kernel.options.machine.notice_go_stdin();
    }
}

/// Returns the flags to add to the result of `fcntl(fd, F_GETFL)`. A Go program's first query about stdin
/// comes from its `os` package, and gets `O_NONBLOCK` so that Go waits for stdin with epoll.
pub fn extra_status_flags(call: &mut SystemCall, fd: i32) -> i32 {
    match &mut call.process().go {
        Some(go) if fd == 0 && go.stdin == Stdin::Untouched => {
            go.stdin = Stdin::Registered;
            libc::O_NONBLOCK
        }
        _ => 0,
    }
}

/// Handles a read of standard input that is about to block. Returns whether the descriptor is non-blocking now.
pub fn on_blocking_stdin_read(call: &mut SystemCall) -> Result<bool, SyscallError> {
    let (registers, memory) = (call.registers, Memory(call.tid));
    if let Some(go) = call
        .process()
        .go
        .as_mut()
        .filter(|go| go.stdin == Stdin::Registered)
    {
        go.stdin = Stdin::Decided;
        // A program that calls `syscall.Read` itself would not expect EAGAIN.
        let mut callers = registers.callers(memory).take(MAX_FRAMES);
        if callers.any(|address| {
            go.functions
                .poll_read
                .contains(address.wrapping_sub(go.bias))
        }) {
            on_descriptor_change(call, 0);
            return Ok(rustix::io::ioctl_fionbio(call.descriptor(0)?, true).is_ok());
        }
    }
    if call.pending().has_slept && call.is_first_attempt() {
        trace_stdin_reads(call)?;
    }
    Ok(false)
}

/// Adds the seccomp filter for non-Go programs, which traces reads of stdin. Otherwise each blocking read
/// would go unnoticed until the next watchdog tick.
fn trace_stdin_reads(call: &mut SystemCall) -> Result<(), SyscallError> {
    let address = call.tracee.scratch::<u8>(&[])?.0;
    let arguments = filter::write(
        Profile {
            is_go: false,
            counts_outputs: false,
            tracks_disk: false,
        },
        call.memory(),
        address,
    )?;
    call.inject(Sysno::seccomp, arguments).map(drop)
}
