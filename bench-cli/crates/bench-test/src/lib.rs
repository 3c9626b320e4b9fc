//! Tests one node: the loops of `test` and `soak`, which check a node for
//! [Maelstrom](https://github.com/jepsen-io/maelstrom) without Java, in simulated or real time.
//!
//! Add this crate to a Rust project's dev-dependencies, and call [`test_node`] or [`search_node`] in its
//! tests. These two functions and [`NodeFailure`] are the stable library. The modules are public for the other
//! crates of bench-cli, and may change in any release.
//!
//! # One test
//!
//! ```text
//! flags ─► TestSuite ─► runner ⇄ harness ─► TestReport ─► terminal, run.html, JSON, JUnit, NodeFailure
//!                         │
//!                         └─ node processes, under the real or the simulated clock
//! ```
//!
//! # Modules
//!
//! One run is the job of [`bench_runner`], and a build that of [`bench_source`]. Each module imports only from those
//! before it:
//!
//! 1. [`suite`] (the test loop, and the report of each run)
//! 2. [`search`] (draws runs until one fails, then shrinks it)
//! 3. [`flags`] (the command lines of `test` and `soak`)

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod flags;
mod library;
pub mod search;
pub mod suite;

pub use library::{NodeFailure, search_node, test_node};
