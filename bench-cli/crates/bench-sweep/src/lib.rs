//! Sweeps: many runs of a node over a grid of parameters, recorded and analysed.
//!
//! This crate is internal to bench-cli, and has no stable interface.
//!
//! - [`spec`] describes a sweep and expands it into runs.
//! - [`preflight`] checks the node, Maelstrom and the machine before a sweep starts.
//! - [`engine`] executes one run; [`supervise`] enforces the deadline of its child process.
//! - [`record`] holds each run's metrics and stores them in `sweep.csv`.
//! - [`store`] reads and writes the folder of a sweep.
//! - [`campaign`] schedules runs: sweeps, tuning, shards and Slurm jobs.
//! - [`analysis`] draws conclusions from records, using [`stats`] and the predictions of [`model`].
//! - [`gate`] decides whether a sweep passes in CI.

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod analysis;
pub mod campaign;
pub mod engine;
#[cfg(any(test, feature = "test-support"))]
pub mod examples;
pub mod gate;
pub mod model;
pub mod preflight;
mod recent;
pub mod record;
pub mod spec;
pub mod stats;
pub mod store;
pub mod supervise;

#[cfg(test)]
#[path = "../../../../node/tests/it/props.rs"]
mod props;
