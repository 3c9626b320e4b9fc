//! The timeout in the user's code passes only if its runs predict the next.

use std::time::Duration;

use bench_data::record::RunRecord;
use bench_data::spec::RunSpec;

use crate::check::{FRESH_RUNS, MAX_FRESH_RUNS};
use crate::conclusions::Grade;
use crate::plan::examples::models::{go_node, measure};
use crate::plan::examples::rows::ExampleSweep;
use crate::{View, conclude};

/// The longest timeout at which [`go_node`] meets the limits with room to spare.
const BEST_MS: u64 = 660;

/// Measures a node whose max latency takes turns at `maxima` at `own_ms`. If that is the best timeout, the
/// others scatter alike. The limit is 2000 ms.
fn scattered(run: RunSpec, own_ms: u64, maxima: [u64; 2]) -> RunRecord {
    let ms = run.batch_timeout_ms().unwrap();
    let max_ms = maxima[run.repetition as usize % 2] * ms / own_ms;
    let mut record = measure(run, go_node, 0.002);
    if ms == own_ms || own_ms == BEST_MS {
        record.stable_mut().max = Some(Duration::from_millis(max_ms));
    }
    record
}

/// Returns the grade of the code as it is, and the number of runs on which it rests.
fn as_written(own_ms: u64, maxima: [u64; 2]) -> (Grade, usize) {
    let sweep = ExampleSweep::with_timer(own_ms, 1).answer_only();
    let sweep = sweep.finished(&|run| scattered(run, own_ms, maxima));
    let conclusions = conclude(&sweep.attempts, View::new(&sweep.request.limits));
    let answer = &conclusions.answers()[0];
    let grade = answer.current_grade();
    if let Some(passed) = answer.outcome.passed() {
        assert!(!passed.has_source_values || grade == Grade::Passed);
    }
    (grade, answer.current().unwrap().runs.len())
}

#[test]
fn runs_that_agree_pass_in_one_check() {
    let (grade, runs) = as_written(BEST_MS, [1900, 1905]);
    assert_eq!(grade, Grade::Passed);
    // The first run of the sweep comes before the check.
    assert!(runs <= 1 + FRESH_RUNS as usize, "{runs}");
}

#[test]
fn runs_that_scatter_below_a_limit_stay_undecided() {
    let (grade, runs) = as_written(BEST_MS, [1400, 1950]);
    assert_eq!(grade, Grade::Undecided);
    assert!(
        (MAX_FRESH_RUNS..=MAX_FRESH_RUNS + 1).contains(&runs),
        "{runs}"
    );
}

#[test]
fn a_check_grows_until_it_predicts_the_next_run() {
    let (grade, runs) = as_written(BEST_MS, [1500, 1750]);
    assert_eq!(grade, Grade::Passed);
    assert!(runs > 1 + FRESH_RUNS as usize, "{runs}");
}

#[test]
fn beside_a_patch_one_run_is_enough_only_far_from_the_limits() {
    assert_eq!(as_written(300, [700, 700]), (Grade::Passed, 1));
    assert_eq!(
        as_written(300, [1400, 1995]),
        (Grade::Undecided, MAX_FRESH_RUNS)
    );
}
