//! The route of the median value at each batch timeout: its time on the network, with its wait in nodes on top.

use anyhow::ensure;
use bench_harness::plural::count;
use bench_sweep::analysis::Series;
use bench_sweep::analysis::breakdown::Breakdown;
use bench_sweep::record::Quantile;
use bench_test::spacing::evenly_spaced;
use plotters::style::text_anchor::{HPos, Pos, VPos};

use super::Content;
use super::axes::{self, Axes, Axis};
use super::canvas::{Note, RADIUS, regular};
use super::chart::Chart;
use super::layout::{self, CHART_TITLE, Layout, MARGIN};
use super::legend::{Entry, Legend, Symbol};
use super::shapes;
use super::style::{Colour, INK, LIGHT, Look, MUTED};

/// The size of each chart in pixels.
const CHART: (i32, i32) = (736, 300);
const MAX_SERIES: usize = 6;
const MAX_BARS: usize = 12;
const NETWORK: Colour = LIGHT;
const WAITING: Colour = Colour(0xf2, 0xc4, 0x6d);

/// Draws the plot as SVG, with a chart for each of the first few series.
///
/// # Errors
/// If no run has routes.
pub fn draw(Content { series, page, .. }: Content<'_>) -> anyhow::Result<String> {
    let all = series.iter().map(|one| (one, Breakdown::all(one))).filter(|(_, bars)| !bars.is_empty());
    let panels: Vec<_> = all.take(MAX_SERIES).collect();
    ensure!(!panels.is_empty(), "there is nothing to draw: the values of no run were followed");
    let layout = Layout {
        page,
        title: "Where the median value spends its time",
        subtitle: &["Bars run from the request to the last node's receipt. Stable latency counts from the \
                     acknowledgement to the start of the last read without the value, so it is lower."],
        footer: layout::settings(series),
    };
    let total_width = layout::width(page, axes::LEFT + CHART.0);
    let (left, width) = (MARGIN + axes::LEFT, total_width - axes::LEFT);
    let height = layout::height(page, width, CHART.1);
    let entries = [
        Entry::new(Symbol::Area(WAITING), "waiting in nodes"),
        Entry::new(Symbol::Area(NETWORK), "on the network"),
        Entry::new(Symbol::Points(Look::solid(INK)), "median stable latency"),
    ];
    let legend = Legend::row(entries, total_width);
    let row_height = CHART_TITLE + height + axes::BELOW;
    Ok(layout.draw((total_width, legend.height() + row_height * panels.len() as i32), |canvas, top| {
        legend.draw(canvas, (MARGIN, top));
        for (row, (series, bars)) in (0..).zip(&panels) {
            let bars: Vec<&Breakdown> =
                evenly_spaced(bars.len(), MAX_BARS).into_iter().map(|index| &bars[index]).collect();
            let top = top + legend.height() + CHART_TITLE + row * row_height;
            let latencies = latencies(series, &bars);
            let highest =
                bars.iter().map(|bar| bar.network_ms + bar.waited_ms).chain(latencies.iter().map(|at| at.1));
            let x = Axis::words(bars.iter().map(|bar| bar.x.to_string())).titled(series.axis_title());
            let y = Axis::linear(1.08 * highest.fold(0.0, f64::max)).titled("time (ms)");
            layout::chart_title(canvas, (left, top), &series.name);
            let mut chart = Chart::new(canvas, Axes { left, top, width, height, x, y });
            (0..).zip(&bars).for_each(|(place, bar)| draw_bar(&mut chart, f64::from(place), bar));
            chart.markers(latencies, Look::solid(INK), RADIUS);
        }
    }))
}

/// Returns the median stable latency at the place of each bar.
fn latencies(series: &Series<'_>, bars: &[&Breakdown]) -> Vec<(f64, f64)> {
    let points = series.by_x();
    let latency =
        |bar: &Breakdown| Some(points.iter().find(|point| point.x == bar.x)?.latency(Quantile::P50)?.median);
    (0..).zip(bars).filter_map(|(place, bar)| Some((f64::from(place), latency(bar)?))).collect()
}

fn draw_bar(chart: &mut Chart<'_>, place: f64, bar: &Breakdown) {
    const HALF_WIDTH: f64 = 0.32;
    let Breakdown { hops, waited_ms, network_ms, .. } = *bar;
    let part = |from, to, colour| {
        shapes::rectangle([(place - HALF_WIDTH, from), (place + HALF_WIDTH, to)], colour, 1.0)
    };
    let total = network_ms + waited_ms;
    chart.draw([part(0.0, network_ms, NETWORK), part(network_ms, total, WAITING)]);
    let hops = count(hops.round() as usize, "hop");
    let (x, y) = chart.position((place, total));
    chart.canvas.text((x, y - 6.0), Pos::new(HPos::Center, VPos::Bottom), &hops, regular(13), MUTED);
    let text =
        format!("{}: {hops}\n{waited_ms:.0} ms in nodes\n{network_ms:.0} ms on the network", bar.label);
    chart.tooltip((place, total), &Note { run: None, text });
}
