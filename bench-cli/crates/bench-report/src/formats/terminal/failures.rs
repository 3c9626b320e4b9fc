//! The failed attempts of a sweep, with their logs.

use std::fmt::Write as _;
use std::path::Path;

use bench_analysis::Conclusions;
use bench_data::record::csv_file::CSV_FILE;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::output::wrap::wrapped;
use bench_harness::plural::count;

use crate::sentences::failures::{self, Section};

/// How much is shown of each section of failures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureDetail {
    /// The first reasons that the result does not give, without logs.
    Short,
    Full,
}

const MAX_SHORT_REASONS: usize = 2;

/// Formats the failed attempts for `width` columns. The paths of logs begin with `directory`.
pub fn render(
    conclusions: &Conclusions<'_>,
    directory: &Path,
    width: usize,
    detail: FailureDetail,
) -> String {
    let mut text = String::new();
    for problem in failures::unreadable(conclusions) {
        text.push_str(&wrapped(&format!("warning: {problem}"), width));
    }

    match detail {
        FailureDetail::Short => text.extend(
            failures::in_brief(conclusions)
                .iter()
                .map(|section| without_logs(section, &verbose_form(conclusions, directory), width)),
        ),
        FailureDetail::Full => text.extend(
            failures::sections(conclusions)
                .iter()
                .map(|section| with_logs(section, directory, width)),
        ),
    }
    text
}

/// Returns what to type for the details. `import` has no `-v`.
fn verbose_form(conclusions: &Conclusions<'_>, directory: &Path) -> String {
    let is_import = conclusions
        .records()
        .iter()
        .all(|record| record.is_from_elsewhere())
        && directory.join(CSV_FILE).exists();
    if is_import {
        let plot = CommandLine::new("plot").with_operand(directory);
        format!("`{}`", plot.with_switch("-v").render(Reader::Anyone))
    } else {
        "-v".to_owned()
    }
}

fn without_logs(
    Section { heading, groups }: &Section<'_>,
    verbose_form: &str,
    width: usize,
) -> String {
    let mut text = wrapped(
        &format!("{heading} ({verbose_form} shows details and logs):"),
        width,
    );
    for group in groups.iter().take(MAX_SHORT_REASONS) {
        text.push_str(&wrapped(&format!("  {}", group.text()), width));
    }
    if groups.len() > MAX_SHORT_REASONS {
        let _ = writeln!(
            text,
            "  and {}",
            count(groups.len() - MAX_SHORT_REASONS, "other reason")
        );
    }
    text
}

fn with_logs(Section { heading, groups }: &Section<'_>, directory: &Path, width: usize) -> String {
    let mut text = wrapped(&format!("{heading}:"), width);
    for group in groups {
        text.push_str(&wrapped(&format!("  {}", group.text()), width));
        let logs = group.runs.iter().map(|(_, record)| &record.measured.log);
        for log in logs.filter(|log| !log.is_empty()) {
            let _ = writeln!(text, "    log: {}", directory.join(log).display());
        }
    }
    text
}
