//! Places labels next to points so that they cover no point, line or other label.

use super::axes::Axes;
use super::canvas::{Canvas, Position, regular, text_width};
use super::overlaps::Rect;
use super::style::{Colour, MUTED, WHITE};

/// The bounds of a chart, and the obstacles that its labels must avoid.
#[derive(Debug, Default)]
pub(crate) struct Labels {
    bounds: Rect,
    labels: Vec<Rect>,
    points: Vec<Rect>,
    /// The lines that labels avoid, each approximated by a chain of small squares.
    lines: Vec<Rect>,
}

impl Labels {
    fn new((left, top, width, height): (i32, i32, i32, i32)) -> Labels {
        let [left, top, width, height] = [left, top, width, height].map(f64::from);
        Labels {
            bounds: Rect {
                left,
                top,
                width,
                height,
            },
            ..Labels::default()
        }
    }

    pub(crate) fn from_axes(axes: &Axes) -> Labels {
        Labels::new((axes.left, axes.top, axes.width, axes.height))
    }

    /// Keeps later labels at least `radius` pixels from a point.
    pub(crate) fn avoid(&mut self, point: Position, radius: f64) {
        self.points.push(Rect::around(point, radius));
    }

    /// Keeps all later labels off the star that will be drawn at a point.
    pub(super) fn reserve_star(&mut self, point: Position) {
        /// Pixels around a star's centre that labels leave free.
        const RADIUS: f64 = 11.0;
        self.avoid(point, RADIUS);
    }

    #[cfg(test)]
    pub(super) fn places(&self) -> &[Rect] {
        &self.labels
    }

    /// Prevents labels that are placed later from covering the polyline through `corners`.
    pub(crate) fn avoid_line(&mut self, corners: &[Position]) {
        self.lines.extend(
            corners
                .windows(2)
                .flat_map(|pair| line_boxes(pair[0], pair[1])),
        );
    }

    /// Returns whether `place` is inside the chart, and covers no label, point or line.
    pub(super) fn is_free(&self, place: &Rect) -> bool {
        let mut taken = self.labels.iter().chain(&self.points).chain(&self.lines);
        place.is_inside(&self.bounds) && !taken.any(|taken| taken.overlaps(place))
    }

    /// Writes a label just inside the top right corner of an area, or else as near to that as possible. Returns
    /// `false` and writes nothing if there is no free space.
    pub(crate) fn write_in_corner(
        &mut self,
        canvas: &mut Canvas,
        (right, top): Position,
        label: &str,
    ) -> bool {
        const INSET: f64 = 6.0;
        let (width, height) = size(label, 13);
        let place = Rect {
            left: right - INSET - width,
            top: top + INSET,
            width,
            height,
        };
        if !self.is_free(&place) {
            return self.write(canvas, ((right, top), f64::INFINITY), label, 13, MUTED);
        }
        self.draw_label(canvas, place, label, 13, MUTED);
        true
    }

    /// Writes a label as near to `point` as possible, at most `reach` pixels away, with a leader line unless
    /// it is adjacent. Returns `false` and writes nothing if there is no free space.
    pub(crate) fn write(
        &mut self,
        canvas: &mut Canvas,
        (point, reach): (Position, f64),
        label: &str,
        font: i32,
        colour: Colour,
    ) -> bool {
        let (width, height) = size(label, font);
        let Some(place) = self.place(point, width, height, reach) else {
            return false;
        };
        if let Some(end) = leader(point, &place) {
            canvas.line(&[point, end], MUTED, 0.6);
            self.lines.extend(line_boxes(point, end));
        }
        self.draw_label(canvas, place, label, font, colour);
        true
    }

    /// Writes a label on a white background, which keeps it legible over the grid.
    fn draw_label(
        &mut self,
        canvas: &mut Canvas,
        place: Rect,
        label: &str,
        font: i32,
        colour: Colour,
    ) {
        let Rect {
            left,
            top,
            width,
            height,
        } = place;
        canvas.shade([(left, top), (left + width, top + height)], WHITE, 0.6);
        canvas.write(
            (left.round() as i32, (top + height / 2.0).round() as i32),
            label,
            regular(font),
            colour,
        );

        // The padding keeps two labels from reading as one.
        self.labels.push(Rect {
            left: left - 2.0,
            width: width + 4.0,
            ..place
        });
    }

    /// Finds the best free rectangle of `width` × `height` within `reach` pixels of a point.
    fn place(&self, (x, y): Position, width: f64, height: f64, reach: f64) -> Option<Rect> {
        /// A label fits between two close lines at the second distance.
        const DISTANCES: [f64; 12] = [
            7.0, 3.0, 12.0, 18.0, 26.0, 36.0, 48.0, 62.0, 80.0, 100.0, 125.0, 150.0,
        ];
        /// Within this distance, a leader line may overlap the labelled point's own marker.
        const OWN_RADIUS: f64 = 7.0;
        // In order of preference: right, left, above, below, then the diagonals.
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
        let candidates = near
            .flat_map(|distance| SIDES.map(|side| (distance, side)))
            .map(|(distance, (dx, dy))| {
                let middle_x = x + dx * (distance + width / 2.0 * f64::from(u8::from(dx != 0.0)));
                let middle_y = y + dy * (distance + height / 2.0);
                (
                    distance,
                    Rect {
                        left: middle_x - width / 2.0,
                        top: middle_y - height / 2.0,
                        width,
                        height,
                    },
                )
            });
        // A leader line (from a point to its label) must not cross another label. It may cross a point or a
        // line, but the position is then ranked as if it were farther away by these penalties, in pixels.
        const POINT_PENALTY: f64 = 60.0;
        const LINE_PENALTY: f64 = 25.0;
        let crosses = |place: &Rect, obstacles: &[Rect]| {
            let end = leader((x, y), place);
            let line_boxes = end.map(|end| line_boxes((x, y), end)).unwrap_or_default();
            let others = || {
                obstacles
                    .iter()
                    .filter(|obstacle| obstacle.nearest((x, y)) != (x, y))
            };
            let beyond =
                |square: &&Rect| (square.left + 2.0 - x).hypot(square.top + 2.0 - y) > OWN_RADIUS;
            line_boxes
                .iter()
                .filter(beyond)
                .any(|square| others().any(|obstacle| obstacle.overlaps(square)))
        };
        let mut best: Option<(f64, Rect)> = None;
        for (distance, place) in candidates {
            // Distances are a lower bound on the cost, and grow after the second.
            if best.is_some_and(|(min_cost, _)| min_cost <= distance) {
                break;
            }
            if !self.is_free(&place) || crosses(&place, &self.labels) {
                continue;
            }
            let extra = |obstacles, pixels| {
                if crosses(&place, obstacles) {
                    pixels
                } else {
                    0.0
                }
            };
            let cost =
                distance + extra(&self.points, POINT_PENALTY) + extra(&self.lines, LINE_PENALTY);
            if best.is_none_or(|(min_cost, _)| cost < min_cost) {
                best = Some((cost, place));
            }
        }
        best.map(|(_, place)| place)
    }
}

/// Returns the end of the leader line from a point to its label, or `None` if the label is adjacent.
fn leader(point: Position, label: &Rect) -> Option<Position> {
    let end = label.nearest(point);
    ((end.0 - point.0).hypot(end.1 - point.1) > 10.0).then_some(end)
}

/// Approximates a line segment by small squares, for overlap tests.
fn line_boxes(from: Position, to: Position) -> Vec<Rect> {
    const STEP: f64 = 5.0;
    let steps = ((to.0 - from.0).hypot(to.1 - from.1) / STEP)
        .ceil()
        .max(1.0);
    let square = |step: u32| {
        let share = f64::from(step) / steps;
        let at = (
            from.0 + (to.0 - from.0) * share,
            from.1 + (to.1 - from.1) * share,
        );
        Rect::around(at, 2.0)
    };
    (0..=steps as u32).map(square).collect()
}

/// Returns a label's width and height in pixels.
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
            let Some(place) = labels.place(point, 60.0, 12.0, f64::INFINITY) else {
                continue;
            };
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
        assert_eq!(
            labels.place((100.0, 100.0), 50.0, 10.0, 7.0).unwrap().left,
            43.0
        );
    }

    #[test]
    fn a_joining_line_crosses_no_other_label() {
        let mut labels = Labels::new((0, 0, 300, 200));
        // Only the space beyond a line just right of the point is free.
        labels.avoid_line(&[(112.0, 90.0), (112.0, 110.0)]);
        for (left, top, width) in [(0.0, 0.0, 300.0), (0.0, 112.0, 300.0), (0.0, 80.0, 90.0)] {
            labels.labels.push(Rect {
                left,
                top,
                width,
                height: 88.0,
            });
        }
        assert_eq!(
            labels
                .place((100.0, 100.0), 50.0, 10.0, 100.0)
                .unwrap()
                .left,
            118.0
        );
        labels.labels.push(Rect {
            left: 110.0,
            top: 98.0,
            width: 4.0,
            height: 4.0,
        });
        assert_eq!(labels.place((100.0, 100.0), 50.0, 10.0, 100.0), None);
    }

    #[test]
    fn a_label_goes_no_farther_than_it_may() {
        let mut labels = Labels::new((0, 0, 300, 200));
        labels.avoid((100.0, 100.0), 20.0);
        assert_eq!(labels.place((100.0, 100.0), 50.0, 10.0, 18.0), None);
        assert!(labels.place((100.0, 100.0), 50.0, 10.0, 26.0).is_some());
    }

    #[test]
    fn no_label_covers_lines() {
        let mut labels = Labels::new((0, 0, 300, 200));
        (0..25)
            .map(|row| f64::from(row * 8))
            .for_each(|y| labels.avoid_line(&[(0.0, y), (300.0, y)]));
        Canvas::draw(crate::plot::page::Page::SCREEN, (300, 200), |canvas| {
            assert!(!labels.write(canvas, ((100.0, 100.0), f64::INFINITY), "star", 13, MUTED));
            assert!(!labels.write_in_corner(canvas, (100.0, 100.0), "3e passes"));
        });
    }
}
