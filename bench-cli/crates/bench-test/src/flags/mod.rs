//! The flags of `test` and `soak`, which become a [suite](crate::suite) or a [search](crate::search).
//!
//! [`settings_args`] derives the flags that all commands share from the table of settings.

mod no_effect;
mod node_args;
pub mod search_args;
pub mod settings_args;
pub mod test_args;
