//! The ranges of `--x-range` and `--y-range`, and the parts of a line that lie within them.

use std::ops::RangeInclusive;
use std::str::FromStr;

use bench_data::spec::FitRange;

use super::shapes::Point;

/// Beyond this, the labels of an axis would not fit beside it.
const MAX_BOUND: f64 = 1e9;
/// The shortest range, relative to its ends. Within a shorter one, all labels of the axis would be equal.
const MIN_LENGTH: f64 = 1e-5;

/// The part of an axis that a chart shows. An infinite end is left to the data.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ViewRange {
    pub(super) from: f64,
    pub(super) to: f64,
}

impl ViewRange {
    pub const ALL: ViewRange = ViewRange {
        from: f64::NEG_INFINITY,
        to: f64::INFINITY,
    };

    pub(super) fn is_given(self) -> bool {
        self != ViewRange::ALL
    }

    pub(super) fn overlaps(self, range: &RangeInclusive<f64>) -> bool {
        self.from < *range.end() && *range.start() < self.to
    }

    /// Allows for the rounding of a value that was computed to lie at an end.
    pub(super) fn contains(self, value: f64) -> bool {
        let tolerance = 1e-9 * value.abs();
        self.from <= value + tolerance && value - tolerance <= self.to
    }
}

impl Default for ViewRange {
    fn default() -> ViewRange {
        ViewRange::ALL
    }
}

impl FromStr for ViewRange {
    type Err = String;

    fn from_str(text: &str) -> Result<ViewRange, String> {
        let (from, to) = RangeInclusive::from(text.parse::<FitRange>()?).into_inner();
        let ends = [from, to].into_iter().filter(|end| end.is_finite());
        let largest = ends.map(f64::abs).fold(1.0, f64::max);
        if largest > MAX_BOUND {
            return Err(format!(
                "the ends must lie within ±{MAX_BOUND:e}; leave out an end to keep it open"
            ));
        }
        if to - from < MIN_LENGTH * largest {
            return Err("the ends are too close for an axis; choose a wider range".to_owned());
        }
        Ok(ViewRange { from, to })
    }
}

/// Returns the pieces of the line through `points` that lie within both ranges.
pub(super) fn visible_pieces(points: &[Point], ranges: [ViewRange; 2]) -> Vec<Vec<Point>> {
    let mut pieces: Vec<Vec<Point>> = Vec::new();
    for &[start, end] in points.array_windows() {
        let Some([start, end]) = clip_segment(start, end, ranges) else {
            continue;
        };
        match pieces.last_mut() {
            Some(piece) if piece.last() == Some(&start) => piece.push(end),
            _ => pieces.push(vec![start, end]),
        }
    }
    pieces
}

/// Clips a segment by the algorithm of Liang and Barsky.
fn clip_segment(
    start: Point,
    end: Point,
    [x_range, y_range]: [ViewRange; 2],
) -> Option<[Point; 2]> {
    // The shares of the segment at which it enters the ranges, and leaves them.
    let (mut enters, mut leaves) = (0.0_f64, 1.0_f64);
    for (from, to, range) in [(start.0, end.0, x_range), (start.1, end.1, y_range)] {
        if from != to {
            let [low, high] = [range.from, range.to].map(|edge| (edge - from) / (to - from));
            enters = enters.max(low.min(high));
            leaves = leaves.min(low.max(high));
        } else if !range.contains(from) {
            return None;
        }
    }

    let at = |share: f64| {
        let between = |from: f64, to: f64| from * (1.0 - share) + to * share;
        (between(start.0, end.0), between(start.1, end.1))
    };
    (enters < leaves).then(|| [at(enters), at(leaves)])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ranges(x: &str, y: &str) -> [ViewRange; 2] {
        [x, y].map(|text| text.parse().unwrap())
    }

    #[test]
    fn a_line_ends_where_it_leaves_a_range() {
        let line = [(0.0, 0.0), (4.0, 8.0), (8.0, 0.0)];
        assert_eq!(visible_pieces(&line, ranges("..", "..")), [line]);
        assert_eq!(
            visible_pieces(&line, ranges("1..", "..4")),
            [[(1.0, 2.0), (2.0, 4.0)], [(6.0, 4.0), (8.0, 0.0)]]
        );
        assert!(visible_pieces(&line, ranges("9..", "..")).is_empty());
    }

    #[test]
    fn a_level_line_is_kept_or_dropped_whole() {
        let line = [(0.0, 5.0), (8.0, 5.0)];
        assert_eq!(visible_pieces(&line, ranges("..", "0..5")), [line]);
        assert!(visible_pieces(&line, ranges("..", "0..4")).is_empty());
    }

    #[test]
    fn a_range_must_suit_an_axis() {
        assert_eq!(
            "400ms..1s".parse(),
            Ok(ViewRange {
                from: 400.0,
                to: 1000.0
            })
        );
        for text in ["5", "8..3", "0..1e300", "1000..1000.000001", "nan..3"] {
            assert!(text.parse::<ViewRange>().is_err(), "{text}");
        }
    }
}
