//! The text below the charts: equations, the meaning of symbols, and remarks.

use crate::plot::canvas::{Canvas, Font, bold, regular, shortened, text_width};
use crate::plot::key::KeySymbol;
use crate::plot::layout::{MARGIN, wrap_lines};
use crate::plot::style::{Colour, INK, Look, MUTED};

// Lengths are in pixels.
const LINE_HEIGHT: i32 = 19;
/// Between two entries of one line.
const GAP: i32 = 18;
/// Between a symbol and its text.
const SYMBOL_GAP: i32 = 6;
/// The length of the line that stands for a series.
const SAMPLE_WIDTH: i32 = 26;
const MARK_WIDTH: i32 = 16;

const NAME_FONT: Font = bold(15);
const EQUATION_FONT: Font = regular(15);
const NOTE_FONT: Font = regular(14);

/// A series in the table of equations.
pub(super) struct SeriesRow {
    pub look: Look,
    pub name: String,
    pub equations: Vec<String>,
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
pub(super) struct Caption {
    width: i32,
    texts: Vec<PlacedText>,
    symbols: Vec<PlacedSymbol>,
    /// Where the next entry would begin.
    left: i32,
    line: i32,
}

impl Caption {
    pub fn new(width: i32) -> Caption {
        Caption {
            width,
            texts: Vec::new(),
            symbols: Vec::new(),
            left: 0,
            line: 0,
        }
    }

    /// Adds a line with an equation. The remark follows it, or stands below it.
    pub fn add_equation(&mut self, look: Look, equation: &str, remark: &str) {
        self.add(Some(KeySymbol::Curve(look)), equation, regular(16), INK);
        if !remark.is_empty() && self.left + pixels(remark, NOTE_FONT) > self.width {
            self.end_line();
            self.left = SAMPLE_WIDTH + SYMBOL_GAP;
        }
        self.write(remark, NOTE_FONT, MUTED);
        self.end_line();
    }

    pub fn add_note(&mut self, symbol: Option<KeySymbol>, text: &str) {
        self.add(symbol, text, NOTE_FONT, MUTED);
    }

    /// Adds a row for each series, with the equations in columns. They stand below the name if they do not fit beside it.
    pub fn add_table(&mut self, rows: &[SeriesRow]) {
        let indent = SAMPLE_WIDTH + SYMBOL_GAP;
        let names_end = indent + widest(rows.iter().map(|row| &row.name), NAME_FONT) + GAP;
        let column_width = widest(rows.iter().flat_map(|row| &row.equations), EQUATION_FONT) + GAP;
        let last_width = widest(
            rows.iter().filter_map(|row| row.equations.last()),
            EQUATION_FONT,
        );
        let has_one_column = rows.iter().all(|row| row.equations.len() <= 1);
        let first_width = if has_one_column { 0 } else { column_width };
        let is_beside_name = names_end + first_width + last_width <= self.width;
        let first_column = if is_beside_name { names_end } else { indent };
        let columns = 1 + (self.width - first_column - last_width).max(0) / column_width;

        for row in rows {
            let name = shortened(&row.name, NAME_FONT, f64::from(self.width - indent));
            self.add(Some(KeySymbol::Curve(row.look)), &name, NAME_FONT, INK);
            if !is_beside_name && !row.equations.is_empty() {
                self.end_line();
            }

            for equations in row.equations.chunks(columns as usize) {
                for (column, equation) in (0..).zip(equations) {
                    self.left = first_column + column * column_width;
                    self.write(equation, EQUATION_FONT, INK);
                }
                self.end_line();
            }
        }
        self.end_line();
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

    pub fn height(&self) -> i32 {
        self.texts
            .last()
            .map_or(0, |text| (text.line + 1) * LINE_HEIGHT)
    }

    pub fn draw(&self, canvas: &mut Canvas, top: i32) {
        let middle = top + LINE_HEIGHT / 2;
        for &PlacedSymbol { left, line, symbol } in &self.symbols {
            symbol.draw(
                canvas,
                (MARGIN + left, middle + line * LINE_HEIGHT),
                symbol_width(symbol),
            );
        }
        for placed in &self.texts {
            let at = (MARGIN + placed.left, middle + placed.line * LINE_HEIGHT);
            canvas.write(at, &placed.text, placed.font, placed.colour);
        }
    }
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
