//! A sweep that becomes smaller: cancelled runs, and `--drop-timeout`.

use std::fs;

use crate::common::{Place, bench, records, stderr, stdout, timeless};

const SMALL: &str = "--engine simulated --seed 1 --node-count 3 --rate 20 --time-limit 2";

/// Runs a sweep, checks its exit status, and returns all that it has printed.
fn sweep(place: &Place, flags: &str, status: i32) -> String {
    let output = bench(place.0.path(), &format!("sweep {flags}"));
    let screen = stdout(&output) + &stderr(&output);
    assert_eq!(output.status.code(), Some(status), "{flags}: {screen}");
    screen
}

/// Makes the sweep `grid` with one run at each of `timeouts`, and then plans it as if a larger one had been interrupted.
fn interrupted(timeouts: &str, stored: &str, planned: &str) -> Place {
    let place = Place::new();
    sweep(
        &place,
        &format!("{SMALL} --name grid --batch-timeout {timeouts} --runs 1"),
        0,
    );
    let file = place.path("results/grid/sweep.toml");
    let text = fs::read_to_string(&file).unwrap();
    assert!(text.contains(stored), "{text}");
    fs::write(file, text.replace(stored, planned)).unwrap();
    place
}

const GATE: &str = "--fail-if msgs_per_op>100";

#[test]
fn fewer_runs_cancel_those_that_were_never_made() {
    let place = interrupted("100,300", "repetitions = 1", "repetitions = 50");
    let refused = sweep(&place, "--name grid --runs 2 --latency 10", 1);
    assert!(!refused.contains("Cancelled"), "{refused}");
    let plan = sweep(&place, "--name grid --runs 2 --dry-run", 0);
    assert!(
        plan.contains("96 planned runs would be cancelled"),
        "{plan}"
    );

    let screen = sweep(&place, &format!("--name grid --runs 2 {GATE}"), 0);
    assert!(screen.contains("Cancelled 96 planned runs"), "{screen}");
    sweep(
        &place,
        &format!("--name grid --batch-timeout 500 {GATE}"),
        0,
    );
    assert_eq!(records(&place.path("results/grid")).len(), 6);
}

#[test]
fn only_a_list_that_repeats_stored_timeouts_cancels_others() {
    let place = interrupted("100,300", "\"300ms\"", "\"300ms\", \"700ms\", \"900ms\"");
    let screen = sweep(
        &place,
        &format!("--name grid --batch-timeout 500 {GATE}"),
        4,
    );
    assert!(
        !screen.contains("Cancelled") && !screen.contains("--drop-timeout"),
        "{screen}"
    );

    let screen = sweep(
        &place,
        &format!("--name grid --batch-timeout 100,500,700 {GATE}"),
        0,
    );
    assert!(screen.contains("Cancelled 1 planned run "), "{screen}");
    assert!(
        screen.contains("sweep --name grid --drop-timeout 300 --fail-if 'msgs_per_op>100'\n"),
        "{screen}"
    );

    sweep(&place, "--name grid", 0);
    let rows = records(&place.path("results/grid"));
    let mut timeouts: Vec<_> = rows
        .iter()
        .filter_map(|row| row.batch_timeout_ms())
        .collect();
    timeouts.sort_unstable();
    assert_eq!(timeouts, [100, 300, 500, 700]);
}

#[test]
fn slow_a_sweep_with_dropped_timeouts_equals_one_that_never_had_them() {
    let place = Place::new();
    let grid = format!("{SMALL} --strategy hub,tree --runs 2 --batch-timeout 100,300,500");
    sweep(&place, &format!("{grid} --name never"), 0);
    sweep(&place, &format!("{grid},1100,1300 --name grid"), 0);

    let screen = sweep(&place, "--name grid --drop-timeout 1000..2000", 0);
    assert!(screen.contains("Dropped 1100,1300 ms (8 runs)"), "{screen}");
    assert_eq!(records(&place.path("results/grid.v1")).len(), 20);

    // Repeating the command changes nothing, and the timeouts do not come back with more runs.
    sweep(&place, "--name grid --drop-timeout 1000..2000", 0);
    assert!(!place.path("results/grid.v2").exists());
    for runs in [2, 3] {
        let [dropped, never] = ["grid", "never"].map(|name| {
            sweep(&place, &format!("--name {name} --runs {runs}"), 0);
            let folder = place.path("results").join(name);
            let derived = ["sweep.toml", "fits.csv", "summary.csv"]
                .map(|file| fs::read_to_string(folder.join(file)).unwrap());
            (timeless(&folder), derived)
        });
        assert_eq!(dropped, never);
    }
}

#[test]
fn slow_an_archive_is_passed_over_unless_it_is_named() {
    let place = Place::new();
    let grid = format!("{SMALL} --name grid --runs 1 --batch-timeout 100,200");
    sweep(&place, &format!("{grid},4000"), 0);
    sweep(&place, "--name grid --drop-timeout 4000", 0);

    let says = |command: &str, expected: &str| {
        let output = bench(place.0.path(), command);
        let screen = stdout(&output) + &stderr(&output);
        assert!(screen.contains(expected), "{command}: {screen}");
    };
    says("compare", "results/grid is the only sweep");
    says("plot grid --versions", "has no other version");
    says("compare grid.v1 grid", "does not differ");

    fs::remove_dir_all(place.path("results/grid")).unwrap();
    says("plot", "there is no sweep");
    sweep(&place, &grid, 0);
    assert_eq!(records(&place.path("results/grid")).len(), 2);

    fs::rename(place.path("results/grid.v1"), place.path("results/wide")).unwrap();
    says("compare", "results/wide");
}

#[test]
fn an_empty_folder_gets_no_version_with_a_timeout_that_is_not_listed() {
    let place = Place::new();
    let grid = format!("{SMALL} --name grid --runs 1 --batch-timeout 100,200");
    sweep(&place, &format!("{grid},4000"), 0);
    sweep(&place, "--name grid --drop-timeout 4000", 0);
    // Earlier releases did not mark their archives.
    let marked = place.path("results/grid.v1/version.toml");
    let text = fs::read_to_string(&marked).unwrap();
    fs::write(marked, text.replace("archive = true\n", "")).unwrap();

    for (more, rows, is_reused) in [("", 2, false), (",4000", 3, true)] {
        fs::remove_dir_all(place.path("results/grid")).unwrap();
        let screen = sweep(&place, &format!("{grid}{more}"), 0);
        assert_eq!(screen.contains("measured before"), is_reused, "{screen}");
        assert_eq!(records(&place.path("results/grid")).len(), rows);
    }
}

#[test]
fn a_timeout_that_cannot_be_dropped_is_refused_with_the_reason() {
    let place = Place::new();
    sweep(
        &place,
        &format!("{SMALL} --name grid --batch-timeout 100,300 --runs 1"),
        0,
    );
    for (flags, expected) in [
        (
            "--name grid --drop-timeout 30",
            "names no timeout of results/grid, which has 100,300",
        ),
        (
            "--name grid --drop-timeout ..900",
            "would leave results/grid without a timeout",
        ),
        (
            "--name grid --drop-timeout 300 --batch-timeout 300,500",
            "leave 300 out of the list",
        ),
        ("--name other --drop-timeout 300", "needs a stored sweep"),
    ] {
        let screen = sweep(&place, flags, 2);
        assert!(screen.contains(expected), "{screen}");
    }
    assert!(!place.path("results/grid.v1").exists());
}

#[cfg(simulated)]
#[test]
fn slow_a_failed_run_is_dropped_with_a_warning_unless_it_has_failed_a_challenge() {
    use crate::common::scripts::write_node_with_timeout;

    let place = Place::new();
    let crash = "[ $BATCH_TIMEOUT_MS != 300 ] || exit 3";
    write_node_with_timeout(&place.path("node"), crash);
    let grid = format!("{SMALL} --bin ./node --runs 1 --batch-timeout 100,200,300");

    sweep(&place, &format!("{grid} --name plain"), 1);
    let screen = sweep(&place, "--bin ./node --name plain --drop-timeout 300", 0);
    assert!(
        screen.contains("warning: 1 run at 300 ms had failed"),
        "{screen}"
    );

    sweep(&place, &format!("{grid} --name judged --limit 3e"), 1);
    let screen = sweep(&place, "--bin ./node --name judged --drop-timeout 300", 1);
    assert!(screen.contains("a run there has failed 3e"), "{screen}");
    assert_eq!(records(&place.path("results/judged")).len(), 3);
}
