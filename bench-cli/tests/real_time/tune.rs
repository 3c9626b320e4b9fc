//! `tune --engine embedded`: a budget of real time.

use std::time::{Duration, Instant};

use crate::common::tool::{Tool, has};
use crate::common::{self, stdout, tune_relay};

const BUDGET: Duration = Duration::from_secs(8);

/// Searches until the budget is used up. Returns the time from the start of the first run to that of the last.
fn search() -> Duration {
    let place = tempfile::tempdir().unwrap();
    // Nothing meets this limit, so the search goes on. A run takes more than a second, however fast the machine is.
    let budget = format!("{}s", BUDGET.as_secs());
    let args = [
        "--for",
        &budget,
        "--max-msgs-per-op",
        "0.1",
        "--jobs",
        "1",
        "--quiet",
    ];
    let output = tune_relay(place.path(), "embedded", &args)
        .output()
        .unwrap();
    assert!(
        output.status.code().is_some_and(|code| code < 2),
        "{}",
        common::stderr(&output)
    );
    assert!(
        stdout(&output).contains("ended: the budget is used up"),
        "{}",
        stdout(&output)
    );
    let records = common::records(&place.path().join("out"));
    let starts = || {
        records
            .iter()
            .filter_map(|record| record.measured.started_at)
    };
    starts()
        .max()
        .unwrap()
        .duration_since(starts().min().unwrap())
        .unsigned_abs()
}

#[test]
fn slow_no_run_starts_after_a_time_budget() {
    if has(Tool::Python) {
        assert!(search() <= BUDGET);
    }
}

#[test]
#[ignore = "needs an idle machine: make timing"]
fn timing_a_time_budget_is_kept() {
    let begun = Instant::now();
    search();
    // The margin allows for a late last run.
    assert!(
        begun.elapsed() < BUDGET + Duration::from_secs(6),
        "{:?}",
        begun.elapsed()
    );
}
