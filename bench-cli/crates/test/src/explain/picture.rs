//! Pictures of faults.

use std::fmt::Write as _;

use bench_harness::checker::counterexample::ValueRow;

use super::StoryLine;
use crate::output::markup::escape;

/// The width of a picture, in pixels.
const WIDTH: usize = 860;
/// How many characters fit into a line.
const LINE: usize = 120;

fn line(text: &str) -> String {
    match text.char_indices().nth(LINE) {
        Some((end, _)) => escape(&format!("{}…", &text[..end])),
        None => escape(text),
    }
}

/// Transactions below each other. An arrow leads from each to the one that it must have come before.
pub(crate) fn cycle(rows: &[StoryLine]) -> String {
    const LEFT: usize = 60;
    const STEP: usize = 92;
    let mut svg = String::new();
    for (place, row) in rows.iter().enumerate() {
        let y = 10 + STEP * place;
        let _ = writeln!(
            svg,
            "<rect x=\"{LEFT}\" y=\"{y}\" width=\"{}\" height=\"46\" rx=\"5\" fill=\"var(--card)\" stroke=\"var(--link)\"/>\
             <text x=\"{}\" y=\"{}\">{}</text><text x=\"{}\" y=\"{}\" fill=\"var(--muted)\">{}: {}</text>",
            WIDTH - LEFT - 10,
            LEFT + 10,
            y + 19,
            line(&row.what),
            LEFT + 10,
            y + 37,
            line(&row.who),
            line(&row.answer),
        );
        let is_last = place + 1 == rows.len();
        let arrow = match is_last {
            false => format!("M{0} {1}V{2}", LEFT + 20, y + 46, y + STEP),
            // Back to the first one.
            true => format!("M{0} {1}V{2}H20V33H{LEFT}", LEFT + 20, y + 46, y + 68),
        };
        let _ = writeln!(
            svg,
            "<path d=\"{arrow}\" fill=\"none\" stroke=\"var(--bad)\" stroke-width=\"1.5\" marker-end=\"url(#tip)\"/>\
             <text x=\"{}\" y=\"{}\" fill=\"var(--bad)\">{}{}</text>",
            LEFT + 32,
            y + 62 + if is_last { 4 } else { 0 },
            if is_last && rows.len() > 1 { "but " } else { "because " },
            line(&row.remark),
        );
    }
    let height = 10 + STEP * rows.len();
    format!(
        "<div class=\"picture\"><svg xmlns=\"http://www.w3.org/2000/svg\" role=\"img\" \
         aria-label=\"The order of the transactions is a cycle\" width=\"{WIDTH}\" height=\"{height}\" \
         viewBox=\"0 0 {WIDTH} {height}\" font-family=\"sans-serif\" font-size=\"13\" fill=\"currentColor\">\n\
         <defs><marker id=\"tip\" viewBox=\"0 0 8 8\" refX=\"8\" refY=\"4\" markerWidth=\"8\" markerHeight=\"8\" \
         orient=\"auto\"><path d=\"M0 0L8 4L0 8z\" fill=\"var(--bad)\"/></marker></defs>\n{svg}</svg></div>"
    )
}

/// Rows of values as a table.
pub(crate) fn values(rows: &[ValueRow]) -> String {
    let row = |row: &ValueRow| {
        let cells = row.values.iter().map(|(text, is_told)| {
            let class = if *is_told { "text bad" } else { "text" };
            format!("<td class=\"{class}\">{}</td>", escape(text))
        });
        format!("<tr><th scope=\"row\">{}</th>{}</tr>\n", escape(&row.name), cells.collect::<String>())
    };
    format!(
        "<div class=\"wide\"><table><tbody>\n{}</tbody></table></div>",
        rows.iter().map(row).collect::<String>()
    )
}
