//! `sweep.csv` on disk: a row is there to stay before the next run starts.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Read as _, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use anyhow::{Context as _, anyhow, bail, ensure};
use bench_test::text;

use super::layout::ColumnPlaces;
use super::parameter_columns::ParameterColumns;
use super::table::{Row, Table};
use super::{RunRecord, columns, layout, parameter_columns};

/// An open `sweep.csv` that rows are appended to. No other sweep writes to it at the same time.
#[derive(Debug)]
pub struct CsvFile {
    path: PathBuf,
    file: File,
    /// How much of the file is whole rows.
    length: u64,
    /// The rows as they are written here, if the file has them in another form: an earlier version's, or that
    /// of a spreadsheet. The next row takes the file's place along with them.
    rewritten: Option<Vec<u8>>,
    durable: bool,
    parameters: ParameterColumns,
}

impl CsvFile {
    /// Opens the file for appending, without a row if `replace` says so, and gives the rows that it has. With
    /// `durable`, each row is forced onto the disk; without, only [`CsvFile::sync`] does that. A new file has
    /// columns for `parameters`, one with rows keeps its own.
    ///
    /// # Errors
    /// If the file cannot be written, is not a `sweep.csv`, has columns that would be lost, or another sweep
    /// is writing to it.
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
            csv.cut().with_context(|| format!("cannot write to {}", path.display()))?;
        }
        if matches!(csv.file.try_lock(), Err(TryLockError::Error(_))) {
            // Without locks, another sweep may still write to this file. It gets one that nobody reads.
            let rewritten = csv.rewritten.take();
            csv.replace(&fs::read(path)?)?;
            csv.rewritten = rewritten;
        }
        Ok((csv, rows))
    }

    /// The rows that are there already.
    fn read(&mut self) -> anyhow::Result<Rows> {
        // A lock on an SMB share lets no other descriptor read the file, not even one of this process.
        let mut bytes = Vec::new();
        let text = (&self.file).read_to_end(&mut bytes).and_then(|_| text::saved(bytes));
        let text = text.with_context(|| format!("cannot read {}", self.path.display()))?;
        let rows = extendable(&text, &self.path)?;
        if !rows.records.is_empty() {
            self.parameters = rows.parameters();
        }
        let own = self.lines(&rows.records, true);
        self.length = text.len() as u64;
        self.rewritten = Some(own).filter(|own| !text.is_empty() && *own != text.as_bytes());
        Ok(rows)
    }

    /// Cuts off what is not a whole row.
    fn cut(&self) -> io::Result<()> {
        if self.file.metadata()?.len() > self.length { self.file.set_len(self.length) } else { Ok(()) }
    }

    /// Appends a row, and returns when it is on disk (if the file is durable).
    ///
    /// # Errors
    /// If it cannot be written (a full disk, say), or the file was replaced. Earlier rows are safe then.
    pub fn append(&mut self, record: &RunRecord) -> anyhow::Result<()> {
        if !is_at(&self.file, &self.path) {
            bail!("{} was replaced or removed; does another sweep write to it?", self.path.display());
        }
        let bytes = self.lines(std::slice::from_ref(record), self.length == 0);
        if let Some(rows) = &self.rewritten {
            return self.replace(&[rows.as_slice(), &bytes].concat());
        }
        // One write, so that a crash leaves at most one torn line, the last.
        let written = self.file.write_all(&bytes);
        let written = written.and_then(|()| if self.durable { self.file.sync_data() } else { Ok(()) });
        if let Err(error) = written {
            // What is left if this fails, too, is a torn line, which is found when the file is read.
            let _ = self.cut();
            return Err(error).with_context(|| format!("cannot write to {}", self.path.display()));
        }
        self.length += bytes.len() as u64;
        Ok(())
    }

    /// Replaces all rows. A crash leaves either the old or the new ones.
    ///
    /// # Errors
    /// If they cannot be written. The old ones are there then.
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
            // Locked before it takes the place of the file that is locked now.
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

    /// Records as lines of the file, below the line of column names `with_header`.
    fn lines(&self, records: &[RunRecord], with_header: bool) -> Vec<u8> {
        let header = if with_header { columns::header(&self.parameters) + "\n" } else { String::new() };
        let lines = records.iter().flat_map(|record| columns::line(record, &self.parameters));
        header.into_bytes().into_iter().chain(lines).collect()
    }

    /// Returns when every row is on disk.
    ///
    /// # Errors
    /// If they cannot be written.
    pub fn sync(&self) -> anyhow::Result<()> {
        self.file.sync_data().with_context(|| format!("cannot write to {}", self.path.display()))
    }
}

/// Whether a sweep is writing to the file at `path`.
pub fn is_being_written(path: &Path) -> bool {
    let locked = File::open(path).map(|file| file.try_lock_shared());
    matches!(locked, Ok(Err(TryLockError::WouldBlock)))
}

/// Whether the file at `path` may be a `sweep.csv`, whole or not.
pub fn may_be_one(path: &Path) -> bool {
    let is_one = |text: &str| Table::find(text, &layout::REQUIRED).is_ok() || is_torn_header(text);
    text::read(path).is_ok_and(|text| is_one(&text))
}

/// Whether it is what a sweep leaves that was killed while it wrote the names of the columns.
fn is_torn_header(text: &str) -> bool {
    !text.contains('\n') && columns::header(&ParameterColumns::default()).starts_with(text)
}

/// Opens the file, and takes it for this process until it is closed.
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

/// Whether the open file is the one at `path`. A file that cannot be looked at counts as that one.
fn is_at(file: &File, path: &Path) -> bool {
    let identity = |of: fs::Metadata| (of.dev(), of.ino());
    match (file.metadata(), fs::metadata(path)) {
        (Ok(own), Ok(there)) => identity(own) == identity(there),
        (_, Err(error)) => error.kind() != io::ErrorKind::NotFound,
        (Err(_), _) => true,
    }
}

/// Takes the file for this process, until it is closed.
fn lock(file: &File, path: &Path) -> anyhow::Result<()> {
    /// Whoever looks whether a sweep is running locks the file for a moment.
    const MOMENT: Duration = Duration::from_millis(50);
    // Some network file systems have no locks; most sweeps are alone.
    let is_taken = || matches!(file.try_lock(), Err(TryLockError::WouldBlock));
    if is_taken() {
        std::thread::sleep(MOMENT);
        ensure!(
            !is_taken(),
            "another sweep is writing to {}; wait for it, or give another --out or --name",
            path.display()
        );
    }
    Ok(())
}

/// The rows of a file, and whether its last line was torn.
#[derive(Debug, Default)]
pub struct Rows {
    /// The complete rows, in the file's order.
    pub records: Vec<RunRecord>,
    /// The number of a last line that does not end (a power cut, say); it is not a row.
    pub torn_line: Option<usize>,
    /// The names of the columns that not every `sweep.csv` has.
    pub more: Vec<String>,
}

impl Rows {
    /// Those of these columns that are of parameters.
    fn parameters(&self) -> ParameterColumns {
        ParameterColumns::among(self.more.iter().map(String::as_str))
    }
}

/// Reads a `sweep.csv` back, also as other programs save it.
///
/// # Errors
/// If the file cannot be read, is not a `sweep.csv`, or has a line that is not a row; the message names the
/// line.
pub fn read(path: &Path) -> anyhow::Result<Rows> {
    parse(&read_text(path)?).with_context(|| unreadable(path))
}

/// Reads a `sweep.csv` as [`CsvFile::open`] does, but leaves the file alone.
///
/// # Errors
/// If it cannot be read, is not a `sweep.csv`, or has columns that would be lost.
pub fn read_to_extend(path: &Path) -> anyhow::Result<Rows> {
    extendable(&read_text(path)?, path)
}

fn extendable(text: &str, path: &Path) -> anyhow::Result<Rows> {
    if is_torn_header(text) {
        return Ok(Rows { torn_line: (!text.is_empty()).then_some(1), ..Rows::default() });
    }
    let rows = parse(text).with_context(|| unreadable(path))?;
    let parameters = rows.parameters();
    let lost = rows.more.iter().find(|name| parameters.names().all(|own| own != **name));
    // Column names alone hold nothing, and may be those of another version.
    if let Some(name) = lost.filter(|_| !rows.records.is_empty()) {
        bail!(
            "{} has a column {name:?}, which is of another version of bench-cli or your own, and would be lost; give \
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

/// Reads the text of a `sweep.csv`.
///
/// # Errors
/// If it is not one, or has a line that is not a row; the message names the line.
pub fn parse(text: &str) -> anyhow::Result<Rows> {
    if !text.contains('\n') {
        bail!("it is empty; a sweep that ended before its first run leaves such a file");
    }
    let table = Table::find(text, &layout::REQUIRED)
        .map_err(|column| anyhow!("no line has the names of its columns: there is no column {column:?}"))?;
    let (mut rows, mut is_recased) = (Rows::default(), false);
    let mut columns: Option<ColumnPlaces> = None;
    let mut lines = table.rows().peekable();
    while let Some(Row { line, fields }) = lines.next() {
        let Some(columns) = columns.as_ref().filter(|_| !layout::is_header(&fields)) else {
            // Files that were joined have several.
            let of_rest =
                ColumnPlaces::of(fields.iter()).map_err(|problem| anyhow!("line {line}: {problem}"))?;
            rows.more.extend(of_rest.more().map(str::to_owned));
            columns = Some(of_rest);
            continue;
        };
        is_recased |= columns.is_recased(&fields);
        let record = columns.read(&fields, &table).map_err(|problem| anyhow!("line {line}{problem}"));
        let is_last = lines.peek().is_none() && !text.ends_with('\n');
        match record {
            Ok(record) if !(is_last && table.may_be_cut()) => rows.records.push(record),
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
