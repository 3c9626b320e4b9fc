//! Integration tests of the node, in one binary that is linked once. A new file of tests is a module here.

// A test that cannot continue should panic.
#![allow(clippy::unwrap_used)]

#[cfg(unix)]
mod batcher;
mod faultless;
mod faults;
mod handler;
mod large;
#[path = "../../examples/log.rs"]
#[allow(dead_code)]
mod log;
mod log_example;
mod memory;
mod process;
mod props;
mod revision;
mod sim;
mod stalls;
mod storage;
