//! `bench-cli soak`.

mod bundled_node;
mod cores;
mod plans;
mod power;
mod regression;
mod search;
mod storm;
