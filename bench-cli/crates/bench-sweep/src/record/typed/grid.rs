//! Splits the text of a typed table into a header and rows, whatever its delimiter.

use std::cmp::Reverse;

use super::heading::Heading;
use super::number::{Quantity, is_missing};

/// The number of leading rows that are searched for the header. A table may be deep in a README.
const MAX_HEADER_ROW: usize = 1_000;

#[derive(Clone, Debug)]
pub(super) struct Row {
    /// The line number in the file, starting at 1.
    pub(super) line: usize,
    pub(super) cells: Vec<String>,
}

impl Row {
    pub(super) fn cell(&self, index: usize) -> &str {
        self.cells.get(index).map_or("", String::as_str)
    }

    pub(super) fn filled(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().map(String::as_str).filter(|cell| !is_missing(cell))
    }

    pub(super) fn numbers(&self) -> usize {
        self.filled().filter(|cell| Quantity::parse(cell).is_some()).count()
    }

    /// Counts the cells that name a metric or the batch timeout.
    pub(super) fn known_headings(&self) -> usize {
        self.filled().filter(|cell| Heading::new(cell).is_known()).count()
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Delimiter {
    Bar,
    Csv(u8),
    Blanks(&'static str),
}

impl Delimiter {
    const ALL: [Delimiter; 6] = [
        Delimiter::Bar,
        Delimiter::Csv(b'\t'),
        Delimiter::Csv(b';'),
        Delimiter::Csv(b','),
        Delimiter::Blanks("  "),
        Delimiter::Blanks(" "),
    ];

    /// Returns the rows, without empty ones, rules and comments.
    fn rows(self, text: &str) -> Vec<Row> {
        let row =
            |line, cells: &mut dyn Iterator<Item = &str>| Row { line, cells: cells.map(plain).collect() };
        let lines = (1..).zip(text.lines());
        let mut rows: Vec<Row> = match self {
            Delimiter::Bar => {
                let lines = lines.filter(|(_, text)| text.contains(['|', '│']));
                lines.map(|(line, text)| row(line, &mut text.split(['|', '│']))).collect()
            }
            Delimiter::Blanks(gap) => {
                let is_cell = |cell: &&str| !cell.trim().is_empty();
                lines.map(|(line, text)| row(line, &mut text.split(gap).filter(is_cell))).collect()
            }
            Delimiter::Csv(byte) => {
                let mut reader = csv::ReaderBuilder::new();
                reader.delimiter(byte).has_headers(false).flexible(true);
                let records = reader.from_reader(text.as_bytes()).into_records().map_while(Result::ok);
                let numbered = |fields: csv::StringRecord| {
                    // The position includes the blank lines before the record.
                    let (line, start) = fields.position().map_or((1, 0), |at| (at.line(), at.byte()));
                    let blank = text.bytes().skip(start as usize).take_while(|&byte| byte == b'\n').count();
                    row(line as usize + blank, &mut fields.iter())
                };
                records.map(numbered).collect()
            }
        };
        let is_comment =
            |row: &Row| row.cell(0).starts_with('#') && row.cell(0).len() > 1 && row.known_headings() == 0;
        rows.retain(|row| {
            row.cells.iter().any(|cell| cell.contains(char::is_alphanumeric)) && !is_comment(row)
        });
        rows
    }
}

/// Removes Markdown's emphasis, quotes and surplus white space.
fn plain(cell: &str) -> String {
    let cell = cell.replace(['*', '`', '"', '\u{200b}', '\u{feff}'], "").replace("<br>", " ");
    cell.split_whitespace().collect::<Vec<_>>().join(" ").trim_matches(['_', '\'']).to_owned()
}

/// Finds the header, and returns it with the rows below it. The header is a row of words that numbers follow.
pub(super) fn split(text: &str) -> Option<(Row, Vec<Row>)> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let best = |delimiter: Delimiter| {
        let mut rows = delimiter.rows(&text);
        let is_aligned = matches!(delimiter, Delimiter::Blanks(_));
        let rank = |index: usize| {
            let header = &rows[index];
            // A row of units, or one of a failed run, may come between.
            let mut below = rows[index + 1..].iter().take(3).enumerate();
            let (distance, first) = below.find(|(_, row)| row.numbers() > 0 && row.filled().count() > 1)?;
            let known = header.known_headings();
            let fits = !is_aligned || first.cells.len() == header.cells.len();
            (fits && header.numbers() == 0 && header.filled().count() > 1).then(|| {
                (
                    known > 0,
                    !is_aligned,
                    delimiter != Delimiter::Blanks(" "),
                    known,
                    first.numbers(),
                    Reverse(distance),
                    Reverse(index),
                )
            })
        };
        let (rank, index) =
            (0..rows.len().min(MAX_HEADER_ROW)).filter_map(|index| Some((rank(index)?, index))).max()?;
        let body = rows.split_off(index + 1);
        Some((rank, rows.pop()?, body))
    };
    let tables = Delimiter::ALL.into_iter().rev().filter_map(best);
    tables.max_by_key(|(rank, ..)| *rank).map(|(_, header, body)| (header, body))
}
