//! What a longer timeout costs and saves: latency with its fitted lines, beside the messages per operation.

mod coincidence;
mod facet_figure;
mod facet_layout;
mod facets;
mod grid;
mod group;
mod notes;
mod scale;
pub(super) mod several;
mod single;
#[cfg(test)]
mod tests;

use anyhow::ensure;
use bench_analysis::Series;
use bench_data::record::{Metric, Quantile, RunRecord};
use bench_harness::plural::enumeration;

use super::fitted::Lines;
use super::layout::capitalized;
use super::levels::Levels;
use super::page::Page;
use super::palette::Palette;
use super::{PlotInput, axes, side_by_side};

/// The width of the contents in pixels, at which a README shows the plot unscaled.
pub(super) const WIDE: i32 = 784;
/// The width for a phone.
pub(super) const NARROW: i32 = 360;
/// In a narrower column, the charts are stacked.
pub(super) const MIN_SIDE_BY_SIDE: i32 = 600;

/// The height in pixels of a chart that has a figure to itself.
const LONE_CHART_HEIGHT: i32 = 420;

/// The charts that a figure may have. The user's choice of metrics can leave out more.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Charts {
    Latencies,
    All,
}

impl Charts {
    fn costs(self, page: Page) -> Vec<Metric> {
        match self {
            Charts::Latencies => Vec::new(),
            Charts::All => page.metrics.costs(),
        }
    }
}

/// Returns whether a series has latencies and messages at several values of a numeric parameter.
pub(super) fn applies(series: &[Series<'_>]) -> bool {
    !side_by_side::applies(series) && series.iter().any(has_trade_off)
}

fn has_trade_off(series: &Series<'_>) -> bool {
    let xs: Vec<f64> = series
        .runs(RunRecord::msgs_per_op)
        .map(|(at, _)| at.0)
        .collect();
    let has_latency = Quantile::ALL
        .into_iter()
        .any(|quantile| !series.points(quantile).is_empty());
    has_latency && xs.iter().any(|x| *x != xs[0])
}

pub(super) fn draw(content: PlotInput<'_>) -> anyhow::Result<String> {
    let conclusions = content.conclusions();
    let lines = Lines {
        curves: conclusions.curves(),
        levels: &Levels::default(),
        palette: &Palette::default(),
    };
    render(content, lines, WIDE)
}

/// Draws the plot as SVG.
///
/// # Errors
/// If the plot does not [apply](applies).
pub(super) fn render(
    content: PlotInput<'_>,
    lines: Lines<'_>,
    screen_width: i32,
) -> anyhow::Result<String> {
    ensure!(
        applies(content.series),
        "trade-off needs latencies and messages at two or more values of a numeric parameter; try --plot frontier"
    );
    render_charts(content, lines, Charts::All, screen_width)
}

/// Draws the `charts`. Colours tell apart the latencies of a sweep's only series, and otherwise the series.
///
/// # Errors
/// If no run is ok.
pub(super) fn render_charts(
    content: PlotInput<'_>,
    lines: Lines<'_>,
    charts: Charts,
    screen_width: i32,
) -> anyhow::Result<String> {
    let is_only_series = content.series.len() == 1 && !lines.palette.has_hidden_series();
    if is_only_series && content.page.metrics.has_latency() && charts.costs(content.page).len() <= 1
    {
        single::render(content, lines, charts, screen_width)
    } else {
        several::render(content, lines, charts, screen_width)
    }
}

/// Returns the title of a figure that shows these `metrics`.
fn title(series: &[Series<'_>], metrics: &[Metric]) -> String {
    let (latencies, costs): (Vec<Metric>, Vec<Metric>) =
        metrics.iter().partition(|metric| metric.is_latency());
    let mut subjects = match latencies[..] {
        [] => Vec::new(),
        [only @ (Metric::P50 | Metric::SteadyP50 | Metric::Max)]
        | [only @ Metric::P50, Metric::SteadyP50]
            if costs.is_empty() =>
        {
            vec![only.noun().to_owned()]
        }
        _ => vec!["latency".to_owned()],
    };
    subjects.extend(
        costs
            .into_iter()
            .map(|cost| axes::cost_subject(cost).to_lowercase()),
    );
    let subject = capitalized(&enumeration(&subjects));
    format!(
        "{subject} against {}",
        axes::parameter_name(&series[0].axis)
    )
}
