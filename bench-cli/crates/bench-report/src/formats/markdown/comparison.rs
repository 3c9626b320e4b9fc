//! The differences between sweeps in Markdown.

use std::fmt::Write as _;

use bench_analysis::advice::describe::describe;
use bench_analysis::conclusions::combined::Combined;
use bench_evidence::output::sheet::Sheet;

use super::escape;
use crate::plot::Selection;
use crate::plot::rename::{self, Rename};
use crate::sentences::fitted_lines;
use crate::sentences::standings::Overview;
use crate::tables::comparison::{Comparison, NUMBERS, Shown, cells};
use crate::tables::ranking;

/// Formats the comparisons as Markdown, for a README or a pull request.
pub fn markdown(comparisons: &[Comparison<'_>], shown: Shown) -> String {
    let mut text = String::new();
    for comparison in comparisons {
        let mut sheet = Sheet::new(&comparison.columns());
        sheet.numbers = NUMBERS;
        sheet.rows = comparison
            .shown(shown)
            .map(|one| cells(one).to_vec())
            .collect();
        let (title, ratios) = (
            escape(&comparison.title()),
            super::list(&comparison.ratios()),
        );
        let (table, legend) = (super::table(&sheet), comparison.legend(shown));
        let _ = write!(text, "### {title}\n\n{ratios}{table}\n{legend}\n\n");
    }
    text.truncate(text.trim_end().len());
    text.push('\n');
    text
}

impl Overview<'_> {
    /// Formats the overview as Markdown. Omits commands, whose paths mean nothing on another machine.
    pub fn markdown(&self) -> String {
        let unfinished = self
            .unfinished
            .iter()
            .map(|one| format!("**{}**\n\n", escape(&one.sentence())));
        unfinished.collect::<String>() + &sections_markdown(&self.sections(describe))
    }
}

/// Formats headings, each with its lines, as Markdown.
pub fn sections_markdown(sections: &[(String, Vec<String>)]) -> String {
    let section = |(heading, lines): &(String, Vec<String>)| {
        format!("### {}\n\n{}", escape(heading), super::list(lines))
    };
    sections.iter().map(section).collect()
}

/// Formats the paragraph that explains the steady state. Empty if no series has its line.
pub fn slope_to_quote(selection: &Selection<'_>) -> String {
    let sentence = fitted_lines::on_steady_state(selection);
    sentence
        .map(|sentence| format!("{}\n\n", escape(&sentence)))
        .unwrap_or_default()
}

/// Formats each sweep at its own answer, with a table for each scenario and set of limits.
pub fn rankings(combined: &Combined<'_>) -> String {
    let mut text = String::new();
    for ranking in combined.rankings() {
        let _ = writeln!(text, "### {}\n", escape(&ranking::heading(&ranking)));
        let _ = writeln!(text, "{}", super::table(&ranking::sheet(&ranking)));
        text.push_str(&super::list(&ranking::winners(&ranking)));
    }
    text
}

/// Formats one table for a post: each series at its answer, for each set of limits and each scenario.
pub fn designs(combined: &Combined<'_>, selection: &Selection<'_>, renames: &[Rename]) -> String {
    let rankings = combined.rankings_of_series();
    let mut sheet = ranking::joined(&rankings);
    let entries = rankings.iter().flat_map(|ranking| &ranking.entries);
    for (row, entry) in sheet.rows.iter_mut().zip(entries) {
        for cell in &mut row[..2] {
            *cell = rename::name(renames, cell);
        }
        // The row has the name that the figure gives its series.
        if let Some(name) = entry
            .runs
            .first()
            .and_then(|record| selection.name_of(record))
        {
            name.clone_into(&mut row[0]);
        }
    }
    super::table(&sheet)
}
