//! What all commands share: help, usage errors and terminal output.

mod terminal;
mod usage;
