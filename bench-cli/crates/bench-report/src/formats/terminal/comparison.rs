//! The differences between sweeps for a terminal.

use std::fmt::Write as _;

use bench_analysis::advice::Assessed;
use bench_analysis::conclusions::best_timeouts::BestTimeouts;
use bench_analysis::conclusions::ranking::Ranking;
use bench_evidence::output::sheet::Sheet;
use bench_evidence::output::wrap::wrapped;

use super::WIDEST;
use crate::sentences::standings::Overview;
use crate::tables::best_timeouts;
use crate::tables::comparison::{CHANGE, COLUMNS, Comparison, NUMBERS, Shown, cells};
use crate::tables::ranking;

/// Formats the comparisons for a terminal of `width` columns.
pub fn text(comparisons: &[Comparison<'_>], shown: Shown, width: usize) -> String {
    let mut text = String::new();
    for comparison in comparisons {
        text.push_str(&wrapped(&comparison.title(), width));
        for line in comparison.ratios() {
            text.push_str(&wrapped(&format!("  {line}"), width));
        }
        let table = table(comparison, shown, width.min(WIDEST));
        let _ = writeln!(text, "\n{table}");
        let _ = writeln!(text, "{}", wrapped(&comparison.legend(shown), width));
    }
    text
}

/// Formats the outcome of the tests without their table: the change over all x, and any other that is significant.
pub fn in_brief(comparison: &Comparison<'_>, width: usize) -> String {
    let mut lines = comparison.ratios();
    lines.extend(comparison.further_ratios());
    // Sweeps are often named after their only series.
    let repeated_title = format!("{}: ", comparison.title());
    let lines = lines
        .iter()
        .map(|line| line.trim_prefix(&repeated_title).to_owned())
        .collect();

    let heading = format!(
        "On average, {} (compare --all shows the tests)",
        comparison.title()
    );
    sections_text(&[(heading, lines)], width)
}

/// Formats one row per difference, grouped by series. If the names of the sweeps make the table too wide,
/// their columns are titled `first` and `other`. If that is not enough, the intervals get a line of their own.
pub(crate) fn table(comparison: &Comparison<'_>, shown: Shown, width: usize) -> String {
    /// A name of this length takes hardly more room than the values below it.
    const SHORT_NAME: usize = 8;
    let is_short = [comparison.first, comparison.other]
        .iter()
        .all(|name| name.chars().count() <= SHORT_NAME);
    let fits = |table: &String| is_whole(table, width);
    let keeps_names = is_short || fits(&rows(comparison, shown, usize::MAX, " ("));
    let unnamed = Comparison {
        first: "first",
        other: "other",
        ..*comparison
    };
    let comparison = if keeps_names { comparison } else { &unnamed };
    Some(rows(comparison, shown, width, " ("))
        .filter(fits)
        .unwrap_or_else(|| rows(comparison, shown, width, "\n("))
}

/// Returns whether `table` fits `width` without having been split, which would part the verdicts from their rows.
pub(crate) fn is_whole(table: &str, width: usize) -> bool {
    let rules = table.lines().filter(|line| line.starts_with('─')).count();
    rules == 1 && table.lines().all(|line| line.chars().count() <= width)
}

/// Formats the table. `bracket` opens the interval after a change.
fn rows(comparison: &Comparison<'_>, shown: Shown, width: usize, bracket: &str) -> String {
    let mut sheet = Sheet::new(&comparison.columns()[1..]);
    sheet.numbers = NUMBERS.start - 1..NUMBERS.end - 1;
    let mut names = Vec::new();
    for difference in comparison.shown(shown) {
        if names.last() != Some(&&difference.series) {
            names.push(&difference.series);
            // An empty row is a placeholder, replaced below by the name of the series.
            sheet.rows.push(vec![String::new(); COLUMNS - 1]);
        }
        let mut cells = cells(difference);
        cells[CHANGE] = cells[CHANGE].replace(" (", bracket);
        sheet.rows.push(cells[1..].to_vec());
    }
    // The interval tells whether a change is significant, too.
    if !is_whole(&sheet.text(COLUMNS - 2, width), width) {
        sheet.remove("p");
        sheet.numbers.end -= 1;
    }
    let mut names = names.into_iter().map(|name| wrapped(name, width));
    let line = |line: &str| match line {
        "" => names.next().unwrap_or_default(),
        line => format!("{line}\n"),
    };
    sheet
        .text(sheet.header.len() - 1, width)
        .lines()
        .map(line)
        .collect::<String>()
        .trim_end()
        .to_owned()
}

impl Overview<'_> {
    /// Formats the overview for a terminal of `width` columns, with `describe` for the best configurations. Empty if there is
    /// nothing to say.
    pub fn text(&self, describe: fn(&Assessed) -> String, width: usize) -> String {
        let mut text = String::new();
        for unfinished in self.unfinished {
            text.push_str(&wrapped(
                &format!("{} To finish it:", unfinished.sentence()),
                width,
            ));
            let _ = writeln!(text, "  {}\n", unfinished.command);
        }
        text + &sections_text(&self.sections(describe), width)
    }
}

/// Formats headings, each with its lines, for a terminal of `width` columns.
pub fn sections_text(sections: &[(String, Vec<String>)], width: usize) -> String {
    let mut text = String::new();
    for (heading, lines) in sections {
        text.push_str(&wrapped(&format!("{heading}:"), width));
        text.extend(
            lines
                .iter()
                .map(|line| wrapped(&format!("  {line}"), width)),
        );
        text.push('\n');
    }
    text
}

/// Formats each sweep at its own answer, with a table for each scenario and set of limits.
pub fn rankings(rankings: &[Ranking<'_>], width: usize) -> String {
    let mut text = String::new();
    for ranking in rankings {
        text.push_str(&wrapped(&format!("{}:", ranking::heading(ranking)), width));
        let _ = writeln!(text, "{}", ranking::sheet(ranking).text(1, width));
        text.extend(
            ranking::winners(ranking)
                .iter()
                .map(|line| wrapped(line, width)),
        );
        text.push('\n');
    }
    text
}

/// Formats the best timeout of each design at each setting.
pub fn best_timeouts(tables: &[BestTimeouts], width: usize) -> String {
    let mut text = String::new();
    for table in tables {
        let _ = writeln!(text, "{}", best_timeouts::sheet(table, &[]).text(0, width));
        text.extend(best_timeouts::legend(table).map(|legend| wrapped(&legend, width)));
        text.push('\n');
    }
    text
}
