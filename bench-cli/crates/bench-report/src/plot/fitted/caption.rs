//! The legend of a figure with fitted lines: equations, the meaning of symbols, and remarks.

use crate::plot::canvas::{Canvas, Font, bold, regular, shortened, text_width};
use crate::plot::key::KeySymbol;
use crate::plot::layout::wrap_lines;
use crate::plot::style::{Colour, INK, Look, MUTED, darker};

// Lengths are in pixels.
const LINE_HEIGHT: i32 = 19;
const COMPACT_LINE_HEIGHT: i32 = 15;
/// Between two entries of one line.
const GAP: i32 = 18;
/// Between an equation and its R².
const QUALITY_GAP: i32 = 12;
/// Between a symbol and its text.
const SYMBOL_GAP: i32 = 6;
/// The length of the line that stands for a series.
const SAMPLE_WIDTH: i32 = 26;
const MARK_WIDTH: i32 = 16;

const NAME_FONT: Font = bold(15);
const EQUATION_FONT: Font = regular(15);
const NOTE_FONT: Font = regular(14);
const VALUE_FONT: Font = regular(13);

/// A row in the table of equations: a series with its lines, or one line of the only series, which then has no name.
pub(in crate::plot) struct SeriesRow {
    pub(crate) look: Look,
    pub(crate) name: String,
    pub(crate) equations: Vec<Equation>,
}

#[derive(Clone, PartialEq)]
pub(in crate::plot) struct Equation {
    pub(crate) text: String,
    /// R², or nothing if the line has too few runs.
    pub(crate) quality: String,
}

struct PlacedText {
    left: i32,
    line: i32,
    text: String,
    font: Font,
    colour: Colour,
}

struct PlacedSymbol {
    left: i32,
    line: i32,
    symbol: KeySymbol,
}

/// Entries that flow from left to right, and wrap at the width of the figure.
pub(in crate::plot) struct Caption {
    width: i32,
    line_height: i32,
    texts: Vec<PlacedText>,
    symbols: Vec<PlacedSymbol>,
    /// Where the next entry would begin.
    left: i32,
    line: i32,
}

impl Caption {
    pub(crate) fn new(width: i32) -> Caption {
        Caption {
            width,
            line_height: LINE_HEIGHT,
            texts: Vec::new(),
            symbols: Vec::new(),
            left: 0,
            line: 0,
        }
    }

    /// Sets the lines closer, for a caption that has only [values](Caption::add_value).
    pub(crate) fn compact(self) -> Caption {
        Caption {
            line_height: COMPACT_LINE_HEIGHT,
            ..self
        }
    }

    /// Adds the `name` of the only series, and its `rows`. If the quality of a single equation has no room beside that, it
    /// follows the name.
    pub(crate) fn add_only_series(&mut self, name: &str, mut rows: Vec<SeriesRow>) {
        self.write(
            &shortened(name, NAME_FONT, self.width.into()),
            NAME_FONT,
            INK,
        );
        if let [SeriesRow { equations, .. }] = &mut rows[..]
            && let [Equation { text, quality }] = &mut equations[..]
        {
            let quality_width = pixels(quality, NOTE_FONT);
            let equation_end = SAMPLE_WIDTH + SYMBOL_GAP + pixels(text, EQUATION_FONT);
            if equation_end + QUALITY_GAP + quality_width > self.width
                && self.left + quality_width <= self.width
            {
                self.write(&std::mem::take(quality), NOTE_FONT, MUTED);
            }
        }
        self.end_line();
        self.add_table(&rows);
    }

    pub(crate) fn add_note(&mut self, symbol: Option<KeySymbol>, text: &str) {
        self.add(symbol, text, NOTE_FONT, MUTED);
    }

    /// Adds the name of a series, after a sample of its line.
    pub(crate) fn add_series(&mut self, look: Look, name: &str) {
        let room = self.width - SAMPLE_WIDTH - SYMBOL_GAP;
        let name = shortened(name, NAME_FONT, room.into());
        self.add(Some(KeySymbol::Curve(look)), &name, NAME_FONT, INK);
    }

    /// Adds a legend entry with a `value` in the series' colour. The `label` comes before the value if there is room.
    pub(crate) fn add_value(&mut self, look: Look, label: &str, value: &str) {
        let mut text = format!("{label} {value}");
        if MARK_WIDTH + SYMBOL_GAP + pixels(&text, VALUE_FONT) > self.width {
            value.clone_into(&mut text);
        }
        self.add(
            Some(KeySymbol::Line(look)),
            &text,
            VALUE_FONT,
            darker(look.colour),
        );
        self.end_line();
    }

    /// Adds the `rows`, with the equations in columns. These stand below the names if they do not fit beside them.
    pub(crate) fn add_table(&mut self, rows: &[SeriesRow]) {
        let indent = SAMPLE_WIDTH + SYMBOL_GAP;
        let names_end = indent + with_gap(widest(rows.iter().map(|row| &row.name), NAME_FONT), GAP);
        let equations = rows.iter().flat_map(|row| &row.equations);
        let text_width = widest(
            equations.clone().map(|equation| &equation.text),
            EQUATION_FONT,
        );
        let quality_width = widest(equations.map(|equation| &equation.quality), NOTE_FONT);
        let cell_width = text_width + with_gap(quality_width, QUALITY_GAP);

        let is_beside_name = names_end + cell_width <= self.width;
        let first_column = if is_beside_name { names_end } else { indent };
        let has_room_for_quality = first_column + cell_width <= self.width;
        let columns = 1 + (self.width - first_column - cell_width).max(0) / (cell_width + GAP);

        for row in rows {
            self.add_series(row.look, &row.name);
            if !is_beside_name && !row.name.is_empty() || row.equations.is_empty() {
                self.end_line();
            }

            for equations in row.equations.chunks(columns as usize) {
                for (column, equation) in (0..).zip(equations) {
                    let left = first_column + column * (cell_width + GAP);
                    self.left = left;
                    self.write(&equation.text, EQUATION_FONT, INK);
                    if has_room_for_quality {
                        self.left = left + text_width + QUALITY_GAP;
                        self.write(&equation.quality, NOTE_FONT, MUTED);
                    }
                }
                self.end_line();
            }
            if !has_room_for_quality {
                self.add_qualities(row, first_column);
            }
        }
        self.end_line();
    }

    /// Adds a line with the quality of each equation of `row`, in their order, for a narrow figure.
    fn add_qualities(&mut self, row: &SeriesRow, left: i32) {
        let mut qualities: Vec<&str> = row
            .equations
            .iter()
            .map(|equation| equation.quality.as_str())
            .collect();
        qualities.retain(|quality| !quality.is_empty());
        if !qualities.is_empty() {
            self.left = left;
            self.write(&qualities.join(";  "), NOTE_FONT, MUTED);
            self.end_line();
        }
    }

    /// Moves to the next line, unless the current one is empty.
    fn end_line(&mut self) {
        if self.left > 0 {
            self.left = 0;
            self.line += 1;
        }
    }

    fn add(&mut self, symbol: Option<KeySymbol>, text: &str, font: Font, colour: Colour) {
        let indent = symbol.map_or(0, |symbol| symbol_width(symbol) + SYMBOL_GAP);
        if self.left + indent + pixels(text, font) > self.width {
            self.end_line();
        }

        if let Some(symbol) = symbol {
            self.symbols.push(PlacedSymbol {
                left: self.left,
                line: self.line,
                symbol,
            });
        }
        self.left += indent;
        self.write(text, font, colour);
    }

    /// Places `text` at the current position. Its further lines begin below its first.
    fn write(&mut self, text: &str, font: Font, colour: Colour) {
        let left = self.left;
        self.left += pixels(text, font) + GAP;
        for (line, text) in (self.line..).zip(wrap_lines(&[text], font, self.width - left)) {
            self.line = line;
            self.texts.push(PlacedText {
                left,
                line,
                text,
                font,
                colour,
            });
        }
    }

    pub(crate) fn line_count(&self) -> usize {
        self.texts.last().map_or(0, |text| text.line as usize + 1)
    }

    pub(crate) fn height(&self) -> i32 {
        self.line_count() as i32 * self.line_height
    }

    /// Returns the width that the entries take.
    pub(crate) fn used_width(&self) -> i32 {
        let ends = self
            .texts
            .iter()
            .map(|placed| placed.left + pixels(&placed.text, placed.font));
        ends.max().unwrap_or(0)
    }

    pub(crate) fn draw(&self, canvas: &mut Canvas, (left_edge, top): (i32, i32)) {
        let middle = top + self.line_height / 2;
        for &PlacedSymbol { left, line, symbol } in &self.symbols {
            let at = (left_edge + left, middle + line * self.line_height);
            symbol.draw(canvas, at, symbol_width(symbol));
        }
        for placed in &self.texts {
            let at = (
                left_edge + placed.left,
                middle + placed.line * self.line_height,
            );
            canvas.write(at, &placed.text, placed.font, placed.colour);
        }
    }
}

/// Returns the room for a column of this `width` and its `gap`. An empty column takes none.
fn with_gap(width: i32, gap: i32) -> i32 {
    if width == 0 { 0 } else { width + gap }
}

fn symbol_width(symbol: KeySymbol) -> i32 {
    match symbol {
        KeySymbol::Curve(_) | KeySymbol::Level(_) => SAMPLE_WIDTH,
        _ => MARK_WIDTH,
    }
}

fn pixels(text: &str, font: Font) -> i32 {
    text_width(text, font).ceil() as i32
}

fn widest<'a>(texts: impl Iterator<Item = &'a String>, font: Font) -> i32 {
    texts.map(|text| pixels(text, font)).max().unwrap_or(0)
}
