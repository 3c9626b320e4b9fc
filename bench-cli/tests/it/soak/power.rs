//! Power loss, with real files.
#![cfg(simulated)]

use std::fs;

use super::search::{run, soak};
use crate::common::disk::folder_on_disk;
use crate::common::tool::{Tool, has};
use crate::common::{built_node, fixture_node};

/// Replays three requests, an outage and three more requests, with several seeds.
fn replay(mode: &str, outage: &str) -> (String, i32) {
    replay_with("durable.py", &format!("--test-count 3 -- {mode}"), outage)
}

fn replay_with(node: &str, arguments: &str, outage: &str) -> (String, i32) {
    let (folder, node) = (folder_on_disk(), fixture_node(&format!("workloads/{node}")));
    let requests = "0ms client 0 generate\n".repeat(3) + &"3s client 0 generate\n".repeat(3);
    let flags = "test -w unique-ids --node-count 1 --concurrency 1 --seed 1 --no-plots";
    fs::write(
        folder.path().join("plan"),
        format!("{flags}\n{requests}{outage} for 1ms\n"),
    )
    .unwrap();
    let mut command = vec![
        "test",
        "-q",
        "--replay",
        "plan",
        "--bin",
        node.to_str().unwrap(),
    ];
    command.extend(arguments.split(' '));
    run(&command, folder.path())
}

const POWER_OFF: &str = "1s power off n0";
const UNREACHED: &str = "could not reach unsynced state";

#[test]
fn slow_what_is_not_synced_is_lost_and_named_but_survives_a_kill() {
    if !has(Tool::Python) {
        return;
    }
    for (mode, lost) in [
        (
            "early-sync",
            "lost the write of 1 byte (`x`) at offset 2 of counter",
        ),
        (
            "rename-without-file-sync",
            "lost the write of 1 byte (`3`) at offset 0 of counter",
        ),
        (
            "rename-without-folder-sync",
            "lost the renaming of counter.new to counter",
        ),
    ] {
        let (text, status) = replay(mode, "1s Power Off n0");
        assert!(
            status == 1 && text.contains("n0 lost power at 1.000 s") && text.contains(lost),
            "{mode}: {text}"
        );
    }
    assert_eq!(replay("early-sync", "1s kill n0").1, 0);
}

#[test]
fn slow_what_is_synced_survives() {
    if !has(Tool::Python) {
        return;
    }
    for mode in [
        "fdatasync",
        "o-dsync",
        "other-descriptor",
        "rename",
        "sqlite",
        "sqlite journal_mode=wal",
    ] {
        let (text, status) = replay(mode, POWER_OFF);
        assert!(status == 0 && !text.contains(UNREACHED), "{mode}: {text}");
    }
    // Inside the second transaction, between its writes and syncs.
    for output in [37, 44] {
        let (text, status) = replay(
            "sqlite",
            &format!("when n0 reaches output {output} power off n0"),
        );
        assert!(status == 0 && !text.contains("but"), "{text}");
    }
}

#[test]
fn slow_sqlite_fails_without_syncs() {
    if !has(Tool::Python) {
        return;
    }
    for journal in ["delete", "wal"] {
        let (text, status) = replay(
            &format!("sqlite synchronous=off journal_mode={journal}"),
            POWER_OFF,
        );
        assert!(
            status != 0 && text.contains("n0 lost power at"),
            "{journal}: {text}"
        );
    }
}

#[test]
fn slow_each_way_of_writing_passes_with_its_sync_and_fails_without() {
    if !has(Tool::Python) {
        return;
    }
    let ways = "mmap-rename msync-range msync-of-write dsync-range rwf-dsync sparse sendfile redirect syncfs failed-sync \
                logs symlink from-tmpdir exchange unrelated-sync mkdir link tmpfile";
    for way in ways.split(' ') {
        let (text, status) = replay_with("patterns.py", &format!("-- {way}"), POWER_OFF);
        assert!(status == 0 && !text.contains(UNREACHED), "{way}: {text}");
        let (text, status) = replay_with(
            "patterns.py",
            &format!("--test-count 12 -- {way} wrong"),
            POWER_OFF,
        );
        assert!(
            status == 1 && text.contains("n0 lost power at"),
            "{way}: {text}"
        );
    }
}

#[test]
fn unsynced_state_outside_the_data_folder_is_named() {
    if !has(Tool::Python) {
        return;
    }
    let (text, _) = replay_with("patterns.py", "-- elsewhere wrong", POWER_OFF);
    assert!(
        text.contains(UNREACHED) && text.contains("counter (outside"),
        "{text}"
    );
    let (text, status) = replay_with("patterns.py", "-- elsewhere", POWER_OFF);
    assert!(status == 0 && !text.contains(UNREACHED), "{text}");
    let (text, status) = replay_with(
        "patterns.py",
        "--node-env DATA_DIR=relative -- mmap wrong",
        POWER_OFF,
    );
    assert!(status == 1 && text.contains("n0 lost power at"), "{text}");
}

#[test]
fn slow_a_power_loss_in_mid_write_waits_for_a_write_that_can_tear() {
    if !has(Tool::Python) {
        return;
    }
    let outage = "when n0 reaches output 0 power off it mid-write";
    let (text, status) = replay("log", outage);
    assert!(
        status == 255 && text.contains("tore the write of 200 bytes"),
        "{text}"
    );
    assert!(
        text.contains("a damaged record") && text.contains("at offset 400 of counter"),
        "{text}"
    );
    let (text, status) = replay("log-repaired", outage);
    assert!(status == 0 && !text.contains("never took effect"), "{text}");
    let (text, status) = replay("fdatasync", outage);
    assert!(status == 0 && text.contains("never took effect"), "{text}");
}

#[test]
fn slow_the_bundled_node_needs_fsync_to_survive_power_loss() {
    let folder = folder_on_disk();
    let flags = "-w broadcast --node-count 1 --nemesis power --rate 20 --runs 24 --shrink-runs 20";
    let (text, status) = soak(&built_node(), flags, folder.path());
    assert!(
        status == 1 && text.contains("power off") && text.contains("lost power at"),
        "{text}"
    );
    let (text, status) = soak(&built_node(), &format!("{flags} -- --fsync"), folder.path());
    assert_eq!(status, 0, "{text}");
}
