//! A CSV file beside `sweep.csv` with more figures of each run.
//!
//! Each line has the columns of `sweep.csv` that identify the run, and then those of a [`SideRow`]. If a run was
//! retried, its last line counts.

use std::fs::{File, OpenOptions};
use std::io;
use std::io::Write as _;
use std::marker::PhantomData;
use std::path::Path;

use bench_test::text;
use csv::StringRecord;

use super::columns;
use super::layout::ColumnLayout;
use super::parameter_columns::ParameterColumns;
use super::table::Table;
use crate::spec::RunSpec;

/// The figures that a side table has of one run.
pub(super) trait SideRow: Sized {
    const FILE: &'static str;
    /// A column by which the file is recognised.
    const MARK: &'static str;
    /// What is wrong with a file that lacks [`SideRow::MARK`].
    const FOREIGN: &'static str;

    fn columns() -> Vec<String>;
    fn fields(&self) -> Vec<String>;
    /// Parses fields in the order of [`SideRow::columns`].
    fn parse(fields: &[&str]) -> Option<Self>;
}

/// A side table that is open for appending.
#[derive(Debug)]
pub(super) struct SideTable<R> {
    file: File,
    parameters: ParameterColumns,
    rows: PhantomData<R>,
}

impl<R: SideRow> SideTable<R> {
    /// Opens the file in `folder`, and truncates it if `replace`. A file from another version or program is
    /// rewritten in the current format.
    pub(super) fn open(
        folder: &Path,
        parameters: ParameterColumns,
        replace: bool,
    ) -> io::Result<SideTable<R>> {
        let path = folder.join(R::FILE);
        let file = OpenOptions::new().append(true).create(true).open(&path)?;
        let names = columns::identity().map(|column| column.name.to_owned()).chain(parameters.names());
        let header = names.chain(R::columns()).collect::<Vec<_>>().join(",") + "\n";
        let text = if replace { String::new() } else { text::read(&path)? };
        if is_foreign::<R>(&text) {
            return Err(io::Error::new(io::ErrorKind::InvalidData, R::FOREIGN));
        }
        let mut table = SideTable { file, parameters, rows: PhantomData };
        if !text.starts_with(&header) || table.file.metadata()?.len() != text.len() as u64 {
            table.file.set_len(0)?;
            table.file.write_all(header.as_bytes())?;
            table.append(parse(&text).0.iter().map(|(run, row)| (run, row)))?;
        } else if !text.ends_with('\n') {
            // End a partly written last line with a newline, so that the next line is not joined to it.
            table.file.write_all(b"\n")?;
        }
        Ok(table)
    }

    /// Appends lines in a single write.
    pub(super) fn append<'a>(&mut self, lines: impl Iterator<Item = (&'a RunSpec, &'a R)>) -> io::Result<()>
    where
        R: 'a,
    {
        let mut writer = columns::writer();
        for (run, row) in lines {
            let identity = columns::identity_cells(run).chain(self.parameters.cells(run));
            writer.write_record(identity.map(|cell| cell.field()).chain(row.fields()))?;
        }
        self.file.write_all(&writer.into_inner().map_err(|error| error.into_error())?)
    }
}

/// Returns whether `text` is that of some other file than a side table of `R`.
pub(super) fn is_foreign<R: SideRow>(text: &str) -> bool {
    text.contains('\n') && Table::find(text, &[R::MARK]).is_err()
}

/// Reads the table in `folder`, with each run as its [`RunSpec::identity`], and counts the malformed lines.
pub(super) fn read<R: SideRow>(folder: &Path) -> (impl Iterator<Item = (RunSpec, R)>, usize) {
    let (lines, unread) = parse(&text::read(&folder.join(R::FILE)).unwrap_or_default());
    (lines.into_iter().map(|(run, row)| (run.identity(), row)), unread)
}

/// Parses a file's contents. Malformed lines are skipped and counted, so that plots can show the rest.
fn parse<R: SideRow>(text: &str) -> (Vec<(RunSpec, R)>, usize) {
    let Ok(table) = Table::find(text, &[R::MARK]) else { return (Vec::new(), 0) };
    let mut rows = table.rows().map(|row| row.fields);
    let names = rows.next().unwrap_or_default();
    let place = |column: &String| names.iter().position(|name| name.eq_ignore_ascii_case(column));
    let own: Vec<usize> = R::columns().iter().filter_map(place).collect();
    let others: Vec<usize> = (0..names.len()).filter(|place| !own.contains(place)).collect();
    let Ok(layout) = ColumnLayout::from_header(others.iter().map(|&place| &names[place])) else {
        return (Vec::new(), 0);
    };
    let line = |fields: &StringRecord| {
        let at = |places: &[usize]| places.iter().map(|&place| fields.get(place)).collect::<Option<Vec<_>>>();
        let record = layout.read(&at(&others)?.into(), &table).ok()?;
        Some((record.run, R::parse(&at(&own)?)?))
    };
    let (mut read, mut unread) = (Vec::new(), 0);
    for fields in rows {
        match line(&fields) {
            Some(line) => read.push(line),
            // A line with too few fields comes from an interrupted write, and is not counted as malformed.
            None => unread += usize::from(fields.len() >= names.len()),
        }
    }
    (read, unread)
}
