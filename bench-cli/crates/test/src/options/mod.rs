//! TODO

pub mod durations;
pub mod engine;
pub mod list;
pub mod node;
pub mod search_args;
pub mod setting_table;
pub mod settings_args;
pub mod shell;
pub mod test_args;
pub mod usage;
pub mod value;
pub mod value_list;
