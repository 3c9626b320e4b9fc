//! A node is not blamed for the simulation's shortcuts, nor for the files of earlier runs and attempts.
#![cfg(simulated)]

use std::fs;
use std::path::PathBuf;
use std::sync::LazyLock;

use crate::common::built::go_program;
use crate::common::scripts::write_shell_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, built_node, fixture_node, stderr, stdout};

static NODE: LazyLock<PathBuf> = LazyLock::new(|| go_program(&fixture_node("workloads/habits.go")));

const ECHO: &str = "test -w echo --node-count 1 --time-limit 1 --seed 1";
const IDS: &str = "test -w unique-ids --time-limit 1 --rate 10 --seed 1";
const WITHOUT_SHORTCUTS: &str = "Nodes run without shortcuts";

/// Returns a place with the temporary directory `tmp`, or `None` without Go.
fn place() -> Option<Place> {
    let place = has(Tool::Go).then(Place::new)?;
    fs::create_dir(place.path("tmp")).unwrap();
    Some(place)
}

/// Runs a command for the node with these habits. Returns its exit status and output.
fn run(place: &Place, line: &str, habits: &str) -> (i32, String) {
    let mut command = place.bench(&line.split(' ').collect::<Vec<_>>());
    command
        .arg("--bin")
        .arg(&*NODE)
        .args(["--node-args", habits])
        .env("TMPDIR", place.path("tmp"));
    let output = command.output().unwrap();
    let said = stdout(&output) + &stderr(&output);
    (
        output.status.code().unwrap(),
        said.split_whitespace().collect::<Vec<_>>().join(" "),
    )
}

fn passes(place: &Place, line: &str, habits: &str) -> String {
    let (status, said) = run(place, line, habits);
    assert!(
        status == 0 && !place.path("store/latest/fallback.txt").exists(),
        "{habits}: {said}"
    );
    said
}

fn latest(place: &Place, file: &str) -> String {
    fs::read_to_string(place.path("store/latest").join(file)).unwrap()
}

#[test]
fn a_node_that_uses_the_flags_of_its_stdin_runs_without_that_shortcut() {
    let Some(place) = place() else { return };
    for (habit, starts_again) in [("second-file", true), ("deadline", true), ("plain", false)] {
        passes(&place, ECHO, habit);
        assert_eq!(
            latest(&place, "jepsen.log").contains("without the shortcut go-stdin"),
            starts_again
        );
    }
}

#[test]
fn slow_shortcuts_that_crash_a_node_stay_off() {
    let Some(place) = place() else { return };
    let said = passes(&place, &format!("{ECHO} --test-count 2"), "notices");
    assert!(
        said.matches(WITHOUT_SHORTCUTS).count() == 2 && said.contains("stdin has deadlines"),
        "{said}"
    );
    passes(
        &place,
        "soak -w echo --node-count 1 --time-limit 1 --runs 4 --seed 1 --jobs 1",
        "notices",
    );
    for (habits, expected) in [
        ("notices lies", "wrong"),
        ("notices crashes", "a bug of its own"),
    ] {
        let (status, said) = run(&place, ECHO, habits);
        assert!(
            status != 0 && said.contains(expected) && said.contains("Replay:"),
            "{said}"
        );
    }
}

#[test]
fn a_crash_that_depends_on_the_seed_is_reported_although_it_needs_the_shortcuts() {
    let Some(place) = place() else { return };
    let (status, said) = run(&place, &format!("{ECHO} --test-count 30"), "races");
    assert!(
        status != 0 && said.contains("lost the race") && said.contains("Replay:"),
        "{said}"
    );
    assert!(!said.contains(WITHOUT_SHORTCUTS), "{said}");
}

#[test]
fn each_attempt_has_an_empty_working_directory_whose_files_are_kept() {
    let Some(place) = place() else { return };
    for path in ["ids", "$TMPDIR/ids"] {
        // The second node to open the file makes the run start again, while it holds the lock.
        passes(&place, &format!("{IDS} --node-count 3"), path);
        assert!(latest(&place, "jepsen.log").contains("since nodes share a file"));
        assert_ne!(latest(&place, "node-files/ids"), "");
        passes(
            &place,
            &format!("{IDS} --node-count 1 --test-count 2"),
            &format!("{path} alone"),
        );
    }
    assert_eq!(fs::read_dir(place.path("tmp")).unwrap().count(), 0);
}

#[test]
fn a_node_of_a_source_folder_has_its_own_working_directory() {
    let place = Place::new();
    let lines = r#"echo "[$BENCH_CLI_SOURCE]" > left"#;
    write_shell_node(&place.path("node"), lines, &built_node(), "");

    let line = "test -w broadcast --node-count 1 --time-limit 1 --source .";
    let output = place
        .bench(&Vec::from_iter(line.split(' ')))
        .output()
        .unwrap();

    assert!(output.status.success(), "{}", stderr(&output));
    assert_eq!(latest(&place, "node-files/left"), "[]\n");
}

#[test]
fn slow_a_failure_names_the_file_of_an_earlier_run() {
    let Some(place) = place() else { return };
    let (line, file) = (
        format!("{IDS} --node-count 1 --test-count 2"),
        place.path("ids").display().to_string(),
    );
    let (status, said) = run(&place, &line, &format!("{file} alone"));
    assert!(
        status != 0 && said.contains(&format!("n0 found {file}, which an earlier run")),
        "{said}"
    );
    // The first attempt leaves the lock, and the next command finds it too.
    for _ in 0..2 {
        let (status, said) = run(
            &place,
            &format!("{IDS} --node-count 3"),
            &format!("{file}2"),
        );
        assert!(
            status != 0 && said.contains(&format!("found {file}2")),
            "{said}"
        );
    }
    assert!(!run(&place, ECHO, "lies").1.contains("earlier run"));
}

#[test]
fn a_log_of_an_earlier_run_is_named_only_if_the_node_reads_it() {
    let Some(place) = place() else { return };
    let folder = place.path("logs").display().to_string();
    for (habit, is_named) in [("", false), ("", false), ("rereads", true)] {
        let (status, said) = run(&place, ECHO, &format!("{folder} logs lies {habit}"));
        assert!(
            status == 1 && said.contains("earlier run") == is_named,
            "{said}"
        );
        assert_eq!(
            said.contains(&format!("found {folder}/log, which")),
            is_named,
            "{said}"
        );
    }
}

#[test]
fn a_seed_repeats_after_writes_larger_than_a_pipe() {
    let Some(place) = place() else { return };
    for habits in ["floods", "floods writev"] {
        let [first, second] = [(); 2].map(|()| {
            passes(&place, &format!("{ECHO} --rate 15"), habits);
            latest(&place, "history.edn")
        });
        assert_eq!(first, second, "{habits}");
    }
}
