//! `soak` with stalls and aimed faults, and the plans that `test --replay` executes.
#![cfg(simulated)]

use std::fs;
use std::path::{Path, PathBuf};

use super::search::{number_of, repeat, run, soak};
use crate::common::built::go_program;
use crate::common::tool::{Tool, has};
use crate::common::{copy_program, fixture_node, program};

const FLAGS: &str = "-w unique-ids --node-count 1 --rate 50 --time-limit 3 --runs 200";

/// Copies the node with switchable bugs into `folder`. Returns `None` without Go.
fn go_node(folder: &Path) -> Option<PathBuf> {
    has(Tool::Go).then(|| {
        copy_program(
            &go_program(&fixture_node("workloads/ids.go")),
            &folder.join("ids"),
        );
        folder.join("ids")
    })
}

#[test]
fn slow_a_race_is_shrunk_to_one_stall_between_the_locks_and_its_plan_passes_the_fixed_node() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let Some(node) = go_node(folder) else { return };
    let (text, status) = soak(&node, &format!("{FLAGS} --nemesis none -- race"), folder);
    assert_eq!(
        (
            status,
            number_of("stall", &text),
            number_of("operation", &text)
        ),
        (1, 1, 2),
        "{text}"
    );
    let line = text
        .split_once(" ms at ids.go:")
        .expect(&text)
        .1
        .split(',')
        .next()
        .unwrap();
    // After the unlock, and before the second lock.
    assert!(
        line == "41" && text.contains(&format!("  {line} | ")),
        "{text}"
    );
    assert!(text.contains("Meanwhile it answered generate"), "{text}");
    let page = fs::read_to_string(folder.join("store/latest/run.html")).unwrap();
    assert!(
        page.contains("was held for")
            && page.contains(&format!(r#""label":"held at ids.go:{line}""#))
    );
    fs::copy(
        folder.join("store/latest/plan.txt"),
        folder.join("race.txt"),
    )
    .unwrap();
    let (again, status) = repeat(&text, folder);
    assert!(
        status == 1 && again.contains(&format!("ids.go:{line}")),
        "{again}"
    );
    let (fixed, status) = run(&["test", "--replay", "race.txt", "--bin", "./ids"], folder);
    assert!(
        status == 0 && fixed.contains("passed, but `") && fixed.contains("never took effect"),
        "{fixed}"
    );
}

#[test]
fn slow_restarts_and_clock_jumps_expose_ids_that_repeat() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let Some(node) = go_node(folder) else { return };
    for (bug, fault) in [
        ("seconds", "kill"),
        ("late-save", "kill"),
        ("wall-clock", "clock"),
    ] {
        let (text, status) = soak(
            &node,
            &format!("{FLAGS} --nemesis {fault} -- {bug}"),
            folder,
        );
        assert_eq!(status, 1, "{bug}: {text}");
        assert!(
            number_of("operation", &text) <= 20 && number_of("fault", &text) <= 3,
            "{bug}: {text}"
        );
        assert_eq!(repeat(&text, folder).1, 1, "{bug}: {text}");
    }
}

#[test]
fn slow_a_correct_node_passes_with_its_coverage_and_one_that_refuses_fails_at_once() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let Some(node) = go_node(folder) else { return };
    let (text, status) = soak(
        &node,
        "-w unique-ids --node-count 2 --rate 50 --nemesis kill,clock --runs 16",
        folder,
    );
    assert!(
        status == 0 && text.contains(" lines ran.") && text.contains("in main.perTick"),
        "{text}"
    );
    let (text, status) = soak(&node, &format!("{FLAGS} -- refuses"), folder);
    assert!(status == 1 && text.contains("Run 2 failed"), "{text}");
    assert_eq!(repeat(&text, folder).1, 1, "{text}");
}

#[test]
fn a_bad_plan_is_refused_with_its_line() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(
        folder.path().join("plan"),
        "test -w echo --node-count 1\r\n\r\n5ms kill n7 for 1s\r\n",
    )
    .unwrap();
    let (text, status) = run(
        &["test", "--replay", "plan", "--bin", "node"],
        folder.path(),
    );
    assert!(
        status == 254 && text.contains("line 3") && text.contains("n7"),
        "{text}"
    );
    let (text, status) = run(
        &["test", "--replay", "missing", "--bin", "node"],
        folder.path(),
    );
    assert!(
        status == 254 && text.contains("cannot read --replay missing"),
        "{text}"
    );
}

#[test]
fn a_node_that_cannot_be_simulated_is_searched_in_real_time() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let (node, echo) = (
        folder.path().join("node"),
        fixture_node("workloads/echo.py"),
    );
    // System V semaphores are not simulated.
    let semop = "python3 -c 'import ctypes; ctypes.CDLL(None).semop(-1, 0, 0)'";
    program(
        &node,
        &format!("#!/bin/sh\n{semop}\nexec {echo:?} changed\n"),
    );
    let (text, status) = soak(
        &node,
        "-w echo --node-count 1 --time-limit 1 --rate 50 --runs 2",
        folder.path(),
    );
    assert_eq!(status, 1, "{text}");
    assert!(
        text.contains("Searching in real time") && text.contains("does not repeat exactly"),
        "{text}"
    );
    assert!(folder.path().join("store/latest/run.html").exists());
}

#[test]
fn slow_a_timeout_of_a_service_that_is_taken_for_a_failure_is_found_without_any_fault() {
    if !has(Tool::Python) {
        return;
    }
    let (folder, node) = (
        tempfile::tempdir().unwrap(),
        fixture_node("workloads/impatient.py"),
    );
    let (text, status) = soak(
        &node,
        "-w g-counter --node-count 1 --nemesis none --rate 10 --runs 60 --shrink-runs 20 -- retries",
        folder.path(),
    );
    assert!(
        status == 1 && text.contains("delay the message by"),
        "{text}"
    );
    let (text, status) = run(
        &[
            "test",
            "-q",
            "--replay",
            "store/latest/plan.txt",
            "--bin",
            node.to_str().unwrap(),
        ],
        folder.path(),
    );
    assert_eq!(status, 0, "{text}");
}
