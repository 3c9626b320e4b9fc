//! What users commit, add to a table, or compute from it.

use std::fs;
use std::process::Command;

use bench_data::record::Status;

use super::truth::{CORRECT, FLAGS, status};
use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, stderr, stdout, write_csv};

const GRID: &str = "sweep --engine simulated --node-count 3 --time-limit 2 --batch-timeout 50,100,300 --seed 1 --no-plots --out out";

fn git(place: &Place, arguments: &str) -> String {
    let output = Command::new("git")
        .args(["-c", "user.name=A", "-c", "user.email=a@example.org"])
        .args(arguments.split(' '))
        .current_dir(place.0.path())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    stdout(&output)
}

#[test]
fn slow_git_sees_the_results_and_only_a_measurement_changes_them() {
    if !has(Tool::Go) {
        return;
    }
    let sweep = format!("sweep {FLAGS} --seed 1 --batch-timeout 200,400 --runs 2 --name mine");
    let place = &CORRECT.place();
    git(place, "init");
    assert_eq!(status(place, &sweep), 0);
    // The sweeps of tests have `--no-plots`.
    assert_eq!(status(place, "plot results/mine"), 0);
    fs::write(place.path("results/mine/design.svg"), "<svg/>").unwrap();
    for name in [
        "answer",
        "design.svg",
        "trade-off.png",
        "report.html",
        "fits.csv",
    ] {
        git(place, &format!("add results/mine/{name}"));
    }
    git(place, "add --all");
    git(place, "commit -m Results");
    assert_eq!(
        git(place, "ls-files results/mine/answer results/mine/runs"),
        ""
    );

    let clone = &Place::new();
    git(clone, &format!("clone {} .", place.0.path().display()));
    for place in [place, clone] {
        for command in ["plot results/mine", &sweep] {
            assert_eq!(status(place, command), 0);
            assert_eq!(git(place, "status --porcelain"), "", "{command}");
        }
    }

    let code = fs::read_to_string(clone.path("main.go")).unwrap();
    fs::write(clone.path("main.go"), code + "// A comment.\n").unwrap();
    assert_eq!(status(clone, "plot results/mine"), 0);
    assert_eq!(git(clone, "status --porcelain"), " M main.go\n");

    assert_eq!(status(place, &sweep.replace("--runs 2", "--runs 3")), 0);
    assert!(git(place, "status --porcelain").contains("trade-off.png"));
}

#[test]
fn a_column_of_the_users_stays_with_its_rows() {
    let place = &Place::new();
    let file = place.path("out/all-runs.csv");
    assert_eq!(status(place, &format!("{GRID} --runs 1")), 0);
    let plain = fs::read_to_string(&file).unwrap();
    let notes = ["My notes", "\"on battery, 1,5 h\"", "=A1", ""];
    let lines: Vec<String> = plain
        .lines()
        .zip(notes)
        .map(|(line, note)| format!("{line},{note}"))
        .collect();
    let annotated = lines.join("\r\n") + "\r\n";
    fs::write(&file, &annotated).unwrap();

    assert_eq!(status(place, &format!("{GRID} --runs 1")), 0);
    assert_eq!(fs::read_to_string(&file).unwrap(), annotated);

    assert_eq!(status(place, &format!("{GRID} --runs 2")), 0);
    let extended = fs::read_to_string(&file).unwrap();
    assert_eq!(extended.lines().take(4).collect::<Vec<_>>(), lines);
    assert_eq!(extended.lines().count(), 7);

    let (start, end) = extended.split_once("battery").unwrap();
    let in_windows_1252 = [start.as_bytes(), b"caf\xe9", end.as_bytes()].concat();
    fs::write(&file, &in_windows_1252).unwrap();
    let refusal = stderr(&bench(&place.path(""), &format!("{GRID} --runs 3")));
    assert!(
        refusal.contains("all-runs.csv: it is not text (line 2"),
        "{refusal}"
    );
    assert_eq!(fs::read(&file).unwrap(), in_windows_1252);
    fs::write(&file, &extended).unwrap();

    assert_eq!(status(place, &format!("{GRID} --runs 1 --force")), 0);
    assert_eq!(
        fs::read_to_string(place.path("out/all-runs.csv.bak")).unwrap(),
        extended
    );
}

#[test]
fn an_edited_series_gets_advice_that_renames_it() {
    let place = &Place::new();
    let names = |file: &str| -> Vec<String> {
        let mut table = csv::Reader::from_path(place.path("out").join(file)).unwrap();
        let header = table.headers().unwrap().clone();
        let column = header.iter().position(|name| name == "series").unwrap();
        let mut names: Vec<String> = table
            .records()
            .map(|row| row.unwrap()[column].to_owned())
            .collect();
        names.dedup();
        names
    };
    let warnings_of_plot = || stderr(&bench(place.0.path(), "plot out -o fit.svg"));

    assert_eq!(status(place, &format!("{GRID} --runs 1")), 0);
    let mut rows = place.records();
    for row in &mut rows {
        row.run.label = Some("renamed".to_owned());
    }
    write_csv(&place.path("out/sweep.csv"), &rows);

    let warnings = warnings_of_plot();
    assert!(
        warnings.contains("--label renamed") && warnings.contains("hub=renamed"),
        "{warnings}"
    );

    // The old rows and the new ones must stay one series.
    for (runs, label) in [(1, "renamed"), (2, "other")] {
        let command = format!("{GRID} --runs {runs} --label {label}");
        assert_eq!(status(place, &command), 0);
        for file in ["sweep.csv", "all-runs.csv", "summary.csv", "fits.csv"] {
            assert_eq!(names(file), [label], "{file}");
        }
        assert!(!warnings_of_plot().contains("--label"));
    }
}

#[test]
fn slow_the_manuals_grouping_reproduces_the_fit_after_a_run_was_replaced() {
    if !has(Tool::Statsmodels) {
        return;
    }
    let place = &Place::new();
    assert_eq!(status(place, GRID), 0);
    let mut rows = place.records();
    rows[0].measured.status = Status::Invalid;
    *rows[0].stable_mut().p50.as_mut().unwrap() *= 9;
    write_csv(&place.path("out/sweep.csv"), &rows);
    assert_eq!(status(place, &format!("{GRID} --retry-failed")), 0);
    // A late run is replaced in the same way, but keeps the status `ok`.
    let table = fs::read_to_string(place.path("out/all-runs.csv")).unwrap();
    assert!(table.contains(",requested,"));
    fs::write(
        place.path("out/all-runs.csv"),
        table
            .replace(",invalid,", ",ok,")
            .replace(",requested,", ",late,"),
    )
    .unwrap();

    let script = "
import numpy, pandas
runs = pandas.read_csv('all-runs.csv', keep_default_na=False, na_values=[''])
grid = runs[(runs.status == 'ok') & runs.retry_reason.isna() & (runs.purpose == 'grid') & runs.forecast.isna()]
medians = grid.groupby('batch_timeout_ms').stable_p50_ms.median()
slope, _ = numpy.polyfit(grid.batch_timeout_ms, grid.stable_p50_ms, 1)
assert abs(slope - pandas.read_csv('fits.csv').query('quantile == \"p50\"').slope.iloc[0]) < 1e-6
assert list(medians) == list(pandas.read_csv('summary.csv').stable_p50_ms)";
    let output = Command::new("python3")
        .args(["-c", script])
        .current_dir(place.path("out"))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
}
