//! A comparison on a terminal: the table of differences, the verdict, and then what that table does not show.

use bench_analysis::advice::Assessed;
use bench_analysis::advice::describe::describe;
use bench_evidence::outln;
use bench_evidence::output::terminal;
use bench_evidence::output::wrap::wrapped;
use bench_report::formats::terminal::{self as text, comparison};
use bench_report::sentences::standings::Overview;

use super::report::Report;
use crate::cli::gate;
use crate::cli::output::{fit_notes, prose_width, width};

/// The number of lines after which the first has left a small terminal.
const SCREEN_LINES: usize = 20;

/// Prints the comparison. If the verdicts would scroll out of sight, returns them instead, to be printed last.
pub(super) fn print(report: &Report<'_, '_>) -> Option<String> {
    let overview = Overview {
        comparisons: &report.comparisons(),
        standings: &report.listed_standings(),
        unfinished: report.listed_unfinished(),
    };
    let verdicts = report.gate_answers(gate::text) + &lines(&report.verdicts());

    let differences = differences(report);
    let has_table = !differences.is_empty();
    let rankings = rankings(report, overview, has_table);
    let [first, last] = if has_table {
        [differences, rankings]
    } else {
        report.args.place_designs(rankings)
    };

    let unfinished = Overview {
        standings: &[],
        ..overview
    };
    let details = paragraphs(&[
        unfinished.text(describe, prose_width()),
        tests(report, overview),
        comparison::sections_text(&report.size_sections(), prose_width()),
        fits(report),
        best_configurations(report, overview, has_table),
        last,
        lines(&report.failed),
    ]);

    let whole = paragraphs(&[&first, &verdicts, &details]);
    if terminal::columns().is_some() && whole.lines().count() > SCREEN_LINES && !verdicts.is_empty()
    {
        outln!("{}", paragraphs(&[&first, &details]));
        return Some(verdicts);
    }
    outln!("{whole}");
    None
}

fn differences(report: &Report<'_, '_>) -> String {
    let mut tables = Vec::new();
    for later in &report.later {
        if later.has_comparable_rows && !report.args.are_versions {
            tables.push(text::lines::differences(
                report.combined,
                &report.selection,
                later.index,
                report.args.all,
                width(),
            ));
        }
    }
    paragraphs(&tables)
}

fn fits(report: &Report<'_, '_>) -> String {
    let sweeps = report.sweeps.in_folders(report.combined);
    text::fits::render(&report.selection, width())
        + &fit_notes::slope_remark_as_text(&report.selection, &sweeps)
}

fn best_configurations(report: &Report<'_, '_>, overview: Overview<'_>, has_table: bool) -> String {
    let standings = Overview {
        unfinished: &[],
        ..overview
    };
    // Their means would seem to contradict the table's medians.
    if has_table && !report.args.all {
        standings.text(Assessed::configuration, prose_width())
    } else {
        standings.text(describe, prose_width())
    }
}

/// Formats the tests of significance. The log of a gate gets their intervals too.
fn tests(report: &Report<'_, '_>, overview: Overview<'_>) -> String {
    let comparisons = overview.comparisons;
    if report.args.all || report.args.fail_on_regression {
        return comparison::text(comparisons, report.args.shown(), prose_width());
    }
    comparisons
        .iter()
        .map(|tested| comparison::in_brief(tested, prose_width()))
        .collect()
}

/// Formats each sweep at its best configuration, unless the table of differences and the overview say as much.
fn rankings(report: &Report<'_, '_>, overview: Overview<'_>, has_table: bool) -> String {
    let mut rankings = if report.shows_designs() {
        report.combined.rankings()
    } else {
        Vec::new()
    };
    if has_table && !report.args.all {
        let with_standings = overview
            .standings
            .iter()
            .filter(|standings| !standings.is_empty())
            .count();
        if with_standings + 1 == report.sweeps.labels.len() {
            return String::new();
        }
        rankings.retain(|ranking| {
            ranking
                .entries
                .iter()
                .any(|entry| entry.sweep != ranking.entries[0].sweep)
        });
    }
    let best_timeouts = report.combined.best_timeouts();
    let wants_figures = !report.draws || report.args.all || report.args.are_versions;
    if wants_figures || rankings.is_empty() || best_timeouts.is_empty() {
        comparison::rankings(&rankings, width())
    } else {
        comparison::best_timeouts(&best_timeouts, width())
    }
}

/// Puts each sentence on a line of its own.
fn lines(sentences: &[String]) -> String {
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
