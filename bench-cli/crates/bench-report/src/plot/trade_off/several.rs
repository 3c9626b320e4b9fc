//! Several series on the same axes, with a chart for each metric. Many series get several rows of such charts.

use anyhow::ensure;
use bench_sweep::analysis::Series;
use bench_sweep::analysis::conclusions::Curve;
use bench_sweep::record::{Quantile, RunRecord};
use bench_sweep::spec::names::distinct;

use super::caption::Caption;
use super::group::{self, Group};
use super::scale::MetricScale;
use super::{MIN_SIDE_BY_SIDE, title};
use crate::plot::Content;
use crate::plot::axes::{self, Axes, Axis};
use crate::plot::chart::Chart;
use crate::plot::fitted::{self, LatencyPanel, Scales};
use crate::plot::key::KeySymbol;
use crate::plot::layout::{self, CHART_TITLE, Layout, MARGIN};
use crate::plot::levels::{self, Levels};
use crate::plot::runs::nothing_to_draw;
use crate::plot::style::INK;

/// With more series, the figure would be no overview, and slow to render.
const MAX_SERIES: usize = 36;

// Lengths are in pixels.
const CHART_HEIGHT: i32 = 250;
/// For a figure with several rows of charts.
const SMALL_CHART_HEIGHT: i32 = 140;
/// Left of a chart. Its vertical axis has no title, since the chart has one.
const TICK_LABELS: i32 = 50;
/// The part of [`axes::BELOW`] that the title takes. Only the lowest charts of a group have it.
const AXIS_TITLE: i32 = 26;
const GROUP_GAP: i32 = 10;

/// Draws the plot as SVG. `curves` have the lines of the series.
///
/// # Errors
/// If no run is ok.
pub(in crate::plot) fn render(
    content: Content<'_>,
    curves: &[Curve<'_>],
    levels: &Levels<'_>,
    screen_width: i32,
) -> anyhow::Result<String> {
    let Content { series, page, .. } = content;
    ensure!(!series.is_empty(), nothing_to_draw(series));

    let (mut panels, scales) = fitted::prepare(content, curves, levels);
    let omitted = keep_best(&mut panels);
    let metrics = measured_metrics(&panels, &scales, levels);
    ensure!(!metrics.is_empty(), nothing_to_draw(series));

    let width = layout::width(page, screen_width);
    let groups = Group::all(&panels);
    let grid = Grid::new(width, metrics.len() as i32, groups.len());
    let mut captions: Vec<Caption> = groups.iter().map(|group| group.caption(width)).collect();
    if let Some(last) = captions.last_mut() {
        add_shared_notes(last, &panels, &scales, levels);
        if groups
            .iter()
            .any(|group| moves_points(group, &metrics, &grid, &scales.x))
        {
            last.add_note(None, "points of coinciding lines are moved apart");
        }
    }
    let height = captions
        .iter()
        .map(|caption| grid.height() + caption.height())
        .sum();

    let mut subtitle = scales.subtitle(&panels);
    subtitle.extend(omitted.as_deref());
    let layout = Layout {
        page,
        title: &title(series),
        subtitle: &subtitle,
        footer: layout::settings(series),
    };

    let shown: Vec<_> = panels.iter().flat_map(LatencyPanel::records).collect();
    Ok(
        layout.draw_runs(&shown, (width, height), |canvas, mut top| {
            for (group, caption) in groups.iter().zip(&captions) {
                for (index, scale) in (0..).zip(&metrics) {
                    let axes = grid.axes(index, top, &scales.x, &scale.axis);
                    layout::chart_title(
                        canvas,
                        (axes.left, axes.top - 4),
                        &chart_title(scale, series),
                    );
                    group.draw(&mut Chart::new(canvas, axes), scale, scales.max_points);
                }
                caption.draw(canvas, top + grid.height());
                top += grid.height() + caption.height();
            }
        }),
    )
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
    if panels
        .iter()
        .any(|panel| !panel.runs(RunRecord::msgs_per_op).is_empty())
    {
        metrics.push(MetricScale::from_messages(panels, scales, levels));
    }
    metrics
}

fn moves_points(group: &Group<'_, '_>, metrics: &[MetricScale], grid: &Grid, x: &Axis) -> bool {
    metrics
        .iter()
        .flat_map(|scale| group.coincidences(scale, &grid.axes(0, 0, x, &scale.axis)))
        .any(|coincidence| coincidence.shift() != 0.0)
}

fn chart_title(scale: &MetricScale, series: &[Series<'_>]) -> String {
    match scale.quantile {
        Some(quantile) => format!("{} {} (ms)", quantile.label(), Series::latency_name(series)),
        None if scale.axis.is_logarithmic() => "msgs/op, log scale".to_owned(),
        None => "messages per operation".to_owned(),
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
    remarks.extend(scales.remark());
    for remark in remarks {
        caption.add_note(None, &remark);
    }
}

/// The places of the charts of one group.
struct Grid {
    columns: i32,
    rows: i32,
    column_width: i32,
    chart_height: i32,
}

impl Grid {
    fn new(width: i32, charts: i32, groups: usize) -> Grid {
        let columns = if width < MIN_SIDE_BY_SIDE {
            1
        } else {
            charts.min(3)
        };
        let rows = (charts + columns - 1) / columns;
        Grid {
            columns,
            rows,
            column_width: width / columns,
            chart_height: if rows == 1 && groups == 1 {
                CHART_HEIGHT
            } else {
                SMALL_CHART_HEIGHT
            },
        }
    }

    fn row_height(&self) -> i32 {
        CHART_TITLE + self.chart_height + axes::BELOW - AXIS_TITLE
    }

    fn height(&self) -> i32 {
        GROUP_GAP + self.rows * self.row_height() + AXIS_TITLE
    }

    /// Places the chart at `index`, in a group that begins at `top`.
    fn axes(&self, index: i32, top: i32, x: &Axis, y: &Axis) -> Axes {
        let is_lowest = index / self.columns + 1 == self.rows;
        Axes {
            left: MARGIN + index % self.columns * self.column_width + TICK_LABELS,
            top: top + GROUP_GAP + index / self.columns * self.row_height() + CHART_TITLE,
            width: self.column_width - TICK_LABELS,
            height: self.chart_height,
            x: if is_lowest {
                x.clone()
            } else {
                x.clone().untitled()
            },
            y: y.clone(),
        }
    }
}
