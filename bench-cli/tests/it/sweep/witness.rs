//! A node whose files are the same may still behave differently. The projects are written as in [`super::layouts`].

use super::layouts::{Project, SWEEP};
use crate::common::{called, records};

/// Runs the sweep of `./run` after the shell commands or assignments in `before`. Returns its status and messages.
fn sweep(project: &Project, before: &str, flags: &str) -> (i32, String) {
    let (status, messages) = project.shell(&format!(
        "{before} {} {SWEEP} --engine simulated --bin ./run {flags}",
        called()
    ));
    (
        status,
        messages.split_whitespace().collect::<Vec<_>>().join(" "),
    )
}

/// Checks that only the witness notices `change`, and that `undo` brings the first version back.
fn assert_noticed(files: &str, change: &str, undo: &str) {
    let project = Project::new(files);
    assert_eq!(sweep(&project, "", "").0, 0);
    let first = records(&project.path("results/mine"));
    assert!(
        sweep(&project, "UNUSED=variable", "")
            .1
            .contains("nothing to measure")
    );

    let (status, messages) = sweep(&project, change, "");
    assert!(
        status == 3 && messages.contains("behaves differently, although its files are the same")
    );
    assert_eq!(records(&project.path("results/mine.v1")), first);

    assert_eq!(sweep(&project, undo, "").0, 0);
    assert_eq!(records(&project.path("results/mine")), first);
    assert_eq!(
        project
            .bench("plot results/mine --versions -o ../versions.svg")
            .0,
        0
    );
    assert!(project.0.path("versions.svg").exists());
}

const INHERITS: &str = r#"script run 'FACTOR=${FACTOR:-1}' "$START""#;

#[test]
fn slow_an_inherited_variable() {
    assert_noticed(INHERITS, "FACTOR=4", "");
}

#[test]
fn slow_settings_that_the_node_saves() {
    assert_noticed(
        r#"write vars FACTOR=1 starts=0; script run 'cd "$(dirname "$0")"' '. ./vars' 'printf "FACTOR=$FACTOR\nstarts=$((starts + 1))\n" >vars' "$START""#,
        "sed -i s/R=1/R=4/ vars;",
        "sed -i s/R=4/R=1/ vars;",
    );
}

#[test]
fn slow_a_package_below_a_cache() {
    assert_noticed(
        r#"write ../.cache/vars FACTOR=1; script run ". $PWD/../.cache/vars" "$START""#,
        "write ../.cache/vars FACTOR=4;",
        "write ../.cache/vars FACTOR=1;",
    );
}

#[test]
fn slow_a_link_that_is_removed() {
    assert_noticed(
        r#"write fast FACTOR=1; ln -s fast profile; script run FACTOR=4 'cd "$(dirname "$0")"' '[ ! -e profile ] || . ./profile' "$START""#,
        "rm profile;",
        "ln -s fast profile;",
    );
}

#[test]
fn slow_a_command_that_starts_no_version_refuses_and_one_under_maelstrom_notices() {
    let project = Project::new(INHERITS);
    assert_eq!(sweep(&project, "", "").0, 0);
    let (status, messages) = sweep(&project, "FACTOR=4", "--retry-failed");
    assert!(status == 1 && messages.contains("behaves differently since its first run"));

    let fake = crate::common::fake();
    let under_maelstrom = |factor: u8| {
        let flags =
            "--bin ./run --node-count 2 --batch-timeout 100 --runs 1 --no-plots --name other";
        project.shell(&format!(
            "FACTOR={factor} {} sweep --maelstrom {fake:?} {flags}",
            called()
        ));
        project.path("results/other.v1").exists()
    };
    assert_eq!([1, 1, 4].map(under_maelstrom), [false, false, true]);
}

#[test]
fn slow_a_merged_sweep_repeats_a_stored_run() {
    let project = Project::new(INHERITS);
    for shard in ["1/2", "2/2"] {
        let flags = format!("--batch-timeout 300,320 --shard {shard}");
        // The gate is undecided until the shards are merged.
        assert_eq!(sweep(&project, "", &flags).0, 4);
    }
    assert_eq!(project.bench("merge results/mine --no-plots").0, 0);
    let merged = records(&project.path("results/mine"));

    // The first command finds no witness, and the third finds the one that the second has noted.
    for (variable, is_changed) in [("FACTOR=4", true), ("UNUSED=1", false), ("FACTOR=4", true)] {
        let (status, messages) = sweep(&project, variable, "--batch-timeout 300,320");
        assert_eq!(status, i32::from(is_changed), "{messages}");
        assert_eq!(messages.contains("behaves differently"), is_changed);
        assert_eq!(records(&project.path("results/mine")), merged);
    }
}

#[test]
fn slow_a_start_that_fails_ends_the_command_and_moves_nothing() {
    let project = Project::new(r#"write unused ''; script run 'FACTOR=${FACTOR:?}' "$START""#);
    assert_eq!(sweep(&project, "FACTOR=1", "").0, 0);
    let first = records(&project.path("results/mine"));

    for (before, flags) in [
        ("", ""),
        ("", "--skip-preflight"),
        ("FACTOR=1 TMPDIR=/missing", ""),
        ("echo >>run;", ""),
    ] {
        assert_eq!(sweep(&project, before, flags).0, 1);
        assert_eq!(records(&project.path("results/mine")), first);
        assert!(!project.path("results/mine.v1").exists());
    }
}

#[test]
fn slow_a_node_whose_runs_do_not_repeat_gets_no_version() {
    for lines in [
        // Each run draws another timeout.
        r#"'FACTOR=1' 'read id </proc/sys/kernel/random/uuid' 'BATCH_TIMEOUT_MS=$((50 + 0x${id%%-*} % 250))'"#,
        // Only the first start differs.
        r#"'cd "$(dirname "$0")"' 'FACTOR=1' '[ -e id ] || { FACTOR=2; echo 7 >id; }'"#,
    ] {
        let project = Project::new(&format!(r#"script run {lines} "$START""#));
        for repetition in 0..10 {
            assert_eq!(sweep(&project, &format!("OTHER_{repetition}=$$"), "").0, 0);
        }
        assert!(!project.path("results/mine.v1").exists());
    }
}

#[test]
fn slow_after_an_edit_a_grid_has_the_verdict_of_compare() {
    let project = Project::new(INHERITS);
    let sweep_with = |percent: u8| {
        let start =
            format!("exec $NODE --batch-timeout \\$((BATCH_TIMEOUT_MS * {percent} / 100))ms");
        let flags = "--batch-timeout 400,600,800 --node-count 5 --rate 30 --time-limit 8 --seed 1 --no-plots --name mine";
        let messages = project
            .shell(&format!(
                "script run \"{start}\"; {} sweep --engine simulated --bin ./run {flags}",
                called()
            ))
            .1;
        messages.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    sweep_with(100);
    let said = sweep_with(80);
    let compared = project.bench("compare results/mine.v1 results/mine").1;
    let verdict = "in msgs/op, and better in median, max";
    assert!(compared.contains(&format!("worse than mine.v1 {verdict}")));
    assert!(
        said.contains(&format!("worse than before {verdict}"))
            && said.contains("slope of the median 0.")
    );

    // The third version is between the others, so it is better than only one of them in each metric.
    sweep_with(90);
    let versions = project
        .bench("plot results/mine --versions -o ../versions.svg")
        .1;
    assert!(versions.contains("mine is worse than mine.v2 in max, and better in msgs/op"));
}
