//! A comparison on a terminal: the table of differences, the verdict, and then what that table does not show.

use bench_analysis::advice::Assessed;
use bench_analysis::advice::describe::describe;
use bench_analysis::conclusions::combined::Combined;
use bench_report::formats::terminal::{self as text, comparison};
use bench_report::plot::{Choices, Selection};
use bench_report::sentences::standings::Overview;
use bench_report::tables::comparison::Shown;
use bench_runner::outln;
use bench_runner::output::terminal;
use bench_runner::output::wrap::wrapped;

use super::CompareArgs;
use crate::cli::output::{fit_notes, prose_width, width};
use crate::cli::sweeps::Sweeps;

/// The number of lines after which the first has left a small terminal.
const SCREEN_LINES: usize = 20;

pub(super) struct Screen<'s, 'a> {
    pub args: &'s CompareArgs,
    pub sweeps: &'s Sweeps,
    pub combined: &'s Combined<'a>,
    /// Whether the command draws a figure.
    pub draws: bool,
    /// The indices of the sweeps whose rows can stand beside those of the first.
    pub tabled: Vec<usize>,
    pub verdicts: String,
    pub overview: Overview<'s>,
    pub shown: Shown,
    /// The headings and lines on the size of the messages.
    pub sizes: &'s [(String, Vec<String>)],
    pub failed: &'s [String],
}

impl Screen<'_, '_> {
    /// Prints the comparison. If the verdicts would scroll out of sight, returns them instead, to be printed last.
    pub fn print(self) -> Option<String> {
        let differences = self.differences();
        let fits = self.fits();
        let has_table = !differences.is_empty();
        let [first, last] = if has_table {
            [differences, self.rankings(has_table)]
        } else {
            self.args.place_designs(self.rankings(has_table))
        };
        let unfinished = Overview {
            standings: &[],
            ..self.overview
        }
        .text(describe, prose_width());
        let best = self.best_configurations(has_table);
        let sizes = comparison::sections_text(self.sizes, prose_width());
        let details = paragraphs(&[
            &unfinished,
            &self.tests(),
            &sizes,
            &fits,
            &best,
            &last,
            &lines(self.failed),
        ]);

        let whole = paragraphs(&[&first, &self.verdicts, &details]);
        if terminal::columns().is_some()
            && whole.lines().count() > SCREEN_LINES
            && !self.verdicts.is_empty()
        {
            outln!("{}", paragraphs(&[&first, &details]));
            return Some(self.verdicts);
        }
        outln!("{whole}");
        None
    }

    fn differences(&self) -> String {
        let tables: Vec<String> = self
            .tabled
            .iter()
            .map(|&index| text::lines::differences(self.combined, index, self.args.all, width()))
            .collect();
        paragraphs(&tables)
    }

    fn fits(&self) -> String {
        let mut fits = text::lines::fits(self.combined, width());
        if let Ok(selection) = Selection::from_combined(self.combined, Choices::ALL) {
            fits += &fit_notes::slope_remark_as_text(
                &selection,
                &self.sweeps.in_folders(self.combined),
            );
        }
        fits
    }

    fn best_configurations(&self, has_table: bool) -> String {
        let standings = Overview {
            unfinished: &[],
            ..self.overview
        };
        // Their means would seem to contradict the table's medians.
        if has_table && !self.args.all {
            standings.text(Assessed::configuration, prose_width())
        } else {
            standings.text(describe, prose_width())
        }
    }

    /// Formats the tests of significance. The log of a gate gets their intervals too.
    fn tests(&self) -> String {
        let comparisons = self.overview.comparisons;
        if self.args.all || self.args.fail_on_regression {
            return comparison::text(comparisons, self.shown, prose_width());
        }
        comparisons
            .iter()
            .map(|tested| comparison::in_brief(tested, prose_width()))
            .collect()
    }

    /// Formats each sweep at its best configuration, unless the table of differences and the overview say as much.
    fn rankings(&self, has_table: bool) -> String {
        let mut rankings = if self.draws {
            self.combined.rankings()
        } else {
            Vec::new()
        };
        if has_table && !self.args.all {
            let with_standings = self
                .overview
                .standings
                .iter()
                .filter(|standings| !standings.is_empty())
                .count();
            if with_standings + 1 == self.sweeps.labels.len() {
                return String::new();
            }
            rankings.retain(|ranking| {
                ranking
                    .entries
                    .iter()
                    .any(|entry| entry.sweep != ranking.entries[0].sweep)
            });
        }
        comparison::rankings(&rankings, width())
    }
}

/// Puts each sentence on a line of its own.
pub(super) fn lines(sentences: &[String]) -> String {
    sentences
        .iter()
        .map(|sentence| wrapped(sentence, prose_width()))
        .collect()
}

/// Joins the texts that are not empty, with a blank line between them.
fn paragraphs(texts: &[impl AsRef<str>]) -> String {
    let trimmed = texts.iter().map(|text| text.as_ref().trim_matches('\n'));
    let filled: Vec<&str> = trimmed.filter(|text| !text.is_empty()).collect();
    filled.join("\n\n")
}
