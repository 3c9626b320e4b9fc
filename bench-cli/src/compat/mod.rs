//! The public paths of earlier releases, as re-exports and thin wrappers. Nothing in this workspace may use
//! them, and nothing new belongs here. `tests/api` names every path that must keep compiling.
//!
//! Old methods are in the `compat.rs` of their type's crate. `completions.rs` and `limit_args.rs` are submodules of `cli`, whose
//! private items they use.

pub mod analysis;
pub mod campaign;
pub mod edn;
pub mod engine;
pub mod harness;
pub mod json;
pub mod model;
pub mod plot;
pub mod preflight;
pub mod record;
pub mod report;
pub mod runner;
pub mod spec;
pub mod stats;
pub mod supervise;
