//! The failed attempts of a sweep, with their logs.

use std::fmt::Write as _;
use std::path::Path;

use bench_harness::plural::count;
use bench_runner::output::wrap::wrapped;
use bench_sweep::analysis::Conclusions;

use crate::sentences::failures::{self, Section};

/// How much is shown of each section of failures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    /// The first reasons, each with one log.
    Short,
    Full,
}

const MAX_SHORT_REASONS: usize = 2;

/// Formats the failed attempts for `width` columns. The paths of logs begin with `directory`.
pub fn render(
    conclusions: &Conclusions<'_>,
    directory: &Path,
    width: usize,
    detail: Detail,
) -> String {
    let [max_reasons, max_logs] = if detail == Detail::Short {
        [MAX_SHORT_REASONS, 1]
    } else {
        [usize::MAX; 2]
    };
    let mut text = String::new();
    for problem in failures::unreadable(conclusions) {
        text.push_str(&wrapped(&format!("warning: {problem}"), width));
    }
    for Section {
        heading,
        groups,
        is_in_answer,
    } in failures::sections(conclusions)
    {
        text.push_str(&wrapped(&format!("{heading}:"), width));
        for group in groups.iter().take(max_reasons) {
            let reason = if detail == Detail::Short && is_in_answer {
                group.brief().text()
            } else {
                group.text()
            };
            text.push_str(&wrapped(&format!("  {reason}"), width));
            let logs = group.runs.iter().map(|(_, record)| &record.measured.log);
            for log in logs.filter(|log| !log.is_empty()).take(max_logs) {
                let _ = writeln!(text, "    log: {}", directory.join(log).display());
            }
        }
        if groups.len() > max_reasons {
            let _ = writeln!(
                text,
                "  and {}, with -v",
                count(groups.len() - max_reasons, "other reason")
            );
        }
    }
    text
}
