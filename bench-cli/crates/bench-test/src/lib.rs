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
//! A module imports only from the layers listed before its own.
//!
//! 1. [`text`], [`listing`], [`spacing`], [`parallel`], [`signals`], [`system`] (what differs between Linux and macOS),
//!    [`output`] (terminal, tables and HTML), [`wire`] (messages as lines of JSON), `quote`,
//!    [`stack_trace`] and `error_line` (the error in a node's stderr)
//! 2. [`options`] (the table of settings), [`output_tail`] (a node's last lines)
//! 3. [`config`] (what one run is to do), [`program`] (why a file does not start)
//! 4. [`error`] (why a run has no result)
//! 5. [`process`] (starts, traces and kills nodes), [`store`] (the folder of a run, written and read)
//! 6. [`explain`] (turns anomalies and logs into text)
//! 7. [`judge`] (the findings of a run, and which commands they fail), [`page`] (`run.html`)
//! 8. [`runner`] (the event loop of one run)
//! 9. [`challenge`] (settings and limits of Gossip Glomers)
//! 10. [`suite`] (the test loop, and the report of each run)
//! 11. [`search`] (draws runs until one fails, then shrinks it), `source` (builds a node with other constants)
//! 12. [`flags`] (the command lines of `test` and `soak`)

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

#[doc(hidden)]
pub mod causes;
pub mod challenge;
mod compat;
pub mod config;
pub mod error;
mod error_line;
pub mod explain;
pub mod flags;
pub mod judge;
mod library;
#[doc(hidden)]
pub mod listing;
pub mod options;
pub mod output;
pub mod output_tail;
pub mod page;
pub mod parallel;
pub mod process;
pub mod program;
#[cfg(test)]
#[path = "../../../../node/tests/it/props.rs"]
mod props;
mod quote;
#[doc(hidden)]
pub mod routes;
pub mod runner;
pub mod search;
pub mod signals;
#[doc(hidden)]
pub mod source;
pub mod spacing;
pub mod stack_trace;
pub mod store;
pub mod suite;
pub mod system;
pub mod text;
pub mod wire;

#[doc(hidden)]
pub use compat::plan;
pub use library::{NodeFailure, search_node, test_node};
