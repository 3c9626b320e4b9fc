//! Reads `sweep.csv`, and opens it for appending under a lock.

use std::fs::{File, TryLockError};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use bench_evidence::text;

use super::lines::{Lines, is_torn_header};
use super::parameter_columns::ParameterColumns;
use super::table::Table;
use super::table_file::TableFile;
use super::{RunRecord, columns, layout};

/// The file that holds a sweep's records.
pub const CSV_FILE: &str = "sweep.csv";
/// A `sweep.csv` that is open for appending and locked against other sweeps.
#[derive(Debug)]
pub struct CsvFile {
    file: TableFile,
    durable: bool,
    parameters: ParameterColumns,
}

impl CsvFile {
    /// Opens and locks the file, and returns its rows. If `replace` is true, discards the rows instead.
    ///
    /// If `durable`, every append is synced to disk; otherwise only [`CsvFile::sync`] syncs. A new file gets
    /// columns for `parameters`; a file with rows keeps its own.
    ///
    /// # Errors
    /// If the file is not writable, is not a `sweep.csv`, has unknown columns, or is locked by another sweep.
    pub fn open(
        path: &Path,
        parameters: ParameterColumns,
        replace: bool,
        durable: bool,
    ) -> anyhow::Result<(CsvFile, Rows)> {
        CsvFile::open_after(path, parameters, replace, durable, || Ok(()))
    }

    /// Like [`CsvFile::open`], but calls `prepare` as soon as the file is locked. If that fails, the rows stay.
    pub fn open_after(
        path: &Path,
        parameters: ParameterColumns,
        replace: bool,
        durable: bool,
        prepare: impl FnOnce() -> anyhow::Result<()>,
    ) -> anyhow::Result<(CsvFile, Rows)> {
        let mut file = open_locked(path)?;
        prepare()?;
        let (rows, parameters) = if replace {
            file.clear()?;
            (Rows::default(), parameters)
        } else {
            file.read(|text| {
                let rows = parse_for_append(text, path)?;
                let parameters = if rows.records.is_empty() {
                    parameters
                } else {
                    rows.parameters()
                };
                let encoded = lines(&rows.records, &parameters, true);
                Ok(((rows, parameters), encoded))
            })?
        };

        if matches!(file.file().try_lock(), Err(TryLockError::Error(_))) {
            // This file system does not support locks.
            file.detach()?;
        }
        Ok((
            CsvFile {
                file,
                durable,
                parameters,
            },
            rows,
        ))
    }

    /// Appends a row, and syncs it to disk if the file is durable.
    ///
    /// # Errors
    /// If the write fails or the file was replaced. Earlier rows remain intact.
    pub fn append(&mut self, record: &RunRecord) -> anyhow::Result<()> {
        let bytes = lines(
            std::slice::from_ref(record),
            &self.parameters,
            self.file.is_empty(),
        );
        self.file.append(&bytes, self.durable)
    }

    /// Replaces all rows atomically. After an error or a crash, the file has either the old or the new rows.
    pub fn rewrite(&mut self, records: &[RunRecord]) -> anyhow::Result<()> {
        self.file.replace(&lines(records, &self.parameters, true))
    }

    /// Syncs all rows to disk.
    pub fn sync(&self) -> anyhow::Result<()> {
        self.file.sync()
    }
}

/// Encodes `records` as CSV lines, optionally preceded by the header.
fn lines(records: &[RunRecord], parameters: &ParameterColumns, with_header: bool) -> Vec<u8> {
    let header = if with_header {
        columns::header(parameters) + "\n"
    } else {
        String::new()
    };
    let lines = records
        .iter()
        .flat_map(|record| columns::line(record, parameters));
    header.into_bytes().into_iter().chain(lines).collect()
}

/// Returns whether a running sweep holds the lock on `path`.
pub fn is_being_written(path: &Path) -> bool {
    let locked = File::open(path).map(|file| file.try_lock_shared());
    matches!(locked, Ok(Err(TryLockError::WouldBlock)))
}

/// Returns whether the file at `path` looks like a `sweep.csv`, possibly a truncated one.
pub fn may_be_one(path: &Path) -> bool {
    let Ok(text) = text::read_lossy(path) else {
        return false;
    };
    Table::find(&text, &layout::REQUIRED).is_ok() || is_torn_header(&text)
}

/// Opens or creates the file, with an exclusive lock that lasts until it is closed.
fn open_locked(path: &Path) -> anyhow::Result<TableFile> {
    loop {
        let mut file = TableFile::open(path)?;
        lock(file.file(), path)?;
        file.is_locked = true;
        // Another process may have replaced the file before it was locked.
        if file.is_at_path() {
            return Ok(file);
        }
    }
}

/// Takes an exclusive lock, and fails if another sweep holds it.
fn lock(file: &File, path: &Path) -> anyhow::Result<()> {
    /// [`is_being_written`] holds a shared lock briefly, but for longer on a busy machine.
    const TRIES: usize = 10;
    const RETRY_DELAY: Duration = Duration::from_millis(50);

    for _ in 0..TRIES {
        if try_lock(file) {
            return Ok(());
        }
        std::thread::sleep(RETRY_DELAY);
    }
    bail!(
        "another sweep is writing to {}; wait for it, or give another --out",
        path.display()
    )
}

/// Tries to take an exclusive lock, and returns `false` only if the file is already locked.
fn try_lock(file: &File) -> bool {
    // Some network file systems have no locks. Proceed anyway, since concurrent sweeps are rare.
    !matches!(file.try_lock(), Err(TryLockError::WouldBlock))
}

/// The rows of a `sweep.csv`, and whether its last line was only partly written.
#[derive(Clone, Debug, Default)]
pub struct Rows {
    /// The complete rows, in the file's order.
    pub records: Vec<RunRecord>,
    /// The line number of a partly written last row (after a power cut, say), which `records` omits.
    pub torn_line: Option<usize>,
    /// The names of the columns beyond the fixed ones: user parameters and unknown columns.
    pub more: Vec<String>,
}

impl Rows {
    /// Returns the extra columns that belong to user parameters.
    fn parameters(&self) -> ParameterColumns {
        ParameterColumns::among(self.more.iter().map(String::as_str))
    }
}

/// Reads a `sweep.csv`, including one that a spreadsheet, pandas or R has saved.
///
/// # Errors
/// If the file cannot be read, is not a `sweep.csv`, or has a line that is not a row; the message names the
/// line.
pub fn read(path: &Path) -> anyhow::Result<Rows> {
    parse(&read_text(path)?).with_context(|| unreadable(path))
}

/// Reads and validates a `sweep.csv` like [`CsvFile::open`], without locking or modifying it.
///
/// # Errors
/// If it cannot be read, is not a `sweep.csv`, or has columns that would be lost.
pub fn read_to_extend(path: &Path) -> anyhow::Result<Rows> {
    parse_for_append(&read_text(path)?, path)
}

fn parse_for_append(text: &str, path: &Path) -> anyhow::Result<Rows> {
    if is_torn_header(text) {
        return Ok(Rows {
            torn_line: if text.is_empty() { None } else { Some(1) },
            ..Rows::default()
        });
    }

    let rows = parse(text).with_context(|| unreadable(path))?;
    let parameters = rows.parameters();
    let unknown_column = rows
        .more
        .iter()
        .find(|name| parameters.names().all(|parameter| parameter != **name));

    // Refuse a file with unknown columns only if it has rows. Without rows, no data can be lost.
    if let Some(name) = unknown_column
        && !rows.records.is_empty()
    {
        bail!(
            "{} has a column {name:?}, added by you or another version of bench-cli, that would be lost; give \
             another --out, or remove the column",
            path.display()
        );
    }
    Ok(rows)
}

fn read_text(path: &Path) -> anyhow::Result<String> {
    text::read_appended(path).with_context(|| format!("cannot read {}", path.display()))
}

fn unreadable(path: &Path) -> String {
    format!("{} is not a readable sweep.csv", path.display())
}

/// Parses the contents of a `sweep.csv`.
///
/// # Errors
/// If the header is missing or a row is invalid; the message names the line.
pub fn parse(text: &str) -> anyhow::Result<Rows> {
    if !text.contains('\n') {
        bail!("it is empty; a sweep that ended before its first run leaves such a file");
    }

    let table = Table::find(text, &layout::REQUIRED)
        .map_err(|column| anyhow!("no header line found: there is no column {column:?}"))?;
    let Lines {
        rows,
        torn,
        unread,
        more,
    } = Lines::parse(&table, &[], |_| Ok(()), table.may_be_truncated());
    if let Some(problem) = unread.first() {
        bail!("{problem}");
    }

    Ok(Rows {
        records: rows.into_iter().map(|(record, ())| record).collect(),
        torn_line: torn,
        more,
    })
}

#[cfg(test)]
mod tests;
