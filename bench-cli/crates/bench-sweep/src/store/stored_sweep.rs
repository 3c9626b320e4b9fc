//! The rows of a sweep or of a bare CSV file, for the commands that show them.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::ensure;
use bench_analysis::plan::SkipReason;
use bench_analysis::runs::NodeVariant;
use bench_analysis::{SweepRuns, Today};
use bench_data::record::csv_file::{self, CSV_FILE, Rows};
use bench_data::record::{RunRecord, details};
use bench_data::spec::file::SPEC_FILE;
use bench_data::spec::names::first_names;
use bench_data::spec::{SweepSpec, command};
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::shell;
use bench_harness::plural::count;

use super::folder::{add_details, csv_of, is_table_of_all_runs};
use super::integrity::Flaw;
use super::{Snapshot, read_today, reader, series_names, upgrade};

/// A sweep that was read from disk.
#[derive(Clone, Debug)]
pub struct StoredSweep {
    /// The path of the CSV.
    pub csv: PathBuf,
    /// The records, in the order in which the runs ended.
    pub records: Vec<RunRecord>,
    /// The contents of `sweep.toml`; `None` for a standalone CSV, or a folder that lacks the file.
    pub spec: Option<SweepSpec>,
    /// The number of the CSV's last line, if that line is truncated and was ignored.
    pub torn_line: Option<usize>,
    /// How many lines of `latencies.csv` and `routes.csv` cannot be read, or be matched with their runs.
    pub unread_latencies: usize,
    /// The folder of the CSV.
    pub folder: Arc<Snapshot>,
}

impl StoredSweep {
    /// Reads a sweep, including its latency distributions. `path` is the sweep's folder or its CSV.
    pub fn read(path: &Path) -> anyhow::Result<StoredSweep> {
        let mut recorded = StoredSweep::rows(path)?;
        recorded.unread_latencies = add_details(&mut recorded.records, &recorded.folder);
        Ok(recorded)
    }

    /// Like [`StoredSweep::read`], but skips the latency distributions, which are twice the size of the CSV.
    pub fn rows(path: &Path) -> anyhow::Result<StoredSweep> {
        let (csv, named) = (csv_of(path), Path::new("results").join(path));
        ensure!(
            path.exists() || !named.exists(),
            "{} does not exist; did you mean {}?",
            path.display(),
            named.display()
        );
        ensure!(
            path.exists(),
            "{} does not exist; name the folder of a sweep or its {CSV_FILE}",
            path.display()
        );
        let directory = csv.with_file_name("");
        let folder = Snapshot::read(&directory)?;
        ensure!(
            csv.exists(),
            "{} has no {CSV_FILE}; name the folder of a sweep",
            path.display()
        );
        if folder.file().exists() && !csv.metadata().is_ok_and(|file| file.len() > 0) {
            return Err(without_rows(&folder));
        }

        // `sweep.toml` describes only `sweep.csv`, not other CSVs in the same folder.
        let (rows, spec) = if csv.ends_with(CSV_FILE) {
            (read_rows(&folder)?, folder.spec()?.cloned())
        } else {
            let mut rows = csv_file::read(&csv)?;
            upgrade::rows(None, &mut rows.records);
            (rows, None)
        };
        Ok(StoredSweep {
            csv,
            records: rows.records,
            spec,
            torn_line: rows.torn_line,
            unread_latencies: 0,
            folder: Arc::new(folder),
        })
    }

    /// Returns all runs that belong to the rows, and how the node has changed since. What is damaged is named in
    /// [`SweepRuns::missing_data`].
    pub fn runs(&self) -> (SweepRuns, Today) {
        // The other files of a folder belong only to its `sweep.csv`.
        if !self.csv.ends_with(CSV_FILE) {
            return (SweepRuns::from_rows(&self.records), Today::default());
        }
        if let Some(flaw) = Flaw::find_replaced(&self.folder) {
            return (reader::read_only_rows(self, &flaw), Today::default());
        }

        let runs = (self.folder).runs_with_grid(self.spec.as_ref(), &self.records);
        let today = read_today(&runs, &self.folder);
        (runs, today)
    }

    /// Returns warnings about a truncated last line, duplicate rows, unreadable latencies or routes, an edited name of a
    /// series, and a damaged record.
    pub fn warnings(&self) -> Vec<String> {
        let csv = self.csv.display();
        let torn = self.torn_line.map(|line| {
            format!(
                "line {line} of {csv} is cut off and left out; if it is complete, end it with a line break"
            )
        });
        let repeated = count_repeated(&self.records);
        let repeated = (repeated > 0).then(|| {
            format!(
                "{} of {csv} {} the settings and the seed of an earlier one, and count twice; remove them",
                count(repeated, "row"),
                if repeated == 1 { "has" } else { "have" }
            )
        });
        let unread = (self.unread_latencies > 0)
            .then(|| details::warnings(&self.csv.with_file_name(""), &self.records));
        torn.into_iter()
            .chain(repeated)
            .chain(unread.into_iter().flatten())
            .chain(self.warning_about_series())
            .chain(self.warning_about_record())
            .collect()
    }

    fn warning_about_series(&self) -> Option<String> {
        let spec = self.spec.as_ref()?;
        // `self.records` have the names of the spec by now.
        let mut rows = csv_file::read(&self.csv).ok()?.records;
        let replaced = series_names::apply(&mut rows, spec)?;
        Some(replaced.warning(&self.csv))
    }

    fn warning_about_record(&self) -> Option<String> {
        if is_table_of_all_runs(&self.csv) {
            return Some(format!(
                "{} is read as a plain table, whatever the purpose of each run; for the sweep's result, put its {CSV_FILE} and {SPEC_FILE} beside it",
                self.csv.display()
            ));
        }
        if !self.csv.ends_with(CSV_FILE) {
            return None;
        }
        let damage = match self.folder.folder().damage() {
            Some(damage) => damage.to_owned(),
            None => format!(
                "{:#}",
                super::node_files::ensure_readable(&self.folder).err()?
            )
            .trim_end()
            .to_owned(),
        };
        Some(format!(
            "{damage}; the file is left out. Restore it, or repeat the sweep"
        ))
    }
}

/// Counts the records that have the settings and the seed of an earlier one.
fn count_repeated(records: &[RunRecord]) -> usize {
    let mut seen = HashSet::new();
    for record in records {
        // Real Maelstrom takes no seed, so only the start time tells its runs apart.
        let started_at = if record.run.seed.is_none() {
            record.measured.started_at
        } else {
            None
        };
        seen.insert((&record.run, started_at));
    }
    records.len() - seen.len()
}

/// Reads the `sweep.csv` of the `stored` sweep, without the side tables.
pub(super) fn read_rows(stored: &Snapshot) -> anyhow::Result<Rows> {
    let mut rows = csv_file::read(&stored.path().join(CSV_FILE))?;
    upgrade::rows(stored.format(), &mut rows.records);
    if let Some(spec) = stored.spec()? {
        series_names::apply(&mut rows.records, spec);
    }
    Ok(rows)
}

/// Says why the `stored` sweep has no row, and how to get some.
fn without_rows(stored: &Snapshot) -> anyhow::Error {
    let folder: &PathBuf = &Path::new(".").join(stored.path()).components().collect();
    let name = shell::path(folder);
    let runs = stored.runs().unwrap_or_default();
    if runs.or_simulated().missing_data().skip_reason == Some(SkipReason::Storm) {
        let at_least = runs
            .or_simulated()
            .storm()
            .and_then(RunRecord::min_msgs_per_op);
        let figure = at_least
            .map(|at_least| format!(": at least {} msgs/op", at_least.floor()))
            .unwrap_or_default();
        return anyhow::anyhow!(
            "{name} has no complete run, because the node sent far too many messages{figure}"
        );
    }
    let simulated = runs
        .simulated()
        .filter(|simulated| !simulated.grid().is_empty());
    let simulated = simulated.map(|_| {
        let plot = CommandLine::new("plot")
            .with_operand(folder.join(NodeVariant::SIMULATED_FOLDER))
            .with("-o", "simulated.svg");
        format!(
            "\nTo plot its simulated runs:\n    {}",
            plot.render(Reader::User)
        )
    });
    let simulated = simulated.unwrap_or_default();
    let changed_files = read_today(&runs, stored).changed_files;
    if !changed_files.is_empty() {
        let files = first_names(&changed_files, 3);
        return anyhow::anyhow!(
            "{name} is unfinished: it stopped before its grid had a run. It cannot be resumed, because the node has changed ({files}){simulated}"
        );
    }

    let mut resume = command::resume(stored.intact_spec(), folder);
    if runs
        .notes()
        .planning
        .is_some_and(|planning| planning.answer_only)
    {
        resume = resume.with_switch("--answer-only");
    }
    anyhow::anyhow!(
        "{name} is unfinished: it stopped before its grid had a run; to resume it:\n    {}{simulated}",
        resume.render(Reader::User)
    )
}
