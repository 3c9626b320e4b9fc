//! Tests of runs in real time.
//!
//! No verdict of `make test` depends on the machine's speed, beyond the protocol's timeouts of 5 and 10 s for a reply.
//! Upper limits on time are in the tests named `timing_…`, which `make timing` runs.
//!
//! They are a separate binary, to which `make test` gives a higher priority than to the simulations beside it.

// A test that cannot continue should panic.
#![allow(clippy::unwrap_used)]

// These tests use only some of the helpers.
#[allow(dead_code)]
#[path = "../common/mod.rs"]
mod common;

mod kills;
mod sweep;
mod sweep_leaks;
mod test;
mod tune;
