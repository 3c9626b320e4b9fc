//! What a longer timeout costs and saves: latency with its fitted lines, beside the messages per operation.

use anyhow::ensure;
use bench_sweep::analysis::conclusions::Curve;
use bench_sweep::analysis::{MetricDef, Series};
use bench_sweep::record::{Quantile, RunRecord};

use super::axes::{self, Axes, Axis};
use super::chart::Chart;
use super::fitted::{LatencyPanel, Scales};
use super::key::{self, KeyRow};
use super::layout::{self, Layout, MARGIN};
use super::levels::Levels;
use super::limits::LimitLine;
use super::style::{GREEN, INK, Look};
use super::{Content, runs, side_by_side};

/// The width of the contents in pixels, at which a README shows the plot unscaled.
pub(super) const WIDE: i32 = 784;
/// The width for a phone.
pub(super) const NARROW: i32 = 360;
/// In a narrower column, the two charts are stacked.
const MIN_SIDE_BY_SIDE: i32 = 600;
/// Each series takes a row, and more rows would not be an overview.
const MAX_SERIES: usize = 3;
/// A limit on messages that exceeds all runs by more than this factor is left out, since it would flatten them.
const MAX_LIMIT_FACTOR: f64 = 3.0;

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

/// Draws the plot as SVG, with a row for each series. `curves` have the lines of the series.
///
/// # Errors
/// If the plot does not [apply](applies).
pub(super) fn render(
    content: Content<'_>,
    curves: &[Curve<'_>],
    levels: &Levels<'_>,
    screen_width: i32,
) -> anyhow::Result<String> {
    let Content { series, page, .. } = content;
    ensure!(
        applies(series),
        "trade-off needs latencies and messages at two or more values of a numeric parameter; try --plot frontier"
    );

    let mut panels = LatencyPanel::all(content, curves);
    overlay_typed_table(&mut panels);
    let omitted = keep_best(&mut panels);
    let scales = Scales::new(&panels, content, levels);
    let messages = MessageScale::new(&panels, &scales, levels);

    let mut subtitle = scales.subtitle(&panels);
    subtitle.extend(omitted.as_deref());
    let layout = Layout {
        page,
        title: &format!("Latency and messages against {}", series[0].axis.words()),
        subtitle: &subtitle,
        footer: layout::settings(series),
    };

    let width = layout::width(page, screen_width);
    let latency_axis = scales
        .y
        .clone()
        .titled(format!("{} (ms)", Series::latency_name(series)));
    let charts = arrange(width, &scales.x, latency_axis, messages.axis.clone());
    let charts_height = charts[1].top + charts[1].height + axes::BELOW;
    let keys: Vec<Vec<KeyRow>> = panels
        .iter()
        .map(|panel| panel.key(&scales, width, page))
        .collect();
    let height = keys
        .iter()
        .map(|rows| key::height(rows) + charts_height)
        .sum();

    let shown: Vec<_> = panels.iter().flat_map(LatencyPanel::records).collect();
    Ok(
        layout.draw_runs(&shown, (width, height), |canvas, mut top| {
            for (panel, rows) in panels.iter().zip(&keys) {
                key::draw(canvas, (MARGIN, top), width, &panel.title(), rows);
                top += key::height(rows);

                let [of_latency, of_messages] = charts.clone().map(|axes| Axes {
                    top: top + axes.top,
                    ..axes
                });
                panel.draw(&mut Chart::new(canvas, of_latency), &scales);
                messages.draw(
                    &mut Chart::new(canvas, of_messages),
                    panel,
                    scales.max_points,
                );
                top += charts_height;
            }
        }),
    )
}

/// Moves a single typed table into the panels of the measured series, which are there to be compared with it.
fn overlay_typed_table(panels: &mut Vec<LatencyPanel<'_>>) {
    let typed: Vec<usize> = (0..panels.len())
        .filter(|&index| {
            panels[index]
                .records()
                .all(|record| !record.run.has_engine())
        })
        .collect();
    if let [index] = typed[..]
        && panels.len() > 1
    {
        let table = panels.remove(index).series;
        for panel in panels {
            panel.reference = Some(table);
        }
    }
}

/// Keeps up to [`MAX_SERIES`] panels, the recommended ones first. Returns a notice if it has dropped any.
fn keep_best(panels: &mut Vec<LatencyPanel<'_>>) -> Option<String> {
    let total = panels.len();
    if total <= MAX_SERIES {
        return None;
    }
    panels.sort_by_key(|panel| (!panel.has_star(), !has_trade_off(panel.series)));
    panels.truncate(MAX_SERIES);
    Some(format!(
        "These are {MAX_SERIES} of {total} series. The plots latency-fit and msgs-per-op have all of them."
    ))
}

/// Places the charts of latency and of messages within `width` pixels, from a top edge of 0.
fn arrange(width: i32, x: &Axis, latency: Axis, messages: Axis) -> [Axes; 2] {
    const GAP: i32 = 16;
    let is_stacked = width < MIN_SIDE_BY_SIDE;
    let latency_width = if is_stacked { width } else { width * 3 / 5 } - axes::LEFT;
    let first = Axes {
        left: MARGIN + axes::LEFT,
        top: 0,
        width: latency_width,
        height: latency_width * 4 / 5,
        x: x.clone(),
        y: latency,
    };

    let mut second = Axes {
        y: messages,
        ..first.clone()
    };
    if is_stacked {
        second.top = first.height + axes::BELOW;
        second.height = first.height * 2 / 3;
    } else {
        second.left = first.left + first.width + GAP + axes::LEFT;
        second.width = MARGIN + width - second.left;
    }
    [first, second]
}

/// The vertical axis and the limits that all charts of messages share.
struct MessageScale {
    axis: Axis,
    lines: Vec<LimitLine>,
}

impl MessageScale {
    fn new(panels: &[LatencyPanel<'_>], scales: &Scales, levels: &Levels<'_>) -> MessageScale {
        let values = panels
            .iter()
            .flat_map(|panel| panel.values(RunRecord::msgs_per_op));
        let highest = values.fold(0.0, f64::max);

        let mut lines = LimitLine::all(scales.limits.as_slice(), MetricDef::MSGS_PER_OP, GREEN);
        lines.retain(|line| line.value <= MAX_LIMIT_FACTOR * highest);
        lines.extend(levels.lines(MetricDef::MSGS_PER_OP, "", INK));

        let top = lines.iter().map(|line| line.value).fold(highest, f64::max);
        MessageScale {
            axis: Axis::linear(top).titled(axes::MESSAGES),
            lines: lines.into_iter().map(LimitLine::quiet).collect(),
        }
    }

    fn draw(&self, chart: &mut Chart<'_>, panel: &LatencyPanel<'_>, max_points: usize) {
        for line in &self.lines {
            line.draw(chart);
        }

        let look = Look::solid(GREEN);
        let runs = panel.runs(RunRecord::msgs_per_op);
        let medians = runs::medians(&runs);
        chart.line(&medians, look, 2.0);
        chart.avoid_line(&medians);

        panel.draw_runs(chart, RunRecord::msgs_per_op, look, max_points);
        panel.draw_failures(chart);
        panel.draw_stars(chart, &runs);
        LimitLine::label_all(&self.lines, chart);
        panel.label_values_on(chart, &runs);
    }
}

#[cfg(test)]
mod tests {
    use bench_sweep::examples::example;

    use super::*;
    use crate::plot::page::Page;

    #[test]
    fn the_charts_stack_in_a_narrow_column() {
        let column = layout::width(Page::paper(84.0, None, true).unwrap(), WIDE);
        for (width, is_stacked) in [(WIDE, false), (NARROW, true), (column, true)] {
            let axis = Axis::linear(1.0);
            let [latency, messages] = arrange(width, &axis, axis.clone(), axis.clone());
            assert_eq!(messages.top > latency.height, is_stacked);
            assert_eq!(messages.left > latency.left + latency.width, !is_stacked);
            assert_eq!(messages.left + messages.width, MARGIN + width);
        }
    }

    #[test]
    fn one_timeout_is_no_trade_off() {
        let records = [example(100, 1), example(100, 2), example(200, 1)];
        assert!(applies(&Series::group(&records)));
        assert!(draw(Content::of(&Series::group(&records[..2]))).is_err());
    }
}
