//! `bench-cli test`. Tests of `--real-time` that measure time are in `real_time::test`.

mod containment;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod explanations;
mod fallback;
mod misbehaviour;
mod protocol;
mod run_page;
mod simulated_time;
mod verdict;
mod workloads;
