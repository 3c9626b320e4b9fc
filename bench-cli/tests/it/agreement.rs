//! The matrix of faulty nodes and commands: each command names the same cause in the same words, and fails as the
//! table in `docs/failures.md` says.
//!
//! Each row sleeps for 13 s. Tests start in the order of their names, so others fill that time.
#![cfg(simulated)]

use std::fs;
use std::path::PathBuf;
use std::process::{Child, Output, Stdio};
use std::sync::LazyLock;

use crate::common::built::go_program;
use crate::common::tool::{Tool, has};
use crate::common::{
    Place, called, copy_program, fixture_node, program, seeded, stderr, stdout, tools,
};

const RUN: &str = "-w broadcast --node-count 1 --rate 10 --time-limit 12 --latency 0 --seed 1";
/// A few runs of shrinking suffice to turn the failing run into a plan.
const SOAK: &str = "soak -w broadcast --nemesis none --latency 0 --runs 1 --shrink-runs 8";
const ONE_RUN: &str = "--batch-timeout none --runs 1 --skip-preflight --force";

static NODE: LazyLock<PathBuf> = LazyLock::new(|| go_program(&fixture_node("workloads/faulty.go")));

/// Copies the node into a new place. Returns `None` without Go.
fn place() -> Option<Place> {
    has(Tool::Go).then(|| {
        let place = Place::new();
        copy_program(&NODE, &place.path("node"));
        // It stands in for Maelstrom by leaving only the files that Maelstrom does.
        let stand_in = format!(
            "#!/bin/sh\nshift\n'{}' test --no-plots --seed 1 \"$@\"\nstatus=$?\nrm store/latest/findings.json\nexit $status\n",
            called()
        );
        program(&place.path("maelstrom"), &stand_in);
        place
    })
}

/// Returns the exit status, and the output with single spaces between its words.
fn said(output: &Output) -> (i32, String) {
    let text = stdout(output) + &stderr(output);
    (
        output.status.code().unwrap(),
        text.split_whitespace().collect::<Vec<_>>().join(" "),
    )
}

fn start(place: &Place, command: &str, fault: &str) -> Child {
    let words: Vec<&str> = command
        .split_whitespace()
        .chain(["--bin", "./node", "--", fault])
        .collect();
    let mut bench = place.bench(&words);
    bench
        .env("PATH", tools())
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

fn run(place: &Place, command: &str, fault: &str) -> (i32, String) {
    said(&start(place, command, fault).wait_with_output().unwrap())
}

/// The exit statuses of `test` and `check`, `test --strict` and `--replay`, `soak`, and `sweep` and `tune`.
struct Statuses([i32; 4]);

/// Runs one row of the matrix. Only our own runner knows of the fault if it `needs_runner`.
fn row(
    fault: &str,
    words: &str,
    Statuses([test, strict, soak, sweep]): Statuses,
    needs_runner: bool,
) {
    let Some(place) = place() else { return };
    let cell = |command: &str, (status, text): (i32, String), expected: i32| {
        assert!(
            status == expected && text.contains(words),
            "{fault}, {command}: status {status}, {text}"
        );
        text
    };
    let command = |command: &str, expected| cell(command, run(&place, command, fault), expected);

    // This sweep sleeps for 13 s, so the other commands run meanwhile.
    let embedded = format!("sweep --engine embedded {RUN} --recovery 1s {ONE_RUN} --out embedded");
    let sleeping = start(&place, &embedded, fault);

    let text = command(&format!("test -q {RUN}"), test);
    assert_eq!(text.starts_with("Test: passed, but "), test == 0, "{text}");
    let stored = fs::read_to_string(place.path("store/latest/findings.json")).unwrap();
    assert!(stored.contains(words), "{stored}");
    cell(
        "check",
        said(&place.bench(&["check", "store"]).output().unwrap()),
        if text.contains("Maelstrom would have accepted") {
            0
        } else {
            test.min(1)
        },
    );
    command(&format!("test -q --strict {RUN}"), strict);

    let operations = (1..=9).map(|at| {
        format!(
            "{}s client 0 {}\n",
            6 * at,
            if at % 2 == 0 {
                "read".to_owned()
            } else {
                format!("broadcast {at}")
            }
        )
    });
    fs::write(
        place.path("plan"),
        format!("test {RUN}\n{}", operations.collect::<String>()),
    )
    .unwrap();
    // A plan may be too small for each type of operation to succeed, but without a read it has checked nothing.
    command(
        "test -q --replay plan",
        if fault == "refuses" { 2 } else { strict },
    );

    let text = command(&format!("{SOAK} --node-count 1"), soak);
    if let Some((_, again)) = text.split_once("Replay: ") {
        let mut shell = seeded("sh");
        cell(
            again,
            said(
                &shell
                    .args(["-c", again])
                    .current_dir(&place.0)
                    .output()
                    .unwrap(),
            ),
            strict,
        );
    }

    command(
        &format!("sweep --engine simulated {RUN} {ONE_RUN} --out simulated"),
        sweep,
    );
    let tune =
        "--param k=1,2 --node-env K={k} --batch-timeout none --max-latency 9s --runs 2 --budget 6";
    command(
        &format!("tune --engine simulated {RUN} {tune} --skip-preflight --out tuned"),
        sweep,
    );
    if !needs_runner {
        let run = RUN.replace("--seed 1", "");
        command(
            &format!("sweep --engine maelstrom --maelstrom ./maelstrom {run} {ONE_RUN} --out real"),
            sweep,
        );
    }

    cell(
        &embedded,
        said(&sleeping.wait_with_output().unwrap()),
        sweep,
    );
}

#[test]
fn slow_a_lost_value_fails_every_command() {
    row("loses", "n0 acknowledged", Statuses([1, 1, 1, 1]), false);
}

#[test]
fn slow_a_crash_fails_every_command() {
    row(
        "crash",
        "Node n0 crashed with exit status 3",
        Statuses([255, 255, 1, 1]),
        false,
    );
}

#[test]
fn slow_a_data_race_fails_every_command_but_check() {
    row(
        "race",
        "n0 reported a data race",
        Statuses([1, 1, 1, 1]),
        false,
    );
}

#[test]
fn slow_a_deadlock_of_one_request_type_fails_soak_and_replays() {
    row(
        "deadlock",
        "n0 stopped answering broadcast",
        Statuses([0, 1, 1, 1]),
        false,
    );
}

#[test]
fn slow_a_stray_line_is_named_by_every_command() {
    row(
        "stray",
        "n0 printed a line to STDOUT which was not well-formed JSON: hello",
        // Nothing is read after that line, so a sweep lacks the final read.
        Statuses([0, 1, 1, 1]),
        false,
    );
}

#[test]
fn slow_a_node_that_refuses_every_read_fails_every_command() {
    row(
        "refuses",
        "no read operation succeeded",
        Statuses([1, 1, 1, 1]),
        false,
    );
}

#[test]
fn slow_a_survived_panic_is_a_warning_everywhere() {
    row(
        "panic",
        "n0 reported an error on STDERR: panic: boom",
        Statuses([0, 0, 0, 0]),
        false,
    );
}

#[test]
fn slow_a_second_init_ok_is_a_warning_everywhere() {
    row(
        "init-twice",
        "n0 answered init twice",
        Statuses([0, 0, 0, 0]),
        true,
    );
}

#[test]
fn a_slow_answer_or_a_lost_one_is_no_deadlock() {
    let Some(place) = place() else { return };
    for fault in ["none", "slow", "drops-one", "small-values"] {
        let (status, text) = run(&place, &format!("test -q --strict {RUN}"), fault);
        assert!(
            status == 0 && text.starts_with("Test: passed") && !text.contains(", but "),
            "{fault}: {text}"
        );
    }
}

#[test]
fn a_node_that_answers_only_known_values_is_stuck() {
    let Some(place) = place() else { return };
    // The shorter run has time for only one ignored request.
    for flags in [
        RUN.to_owned(),
        RUN.replace("--time-limit 12", "--time-limit 3"),
    ] {
        let (status, text) = run(&place, &format!("test -q --strict {flags}"), "dead-handler");
        assert!(
            status == 1 && text.contains("n0 stopped answering broadcast"),
            "{flags}: {text}"
        );
    }
}

#[test]
fn slow_a_crash_during_the_check_for_deadlocks_excuses_nothing() {
    let Some(place) = place() else { return };
    let crash = "after the run: Node n0 crashed with exit status 2";
    for (command, fault, expected, words) in [
        (
            format!("test -q {RUN}"),
            "watchdog",
            0,
            "but n0 stopped answering broadcast",
        ),
        (format!("test -q --strict {RUN}"), "watchdog", 1, crash),
        (
            format!("test -q --strict {RUN}"),
            "dies-of-repeat",
            2,
            "but Maelstrom repeats no request",
        ),
        (
            format!("{SOAK} --node-count 1"),
            "dies-of-repeat",
            4,
            "Rerun: ",
        ),
    ] {
        let (status, text) = run(&place, &command, fault);
        assert!(
            status == expected && text.contains(words),
            "{fault}, {command}: status {status}, {text}"
        );
    }
}

#[test]
fn a_failure_that_does_not_repeat_is_reported_and_stored() {
    let Some(place) = place() else { return };
    let soak = format!(
        "{SOAK} --node-count 1 --node-env MARK={}",
        place.path("mark").display()
    );
    let (status, text) = run(&place, &soak, "once");
    assert!(
        status == 1 && text.contains("Run 1 failed") && text.contains("did not repeat"),
        "{text}"
    );
    let (status, text) = said(&place.bench(&["check", "store"]).output().unwrap());
    assert!(
        status == 1 && text.contains("Node n0 crashed with exit status 3"),
        "{text}"
    );
}

#[test]
fn a_warning_of_soak_comes_with_its_command() {
    let Some(place) = place() else { return };
    let (status, text) = run(&place, &format!("{SOAK} --node-count 1"), "panic");
    let again = text
        .split_once("Rerun: ")
        .unwrap()
        .1
        .split_once(" -- panic")
        .unwrap()
        .0;
    let again = seeded("sh")
        .args(["-c", &format!("{again} -q -- panic")])
        .current_dir(&place.0)
        .output();
    assert!(
        status == 0
            && said(&again.unwrap())
                .1
                .contains("passed, but n0 reported an error"),
        "{text}"
    );
}

#[test]
fn slow_a_sweep_stops_once_its_first_runs_fail_alike_and_then_resumes() {
    let Some(place) = place() else { return };
    let sweep = format!(
        "sweep --engine simulated {RUN} --batch-timeout 1,2,3,4 --runs 2 --jobs 1 --out out"
    );
    for fault in ["loses", "crash"] {
        let (status, text) = run(&place, &format!("{sweep} --force"), fault);
        assert!(
            status == 1 && text.contains("the first 4 runs all failed alike"),
            "{text}"
        );
        assert_eq!(place.records().len(), 4);
    }
    assert_eq!(
        (run(&place, &sweep, "crash").0, place.records().len()),
        (1, 8)
    );
}

#[test]
fn a_crashed_run_deletes_only_its_own_folder() {
    let Some(place) = place() else { return };
    assert_eq!(
        run(&place, &format!("test -q {RUN} --max-operations 0"), "none").0,
        2
    );
    let other = place.path("store/latest").canonicalize().unwrap();
    // While the crashing test runs, the link moves back to the other run.
    let wrapper = format!(
        "#!/bin/sh\nln -sfn {other:?} {:?}\nexec {:?} crash\n",
        place.path("store/latest"),
        place.path("node")
    );
    program(&place.path("wrapper"), &wrapper);
    let words = format!("test -q {RUN} --keep none --bin ./wrapper");
    assert_eq!(
        said(
            &place
                .bench(&words.split(' ').collect::<Vec<_>>())
                .output()
                .unwrap()
        )
        .0,
        255
    );
    let runs = fs::read_dir(place.path("store/broadcast"))
        .unwrap()
        .map(|entry| entry.unwrap().path());
    assert_eq!(
        runs.filter(|path| !path.is_symlink())
            .map(|path| path.canonicalize().unwrap())
            .collect::<Vec<_>>(),
        [other]
    );
}
