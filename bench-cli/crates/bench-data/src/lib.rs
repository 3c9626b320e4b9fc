//! Describes the runs of a sweep: what is to be run, what a run has measured, and statistics.
//!
//! This crate is internal to bench-cli, and has no stable interface.
//!
//! - [`spec`] describes a sweep and expands it into runs.
//! - [`record`] parses each run's `results.edn`, and stores its metrics in `sweep.csv`.
//! - [`stats`] has the statistics, such as least squares. They take numbers, and know nothing of nodes.
//! - [`model`] predicts what the bundled node's strategies should measure.

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

#[cfg(any(test, feature = "test-support"))]
pub mod examples;
pub mod model;
pub mod record;
pub mod spec;
pub mod stats;
