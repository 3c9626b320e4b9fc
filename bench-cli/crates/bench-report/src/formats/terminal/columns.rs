//! Adjusts the table of medians in the short summary to the terminal's width, so that no row wraps.

use bench_evidence::output::sheet::Sheet;

use crate::plot::MetricSelection;
use crate::tables::medians::{CORRECT, TOP_NODE_SHARE};

/// Removes the columns that no challenge asks for, where a long answer follows the table.
pub(crate) fn keep_essential(sheet: &mut Sheet, is_forecast: bool) {
    if is_forecast && !has_failures(sheet) {
        sheet.remove(CORRECT);
    }
    if has_one_series(sheet) && sheet.rows.len() > 1 {
        sheet.remove("series");
    }
    if sheet.header.iter().any(|title| title == "max") {
        ["p95", "p99", TOP_NODE_SHARE]
            .into_iter()
            .for_each(|title| sheet.remove(title));
    }
}

pub(super) fn has_one_series(sheet: &Sheet) -> bool {
    sheet.rows.iter().all(|row| row[0] == sheet.rows[0][0])
}

/// Removes the least important columns until the table fits in `width` characters.
pub(crate) fn narrow(sheet: &mut Sheet, metrics: MetricSelection, width: usize) {
    for title in ["p99", TOP_NODE_SHARE, "p95", "series", "bytes/op"] {
        // One node needs no name.
        if title == "series" && !has_one_series(sheet) {
            continue;
        }
        if title.starts_with('p') && metrics.chosen().is_some() {
            continue;
        }
        if !fits(sheet, width) {
            sheet.remove(title);
        }
    }
    if !fits(sheet, width) {
        // The figures in the same row show which limit was missed.
        let verdicts = sheet.rows.iter_mut().flat_map(|row| &mut row[1..]);
        for verdict in verdicts.filter(|cell| cell.starts_with("missed: ")) {
            verdict.truncate("missed".len());
        }
    }
    if !fits(sheet, width) && !has_failures(sheet) {
        let mut narrower = sheet.clone();
        narrower.remove(CORRECT);
        if fits(&narrower, width) {
            *sheet = narrower;
        }
    }
}

pub(super) fn fits(sheet: &Sheet, width: usize) -> bool {
    sheet
        .text(0, usize::MAX)
        .lines()
        .all(|line| line.chars().count() <= width)
}

/// Returns whether a cell of the column of correct runs, such as `2/3`, counts a failure.
fn has_failures(sheet: &Sheet) -> bool {
    let Some(column) = sheet.header.iter().position(|title| title == CORRECT) else {
        return false;
    };
    sheet.rows.iter().any(|row| {
        row[column]
            .split_once('/')
            .is_none_or(|(correct, runs)| correct != runs)
    })
}
