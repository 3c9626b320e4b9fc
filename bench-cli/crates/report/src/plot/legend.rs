//! The legend of a plot: which symbol means what.

use super::canvas::{Canvas, Font, RADIUS, bold, regular, text_width};
use super::style::{Colour, INK, Look, MUTED};

/// Pixels from one line to the next.
const LINE: i32 = 24;
/// Pixels below the last line.
const BELOW: i32 = 12;
/// Pixels between entries on one line.
const GAP: i32 = 28;
/// The length of a sample of a line in pixels.
const SAMPLE: i32 = 44;

/// What an entry explains.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Symbol {
    /// A measured series: a line with a marker.
    Series(Look),
    /// A model's curve above the band of messages that it may overstate.
    Model {
        /// The curve.
        look: Look,
        /// How opaque the band is, from 0 to 1.
        band: f64,
    },
    /// Points without a line.
    Points(Look),
    /// A line without points.
    Line(Look),
    /// Points on the Pareto front.
    Front,
    /// Recommended configurations.
    Recommended,
    /// Others' results.
    Others,
    /// An area.
    Area(Colour),
}

impl Symbol {
    /// The width of the symbol and the gap after it, in pixels.
    const fn width(self) -> i32 {
        match self {
            Symbol::Series(_) | Symbol::Model { .. } | Symbol::Line(_) | Symbol::Area(_) => SAMPLE + 8,
            Symbol::Points(_) | Symbol::Others => 18,
            Symbol::Front => 22,
            Symbol::Recommended => 26,
        }
    }

    /// The font of the name: readers look for series first.
    const fn font(self) -> Font {
        match self {
            Symbol::Series(_) | Symbol::Points(_) => bold(14),
            _ => regular(14),
        }
    }

    /// Draws the symbol with its left end and its middle height at `(x, y)`.
    fn draw(self, canvas: &mut Canvas, (x, y): (i32, i32)) {
        let (left, middle) = (f64::from(x), f64::from(y));
        let (right, centre) = (left + f64::from(SAMPLE), (left + 6.0, middle));
        match self {
            Symbol::Series(look) => sample(canvas, (x, y), look),
            Symbol::Model { look, band } => {
                canvas.shade([(left, middle), (right, middle + 8.0)], MUTED, band);
                canvas.path(&[(left, middle), (right, middle)], look, 1.3);
            }
            Symbol::Points(look) => canvas.marker(centre, look, RADIUS),
            Symbol::Line(look) => canvas.path(&[(left, middle), (right, middle)], look, 1.3),
            Symbol::Front => canvas.ring(centre),
            Symbol::Recommended => canvas.star((left + 9.0, middle)),
            Symbol::Others => canvas.cross(centre),
            Symbol::Area(colour) => canvas.shade([(left, middle - 5.0), (right, middle + 5.0)], colour, 1.0),
        }
    }
}

/// Draws a line with a marker, [`SAMPLE`] pixels long, with its left end and its middle height at `(x, y)`.
pub fn sample(canvas: &mut Canvas, (x, y): (i32, i32), look: Look) {
    let (left, right, y) = (f64::from(x), f64::from(x + SAMPLE), f64::from(y));
    canvas.path(&[(left, y), (right, y)], look, 2.0);
    canvas.marker((f64::midpoint(left, right), y), look, RADIUS);
}

/// One entry.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The symbol that the entry explains.
    pub symbol: Symbol,
    /// Its name.
    pub name: String,
    /// More on it; may be empty.
    pub remark: String,
}

impl Entry {
    /// Pixels between the name and the remark.
    const BEFORE_REMARK: i32 = 14;

    /// An entry without a remark.
    pub fn new(symbol: Symbol, name: impl Into<String>) -> Entry {
        Entry { symbol, name: name.into(), remark: String::new() }
    }

    /// Pixels from the left end to the end of the name.
    fn name_end(&self) -> i32 {
        self.symbol.width() + text_width(&self.name, self.symbol.font()).ceil() as i32
    }

    /// The width in pixels.
    fn width(&self) -> i32 {
        match text_width(&self.remark, regular(14)).ceil() as i32 {
            0 => self.name_end(),
            remark => self.name_end() + Entry::BEFORE_REMARK + remark,
        }
    }

    fn draw(&self, canvas: &mut Canvas, (x, y): (i32, i32)) {
        self.symbol.draw(canvas, (x, y));
        canvas.write((x + self.symbol.width(), y), &self.name, self.symbol.font(), INK);
        canvas.write((x + self.name_end() + Entry::BEFORE_REMARK, y), &self.remark, regular(14), MUTED);
    }
}

/// Entries with their places.
#[derive(Clone, Debug)]
pub struct Legend {
    /// Each with its left end in pixels, and its line.
    entries: Vec<(Entry, (i32, i32))>,
    lines: i32,
}

impl Legend {
    /// One entry on each line.
    pub fn column(entries: impl IntoIterator<Item = Entry>) -> Legend {
        let entries: Vec<_> = entries.into_iter().zip(0..).map(|(entry, line)| (entry, (0, line))).collect();
        Legend { lines: entries.len() as i32, entries }
    }

    /// Entries side by side, with a new line before one that would reach beyond `width` pixels.
    pub fn row(entries: impl IntoIterator<Item = Entry>, width: i32) -> Legend {
        let (mut x, mut line) = (0, 0);
        let mut placed = Vec::new();
        for entry in entries {
            let long = entry.width();
            if x > 0 && x + long > width {
                (x, line) = (0, line + 1);
            }
            placed.push((entry, (x, line)));
            x += long + GAP;
        }
        Legend { entries: placed, lines: line + 1 }
    }

    /// The height of all lines in pixels.
    pub fn height(&self) -> i32 {
        self.lines * LINE + BELOW
    }

    /// Draws the legend with its upper left corner at these pixels.
    pub fn draw(&self, canvas: &mut Canvas, (left, top): (i32, i32)) {
        for (entry, (x, line)) in &self.entries {
            entry.draw(canvas, (left + x, top + line * LINE + LINE / 2));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plot::style::{INK, Marker};

    #[test]
    fn many_names_take_further_lines_within_the_width() {
        let look = Look { colour: INK, marker: Marker::Circle, dash: None };
        let entry = |nodes| Entry {
            symbol: Symbol::Series(look),
            name: format!("hub, {nodes} nodes, {nodes} op/s"),
            remark: String::new(),
        };
        let legend = Legend::row((1..=9).map(entry), 500);
        assert!(legend.lines > 2, "{}", legend.lines);
        for (entry, (x, line)) in &legend.entries {
            let end = x + entry.width();
            assert!(end <= 500 && *line < legend.lines, "{}: {x}, {line}", entry.name);
        }
    }
}
