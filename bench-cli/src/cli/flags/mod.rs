//! Flags that several commands share, and their conversion into specs and options.

pub(crate) mod cargo_workspace;
pub mod challenges;
pub mod description;
pub mod display;
pub mod engine;
pub mod limits;
mod new_folder;
pub(crate) mod no_effect;
pub mod resolve;
pub mod resumed;
pub mod runs;
pub(super) mod source;
mod taken_names;
