//! The differences between sweeps as tables, for a terminal and in Markdown.

use std::fmt::Write as _;
use std::ops::Range;

use bench_sweep::analysis::compare::{Conclusion, Difference};
use bench_test::output::sheet::Sheet;
use bench_test::output::wrap::wrapped;

use super::sentences::{is_negligible, sample_sizes, verdict};
use super::{Comparison, Shown};
use crate::brief::WIDEST;
use crate::markdown::{self, escape};

impl Comparison<'_> {
    /// Returns the legend of the table, which says how many differences are hidden.
    fn legend(&self, shown: Shown) -> String {
        let mut text = "Means; in brackets, the confidence interval of the difference.".to_owned();
        let hidden = self.differences.len() - self.shown(shown).count();
        if hidden > 0 {
            let _ = write!(text, " --all shows {hidden} more.");
        }
        text
    }

    fn columns(&self) -> [&str; COLUMNS] {
        ["series", self.axis, "", self.first, self.other, "difference", "p", "verdict"]
    }
}

const COLUMNS: usize = 8;
/// The index of the column `difference`.
const CHANGE: usize = 5;
/// The end of an interval above which its digits say nothing.
const MAX_SHOWN_CHANGE: f64 = 1e4;
/// The indices of the numeric columns, which are aligned right.
const NUMBERS: Range<usize> = 3..7;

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

/// Formats one row per difference, grouped by series. If the names of the sweeps make the table too wide,
/// their columns are titled `first` and `other`. If that is not enough, the intervals get a line of their own.
pub(super) fn table(comparison: &Comparison<'_>, shown: Shown, width: usize) -> String {
    /// A name of this length takes hardly more room than the values below it.
    const SHORT_NAME: usize = 8;
    let is_short = [comparison.first, comparison.other].iter().all(|name| name.chars().count() <= SHORT_NAME);
    let fits = |table: &String| is_whole(table, width);
    let keeps_names = is_short || fits(&rows(comparison, shown, usize::MAX, " ("));
    let unnamed = Comparison { first: "first", other: "other", ..*comparison };
    let comparison = if keeps_names { comparison } else { &unnamed };
    Some(rows(comparison, shown, width, " ("))
        .filter(fits)
        .unwrap_or_else(|| rows(comparison, shown, width, "\n("))
}

/// Returns whether `table` fits `width` without having been split, which would part the verdicts from their rows.
pub(super) fn is_whole(table: &str, width: usize) -> bool {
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
    sheet.text(sheet.header.len() - 1, width).lines().map(line).collect::<String>().trim_end().to_owned()
}

/// Formats the comparisons as Markdown, for a README or a pull request.
pub fn markdown(comparisons: &[Comparison<'_>], shown: Shown) -> String {
    let mut text = String::new();
    for comparison in comparisons {
        let mut sheet = Sheet::new(&comparison.columns());
        sheet.numbers = NUMBERS;
        sheet.rows = comparison.shown(shown).map(|one| cells(one).to_vec()).collect();
        let (title, ratios) = (escape(&comparison.title()), markdown::list(&comparison.ratios()));
        let (table, legend) = (markdown::table(&sheet), comparison.legend(shown));
        let _ = write!(text, "### {title}\n\n{ratios}{table}\n{legend}\n\n");
    }
    text.truncate(text.trim_end().len());
    text.push('\n');
    text
}

fn cells(difference: &Difference) -> [String; COLUMNS] {
    let shown = |mean: f64| difference.figure.show(mean);
    let interval = difference.interval();
    let decimals = usize::from(interval.is_none_or(|(low, high)| high - low < 0.2));
    let percent = |change: f64| match change {
        ..MAX_SHOWN_CHANGE => format!("{:+.decimals$}", change * 100.0),
        _ => "∞".to_owned(),
    };
    let interval =
        interval.map(|(low, high)| format!(" ({} to {})", percent(low), percent(high))).unwrap_or_default();
    let role = if difference.is_primary() { "" } else { " (not gated)" };
    [
        difference.series.clone(),
        difference.x.map_or_else(|| "all".to_owned(), |x| x.to_string()),
        difference.figure.label().to_owned(),
        difference.means.map(|(first, _)| shown(first)).unwrap_or_default(),
        difference.means.map(|(_, second)| shown(second)).unwrap_or_default(),
        format!("{:+.decimals$} %{interval}", difference.relative * 100.0),
        difference.p.map_or_else(|| "–".to_owned(), format_p_value),
        match difference.conclusion {
            Conclusion::NotSignificant if is_negligible(difference) => format!("within the threshold{role}"),
            Conclusion::NotSignificant if difference.is_primary() => {
                format!("{} ({})", verdict(difference), sample_sizes(difference.runs))
            }
            _ => format!("{}{role}", verdict(difference)),
        },
    ]
}

fn format_p_value(p: f64) -> String {
    if p < 0.001 { "< 0.001".to_owned() } else { format!("{p:.3}") }
}
