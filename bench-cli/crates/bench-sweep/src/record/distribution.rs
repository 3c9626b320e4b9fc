//! `latencies.csv`: all percentiles of each run's stable latencies. `sweep.csv` has only five quantiles.
//!
//! Each line has the columns of `sweep.csv` that identify the run, then `p0` to `p100` in milliseconds. If a
//! run was retried, its last line counts.

use std::collections::HashMap;
use std::fs::{File, OpenOptions};
use std::io;
use std::io::Write as _;
use std::path::Path;

use bench_test::text;
use csv::StringRecord;

use super::layout::ColumnLayout;
use super::parameter_columns::ParameterColumns;
use super::table::Table;
use super::{RunRecord, cell, columns};
use crate::spec::RunSpec;

/// The name of the file in the folder of a sweep.
pub const LATENCIES_FILE: &str = "latencies.csv";
/// The number of percentiles, `p0` to `p100`.
const PERCENTILES: usize = 101;

/// The percentiles `p0` (minimum) to `p100` (maximum) of a run's stable latencies, in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Distribution(Vec<u64>);

impl Distribution {
    /// Computes the percentiles of `sorted` latencies in milliseconds. Returns `None` if there are none.
    pub fn of(sorted: &[u64]) -> Option<Distribution> {
        let last = sorted.len().checked_sub(1)?;
        let at = |percent: usize| sorted[last.min(sorted.len() * percent / (PERCENTILES - 1))];
        Some(Distribution((0..PERCENTILES).map(at).collect()))
    }

    /// Returns the percentiles in milliseconds, indexed by percent.
    pub fn percentiles(&self) -> &[u64] {
        &self.0
    }

    fn parse<'a>(fields: impl Iterator<Item = &'a str>) -> Option<Distribution> {
        let percentiles: Vec<u64> =
            fields.map(|field| cell::number(field).ok()?.parse().ok()).collect::<Option<_>>()?;
        (percentiles.len() == PERCENTILES).then_some(Distribution(percentiles))
    }
}

/// A `latencies.csv` that is open for appending.
#[derive(Debug)]
pub struct LatencyFile {
    file: File,
    parameters: ParameterColumns,
}

impl LatencyFile {
    /// Opens the file in `folder`, and truncates it if `replace`. A file from another version or program is
    /// rewritten in the current format.
    ///
    /// # Errors
    /// On an I/O error, or if the file is not a table of latencies.
    pub fn open(folder: &Path, parameters: ParameterColumns, replace: bool) -> io::Result<LatencyFile> {
        let path = folder.join(LATENCIES_FILE);
        let file = OpenOptions::new().append(true).create(true).open(&path)?;
        let percentiles = (0..PERCENTILES).map(|percent| format!("p{percent}"));
        let names = columns::identity().map(|column| column.name.to_owned()).chain(parameters.names());
        let header = names.chain(percentiles).collect::<Vec<_>>().join(",") + "\n";
        let text = if replace { String::new() } else { text::read(&path)? };
        if text.contains('\n') && Table::find(&text, &["p0"]).is_err() {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "it has no latency columns (p0 to p100)"));
        }
        let mut latencies = LatencyFile { file, parameters };
        if !text.starts_with(&header) || latencies.file.metadata()?.len() != text.len() as u64 {
            latencies.file.set_len(0)?;
            latencies.file.write_all(header.as_bytes())?;
            latencies.write(lines(&text).0.iter().map(|(run, distribution)| (run, distribution)))?;
        } else if !text.ends_with('\n') {
            // End a partly written last line with a newline, so that the next line is not joined to it.
            latencies.file.write_all(b"\n")?;
        }
        Ok(latencies)
    }

    /// Appends the distributions of the records that have one, in a single write.
    pub fn append(&mut self, records: &[RunRecord]) -> io::Result<()> {
        self.write(
            records.iter().filter_map(|record| Some((&record.run, record.measured.distribution.as_ref()?))),
        )
    }

    fn write<'a>(&mut self, lines: impl Iterator<Item = (&'a RunSpec, &'a Distribution)>) -> io::Result<()> {
        let mut writer = columns::writer();
        for (run, distribution) in lines {
            let identity = columns::identity_cells(run).chain(self.parameters.cells(run));
            let percentiles = distribution.0.iter().map(u64::to_string);
            writer.write_record(identity.map(|cell| cell.field()).chain(percentiles))?;
        }
        self.file.write_all(&writer.into_inner().map_err(|error| error.into_error())?)
    }
}

/// Reads the distributions in `folder`, keyed by [`RunSpec::identity`], and counts the malformed lines.
pub fn read(folder: &Path) -> (HashMap<RunSpec, Distribution>, usize) {
    let text = text::read(&folder.join(LATENCIES_FILE)).unwrap_or_default();
    let (lines, unread) = lines(&text);
    (lines.into_iter().map(|(run, distribution)| (run.identity(), distribution)).collect(), unread)
}

/// Parses the file's contents. Malformed lines are skipped and counted, so that plots can show the rest.
fn lines(text: &str) -> (Vec<(RunSpec, Distribution)>, usize) {
    let Ok(table) = Table::find(text, &["p0"]) else { return (Vec::new(), 0) };
    let mut rows = table.rows().map(|row| row.fields);
    let names = rows.next().unwrap_or_default();
    let place = |percent| names.iter().position(|name| name.eq_ignore_ascii_case(&format!("p{percent}")));
    let percentiles: Vec<usize> = (0..PERCENTILES).filter_map(place).collect();
    let others: Vec<usize> = (0..names.len()).filter(|place| !percentiles.contains(place)).collect();
    let Ok(layout) = ColumnLayout::from_header(others.iter().map(|&place| &names[place])) else {
        return (Vec::new(), 0);
    };
    let line = |fields: &StringRecord| {
        let at = |places: &[usize]| places.iter().map(|&place| fields.get(place)).collect::<Option<Vec<_>>>();
        let record = layout.read(&at(&others)?.into(), &table).ok()?;
        Some((record.run, Distribution::parse(at(&percentiles)?.into_iter())?))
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::example;

    #[test]
    fn percentiles_are_steps_of_one_percent() {
        let distribution = Distribution::of(&(0..1000).collect::<Vec<_>>()).unwrap();
        let shown = [0, 1, 50, 99, 100].map(|percent| distribution.percentiles()[percent]);
        assert_eq!(shown, [0, 10, 500, 990, 999]);
        assert_eq!(Distribution::of(&[7]).unwrap().percentiles(), [7; PERCENTILES]);
        assert_eq!(Distribution::of(&[]), None);
    }

    #[test]
    fn written_latencies_read_back_and_the_last_line_of_a_run_counts() {
        let place = tempfile::tempdir().unwrap();
        let open = |replace| LatencyFile::open(place.path(), ParameterColumns::default(), replace).unwrap();
        let [one, other] = [(50, 1), (100, 2)].map(|(timeout, run)| example(timeout, run));
        let distribution = |latency| Distribution::of(&[latency]).unwrap();
        let with = |record: &RunRecord, latency| {
            record.clone().with(|record| record.measured.distribution = Some(distribution(latency)))
        };
        open(false).append(&[with(&one, 1), with(&other, 2), with(&one, 3)]).unwrap();
        let path = place.path().join(LATENCIES_FILE);
        let torn = std::fs::read_to_string(&path).unwrap() + "embedded,hub,50";
        std::fs::write(&path, torn).unwrap();
        open(false).append(&[one.clone(), with(&other, 4)]).unwrap();
        let (found, unread) = read(place.path());
        assert_eq!((found.len(), unread), (2, 0));
        assert_eq!(
            (&found[&one.run.identity()], &found[&other.run.identity()]),
            (&distribution(3), &distribution(4))
        );
        // Mimic a spreadsheet: reorder the columns and add a unit to one field.
        let text = std::fs::read_to_string(&path).unwrap();
        let moved = |line: &str| match line.rsplit_once(',') {
            Some((rest, last)) => format!("{last},x,{},\n", rest.replacen("p0", "P0", 1)),
            None => format!("{line}\n"),
        };
        let saved: String = text.lines().map(moved).collect();
        let last = saved.lines().last().unwrap();
        std::fs::write(&path, format!("{saved}{}\n", last.replacen("4,", "4 ms,", 1))).unwrap();
        assert_eq!(read(place.path()), (found, 1));
        drop(open(true));
        assert!(read(place.path()).0.is_empty());
    }

    #[test]
    fn a_torn_first_line_is_written_again() {
        let place = tempfile::tempdir().unwrap();
        let open = || LatencyFile::open(place.path(), ParameterColumns::default(), false).unwrap();
        drop(open());
        let path = place.path().join(LATENCIES_FILE);
        let header = std::fs::read_to_string(&path).unwrap();
        for length in [1, 30, header.len() - 1] {
            std::fs::write(&path, &header[..length]).unwrap();
            let distribution = Distribution::of(&[7]);
            let record = example(50, 1).with(|record| record.measured.distribution.clone_from(&distribution));
            open().append(std::slice::from_ref(&record)).unwrap();
            assert_eq!(read(place.path()).0.get(&record.run.identity()), distribution.as_ref(), "{length}");
        }
    }
}
