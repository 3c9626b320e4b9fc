//! Sweeps of modelled nodes, for the tests of the planner and of `tune`.

pub mod models;
pub mod rows;
