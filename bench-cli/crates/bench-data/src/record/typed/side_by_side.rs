//! Reads a table whose series stand side by side, under headings such as `tree: median (ms)` and `hub: median (ms)`.

use super::grid::{Cell, Row};
use super::heading::Heading;
use super::tables::Table;
use crate::spec::names::distinct;

/// Returns `table` with a row for each series and timeout, if its series stand side by side.
pub(super) fn stacked(mut table: Table) -> Table {
    let Some(Columns {
        shared,
        titles,
        of_series,
    }) = Columns::find(&table.header)
    else {
        return table;
    };
    let new_row = |row: &Row, name: &str, columns: &[usize]| {
        let name = Cell {
            line: row.line,
            text: name.to_owned(),
        };
        let cells =
            (shared.iter().chain(columns)).map_while(|&index| row.cells.get(index).cloned());
        Row {
            line: row.line,
            cells: std::iter::once(name).chain(cells).collect(),
        }
    };

    for block in &mut table.blocks {
        let rows = std::mem::take(&mut block.rows);
        for (name, columns) in &of_series {
            // A row that is too long stays so, since the reader refuses it.
            let is_long = |row: &Row| {
                row.texts()
                    .skip(table.header.cells.len())
                    .any(|cell| !cell.is_empty())
            };
            block.rows.extend(rows.iter().map(|row| {
                let mut stacked = new_row(row, name, columns);
                if is_long(row) {
                    stacked
                        .cells
                        .extend_from_slice(&row.cells[table.header.cells.len()..]);
                }
                stacked
            }));
        }
    }

    let mut header = new_row(&table.header, "series", &of_series[0].1);
    for (cell, title) in header.cells[1 + shared.len()..].iter_mut().zip(titles) {
        cell.text = title;
    }
    Table { header, ..table }
}

struct Columns {
    /// The indices of the columns that belong to no series.
    shared: Vec<usize>,
    /// The headings that each series has.
    titles: Vec<String>,
    /// The name of each series, and the index of its column for each of `titles`.
    of_series: Vec<(String, Vec<usize>)>,
}

impl Columns {
    /// Returns `None` unless several names each stand before the same headings, of which one is a metric.
    fn find(header: &Row) -> Option<Columns> {
        let split: Vec<Option<(&str, &str)>> =
            header.texts().map(|text| text.rsplit_once(": ")).collect();
        let names = distinct(split.iter().flatten().map(|(name, _)| *name));
        let titles = distinct(split.iter().flatten().map(|(_, title)| *title));
        let has_metric = titles
            .iter()
            .any(|title| Heading::new(title).role().is_metric());
        if names.len() < 2
            || !has_metric
            || names.len() * titles.len() != split.iter().flatten().count()
        {
            return None;
        }

        let mut of_series = Vec::new();
        for name in names {
            let index_of = |title: &&str| {
                split
                    .iter()
                    .position(|parts| *parts == Some((name, *title)))
            };
            of_series.push((
                name.to_owned(),
                titles.iter().map(index_of).collect::<Option<_>>()?,
            ));
        }
        Some(Columns {
            shared: (0..split.len())
                .filter(|&index| split[index].is_none())
                .collect(),
            titles: titles.into_iter().map(str::to_owned).collect(),
            of_series,
        })
    }
}
