//! `sweep --engine simulated --bin`: sweeps of any program in simulated time.

#![cfg(simulated)]

use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, bench_cli, built_node, fixture_node, stderr, stdout, timeless};

#[test]
fn slow_a_simulated_sweep_of_any_node_repeats_with_its_seed() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    let sweep = |out: &str| {
        let mut command = bench_cli();
        let flags = "sweep --no-plots --engine simulated -w pn-counter --node-count 2 --rate 20 --time-limit 2s --recovery 1s \
                     --param step=1,2 --node-args none --node-env STEP={step} --runs 2 --seed 3 \
                     --skip-preflight --out";
        command
            .args(flags.split_whitespace())
            .arg(out)
            .arg("--bin")
            .arg(fixture_node("workloads/counter.py"));
        let output = command
            .current_dir(&folder)
            .output()
            .expect("a finished sweep");
        assert!(output.status.success(), "{}", stderr(&output));
        timeless(&folder.path().join(out))
    };
    let first = sweep("one");
    assert_eq!(first.iter().filter(|record| record.is_ok()).count(), 4);
    assert_eq!(first, sweep("two"));
}

#[test]
fn slow_the_nodes_of_a_sweep_with_kills_have_a_folder_for_their_data() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    let flags = "sweep --no-plots --engine simulated -w g-set --node-count 1 --rate 20 --time-limit 20s --latency 0ms \
                 --nemesis kill --batch-timeout 50 --node-args first --runs 1 --seed 3 --out out --bin";
    let mut command = bench_cli();
    command
        .args(flags.split_whitespace())
        .arg(fixture_node("workloads/stored.py"));
    let output = command
        .current_dir(&folder)
        .output()
        .expect("a finished sweep");
    assert!(
        output.status.success(),
        "{}{}",
        stdout(&output),
        stderr(&output)
    );
}

#[test]
fn slow_a_simulated_run_that_is_killed_is_undecided() {
    let place = Place::new();
    // An hour of simulated time takes far longer than the run's timeout.
    let flags = "--engine simulated --node-count 1 -w echo --time-limit 3600 --batch-timeout 100 --runs 1 --run-timeout 0.3";
    let node = built_node();
    for gate in ["", "--fail-if unmet --max-latency 1s"] {
        let sweep = format!("sweep {flags} {gate} --out out --bin {}", node.display());
        let output = bench(place.0.path(), &sweep);
        assert_eq!(
            output.status.code(),
            Some(4),
            "{}{}",
            stdout(&output),
            stderr(&output)
        );
    }
    // Resuming has repeated the run.
    assert_eq!(place.records()[0].measured.attempts, 2);
}
