//! The grid of a sweep, or of several, as Markdown that fits the column of a blog post.

use bench_data::record::Metric;
use bench_data::spec::names::distinct;
use bench_evidence::output::sheet::Sheet;

use super::{escape, table};
use crate::formats::terminal::fits;
use crate::further::SERIES;
use crate::plot::Selection;
use crate::sentences::{equation, fitted_lines};
use crate::tables::{cells, medians};

/// With more series side by side, the table would be too wide for a post.
const MAX_SIDE_BY_SIDE: usize = 4;

/// Formats the medians of each shown configuration as one table.
pub fn medians(selection: &Selection<'_>) -> String {
    let mut sheet = medians::of_selection(selection, cells::median);
    let mut rows = (selection.shown.iter()).flat_map(|shown| shown.curve.table_rows());
    if !rows.any(|row| row.has_failed_run()) {
        sheet.remove(medians::CORRECT);
    }
    sheet.remove(medians::ABOVE_MODEL);
    if selection.metrics().chosen().is_none() {
        sheet.remove(Metric::P95.label());
        sheet.remove(Metric::P99.label());
    }
    for title in &mut sheet.header {
        if title == "timeout"
            || Metric::LATENCIES
                .iter()
                .any(|latency| latency.label() == title)
        {
            title.push_str(" (ms)");
        }
    }

    let mut verdict_columns = selection.limits.len();
    if selection.shown.len() == 1 {
        selection
            .further
            .titles()
            .iter()
            .for_each(|title| sheet.remove(title));
    } else if have_same_rows(selection) {
        sheet = side_by_side(sheet, selection);
        verdict_columns *= selection.shown.len();
    }
    let has_names = sheet.header[0] == SERIES;
    sheet.numbers = usize::from(has_names)..sheet.header.len() - verdict_columns;
    table(&sheet)
}

/// Returns whether a few series have rows at the same two or more values of one parameter.
fn have_same_rows(selection: &Selection<'_>) -> bool {
    let rows = selection.shown.iter().map(|shown| {
        let labels: Vec<&str> = shown
            .curve
            .table_rows()
            .map(|row| row.point.label.as_str())
            .collect();
        (shown.series.axis.name(), labels)
    });
    selection.shown.len() <= MAX_SIDE_BY_SIDE
        && matches!(&distinct(rows)[..], [(_, labels)] if labels.len() > 1)
}

/// Rearranges a table that lists one series after the other. The result has a row for each timeout, and for each metric a
/// column of each series.
fn side_by_side(mut listed: Sheet, selection: &Selection<'_>) -> Sheet {
    for title in [Metric::BytesPerOp.label(), medians::TOP_NODE_SHARE] {
        listed.remove(title);
    }
    for title in selection.further.titles() {
        listed.remove(&title);
    }
    let of_series: Vec<&[Vec<String>]> = listed
        .rows
        .chunks(listed.rows.len() / selection.shown.len())
        .collect();

    let mut sheet = Sheet::new(&[&listed.header[0]]);
    sheet.rows = of_series[0]
        .iter()
        .map(|row| vec![row[0].clone()])
        .collect();
    for (column, title) in listed.header.iter().enumerate().skip(1) {
        for (shown, rows) in selection.shown.iter().zip(&of_series) {
            sheet.header.push(format!("{}: {title}", shown.series.name));
            for (joined, row) in sheet.rows.iter_mut().zip(*rows) {
                joined.push(row[column].clone());
            }
        }
    }
    sheet
}

/// Formats the fitted lines after a blank line: as a list, or as a table if further parameters vary. Empty if there are none.
pub fn fitted_lines(selection: &Selection<'_>) -> String {
    if !selection.has_lines() || !selection.metrics().has_latency() {
        return String::new();
    }
    let lines = if selection.shown.len() > 1 && !selection.further.all().is_empty() {
        format!(
            "{}\n{}\n",
            table(&fits::sheet(selection)),
            escape(&fits::caption(selection))
        )
    } else {
        list_of_equations(selection)
    };
    let explanation = fitted_lines::on_steady_state(selection)
        .map(|sentence| format!("\n{}\n", escape(&sentence)));
    format!("\n{lines}{}", explanation.unwrap_or_default())
}

fn list_of_equations(selection: &Selection<'_>) -> String {
    let mut items = Vec::new();
    for shown in &selection.shown {
        let latencies = selection.metrics().latencies(&shown.curve);
        for (label, fit) in equation::labelled_lines(&shown.curve, &latencies) {
            let equation = equation::equation(&shown.series, label, fit);
            let mut remarks = vec![equation::quality(fit)];
            if fit.left_out() > 0 {
                remarks.extend(equation::range_of_lines(&shown.curve));
            }
            let item = format!("{}: {equation} ({})", shown.series.name, remarks.join("; "));
            items.push(format!("- {}\n", escape(&item)));
        }
    }
    items.concat()
}
