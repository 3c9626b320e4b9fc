//! Parses the cells of a table, and checks that the figures can be those of a run.

use std::time::Duration;

use bench_evidence::options::durations::milliseconds;
use bench_evidence::options::value::ParameterValue;

use super::columns::Column;
use super::grid::Row;
use super::heading::{Heading, Role};
use super::number::{Quantity, is_missing, other_mark};
use crate::record::Quantile;

/// A longer time is doubted, unless its own cell has the unit. Maelstrom's default run takes one minute.
const MAX_PLAUSIBLE: Duration = Duration::from_secs(100);

/// Returns whether a cell in place of a figure says that the run failed.
pub(super) fn is_failure(cell: &str) -> bool {
    Heading::new(cell).has("fail failed failure crash crashed error invalid timeout timed lost")
}

/// Returns whether any cell, even a remark, says that the run was not correct.
pub(super) fn is_verdict_of_failure(cell: &str) -> bool {
    let words = Heading::new(cell);
    words.has("invalid unknown failed fail crashed crash lost loses")
        && !words.has("no not none nothing never 0 without")
}

/// What a cell says about the correctness of its run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Correctness {
    NoObjection,
    /// A word such as `done`. The figures are used, but the run does not pass.
    UnknownWord,
    Failed,
}

const SUCCESS: &str =
    "true yes y ok okay valid pass passed passes success successful good correct 1 t wahr ja";

/// Reads a `cell` of a column with this `role`. Only a known word passes or fails a run.
pub(super) fn correctness(role: Role, cell: &str) -> Correctness {
    match role {
        Role::Verdict => of_verdict(cell),
        Role::Losses => of_losses(cell),
        Role::Remark if is_verdict_of_failure(cell) => Correctness::Failed,
        _ if role.is_metric() && is_failure(cell) => Correctness::Failed,
        _ => Correctness::NoObjection,
    }
}

fn of_verdict(cell: &str) -> Correctness {
    const FAILURE: &str = "false no 0 unknown loses errors incorrect wrong bad broken falsch nein";
    if let Some((correct, runs)) = fraction(cell) {
        return if correct == runs && runs > 0 {
            Correctness::NoObjection
        } else {
            Correctness::Failed
        };
    }
    let words = Heading::new(cell);
    let name = words.name();
    let is_negated = words.has("not") && words.has(SUCCESS);
    let is_crossed = cell.contains(['❌', '✗', '✘', '✖']);
    if is_failure(cell)
        || words.has(FAILURE)
        || is_negated
        || is_crossed
        || ["n", "f"].contains(&&*name)
    {
        return Correctness::Failed;
    }
    let is_ticked = name.is_empty() && cell.contains(['✅', '✓', '✔']);
    // Several words may agree, as in Maelstrom's `:valid? true`.
    let is_success = name
        .split('_')
        .all(|word| SUCCESS.split(' ').any(|known| known == word));
    if is_ticked || is_success || cell.contains("looks good") {
        Correctness::NoObjection
    } else {
        Correctness::UnknownWord
    }
}

/// Reads a count of correct runs, such as `2/3`.
fn fraction(cell: &str) -> Option<(u32, u32)> {
    let (correct, runs) = cell.split_once('/')?;
    Some((correct.trim().parse().ok()?, runs.trim().parse().ok()?))
}

fn of_losses(cell: &str) -> Correctness {
    let words = Heading::new(cell);
    let is_zero = Quantity::parse(cell)
        .is_some_and(|count| count.value(count.decimal_mark().unwrap_or('.')) == Some(0.0));
    if is_zero || is_missing(cell) || words.has("no none false") || ["()", "[]"].contains(&cell) {
        return Correctness::NoObjection;
    }
    let has_count = cell.contains(|digit| matches!(digit, '1'..='9'));
    if has_count || is_failure(cell) || words.has("yes y true some few several many all") {
        Correctness::Failed
    } else {
        Correctness::UnknownWord
    }
}

/// Returns for each of `rows` its value in each of `columns`. Adds to `problems` what cannot be trusted.
pub(super) fn read(
    columns: &[Column],
    rows: &[Row],
    problems: &mut Vec<String>,
) -> Vec<Vec<Option<ParameterValue>>> {
    let cells = rows
        .iter()
        .flat_map(|row| columns.iter().map(|column| row.cell(column.index)));
    let mark = shared_mark(cells.filter_map(Quantity::parse));
    let by_column: Vec<_> = columns
        .iter()
        .map(|column| of_column(column, rows, mark, problems))
        .collect();
    let row = |index: usize| {
        by_column
            .iter()
            .map(|values| values[index].clone())
            .collect::<Vec<_>>()
    };
    let values: Vec<_> = (0..rows.len()).map(row).collect();
    if problems.is_empty() {
        problems.extend(
            rows.iter()
                .zip(&values)
                .filter_map(|(row, values)| disorder(columns, row, values)),
        );
    }
    values
}

/// Returns the decimal mark of the numbers that show one, if they agree.
fn shared_mark(numbers: impl Iterator<Item = Quantity>) -> Option<char> {
    let mut marks = numbers.filter_map(|number| number.decimal_mark());
    marks
        .next()
        .filter(|first| marks.all(|mark| mark == *first))
}

fn of_column(
    column: &Column,
    rows: &[Row],
    table_mark: Option<char>,
    problems: &mut Vec<String>,
) -> Vec<Option<ParameterValue>> {
    let Column {
        index,
        heading: Heading {
            text: title, unit, ..
        },
        role,
    } = column;
    let cells = || rows.iter().map(|row| row.cell(*index));
    if role.is_outcome()
        || *role == Role::Design
        || *role == Role::Other && !column.is_numeric(rows)
    {
        return cells()
            .map(|cell| (!cell.is_empty()).then(|| ParameterValue::word(cell)))
            .collect();
    }
    let quantities: Vec<Option<Quantity>> = cells().map(Quantity::parse).collect();
    let all = || quantities.iter().flatten();
    let is_time = match role {
        Role::Other => unit.is_some() || all().any(|one| one.unit.is_some()),
        role => matches!(role, Role::BatchTimeout | Role::Latency(_)),
    };
    let plain = all().filter(|one| one.ambiguous_mark().is_none());
    let has_hundreds = plain
        .filter_map(|one| one.value(one.decimal_mark().unwrap_or('.')))
        .any(|one| one >= 100.0);
    let own_mark = shared_mark(all().cloned());
    let (mut values, mut bare) = (Vec::new(), Vec::new());
    for (row, quantity) in rows.iter().zip(&quantities) {
        let cell = row.cell(*index);
        let mut complain = |why: &str| {
            problems.push(format!(
                "line {}, column {title:?}: {cell:?} {why}",
                row.line_of(*index)
            ));
        };
        let Some(quantity) = quantity else {
            if !is_missing(cell) && !is_failure(cell) {
                complain("is not a number; write one such as 300, 300 ms or 0.3s, or n/a");
            }
            values.push(None);
            continue;
        };
        let unit = quantity.unit.or(*unit);
        let mark = match (quantity.ambiguous_mark(), own_mark) {
            (None, _) => quantity.decimal_mark().unwrap_or('.'),
            // No run takes thousands of seconds.
            (Some(mark), _) if unit > Some(1.0) => mark,
            (Some(_), Some(mark)) => mark,
            (Some(mark), None) if table_mark == Some(other_mark(mark)) => other_mark(mark),
            (Some(mark), None) if *role == Role::MsgsPerOp && !has_hundreds => mark,
            (Some(mark @ ','), None) if table_mark.is_none() => other_mark(mark),
            (Some(mark), None) => {
                if has_hundreds && quantity.value(mark) < Some(100.0) {
                    complain(
                        "may be a fraction or thousands; write it without a thousands separator",
                    );
                }
                mark
            }
        };
        let number = quantity.value(mark).unwrap_or_default();
        bare.extend(unit.is_none().then_some(number));
        let time = Duration::from_micros((number * unit.unwrap_or(1.0) * 1e3).round() as u64);
        if is_time && *role != Role::Other && time >= MAX_PLAUSIBLE && quantity.unit.is_none() {
            complain(&format!(
                "would be {} s; write its unit into the cell",
                time.as_secs()
            ));
        }
        values.push(Some(if is_time {
            ParameterValue::Duration(time)
        } else {
            ParameterValue::number(number)
        }));
    }
    let is_fractional = bare.iter().any(|number| number.fract() != 0.0);
    let has_seconds = all().any(|one| one.unit > Some(1.0));
    if is_time
        && !bare.is_empty()
        && bare.iter().all(|number| *number < 10.0)
        && (is_fractional || has_seconds)
    {
        problems.push(format!(
            "column {title:?} may be in seconds or milliseconds; name it \"{title} (s)\" or \"{title} (ms)\""
        ));
    }
    values
}

/// Describes a quantile of `row` that is below a lower one, which a wrong unit or a misplaced cell can cause.
fn disorder(columns: &[Column], row: &Row, values: &[Option<ParameterValue>]) -> Option<String> {
    let latency = |quantile: Quantile| {
        let at = columns
            .iter()
            .position(|column| column.role == Role::Latency(quantile))?;
        Some((
            quantile.label(),
            milliseconds(values[at].as_ref()?.as_duration()?),
            row.line_of(columns[at].index),
        ))
    };
    let latencies: Vec<_> = Quantile::ALL.into_iter().filter_map(latency).collect();
    let pair = latencies.windows(2).find(|pair| pair[1].1 < pair[0].1)?;
    let [(lower, lower_ms, _), (upper, upper_ms, line)] = [pair[0], pair[1]];
    Some(format!(
        "line {line}: the {upper}, {upper_ms} ms, is below the {lower}, {lower_ms} ms; correct the figure or its unit"
    ))
}
