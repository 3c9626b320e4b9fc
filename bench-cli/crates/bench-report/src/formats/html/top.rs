//! The top of `report.html`: the recommendation and the fitted lines, next to their plot.

use bench_runner::output::html::prose;
use bench_sweep::analysis::Conclusions;
use maud::{Markup, html};

use super::figure;
use crate::plot::LATENCY_FIT;
use crate::sentences::answer::{self, Line};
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
    let recommendations = match checked {
        Some(answer) => vec![Line::Prose(answer.findings[0].clone())],
        None => answer::all(conclusions),
    };
    let (lines, more) = fitted_lines::lines(conclusions.with_lines());
    html! {
        section class=[plot.map(|_| "first")] aria-label="Summary" {
            div {
                @for line in &recommendations {
                    @match line {
                        Line::Prose(sentence) => p class="answer" { (prose(sentence)) },
                        command => pre { code { (command.text(conclusions)) } },
                    }
                }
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
