//! TODO

mod compat;
pub mod explain;
pub mod options;
pub mod output;
pub mod page;
pub mod parallel;
pub mod process;
pub mod runner;
pub mod search;
pub mod spacing;
pub mod store;
pub mod text;
pub mod wire;

#[cfg(test)]
#[path = "../../../../node/tests/it/props.rs"]
mod props;
