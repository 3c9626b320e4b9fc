//! Plans as regression tests: they follow edits, and say when they test nothing.
#![cfg(simulated)]

use std::fs;
use std::path::Path;
use std::process::Command;

use super::search::{number_of, run, soak};
use crate::common::fixture_node;
use crate::common::tool::{Tool, has};

const FLAGS: &str = "-w unique-ids --node-count 1 --nemesis none --rate 60 --time-limit 1";

/// Builds `shared_state.go` as `node`, with one text replaced.
fn build(folder: &Path, old: &str, new: &str) {
    build_fixture("workloads/shared_state.go", folder, old, new);
}

fn build_fixture(name: &str, folder: &Path, old: &str, new: &str) {
    let source = fs::read_to_string(fixture_node(name)).unwrap();
    assert!(source.contains(old));
    fs::write(folder.join("main.go"), source.replacen(old, new, 1)).unwrap();
    assert!(
        Command::new("go")
            .args(["build", "-o", "node", "main.go"])
            .current_dir(folder)
            .status()
            .unwrap()
            .success()
    );
}

fn replay(folder: &Path, plan: &str, mode: &str) -> (String, i32) {
    fs::write(folder.join("plan.txt"), plan).unwrap();
    let (text, status) = run(
        &[
            "test", "-q", "--replay", "plan.txt", "--bin", "./node", "--", mode,
        ],
        folder,
    );
    (
        text.split_whitespace().collect::<Vec<_>>().join(" "),
        status,
    )
}

#[test]
fn slow_a_stall_follows_its_line_until_that_is_gone() {
    if !has(Tool::Go) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    build(folder, "", "");
    let (text, status) = soak(
        &folder.join("node"),
        &format!("{FLAGS} --runs 60 -- after-unlock"),
        folder,
    );
    let plan = fs::read_to_string(folder.join("store/latest/plan.txt")).unwrap();
    assert!(status == 1 && text.contains(&plan), "{text}");
    assert!(
        plan.ends_with("source main.go:29 in \"main.readAfterUnlock\" is \"return last\" 1/1\n"),
        "{plan}"
    );
    assert!(
        ["--rate", "--time-limit", "--nemesis", "--strict"]
            .iter()
            .all(|flag| !plan.contains(flag)),
        "{plan}"
    );

    build(
        folder,
        "\tlast++\n",
        "\tprintln(1)\n\tprintln(2)\n\tlast++\n",
    );
    let (text, status) = replay(folder, &plan, "after-unlock");
    assert!(status == 1 && text.contains("at main.go:31"), "{text}");
    let (text, status) = replay(folder, plan.split_once("source").unwrap().0, "after-unlock");
    assert!(
        status == 1 && text.contains("cannot follow edits"),
        "{text}"
    );
    fs::remove_file(folder.join("main.go")).unwrap();
    let (text, status) = replay(folder, &plan, "after-unlock");
    assert!(
        status == 1 && text.contains("tried at each line of its function"),
        "{text}"
    );

    build(folder, "\tlock.Unlock()\n", "\tdefer lock.Unlock()\n");
    assert_eq!(replay(folder, &plan, "after-unlock").1, 0);
    fs::remove_file(folder.join("main.go")).unwrap();
    assert_eq!(replay(folder, &plan, "after-unlock").1, 0);
    build(
        folder,
        "\tlock.Unlock()\n\treturn last\n",
        "\tid := last\n\tlock.Unlock()\n\treturn id\n",
    );
    let (text, status) = replay(folder, &plan, "after-unlock");
    assert!(
        status == 3 && text.contains("`return last` of the stall at main.go:29"),
        "{text}"
    );
    assert!(
        text.contains("To search again: bench-cli soak --bin ./node -w unique-ids"),
        "{text}"
    );
}

#[test]
fn slow_only_a_map_without_a_lock_fails() {
    if !has(Tool::Go) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    build(folder, "", "");
    for (mode, line) in [("assign", 43), ("delete", 45)] {
        let (text, status) = soak(
            &folder.join("node"),
            &format!("{FLAGS} --runs 60 -- {mode}"),
            folder,
        );
        assert!(
            status == 1 && text.contains("concurrent map writes"),
            "{text}"
        );
        assert!(
            number_of("stall", &text) == 1 && text.contains(&format!("at main.go:{line}+map for")),
            "{text}"
        );
    }
    let plan = "test -w unique-ids --node-count 1 --concurrency 2n\n0ms stall n0 at main.go:37+map for 5ms\n0ms client 0 generate\n1ms client 1 generate";
    let (text, status) = replay(folder, plan, "locked-map");
    assert!(status == 0 && !text.contains("never took effect"), "{text}");
    let (text, status) = soak(
        &folder.join("node"),
        &format!("{FLAGS} --runs 16 -- sync-map"),
        folder,
    );
    assert_eq!(status, 0, "{text}");
}

#[test]
fn slow_a_map_is_found_that_escapes_its_lock_or_is_filled_during_the_set_up() {
    if !has(Tool::Go) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    build_fixture("workloads/gossip_maps.go", folder, "", "");
    let flags = "-w broadcast --node-count 3 --topology total --nemesis none --recovery 2s --without random,delay --shrink-runs 8 --seed 300 --runs 40 --";
    for mode in ["escapes", "topology"] {
        let (text, status) = soak(&folder.join("node"), &format!("{flags} {mode}"), folder);
        assert!(status == 1 && text.contains("concurrent map"), "{text}");
        let plan = fs::read_to_string(folder.join("store/latest/plan.txt")).unwrap();
        assert_eq!(
            [mode, "locked"].map(|mode| replay(folder, &plan, mode).1),
            [255, 0],
            "{plan}"
        );
        let older = plan.replace("option early-stalls", "");
        assert_eq!(
            replay(folder, &older, mode).1 == 0,
            mode == "topology",
            "{plan}"
        );
    }
}

#[test]
fn slow_a_node_that_spins_is_told_its_line() {
    if !has(Tool::Go) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let spin =
        "var isSet bool; time.AfterFunc(time.Millisecond, func() { isSet = true }); for !isSet {}";
    build_fixture(
        "workloads/gossip_maps.go",
        folder.path(),
        "var in message",
        &format!("var in message; {spin}"),
    );
    let source = fs::read_to_string(folder.path().join("main.go")).unwrap();
    let line = 1 + source.lines().position(|line| line.contains(spin)).unwrap();
    let flags = "test -w broadcast --node-count 1 --time-limit 1 --recovery 0s --seed 1 --bin ./node -- locked";
    let (text, _) = run(&flags.split(' ').collect::<Vec<_>>(), folder.path());
    assert!(
        text.contains(&format!("without waiting at main.go:{line}")),
        "{text}"
    );
}

#[test]
fn a_plan_that_tests_nothing_says_so() {
    if !has(Tool::Go) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    build(folder.path(), "", "");
    let replay = |entries: &str| {
        replay(
            folder.path(),
            &format!("TEST\t-w unique-ids --node-count 1\n{entries}"),
            "",
        )
    };
    let (text, status) = replay("");
    assert!(
        status == 3
            && text.contains("stale, since it has no operation")
            && text.contains("bench-cli soak"),
        "{text}"
    );
    let (text, status) = replay("0ms client 0 generate\nwhen n0 sends generate-ok kill it for 1ms");
    assert!(
        status == 0
            && text.contains(
                "passed, but `after 0ms when n0 sends generate-ok kill it for 1ms` never took effect"
            ),
        "{text}"
    );
    assert!(
        text.contains("These types were sent: generate, generate_ok"),
        "{text}"
    );
}

#[test]
fn a_refused_cas_passes_a_replay() {
    if !has(Tool::Python) {
        return;
    }
    let (folder, node) = (
        tempfile::tempdir().unwrap(),
        fixture_node("workloads/registers.py"),
    );
    fs::write(
        folder.path().join("plan"),
        "test -w lin-kv --node-count 1 --concurrency 2n\n0ms client 0 cas [0 [1 2]]",
    )
    .unwrap();
    let (text, status) = run(
        &[
            "test",
            "-q",
            "--replay",
            "plan",
            "--bin",
            node.to_str().unwrap(),
        ],
        folder.path(),
    );
    assert!(status == 0 && text.contains("Test: passed"), "{text}");
}
