//! Runs unmodified programs under a simulated clock: whatever they wait for takes no time.
//!
//! A [`Program`] is a program with all its processes and threads. It is told the time, handles everything
//! that is due by then, and says when it will next act by itself. For the program, no time passes in between,
//! however long it computes. With the same seed, and the same input at the same times, it writes the same
//! output at the same times.
//!
//! # How it works
//!
//! | module | what it does |
//! |---|---|
//! | `filter` | The program runs under ptrace. A seccomp filter stops it only in calls that wait, or that ask for time or randomness. All others run at full speed. |
//! | `clock`, `image` | Programs read the clock by functions that the kernel maps into each process (the vDSO). When a program starts, they are replaced by code that reads the simulated time. |
//! | `tracees` | One thread runs at a time, until it waits. It is then held before its call, and woken as the kernel would do it: by other threads, files and deadlines. The seed decides which of several threads is next. |
//! | `calls` | What each traced call does. |
//! | `outputs` | The end of a program between two outputs. |
//! | `system` | All unsafe code. |
//!
//! # What is not simulated
//!
//! Computing takes no simulated time. These end the simulation with [`Error::NotSimulated`]: a thread that
//! computes for [`LONGEST_COMPUTATION`] without waiting, POSIX timers, and futexes with priority inheritance.
//! Time-outs of sockets are those of the real clock, and so is the processor's time stamp counter (`rdtsc`).
//!
//! # Other systems
//!
//! This needs Linux on x86-64, glibc, and a system that allows ptrace. [`check`] says whether it works here.
//! For another processor, these need a second version: `registers`, `clock.s`, the jumps to it in `image`,
//! and the numbers of calls that x86-64 alone has in `filter` and `calls`.

use std::io;
use std::time::Duration;

#[cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
#[path = "linux/mod.rs"]
mod platform;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu")))]
#[path = "unsupported.rs"]
mod platform;

pub use platform::{Program, check, has_fixed_addresses};

/// A thread that uses the processor for so long without a call that waits seems to wait busily for something.
pub const LONGEST_COMPUTATION: Duration = Duration::from_millis(1_500);

/// Where a program writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stream {
    /// Its standard output.
    Stdout,
    /// Its standard error.
    Stderr,
}

/// Something that a program has written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    /// When, in nanoseconds of simulated time.
    pub at: u64,
    /// Where.
    pub stream: Stream,
    /// What.
    pub bytes: Vec<u8>,
}

/// Why a program does not run under a simulated clock.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The program cannot be run at all.
    #[error("{0}")]
    Start(io::Error),
    /// This system does not allow it, or the program does what cannot be simulated.
    #[error("{0}")]
    NotSimulated(String),
}
