//! Sweeps a node for each kind of result, and holds every output against `answer.json`.

use std::fs;

use bench_sweep::store::folder::has_rows;
use serde_json::Value;

use super::unpack;
use crate::common::tool::{Tool, has};
use crate::common::{Place, called, fixtures, stderr, stdout};

const SWEEP: &str =
    "sweep --source . --challenge 3e --time-limit 6 --rate 30 --seed 1 --skip-preflight --out new";
const SEARCH: &str = "--node-count 2 --vary flushEvery --answer-only";

struct Kind {
    node: &'static str,
    flags: &'static [&'static str],
    result: &'static str,
    /// The documented exit statuses, without a gate and with `--fail-if unmet`.
    statuses: [i32; 2],
}

const KINDS: [Kind; 6] = [
    Kind {
        node: "passes",
        flags: &[SEARCH],
        result: "passed",
        statuses: [0, 0],
    },
    Kind {
        node: "loses",
        flags: &[SEARCH],
        result: "failed",
        statuses: [1, 1],
    },
    Kind {
        node: "crashes",
        flags: &[SEARCH],
        result: "failed",
        statuses: [1, 1],
    },
    Kind {
        node: "passes",
        flags: &[SEARCH, "--latency 3000"],
        result: "missed",
        statuses: [0, 3],
    },
    Kind {
        node: "storm",
        flags: &["--node-count 9"],
        result: "missed",
        statuses: [1, 3],
    },
    Kind {
        node: "passes",
        flags: &["--node-count 2 --vary flushEvery --batch-timeout 120 --runs 1"],
        result: "undecided",
        statuses: [0, 4],
    },
];

/// Returns the exit status, and the last screen.
fn run(place: &Place, command: &str) -> (i32, String) {
    let mut command = place.bench(&command.split(' ').collect::<Vec<_>>());
    command.env("MAELSTROM", fixtures().join("simulating-maelstrom"));
    command
        .env("BENCH_CLI", called())
        .env("XDG_CACHE_HOME", env!("CARGO_TARGET_TMPDIR"));
    let output = command.output().unwrap();
    println!("{}{}", stderr(&output), stdout(&output));
    (output.status.code().unwrap(), stdout(&output))
}

fn check(kind: &Kind, engine: &str) {
    let place = unpack(&format!("{}-simulated", kind.node));
    let sweep = format!("{SWEEP} {} --engine {engine}", kind.flags.join(" "));
    let (status, screen) = run(&place, &sweep);

    let answers: Value =
        serde_json::from_slice(&fs::read(place.path("new/answer.json")).unwrap()).unwrap();
    let answer = &answers[0];
    assert_eq!(answer["challenge"], "3e");
    assert_eq!(answer["result"], kind.result);

    let has_passed = kind.result == "passed";
    let patch = fs::read_to_string(place.path("new/best.patch")).ok();
    assert_eq!(
        [patch.is_some(), answer["patch"] == "best.patch"],
        [has_passed; 2]
    );
    if let Some(patch) = patch {
        assert!(patch.contains(&format!(
            "+const flushEvery = {} *",
            answer["batch_timeout_ms"]
        )));
        assert_eq!(answer["engine"], engine);
    }

    // A storm may end the sweep before it has a row to report.
    let reports =
        ["new/summary.md", "new/report.html"].map(|name| fs::read_to_string(place.path(name)));
    assert!(kind.node == "storm" || reports.iter().all(Result::is_ok));
    for text in reports.into_iter().flatten().chain([screen]) {
        let verdicts = [
            format!("op/s: {}", kind.result),
            format!("ms: {}", kind.result),
            format!("verdict {}", kind.result),
        ];
        assert!(
            verdicts.iter().any(|verdict| text.contains(verdict)),
            "{text}"
        );
        assert_eq!(text.contains("git apply"), has_passed, "{text}");
        assert!(has_passed || !text.contains('★'), "{text}");
        if let Some(messages) = answer["msgs_per_op"].as_f64() {
            assert!(text.contains(&format!("{messages:.2}")), "{text}");
        }
    }

    let (gated, gate) = run(&place, "plot new --fail-if unmet -o plot.svg");
    // `plot` cannot use a sweep without rows.
    let of_gate = if has_rows(&place.path("new")) {
        kind.statuses[1]
    } else {
        1
    };
    assert_eq!([status, gated], [kind.statuses[0], of_gate]);
    assert_eq!(
        gate.contains("with partitions ("),
        kind.node == "loses",
        "{gate}"
    );
}

#[test]
fn slow_all_outputs_agree_in_simulated_time() {
    if has(Tool::Go) {
        KINDS.iter().for_each(|kind| check(kind, "simulated"));
    }
}

#[test]
fn slow_all_outputs_agree_under_maelstrom() {
    if has(Tool::Go) {
        KINDS.iter().for_each(|kind| check(kind, "maelstrom"));
    }
}

#[test]
fn a_users_answer_json_is_never_overwritten() {
    const OF_USER: &str = r#"[{"challenge": "3e", "result": "passed"}]"#;
    let place = unpack("stopped-before-maelstrom");
    let file = place.path("out/answer.json");

    run(&place, "plot out");
    assert!(
        fs::read_to_string(&file)
            .unwrap()
            .contains(r#""engine": "simulated""#)
    );

    fs::write(&file, OF_USER).unwrap();
    run(&place, "plot out");
    assert_eq!(fs::read_to_string(&file).unwrap(), OF_USER);
}

#[test]
fn a_patch_that_the_user_has_applied_is_not_offered_again() {
    let place = unpack("stopped-before-maelstrom");
    let code = fs::read_to_string(place.path("main.go")).unwrap();
    fs::write(place.path("main.go"), code.replace("= 120 *", "= 950 *")).unwrap();

    let (_, screen) = run(&place, "plot out");
    assert!(
        screen.contains("applied already") && !screen.contains("git apply"),
        "{screen}"
    );
}

#[test]
fn slow_a_folder_that_an_early_ctrl_c_has_left_without_its_manifest_resumes() {
    if !has(Tool::Go) {
        return;
    }
    let place = unpack("unfinished-maelstrom");
    fs::remove_file(place.path("out/answer/answer.toml")).unwrap();

    let (status, _) = run(
        &place,
        "sweep --spec out --out out --answer-only --skip-preflight",
    );
    assert_eq!(status, 0);
    assert!(place.path("out/best.patch").exists());
}

#[test]
fn slow_a_sweep_that_was_stopped_after_its_simulated_result_resumes() {
    if !has(Tool::Go) {
        return;
    }
    let place = unpack("stopped-before-maelstrom");
    let simulated = place.path("out/answer/simulated/sweep.csv");
    let rows = fs::read(&simulated).unwrap();

    let (status, _) = run(
        &place,
        "sweep --spec out --out out --answer-only --skip-preflight",
    );
    assert_eq!(status, 0);
    assert_eq!(fs::read(&simulated).unwrap(), rows);

    let answer = fs::read_to_string(place.path("out/answer.json")).unwrap();
    assert!(answer.contains(r#""engine": "maelstrom""#), "{answer}");
}
