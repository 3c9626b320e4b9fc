//! Lines, areas and markers as plotters elements.
//!
//! An element's points are in the coordinates of whatever draws it: data values in a
//! [`Chart`](super::chart::Chart), pixels on a [`Canvas`](super::canvas::Canvas). So a legend shows the same
//! element as its chart. Widths and radii are always in pixels.

use std::f64::consts::PI;

use plotters::element::{
    Circle, Cross, DynElement, EmptyElement, IntoDynElement as _, PathElement, Polygon, Rectangle,
};
use plotters::series::{DashedLineSeries, LineSeries};
use plotters::style::{Color as _, RGBColor, ShapeStyle};

use super::backend::{SvgBackend, to_units};
use super::style::{CRIMSON, Colour, INK, Look, Marker, PALE, WHITE};

/// The default radius of a marker.
pub(crate) const RADIUS: f64 = 4.2;

/// The distance from the centre of a marker to its farthest corner, in radii.
pub(super) const MAX_EXTENT: f64 = 1.3;

/// Half the width of the frame around a late run.
pub(super) const FRAME_RADIUS: f64 = RADIUS + 2.8;

/// `(x, y)` in the coordinates of the chart or canvas that draws the element.
pub(super) type Point = (f64, f64);

pub(super) type Element = DynElement<'static, SvgBackend, Point>;

/// The width of the white rim that keeps overlapping markers apart.
const RIM: f64 = 1.1;
/// The width of the edge of a hollow or open marker.
pub(super) const OUTLINE: f64 = 1.3;
/// The centre of a marker, as an offset from the point that it marks.
const CENTRE: (i32, i32) = (0, 0);

pub(super) const fn rgb(Colour(red, green, blue): Colour) -> RGBColor {
    RGBColor(red, green, blue)
}

pub(super) fn stroke(colour: Colour, width: f64) -> ShapeStyle {
    rgb(colour).stroke_width(to_units(width) as u32)
}

fn fill(colour: Colour, opacity: f64) -> ShapeStyle {
    rgb(colour).mix(opacity).filled()
}

/// Joins the points with a line in the colour and dash pattern of `look`.
pub(super) fn line(points: &[Point], look: Look, width: f64) -> Vec<Element> {
    let (points, style) = (points.to_vec(), stroke(look.colour, width));
    match look.dash {
        None => LineSeries::new(points, style).collect(),
        Some((dash, gap)) => {
            let series = DashedLineSeries::new(points, to_units(dash), to_units(gap), style);
            series.into_iter().map(|path| path.into_dyn()).collect()
        }
    }
}

pub(super) fn polygon(vertices: Vec<Point>, colour: Colour, opacity: f64) -> Element {
    Polygon::new(vertices, fill(colour, opacity)).into_dyn()
}

/// Fills the rectangle between two opposite corners.
pub(super) fn rectangle(corners: [Point; 2], colour: Colour, opacity: f64) -> Element {
    Rectangle::new(corners, fill(colour, opacity)).into_dyn()
}

/// Builds the marker of `look`, with a white rim. All shapes of one radius cover about the same area.
pub(super) fn marker(at: Point, look: Look, radius: f64) -> Element {
    let Some(outline) = corners(look.marker) else {
        let disc = |colour, radius: f64| Circle::new(CENTRE, to_units(radius), fill(colour, 1.0));
        return (EmptyElement::at(at) + disc(WHITE, radius + RIM) + disc(look.colour, radius))
            .into_dyn();
    };
    rimmed_polygon(at, outline, look.colour, radius, RIM)
}

/// Builds a [`marker`] without its [`rim`].
pub(super) fn rimless_marker(at: Point, look: Look, radius: f64) -> Element {
    let style = fill(look.colour, 1.0);
    let Some(outline) = corners(look.marker) else {
        return (EmptyElement::at(at) + Circle::new(CENTRE, to_units(radius), style)).into_dyn();
    };
    (EmptyElement::at(at) + Polygon::new(scaled(outline, radius), style)).into_dyn()
}

/// Builds the white ground that reaches a little beyond the marker of the same `look` and `radius`.
pub(super) fn rim(at: Point, look: Look, radius: f64) -> Element {
    let white = Look {
        colour: WHITE,
        ..look
    };
    rimless_marker(at, white, radius + RIM)
}

/// Builds only the edge of the marker of `look`, which hides nothing that lies inside it.
pub(super) fn open_marker(at: Point, look: Look, radius: f64) -> Element {
    let style = stroke(look.colour, OUTLINE);
    match corners(look.marker) {
        Some(outline) => open_polygon(at, outline, style, radius),
        None => (EmptyElement::at(at) + Circle::new(CENTRE, to_units(radius), style)).into_dyn(),
    }
}

/// Returns the corners of a marker with a radius of 1, or `None` for a circle.
fn corners(marker: Marker) -> Option<&'static [Point]> {
    match marker {
        Marker::Circle => None,
        Marker::Square => Some(&[(-0.9, -0.9), (0.9, -0.9), (0.9, 0.9), (-0.9, 0.9)]),
        Marker::Diamond => Some(&[(0.0, -1.3), (1.3, 0.0), (0.0, 1.3), (-1.3, 0.0)]),
        Marker::Triangle => Some(&[(0.0, -1.3), (1.2, 0.85), (-1.2, 0.85)]),
        Marker::Wedge => Some(&[(0.0, 1.3), (1.2, -0.85), (-1.2, -0.85)]),
        Marker::Plus => Some(&PLUS),
    }
}

#[rustfmt::skip]
const PLUS: [Point; 12] = [
    (-0.3, -1.3), (0.3, -1.3), (0.3, -0.3), (1.3, -0.3), (1.3, 0.3), (0.3, 0.3),
    (0.3, 1.3), (-0.3, 1.3), (-0.3, 0.3), (-1.3, 0.3), (-1.3, -0.3), (-0.3, -0.3),
];

fn open_polygon(at: Point, outline: &[Point], style: ShapeStyle, radius: f64) -> Element {
    // The first edge is drawn twice, so that the first corner is joined like the others.
    let closed = outline.iter().chain(&outline[..2]);
    let corners: Vec<_> = closed
        .map(|(x, y)| (to_units(x * radius), to_units(y * radius)))
        .collect();
    (EmptyElement::at(at) + PathElement::new(corners, style)).into_dyn()
}

/// Builds the ring that marks a point as being on the Pareto front.
pub(super) fn ring(at: Point) -> Element {
    (EmptyElement::at(at) + Circle::new(CENTRE, to_units(RADIUS + 2.8), stroke(INK, 1.2)))
        .into_dyn()
}

fn star_outline() -> [Point; 10] {
    std::array::from_fn(|index| {
        let radius = if index % 2 == 0 { 1.0 } else { 0.45 };
        let (sine, cosine) = (index as f64 * PI / 5.0).sin_cos();
        (radius * sine, -radius * cosine)
    })
}

/// Builds the star that marks a recommended value above a chart.
pub(super) fn star(at: Point, colour: Colour) -> Element {
    rimmed_polygon(at, &star_outline(), colour, 7.0, 0.0)
}

/// Builds the outline of a star, through which the runs of its configuration show.
pub(super) fn open_star(at: Point, colour: Colour, radius: f64) -> Element {
    open_polygon(at, &star_outline(), stroke(colour, 1.3), radius)
}

/// Builds the cross that marks a result published by someone else.
pub(super) fn cross(at: Point) -> Element {
    let cross = |colour, width| Cross::new(CENTRE, to_units(4), stroke(colour, width));
    (EmptyElement::at(at) + cross(WHITE, 3.4) + cross(PALE, 1.6)).into_dyn()
}

/// Like [`failure`], for many crosses close together, whose rims would cut each other into fragments.
pub(super) fn rimless_failure(at: Point) -> Element {
    (EmptyElement::at(at) + Cross::new(CENTRE, to_units(4), stroke(CRIMSON, 1.5))).into_dyn()
}

/// Builds the cross that marks a configuration with a failed run.
pub(super) fn failure(at: Point) -> Element {
    let rim = Cross::new(CENTRE, to_units(6), stroke(WHITE, 5.0));
    let cross = Cross::new(CENTRE, to_units(5), stroke(CRIMSON, 2.4));
    (EmptyElement::at(at) + rim + cross).into_dyn()
}

/// Builds the arrowhead above a marker whose run lies beyond the end of the axis.
pub(super) fn arrowhead(at: Point, colour: Colour) -> Element {
    let corners =
        [(-4.5, -5.5), (0.0, -10.0), (4.5, -5.5)].map(|(x, y)| (to_units(x), to_units(y)));
    (EmptyElement::at(at) + PathElement::new(corners, stroke(colour, 1.6))).into_dyn()
}

/// Builds the stroke across the end of an error bar.
pub(super) fn cap(at: Point, colour: Colour) -> Element {
    let ends = [-3, 3].map(|x| (to_units(x), 0));
    (EmptyElement::at(at) + PathElement::new(ends, stroke(colour, OUTLINE))).into_dyn()
}

/// Builds the frame around a run that was late.
pub(super) fn frame(at: Point) -> Element {
    let half = to_units(FRAME_RADIUS);
    let corners = [
        (-half, -half),
        (half, -half),
        (half, half),
        (-half, half),
        (-half, -half),
    ];
    (EmptyElement::at(at) + PathElement::new(corners, stroke(INK, 1.0))).into_dyn()
}

/// Scales `outline` by `radius`, and puts it over a white copy scaled by `radius + rim`.
fn rimmed_polygon(at: Point, outline: &[Point], colour: Colour, radius: f64, rim: f64) -> Element {
    let layer = |colour, radius| Polygon::new(scaled(outline, radius), fill(colour, 1.0));
    (EmptyElement::at(at) + layer(WHITE, radius + rim) + layer(colour, radius)).into_dyn()
}

/// Scales `outline` by `radius`, and converts it to backend units.
fn scaled(outline: &[Point], radius: f64) -> Vec<(i32, i32)> {
    outline
        .iter()
        .map(|(x, y)| (to_units(x * radius), to_units(y * radius)))
        .collect()
}
