//! `bench-cli simulate`: one run of the bundled node, in process.

use std::fs;
use std::path::Path;
use std::time::Duration;

use bench_harness::settings::Settings;
use bench_sweep::engine::in_process;
use node::StrategyKind;
use predicates::prelude::*;

use crate::common::{assert_cli, bench, stdout};

fn simulate(seed: u64, out: &Path) -> String {
    let seed = seed.to_string();
    assert_cli()
        .args([
            "simulate",
            "--strategy",
            "hub",
            "--batch-timeout",
            "200ms",
            "--node-count",
            "7",
            "--time-limit",
            "3s",
            "--seed",
            &seed,
        ])
        .args([
            "--latency-dist",
            "exponential",
            "--nemesis",
            "partition",
            "--nemesis-interval",
            "1s",
        ])
        .args(["--loss", "0.05", "--duplication", "0.05", "--out"])
        .arg(out)
        .assert()
        .success();
    fs::read_to_string(out.join("history.edn")).expect("a history")
}

#[test]
fn a_seed_gives_the_same_history_byte_for_byte() {
    let folder = tempfile::tempdir().unwrap();
    let [first, again, other] = [("a", 7), ("b", 7), ("c", 8)]
        .map(|(name, seed)| simulate(seed, &folder.path().join(name)));
    assert!(first.lines().count() > 300, "{first}");
    assert_eq!(first, again);
    assert_ne!(first, other);
}

/// The hash of one history. After an intended change to simulated runs, copy the new value from the failing
/// test.
const PINNED: u64 = 0x89d1_fc28_de83_0226;

/// Hashes with FNV-1a, whose result does not depend on a library's version.
fn fingerprint(text: &str) -> u64 {
    text.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}

#[test]
fn a_seed_gives_the_same_history_in_every_build_and_on_every_platform() {
    let folder = tempfile::tempdir().unwrap();
    let found = fingerprint(&simulate(7, folder.path()));
    assert_eq!(found, PINNED, "the fingerprint is now {found:#018x}");
}

/// The fingerprints were made with release e53309a9. At 200 ms, the hub keeps no schedule, so the histories do not depend
/// on how it treats the batches that a fault has made late.
#[test]
fn saved_seeds_keep_their_histories_under_all_faults() {
    for (faults, seed, timeout, pinned) in [
        ("kill", 1, 200, 0x20c0_8eaf_3d65_7ebd),
        ("pause", 2, 200, 0x34e8_a7fc_b986_1f59),
        ("partition,kill", 3, 200, 0x3ddc_ce73_3a12_c9c8),
        ("partition,kill", 3, 300, 0x0151_6ec9_185f_f604),
        ("partition,kill,pause", 4, 200, 0xf47f_d64c_5979_7e86),
        ("partition,kill,pause", 4, 300, 0xdd76_be7a_972d_8c9c),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let flags = "--node-count 5 --rate 20 --time-limit 5s --nemesis-interval 300ms --out run";
        bench(
            folder.path(),
            &format!("simulate {flags} --batch-timeout {timeout} --nemesis {faults} --seed {seed}"),
        );
        let history = fs::read_to_string(folder.path().join("run/history.edn")).unwrap();
        assert_eq!(fingerprint(&history), pinned, "{faults}");
    }
}

/// For comparison, requests in a recorded run of Maelstrom at this latency waited 34.7 ms on average and at
/// most 99.8 ms, with a different node.
#[test]
fn clients_requests_wait_behind_messages_between_nodes() {
    let config = node::Config {
        strategy: StrategyKind::Tree,
        batch_timeout: Duration::from_millis(200),
    };
    let finished = in_process::run(&Settings::default(), config, 1).unwrap();
    let delays = finished.counts.request_delays;
    assert!(delays.count > 1_500, "{delays:?}");
    let ms = |duration: Duration| duration.as_secs_f64() * 1e3;
    assert!((15.0..60.0).contains(&ms(delays.mean())), "{delays:?}");
    assert!((90.0..105.0).contains(&ms(delays.max())), "{delays:?}");
}

#[test]
fn check_agrees_with_simulate() {
    let folder = tempfile::tempdir().unwrap();
    simulate(9, folder.path());
    let results = fs::read_to_string(folder.path().join("results.edn")).unwrap();
    let checked = assert_cli()
        .arg("check")
        .arg(folder.path())
        .output()
        .unwrap();
    assert!(checked.status.success());
    let checked = stdout(&checked);
    let read = |text: &str| bench_harness::edn::parse(text).unwrap();
    for section in [":workload", ":stats", ":availability"] {
        assert_eq!(
            read(&checked).get(section),
            read(&results).get(section),
            "{section}"
        );
    }
}

#[test]
fn simulate_prints_a_summary_and_writes_a_page() {
    let folder = tempfile::tempdir().unwrap();
    let simulate = |more: &[&str]| {
        let mut command = assert_cli();
        command
            .args([
                "simulate",
                "--node-count",
                "3",
                "--time-limit",
                "2s",
                "--seed",
                "7",
            ])
            .args(more);
        String::from_utf8(command.assert().success().get_output().stdout.clone()).unwrap()
    };
    let said = simulate(&["--out", folder.path().join("out").to_str().unwrap()]);
    assert!(
        said.starts_with("hub, batch timeout 300 ms, 3 nodes, seed 7: valid\n"),
        "{said}"
    );
    assert!(
        said.lines().count() <= 10 && said.contains("  stable latency  median "),
        "{said}"
    );
    let drawn = fs::read_to_string(folder.path().join("out/run.html")).unwrap();
    for part in [
        "\"n2\"",
        "\"client 2\"",
        "{\"type\":\"broadcast\",\"message\":",
        "{\"type\":\"batch\",",
    ] {
        assert!(drawn.contains(part), "{part}");
    }
    let edn = simulate(&["--edn"]);
    assert_eq!(
        edn,
        fs::read_to_string(folder.path().join("out/results.edn")).unwrap() + "\n"
    );
}

#[test]
fn an_earlier_run_or_a_sweep_is_replaced_only_by_force() {
    let folder = tempfile::tempdir().unwrap();
    let run = |out: &Path, more: &[&str]| {
        let mut command = assert_cli();
        command
            .args([
                "simulate",
                "--node-count",
                "3",
                "--time-limit",
                "1s",
                "--out",
            ])
            .arg(out)
            .args(more);
        command.assert()
    };
    let [earlier, sweep] = ["earlier", "sweep"].map(|name| folder.path().join(name));
    run(&earlier, &["--seed", "1"]).success();
    let history = || fs::read(earlier.join("history.edn")).unwrap();
    let first = history();
    run(&earlier, &["--seed", "2"])
        .code(1)
        .stdout("")
        .stderr(predicate::str::contains(
            "history.edn already; give another --out\n",
        ));
    assert_eq!(history(), first);
    run(&earlier, &["--seed", "2", "--force"]).success();
    assert_ne!(history(), first);
    fs::create_dir(&sweep).unwrap();
    fs::write(sweep.join("sweep.csv"), "").unwrap();
    run(&sweep, &[])
        .code(1)
        .stderr(predicate::str::contains("sweep.csv already"));
    assert!(!sweep.join("history.edn").exists());
}

/// The batch arrives after the final reads. Maelstrom's checker misses that, because it considers only the
/// last read, which goes to the node that has the value.
#[test]
fn simulate_check_finds_a_missing_value_that_maelstroms_checker_accepts() {
    let simulate = |more: &[&str]| {
        let mut command = assert_cli();
        command.args([
            "simulate",
            "--strategy",
            "direct",
            "--batch-timeout",
            "30s",
            "--seed",
            "2",
        ]);
        command
            .args(["--node-count", "2", "--rate", "1", "--time-limit", "1s"])
            .args(more)
            .assert()
    };
    simulate(&[]).success();
    let late = "1 value was still missing from final reads";
    simulate(&["--check"])
        .code(1)
        .stderr(predicate::str::contains(late));
}
