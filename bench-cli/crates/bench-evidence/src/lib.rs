//! What a run was asked to do, and what it has shown: its settings, its stored files, and the judge of both.
//!
//! This crate is internal to bench-cli, and has no stable interface. It starts no process, so the crates that only read
//! or draw results need neither `bench-runner` nor the tracer.
//!
//! ```text
//! TestConfig ─► (bench-runner) ─► store ─► judge ─► explain, causes, run.html
//! ```
//!
//! # Modules
//!
//! A module imports only from the layers listed before its own.
//!
//! 1. [`text`], [`listing`], [`spacing`], [`parallel`], [`shrink`], [`output`] (terminal, tables and HTML), [`wire`]
//!    (messages as lines of JSON), [`quote`], [`copies`], [`optional_file`], [`stack_trace`], and `error_line` and
//!    [`missing_file`] (the error in a node's stderr)
//! 2. [`options`] (the table of settings), [`output_tail`] (a node's last lines)
//! 3. [`config`] (what one run is to do), [`error`] (why a run has no result)
//! 4. [`store`] (the folder of a run, written and read), [`measure`] (its figures)
//! 5. [`explain`] (turns anomalies and logs into text), [`routes`] and [`causes`] (what the messages show)
//! 6. [`judge`] (the findings of a run, and which commands they fail), [`page`] (`run.html`)
//! 7. [`challenge`] (settings and limits of Gossip Glomers)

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
pub mod measure;
pub mod missing_file;
pub mod optional_file;
pub mod options;
pub mod output;
pub mod output_tail;
pub mod page;
pub mod parallel;
pub mod quote;
pub mod routes;
pub mod shrink;
pub mod spacing;
pub mod stack_trace;
pub mod staleness;
pub mod store;
pub mod text;
pub mod wire;
