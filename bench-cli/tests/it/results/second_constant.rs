//! From the hint of a plain sweep to one patch of two constants.

use std::fs;

use crate::common::tool::{Tool, has};
use crate::common::{Place, fixture_node};
use crate::source_helpers::{python_node, says};

const SWEEP: &str = "sweep --source . --challenge 3e --engine simulated --node-count 3 --rate 30 --time-limit 6 --recovery 4 --seed 1 --no-plots --answer-only";

/// Returns the correct node, which also sends a batch after every `max_batch` values of its clients.
fn with_batch_size(max_batch: u32) -> Place {
    let place = Place::new();
    let code = fs::read_to_string(fixture_node("source/known.go")).unwrap();
    let flush_if_full = "accept(request.Message)\nif pending++; pending%maxBatch == 0 { flush(0) }";
    let code = code.replace("accept(request.Message)", flush_if_full);
    fs::write(
        place.path("main.go"),
        format!("{code}\nconst maxBatch = {max_batch}\nvar pending int\n"),
    )
    .unwrap();
    place
}

#[test]
fn slow_a_small_batch_size_is_offered_and_then_patched_with_the_timer() {
    if !has(Tool::Go) {
        return;
    }
    let plain = format!("{SWEEP} --vary flushEvery");
    let said = says(&with_batch_size(500), &plain, 0, ": passed");
    assert!(!said.contains("--param"), "{said}");

    let place = &with_batch_size(3);
    says(place, &plain, 0, "--param maxBatch=3,12,120 --answer-only");
    let both = format!("{SWEEP} --param maxBatch=3,120 --out out");
    says(place, &both, 0, "git apply out/best.patch");
    let patch = fs::read_to_string(place.path("out/best.patch")).unwrap();
    assert!(
        patch.contains("+const maxBatch = 120") && patch.contains("+const flushEvery"),
        "{patch}"
    );
    says(place, &both, 0, "nothing to measure");
}

#[test]
fn slow_the_value_in_the_code_takes_part_and_the_result_is_a_version() {
    if !has(Tool::Go) {
        return;
    }
    let place = &with_batch_size(3);
    let plain = format!("{SWEEP} --name mine");
    says(place, &plain, 0, "--name mine --param maxBatch=3,12,120");

    let both = format!("{plain} --param maxBatch=1");
    let for_plots = "sweep --spec results/mine --name mine";
    says(place, &both, 0, for_plots);
    assert_eq!(
        super::truth::answer(place, "results/mine")["parameters"]["maxBatch"],
        3
    );
    says(place, &both, 0, "nothing to measure");
    says(
        place,
        "plot results/mine --versions -o versions.svg",
        0,
        "mine.v1",
    );

    says(place, &format!("{for_plots} --runs 1"), 0, "slope");
    says(place, &plain, 0, "nothing to measure");
}

#[test]
fn slow_each_topology_gets_a_result_without_its_grid() {
    if has(Tool::Go) {
        let place = &with_batch_size(500);
        says(
            place,
            &format!("{SWEEP} --vary flushEvery --topology grid,tree4 --out out"),
            0,
            ": passed",
        );
        let answers = fs::read_to_string(place.path("out/answer.json")).unwrap();
        assert_eq!(
            (
                place.records().len(),
                answers.matches("meets-limits").count()
            ),
            (2, 2),
            "{answers}"
        );
    }
}

#[test]
fn slow_a_second_timer_is_named_with_the_command_that_varies_both() {
    if !has(Tool::Python) {
        return;
    }
    let place = &python_node();
    let plain = format!("{SWEEP} --name mine");
    let said = says(place, &plain, 0, ": passed");
    assert!(!said.contains("also depend on"), "{said}");

    // Each batch is now repeated before its answer can arrive.
    fs::write(
        place.path("tuning.py"),
        "RESEND_AFTER = 0.15\nWINDOW = 0.2\n",
    )
    .unwrap();
    // The second command resumes, and makes no trial.
    for _ in 0..2 {
        let said = says(place, &plain, 0, "also depend on");
        assert!(
            said.contains("--vary tuning.py:1")
                && said.contains("--vary tuning.py:2")
                && !said.contains("--param"),
            "{said}"
        );
    }
}
