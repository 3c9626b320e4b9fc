//! A CSV file beside `sweep.csv` with more figures of each run.
//!
//! Each line has the columns of `sweep.csv` that identify the run, and then those of a [`SideRow`]. If a run was
//! retried, its last line counts. Only plots need these files, so damage to one never stops a sweep: what
//! `sweep.csv` is refused for causes a warning here, and a backup before the file is rewritten.

use std::collections::HashSet;
use std::marker::PhantomData;
use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::Context as _;
use bench_evidence::text;
use bench_harness::plural::count;

use super::lines::{self, Lines};
use super::parameter_columns::ParameterColumns;
use super::table::Table;
use super::table_file::TableFile;
use super::{RunRecord, columns};
use crate::spec::RunSpec;

/// The columns without which a row cannot be matched with its run.
const REQUIRED: [&str; 3] = ["engine", "batch_timeout_ms", "repetition"];

/// The figures that a side table has of one run.
pub(super) trait SideRow: Clone + 'static {
    const FILE: &'static str;
    /// A column by which the file is recognised.
    const MARK: &'static str;

    fn of(record: &RunRecord) -> Option<&Self>;
    fn columns() -> Vec<String>;
    fn fields(&self) -> Vec<String>;
    /// Parses fields in the order of [`SideRow::columns`]. The error begins with the column.
    fn parse(fields: &[&str]) -> Result<Self, String>;
}

/// A side table that is open for appending. The lock on `sweep.csv` covers it.
#[derive(Debug)]
pub(super) struct SideTable<R> {
    path: PathBuf,
    /// `None` until the file exists.
    file: Option<TableFile>,
    parameters: ParameterColumns,
    rows: PhantomData<R>,
}

impl<R: SideRow> SideTable<R> {
    /// Opens the file in `folder`, if it exists. If it has anything that cannot be written back, keeps a backup,
    /// repairs the file, and adds to `warnings`. Returns `None` if the file is somebody else's.
    pub(super) fn open(
        folder: &Path,
        parameters: ParameterColumns,
        warnings: &mut Vec<String>,
    ) -> anyhow::Result<Option<SideTable<R>>> {
        let path = folder.join(R::FILE);
        let mut table = SideTable {
            path: path.clone(),
            file: None,
            parameters,
            rows: PhantomData,
        };
        if let Some(problem) = foreign::<R>(&path) {
            warnings.push(format!(
                "{problem}; it stays as it is, and gets no rows of new runs"
            ));
            return Ok(None);
        }
        if !path.exists() {
            return Ok(Some(table));
        }
        let mut file = TableFile::open(&path)?;
        let loss = file.read(|text| {
            let lines = parse::<R>(text).map_err(anyhow::Error::msg)?;
            let rows = lines.rows.iter().map(|(record, row)| (&record.run, row));
            let column = lines
                .more
                .iter()
                .find(|name| table.parameters.names().all(|own| own != **name));
            let column = match column {
                Some(name) if !lines.rows.is_empty() => {
                    Some(format!("{} has an unknown column {name:?}", path.display()))
                }
                _ => None,
            };
            Ok((damage(&path, &lines).or(column), table.lines(rows, true)))
        })?;
        if let Some(loss) = loss {
            let backup = back_up(&path)?;
            file.append(b"", false)?;
            warnings.push(format!(
                "{loss}; the file is kept as {}, and rewritten",
                backup.display()
            ));
        }
        table.file = Some(file);
        Ok(Some(table))
    }

    /// Appends the rows of `records` in a single write. Creates the file with its first row.
    pub(super) fn append(&mut self, records: &[RunRecord]) -> anyhow::Result<()> {
        if rows::<R>(records).next().is_none() {
            return Ok(());
        }
        let lines = self.lines(
            rows(records),
            self.file.as_ref().is_none_or(TableFile::is_empty),
        );
        self.file()?.append(&lines, false)
    }

    /// Creates the file, unless it exists, and writes its header.
    pub(super) fn create(&mut self) -> anyhow::Result<()> {
        let header = self.lines(std::iter::empty(), true);
        let file = self.file()?;
        if file.is_empty() {
            file.append(&header, false)
        } else {
            Ok(())
        }
    }

    /// Replaces the rows that `records` have atomically. Other rows follow them, since this may be their only copy.
    pub(super) fn rewrite(&mut self, records: &[RunRecord]) -> anyhow::Result<()> {
        let replaced: HashSet<RunSpec> =
            rows::<R>(records).map(|(run, _)| run.identity()).collect();
        let stored = text_of(&self.path).and_then(|text| parse::<R>(&text));
        let stored = stored
            .map_err(|problem| anyhow::Error::msg(unreadable(&self.path, &problem)))?
            .rows;
        let others = stored.iter().map(|(record, row)| (&record.run, row));
        let others = others.filter(|(run, _)| !replaced.contains(&run.identity()));
        let lines = self.lines(rows(records).chain(others), true);
        match &mut self.file {
            Some(file) => file.replace(&lines),
            None => self.append(records),
        }
    }

    fn file(&mut self) -> anyhow::Result<&mut TableFile> {
        let file = self
            .file
            .take()
            .map_or_else(|| TableFile::open(&self.path), Ok)?;
        Ok(self.file.insert(file))
    }

    /// Encodes `rows` as CSV lines, optionally preceded by the header.
    fn lines<'a>(
        &self,
        rows: impl Iterator<Item = (&'a RunSpec, &'a R)>,
        with_header: bool,
    ) -> Vec<u8>
    where
        R: 'a,
    {
        let header = with_header.then(|| {
            let own = self.parameters.names().chain(R::columns());
            columns::arranged(columns::identity(), |column| column.name.to_owned(), own)
        });
        let rows = rows.map(|(run, row)| {
            let record = RunRecord {
                run: run.clone(),
                ..columns::blank()
            };
            let own = self
                .parameters
                .cells(run)
                .map(|cell| cell.field())
                .chain(row.fields());
            columns::arranged(
                columns::identity(),
                |column| column.cell(&record).field(),
                own,
            )
        });
        header
            .into_iter()
            .chain(rows)
            .flat_map(columns::encoded)
            .collect()
    }
}

fn rows<'a, R: SideRow + 'a>(
    records: &'a [RunRecord],
) -> impl Iterator<Item = (&'a RunSpec, &'a R)> {
    records
        .iter()
        .filter_map(|record| Some((&record.run, R::of(record)?)))
}

/// Copies the file to the first free name of the form `routes.csv.1.bak`.
fn back_up(path: &Path) -> anyhow::Result<PathBuf> {
    let mut names = (1..u32::MAX).map(|number| path.with_extension(format!("csv.{number}.bak")));
    let backup = names
        .find(|name| !name.exists())
        .context("there are too many backups")?;
    fs::read(path)
        .and_then(|bytes| fs::write(&backup, bytes))
        .with_context(|| format!("cannot write {}", backup.display()))?;
    Ok(backup)
}

/// Says why the file at `path` is not a side table of `R`, not even a damaged one. `None` if it is, or is missing.
pub(super) fn foreign<R: SideRow>(path: &Path) -> Option<String> {
    let problem = text_of(path)
        .and_then(|text| find::<R>(&text).map(drop))
        .err()?;
    Some(unreadable(path, &problem))
}

fn unreadable(path: &Path, problem: &str) -> String {
    format!("{} cannot be read: {problem}", path.display())
}

/// Says which lines of the file at `path` are not rows, if any.
fn damage<R>(path: &Path, lines: &Lines<R>) -> Option<String> {
    let path = path.display();
    match lines.unread.first() {
        Some(first) => {
            let all = count(
                lines.unread.len() + usize::from(lines.torn.is_some()),
                "line",
            );
            Some(format!("{all} of {path} cannot be read ({first})"))
        }
        None => lines
            .torn
            .map(|line| format!("line {line} of {path} is cut off")),
    }
}

/// What was read of a side table.
pub(super) struct Contents<R> {
    /// Each run is its [`RunSpec::identity`].
    pub(super) rows: Vec<(RunSpec, R)>,
    /// The number of lines that are not rows. A file that is no table counts as one.
    pub(super) unread: usize,
    pub(super) warning: Option<String>,
}

/// Reads the table in `folder`, which belongs to `records`. A missing file has no rows.
pub(super) fn read<R: SideRow>(folder: &Path, records: &[RunRecord]) -> Contents<R> {
    let path = folder.join(R::FILE);
    let lines = match text_of(&path).and_then(|text| parse::<R>(&text)) {
        Ok(lines) => lines,
        Err(problem) => {
            return Contents {
                rows: Vec::new(),
                unread: 1,
                warning: Some(unreadable(&path, &problem)),
            };
        }
    };
    let (unread, damage) = (
        lines.unread.len() + usize::from(lines.torn.is_some()),
        damage(&path, &lines),
    );
    let rows: Vec<_> = lines
        .rows
        .into_iter()
        .map(|(record, row)| (record.run.identity(), row))
        .collect();
    let unmatched = unmatched(&rows, records);
    let warning = damage.or_else(|| {
        let rows = count(unmatched, "row");
        (unmatched > 0).then(|| format!("no run has the settings of {rows} of {}", path.display()))
    });
    Contents {
        rows,
        unread: unread + unmatched,
        warning,
    }
}

/// Counts the rows that belong to none of `records`, if an ok run lacks its row: the columns that identify it may have
/// been edited. Otherwise such rows are harmless, and left by a crash or by runs that the user has deleted.
fn unmatched<R>(rows: &[(RunSpec, R)], records: &[RunRecord]) -> usize {
    let mut runs: HashSet<&RunSpec> = rows.iter().map(|(run, _)| run).collect();
    let lacking = records
        .iter()
        .filter(|record| !runs.remove(&record.run.identity()) && record.is_ok())
        .count();
    if lacking > 0 { runs.len() } else { 0 }
}

fn text_of(path: &Path) -> Result<String, String> {
    match text::read_appended(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
        text => text.map_err(|error| error.to_string()),
    }
}

/// Finds the table in `text`. Returns `None` if the file ends within its header.
fn find<R: SideRow>(text: &str) -> Result<Option<Table<'_>>, String> {
    if lines::is_torn_header(text) {
        return Ok(None);
    }
    let table = Table::find(text, &REQUIRED).or_else(|_| Table::find(text, &[R::MARK]));
    table
        .map(Some)
        .map_err(|column| format!("there is no column {column:?}"))
}

fn parse<R: SideRow>(text: &str) -> Result<Lines<R>, String> {
    let Some(table) = find::<R>(text)? else {
        return Ok(Lines::default());
    };
    let own: Vec<String> = R::columns()
        .into_iter()
        .chain(REQUIRED.map(str::to_owned))
        .collect();
    // A row that is cut within its last field is not repeated, as one of `sweep.csv` is, so a guess that it may be
    // would lose complete rows.
    Ok(Lines::parse(
        &table,
        &own,
        |fields| R::parse(&fields[..fields.len() - REQUIRED.len()]),
        false,
    ))
}

#[cfg(test)]
mod tests;
