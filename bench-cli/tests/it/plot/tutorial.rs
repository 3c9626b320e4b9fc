//! The bundled `tree` against the table that the tutorial's author measured under Maelstrom.

use std::fs;
use std::path::PathBuf;

use bench_data::record::Metric;

use crate::common::{Place, bench, bench_with_plots, repository, stdout};

const SWEEP: &str = "sweep --engine simulated --strategy tree --batch-timeout 10,20,50,100,200,500,1000,2000 --seed 1 --out out";

fn published_table() -> PathBuf {
    repository().join("results/tutorial/published/table.csv")
}

fn table_between_servers() -> PathBuf {
    repository().join("results/tutorial/between-servers/table.csv")
}

/// At 200 ms, the published table includes the clients' messages. The tutorial's text has the figure between servers.
#[test]
fn the_plotted_table_differs_from_the_published_one_in_one_cell() {
    let published = fs::read_to_string(published_table()).unwrap();
    let plotted = fs::read_to_string(table_between_servers()).unwrap();

    assert_ne!(plotted, published);
    assert_eq!(plotted, published.replace("\n200,5.441,", "\n200,3.391,"));
}

#[test]
fn slow_simulated_medians_and_messages_are_within_a_tenth_of_the_published_ones() {
    let place = Place::new();
    let screen = stdout(&bench(&place.path(""), &format!("{SWEEP} --limit 3e")));
    assert!(
        screen.contains("steady state") && screen.contains("bench-cli tune"),
        "{screen}"
    );
    let records = place.records();

    let mut table = csv::Reader::from_path(table_between_servers()).unwrap();
    let rows: Vec<(u64, f64, f64, f64)> = table.deserialize().map(Result::unwrap).collect();
    assert_eq!(rows.len(), 8);
    for (timeout, messages, _, median) in rows {
        for (metric, published) in [(Metric::MsgsPerOp, messages), (Metric::P50, median)] {
            let runs = records
                .iter()
                .filter(|run| run.batch_timeout_ms() == Some(timeout));
            let ours = metric.spread(runs).unwrap().median;
            assert!(
                (ours / published - 1.0).abs() < 0.1,
                "{timeout} ms: {ours} against {published}"
            );
        }
    }
    assert!(
        screen.contains("Interpolated between the runs at 200 and 500 ms"),
        "{screen}"
    );
}

#[test]
fn slow_single_runs_end_in_advice_for_the_last_challenge_and_in_their_files() {
    let place = Place::new();
    let screen = stdout(&bench_with_plots(
        &place.path(""),
        &format!("{SWEEP} --runs 1"),
    ));

    let row = screen.lines().find(|line| line.contains(" 200 ")).unwrap();
    assert!(row.ends_with("too few runs"), "{row}");
    let ending: Vec<&str> = screen.lines().rev().take(4).map(str::trim).collect();
    assert_eq!(
        ending[..3],
        [
            "Report:  out/report.html",
            "Plot:    out/trade-off.png",
            "CSV:     out/sweep.csv"
        ]
    );
    assert!(ending[3].ends_with(" sweep --out out --runs 5"), "{screen}");
}

#[test]
fn a_typed_table_and_a_sweep_get_their_lines_their_differences_and_one_figure() {
    let place = Place::new();
    let mut plot = place.bench(&["plot", "-v", "--plot", "trade-off", "-o", "both.svg"]);
    plot.args(["--fit-range", ".."]);
    plot.arg(published_table())
        .arg(repository().join("results/tutorial/maelstrom"));
    let screen = stdout(&plot.output().unwrap());

    for text in ["3.97 ± 0.24", "3.94 ± 0.14", "738 → 759   +3 %"] {
        assert!(screen.contains(text), "{text}: {screen}");
    }
    let figure = fs::read_to_string(place.path("both.svg")).unwrap();
    assert!(figure.contains("From a table: table"));
    assert!(!figure.contains("log scale"));
}
