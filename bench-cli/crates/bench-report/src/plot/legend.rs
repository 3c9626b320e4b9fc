//! The legend of a plot.

use super::canvas::{Canvas, Font, RADIUS, bold, regular, shortened, text_width};
use super::shapes;
use super::style::{Colour, INK, Look, MUTED};

/// Pixels from one line to the next.
const LINE: i32 = 24;
/// Pixels below the last line.
const BELOW: i32 = 12;
/// Pixels between entries on one line.
const GAP: i32 = 28;
/// The length in pixels of the line segment that represents a curve.
const SAMPLE: i32 = 44;

/// The symbol of a legend entry.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Symbol {
    /// A measured series: a line with a marker.
    Series(Look),
    /// Points without a line.
    Points(Look),
    /// A line without points.
    Line(Look),
    /// Points on the Pareto front.
    Front,
    /// Recommended configurations.
    Recommended,
    /// Published results.
    Others,
    /// The cross for something that has failed.
    Failure,
    /// A shaded area.
    Area(Colour),
}

impl Symbol {
    /// Returns the width of the symbol and the gap after it, in pixels.
    const fn width(self) -> i32 {
        match self {
            Symbol::Series(_) | Symbol::Line(_) | Symbol::Area(_) => SAMPLE + 8,
            Symbol::Points(_) | Symbol::Others | Symbol::Failure => 18,
            Symbol::Front => 22,
            Symbol::Recommended => 26,
        }
    }

    /// Returns the font of the entry's name. Series are bold because readers look for them first.
    const fn font(self) -> Font {
        match self {
            Symbol::Series(_) | Symbol::Points(_) => bold(14),
            _ => regular(14),
        }
    }

    /// Draws the symbol starting at `x`, vertically centred on `y`.
    fn draw(self, canvas: &mut Canvas, (x, y): (i32, i32)) {
        let (left, middle) = (f64::from(x), f64::from(y));
        let (right, centre) = (left + f64::from(SAMPLE), (left + 6.0, middle));
        match self {
            Symbol::Series(look) => sample(canvas, (x, y), look),
            Symbol::Points(look) => canvas.marker(centre, look, RADIUS),
            Symbol::Line(look) => canvas.path(&[(left, middle), (right, middle)], look, 1.3),
            Symbol::Front => canvas.ring(centre),
            Symbol::Recommended => canvas.star_around((left + 9.0, middle), INK, 8.0),
            Symbol::Others => canvas.cross(centre),
            Symbol::Failure => canvas.add([shapes::rimless_failure(centre)]),
            Symbol::Area(colour) => {
                canvas.shade([(left, middle - 5.0), (right, middle + 5.0)], colour, 1.0)
            }
        }
    }
}

/// Draws a line of [`SAMPLE`] pixels with a marker, starting at `(x, y)`.
pub(crate) fn sample(canvas: &mut Canvas, (x, y): (i32, i32), look: Look) {
    let (left, right, y) = (f64::from(x), f64::from(x + SAMPLE), f64::from(y));
    canvas.path(&[(left, y), (right, y)], look, 2.0);
    canvas.marker((f64::midpoint(left, right), y), look, RADIUS);
}

/// A symbol and its explanation.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) symbol: Symbol,
    /// The text after the symbol.
    pub(crate) name: String,
    /// Grey text after the name; may be empty.
    pub(crate) remark: String,
}

impl Entry {
    /// Pixels between the name and the remark.
    const BEFORE_REMARK: i32 = 14;

    /// Creates an entry without a remark.
    pub(crate) fn new(symbol: Symbol, name: impl Into<String>) -> Entry {
        Entry {
            symbol,
            name: name.into(),
            remark: String::new(),
        }
    }

    /// Returns the width of the symbol and the name, in pixels.
    fn name_end(&self) -> i32 {
        self.symbol.width() + text_width(&self.name, self.symbol.font()).ceil() as i32
    }

    fn width(&self) -> i32 {
        match text_width(&self.remark, regular(14)).ceil() as i32 {
            0 => self.name_end(),
            remark => self.name_end() + Entry::BEFORE_REMARK + remark,
        }
    }

    /// Makes the entry fit into `width` pixels. A long remark leaves half of them to the name.
    fn within(mut self, width: i32) -> Entry {
        let for_name = width - (self.width() - self.name_end()) - self.symbol.width();
        self.name = shortened(
            &self.name,
            self.symbol.font(),
            for_name.max(width / 2).into(),
        );
        self
    }

    fn draw(&self, canvas: &mut Canvas, (x, y): (i32, i32)) {
        self.symbol.draw(canvas, (x, y));
        canvas.write(
            (x + self.symbol.width(), y),
            &self.name,
            self.symbol.font(),
            INK,
        );
        canvas.write(
            (x + self.name_end() + Entry::BEFORE_REMARK, y),
            &self.remark,
            regular(14),
            MUTED,
        );
    }
}

/// Entries laid out in lines.
#[derive(Clone, Debug)]
pub(crate) struct Legend {
    /// Each entry with its x offset in pixels and its line number.
    entries: Vec<(Entry, (i32, i32))>,
    lines: i32,
}

impl Legend {
    /// Lays out one entry per line.
    pub(crate) fn column(entries: impl IntoIterator<Item = Entry>) -> Legend {
        let entries: Vec<_> = entries
            .into_iter()
            .zip(0..)
            .map(|(entry, line)| (entry, (0, line)))
            .collect();
        Legend {
            lines: entries.len() as i32,
            entries,
        }
    }

    /// Like [`Legend::column`], and shortens names to fit `width` pixels.
    pub(super) fn column_within(entries: impl IntoIterator<Item = Entry>, width: i32) -> Legend {
        Legend::column(entries.into_iter().map(|entry| entry.within(width)))
    }

    /// Lays out entries side by side, wrapping at `width` pixels.
    pub(crate) fn row(entries: impl IntoIterator<Item = Entry>, width: i32) -> Legend {
        let (mut x, mut line) = (0, 0);
        let mut placed = Vec::new();
        for entry in entries.into_iter().map(|entry| entry.within(width)) {
            let entry_width = entry.width();
            if x > 0 && x + entry_width > width {
                (x, line) = (0, line + 1);
            }
            placed.push((entry, (x, line)));
            x += entry_width + GAP;
        }
        Legend {
            entries: placed,
            lines: line + 1,
        }
    }

    /// Returns the height in pixels, including the gap below.
    pub(crate) fn height(&self) -> i32 {
        self.lines * LINE + BELOW
    }

    /// Draws the legend with its top left corner at `(left, top)`.
    pub(crate) fn draw(&self, canvas: &mut Canvas, (left, top): (i32, i32)) {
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
        let look = Look {
            colour: INK,
            marker: Marker::Circle,
            dash: None,
        };
        let entry = |nodes| Entry {
            symbol: Symbol::Series(look),
            name: format!("hub, {nodes} nodes, {nodes} op/s"),
            remark: String::new(),
        };
        let legend = Legend::row((1..=9).map(entry), 500);
        assert!(legend.lines > 2, "{}", legend.lines);
        for (entry, (x, line)) in &legend.entries {
            let end = x + entry.width();
            assert!(
                end <= 500 && *line < legend.lines,
                "{}: {x}, {line}",
                entry.name
            );
        }
    }
}
