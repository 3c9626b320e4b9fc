//! Which constant a sweep takes for the batch timeout, and which runs it needs for that.

use std::fs;

use super::truth::{CORRECT, answer, status, status_and_screen};
use crate::common::tool::{Tool, has};
use crate::common::{Place, fixture_node, records};

const SWEEP: &str = "sweep --source . --challenge 3e --engine simulated --node-count 4 --rate 50 --time-limit 6 --recovery 4 --seed 7 --answer-only --out out";

#[test]
fn slow_short_and_long_timers_are_found_and_patched() {
    if !has(Tool::Go) {
        return;
    }
    for ms in [5, 200, 800, 3000] {
        let place = &CORRECT.with("correct", ms).place();
        let (exit_status, screen) = status_and_screen(place, SWEEP);
        assert_eq!(exit_status, 0);
        let patch = fs::read_to_string(place.path("out/best.patch")).unwrap();
        assert!(patch.contains("+const flushEvery"), "{patch}");

        // The shortest and the longest miss a limit, so their patch is needed.
        assert_eq!(
            screen.contains(" % of the messages."),
            [200, 800].contains(&ms)
        );
        if ms < 3000 {
            // The trial of the unmodified code, which has the seed 1, was its first short run.
            assert_eq!(
                records(&place.path("out/answer/probes"))[0].run.seed,
                Some(1)
            );
        }
    }
}

#[test]
fn slow_a_deadline_that_never_expires_gets_no_patch() {
    if !has(Tool::Python) {
        return;
    }
    let [found, named] = [Place::new(), Place::new()];
    for place in [&found, &named] {
        fs::copy(
            fixture_node("source/one_in_flight.py"),
            place.path("node.py"),
        )
        .unwrap();
    }

    assert_eq!(status(&found, SWEEP), 0);
    let answer = answer(&found, "out");
    assert_eq!(answer["result"], "passed");
    assert!(answer["patch"].is_null() && answer["batch_timeout_ms"].is_null());

    // A constant whose values change nothing leaves the sweep undecided.
    assert_eq!(status(&named, &format!("{SWEEP} --vary WAIT_SECONDS")), 4);
    assert!(!named.path("out/best.patch").exists());
}
