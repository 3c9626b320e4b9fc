//! What a sweep with `--source` says before its first full run: the provisional verdict, and the timer.
#![cfg(linux)]

use std::fs;

use crate::common::Place;
use crate::common::tool::{Tool, has};
use crate::source_helpers::{python_node, says};

const SWEEP: &str = "sweep --source . --engine simulated --seed 1 --node-count 3 --rate 30 --time-limit 3 --recovery 2 \
                     --batch-timeout 300 --runs 1 --no-plots --out out";

fn with_tuning(code: &str) -> Place {
    let place = python_node();
    fs::write(
        place.path("tuning.py"),
        format!("from math import pi as RESEND_AFTER\n{code}\n"),
    )
    .unwrap();
    place
}

#[test]
fn slow_a_number_in_a_decorator_is_found_after_the_provisional_verdict() {
    if !has(Tool::Python) {
        return;
    }
    let place = with_tuning(
        "def job(*a): return lambda f: float(f'{a[0]}e-3')\n@job(300)\ndef WINDOW(): pass",
    );
    let printed = says(
        &place,
        &format!("{SWEEP} --max-msgs-per-op 0.1"),
        0,
        "batch timeout: tuning.py:3:ms",
    );

    let (before_trials, rest) = printed
        .split_once("doubling the value at tuning.py:3 (1 of")
        .expect(&printed);
    assert!(
        before_trials.contains("Provisional: your current code misses your limits"),
        "{printed}"
    );
    assert!(!rest.contains("Provisional"), "{printed}");
}

#[test]
fn slow_the_command_that_sweeps_a_variable_works_in_the_same_folder() {
    if !has(Tool::Python) {
        return;
    }
    let place = with_tuning("import os\nWINDOW = float(os.environ.get('GOSSIP_SECONDS', '0.3'))");
    let printed = says(
        &place,
        &format!("{SWEEP} --node-env GOSSIP_SECONDS=0.2 --node-env COLOUR=red"),
        0,
        "reads the environment variable GOSSIP_SECONDS",
    );
    let offer = printed
        .lines()
        .find(|line| line.contains("{batch_timeout_s}"))
        .expect(&printed);

    let words = shlex::split(offer).unwrap();
    says(&place, &words[1..].join(" "), 0, "is now out.v1");
    let run = &place.records()[0].run;
    assert_eq!(run.batch_timeout_ms(), Some(300));
    for (name, value) in [("GOSSIP_SECONDS", "0.3"), ("COLOUR", "red")] {
        let variable = (name.to_owned(), value.to_owned());
        assert!(run.env.contains(&variable), "{:?}", run.env);
    }
}

#[test]
fn slow_a_node_in_which_values_wait_is_never_said_to_have_no_batch_timeout() {
    if !has(Tool::Python) {
        return;
    }
    for other_duration in ["", "UNUSED_MS = 50"] {
        let place = with_tuning(&format!("WINDOW = float('0.3')\n{other_duration}"));
        let printed = says(&place, SWEEP, 0, "Values wait about");
        assert_eq!(printed.matches("Values wait about").count(), 1, "{printed}");
        assert!(
            !printed.to_lowercase().contains("no batch timeout"),
            "{printed}"
        );
    }
}

#[test]
fn slow_a_node_that_forwards_at_once_is_said_to_have_no_batch_timeout() {
    if !has(Tool::Python) {
        return;
    }
    let printed = says(
        &with_tuning("WINDOW = 0\nUNUSED_MS = 50"),
        SWEEP,
        0,
        "No batch timeout found",
    );
    assert!(!printed.contains("Values wait about"), "{printed}");
}

#[test]
fn slow_a_storm_in_the_first_trial_ends_in_a_verdict() {
    if !has(Tool::Python) {
        return;
    }
    let place = with_tuning("WINDOW = 0\nUNUSED_MS = 5000");
    let code = fs::read_to_string(place.path("node.py")).unwrap();
    let burst = r#"print((json.dumps({"src": self.name, "dest": self.peers[0], "body": {"type": "x"}}) + "\n") * 60_000, end="")"#;
    let with_burst = code.replace(r#"self.pending.append(body["message"])"#, burst);
    fs::write(place.path("node.py"), with_burst).unwrap();

    // At this rate, the burst is within the trial's budget, so only the check for storms stops it.
    let sweep =
        "sweep --source . --challenge 3e --engine simulated --seed 1 --node-count 2 --rate 400";
    let printed = says(&place, sweep, 1, "because your node floods the network");
    assert!(
        printed.contains("Provisional: your current code floods the network"),
        "{printed}"
    );
}

#[test]
fn the_advice_for_a_node_that_does_not_start_works_after_the_sweep() {
    if !has(Tool::Python) {
        return;
    }
    let place = with_tuning("raise ValueError('no window')");
    let printed = says(&place, SWEEP, 1, "your node does not answer init");

    let advice = printed
        .lines()
        .find(|line| line.contains("to fix it"))
        .expect(&printed);
    let (_, command) = advice.split_once("bench-cli ").expect(advice);
    says(&place, command, 255, "no window");
}

#[test]
fn slow_a_timer_that_has_moved_into_a_variable_is_not_called_no_batching() {
    if !has(Tool::Python) {
        return;
    }
    const ANSWER: &str = "sweep --source . --engine simulated --seed 1 --node-count 3 --rate 30 --time-limit 3 --recovery 2 \
                          --max-latency 1s --answer-only --no-plots --out out --node-env GOSSIP_SECONDS=0.2";
    let place = with_tuning("WINDOW = 0.3");
    says(&place, ANSWER, 0, "batch timeout: tuning.py:2");

    let edited = "import os\nfrom math import pi as RESEND_AFTER\nWINDOW = float(os.environ['GOSSIP_SECONDS'])\n";
    fs::write(place.path("tuning.py"), edited).unwrap();
    says(&place, ANSWER, 0, "reads the environment variable");

    let versions = says(
        &place,
        "plot out --versions --format markdown -o versions.svg",
        0,
        "timeout not found",
    );
    assert!(!versions.contains("no batching"), "{versions}");
    // Resuming the earlier version would measure today's code.
    assert!(!versions.contains("--out out.v1"), "{versions}");

    says(
        &place,
        "sweep --bin node.py --out out --dry-run",
        1,
        "node: --source . there, --bin node.py now",
    );
}

#[test]
#[cfg(simulated)]
fn slow_a_constant_whose_values_change_nothing_does_not_pass_as_the_timeout() {
    if !has(Tool::Python) {
        return;
    }
    let place = with_tuning("WINDOW = 0.1\nUNUSED = 300");
    let search = "sweep --source . --vary UNUSED:ms --challenge 3e --answer-only --engine simulated --seed 1 \
                  --node-count 3 --rate 30 --time-limit 6 --no-plots --out out";
    // The second command resumes.
    for _ in 0..2 {
        let printed = says(&place, search, 4, "the node ignores the batch timeout");
        assert!(!printed.contains(": passed"), "{printed}");
        assert!(!place.path("out/best.patch").exists());
    }
}
