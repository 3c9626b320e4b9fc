//! The layout of a sweep's folder: its spec, its records, and a directory for each run.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use std::{fs, io};

use anyhow::{Context as _, ensure};
use bench_analysis::grid_plan::GridPlan;
use bench_analysis::plan::SkipReason;
use bench_analysis::runs::{Check, NodeVariant};
use bench_data::record::attempts::ATTEMPTS_FILE;
pub use bench_data::record::csv_file::CSV_FILE;
use bench_data::record::csv_file::Rows;
use bench_data::record::{
    ALL_RUNS_FILE, CAUSES_FILE, LATENCIES_FILE, ROUTES_FILE, RunRecord, TALLIES_FILE, all_runs,
    csv_file, details,
};
use bench_data::spec::clock_dates::ClockDates;
use bench_data::spec::description::{Build, Description};
use bench_data::spec::file::{SPEC_FILE, SpecFile};
use bench_data::spec::names::first_names;
pub use bench_data::spec::shard::SHARDS_FOLDER;
use bench_data::spec::shard::Shard;
use bench_data::spec::{FitRange, SweepSpec, command};
use bench_harness::plural::count;
use bench_runner::options::command_line::{CommandLine, Reader};
use bench_runner::options::engine::EngineKind;
use bench_runner::options::shell;
use bench_runner::{listing, text};
use serde::de::DeserializeOwned;

use super::attempts_table::AttemptsTable;
use super::receipts::RECEIPTS_FILE;
use super::versions::{IsReport, VERSION_FILE};
use super::{SESSION_FILE, SweepFolder, add_recorded_figures, removal, series_names};
use crate::engine::child::{DATA_FOLDER, LOG_FILE, STORE_FOLDER};
use crate::store::{read_runs_so_far, read_today};

/// The file that records which build and shard produced a folder's runs.
pub const ORIGIN_FILE: &str = "origin.toml";
/// The last request of an extended sweep, in folders without a stored plan. It is only read.
pub(crate) const EXTENSION_FILE: &str = "extension.toml";
/// The file that has a digest of each file of the node's source.
pub(crate) const SOURCE_FILE: &str = "source.toml";

/// The file that has the path of `--maelstrom`, for later commands on the sweep.
pub const MAELSTROM_FILE: &str = "maelstrom.toml";

/// The file that keeps the files of runs out of the user's repository.
pub(crate) const IGNORE_FILE: &str = ".gitignore";

/// The subfolder that holds one directory per run.
pub const RUNS_FOLDER: &str = "runs";

/// The subfolder of a sweep into which `confirm` writes by default.
pub const CONFIRM_FOLDER: &str = "confirm";

/// The subfolder that holds a copy of the user's node while the sweep is running.
pub(crate) const COPY_FOLDER: &str = "node-copy";

/// Returns the path of a sweep's CSV, given either the sweep's folder or one of its two tables of runs.
pub fn csv_of(path: &Path) -> PathBuf {
    if path.is_dir() {
        path.join(CSV_FILE)
    } else if is_table_of_all_runs(path) && path.with_file_name(CSV_FILE).exists() {
        path.with_file_name(CSV_FILE)
    } else {
        path.to_owned()
    }
}

fn is_table_of_all_runs(path: &Path) -> bool {
    path.ends_with(ALL_RUNS_FILE)
        && path.is_file()
        && !all_runs::is_foreign(&path.with_file_name(""))
}

/// Lists the `check-N` folders of the search in `directory`.
pub fn check_folders(directory: &Path) -> Vec<PathBuf> {
    (1..)
        .map(|number| directory.join(Check::folder_name(number)))
        .take_while(|check| {
            [SPEC_FILE, CSV_FILE, RUNS_FOLDER]
                .iter()
                .any(|name| check.join(name).exists())
        })
        .collect()
}

/// Returns the folder for one shard of the sweep in `folder`.
pub fn shard_folder(folder: &Path, shard: Shard) -> PathBuf {
    folder.join(SHARDS_FOLDER).join(shard.folder_name())
}

/// A sweep that was read from disk.
#[derive(Clone, Debug)]
pub struct StoredSweep {
    /// The path of the CSV.
    pub csv: PathBuf,
    /// The records, in the order in which the runs ended.
    pub records: Vec<RunRecord>,
    /// The contents of `sweep.toml`; `None` for a standalone CSV, or a folder written by an early version.
    pub spec: Option<SweepSpec>,
    /// The number of the CSV's last line, if that line is truncated and was ignored.
    pub torn_line: Option<usize>,
    /// How many lines of `latencies.csv` and `routes.csv` cannot be read, or be matched with their runs.
    pub unread_latencies: usize,
}

impl StoredSweep {
    /// Reads a sweep, including its latency distributions. `path` is the sweep's folder or its CSV.
    pub fn read(path: &Path) -> anyhow::Result<StoredSweep> {
        let mut recorded = StoredSweep::rows(path)?;
        let folder = recorded.csv.parent().unwrap_or(Path::new("."));
        recorded.unread_latencies = add_details(&mut recorded.records, folder);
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
        ensure!(
            csv.exists(),
            "{} has no {CSV_FILE}; name the folder of a sweep",
            path.display()
        );
        if csv.with_file_name(SPEC_FILE).exists()
            && !csv.metadata().is_ok_and(|file| file.len() > 0)
        {
            return Err(without_rows(
                &Path::new(".")
                    .join(&csv)
                    .with_file_name("")
                    .components()
                    .collect::<PathBuf>(),
            ));
        }
        let Rows {
            mut records,
            torn_line,
            ..
        } = csv_file::read(&csv)?;
        // `sweep.toml` describes only `sweep.csv`, not other CSVs in the same folder.
        let spec = match csv.file_name() {
            Some(name) if name == CSV_FILE => spec_in(csv.parent().unwrap_or(Path::new(".")))?,
            _ => None,
        };
        if let Some(spec) = &spec {
            series_names::apply(&mut records, spec);
        }
        Ok(StoredSweep {
            csv,
            records,
            spec,
            torn_line,
            unread_latencies: 0,
        })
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
        let mut seen = HashSet::new();
        // Real Maelstrom takes no seed, so only the start time tells its runs apart.
        let key = |record: &'_ RunRecord| {
            (
                record.run.clone(),
                record
                    .measured
                    .started_at
                    .filter(|_| record.run.seed.is_none()),
            )
        };
        let repeated = self
            .records
            .iter()
            .filter(|record| !seen.insert(key(record)))
            .count();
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
        let folder = SweepFolder::open(&self.csv.with_file_name(""));
        let damage = match folder.damage() {
            Some(damage) => damage.to_owned(),
            None => format!(
                "{:#}",
                super::node_files::ensure_readable(folder.root()).err()?
            )
            .trim_end()
            .to_owned(),
        };
        Some(format!(
            "{damage}; the file is left out. Restore it, or repeat the sweep"
        ))
    }
}

/// Checks that replacing the sweep in `folder` would destroy only files that a sweep wrote. `parts` are
/// subfolders with their own sweeps, such as shards, that will be removed entirely.
///
/// # Errors
/// If the folder has files that no sweep wrote. The message names up to five of them.
pub fn ensure_owned_by_sweep(folder: &Path, parts: &[PathBuf]) -> anyhow::Result<()> {
    ensure_owned_with_reports(folder, parts, |_| false)
}

/// Like [`ensure_owned_by_sweep`], but accepts the reports that `plot` has written for a part of the answer.
pub(crate) fn ensure_owned_with_reports(
    folder: &Path,
    parts: &[PathBuf],
    is_report: IsReport,
) -> anyhow::Result<()> {
    let mut others = foreign_files(folder);
    others.extend(removal::foreign_files(folder));
    others.retain(|file| !(is_report(file) && file.with_file_name(CSV_FILE).exists()));

    for part in parts {
        if [CSV_FILE, SPEC_FILE, ORIGIN_FILE]
            .iter()
            .any(|name| part.join(name).is_file())
        {
            others.extend(foreign_files_of_part(part));
        } else {
            others.push(part.clone());
        }
    }
    others.sort();
    let shown: Vec<String> = others
        .iter()
        .take(5)
        .map(|file| format!("\n  {}", file.display()))
        .collect();
    ensure!(
        others.is_empty(),
        "{} in the way that no sweep wrote:{}\nMove {}, or give another --out",
        if others.len() == 1 {
            "a file is".to_owned()
        } else {
            format!("{} files are", others.len())
        },
        shown.concat(),
        if others.len() == 1 { "it" } else { "them" }
    );
    Ok(())
}

/// Lists the files that no sweep wrote in `part`, a subfolder with a sweep of its own and without reports.
pub(crate) fn foreign_files_of_part(part: &Path) -> Vec<PathBuf> {
    let mut others = foreign_files(part);
    others.extend(
        files_in(part)
            .into_iter()
            .filter(|file| !is_named_like_ours(file)),
    );
    others
}

pub fn is_named_like_ours(file: &Path) -> bool {
    const NAMES: [&str; 19] = [
        super::local_list::FOLDER,
        ALL_RUNS_FILE,
        SESSION_FILE,
        RECEIPTS_FILE,
        VERSION_FILE,
        CSV_FILE,
        ATTEMPTS_FILE,
        SPEC_FILE,
        EXTENSION_FILE,
        ORIGIN_FILE,
        SOURCE_FILE,
        MAELSTROM_FILE,
        IGNORE_FILE,
        LATENCIES_FILE,
        ROUTES_FILE,
        CAUSES_FILE,
        TALLIES_FILE,
        RUNS_FOLDER,
        COPY_FOLDER,
    ];
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    if name == ALL_RUNS_FILE {
        return !all_runs::is_foreign(&file.with_file_name(""));
    }
    // `replace_file` may have left a temporary `.new` file.
    NAMES.contains(&name.strip_suffix(".new").unwrap_or(&name))
}

/// Lists the entries of a folder, except `.leftovers`, `.DS_Store` and the like. Empty if the folder is missing or
/// unreadable.
pub fn files_in(folder: &Path) -> Vec<PathBuf> {
    let mut entries = listing::paths(folder);
    entries.retain(|entry| !entry.ends_with(super::LEFTOVERS_FOLDER));
    entries
}

/// Returns whether `folder` has one of the files that describe a sweep.
pub(crate) fn is_described(folder: &Path) -> bool {
    [SPEC_FILE, ORIGIN_FILE, RECEIPTS_FILE]
        .iter()
        .any(|name| folder.join(name).exists())
}

/// Lists the files that replacing the sweep in `folder` would destroy, but that no sweep wrote.
fn foreign_files(folder: &Path) -> Vec<PathBuf> {
    let mut others: Vec<PathBuf> = Vec::new();
    for run in files_in(&folder.join(RUNS_FOLDER)) {
        match fs::metadata(run.join(LOG_FILE)).and_then(|log| log.modified()) {
            Ok(ended) => others.extend(
                files_in(&run)
                    .into_iter()
                    .filter(|file| is_added(file, ended)),
            ),
            Err(_) if files_in(&run).is_empty() && run.is_dir() => {}
            Err(_) => others.push(run),
        }
    }
    if !is_described(folder) && !csv_file::may_be_one(&folder.join(CSV_FILE)) {
        let tables = [CSV_FILE, LATENCIES_FILE].map(|name| folder.join(name));
        others.extend(tables.into_iter().filter(|file| file.exists()));
    }
    let attempts = folder.join(ATTEMPTS_FILE);
    if attempts.exists() && !super::replaced::is_ours(&attempts) {
        others.push(attempts);
    }
    others
}

/// Returns whether `file` was added to a run's directory after the run ended at `ended`. Older files do not
/// count, since the node may have written them.
fn is_added(file: &Path, ended: SystemTime) -> bool {
    const SLACK: Duration = Duration::from_secs(60);
    let is_known = file.file_name().is_some_and(|name| {
        [LOG_FILE, DATA_FOLDER, STORE_FOLDER]
            .iter()
            .any(|own| name == *own)
    });
    !is_known
        && file
            .symlink_metadata()
            .and_then(|file| file.modified())
            .is_ok_and(|at| at > ended + SLACK)
}

/// Reads the side tables in `folder`, and attaches their rows to `records`. Returns the number of unreadable lines.
pub(crate) fn add_details(records: &mut [RunRecord], folder: &Path) -> usize {
    let (mut stored, unread) = details::read_for(folder, records);
    for record in records.iter_mut() {
        let found = stored.remove(&record.run.identity()).unwrap_or_default();
        if record.is_ok() {
            record.measured.details = found;
        } else {
            record.measured.details.add_explanation(found);
        }
    }
    add_recorded_figures(records, folder);
    unread
}

pub fn has_rows(folder: &Path) -> bool {
    folder
        .join(CSV_FILE)
        .metadata()
        .is_ok_and(|csv| csv.len() > 0)
}

/// Returns whether anything has been measured in `directory`. The runs for the answer may precede the first row.
pub(crate) fn has_runs(directory: &Path) -> bool {
    has_rows(directory) || has_runs_of_answer(directory)
}

pub(crate) fn has_runs_of_answer(directory: &Path) -> bool {
    SweepFolder::open(directory)
        .parts_of_answer()
        .iter()
        .any(SweepFolder::has_rows)
}

/// Makes the path of a record's log relative to `out` instead of `folder`. An absolute path would leak the user's folders.
pub(crate) fn relocate_log(record: &mut RunRecord, folder: &Path, out: &Path) {
    if record.measured.log.is_empty() {
        return;
    }
    if let Ok(below) = folder.strip_prefix(out) {
        return record.prefix_log(below);
    }

    let log = resolved(folder).join(&record.measured.log);
    record.measured.log = bench_source::relative(&log, &resolved(out))
        .display()
        .to_string();
}

/// Makes `folder` absolute, and resolves its symlinks if it exists, since `..` follows the physical path.
fn resolved(folder: &Path) -> PathBuf {
    let path = Path::new(".").join(folder);
    path.canonicalize()
        .or_else(|_| std::path::absolute(&path))
        .unwrap_or(path)
}

/// Reads the records in `folder`. A sweep that was stopped before its first run ended has none.
pub fn records_in(folder: &Path) -> anyhow::Result<Vec<RunRecord>> {
    Ok(if has_rows(folder) {
        StoredSweep::read(folder)?.records
    } else {
        Vec::new()
    })
}

/// Says why the sweep in `folder` has no row, and how to get some.
fn without_rows(folder: &Path) -> anyhow::Error {
    let name = shell::path(folder);
    let runs = read_runs_so_far(folder).unwrap_or_default();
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
    let changed_files = read_today(&runs, folder).changed_files;
    if !changed_files.is_empty() {
        let files = first_names(&changed_files, 3);
        return anyhow::anyhow!(
            "{name} is unfinished: it stopped before its grid had a run. It cannot be resumed, because the node has changed ({files}){simulated}"
        );
    }

    let mut resume = command::resume(spec_in(folder).ok().flatten().as_ref(), folder);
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

/// Returns the engine of the runs already recorded in `folder`, if there are any.
pub fn engine_in(folder: &Path) -> Option<EngineKind> {
    let rows = csv_file::read(&folder.join(CSV_FILE)).ok()?;
    rows.records.first().map(|record| record.run.engine)
}

/// Reads the `sweep.toml` in `folder`. Returns `None` if the file does not exist.
pub fn spec_in(folder: &Path) -> anyhow::Result<Option<SweepSpec>> {
    read_spec(&folder.join(SPEC_FILE))
}

/// Like [`spec_in`], but returns all that the file stores, to be laid under a command's flags.
pub(crate) fn description_in(folder: &Path) -> anyhow::Result<Option<Description>> {
    let path = folder.join(SPEC_FILE);
    path.exists().then(|| Description::read(&path)).transpose()
}

/// Returns how the node of the sweep in `folder` was built, as far as that is stored.
pub(crate) fn build_in(folder: &Path) -> Build {
    Extras::read(folder).build
}

/// What `sweep.toml` stores about a sweep beside its [`SweepSpec`].
#[derive(Clone, Debug, Default)]
pub struct Extras {
    pub build: Build,
    /// `None` if no file has decided it.
    pub dates: Option<ClockDates>,
    pub(crate) fit_range: Option<FitRange>,
}

impl Extras {
    /// Reads what the sweep in `folder` has stored, if anything.
    pub fn read(folder: &Path) -> Extras {
        description_in(folder)
            .ok()
            .flatten()
            .unwrap_or_default()
            .into()
    }
}

impl From<Description> for Extras {
    fn from(description: Description) -> Extras {
        Extras {
            build: description.build,
            dates: description.file.dates,
            fit_range: description.fit_range,
        }
    }
}

/// Reads a spec that a sweep has stored. Returns `None` if the file does not exist.
pub(crate) fn read_spec(path: &Path) -> anyhow::Result<Option<SweepSpec>> {
    if !path.exists() {
        return Ok(None);
    }
    // A stored spec is complete, so the default engine and seed are never used.
    let spec = SpecFile::read(path)?.resolve(EngineKind::Embedded, 0);
    spec.map(Some)
        .with_context(|| format!("{} does not describe a sweep", path.display()))
}

/// Writes `sweep.toml` atomically. `is_whole` selects the header comment: true if the sweep runs the whole
/// grid, false if `tune` chooses runs from it.
pub(crate) fn write_spec(
    folder: &Path,
    spec: &SweepSpec,
    extras: &Extras,
    is_whole: bool,
    attempts_table: Option<&AttemptsTable>,
    node_digest: Option<&str>,
) -> anyhow::Result<()> {
    let path = folder.join(SPEC_FILE);
    let heading = if is_whole {
        format!(
            "# The values of this sweep. To repeat its runs: bench-cli sweep --spec {SPEC_FILE} --out ANOTHER-FOLDER"
        )
    } else {
        "# The values among which bench-cli tune or confirm chose the configurations to run; sweep.csv has the runs."
            .to_owned()
    };
    let date = extras.dates.unwrap_or_default().to_toml();
    let range = match extras.fit_range {
        None => String::new(),
        Some(range) => format!("fit_range = \"{range}\"\n"),
    };
    let node = node_digest
        .map(|digest| format!("node_digest = {}\n", toml::Value::from(digest)))
        .unwrap_or_default();
    let node_files = super::node_files::table_to_keep(folder, node_digest)?;
    let attempts_table = attempts_table
        .map(AttemptsTable::to_toml)
        .transpose()?
        .unwrap_or_default();
    let text = format!(
        "{heading}\n{date}{range}{node}{}{}{node_files}{attempts_table}",
        SpecFile::from(spec).to_toml()?,
        extras.build.to_toml()?
    );
    replace_file(&path, &text)?;

    // `sweep.toml` has the plan now.
    removal::remove_entry(&folder.join(EXTENSION_FILE))
}

/// Replaces the grid and the plan in `sweep.toml`, and keeps all else that the file stores.
pub(crate) fn replace_plan(folder: &Path, plan: &GridPlan) -> anyhow::Result<()> {
    let extras = description_in(folder)?.unwrap_or_default().into();
    let attempts_table = AttemptsTable::with_plan(AttemptsTable::read(folder)?, Some(plan))?;
    let node_digest = super::origin::digest_in_spec(folder);

    write_spec(
        folder,
        plan.whole(),
        &extras,
        true,
        attempts_table.as_ref(),
        node_digest.as_deref(),
    )
}

/// Removes the temporary files that a killed command has left in the folder of a sweep.
pub(super) fn remove_temporary_files(folder: &Path) {
    removal::empty_trash(folder);
    removal::empty_trash(&folder.join(RUNS_FOLDER));
    if !is_described(folder) {
        return;
    }
    for file in files_in(folder) {
        if file.extension().is_some_and(|extension| extension == "new") && is_named_like_ours(&file)
        {
            // The next write replaces a file that cannot be removed.
            let _ = fs::remove_file(file);
        }
    }
}

/// Reads a TOML file. Returns `None` if the file does not exist.
pub(crate) fn read_toml<T: DeserializeOwned>(path: &Path) -> anyhow::Result<Option<T>> {
    read_parsed(path, |text| toml::from_str(text))
}

/// Like [`read_toml`], for a file that is read again and again.
pub(crate) fn read_toml_cached<T: DeserializeOwned + Clone + 'static>(
    path: &Path,
) -> anyhow::Result<Option<T>> {
    read_parsed(path, |text| {
        bench_data::recent::parsed(text, |text| toml::from_str(text))
    })
}

fn read_parsed<T>(
    path: &Path,
    parse: fn(&str) -> Result<T, toml::de::Error>,
) -> anyhow::Result<Option<T>> {
    let text = match text::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        text => text.map_err(anyhow::Error::from),
    };
    let read = text.and_then(|text| Ok(parse(&text)?));
    read.map(Some)
        .with_context(|| format!("{} cannot be read", path.display()))
}

/// Replaces a file atomically, by writing a temporary file and renaming it.
pub fn replace_file(path: &Path, text: &str) -> anyhow::Result<()> {
    // Do not rewrite an unchanged file. Rewriting needs a temporary copy, which fails on a full disk.
    if fs::read_to_string(path).is_ok_and(|stored| stored == text) {
        return Ok(());
    }

    let mut fresh = path.as_os_str().to_owned();
    fresh.push(".new");
    let written: io::Result<()> = fs::write(&fresh, text).and_then(|()| fs::rename(&fresh, path));
    if written.is_err() {
        let _ = fs::remove_file(&fresh);
    }
    written.with_context(|| format!("cannot write {}", path.display()))
}
