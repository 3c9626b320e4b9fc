//! Labels next to points that cover neither each other nor the points.

use super::axes::Axes;
use super::canvas::{Canvas, Position, regular, text_width};
use super::style::{Colour, MUTED, WHITE};

/// A rectangle in pixels.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Rect {
    left: f64,
    top: f64,
    width: f64,
    height: f64,
}

impl Rect {
    fn overlaps(&self, other: &Rect) -> bool {
        self.left < other.left + other.width
            && other.left < self.left + self.width
            && self.top < other.top + other.height
            && other.top < self.top + self.height
    }

    fn is_inside(&self, other: &Rect) -> bool {
        self.left >= other.left
            && self.top >= other.top
            && self.left + self.width <= other.left + other.width
            && self.top + self.height <= other.top + other.height
    }

    /// The point of the rectangle that is nearest to `(x, y)`.
    fn nearest(&self, (x, y): Position) -> Position {
        (x.clamp(self.left, self.left + self.width), y.clamp(self.top, self.top + self.height))
    }
}

/// Places labels in a chart.
#[derive(Debug, Default)]
pub struct Labels {
    bounds: Rect,
    labels: Vec<Rect>,
    points: Vec<Rect>,
    /// Pieces of lines.
    lines: Vec<Rect>,
}

impl Labels {
    /// For a chart at these pixels: left, top, width, height.
    fn new((left, top, width, height): (i32, i32, i32, i32)) -> Labels {
        let [left, top, width, height] = [left, top, width, height].map(f64::from);
        Labels { bounds: Rect { left, top, width, height }, ..Labels::default() }
    }

    /// For the chart within some axes.
    pub fn from_axes(axes: &Axes) -> Labels {
        Labels::new((axes.left, axes.top, axes.width, axes.height))
    }

    /// Keeps labels off the surroundings of a point.
    pub fn avoid(&mut self, (x, y): Position, radius: f64) {
        let size = 2.0 * radius;
        self.points.push(Rect { left: x - radius, top: y - radius, width: size, height: size });
    }

    /// Keeps labels off a line of corners.
    pub fn avoid_line(&mut self, corners: &[Position]) {
        self.lines.extend(corners.windows(2).flat_map(|pair| pieces(pair[0], pair[1])));
    }

    /// Writes a label that ends at this corner, its upper right one.
    pub fn write_in_corner(&mut self, canvas: &mut Canvas, (right, top): Position, label: &str) {
        const INSET: f64 = 6.0;
        let (width, height) = size(label, 13);
        let place = Rect { left: right - INSET - width, top: top + INSET, width, height };
        self.put(canvas, place, label, 13, MUTED);
    }

    /// Writes a label as near to a point as possible, but no farther from it than `reach` pixels. A thin line
    /// joins the two if they are not next to each other. Without room there is no label, and the answer is
    /// `false`.
    pub fn write(
        &mut self,
        canvas: &mut Canvas,
        (point, reach): (Position, f64),
        label: &str,
        font: i32,
        colour: Colour,
    ) -> bool {
        let (width, height) = size(label, font);
        let Some(place) = self.place(point, width, height, reach) else { return false };
        if let Some(end) = leader(point, &place) {
            canvas.line(&[point, end], MUTED, 0.6);
            self.lines.extend(pieces(point, end));
        }
        self.put(canvas, place, label, font, colour);
        true
    }

    /// Writes a label on a pale ground, which keeps it legible where it cannot avoid a line.
    fn put(&mut self, canvas: &mut Canvas, place: Rect, label: &str, font: i32, colour: Colour) {
        let Rect { left, top, width, height } = place;
        canvas.shade([(left - 2.0, top), (left + width + 2.0, top + height)], WHITE, 0.6);
        canvas.write(
            (left.round() as i32, (top + height / 2.0).round() as i32),
            label,
            regular(font),
            colour,
        );
        self.labels.push(place);
    }

    /// The free place of this size that is nearest to a point, and no farther from it than `reach`.
    fn place(&self, (x, y): Position, width: f64, height: f64, reach: f64) -> Option<Rect> {
        const DISTANCES: [f64; 11] = [7.0, 12.0, 18.0, 26.0, 36.0, 48.0, 62.0, 80.0, 100.0, 125.0, 150.0];
        /// What is as near to the point as this may be the point itself.
        const OWN: f64 = 7.0;
        // Right first, as one reads, then left, above, below and the corners.
        const SIDES: [Position; 8] = [
            (1.0, 0.0),
            (-1.0, 0.0),
            (0.0, -1.0),
            (0.0, 1.0),
            (0.8, -0.8),
            (-0.8, -0.8),
            (0.8, 0.8),
            (-0.8, 0.8),
        ];
        let near = DISTANCES.into_iter().filter(|distance| *distance <= reach);
        let places =
            near.flat_map(|distance| SIDES.map(|side| (distance, side))).map(|(distance, (dx, dy))| {
                let middle_x = x + dx * (distance + width / 2.0 * f64::from(u8::from(dx != 0.0)));
                let middle_y = y + dy * (distance + height / 2.0);
                (distance, Rect { left: middle_x - width / 2.0, top: middle_y - height / 2.0, width, height })
            });
        let taken = || self.labels.iter().chain(&self.points).chain(&self.lines);
        let is_free =
            |place: &Rect| place.is_inside(&self.bounds) && !taken().any(|taken| taken.overlaps(place));
        // A line that joins a label to its point crosses no other label. That it crosses points, or other
        // lines, is as bad as so many pixels more.
        const POINTS: f64 = 60.0;
        const LINES: f64 = 25.0;
        let crosses = |place: &Rect, things: &[Rect]| {
            let end = leader((x, y), place);
            let pieces = end.map(|end| pieces((x, y), end)).unwrap_or_default();
            let others = || things.iter().filter(|thing| thing.nearest((x, y)) != (x, y));
            let beyond = |piece: &&Rect| (piece.left + 2.0 - x).hypot(piece.top + 2.0 - y) > OWN;
            pieces.iter().filter(beyond).any(|piece| others().any(|thing| thing.overlaps(piece)))
        };
        let mut best: Option<(f64, Rect)> = None;
        for (distance, place) in places {
            // No place costs less than its distance, and they come nearest first.
            if best.is_some_and(|(least, _)| least <= distance) {
                break;
            }
            if !is_free(&place) || crosses(&place, &self.labels) {
                continue;
            }
            let extra = |things, pixels| if crosses(&place, things) { pixels } else { 0.0 };
            let cost = distance + extra(&self.points, POINTS) + extra(&self.lines, LINES);
            if best.is_none_or(|(least, _)| cost < least) {
                best = Some((cost, place));
            }
        }
        best.map(|(_, place)| place)
    }
}

/// Where the line that joins a point to its label ends; `None` if the label is so near that it needs none.
fn leader(point: Position, label: &Rect) -> Option<Position> {
    let end = label.nearest(point);
    ((end.0 - point.0).hypot(end.1 - point.1) > 10.0).then_some(end)
}

/// Squares along a line.
fn pieces(from: Position, to: Position) -> Vec<Rect> {
    const STEP: f64 = 5.0;
    let steps = ((to.0 - from.0).hypot(to.1 - from.1) / STEP).ceil().max(1.0);
    let piece = |step: u32| {
        let share = f64::from(step) / steps;
        let at = (from.0 + (to.0 - from.0) * share, from.1 + (to.1 - from.1) * share);
        Rect { left: at.0 - 2.0, top: at.1 - 2.0, width: 4.0, height: 4.0 }
    };
    (0..=steps as u32).map(piece).collect()
}

/// The width and the height of a label.
fn size(label: &str, font: i32) -> Position {
    (text_width(label, regular(font)), f64::from(font) * 1.05)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_never_overlap_nor_leave_the_chart() {
        let mut labels = Labels::new((0, 0, 300, 200));
        let mut placed = 0;
        for step in 0..30 {
            let point = (f64::from(step * 37 % 300), f64::from(step * 53 % 200));
            let Some(place) = labels.place(point, 60.0, 12.0, f64::INFINITY) else { continue };
            assert!(place.is_inside(&labels.bounds));
            assert!(labels.labels.iter().all(|taken| !taken.overlaps(&place)));
            labels.labels.push(place);
            placed += 1;
        }
        assert!(placed > 20, "{placed}");
    }

    #[test]
    fn a_label_is_right_of_its_point_where_there_is_room() {
        let mut labels = Labels::new((0, 0, 300, 200));
        let place = labels.place((100.0, 100.0), 50.0, 10.0, 7.0).unwrap();
        assert_eq!((place.left, place.top), (107.0, 95.0));
        labels.avoid((120.0, 100.0), 4.0);
        assert_eq!(labels.place((100.0, 100.0), 50.0, 10.0, 7.0).unwrap().left, 43.0);
    }

    #[test]
    fn a_joining_line_crosses_no_other_label() {
        let mut labels = Labels::new((0, 0, 300, 200));
        // Something just right of the point leaves room behind it only.
        labels.avoid_line(&[(112.0, 90.0), (112.0, 110.0)]);
        for (left, top, width) in [(0.0, 0.0, 300.0), (0.0, 112.0, 300.0), (0.0, 80.0, 90.0)] {
            labels.labels.push(Rect { left, top, width, height: 88.0 });
        }
        assert_eq!(labels.place((100.0, 100.0), 50.0, 10.0, 100.0).unwrap().left, 118.0);
        labels.labels.push(Rect { left: 110.0, top: 98.0, width: 4.0, height: 4.0 });
        assert_eq!(labels.place((100.0, 100.0), 50.0, 10.0, 100.0), None);
    }

    #[test]
    fn a_label_goes_no_farther_than_it_may() {
        let mut labels = Labels::new((0, 0, 300, 200));
        labels.avoid((100.0, 100.0), 20.0);
        assert_eq!(labels.place((100.0, 100.0), 50.0, 10.0, 18.0), None);
        assert!(labels.place((100.0, 100.0), 50.0, 10.0, 26.0).is_some());
    }
}
