//! `bench-cli test`. Tests of `--real-time` that measure time are in `real_time::test`.

mod containment;
mod fallback;
mod misbehaviour;
mod protocol;
mod run_page;
mod simulated_time;
mod verdict;
mod workloads;
