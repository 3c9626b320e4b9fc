//! All tables of a sweep, as `-v` prints them.

use std::path::Path;

use bench_analysis::Conclusions;
use bench_evidence::output::wrap::wrapped;

use super::failures::{self, FailureDetail};
use crate::tables::{self, Part};

/// Formats the tables, warnings and failed runs of a sweep for a terminal of `width` columns. Log paths are
/// joined to `directory`, the sweep's folder.
pub fn render(conclusions: &Conclusions<'_>, directory: &Path, width: usize) -> String {
    let mut text = String::new();
    for Part {
        sheet,
        legend,
        remarks,
        ..
    } in tables::all(conclusions)
    {
        if !sheet.rows.is_empty() {
            text.extend([&sheet.text(0, width), "\n", &wrapped(&legend, width)]);
        }
        text.extend(
            remarks
                .iter()
                .map(|remark| wrapped(&format!("- {remark}"), width)),
        );
        text.push('\n');
    }
    text + &failures::render(conclusions, directory, width, FailureDetail::Full)
}
