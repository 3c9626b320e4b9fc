//! A pass needs answers from every node, and a gate needs runs of today's code.

use std::fs;

use super::truth::{CORRECT, FLAGS, answer, status, status_and_screen};
use crate::common::Place;
use crate::common::tool::{Tool, has};

const GATE: &str = "plot swept -o swept/gate.svg --fail-if unmet-without-patch";

fn sweep(place: &Place, flags: &str) -> (i32, String) {
    status_and_screen(
        place,
        &format!("sweep {flags} --seed 1 --answer-only --no-plots --out swept"),
    )
}

#[test]
fn slow_a_node_that_withholds_answers_fails_all_but_a_plain_test() {
    if !has(Tool::Go) {
        return;
    }
    for kind in [
        "ignores-reads",
        "garbles-reads",
        "ignores-broadcasts",
        "refuses-every-third",
        "invents-a-value",
    ] {
        let place = &CORRECT.with(kind, 200).place();
        let (exit_status, screen) = sweep(place, FLAGS);
        assert_eq!(exit_status, 1, "{kind}");
        assert_eq!(answer(place, "swept")["result"], "failed", "{kind}");

        let (_, replay) = screen.split_once("Replay:").unwrap();
        let replay = replay[replay.find("test ").unwrap()..]
            .lines()
            .next()
            .unwrap();
        assert_eq!(status(place, replay), 1, "{kind}");
        assert_eq!(
            status(place, &replay.replace("--strict", "--no-plots")),
            i32::from(kind == "invents-a-value"),
            "{kind}"
        );
        assert_eq!(
            status(place, "test --source . --challenge 3b --seed 1 --no-plots"),
            1,
            "{kind}"
        );
    }
}

#[test]
fn slow_a_timeout_that_makes_the_node_refuse_broadcasts_is_only_rejected() {
    if !has(Tool::Go) {
        return;
    }
    let place = &CORRECT.with("has-small-buffer", 200).place();
    let (exit_status, screen) = sweep(place, FLAGS);
    assert_eq!(exit_status, 0);
    assert!(screen.contains("%) failed on a healthy network"));

    let answer = answer(place, "swept");
    assert_eq!(answer["result"], "passed");
    assert!(answer["batch_timeout_ms"].as_u64().unwrap() < 1200);
}

#[test]
fn slow_a_crash_on_topology_has_a_result() {
    if !has(Tool::Go) {
        return;
    }
    let place = &CORRECT.with("crashes-on-topology", 200).place();
    assert_eq!(sweep(place, &FLAGS.replace(" --vary flushEvery", "")).0, 1);
    assert_eq!(answer(place, "swept")["reason"], "crashes");
}

#[test]
fn slow_the_gate_judges_the_code_beside_the_record() {
    if !has(Tool::Go) {
        return;
    }
    let place = &CORRECT.with("correct", 3000).place();
    let (exit_status, screen) = sweep(place, &format!("{FLAGS} --fail-if unmet-without-patch"));
    let best = &answer(place, "swept")["batch_timeout_ms"];
    assert_eq!(exit_status, 3);
    assert!(screen.contains(": your 3000 ms misses the "));
    assert!(screen.contains(&format!("; {best} ms would pass")));

    let measured = fs::read_to_string(place.path("main.go")).unwrap();
    let patched = measured.replace("= 3000 *", &format!("= {best} *"));
    for is_clone in [false, true] {
        if is_clone {
            fs::remove_dir_all(place.path("swept/.node-files")).unwrap();
            fs::remove_file(place.path("swept/origin.toml")).unwrap();
        }
        for (code, expected) in [
            (&measured, 3),
            (&patched, 0),
            (&measured.replace("= 3000 *", "= 123 *"), 4),
            (&patched.replace("= \"correct\"", "= \"crashes\""), 4),
        ] {
            fs::write(place.path("main.go"), code).unwrap();
            assert_eq!(status(place, GATE), expected);
        }
    }
}
