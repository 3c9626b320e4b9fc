//! Reads a table of results that a person typed: CSV, tab-separated, aligned with spaces, or Markdown.
//!
//! ```text
//! text ─► without what is withdrawn or pasted ─► grid ─► tables ─► columns (by their heading) ─► values (by number) ─► records
//! ```
//!
//! The records have no settings, engine or verdict. What cannot be read with certainty is refused.

mod best_timeouts;
mod columns;
mod comparison;
mod designs;
mod escapes;
mod grid;
mod heading;
mod number;
mod pasted;
mod side_by_side;
mod tables;
#[cfg(test)]
mod tests;
mod values;
mod withdrawn;

use std::collections::HashSet;
use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use bench_evidence::options::value::ParameterValue;
use bench_evidence::text;
use bench_harness::plural::count;

use self::columns::{Chosen, Column};
use self::grid::Row;
use self::heading::{Heading, Role};
use self::tables::Table;
use self::values::{Correctness, is_failure};
use super::{Metrics, Quantile, RunRecord, Status, Validity, layout, lines, number_repetitions};
use crate::spec::names::first_names;
use crate::spec::{Node, Parameter, RunSpec};

/// The most problems, columns or lines that one message names.
const MAX_LISTED: usize = 12;

/// Nobody types a longer row, and each of its cells would be tried as a heading with every delimiter.
const MAX_LINE_BYTES: usize = 16 << 10;

#[derive(Debug)]
pub struct TypedTable {
    pub records: Vec<RunRecord>,
    /// The table's first parameter, unless it has a batch timeout.
    pub axis: Option<Parameter>,
    /// Which column was taken for what, and what was left out.
    pub notes: Vec<String>,
}

/// Reads the table at `path`. Returns `None` if the file is unreadable or is a `sweep.csv`, even a damaged one.
///
/// # Errors
/// If anything is missing or ambiguous. The message lists all of it.
pub fn read(path: &Path) -> anyhow::Result<Option<TypedTable>> {
    let Ok(text) = text::read(path) else {
        return Ok(None);
    };
    let is_sweep = |columns: &[&'static str]| super::table::Table::find(&text, columns).is_ok();
    if is_sweep(&layout::REQUIRED)
        || is_sweep(&["engine_version", "bench_version"])
        || lines::is_torn_header(&text)
    {
        return Ok(None);
    }
    let table = parse(&text, Path::new(path.file_name().unwrap_or_default()));
    table
        .map(Some)
        .with_context(|| format!("{} is not a readable table of results", path.display()))
}

/// Returns whether the first lines of a file are those of a `sweep.csv` or of a typed table.
pub fn begins_a_table(beginning: &str) -> bool {
    // Each line is tried as a header, which takes a second for a few thousand of them.
    const MAX_LINES: usize = 200;

    let first_lines: String = beginning
        .split_inclusive(['\n', '\r'])
        .take(MAX_LINES)
        .collect();
    super::table::Table::find(beginning, &layout::REQUIRED).is_ok()
        || parse(&first_lines, Path::new("table")).is_ok()
}

/// Like [`read`], for the `text` of a file with this `name`.
pub fn parse(text: &str, name: &Path) -> anyhow::Result<TypedTable> {
    let text = console::strip_ansi_codes(text);
    let text = best_timeouts::as_rows(&text).map_or(text, Into::into);
    let (text, withdrawn) = withdrawn::remove(&text.chars().map(halfwidth).collect::<String>());
    let (text, long_lines) = without_long_lines(&pasted::remove(&text));
    let Some((tables, main)) = tables::find(&text)? else {
        let left_out = long_lines.first().map(|line| format!("\nleft out: {line}"));
        bail!(
            "no header line found above a row of numbers; begin with a line such as: timeout (ms),msgs/op,median,max{}",
            left_out.unwrap_or_default()
        );
    };
    let mut reader = Reader::new(&tables, &tables[main]);
    reader.left_out.extend(withdrawn);
    reader.left_out.extend(long_lines);
    let Chosen { used, unused, axis } =
        columns::choose(reader.columns.clone(), &reader.rows, &mut reader.problems);
    let values = values::read(&used, &reader.rows, &mut reader.problems);
    if !reader.problems.is_empty() {
        let more = reader.problems.len().saturating_sub(MAX_LISTED);
        let more = (more > 0).then(|| format!("and {more} more"));
        let shown = reader.problems.iter().take(MAX_LISTED).chain(&more);
        bail!(
            "{}",
            shown
                .flat_map(|problem| ["\n  ", problem])
                .collect::<String>()
        );
    }
    for ((row, values), part) in reader.rows.iter().zip(&values).zip(&reader.part_of_row) {
        match record(row, used.iter().zip(values), name) {
            Ok(record) => reader.parts[*part].records.push(record),
            Err(why) => reader.left_out.push(format!("line {} ({why})", row.line)),
        }
    }
    let (mut records, series) = into_series(reader.parts);
    ensure!(
        !records.is_empty(),
        "no row has both a parameter and a metric"
    );
    number_repetitions(&mut records);
    let taken = used
        .iter()
        .map(|column| format!("{:?} as {}", column.heading.text, column.meaning()))
        .collect();
    let lists = [
        ("read", taken),
        ("a series each:", series),
        ("columns not used:", unused),
        ("left out:", reader.left_out),
    ];
    let lists = lists.into_iter().filter(|(_, list)| !list.is_empty());
    let axis = used.iter().find(|column| Some(column.index) == axis);
    let mut notes: Vec<String> = lists
        .map(|(title, list)| format!("{title} {}", first_names(&list, MAX_LISTED)))
        .collect();
    notes.extend(axis.and_then(|axis| note_on_single_rows(axis, &used, &reader.rows)));
    notes.extend(note_on_unknown_words(&records));
    Ok(TypedTable {
        records,
        axis: axis
            .filter(|column| column.role == Role::Other)
            .map(|column| Parameter::User(column.heading.name())),
        notes,
    })
}

/// Returns whether the file at `path` has any of Maelstrom's own output.
pub fn has_saved_output(path: &Path) -> bool {
    saved_text(path).is_some_and(|text| pasted::has_output(&text))
}

/// Returns whether the file at `path` has a table with several known headings, even one that [`read`] refuses.
pub fn has_known_headings(path: &Path) -> bool {
    let found =
        saved_text(path).map(|text| tables::find(&without_long_lines(&pasted::remove(&text)).0));
    match found {
        Some(Ok(Some((tables, main)))) => tables[main].header.known_headings() > 1,
        Some(Err(_)) => true,
        Some(Ok(None)) | None => false,
    }
}

/// Empties the lines that are too long for a row, and names them. All lines keep their numbers.
fn without_long_lines(text: &str) -> (String, Vec<String>) {
    let mut kept = String::new();
    let mut left_out = Vec::new();
    for (number, line) in (1..).zip(text.replace("\r\n", "\n").split(['\n', '\r'])) {
        if line.len() <= MAX_LINE_BYTES {
            kept.push_str(line);
        } else {
            left_out.push(format!(
                "line {number} ({} bytes, too long for a row)",
                line.len()
            ));
        }
        kept.push('\n');
    }
    (kept, left_out)
}

/// Decodes a file as `import` does. A pipe is left alone, since it can be read only once.
fn saved_text(path: &Path) -> Option<String> {
    if !path.is_file() {
        return None;
    }
    let bytes = super::results::read_bytes(path)
        .inspect_err(|error| log::debug!("{} is not read: {error:#}", path.display()))
        .ok()?;
    let text = text::decode_lossy(&bytes);
    Some(console::strip_ansi_codes(&text).into_owned())
}

/// Converts the fullwidth forms of ASCII characters, which East Asian keyboards type.
fn halfwidth(letter: char) -> char {
    match letter {
        '！'..='～' => char::from(b'!' + (u32::from(letter) - u32::from('！')) as u8),
        _ => letter,
    }
}

/// Names a column that leaves no two rows in one series. Its values may be designs, so only the user can pool them.
fn note_on_single_rows(axis: &Column, used: &[Column], rows: &[Row]) -> Option<String> {
    let column = used.iter().find(|column| {
        column.role == Role::Other
            && column.index != axis.index
            && column.differs_in_every_row(rows)
    })?;
    Some(format!(
        "the column {:?} makes each row a series of its own. If it only tells the runs apart, rename it to \"run\" or \
         delete it to get one line through them",
        column.heading.text
    ))
}

/// Says which rows cannot be recommended, and what to write instead.
fn note_on_unknown_words(records: &[RunRecord]) -> Option<String> {
    let doubted: Vec<&RunRecord> = records
        .iter()
        .filter(|record| record.has_unknown_verdict())
        .collect();
    let reason = &doubted.first()?.measured.reason;
    Some(format!(
        "drawn and fitted, but never recommended: {} with an unknown verdict ({reason}). A correct run has ok, \
         valid, passed, true or yes as its status, and 0 lost values",
        count(doubted.len(), "row")
    ))
}

/// The records of one block of rows.
struct Part {
    title: Option<String>,
    line: usize,
    /// Whether the layout alone sets it apart from the one before.
    is_section: bool,
    records: Vec<RunRecord>,
}

/// Collects the rows of runs from all tables that have the headings of the main one.
#[derive(Default)]
struct Reader {
    columns: Vec<Column>,
    rows: Vec<Row>,
    parts: Vec<Part>,
    part_of_row: Vec<usize>,
    left_out: Vec<String>,
    problems: Vec<String>,
}

impl Reader {
    fn new(tables: &[Table], main: &Table) -> Reader {
        let mut reader = Reader {
            columns: columns_of(main),
            ..Reader::default()
        };
        let units = |columns: &[Column]| {
            columns
                .iter()
                .map(|column| column.heading.unit)
                .collect::<Vec<_>>()
        };
        for table in tables {
            if table.has_headings_of(main) && units(&columns_of(table)) == units(&reader.columns) {
                reader.add(table);
            } else {
                reader.left_out.push(format!(
                    "the table at line {} (other headings)",
                    table.header.line
                ));
            }
        }
        reader
    }

    /// Separates the rows of runs from those of units, limits, totals and remarks.
    fn add(&mut self, table: &Table) {
        let has_sections = table
            .blocks
            .first()
            .is_some_and(|block| block.title.is_some());
        let needed = self.needed_cells(table);
        for (index, block) in table.blocks.iter().enumerate() {
            let is_first = index == 0;
            // A remark between two rows takes one line. A heading or a paragraph takes more, and ends the table.
            let above = table.blocks[..index]
                .last()
                .and_then(|above| above.rows.last());
            if !has_sections
                && block.title.is_some()
                && above.is_some_and(|row| block.line > row.line + 2)
            {
                self.left_out
                    .push(format!("the rows from line {} (no header)", block.line));
                return;
            }
            self.parts.push(Part {
                title: if is_first && block.title.is_none() {
                    table.title.clone()
                } else {
                    block.title.clone()
                },
                line: if is_first {
                    table.header.line
                } else {
                    block.line
                },
                // A script may repeat the header above each row.
                is_section: match is_first {
                    true => table.title.is_some() || table.rows().count() > 1,
                    false => has_sections && block.title.is_some(),
                },
                records: Vec::new(),
            });
            for row in block.rows.iter().filter(|row| !is_row_of_units(row)) {
                let (line, cells, headings) = (row.line, row.cells.len(), self.columns.len());
                if row.numbers() == 0 || self.is_summary(row, table) {
                    self.left_out.push(format!(
                        "line {line} ({:?})",
                        row.filled().next().unwrap_or_default()
                    ));
                } else if row.texts().skip(headings).any(|cell| !cell.is_empty()) {
                    self.problems.push(format!(
                        "line {line} has {cells} cells, but the header has {headings}; put a number with a comma in quotes"
                    ));
                } else if cells < needed && !row.texts().any(is_failure) {
                    self.problems.push(format!(
                        "line {} lacks a cell, so the others may be misplaced; write n/a where there is no value",
                        table.header.line_of(cells).max(line)
                    ));
                } else {
                    self.rows.push(row.clone());
                    self.part_of_row.push(self.parts.len() - 1);
                }
            }
        }
    }

    /// Returns how many cells a row needs. It may end before the columns of remarks.
    fn needed_cells(&self, table: &Table) -> usize {
        let has_numbers = |column: &Column| {
            column.role.is_metric()
                || table
                    .rows()
                    .any(|row| number::Quantity::parse(row.cell(column.index)).is_some())
        };
        self.columns
            .iter()
            .rposition(has_numbers)
            .map_or(0, |last| last + 1)
    }

    /// Returns whether `row` has totals, averages, differences or limits. Maelstrom also has a topology `total`.
    fn is_summary(&self, row: &Row, table: &Table) -> bool {
        const WORDS: &str = "total totals sum subtotal average averages avg mean median min max overall stddev summe \
                             goal target limit limits";
        let Some((column, first)) = self
            .columns
            .iter()
            .zip(row.texts())
            .find(|(_, cell)| !cell.is_empty())
        else {
            return false;
        };
        let is_design = || {
            let cells = || table.rows().map(|other| other.cell(column.index));
            // Below `grid` and `line`, `Total` is a sum.
            let is_spelled_alike =
                first == "total" || cells().all(|cell| cell.starts_with(char::is_uppercase));
            let is_topology = is_spelled_alike
                && column.heading.has("topology")
                && first.eq_ignore_ascii_case("total");
            column.role == Role::Other
                && !cells().any(|cell| number::Quantity::parse(cell).is_some())
                && (is_topology || cells().filter(|cell| *cell == first).nth(1).is_some())
        };
        let is_comparison = || comparison::is_row(first, row, table, &self.columns);
        (Heading::new(first).has(WORDS) || is_comparison()) && !is_design()
    }
}

/// Returns whether `row` has a unit of time, and no figure or limit.
fn is_row_of_units(row: &Row) -> bool {
    !row.texts()
        .any(|cell| cell.contains(|c: char| c.is_ascii_digit()))
        && row.texts().any(|cell| Heading::new(cell).unit.is_some())
}

/// Reads the headings of `table`, with the units of the row below them.
fn columns_of(table: &Table) -> Vec<Column> {
    let units = table
        .rows()
        .take_while(|row| row.numbers() == 0)
        .find(|row| is_row_of_units(row));
    let column = |(index, mut heading): (usize, Heading)| {
        heading.unit = heading
            .unit
            .or_else(|| Heading::new(units?.cell(index)).unit);
        Column {
            index,
            role: heading.role(),
            heading,
        }
    };
    let mut columns: Vec<Column> = heading::all(table.header.texts())
        .into_iter()
        .enumerate()
        .map(column)
        .collect();
    comparison::set_aside(&mut columns);
    columns
}

/// Returns the records, and the names of their series if there are several.
///
/// A part that is no section continues the one before, unless that would make repetitions of their rows.
fn into_series(parts: Vec<Part>) -> (Vec<RunRecord>, Vec<String>) {
    let (mut series, mut seen) = (Vec::<Part>::new(), HashSet::new());
    for mut part in parts.into_iter().filter(|part| !part.records.is_empty()) {
        let own: Vec<_> = part
            .records
            .iter()
            .map(|record| (record.series(), record.run.configuration()))
            .collect();
        match series.last_mut() {
            Some(last) if !part.is_section && !own.iter().any(|one| seen.contains(one)) => {
                last.records.append(&mut part.records);
            }
            _ => {
                seen.clear();
                series.push(part);
            }
        }
        seen.extend(own);
    }
    if series.len() == 1 {
        return (series.remove(0).records, Vec::new());
    }
    let (mut records, mut names) = (Vec::new(), Vec::new());
    let titles: Vec<Option<String>> = series
        .iter()
        .map(|part| part.title.as_deref().and_then(short_title))
        .collect();
    for (part, title) in series.into_iter().zip(&titles) {
        let is_unique = titles
            .iter()
            .filter(|other| *other == title)
            .nth(1)
            .is_none();
        let name = match title {
            Some(title) if is_unique => title.clone(),
            _ => format!("line {}", part.line),
        };
        for mut record in part.records {
            add_to_label(&mut record.run, &name);
            records.push(record);
        }
        names.push(format!("{name:?}"));
    }
    (records, names)
}

fn add_to_label(run: &mut RunSpec, name: &str) {
    run.label = Some(match &run.label {
        Some(label) => format!("{label}, {name}"),
        None => name.to_owned(),
    });
}

/// Returns a heading without its marks, unless it is too long for a legend.
fn short_title(text: &str) -> Option<String> {
    const MAX_CHARS: usize = 40;
    let text = text.trim_matches(['#', ':', ' ']);
    (1..=MAX_CHARS)
        .contains(&text.chars().count())
        .then(|| text.to_owned())
}

/// Builds the record of a row, or says why the row is left out.
fn record<'a>(
    row: &Row,
    cells: impl Iterator<Item = (&'a Column, &'a Option<ParameterValue>)>,
    name: &Path,
) -> Result<RunRecord, String> {
    let mut run = RunSpec::without_settings(Node::Program(name.into()));
    let mut metrics = Metrics {
        validity: Validity::Unknown,
        ..Metrics::default()
    };
    let mut measured = super::columns::blank().measured;
    let mut failure = None;
    let mut doubt = None;
    for (
        Column {
            index,
            heading,
            role,
        },
        value,
    ) in cells
    {
        let (cell, duration) = (
            row.cell(*index),
            value.as_ref().and_then(ParameterValue::as_duration),
        );
        let quotation = || format!("the table says {cell:?} under {:?}", heading.text);
        match values::correctness(*role, cell) {
            Correctness::Failed => failure = Some(quotation()),
            Correctness::UnknownWord => doubt = Some(quotation()),
            Correctness::NoObjection => {}
        }
        match (role, value) {
            (Role::Design, _) => add_to_label(&mut run, cell),
            (Role::BatchTimeout | Role::Other, None) => {
                return Err(format!("no {:?}", heading.text));
            }
            (Role::BatchTimeout, _) => run.batch_timeout = duration,
            (Role::Other, Some(value)) => run.parameters.push((heading.name(), value.clone())),
            (Role::MsgsPerOp, Some(value)) => metrics.msgs_per_op = value.as_number(),
            (Role::BytesPerOp, Some(value)) => {
                measured.load.bytes_per_op = value.as_number();
            }
            (Role::Latency(quantile), Some(_)) => {
                let stable = metrics.stable.get_or_insert_default();
                *match quantile {
                    Quantile::P50 => &mut stable.p50,
                    Quantile::P95 => &mut stable.p95,
                    Quantile::P99 => &mut stable.p99,
                    Quantile::Max => &mut stable.max,
                } = duration;
            }
            (Role::Verdict | Role::Remark | Role::Losses | Role::Aside, _) | (_, None) => {}
        }
    }
    if failure.is_none() && metrics.msgs_per_op.is_none() && metrics.stable.is_none() {
        return Err("no figures".to_owned());
    }
    run.parameters.sort();
    measured.status = if failure.is_some() {
        Status::Invalid
    } else {
        Status::Ok
    };
    measured.reason = failure.or(doubt).unwrap_or_default();
    measured.figures = Some(metrics);
    Ok(RunRecord { run, measured })
}
