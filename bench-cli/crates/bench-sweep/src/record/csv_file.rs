//! Reads `sweep.csv`, and appends to it so that a crash loses no completed row.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Read as _, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use anyhow::{Context as _, anyhow, bail, ensure};
use bench_test::text;

use super::layout::ColumnLayout;
use super::parameter_columns::ParameterColumns;
use super::table::{Row, Table};
use super::{RunRecord, columns, layout, parameter_columns};

/// A `sweep.csv` that is open for appending and locked against other sweeps.
#[derive(Debug)]
pub struct CsvFile {
    path: PathBuf,
    file: File,
    /// The length in bytes to which the file is truncated after a failed write.
    length: u64,
    /// If the file was saved by an earlier version or a spreadsheet, this holds its rows converted to the
    /// current format. The next append then replaces the file with these rows and the new one.
    rewritten: Option<Vec<u8>>,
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
        let file = open_locked(path)?;
        let mut csv =
            CsvFile { path: path.to_owned(), file, length: 0, rewritten: None, durable, parameters };
        let rows = if replace { Rows::default() } else { csv.read()? };
        if replace {
            csv.truncate().with_context(|| format!("cannot write to {}", path.display()))?;
        }
        if matches!(csv.file.try_lock(), Err(TryLockError::Error(_))) {
            // This file system does not support locks. Replace the file with a copy, so that any other sweep
            // that has it open can no longer write to the file at `path`.
            let rewritten = csv.rewritten.take();
            csv.replace(&fs::read(path)?)?;
            csv.rewritten = rewritten;
        }
        Ok((csv, rows))
    }

    /// Reads the existing rows, and notes whether the file needs rewriting.
    fn read(&mut self) -> anyhow::Result<Rows> {
        // Read through the descriptor that holds the lock. On an SMB share, no other descriptor can read a
        // locked file, not even one in the same process.
        let mut bytes = Vec::new();
        let text = (&self.file).read_to_end(&mut bytes).and_then(|_| text::saved(bytes));
        let text = text.with_context(|| format!("cannot read {}", self.path.display()))?;
        let rows = parse_for_append(&text, &self.path)?;
        if !rows.records.is_empty() {
            self.parameters = rows.parameters();
        }
        let own = self.lines(&rows.records, true);
        self.length = text.len() as u64;
        self.rewritten = Some(own).filter(|own| !text.is_empty() && *own != text.as_bytes());
        Ok(rows)
    }

    /// Truncates the file to `self.length`, dropping a partly written row.
    fn truncate(&self) -> io::Result<()> {
        if self.file.metadata()?.len() > self.length { self.file.set_len(self.length) } else { Ok(()) }
    }

    /// Appends a row, and syncs it to disk if the file is durable.
    ///
    /// # Errors
    /// If the write fails or the file was replaced. Earlier rows remain intact.
    pub fn append(&mut self, record: &RunRecord) -> anyhow::Result<()> {
        if !is_at(&self.file, &self.path) {
            bail!("{} was replaced or removed; does another sweep write to it?", self.path.display());
        }
        let bytes = self.lines(std::slice::from_ref(record), self.length == 0);
        if let Some(rows) = &self.rewritten {
            return self.replace(&[rows.as_slice(), &bytes].concat());
        }
        // Use a single write, so that a crash can leave only the last line incomplete.
        let written = self.file.write_all(&bytes);
        let written = written.and_then(|()| if self.durable { self.file.sync_data() } else { Ok(()) });
        if let Err(error) = written {
            // If truncating fails too, the incomplete line is detected when the file is next read.
            let _ = self.truncate();
            return Err(error).with_context(|| format!("cannot write to {}", self.path.display()));
        }
        self.length += bytes.len() as u64;
        Ok(())
    }

    /// Replaces all rows atomically. After an error or a crash, the file has either the old or the new rows.
    pub fn rewrite(&mut self, records: &[RunRecord]) -> anyhow::Result<()> {
        self.replace(&self.lines(records, true))
    }

    fn replace(&mut self, bytes: &[u8]) -> anyhow::Result<()> {
        let fresh = self.path.with_extension("csv.new");
        let written: io::Result<File> = (|| {
            let mut file = File::options().append(true).create(true).truncate(false).open(&fresh)?;
            file.set_len(0)?;
            file.write_all(bytes)?;
            file.sync_data()?;
            // Lock before the rename, so that the path is never unlocked.
            let _ = file.try_lock();
            fs::rename(&fresh, &self.path)?;
            Ok(file)
        })();
        if written.is_err() {
            let _ = fs::remove_file(&fresh);
        }
        self.file = written.with_context(|| format!("cannot write {}", fresh.display()))?;
        (self.length, self.rewritten) = (bytes.len() as u64, None);
        Ok(())
    }

    /// Encodes `records` as CSV lines, optionally preceded by the header.
    fn lines(&self, records: &[RunRecord], with_header: bool) -> Vec<u8> {
        let header = if with_header { columns::header(&self.parameters) + "\n" } else { String::new() };
        let lines = records.iter().flat_map(|record| columns::line(record, &self.parameters));
        header.into_bytes().into_iter().chain(lines).collect()
    }

    /// Syncs all rows to disk.
    pub fn sync(&self) -> anyhow::Result<()> {
        self.file.sync_data().with_context(|| format!("cannot write to {}", self.path.display()))
    }
}

/// Returns whether a running sweep holds the lock on `path`.
pub fn is_being_written(path: &Path) -> bool {
    let locked = File::open(path).map(|file| file.try_lock_shared());
    matches!(locked, Ok(Err(TryLockError::WouldBlock)))
}

/// Returns whether the file at `path` looks like a `sweep.csv`, possibly a truncated one.
pub fn may_be_one(path: &Path) -> bool {
    let is_one = |text: &str| Table::find(text, &layout::REQUIRED).is_ok() || is_torn_header(text);
    text::read(path).is_ok_and(|text| is_one(&text))
}

/// Returns whether `text` is a prefix of the header, as left by a sweep that was killed while writing it.
fn is_torn_header(text: &str) -> bool {
    !text.contains('\n') && columns::header(&ParameterColumns::default()).starts_with(text)
}

/// Opens or creates the file, with an exclusive lock that lasts until it is closed.
fn open_locked(path: &Path) -> anyhow::Result<File> {
    loop {
        let file = OpenOptions::new()
            .read(true)
            .append(true)
            .create(true)
            .open(path)
            .with_context(|| format!("cannot create or write {}", path.display()))?;
        lock(&file, path)?;
        // Another process may have replaced the file before it was locked.
        if is_at(&file, path) {
            return Ok(file);
        }
    }
}

/// Returns whether `path` still refers to the open `file`. Assumes so if `stat` fails for any reason other
/// than a missing file.
fn is_at(file: &File, path: &Path) -> bool {
    let identity = |of: fs::Metadata| (of.dev(), of.ino());
    match (file.metadata(), fs::metadata(path)) {
        (Ok(own), Ok(there)) => identity(own) == identity(there),
        (_, Err(error)) => error.kind() != io::ErrorKind::NotFound,
        (Err(_), _) => true,
    }
}

/// Takes an exclusive lock, and fails if another sweep holds it.
fn lock(file: &File, path: &Path) -> anyhow::Result<()> {
    /// [`is_being_written`] holds a shared lock briefly, so retry once after this delay.
    const RETRY_DELAY: Duration = Duration::from_millis(50);
    // Some network file systems have no locks. Proceed anyway, since concurrent sweeps are rare.
    let is_taken = || matches!(file.try_lock(), Err(TryLockError::WouldBlock));
    if is_taken() {
        std::thread::sleep(RETRY_DELAY);
        ensure!(
            !is_taken(),
            "another sweep is writing to {}; wait for it, or give another --out or --name",
            path.display()
        );
    }
    Ok(())
}

/// The rows of a `sweep.csv`, and whether its last line was only partly written.
#[derive(Debug, Default)]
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
        return Ok(Rows { torn_line: (!text.is_empty()).then_some(1), ..Rows::default() });
    }
    let rows = parse(text).with_context(|| unreadable(path))?;
    let parameters = rows.parameters();
    let lost = rows.more.iter().find(|name| parameters.names().all(|own| own != **name));
    // Refuse a file with unknown columns only if it has rows. Without rows, no data can be lost.
    if let Some(name) = lost.filter(|_| !rows.records.is_empty()) {
        bail!(
            "{} has a column {name:?}, added by you or another version of bench-cli, that would be lost; give \
             another --out or --name, or remove the column",
            path.display()
        );
    }
    Ok(rows)
}

fn read_text(path: &Path) -> anyhow::Result<String> {
    text::read(path).with_context(|| format!("cannot read {}", path.display()))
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
    let (mut rows, mut is_recased) = (Rows::default(), false);
    let mut columns: Option<ColumnLayout> = None;
    let mut lines = table.rows().peekable();
    while let Some(Row { line, fields }) = lines.next() {
        let Some(columns) = columns.as_ref().filter(|_| !layout::is_header(&fields)) else {
            // This line is a header. There can be several if the user has concatenated files.
            let header = ColumnLayout::from_header(fields.iter())
                .map_err(|problem| anyhow!("line {line}: {problem}"))?;
            rows.more.extend(header.extra_names().map(str::to_owned));
            columns = Some(header);
            continue;
        };
        is_recased |= columns.is_recased(&fields);
        let record = columns.read(&fields, &table).map_err(|problem| anyhow!("line {line}{problem}"));
        let is_last = lines.peek().is_none() && !text.ends_with('\n');
        match record {
            Ok(record) if !(is_last && table.may_be_truncated()) => rows.records.push(record),
            Err(error) if !is_last => return Err(error),
            _ => rows.torn_line = Some(line),
        }
    }
    if is_recased {
        rows.records.iter_mut().for_each(parameter_columns::restore_flags);
    }
    Ok(rows)
}

#[cfg(test)]
mod tests;
