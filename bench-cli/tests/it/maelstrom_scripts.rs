//! Sweeps whose Maelstrom is behind a script of the user's, or is replaced by one.

use std::fs;
use std::process::Command;

use bench_sweep::record::Status;

use crate::common::{Place, cat, fake, program, stderr, stdout};

const SWEEP: &str = "sweep --bin node --batch-timeout 50,100 --runs 1 --jobs 1 --out out";

/// Installs a node, and a script `wrapper` with the shell `commands`, in which `$M` is a fake Maelstrom.
fn install(place: &Place, commands: &str) {
    let node = format!("#!/bin/sh\nexec '{}'\n", cat().display());
    program(&place.path("node"), &node);

    let wrapper = format!("#!/bin/sh\nM='{}'\n{commands}\n", fake().display());
    program(&place.path("wrapper"), &wrapper);
}

fn sweep(place: &Place, maelstrom: &str) -> Command {
    let mut command = place.bench(&SWEEP.split(' ').collect::<Vec<_>>());
    command.args(["--maelstrom", maelstrom]);
    command
}

/// Runs `command`, and returns what it has printed, on one line.
#[track_caller]
fn ends_with(status: i32, command: &mut Command) -> String {
    let output = command.output().unwrap();
    let said = stderr(&output) + &stdout(&output);
    assert_eq!(output.status.code(), Some(status), "{said}");
    said.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn statuses(place: &Place) -> Vec<Status> {
    place
        .records()
        .iter()
        .map(|row| row.measured.status)
        .collect()
}

#[test]
fn results_in_another_folder_say_nothing_about_the_node() {
    let place = Place::new();
    let logging = "echo \"INFO [2026-01-01 00:00:00,000] jepsen results - jepsen.store Wrote $PWD/store/latest/results.edn\"";
    install(
        &place,
        &format!("mkdir elsewhere; cd elsewhere; \"$M\" \"$@\"; {logging}"),
    );
    let said = ends_with(1, &mut sweep(&place, "wrapper"));
    assert_eq!(statuses(&place), [Status::RunnerFailed; 2]);
    assert!(!said.contains("does not work correctly"), "{said}");

    let reason = &place.records()[0].measured.reason;
    assert!(
        reason.contains("there is no ") && reason.contains("/elsewhere/store/latest/results.edn"),
        "{reason}"
    );

    install(&place, "exec \"$M\" \"$@\"");
    ends_with(0, &mut sweep(&place, "wrapper"));
    assert_eq!(statuses(&place), [Status::Ok; 2]);
}

#[test]
fn a_failure_counts_although_the_script_exits_with_0() {
    let behind_tee = "\"$M\" \"$@\" 2>&1 | tee copy.log";
    let cut_off = "\"$M\" \"$@\"; sed -i.old '$d' store/latest/results.edn";
    let elsewhere =
        "mkdir a; cd a; \"$M\" \"$@\"; cat store/latest/results.edn; echo 'Analysis invalid!'";

    for (commands, run, status) in [
        (behind_tee, "fail-lost", Status::Invalid),
        (behind_tee, "crash", Status::Crashed),
        (behind_tee, "article-T100", Status::Ok),
        (behind_tee, "no-gnuplot", Status::RunnerFailed),
        (cut_off, "fail-lost", Status::Invalid),
        (cut_off, "article-T100", Status::RunnerFailed),
        (elsewhere, "fail-lost", Status::Invalid),
    ] {
        let place = Place::new();
        install(&place, commands);
        sweep(&place, "wrapper")
            .env("FAKE_100", run)
            .output()
            .unwrap();

        let rows = place.records();
        let row = rows
            .iter()
            .find(|row| row.batch_timeout_ms() == Some(100))
            .unwrap();
        assert_eq!(
            row.measured.status, status,
            "{commands}, {run}: {}",
            row.measured.reason
        );
        assert_eq!(run == "no-gnuplot", row.measured.reason.contains("gnuplot"));
    }
}

#[test]
fn a_script_needs_neither_help_nor_tools_and_is_found_on_the_path() {
    let place = Place::new();
    install(
        &place,
        "[ \"$2\" = --help ] && exit 1\nPATH=/usr/bin:/bin exec \"$M\" \"$@\"",
    );
    fs::create_dir(place.path("bin")).unwrap();
    fs::rename(place.path("wrapper"), place.path("bin/maelstrom")).unwrap();

    let mut command = sweep(&place, "maelstrom");
    command
        .env("PATH", place.path("bin"))
        .env("RUST_LOG", "debug");
    let said = ends_with(0, &mut command);
    assert_eq!(statuses(&place), [Status::Ok; 2]);
    assert!(said.contains("bin/maelstrom test "), "{said}");

    ends_with(0, command.arg("--force"));
}

#[test]
fn a_broken_script_gets_one_message() {
    let place = Place::new();
    install(&place, "echo 'docker: no such image'; exit 125");
    let said = ends_with(1, &mut sweep(&place, "wrapper"));
    assert!(said.contains("failed in the first run"), "{said}");
    assert_eq!(said.matches("no such image").count(), 1, "{said}");
}

#[test]
fn a_random_latency_needs_a_mean_above_0() {
    for distribution in ["uniform", "exponential"] {
        let place = Place::new();
        install(&place, "exec \"$M\" \"$@\"");
        let flags = ["--latency", "0", "--latency-dist", distribution];
        let said = ends_with(1, sweep(&place, "wrapper").args(flags));
        assert!(said.contains("give a latency above 0"), "{said}");
    }
}
