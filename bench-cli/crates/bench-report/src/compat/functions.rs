//! Functions of earlier releases, which take only rows. They draw their own conclusions, with lines through all runs.

use std::path::Path;

use bench_runner::output::sheet::Sheet;
use bench_sweep::analysis::{Conclusions, FitRange, Series, SweepRuns, View, conclude};
use bench_sweep::record::RunRecord;
use bench_sweep::spec::Limits;
use bench_sweep::stats::median::Spread;

use crate::block::Block;
use crate::formats::{data, html, markdown, terminal};
use crate::plot::Recommended;
use crate::sentences::findings::{self, Answer};
use crate::sentences::next_steps::Described;
use crate::tables::{self, Part};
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
pub fn brief_text(sweep: Sweep<'_>, directory: &Path, width: usize) -> String {
    of_rows(sweep, |conclusions| {
        terminal::short::render(conclusions, directory, width)
    })
}

/// Formats the tables of a sweep for a terminal of `width` columns.
pub fn summary_text(sweep: Sweep<'_>, directory: &Path, width: usize) -> String {
    of_rows(sweep, |conclusions| {
        terminal::full::render(conclusions, directory, width)
    })
}

/// Builds the tables of a sweep.
pub fn parts(series: &[Series<'_>], limits: &[Limits]) -> Vec<Part> {
    tables::all(&of_series(series, limits))
}

/// Builds a row for each series and x value.
pub fn points(
    series: &[Series<'_>],
    limits: &[Limits],
    format_metric: fn(Option<Spread>, usize) -> String,
) -> Sheet {
    tables::medians::medians(&of_series(series, limits), format_metric)
}

/// Builds the table of the share of the variance that each parameter explains.
pub fn effects(series: &[Series<'_>]) -> Option<Sheet> {
    tables::effects::effects_table(&of_series(series, &[]))
}

/// Builds the table of linear fits, one row per series and quantile.
pub fn fits_sheet(series: &[Series<'_>]) -> Sheet {
    tables::fits::fit_table(&of_series(series, &[]))
}

/// Renders `fits.csv`. Returns `None` if there are no lines.
pub fn fits_csv(series: &[Series<'_>]) -> anyhow::Result<Option<String>> {
    data::fitted_lines(&of_series(series, &[]))
}

/// Renders `summary.csv`: the medians of each configuration, and the Pareto fronts that it is on.
pub fn summary_csv(records: &[RunRecord]) -> anyhow::Result<String> {
    data::configurations(&conclude(&SweepRuns::from_rows(records), View::new(&[])))
}

/// Returns an answer for each of `limits` and each combination of settings.
pub fn answers(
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
pub fn summary(sweep: Sweep<'_>) -> String {
    summary_with(sweep, None)
}

/// Renders `summary.md`, with `first` before the other recommendations.
pub fn summary_with(sweep: Sweep<'_>, first: Option<&Answer>) -> String {
    of_rows(sweep, |conclusions| {
        markdown::summary::render(conclusions, first)
    })
}

/// Renders `report.html`.
pub fn page(report: &SweepReport<'_>) -> String {
    page_with(report, None)
}

/// Renders `report.html`, with `answer` before the other recommendations.
pub fn page_with(report: &SweepReport<'_>, answer: Option<&Answer>) -> String {
    of_rows(report.sweep, |conclusions| {
        html::report::render(report, conclusions, answer)
    })
}

impl Recommended {
    /// Returns the same recommendations as the report: one per set of limits and combination of settings.
    pub fn all(series: &[Series<'_>], limits: &[Limits]) -> Vec<Recommended> {
        Recommended::from_conclusions(&of_series(series, limits), series)
    }
}
