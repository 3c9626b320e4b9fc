//! The section of `report.html` that lists failed runs, grouped by their reason.

use bench_analysis::Conclusions;
use bench_analysis::warning::Subject;
use bench_data::record::RunRecord;
use bench_evidence::output::html;
use bench_evidence::output::html::prose;
use maud::{Html, html};

use super::runs;
use crate::sentences;
use crate::sentences::failures::{self, FailureGroup, Section};

/// Returns `None` if no run failed and all results could be read.
pub(super) fn render(conclusions: &Conclusions<'_>) -> Option<Html> {
    let sections = failures::sections(conclusions);
    let unreadable = failures::unreadable(conclusions);
    if sections.is_empty() && unreadable.is_empty() {
        return None;
    }
    Some(html! {
        @for problem in &unreadable { p class="bad" { (prose(problem)) } }
        @for section in &sections { (failure_table(section)) }
        // If runs lost nearly all broadcast values, show the warning that names the likely cause.
        @for warning in conclusions.warnings() {
            @if warning.subject == Subject::Loss {
                p class="bad" { (prose(&sentences::warning(warning))) }
            }
        }
    })
}

fn failure_table(
    Section {
        heading, groups, ..
    }: &Section<'_>,
) -> Html {
    let header = ["status", "reason", "runs"].map(|name| (name, true));
    let rows = html! {
        @for FailureGroup { status, reason, runs } in groups {
            tr {
                th scope="row" class="bad" { (status) }
                td class="text prose" { (prose(reason)) }
                td class="text prose" { (html::join(runs.iter().map(|(name, record)| link(name, record)), ", ")) }
            }
        }
    };
    html::table(heading, None, &header, rows)
}

/// Links `name` to what explains the failure of `record`, if that was kept.
fn link(name: &str, record: &RunRecord) -> Html {
    match runs::explanation(record) {
        Some(path) => html::file_link(&path, name),
        None => html! { span { (name) } },
    }
}
