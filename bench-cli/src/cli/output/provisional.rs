//! Prints the provisional verdict of a sweep's first short run.

use std::sync::Once;

use bench_report::block::provisional::describe;
use bench_runner::errln;
use bench_runner::runner::estimate::Estimate;
use bench_sweep::analysis::Goal;
use bench_sweep::spec::Limits;

/// Only the first call prints. It comes from the search for the timer if there is one, and otherwise from the sweep.
pub(crate) fn announce(estimate: Estimate, limits: &[Limits]) {
    static ANNOUNCED: Once = Once::new();

    let goals: Vec<Goal> = limits.iter().map(Limits::goal).collect();
    ANNOUNCED.call_once(|| {
        for paragraph in describe(estimate, &goals) {
            errln!("{paragraph}");
        }
    });
}
