//! Integration tests of bench-cli, in one binary that is linked once.
//!
//! A new file of tests is a module here. Tests that measure real time belong in `real_time`: there nothing
//! else runs at the same time.

// A test that cannot continue should panic.
#![allow(clippy::unwrap_used)]

#[path = "../common/mod.rs"]
mod common;

mod any_node;
mod check;
mod ci;
mod compare;
mod containment;
mod disk;
mod explanation;
mod fallback;
mod grid;
mod hostile;
mod interruption;
#[cfg(target_os = "linux")]
mod interruption_table;
mod large;
mod library;
mod main_job;
mod one_binary;
mod parameters;
mod parsers;
#[path = "../../../node/tests/it/props.rs"]
mod props;
mod readme;
mod rebuilt;
mod recorded;
mod report;
mod results;
mod run_page;
mod saved_files;
mod serve;
mod shards;
mod simulated;
#[cfg(target_os = "linux")]
mod slurm;
mod soak;
#[cfg(target_os = "linux")]
mod surroundings;
mod sweep;
mod tidy;
mod tool;
mod transactions;
mod tune;
mod tune_against_grid;
