//! The top of `report.html`: the result and the fitted lines, next to their plot.

use bench_runner::output::html::prose;
use bench_sweep::analysis::Conclusions;
use maud::{Markup, html};

use super::figure;
use crate::block::{Ending, MAX_BLOCKS, Part};
use crate::plot::LATENCY_FIT;
use crate::sentences::findings::Answer;
use crate::sentences::fitted_lines::{self, Lines};
use crate::{Picture, SweepReport};

/// Chooses the plot: that of all series if there are two, and else that of the first, since more panels would be too
/// small.
pub(crate) fn fit_plot<'a>(report: &SweepReport<'a>) -> Option<&'a Picture> {
    let separate = || {
        report
            .pictures
            .iter()
            .filter(|picture| picture.name.contains(&format!("{LATENCY_FIT}-")))
    };
    let of_one_series = separate().next().filter(|_| separate().count() > 2);
    of_one_series.or_else(|| {
        report
            .pictures
            .iter()
            .find(|picture| picture.name.ends_with(LATENCY_FIT))
    })
}

/// Returns whether the sweep has no line because of `--answer-only`.
pub(crate) fn has_skipped_lines(conclusions: &Conclusions<'_>) -> bool {
    conclusions.runs().is_only_answer() && !fitted_lines::has_lines(conclusions.with_lines())
}

/// Renders the section. `checked` is the answer of `tune`, which replaces the recommendation of its search.
pub(crate) fn section(
    conclusions: &Conclusions<'_>,
    checked: Option<&Answer>,
    plot: Option<&Picture>,
) -> Markup {
    let ending = match checked {
        Some(answer) => Ending {
            blocks: Vec::new(),
            closing: vec![Part::Text(answer.findings[0].clone())],
        },
        None => Ending::new(conclusions, MAX_BLOCKS),
    };
    let (lines, more) = fitted_lines::lines(conclusions.with_lines());
    html! {
        section class=[plot.map(|_| "first")] aria-label="Summary" {
            div {
                @for block in &ending.blocks {
                    div class="result" {
                        h2 {
                            (block.title) ": "
                            span class={ "verdict " (block.verdict) } { (block.verdict) }
                            (prose(&block.reason))
                        }
                        @for part in &block.parts { (render_part(part, conclusions)) }
                    }
                }
                @for part in &ending.closing { (render_part(part, conclusions)) }
                @for Lines { series: name, equations, cause } in lines {
                    h3 { (name) }
                    @for equation in &equations { p class="equation" { (prose(equation)) } }
                    @if let Some(cause) = cause { p { "Why: " (prose(&cause)) "." } }
                }
                @if let Some(more) = more { p { (more) } }
                @if has_skipped_lines(conclusions) {
                    p { "For the fitted line, repeat the sweep without " code { "--answer-only" } "." }
                }
            }
            @if let Some(plot) = plot { (figure::picture(plot, true)) }
        }
    }
}

fn render_part(part: &Part, conclusions: &Conclusions<'_>) -> Markup {
    match part {
        Part::Text(text) | Part::Cause(text) => html! { p { (prose(text)) } },
        Part::Step(step) => html! {
            p class="step" { span { (step.label()) ":" } " " code { (step.in_report(conclusions)) } }
        },
        Part::Figures(sheet) => html! {
            table class="figures" {
                thead { tr { td {} @for title in &sheet.header[1..] { th scope="col" { (prose(title)) } } } }
                tbody {
                    @for row in &sheet.rows {
                        tr { th scope="row" { (row[0]) } @for cell in &row[1..] { td { (prose(cell)) } } }
                    }
                }
            }
        },
    }
}
