//! One chart of a plot, drawn by plotters in data coordinates.

use std::collections::HashSet;

use plotters::element::PointCollection as _;

use super::axes::Axes;
use super::canvas::{Canvas, Note, Position};
use super::labels::Labels;
use super::overlaps::Rect;
use super::shapes::{self, Element, Point};
use super::style::{Colour, Look};

/// A chart being drawn. Points are data values; those outside the axes are clamped to the edge, unless the user
/// has clipped them away. Widths and radii are in pixels. Later calls paint over earlier ones.
pub(super) struct Chart<'a> {
    pub(super) canvas: &'a mut Canvas,
    pub(super) axes: Axes,
    pub(super) labels: Labels,
}

impl<'a> Chart<'a> {
    /// Starts a chart by drawing its grid, axes, tick labels and axis titles.
    pub(super) fn new(canvas: &'a mut Canvas, axes: Axes) -> Chart<'a> {
        axes.draw(canvas);
        Chart {
            canvas,
            labels: Labels::from_axes(&axes),
            axes,
        }
    }

    /// Draws a series of plotters elements, such as those of [`shapes`].
    pub(super) fn draw(&mut self, series: impl IntoIterator<Item = Element>) {
        let axes = &self.axes;
        // Areas need no clipping, since clamping their corners does the same.
        let shown = series
            .into_iter()
            .filter(|element| match element.point_iter()[..] {
                [at] => axes.shows(at),
                _ => true,
            });
        self.canvas
            .with_root(|root| axes.context(root)?.draw_series(shown).map(|_| ()));
    }

    pub(super) fn line(&mut self, points: &[Point], look: Look, width: f64) {
        for piece in self.axes.visible_pieces(points) {
            self.draw(shapes::line(&piece, look, width));
        }
    }

    /// Draws a line that shows data, such as a fitted line, and keeps later labels off it.
    pub(super) fn curve(&mut self, points: &[Point], look: Look, width: f64) {
        self.line(points, look, width);
        self.avoid_line(points);
        for piece in self.axes.visible_pieces(points) {
            let corners = self.positions(&piece);
            self.canvas.plotted.curves.push(corners);
        }
    }

    /// Fills the area between two curves that run in the same direction.
    pub(super) fn band(&mut self, [one, other]: [&[Point]; 2], colour: Colour, opacity: f64) {
        let outline = one.iter().chain(other.iter().rev()).copied().collect();
        self.draw([shapes::polygon(outline, colour, opacity)]);
    }

    pub(super) fn markers(
        &mut self,
        points: impl IntoIterator<Item = Point>,
        look: Look,
        radius: f64,
    ) {
        self.draw(
            points
                .into_iter()
                .map(|at| shapes::marker(at, look, radius)),
        );
    }

    pub(super) fn tooltip(&mut self, at: Point, note: &Note) {
        if self.axes.shows(at) {
            self.canvas.note(self.position(at), note);
        }
    }

    /// Keeps later labels at least `radius` pixels from a point.
    pub(super) fn avoid(&mut self, at: Point, radius: f64) {
        if self.axes.shows(at) {
            self.labels.avoid(self.position(at), radius);
        }
    }

    /// Keeps later labels off the marker of a run, which has this `radius`.
    pub(super) fn avoid_run(&mut self, at: Point, radius: f64) {
        if !self.axes.shows(at) {
            return;
        }
        self.avoid(at, shapes::MAX_EXTENT * radius);
        let marker = Rect::around(self.position(at), radius);
        self.canvas.plotted.runs.push(marker);
    }

    /// Prevents labels that are placed later from covering the line through `points`.
    pub(super) fn avoid_line(&mut self, points: &[Point]) {
        for piece in self.axes.visible_pieces(points) {
            self.labels.avoid_line(&self.positions(&piece));
        }
    }

    /// Labels a point, at most `reach` pixels away. Returns `false` if there is no free space. A clipped point needs no label.
    pub(super) fn label(
        &mut self,
        at: Point,
        reach: f64,
        text: &str,
        font_size: i32,
        colour: Colour,
    ) -> bool {
        if !self.axes.shows(at) {
            return true;
        }
        let at = self.position(at);
        self.labels
            .write(self.canvas, (at, reach), text, font_size, colour)
    }

    /// Selects up to `max` of the points, preserving outliers and the overall shape; see [`thin`].
    pub(super) fn thin(&self, points: &[Point], max: usize) -> Vec<Point> {
        self.thin_indices(points, max)
            .into_iter()
            .map(|index| points[index])
            .collect()
    }

    pub(super) fn thin_indices(&self, points: &[Point], max: usize) -> Vec<usize> {
        thin(&self.positions(points), max)
    }

    /// Converts data values to pixels.
    pub(super) fn position(&self, (x, y): Point) -> Position {
        self.axes.at(x, y)
    }

    fn positions(&self, points: &[Point]) -> Vec<Position> {
        points.iter().map(|&at| self.position(at)).collect()
    }
}

/// Returns the indices of up to `max` points. If there are more, keeps one per cell of an ever coarser grid,
/// which preserves outliers and the outline of the cloud.
fn thin(points: &[Position], max: usize) -> Vec<usize> {
    let mut kept: Vec<usize> = (0..points.len()).collect();
    let mut cell = 1.0;
    while kept.len() > max {
        let mut taken = HashSet::new();
        let cell_of = |(x, y): Position| ((x / cell) as i32, (y / cell) as i32);
        kept.retain(|&index| taken.insert(cell_of(points[index])));
        cell *= 2.0;
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::super::axes::Axis;
    use super::super::page::Page;
    use super::super::style::INK;
    use super::*;

    #[test]
    fn thinning_keeps_outliers() {
        let mut points: Vec<Position> = (0..10_000)
            .map(|index| (f64::from(index % 100), f64::from(index / 100)))
            .collect();
        points.push((40_000.0, 90_000.0));
        let kept = thin(&points, 50);
        assert!(kept.len() <= 50 && kept.contains(&10_000), "{kept:?}");
        assert_eq!(thin(&points[..50], 50).len(), 50);
    }

    #[test]
    fn markers_lie_under_their_tooltips_even_outside_the_axes() {
        let (x, y) = (Axis::linear(100.0), Axis::logarithmic([1.25, 80.0]));
        let axes = Axes {
            left: 70,
            top: 20,
            width: 105,
            height: 200,
            x,
            y,
        };
        for (at, position) in [
            ((50.5, 10.0), (120.5, 120.0)),
            ((1e300, 0.0), (175.0, 220.0)),
        ] {
            assert_eq!(axes.at(at.0, at.1), position);
            let svg = Canvas::draw(Page::SCREEN, (200, 300), |canvas| {
                Chart::new(canvas, axes.clone()).markers([at], Look::solid(INK), 2.0);
            });
            assert!(
                svg.contains(&format!("cx=\"{}\" cy=\"{}\"", position.0, position.1)),
                "{svg}"
            );
        }
    }
}
