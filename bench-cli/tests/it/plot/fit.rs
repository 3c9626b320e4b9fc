//! `bench-cli plot`: one fitted line in every output, and the flags for publication.

use std::fs;
use std::process::Command;
use std::time::Duration;

use bench_data::examples::with_max;
use bench_data::record::Status;
use node::StrategyKind;

use crate::common::tool::{Tool, has};
use crate::common::{self, Place, stderr, stdout};

/// Writes a sweep whose maximum latency is flat up to 200 ms, and 2 · timeout + 1 ms from there.
fn bent_sweep() -> Place {
    // Without a latency, all timeouts are fitted, and none is too short.
    bent_sweep_with(Duration::ZERO)
}

fn bent_sweep_with(latency: Duration) -> Place {
    let place = Place::new();
    let run = |timeout: u64, n: u32| {
        with_max(timeout, n, 2 * timeout.max(200) + 2 * u64::from(n - 1))
            .with(|record| record.run.settings.latency.mean = latency)
    };
    let records: Vec<_> = [10, 100, 200, 300, 400, 500]
        .into_iter()
        .flat_map(|t| [1, 2].map(|n| run(t, n)))
        .collect();
    fs::create_dir_all(place.path("out")).unwrap();
    common::write_csv(&place.path("out/sweep.csv"), &records);
    place
}

#[test]
fn slow_one_line_is_drawn_printed_and_exported() {
    let place = bent_sweep();
    let whole = stdout(
        &place
            .bench(&["plot", "out", "-o", "whole.svg"])
            .output()
            .unwrap(),
    );
    assert!(
        whole.matches("The max is not linear").count() == 1,
        "{whole}"
    );
    let compared = stdout(&place.bench(&["compare", "out", "out"]).output().unwrap());
    assert!(compared.contains("The max is not linear"), "{compared}");
    let figure = fs::read_to_string(place.path("whole.svg")).unwrap();
    assert!(figure.contains(">R² = 0.873<"), "{figure}");
    let verbose = stdout(
        &place
            .bench(&["plot", "out", "-o", "whole.svg", "-v"])
            .output()
            .unwrap(),
    );
    assert!(verbose.contains("ms: mean "), "{verbose}");
    let said = stdout(
        &place
            .bench(&["plot", "out", "--fit-range", "200..500", "--limit", "3d,3e"])
            .output()
            .unwrap(),
    );
    let read = |name: &str| fs::read_to_string(place.path("out").join(name)).unwrap();
    for text in [" = (2.000 ± 0.012) · timeout + (1 ± 5) ms", " 200–500 ms"] {
        assert!(
            said.contains(text) && read("latency-fit.svg").contains(text),
            "{text}\n{said}"
        );
    }
    let summary = read("summary.md");
    let row = summary
        .lines()
        .find(|line| line.starts_with("| hub | max | 2.000 ± 0.012 |"))
        .unwrap();
    assert!(row.ends_with("| 200–500 | yes | 8 |"), "{row}");
    let fits = read("fits.csv");
    assert!(
        fits.contains("hub,max,batch_timeout,ms,200.0,500.0,2.0,")
            && fits.ends_with(",true,,8,,4\n"),
        "{fits}"
    );
    assert!(read("msgs-per-op.svg").contains("msgs/op &lt; 20<"));
    for verdict in ["passed", "failed"] {
        assert!(read("report.html").contains(&format!("<td class=\"{verdict}\">")));
    }
}

#[test]
fn slow_the_manuals_statsmodels_example_reproduces_the_fit() {
    if !has(Tool::Statsmodels) {
        return;
    }
    let place = Place::new();
    fs::create_dir_all(place.path("out")).unwrap();
    // Two series, with noise that differs between timeouts, and a failed run that no fit may use.
    let mut records = common::records(&common::fixtures().join("sweeps/format-1"));
    records.push(with_max(800, 4, 9000).with(|run| {
        run.run = records
            .iter()
            .find(|run| run.strategy() == Some(StrategyKind::Hub))
            .unwrap()
            .run
            .clone();
        (run.run.repetition, run.measured.status) = (4, Status::Invalid);
    }));
    common::write_csv(&place.path("out/sweep.csv"), &records);
    assert!(
        place
            .bench(&["plot", "out"])
            .output()
            .unwrap()
            .status
            .success()
    );

    let manual = fs::read_to_string(common::repository().join("bench-cli/docs/files.md")).unwrap();
    let example = manual
        .split("```python\n")
        .find(|block| block.starts_with("import pandas, statsmodels"))
        .unwrap()
        .split("```")
        .next()
        .unwrap();
    let check = "
ours = pandas.read_csv('fits.csv').query('series == \"hub\" and quantile == \"max\"')
ours = ours[['intercept_ms', 'slope', 'intercept_margin_ms', 'slope_margin']].iloc[0]
theirs = [*fit.params, *margins]
assert all(abs(a / b - 1) < 1e-6 for a, b in zip(ours, theirs)) and len(theirs) == 4, (ours, theirs)";
    let mut python = Command::new("python3");
    let output = python
        .args(["-c", &format!("{example}{check}")])
        .current_dir(place.path("out"))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
}

#[test]
fn slow_markdown_is_one_narrow_table_with_units() {
    let said = stdout(
        &bent_sweep()
            .bench(&["plot", "out", "--format", "markdown", "--limit", "3d"])
            .output()
            .unwrap(),
    );
    assert!(
        said.starts_with(
            "| timeout (ms) | msgs/op | median (ms) | max (ms) | 3d |\n|---:|---:|---:|---:|---|\n"
        ),
        "{said}"
    );
    assert!(
        said.lines().filter(|line| line.starts_with('|')).count() == 8
            && said.contains("\n\n- hub: median = "),
        "{said}"
    );
}

#[test]
fn series_are_renamed_and_other_solutions_hidden() {
    let place = bent_sweep_with(Duration::from_millis(100));
    let frontier = |flags: &[&str]| {
        place
            .bench(&["plot", "out", "--plot", "frontier", "-o", "f.svg"])
            .args(flags)
            .output()
            .unwrap()
    };
    let drawn = || fs::read_to_string(place.path("f.svg")).unwrap();
    assert!(frontier(&[]).status.success() && drawn().contains("DnMllr"));
    assert!(
        frontier(&["--no-others", "--rename", "hub=Star"])
            .status
            .success()
    );
    assert!(
        drawn().contains(">Star<") && !drawn().contains(">hub<") && !drawn().contains("DnMllr")
    );
    let refused = frontier(&["--rename", "tree=Star"]);
    assert_eq!(refused.status.code(), Some(2));
    assert!(
        stderr(&refused).contains("the series are \"hub\""),
        "{}",
        stderr(&refused)
    );
}
