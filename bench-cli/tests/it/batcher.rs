//! `--batcher`, and the answer for a node without a batch timeout.
#![cfg(simulated)]

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use crate::common::built::edited_go_program;
use crate::common::scripts::write_shell_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, fixture_node, records, stderr, stdout};
use crate::source_helpers::says;

const SMALL: &str =
    "--engine simulated --seed 1 --rate 30 --time-limit 2 --recovery 3 --no-plots --runs 2";

/// Returns a place with a script that starts `forward.go`, which is built only once.
fn forwarder(edits: &[(&str, &str)]) -> Place {
    let place = Place::new();
    let node = edited_go_program(&fixture_node("source/forward.go"), edits);
    write_shell_node(&place.path("forward.sh"), "", &node, "");
    place
}

fn assert_says(said: &str, phrases: &[&str]) {
    let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
    for phrase in phrases {
        assert!(said.contains(phrase), "{phrase:?} is not in: {said}");
    }
}

#[test]
fn slow_a_node_that_needs_fewer_messages_gets_a_forecast_that_passes_no_gate() {
    if !has(Tool::Go) {
        return;
    }
    let place = forwarder(&[]);
    let limits = "--max-msgs-per-op 2 --max-latency 2s --batch-timeout 200,300";
    let sweep =
        format!("sweep --source . {SMALL} --node-count 4 {limits} --out out --fail-if unmet");
    let said = says(
        &place,
        &sweep,
        3,
        "No constant in your code looks like a timer",
    );
    let forecast = "Batching would meet the limits: collect new values, and send each peer one message every 300 ms";
    assert_says(
        &said,
        &[
            "missed, because your node sends too many messages",
            "The next runs add a batcher to your node",
            "makes 2 hops",
            forecast,
        ],
    );

    assert!(
        !said.contains("git apply") && !place.path("out/best.patch").exists(),
        "{said}"
    );
    assert!(
        records(&place.path("out"))
            .iter()
            .all(|record| !record.run.has_batcher())
    );
    let batched = records(&place.path("out/answer/batcher"));
    assert!(
        batched.len() == 4
            && batched
                .iter()
                .all(|record| record.series().ends_with(" with a batcher"))
    );
    for report in ["summary.md", "report.html"] {
        assert_says(
            &fs::read_to_string(place.path("out").join(report)).unwrap(),
            &["Forecast with a batcher"],
        );
    }

    for plot in ["latency-fit", "msgs-per-op", "frontier"] {
        says(
            &place,
            &format!("plot out --plot {plot} -o {plot}.svg"),
            0,
            "drew",
        );
        let svg = fs::read_to_string(place.path(&format!("{plot}.svg"))).unwrap();
        assert!(
            svg.contains("(forecast)")
                && svg.contains(">no batching")
                && !svg.contains("node count"),
            "{plot}"
        );
    }

    let resumed = "sweep --spec out --out out --no-plots";
    assert_says(
        &says(&place, resumed, 0, "Batching would meet"),
        &[forecast],
    );
    assert_eq!(records(&place.path("out/answer/batcher")), batched);
    says(
        &place,
        "sweep --spec out --out out --batcher",
        1,
        "--batcher: not given there, given now",
    );
    // Asked for, the batcher is what the gate judges.
    says(
        &place,
        "sweep --spec out --out batched --batcher --no-plots --fail-if unmet",
        0,
        "Batching would meet",
    );
    assert!(!says(&place, "plot out batched -o both.svg", 0, " with a batcher").contains('→'));
    let designs = place
        .bench(&[
            "plot", "out", "batched", "--format", "markdown", "-o", "both.svg",
        ])
        .output()
        .unwrap();
    let designs = stdout(&designs);
    assert!(
        designs.lines().filter(|line| line.starts_with('|')).count() == 3
            && designs.contains("| none passes | 300 ms, ")
            && designs.contains("‡: a forecast"),
        "{designs}"
    );
    assert!(
        fs::read_to_string(place.path("both.svg"))
            .unwrap()
            .contains(">no batching: ")
    );
    fs::write(place.path("designs.md"), designs).unwrap();
    says(
        &place,
        "plot designs.md -o designs.svg",
        0,
        "\"timeout\" as batch timeout",
    );
    says(
        &place,
        &(sweep.replace("200,300", "none") + " --force"),
        3,
        "sweep --spec out --batcher",
    );
    assert!(!place.path("out/answer/batcher").exists());
}

#[test]
fn slow_the_line_of_a_forecast_has_three_timeouts() {
    if !has(Tool::Go) {
        return;
    }
    let place = forwarder(&[]);
    let limits = "--max-msgs-per-op 0.45 --max-latency 180ms";
    let sweep = format!("sweep --source . {SMALL} --node-count 2 {limits} --out out");
    let mut first = place.bench(&Vec::from_iter(sweep.split(' ')));
    first.env("XDG_CACHE_HOME", env!("CARGO_TARGET_TMPDIR"));
    let first = first.env("RUST_LOG", "info").output().unwrap();
    let said = stdout(&first) + &stderr(&first);
    assert!(first.status.success(), "{said}");
    assert_says(&said, &["if your node batched"]);
    assert!(!said.contains("repeating a stored run"), "{said}");

    let batched = records(&place.path("out/answer/batcher"));
    let timeouts: BTreeSet<u64> = batched
        .iter()
        .filter_map(|record| record.run.batch_timeout_ms())
        .collect();
    assert!(
        timeouts.len() == 3 && timeouts.iter().all(|ms| *ms < 300),
        "{timeouts:?}"
    );
    assert!(!says(&place, &sweep, 0, "if your node batched").contains("unfinished"));
    assert_eq!(records(&place.path("out/answer/batcher")), batched);
}

#[test]
fn slow_any_other_node_without_a_timeout_is_told_where_it_stands() {
    if !has(Tool::Go) {
        return;
    }
    let sweep = |flags: &str| format!("sweep --source . {SMALL} --out out --force {flags}");
    let place = forwarder(&[]);
    let passing = says(
        &place,
        &sweep("--node-count 2 --max-msgs-per-op 9"),
        0,
        "--spec out --batcher",
    );
    assert_says(
        &passing,
        &[": passed (simulated)", "forecast what batching would save"],
    );
    let far = "--node-count 9 --latency 300 --recovery 3 --max-msgs-per-op 1 --max-latency 500ms";
    let slow = says(&place, &sweep(far), 0, "On a tree");
    assert_says(
        &slow,
        &["needs fewer hops", "a tree with four children per node"],
    );
    assert!(!place.path("out/answer/batcher").exists());
    assert_eq!(records(&place.path("out/answer/tree4")).len(), 4);
    for no_advice in ["--topology grid", "--batch-timeout none"] {
        assert!(
            !says(
                &place,
                &sweep(&format!("{far} {no_advice}")),
                0,
                "missed, because"
            )
            .contains("On a tree")
        );
    }
    let short = says(
        &place,
        &sweep("--node-count 9 --latency 300 --limit 3d"),
        1,
        "--time-limit 20",
    );
    assert!(
        !short.contains("fewer hops") && !short.contains("tree4"),
        "{short}"
    );

    let lossy = forwarder(&[("peer != request.Src", "peer != request.Src && value%7 != 3")]);
    let lost = says(
        &lossy,
        &sweep("--node-count 3 --max-msgs-per-op 0.1"),
        1,
        "failed, because your node loses values",
    );
    let flags = lost
        .lines()
        .find_map(|line| line.split_once("bench-cli test "))
        .unwrap()
        .1;
    says(&lossy, &format!("test {flags}"), 1, "Lost value");
    assert_says(
        &says(
            &lossy,
            &format!("test {flags} --batcher --batch-timeout 100"),
            1,
            "Lost",
        ),
        &["never sent"],
    );
    says(&lossy, "tune --source . --challenge 3e", 2, "add --batcher");
}

#[test]
fn slow_a_retry_timer_is_varied_like_any_other() {
    let place = Place::new();
    fs::copy(fixture_node("source/retry.py"), place.path("node.py")).unwrap();
    let sweep = format!(
        "sweep --source . {SMALL} --node-count 3 --batch-timeout 400 --max-msgs-per-op 4 --out out"
    );
    let said = says(&place, &sweep, 0, "git apply");
    assert_says(&said, &["RESEND_SECONDS", "passed with a timer of 400 ms"]);
    let too_short = sweep
        .replace("400", "50,400")
        .replace("--out out", "--latency 100 --out short");
    let said = says(
        &place,
        &too_short.replace("per-op 4", "per-op 0.1"),
        0,
        "missed, because",
    );
    assert_says(
        &said,
        &["a round trip takes 200 ms", "That wait is set at node.py:"],
    );
    assert!(
        !said.contains("does not batch"),
        "two timeouts are too few to show that: {said}"
    );

    let test = "test -w broadcast --source . --node-count 2 --latency 10 --rate 20 --time-limit 1 --recovery 2 --no-plots --seed 1";
    let said = says(
        &place,
        &format!("{test} --batcher --batch-timeout 200"),
        0,
        "WARN",
    );
    assert_says(
        &said,
        &["are sent again while their answers wait in the batcher"],
    );
}

#[test]
fn slow_what_goes_wrong_behind_the_batcher_is_reported_as_the_nodes() {
    let init = r#"read -r line; id=${line#*\"node_id\":\"}; id=${id%%\"*}; src=${line#*\"src\":\"}; src=${src%%\"*}
        echo "{\"src\":\"$id\",\"dest\":\"$src\",\"body\":{\"type\":\"init_ok\",\"in_reply_to\":1}}"; read -r line"#;
    let flood = r#"exec yes "{\"src\":\"$id\",\"dest\":\"n$((1 - ${id#n}))\",\"body\":{\"text\":\"$(printf %9000s)\"}}""#;
    let cases = [
        ("echo 'out of luck' >&2; exit 3", 255, "STDERR: out of luck"),
        ("kill -SEGV $$", 255, "crashed with signal 11"),
        ("echo 'no message'; cat >/dev/null", 1, "no message"),
        (flood, 253, "floods its STDOUT"),
    ];
    for (fault, status, report) in cases {
        let place = Place::new();
        fs::write(place.path("node"), format!("#!/bin/sh\n{init}\n{fault}\n")).unwrap();
        fs::set_permissions(place.path("node"), fs::Permissions::from_mode(0o755)).unwrap();
        let seconds = if fault == flood { 60 } else { 1 };
        let test = format!(
            "test -w echo --bin ./node --node-count 2 --time-limit {seconds} --latency 60000 --no-plots"
        );
        assert_says(
            &says(
                &place,
                &format!("{test} --batcher --batch-timeout 100"),
                status,
                "",
            ),
            &[report],
        );
    }
}
