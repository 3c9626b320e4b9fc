//! What the fitted lines depend on: their slopes and intercepts, with margins, against a further parameter.

mod estimates;
#[cfg(test)]
mod tests;

use anyhow::ensure;
use bench_analysis::Series;
use bench_analysis::conclusions::Curve;
use bench_data::record::Metric;
use bench_data::spec::names::first_names;
use bench_evidence::options::usage::UsageError;

use self::estimates::{Coefficient, Estimate, Estimates};
use super::PlotInput;
use super::axes::{self, Axes, Axis};
use super::canvas::{Canvas, Note, regular, text_width};
use super::chart::Chart;
use super::fitted::{Caption, slope_doubts};
use super::key::KeySymbol;
use super::layout::{self, Layout, MARGIN};
use super::page::Page;
use super::shapes::{self, OUTLINE, RADIUS};
use super::style::{self, Look, MUTED};
use super::trade_off::{MIN_SIDE_BY_SIDE, WIDE};
use crate::sentences::equation;

// Lengths are in pixels.
const CHART_HEIGHT: i32 = 320;
const COLUMN_GAP: i32 = 16;
/// Below a chart whose horizontal axis is labelled by the chart under it.
const UNLABELLED_GAP: i32 = 20;
/// Between the error bars of a series that has a place of its own.
const BAR_SPACING: f64 = 4.0;

/// Draws the plot as SVG, with lines through all runs.
pub(super) fn draw(content: PlotInput<'_>) -> anyhow::Result<String> {
    render(content, content.conclusions().curves(), WIDE)
}

/// Draws the plot as SVG. `curves` has the lines of each series.
///
/// # Errors
/// If no series has a line, or if the lines are fitted against different parameters.
pub(super) fn render(
    content: PlotInput<'_>,
    curves: &[Curve<'_>],
    screen_width: i32,
) -> anyhow::Result<String> {
    let mut content = content;
    if !content.page.has_all_quantiles {
        content.page.metrics = content.page.metrics.or_one_slope(curves);
    }
    let PlotInput { series, page, .. } = content;
    let latencies = chart_latencies(page, curves);
    let estimates = Estimates::new(content, curves, &latencies);
    ensure!(
        !estimates.lines.is_empty() || estimates.without_hops.is_empty(),
        "there are no hops to draw against, since the values of no series were followed; leave out --x hops"
    );
    ensure!(
        !estimates.lines.is_empty(),
        "there is no slope to draw, since no series has a fitted line; measure three or more timeouts"
    );
    ensure!(
        Series::share_axis(series),
        UsageError::new(
            "these slopes are against different parameters; choose one with --x, or the series with --series"
        )
    );

    let width = layout::adaptive_width(page, screen_width);
    let figure = SlopeFigure::new(&estimates, &latencies, &series[0], page, width);
    let key = figure.key(width);
    let layout = Layout {
        page,
        title: &title(&latencies),
        subtitle: &[],
        footer: footer(content, curves, &estimates),
    };
    Ok(layout.draw_runs(
        &layout::runs_of(series),
        (width, figure.height() + key.height()),
        |canvas, top| {
            figure.draw(canvas, top);
            key.draw(canvas, (MARGIN, top + figure.height()));
        },
    ))
}

/// Returns the latencies that get charts.
fn chart_latencies(page: Page, curves: &[Curve<'_>]) -> Vec<Metric> {
    let mut latencies = Metric::LATENCIES.to_vec();
    latencies.retain(|&latency| {
        curves
            .iter()
            .any(|curve| curve.line(latency).is_some() && page.latencies(curve).contains(&latency))
    });
    // The steady state shares the charts of the median.
    if latencies.contains(&Metric::P50) {
        latencies.retain(|latency| *latency != Metric::SteadyP50);
    }
    latencies
}

fn title(latencies: &[Metric]) -> String {
    match latencies {
        [only] => format!("Slope and intercept of the {}", only.label()),
        _ => "Slopes and intercepts of the latencies".to_owned(),
    }
}

fn footer(content: PlotInput<'_>, curves: &[Curve<'_>], estimates: &Estimates) -> String {
    let mut parts = vec![
        layout::settings(content.series)
            .trim_end_matches('.')
            .to_owned(),
    ];
    let mut points = estimates.lines.iter().flat_map(|line| &line.points);
    if points.any(|point| point.slope.margin.is_some()) {
        parts.push("least squares; the bars are 95 % margins".to_owned());
    } else {
        parts.push("least squares, with too few runs for margins".to_owned());
    }
    parts.extend(slope_doubts(content.series.iter().zip(curves), content));
    if !estimates.without_hops.is_empty() {
        parts.push(format!(
            "left out, since their hops are unknown: {}",
            first_names(&estimates.without_hops, 3)
        ));
    }
    parts.retain(|part| !part.is_empty());
    parts.join(layout::SEPARATOR)
}

/// A chart of the slope and one of the intercept for each latency.
struct SlopeFigure<'e> {
    estimates: &'e Estimates,
    charts: Vec<(Metric, Coefficient)>,
    x: Axis,
    /// Whether the axis has numbers in place of names, which the key explains.
    is_numbered: bool,
    /// The unit of a slope, such as `ms per ms of timeout`.
    slope_unit: String,
    columns: i32,
    chart_width: i32,
    chart_height: i32,
}

impl<'e> SlopeFigure<'e> {
    fn new(
        estimates: &'e Estimates,
        latencies: &[Metric],
        series: &Series<'_>,
        page: Page,
        width: i32,
    ) -> SlopeFigure<'e> {
        let columns = if width >= MIN_SIDE_BY_SIDE { 2 } else { 1 };
        let chart_width = (width + COLUMN_GAP) / columns - COLUMN_GAP - axes::LEFT;
        let is_single_row = columns == 2 && latencies.len() == 1;
        let usual_height = if is_single_row {
            CHART_HEIGHT.min(chart_width)
        } else {
            chart_width * 3 / 5
        };

        let names = estimates.key.iter().map(|(name, _)| name);
        let room = f64::from(chart_width) / estimates.key.len() as f64 - 2.0 * BAR_SPACING;
        let is_numbered = estimates.parameter_title.is_none()
            && names
                .clone()
                .any(|name| text_width(name, regular(14)) > room);
        let x = match &estimates.parameter_title {
            Some(title) => {
                let xs = estimates
                    .lines
                    .iter()
                    .flat_map(|line| &line.points)
                    .map(|point| point.x);
                Axis::of_parameter(xs, page)
                    .within(page.x_range)
                    .titled(title)
            }
            None if is_numbered => {
                Axis::numbered(estimates.key.len()).titled("series, as numbered below")
            }
            None => Axis::words(names.cloned()),
        };

        SlopeFigure {
            estimates,
            charts: (latencies.iter())
                .flat_map(|&latency| Coefficient::ALL.map(|coefficient| (latency, coefficient)))
                .collect(),
            x,
            is_numbered,
            slope_unit: match series.axis_unit() {
                "" => format!("ms per {}", equation::axis(series)),
                unit => format!("ms per {unit} of {}", equation::axis(series)),
            },
            columns,
            chart_width,
            chart_height: page.chart_height.unwrap_or(usual_height),
        }
    }

    fn rows(&self) -> i32 {
        self.charts.len() as i32 / self.columns
    }

    fn height(&self) -> i32 {
        let below = if self.estimates.parameter_title.is_some() || self.is_numbered {
            axes::BELOW
        } else {
            axes::BELOW - UNLABELLED_GAP
        };
        self.rows() * (self.chart_height + UNLABELLED_GAP) - UNLABELLED_GAP + below
    }

    fn draw(&self, canvas: &mut Canvas, top: i32) {
        for (index, &(latency, coefficient)) in (0..).zip(&self.charts) {
            let (row, column) = (index / self.columns, index % self.columns);
            let axes = Axes {
                left: MARGIN + axes::LEFT + column * (self.chart_width + axes::LEFT + COLUMN_GAP),
                top: top + row * (self.chart_height + UNLABELLED_GAP),
                width: self.chart_width,
                height: self.chart_height,
                x: if row + 1 == self.rows() {
                    self.x.clone()
                } else {
                    self.x.clone().unlabelled()
                },
                y: self.y_axis(latency, coefficient),
            };
            let xs = self
                .estimates
                .in_chart(latency)
                .flat_map(|line| &line.points)
                .map(|point| point.x);
            let lowest = (axes.x.shifted(axes::lowest(xs), 0.0), f64::INFINITY);
            self.draw_lines(
                &mut Chart::new(canvas, axes.clear_of(lowest)),
                latency,
                coefficient,
            );
        }
    }

    /// Creates an axis that covers 0 and all margins, with the longest title that fits beside it.
    fn y_axis(&self, latency: Metric, coefficient: Coefficient) -> Axis {
        let points = self
            .estimates
            .in_chart(latency)
            .flat_map(|line| &line.points);
        let axis = Axis::spanning(points.flat_map(|point| point.of(coefficient).ends()));

        let has_several = self.charts.len() > Coefficient::ALL.len();
        let name = if has_several {
            format!("{} {}", latency.label(), coefficient.name())
        } else {
            coefficient.name().to_owned()
        };
        match coefficient {
            Coefficient::Intercept => axis.titled(format!("{name} (ms)")),
            Coefficient::Slope => {
                let long = axis.clone().titled(format!("{name} ({})", self.slope_unit));
                if long.has_room_for_title(self.chart_height) {
                    long
                } else {
                    axis.titled(name)
                }
            }
        }
    }

    fn draw_lines(&self, chart: &mut Chart<'_>, latency: Metric, coefficient: Coefficient) {
        let has_parameter = self.estimates.parameter_title.is_some();
        let mut marked = Vec::new();
        for line in self.estimates.in_chart(latency) {
            // On an axis of numbers, a point stands at its value, even if error bars then overlap.
            let is_moved = line.is_beside_median && !has_parameter;
            let shift = 2.0 * BAR_SPACING / f64::from(self.chart_width);
            let mut corners = Vec::new();
            for point in line
                .points
                .iter()
                .filter(|point| chart.axes.shows((point.x, 0.0)))
            {
                let x = if is_moved {
                    chart.axes.x.shifted(point.x, shift).min(chart.axes.x.end)
                } else {
                    point.x
                };
                let estimate = point.of(coefficient);
                corners.push((x, estimate.value));
                marked.push((x, estimate, line.look, &point.description));
            }
            chart.curve(&corners, line.look, 1.6);
        }

        for &(x, estimate, look, _) in &marked {
            draw_error_bar(chart, x, estimate, look);
        }
        for (x, estimate, look, description) in marked {
            let at = (x, estimate.value);
            chart.markers([at], look, RADIUS);
            chart.tooltip(
                at,
                &Note {
                    run: None,
                    text: description.clone(),
                },
            );
        }
    }

    fn key(&self, width: i32) -> Caption {
        let mut key = Caption::new(width);
        for (number, (name, look)) in (1..).zip(&self.estimates.key) {
            if self.is_numbered {
                key.add_note(Some(KeySymbol::Run(*look)), &format!("{number}: {name}"));
            } else if self.estimates.parameter_title.is_some() {
                key.add_series(*look, name);
            }
        }
        if self
            .estimates
            .lines
            .iter()
            .any(|line| line.is_beside_median)
        {
            let symbol = KeySymbol::Curve(style::of_steady_state(MUTED));
            key.add_note(Some(symbol), Metric::SteadyP50.label());
        }
        key
    }
}

fn draw_error_bar(chart: &mut Chart<'_>, x: f64, estimate: Estimate, look: Look) {
    if estimate.margin.is_some() {
        let ends = estimate.ends().map(|y| (x, y));
        chart.curve(&ends, Look::solid(look.colour), OUTLINE);
        chart.draw(ends.map(|end| shapes::cap(end, look.colour)));
    }
}
