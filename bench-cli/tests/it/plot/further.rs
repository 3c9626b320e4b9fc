//! A sweep with further parameters shows what its slopes depend on, and the figures for a post have the sizes of a column.

use std::fs;

use super::advice::run;
use super::slope::slope;
use crate::common::Place;

const SMALL: &str = "sweep --engine simulated --seed 1 --rate 30 --time-limit 10 --runs 2";

#[test]
fn slow_many_series_end_in_their_fits_and_only_failed_rows_are_shown() {
    let place = Place::new();
    let grid = "--node-count 3,5,9 --latency 10,100 --batch-timeout 400,600,800";
    let printed = run(&place, &format!("{SMALL} -q {grid} --name many"));
    let header = printed
        .lines()
        .find(|line| line.contains("median slope"))
        .unwrap();
    assert!(
        header.contains("node") && header.contains("network"),
        "{printed}"
    );
    assert!(
        !printed.contains("msgs/op") && !printed.contains(" nodes, "),
        "{printed}"
    );
    assert!(
        printed.contains("Plot:    results/many/slopes.png"),
        "{printed}"
    );
    assert!(run(&place, "plot results/many -v -o fit.svg").contains("msgs/op"));

    let printed = run(&place, "plot results/many --limit 3e");
    assert!(
        printed.contains("msgs/op") && printed.contains("trade-off.png"),
        "{printed}"
    );

    let flags = "--no-plots -q --strategy tree --recovery 2 --node-count 2,3,4,5,25 --batch-timeout 100,200,900";
    let output = crate::common::bench(&place.path(""), &format!("{SMALL} {flags} --name lossy"));
    let printed = crate::common::stdout(&output);
    let rows: Vec<&str> = printed
        .lines()
        .filter(|line| line.ends_with("/2"))
        .collect();
    assert!(
        !rows.is_empty() && rows.iter().all(|row| !row.ends_with("2/2")),
        "{printed}"
    );
}

#[test]
fn every_format_of_compare_has_the_steady_state_of_the_tree() {
    let place = Place::new();
    for name in ["a", "b"] {
        run(
            &place,
            &format!(
                "{SMALL} --no-plots --strategy tree --batch-timeout 400,600,800 --name {name}"
            ),
        );
    }
    let text = run(&place, "compare results/a results/b");
    assert!(
        text.contains("steady state ") && text.contains("has the slope to quote"),
        "{text}"
    );
    let markdown = run(&place, "compare results/a results/b --format markdown");
    assert!(
        markdown.contains("tree, steady-state median: 4."),
        "{markdown}"
    );

    let output = crate::common::bench(&place.path(""), "compare results/a results/b --format json");
    let json: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    let steady = &json[0]["slopes"]["other"][1];
    assert_eq!(steady["figure"], "steady-state median");
    assert!((steady["slope"].as_f64().unwrap() - slope(&place, "b", "steady_p50")).abs() < 1e-9);

    run(
        &place,
        "plot results/a results/b --rename tree=Tree --series Tree -o both.svg",
    );
    assert!(
        fs::read_to_string(place.path("both.svg"))
            .unwrap()
            .contains(">Tree (b)<")
    );
}

#[test]
fn a_run_of_fewer_than_three_timeouts_has_no_steady_state() {
    let place = Place::new();
    let printed = run(
        &place,
        &format!("{SMALL} --no-plots --node-count 5 --batch-timeout 1000,2000,3000 --name brief"),
    );
    assert!(
        printed.contains("make longer runs") && !printed.contains("steady"),
        "{printed}"
    );
}

#[test]
fn the_median_of_the_bare_sweep_fits_a_column() {
    let place = Place::new();
    run(
        &place,
        "sweep --engine simulated --seed 1 --no-plots --name bare",
    );
    for size in ["--no-title --height 60mm", "--plot trade-off --height 85mm"] {
        run(
            &place,
            &format!("plot results/bare --y median --width 84mm {size} -o column.svg"),
        );
    }
}
