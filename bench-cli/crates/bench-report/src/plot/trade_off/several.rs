//! Several series on the same axes, with a chart for each metric. Many series get several rows of such charts.

use anyhow::ensure;
use bench_analysis::Series;
use bench_data::record::{Quantile, RunRecord};
use bench_data::spec::names::first_names;

use super::grid::Grid;
use super::group::Group;
use super::scale::MetricScale;
use super::{Charts, title};
use crate::plot::Content;
use crate::plot::axes::{self, Axes, Axis};
use crate::plot::canvas::{Canvas, bold};
use crate::plot::chart::Chart;
use crate::plot::fitted::{self, Caption, Frame, Inset, LatencyPanel, Lines, Scales};
use crate::plot::key::KeySymbol;
use crate::plot::layout::{self, MARGIN};
use crate::plot::levels::{self, Levels};
use crate::plot::runs::nothing_to_draw;
use crate::plot::style::{INK, PALE};

/// With more series, the figure would be no overview, and slow to render.
const MAX_SERIES: usize = 36;

/// The most series that a note of the legend names.
const MAX_NAMED_SERIES: usize = 3;

/// Pixels for the rule and the heading above each of several groups.
const GROUP_HEADING: i32 = 44;

/// Draws the plot as SVG.
///
/// # Errors
/// If no run is ok.
pub(in crate::plot) fn render(
    content: Content<'_>,
    lines: Lines<'_>,
    charts: Charts,
    screen_width: i32,
) -> anyhow::Result<String> {
    let Content { series, page, .. } = content;
    ensure!(!series.is_empty(), nothing_to_draw(series));

    let (mut panels, scales) = fitted::prepare(content, lines);
    let omitted = keep_best(&mut panels);
    let has_messages = charts == Charts::All && page.metrics.has_messages();
    let metrics = measured_metrics(&panels, &scales, lines.levels, has_messages);
    ensure!(!metrics.is_empty(), nothing_to_draw(series));

    let width = layout::adaptive_width(page, screen_width);
    let groups = Group::all(&panels, lines.palette);
    let has_stars = groups.iter().any(|group| !group.guides().is_empty());
    let row = ChartRow {
        grid: Grid::new(page, width, metrics.len() as i32, groups.len()).with_stars(has_stars),
        metrics: &metrics,
        scales: &scales,
        latency_name: Series::latency_name(series),
    };

    let mut legends: Vec<Legend> = groups
        .iter()
        .map(|group| row.legend(group, width))
        .collect();
    if let Some(Legend { caption, .. }) = legends.last_mut() {
        if groups.iter().any(|group| row.has_open_markers(group)) {
            caption.add_note(Some(KeySymbol::Coinciding), "markers overlap");
        }
        add_shared_notes(caption, &panels, &scales, lines.levels);
        if let Some(notice) = &omitted {
            caption.add_note(None, notice);
        }
    }
    let heading_height = if groups.len() > 1 { GROUP_HEADING } else { 0 };
    let height = legends
        .iter()
        .map(|legend| heading_height + row.grid.height() + legend.caption.height())
        .sum();

    let quantiles: Vec<Quantile> = metrics.iter().filter_map(|scale| scale.quantile).collect();
    let title = title(series, &quantiles, quantiles.len() < metrics.len());
    let frame = Frame::new(page, title, series, &panels, &scales);
    Ok(frame.draw((width, height), |canvas, mut top| {
        for (group, legend) in groups.iter().zip(&legends) {
            if heading_height > 0 {
                draw_heading(canvas, &group.heading(), top, width);
            }
            top += heading_height;

            row.draw(canvas, group, &legend.insets, top);
            top += row.grid.height();
            legend.caption.draw(canvas, (MARGIN, top));
            top += legend.caption.height();
        }
    }))
}

/// The equations and notes of one group.
struct Legend {
    /// The equations inside each chart of a latency. Empty if they are in the caption.
    insets: Vec<Inset>,
    caption: Caption,
}

/// The charts that each group of series gets, one for each metric.
struct ChartRow<'r> {
    grid: Grid,
    /// The latencies come first.
    metrics: &'r [MetricScale],
    scales: &'r Scales,
    latency_name: &'r str,
}

impl ChartRow<'_> {
    /// Places the chart at `index`, in a group that begins at `top`.
    fn axes(&self, index: usize, top: i32) -> Axes {
        let scale = &self.metrics[index];
        let mut axes = self
            .grid
            .axes(index as i32, top, &self.scales.x, &scale.axis);
        axes.y = self.titled_axis(scale, axes.height);
        axes.clear_of(scale.lowest)
    }

    /// Gives the vertical axis the longest name of its metric that fits into `height` pixels.
    fn titled_axis(&self, scale: &MetricScale, height: i32) -> Axis {
        let Some(quantile) = scale.quantile else {
            return scale.axis.clone().titled(axes::MESSAGES);
        };
        let long =
            scale
                .axis
                .clone()
                .titled(format!("{} {} (ms)", quantile.label(), self.latency_name));
        if long.has_room_for_title(height) {
            long
        } else {
            scale
                .axis
                .clone()
                .titled(format!("{} (ms)", quantile.label()))
        }
    }

    /// Puts the equations into their charts if all of them have room there, and else into the caption.
    fn legend(&self, group: &Group<'_, '_>, width: i32) -> Legend {
        let quantiles = self.metrics.iter().filter_map(|scale| scale.quantile);
        let insets: Option<Vec<Inset>> = quantiles
            .enumerate()
            .map(|(index, quantile)| self.inset(group, index, quantile))
            .collect();
        let insets = insets.unwrap_or_default();

        let mut caption = Caption::new(width);
        if insets.is_empty() {
            caption.add_table(&group.rows(&Quantile::ALL));
        }
        group.add_notes(&mut caption);
        Legend { insets, caption }
    }

    fn inset(&self, group: &Group<'_, '_>, index: usize, quantile: Quantile) -> Option<Inset> {
        let axes = self.axes(index, 0);
        let mut equations = Inset::caption_for(&axes);
        let rows = group.rows(&[quantile]);
        equations.add_table(&rows);
        // Wrapped equations are easier to read in a table below the charts.
        if equations.line_count() > rows.len() {
            return None;
        }
        Inset::place(equations, &axes, |chart| {
            group.draw(chart, &self.metrics[index], self.scales.max_points);
        })
    }

    fn has_open_markers(&self, group: &Group<'_, '_>) -> bool {
        let charts = self.metrics.iter().enumerate();
        charts
            .flat_map(|(index, scale)| group.open_markers(scale, &self.axes(index, 0)))
            .any(|open| !open.is_empty())
    }

    fn draw(&self, canvas: &mut Canvas, group: &Group<'_, '_>, insets: &[Inset], top: i32) {
        for (index, scale) in self.metrics.iter().enumerate() {
            let mut chart = Chart::new(canvas, self.axes(index, top));
            group.draw(&mut chart, scale, self.scales.max_points);
            if let Some(inset) = insets.get(index) {
                inset.draw(&mut chart);
            }
            if self.grid.is_in_first_row(index as i32) {
                for guide in group.guides() {
                    guide.draw_star(&mut chart);
                }
            }
        }
    }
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

    let symbols: Vec<_> = panels.iter().map(LatencyPanel::symbols_of_runs).collect();
    let mut all = Vec::new();
    for entry in symbols.iter().flatten() {
        if !all.contains(&entry) {
            all.push(entry);
        }
    }
    for entry @ (symbol, meaning) in &all {
        // One symbol with several meanings must say which series each is about, and so must a range that only some have.
        let is_range_of_some =
            *symbol == KeySymbol::Hollow && !symbols.iter().all(|own| own.contains(entry));
        if all.iter().filter(|(other, _)| other == symbol).count() == 1 && !is_range_of_some {
            caption.add_note(Some(*symbol), meaning);
            continue;
        }
        let concerned = (panels.iter().zip(&symbols)).filter(|(_, own)| own.contains(entry));
        let names: Vec<String> = concerned
            .map(|(panel, _)| panel.series.name.clone())
            .collect();
        caption.add_note(
            Some(*symbol),
            &format!("{}: {meaning}", first_names(&names, MAX_NAMED_SERIES)),
        );
    }

    let mut remarks = Vec::from_iter(scales.remarks());
    remarks.extend(layout::lateness_notice(&Vec::from_iter(
        panels.iter().flat_map(LatencyPanel::records),
    )));
    for remark in remarks {
        caption.add_note(None, &remark);
    }
}
