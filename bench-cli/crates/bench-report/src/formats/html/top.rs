//! The top of `report.html`: the result and the fitted lines, next to their plot.

use bench_analysis::Conclusions;
use bench_evidence::output::html;
use bench_evidence::output::html::prose;
use maud::{Html, html};

use super::figure;
use super::plots::Plots;
use crate::SweepReport;
use crate::block::Step;
use crate::block::{BlockPart, Ending};
use crate::formats::terminal::fits;
use crate::plot::selection::has_named_limits;
use crate::plot::{Selection, is_about_slopes};
use crate::sentences::fitted_lines::{self, Lines, has_skipped_lines};
use crate::sentences::slope_remark::SlopeRemark;
use crate::tables::{self, cells};

/// Renders the section.
pub(crate) fn section(
    conclusions: &Conclusions<'_>,
    report: &SweepReport<'_>,
    plots: &Plots<'_>,
) -> Html {
    let mut ending = Ending::new(conclusions)
        .without_terminal_hint()
        .with_change(report.change);
    if report.progress.is_some() {
        ending = ending.without_resume();
    }
    if is_plain_grid(conclusions) {
        return html! {
            section class="grid" aria-label="Summary" {
                @if let Some(plot) = plots.main { (figure::responsive(plot, plots.stacked)) }
                @if !is_about_slopes(conclusions) { (medians(conclusions)) }
                (equations(conclusions))
                (results(&ending, conclusions))
            }
        };
    }

    html! {
        section class=[plots.main.map(|_| "first")] aria-label="Summary" {
            (results(&ending, conclusions))
            div {
                @if let Some(plot) = plots.main { (figure::responsive(plot, plots.stacked)) }
                (equations(conclusions))
            }
        }
    }
}

/// Returns whether the user has asked only for measurements, and no run has failed, which would matter more.
fn is_plain_grid(conclusions: &Conclusions<'_>) -> bool {
    let spec = conclusions.runs().spec();
    let has_question = has_named_limits(conclusions)
        || spec.is_some_and(|spec| spec.has_source() || spec.has_batcher);
    !has_question && conclusions.failures().is_empty() && !conclusions.records().is_empty()
}

fn results(ending: &Ending, conclusions: &Conclusions<'_>) -> Html {
    html! {
        div class="results" {
            @if ending.blocks.is_empty() { (total_failure(conclusions)) }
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
    }
}

/// Renders the first failure if no run was correct, since nothing else on the page matters then.
fn total_failure(conclusions: &Conclusions<'_>) -> Html {
    if conclusions.records().iter().any(|record| record.is_ok()) {
        return Html::default();
    }
    html! {
        @if let Some(first) = conclusions.failures().first() {
            div class="result" {
                h2 { span class="verdict failed" { "No run was correct" } }
                p { (prose(&first.attempt.record.measured.reason)) }
                p { a href="#failed" { "All failed runs" } }
            }
        }
    }
}

/// Renders the table of the terminal. The section on measurements adds the ranges, and a large grid has only that one.
fn medians(conclusions: &Conclusions<'_>) -> Html {
    const MAX_ROWS: usize = 120;
    let mut sheet = tables::medians::medians(conclusions, cells::median);
    // A phone has room for the median and the max only.
    for column in [tables::medians::ABOVE_MODEL, "p95", "p99"] {
        sheet.remove(column);
    }
    html! {
        @if sheet.rows.len() <= MAX_ROWS {
            (html::sheet("Medians of the runs (times in ms)", &sheet))
            @if let Some(marks) = tables::medians::explain_marks(conclusions) { p class="note" { (marks) } }
        }
    }
}

/// Repeats the equations of the figure as text, which can be copied and read aloud.
fn equations(conclusions: &Conclusions<'_>) -> Html {
    html! {
        @match fitted_lines::lines(conclusions.with_lines()) {
            Some(all) => @for Lines { series: name, equations, cause } in all {
                h3 { (name) }
                @for equation in &equations { p class="equation" { (prose(equation)) } }
                @if let Some(cause) = cause { p { "Why: " (prose(&cause)) "." } }
            },
            None => (table_of_fits(conclusions)),
        }
        @for sentence in fitted_lines::explanations(&Selection::whole(conclusions)) { p { (prose(&sentence)) } }
        (slope_remark(conclusions))
        @if has_skipped_lines(conclusions) {
            p { "For the fitted line, repeat the sweep without " code { "--answer-only" } "." }
        }
    }
}

/// Renders the remark that all series share. Without a heading, it would seem to belong to the last of them.
fn slope_remark(conclusions: &Conclusions<'_>) -> Html {
    html! {
        @if let Some(remark) = SlopeRemark::in_report(conclusions) {
            h3 { "Before you quote a slope" }
            p { (prose(&remark.text())) }
            @if let Some(command) = &remark.command { p class="step" { code { (command) } } }
        }
    }
}

fn table_of_fits(conclusions: &Conclusions<'_>) -> Html {
    let selection = Selection::whole(conclusions);
    html! {
        @if selection.has_lines() {
            (html::sheet("Fitted lines", &fits::sheet(&selection)))
            p class="note" { (prose(&fits::caption(&selection))) }
        }
    }
}

fn render_part(part: &BlockPart, conclusions: &Conclusions<'_>) -> Html {
    match part {
        BlockPart::Text(text) | BlockPart::Cause(text) => html! { p { (prose(text)) } },
        BlockPart::Step(step) => html! {
            p.step.resume[matches!(step, Step::Resume(_))] { span { (step.label()) ":" } " " code { (step.in_report(conclusions)) } }
        },
        BlockPart::Table(sheet) => html::sheet("Best timeouts", sheet),
        BlockPart::Figures(sheet) => html! {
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
