//! `bench-cli soak`.

mod bundled_node;
mod cores;
mod search;
