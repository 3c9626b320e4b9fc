//! A fault that one run has proved counts, although most runs miss it.

use std::fs;

use serde_json::Value;

use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, called, fixture_node, records, stderr, stdout};

const SWEEP: &str = "sweep --engine simulated --no-plots --challenge 3e --node-count 3";

fn with_node(name: &str) -> Place {
    let place = Place::new();
    fs::copy(
        fixture_node(&format!("rare/{name}.py")),
        place.path("node.py"),
    )
    .unwrap();
    place
}

/// Runs a sweep into `out`, and returns its result and its screen.
fn sweep(place: &Place, command: &str) -> (String, String) {
    let output = bench(&place.path(""), command);
    let answer: Value =
        serde_json::from_slice(&fs::read(place.path("out/answer.json")).unwrap()).unwrap();
    (
        answer[0]["result"].as_str().unwrap().to_owned(),
        stderr(&output) + &stdout(&output),
    )
}

#[test]
fn slow_a_proven_loss_fails_test_and_check_keeps_maelstroms_verdict() {
    if !has(Tool::Python) {
        return;
    }
    let place = with_node("forgets");
    let test = |value: i32| {
        bench(
            &place.path(""),
            &format!(
                "test --challenge 3c --bin ./node.py --no-plots --seed 3 --node-env DROP={value}"
            ),
        )
    };
    assert_eq!(test(-1).status.code(), Some(0));

    let failed = test(7);
    assert_eq!(failed.status.code(), Some(1));
    assert!(
        stdout(&failed).contains("Maelstrom would have accepted"),
        "{}",
        stdout(&failed)
    );
    assert!(
        bench(&place.path(""), "check store/latest")
            .status
            .success()
    );
}

#[test]
fn slow_a_lucky_timeout_is_undecided_and_its_command_ends_the_luck() {
    if !has(Tool::Python) {
        return;
    }
    let place = with_node("late");
    let grid =
        "--bin ./node.py --batch-timeout 300,600,900 --rate 30 --time-limit 6 --seed 1 --out out";
    let (result, screen) = sweep(&place, &format!("{SWEEP} {grid}"));
    assert_eq!(result, "undecided", "{screen}");

    let drop = "sweep --bin ./node.py --out out --drop-timeout 600,900";
    let refusal = stderr(&bench(&place.path(""), drop));
    assert!(refusal.contains("pass by luck"), "{refusal}");

    let next = screen
        .lines()
        .rev()
        .find_map(|line| line.split_once(&called()));
    let command = next.unwrap().1.trim();
    assert!(command.contains("--runs 12"), "{screen}");

    let (result, screen) = sweep(&place, &format!("{command} --no-plots"));
    assert_ne!(result, "passed", "{screen}");
    assert!(records(&place.path("out")).len() >= 18);
}

#[test]
fn slow_neither_a_drop_behind_an_overload_nor_a_rare_pause_passes() {
    if !has(Tool::Python) {
        return;
    }
    for (node, flags) in [
        ("drops", "--latency 200 --seed 4"),
        ("pauses", "--rate 30 --time-limit 6 --seed 2"),
    ] {
        let search =
            format!("{SWEEP} --source node.py --vary BATCH_MS --answer-only --out out {flags}");
        let (result, screen) = sweep(&with_node(node), &search);
        assert_ne!(result, "passed", "{screen}");
    }
}

/// Thirty timeouts of 400 ms are longer than the recovery, but the lost values are older than that.
#[test]
fn slow_a_long_pause_at_a_long_timeout_asks_for_twelve_runs_too() {
    if !has(Tool::Python) {
        return;
    }
    let place = with_node("pauses");
    let node = fs::read_to_string(place.path("node.py"))
        .unwrap()
        .replace("BATCH_MS = 200", "BATCH_MS = 400")
        .replace(
            "22 if random.random() < 0.15",
            "24 if random.random() < (0.6 if BATCH_MS >= 400 else 0)",
        );
    fs::write(place.path("node.py"), node).unwrap();

    let search = "--source node.py --vary BATCH_MS --answer-only --out out --rate 30 --time-limit 6 --seed 4";
    let (result, screen) = sweep(&place, &format!("{SWEEP} {search}"));
    let runs = fs::read_to_string(place.path("out/all-runs.csv")).unwrap();
    let at_200 = runs
        .lines()
        .filter(|run| run.split(',').nth(2) == Some("200"));
    assert!(result == "passed" && at_200.count() >= 12, "{screen}");
}

#[test]
fn slow_an_overloaded_node_that_drops_nothing_gets_its_patch() {
    if !has(Tool::Python) {
        return;
    }
    let place = with_node("drops");
    let code = fs::read_to_string(place.path("node.py")).unwrap();
    fs::write(place.path("node.py"), code.replace("> 0.003", ">= 0")).unwrap();

    let search = "--source node.py --vary BATCH_MS --answer-only --out out --latency 200 --seed 4";
    let (result, screen) = sweep(&place, &format!("{SWEEP} {search}"));
    assert_eq!(result, "passed", "{screen}");
}

#[test]
fn slow_an_overloaded_node_gets_a_longer_timeout_although_the_search_began_by_going_down() {
    if !has(Tool::Python) {
        return;
    }
    let place = with_node("queues");
    let sweep = "sweep --source node.py --vary BATCH_MS --challenge 3e --answer-only --engine simulated --node-count 3 --rate 30 --seed 3";
    let output = bench(&place.path(""), sweep);
    assert!(
        stdout(&output).contains("passed with a batch timeout of"),
        "{}",
        stdout(&output)
    );
}
