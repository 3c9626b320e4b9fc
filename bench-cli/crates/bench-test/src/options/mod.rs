//! The options that `bench-cli test` and sweeps share, and their command-line syntax.
//!
//! - [`setting_table`] defines each setting of a run once; [`settings_args`] derives the flags from it.
//! - [`value`], [`durations`], [`list`] and [`value_list`] parse values, lists and ranges.
//! - [`engine`] and [`node`] select how a run is executed and which program it tests.
//! - [`usage`] and [`shell`] report usage errors and print commands that can be pasted.

pub mod durations;
pub mod engine;
pub mod list;
mod no_effect;
pub mod node;
mod node_args;
pub(crate) mod replay;
pub mod search_args;
pub mod setting_table;
pub mod settings_args;
pub mod shell;
pub mod test_args;
pub mod usage;
pub mod value;
pub mod value_list;
