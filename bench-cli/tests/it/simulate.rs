//! The simulated engine as a user meets it: `simulate`, `soak` and `sweep --engine simulated`.

use std::fs;
use std::path::Path;
use std::time::Duration;

use bench_cli::engine::simulated;
use bench_cli::spec::settings::Settings;
use node::StrategyKind;
use predicates::prelude::*;

use crate::common::{Place, assert_cli, bench, stdout};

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
        .args(["--latency-dist", "exponential", "--nemesis", "partition", "--nemesis-interval", "1s"])
        .args(["--loss", "0.05", "--duplication", "0.05", "--out"])
        .arg(out)
        .assert()
        .success();
    fs::read_to_string(out.join("history.edn")).expect("a history")
}

#[test]
fn a_seed_gives_the_same_history_byte_for_byte() {
    let folder = tempfile::tempdir().unwrap();
    let [first, again, other] =
        [("a", 7), ("b", 7), ("c", 8)].map(|(name, seed)| simulate(seed, &folder.path().join(name)));
    assert!(first.lines().count() > 300, "{first}");
    assert_eq!(first, again);
    assert_ne!(first, other);
}

/// The fingerprint of one history. A change that is meant to change simulated runs changes it, too: the
/// failing test says to what.
const PINNED: u64 = 0x89d1_fc28_de83_0226;

/// FNV-1a, which needs no library to stay the same.
fn fingerprint(text: &str) -> u64 {
    text.bytes()
        .fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}

#[test]
fn a_seed_gives_the_history_that_other_builds_and_platforms_give() {
    let folder = tempfile::tempdir().unwrap();
    let found = fingerprint(&simulate(7, folder.path()));
    assert_eq!(found, PINNED, "the fingerprint is now {found:#018x}");
}

/// A recorded run of Maelstrom at this latency had a mean of 34.7 ms and a maximum of 99.8 ms, with a node
/// that sends other messages than this one.
#[test]
fn clients_requests_wait_behind_messages_between_nodes() {
    let config = node::Config { strategy: StrategyKind::Tree, batch_timeout: Duration::from_millis(200) };
    let finished = simulated::run(&Settings::default(), config, 1).unwrap();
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
    let checked = assert_cli().arg("check").arg(folder.path()).output().unwrap();
    assert!(checked.status.success());
    let checked = String::from_utf8(checked.stdout).unwrap();
    let read = |text: &str| bench_cli::edn::parse(text).unwrap();
    for section in [":workload", ":stats", ":availability"] {
        assert_eq!(read(&checked).get(section), read(&results).get(section), "{section}");
    }
}

#[test]
fn a_simulation_is_summed_up_and_drawn() {
    let folder = tempfile::tempdir().unwrap();
    let simulate = |more: &[&str]| {
        let mut command = assert_cli();
        command.args(["simulate", "--node-count", "3", "--time-limit", "2s", "--seed", "7"]).args(more);
        String::from_utf8(command.assert().success().get_output().stdout.clone()).unwrap()
    };
    let said = simulate(&["--out", folder.path().join("out").to_str().unwrap()]);
    assert!(said.starts_with("hub, batch timeout 300 ms, 3 nodes, seed 7: valid\n"), "{said}");
    assert!(said.lines().count() <= 10 && said.contains("  stable latency  median "), "{said}");
    let drawn = fs::read_to_string(folder.path().join("out/run.html")).unwrap();
    for part in ["\"n2\"", "\"client 2\"", "{\"type\":\"broadcast\",\"message\":", "{\"type\":\"batch\","] {
        assert!(drawn.contains(part), "{part}");
    }
    let edn = simulate(&["--edn"]);
    assert_eq!(edn, fs::read_to_string(folder.path().join("out/results.edn")).unwrap() + "\n");
}

#[test]
fn an_earlier_run_or_a_sweep_is_replaced_only_by_force() {
    let folder = tempfile::tempdir().unwrap();
    let run = |out: &Path, more: &[&str]| {
        let mut command = assert_cli();
        command.args(["simulate", "--node-count", "3", "--time-limit", "1s", "--out"]).arg(out).args(more);
        command.assert()
    };
    let [earlier, sweep] = ["earlier", "sweep"].map(|name| folder.path().join(name));
    run(&earlier, &["--seed", "1"]).success();
    let history = || fs::read(earlier.join("history.edn")).unwrap();
    let first = history();
    run(&earlier, &["--seed", "2"])
        .code(1)
        .stdout("")
        .stderr(predicate::str::contains("history.edn already; give another --out, or --force"));
    assert_eq!(history(), first);
    run(&earlier, &["--seed", "2", "--force"]).success();
    assert_ne!(history(), first);
    fs::create_dir(&sweep).unwrap();
    fs::write(sweep.join("sweep.csv"), "").unwrap();
    run(&sweep, &[]).code(1).stderr(predicate::str::contains("sweep.csv already"));
    assert!(!sweep.join("history.edn").exists());
}

/// Its values come when the last reads are over, and the one read that the checker goes by has what it is
/// asked for.
#[test]
fn simulate_fails_where_the_soak_sees_a_fault_and_the_checker_none() {
    let simulate = |more: &[&str]| {
        let mut command = assert_cli();
        command.args(["simulate", "--strategy", "direct", "--batch-timeout", "30s", "--seed", "2"]);
        command.args(["--node-count", "2", "--rate", "1", "--time-limit", "1s"]).args(more).assert()
    };
    simulate(&[]).success();
    let late = "1 value was still missing from final reads";
    simulate(&["--check"]).code(1).stderr(predicate::str::contains(late));
}

#[test]
fn the_earlier_name_of_check_still_works() {
    let place = Place::new();
    assert!(bench(place.0.path(), "simulate --time-limit 1s --judge").status.success());
    assert!(!stdout(&bench(place.0.path(), "simulate --help")).contains("--judge"));
}
