//! Reads a table of results that a person typed: CSV, tab-separated, aligned with spaces, or Markdown.
//!
//! [`grid`] finds the cells, [`heading`] says what each column holds, and [`number`] parses a cell. The rows become
//! records without settings, engine or verdict.

mod grid;
mod heading;
mod number;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use bench_test::options::value::Value;
use bench_test::text;

use self::grid::Row;
use self::heading::{Heading, Role};
use self::number::{Quantity, is_missing, other_mark};
use super::table::Table;
use super::{MaybeMissing as _, Metrics, Quantile, RunRecord, StableLatencies, Status, Validity};
use super::{columns, layout, lines, number_repetitions};
use crate::spec::names::first_names;
use crate::spec::{Node, RunSpec};

const MAX_PROBLEMS: usize = 12;

#[derive(Debug)]
pub struct TypedTable {
    pub records: Vec<RunRecord>,
    /// Which column was taken for what, and what was left out.
    pub notes: Vec<String>,
}

/// Reads the table at `path`. Returns `None` if the file is unreadable or is a `sweep.csv`, even a damaged one.
///
/// # Errors
/// If anything is missing or ambiguous. The message lists all of it.
pub fn read(path: &Path) -> anyhow::Result<Option<TypedTable>> {
    let Ok(text) = text::read(path) else { return Ok(None) };
    let is_sweep = |columns: &[&'static str]| Table::find(&text, columns).is_ok();
    if is_sweep(&layout::REQUIRED) || is_sweep(&["bench_version"]) || lines::is_torn_header(&text) {
        return Ok(None);
    }
    let table = parse(&text, Path::new(path.file_name().unwrap_or_default()));
    table.map(Some).with_context(|| format!("{} is not a readable table of results", path.display()))
}

fn parse(text: &str, name: &Path) -> anyhow::Result<TypedTable> {
    let (header, body) = grid::split(text).context(
        "no header line found above a row of numbers; begin with a line such as: timeout (ms),msgs/op,median,max",
    )?;
    let mut reader = Reader::new(&header, body);
    reader.choose_columns();
    let columns = reader.columns.clone();
    let values: Vec<_> = columns.iter().map(|column| reader.values(column)).collect();
    let problems = &reader.problems;
    if !problems.is_empty() {
        let more = problems.len().saturating_sub(MAX_PROBLEMS);
        let more = (more > 0).then(|| format!("and {more} more"));
        let shown = problems.iter().take(MAX_PROBLEMS).chain(&more);
        bail!("{}", shown.flat_map(|problem| ["\n  ", problem]).collect::<String>());
    }
    let mut records = Vec::new();
    for (index, row) in reader.rows.iter().enumerate() {
        let cells = columns.iter().zip(&values).map(|(column, values)| (column, values[index].as_ref()));
        match record(row, cells, name) {
            Ok(record) => records.push(record),
            Err(why) => reader.left_out.push(format!("line {} ({why})", row.line)),
        }
    }
    ensure!(!records.is_empty(), "no row has both a parameter and a metric");
    number_repetitions(&mut records);
    Ok(TypedTable { records, notes: reader.notes() })
}

#[derive(Clone)]
struct Column {
    index: usize,
    heading: Heading,
    role: Role,
}

impl Column {
    fn meaning(&self) -> String {
        let unit = match self.heading.unit {
            Some(unit) if unit > 1.0 => " in s",
            Some(unit) if unit < 1.0 => " in µs",
            _ => "",
        };
        match self.role {
            Role::BatchTimeout => format!("batch timeout{unit}"),
            Role::MsgsPerOp => "msgs/op".to_owned(),
            Role::Latency(quantile) => format!("{} latency{unit}", quantile.label()),
            Role::Verdict => "verdict".to_owned(),
            Role::Aside | Role::Other => "a parameter".to_owned(),
        }
    }
}

struct Reader {
    columns: Vec<Column>,
    unused: Vec<String>,
    rows: Vec<Row>,
    left_out: Vec<String>,
    problems: Vec<String>,
}

impl Reader {
    /// Separates the rows of runs from those of units, totals and remarks.
    fn new(header: &Row, body: Vec<Row>) -> Reader {
        const TOTALS: &str =
            "total totals sum subtotal average averages avg mean median min max overall stddev summe";
        let column = |(index, text): (usize, &String)| {
            let heading = Heading::new(text);
            Column { index, role: heading.role(), heading }
        };
        let mut columns: Vec<Column> = header.cells.iter().enumerate().map(column).collect();
        let (mut rows, mut left_out, mut problems) = (Vec::new(), Vec::new(), Vec::new());
        for row in body.into_iter().filter(|row| row.cells != header.cells) {
            let (line, first) = (row.line, row.filled().next().unwrap_or_default());
            if row.numbers() == 0 && rows.is_empty() {
                for Column { index, heading, role } in &mut columns {
                    heading.unit = heading.unit.or(Heading::new(row.cell(*index)).unit);
                    *role = heading.role();
                }
            } else if row.numbers() == 0 && row.known_headings() > 1 {
                left_out.push(format!("all from line {line} (another table)"));
                break;
            } else if row.numbers() == 0 || Heading::new(first).has(TOTALS) {
                left_out.push(format!("line {line} ({first:?})"));
            } else if row.cells.iter().skip(columns.len()).any(|cell| !cell.is_empty()) {
                problems.push(format!(
                    "line {line} has {} cells, but the header has {}; put a number with a comma in quotes",
                    row.cells.len(),
                    columns.len()
                ));
            } else {
                rows.push(row);
            }
        }
        Reader { columns, unused: Vec::new(), rows, left_out, problems }
    }

    /// Counts how often each value occurs in a column.
    fn counts(&self, column: &Column) -> HashMap<&str, usize> {
        let mut counts = HashMap::new();
        self.rows.iter().for_each(|row| *counts.entry(row.cell(column.index)).or_default() += 1);
        counts
    }

    fn is_numeric(&self, column: &Column) -> bool {
        let mut cells = self.rows.iter().map(|row| row.cell(column.index)).filter(|cell| !is_missing(cell));
        cells.clone().next().is_some() && cells.all(|cell| Quantity::parse(cell).is_some())
    }

    /// Keeps the metrics and the parameters among the columns.
    fn choose_columns(&mut self) {
        let mut all = std::mem::take(&mut self.columns);
        let varies = |column: &Column| self.counts(column).len() > 1;
        let is_timer = |column: &Column| column.role == Role::BatchTimeout;
        if all.iter().any(|column| is_timer(column) && column.heading.has("batch")) {
            let others = all.iter_mut().filter(|column| is_timer(column) && !column.heading.has("batch"));
            others.for_each(|column| column.role = Role::Other);
        }
        let is_axis = |column: &Column| {
            (is_timer(column) || column.role == Role::Other && self.is_numeric(column)) && varies(column)
        };
        if all.iter().any(is_axis) {
            let constant = all.iter_mut().filter(|column| is_timer(column) && !varies(column));
            constant.for_each(|column| column.role = Role::Aside);
        }
        let first_metric = all.iter().position(|column| column.role.is_metric()).unwrap_or(all.len());
        if !all.iter().any(|column| is_timer(column) || is_axis(column)) && first_metric < all.len() {
            // Without another parameter, a plain `latency` is that of the network.
            let network = all[..first_metric].iter_mut().filter(|column| column.heading.name() == "latency");
            network.for_each(|column| column.role = Role::Other);
        }
        let leading = |column: &&Column| column.index < first_metric && is_axis(column);
        let main = all.iter().find(|column| is_timer(column)).or_else(|| all.iter().find(leading));
        // A further parameter repeats its values, unlike a measurement, and tells rows with the same main one apart.
        let is_parameter = |column: &Column| {
            let Some(main) = main.filter(|main| main.index != column.index) else { return is_axis(column) };
            let counts = self.counts(column);
            let is_grid = counts.iter().all(|(cell, count)| *count > 1 && !cell.is_empty());
            let is_needed = self.counts(main).len() < self.rows.len();
            varies(column)
                && match column.index < first_metric {
                    true => is_grid || is_needed && counts.len() < self.rows.len(),
                    false => is_grid && is_needed,
                }
        };
        let (used, unused): (Vec<Column>, Vec<Column>) =
            all.iter().cloned().partition(|column| match column.role {
                Role::Aside => false,
                Role::Other => is_parameter(column),
                _ => true,
            });
        let quoted = |columns: &mut dyn Iterator<Item = &Column>| {
            let named = columns.filter(|column| !column.heading.text.is_empty());
            named.map(|column| format!("{:?}", column.heading.text)).collect::<Vec<_>>()
        };
        let among = first_names(&quoted(&mut all.iter()), MAX_PROBLEMS);
        let mut problems = Vec::new();
        if !used.iter().any(|column| is_timer(column) || is_axis(column)) {
            problems.push(format!(
                "no parameter with several numbers is among {among}; add a column such as \"timeout (ms)\" or \"fanout\""
            ));
        }
        if !used.iter().any(|column| column.role.is_metric()) {
            problems
                .push(format!("no metric is among {among}; name a column msgs/op, median, p95, p99 or max"));
        }
        for column in used.iter().filter(|column| column.role != Role::Other) {
            let mut rivals = used.iter().filter(|other| other.role == column.role);
            if rivals.clone().count() > 1 && rivals.clone().all(|other| other.index >= column.index) {
                let (rivals, meaning) = (quoted(&mut rivals).join(" and "), column.meaning());
                problems.push(format!("{rivals} may each be the {meaning}; remove or rename all but one"));
            }
        }
        self.problems.extend(problems);
        (self.unused, self.columns) = (quoted(&mut unused.iter()), used);
    }

    /// Returns the decimal mark of the table's numbers, if they agree on one.
    fn decimal_mark(&self) -> Option<char> {
        let cells = self.rows.iter().flat_map(|row| self.columns.iter().map(|column| row.cell(column.index)));
        let mut marks = cells.filter_map(|cell| Quantity::parse(cell)?.decimal_mark());
        marks.next().filter(|first| marks.all(|mark| mark == *first))
    }

    /// Parses the cell of `column` in each row.
    fn values(&mut self, column: &Column) -> Vec<Option<Value>> {
        let Column { index, heading: Heading { text: title, unit, .. }, role } = column;
        let cells = || self.rows.iter().map(|row| row.cell(*index));
        if *role == Role::Verdict || *role == Role::Other && !self.is_numeric(column) {
            return cells().map(|cell| (!cell.is_empty()).then(|| Value::word(cell))).collect();
        }
        let quantities: Vec<Option<Quantity>> = cells().map(Quantity::parse).collect();
        let all = || quantities.iter().flatten();
        let is_time = match role {
            Role::Other => unit.is_some() || all().any(|one| one.unit.is_some()),
            role => *role != Role::MsgsPerOp,
        };
        let plain = all().filter(|one| one.ambiguous_mark().is_none()).filter_map(|one| one.value('.'));
        let (largest_plain, table_mark) = (plain.fold(0.0, f64::max), self.decimal_mark());
        let (mut values, mut bare) = (Vec::new(), Vec::new());
        for (row, quantity) in self.rows.iter().zip(&quantities) {
            let cell = row.cell(*index);
            let mut complain = |why: &str| {
                self.problems.push(format!("line {}, column {title:?}: {cell:?} {why}", row.line));
            };
            let Some(quantity) = quantity else {
                if !is_missing(cell) && !is_failure(cell) {
                    complain("is not a number; write one such as 300, 300 ms or 0.3s, or n/a");
                }
                values.push(None);
                continue;
            };
            let unit = quantity.unit.or(*unit);
            let is_small = *role == Role::MsgsPerOp || unit > Some(1.0);
            let mark = match (quantity.ambiguous_mark(), table_mark) {
                (None, _) => quantity.decimal_mark().unwrap_or('.'),
                // No run takes thousands of seconds.
                (Some(mark), _) if unit > Some(1.0) => mark,
                (Some(_), Some(mark)) => mark,
                (Some(mark), None) if is_small && largest_plain < 100.0 => mark,
                (Some(mark @ ','), None) => other_mark(mark),
                (Some(mark), None) => {
                    if largest_plain >= 100.0 {
                        complain("may be a fraction or thousands; write it without a thousands separator");
                    }
                    mark
                }
            };
            let number = quantity.value(mark).unwrap_or_default();
            bare.extend(unit.is_none().then_some(number));
            let micros = (number * unit.unwrap_or(1.0) * 1e3).round() as u64;
            values.push(Some(if is_time {
                Value::Duration(Duration::from_micros(micros))
            } else {
                Value::number(number)
            }));
        }
        let is_fractional = bare.iter().any(|number| number.fract() != 0.0);
        let has_seconds = all().any(|one| one.unit > Some(1.0));
        if is_time
            && !bare.is_empty()
            && bare.iter().all(|number| *number < 10.0)
            && (is_fractional || has_seconds)
        {
            self.problems.push(format!(
                "column {title:?} may be in seconds or milliseconds; name it \"{title} (s)\" or \"{title} (ms)\""
            ));
        }
        values
    }

    fn notes(&self) -> Vec<String> {
        let taken =
            self.columns.iter().map(|column| format!("{:?} as {}", column.heading.text, column.meaning()));
        let lists =
            [("read", &taken.collect()), ("columns not used:", &self.unused), ("left out:", &self.left_out)];
        let lists = lists.into_iter().filter(|(_, list)| !list.is_empty());
        lists.map(|(title, list)| format!("{title} {}", first_names(list, MAX_PROBLEMS))).collect()
    }
}

/// Returns whether a cell in place of a figure says that the run failed.
fn is_failure(cell: &str) -> bool {
    Heading::new(cell).has("fail failed failure crash crashed error invalid timeout timed lost")
}

/// Builds the record of a row, or says why the row is left out.
fn record<'a>(
    row: &Row,
    cells: impl Iterator<Item = (&'a Column, Option<&'a Value>)>,
    name: &Path,
) -> Result<RunRecord, String> {
    let mut run = RunSpec::without_settings(Node::Program(name.into()));
    let mut metrics = Metrics { validity: Validity::Unknown, ..Metrics::missing() };
    let mut failure = None;
    for (Column { index, heading, role }, value) in cells {
        let (cell, duration) = (row.cell(*index), value.and_then(Value::as_duration));
        let is_no =
            *role == Role::Verdict && (Heading::new(cell).has("false no 0") || cell.contains(['❌', '✗']));
        if is_no || (role.is_metric() || *role == Role::Verdict) && is_failure(cell) {
            failure = Some(format!("the table says {cell:?} under {:?}", heading.text));
        }
        match (role, value) {
            (Role::BatchTimeout | Role::Other, None) => return Err(format!("no {:?}", heading.text)),
            (Role::BatchTimeout, _) => run.batch_timeout = duration,
            (Role::Other, Some(value)) => run.parameters.push((heading.name(), value.clone())),
            (Role::MsgsPerOp, _) => metrics.msgs_per_op = value.and_then(Value::as_number),
            (Role::Latency(quantile), Some(_)) => {
                let stable = metrics.stable.get_or_insert(StableLatencies::MISSING);
                *match quantile {
                    Quantile::P50 => &mut stable.p50,
                    Quantile::P95 => &mut stable.p95,
                    Quantile::P99 => &mut stable.p99,
                    Quantile::Max => &mut stable.max,
                } = duration.unwrap_or(Duration::MISSING);
            }
            (Role::Latency(_) | Role::Verdict | Role::Aside, _) => {}
        }
    }
    if failure.is_none() && metrics.msgs_per_op.is_none() && metrics.stable.is_none() {
        return Err("no figures".to_owned());
    }
    run.parameters.sort();
    let mut measured = columns::blank().measured;
    measured.status = if failure.is_some() { Status::Invalid } else { Status::Ok };
    (measured.reason, measured.figures) = (failure.unwrap_or_default(), Some(metrics));
    Ok(RunRecord { run, measured })
}
