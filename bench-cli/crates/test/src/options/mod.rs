//! TODO

pub mod durations;
pub mod engine;
pub mod list;
pub mod node;
pub mod setting_table;
pub mod settings_args;
pub mod shell;
pub mod usage;
pub mod value;
pub mod value_list;
