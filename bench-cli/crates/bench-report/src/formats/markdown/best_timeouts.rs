//! The tables of best timeouts as Markdown.

use bench_analysis::conclusions::best_timeouts::BestTimeouts;

use super::{escape, table};
use crate::plot::rename::Rename;
use crate::tables::best_timeouts::{legend, sheet};

pub fn render(tables: &[BestTimeouts], renames: &[Rename]) -> String {
    let mut paragraphs = Vec::new();
    for best in tables {
        paragraphs.push(table(&sheet(best, renames)));
        paragraphs.extend(legend(best).map(|legend| escape(&legend) + "\n"));
    }
    paragraphs.join("\n")
}
