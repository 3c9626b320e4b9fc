//! `check` and `sweep` name the cause that `test` names, in recorded failures of real Maelstrom.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use crate::common::{self, Place, stderr};

/// Each recording, the exit status of `check`, and the cause.
const CAUSES: [(&str, i32, &str); 10] = [
    (
        "late-reply",
        0,
        "n1 answered broadcast after more than 5s, when its client had left",
    ),
    (
        "malformed-message",
        0,
        "n1 printed a malformed message to STDOUT (the key \"type\" is not allowed)",
    ),
    (
        "stray-number",
        0,
        "n1 printed a line to STDOUT that is not a message: it has a number",
    ),
    ("stuck", 0, "n1 stopped answering"),
    (
        "stray-at-init",
        1,
        "which was not well-formed JSON: n1 is the leader",
    ),
    (
        "crash",
        1,
        "Node n1 crashed with exit status 1: KeyError: 'mesage' (/home/user/gossip-glomers/",
    ),
    (
        "malformed-reply",
        1,
        "messages is missing; \"values\" is not a field of read_ok",
    ),
    (
        "topology-error",
        1,
        "n0 answered topology with an error (code 10): \"no handler for topology\"",
    ),
    (
        "topology-silent",
        1,
        "node n1 to respond to topology, but it did not within 5s",
    ),
    (
        "signal",
        1,
        "Node n1 crashed with exit status 139, which is how Java reports signal 11",
    ),
];

/// Stands in for Maelstrom: stores and prints the recording in `$RECORDING`.
const REPLAY: &str = "#!/bin/sh\n[ \"$2\" = --help ] && exit\nmkdir store && cp -R \"$RECORDING\" store/latest\n\
                      cat \"$RECORDING/jepsen.log\"\nexit \"$(cat \"$RECORDING/exit-status\")\"\n";

#[test]
fn slow_a_failure_under_maelstrom_has_the_cause_that_test_gives() {
    let place = Place::new();
    let archive = common::recorded().join("failures.tar.gz");
    assert!(
        Command::new("tar")
            .arg("-xzf")
            .arg(archive)
            .current_dir(place.path(""))
            .status()
            .unwrap()
            .success()
    );
    // The recordings are read-only, and only root could delete their copies.
    assert!(
        Command::new("chmod")
            .args(["-R", "u+w"])
            .arg(place.path(""))
            .status()
            .unwrap()
            .success()
    );
    fs::write(place.path("replay"), REPLAY).unwrap();
    fs::set_permissions(place.path("replay"), fs::Permissions::from_mode(0o755)).unwrap();
    for (name, status, cause) in CAUSES {
        let checked = place.bench(&["check", name]).output().unwrap();
        let said = stderr(&checked)
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ");
        assert!(said.contains(cause), "{name}: {said}");
        assert_eq!(
            (checked.status.code(), said.contains("a lock")),
            (Some(status), name == "stuck"),
            "{name}: {said}"
        );

        let _ = fs::remove_dir_all(place.path("out"));
        let flags = "sweep --engine maelstrom --maelstrom ./replay --out out --node-count 3 --batch-timeout 100";
        let mut sweep = place.bench(&flags.split(' ').collect::<Vec<_>>());
        // A run counts only if its log has the settings of its row.
        let time_limit = if name == "late-reply" { "9" } else { "3" };
        sweep
            .args(["--rate", "10", "--latency", "0", "--time-limit", time_limit])
            .args(["--skip-preflight", "--runs", "1", "--bin"])
            .arg(common::cat())
            .env("RECORDING", place.path(name));
        let swept = sweep.output().unwrap();
        assert!(
            place.path("out/sweep.csv").exists(),
            "{name}: {}",
            stderr(&swept)
        );
        let row = format!("{:?}", place.records()[0].measured);
        assert!(
            row.replace("\\\"", "\"").contains(cause),
            "{name}: {row}\n{}",
            stderr(&swept)
        );

        let causes = fs::read_to_string(place.path("out/causes.csv")).unwrap_or_default();
        assert_eq!(
            causes.contains("prints-invalid-line"),
            ["malformed-message", "stray-number"].contains(&name),
            "{name}: {causes}"
        );
    }
}
