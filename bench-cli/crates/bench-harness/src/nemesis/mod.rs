//! The faults that the nemesis injects: the shapes of partitions ([`partition`]), the nodes to kill or pause
//! ([`targets`]), and the faults recorded in a history ([`timeline`]).
//!
//! [`crate::generator`] schedules the faults, and [`crate::run`] applies them.

pub(crate) mod partition;
pub(crate) mod targets;
pub mod timeline;
