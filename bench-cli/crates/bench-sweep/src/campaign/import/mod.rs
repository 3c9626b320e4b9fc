//! Turns runs that were made by hand into the rows of a sweep. Their folders are only read.

mod arguments;
mod earlier;
pub mod named_order;

use std::collections::HashSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use bench_data::record::csv_file::CsvFile;
use bench_data::record::details::SideTables;
use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::record::saved_output::{self, SavedContent, SavedRun, StoreFiles};
use bench_data::record::{
    Measured, RunOutcome, RunRecord, Status, Validity, number_repetitions, results, results_edn,
};
use bench_data::spec::{Node, RunSpec};
use bench_evidence::listing;
use bench_evidence::options::batcher;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::output::private::for_sharing;
use bench_evidence::store::invocation::StoredCommand;
use bench_harness::history;
use bench_harness::settings::WorkloadKind;
use jiff::Timestamp;

pub use self::arguments::logged_timeouts;
pub use self::earlier::{is_import, keep_as_version};
use super::sweep::CSV_FILE;
use crate::engine::EngineResult;
use crate::engine::child::stored;
use crate::store::folder::{read_optional_text, relocate_log};

const RESULTS_FILE: &str = "results.edn";
const LOG_FILE: &str = "jepsen.log";
/// The links of a store, which a copy may have turned into folders.
const LINKS: [&str; 2] = ["latest", "current"];

/// The folder of a run, a file of results by itself, or a run in saved output.
#[derive(Clone, Debug)]
pub struct StoredRun {
    pub path: PathBuf,
    is_folder: bool,
    saved: Option<SavedRun>,
}

impl StoredRun {
    /// Returns the run at `path`, which is its folder or one of its files.
    pub fn at(path: &Path) -> Option<StoredRun> {
        const FILES: [&str; 4] = [RESULTS_FILE, "history.edn", LOG_FILE, "settings.edn"];
        if !path.is_file() {
            let is_run = FILES.iter().any(|name| path.join(name).is_file());
            return is_run.then(|| StoredRun {
                path: path.to_owned(),
                is_folder: true,
                saved: None,
            });
        }
        if !FILES.iter().any(|name| path.ends_with(name)) {
            return Some(StoredRun {
                path: path.to_owned(),
                is_folder: false,
                saved: None,
            });
        }
        StoredRun::at(
            path.parent()
                .filter(|folder| *folder != Path::new(""))
                .unwrap_or(Path::new(".")),
        )
    }

    /// Lists the runs that `path` stands for: a run, or those of a store in order of time.
    pub fn all_in(path: &Path) -> Vec<StoredRun> {
        fn below(path: &Path, depth: usize) -> Vec<StoredRun> {
            match StoredRun::at(path) {
                Some(run) => vec![run],
                None if depth == 0 => Vec::new(),
                None => {
                    let inner = listing::paths(path)
                        .into_iter()
                        .filter(|path| path.is_dir() && !is_link(path));
                    inner.flat_map(|folder| below(&folder, depth - 1)).collect()
                }
            }
        }
        let store = path.join("store");
        let mut runs = below(
            if store.is_dir() && StoredRun::at(path).is_none() {
                &store
            } else {
                path
            },
            2,
        );
        runs.sort_by_cached_key(|run| (run.started_at(), run.path.clone()));
        runs
    }

    /// Returns the time in the name of the run's folder.
    fn started_at(&self) -> Option<Timestamp> {
        let name = self
            .path
            .canonicalize()
            .ok()?
            .file_name()?
            .to_str()?
            .replace('Z', "+0000");
        Timestamp::strptime("%Y%m%dT%H%M%S%.f%z", name).ok()
    }

    /// Returns the folder `store` that contains the run, if one does.
    pub fn store(&self) -> Option<PathBuf> {
        let path = self.path.canonicalize().ok()?;
        path.ancestors()
            .take(3)
            .find(|folder| folder.ends_with("store"))
            .map(Path::to_owned)
    }

    /// Returns why an excerpt did not get a verdict that stands near it.
    pub fn warning(&self) -> Option<String> {
        let warning = self.saved.as_ref()?.warning.as_ref()?;
        Some(format!("{}: {warning}", self.path.display()))
    }

    pub fn results(&self) -> PathBuf {
        if self.is_folder {
            self.path.join(RESULTS_FILE)
        } else {
            self.path.clone()
        }
    }

    fn folder(&self) -> Option<&Path> {
        self.is_folder.then_some(&self.path)
    }

    /// Reads the engine, the node and the settings, as far as the run recorded them.
    pub fn spec(&self) -> anyhow::Result<RunSpec> {
        let invocation = match &self.saved {
            None => self.folder().map(StoredCommand::read).unwrap_or_default(),
            // A row with settings counts as checked.
            Some(SavedRun {
                content: SavedContent::WithoutVerdict(_),
                ..
            }) => StoredCommand::default(),
            Some(saved) => saved.invocation.clone(),
        };
        let (bin, args, batcher_timeout) = invocation.node();
        let node = Node::Program(bin.unwrap_or_else(|| "node".into()));
        let settings = invocation.settings();
        let Some(settings) = settings
            .with_context(|| format!("cannot read the settings of {}", self.path.display()))?
        else {
            let mut run = RunSpec::without_settings(node);
            run.settings.workload = self.workload().unwrap_or_default();
            return Ok(run);
        };
        let engine = invocation.engine().unwrap_or(EngineKind::Maelstrom);
        Ok(RunSpec {
            settings,
            args,
            batcher: batcher_timeout,
            seed: invocation.flag("seed"),
            ..RunSpec::of(engine, node)
        })
    }

    /// Tells the workload of a run without a log from its operations.
    fn workload(&self) -> Option<WorkloadKind> {
        if let Some(saved) = &self.saved {
            return Some(saved.workload);
        }
        self.workload_from_results()
            .or_else(|| self.workload_from_history())
    }

    fn workload_from_results(&self) -> Option<WorkloadKind> {
        let file = self.results();
        let Ok(parsed) = results_edn::parse_results(&read_optional_text(&file)?) else {
            // The error may quote the file.
            log::debug!("{} is not valid EDN", file.display());
            return None;
        };
        results::workload_of(&parsed)
    }

    fn workload_from_history(&self) -> Option<WorkloadKind> {
        let text = read_optional_text(&self.folder()?.join("history.edn"))?;
        history::file::workload_of(&text, None)
    }

    /// Judges and measures the run. The record has no batch timeout yet.
    ///
    /// # Errors
    /// If nothing shows that the files are those of a run. A run that failed is no error.
    pub fn record(&self) -> anyhow::Result<RunRecord> {
        let run = self.spec()?;
        let mut measured = match &self.saved {
            Some(SavedRun {
                store: Some(files), ..
            }) => measure_restored(&run, files)?,
            Some(saved) => measure_saved(&saved.content),
            None => self.measure_files(&run)?,
        };

        let log = if self.saved.is_some() && !self.is_folder {
            self.path.clone()
        } else {
            self.path.join(LOG_FILE)
        };
        measured.log = log
            .canonicalize()
            .map(|log| log.display().to_string())
            .unwrap_or_default();
        measured.started_at = self.started_at();
        measured.attempts = 1;
        Ok(RunRecord { run, measured })
    }

    /// Gives `record`, which is of this run, its batch timeout. The steady state depends on that, so it is measured again.
    fn set_timeout(&self, record: &mut RunRecord, timeout: Option<Duration>) -> anyhow::Result<()> {
        record.run.batch_timeout = timeout;
        let figures = record.measured.figures.as_mut();
        let Some(metrics) =
            figures.filter(|metrics| metrics.steady_p50.is_some() && timeout.is_some())
        else {
            return Ok(());
        };
        metrics.steady_p50 = match self.saved.as_ref().and_then(|saved| saved.store.as_ref()) {
            Some(files) => stored::steady_median(&record.run, restore(files)?.path()),
            None => stored::steady_median(&record.run, &self.path),
        };
        Ok(())
    }

    fn measure_files(&self, run: &RunSpec) -> anyhow::Result<Measured> {
        let EngineResult {
            outcome,
            timer_p99,
            load,
            details,
            ..
        } = stored::measure(run, self.folder(), &self.results())?;
        Ok(Measured {
            load,
            details,
            timer_p99,
            late: timer_p99.map(|p99| bench_data::record::lateness::is_late(run, p99)),
            ..measured_from(&outcome)
        })
    }

    /// Returns the run of a folder that has lost its history, if its log can replace that.
    fn with_history_from_log(&self) -> Option<StoredRun> {
        let folder = self.folder()?;
        if folder.join("history.edn").exists() || !self.results().exists() {
            return None;
        }
        let log = folder.join(LOG_FILE);
        let Ok(runs) = saved_output::read(&log) else {
            log::debug!("{} cannot replace the missing history", log.display());
            return None;
        };
        let [run] = <[SavedRun; 1]>::try_from(runs).ok()?;
        run.store.is_some().then(|| StoredRun {
            saved: Some(run),
            ..self.clone()
        })
    }

    /// Returns whether only Maelstrom's own verdict is known of a broadcast run, which may overlook lost values.
    pub fn lacks_operations(&self) -> bool {
        self.saved.as_ref().is_some_and(|saved| {
            saved.workload == WorkloadKind::Broadcast
                && saved.store.is_none()
                && matches!(&saved.content, SavedContent::Results(metrics) if metrics.validity == Validity::Valid)
        })
    }

    /// Returns the runs in the file if it is saved output, and else this run.
    fn or_saved_runs(self) -> anyhow::Result<Vec<StoredRun>> {
        let results = self.results();
        let has_log = self.path.join(LOG_FILE).exists();
        if let Some(from_log) = self.with_history_from_log() {
            return Ok(vec![from_log]);
        }

        let is_stored = ["history.edn", "settings.edn", "node-logs"]
            .iter()
            .any(|name| self.path.join(name).exists());
        if is_stored || has_log && results.exists() {
            return Ok(vec![self]);
        }

        let path = if has_log {
            self.path.join(LOG_FILE)
        } else {
            results
        };
        if results::read(&path, WorkloadKind::Broadcast).is_ok() {
            return Ok(vec![self]);
        }

        let runs = saved_output::read(&path)?;
        let is_edn = path.extension().is_some_and(|extension| extension == "edn");
        let has_results = runs
            .iter()
            .any(|run| run.content != SavedContent::Unfinished);
        // The reader of `results.edn` says best what is wrong with such a file.
        if !has_results && (is_edn || has_log) {
            return Ok(vec![self]);
        }
        ensure!(
            !runs.is_empty(),
            "{} has no results of Maelstrom; save its whole output, or paste :servers and :stable-latencies",
            path.display()
        );
        Ok(runs
            .into_iter()
            .map(|run| StoredRun {
                path: path.clone(),
                is_folder: false,
                saved: Some(run),
            })
            .collect())
    }
}

/// Writes the files that a whole log has restored into a temporary folder.
fn restore(files: &StoreFiles) -> anyhow::Result<tempfile::TempDir> {
    let store = tempfile::tempdir().context("cannot make a temporary folder")?;
    for (name, text) in [
        (RESULTS_FILE, &files.results),
        ("history.edn", &files.history),
        (LOG_FILE, &files.log),
    ] {
        let file = store.path().join(name);
        fs::write(&file, text).with_context(|| format!("cannot write {}", file.display()))?;
    }

    Ok(store)
}

/// Gives the files that a whole log has restored to the judge of stored runs.
fn measure_restored(run: &RunSpec, files: &StoreFiles) -> anyhow::Result<Measured> {
    let store = restore(files)?;
    let result = stored::measure(run, Some(store.path()), &store.path().join(RESULTS_FILE))?;
    let mut measured = measured_from(&result.outcome);
    // The clock of a log is too coarse to give the figures that the store would.
    if let Some(metrics) = &mut measured.figures {
        metrics.operation_latencies = None;
    }
    Ok(measured)
}

fn measure_saved(content: &SavedContent) -> Measured {
    match content.clone() {
        // Only a history could show that a slow value was lost.
        SavedContent::Results(metrics) => {
            measured_from(&RunOutcome::of(metrics, Duration::MAX, || Some(0)))
        }
        SavedContent::WithoutVerdict(metrics) => Measured {
            status: Status::Ok,
            reason: "the excerpt has no verdict".to_owned(),
            figures: Some(metrics),
            ..Measured::default()
        },
        SavedContent::Crash(reason) => measured_from(&RunOutcome::failed(Status::Crashed, reason)),
        SavedContent::Unfinished => measured_from(&RunOutcome::failed(
            Status::Unreadable,
            "the log has no results; was it interrupted?",
        )),
    }
}

fn measured_from(outcome: &RunOutcome) -> Measured {
    Measured {
        status: outcome.status(),
        reason: for_sharing(outcome.reason()),
        figures: outcome.metrics().cloned(),
        ..Measured::default()
    }
}

fn is_link(path: &Path) -> bool {
    LINKS.iter().any(|name| path.ends_with(name))
}

/// Lists the runs of `paths`, each once.
pub fn find(paths: &[PathBuf]) -> anyhow::Result<Vec<StoredRun>> {
    let mut runs = Vec::new();
    for path in paths.iter().filter(|path| !is_globbed_link(path, paths)) {
        let (found, shown) = (StoredRun::all_in(path), path.display());
        ensure!(
            path.exists(),
            "{shown} does not exist; name a store, the folder of a run, or a results.edn"
        );
        ensure!(
            !found.is_empty(),
            "{shown} has no runs; name a store, the folder of a run, or a results.edn"
        );
        runs.extend(found);
    }
    let mut seen = HashSet::new();
    runs.retain(|run| seen.insert(run.path.canonicalize().unwrap_or_else(|_| run.path.clone())));

    let mut expanded = Vec::new();
    for run in runs {
        expanded.extend(run.or_saved_runs()?);
    }
    Ok(expanded)
}

/// Returns whether `path` is a link beside a run of `paths`. A shell's `store/broadcast/*` includes the link.
fn is_globbed_link(path: &Path, paths: &[PathBuf]) -> bool {
    is_link(path)
        && paths
            .iter()
            .any(|it| !is_link(it) && it.parent() == path.parent())
}

/// Gives each record its batch timeout and its series, which is `label` or else its design. Runs that agree in
/// both, and in their settings, become repetitions.
pub fn set_timeouts(
    runs: &[StoredRun],
    records: &mut [RunRecord],
    timeouts: &[Option<Duration>],
    label: Option<&str>,
) -> anyhow::Result<()> {
    for ((run, record), timeout) in runs.iter().zip(&mut *records).zip(timeouts) {
        run.set_timeout(record, *timeout)?;
    }
    let designs = arguments::designs(&records.iter().map(|record| &record.run).collect::<Vec<_>>());
    for (record, design) in records.iter_mut().zip(designs) {
        let own = record.series().replace(batcher::WITH_A_BATCHER, "");
        record.run.label = Some(label.map_or(design, str::to_owned)).filter(|name| *name != own);
    }
    number_repetitions(records);
    Ok(())
}

/// Writes the tables of a sweep into `folder`, to which the logs of `records` are relative from then on.
pub fn write(folder: &Path, records: &mut [RunRecord]) -> anyhow::Result<()> {
    fs::create_dir_all(folder).with_context(|| format!("cannot create {}", folder.display()))?;
    for record in &mut *records {
        relocate_log(record, Path::new("."), folder);
    }

    let (mut csv, _) = CsvFile::open(
        &folder.join(CSV_FILE),
        ParameterColumns::default(),
        false,
        false,
    )?;
    if records
        .iter()
        .any(|record| record.stable_distribution().is_some() || !record.causes().0.is_empty())
    {
        SideTables::open(folder, ParameterColumns::default(), false)?.append(records)?;
    }
    csv.rewrite(records)
}
