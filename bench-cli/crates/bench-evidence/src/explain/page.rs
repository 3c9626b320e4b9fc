//! The sections of `run.html` that explain anomalies.

use bench_harness::checker::counterexample::{Counterexample, Diagram};
use bench_harness::history::History;
use maud::{Html, html};

use super::{Subject, TimelineRow, advice, picture, rows};
use crate::output::html;
use crate::output::html::prose;
use crate::store::journal::Journal;

/// Returns the index of a message in the page's diagram.
type Locate<'a> = &'a dyn Fn(&Subject) -> Option<usize>;

/// Renders a counterexample: its operations as a table, and its diagram. `with_headline` adds the headline and
/// the advice, which the page header already shows for the first counterexample.
pub(crate) fn section(
    history: &History,
    counterexample: &Counterexample,
    journal: Option<&Journal>,
    with_headline: bool,
    locate: Locate<'_>,
) -> Html {
    let rows = rows(history, counterexample, journal);
    html! {
        section {
            @if with_headline {
                @let advice = advice(history, counterexample, journal);
                h2 { (prose(&counterexample.headline)) }
                p { (prose(format!("{advice} {}", counterexample.more()).trim())) }
            }
            (table(&rows, locate))
            @match &counterexample.picture {
                // No separate timeline is drawn, because the page's message diagram already serves as one.
                Diagram::Timeline => {}
                Diagram::Cycle => { (picture::cycle(&rows)) }
                Diagram::Rows(rows) => { (picture::values(rows)) }
            }
        }
    }
}

/// Renders the operations of a counterexample as a table. Each row has its time, in microseconds, in the
/// attribute `data-at`. `data-message` has the index of the message which `view.js` selects.
fn table(rows: &[TimelineRow], locate: Locate<'_>) -> Html {
    let header = ["time", "took", "who", "what", "answer", ""]
        .map(|name| (name, !["time", "took"].contains(&name)));
    let rows = html! {
        @for row in rows {
            tr tabindex="0" data-at=(row.began / 1000) data-message=[row.subject.as_ref().and_then(locate)] {
                td { (row.time()) }
                td {
                    @if let Some(ended) = row.ended {
                        (format!("{:.1} ms", ended.saturating_sub(row.began) as f64 / 1e6))
                    }
                }
                td class="text" { (row.who) }
                td class="text words" { (row.what) }
                td class="text words" { (row.answer) }
                td class="text bad" { (row.remark) }
            }
        }
    };
    html::table("The operations that prove it", None, &header, rows)
}
