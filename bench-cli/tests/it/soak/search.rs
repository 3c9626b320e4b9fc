//! `soak --bin`: the search for a run that breaks a node.
#![cfg(simulated)]

use std::path::Path;

use crate::common::tool::{Tool, has};
use crate::common::{built_node, example_node, fixture_node, program, without_plots};

/// Runs bench-cli in `folder`. Returns its stdout and stderr together, and its exit status.
pub(super) fn run(words: &[&str], folder: &Path) -> (String, i32) {
    let output = without_plots(words.iter().copied())
        .current_dir(folder)
        .output()
        .unwrap();
    let text =
        [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned());
    (text.concat(), output.status.code().unwrap())
}

/// Searches with one job. Other tests keep the cores busy, so runs that start ahead and are discarded would only cost time.
pub(super) fn soak(node: &Path, flags: &str, folder: &Path) -> (String, i32) {
    let node = node.display().to_string();
    run(
        &[
            &["soak", "--jobs", "1", "--bin", &node],
            &*flags.split(' ').collect::<Vec<_>>(),
        ]
        .concat(),
        folder,
    )
}

/// Runs the command on the last line of the output of `soak`.
pub(super) fn repeat(text: &str, folder: &Path) -> (String, i32) {
    let command = text
        .trim_end()
        .lines()
        .last()
        .and_then(|line| line.strip_prefix("  Replay:  "));
    let words = shlex::split(command.expect(text)).unwrap();
    run(
        &words[1..].iter().map(String::as_str).collect::<Vec<_>>(),
        folder,
    )
}

/// Extracts the count before `word` from the line that describes the smallest run.
pub(super) fn number_of(word: &str, text: &str) -> usize {
    let sizes = text
        .lines()
        .find(|line| line.contains(" (at first "))
        .expect(text);
    let words: Vec<&str> = sizes
        .split([' ', ','])
        .filter(|part| !part.is_empty())
        .collect();
    let place = words
        .iter()
        .position(|part| part.trim_end_matches('s') == word)
        .expect(sizes);
    words[place - 1].parse().unwrap()
}

#[test]
fn slow_an_offset_that_two_nodes_take_is_found_and_the_command_repeats_it() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let (text, status) = soak(
        &example_node("log.py"),
        "-w kafka --node-count 2 --rate 20 --time-limit 1 --seed 6 --runs 200 --shrink-runs 24",
        folder.path(),
    );
    assert_eq!(status, 1, "{text}");
    assert!(text.contains("offset"), "{text}");
    assert!(
        number_of("operation", &text) < 20 && number_of("fault", &text) == 0,
        "{text}"
    );
    assert!(folder.path().join("store/latest/history.edn").exists());
    let (again, status) = repeat(&text, folder.path());
    assert_eq!(status, 1, "{again}");
    let headline = text
        .split_once("(at first")
        .unwrap()
        .1
        .lines()
        .find(|line| line.contains("offset"))
        .unwrap();
    assert!(again.contains(headline), "{text}\n{again}");
}

#[test]
fn slow_a_node_that_stores_after_its_answer_is_killed_between_the_two() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let flags = "-w g-set --node-count 1 --rate 20 --time-limit 1 --nemesis kill";
    let (text, status) = soak(
        &fixture_node("workloads/stored.py"),
        &format!("{flags} --runs 200 --shrink-runs 40"),
        folder.path(),
    );
    assert_eq!(status, 1, "{text}");
    assert!(
        text.contains("n0 killed") && text.contains(" when it was killed."),
        "{text}"
    );
    assert!(
        text.contains("--kill-after-output n0:") || text.contains("--replay "),
        "{text}"
    );
    let page = std::fs::read_to_string(folder.path().join("store/latest/run.html")).unwrap();
    let title = page
        .split_once("<title>")
        .unwrap()
        .1
        .split_once("</title>")
        .unwrap()
        .0;
    assert!(
        text.trim_end()
            .ends_with(title.trim_start_matches("bench-cli")),
        "{title}: {text}"
    );
    assert!(
        number_of("operation", &text) < 20 && number_of("fault", &text) == 1,
        "{text}"
    );
    let (again, status) = repeat(&text, folder.path());
    assert_eq!(status, 1, "{again}");
    let (text, status) = soak(
        &fixture_node("workloads/stored.py"),
        &format!("{flags} --runs 20 -- first"),
        folder.path(),
    );
    assert_eq!(status, 0, "{text}");
}

#[test]
fn slow_shrinking_keeps_to_its_limit() {
    let folder = tempfile::tempdir().unwrap();
    let (node, starts) = (folder.path().join("node"), folder.path().join("starts"));
    // With this batch timeout, the node forwards nothing before a run ends.
    let script = format!(
        "echo >> {starts:?}\nBATCH_TIMEOUT_MS=900000 exec {:?}",
        built_node()
    );
    program(&node, &format!("#!/bin/sh\n{script}\n"));
    let runs_with = |limit: usize| {
        std::fs::write(&starts, "").unwrap();
        let flags = "-w broadcast --node-count 2 --nemesis none --rate 20 --runs 1 --shrink-runs";
        let (text, status) = soak(&node, &format!("{flags} {limit}"), folder.path());
        let runs = std::fs::read(&starts).unwrap().len() / 2;
        assert!(
            status == 1 && text.contains("The smallest run") == (limit > 0),
            "{text}"
        );
        assert_eq!(repeat(&text, folder.path()).1, 1, "{text}");
        runs
    };
    let shrinking = runs_with(12) - runs_with(0);
    assert!((1..=12).contains(&shrinking), "{shrinking}");
}

#[test]
fn slow_the_shortest_search_still_has_the_challenges_own_run() {
    let folder = tempfile::tempdir().unwrap();
    // On three nodes, this batch timeout loses nothing, but misses the limits.
    let flags = "--challenge 3d --node-count 3 --time-limit 2 --runs 1 -- --batch-timeout 1500ms";
    let (text, status) = soak(&built_node(), flags, folder.path());
    assert!(status == 1 && text.contains("(limit 600)"), "{text}");
}

#[test]
fn slow_a_search_without_a_failure_says_what_was_tried() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let (text, status) = soak(
        &fixture_node("workloads/logs.py"),
        "-w kafka --rate 20 --time-limit 1 --runs 12 -- cas",
        folder.path(),
    );
    assert_eq!(status, 0, "{text}");
    assert!(
        text.contains("12 runs passed in ") && text.contains("with no faults (add"),
        "{text}"
    );
    assert!(!folder.path().join("store").exists());
}

#[test]
fn invalid_flags_are_refused_with_a_hint() {
    let folder = tempfile::tempdir().unwrap();
    for (words, hint) in [
        ("soak -w kafka", "--bin"),
        ("soak --bin x", "workload: -w broadcast"),
        ("soak --bin x --challenge 9", "there is no challenge \"9\""),
        ("soak --bin x -w kafka --strategy hub", "--strategy"),
        ("soak --bin x -w kafka --for 0", "more than 0"),
        ("soak --bin x -w kafka --shrink-runs many", "--shrink-runs"),
        ("soak --shrink-runs 0", "--bin"),
        ("soak --bin x -w lin-kv --concurrency 1", "--concurrency"),
        (
            "soak --bin x -w echo --node-count 2000 --concurrency 1000n",
            "give at most 1000000",
        ),
        (
            "sweep --engine simulated --node-count 2000 --concurrency 1000n --dry-run",
            "give at most 1000000",
        ),
        (
            "sweep --engine simulated --node-count 1,2000 --concurrency 1n,1000n --dry-run",
            "give at most 1000000",
        ),
    ] {
        let (text, status) = run(&words.split(' ').collect::<Vec<_>>(), folder.path());
        assert!(
            status == 2 && text.contains(hint),
            "{words}: {status} {text}"
        );
    }
    let (text, status) = run(&["soak", "--bin", "./missing", "-w", "echo"], folder.path());
    assert!(
        status == 2 && text.contains("does not exist"),
        "{status} {text}"
    );
    for (kill, hint) in [("n7:1", "there is no node \"n7\""), ("n1", "such as n1:57")] {
        let (text, status) = run(
            &[
                "test",
                "-w",
                "echo",
                "--bin",
                "x",
                "--kill-after-output",
                kill,
            ],
            folder.path(),
        );
        assert!(status == 254 && text.contains(hint), "{status} {text}");
    }
}

/// Maelstrom's checker ignores the failed reads of the lost key, so its verdict is "valid".
#[test]
fn slow_a_key_that_a_kill_wipes_out_is_found_though_the_run_is_valid() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let flags = "-w lin-kv --node-count 1 --concurrency 2n --rate 50 --time-limit 2 --seed 3";
    let (text, status) = soak(
        &fixture_node("workloads/registers.py"),
        &format!("{flags} --nemesis kill --runs 200 --shrink-runs 8"),
        folder.path(),
    );
    assert!(status == 1 && text.contains("Vanished key: "), "{text}");
    for (said, _) in [
        repeat(&text, folder.path()),
        run(&["check", "store/latest"], folder.path()),
    ] {
        assert!(
            said.contains(":workload {:valid? true") && said.contains("Vanished key: "),
            "{said}"
        );
    }
    let (text, status) = soak(
        &fixture_node("workloads/registers.py"),
        &format!("{flags} --nemesis pause --runs 4"),
        folder.path(),
    );
    assert_eq!(status, 0, "{text}");
}
