//! The top of `report.html`: the result and the fitted lines, next to their plot.

use bench_runner::output::html::prose;
use bench_sweep::analysis::Conclusions;
use maud::{Markup, html};

use super::figure;
use crate::block::{Ending, MAX_BLOCKS, Part};

use super::plots::Plots;
use crate::sentences::findings::Answer;
use crate::sentences::fitted_lines::{self, Lines, has_skipped_lines};

/// Renders the section. `checked` is the answer of `tune`, which replaces the recommendation of its search.
pub(crate) fn section(
    conclusions: &Conclusions<'_>,
    checked: Option<&Answer>,
    plots: &Plots<'_>,
) -> Markup {
    let ending = match checked {
        Some(answer) => Ending {
            blocks: Vec::new(),
            closing: vec![Part::Text(answer.findings[0].clone())],
        },
        None => Ending::new(conclusions, MAX_BLOCKS),
    };
    html! {
        section class=[plots.main.map(|_| "first")] aria-label="Summary" {
            div class="results" {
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
            }
            div {
                @if let Some(plot) = plots.main { (figure::responsive(plot, plots.stacked)) }
                (equations(conclusions))
            }
        }
    }
}

/// Repeats the equations of the figure as text, which can be copied and read aloud.
fn equations(conclusions: &Conclusions<'_>) -> Markup {
    let (lines, more) = fitted_lines::lines(conclusions.with_lines());
    html! {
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
