//! Keeps series visible where they lie on top of each other: the marker of the lower one is larger.

use crate::plot::axes::Axes;
use crate::plot::fitted::OpenMarker;
use crate::plot::shapes::Point;

/// Markers that are closer than this many pixels hide each other.
const MIN_DISTANCE: f64 = 3.5;

/// Returns the places at which each series must surround the markers of later ones. `medians` has the points of each series.
pub(super) fn open_markers(medians: &[Vec<Point>], axes: &Axes) -> Vec<Vec<OpenMarker>> {
    // The pixels and levels of the markers of later series, from left to right.
    let mut placed: Vec<(Point, u32)> = Vec::new();
    let mut of_series = Vec::new();
    for points in medians.iter().rev() {
        let pixels = points.iter().map(|&(x, y)| axes.at(x, y));
        let levels: Vec<(Point, u32)> = pixels.map(|at| (at, level_at(at, &placed))).collect();

        let markers = points.iter().zip(&levels);
        let markers = markers.map(|(&(x, _), &(_, level))| OpenMarker { x, level });
        of_series.push(markers.filter(|marker| marker.level > 0).collect());

        placed.extend(levels);
        placed.sort_by(|((a, _), _), ((b, _), _)| a.total_cmp(b));
    }
    of_series.reverse();
    of_series
}

/// Returns how many markers among `placed` a marker at the pixel `(x, y)` must surround.
fn level_at((x, y): Point, placed: &[(Point, u32)]) -> u32 {
    let start = placed.partition_point(|((other_x, _), _)| *other_x <= x - MIN_DISTANCE);
    placed[start..]
        .iter()
        .take_while(|((other_x, _), _)| *other_x < x + MIN_DISTANCE)
        .filter(|((other_x, other_y), _)| (other_x - x).hypot(other_y - y) < MIN_DISTANCE)
        .map(|(_, level)| level + 1)
        .max()
        .unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plot::axes::Axis;

    #[test]
    fn a_series_surrounds_others_only_where_they_would_hide_it() {
        let axes = Axes {
            left: 0,
            top: 0,
            width: 200,
            height: 200,
            x: Axis::linear(200.0),
            y: Axis::linear(200.0),
        };
        let rising = vec![(0.0, 0.0), (200.0, 100.0)];
        let flat = vec![(0.0, 100.0), (200.0, 100.0)];
        let open = open_markers(&[flat, rising.clone(), rising, Vec::new()], &axes);

        let at = |x, level| OpenMarker { x, level };
        assert_eq!(
            open,
            [
                vec![at(200.0, 2)],
                vec![at(0.0, 1), at(200.0, 1)],
                vec![],
                vec![]
            ]
        );
    }
}
