//! A fitted line and its confidence band.

use std::ops::Range;

use bench_analysis::rounding::Rounded;
use bench_analysis::{Fit, Line};
use bench_data::record::Shape;

use crate::plot::axes::{Axes, Axis};
use crate::plot::chart::Chart;
use crate::plot::key::BAND_OPACITY;
use crate::plot::shapes::Point;
use crate::plot::style::Look;

/// The least width of a band in pixels. A narrower one would vanish behind its line.
const MIN_BAND_WIDTH: f64 = 3.0;

/// The width of the line in pixels.
const LINE_WIDTH: f64 = 2.0;

/// Draws the line over the range on which it was fitted.
pub(in crate::plot) fn draw(chart: &mut Chart<'_>, fit: &Fit, look: Look) {
    let points = match fit.shape {
        Shape::Linear => corners(fit, &chart.axes),
        Shape::Inverse => hyperbola(fit, &chart.axes),
    };
    chart.curve(&points, look, LINE_WIDTH);
}

/// The band of an uncertain line would fill the chart, and that of a bent one would not contain the true latency.
pub(super) fn has_band(fit: &Fit, axes: &Axes) -> bool {
    Rounded::shows_margins(fit)
        && !fit.is_uncertain()
        && fit.holds() == std::slice::from_ref(fit.range())
        && band_width(fit, axes) >= MIN_BAND_WIDTH
}

/// Returns the largest vertical extent of the band in pixels, which it has at one of its ends.
fn band_width(fit: &Fit, axes: &Axes) -> f64 {
    let ends = [*fit.range().start(), *fit.range().end()];
    let (upper, lower) = band_edges(&fit.line, &ends);
    let edges = upper.into_iter().zip(lower);
    edges
        .map(|((x, high), (_, low))| axes.at(x, low).1 - axes.at(x, high).1)
        .fold(0.0, f64::max)
}

/// Returns the points to join for the part of the line that is within `axes`.
fn corners(fit: &Fit, axes: &Axes) -> Vec<Point> {
    let range = visible(*fit.range().start()..*fit.range().end(), &fit.line, axes);
    if range.is_empty() {
        return Vec::new();
    }

    // On a logarithmic axis, a straight line is a curve.
    let xs = if axes.x.is_logarithmic() || axes.y.is_logarithmic() {
        steps(range, &axes.x)
    } else {
        vec![range.start, range.end]
    };
    xs.into_iter().map(|x| (x, fit.line.at(x))).collect()
}

/// Returns the points to join for a cost that falls with 1/x, as far as it is within `axes`.
fn hyperbola(fit: &Fit, axes: &Axes) -> Vec<Point> {
    let xs = steps(*fit.range().start()..*fit.range().end(), &axes.x);
    let mut points: Vec<Point> = xs.into_iter().map(|x| (x, fit.at(x))).collect();
    points.retain(|(_, y)| (axes.y.start..=axes.y.end).contains(y));
    points
}

pub(super) fn draw_band(chart: &mut Chart<'_>, fit: &Fit, look: Look) {
    let xs = steps(*fit.range().start()..*fit.range().end(), &chart.axes.x);
    let (upper, lower) = band_edges(&fit.line, &xs);
    chart.band([&upper, &lower], look.colour, BAND_OPACITY);
}

/// Returns the upper and the lower edge of the confidence band at `xs`.
fn band_edges(line: &Line, xs: &[f64]) -> (Vec<Point>, Vec<Point>) {
    let edges_at = |&x: &f64| {
        let margin = line.band_margin(x);
        ((x, line.at(x) + margin), (x, line.at(x) - margin))
    };
    xs.iter().map(edges_at).unzip()
}

/// Returns the ends of `range`, and between them enough x for a smooth curve on `axis`.
fn steps(range: Range<f64>, axis: &Axis) -> Vec<f64> {
    const STEPS: u32 = 60;
    let between = axis
        .steps(STEPS)
        .filter(|&x| range.start < x && x < range.end);
    [range.start]
        .into_iter()
        .chain(between)
        .chain([range.end])
        .collect()
}

/// Returns the part of the x `range` in which the line is within the y axis.
fn visible(range: Range<f64>, line: &Line, axes: &Axes) -> Range<f64> {
    if line.slope == 0.0 && axes.contains(axes.x.start, line.intercept) {
        return range;
    }

    let at_bottom = (axes.y.start - line.intercept) / line.slope;
    let at_top = (axes.y.end - line.intercept) / line.slope;
    let (low, high) = if line.slope > 0.0 {
        (at_bottom, at_top)
    } else {
        (at_top, at_bottom)
    };
    range.start.max(low)..range.end.min(high)
}
