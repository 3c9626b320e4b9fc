//! Tests a node for [Maelstrom](https://github.com/jepsen-io/maelstrom) without Java, in simulated or real
//! time.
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
//! One run is the job of [`bench_runner`], whose modules are re-exported here. Each of the others imports only from those
//! before it:
//!
//! 1. [`challenge`] (settings and limits of Gossip Glomers)
//! 2. [`suite`] (the test loop, and the report of each run)
//! 3. [`search`] (draws runs until one fails, then shrinks it), `source` (builds a node with other constants)
//! 4. [`flags`] (the command lines of `test` and `soak`)

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod challenge;
mod compat;
pub mod flags;
mod library;
pub mod search;
#[doc(hidden)]
pub mod source;
pub mod suite;

pub use bench_runner::{
    as_text, config, errln, error, explain, judge, options, out, outln, output, output_tail, page, parallel,
    process, runner, signals, spacing, stack_trace, store, system, text, wire,
};
#[doc(hidden)]
pub use bench_runner::{causes, listing, routes};
#[doc(hidden)]
pub use compat::plan;
pub use compat::program;
pub use library::{NodeFailure, search_node, test_node};
