//! Functions of earlier releases, which draw their own conclusions, with lines through all runs. The modules re-export
//! them under their old names. Do not call them from this workspace, and do not add new ones.

use std::path::Path;

use bench_sweep::analysis::{Conclusions, FitRange, Series, View, conclude};
use bench_sweep::record::RunRecord;
use bench_sweep::spec::Limits;
use bench_sweep::stats::median::Spread;
use bench_test::output::sheet::Sheet;

use crate::advice::{Answer, Described};
use crate::plot::{Content, Recommended, heat_map, latency};
use crate::summary::Part;
use crate::{Sweep, SweepReport, advice, brief, data, markdown, page, summary};

fn of_series<'a>(series: &[Series<'a>], limits: &[Limits]) -> Conclusions<'a> {
    Conclusions::from_series(series.to_vec(), FitRange::ALL, limits)
}

/// Formats the short summary for a terminal of `width` columns; see [`brief::render`].
pub fn brief_text(sweep: Sweep<'_>, directory: &Path, width: usize) -> String {
    brief::render(&sweep.conclude(FitRange::ALL), directory, width)
}

/// Formats the tables of a sweep for a terminal of `width` columns; see [`summary::render`].
pub fn summary_text(sweep: Sweep<'_>, directory: &Path, width: usize) -> String {
    summary::render(&sweep.conclude(FitRange::ALL), directory, width)
}

/// Builds the tables of a sweep; see [`summary::tables`].
pub fn parts(series: &[Series<'_>], limits: &[Limits]) -> Vec<Part> {
    summary::tables(&of_series(series, limits))
}

/// Builds a row for each series and x value; see [`summary::medians`].
pub fn points(
    series: &[Series<'_>],
    limits: &[Limits],
    format_metric: fn(Option<Spread>, usize) -> String,
) -> Sheet {
    summary::medians(&of_series(series, limits), format_metric)
}

/// Builds the table of the share of the variance that each parameter explains; see [`summary::effects_table`].
pub fn effects(series: &[Series<'_>]) -> Option<Sheet> {
    summary::effects_table(&of_series(series, &[]))
}

/// Builds the table of linear fits, one row per series and quantile.
pub fn fits_sheet(series: &[Series<'_>]) -> Sheet {
    summary::fit_table(&of_series(series, &[]))
}

/// Renders `fits.csv`. Returns `None` if there are no lines.
pub fn fits_csv(series: &[Series<'_>]) -> anyhow::Result<Option<String>> {
    data::fitted_lines(&of_series(series, &[]))
}

/// Renders `summary.csv`: the medians of each configuration, and the Pareto fronts that it is on.
pub fn summary_csv(records: &[RunRecord]) -> anyhow::Result<String> {
    data::configurations(&conclude(records, View::new(&[])))
}

/// Returns an answer for each of `limits` and each combination of settings; see [`advice::all`].
pub fn answers(series: &[Series<'_>], limits: &[Limits], sweep: Option<Described<'_>>) -> Vec<Answer> {
    advice::all(&of_series(series, limits), sweep)
}

/// Renders `summary.md`.
pub fn summary(sweep: Sweep<'_>) -> String {
    summary_with(sweep, None)
}

/// Renders `summary.md`, with `first` before the other recommendations.
pub fn summary_with(sweep: Sweep<'_>, first: Option<&Answer>) -> String {
    markdown::render(&sweep.conclude(FitRange::ALL), first)
}

/// Renders `report.html`.
pub fn page(report: &SweepReport<'_>) -> String {
    page_with(report, None)
}

/// Renders `report.html`, with `answer` before the other recommendations.
pub fn page_with(report: &SweepReport<'_>, answer: Option<&Answer>) -> String {
    page::render(report, &report.sweep.conclude(FitRange::ALL), answer)
}

/// Draws latency with its fitted lines as SVG, with a panel per series, all on the same axes.
///
/// # Errors
/// If no run is ok.
pub fn latency_plot(content: Content<'_>) -> anyhow::Result<String> {
    latency::render(content, of_series(content.series, content.limits).curves())
}

pub(crate) fn heat_map_plot(content: Content<'_>) -> anyhow::Result<String> {
    heat_map::render(content, of_series(content.series, content.limits).curves())
}

impl Recommended {
    /// Returns the same recommendations as the report: one per set of limits and combination of settings.
    pub fn all(series: &[Series<'_>], limits: &[Limits]) -> Vec<Recommended> {
        Recommended::from_conclusions(&of_series(series, limits), series)
    }
}
