//! Reads the folder of a finished run, whether Maelstrom or our runner wrote it.

use std::fs;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use anyhow::{Context as _, bail};
use bench_harness::history::History;
use bench_harness::settings::WorkloadKind;
use bench_harness::{edn, history};

use crate::store::abort::AbortReason;
use crate::store::invocation::StoredCommand;
use crate::store::maelstrom_log::{self, reported_crash};
use crate::store::net_journal::{self, Recording};
use crate::store::{METRICS_FILE, node_logs};
use crate::{listing, optional_file, text};

pub struct RecordedRun {
    pub folder: PathBuf,
    invocation: StoredCommand,
    pub history: History,
    /// Why the run was aborted. An aborted run has no results.
    pub crash: Option<String>,
}

impl RecordedRun {
    /// Reads the run at `path`, which may be a history file, a folder that contains one, or a folder that
    /// contains a `store` directory.
    ///
    /// # Errors
    /// If there is no history, or the history belongs to a different workload.
    pub fn read(path: &Path, workload: Option<WorkloadKind>) -> anyhow::Result<RecordedRun> {
        let file = if path.is_dir() {
            folder_of_run(path).join("history.edn")
        } else {
            path.to_owned()
        };
        if text::beginning_if_large(&file).is_some_and(|beginning| !begins_a_history(&beginning)) {
            bail!(
                "{} is not a history, since it does not begin with events such as {{:type :invoke, :f :read}}; name a \
                 run, its history.edn, or a store",
                file.display()
            );
        }

        let folder = file.parent().unwrap_or(Path::new("")).to_owned();
        let mut run = RecordedRun {
            invocation: StoredCommand::read(&folder),
            history: History::default(),
            crash: crash(&folder),
            folder,
        };
        run.history = match fs::read(&file) {
            // A run that crashed before its first operation has no history, so use an empty one.
            Err(_) if run.crash.is_some() => {
                History::new(workload.or(run.workload()).unwrap_or_default())
            }
            Err(_) if path.is_dir() && is_interrupted(&run.folder) => bail!(
                "the run in {} was interrupted or is still going on: it has no history.edn, and its net-journal is \
                 incomplete; let Maelstrom run to its end",
                run.folder.display()
            ),
            read => {
                let problem = || {
                    format!(
                        "cannot read {}; name a run, its history.edn, or a store",
                        file.display()
                    )
                };
                run.parse(&file, read.with_context(problem)?, workload)?
            }
        };
        run.history
            .set_nodes(&node_logs::names(&run.folder), usize::MAX);
        Ok(run)
    }

    fn parse(
        &self,
        file: &Path,
        bytes: Vec<u8>,
        workload: Option<WorkloadKind>,
    ) -> anyhow::Result<History> {
        let text = text::decode_lossy(&bytes);
        drop(bytes);
        if edn::parse(&text).is_ok_and(|value| value.get(":valid?").is_some()) {
            let history = file.with_file_name("history.edn");
            bail!(
                "{} has the results of a run; check its history: {}",
                file.display(),
                history.display()
            );
        }
        let Some(workload) =
            workload.or_else(|| history::file::workload_of(&text, self.workload()))
        else {
            bail!(
                "{} has no read that tells whether it is of a set or of a counter; say which with -w g-set, \
                 -w g-counter or -w pn-counter",
                file.display()
            );
        };
        let mut history = history::file::read_edn_of(&text, workload)
            .with_context(|| format!("{} is not a history", file.display()))?;
        if history::file::lacks_messages(&history)
            && let Ok(text) = text::read_lossy(&file.with_file_name("history.txt"))
        {
            history::file::add_messages(&mut history, &text);
        }
        Ok(history)
    }

    /// Returns the workload from the run's command line, or else from the name of its parent folder.
    fn workload(&self) -> Option<WorkloadKind> {
        let folder = self.folder.canonicalize().ok()?;
        let named = || folder.parent()?.file_name()?.to_str()?.parse().ok();
        self.flag("workload").or_else(named)
    }

    /// Returns the value that the flag `--name` had in this run, if the folder records it.
    pub fn flag<T: FromStr>(&self, name: &str) -> Option<T> {
        self.invocation.flag(name)
    }
}

fn begins_a_history(beginning: &str) -> bool {
    let mut lines = beginning.lines().map(str::trim);
    let first = lines.find(|line| !line.is_empty() && !line.starts_with(';'));
    first.is_some_and(|line| line.starts_with(['{', '[', '(', '#'])) && beginning.contains(":type")
}

/// Finds the run in `folder`: the folder itself, the `latest` link of a store, or else the newest run.
pub fn folder_of_run(folder: &Path) -> PathBuf {
    let has_history = |run: &Path| run.join("history.edn").exists() || crash(run).is_some();
    let has_begun = |run: &Path| run.join(net_journal::FOLDER).is_dir();
    find_run(folder, has_history)
        .or_else(|| find_run(folder, has_begun))
        .unwrap_or_else(|| folder.to_owned())
}

fn find_run(folder: &Path, is_run: impl Fn(&Path) -> bool) -> Option<PathBuf> {
    let latest = ["", "latest", "store/latest"].map(|inner| folder.join(inner));
    if let Some(run) = latest.into_iter().find(|run| is_run(run)) {
        return Some(run);
    }
    // A store that was copied may have lost its `latest` links, so search its folders for the newest run.
    let folders = |folder: &Path| {
        listing::paths(folder)
            .into_iter()
            .filter(|path| path.is_dir())
    };
    let workloads = [folder.join("store"), folder.to_owned()]
        .into_iter()
        .flat_map(|store| folders(&store));
    let runs = workloads
        .flat_map(|workload| folders(&workload))
        .filter(|run| is_run(run));
    // Folders are named by their start time.
    runs.max_by_key(|run| run.file_name().map(ToOwned::to_owned))
}

/// Returns whether Maelstrom never closed the journal in `folder`, which it does even if a node crashes.
fn is_interrupted(folder: &Path) -> bool {
    !folder.join("results.edn").exists()
        && matches!(
            Recording::read(folder),
            Err(net_journal::JournalError::Empty | net_journal::JournalError::Incomplete)
        )
}

pub(super) fn metrics(folder: &Path) -> Option<edn::Value> {
    let path = folder.join(METRICS_FILE);
    let content = optional_file::read(&path, fs::read_to_string)?;
    optional_file::parsed(&path, edn::parse(&content))
}

/// Returns why the run in `folder` was aborted, if it was.
pub fn crash(folder: &Path) -> Option<String> {
    if folder.join("results.edn").exists() {
        return None;
    }
    let ours = metrics(folder)
        .and_then(|metrics| AbortReason::read(&metrics))
        .map(|broken| broken.reason);
    ours.or_else(|| reported_crash(&folder.join(maelstrom_log::FILE)))
}
