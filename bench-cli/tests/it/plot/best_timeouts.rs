//! One table of best timeouts, for several designs and settings.

use std::fs;

use crate::common::{Place, bench, built_node, stderr, stdout};

const SMALL: &str = "--engine simulated --seed 1 --no-plots --node-count 9 --rate 50";

fn run(place: &Place, command: &str) -> String {
    let output = bench(place.0.path(), command);
    assert!(
        output.status.success(),
        "{command}: {}{}",
        stdout(&output),
        stderr(&output)
    );
    stdout(&output)
}

/// Returns the cells of the Markdown table of `sweeps`, with its header.
fn table(place: &Place, sweeps: &str) -> Vec<Vec<String>> {
    let text = run(
        place,
        &format!("plot {sweeps} --format markdown -o figure.svg"),
    );
    let rows = text.lines().map_while(|line| {
        line.strip_circumfix("| ", " |")
            .or(line.strip_prefix("|-").map(|_| ""))
    });
    rows.filter(|row| !row.is_empty())
        .map(|row| row.split(" | ").map(str::to_owned).collect())
        .collect()
}

/// Returns the timeout of a cell that has no mark.
fn confirmed_ms(cell: &str) -> u64 {
    let (timeout, messages) = cell.split_once(" ms, ").expect(cell);
    assert!(messages.ends_with(" msgs/op"), "{cell}");
    timeout.parse().unwrap()
}

#[test]
fn slow_each_strategy_gets_its_timeout_at_each_setting_and_every_output_has_the_table() {
    let place = Place::new();
    let sweep = format!(
        "sweep {SMALL} --strategy hub,tree --limit 3e --answer-only --latency 100,600 --out out"
    );
    let screen = run(&place, &sweep);

    let rows = table(&place, "out");
    assert_eq!(rows[0], ["best timeout for 3e", "tree", "hub"]);
    assert_eq!(
        [&rows[1][0], &rows[2][0]],
        ["latency 100 ms", "latency 600 ms"]
    );
    let [tree, hub, slow_hub] =
        [&rows[1][1], &rows[1][2], &rows[2][2]].map(|cell| confirmed_ms(cell));
    assert!(tree < hub && slow_hub < hub, "{rows:?}");
    assert_eq!(rows[2][1], "none passes");

    let files = ["summary.md", "report.html"]
        .map(|name| fs::read_to_string(place.path("out").join(name)).unwrap());
    for text in [&screen, &run(&place, "plot out"), &files[0], &files[1]] {
        assert!(
            rows[1..].iter().flatten().all(|cell| text.contains(cell)),
            "{text}"
        );
    }
    assert_eq!(screen.matches("Challenge 3e").count(), 1, "{screen}");
    let hint = "and summary.md explain each result";
    assert!(screen.contains(hint) && !files[1].contains(hint));
    assert_eq!(
        run(&place, "plot out -v").matches("Challenge 3e").count(),
        3
    );

    let runs = fs::read(place.path("out/all-runs.csv")).unwrap();
    run(&place, &sweep);
    assert_eq!(runs, fs::read(place.path("out/all-runs.csv")).unwrap());
}

#[test]
fn slow_the_cheapest_strategy_wins_although_another_was_confirmed_later() {
    let place = Place::new();
    for (folder, strategies) in [("first", "hub,tree"), ("last", "tree,hub")] {
        let screen = run(
            &place,
            &format!(
                "sweep {SMALL} --strategy {strategies} --limit 3e --answer-only --out {folder}"
            ),
        );
        assert!(screen.contains("passed with hub at"), "{screen}");
    }
}

#[test]
fn a_grid_is_marked_beside_a_search_and_rules_nothing_out() {
    let place = Place::new();
    run(
        &place,
        &format!("sweep {SMALL} --strategy hub --limit 3e --answer-only --out searched"),
    );
    run(
        &place,
        &format!(
            "sweep {SMALL} --strategy direct,tree --limit 3e --batch-timeout 900,1000 --out grid"
        ),
    );

    let rows = table(&place, "searched grid");
    assert_eq!(rows[0][1..], ["hub", "tree", "direct"]);
    assert!(confirmed_ms(&rows[1][1]) > 1000);
    assert!(
        rows[1][3].starts_with("1000 ms, ") && rows[1][3].ends_with(" †"),
        "{rows:?}"
    );
    assert_eq!(rows[1][2], "none found †");
}

#[test]
fn slow_the_grid_of_a_later_command_keeps_the_timeouts_that_were_found() {
    let place = Place::new();
    let sweep = format!("sweep {SMALL} --strategy hub,tree --limit 3e --out out");
    run(&place, &format!("{sweep} --answer-only"));
    let found = table(&place, "out");

    run(&place, &sweep);
    assert_eq!(table(&place, "out")[1][2], found[1][2]);
    assert!(run(&place, "plot out --format markdown").contains("median = "));
}

#[test]
#[cfg(simulated)]
fn slow_a_program_gets_a_search_and_runs_with_partitions() {
    let place = Place::new();
    let sweep = format!(
        "sweep {SMALL} --bin {} --limit 3e --answer-only --out out",
        built_node().display()
    );
    let screen = run(&place, &sweep);

    let (_, rest) = screen
        .split_once("passed with a batch timeout of ")
        .expect(&screen);
    let timeout_ms: u64 = rest.split(' ').next().unwrap().parse().unwrap();
    assert!((1200..2000).contains(&timeout_ms), "{screen}");
    assert!(
        screen.contains("No value was lost under network partitions"),
        "{screen}"
    );
}

#[test]
fn slow_tune_ends_with_the_table() {
    let place = Place::new();
    let screen = run(
        &place,
        &format!("tune {SMALL} --strategy hub --latency 100,250 --out out"),
    );

    let rows = table(&place, "out");
    assert_eq!(rows.len(), 3, "{rows:?}");
    assert!(
        rows[1..]
            .iter()
            .all(|row| confirmed_ms(&row[1]) > 1000 && screen.contains(&row[1])),
        "{screen}"
    );
    assert_eq!(screen.matches("Challenge 3e").count(), 1, "{screen}");
}

#[test]
fn slow_topologies_of_tune_count_as_one_setting() {
    let place = Place::new();
    run(
        &place,
        "tune --engine simulated --seed 1 --no-plots --node-count 5 --rate 20 --time-limit 10 --strategy hub \
         --topology grid,tree4 --latency 50,100 --batch-timeout 100,200 --out out",
    );

    let screen = run(&place, "plot out --max-latency 5s -o figure.svg");
    assert!(screen.contains("passed at each of 2 settings"), "{screen}");
}
