//! Renders rows in one step, for the unit tests. All lines are fitted to all runs.

use std::path::Path;

use bench_analysis::{Conclusions, Series, SweepRuns, View, conclude};
use bench_data::record::RunRecord;
use bench_data::spec::{FitRange, Limits};
use bench_data::stats::median::Spread;
use bench_runner::output::sheet::Sheet;

use crate::block::Block;
use crate::formats::{data, html, markdown, terminal};
use crate::plot::Recommended;
use crate::sentences::findings::{self, Answer};
use crate::sentences::next_steps::Described;
use crate::tables::{self};
use crate::{Sweep, SweepReport};

fn of_series<'a>(series: &[Series<'a>], limits: &[Limits]) -> Conclusions<'a> {
    Conclusions::from_series(series.to_vec(), FitRange::ALL, limits)
}

fn of_rows(sweep: Sweep<'_>, render: impl FnOnce(&Conclusions<'_>) -> String) -> String {
    render(&conclude(
        &SweepRuns::from_rows(sweep.records),
        sweep.view(Some(FitRange::ALL)),
    ))
}

/// Formats the short summary for a terminal of `width` columns.
pub(crate) fn brief_text(sweep: Sweep<'_>, directory: &Path, width: usize) -> String {
    of_rows(sweep, |conclusions| {
        terminal::short::render(conclusions, directory, width)
    })
}

/// Formats the tables of a sweep for a terminal of `width` columns.
pub(crate) fn summary_text(sweep: Sweep<'_>, directory: &Path, width: usize) -> String {
    of_rows(sweep, |conclusions| {
        terminal::full::render(conclusions, directory, width)
    })
}

/// Builds a row for each series and x value.
pub(crate) fn points(
    series: &[Series<'_>],
    limits: &[Limits],
    format_metric: fn(Option<Spread>, usize) -> String,
) -> Sheet {
    tables::medians::medians(&of_series(series, limits), format_metric)
}

/// Renders `summary.csv`: the medians of each configuration, and the Pareto fronts that it is on.
pub(crate) fn summary_csv(records: &[RunRecord]) -> anyhow::Result<String> {
    data::configurations(&conclude(&SweepRuns::from_rows(records), View::new(&[])))
}

/// Returns an answer for each of `limits` and each combination of settings.
pub(crate) fn answers(
    series: &[Series<'_>],
    limits: &[Limits],
    sweep: Option<Described<'_>>,
) -> Vec<Answer> {
    let conclusions = of_series(series, limits);
    let mut sections = findings::all(&conclusions, sweep);
    for (section, answer) in sections.iter_mut().zip(conclusions.answers()) {
        section.findings.insert(0, Block::new(&answer).headline());
    }
    sections
}

/// Renders `summary.md`.
pub(crate) fn summary(sweep: Sweep<'_>) -> String {
    summary_with(sweep, None)
}

/// Renders `summary.md`, with `first` before the other recommendations.
pub(crate) fn summary_with(sweep: Sweep<'_>, first: Option<&Answer>) -> String {
    of_rows(sweep, |conclusions| {
        markdown::summary::render(conclusions, first)
    })
}

/// Renders `report.html`.
pub(crate) fn page(report: &SweepReport<'_>) -> String {
    page_with(report, None)
}

/// Renders `report.html`, with `answer` before the other recommendations.
pub(crate) fn page_with(report: &SweepReport<'_>, answer: Option<&Answer>) -> String {
    of_rows(report.sweep, |conclusions| {
        html::report::render(report, conclusions, answer)
    })
}

impl Recommended {
    /// Returns the same recommendations as the report: one per set of limits and combination of settings.
    pub(crate) fn all(series: &[Series<'_>], limits: &[Limits]) -> Vec<Recommended> {
        Recommended::from_conclusions(&of_series(series, limits), series)
    }
}
