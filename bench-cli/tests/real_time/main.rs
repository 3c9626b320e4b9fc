//! Tests that depend on wall-clock time: timer precision, the duration of a run, and how soon the processes of
//! a killed run exit.
//!
//! They are a separate binary because cargo runs test binaries one after the other. Next to the simulations
//! of `it`, which use every core, they would measure the load instead of the runner.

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

use std::panic::{RefUnwindSafe, catch_unwind};

/// Runs a test with upper limits on real time. A busy machine only adds time, so the test is tried three times, and
/// fails if it fails in all.
fn best_of_three(test: impl Fn() + RefUnwindSafe) {
    if (0..2).all(|_| catch_unwind(&test).is_err()) {
        test();
    }
}
