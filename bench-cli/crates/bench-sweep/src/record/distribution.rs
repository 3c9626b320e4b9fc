//! The stable latencies of a run in detail: all percentiles in `latencies.csv`, of which `sweep.csv` has only five,
//! and the routes that explain them in `routes.csv`.

use std::collections::HashMap;
use std::path::Path;
use std::{fs, io};

use anyhow::{Context as _, anyhow};
use bench_runner::causes::Causes;
use bench_runner::routes::RoutesResult;
use bench_runner::runner::budget::MessageCount;

use super::parameter_columns::ParameterColumns;
use super::side_table::{self, SideRow, SideTable};
use super::{CAUSES_FILE, Load, ROUTES_FILE, RunRecord, TALLIES_FILE, cell};
use crate::spec::RunSpec;

/// The name of the file in the folder of a sweep.
pub const LATENCIES_FILE: &str = "latencies.csv";
/// The number of percentiles, `p0` to `p100`.
const PERCENTILES: usize = 101;

/// The percentiles `p0` (minimum) to `p100` (maximum) of a run's stable latencies, in milliseconds.
// A new field in any other part of a `RunRecord` would be a breaking change. So the figures that
// were added since are here too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Distribution {
    percentiles: Vec<u64>,
    routes: Option<Box<RoutesResult>>,
    causes: Causes,
    message_count: Option<MessageCount>,
    /// Whether the design of the run batches, if its sweep has stored that.
    batches: Option<bool>,
    load: Load,
}

impl Distribution {
    /// Computes the percentiles of `sorted` latencies in milliseconds. Returns `None` if there are none.
    pub fn of(sorted: &[u64]) -> Option<Distribution> {
        let last = sorted.len().checked_sub(1)?;
        let at = |percent: usize| sorted[last.min(sorted.len() * percent / (PERCENTILES - 1))];
        Some(Distribution::new((0..PERCENTILES).map(at).collect()))
    }

    fn new(percentiles: Vec<u64>) -> Distribution {
        Distribution {
            percentiles,
            routes: None,
            causes: Causes::default(),
            message_count: None,
            batches: None,
            load: Load::default(),
        }
    }

    /// Returns the percentiles in milliseconds, indexed by percent. Empty if they are unknown.
    pub fn percentiles(&self) -> &[u64] {
        &self.percentiles
    }

    #[must_use]
    pub fn with_routes(self, routes: Option<RoutesResult>) -> Distribution {
        Distribution {
            routes: routes.map(Box::new),
            ..self
        }
    }

    pub(super) fn set_routes(slot: &mut Option<Distribution>, routes: Option<RoutesResult>) {
        if let Some(routes) = routes {
            slot.get_or_insert_with(|| Distribution::new(Vec::new()))
                .routes = Some(Box::new(routes));
        }
    }

    pub(crate) fn routes(&self) -> Option<&RoutesResult> {
        self.routes.as_deref()
    }

    pub(super) fn load(&self) -> Load {
        self.load
    }

    pub(super) fn causes(&self) -> &Causes {
        &self.causes
    }

    pub(super) fn message_count(&self) -> Option<&MessageCount> {
        self.message_count.as_ref()
    }

    /// Like [`Distribution::set_causes`].
    pub(crate) fn set_message_count(
        slot: &mut Option<Distribution>,
        message_count: Option<MessageCount>,
    ) {
        if message_count.is_some() {
            slot.get_or_insert_with(|| Distribution::new(Vec::new()))
                .message_count = message_count;
        }
    }

    pub(crate) fn batches(&self) -> Option<bool> {
        self.batches
    }

    pub(crate) fn set_batching(slot: &mut Option<Distribution>, batches: bool) {
        slot.get_or_insert_with(|| Distribution::new(Vec::new()))
            .batches = Some(batches);
    }

    /// Stores in `slot` what explains a failed run. Such a run has neither latencies nor routes.
    pub(crate) fn attach_to_failed(self, slot: &mut Option<Distribution>) {
        Distribution::set_causes(slot, self.causes);
        Distribution::set_message_count(slot, self.message_count);
    }

    /// Stores `causes` in `slot`, which gets a distribution without percentiles if it needs one.
    pub(crate) fn set_causes(slot: &mut Option<Distribution>, causes: Causes) {
        if !causes.0.is_empty() {
            slot.get_or_insert_with(|| Distribution::new(Vec::new()))
                .causes = causes;
        }
    }

    /// Returns the load in `slot`, which gets a distribution without percentiles if it has none.
    pub(crate) fn load_mut(slot: &mut Option<Distribution>) -> &mut Load {
        &mut slot
            .get_or_insert_with(|| Distribution::new(Vec::new()))
            .load
    }

    /// Replaces what `slot` has from the side tables, and keeps what it has from `sweep.csv`.
    pub(crate) fn attach(slot: &mut Option<Distribution>, found: Option<Distribution>) {
        let load = std::mem::replace(slot, found).map(|old| old.load);
        if let Some(load) = load.filter(|load| *load != Load::default()) {
            *Distribution::load_mut(slot) = load;
        }
    }
}

impl SideRow for Distribution {
    const FILE: &'static str = LATENCIES_FILE;
    const MARK: &'static str = "p0";

    fn of(record: &RunRecord) -> Option<&Distribution> {
        record.stable_distribution()
    }

    fn columns() -> Vec<String> {
        (0..PERCENTILES)
            .map(|percent| format!("p{percent}"))
            .collect()
    }

    fn fields(&self) -> Vec<String> {
        self.percentiles.iter().map(u64::to_string).collect()
    }

    fn parse(fields: &[&str]) -> Result<Distribution, String> {
        let mut percentiles: Vec<u64> = Vec::with_capacity(PERCENTILES);
        for (percent, field) in fields.iter().enumerate() {
            let ms = cell::number(field).ok().and_then(|ms| ms.parse().ok());
            let ms =
                ms.ok_or_else(|| format!("column p{percent}: {field:?} is not a whole number"))?;
            // This also reveals a line that is cut within its last field.
            if percentiles.last().is_some_and(|lower| ms < *lower) {
                return Err(format!(
                    "column p{percent}: {ms} is less than the percentile before it"
                ));
            }
            percentiles.push(ms);
        }
        Ok(Distribution::new(percentiles))
    }
}

/// A `latencies.csv` that is open for appending, with the other side tables.
#[derive(Debug)]
pub struct LatencyFile {
    latencies: SideTable<Distribution>,
    /// `None` if the folder's `routes.csv` is somebody else's file.
    routes: Option<SideTable<RoutesResult>>,
    causes: Option<SideTable<Causes>>,
    message_counts: Option<SideTable<MessageCount>>,
    warnings: Vec<String>,
}

impl LatencyFile {
    /// Opens the file in `folder`, and truncates it if `replace`. A file from another version or program is
    /// rewritten in the current format, after a backup if that loses anything.
    ///
    /// # Errors
    /// On an I/O error, or if the file is not a table of latencies.
    pub fn open(
        folder: &Path,
        parameters: ParameterColumns,
        replace: bool,
    ) -> io::Result<LatencyFile> {
        let open = || {
            let [latencies, routes, causes, message_counts] =
                [LATENCIES_FILE, ROUTES_FILE, CAUSES_FILE, TALLIES_FILE]
                    .map(|name| folder.join(name));
            if replace {
                let routes = side_table::foreign::<RoutesResult>(&routes)
                    .is_none()
                    .then_some(routes);
                let causes = side_table::foreign::<Causes>(&causes)
                    .is_none()
                    .then_some(causes);
                let message_counts = side_table::foreign::<MessageCount>(&message_counts)
                    .is_none()
                    .then_some(message_counts);
                for path in [routes, causes, message_counts, Some(latencies)]
                    .into_iter()
                    .flatten()
                    .filter(|path| path.exists())
                {
                    fs::remove_file(&path)
                        .with_context(|| format!("cannot remove {}", path.display()))?;
                }
            }
            let mut warnings = Vec::new();
            let Some(mut latencies) = SideTable::open(folder, parameters.clone(), &mut warnings)?
            else {
                return Err(anyhow!(warnings.concat()));
            };
            latencies.create()?;
            let routes = SideTable::open(folder, parameters.clone(), &mut warnings)?;
            let message_counts = SideTable::open(folder, parameters.clone(), &mut warnings)?;
            let causes = SideTable::open(folder, parameters, &mut warnings)?;
            Ok(LatencyFile {
                latencies,
                routes,
                causes,
                message_counts,
                warnings,
            })
        };
        open().map_err(io_error)
    }

    /// Returns what was wrong with the files when they were opened, and what was done about it.
    pub(crate) fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Appends the distributions of the records that have one, in a single write to each file.
    pub fn append(&mut self, records: &[RunRecord]) -> io::Result<()> {
        self.latencies.append(records).map_err(io_error)?;
        self.message_counts
            .as_mut()
            .map_or(Ok(()), |table| table.append(records))
            .map_err(io_error)?;
        self.causes
            .as_mut()
            .map_or(Ok(()), |table| table.append(records))
            .map_err(io_error)?;
        self.routes
            .as_mut()
            .map_or(Ok(()), |table| table.append(records))
            .map_err(io_error)
    }

    /// Replaces the rows that `records` have atomically, and keeps all others.
    pub(crate) fn rewrite(&mut self, records: &[RunRecord]) -> anyhow::Result<()> {
        self.latencies.rewrite(records)?;
        self.message_counts
            .as_mut()
            .map_or(Ok(()), |table| table.rewrite(records))?;
        self.causes
            .as_mut()
            .map_or(Ok(()), |table| table.rewrite(records))?;
        self.routes
            .as_mut()
            .map_or(Ok(()), |table| table.rewrite(records))
    }
}

/// Converts an error, keeping its whole message and the kind of its cause.
#[expect(clippy::needless_pass_by_value, reason = "for map_err")]
fn io_error(error: anyhow::Error) -> io::Error {
    let kind = error
        .downcast_ref()
        .map_or(io::ErrorKind::InvalidData, io::Error::kind);
    io::Error::new(kind, format!("{error:#}"))
}

/// Reads the distributions in `folder`, keyed by [`RunSpec::identity`], and counts the lines of both files that
/// cannot be read.
pub fn read(folder: &Path) -> (HashMap<RunSpec, Distribution>, usize) {
    read_for(folder, &[])
}

/// Like [`read`], but also counts the rows that may have lost the connection to one of `records`.
pub(crate) fn read_for(
    folder: &Path,
    records: &[RunRecord],
) -> (HashMap<RunSpec, Distribution>, usize) {
    let (latencies, routes) = (
        side_table::read(folder, records),
        side_table::read(folder, records),
    );
    let mut distributions: HashMap<RunSpec, Distribution> = latencies.rows.into_iter().collect();
    for (run, routes) in routes.rows {
        distributions
            .entry(run)
            .or_insert_with(|| Distribution::new(Vec::new()))
            .routes = Some(Box::new(routes));
    }
    for (run, causes) in side_table::read::<Causes>(folder, records).rows {
        distributions
            .entry(run)
            .or_insert_with(|| Distribution::new(Vec::new()))
            .causes = causes;
    }
    for (run, message_count) in side_table::read::<MessageCount>(folder, records).rows {
        distributions
            .entry(run)
            .or_insert_with(|| Distribution::new(Vec::new()))
            .message_count = Some(message_count);
    }
    (distributions, latencies.unread + routes.unread)
}

/// Describes the lines that cannot be read, in one warning for each file.
pub(crate) fn warnings(folder: &Path, records: &[RunRecord]) -> Vec<String> {
    let both = [
        side_table::read::<Distribution>(folder, records).warning,
        side_table::read::<RoutesResult>(folder, records).warning,
    ];
    let of_plots = both
        .into_iter()
        .flatten()
        .map(|warning| format!("{warning}; plots leave those runs out"));
    let of_causes = side_table::read::<Causes>(folder, records).warning;
    of_plots
        .chain(of_causes.map(|warning| format!("{warning}; reports name no cause for those runs")))
        .chain(side_table::read::<MessageCount>(folder, records).warning)
        .collect()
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
        assert_eq!(
            Distribution::of(&[7]).unwrap().percentiles(),
            [7; PERCENTILES]
        );
        assert_eq!(Distribution::of(&[]), None);
    }

    #[test]
    fn written_latencies_read_back_and_the_last_line_of_a_run_counts() {
        let place = tempfile::tempdir().unwrap();
        let open = |replace| {
            LatencyFile::open(place.path(), ParameterColumns::default(), replace).unwrap()
        };
        let [one, other] = [(50, 1), (100, 2)].map(|(timeout, run)| example(timeout, run));
        let distribution = |latency| Distribution::of(&[latency]).unwrap();
        let with = |record: &RunRecord, latency| {
            record
                .clone()
                .with(|record| record.measured.distribution = Some(distribution(latency)))
        };
        open(false)
            .append(&[with(&one, 1), with(&other, 2), with(&one, 3)])
            .unwrap();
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
        std::fs::write(
            &path,
            format!("{saved}{}\n", last.replacen("4,", "4 ms,", 1)),
        )
        .unwrap();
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
            let record = example(50, 1)
                .with(|record| record.measured.distribution.clone_from(&distribution));
            open().append(std::slice::from_ref(&record)).unwrap();
            assert_eq!(
                read(place.path()).0.get(&record.run.identity()),
                distribution.as_ref(),
                "{length}"
            );
        }
    }
}
