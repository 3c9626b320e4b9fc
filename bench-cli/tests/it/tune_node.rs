//! `tune --bin`: searches over the parameters of a user's node.
#![cfg(simulated)]

use std::collections::{BTreeSet, HashSet};
use std::process::{Command, Stdio};
use std::time::Duration;

use bench_data::record::RunRecord;

use crate::common::tool::{Tool, has};
use crate::common::{self, bench_cli, stderr, stdout, tune_relay};

#[test]
fn slow_a_node_is_tuned_over_two_parameters_of_its_own() {
    if !has(Tool::Python) {
        return;
    }
    let place = tempfile::tempdir().unwrap();
    let output = tune_relay(
        place.path(),
        "simulated",
        &["--budget", "30", "--jobs", "2"],
    )
    .output()
    .unwrap();

    let said = stdout(&output);
    assert!(output.status.success(), "{said}{}", stderr(&output));
    let rows = common::records(&place.path().join("out"));
    let checked = common::records(&place.path().join("out/check-1"));
    assert!(
        rows.len() + checked.len() <= 30 && checked.len() == 2,
        "{} {}",
        rows.len(),
        checked.len()
    );
    let settings = |rows: &[RunRecord]| -> BTreeSet<_> {
        rows.iter().map(|row| row.run.args.clone()).collect()
    };
    assert!(settings(&rows).len() >= 9);
    let chosen = checked[0].run.args_shown();
    let (hops, pause) = chosen.split_once(' ').unwrap();
    assert!(
        said.contains(&format!(" with hops={hops}, pause={pause}ms\n")),
        "{chosen}: {said}"
    );
    assert!(
        said.contains("--param hops=") && said.contains("tried "),
        "{said}"
    );
    assert!(place.path().join("out/report.html").is_file());
}

#[test]
fn slow_an_interrupted_search_is_resumed_by_the_same_command() {
    if !has(Tool::Python) {
        return;
    }
    let place = tempfile::tempdir().unwrap();
    let csv = place.path().join("out/sweep.csv");
    let rows =
        || std::fs::read_to_string(&csv).map_or(0, |text| text.lines().count().saturating_sub(1));
    let args = ["--budget", "14", "--jobs", "2", "--quiet"];
    let mut interrupted = tune_relay(place.path(), "simulated", &args)
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    while rows() < 2 && interrupted.try_wait().unwrap().is_none() {
        std::thread::sleep(Duration::from_millis(20));
    }
    let pid = interrupted.id().to_string();
    let killed = Command::new("kill").args(["-INT", &pid]).status().unwrap();
    let output = interrupted.wait_with_output().unwrap();
    assert!(killed.success(), "{}", common::stderr(&output));
    assert_eq!(output.status.code(), Some(130));
    assert!(stderr(&output).contains("to resume:\n  "));
    let before = common::records(&place.path().join("out"));
    assert!(!place.path().join("out/check-1").exists());
    let output = tune_relay(place.path(), "simulated", &args)
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{}{}",
        stdout(&output),
        stderr(&output)
    );
    let after = common::records(&place.path().join("out"));
    assert!(before.len() >= 2 && before.len() < after.len() && after.starts_with(&before));
    let distinct: HashSet<_> = after.iter().map(|row| row.run.identity()).collect();
    assert_eq!(distinct.len(), after.len());
}

/// Without --param, `tune` searches the batch timeout.
#[test]
fn slow_a_batch_timeout_of_any_node_is_tuned() {
    if !has(Tool::Python) {
        return;
    }
    let place = tempfile::tempdir().unwrap();
    let node = common::fixtures().join("nodes/workloads/relay.py");
    let output = bench_cli()
        .current_dir(place.path())
        .args([
            "tune",
            "-w",
            "echo",
            "--no-plots",
            "--engine",
            "simulated",
            "--out",
            "out",
            "--runs",
            "2",
        ])
        .args([
            "--node-count",
            "2",
            "--rate",
            "20",
            "--time-limit",
            "2s",
            "--max-latency",
            "3s",
            "--seed",
            "1",
        ])
        .args([
            "--jobs",
            "2",
            "--keep",
            "failed",
            "--minimize",
            "max",
            "--budget",
            "20",
            "--bin",
        ])
        .arg(&node)
        .output()
        .unwrap();
    let said = stdout(&output);
    assert!(output.status.success(), "{said}{}", stderr(&output));
    assert!(
        said.contains(&format!(
            "recommended: {} with a batch timeout of ",
            node.display()
        )),
        "{said}"
    );
    assert!(
        said.matches(": passed with a batch timeout of 25 ms")
            .count()
            == 1,
        "{said}"
    );
    let again = format!(
        "to repeat it: {} sweep --engine simulated --bin ",
        common::called()
    );
    assert!(said.contains(&again), "{said}");
    let searched = common::records(&place.path().join("out"));
    let ms: u64 = said
        .split("with a batch timeout of ")
        .nth(1)
        .unwrap()
        .split(' ')
        .next()
        .unwrap()
        .parse()
        .unwrap();
    let recommended = searched
        .iter()
        .filter(|row| row.batch_timeout_ms() == Some(ms));
    assert!(recommended.count() >= 2);
    let kept = std::fs::read_dir(place.path().join("out/runs"))
        .unwrap()
        .count();
    assert_eq!(kept, searched.iter().filter(|row| !row.is_ok()).count());
}
