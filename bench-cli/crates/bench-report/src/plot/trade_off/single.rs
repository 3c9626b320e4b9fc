//! One series: all its latencies in one chart, alone or beside a chart of its messages.

use anyhow::ensure;
use bench_analysis::Series;
use bench_data::record::Metric;

use super::scale::MetricScale;
use super::{Charts, LONE_CHART_HEIGHT, MIN_SIDE_BY_SIDE, title};
use crate::plot::PlotInput;
use crate::plot::axes::{self, Axes, Axis};
use crate::plot::chart::Chart;
use crate::plot::fitted::{
    self, Caption, Frame, Inset, LatencyPanel, Lines, Markers, Scales, SeriesRow,
};
use crate::plot::layout::{self, MARGIN};
use crate::plot::limits::LimitLine;
use crate::plot::page::Page;
use crate::plot::runs::nothing_to_draw;
use crate::plot::style;
use crate::sentences::equation;

// Lengths are in pixels.
/// Above the charts, for stars.
const STAR_ROW: i32 = 12;
/// Between two charts side by side.
const GAP: i32 = 16;
const SIDE_BY_SIDE_HEIGHT: i32 = 380;

/// Draws the only series of `content` as SVG.
///
/// # Errors
/// If no run is ok.
pub(super) fn render(
    content: PlotInput<'_>,
    lines: Lines<'_>,
    charts: Charts,
    screen_width: i32,
) -> anyhow::Result<String> {
    let PlotInput { series, page, .. } = content;
    let (panels, scales) = fitted::prepare(content, lines);
    let panel = &panels[0];
    ensure!(panel.has_runs(), nothing_to_draw(series));
    let cost = charts.costs(page).first().copied();
    let has_messages = cost.is_some();
    let messages = cost.map(|cost| MetricScale::from_cost(cost, &panels, &scales, lines.levels));

    let width = layout::adaptive_width(page, screen_width);
    let latency_axis = scales.y.clone().titled(latency_title(panel));
    let message_axis = messages
        .as_ref()
        .map(|scale| scale.axis.clone().titled(scale.metric.axis_title()));
    let (of_latency, of_messages) = arrange(page, width, &scales.x, latency_axis, message_axis);
    let of_latency = of_latency.clear_of(scales.lowest);

    let draw_latencies = |chart: &mut Chart<'_>| {
        panel.draw(chart, &scales);
        // Otherwise, the chart of the messages has these labels.
        if !has_messages {
            panel.label_values(chart);
        }
    };
    let mut equations = Inset::caption_for(&of_latency);
    add_equations(&mut equations, panel);
    let inset = Inset::place(equations, &of_latency, draw_latencies);

    let mut caption = Caption::new(width);
    if inset.is_none() {
        add_equations(&mut caption, panel);
    }
    caption.add_table(&rows_of_costs(panel, cost));
    add_notes(&mut caption, panel, &scales, &of_latency);

    let above = if panel.recommended.is_empty() {
        0
    } else {
        STAR_ROW
    };
    let lowest = of_messages.as_ref().unwrap_or(&of_latency);
    let charts_height = above + lowest.top + lowest.height + axes::BELOW;
    let mut shown = panel.latencies.clone();
    shown.extend(messages.as_ref().map(|scale| scale.metric));
    let frame = Frame::new(content, title(series, &shown), &panels, &scales);

    Ok(
        frame.draw((width, charts_height + caption.height()), |canvas, top| {
            let mut chart = Chart::new(canvas, lowered(of_latency, top + above));
            draw_latencies(&mut chart);
            if let Some(inset) = &inset {
                inset.draw(&mut chart);
            }

            if let Some((axes, scale)) = of_messages.zip(messages) {
                let axes = axes.clear_of(scale.lowest);
                let mut chart = Chart::new(canvas, lowered(axes, top + above));
                draw_messages(&mut chart, panel, &scale, scales.max_points);
            }
            caption.draw(canvas, (MARGIN, top + charts_height));
        }),
    )
}

fn lowered(axes: Axes, pixels: i32) -> Axes {
    Axes {
        top: axes.top + pixels,
        ..axes
    }
}

/// Names the metric if the chart has only one.
fn latency_title(panel: &LatencyPanel<'_>) -> String {
    let latency = Series::latency_name(std::slice::from_ref(panel.series));
    match panel.latencies[..] {
        [only] | [only @ Metric::P50, Metric::SteadyP50] => {
            format!("{} {latency} (ms)", only.label())
        }
        _ => format!("{latency} (ms)"),
    }
}

/// Adds the name of the series, and its lines from the highest to the lowest, as in the chart.
fn add_equations(caption: &mut Caption, panel: &LatencyPanel<'_>) {
    let mut rows: Vec<SeriesRow> = Vec::new();
    for &latency in panel.latencies.iter().rev() {
        let mut equation = panel.equation(latency);
        if panel.line(latency).is_none() && equation::constant(panel.series, latency).is_none() {
            // Without a line, the row must still explain its marker. All latencies usually lack one for the same reason.
            let is_explained = rows
                .iter()
                .any(|row| row.equations[0].text.ends_with(&equation.text));
            equation.text = if is_explained {
                latency.label().to_owned()
            } else {
                format!("{}: {}", latency.label(), equation.text)
            };
        }
        rows.push(SeriesRow {
            look: panel.look(latency, style::of(latency)),
            name: String::new(),
            equations: vec![equation],
        });
    }

    caption.add_only_series(&panel.title(), rows);
}

/// Returns the equation of `cost`, if its curve is drawn.
fn rows_of_costs(panel: &LatencyPanel<'_>, cost: Option<Metric>) -> Vec<SeriesRow> {
    let fitted = cost
        .into_iter()
        .filter(|cost| panel.fitted_costs.contains(cost));
    fitted
        .map(|cost| SeriesRow {
            look: style::of(cost),
            name: String::new(),
            equations: vec![panel.equation(cost)],
        })
        .collect()
}

fn add_notes(caption: &mut Caption, panel: &LatencyPanel<'_>, scales: &Scales, axes: &Axes) {
    for (symbol, meaning) in panel.symbols(axes) {
        caption.add_note(Some(symbol), &meaning);
    }

    let mut remarks = panel.remarks(scales);
    remarks.extend(layout::lateness_notice(&Vec::from_iter(panel.records())));
    for remark in remarks {
        caption.add_note(None, &remark);
    }
}

/// Places the chart of latency, and that of messages if there is one, within `width` pixels from a top edge of 0.
fn arrange(
    page: Page,
    width: i32,
    x: &Axis,
    latency: Axis,
    messages: Option<Axis>,
) -> (Axes, Option<Axes>) {
    let is_side_by_side = messages.is_some() && width >= MIN_SIDE_BY_SIDE;
    let latency_width = if is_side_by_side {
        width * 3 / 5
    } else {
        width
    } - axes::LEFT;
    let usual_height = match messages {
        None => LONE_CHART_HEIGHT.min(latency_width * 3 / 4),
        Some(_) if is_side_by_side => SIDE_BY_SIDE_HEIGHT.min(latency_width * 19 / 20),
        Some(_) => latency_width * 3 / 5,
    };
    let first = Axes {
        left: MARGIN + axes::LEFT,
        top: 0,
        width: latency_width,
        height: page.chart_height.unwrap_or(usual_height),
        x: x.clone(),
        y: latency,
    };
    let Some(messages) = messages else {
        return (first, None);
    };

    let mut second = Axes {
        y: messages,
        ..first.clone()
    };
    if is_side_by_side {
        second.left = first.left + first.width + GAP + axes::LEFT;
        second.width = MARGIN + width - second.left;
    } else {
        second.top = first.height + axes::BELOW;
        second.height = page.chart_height.unwrap_or(first.height * 2 / 3);
    }
    (first, Some(second))
}

fn draw_messages(
    chart: &mut Chart<'_>,
    panel: &LatencyPanel<'_>,
    scale: &MetricScale,
    max_points: usize,
) {
    for line in &scale.lines {
        line.draw(chart);
    }

    for guide in panel.guides() {
        guide.draw_line(chart);
    }

    let look = style::of(scale.metric);
    let runs = panel.runs(scale.metric);
    panel.draw_line(chart, scale.metric, look);

    let markers = Markers::new(look, max_points);
    panel.draw_rims(chart, scale.metric, markers);
    panel.draw_runs(chart, scale.metric, markers);
    panel.draw_failures(chart);
    for guide in panel.guides() {
        guide.draw_star(chart);
    }
    LimitLine::label_all(&scale.lines, chart);
    panel.label_values_on(chart, &runs);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plot::trade_off::{NARROW, WIDE};

    #[test]
    fn the_charts_stack_in_a_narrow_column() {
        let column = layout::width(Page::paper(84.0, None, true).unwrap(), WIDE);
        for (width, is_stacked) in [(WIDE, false), (NARROW, true), (column, true)] {
            let axis = Axis::linear(1.0);
            let (latency, messages) =
                arrange(Page::SCREEN, width, &axis, axis.clone(), Some(axis.clone()));
            let messages = messages.unwrap();
            assert_eq!(messages.top > latency.height, is_stacked);
            assert_eq!(messages.left > latency.left + latency.width, !is_stacked);
            assert_eq!(messages.left + messages.width, MARGIN + width);
        }
    }
}
