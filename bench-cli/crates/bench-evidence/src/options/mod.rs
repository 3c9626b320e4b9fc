//! The settings that `bench-cli test` and sweeps share, and the syntax of their values.
//!
//! - [`setting_table`] defines each setting of a run once.
//! - [`value`], [`durations`], [`list`] and [`value_list`] parse values, lists and ranges.
//! - [`template`] fills the placeholders in a node's arguments.
//! - [`engine`], [`node`] and [`source_flags`] select how a run is executed and which program it tests.
//! - [`usage`] and [`shell`] report usage errors and print commands that can be pasted.

pub mod batcher;
pub mod command_line;
pub mod durations;
pub mod engine;
pub mod jit;
pub mod jvm;
pub mod list;
pub(crate) mod maelstrom;
pub mod node;
pub mod secrets;
pub mod setting_table;
pub mod shell;
pub mod size_limits;
pub mod source_flags;
pub mod start_date;
pub mod template;
pub mod usage;
pub mod value;
pub mod value_list;
