//! `bench_cli::cli::completions` of earlier releases.

pub use super::manual::{CompletionsArgs, completions as run, man};
