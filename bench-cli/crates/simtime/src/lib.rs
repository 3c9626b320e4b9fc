//! Runs unmodified programs under a simulated clock: whatever they wait for takes no real time.
//!
//! This crate is internal to bench-cli, and has no stable interface.
//!
//! A [`Program`] is a process with all its threads and descendants. The caller sets the time, the program
//! handles everything that is due, and reports its next deadline. With the same seed, and the same input at
//! the same times, it writes the same output at the same times.
//!
//! # Exact, or not at all
//!
//! Every system call is of one of four kinds:
//!
//! - *Emulated.* The kernel is the specification: `tests/kernel` compares each emulated call with it.
//! - *Passed* through, because it involves neither time nor waiting.
//! - *Refused* with `ENOSYS`, as by an older kernel: `io_uring_setup` and `futex_waitv`. Most programs then use
//!   another call. If the thread ends instead, the call counts as unsupported.
//! - *Unsupported.* The simulation ends with [`SimulationError::NotSimulated`], which names the call.
//!
//! The simulation also ends if a passed call blocks after all, or if a thread computes for
//! [`LONGEST_COMPUTATION`] without a system call.
//!
//! Computing takes no simulated time. Reading the clock takes 0.1 to 1 µs, and a thread that polls is moved
//! on in growing steps.
//!
//! # How it works
//!
//! | module | what it does |
//! |---|---|
//! | `syscall` | The table of system calls, and a module of handlers for each family. |
//! | `filter` | The seccomp filter, generated from the table. Passed calls run at full speed. |
//! | `kernel` | Threads, processes, signals and timers. One thread runs at a time; all others are held in a ptrace-stop. |
//! | `clock`, `image` | The clock is a page of shared memory. At `execve`, the vDSO is patched to read it. |
//! | `tracee`, `memory`, `descriptor`, `scm_rights`, `procfs` | Access to a traced thread. |
//! | `sites`, `breakpoints` | The places at which a thread can be stalled, and the breakpoints for stalls and coverage. |
//! | `backtrace` | The lines at which the threads of a native program wait. |
//! | `runtimes` | Shortcuts for language runtimes. |
//! | `shortcut` | `SIMTIME_DISABLE`, which switches shortcuts off. |
//! | `disk` | Power loss: what programs have not synced, and how it is lost. |
//! | `paths` | The paths that programs have written, or found from before the simulation. |
//! | `trace_folder`, `kernel::trace` | `SIMTIME_TRACE`, which writes each program's system calls to a file. |
//! | `syscall_buffer` | Shared memory from which a Go program gets several inputs without a system call. |
//! | `obstacle`, `slowdown` | What this system allows, and how slow it is. |
//! | `arch` | Registers and machine code. |
//! | `sys`, `inheritance` | All unsafe code. `inheritance` closes inherited file descriptors, on macOS too. |
//!
//! This needs Linux 4.17 on x86-64 or aarch64, and permission to use ptrace. [`check`] says whether it works here.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

#[cfg_attr(not(simulated), allow(dead_code))]
mod coverage;
#[cfg_attr(not(simulated), allow(dead_code))]
mod disk;
mod inheritance;
#[cfg_attr(not(simulated), allow(dead_code))]
mod machine;
#[cfg_attr(not(simulated), allow(dead_code))]
mod paths;
#[cfg(simulated)]
#[path = "linux/mod.rs"]
mod platform;
#[cfg(not(simulated))]
#[path = "unsupported.rs"]
mod platform;
#[cfg_attr(not(simulated), allow(dead_code))]
mod shortcut;
mod stall;
#[cfg_attr(not(simulated), allow(dead_code))]
mod trace_folder;

pub use coverage::Coverage;
pub use disk::{LostChange, Unreachable};
pub use inheritance::inherit_only_stdio;
pub use machine::{Machine, Schedule};
pub use paths::PathUse;
pub use platform::{Program, check, has_fixed_addresses};
pub use shortcut::Shortcut;
pub use stall::{Location, ParseLocationError, Site, Stack, Stall, StallEvent};

/// The most real CPU time that a thread may use between traced system calls. Beyond it the simulation ends,
/// since the thread probably spins on a variable that only another thread can change. A machine as slow as
/// an emulator gets more.
pub const LONGEST_COMPUTATION: Duration = Duration::from_millis(1_500);

/// Checks the values of `SIMTIME_DISABLE` and `SIMTIME_TRACE`, and creates the folder for traces.
///
/// # Errors
/// Says which value is invalid, and what to use instead. No [`Program`] starts in that case.
pub fn ensure_valid_environment() -> Result<(), String> {
    let shortcuts = shortcut::DISABLED.clone();
    let trace_root = trace_folder::ROOT.clone();
    shortcuts.and(trace_root).map(drop)
}

/// A function that returns how much simulated time an executable takes to start. Its arguments are the
/// executable's path, and whether the program has already written to its standard output.
pub type StartupTime = Arc<dyn Fn(&Path, bool) -> Duration + Send + Sync>;

/// How a [`Program`] starts.
#[derive(Clone, Default)]
pub struct LaunchOptions {
    /// The start time, in simulated nanoseconds.
    pub now: u64,
    /// Decides random numbers, the order of threads, and process IDs. Programs with consecutive seeds get
    /// different process IDs.
    pub seed: u64,
    /// Whether to trace writes to stdout and changes of files. This is slower, but [`Program::kill_after`]
    /// needs it to count them.
    pub counts_outputs: bool,
    /// The machine that the program shares with others.
    pub machine: Machine,
    /// Identifies the program on its machine. A restarted program keeps its index.
    pub index: usize,
    /// Delays each `execve`. Without it, programs start in no time.
    pub startup_time: Option<StartupTime>,
    /// Whether [`Program::add_stall`] will be used. Go then gets two processors unless `GOMAXPROCS` is set, so
    /// that other goroutines run during a stall.
    pub has_stalls: bool,
    /// Collects the program's sites, and which of them it reaches.
    pub coverage: Option<Coverage>,
}

/// Bytes for a program's standard input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Input<'a> {
    /// When they are written, in simulated nanoseconds.
    pub at: u64,
    /// The bytes.
    pub bytes: &'a [u8],
}

/// What the caller of [`Program::run_ahead`] knows of the near future.
#[derive(Clone, Copy, Debug)]
pub struct Lookahead<'a, I> {
    /// The next [`Input`]s in time order, including all up to `until`.
    pub inputs: I,
    /// The latest time at which the program may wake.
    pub until: u64,
    /// How many nanoseconds after each of its next deadlines the program wakes, unless input comes first.
    pub timer_delays: &'a [u64],
}

/// How far [`Program::run_ahead`] has come.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LookaheadProgress {
    /// When the program last woke.
    pub now: u64,
    /// How many inputs it has been given.
    pub inputs: usize,
    /// How many timer delays it has used: one for each later wake-up at or after a deadline.
    pub timers: usize,
    /// What it wrote.
    pub outputs: Vec<Output>,
}

/// Where a program writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stream {
    /// Its standard output.
    Stdout,
    /// Its standard error.
    Stderr,
}

/// Bytes that a program has written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    /// The time of the write, in simulated nanoseconds.
    pub at: u64,
    /// The stream that was written to.
    pub stream: Stream,
    /// The bytes.
    pub bytes: Vec<u8>,
}

/// Why a program does not run under a simulated clock.
#[derive(Debug, thiserror::Error)]
pub enum SimulationError {
    /// The program cannot be run at all.
    #[error("{0}")]
    Start(io::Error),
    /// This system does not allow tracing, or the program does something that is not simulated.
    #[error("{0}")]
    NotSimulated(String),
}

/// Hashes a value with SplitMix64's finalizer. Scheduling decisions hash the seed and the time instead of
/// drawing from a generator, so an extra decision does not change those at later times.
fn mix(value: u64) -> u64 {
    let value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ (value >> 31)
}
