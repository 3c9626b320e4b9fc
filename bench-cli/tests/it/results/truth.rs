//! Runs nodes whose truth is known by construction through every command, and holds each result and status against it.

use std::fs;

use bench_data::record::csv_file;
use bench_data::spec::Limits;
use serde_json::Value;

use super::record::{assert_copy_agrees, assert_copy_resumes};
use crate::common::tool::{Tool, has};
use crate::common::{Place, fixture_node, stderr, stdout};
use crate::source_helpers::says;

pub(super) const FLAGS: &str = "--source . --vary flushEvery --challenge 3e --engine simulated --node-count 3 --rate 30 --time-limit 6 --recovery 4";

#[derive(Clone, Copy)]
pub(super) struct Truth {
    /// The constant `kind` of `known.go`.
    kind: &'static str,
    timeout_ms: u32,
    result: &'static str,
    reason: &'static str,
    /// The result of the code without a patch.
    current: &'static str,
    /// The status of `sweep` without a gate.
    status: i32,
}

pub(super) const CORRECT: Truth = Truth {
    kind: "correct",
    timeout_ms: 200,
    result: "passed",
    reason: "meets-limits",
    current: "passed",
    status: 0,
};
const REPAIRS_LATE: Truth = Truth {
    kind: "repairs-every-tenth-tick",
    ..CORRECT
};
const TOO_SLOW: Truth = Truth {
    kind: "too-slow",
    result: "missed",
    reason: "too-slow",
    current: "missed",
    ..CORRECT
};
pub(super) const NEVER_RESENDS: Truth = Truth {
    kind: "never-resends",
    result: "failed",
    reason: "loses-values",
    current: "failed",
    status: 1,
    ..CORRECT
};

const TRUTHS: [Truth; 14] = [
    CORRECT,
    Truth {
        kind: "answers-slowly",
        ..CORRECT
    },
    REPAIRS_LATE,
    Truth {
        timeout_ms: 3000,
        current: "missed",
        ..REPAIRS_LATE
    },
    // Its last batch leaves after the final reads.
    Truth {
        timeout_ms: 5500,
        current: "failed",
        status: 1,
        ..CORRECT
    },
    TOO_SLOW,
    Truth {
        kind: "floods",
        reason: "floods",
        status: 1,
        ..TOO_SLOW
    },
    NEVER_RESENDS,
    Truth {
        kind: "loses-rarely",
        ..NEVER_RESENDS
    },
    Truth {
        kind: "hangs-late",
        reason: "hangs",
        ..NEVER_RESENDS
    },
    Truth {
        kind: "crashes",
        reason: "crashes",
        ..NEVER_RESENDS
    },
    Truth {
        kind: "stops-reading",
        reason: "hangs",
        ..NEVER_RESENDS
    },
    Truth {
        kind: "refuses-late-reads",
        reason: "incorrect",
        ..NEVER_RESENDS
    },
    Truth {
        kind: "refuses-early-reads",
        ..CORRECT
    },
];

impl Truth {
    pub(super) fn with(self, kind: &'static str, timeout_ms: u32) -> Truth {
        Truth {
            kind,
            timeout_ms,
            ..self
        }
    }

    pub(super) fn place(self) -> Place {
        let place = Place::new();
        let code = fs::read_to_string(fixture_node("source/known.go")).unwrap();
        let code = code
            .replace("= \"correct\"", &format!("= {:?}", self.kind))
            .replace("= 200 *", &format!("= {} *", self.timeout_ms));
        fs::write(place.path("main.go"), code).unwrap();
        place
    }

    /// Returns the status of a gate on something that has this `result`.
    fn gated(self, result: &str) -> i32 {
        match result {
            _ if self.current == "failed" => 1,
            "passed" => 0,
            _ => 3,
        }
    }

    fn assert_answer(self, place: &Place, folder: &str) {
        let answer = answer(place, folder);
        assert_eq!(
            [
                &answer["result"],
                &answer["reason"],
                &answer["current"]["result"]
            ],
            [self.result, self.reason, self.current]
        );
        assert_eq!(
            place.path(folder).join("best.patch").exists(),
            self.result == "passed"
        );
    }
}

pub(super) fn status(place: &Place, command: &str) -> i32 {
    status_and_screen(place, command).0
}

pub(super) fn status_and_screen(place: &Place, command: &str) -> (i32, String) {
    let mut bench = place.bench(&command.split(' ').collect::<Vec<_>>());
    let output = bench
        .env("XDG_CACHE_HOME", env!("CARGO_TARGET_TMPDIR"))
        .output()
        .unwrap();
    println!("$ {command}\n{}{}", stderr(&output), stdout(&output));
    (output.status.code().unwrap(), stdout(&output))
}

pub(super) fn answer(place: &Place, folder: &str) -> Value {
    let text = fs::read(place.path(folder).join("answer.json")).unwrap();
    serde_json::from_slice::<Value>(&text).unwrap()[0].take()
}

/// Returns whether `confirm` has made a correct run whose latency exceeds a limit of 3e.
fn has_fresh_run_beyond_limits(place: &Place) -> bool {
    let rows = csv_file::read(&place.path("swept/confirm/sweep.csv")).unwrap();
    let limits = Limits::of_3e();
    let mut correct_runs = rows.records.iter().filter(|run| run.is_ok());
    correct_runs.any(|run| {
        limits
            .missed_by(&[run])
            .iter()
            .any(|metric| metric.is_latency())
    })
}

fn check(truth: Truth) {
    if !has(Tool::Go) {
        return;
    }
    let place = &truth.place();
    let has_passed = truth.result == "passed";

    assert_eq!(
        status(
            place,
            &format!("sweep {FLAGS} --seed 1 --answer-only --no-plots --out swept")
        ),
        truth.status
    );
    truth.assert_answer(place, "swept");
    let copy = assert_copy_agrees(place, "swept");
    assert_copy_resumes(place, "swept", &copy);

    for (condition, result) in [
        ("unmet", truth.result),
        ("unmet-without-patch", truth.current),
    ] {
        assert_eq!(
            status(
                place,
                &format!("plot swept -o swept/gate.svg --fail-if {condition}")
            ),
            truth.gated(result)
        );
    }
    status(place, "plot swept --max-latency 9s");
    truth.assert_answer(place, "swept");
    let confirmed = status(place, "confirm swept --runs 2");
    // `confirm` draws new seeds, and a pass promises only 95 % of such runs.
    if has_passed && has_fresh_run_beyond_limits(place) {
        assert_eq!(confirmed, 1);
    } else {
        assert_eq!(confirmed == 0, has_passed);
        truth.assert_answer(place, "swept");
    }

    assert_eq!(
        status(
            place,
            &format!("tune {FLAGS} --seed 1 --no-plots --out tuned")
        ),
        i32::from(!has_passed)
    );
    truth.assert_answer(place, "tuned");

    // Shards make no runs with partitions, so no node passes until the merged sweep is resumed.
    status(
        place,
        &format!("sweep {FLAGS} --batch-timeout 150,300 --runs 2 --shard 1/1 --out merged"),
    );
    assert_ne!(status(place, "merge merged --no-plots --fail-if unmet"), 0);
    assert_ne!(answer(place, "merged")["result"], "passed");
    // The correct node also supplies a result of `tune`, and one that is undecided.
    if truth.current == "passed" && truth.kind == CORRECT.kind {
        assert_copy_agrees(place, "tuned");
        assert_copy_agrees(place, "merged");
    }
    let resumed = status(
        place,
        "sweep --spec merged --out merged --no-plots --fail-if unmet",
    );
    assert_eq!(
        resumed,
        if truth.status == 0 {
            truth.gated(truth.result)
        } else {
            truth.status
        }
    );
    assert_eq!(answer(place, "merged")["result"], truth.result);
}

#[test]
fn slow_a_correct_node() {
    check(TRUTHS[0]);
}

#[test]
fn slow_a_node_that_answers_slowly() {
    check(TRUTHS[1]);
}

#[test]
fn slow_a_node_that_is_unsafe_only_at_long_timeouts() {
    check(TRUTHS[2]);
}

#[test]
fn slow_a_node_whose_own_timeout_is_unsafe() {
    check(TRUTHS[3]);
}

#[test]
fn slow_a_node_whose_own_timeout_outlasts_the_run() {
    check(TRUTHS[4]);
}

#[test]
fn slow_a_node_that_is_too_slow() {
    check(TRUTHS[5]);
}

#[test]
fn slow_a_node_that_floods() {
    check(TRUTHS[6]);
}

#[test]
fn slow_a_node_that_never_resends() {
    check(TRUTHS[7]);
}

#[test]
fn slow_a_node_that_rarely_loses_a_value() {
    check(TRUTHS[8]);
}

#[test]
fn slow_a_node_that_hangs_late() {
    check(TRUTHS[9]);
}

#[test]
fn slow_a_node_that_crashes() {
    check(TRUTHS[10]);
}

#[test]
fn slow_a_node_that_stops_reading() {
    check(TRUTHS[11]);
}

#[test]
fn slow_a_node_that_refuses_its_final_read() {
    check(TRUTHS[12]);
}

#[test]
fn slow_a_node_that_refuses_only_its_first_reads() {
    check(TRUTHS[13]);
}

#[test]
fn slow_messages_that_multiply_in_size_are_not_called_a_flood() {
    if !has(Tool::Go) {
        return;
    }
    let node = Truth {
        kind: "keeps-copies",
        ..CORRECT
    };
    let sweep = format!("sweep {FLAGS} --seed 1 --answer-only --no-plots");
    let printed = says(&node.place(), &sweep, 1, "Store each value once");
    assert!(
        printed.contains("because the traffic of your node keeps growing"),
        "{printed}"
    );
}

#[test]
fn slow_a_single_run_is_gated_with_its_partitions() {
    if !has(Tool::Go) {
        return;
    }
    // One run predicts nothing, so it leaves the correct node undecided.
    for (truth, expected) in [(CORRECT, 4), (NEVER_RESENDS, NEVER_RESENDS.status)] {
        let sweep = format!("sweep {FLAGS} --seed 1 --batch-timeout 200 --runs 1 --fail-if unmet");
        assert_eq!(status(&truth.place(), &sweep), expected);
    }
}

/// Sweeps the node with 20 seeds, and describes each sweep whose result, status or patch is not the true one.
fn wrong_sweeps(truth: Truth) -> Vec<String> {
    let place = truth.place();
    let expected = (truth.result, truth.status, truth.result == "passed");

    let mut wrong = Vec::new();
    for seed in 1..=20 {
        let sweep =
            format!("sweep {FLAGS} --seed {seed} --answer-only --no-plots --force -q --out out");
        let status = status(&place, &sweep);
        let result = answer(&place, "out")["result"].take();
        let has_patch = place.path("out/best.patch").exists();

        let actual = (result.as_str().unwrap(), status, has_patch);
        if actual != expected {
            wrong.push(format!("seed {seed}: {actual:?}"));
        }
    }
    wrong
}

#[test]
#[ignore = "takes minutes; make statistical runs it"]
fn statistical_wrong_results_over_20_seeds() {
    let wrong = TRUTHS.map(wrong_sweeps);
    for (truth, wrong) in TRUTHS.iter().zip(&wrong) {
        println!(
            "{} at {} ms is {}; wrong sweeps: {wrong:?}",
            truth.kind, truth.timeout_ms, truth.result
        );
    }
    assert!(wrong.iter().all(Vec::is_empty), "{wrong:#?}");
}
