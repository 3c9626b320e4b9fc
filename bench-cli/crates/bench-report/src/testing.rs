//! Renders rows in one step, for the unit tests. All lines are fitted to all runs.

use std::path::Path;
use std::time::Duration;

use bench_analysis::{Conclusions, Series, SweepRuns, View, conclude};
use bench_data::examples::with_nodes;
use bench_data::record::RunRecord;
use bench_data::spec::{FitRange, Limits};
use bench_data::stats::median::Spread;
use bench_evidence::output::sheet::Sheet;
use node::StrategyKind;

use crate::block::Block;
use crate::formats::{data, html, markdown, terminal};
use crate::plot::page::Page;
use crate::plot::{Choices, Recommended, Selection};
use crate::sentences::findings::{self, RecommendationText};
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
) -> Vec<RecommendationText> {
    let conclusions = of_series(series, limits);
    let mut sections = findings::all(&conclusions, sweep);
    for (section, answer) in sections.iter_mut().zip(conclusions.answers()) {
        section.findings.insert(0, Block::new(&answer).headline());
    }
    sections
}

/// Renders `summary.md`.
pub(crate) fn summary(sweep: Sweep<'_>) -> String {
    of_rows(sweep, |conclusions| {
        markdown::summary::render(conclusions, None)
    })
}

/// Renders `report.html`.
pub(crate) fn page(report: &SweepReport<'_>) -> String {
    of_rows(report.sweep, |conclusions| {
        html::report::render(report, conclusions)
    })
}

/// Returns three runs at 400, 800 and 1200 ms for each combination. The tree is slower in larger clusters, and its steady
/// state is then steeper than its median.
pub(crate) fn grid(
    strategies: &[StrategyKind],
    node_counts: &[usize],
    latencies_ms: &[u64],
) -> Vec<RunRecord> {
    let mut records = Vec::new();
    for &strategy in strategies {
        for &nodes in node_counts {
            let hops = if strategy == StrategyKind::Tree {
                nodes.isqrt() as u64
            } else {
                1
            };
            for (&latency_ms, timeout_ms) in latencies_ms
                .iter()
                .flat_map(|latency| [400, 800, 1200].map(|ms| (latency, ms)))
            {
                records.extend((1..=3).map(|repetition| {
                    let median_ms =
                        (2 * hops - 1) * timeout_ms / 2 + latency_ms + 7 * u64::from(repetition);
                    let steady_ms = if hops > 3 {
                        median_ms * 21 / 20
                    } else {
                        median_ms
                    };
                    let mut record = with_nodes(nodes, timeout_ms, repetition);
                    record.run.strategy = Some(strategy);
                    record.run.settings.latency.mean = Duration::from_millis(latency_ms);
                    record.run.settings.time_limit = Duration::from_secs(60);
                    record.metrics_mut().steady_p50 = Some(Duration::from_millis(steady_ms));
                    let stable = record.stable_mut();
                    stable.p50 = Some(Duration::from_millis(median_ms));
                    [stable.p95, stable.p99, stable.max] =
                        [Some(Duration::from_millis(median_ms * 3 / 2)); 3];
                    record
                }));
            }
        }
    }
    records
}

/// Calls `render` with the selection of `records` for `page`.
pub(crate) fn with_selection<T>(
    records: &[RunRecord],
    page: Page,
    render: impl FnOnce(&Selection<'_>) -> T,
) -> T {
    let runs = SweepRuns::from_rows(records);
    let conclusions = conclude(&runs, View::new(&[]));
    render(
        &Selection::new(
            &conclusions,
            Choices {
                page,
                ..Choices::ALL
            },
        )
        .unwrap(),
    )
}

impl Recommended {
    /// Returns the same recommendations as the report: one per set of limits and combination of settings.
    pub(crate) fn all(series: &[Series<'_>], limits: &[Limits]) -> Vec<Recommended> {
        Recommended::from_conclusions(&of_series(series, limits), series)
    }
}
