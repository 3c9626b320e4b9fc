//! The faults of a run as parts of its page, each with its operations.

use std::fmt::Write as _;

use bench_harness::checker::counterexample::{Counterexample, Diagram};
use bench_harness::history::History;

use super::{StoryLine, advice, picture, rows};
use crate::output::html;
use crate::output::html::prose;
use crate::output::markup::escape;
use crate::store::journal::Journal;

/// One fault, with its words if they are not on the page already.
pub fn section(
    history: &History,
    story: &Counterexample,
    journal: Option<&Journal>,
    with_words: bool,
) -> String {
    let rows = rows(history, story, journal);
    let picture = match &story.picture {
        // The messages over time show it.
        Diagram::Timeline => String::new(),
        Diagram::Cycle => picture::cycle(&rows),
        Diagram::Rows(rows) => picture::values(rows),
    };
    let words = match with_words {
        true => {
            let advice = format!("{} {}", advice(history, story, journal), story.more());
            format!("<h2>{}</h2>\n<p>{}</p>", prose(&story.headline), prose(advice.trim()))
        }
        false => String::new(),
    };
    format!("<section>\n{words}\n{}{picture}\n</section>\n", table(&rows))
}

/// The operations of a fault. A click on a row shows its time.
fn table(rows: &[StoryLine]) -> String {
    let header =
        ["time", "took", "who", "what", "answer", ""].map(|name| (name, !["time", "took"].contains(&name)));
    let mut table = html::open("The operations that prove it", "", &header);
    for row in rows {
        let took = row.ended.map(|ended| format!("{:.1} ms", ended.saturating_sub(row.began) as f64 / 1e6));
        let _ = write!(
            table,
            "<tr data-at=\"{}\"><td>{}</td><td>{}</td>",
            row.began / 1000,
            row.time(),
            took.unwrap_or_default()
        );
        let _ = write!(table, "<td class=\"text\">{}</td>", escape(&row.who));
        for text in [&row.what, &row.answer] {
            let _ = write!(table, "<td class=\"text words\">{}</td>", escape(text));
        }
        let _ = writeln!(table, "<td class=\"text bad\">{}</td></tr>", escape(&row.remark));
    }
    table + html::CLOSE
}
