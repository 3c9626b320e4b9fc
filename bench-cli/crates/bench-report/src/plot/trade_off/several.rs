//! Several series on the same axes, with a chart for each metric. Many series get several rows of such charts.

use anyhow::ensure;
use bench_sweep::analysis::Series;
use bench_sweep::analysis::conclusions::Curve;
use bench_sweep::record::{Quantile, RunRecord};
use bench_sweep::spec::names::distinct;

use super::caption::Caption;
use super::grid::Grid;
use super::group::{self, Group};
use super::scale::MetricScale;
use super::title;
use crate::plot::axes::Axis;
use crate::plot::canvas::{Canvas, bold, text_width};
use crate::plot::chart::Chart;
use crate::plot::fitted::{self, LatencyPanel, Scales};
use crate::plot::key::KeySymbol;
use crate::plot::layout::{self, Layout, MARGIN};
use crate::plot::levels::{self, Levels};
use crate::plot::runs::nothing_to_draw;
use crate::plot::style::{INK, PALE};
use crate::plot::{Content, recommended};

/// With more series, the figure would be no overview, and slow to render.
const MAX_SERIES: usize = 36;

/// Pixels for the rule and the heading above each of several groups.
const GROUP_HEADING: i32 = 44;

/// The charts that a figure may have. The user's choice of metrics can leave out more.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::plot) enum Charts {
    Latencies,
    All,
}

/// Draws the plot as SVG. `curves` have the lines of the series.
///
/// # Errors
/// If no run is ok.
pub(in crate::plot) fn render(
    content: Content<'_>,
    curves: &[Curve<'_>],
    levels: &Levels<'_>,
    charts: Charts,
    screen_width: i32,
) -> anyhow::Result<String> {
    let Content { series, page, .. } = content;
    ensure!(!series.is_empty(), nothing_to_draw(series));

    let (mut panels, scales) = fitted::prepare(content, curves, levels);
    let omitted = keep_best(&mut panels);
    let has_messages = charts == Charts::All && page.metrics.has_messages();
    let metrics = measured_metrics(&panels, &scales, levels, has_messages);
    ensure!(!metrics.is_empty(), nothing_to_draw(series));

    let screen_width = if metrics.len() == 1 {
        screen_width.min(layout::COLUMN)
    } else {
        screen_width
    };
    let width = layout::width(page, screen_width);
    let groups = Group::all(&panels);
    let has_stars = groups.iter().any(|group| group.stars().next().is_some());
    let grid = Grid::new(page, width, metrics.len() as i32, groups.len()).with_stars(has_stars);

    let mut captions: Vec<Caption> = groups.iter().map(|group| group.caption(width)).collect();
    if let Some(last) = captions.last_mut() {
        if (groups.iter()).any(|group| has_open_markers(group, &metrics, &grid, &scales.x)) {
            last.add_note(Some(KeySymbol::Coinciding), "series coincide");
        }
        add_shared_notes(last, &panels, &scales, levels);
    }
    let heading_height = if groups.len() > 1 { GROUP_HEADING } else { 0 };
    let height = captions
        .iter()
        .map(|caption| heading_height + grid.height() + caption.height())
        .sum();

    let quantiles: Vec<Quantile> = metrics.iter().filter_map(|scale| scale.quantile).collect();
    let mut subtitle = scales.subtitle(&panels, page);
    subtitle.extend(omitted.as_deref());
    let layout = Layout {
        page,
        title: &title(series, &quantiles, quantiles.len() < metrics.len()),
        subtitle: &subtitle,
        footer: layout::settings(series),
    };

    let shown: Vec<_> = panels.iter().flat_map(LatencyPanel::records).collect();
    Ok(
        layout.draw_runs(&shown, (width, height), |canvas, mut top| {
            for (group, caption) in groups.iter().zip(&captions) {
                if heading_height > 0 {
                    draw_heading(canvas, &group.heading(), top, width);
                }
                top += heading_height;

                for (index, scale) in (0..).zip(&metrics) {
                    let axes = grid.axes(index, top, &scales.x, &scale.axis);
                    let title = chart_title(scale, series, axes.width);
                    layout::chart_title(canvas, grid.title_corner(index, &axes), &title);

                    let mut chart = Chart::new(canvas, axes);
                    group.draw(&mut chart, scale, scales.max_points);
                    if grid.is_in_first_row(index) {
                        recommended::draw_above(&mut chart, group.stars());
                    }
                }
                caption.draw(canvas, top + grid.height());
                top += grid.height() + caption.height();
            }
        }),
    )
}

/// Draws a rule, which ends the legend of the group before, and the heading below it.
fn draw_heading(canvas: &mut Canvas, heading: &str, top: i32, width: i32) {
    let ends = [MARGIN, MARGIN + width].map(|x| (f64::from(x), f64::from(top + 12)));
    canvas.line(&ends, PALE, 1.0);
    canvas.write((MARGIN, top + 32), heading, bold(19), INK);
}

/// Keeps up to [`MAX_SERIES`] panels, the recommended ones first. Returns a notice if it has dropped any.
fn keep_best(panels: &mut Vec<LatencyPanel<'_>>) -> Option<String> {
    let total = panels.len();
    if total <= MAX_SERIES {
        return None;
    }

    panels.sort_by_key(|panel| (panel.recommended.is_empty(), !panel.has_runs()));
    panels.truncate(MAX_SERIES);
    Some(format!(
        "These are {MAX_SERIES} of {total} series. The files summary.csv and fits.csv have all of them."
    ))
}

/// Returns a scale for each chart. A typed table may lack some metrics.
fn measured_metrics(
    panels: &[LatencyPanel<'_>],
    scales: &Scales,
    levels: &Levels<'_>,
    has_messages: bool,
) -> Vec<MetricScale> {
    let mut metrics = Vec::new();
    for quantile in Quantile::ALL {
        if panels
            .iter()
            .any(|panel| panel.has_runs() && panel.quantiles.contains(&quantile))
        {
            metrics.push(MetricScale::from_quantile(quantile, scales, levels));
        }
    }
    if has_messages
        && panels
            .iter()
            .any(|panel| !panel.runs(RunRecord::msgs_per_op).is_empty())
    {
        metrics.push(MetricScale::from_messages(panels, scales, levels));
    }
    metrics
}

fn has_open_markers(group: &Group<'_, '_>, metrics: &[MetricScale], grid: &Grid, x: &Axis) -> bool {
    metrics
        .iter()
        .flat_map(|scale| group.open_markers(scale, &grid.axes(0, 0, x, &scale.axis)))
        .any(|open| !open.is_empty())
}

/// Returns the title of a chart, in its short form if the long one exceeds `width` pixels.
fn chart_title(scale: &MetricScale, series: &[Series<'_>], width: i32) -> String {
    let (long, short) = match scale.quantile {
        Some(quantile) => (
            format!("{} {} (ms)", quantile.label(), Series::latency_name(series)),
            format!("{} (ms)", quantile.label()),
        ),
        None => ("messages per operation".to_owned(), "msgs/op".to_owned()),
    };
    let suffix = if scale.axis.is_logarithmic() {
        ", log scale"
    } else {
        ""
    };

    let long = long + suffix;
    if text_width(&long, bold(16)) <= f64::from(width) {
        long
    } else {
        short + suffix
    }
}

/// Adds the notes that several series may need, each of them once.
fn add_shared_notes(
    caption: &mut Caption,
    panels: &[LatencyPanel<'_>],
    scales: &Scales,
    levels: &Levels<'_>,
) {
    for level in levels.entries() {
        let symbol = KeySymbol::Level(levels::look(INK));
        caption.add_note(Some(symbol), &format!("{}: {}", level.name, level.remark));
    }
    for name in levels.undrawn() {
        caption.add_note(None, &format!("{name}: no correct run"));
    }

    let mut explained = Vec::new();
    for (symbol, meaning) in panels.iter().flat_map(LatencyPanel::symbols_of_runs) {
        if !explained.contains(&meaning) {
            caption.add_note(Some(symbol), &meaning);
            explained.push(meaning);
        }
    }

    let mut remarks = distinct(panels.iter().filter_map(LatencyPanel::fitted_range));
    remarks.extend(panels.iter().find_map(group::footnote));
    remarks.extend(scales.remarks());
    for remark in remarks {
        caption.add_note(None, &remark);
    }
}
