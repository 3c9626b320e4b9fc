//! The runner: starts the processes of one run, and passes their messages until it ends.
//!
//! This crate is internal to bench-cli, and has no stable interface.
//!
//! What happens in a run is decided by `bench-harness`. Which runs to make is decided by `bench-test` and `bench-sweep`.
//! `bench-evidence` has the run's settings, and stores and judges what it has shown.
//!
//! ```text
//! TestConfig ─► runner ⇄ harness ─► store ─► judge
//!                 │
//!                 └─ node processes, under the real or the simulated clock
//! ```
//!
//! # Modules
//!
//! A module imports only from the layers listed before its own.
//!
//! 1. [`signals`], [`system`] (what differs between Linux and macOS), [`program`] (why a file does not start)
//! 2. `failure` (the errors of the system and of the tracer, as those of a run)
//! 3. [`process`] (starts, traces and kills nodes)
//! 4. [`runner`] (the event loop of one run)

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod failure;
pub mod process;
pub mod program;
pub mod runner;
pub mod signals;
pub mod system;
