//! `tune --engine embedded`: searches whose runs and budgets take real time.

use std::collections::{BTreeSet, HashSet};
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

use bench_sweep::record::RunRecord;

use crate::common::tool::{Tool, has};
use crate::common::{self, bench_cli, stdout};

/// Builds a search over two parameters of `relay.py`, with short runs.
fn tune_relay(place: &Path, args: &[&str]) -> Command {
    let mut tune = bench_cli();
    tune.current_dir(place).args(["tune", "-w", "echo", "--engine", "embedded", "--out", "out", "--bin"]);
    tune.arg(common::fixtures().join("nodes/workloads/relay.py"));
    tune.args([
        "--param",
        "hops=1..=3",
        "--param",
        "pause=20ms,100ms,300ms",
        "--node-args",
        "{hops} {pause_ms}",
    ]);
    tune.args("--node-count 2 --rate 10 --time-limit 1s --latency 10ms --seed 1".split_whitespace());
    tune.args(["--max-latency", "2s", "--repetitions", "2", "--keep", "failed"]).args(args);
    tune
}

/// Checks whether a search gave no recommendation because its runs were late, which is correct on a busy
/// machine.
fn was_disturbed(output: &Output) -> bool {
    let said = stdout(output);
    let is_disturbed = !output.status.success() && said.contains("this machine was too busy");
    if is_disturbed {
        eprintln!("skipped: the machine was too busy for runs in real time");
    }
    is_disturbed
}

#[test]
fn a_time_budget_is_kept() {
    if !has(Tool::Python) {
        return;
    }
    let place = tempfile::tempdir().unwrap();
    let begun = Instant::now();
    // A run takes more than a second, so the search cannot settle within the budget, however fast the machine is.
    let output = tune_relay(place.path(), &["--budget", "8s", "--jobs", "1", "--quiet"]).output().unwrap();
    let took = begun.elapsed();
    assert!(output.status.code().is_some_and(|code| code < 2), "{}", common::stderr(&output));
    // The margin allows for a late last run and for drawing the plots.
    assert!(took < Duration::from_secs(14), "{took:?}");
    assert!(stdout(&output).contains("ended: the budget is used up"), "{}", stdout(&output));
}

#[test]
fn a_node_is_tuned_over_two_parameters_of_its_own() {
    if !has(Tool::Python) {
        return;
    }
    let place = tempfile::tempdir().unwrap();
    let output = tune_relay(place.path(), &["--budget", "30", "--jobs", "8"]).output().unwrap();
    if was_disturbed(&output) {
        return;
    }
    let said = stdout(&output);
    assert!(output.status.success(), "{said}{}", String::from_utf8_lossy(&output.stderr));
    let rows = common::records(&place.path().join("out"));
    let checked = common::records(&place.path().join("out/check-1"));
    assert!(rows.len() + checked.len() <= 30 && checked.len() == 2, "{} {}", rows.len(), checked.len());
    let settings =
        |rows: &[RunRecord]| -> BTreeSet<_> { rows.iter().map(|row| row.run.args.clone()).collect() };
    assert!(settings(&rows).len() >= 9);
    let chosen = checked[0].run.args_shown();
    let (hops, pause) = chosen.split_once(' ').unwrap();
    assert!(said.contains(&format!(" with hops={hops}, pause={pause}ms\n")), "{chosen}: {said}");
    assert!(said.contains("--param hops=") && said.contains("tried "), "{said}");
    assert!(place.path().join("out/report.html").is_file());
}

#[test]
fn an_interrupted_search_is_resumed_by_the_same_command() {
    if !has(Tool::Python) {
        return;
    }
    let place = tempfile::tempdir().unwrap();
    let csv = place.path().join("out/sweep.csv");
    let rows = || std::fs::read_to_string(&csv).map_or(0, |text| text.lines().count().saturating_sub(1));
    let args = ["--budget", "14", "--jobs", "2", "--quiet"];
    let mut interrupted = tune_relay(place.path(), &args).stderr(Stdio::piped()).spawn().unwrap();
    while rows() < 2 && interrupted.try_wait().unwrap().is_none() {
        std::thread::sleep(Duration::from_millis(20));
    }
    let pid = interrupted.id().to_string();
    let killed = Command::new("kill").args(["-INT", &pid]).status().unwrap();
    let output = interrupted.wait_with_output().unwrap();
    assert!(killed.success(), "{}", common::stderr(&output));
    assert_eq!(output.status.code(), Some(130));
    assert!(String::from_utf8_lossy(&output.stderr).contains("to resume:\n  "));
    let before = common::records(&place.path().join("out"));
    assert!(!place.path().join("out/check-1").exists());
    let output = tune_relay(place.path(), &args).output().unwrap();
    let is_done = output.status.success() || was_disturbed(&output);
    assert!(is_done, "{}{}", stdout(&output), String::from_utf8_lossy(&output.stderr));
    let after = common::records(&place.path().join("out"));
    assert!(before.len() >= 2 && before.len() < after.len() && after.starts_with(&before));
    let distinct: HashSet<_> = after.iter().map(|row| row.run.identity()).collect();
    assert_eq!(distinct.len(), after.len());
}

/// Without --param, `tune` searches the batch timeout.
#[test]
fn a_batch_timeout_of_any_node_is_tuned() {
    if !has(Tool::Python) {
        return;
    }
    let place = tempfile::tempdir().unwrap();
    let node = common::fixtures().join("nodes/workloads/relay.py");
    let output = bench_cli()
        .current_dir(place.path())
        .args(["tune", "-w", "echo", "--engine", "embedded", "--out", "out", "--repetitions", "2"])
        .args(["--node-count", "2", "--rate", "20", "--time-limit", "2s", "--max-latency", "3s"])
        .args(["--jobs", "8", "--keep", "failed", "--minimize", "max", "--budget", "20", "--bin"])
        .arg(&node)
        .output()
        .unwrap();
    let said = stdout(&output);
    assert!(output.status.success(), "{said}{}", String::from_utf8_lossy(&output.stderr));
    assert!(said.contains(&format!("recommended: {} with a batch timeout of ", node.display())), "{said}");
    assert!(said.contains("  embedded: relay at "), "{said}");
    let again = format!("to repeat it: {} sweep --engine embedded --bin ", common::called());
    assert!(said.contains(&again), "{said}");
    let searched = common::records(&place.path().join("out"));
    let ms: u64 =
        said.split("with a batch timeout of ").nth(1).unwrap().split(' ').next().unwrap().parse().unwrap();
    let recommended = searched.iter().filter(|row| row.batch_timeout_ms() == Some(ms));
    assert!(recommended.count() >= 2);
    let kept = std::fs::read_dir(place.path().join("out/runs")).unwrap().count();
    assert_eq!(kept, searched.iter().filter(|row| !row.is_ok()).count());
}
