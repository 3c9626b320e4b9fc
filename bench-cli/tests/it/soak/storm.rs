//! Nodes that send far more than their requests and timers explain.
#![cfg(simulated)]

use super::search::{run, soak};
use crate::common::built::go_program;
use crate::common::fixture_node;
use crate::common::tool::{Tool, has};

const STORM: &str = "Do they reply to replies";

#[test]
fn slow_nodes_that_reply_to_replies_are_stopped_though_the_network_takes_no_time() {
    if !has(Tool::Go) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let node = go_program(&fixture_node("workloads/faulty.go"));
    let test = "test -q -w broadcast --node-count 2 --rate 20 --latency 0 --seed 0 --node-args storm --bin";
    let words: Vec<&str> = test.split(' ').chain(node.to_str()).collect();
    let (text, status) = run(&words, folder.path());
    assert!(status == 253 && text.contains(STORM), "{text}");
}

/// The high latency makes the run end before the burst is delivered, which keeps this test fast.
#[test]
fn slow_a_storm_fails_soak_with_its_files_and_its_command() {
    if !has(Tool::Go) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let node = go_program(&fixture_node("workloads/faulty.go"));
    let flags = "-w broadcast --node-count 2 --nemesis none --latency 1000 --runs 1 --shrink-runs 4 -- burst";
    let (text, status) = soak(&node, flags, folder.path());
    assert!(
        status == 1 && text.contains(STORM) && text.contains(" --replay "),
        "{text}"
    );
    assert!(folder.path().join("store/latest/findings.json").exists());
}
