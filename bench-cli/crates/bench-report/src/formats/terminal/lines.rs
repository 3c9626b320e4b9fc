//! The fitted lines of several sweeps, and their figures at the timeouts that they share.
//!
//! Unlike a [comparison](super::comparison), this needs neither repetitions nor equal settings, and tests nothing.

use bench_runner::output::sheet::Sheet;
use bench_runner::output::wrap::wrapped;
use bench_runner::spacing::evenly_spaced;
use bench_sweep::analysis::compare::pairs;
use bench_sweep::analysis::conclusions::combined::Combined;
use bench_sweep::analysis::{Conclusions, MetricDef, Series};

use crate::sentences::fitted_lines;
use crate::tables::cells::axis_title;

const METRICS: [&MetricDef; 3] = [MetricDef::MSGS_PER_OP, MetricDef::MEDIAN, MetricDef::MAX];
const MAX_TABLES: usize = 3;
const MAX_ROWS: usize = 12;

/// The label of a sweep, and its conclusions.
type Sweep<'a> = (&'a str, Conclusions<'a>);

/// Formats the lines of each sweep, and how each later one differs from the first.
pub fn render(combined: &Combined<'_>, shows_all: bool, width: usize) -> String {
    let sweeps = combined.conclusions();
    let mut text: String = sweeps.iter().map(|sweep| equations(sweep, width)).collect();
    for later in sweeps.iter().skip(1) {
        text += &differences(&sweeps[0], later, shows_all, width);
    }
    text
}

fn equations(sweep: &Sweep<'_>, width: usize) -> String {
    let (of_series, more) = fitted_lines::lines(&sweep.1);
    let mut text = String::new();
    for lines in of_series.iter().filter(|lines| !lines.equations.is_empty()) {
        text.push('\n');
        text += &wrapped(
            &format!("Fitted lines of {}:", name(sweep, lines.series)),
            width,
        );
        for equation in &lines.equations {
            text += &wrapped(&format!("  {equation}"), width);
        }
    }
    text.extend(more.map(|more| wrapped(&more, width)));
    text
}

fn differences(first: &Sweep<'_>, later: &Sweep<'_>, shows_all: bool, width: usize) -> String {
    let mut tables = Vec::new();
    let mut is_cut = false;
    for (before, after) in counterparts(first.1.series(), later.1.series()) {
        let Some(mut sheet) = table(before, after) else {
            continue;
        };
        if !shows_all && sheet.rows.len() > MAX_ROWS {
            let shown = evenly_spaced(sheet.rows.len(), MAX_ROWS);
            sheet.rows = shown
                .into_iter()
                .map(|index| sheet.rows[index].clone())
                .collect();
            is_cut = true;
        }
        let heading = format!(
            "{} → {} (medians; times in ms):",
            name(first, &before.name),
            name(later, &after.name)
        );
        tables.push(format!(
            "\n{}{}\n",
            wrapped(&heading, width),
            sheet.text(0, width)
        ));
    }

    if !shows_all && (is_cut || tables.len() > MAX_TABLES) {
        tables.truncate(MAX_TABLES);
        tables.push("-v shows all configurations.\n".to_owned());
    }
    tables.concat()
}

/// Pairs series as `compare` does. A single series without a counterpart, such as a typed table, is paired with each.
fn counterparts<'a>(
    first: &'a [Series<'a>],
    later: &'a [Series<'a>],
) -> Vec<(&'a Series<'a>, &'a Series<'a>)> {
    let paired = pairs(first, later);
    match (first, later) {
        _ if !paired.is_empty() => paired,
        ([only], _) => later.iter().map(|series| (only, series)).collect(),
        (_, [only]) => first.iter().map(|series| (series, only)).collect(),
        _ => Vec::new(),
    }
}

/// Builds a row for each x at which both series have a figure. Returns `None` if there is no such x.
fn table(before: &Series<'_>, after: &Series<'_>) -> Option<Sheet> {
    if before.axis != after.axis || before.is_unbatched() || after.is_unbatched() {
        return None;
    }

    let mut sheet = Sheet::new(&[&axis_title(std::slice::from_ref(before))]);
    sheet
        .header
        .extend(METRICS.map(|metric| metric.label.to_owned()));
    sheet.numbers = 0..sheet.header.len();
    let mut xs: Vec<f64> = before
        .records
        .iter()
        .filter_map(|record| before.x(record))
        .collect();
    xs.dedup();
    for x in xs {
        let changes = METRICS.map(|metric| {
            let from = metric.spread(before.at(x))?.median;
            let to = metric.spread(after.at(x))?.median;
            Some(change(from, to, metric.decimals))
        });
        if changes.iter().any(Option::is_some) {
            let cells = changes.map(|change| change.unwrap_or_else(|| "–".to_owned()));
            sheet
                .rows
                .push([x.to_string()].into_iter().chain(cells).collect());
        }
    }
    (!sheet.rows.is_empty()).then_some(sheet)
}

fn change(from: f64, to: f64, decimals: usize) -> String {
    let percent = if from > 0.0 {
        format!("{:+} %", (100.0 * (to / from - 1.0)).round() as i64)
    } else {
        String::new()
    };
    format!("{from:.decimals$} → {to:.decimals$} {percent:>6}")
}

fn name((label, conclusions): &Sweep<'_>, series: &str) -> String {
    if conclusions.series().len() > 1 {
        format!("{label}, {series}")
    } else {
        (*label).to_owned()
    }
}
