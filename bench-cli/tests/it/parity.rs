//! `bench-cli parity`: compares the medians of two engines.

use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::path::Path;

use predicates::prelude::*;

use crate::common::{assert_cli, fixtures};

#[test]
fn parity_compares_every_strategy_of_two_sweeps() {
    let folder = tempfile::tempdir().unwrap();
    let sweep = |name: &str, latency: &str| {
        let out = folder.path().join(name);
        assert_cli()
            .args([
                "sweep",
                "--no-plots",
                "--engine",
                "simulated",
                "--strategy",
                "hub,direct",
                "--batch-timeout",
                "100,200",
            ])
            .args([
                "--runs",
                "5",
                "--time-limit",
                "5s",
                "--latency",
                latency,
                "--seed",
                "1",
                "--out",
            ])
            .arg(&out)
            .assert()
            .success();
        out.join("sweep.csv")
    };
    let (one, slower) = (sweep("one", "100ms"), sweep("slower", "200ms"));
    let parity = |from: &Path| {
        let mut command = assert_cli();
        command
            .arg("parity")
            .arg("--recorded")
            .arg(&one)
            .arg("--from")
            .arg(from);
        command
    };
    parity(&one)
        .assert()
        .success()
        .stdout(predicate::str::contains(
            "16 of 16 medians within the limits",
        ));
    let out = folder.path().join("parity");
    parity(&slower)
        .arg("--out")
        .arg(&out)
        .assert()
        .code(1)
        .stdout(predicate::str::contains("OUTSIDE"));
    let table = fs::read_to_string(out.join("parity.csv")).unwrap();
    assert_eq!(
        table.lines().filter(|line| line.contains(",hub,")).count(),
        8,
        "{table}"
    );
}

/// Neither the reference sweep nor an earlier sweep in `--out` may be overwritten.
#[test]
fn slow_parity_replaces_a_sweep_only_by_force() {
    let place = tempfile::tempdir().unwrap();
    let run = |args: &str| {
        let mut command = assert_cli();
        command
            .args(args.split_whitespace())
            .current_dir(place.path())
            .assert()
    };
    let sweep = "sweep --engine simulated --strategy hub --batch-timeout 100,200 --seed 1 -q --out";
    run(&format!("{sweep} one")).success();
    let rows = |name: &str| fs::read(place.path().join(name).join("sweep.csv")).unwrap();
    let before = rows("one");
    // A folder is accepted in place of its `sweep.csv`.
    let parity = "parity --engine simulated --recorded one --out";
    for same in ["one --force", "one/../one"] {
        run(&format!("{parity} {same}"))
            .failure()
            .stderr(predicate::str::contains(
                "is the folder of the sweep to compare with, which cannot be compared with itself",
            ));
    }
    assert!(rows("one") == before);
    run(&format!("{parity} two"))
        .success()
        .stdout(predicate::str::contains("8 of 8 medians"));
    let first = rows("two");
    run(&format!("{parity} two"))
        .success()
        .stderr(predicate::str::contains("all 6 runs are done already"));
    assert!(rows("two") == first);
    run(&format!("{parity} two --seed 9"))
        .failure()
        .stderr(predicate::str::contains("--seed 9 --out two-2\n"));
    assert!(rows("two") == first);
    run(&format!("{parity} two --seed 9 --force")).stderr(predicate::str::contains("6 runs, "));
    assert!(rows("two") != first);
    run("parity --recorded one --from two/sweep.csv")
        .stdout(predicate::str::contains("of 8 medians"));
    run("parity --recorded one --from two --force").code(2);
}

#[test]
fn parity_compares_the_simulated_tree_with_recorded_runs() {
    assert_cli()
        .args([
            "parity",
            "--engine",
            "simulated",
            "--runs",
            "3",
            "--reference",
            "tree",
        ])
        .assert()
        .stdout(predicate::str::contains(
            "of 28 medians within the limits (latencies 5 %, msgs/op 2 %)",
        ));
}

/// Returns the medians of `bench-cli parity` for the hub, in simulated time and under Maelstrom 0.2.4, by timeout.
fn medians_of_hub() -> BTreeMap<u64, [f64; 2]> {
    let folder = tempfile::tempdir().unwrap();
    let mut parity = assert_cli();
    parity.args([
        "parity",
        "--engine",
        "simulated",
        "--runs",
        "10",
        "--seed",
        "1",
        "--recorded",
    ]);
    parity
        .arg(fixtures().join("hub-under-maelstrom.csv"))
        .arg("--out")
        .arg(folder.path())
        .assert()
        .code(1);
    let mut medians = BTreeMap::new();
    for row in csv::Reader::from_path(folder.path().join("parity.csv"))
        .unwrap()
        .deserialize()
    {
        let row: HashMap<String, String> = row.unwrap();
        if row["quantity"] == "p50_ms" {
            let pair = ["measured", "recorded"].map(|column| row[column].parse().unwrap());
            medians.insert(row["batch_timeout_ms"].parse().unwrap(), pair);
        }
    }
    medians
}

/// Just above a round trip, the clients' values reach the hub at the moment of its flush. See engines.md.
#[test]
fn slow_the_hub_agrees_with_maelstrom_except_just_above_a_round_trip() {
    let medians = medians_of_hub();
    for timeout_ms in [100, 150, 190, 300, 500] {
        let [simulated, recorded] = medians[&timeout_ms];
        assert!(
            (simulated / recorded - 1.0).abs() < 0.06,
            "{timeout_ms} ms: {simulated} for {recorded}"
        );
    }
    let ([before_step, _], [after_step, _]) = (medians[&190], medians[&210]);
    for timeout_ms in [200, 205, 210] {
        assert!(
            (after_step..before_step).contains(&medians[&timeout_ms][1]),
            "{medians:?}"
        );
    }
}
