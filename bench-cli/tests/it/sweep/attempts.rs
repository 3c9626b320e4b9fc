//! A run that is repeated keeps its earlier attempt.

use std::fs;

use crate::common::{Place, cat, fixtures, stderr, stdout};

/// Sweeps under a fake Maelstrom whose `unlucky` starts lose values. Returns the exit status and all output.
fn sweep(place: &Place, unlucky: &str, flags: &str) -> (i32, String) {
    let flags = format!(
        "sweep --skip-preflight --node-count 2 --rate 10 --batch-timeout 100 --runs 2 --out out {flags}"
    );
    let mut command = place.bench(&flags.split_whitespace().collect::<Vec<_>>());
    command
        .arg("--maelstrom")
        .arg(fixtures().join("flaky-maelstrom"))
        .arg("--bin")
        .arg(cat());
    command
        .env("STARTS", place.path("starts"))
        .env("UNLUCKY", unlucky);
    if !flags.contains("--jobs 1") && !flags.contains("--shard") {
        command.env("OVERLAPS", "1");
    }
    let output = command.output().unwrap();
    (
        output.status.code().unwrap(),
        stdout(&output) + &stderr(&output),
    )
}

fn read(place: &Place, name: &str) -> String {
    fs::read_to_string(place.path("out").join(name)).unwrap()
}

fn status_of(place: &Place, command: &str) -> Option<i32> {
    place
        .bench(&command.split(' ').collect::<Vec<_>>())
        .output()
        .unwrap()
        .status
        .code()
}

#[test]
fn slow_a_failure_that_does_not_repeat_alone_is_shown_everywhere_and_leaves_the_sweep_undecided() {
    let place = Place::new();
    let (status, said) = sweep(&place, " 2 ", "--max-latency 1s");
    assert_eq!(status, 4, "{said}");
    assert!(
        said.contains(" 2/3 ")
            && said.contains("--out out-2 --maelstrom ")
            && said.contains(" --jobs 1"),
        "{said}"
    );
    let (_, verbose) = sweep(&place, " ", "-v");
    let log = verbose
        .lines()
        .find_map(|line| line.trim().strip_prefix("log: "))
        .unwrap();
    assert!(
        log.contains("-failed/") && place.path(log).exists(),
        "{said}"
    );
    assert!(place.records().iter().all(|record| record.is_ok()));
    assert!(read(&place, "attempts.csv").ends_with(",failed-beside-others\n"));
    for report in ["summary.md", "report.html"] {
        let text = read(&place, report);
        assert!(
            text.contains("1 run failed, but not when repeated") && text.contains("-failed/"),
            "{text}"
        );
    }
    assert_eq!(
        status_of(&place, "plot out -o fit.svg --fail-if unmet"),
        Some(4)
    );
    assert_eq!(
        status_of(&place, "compare out out --fail-on-regression"),
        Some(4)
    );
    assert_eq!(sweep(&place, " ", "").0, 4, "resuming keeps the attempt");

    assert_eq!(
        sweep(
            &place,
            " ",
            "--force --jobs 1 --fail-if unmet --max-latency 1s"
        )
        .0,
        0
    );
    assert!(!place.path("out/attempts.csv").exists());
}

#[test]
fn slow_retrying_and_merging_keep_every_failed_attempt_with_its_log() {
    let place = Place::new();
    assert_eq!(sweep(&place, " 1 3 ", "--shard 1/1").0, 1);
    assert_eq!(sweep(&place, " 1 3 ", "--shard 1/1 --retry-failed").0, 1);
    assert_eq!(sweep(&place, " 1 3 ", "--shard 1/1 --retry-failed").0, 0);
    assert_eq!(status_of(&place, "merge out"), Some(0));
    assert_eq!(
        status_of(&place, "merge out --fail-if msgs_per_op>9"),
        Some(4)
    );
    assert_eq!(
        read(&place, "attempts.csv").matches(",requested\n").count(),
        2
    );
    let shown = stdout(
        &place
            .bench(&["plot", "out", "-v", "-o", "fit.svg"])
            .output()
            .unwrap(),
    );
    let logs: Vec<&str> = shown
        .lines()
        .filter_map(|line| line.trim().strip_prefix("log: "))
        .collect();
    assert!(
        logs.len() == 2 && logs[0] != logs[1] && logs.iter().all(|log| place.path(log).exists()),
        "{shown}"
    );
}

#[test]
fn a_later_command_uses_the_maelstrom_of_the_sweep() {
    let place = Place::new();
    assert_eq!(sweep(&place, " ", "--jobs 1").0, 0);
    let planned = place
        .bench(&[
            "sweep",
            "--spec",
            "out",
            "--out",
            "out",
            "--runs",
            "3",
            "--dry-run",
        ])
        .output()
        .unwrap();
    assert!(
        (stdout(&planned) + &stderr(&planned)).contains("flaky-maelstrom"),
        "{}",
        stderr(&planned)
    );
}
