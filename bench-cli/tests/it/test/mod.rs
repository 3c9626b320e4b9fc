//! `bench-cli test`. Tests of `--real-time` that measure time are in `real_time::test`.

mod attempts;
#[cfg(simulated)]
mod breaches;
mod causes;
mod containment;
#[cfg(simulated)]
mod explanations;
mod fallback;
#[cfg(simulated)]
mod late_values;
mod misbehaviour;
mod ordinary_user;
#[cfg(not(linux))]
mod portable;
mod protocol;
mod quick_jit;
mod run_page;
mod run_page_opening;
mod simulated_time;
mod start_date;
#[cfg(simulated)]
mod storms;
mod verdict;
mod workloads;
