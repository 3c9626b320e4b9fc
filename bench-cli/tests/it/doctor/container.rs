//! bench-cli as process 1 of a container.

use std::fs;
use std::process::Stdio;

use crate::common::tool::{Tool, has};
use crate::common::{called, program, seeded, stderr, stdout};

#[test]
fn as_process_1_it_reaps_orphans() {
    if !has(Tool::PidNamespace) {
        return;
    }
    let place = tempfile::tempdir().unwrap();
    let states = place.path().join("states");
    // The parent of `true` exits at once, so process 1 adopts `true` and must reap it.
    let script = format!(
        "(true & )\nsleep 0.3\ncat /proc/[0-9]*/stat >{}\nexit 3",
        states.display()
    );
    program(
        &place.path().join("node"),
        &format!("#!/bin/sh\n{script}\n"),
    );
    let mut unshare = seeded("unshare");
    unshare.args(["--pid", "--fork", "--mount-proc", "--", &called()]);
    unshare.args(["doctor", "--engine", "embedded", "--bin", "./node"]);
    let output = unshare
        .current_dir(place.path())
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let states = fs::read_to_string(states).unwrap();
    assert_eq!(
        output.status.code(),
        Some(1),
        "{}{}",
        stdout(&output),
        stderr(&output)
    );
    assert!(
        stdout(&output).contains("exit status 3"),
        "{}",
        stdout(&output)
    );
    assert!(
        states.contains("1 (bench-cli) S ") && !states.contains(") Z "),
        "{states}"
    );
}
