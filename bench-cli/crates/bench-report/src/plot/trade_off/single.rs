//! One series: all its latencies in one chart, beside a chart of its messages.

use bench_sweep::analysis::Series;
use bench_sweep::analysis::conclusions::Curve;
use bench_sweep::record::RunRecord;

use super::caption::Caption;
use super::scale::MetricScale;
use super::{MIN_SIDE_BY_SIDE, title};
use crate::plot::axes::{self, Axes, Axis};
use crate::plot::chart::Chart;
use crate::plot::fitted::{self, LatencyPanel, Markers, Scales};
use crate::plot::layout::{self, CHART_TITLE, Layout, MARGIN};
use crate::plot::levels::Levels;
use crate::plot::limits::LimitLine;
use crate::plot::page::Page;
use crate::plot::style::{GREEN, Look};
use crate::plot::{Content, recommended, runs};

/// Pixels above the charts for stars.
const STAR_ROW: i32 = 6;

/// Draws the only series of `content` as SVG.
pub(super) fn render(
    content: Content<'_>,
    curves: &[Curve<'_>],
    levels: &Levels<'_>,
    screen_width: i32,
) -> String {
    let Content { series, page, .. } = content;
    let (panels, scales) = fitted::prepare(content, curves, levels);
    let panel = &panels[0];
    let messages = MetricScale::from_messages(&panels, &scales, levels);

    let width = layout::width(page, screen_width);
    let latency_axis = scales
        .y
        .clone()
        .titled(format!("{} (ms)", Series::latency_name(series)));
    let message_axis = messages.axis.clone().titled(axes::MESSAGES);
    let charts = arrange(page, width, &scales.x, [latency_axis, message_axis]);
    let star_row = if panel.recommended.is_empty() {
        0
    } else {
        STAR_ROW
    };
    let above = CHART_TITLE + star_row;
    let charts_height = above + charts[1].top + charts[1].height + axes::BELOW;
    let caption = caption(panel, &scales, width);

    let layout = Layout {
        page,
        title: &title(series, &panel.quantiles, true),
        subtitle: &scales.subtitle(&panels, page),
        footer: layout::settings(series),
    };
    let shown: Vec<_> = panel.records().collect();
    layout.draw_runs(
        &shown,
        (width, charts_height + caption.height()),
        |canvas, top| {
            let [of_latency, of_messages] = charts.map(|axes| Axes {
                top: top + above + axes.top,
                ..axes
            });
            layout::chart_title(
                canvas,
                (MARGIN, of_latency.top - star_row - 4),
                &panel.title(),
            );
            panel.draw(&mut Chart::new(canvas, of_latency), &scales);
            draw_messages(
                &mut Chart::new(canvas, of_messages),
                panel,
                &messages,
                scales.max_points,
            );
            caption.draw(canvas, top + charts_height);
        },
    )
}

fn caption(panel: &LatencyPanel<'_>, scales: &Scales, width: i32) -> Caption {
    let mut caption = Caption::new(width);
    for (look, equation, remark) in panel.equations() {
        caption.add_equation(look, &equation, &remark);
    }

    for (symbol, meaning) in panel.symbols() {
        caption.add_note(Some(symbol), &meaning);
    }
    for remark in panel.remarks(scales) {
        caption.add_note(None, &remark);
    }
    caption
}

/// Places the charts of latency and of messages within `width` pixels, from a top edge of 0.
fn arrange(page: Page, width: i32, x: &Axis, [latency, messages]: [Axis; 2]) -> [Axes; 2] {
    const GAP: i32 = 16;
    let is_stacked = width < MIN_SIDE_BY_SIDE;
    let latency_width = if is_stacked { width } else { width * 3 / 5 } - axes::LEFT;
    let usual_share = if is_stacked { 60 } else { 80 };
    let first = Axes {
        left: MARGIN + axes::LEFT,
        top: 0,
        width: latency_width,
        height: page
            .chart_height
            .unwrap_or(latency_width * usual_share / 100),
        x: x.clone(),
        y: latency,
    };

    let mut second = Axes {
        y: messages,
        ..first.clone()
    };
    if is_stacked {
        second.top = first.height + axes::BELOW;
        second.height = page.chart_height.unwrap_or(first.height * 2 / 3);
    } else {
        second.left = first.left + first.width + GAP + axes::LEFT;
        second.width = MARGIN + width - second.left;
    }
    [first, second]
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

    recommended::draw_guides(chart, panel.recommended.iter());

    let look = Look::solid(GREEN);
    let runs = panel.runs(RunRecord::msgs_per_op);
    let medians = runs::medians(&runs);
    chart.line(&medians, look, 2.0);
    chart.avoid_line(&medians);

    panel.draw_runs(
        chart,
        RunRecord::msgs_per_op,
        Markers::new(look, max_points),
    );
    panel.draw_failures(chart);
    recommended::draw_above(chart, panel.recommended.iter());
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
            let [latency, messages] =
                arrange(Page::SCREEN, width, &axis, [axis.clone(), axis.clone()]);
            assert_eq!(messages.top > latency.height, is_stacked);
            assert_eq!(messages.left > latency.left + latency.width, !is_stacked);
            assert_eq!(messages.left + messages.width, MARGIN + width);
        }
    }
}
