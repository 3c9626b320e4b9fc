//! Supervision of child processes.
//!
//! [`process`] runs a child in its own process group under a deadline. [`stop`] tells runs to stop early.
//! Cleaning up after a killed supervisor is the job of [`bench_runner::process`].

pub mod process;
pub mod stop;
