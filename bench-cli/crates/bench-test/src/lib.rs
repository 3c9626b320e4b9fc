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
//! flags ─► TestPlan ─► runner ⇄ harness ─► TestReport ─► terminal, run.html, JSON, JUnit, NodeFailure
//!                        │
//!                        └─ node processes, under the real or the simulated clock
//! ```
//!
//! | module | job |
//! |---|---|
//! | [`plan`] | the test loop, and the verdict of each run |
//! | [`search`] | draws runs until one fails, then shrinks it |
//! | [`challenge`] | settings and limits of the Gossip Glomers challenges |
//! | [`options`] | the table of settings, and the flags of `test` and `soak` |
//! | [`runner`] | the event loop of one run |
//! | [`process`] | starts, traces and kills node processes |
//! | [`wire`] | messages as lines of JSON |
//! | [`store`] | the folder of a run, written and read |
//! | [`explain`] | turns anomalies and logs into text |
//! | [`page`] | `run.html` |
//! | [`output`] | terminal, tables and HTML |
//! | [`system`] | what differs between Linux and macOS |

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod challenge;
mod compat;
pub mod explain;
mod library;
#[doc(hidden)]
pub mod listing;
pub mod options;
pub mod output;
pub mod page;
pub mod parallel;
pub mod plan;
pub mod process;
#[cfg(test)]
#[path = "../../../../node/tests/it/props.rs"]
mod props;
pub mod runner;
pub mod search;
pub mod spacing;
pub mod store;
pub mod system;
pub mod text;
pub mod wire;

pub use library::{NodeFailure, search_node, test_node};
