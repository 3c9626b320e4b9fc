//! Several series on the same axes, with a chart for each metric. Many series get several rows of such charts.

use anyhow::ensure;
use bench_analysis::Series;
use bench_data::record::Metric;

use super::facets::Facets;
use super::grid::Grid;
use super::group::Equations;
use super::group::Group;
use super::notes::SharedNotes;
use super::scale::MetricScale;
use super::{Charts, facet_figure, facet_layout, title};
use crate::plot::PlotInput;
use crate::plot::axes::Axes;
use crate::plot::canvas::{Canvas, bold};
use crate::plot::chart::Chart;
use crate::plot::fitted::{self, Caption, Frame, Inset, LatencyPanel, Lines, Scales};
use crate::plot::key::KeySymbol;
use crate::plot::layout::{self, MARGIN};
use crate::plot::levels::Levels;
use crate::plot::runs::nothing_to_draw;
use crate::plot::style::{self, MUTED};
use crate::plot::style::{INK, PALE};

/// With more series, the figure would be no overview, and slow to render.
const MAX_SERIES: usize = 36;

/// From so many series on, a figure has one equation for each, unless the user has named the metrics.
const MIN_SERIES_OF_OVERVIEW: usize = 3;
/// Pixels for the rule and the heading above each of several groups.
const GROUP_HEADING: i32 = 44;

/// Draws the plot as SVG.
///
/// # Errors
/// If no run is ok.
pub(in crate::plot) fn render(
    content: PlotInput<'_>,
    lines: Lines<'_>,
    charts: Charts,
    screen_width: i32,
) -> anyhow::Result<String> {
    let PlotInput { series, page, .. } = content;
    ensure!(!series.is_empty(), nothing_to_draw(series));

    let (mut panels, mut scales) = fitted::prepare(content, lines);
    let is_overview = panels.len() >= MIN_SERIES_OF_OVERVIEW && page.metrics.chosen().is_none();
    if is_overview && charts == Charts::All {
        scales.spread_out_below_limits(&panels);
    }
    let omitted = keep_best(&mut panels);
    let metrics = measured_metrics(&panels, &scales, lines.levels, &charts.costs(page));
    ensure!(!metrics.is_empty(), nothing_to_draw(series));

    let notes = SharedNotes {
        panels: &panels,
        scales: &scales,
        levels: lines.levels,
        omitted: omitted.as_deref(),
    };
    let shown: Vec<Metric> = metrics.iter().map(|scale| scale.metric).collect();
    let frame = Frame::new(content, title(series, &shown), &panels, &scales);
    if let [only] = &metrics[..]
        && let Some(facets) = Facets::new(
            &panels,
            content.further,
            lines.palette,
            facet_layout::max_columns(page),
        )
    {
        return Ok(facet_figure::draw(
            &facets,
            only,
            notes,
            &frame,
            screen_width,
        ));
    }

    let width = layout::adaptive_width(page, screen_width);
    let groups = Group::all(&panels, lines.palette);
    let has_stars = groups.iter().any(|group| !group.guides().is_empty());
    let row = ChartRow {
        grid: Grid::new(page, width, metrics.len() as i32, groups.len()).with_stars(has_stars),
        metrics: &metrics,
        scales: &scales,
        latency_name: Series::latency_name(series),
        equations: if is_overview && metrics[0].metric.is_latency() {
            Equations::OneEach
        } else {
            Equations::All
        },
    };

    let mut legends: Vec<Legend> = groups
        .iter()
        .map(|group| row.legend(group, width))
        .collect();
    if let Some(Legend { caption, .. }) = legends.last_mut() {
        notes.add_to(
            caption,
            groups.iter().any(|group| row.has_open_markers(group)),
        );
    }
    let heading_height = if groups.len() > 1 { GROUP_HEADING } else { 0 };
    let height = legends
        .iter()
        .map(|legend| heading_height + row.grid.height() + legend.caption.height())
        .sum();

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
    /// The equations inside the first charts. Empty if they are in the caption.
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
    equations: Equations,
}

impl ChartRow<'_> {
    /// Places the chart at `index`, in a group that begins at `top`.
    fn axes(&self, index: usize, top: i32) -> Axes {
        let scale = &self.metrics[index];
        let mut axes = self
            .grid
            .axes(index as i32, top, &self.scales.x, &scale.axis);
        axes.y = scale.titled_axis(self.latency_name, axes.height);
        axes.clear_of(scale.lowest)
    }

    /// Puts the equations into their charts if all of them have room there, and else into the caption.
    fn legend(&self, group: &Group<'_, '_>, width: i32) -> Legend {
        let with_equations = match self.equations {
            Equations::OneEach => 1,
            Equations::All => {
                let last = self.metrics.iter().rposition(|scale| {
                    group
                        .members
                        .iter()
                        .any(|(panel, _)| panel.metrics().any(|own| own == scale.metric))
                });
                last.map_or(0, |index| index + 1)
            }
        };
        let insets: Option<Vec<Inset>> = (0..with_equations)
            .map(|index| self.inset(group, index))
            .collect();
        let insets = insets.unwrap_or_default();

        let mut caption = Caption::new(width);
        if insets.is_empty() {
            caption.add_table(&group.rows(self.metrics, self.equations));
        }
        let has_dashes = group.members.iter().any(|(panel, _)| {
            panel
                .latencies
                .iter()
                .any(|&latency| panel.is_beside_median(latency))
        });
        if has_dashes && self.equations == Equations::OneEach {
            let symbol = KeySymbol::Curve(style::of_steady_state(MUTED));
            caption.add_note(Some(symbol), Metric::SteadyP50.label());
        }
        group.add_notes(&mut caption);
        Legend { insets, caption }
    }

    fn inset(&self, group: &Group<'_, '_>, index: usize) -> Option<Inset> {
        let axes = self.axes(index, 0);
        let mut equations = Inset::caption_for(&axes);
        let rows = group.rows(&self.metrics[index..=index], self.equations);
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
    costs: &[Metric],
) -> Vec<MetricScale> {
    let mut metrics = Vec::new();
    for latency in Metric::LATENCIES {
        let has_chart = |panel: &LatencyPanel<'_>| {
            panel.has_runs()
                && panel.latencies.contains(&latency)
                && !panel.is_beside_median(latency)
        };
        if panels.iter().any(has_chart) {
            metrics.push(MetricScale::from_latency(latency, scales, levels));
        }
    }
    for &cost in costs {
        if panels.iter().any(|panel| !panel.runs(cost).is_empty()) {
            metrics.push(MetricScale::from_cost(cost, panels, scales, levels));
        }
    }
    metrics
}
