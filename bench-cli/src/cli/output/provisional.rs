//! Prints the provisional verdict of a sweep's first short run.

use std::path::PathBuf;
use std::sync::OnceLock;
use std::sync::mpsc::{self, Sender};

use bench_data::spec::Limits;
use bench_evidence::measure::early_count;
use bench_evidence::measure::estimate::Estimate;
use bench_evidence::{errln, listing};
use bench_report::block::provisional::describe;

use super::status_area;

static VERDICT: OnceLock<String> = OnceLock::new();

/// Only the first verdict is printed. It comes from the search for the timer if there is one, and otherwise from the sweep.
pub(crate) fn announce(estimate: Estimate, limits: &[Limits]) {
    let limit_sets: Vec<Limits> = limits.to_vec();
    let verdict = describe(estimate, &limit_sets).join("\n");
    if verdict.is_empty() || VERDICT.set(verdict.clone()).is_err() {
        return;
    }
    if status_area::is_open() {
        status_area::provisional(&verdict);
    } else {
        errln!("{verdict}");
    }
}

/// Prints the verdict again, for a sweep that was interrupted before it knew more.
pub(crate) fn repeat() {
    if let Some(verdict) = VERDICT.get() {
        errln!("{verdict}");
    }
}

/// Announces a miss as soon as the messages of an unfinished run show it. It stops watching when it is dropped.
pub(crate) struct MessageWatch {
    _end: Sender<()>,
}

impl MessageWatch {
    /// `runs` is the folder in which the run will get its directory.
    pub fn start(runs: PathBuf, limits: Vec<Limits>) -> MessageWatch {
        let (sender, end) = mpsc::channel();
        std::thread::spawn(move || {
            early_count::watch(
                || listing::paths(&runs),
                &end,
                |count| announce(Estimate::Early(count), &limits),
            );
        });
        MessageWatch { _end: sender }
    }
}
