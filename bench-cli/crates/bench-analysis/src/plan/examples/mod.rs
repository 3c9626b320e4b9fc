//! Sweeps of modelled nodes, for the tests of the planner and of `tune`.

#![allow(clippy::unwrap_used, reason = "only tests use this")]

pub mod models;
pub mod rows;
