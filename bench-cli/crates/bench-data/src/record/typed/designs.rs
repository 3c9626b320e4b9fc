//! Finds the names of designs under a heading that usually means something else, such as `seed` or `status`,
//! and under `series`, where our own tables have them.

use std::collections::HashSet;

use super::columns::{Column, is_word};
use super::grid::Row;
use super::heading::{Heading, Role};
use super::number::is_missing;
use super::values::{Correctness, correctness};

/// Gives [`Role::Design`] to each column of names that were all measured at every value of the table's main parameter.
pub(super) fn mark(columns: &mut Vec<Column>, rows: &[Row]) {
    let is_axis = |column: &&Column| column.can_be_axis(rows) && column.is_numeric(rows);
    let axes = columns.iter().filter(is_axis);
    let Some(axis) = axes.min_by_key(|column| column.role != Role::BatchTimeout) else {
        return;
    };
    let axis = axis.index;

    let mut verdicts = Vec::new();
    for column in columns.iter_mut() {
        let has_designs = (column.role != Role::Other || column.heading.name() == "series")
            && rows.iter().all(|row| is_name(column, row))
            && is_crossed(column.index, axis, rows);
        if has_designs {
            // Unknown words may still be verdicts, so they go on keeping their rows from a recommendation.
            if column.role.is_outcome() {
                verdicts.push(column.clone());
            }
            column.role = Role::Design;
        }
    }
    columns.extend(verdicts);
}

fn is_name(column: &Column, row: &Row) -> bool {
    let cell = row.cell(column.index);
    is_word(cell)
        && !is_missing(cell)
        && correctness(Role::Verdict, cell) == Correctness::UnknownWord
        && !counts_runs(&column.heading, cell)
}

/// Returns whether `cell` only tells repetitions apart, as `r1`, `B` and `second` do under `run`.
fn counts_runs(heading: &Heading, cell: &str) -> bool {
    const COUNTERS: &str =
        "run runs rep repetition repeat trial attempt seed id no index date time started";
    const ORDINALS: &str = "first second third fourth fifth one two three four five ii iii iv \
                            mon tue wed thu fri sat sun monday tuesday wednesday thursday friday saturday sunday";
    heading.has(COUNTERS)
        && (cell.contains(char::is_numeric)
            || cell.chars().count() == 1
            || Heading::new(cell).has(ORDINALS))
}

/// Returns whether one column has several values, each of which occurs with every value of the other.
fn is_crossed(one: usize, other: usize, rows: &[Row]) -> bool {
    let count = |index| HashSet::<&str>::from_iter(rows.iter().map(|row| row.cell(index))).len();
    let pairs: HashSet<_> = rows
        .iter()
        .map(|row| (row.cell(one), row.cell(other)))
        .collect();
    count(one) > 1 && pairs.len() == count(one) * count(other)
}
