//! Misbehaving nodes and command lines: each recorded run of real Maelstrom repeated by `bench-cli test`.
//!
//! Both must end with the same exit status and results of the same class: the same verdicts, and the same
//! kinds of outcome among the operations.

use std::fs;
use std::path::Path;
use std::process::{Child, Stdio};

use bench_harness::edn;
use bench_harness::edn::Value;
use tempfile::TempDir;

use crate::common::scripts::copy_misbehaving_node;
use crate::common::tool::{Tool, has};
use crate::common::{bench_cli, fixtures};

/// Each recorded run, and a text that bench-cli must print for it.
const CASES: &[(&str, &str)] = &[
    ("pass", "Everything looks good!"),
    ("dup", "Everything looks good!"),
    ("badjson", "not well-formed JSON: this is not json"),
    ("baddest", "to \"n99\", which is not on the network"),
    ("error", "unavailable for the test"),
    ("noack", "did not answer in time"),
    ("availability", "less than --availability demands"),
    ("fail-lost", "Lost value: n"),
    ("fail-empty", "Lost value: n"),
    ("fail-somelost", "Lost value: n"),
    ("fail-noread", "read operations failed, the first because n"),
    (
        "wrongshape",
        "the first because n0 answered read with a malformed reply",
    ),
    ("rate0", "there was nothing to check"),
    ("crash", "crashed with exit status 3"),
    ("bad-bin", "cannot run"),
    ("bad-bin-notexec", "cannot run"),
    ("no-bin", "--bin"),
    ("bad-flag", "--no-such-flag"),
    ("bad-flag-value", "--node-count"),
    ("bad-flag-rate", "--rate"),
    ("bad-workload", "nosuch"),
];

/// Returns the recorded arguments, with paths to copies of the node in `directory`.
fn arguments(case: &str, directory: &Path) -> Vec<String> {
    let command = fs::read_to_string(fixtures().join("maelstrom").join(case).join("command"))
        .expect("a command");
    let local = |word: &str| {
        let Some(name) = word.strip_prefix("/home/user/") else {
            return word.to_owned();
        };
        let path = directory.join(Path::new(name).file_name().expect("a file name"));
        if name.ends_with(".py") {
            copy_misbehaving_node(&path);
        } else if name.ends_with(".txt") {
            fs::write(&path, "no program").expect("a written file");
        }
        path.display().to_string()
    };
    command.split_whitespace().skip(1).map(local).collect()
}

fn start(case: &str) -> (Child, TempDir) {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let child = bench_cli()
        .args(arguments(case, directory.path()))
        // These runs have few operations, so not every seed triggers the misbehaviour.
        .args(["--seed", "2", "--no-plots"])
        .current_dir(directory.path())
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
        .expect("a started run");
    (child, directory)
}

/// Summarises the results for comparison: the verdicts, and which kinds of outcome occurred.
fn class(results: &Value) -> String {
    let verdict = |path: &[&str]| {
        results.at(path).map_or("-".to_owned(), |value| {
            value.to_string().trim_start_matches(':').to_owned()
        })
    };
    let some = |path: &[&str]| {
        if results
            .at(path)
            .and_then(Value::as_int)
            .is_some_and(|count| count > 0)
        {
            "some"
        } else {
            "none"
        }
    };
    format!(
        "valid {}, stats {}, workload {}, availability {}; failed {}, unknown {}; lost {}, never read {}",
        verdict(&[":valid?"]),
        verdict(&[":stats", ":valid?"]),
        verdict(&[":workload", ":valid?"]),
        verdict(&[":availability", ":valid?"]),
        some(&[":stats", ":fail-count"]),
        some(&[":stats", ":info-count"]),
        some(&[":workload", ":lost-count"]),
        some(&[":workload", ":never-read-count"]),
    )
}

fn class_of(directory: &Path) -> String {
    match fs::read_to_string(directory.join("results.edn")) {
        Ok(text) => class(&edn::parse(&text).expect("readable results")),
        Err(_) => "no results".to_owned(),
    }
}

#[test]
fn slow_recorded_misbehaviour_is_repeated() {
    if !has(Tool::Python) {
        return;
    }
    let runs: Vec<_> = CASES
        .iter()
        .map(|(case, said)| (case, said, start(case)))
        .collect();
    let mut different = Vec::new();
    for (case, said, (child, directory)) in runs {
        let recorded = fixtures().join("maelstrom").join(case);
        let expected = fs::read_to_string(recorded.join("exit-status"))
            .expect("a status")
            .trim()
            .to_owned();
        let output = child.wait_with_output().expect("a finished run");
        let status = output
            .status
            .code()
            .map_or("signal".to_owned(), |code| code.to_string());
        let stdout = crate::common::stdout(&output);
        let (theirs, ours) = (
            class_of(&recorded),
            class_of(&directory.path().join("store/latest")),
        );
        if status != expected || ours != theirs || !stdout.contains(said) {
            different.push(format!(
                "{case}: {status} not {expected}, {ours} not {theirs}, {said:?} in:\n{stdout}"
            ));
        }
    }
    assert!(different.is_empty(), "{}", different.join("\n\n"));
}

#[test]
fn bad_command_lines_have_maelstroms_status_and_name_the_flag() {
    for (name, flag) in [
        ("no-bin", "--bin"),
        ("bad-flag", "--no-such-flag"),
        ("bad-flag-value", "--node-count"),
        ("bad-flag-rate", "--rate"),
        ("bad-workload", "--workload"),
    ] {
        let recorded = fixtures().join("maelstrom").join(name);
        let text = |file: &str| fs::read_to_string(recorded.join(file)).expect("a recorded file");
        let command = text("command");
        let directory = tempfile::tempdir().expect("a temporary directory");
        let output = bench_cli()
            .args(command.split_whitespace().skip(1))
            .current_dir(directory.path())
            .output()
            .expect("a run");
        let said = crate::common::stdout(&output);
        assert!(said.contains(flag), "{name}: {said}");
        assert_eq!(
            output.status.code(),
            text("exit-status").trim().parse().ok(),
            "{name}"
        );
        assert!(
            !directory.path().join("store").exists(),
            "{name} must not leave a store"
        );
    }
}
