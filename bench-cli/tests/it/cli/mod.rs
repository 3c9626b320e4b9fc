//! What all commands share: help, usage errors and terminal output.

mod large_files;
mod size_limits;
pub(crate) mod terminal;
mod usage;
