//! Nodes that never stop sending.
#![cfg(simulated)]

use super::regression::build_fixture;
use super::search::soak;
use crate::common::tool::{Tool, has};

#[test]
fn a_storm_fails_soak_with_its_files_and_its_command() {
    if !has(Tool::Go) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    build_fixture("workloads/faulty.go", folder, "", "");
    let flags =
        "-w broadcast --node-count 2 --nemesis none --latency 0 --runs 1 --for 1s --shrink-runs 4 -- storm";
    let (text, status) = soak(&folder.join("node"), flags, folder);
    assert!(
        status == 1 && text.contains("Do they reply to replies") && text.contains(" --replay "),
        "{text}"
    );
    assert!(folder.join("store/latest/findings.json").exists());
}
