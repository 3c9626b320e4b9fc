//! No plot, report or table stays in a folder whose runs it does not show.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::time::SystemTime;

use crate::common::{Place, bench_with_plots, records, stderr, write_csv};
use crate::versions::git;

const GRID: &str = "sweep --engine simulated --node-count 3 --rate 30 --time-limit 3 --seed 1 --batch-timeout 100,200,400 --out out";

/// Returns the command's standard error.
fn run(place: &Place, command: &str) -> String {
    let output = bench_with_plots(place.0.path(), command);
    assert!(output.status.success(), "{}", stderr(&output));
    stderr(&output)
}

fn committed_sweep(flags: &str) -> Place {
    let place = Place::with_plots();
    run(&place, &format!("{GRID} --runs 1 {flags}"));
    for command in ["init", "add out", "commit -m Grid"] {
        git(&place, command);
    }
    place
}

fn read(place: &Place, name: &str) -> String {
    fs::read_to_string(place.path("out").join(name)).unwrap()
}

/// Returns the names of the plots, reports and derived tables, and when each was written.
fn outputs(place: &Place) -> BTreeMap<String, SystemTime> {
    let endings = [".svg", ".png", ".html", ".md", "summary.csv", "fits.csv"];
    let mut outputs = BTreeMap::new();
    for entry in fs::read_dir(place.path("out")).unwrap().map(Result::unwrap) {
        let name = entry.file_name().into_string().unwrap();
        if endings.iter().any(|ending| name.ends_with(ending)) {
            outputs.insert(name, entry.metadata().unwrap().modified().unwrap());
        }
    }
    outputs
}

#[test]
fn slow_the_same_runs_write_no_file_and_new_runs_outdate_every_plot() {
    let place = &committed_sweep("");
    let before = outputs(place);
    for command in ["plot out", &format!("{GRID} --runs 1 --no-plots")] {
        run(place, command);
        assert_eq!(outputs(place), before, "{command}");
    }

    // A merge of the record alone has the same effect.
    run(place, &format!("{GRID} --runs 2 --no-plots"));
    git(
        place,
        "commit -m More out/sweep.toml out/sweep.csv out/all-runs.csv",
    );
    git(place, "restore out");
    run(place, &format!("{GRID} --runs 2 --no-plots"));
    assert_eq!(
        Vec::from_iter(outputs(place).into_keys()),
        ["fits.csv", "report.html", "summary.csv", "summary.md"]
    );
    assert!(!read(place, "report.html").contains("trade-off.svg"));
    assert_eq!(read(place, "latencies.csv").lines().count(), 1 + 6);
}

#[test]
fn slow_a_record_that_is_newer_than_the_other_files_gives_its_own_plots() {
    let origin = &committed_sweep("");
    run(origin, &format!("{GRID} --runs 2"));
    git(
        origin,
        "commit -m More out/sweep.toml out/sweep.csv out/all-runs.csv",
    );

    let clone = &Place::with_plots();
    git(clone, &format!("clone {} .", origin.0.path().display()));
    run(clone, "plot out");

    assert!(outputs(clone).keys().eq(outputs(origin).keys()));
    for name in outputs(origin).keys().filter(|name| *name != "report.html") {
        let [expected, actual] =
            [origin, clone].map(|place| fs::read(place.path("out").join(name)).unwrap());
        assert!(actual == expected, "{name}");
    }
}

#[test]
fn slow_a_committed_report_gets_its_plots_but_no_new_name() {
    let place = &committed_sweep("--no-plots");
    run(place, "plot out");
    let report = read(place, "report.html");
    assert!(report.contains("trade-off.svg"));

    git(place, "mv out renamed");
    git(place, "commit -am Rename");
    run(place, "plot renamed");
    let file = place.path("renamed/report.html");
    assert_eq!(fs::read_to_string(file).unwrap(), report);
}

#[test]
fn slow_a_clone_loses_the_plots_of_a_removed_series_but_not_the_users() {
    let origin = committed_sweep("--strategy hub,direct");
    let place = &Place::with_plots();
    git(place, &format!("clone {} .", origin.0.path().display()));
    let plots_of_series = || {
        let names = outputs(place).into_keys();
        Vec::from_iter(names.filter(|name| name.starts_with("latency-fit-")))
    };
    assert_eq!(plots_of_series().len(), 4);
    fs::write(place.path("out/latency-fit-old.svg"), "<svg/>").unwrap();

    let mut rows = records(&place.path("out"));
    rows.retain(|row| row.series() == "hub");
    write_csv(&place.path("out/sweep.csv"), &rows);
    run(place, "plot out");
    assert_eq!(plots_of_series(), ["latency-fit-old.svg"]);
}

#[test]
fn slow_a_killed_sweep_leaves_no_plot_or_table_of_fewer_runs() {
    let place = &committed_sweep("");
    let command = format!("{GRID} --runs 1000");
    let mut sweep = place
        .bench(&Vec::from_iter(command.split(' ')))
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();

    let mut lines = BufReader::new(sweep.stderr.take().unwrap()).lines();
    let finished = lines.by_ref().map(Result::unwrap);
    assert!(
        finished
            .filter(|line| line.starts_with('['))
            .nth(1)
            .is_some()
    );
    sweep.kill().unwrap();
    sweep.wait().unwrap();

    assert_eq!(Vec::from_iter(outputs(place).into_keys()), ["report.html"]);
    assert!(read(place, "report.html").contains("running: "));
}

#[test]
fn figures_with_the_users_flags_are_kept_and_named_once_the_runs_change() {
    const WARNING: &str = "out/figures may show earlier runs";
    let place = &committed_sweep("--no-plots");
    let figure = place.path("out/figures/trade-off.svg");
    fs::create_dir(place.path("out/figures")).unwrap();
    fs::write(&figure, "<svg/>").unwrap();

    assert!(!run(place, &format!("{GRID} --runs 1 --no-plots")).contains(WARNING));
    assert!(run(place, &format!("{GRID} --runs 2 --no-plots")).contains(WARNING));
    assert!(figure.exists());
}
