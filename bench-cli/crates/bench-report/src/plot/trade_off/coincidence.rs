//! Keeps series visible that lie on top of each other: their lines take turns, and their markers move apart.

use crate::plot::canvas::Position;

// Lengths are in pixels.
/// Lines that are closer than this hide each other.
const MIN_DISTANCE: f64 = 2.5;
const DASH_LENGTH: i32 = 7;
const MARKER_DISTANCE: f64 = 5.0;

/// How many lines of a chart coincide with one line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Coincidence {
    /// Those that are drawn before it.
    below: i32,
    /// Those that are drawn after it.
    above: i32,
}

impl Coincidence {
    /// Compares the line at `index` with the other `lines`, which are in drawing order and run from left to right.
    pub fn new(lines: &[Vec<Position>], index: usize) -> Coincidence {
        Coincidence {
            below: count_coinciding(&lines[index], &lines[..index]),
            above: count_coinciding(&lines[index], &lines[index + 1..]),
        }
    }

    /// Returns a dash and a gap that leave each line an equal share. The lowest line is solid.
    pub fn dash(self) -> Option<(i32, i32)> {
        (self.below > 0).then_some(((self.above + 1) * DASH_LENGTH, self.below * DASH_LENGTH))
    }

    /// Makes dashes wider than the line below them, so that they also show between similar colours and in greyscale.
    pub fn line_width(self) -> f64 {
        if self.below > 0 { 3.2 } else { 2.0 }
    }

    /// Returns the pixels by which the markers move to the right.
    pub fn shift(self) -> f64 {
        f64::from(self.below - self.above) * MARKER_DISTANCE / 2.0
    }
}

fn count_coinciding(line: &[Position], others: &[Vec<Position>]) -> i32 {
    others.iter().filter(|other| coincide(line, other)).count() as i32
}

/// Returns whether two lines touch along a third of their common range. Lines that only cross do not.
fn coincide(line: &[Position], other: &[Position]) -> bool {
    const SAMPLES: u32 = 24;
    if line.is_empty() || other.is_empty() {
        return false;
    }
    let start = line[0].0.max(other[0].0);
    let end = line[line.len() - 1].0.min(other[other.len() - 1].0);
    if start > end {
        return false;
    }

    let touching = (0..=SAMPLES)
        .map(|step| start + (end - start) * f64::from(step) / f64::from(SAMPLES))
        .filter(|&x| (height_at(line, x) - height_at(other, x)).abs() < MIN_DISTANCE);
    3 * touching.count() > SAMPLES as usize
}

/// Interpolates between the corners of a line, which must have at least one.
fn height_at(line: &[Position], x: f64) -> f64 {
    let next = line.partition_point(|corner| corner.0 < x);
    let left = line[next.saturating_sub(1)];
    let right = line[next.min(line.len() - 1)];
    if left.0 == right.0 {
        return left.1;
    }
    left.1 + (right.1 - left.1) * (x - left.0) / (right.0 - left.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_lines_take_turns_and_a_crossing_line_stays_solid() {
        let rising = vec![(0.0, 0.0), (200.0, 100.0)];
        let falling = vec![(0.0, 100.0), (200.0, 0.0)];
        let lines = [rising.clone(), falling, rising.clone(), rising, Vec::new()];

        let found = [0, 1, 2, 3].map(|index| Coincidence::new(&lines, index));
        assert_eq!(
            found.map(Coincidence::dash),
            [None, None, Some((14, 7)), Some((7, 14))]
        );
        assert_eq!(found.map(Coincidence::shift), [-5.0, 0.0, 0.0, 5.0]);
    }
}
