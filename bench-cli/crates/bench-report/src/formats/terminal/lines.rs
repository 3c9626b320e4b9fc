//! The figures of several sweeps at the timeouts that they share.
//!
//! Unlike a [comparison](super::comparison), this needs neither repetitions nor equal settings, and tests nothing.

use bench_analysis::Series;
use bench_analysis::compare::pairs;
use bench_analysis::conclusions::combined::Combined;
use bench_data::record::Metric;
use bench_evidence::output::sheet::Sheet;
use bench_evidence::output::wrap::wrapped;

use crate::plot::Selection;
use crate::tables::cells::axis_title;

const METRICS: [Metric; 3] = [Metric::MsgsPerOp, Metric::P50, Metric::Max];

/// The most pairs of series that get a table, unless all are asked for.
const MAX_TABLES: usize = 12;

/// Formats how the sweep at `index` differs from the first. Empty if they share no timeout. `selection` has all of `combined`.
pub fn differences(
    combined: &Combined<'_>,
    selection: &Selection<'_>,
    index: usize,
    shows_all: bool,
    width: usize,
) -> String {
    let first = &combined.conclusions()[0];
    let later = &combined.conclusions()[index];
    // The verdict below the table names the sweeps.
    let name = |sweep: &str, series: &Series<'_>| {
        let name = selection.name_of(series.records[0]).unwrap_or(&series.name);
        if name.split([',', '(', ')']).any(|part| part == sweep) {
            name.to_owned()
        } else {
            format!("{name} ({sweep})")
        }
    };
    let mut tables = Vec::new();
    for (before, after) in counterparts(first.1.series(), later.1.series()) {
        let Some(sheet) = table(before, after) else {
            continue;
        };
        let heading = format!(
            "{} → {} (medians; times in ms):",
            name(first.0, before),
            name(later.0, after)
        );
        tables.push(format!(
            "{}{}\n",
            wrapped(&heading, width),
            sheet.text(0, width)
        ));
    }

    let total = tables.len();
    if !shows_all && total > MAX_TABLES {
        tables.truncate(MAX_TABLES);
        tables.push(format!("These are {MAX_TABLES} of {total} series. compare --all and plot -v show all of them.\n"));
    }
    tables.join("\n")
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
        .extend(METRICS.map(|metric| metric.label().to_owned()));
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
            Some(change(from, to, metric.decimals()))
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
