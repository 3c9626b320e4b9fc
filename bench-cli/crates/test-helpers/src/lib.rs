//! What the tests of several crates share.

pub mod once;
// The node's crate keeps this file, so that it can be copied out of the workspace.
#[path = "../../../../node/tests/it/props.rs"]
pub mod props;
pub mod skip;
