//! The route of the median value at each batch timeout: its time on the network, with its wait in nodes on top.

use anyhow::ensure;
use bench_analysis::Series;
use bench_analysis::breakdown::Breakdown;
use bench_analysis::series::in_place_of_timeout;
use bench_data::record::Quantile;
use bench_harness::plural::count;
use bench_runner::spacing::evenly_spaced;
use plotters::style::text_anchor::{HPos, Pos, VPos};

use super::axes::{self, Axes, Axis};
use super::canvas::{Note, RADIUS, regular, text_width};
use super::chart::Chart;
use super::layout::{self, CHART_TITLE, Layout, MARGIN};
use super::legend::{Entry, Legend, Symbol};
use super::side_by_side::Columns;
use super::style::{Colour, INK, LIGHT, Look, MUTED, WHITE};
use super::{Content, shapes};

/// The size of each chart in pixels.
const CHART: (i32, i32) = (layout::COLUMN - axes::LEFT, 280);
const MAX_SERIES: usize = 6;
const MAX_BARS: usize = 12;
const NETWORK: Colour = LIGHT;
const WAITING: Colour = Colour(0xf2, 0xc4, 0x6d);
const LAST_WAIT: Colour = Colour(0xe0, 0x8e, 0x5a);

/// Draws the plot as SVG, with a chart for each of the first few series.
///
/// # Errors
/// If no run has routes.
pub(crate) fn draw(Content { series, page, .. }: Content<'_>) -> anyhow::Result<String> {
    let panels = panels(series);
    ensure!(
        !panels.is_empty(),
        "there is nothing to draw: the values of no run were followed"
    );
    let layout = Layout {
        page,
        title: "Where the median value spends its time",
        subtitle: &[
            "Bars run from the request until the last node has the value.",
            "Stable latency is lower: it ends at the start of the last read without the value.",
        ],
        footer: layout::settings(series),
    };
    let total_width = layout::width(page, axes::LEFT + CHART.0);
    let (left, width) = (MARGIN + axes::LEFT, total_width - axes::LEFT);
    let height = layout::height(page, width, CHART.1);
    let has_last_wait = panels
        .iter()
        .flat_map(|panel| &panel.bars)
        .any(|(bar, _)| bar.last_wait_ms > 0.0);
    let entries = [
        has_last_wait.then(|| Entry::new(Symbol::Area(LAST_WAIT), "waiting in the last node")),
        Some(Entry::new(Symbol::Area(WAITING), "waiting in nodes")),
        Some(Entry::new(Symbol::Area(NETWORK), "on the network")),
        Some(Entry::new(
            Symbol::Points(Look::solid(INK)),
            "median stable latency",
        )),
    ];
    let legend = Legend::row(entries.into_iter().flatten(), total_width);
    let row_height = CHART_TITLE + height + axes::BELOW;
    Ok(layout.draw_runs(
        &layout::runs_of(series),
        (
            total_width,
            legend.height() + row_height * panels.len() as i32,
        ),
        |canvas, top| {
            legend.draw(canvas, (MARGIN, top));
            for (row, Panel { title, x, bars }) in (0..).zip(&panels) {
                let top = top + legend.height() + CHART_TITLE + row * row_height;
                let highest = bars
                    .iter()
                    .map(|(bar, latency)| bar.total_ms().max(latency.unwrap_or_default()));
                let y = Axis::linear(1.08 * highest.fold(0.0, f64::max)).titled("time (ms)");
                layout::chart_title(canvas, (left, top), title);
                let mut chart = Chart::new(
                    canvas,
                    Axes {
                        left,
                        top,
                        width,
                        height,
                        x: x.clone(),
                        y,
                    },
                );
                for (place, (bar, latency)) in (0..).map(f64::from).zip(bars) {
                    draw_bar(&mut chart, place, bar);
                    chart.markers(
                        latency.map(|latency| (place, latency)),
                        Look::solid(INK),
                        RADIUS,
                    );
                }
            }
        },
    ))
}

struct Panel<'a> {
    title: &'a str,
    x: Axis,
    /// Each bar with its median stable latency.
    bars: Vec<(Breakdown, Option<f64>)>,
}

/// Returns a panel for each of the first few series, or one panel for all alternatives.
fn panels<'a>(series: &'a [Series<'a>]) -> Vec<Panel<'a>> {
    let bars = |one: &Series<'_>| {
        let (all, points) = (Breakdown::all(one), one.by_x());
        let latency = |x| {
            Some(
                points
                    .iter()
                    .find(|point| point.x == x)?
                    .latency(Quantile::P50)?
                    .median,
            )
        };
        let shown = evenly_spaced(all.len(), MAX_BARS).into_iter();
        shown
            .map(|index| (all[index].clone(), latency(all[index].x)))
            .collect::<Vec<_>>()
    };
    let mut panels = if Series::are_alternatives(series) {
        let Columns { title, words, .. } = Columns::of_alternatives(series);
        let all = words
            .into_iter()
            .zip(series)
            .filter_map(|(word, one)| Some((word, bars(one).pop()?)));
        let (words, bars): (Vec<_>, Vec<_>) = all.take(MAX_BARS).unzip();
        vec![Panel {
            title: "",
            x: Axis::words(words).titled(title),
            bars,
        }]
    } else {
        let panel = |one: &'a Series<'a>| {
            let bars = bars(one);
            let x = if one.is_unbatched() {
                Axis::words([in_place_of_timeout(&one.records).to_owned()])
            } else {
                Axis::words(bars.iter().map(|(bar, _)| bar.x.to_string()))
                    .titled(axes::parameter_title(one))
            };
            Panel {
                title: &one.name,
                x,
                bars,
            }
        };
        series.iter().map(panel).collect()
    };
    panels.retain(|panel| !panel.bars.is_empty());
    panels.truncate(MAX_SERIES);
    panels
}

fn draw_bar(chart: &mut Chart<'_>, place: f64, bar: &Breakdown) {
    const HALF_WIDTH: f64 = 0.32;
    let Breakdown {
        hops,
        waited_ms,
        network_ms,
        ..
    } = *bar;
    let part = |from, to, colour| {
        shapes::rectangle(
            [(place - HALF_WIDTH, from), (place + HALF_WIDTH, to)],
            colour,
            1.0,
        )
    };
    let (arrival, total) = (network_ms + waited_ms, bar.total_ms());
    chart.draw([
        part(0.0, network_ms, NETWORK),
        part(network_ms, arrival, WAITING),
    ]);
    chart.draw((total > arrival).then(|| part(arrival, total, LAST_WAIT)));
    let hops = count(hops.round() as usize, "hop");
    let (x, y) = chart.position((place, total));
    // Keep the grid out of the label.
    let half = text_width(&hops, regular(13)) / 2.0 + 2.0;
    chart
        .canvas
        .shade([(x - half, y - 20.0), (x + half, y - 1.0)], WHITE, 1.0);
    chart.canvas.text(
        (x, y - 6.0),
        Pos::new(HPos::Center, VPos::Bottom),
        &hops,
        regular(13),
        MUTED,
    );
    let text = format!(
        "{}: {hops}\n{waited_ms:.0} ms in nodes\n{network_ms:.0} ms on the network",
        bar.label
    );
    chart.tooltip((place, total), &Note { run: None, text });
}
