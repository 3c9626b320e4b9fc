//! Splits text into rows of cells, whatever its delimiter.

use super::escapes;
use super::heading::{self, Heading};
use super::number::{Quantity, is_missing};

#[derive(Clone, Debug)]
pub(super) struct Cell {
    /// The line number in the file, starting at 1.
    pub(super) line: usize,
    pub(super) text: String,
}

#[derive(Clone, Debug)]
pub(super) struct Row {
    /// The line number of the first cell.
    pub(super) line: usize,
    pub(super) cells: Vec<Cell>,
}

impl Row {
    fn new<'a>(line: usize, cells: impl Iterator<Item = &'a str>) -> Row {
        Row {
            line,
            cells: cells
                .map(|text| Cell {
                    line,
                    text: plain(text),
                })
                .collect(),
        }
    }

    pub(super) fn cell(&self, index: usize) -> &str {
        self.cells.get(index).map_or("", |cell| &cell.text)
    }

    /// Returns the line of a cell. In a transposed table, each has another.
    pub(super) fn line_of(&self, index: usize) -> usize {
        self.cells.get(index).map_or(self.line, |cell| cell.line)
    }

    pub(super) fn texts(&self) -> impl Iterator<Item = &str> + Clone {
        self.cells.iter().map(|cell| cell.text.as_str())
    }

    pub(super) fn filled(&self) -> impl Iterator<Item = &str> + Clone {
        self.texts().filter(|cell| !is_missing(cell))
    }

    pub(super) fn numbers(&self) -> usize {
        self.filled()
            .filter(|cell| Quantity::parse(cell).is_some())
            .count()
    }

    /// Counts the cells that name a metric or the batch timeout.
    pub(super) fn known_headings(&self) -> usize {
        self.filled()
            .filter(|cell| Heading::new(cell).is_known())
            .count()
    }

    /// Returns whether the row has several words, and no number but Maelstrom's quantiles.
    pub(super) fn may_be_header(&self) -> bool {
        let (numbers, words): (Vec<&str>, Vec<&str>) = self
            .filled()
            .partition(|cell| Quantity::parse(cell).is_some());
        let has_known = words.iter().any(|word| Heading::new(word).is_known());
        numbers.len() + words.len() > 1
            && !words.is_empty()
            && (numbers.is_empty()
                || heading::are_quantiles(&numbers) && (has_known || numbers.len() > 2))
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Delimiter {
    Bar,
    Csv(u8),
    Blanks(&'static str),
}

impl Delimiter {
    pub(super) const ALL: [Delimiter; 6] = [
        Delimiter::Bar,
        Delimiter::Csv(b'\t'),
        Delimiter::Csv(b';'),
        Delimiter::Csv(b','),
        Delimiter::Blanks("  "),
        Delimiter::Blanks(" "),
    ];

    /// Returns the rows, without blank lines and rules. A heading or a comment is a row of one cell.
    pub(super) fn rows(self, text: &str) -> Vec<Row> {
        const BARS: [char; 2] = ['|', '│'];
        let lines = (1..).zip(text.lines());
        let mut rows: Vec<Row> = match self {
            Delimiter::Bar => {
                let inside = |(line, text): (usize, &str)| {
                    let text = escapes::protect(text.trim());
                    let text = text.trim_prefix(BARS).trim_suffix(BARS);
                    let mut row = Row::new(line, text.split(BARS));
                    row.cells
                        .iter_mut()
                        .for_each(|cell| cell.text = escapes::restore(&cell.text));
                    row
                };
                lines.map(inside).collect()
            }
            Delimiter::Blanks(gap) => {
                let is_cell = |cell: &&str| !cell.trim().is_empty();
                lines
                    .map(|(line, text)| Row::new(line, text.split(gap).filter(is_cell)))
                    .collect()
            }
            Delimiter::Csv(byte) => {
                let numbered = |(line, fields): (usize, csv::StringRecord)| {
                    // In a table that is aligned with spaces, a comma is a part of a number.
                    let first = fields.get(0).unwrap_or_default().trim();
                    let is_aligned =
                        first.contains("  ") && first.ends_with(|c: char| c.is_ascii_digit());
                    Row::new(
                        line,
                        fields.iter().take(if is_aligned { 1 } else { usize::MAX }),
                    )
                };
                records(text, byte).map(numbered).collect()
            }
        };
        rows.retain(|row| row.texts().any(|cell| cell.contains(char::is_alphanumeric)));
        for row in &mut rows {
            let is_comment = row.cell(0).starts_with('#') && row.cell(0).len() > 1;
            if is_comment && row.known_headings() < 2 {
                let text = row.texts().collect::<Vec<_>>().join(" ");
                *row = Row::new(row.line, std::iter::once(&*text));
            }
        }
        rows
    }

    /// Returns the line of a quote that makes rows of figures a part of its cell. A remark may well have several lines.
    pub(super) fn unclosed_quote(self, text: &str) -> Option<usize> {
        let Delimiter::Csv(byte) = self else {
            return None;
        };
        let is_row = |line: &str| {
            let row = Row::new(0, line.split(char::from(byte)));
            let is_numbered = row.cells.len() > 1 && Quantity::parse(row.cell(0)).is_some();
            is_numbered || row.numbers() > 1
        };
        let has_rows = |cell: &str| cell.lines().skip(1).any(is_row);
        records(text, byte).find_map(|(line, fields)| fields.iter().any(has_rows).then_some(line))
    }
}

/// Iterates over the records of CSV, each with its first line.
fn records(text: &str, delimiter: u8) -> impl Iterator<Item = (usize, csv::StringRecord)> {
    let mut reader = csv::ReaderBuilder::new();
    reader
        .delimiter(delimiter)
        .has_headers(false)
        .flexible(true);
    let records = reader.from_reader(text.as_bytes()).into_records();
    records.map_while(Result::ok).map(|fields| {
        // The position includes the blank lines before the record.
        let (line, start) = fields
            .position()
            .map_or((1, 0), |at| (at.line(), at.byte()));
        let rest = text.as_bytes().get(start as usize..).unwrap_or_default();
        let blank = rest.iter().take_while(|&&byte| byte == b'\n').count();
        (line as usize + blank, fields)
    })
}

/// Removes Markdown's emphasis, quotes and surplus white space.
fn plain(cell: &str) -> String {
    let cell = cell
        .replace(['*', '`', '"', '\u{200b}', '\u{feff}'], "")
        .replace("<br>", " ");
    cell.split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
        .trim_matches(['_', '\''])
        .to_owned()
}
