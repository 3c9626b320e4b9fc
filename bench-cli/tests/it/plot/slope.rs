//! The first command prints a slope that can be quoted, and every other command shows the same line.

use std::fs;

use super::advice::{advised, run};
use crate::common::{Place, bench, fake, program, records, repository, stderr, stdout, tools};

const SHORT_GRID: &str = "Too few timeouts are at ";
const SHORT_RUNS: &str = "The runs are too short at ";
const SWEEP: &str = "sweep --engine simulated --seed 1";
const SMALL: &str = "sweep --engine simulated --seed 1 --node-count 3 --rate 20 --runs 2";

/// Returns a cell of the first line for `quantile` in a table of fits.
fn cell(place: &Place, table: &str, quantile: &str, column: &str) -> String {
    let mut fits = csv::Reader::from_path(place.path(table)).unwrap();
    let index = fits
        .headers()
        .unwrap()
        .iter()
        .position(|name| name == column);
    let row = fits
        .records()
        .map(Result::unwrap)
        .find(|row| &row[1] == quantile);
    row.unwrap()[index.unwrap()].to_owned()
}

pub(super) fn slope(place: &Place, name: &str, quantile: &str) -> f64 {
    cell(
        place,
        &format!("results/{name}/fits.csv"),
        quantile,
        "slope",
    )
    .parse()
    .unwrap()
}

#[test]
fn slow_the_bare_sweep_is_fitted_from_two_round_trips_on() {
    let place = Place::new();
    let printed = run(&place, &format!("{SWEEP} --name hub"));
    assert!(printed.contains("fitted on 400–800 ms"), "{printed}");
    assert!(
        !printed.contains("--fit-range") && !printed.contains("--batch-timeout"),
        "{printed}"
    );
    assert!((slope(&place, "hub", "p50") / 0.505 - 1.0).abs() < 0.1);

    let figure = fs::read_to_string(place.path("results/hub/trade-off.svg")).unwrap();
    assert!(figure.contains("400–800 ms"));
}

#[test]
fn a_sweep_stores_the_wish_to_fit_everything() {
    let place = Place::new();
    let first_fitted = |flags: &str| {
        run(
            &place,
            &format!("{SMALL} --time-limit 8 --no-plots --name all {flags}"),
        );
        cell(&place, "results/all/fits.csv", "p50", "x_from").replace(".0", "")
    };
    assert_eq!(first_fitted("--batch-timeout 50,400,600,800"), "400");
    assert_eq!(first_fitted("--fit-range .."), "50");
    assert_eq!(first_fitted("--runs 3"), "50");
}

#[test]
fn slow_the_tutorials_grid_shows_the_steady_state_everywhere() {
    let place = Place::new();
    let flags =
        "--runs 2 --strategy tree --batch-timeout 10,20,50,100,200,500,1000,2000 --name tree";
    let printed = run(&place, &format!("{SWEEP} {flags}"));
    let read = |name: &str| fs::read_to_string(place.path("results/tree").join(name)).unwrap();
    let markdown = run(&place, "plot results/tree --format markdown -o fit.svg");

    for text in [
        &printed,
        &markdown,
        &read("summary.md"),
        &read("report.html"),
        &read("trade-off.svg"),
    ] {
        assert!(text.contains("steady"), "{text}");
        assert!(
            !text.contains(SHORT_RUNS) && !text.contains(" --spec results/tree --time-limit"),
            "{text}"
        );
    }
    assert!(slope(&place, "tree", "p50") < 4.15);
    assert!((4.35..4.6).contains(&slope(&place, "tree", "steady_p50")));
}

#[test]
fn slow_the_steady_state_of_short_runs_has_the_slope_of_long_ones() {
    let place = Place::new();
    for seconds in [20, 100] {
        let flags = "--no-plots --strategy tree --batch-timeout 500,1000,2000";
        run(
            &place,
            &format!("{SWEEP} {flags} --time-limit {seconds} --name s{seconds}"),
        );
    }
    let [short, long] = ["s20", "s100"].map(|name| slope(&place, name, "steady_p50"));
    assert!((short / long - 1.0).abs() < 0.03, "{short} against {long}");
    assert!(slope(&place, "s20", "p50") < 0.95 * long);
}

#[test]
fn runs_with_faults_or_too_few_early_values_have_no_steady_state() {
    let place = Place::new();
    let steady_runs = |name: &str, flags: &str| {
        let printed = run(
            &place,
            &format!("{SWEEP} --no-plots --runs 1 --strategy tree --name {name} {flags}"),
        );
        let rows = records(&place.path("results").join(name));
        let steady = rows
            .iter()
            .filter(|row| row.metrics().unwrap().steady_p50.is_some());
        (steady.count(), printed)
    };
    assert_eq!(steady_runs("lossy", "--batch-timeout 400 --loss 0.01").0, 0);

    let (count, printed) = steady_runs("brief", "--batch-timeout 400,600,1500 --time-limit 6");
    assert_eq!(count, 2);
    assert!(
        printed.contains(SHORT_RUNS) && printed.contains("as with --time-limit "),
        "{printed}"
    );
    assert!(
        !fs::read_to_string(place.path("results/brief/fits.csv"))
            .unwrap()
            .contains("steady")
    );
}

#[test]
fn markdown_leaves_the_command_to_stderr() {
    let place = Place::new();
    run(
        &place,
        &format!("{SMALL} --no-plots --time-limit 3 --batch-timeout 50,100,200 --name few"),
    );

    let output = bench(
        &place.path(""),
        "plot results/few --format markdown -o fit.svg",
    );
    assert!(stdout(&output).contains(SHORT_GRID) && !stdout(&output).contains("--batch-timeout"));
    assert!(stderr(&output).contains(" --batch-timeout 400,600,800"));
}

#[test]
fn a_bend_gets_the_typed_plot_with_its_range() {
    let place = Place::new();
    run(&place, &format!("{SWEEP} --no-plots --name hub"));

    let printed = run(&place, "plot results/hub --fit-range 100.. -o fit.svg");
    let figure = || fs::read_to_string(place.path("fit.svg")).unwrap();
    assert!(figure().contains("the median bends"));
    let command = advised(&printed, "--fit-range");
    assert_eq!(command, "plot results/hub -o fit.svg --fit-range 400..");
    assert!(!run(&place, &command).contains("bends") && !figure().contains("bends"));
}

#[cfg(simulated)]
#[test]
fn slow_after_answer_only_plot_gives_the_command_that_adds_the_line() {
    use crate::common::built_node;
    use crate::common::scripts::write_shell_node;

    let place = Place::new();
    fs::create_dir(place.path("node")).unwrap();
    write_shell_node(
        &place.path("node/node.sh"),
        "BATCH_MS=200",
        &built_node(),
        "--batch-timeout ${BATCH_MS}ms",
    );
    run(
        &place,
        "sweep --source node/node.sh --vary BATCH_MS --max-latency 600ms --answer-only --engine simulated --node-count 3 --rate 20 \
         --time-limit 4 --recovery 2 --seed 1 --no-plots --name mine",
    );
    let figure = || fs::read_to_string(place.path("fit.svg")).unwrap();

    let printed = run(&place, "plot results/mine -o fit.svg");
    assert!(
        printed.contains("results/mine has no grid yet"),
        "{printed}"
    );
    assert!(figure().contains("no grid yet") && !figure().contains("usable runs"));

    run(
        &place,
        &format!("{} --no-plots", advised(&printed, "--name mine")),
    );
    let printed = run(&place, "plot results/mine -o fit.svg");
    assert!(
        figure().contains("· timeout") && !printed.contains("no grid"),
        "{printed}"
    );
}

#[test]
fn beside_other_sweeps_a_series_keeps_its_line_its_label_and_its_row() {
    let place = Place::new();
    let grid = format!("{SMALL} --no-plots --time-limit 8 --batch-timeout 20,300,400,600,900");
    run(
        &place,
        &format!("{grid} --fit-range 300.. --strategy direct --label First --name a"),
    );
    run(&place, &format!("{grid} --strategy tree,hub --name b"));

    let equations = |sweeps: &str| {
        let printed = run(
            &place,
            &format!("plot {sweeps} --y median --format markdown -o fit.svg"),
        );
        let lines = printed.lines().filter(|line| line.starts_with("- "));
        lines
            .map(|line| {
                line.split_once(": ")
                    .unwrap()
                    .1
                    .split(" (R²")
                    .next()
                    .unwrap()
                    .to_owned()
            })
            .collect::<Vec<_>>()
    };
    let alone = [equations("results/a"), equations("results/b")].concat();
    assert!(alone.len() >= 3, "{alone:?}");
    assert_eq!(equations("results/a results/b"), alone);

    let table = run(
        &place,
        "plot results/a results/b --format markdown -o fit.svg",
    );
    for name in ["First", "tree", "hub"] {
        assert!(table.contains(&format!("\n| {name}")), "{table}");
    }
}

#[test]
fn a_range_that_leaves_too_few_runs_is_named_with_the_flag_that_clears_it() {
    let place = Place::new();
    let sweep =
        format!("{SMALL} --no-plots --time-limit 3 --batch-timeout 50,100,200 --name short");
    let printed = run(&place, &format!("{sweep} --fit-range 310..770"));
    assert!(
        printed.contains("--fit-range 310..770 leaves 0 of 6 runs (--fit-range .. clears it)"),
        "{printed}"
    );

    run(&place, &format!("{sweep} --fit-range .."));
    assert!(place.path("results/short/fits.csv").exists());
}

#[test]
fn slow_longer_runs_are_no_new_version() {
    let place = Place::new();
    program(&place.path("node"), "#!/bin/sh\nexec true\n");
    let sweep = |seconds: &str| {
        let mut command = place.bench(&["sweep", "--maelstrom"]);
        command.arg(fake()).env("PATH", tools());
        command
            .args("--bin ./node --skip-preflight --batch-timeout 400,600,800 --runs 1".split(' '));
        stdout(&command.args(["--time-limit", seconds]).output().unwrap())
    };

    sweep("10");
    let longer = sweep("100");
    assert!(longer.contains("· timeout"), "{longer}");
    assert!(
        !longer.contains("comparison") && !longer.contains("--versions"),
        "{longer}"
    );
}

#[test]
fn slow_a_short_grid_gets_one_remark_on_the_screen_in_the_reports_and_in_the_figure() {
    let place = Place::new();
    let sweep = format!("{SMALL} --time-limit 8 --batch-timeout 50,100,200 --name short");
    let read = |name: &str| fs::read_to_string(place.path("results/short").join(name)).unwrap();

    let printed = run(&place, &sweep);
    for text in [&printed, &read("summary.md"), &read("report.html")] {
        assert_eq!(text.matches(SHORT_GRID).count(), 1, "{text}");
        assert_eq!(
            text.matches("--batch-timeout 400,600,800").count(),
            1,
            "{text}"
        );
        assert!(!text.contains("--fit-range"), "{text}");
    }
    assert!(read("trade-off.svg").contains("too few long timeouts"));

    for flags in ["--fail-if msgs_per_op>100", "--fit-range 100.."] {
        let printed = run(&place, &format!("{sweep} --no-plots {flags}"));
        assert!(
            printed.contains(SHORT_GRID) && !printed.contains("400,600,800"),
            "{printed}"
        );
    }
}

#[test]
fn a_sample_gets_no_command_of_which_it_would_measure_only_a_part() {
    let place = Place::new();
    let sweep = format!("{SMALL} --time-limit 8 --name sample --no-plots");

    for flags in [
        "--batch-timeout 50,100,200 --sample 2",
        "--batch-timeout 150",
    ] {
        let printed = run(&place, &format!("{sweep} {flags}"));
        assert!(
            printed.contains("measure 400, 600 and 800 ms") && !printed.contains("400,600,800"),
            "{printed}"
        );
    }
}

#[test]
fn slow_spoiled_runs_leave_the_fit_and_stay_ok() {
    let place = Place::new();
    fs::copy(
        repository().join("bench-cli/tests/fixtures/spoiled-runs.csv"),
        place.path("busy.csv"),
    )
    .unwrap();
    let printed = run(&place, "plot busy.csv");

    let of_max = |column| cell(&place, "busy-fits.csv", "max", column);
    assert!((of_max("slope").parse::<f64>().unwrap() - 1.0).abs() < 0.05);
    assert_eq!(of_max("spoiled_runs"), "600#1 600#2");
    assert_eq!(printed.matches(" 2/2").count(), 4, "{printed}");
}

#[test]
fn a_recommendation_says_if_no_longer_timeout_was_measured() {
    const REMARK: &str = "the longest timeout measured";
    let place = Place::new();
    let sweep = format!("{SWEEP} --no-plots --limit 3e --name hub");
    assert!(run(&place, &format!("{sweep} --batch-timeout 400,800")).contains(REMARK));
    assert!(!run(&place, &format!("{sweep} --batch-timeout 3000")).contains(REMARK));
}
