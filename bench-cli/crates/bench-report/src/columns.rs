//! Adjusts the table of medians in the short summary to the terminal's width, so that no row wraps.

use bench_sweep::analysis::Series;
use bench_sweep::spec::Parameter;
use bench_test::output::sheet::Sheet;

/// Moves the user's parameters out of the series names, into columns of their own. `sheet` has a row for
/// each point of each of `series`.
pub(crate) fn split_parameters(sheet: &mut Sheet, series: &[Series<'_>]) {
    let runs = series.iter().flat_map(|one| &one.records).map(|record| &record.run);
    let mut parameters = Parameter::varying(runs);
    parameters.retain(|one| matches!(one, Parameter::User(_)) && series.iter().all(|own| own.axis != *one));
    let titles = parameters.iter().map(Parameter::words);
    sheet.header.splice(1..1, titles);
    let runs = series.iter().flat_map(|one| std::iter::repeat_n(&one.records[0].run, one.by_x().len()));
    for (row, run) in sheet.rows.iter_mut().zip(runs) {
        for parameter in &parameters {
            row[0] = row[0].replacen(&format!(", {}", parameter.label(run)), "", 1);
        }
        row.splice(1..1, parameters.iter().map(|parameter| parameter.shown(run)));
    }
}

/// Removes the least important columns until the table fits in `width` characters.
pub(crate) fn narrow(sheet: &mut Sheet, width: usize) {
    for title in ["p99", "busiest", "p95", "series", "bytes/op"] {
        // One node needs no name.
        if title == "series" && sheet.rows.iter().any(|row| row[0] != sheet.rows[0][0]) {
            continue;
        }
        if sheet.text(0, usize::MAX).lines().any(|line| line.chars().count() > width) {
            sheet.remove(title);
        }
    }
}
