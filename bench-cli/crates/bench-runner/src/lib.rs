//! The runner: one run of real programs, from starting their processes to storing, judging and explaining it.
//!
//! This crate is internal to bench-cli, and has no stable interface.
//!
//! What happens in a run is decided by `bench-harness`. Which runs to make is decided by `bench-test` and `bench-sweep`.
//!
//! ```text
//! TestConfig ─► runner ⇄ harness ─► store ─► judge ─► explain, causes, run.html
//!                 │
//!                 └─ node processes, under the real or the simulated clock
//! ```
//!
//! # Modules
//!
//! A module imports only from the layers listed before its own.
//!
//! 1. [`text`], [`listing`], [`spacing`], [`parallel`], [`shrink`], [`signals`], [`system`] (what differs between Linux and macOS),
//!    [`output`] (terminal, tables and HTML), [`wire`] (messages as lines of JSON), `quote`, `copies`, `optional_file`,
//!    [`stack_trace`] and `error_line` (the error in a node's stderr)
//! 2. [`options`] (the table of settings), [`output_tail`] (a node's last lines)
//! 3. [`config`] (what one run is to do), [`program`] (why a file does not start)
//! 4. [`error`] (why a run has no result)
//! 5. [`process`] (starts, traces and kills nodes), [`store`] (the folder of a run, written and read)
//! 6. [`explain`] (turns anomalies and logs into text), `routes` and `causes` (what the messages show)
//! 7. [`judge`] (the findings of a run, and which commands they fail), [`page`] (`run.html`)
//! 8. [`runner`] (the event loop of one run)
//! 9. [`challenge`] (settings and limits of Gossip Glomers)

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod causes;
pub mod challenge;
pub mod config;
pub mod copies;
pub mod error;
mod error_line;
pub mod explain;
pub mod judge;
pub mod listing;
mod optional_file;
pub mod options;
pub mod output;
pub(crate) mod output_tail;
pub mod page;
pub mod parallel;
pub mod process;
pub mod program;

pub mod quote;
pub mod routes;
pub mod runner;
pub mod shrink;
pub mod signals;
pub mod spacing;
pub mod stack_trace;
pub mod staleness;
pub mod store;
pub mod system;
pub mod text;
pub mod wire;
