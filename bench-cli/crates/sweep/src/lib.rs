//! TODO

pub mod analysis;
pub mod campaign;
mod compat;
pub mod engine;
#[cfg(any(test, feature = "test-support"))]
pub mod examples;
pub mod model;
pub mod preflight;
pub mod record;
pub mod spec;
pub mod stats;
pub mod supervise;

#[cfg(test)]
#[path = "../../../../node/tests/it/props.rs"]
mod props;
