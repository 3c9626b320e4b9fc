//! The grid of a sweep, or of several, as Markdown that fits the column of a blog post.

use bench_data::record::Metric;

use super::{escape, table};
use crate::plot::Selection;
use crate::sentences::equation;
use crate::tables::{cells, medians};

/// Formats the medians of each shown configuration as one table.
pub fn medians(selection: &Selection<'_>) -> String {
    let mut sheet = medians::of_selection(selection, cells::median);
    let mut rows = (selection.shown.iter()).flat_map(|shown| shown.curve.table_rows());
    if rows.all(|row| row.point.ok == row.point.runs + row.other_failures) {
        sheet.remove(medians::CORRECT);
    }
    sheet.remove(medians::ABOVE_MODEL);
    if selection.metrics().chosen().is_none() {
        sheet.remove(Metric::P95.label());
        sheet.remove(Metric::P99.label());
    }
    let has_several = selection.shown.len() > 1;
    if !has_several {
        sheet.remove("series");
    }

    for title in &mut sheet.header {
        if ["timeout", "median", "p95", "p99", "max"].contains(&title.as_str()) {
            title.push_str(" (ms)");
        }
    }
    sheet.numbers = usize::from(has_several)..sheet.header.len() - selection.limits.len();
    table(&sheet)
}

/// Formats the fitted lines as a list, after a blank line. Empty if there are none.
pub fn fitted_lines(selection: &Selection<'_>) -> String {
    let mut items = Vec::new();
    for shown in &selection.shown {
        let quantiles = selection.metrics().quantiles(&shown.series);
        for (label, fit) in equation::labelled_lines(&shown.curve, &quantiles) {
            let equation = equation::equation(&shown.series, label, fit);
            let mut remarks = vec![equation::quality(fit)];
            if fit.left_out() > 0 {
                remarks.extend(equation::range_of_lines(&shown.curve));
            }
            let item = format!("{}: {equation} ({})", shown.series.name, remarks.join("; "));
            items.push(format!("- {}\n", escape(&item)));
        }
    }

    if items.is_empty() {
        return String::new();
    }
    format!("\n{}", items.concat())
}
