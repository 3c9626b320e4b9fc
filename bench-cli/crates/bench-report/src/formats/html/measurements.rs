//! The tables of medians and fitted lines in `report.html`.

use bench_analysis::Conclusions;
use bench_evidence::output::html;
use bench_evidence::output::html::prose;
use maud::{Html, html};

use crate::tables::{self, Part};

/// Renders the tables. Those that few readers need are folded away.
pub(super) fn render(conclusions: &Conclusions<'_>) -> Html {
    html! {
        @for part in tables::all(conclusions) {
            @match part.title {
                tables::FRONT | tables::EFFECTS => (folded_table(&part)),
                _ => (table(&part)),
            }
        }
    }
}

fn folded_table(part: &Part) -> Html {
    html! { details { summary { (part.title) } (table(part)) } }
}

fn table(part: &Part) -> Html {
    html! {
        @if !part.sheet.rows.is_empty() {
            (html::sheet(part.title, &part.sheet))
            p class="note" { (prose(&part.legend)) }
        }
        @if !part.remarks.is_empty() { (html::list(&part.remarks)) }
    }
}
