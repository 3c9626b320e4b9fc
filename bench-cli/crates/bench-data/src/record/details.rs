//! What the side tables store about a run: `latencies.csv`, `routes.csv`, `causes.csv` and `tallies.csv`.

use std::collections::HashMap;
use std::path::Path;
use std::{fs, io};

use anyhow::{Context as _, anyhow};
use bench_evidence::causes::Causes;
use bench_evidence::measure::budget::MessageCount;
use bench_evidence::routes::RoutesResult;

use super::parameter_columns::ParameterColumns;
use super::side_table::{self, SideTable};
use super::{CAUSES_FILE, Distribution, LATENCIES_FILE, ROUTES_FILE, RunRecord, TALLIES_FILE};
use crate::spec::RunSpec;

/// The measurements of a run that `sweep.csv` has no room for. Each has a side table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Details {
    /// The percentiles of the stable latencies.
    pub distribution: Option<Distribution>,
    /// The routes that explain those latencies.
    pub routes: Option<Box<RoutesResult>>,
    /// The defects that the run's messages prove.
    pub causes: Causes,
    pub message_count: Option<MessageCount>,
}

impl Details {
    /// Returns the latencies of a run with their routes. Routes are kept only beside the latencies that they explain.
    pub fn of_latencies(
        distribution: Option<Distribution>,
        routes: Option<RoutesResult>,
    ) -> Details {
        Details {
            routes: distribution.as_ref().and(routes).map(Box::new),
            distribution,
            ..Details::default()
        }
    }

    /// Takes from `stored` what explains a failed run. Such a run has neither latencies nor routes.
    pub fn add_explanation(&mut self, stored: Details) {
        if !stored.causes.0.is_empty() {
            self.causes = stored.causes;
        }
        self.message_count = stored.message_count.or(self.message_count);
    }
}

/// The side tables of a sweep, open for appending.
#[derive(Debug)]
pub struct SideTables {
    latencies: SideTable<Distribution>,
    /// `None` if the folder's `routes.csv` is somebody else's file.
    routes: Option<SideTable<RoutesResult>>,
    causes: Option<SideTable<Causes>>,
    message_counts: Option<SideTable<MessageCount>>,
    warnings: Vec<String>,
}

impl SideTables {
    /// Opens the file in `folder`, and truncates it if `replace`. A file from another version or program is
    /// rewritten in the current format, after a backup if that loses anything.
    ///
    /// # Errors
    /// On an I/O error, or if the file is not a table of latencies.
    pub fn open(
        folder: &Path,
        parameters: ParameterColumns,
        replace: bool,
    ) -> io::Result<SideTables> {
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
            Ok(SideTables {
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
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Appends the details of `records`, in a single write to each file.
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
    pub fn rewrite(&mut self, records: &[RunRecord]) -> anyhow::Result<()> {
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

/// Reads the side tables in `folder`, keyed by [`RunSpec::identity`], and counts the lines of `latencies.csv` and
/// `routes.csv` that cannot be read.
pub fn read(folder: &Path) -> (HashMap<RunSpec, Details>, usize) {
    read_for(folder, &[])
}

/// Like [`read`], but also counts the rows that may have lost the connection to one of `records`.
pub fn read_for(folder: &Path, records: &[RunRecord]) -> (HashMap<RunSpec, Details>, usize) {
    let (latencies, routes) = (
        side_table::read(folder, records),
        side_table::read(folder, records),
    );
    let mut details: HashMap<RunSpec, Details> = HashMap::new();
    for (run, distribution) in latencies.rows {
        details.entry(run).or_default().distribution = Some(distribution);
    }
    for (run, routes) in routes.rows {
        details.entry(run).or_default().routes = Some(Box::new(routes));
    }
    for (run, causes) in side_table::read(folder, records).rows {
        details.entry(run).or_default().causes = causes;
    }
    for (run, message_count) in side_table::read(folder, records).rows {
        details.entry(run).or_default().message_count = Some(message_count);
    }
    (details, latencies.unread + routes.unread)
}

/// Describes the lines that cannot be read, in one warning for each file.
pub fn warnings(folder: &Path, records: &[RunRecord]) -> Vec<String> {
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
    fn written_latencies_read_back_and_the_last_line_of_a_run_counts() {
        let place = tempfile::tempdir().unwrap();
        let open =
            |replace| SideTables::open(place.path(), ParameterColumns::default(), replace).unwrap();
        let [one, other] = [(50, 1), (100, 2)].map(|(timeout, run)| example(timeout, run));
        let distribution = |latency| Distribution::of(&[latency]).unwrap();
        let with = |record: &RunRecord, latency| {
            record
                .clone()
                .with(|record| record.measured.details.distribution = Some(distribution(latency)))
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
            [&one, &other].map(|record| found[&record.run.identity()].distribution.clone()),
            [Some(distribution(3)), Some(distribution(4))]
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
        let open = || SideTables::open(place.path(), ParameterColumns::default(), false).unwrap();
        drop(open());
        let path = place.path().join(LATENCIES_FILE);
        let header = std::fs::read_to_string(&path).unwrap();
        for length in [1, 30, header.len() - 1] {
            std::fs::write(&path, &header[..length]).unwrap();
            let distribution = Distribution::of(&[7]);
            let record = example(50, 1).with(|record| {
                record
                    .measured
                    .details
                    .distribution
                    .clone_from(&distribution)
            });
            open().append(std::slice::from_ref(&record)).unwrap();
            assert_eq!(
                read(place.path()).0[&record.run.identity()].distribution,
                distribution,
                "{length}"
            );
        }
    }
}
