//! `tune --engine embedded`: a budget of real time.

use std::time::{Duration, Instant};

use crate::best_of_three;
use crate::common::tool::{Tool, has};
use crate::common::{self, stdout, tune_relay};

#[test]
fn a_time_budget_is_kept() {
    if !has(Tool::Python) {
        return;
    }
    best_of_three(|| {
        let place = tempfile::tempdir().unwrap();
        let begun = Instant::now();
        // Nothing meets this limit, so the search goes on. A run takes more than a second, however fast the machine is.
        let args = ["--budget", "8s", "--max-msgs-per-op", "0.1", "--jobs", "1", "--quiet"];
        let output = tune_relay(place.path(), "embedded", &args).output().unwrap();
        let took = begun.elapsed();
        assert!(output.status.code().is_some_and(|code| code < 2), "{}", common::stderr(&output));
        // The margin allows for a late last run.
        assert!(took < Duration::from_secs(14), "{took:?}");
        assert!(stdout(&output).contains("ended: the budget is used up"), "{}", stdout(&output));
    });
}
