//! Runs each simple workload with correct and faulty nodes.

use std::process::{Child, Stdio};

use tempfile::TempDir;

use crate::common::tool::{Tool, has};
use crate::common::{bench_cli, fixtures, stdout};

/// Workload, node, the node's fault, more flags, the exit status, and a text that the run prints.
type Case = (
    &'static str,
    &'static str,
    &'static str,
    &'static str,
    i32,
    &'static str,
);

const CASES: [Case; 14] = [
    (
        "echo",
        "echo",
        "none",
        "--nemesis partition --availability total",
        0,
        ":errors ()",
    ),
    ("echo", "echo", "changed", "", 1, "\"But received\""),
    (
        "echo",
        "echo",
        "wrong-type",
        "",
        0,
        "type is \"echoed\", not \"echo_ok\"",
    ),
    (
        "unique-ids",
        "ids",
        "none",
        "--nemesis partition --availability total",
        0,
        ":duplicated-count 0",
    ),
    (
        "unique-ids",
        "ids",
        "random",
        "--rate 200",
        1,
        ":range [0 199]",
    ),
    ("unique-ids", "ids", "mixed", "", 1, ":valid? :unknown"),
    // A node that counts in memory issues the same ids again after a kill.
    (
        "unique-ids",
        "ids",
        "none",
        "--nemesis kill --nemesis-interval 1",
        1,
        ":valid? false",
    ),
    // The run ends before its killed nodes start again.
    (
        "unique-ids",
        "ids",
        "none",
        "--nemesis kill --nemesis-interval 5",
        1,
        "did not answer in time",
    ),
    (
        "g-set",
        "gset",
        "none",
        "--nemesis pause --nemesis-interval 1 --latency 10",
        0,
        ":lost-count 0",
    ),
    ("g-set", "gset", "lost", "", 1, "Lost value: n"),
    (
        "g-counter",
        "counter",
        "none",
        "--nemesis partition --nemesis-interval 1",
        0,
        ":errors nil",
    ),
    (
        "pn-counter",
        "counter",
        "errors",
        "--loss 0.1",
        0,
        "answered add with [:temporarily-unavailable",
    ),
    ("pn-counter", "counter", "apart", "", 1, ":final-reads"),
    // A node that does not implement the workload.
    (
        "g-counter",
        "echo",
        "none",
        "--node-count 1",
        1,
        "read operations failed, the first because n0 did not answer in time",
    ),
];

fn start((workload, node, fault, flags, ..): Case) -> (Child, TempDir) {
    let folder = tempfile::tempdir().expect("a folder");
    let child = bench_cli()
        .args(["test", "-w", workload])
        .args("--node-count 2 --time-limit 3 --recovery 1 --rate 30 --seed 1".split(' '))
        .arg("--bin")
        .arg(
            fixtures()
                .join("nodes/workloads")
                .join(format!("{node}.py")),
        )
        .args(flags.split_whitespace())
        .args(["--", fault])
        .current_dir(folder.path())
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
        .expect("a started run");
    (child, folder)
}

#[test]
fn slow_each_workload_has_maelstroms_verdict_and_files() {
    if !has(Tool::Python) {
        return;
    }
    // Four at a time: in real time, nodes on an overloaded machine miss the deadline for `init`.
    for cases in CASES.chunks(4) {
        let started: Vec<(Case, (Child, TempDir))> =
            cases.iter().map(|&case| (case, start(case))).collect();
        for (case, (child, folder)) in started {
            let output = child.wait_with_output().expect("an ended run");
            let (workload, _, _, _, status, text) = case;
            let printed = stdout(&output);
            assert_eq!(output.status.code(), Some(status), "{case:?}: {printed}");
            assert!(printed.contains(text), "{case:?}: {printed}");
            let store = folder.path().join("store").join(workload).join("latest");
            for file in [
                "history.edn",
                "results.edn",
                "run.html",
                "latency-raw.png",
                "timeline.html",
            ] {
                assert!(store.join(file).exists(), "{case:?}: {file}");
            }
        }
    }
}
