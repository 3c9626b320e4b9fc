//! Integration tests of bench-cli, with a module for each command. They are one binary, which is linked once.
//!
//! Tests that measure wall-clock time belong in `real_time`, which has a higher priority.

// A test that cannot continue should panic.
#![allow(clippy::unwrap_used)]
// Some helpers serve only the tests of Linux or of simulated time.
#![cfg_attr(not(simulated), allow(dead_code, unused_imports))]

#[path = "../common/mod.rs"]
mod common;

mod agreement;
mod answer;
mod batcher;
mod check;
mod cli;
mod compare;
mod confirm;
#[cfg(simulated)]
mod day;
mod docs;
mod doctor;
mod every_failure;
mod family;
mod gate;
mod import;
mod import_again;
mod import_routes;
mod import_saved;
mod library;
mod maelstrom_scripts;
mod maelstrom_start;
mod net_journal;
mod parity;
mod parsers;
mod plot;
mod printed_commands;
#[cfg(simulated)]
mod results;
mod routes;
mod serve;
mod simulate;
mod soak;
#[cfg(simulated)]
mod source;
mod source_choice;
mod source_helpers;
mod source_repository;
#[cfg(simulated)]
mod source_resume;
mod source_rule;
mod source_signals;
mod source_timer;
mod statistical;
mod sweep;
mod test;
mod tune;
mod tune_node;
mod typed_tables;
#[cfg(simulated)]
mod under_maelstrom;
#[cfg(simulated)]
mod versions;
#[cfg(simulated)]
mod versions_in_git;

/// As in the program, since some tests sweep thousands of runs in this process.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
