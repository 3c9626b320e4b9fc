//! What a longer timeout costs and saves: latency with its fitted lines, beside the messages per operation.

mod caption;
mod coincidence;
mod grid;
mod group;
mod scale;
pub(super) mod several;
mod single;
#[cfg(test)]
mod tests;

use anyhow::ensure;
use bench_sweep::analysis::Series;
use bench_sweep::analysis::conclusions::Curve;
use bench_sweep::record::{Quantile, RunRecord};

use self::several::Charts;
use super::levels::Levels;
use super::{Content, axes, latency, side_by_side};

/// The width of the contents in pixels, at which a README shows the plot unscaled.
pub(super) const WIDE: i32 = 784;
/// The width for a phone.
pub(super) const NARROW: i32 = 360;
/// In a narrower column, the charts are stacked.
const MIN_SIDE_BY_SIDE: i32 = 600;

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

pub(super) fn draw(content: Content<'_>) -> anyhow::Result<String> {
    render(
        content,
        content.conclusions().curves(),
        &Levels::default(),
        WIDE,
    )
}

/// Draws all series on shared axes. Unlike [`draw`], accepts series that have only one value of the parameter.
pub(crate) fn draw_together(content: Content<'_>) -> anyhow::Result<String> {
    let (levels, series) = Levels::split(content.series);
    let content = Content {
        series: &series,
        ..content
    };
    several::render(
        content,
        content.conclusions().curves(),
        &levels,
        Charts::All,
        WIDE,
    )
}

/// Draws the plot as SVG. `curves` holds the fitted lines of each series.
///
/// # Errors
/// If the plot does not [apply](applies).
pub(super) fn render(
    content: Content<'_>,
    curves: &[Curve<'_>],
    levels: &Levels<'_>,
    screen_width: i32,
) -> anyhow::Result<String> {
    let series = content.series;
    ensure!(
        applies(series),
        "trade-off needs latencies and messages at two or more values of a numeric parameter; try --plot frontier"
    );

    let metrics = content.page.metrics;
    match series {
        [_] if !metrics.has_messages() => latency::render(content, curves, levels),
        [_] if metrics.has_latency() => Ok(single::render(content, curves, levels, screen_width)),
        _ => several::render(content, curves, levels, Charts::All, screen_width),
    }
}

/// Returns the title of a figure that shows the latency `quantiles` and, if `has_messages`, the messages per
/// operation.
pub(super) fn title(series: &[Series<'_>], quantiles: &[Quantile], has_messages: bool) -> String {
    let subject = match (quantiles, has_messages) {
        ([], _) => "Messages",
        (_, true) => "Latency and messages",
        ([Quantile::P50], false) => "Median latency",
        ([Quantile::Max], false) => "Max latency",
        (_, false) => "Latency",
    };
    format!(
        "{subject} against {}",
        axes::parameter_name(&series[0].axis)
    )
}
