//! What all commands share: help, usage errors and terminal output.

pub(crate) mod terminal;
mod usage;
