//! The tables of medians and fitted lines in `report.html`.

use bench_runner::output::html;
use bench_runner::output::html::prose;
use bench_sweep::analysis::Conclusions;
use maud::{Markup, html};

use crate::tables::{self, Part};

/// Renders the tables. Those that few readers need are folded away.
pub(super) fn render(conclusions: &Conclusions<'_>) -> Markup {
    html! {
        @for part in tables::all(conclusions) {
            @match part.title {
                tables::FRONT | tables::EFFECTS => (folded_table(&part)),
                tables::FITS if !part.sheet.rows.is_empty() => (fits(part)),
                _ => (table(&part)),
            }
        }
    }
}

/// Moves the robust estimates into a folded table of their own.
fn fits(mut part: Part) -> Markup {
    let robust = Part {
        title: "Robust fits",
        remarks: Vec::new(),
        ..part.clone()
    };
    part.sheet.remove("robust slope");
    part.sheet.remove("robust intercept");

    html! { (table(&part)) (folded_table(&robust)) }
}

fn folded_table(part: &Part) -> Markup {
    html! { details { summary { (part.title) } (table(part)) } }
}

fn table(part: &Part) -> Markup {
    html! {
        @if !part.sheet.rows.is_empty() {
            (html::sheet(part.title, &part.sheet))
            p class="note" { (prose(&part.legend)) }
        }
        @if !part.remarks.is_empty() { (html::list(&part.remarks)) }
    }
}
