//! The box of each text of a figure, by which tests assert that none covers another, a run or a curve, or leaves the
//! page.

use super::canvas::Position;

/// With the feature `test-support` and this variable, a figure with such a text panics.
const STRICT_VARIABLE: &str = "BENCH_CLI_STRICT_PLOTS";

/// A rectangle in pixels.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Rect {
    pub(super) left: f64,
    pub(super) top: f64,
    pub(super) width: f64,
    pub(super) height: f64,
}

impl Rect {
    /// Returns the square that reaches `radius` pixels from a point in each direction.
    pub(super) fn around((x, y): Position, radius: f64) -> Rect {
        Rect {
            left: x - radius,
            top: y - radius,
            width: 2.0 * radius,
            height: 2.0 * radius,
        }
    }

    pub(super) fn overlaps(&self, other: &Rect) -> bool {
        self.left < other.left + other.width
            && other.left < self.left + self.width
            && self.top < other.top + other.height
            && other.top < self.top + self.height
    }

    pub(super) fn is_inside(&self, other: &Rect) -> bool {
        self.left >= other.left
            && self.top >= other.top
            && self.left + self.width <= other.left + other.width
            && self.top + self.height <= other.top + other.height
    }

    /// Returns whether the line segment between two points passes through the rectangle.
    fn is_crossed_by(&self, from: Position, to: Position) -> bool {
        let bounds = Rect {
            left: from.0.min(to.0),
            top: from.1.min(to.1),
            width: (to.0 - from.0).abs(),
            height: (to.1 - from.1).abs(),
        };
        let right = self.left + self.width;
        let bottom = self.top + self.height;
        let corners = [
            (self.left, self.top),
            (right, self.top),
            (self.left, bottom),
            (right, bottom),
        ];
        // Within its bounds, a segment misses the rectangle only if all corners lie on the same side.
        let sides =
            corners.map(|(x, y)| (to.0 - from.0) * (y - from.1) > (to.1 - from.1) * (x - from.0));
        self.overlaps(&bounds) && sides.contains(&true) && sides.contains(&false)
    }

    /// Returns the point of the rectangle nearest to `(x, y)`.
    pub(super) fn nearest(&self, (x, y): Position) -> Position {
        (
            x.clamp(self.left, self.left + self.width),
            y.clamp(self.top, self.top + self.height),
        )
    }
}

/// A text or a star, with the box that its ink covers.
#[derive(Clone, Debug)]
pub(super) struct Mark {
    /// `None` for a star.
    pub(super) text: Option<String>,
    pub(super) place: Rect,
}

/// The data in the charts of a figure.
#[derive(Debug, Default)]
pub(super) struct Plotted {
    /// The marker of each run.
    pub(super) runs: Vec<Rect>,
    /// The corners of each fitted line or other curve.
    pub(super) curves: Vec<Vec<Position>>,
}

impl Plotted {
    /// Says what lies in `place`, if anything does.
    fn hidden_by(&self, place: &Rect) -> Option<&'static str> {
        let mut segments = self.curves.iter().flat_map(|corners| corners.windows(2));
        if segments.any(|ends| place.is_crossed_by(ends[0], ends[1])) {
            Some("a line")
        } else if self.runs.iter().any(|run| run.overlaps(place)) {
            Some("a run")
        } else {
            None
        }
    }
}

/// Panics in tests if one of `marks` covers a text, or a text covers what is `plotted` or is not within `page`.
pub(super) fn assert_legible(marks: &[Mark], plotted: &Plotted, page: Rect) {
    if cfg!(test) || cfg!(feature = "test-support") && std::env::var_os(STRICT_VARIABLE).is_some() {
        let faults = faults(marks, plotted, page);
        assert!(faults.is_empty(), "{}", faults.join("\n"));
    }
}

fn faults(marks: &[Mark], plotted: &Plotted, page: Rect) -> Vec<String> {
    let mut faults = Vec::new();
    for (index, mark) in marks.iter().enumerate() {
        let name = mark.text.as_deref().unwrap_or("a star");
        if mark.text.is_some() && !mark.place.is_inside(&page) {
            faults.push(format!(
                "{name:?} at {:?} leaves the page {page:?}",
                mark.place
            ));
        }
        if mark.text.is_some()
            && let Some(hidden) = plotted.hidden_by(&mark.place)
        {
            faults.push(format!("{name:?} covers {hidden}"));
        }
        for earlier in marks[..index]
            .iter()
            .filter(|earlier| earlier.place.overlaps(&mark.place))
        {
            if mark.text.is_some() || earlier.text.is_some() {
                faults.push(format!(
                    "{name:?} covers {:?}",
                    earlier.text.as_deref().unwrap_or("a star")
                ));
            }
        }
    }
    faults
}

#[cfg(test)]
mod tests;
