//! Finds the tables in a text, and where each one ends.

use std::cmp::Reverse;

use super::grid::{Cell, Delimiter, Row};
use super::heading::{self, Heading, Role};
use super::number::Quantity;
use super::side_by_side;

/// Rows that nothing interrupts.
#[derive(Clone, Debug)]
pub(super) struct Block {
    /// The heading or the remark above the rows.
    pub(super) title: Option<String>,
    /// The line at which the rows, or their header, begin.
    pub(super) line: usize,
    pub(super) rows: Vec<Row>,
}

#[derive(Clone, Debug)]
pub(super) struct Table {
    pub(super) title: Option<String>,
    pub(super) header: Row,
    /// Blank lines and remarks separate the blocks.
    pub(super) blocks: Vec<Block>,
}

impl Table {
    pub(super) fn rows(&self) -> impl Iterator<Item = &Row> {
        self.blocks.iter().flat_map(|block| &block.rows)
    }

    pub(super) fn has_headings_of(&self, other: &Table) -> bool {
        let key = |table: &Table| {
            let key = |one: Heading| (one.role(), one.unit, (!one.is_known()).then(|| one.name()));
            heading::all(table.header.texts())
                .into_iter()
                .map(key)
                .collect::<Vec<_>>()
        };
        key(self) == key(other)
    }

    /// Adds `row` to the last block, or to a new one if it `is_apart`.
    fn push(&mut self, row: Row, title: Option<String>, is_apart: bool) {
        match self.blocks.last_mut() {
            Some(block) if !is_apart => block.rows.push(row),
            _ => self.blocks.push(Block {
                title,
                line: row.line,
                rows: vec![row],
            }),
        }
    }

    /// Swaps rows and columns if the metrics are named down the first column.
    fn upright(self) -> Table {
        if !is_transposed(&self.header, self.rows()) {
            return self;
        }
        let all: Vec<&Row> = std::iter::once(&self.header).chain(self.rows()).collect();
        // The rows that are too short or too long keep their effect, since the reader refuses them.
        let width = all.iter().map(|row| row.cells.len()).max().unwrap_or(0);
        let column = |index: usize| Row {
            line: self.header.line,
            cells: all
                .iter()
                .map_while(|row| row.cells.get(index).cloned())
                .collect(),
        };
        let (mut header, rows) = (column(0), (1..width).map(column).collect::<Vec<_>>());
        let is_time =
            |row: &Row| Quantity::parse(row.cell(0)).is_some_and(|one| one.unit.is_some());
        let corner = Heading::new(header.cell(0));
        if corner.role() != Role::BatchTimeout && corner.is_generic() {
            let is_timeout = rows.iter().any(is_time) && !header.texts().any(is_timer);
            let text = if is_timeout { "timeout" } else { "" }.to_owned();
            header.cells[0] = Cell {
                line: header.line,
                text,
            };
        }
        Table {
            title: self.title,
            blocks: vec![Block {
                title: None,
                line: header.line,
                rows,
            }],
            header,
        }
    }
}

fn is_timer(cell: &str) -> bool {
    Heading::new(cell).role() == Role::BatchTimeout
}

/// Returns whether most of the rows below `header` begin with the name of a figure, while `header` names none.
fn is_transposed<'a>(header: &Row, below: impl Iterator<Item = &'a Row>) -> bool {
    let firsts: Vec<&str> = below
        .take(MAX_TRANSPOSED_ROWS)
        .map(|row| row.cell(0))
        .collect();
    let numbers: Vec<&str> = firsts
        .iter()
        .copied()
        .filter(|cell| Quantity::parse(cell).is_some())
        .collect();
    let is_metric = |cell: &str| Heading::new(cell).role().is_metric();
    let names_metrics = |cell: &str| is_metric(cell) && Quantity::parse(cell).is_none();
    (numbers.is_empty() || heading::are_quantiles(&numbers))
        && firsts.iter().any(|cell| is_metric(cell))
        && !header.texts().skip(1).any(names_metrics)
        && !(header.numbers() > 0 && header.may_be_header() && header.known_headings() > 2)
}

/// A table with a row for each metric has no more rows than this.
const MAX_TRANSPOSED_ROWS: usize = 20;

/// Returns whether `rows` begin with a header. `open` is the table that they may continue. Its rows are `spacing`
/// lines apart.
fn begin_table(
    rows: &[Row],
    (delimiter, spacing): (Delimiter, usize),
    open: Option<&Table>,
    is_apart: bool,
) -> bool {
    let (header, is_aligned) = (&rows[0], matches!(delimiter, Delimiter::Blanks(_)));
    let is_data = |row: &&Row| row.numbers() > 0 && row.filled().count() > 1;
    if !header.may_be_header() {
        // The rule below a Markdown header sets the first row apart too.
        let is_below_header =
            open.is_some_and(|open| open.blocks.is_empty() && open.header.known_headings() > 1);
        let is_first = is_apart && !is_below_header || open.is_none();
        let near = &rows[1..rows.len().min(1 + MAX_TRANSPOSED_ROWS)];
        let block = near
            .chunk_by(|a, b| b.line - a.line <= spacing)
            .next()
            .unwrap_or_default();
        let below = block.iter().take_while(is_data);
        let heads_columns =
            header.filled().count() > 1 && Quantity::parse(header.cell(0)).is_none();
        return is_first
            && heads_columns
            && !Heading::new(header.cell(0)).role().is_metric()
            && is_transposed(header, below);
    }
    // A row of units, or one of a failed run, may come between.
    let below = || rows[1..].iter().take(3);
    let is_preamble = below()
        .take_while(|row| row.may_be_header() || !is_data(row))
        .any(|row| row.may_be_header() && row.known_headings() >= header.known_headings().max(1));
    let fits = below()
        .filter(is_data)
        .any(|row| !is_aligned || row.cells.len() == header.cells.len());
    let ends_open = open.is_none_or(|open| {
        header.known_headings() > 1
            || header.texts().eq(open.header.texts())
            || is_apart && !open.blocks.is_empty()
            || open.header.known_headings() < header.known_headings()
    });
    fits && !is_preamble && ends_open
}

/// Splits the rows of one delimiter into tables.
fn split(rows: &[Row], delimiter: Delimiter) -> Vec<Table> {
    // Some editors leave a blank line after each.
    let spacing = rows
        .windows(2)
        .map(|pair| pair[1].line - pair[0].line)
        .min()
        .unwrap_or(1);
    let (mut tables, mut title, mut follows_text) = (Vec::<Table>::new(), None::<String>, false);
    for (index, row) in rows.iter().enumerate() {
        let is_apart = follows_text || index == 0 || row.line - rows[index - 1].line > spacing;
        if begin_table(
            &rows[index..],
            (delimiter, spacing),
            tables.last(),
            is_apart,
        ) {
            tables.push(Table {
                title: title.take(),
                header: row.clone(),
                blocks: Vec::new(),
            });
            follows_text = false;
            continue;
        }
        let is_row = |open: &&mut Table| match row.filled().count() {
            0 | 1 => row.numbers() == 1 && row.cells.len() > 1,
            // Prose may have the delimiter, but not in the right places.
            _ => !is_apart || row.numbers() > 1 || row.cells.len() == open.header.cells.len(),
        };
        follows_text = match tables.last_mut().filter(is_row) {
            Some(open) => {
                open.push(row.clone(), title.take(), is_apart);
                false
            }
            None => {
                let text = row.filled().collect::<Vec<_>>().join(" ");
                // A Markdown heading names a table better than the sentence below it.
                if text.starts_with('#')
                    || !title.as_ref().is_some_and(|title| title.starts_with('#'))
                {
                    title = Some(text);
                }
                true
            }
        };
    }
    tables
        .into_iter()
        .map(Table::upright)
        .map(side_by_side::stacked)
        .collect()
}

/// Returns the tables of `text`, and the index of the one that most looks like results.
///
/// # Errors
/// If a quote hides rows.
pub(super) fn find(text: &str) -> anyhow::Result<Option<(Vec<Table>, usize)>> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let best = |delimiter: Delimiter| {
        let tables = split(&delimiter.rows(&text), delimiter);
        let rank = |(index, table): (usize, &Table)| {
            let known = table.header.known_headings();
            let numbers = table
                .rows()
                .map(Row::numbers)
                .find(|numbers| *numbers > 0)?;
            let is_aligned = matches!(delimiter, Delimiter::Blanks(_));
            Some((
                known.min(2),
                !is_aligned,
                delimiter != Delimiter::Blanks(" "),
                known,
                numbers,
                Reverse(index),
            ))
        };
        let rank = tables.iter().enumerate().filter_map(rank).max()?;
        Some((rank, tables, delimiter))
    };
    let found = Delimiter::ALL
        .into_iter()
        .rev()
        .filter_map(best)
        .max_by_key(|(rank, ..)| *rank);

    let mut possible = Delimiter::ALL
        .into_iter()
        .filter(|one| found.as_ref().is_none_or(|(.., chosen)| one == chosen));
    if let Some(line) = possible.find_map(|delimiter| delimiter.unclosed_quote(&text)) {
        anyhow::bail!(
            "a quote in line {line} is not closed, so the rows below it are one cell; close or remove it"
        );
    }
    Ok(found.map(|((.., Reverse(index)), tables, _)| (tables, index)))
}
