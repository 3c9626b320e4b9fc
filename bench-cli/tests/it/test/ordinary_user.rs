//! Simulated time without privileges. Dropping them needs root, which `simulated_time` lacks in CI.
#![cfg(simulated)]

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::common::tool::{Tool, has};
use crate::common::{copy_program, fixture_node, program, seeded, stdout};

/// Neither root nor any capability is needed.
#[test]
fn slow_an_ordinary_user_can_simulate() {
    if !has(Tool::Python) || !has(Tool::Root) {
        return;
    }
    let folder = tempfile::Builder::new()
        .prefix("user")
        .tempdir_in("/tmp")
        .expect("a folder");
    let own = folder.path().join("bench-cli");
    copy_program(Path::new(env!("CARGO_BIN_EXE_bench-cli")), &own);
    let bin = folder.path().join("node.py");
    let text = fs::read_to_string(fixture_node("workloads/echo.py")).expect("a node");
    program(&bin, &text);
    fs::copy(
        fixture_node("workloads/mael.py"),
        folder.path().join("mael.py"),
    )
    .expect("its library");
    let flags = "--reuid 65534 --regid 65534 --clear-groups --no-new-privs --bounding-set -all --inh-caps -all";
    let allowed = Command::new("chown")
        .arg("-R")
        .arg("65534:65534")
        .arg(folder.path())
        .status();
    assert!(allowed.expect("chown").success());
    let output = seeded("setpriv")
        .args(flags.split(' '))
        .arg(&own)
        .args("test -w echo --node-count 2 --rate 20 --time-limit 2 --no-plots --bin".split(' '))
        .arg(&bin)
        .current_dir(folder.path())
        .output()
        .expect("a finished test");
    let printed = stdout(&output);
    assert!(
        output.status.success() && !printed.contains("in real time, since"),
        "{printed}"
    );
}
