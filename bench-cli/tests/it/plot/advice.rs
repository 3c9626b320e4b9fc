//! What the screen below a grid says is true, and the commands that it advises work.

use crate::common::{Place, bench, bench_with_plots, called, stderr, stdout};

const SWEEP: &str = "sweep --engine simulated --seed 1 --no-plots --name grid";
const SMALL: &str = "--node-count 3 --rate 20 --runs 2";

/// Runs a command that must succeed, and returns all that it has printed.
pub(super) fn run(place: &Place, command: &str) -> String {
    let output = bench_with_plots(&place.path(""), command);
    let printed = stderr(&output) + &stdout(&output);
    assert!(output.status.success(), "{command}\n{printed}");
    printed
}

/// Returns the arguments of the first command in `printed` that has `flag`.
pub(super) fn advised(printed: &str, flag: &str) -> String {
    let mut commands = printed
        .lines()
        .filter_map(|line| line.trim().strip_prefix(&called()));
    let command = commands.find(|command| command.contains(flag));
    command
        .unwrap_or_else(|| panic!("{printed}"))
        .trim()
        .to_owned()
}

#[test]
fn a_second_latency_does_not_take_the_limits_away_in_silence() {
    const REMARK: &str = "The limits of 3d and 3e were not checked";
    let place = Place::new();
    let first = run(&place, &format!("{SWEEP} --batch-timeout 900 --runs 1"));
    assert!(!first.contains(REMARK), "{first}");

    let second = run(&place, &format!("{SWEEP} --latency 100,50"));
    assert!(second.contains(REMARK), "{second}");
}

#[test]
fn the_result_is_that_of_the_shown_series_unless_a_gate_judges_all() {
    const PLOT: &str = "plot results/grid --series direct --max-latency 2s -o direct.svg";
    let place = Place::new();
    run(
        &place,
        &format!("{SWEEP} --node-count 5 --rate 50 --strategy hub,direct --batch-timeout 400,800"),
    );

    let shown = run(&place, PLOT);
    assert!(shown.contains("passed with direct at 800 ms"), "{shown}");
    let starred = shown.lines().find(|line| line.ends_with("passed ★"));
    assert!(starred.is_some_and(|row| row.contains(" 800 ")), "{shown}");
    assert!(
        shown.contains(" tune --spec results/grid --strategy direct "),
        "{shown}"
    );

    let gated = run(&place, &format!("{PLOT} --fail-if unmet"));
    assert!(gated.contains("passed with hub at 800 ms"), "{gated}");
}

#[test]
fn slow_plot_names_the_command_that_stores_its_range() {
    const PLOT: &str = "plot results/grid --fit-range 300..900";
    let place = Place::new();
    run(
        &place,
        &format!("{SWEEP} {SMALL} --batch-timeout 50,300,900"),
    );

    let command = advised(&run(&place, PLOT), "--fit-range");
    run(&place, &format!("{command} --no-plots"));
    let later = run(&place, "plot results/grid -o fit.svg");
    assert!(
        later.contains("From results/grid: --fit-range 300..900"),
        "{later}"
    );
    assert!(!run(&place, PLOT).contains("does not store"));
}

#[test]
fn slow_a_mistyped_timeout_gets_the_command_that_drops_it() {
    let place = Place::new();
    let command = format!("{SWEEP} {SMALL} --strategy tree --batch-timeout 300,600,60000");
    let mistyped = bench(&place.path(""), &command);
    let printed = stdout(&mistyped);
    assert!(!mistyped.status.success(), "{printed}");
    assert!(!printed.contains(" lacks "), "{printed}");

    let dropped = run(&place, &advised(&printed, "--drop-timeout 60000"));
    assert!(dropped.contains("Dropped 60000 ms"), "{dropped}");
    assert!(!dropped.contains("--drop-timeout"), "{dropped}");
}

#[test]
fn a_row_and_its_result_use_the_same_word_for_runs_on_both_sides_of_a_limit() {
    let place = Place::new();
    run(
        &place,
        &format!("{SWEEP} --node-count 3 --rate 20 --runs 5 --batch-timeout 300,900"),
    );
    let mut medians: Vec<_> = crate::common::records(&place.path("results/grid"))
        .iter()
        .filter(|row| row.batch_timeout_ms() == Some(300))
        .map(|row| row.metrics().unwrap().stable.unwrap().p50)
        .collect();
    medians.sort();

    let limit_ms = medians[4].unwrap().as_millis();
    let printed = run(
        &place,
        &format!("plot results/grid --max-median {limit_ms}ms -o fit.svg"),
    );
    assert!(
        printed
            .contains("undecided, because hub at 300 ms meets the limits in only some of its runs"),
        "{printed}"
    );
    assert!(
        printed.lines().any(|row| row.ends_with("  undecided")) && !printed.contains("too close"),
        "{printed}"
    );
}
