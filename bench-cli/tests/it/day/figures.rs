//! Holds every place that shows a fitted line against a fit of `sweep.csv` that shares no code with bench-cli.

use std::collections::HashMap;
use std::fs;
use std::ops::RangeInclusive;
use std::path::Path;

type Row = HashMap<String, String>;

/// The label of each equation, with its quantile in the CSV files.
const QUANTILES: [(&str, &str); 2] = [("median", "p50"), ("max", "max")];
const FILES_WITH_EQUATIONS: [&str; 3] = ["trade-off.svg", "latency-fit.svg", "report.html"];

#[derive(Debug)]
struct Line {
    slope: f64,
    intercept: f64,
}

impl Line {
    fn least_squares(points: &[(f64, f64)]) -> Line {
        let count = points.len() as f64;
        let mean_x = points.iter().map(|(x, _)| x).sum::<f64>() / count;
        let mean_y = points.iter().map(|(_, y)| y).sum::<f64>() / count;

        let products: f64 = points
            .iter()
            .map(|(x, y)| (x - mean_x) * (y - mean_y))
            .sum();
        let squares: f64 = points.iter().map(|(x, _)| (x - mean_x).powi(2)).sum();
        let slope = products / squares;
        Line {
            slope,
            intercept: mean_y - slope * mean_x,
        }
    }
}

/// Checks the `screen` and the files in `folder`, which show the lines through the runs with these `timeouts`.
pub fn assert_agree(screen: &str, folder: &Path, timeouts: &RangeInclusive<f64>) {
    let runs = read_table(&folder.join("sweep.csv"));
    let fits = read_table(&folder.join("fits.csv"));

    for (label, quantile) in QUANTILES {
        let latency = format!("stable_{quantile}_ms");
        let points: Vec<(f64, f64)> = runs
            .iter()
            .filter(|run| run["status"] == "ok")
            .map(|run| (number(run, "batch_timeout_ms"), number(run, &latency)))
            .filter(|(timeout, _)| timeouts.contains(timeout))
            .collect();
        let line = Line::least_squares(&points);

        let fit = fits.iter().find(|fit| fit["quantile"] == quantile).unwrap();
        assert_eq!(fit["runs"], points.len().to_string(), "fits.csv");
        assert!(
            (number(fit, "slope") - line.slope).abs() < 1e-9
                && (number(fit, "intercept_ms") - line.intercept).abs() < 1e-6,
            "fits.csv has {fit:?} for {line:?}"
        );

        let on_screen = equations(screen, label);
        assert_eq!(on_screen.len(), 1, "equations of the {label}");
        assert_is_rounded(&on_screen[0], &line);

        for name in FILES_WITH_EQUATIONS {
            let mut in_file = equations(&fs::read_to_string(folder.join(name)).unwrap(), label);
            in_file.dedup();
            assert_eq!(in_file, on_screen, "{name}");
        }

        let summary = fs::read_to_string(folder.join("summary.md")).unwrap();
        let (slope, _) = on_screen[0].split_once(" · ").unwrap();
        assert!(
            summary
                .lines()
                .any(|row| row.contains(&format!("| {label} | "))
                    && row.contains(&format!("| {slope} |"))),
            "{summary}"
        );
    }

    let configurations = read_table(&folder.join("summary.csv"));
    let summarized: f64 = configurations.iter().map(|row| number(row, "runs")).sum();
    assert_eq!(summarized as usize, runs.len(), "runs in summary.csv");
}

fn read_table(file: &Path) -> Vec<Row> {
    let mut reader = csv::Reader::from_path(file).unwrap();
    reader.deserialize().map(Result::unwrap).collect()
}

fn number(row: &Row, column: &str) -> f64 {
    row[column].parse().unwrap()
}

/// Finds each `max = (0.91 ± 0.28) · timeout + (100 ± 50) ms`, and returns it from the slope to the unit, without brackets.
/// An equation for few runs has no margins.
fn equations(text: &str, label: &str) -> Vec<String> {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    text.split(&format!("{label} = "))
        .skip(1)
        .map(|rest| rest.split_once(" ms").unwrap().0.replace(['(', ')'], ""))
        .collect()
}

fn assert_is_rounded(equation: &str, line: &Line) {
    let (slope, rest) = equation.split_once(" · timeout ").unwrap();
    let (sign, intercept) = rest.split_once(' ').unwrap();

    let sign = if sign == "+" { 1.0 } else { -1.0 };
    for (term, exact) in [(slope, line.slope), (intercept, sign * line.intercept)] {
        let (shown, margin) = term.split_once(" ± ").unwrap_or((term, term));
        let error = (shown.parse::<f64>().unwrap() - exact).abs();
        assert!(
            error <= last_place(margin) / 2.0 + 1e-9,
            "{equation} is not {line:?}"
        );
    }
}

/// Returns the place value of the last significant digit of a margin, to which its estimate is rounded too.
fn last_place(margin: &str) -> f64 {
    let exponent = match margin.split_once('.') {
        Some((_, decimals)) => -(decimals.len() as i32),
        None => (margin.len() - margin.trim_end_matches('0').len()) as i32,
    };
    10_f64.powi(exponent)
}
