//! What all commands share: help, usage errors and terminal output.

mod large_files;
pub(crate) mod terminal;
mod usage;
