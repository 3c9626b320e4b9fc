//! `confirm.md`.

use std::fmt::Write as _;

use bench_analysis::Warning;
use bench_analysis::conclusions::rerun::Rerun;
use bench_data::spec::names::distinct;

use crate::sentences;
use crate::tables::confirmation::{LEGEND, sheet};

/// Formats the table as Markdown, followed by the limits, a sentence for each kind of `failed` run, the warnings and the
/// `command` that produced it.
pub fn markdown(
    reruns: &[Rerun<'_>],
    warnings: &[Warning],
    failed: &[String],
    command: &str,
) -> String {
    let mut text = super::table(&sheet(reruns));
    let _ = writeln!(text, "\n{LEGEND}\n");
    // Several configurations may be recommended for the same limits.
    let limits = distinct(
        reruns
            .iter()
            .map(|rerun| rerun.recommended.limits.to_string()),
    );
    let remarks = [
        limits,
        warnings.iter().map(sentences::warning).collect(),
        failed.to_vec(),
    ]
    .concat();
    text.push_str(&super::list(&remarks));
    let _ = writeln!(text, "```sh\n{command}\n```");
    text
}
