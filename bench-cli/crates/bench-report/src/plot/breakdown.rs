//! The route of the median value at each batch timeout: its time on the network, with its wait in nodes on top.

use anyhow::ensure;
use bench_analysis::Series;
use bench_analysis::breakdown::Breakdown;
use bench_analysis::series::in_place_of_timeout;
use bench_data::record::Metric;
use bench_harness::plural::count;

use plotters::style::text_anchor::{HPos, Pos, VPos};

use super::axes::{self, Axes, Axis};
use super::canvas::{Note, RADIUS, regular, text_width};
use super::canvas::{bold, shortened};
use super::chart::Chart;
use super::layout::{self, CHART_TITLE, Layout, MARGIN};
use super::legend::{Entry, Legend, Symbol};
use super::side_by_side::Columns;
use super::style::{Colour, INK, LIGHT, Look, MUTED, WHITE};
use super::trade_off::{MIN_SIDE_BY_SIDE, WIDE};
use super::{PlotInput, shapes};

/// The height of each chart in pixels.
const CHART_HEIGHT: i32 = 280;
/// Pixels between two charts side by side.
const COLUMN_GAP: i32 = 16;
/// The pixels that a bar needs for its label.
const BAR_ROOM: f64 = 48.0;
const MAX_SERIES: usize = 6;

const NETWORK: Colour = LIGHT;
const FIRST_WAIT: Colour = Colour(0xf2, 0xc4, 0x6d);
const FORWARD_WAIT: Colour = Colour(0xb8, 0x78, 0x1f);
const LAST_WAIT: Colour = Colour(0xcc, 0x79, 0xa7);
const UNDIVIDED_WAIT: Colour = Colour(0xe0, 0xa8, 0x4a);

/// The parts of a bar from the bottom to the top, each with its meaning and its milliseconds.
fn parts(bar: &Breakdown) -> Vec<(Colour, &'static str, f64)> {
    let mut parts = vec![(NETWORK, "on the network", bar.network_ms)];
    match bar.first_wait_ms {
        Some(first) => parts.extend([
            (FIRST_WAIT, "waiting in the first node", first),
            (
                FORWARD_WAIT,
                "waiting in nodes that forward it",
                bar.waited_ms - first,
            ),
        ]),
        None => parts.push((UNDIVIDED_WAIT, "waiting in nodes", bar.waited_ms)),
    }
    if bar.last_wait_ms > 0.0 {
        parts.push((LAST_WAIT, "waiting in the last node", bar.last_wait_ms));
    }
    parts
}

/// Draws the plot as SVG, with a chart for each of the first few series.
///
/// # Errors
/// If no run has routes.
pub(crate) fn draw(PlotInput { series, page, .. }: PlotInput<'_>) -> anyhow::Result<String> {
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
    let screen_width = if panels.len() > 1 {
        WIDE
    } else {
        layout::COLUMN
    };
    let width = layout::adaptive_width(page, screen_width);
    let columns = if panels.len() > 1 && width >= MIN_SIDE_BY_SIDE {
        2
    } else {
        1
    };
    let chart_width = (width + COLUMN_GAP) / columns - COLUMN_GAP - axes::LEFT;
    let height = layout::height(page, chart_width, CHART_HEIGHT);
    let row_height = CHART_TITLE + height + axes::BELOW;
    let rows = panels.len().div_ceil(columns as usize) as i32;

    // All charts have one scale, so that designs can be compared.
    let bars = Vec::from_iter(panels.iter().flat_map(|panel| &panel.bars));
    let highest = bars
        .iter()
        .map(|bar| bar.route.total_ms().max(bar.latency.unwrap_or_default()));
    let y = Axis::linear(1.1 * highest.fold(0.0, f64::max)).titled("time (ms)");
    let legend = legend(&bars, width);

    let size = (width, legend.height() + row_height * rows);
    Ok(
        layout.draw_runs(&layout::runs_of(series), size, |canvas, top| {
            legend.draw(canvas, (MARGIN, top));
            for (index, panel) in (0..).zip(&panels) {
                let left =
                    MARGIN + axes::LEFT + index % columns * (chart_width + axes::LEFT + COLUMN_GAP);
                let top = top + legend.height() + CHART_TITLE + index / columns * row_height;
                layout::chart_title(
                    canvas,
                    (left, top),
                    &shortened(panel.title, bold(16), chart_width.into()),
                );
                let axes = Axes {
                    left,
                    top,
                    width: chart_width,
                    height,
                    x: panel.x.clone(),
                    y: y.clone(),
                };
                draw_bars(&mut Chart::new(canvas, axes), &panel.bars);
            }
        }),
    )
}

fn legend(bars: &[&Bar], width: i32) -> Legend {
    let mut entries: Vec<Entry> = Vec::new();
    for (colour, meaning, _) in bars.iter().flat_map(|bar| parts(&bar.route)) {
        if entries.iter().all(|entry| entry.name != meaning) {
            entries.push(Entry::new(Symbol::Area(colour), meaning));
        }
    }
    entries.push(Entry::new(
        Symbol::Points(Look::solid(INK)),
        "median stable latency",
    ));
    Legend::row(entries, width)
}

struct Panel<'a> {
    title: &'a str,
    x: Axis,
    /// By ascending place.
    bars: Vec<Bar>,
}

struct Bar {
    /// Where it stands on the horizontal axis.
    place: f64,
    route: Breakdown,
    /// The median stable latency.
    latency: Option<f64>,
}

impl Bar {
    fn all(series: &Series<'_>) -> Vec<Bar> {
        let mut bars = Vec::new();
        for route in Breakdown::all(series) {
            let latency = Metric::P50.spread(series.at(route.x));
            bars.push(Bar {
                place: route.x,
                latency: latency.map(|latency| latency.median),
                route,
            });
        }
        bars
    }
}

/// Returns a panel for each of the first few series, or one panel for all alternatives.
fn panels<'a>(series: &'a [Series<'a>]) -> Vec<Panel<'a>> {
    let mut panels = if Series::are_alternatives(series) {
        let Columns { title, words, .. } = Columns::of_alternatives(series);
        let bars = series.iter().map(|series| Bar::all(series).pop());
        let named = words
            .into_iter()
            .zip(bars)
            .filter_map(|(word, bar)| Some((word, bar?)));
        let (words, bars): (Vec<_>, Vec<_>) = named.unzip();
        vec![Panel::on_words("", Axis::words(words).titled(title), bars)]
    } else {
        series.iter().map(Panel::new).collect()
    };
    panels.retain(|panel| !panel.bars.is_empty());
    panels.truncate(MAX_SERIES);
    panels
}

impl<'a> Panel<'a> {
    fn new(series: &'a Series<'a>) -> Panel<'a> {
        let bars = Bar::all(series);
        let title = axes::parameter_title(series);
        match &bars[..] {
            _ if series.is_unbatched() => {
                let x = Axis::words([in_place_of_timeout(&series.records).to_owned()]);
                Panel::on_words(&series.name, x, bars)
            }
            [first, .., last] => {
                // The outer bars need room on both sides.
                let room = (last.place - first.place) / 10.0;
                let ends = [first.place - room, last.place + room];
                Panel {
                    title: &series.name,
                    x: Axis::between(ends).titled(title),
                    bars,
                }
            }
            _ => {
                let x = Axis::words(bars.iter().map(|bar| bar.place.to_string())).titled(title);
                Panel::on_words(&series.name, x, bars)
            }
        }
    }

    fn on_words(title: &'a str, x: Axis, mut bars: Vec<Bar>) -> Panel<'a> {
        for (place, bar) in (0..).zip(&mut bars) {
            bar.place = f64::from(place);
        }
        Panel { title, x, bars }
    }
}

/// Draws the bars that have room, beginning with the last.
fn draw_bars(chart: &mut Chart<'_>, bars: &[Bar]) {
    let Axes { x, width, .. } = &chart.axes;
    let min_distance = (x.end - x.start) * BAR_ROOM / f64::from(*width);
    let mut shown: Vec<&Bar> = Vec::new();
    for bar in bars.iter().rev() {
        if shown
            .last()
            .is_none_or(|next| next.place - bar.place >= min_distance)
        {
            shown.push(bar);
        }
    }

    let distances = shown
        .array_windows()
        .map(|[next, bar]| next.place - bar.place);
    let half_width = 0.35 * distances.fold((x.end - x.start) / 5.0, f64::min);
    for bar in shown {
        draw_bar(chart, bar, half_width);
    }
}

fn draw_bar(
    chart: &mut Chart<'_>,
    Bar {
        place,
        route,
        latency,
    }: &Bar,
    half_width: f64,
) {
    let hops = count(route.hops.round() as usize, "hop");
    let mut text = format!("{}: {hops}", route.label);
    let mut bottom = 0.0;
    for (colour, meaning, ms) in parts(route) {
        let corners = [
            (place - half_width, bottom),
            (place + half_width, bottom + ms),
        ];
        chart.draw([shapes::rectangle(corners, colour, 1.0)]);
        text += &format!("\n{ms:.0} ms {meaning}");
        bottom += ms;
    }

    let top = (*place, route.total_ms());
    let (x, y) = chart.position(top);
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
    chart.tooltip(top, &Note { run: None, text });
    chart.markers(
        latency.map(|latency| (*place, latency)),
        Look::solid(INK),
        RADIUS,
    );
}
