//! Diagrams of counterexamples, for `run.html`.

use bench_harness::checker::counterexample::ValueRow;
use maud::{Html, html};

use super::TimelineRow;

/// The width of a diagram, in pixels.
const WIDTH: usize = 860;
/// The number of characters that fit into [`WIDTH`].
const MAX_LINE_CHARS: usize = 120;

fn truncate(text: &str) -> String {
    match text.char_indices().nth(MAX_LINE_CHARS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// Draws a dependency cycle as a column of transactions, with an arrow from each to the one it must precede.
pub(crate) fn cycle(rows: &[TimelineRow]) -> Html {
    const LEFT: usize = 60;
    const STEP: usize = 92;
    let height = 10 + STEP * rows.len();
    html! {
        div class="picture" {
            svg xmlns="http://www.w3.org/2000/svg" role="img"
                aria-label="The order of the transactions is a cycle"
                width=(WIDTH) height=(height) viewBox={ "0 0 " (WIDTH) " " (height) }
                font-family="sans-serif" font-size="13" fill="currentColor"
            {
                defs {
                    marker id="tip" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="8" markerHeight="8"
                        orient="auto"
                    {
                        path d="M0 0L8 4L0 8z" fill="var(--bad)" {}
                    }
                }
                @for (index, row) in rows.iter().enumerate() {
                    @let y = 10 + STEP * index;
                    @let is_last = index + 1 == rows.len();
                    @let arrow = match is_last {
                        false => format!("M{} {}V{}", LEFT + 20, y + 46, y + STEP),
                        // The last arrow closes the cycle.
                        true => format!("M{} {}V{}H20V33H{LEFT}", LEFT + 20, y + 46, y + 68),
                    };
                    rect x=(LEFT) y=(y) width=(WIDTH - LEFT - 10) height="46" rx="5"
                        fill="var(--card)" stroke="var(--link)" {}
                    text x=(LEFT + 10) y=(y + 19) { (truncate(&row.what)) }
                    text x=(LEFT + 10) y=(y + 37) fill="var(--muted)" {
                        (truncate(&row.who)) ": " (truncate(&row.answer))
                    }
                    path d=(arrow) fill="none" stroke="var(--bad)" stroke-width="1.5"
                        marker-end="url(#tip)" {}
                    text x=(LEFT + 32) y=(y + if is_last { 66 } else { 62 }) fill="var(--bad)" {
                        @if is_last && rows.len() > 1 { "but " } @else { "because " }
                        (truncate(&row.remark))
                    }
                }
            }
        }
    }
}

/// Renders rows of values as a table, and highlights the values that are part of the anomaly.
pub(crate) fn values(rows: &[ValueRow]) -> Html {
    html! {
        div class="wide" {
            table {
                tbody {
                    @for row in rows {
                        tr {
                            th scope="row" { (row.name) }
                            @for (text, is_anomalous) in &row.values {
                                td.text.bad[*is_anomalous] { (text) }
                            }
                        }
                    }
                }
            }
        }
    }
}
