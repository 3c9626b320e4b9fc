//! TODO

pub mod partition;
pub mod targets;
pub mod timeline;
