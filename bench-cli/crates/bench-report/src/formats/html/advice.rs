//! The section of `report.html` with advice that goes beyond the result.

use std::path::Path;

use bench_analysis::Conclusions;
use bench_evidence::options::command_line::Reader;
use bench_evidence::output::html;
use bench_evidence::output::html::prose;
use maud::{Html, html};

use super::location::{Location, where_to_run};
use crate::SweepReport;
use crate::sentences::findings::{self, RecommendationText};
use crate::sentences::next_steps::Described;

/// Renders the sweep's findings. Returns `None` if there is no advice.
pub(super) fn render(report: &SweepReport<'_>, conclusions: &Conclusions<'_>) -> Option<Html> {
    let location = Location::new(Path::new(report.folder), report.sweep.spec);
    let sweep = report.sweep.spec.map(|spec| Described {
        spec,
        folder: Some(&location.folder),
    });

    let mut answers = findings::all(conclusions, sweep);
    answers.retain(|answer| !answer.findings.is_empty() || !answer.next.is_empty());
    if answers.is_empty() {
        return None;
    }

    Some(html! {
        @for RecommendationText { question, findings, next, .. } in &answers {
            h3 { (prose(question)) }
            (html::list(findings))
            @for (aim, command) in next {
                p { (aim) ":" }
                pre { code { (command.render(Reader::Anyone)) } }
            }
        }
        @if answers.iter().any(|answer| !answer.next.is_empty()) { (where_to_run(&location)) }
    })
}
