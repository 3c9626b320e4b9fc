//! Makes the runs of a sweep, and keeps its folder.
//!
//! This crate is internal to bench-cli, and has no stable interface.
//!
//! [`bench_data`] describes the runs, and [`bench_analysis`] judges them and chooses the next ones.
//!
//! - [`preflight`] checks the node, Maelstrom and the machine before a sweep starts.
//! - [`engine`] executes one run; [`supervise`] enforces the deadline of its child process.
//! - [`store`] reads and writes the folder of a sweep.
//! - [`campaign`] schedules runs: sweeps, tuning, shards and Slurm jobs.

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod campaign;
pub mod engine;
pub mod preflight;
pub mod store;
pub mod supervise;
