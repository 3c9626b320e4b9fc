//! Keeps series visible where they lie on top of each other: the marker of the lower one is hollow and larger.

use crate::plot::axes::Axes;
use crate::plot::fitted::OpenMarker;
use crate::plot::shapes::Point;

/// Markers that are closer than this many pixels hide each other.
const MIN_DISTANCE: f64 = 3.5;

/// Returns the places at which each series must surround the markers of later ones. `medians` has the points of each series.
pub(super) fn open_markers(medians: &[Vec<Point>], axes: &Axes) -> Vec<Vec<OpenMarker>> {
    let distance = |a: Point, b: Point| {
        let (a, b) = (axes.at(a.0, a.1), axes.at(b.0, b.1));
        (a.0 - b.0).hypot(a.1 - b.1)
    };

    let mut placed: Vec<(Point, u32)> = Vec::new();
    let mut of_series = Vec::new();
    for points in medians.iter().rev() {
        let level_at = |point: Point| {
            let inside = placed
                .iter()
                .filter(|(other, _)| distance(*other, point) < MIN_DISTANCE);
            inside.map(|(_, level)| level + 1).max().unwrap_or(0)
        };
        let levels: Vec<(Point, u32)> = points.iter().map(|&at| (at, level_at(at))).collect();

        let open = levels.iter().filter(|(_, level)| *level > 0);
        of_series.push(
            open.map(|&((x, _), level)| OpenMarker { x, level })
                .collect(),
        );
        placed.extend(levels);
    }
    of_series.reverse();
    of_series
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
