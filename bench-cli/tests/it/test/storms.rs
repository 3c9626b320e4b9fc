//! Nodes that send too much: storms are named early, and a sweep can end a short run.

use std::fs;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use bench_evidence::measure::budget;
use bench_runner::process::orphans;

use crate::common::tool::{Tool, has};
use crate::common::{Place, fixture_node, kill, stderr, stdout};

const STORM: &str = "the node forwards values that it has already seen";

fn command(place: &Place, habit: &str, flags: &str) -> Command {
    let line = format!("test -w broadcast --seed 1 --node-args {habit} {flags}");
    let mut command = place.bench(&line.split(' ').collect::<Vec<_>>());
    command
        .arg("--bin")
        .arg(fixture_node("workloads/repeats.py"));
    command
}

/// Marks the run as that of a sweep.
fn marked(mut command: Command, place: &Place) -> Command {
    command.env(
        orphans::VARIABLE,
        format!("test {}", place.path("").display()),
    );
    command
}

/// Returns whether the run passed, and its output on one line.
fn run(mut command: Command) -> (bool, String) {
    let output = command.output().unwrap();
    let said = stdout(&output) + &stderr(&output);
    (
        output.status.success(),
        said.split_whitespace().collect::<Vec<_>>().join(" "),
    )
}

#[test]
fn slow_a_node_that_forwards_every_copy_is_told_so() {
    if !has(Tool::Python) {
        return;
    }
    for (habit, flags) in [
        ("storm", "--latency 100"),
        ("storm", "--latency 0"),
        ("numbered", "--latency 100"),
        ("storm", "--latency 100 --batcher --batch-timeout 20"),
    ] {
        let (has_passed, said) = run(command(
            &Place::new(),
            habit,
            &format!("--node-count 6 --rate 10 {flags}"),
        ));
        assert!(
            !has_passed && said.contains(STORM),
            "{habit} {flags}: {said}"
        );
        assert!(
            said.contains("the same message") && said.contains("first receives it"),
            "{said}"
        );
    }
}

/// A batcher releases their repeats in bursts. The unit tests of `runner::forwarding` have the nodes without one.
#[test]
fn slow_correct_nodes_that_repeat_messages_are_no_storm() {
    if !has(Tool::Python) {
        return;
    }
    for (habit, flags) in [
        ("ticker", "--latency 10 --batcher --batch-timeout 100"),
        ("retries", "--latency 50 --batcher --batch-timeout 100"),
    ] {
        let flags = format!("--node-count 4 --rate 10 --time-limit 1 --recovery 1 {flags}");
        let (has_passed, said) = run(command(&Place::new(), habit, &flags));
        assert!(has_passed, "{habit} {flags}: {said}");
    }
}

#[test]
fn slow_only_a_sweeps_run_stops_at_its_budget_and_then_has_no_result() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    let test = || {
        command(
            &place,
            "once",
            "--node-count 4 --rate 50 --time-limit 4 --recovery 1 --latency 100",
        )
    };
    let history = || fs::read_to_string(place.path("store/latest/history.edn")).unwrap();
    assert!(run(test()).0);
    let whole = history();

    fs::write(place.path(budget::FILE), "200\n").unwrap();
    assert!(run(test()).0 && history() == whole);

    let (has_passed, said) = run(marked(test(), &place));
    let message_count = budget::MessageCount::read(place.0.path()).unwrap();
    assert!(
        !has_passed && !place.path("store/latest/results.edn").exists(),
        "{said}"
    );
    assert!(
        message_count.ending == budget::RunEnd::OverBudget
            && (200..220).contains(&message_count.messages),
        "{message_count:?}"
    );

    fs::write(place.path(budget::FILE), "1000000\n").unwrap();
    assert!(run(marked(test(), &place)).0 && history() == whole);
}

#[test]
fn an_interrupted_run_tells_its_sweep_how_far_it_got() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    let mut test = marked(
        command(&place, "once", "--node-count 2 --time-limit 1000"),
        &place,
    );
    let mut child = test
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let deadline = Instant::now() + Duration::from_secs(30);
    let log = place.path("store/current/jepsen.log");
    while !fs::read_to_string(&log).is_ok_and(|log| log.contains(":invoke"))
        && Instant::now() < deadline
    {
        std::thread::sleep(Duration::from_millis(20));
    }
    kill("INT", &child.id().to_string());
    child.wait().unwrap();
    let line = fs::read_to_string(place.path(budget::INTERRUPTED_FILE)).unwrap();
    assert!(
        line.starts_with("its nodes had sent ") && line.ends_with(" operations\n"),
        "{line}"
    );
    assert!(!line.contains(" 0 operations"), "{line}");
}
