//! Recognises the rows and columns that hold differences or requirements, which are no measurements.

use super::columns::Column;
use super::grid::Row;
use super::heading::{Heading, Role};
use super::number::{Quantity, is_missing};
use super::tables::Table;

const WORDS: &str = "diff diffs difference differences delta δ change changes improvement reduction increase decrease \
                     gain saving savings saved speedup ratio gap margin headroom required requirement requirements \
                     goal goals target targets limit limits threshold thresholds budget allowed expected spec \
                     objective criteria criterion constraint constraints bound sla slo";

/// Words that may accompany those, as in `Required for 3e`.
const QUALIFIERS: &str =
    "3d 3e challenge for of by the x percent percentage pct abs absolute rel relative upper";

/// How far a typed difference may be from the exact one, as a share of it.
const ROUNDING: f64 = 0.02;

/// Ignores columns such as `Diff` or `Δ median`. A column such as `threshold` that stands left of the metrics is kept,
/// because it is a parameter.
pub(super) fn set_aside(columns: &mut [Column]) {
    let plain_metrics: Vec<Role> = columns
        .iter()
        .filter(|column| column.role.is_metric() && !has_word(&column.heading))
        .map(|column| column.role)
        .collect();
    let first_metric = columns.iter().position(|column| column.role.is_metric());

    for column in columns {
        let follows_metric = first_metric.is_some_and(|first| column.index > first);
        let is_derived =
            plain_metrics.contains(&column.role) || column.role == Role::Other && follows_metric;
        if is_derived && has_word(&column.heading) {
            column.role = Role::Aside;
        }
    }
}

/// Returns whether `row`, which begins with `name`, compares the other rows of `table` or states their limits.
pub(super) fn is_row(name: &str, row: &Row, table: &Table, columns: &[Column]) -> bool {
    let metrics: Vec<usize> = columns
        .iter()
        .filter(|column| column.role.is_metric() && !is_missing(row.cell(column.index)))
        .map(|column| column.index)
        .collect();
    if metrics.is_empty() || Quantity::parse(name).is_some() {
        return false;
    }

    let mut cells = metrics.iter().map(|index| row.cell(*index));
    match Heading::new(name).name().as_str() {
        _ if cells.clone().all(is_relative) => true,
        // These are also the names of designs that send only new values.
        "delta" | "diff" | "diffs" => {
            cells.any(is_relative)
                || metrics
                    .iter()
                    .any(|index| is_difference(row, table, *index))
        }
        _ => is_name(name),
    }
}

fn has_word(heading: &Heading) -> bool {
    heading.has(WORDS) || heading.text.contains(['∆', 'Δ'])
}

/// Returns whether `name` says nothing else, unlike `Change 2` or `delta gossip`.
fn is_name(name: &str) -> bool {
    let before_remark = name.split('(').next().unwrap_or_default();
    let words = Heading::new(before_remark).name();
    let subject: Vec<Heading> = words
        .split('_')
        .take_while(|word| !["vs", "versus", "from", "over", "to"].contains(word))
        .map(Heading::new)
        .collect();

    before_remark.trim() == "∆"
        || subject.iter().any(|word| word.has(WORDS))
            && subject
                .iter()
                .all(|word| word.has(WORDS) || word.has(QUALIFIERS))
}

/// Returns whether `cell` is a signed number, a percentage or a factor.
fn is_relative(cell: &str) -> bool {
    cell.starts_with(['+', '-', '−', '–', '↑', '↓', '▲', '▼', '×'])
        || cell.contains('%') && !cell.contains(['(', '±'])
        || cell.ends_with(['x', '×']) && cell.starts_with(|c: char| c.is_ascii_digit())
}

/// Returns whether the figure of `row` in a column is the difference between those of two other rows.
fn is_difference(row: &Row, table: &Table, column: usize) -> bool {
    let figure = |row: &Row| {
        let quantity = Quantity::parse(row.cell(column))?;
        Some(quantity.value(quantity.decimal_mark().unwrap_or('.'))? * quantity.unit.unwrap_or(1.0))
    };
    let Some(typed) = figure(row) else {
        return false;
    };

    let others: Vec<f64> = table
        .rows()
        .filter(|other| !std::ptr::eq(*other, row))
        .filter_map(figure)
        .collect();
    others.iter().enumerate().any(|(index, first)| {
        others[..index]
            .iter()
            .any(|second| ((first - second).abs() - typed).abs() <= ROUNDING * typed)
    })
}
