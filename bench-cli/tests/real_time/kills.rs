//! Kills and pauses in real time: the bundled node loses nothing with its log, and other nodes' losses are
//! reported.

use std::fs;
use std::path::Path;
use std::process::{Child, Output, Stdio};

use bench_harness::history;
use tempfile::TempDir;

use crate::common::scripts::copy_misbehaving_node;
use crate::common::tool::{Tool, has};
use crate::common::{bench_cli, built_node, fixtures};

/// Starts a run of five nodes with a fault every second. With this seed, one fault kills all nodes at once.
fn start(directory: &TempDir, bin: &Path, faults: &str, args: &[&str]) -> Child {
    let flags = "--node-count 5 --time-limit 8 --recovery 3 --rate 50 --latency 10 --nemesis-interval 1 --seed 11";
    bench_cli()
        .args(["test", "--no-plots", "--real-time", "-w", "broadcast"])
        .args(flags.split(' '))
        .args(["--nemesis", faults, "--bin"])
        .arg(bin)
        .arg("--")
        .args(args)
        // With a long batch timeout, a kill loses many pending values.
        .env("BATCH_TIMEOUT_MS", "500")
        .current_dir(directory.path())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("a started run")
}

fn results(directory: &TempDir) -> String {
    fs::read_to_string(directory.path().join("store/latest/results.edn")).expect("results")
}

fn status(output: &Output) -> i32 {
    output.status.code().expect("an exit status")
}

#[test]
fn slow_a_node_with_a_log_survives_kills_and_nodes_without_one_lose_values() {
    if !has(Tool::Python) {
        return;
    }
    let folder = || tempfile::tempdir().expect("a directory");
    let ours = built_node();
    let good = folder();
    let script = good.path().join("good.py");
    copy_misbehaving_node(&script);
    let [batching, gossip] =
        ["batching.py", "gossip.py"].map(|name| fixtures().join("nodes").join(name));
    let kept: Vec<(TempDir, Child)> = ["hub", "direct", "tree"]
        .map(|strategy| {
            let directory = folder();
            let data = directory.path().join("data").display().to_string();
            let args = ["--strategy", strategy, "--data-dir", &data];
            // Without --data-dir, the node uses DATA_DIR.
            let args = if strategy == "tree" {
                &args[..2]
            } else {
                &args[..]
            };
            let child = start(&directory, &ours, "partition,kill,pause", args);
            (directory, child)
        })
        .into();
    let losing: Vec<(TempDir, Child)> = [&script, &batching, &gossip]
        .map(|bin| {
            let directory = folder();
            let child = start(&directory, bin, "kill", &[]);
            (directory, child)
        })
        .into();
    for (directory, child) in kept {
        let output = child.wait_with_output().expect("the run's end");
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert_eq!(status(&output), 0, "{stdout}");
        assert!(
            results(&directory).contains(":lost-count 0"),
            "{}",
            results(&directory)
        );
        let history = fs::read_to_string(directory.path().join("store/latest/history.edn"))
            .expect("a history");
        assert!(
            [":f :kill", ":f :start", ":f :pause", ":f :resume"]
                .iter()
                .all(|f| history.contains(f))
        );
        assert!(
            history.contains(":f :kill, :value :all}"),
            "all nodes are killed at once, too"
        );
        history::file::read_edn(&history).expect("a history that this tool reads");
    }
    for (directory, child) in losing {
        let output = child.wait_with_output().expect("the run's end");
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert_eq!(status(&output), 1, "{stdout}");
        let results = results(&directory);
        assert!(
            results.contains(":lost-count") && !results.contains(":lost-count 0,"),
            "{results}"
        );
        assert!(stdout.contains("Lost value: "), "{stdout}");
    }
}
