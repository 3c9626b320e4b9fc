//! Sweeps whose Maelstrom is behind a script of the user's, or is replaced by one.

use std::fs;
use std::process::Command;
use std::time::{Duration, SystemTime};

use bench_data::record::{RunRecord, Status};

use crate::common::{Place, cat, fake, fixtures, program, stderr, stdout};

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
    let said = ends_with(1, sweep(&place, "wrapper").arg("--skip-preflight"));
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
fn slow_a_failure_counts_although_the_script_exits_with_0() {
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
            .arg("--skip-preflight")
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

/// Prints Maelstrom's report of a crash, whose text is in `$REPORT`.
const CRASH: &str =
    r#"printf 'WARN main - jepsen.core Test crashed!\n%b\n\tat a.b\n' "$REPORT"; exit 255"#;

fn report_of_exit(status: i32) -> String {
    format!(
        "REPORT='clojure.lang.ExceptionInfo: Node n0 crashed with exit status {status}. Before crashing, it wrote to \
         STDOUT:\\n\\n\\n\\nAnd to STDERR:\\n\\nenv: python3: No such file\\n\\nFull STDERR logs'; {CRASH}"
    )
}

/// Installs a script that executes `commands` for a test, and counts those in the file `runs`.
fn install_counting(place: &Place, commands: &str) {
    let runs = place.path("runs");
    install(
        place,
        &format!("[ \"$2\" = --help ] && exit 0\nprintf x >>{runs:?}\n{commands}"),
    );
    fs::write(runs, "").unwrap();
}

fn runs_made(place: &Place) -> usize {
    fs::read(place.path("runs")).unwrap().len()
}

#[test]
fn slow_a_broken_set_up_stops_after_one_run_and_the_repaired_one_makes_all() {
    let cannot_run = |program: &str| {
        format!("REPORT='java.io.IOException: Cannot run program \"{program}\"'; {CRASH}")
    };
    for (commands, why) in [
        (
            "FAKE_50=no-gnuplot exec \"$M\" \"$@\"".to_owned(),
            "install gnuplot",
        ),
        (cannot_run("git"), "Cannot run program \"git\""),
        (cannot_run("/my/node"), "Cannot run program \"/my/node\""),
        (report_of_exit(127), "env: python3: No such file"),
        (
            "echo starting; no-java 2>&1 | tee log".to_owned(),
            "no-java: ",
        ),
        (
            "mkdir a; cd a; \"$M\" \"$@\"".to_owned(),
            "in the working directory",
        ),
    ] {
        let place = Place::new();
        install_counting(&place, &commands);
        let said = ends_with(1, &mut sweep(&place, "wrapper"));
        assert_eq!(
            (runs_made(&place), said.matches(why).count()),
            (1, 1),
            "{said}"
        );

        install_counting(&place, "exec \"$M\" \"$@\"");
        ends_with(0, &mut sweep(&place, "wrapper"));
        assert_eq!(statuses(&place), [Status::Ok; 2]);
    }
}

#[test]
fn a_node_that_crashes_in_another_way_still_counts_against_itself() {
    let place = Place::new();
    install_counting(&place, &report_of_exit(1));
    ends_with(1, &mut sweep(&place, "wrapper"));
    assert_eq!(statuses(&place), [Status::Crashed; 2]);

    // The script has left no journal, so the other nodes may have answered.
    let has_hint = |row: &RunRecord| {
        row.measured
            .reason
            .contains("does start outside your script")
    };
    assert!(place.records().iter().all(has_hint));
}

/// Returns the commands of a script that leaves the files of a recorded crash, and prints its report.
fn replay_of(crash: &str) -> String {
    let recorded = fixtures().join("maelstrom-crashes").join(crash);
    format!(
        "mkdir -p store; cp -r {recorded:?} store/latest; cat store/latest/jepsen.log; exit 255"
    )
}

#[test]
fn nodes_that_all_exit_in_silence_only_behind_the_script_stop_the_sweep_until_it_is_repaired() {
    let place = Place::new();
    install_counting(&place, &replay_of("missing-library"));
    let said = ends_with(1, &mut sweep(&place, "wrapper"));
    assert!(
        said.contains("printed: ModuleNotFoundError: No module named 'gossip'"),
        "{said}"
    );
    assert_eq!(runs_made(&place), 1);

    install_counting(&place, "exec \"$M\" \"$@\"");
    ends_with(0, &mut sweep(&place, "wrapper"));
    assert_eq!(statuses(&place), [Status::Ok; 2]);
}

#[test]
fn slow_a_crash_counts_if_a_node_has_answered_or_runs_have_worked_or_nothing_was_checked() {
    let only_at = |ms: u64, crash: &str| {
        format!(
            "[ $BATCH_TIMEOUT_MS = {ms} ] || exec \"$M\" \"$@\"\n{}",
            replay_of(crash)
        )
    };
    let (ok, crashed) = (Status::Ok, Status::Crashed);
    for (commands, flags, expected) in [
        (replay_of("n2-dies-in-init"), &[][..], [crashed, crashed]),
        (only_at(50, "n2-dies-in-init"), &[], [crashed, ok]),
        (only_at(100, "missing-library"), &[], [ok, crashed]),
        (
            replay_of("missing-library"),
            &["--skip-preflight"],
            [crashed, crashed],
        ),
    ] {
        let place = Place::new();
        // An edit of the script would start a version.
        let script = format!("[ -z \"$REPAIRED\" ] || exec \"$M\" \"$@\"\n{commands}");
        install_counting(&place, &script);
        ends_with(1, sweep(&place, "wrapper").args(flags));
        assert_eq!(statuses(&place), expected, "{commands}");

        install_counting(&place, &script);
        ends_with(1, sweep(&place, "wrapper").env("REPAIRED", "1"));
        assert_eq!(
            (runs_made(&place), statuses(&place)),
            (0, expected.to_vec())
        );
    }
}

#[test]
fn slow_a_failure_after_working_runs_ends_the_sweep_only_under_another_script() {
    let place = Place::new();
    install_counting(
        &place,
        &format!(
            "[ -z \"$BREAK\" ] && exec \"$M\" \"$@\"\n{}",
            report_of_exit(127)
        ),
    );
    ends_with(0, &mut sweep(&place, "wrapper"));

    ends_with(
        1,
        sweep(&place, "wrapper")
            .args(["--runs", "2"])
            .env("BREAK", "1"),
    );
    assert_eq!(statuses(&place)[2..], [Status::RunnerFailed; 2]);

    let edited = SystemTime::now() + Duration::from_secs(2);
    fs::File::open(place.path("wrapper"))
        .unwrap()
        .set_modified(edited)
        .unwrap();
    let before = runs_made(&place);
    ends_with(
        1,
        sweep(&place, "wrapper")
            .args(["--runs", "2"])
            .env("BREAK", "1"),
    );
    assert_eq!(runs_made(&place), before + 1);
}

#[test]
fn maelstrom_gets_a_constant_latency_for_a_mean_of_0() {
    for distribution in ["uniform", "exponential"] {
        let place = Place::new();
        install(
            &place,
            r#"case "$*" in *"--latency-dist constant"*) exec "$M" "$@";; esac; exit 255"#,
        );
        let flags = ["--latency", "0", "--latency-dist", distribution];
        ends_with(0, sweep(&place, "wrapper").args(flags));
    }
}

/// Makes the fake Maelstrom's log show `arguments`, as the real one does.
fn logging(arguments: &str) -> String {
    format!(
        "\"$M\" \"$@\"; printf 'jepsen.core: Command line:\\nlein run %s\\n' \"{arguments}\" >store/latest/jepsen.log"
    )
}

#[test]
fn slow_a_script_with_its_own_settings_stops_the_sweep_until_it_passes_them_on() {
    let place = Place::new();
    install_counting(
        &place,
        &logging("test -w broadcast --bin /node --node-count 5"),
    );
    let said = ends_with(1, &mut sweep(&place, "wrapper"));
    assert!(
        said.contains("--node-count 5 instead of 25") && said.contains("\"$@\""),
        "{said}"
    );
    assert_eq!(runs_made(&place), 1);

    ends_with(1, sweep(&place, "wrapper").arg("--skip-preflight"));
    assert_eq!(statuses(&place), [Status::RunnerFailed; 2]);

    install(&place, &logging("$* --log-stderr"));
    ends_with(0, &mut sweep(&place, "wrapper"));
    assert_eq!(statuses(&place), [Status::Ok; 2]);
}

#[test]
fn a_script_that_waits_for_the_terminal_or_hangs_in_silence_does_not_blame_the_node() {
    // The kernel sends this signal to a process group that reads the terminal from the background.
    for (commands, flags, cause, runs) in [
        (
            "kill -TTIN 0",
            &[][..],
            "wants to read from the terminal",
            1,
        ),
        (
            "sleep 1000",
            &["--run-timeout", "1s"],
            "launched no node",
            2,
        ),
    ] {
        let place = Place::new();
        install_counting(&place, commands);
        let said = ends_with(1, sweep(&place, "wrapper").args(flags));
        assert!(
            said.contains(cause) && !said.contains("does not work correctly"),
            "{said}"
        );
        assert_eq!(runs_made(&place), runs);
    }
}
