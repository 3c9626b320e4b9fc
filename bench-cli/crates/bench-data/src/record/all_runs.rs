//! `all-runs.csv`: every attempt of a sweep. It has the columns of `sweep.csv`, then why each run was made, and then
//! the figures of the side tables.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bench_evidence::causes::Causes;
use bench_evidence::measure::budget::MessageCount;
use bench_evidence::routes::RoutesResult;
use bench_evidence::text;

use super::attempts::{self, RetryReason};
use super::lines::Lines;
use super::parameter_columns::ParameterColumns;
use super::side_table::SideRow;
use super::table::Table;
use super::{Distribution, RunRecord, columns, layout};

/// The name of the file in the folder of a sweep.
pub const ALL_RUNS_FILE: &str = "all-runs.csv";

const OWN_COLUMNS: [&str; 5] = [
    "purpose",
    "forecast",
    "retry_reason",
    "stored_in",
    "stable_percentiles_ms",
];

/// One attempt.
#[derive(Clone, Debug, PartialEq)]
pub struct AttemptRow {
    /// Its log is relative to the first of `stored_in`. In the file, it is relative to the sweep's folder.
    pub record: RunRecord,
    /// This and `forecast` are for the reader. They follow from `stored_in`.
    pub purpose: String,
    pub forecast: String,
    pub retried: Option<RetryReason>,
    /// The subfolders whose tables have the attempt. The sweep's own folder is the empty path.
    pub stored_in: Vec<PathBuf>,
    /// The name and the field of each column that the user has added.
    pub notes: Vec<(String, String)>,
}

fn own_columns() -> Vec<String> {
    [
        OWN_COLUMNS.map(str::to_owned).into(),
        RoutesResult::columns(),
        Causes::columns(),
        MessageCount::columns(),
    ]
    .concat()
}

/// Formats the file. The columns of `rows`, which are those of `sweep.csv`, come first.
pub fn to_csv(entries: &[AttemptRow], rows: &[RunRecord]) -> String {
    let of_rows = ParameterColumns::of(rows.iter().map(|row| &row.run));
    let mut names: Vec<String> = columns::names(&of_rows).collect();
    // A forecast may have a parameter of its own.
    for name in ParameterColumns::of(entries.iter().map(|entry| &entry.record.run)).names() {
        if !names.contains(&name) {
            names.push(name);
        }
    }

    let annotated = entries
        .iter()
        .map(|entry| &entry.notes[..])
        .find(|notes| !notes.is_empty())
        .unwrap_or_default();
    let added = annotated.iter().map(|(name, _)| name.clone());
    let mut text = columns::encoded(names.iter().cloned().chain(own_columns()).chain(added));
    for entry in entries {
        let mut record = entry.record.clone();
        if let Some(folder) = entry.stored_in.first() {
            record.prefix_log(folder);
        }
        let mut fields = attempts::to_fields(&record);
        let of_row = names
            .iter()
            .map(|name| fields.remove(name).unwrap_or_default());
        let mut notes: Vec<String> = entry.notes.iter().map(|(_, field)| field.clone()).collect();
        notes.resize(annotated.len(), String::new());
        text.extend(columns::encoded(
            of_row.chain(own_fields(entry)).chain(notes),
        ));
    }
    String::from_utf8_lossy(&text).into_owned()
}

fn own_fields(entry: &AttemptRow) -> Vec<String> {
    let record = &entry.record;
    let folders: Vec<String> = entry
        .stored_in
        .iter()
        .map(|folder| Path::new(".").join(folder).display().to_string())
        .collect();
    let first = vec![
        entry.purpose.clone(),
        entry.forecast.clone(),
        entry
            .retried
            .map(|reason| reason.to_string())
            .unwrap_or_default(),
        folders.join(" "),
        record
            .stable_distribution()
            .map(|latencies| latencies.fields().join(" "))
            .unwrap_or_default(),
    ];
    [
        first,
        side_fields::<RoutesResult>(record),
        side_fields::<Causes>(record),
        side_fields::<MessageCount>(record),
    ]
    .concat()
}

fn side_fields<R: SideRow>(record: &RunRecord) -> Vec<String> {
    R::of(record).map_or_else(|| vec![String::new(); R::columns().len()], R::fields)
}

/// Reads the file in `folder`. Returns `None` if it is absent.
///
/// # Errors
/// If it is damaged.
pub fn read(folder: &Path) -> anyhow::Result<Option<Vec<AttemptRow>>> {
    let path = folder.join(ALL_RUNS_FILE);
    let entries = match text::read(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => Err(error.into()),
        Ok(text) => parse(&text).map_err(anyhow::Error::msg),
    };
    entries
        .map(Some)
        .with_context(|| format!("cannot read {}", path.display()))
}

/// Returns whether `folder` has a file of this name that no sweep wrote, such as the user's own table of runs.
pub fn is_foreign(folder: &Path) -> bool {
    text::read_lossy(&folder.join(ALL_RUNS_FILE))
        .is_ok_and(|text| !text.is_empty() && Table::find(&text, &OWN_COLUMNS).is_err())
}

/// Returns whether the user has added a column to the file in `folder`, even if its rows are damaged.
pub fn has_notes(folder: &Path) -> bool {
    text::read_lossy(&folder.join(ALL_RUNS_FILE)).is_ok_and(|text| {
        Table::find(&text, &OWN_COLUMNS).is_ok_and(|table| !notes_in(&table).is_empty())
    })
}

/// Fails if the user has added a column to the file in `folder`, and saved it in an encoding that we cannot keep.
pub fn ensure_notes_are_text(folder: &Path) -> anyhow::Result<()> {
    let path = folder.join(ALL_RUNS_FILE);
    match text::read(&path) {
        Err(error) if has_notes(folder) => {
            Err(error).with_context(|| format!("cannot read {}", path.display()))
        }
        _ => Ok(()),
    }
}

/// Returns the [`AttemptRow::notes`] of each row, or nothing if the table has only our columns.
fn notes_in(table: &Table<'_>) -> Vec<Vec<(String, String)>> {
    let mut rows = table.verbatim_rows();
    let header = rows.next().unwrap_or_default();
    let known: Vec<String> = columns::names(&ParameterColumns::default())
        .chain(own_columns())
        .collect();
    let mut added: Vec<(usize, &str)> = header.iter().enumerate().collect();
    added.retain(|(_, name)| {
        let name = name.to_lowercase();
        !known.contains(&name) && !name.starts_with("param_")
    });
    if added.is_empty() {
        return Vec::new();
    }

    rows.filter(|fields| !layout::is_header(fields))
        .map(|fields| {
            added
                .iter()
                .map(|&(index, name)| {
                    (
                        name.to_owned(),
                        fields.get(index).unwrap_or_default().to_owned(),
                    )
                })
                .collect()
        })
        .collect()
}

fn parse(text: &str) -> Result<Vec<AttemptRow>, String> {
    let table = Table::find(text, &layout::REQUIRED)
        .map_err(|column| format!("there is no column {column:?}"))?;
    let lines = Lines::parse(&table, &own_columns(), parse_own_fields, false);
    if let Some(problem) = lines.unread.first() {
        return Err(problem.clone());
    }
    if let Some(line) = lines.torn {
        return Err(format!("line {line} is cut off"));
    }

    let mut notes = notes_in(&table).into_iter();
    let mut entries = Vec::new();
    for (mut record, entry) in lines.rows {
        record.measured.details = entry.record.measured.details;
        if let Some(Ok(log)) = entry
            .stored_in
            .first()
            .map(|folder| Path::new(&record.measured.log).strip_prefix(folder))
        {
            record.measured.log = log.display().to_string();
        }
        entries.push(AttemptRow {
            record,
            notes: notes.next().unwrap_or_default(),
            ..entry
        });
    }
    Ok(entries)
}

/// Returns an entry whose record has only the figures of the side tables.
fn parse_own_fields(fields: &[&str]) -> Result<AttemptRow, String> {
    let [purpose, forecast, retried, stored_in, percentiles] =
        std::array::from_fn(|index| fields[index].trim().to_lowercase());
    let mut rest = &fields[OWN_COLUMNS.len()..];

    let percentiles: Vec<&str> = percentiles.split_whitespace().collect();
    let mut record = columns::blank();
    let details = &mut record.measured.details;
    if percentiles.len() == Distribution::columns().len() {
        details.distribution = Some(Distribution::parse(&percentiles)?);
    }
    details.routes = take_side_row(&mut rest)?.map(Box::new);
    details.causes = take_side_row(&mut rest)?.unwrap_or_default();
    details.message_count = take_side_row(&mut rest)?;

    let retried = if retried.is_empty() {
        None
    } else {
        Some(attempts::parse_reason(&[&retried])?)
    };
    let stored_in = stored_in
        .split_whitespace()
        .map(|folder| folder.trim_start_matches("./").into())
        .collect();
    Ok(AttemptRow {
        record,
        purpose,
        forecast,
        retried,
        stored_in,
        notes: Vec::new(),
    })
}

/// Parses the first of `fields`, and leaves the others.
fn take_side_row<R: SideRow>(fields: &mut &[&str]) -> Result<Option<R>, String> {
    let (own, rest) = fields.split_at(R::columns().len());
    *fields = rest;
    if own.iter().all(|field| field.trim().is_empty()) {
        Ok(None)
    } else {
        R::parse(own).map(Some)
    }
}
