//! The flags of `test` and `soak`, which become a [suite](crate::suite) or a [search](crate::search).
//!
//! [`settings_args`] derives the flags that all commands share from the table of settings, [`shared`] has the
//! other common ones, and [`refusal`] explains those that a command cannot take.

mod no_effect;
mod node_args;
pub mod refusal;
pub mod search_args;
pub mod settings_args;
pub mod shared;
pub mod test_args;
