//! Executes every run of a [`SweepSpec`] on one engine. Each record is saved before the next run starts.
//!
//! ```text
//! SweepSpec ── runs ──► RunSpec … ── scheduler ──► Engine ──► Outcome ──► RunRecord ──► a line of sweep.csv
//!     └── sweep.toml in the folder                                            └──► Observer: progress
//! ```

mod behaviour;
mod checks;
mod cost_cache;
mod file_tracker;
mod kept_node;
mod observed_node;
mod open_folder;
mod options;
mod pending_runs;
mod pinned_node;
mod recorder;
mod same_node;
mod scheduler;
mod siblings;
mod space;
mod stopping;
mod stored_run;
mod trial;
pub mod version_switch;
pub(crate) mod wave_folders;
mod witness;

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, bail};
use bench_data::record::RunRecord;
use bench_data::spec::{MAX_RUNS, Names, RunSpec, SweepSpec};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::start_date::StartDate;

pub use self::checks::ensure_runnable;
pub(crate) use self::checks::{PreflightError, ensure_maelstrom_works};
pub use self::kept_node::KeptNode;
pub use self::observed_node::SimulationObstacle;
pub use self::options::{Existing, Keep, MeasuredJobs, Options};
pub use self::pending_runs::pending_runs;
use self::scheduler::Job;
pub use self::scheduler::{Jobs, Pace};
pub use self::space::{disk_warning, ensure_room, size_note};
pub use self::stopping::{EarlyStop, EarlyStopWatch, IgnoredParameter};
pub(crate) use self::stopping::{Mismatch, Script};
use self::wave_folders::{FolderRuns, Preflight, Role, WaveFolders};
use crate::engine::{Engine, Execute as _, Phase};
pub use crate::store::StoredSweep;
pub use crate::store::folder;
pub use crate::store::folder::{CSV_FILE, RUNS_FOLDER, SHARDS_FOLDER};
pub(crate) use crate::store::resume::ended_runs;
use crate::store::{Session, Snapshot, attempts_table, resume};

/// The work that a sweep is about to do.
#[derive(Clone, Copy, Debug)]
pub struct PlannedWork<'a> {
    /// The output folder.
    pub directory: &'a Path,
    /// How many runs to execute.
    pub runs: usize,
    /// How many runs are already done, if the sweep is being resumed.
    pub done: usize,
    /// How many runs execute in parallel.
    pub jobs: Jobs,
    /// The estimated duration of one run.
    pub expected: Duration,
    /// Whether an earlier sweep in the same folder was removed.
    pub replaced: bool,
}

impl PlannedWork<'_> {
    /// Estimates the total duration of the pending runs.
    pub fn duration(&self) -> Duration {
        self.jobs.duration(self.runs, self.expected)
    }
}

/// A progress event of a sweep. Runs are identified by their index in the list of pending runs.
#[derive(Debug)]
pub enum Event<'a> {
    /// An informational message, such as a note from the preflight checks.
    Noted(&'a str),
    /// A warning for the user.
    Warned(&'a str),
    /// The sweep is ready to start. The observer can prevent the start by returning an error.
    Planned(&'a PlannedWork<'a>),
    /// The run with this index and name has started.
    Started(usize, &'a str),
    /// A run has entered a phase.
    Entered(usize, Phase),
    /// The number of parallel runs has changed, for the given reason.
    Paced(NonZeroUsize, Pace),
    /// A run has ended, and its record is on disk.
    Completed(usize, &'a RunRecord),
    /// A run has ended without a record, because it was stopped or will be retried.
    Abandoned(usize),
    /// The sweep is over. No more runs will start or end.
    Ended,
}

/// Receives the progress events of a sweep.
pub trait Observer {
    /// Handles an event. Returning an error aborts the sweep.
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()>;
}

/// Ignores every event.
impl Observer for () {
    fn on(&mut self, _: Event<'_>) -> anyhow::Result<()> {
        Ok(())
    }
}

/// The result of a finished or stopped sweep.
#[derive(Clone, Debug)]
pub struct SweepResult {
    /// The spec, as stored in the sweep's folder.
    pub spec: SweepSpec,
    /// All records in the CSV, including those from before the sweep was resumed.
    pub records: Vec<RunRecord>,
    /// How many runs were asked for.
    pub planned: usize,
    /// Whether the sweep was stopped early.
    pub stopped: bool,
}

/// A sweep that has ended, and how.
#[derive(Debug)]
pub struct Ended {
    pub sweep: SweepResult,
    pub end: End,
}

/// How a sweep ended.
#[derive(Debug)]
pub enum End {
    Finished,
    /// The user stopped it.
    Interrupted,
    /// More runs would tell nothing new, and the runs so far support no recommendation.
    StoppedEarly(EarlyStop),
}

/// Which runs of a sweep are executed.
#[derive(Debug)]
pub(crate) enum Runs {
    All,
    /// These runs of a grid that is wanted as a whole, unless the sweep [stops early](EarlyStop).
    Among(Vec<RunSpec>),
    /// Only these, with their own repetition numbers and seeds.
    Chosen(Vec<RunSpec>),
}

/// The error for a directory that holds an incompatible sweep. Replacing that sweep resolves the error.
#[derive(Debug, thiserror::Error)]
#[error("{} cannot be resumed", .0.display())]
pub struct CannotResume(pub PathBuf);

/// Calls `measure` in a session, and saves that even if it fails.
pub(crate) fn in_session<T>(
    stored: Snapshot,
    options: &Options,
    measure: impl FnOnce(Snapshot) -> anyhow::Result<(T, Snapshot)>,
) -> anyhow::Result<(T, Snapshot)> {
    let had_record = !stored.folder().reads_working_material();
    // With `--force` too, so that the sweep stays whole if the new one cannot start.
    let (session, stored) = Session::begin(stored)?;
    if options.existing == Existing::Replace {
        session.back_up_own_columns()?;
    }

    match measure(stored) {
        Ok((result, stored)) => Ok((result, session.save(stored)?)),
        Err(error) => {
            let is_refused = error.is::<CannotResume>() || options.existing == Existing::Replace;
            if (had_record || !is_refused)
                && let Err(unsaved) =
                    Snapshot::read(&options.directory).and_then(|stored| session.save(stored))
            {
                bench_evidence::errln!(
                    "warning: all-runs.csv is not up to date until you repeat the command: {unsaved:#}"
                );
            }
            Err(error)
        }
    }
}

/// Checks that a sweep can be executed, without starting anything.
///
/// # Errors
/// If the sweep has too many runs, its settings are invalid, or a required program is missing.
pub fn validate(spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    validate_without_engine(spec, options)?;
    Engine::new(spec.engine, &options.programs).map(drop)
}

/// Like [`validate`], for a sweep that may have no run left to make, and then needs no Maelstrom.
pub fn validate_without_engine(spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    if spec.run_count() > MAX_RUNS {
        bail!(
            "the sweep has more than {MAX_RUNS} runs; give fewer values, or --sample to choose among them, or lower --runs"
        );
    }
    validate_node(spec, options)
}

/// Like [`validate`], but without the limit on the number of runs, for use with [`run_chosen`].
pub(crate) fn validate_chosen(spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    validate_node(spec, options)?;
    Engine::new(spec.engine, &options.programs).map(drop)
}

/// Checks that the node exists, and can run with the settings of `spec`.
fn validate_node(spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    checks::ensure_runnable(spec)?;
    let runs = if options.kept_node.source().is_some() {
        spec.outline()?
    } else {
        vec![spec.first_run()?]
    };
    runs.iter()
        .try_for_each(|run| options.node_command(run).map(drop))
}

/// Estimates the average duration of one of `runs`.
pub(crate) fn expected_duration(engine: &Engine, runs: &[RunSpec]) -> Duration {
    let all: Duration = runs.iter().map(|run| engine.expected_duration(run)).sum();
    all.checked_div(u32::try_from(runs.len()).unwrap_or(u32::MAX))
        .unwrap_or_default()
}

/// Like [`expected_duration`], but calibrates the estimate with the measured durations of the successful runs
/// in `records` that used this engine.
pub fn measured_duration(engine: &Engine, runs: &[RunSpec], records: &[RunRecord]) -> Duration {
    let usable = records
        .iter()
        .filter(|record| record.is_ok() && record.run.engine == engine.kind());
    let measured: Duration = usable.clone().filter_map(|record| record.duration()).sum();
    let modelled: Duration = usable
        .map(|record| engine.expected_duration(&record.run))
        .sum();
    let expected = expected_duration(engine, runs);
    if measured.is_zero() || modelled.is_zero() {
        return expected;
    }
    expected.mul_f64(measured.div_duration_f64(modelled))
}

/// Returns the name and command line of each of `runs`. The command line is `None` if the run starts no
/// process.
///
/// # Errors
/// If [`validate`] fails.
pub fn commands(
    stored: &Snapshot,
    spec: &SweepSpec,
    runs: &[RunSpec],
    options: &Options,
) -> anyhow::Result<Vec<(String, Option<String>)>> {
    validate(spec, options)?;
    let engine = Engine::new(spec.engine, &options.programs)?;
    let command = |job: Job| (job.name, engine.command_line(&job.run, &job.node));
    let start_date = options.dates(spec, stored).current;
    Ok(list_jobs(spec, runs.to_vec(), start_date, options)?
        .into_iter()
        .map(command)
        .collect())
}

/// Returns the spec that results from extending the `stored` sweep with `spec`.
///
/// # Errors
/// Returns [`CannotResume`] if the existing sweep is incompatible.
pub fn extended(spec: &SweepSpec, stored: &Snapshot) -> anyhow::Result<SweepSpec> {
    match stored.spec()? {
        Some(earlier) => {
            resume::extended(earlier, spec).with_context(|| CannotResume(stored.path().to_owned()))
        }
        None => Ok(spec.clone()),
    }
}

/// Executes the runs of a sweep that have not been executed yet.
///
/// # Errors
/// If a required program is missing, the directory holds an incompatible sweep ([`CannotResume`]), or results
/// cannot be written. Records that were already written are kept.
pub fn run(
    spec: &SweepSpec,
    options: &Options,
    observer: &mut impl Observer,
) -> anyhow::Result<SweepResult> {
    run_chosen(spec, None, options, observer)
}

/// Like [`run`], but if `chosen` is given, executes only those runs, with their own repetition numbers and
/// seeds. The stored spec still lists the whole grid.
pub fn run_chosen(
    spec: &SweepSpec,
    chosen: Option<Vec<RunSpec>>,
    options: &Options,
    observer: &mut impl Observer,
) -> anyhow::Result<SweepResult> {
    let folder_runs = FolderRuns {
        spec: spec.clone(),
        runs: chosen.map_or(Runs::All, Runs::Chosen),
        plan_change: None,
        options: options.clone(),
        role: Role::Measurement,
        keeps_node_logs: true,
    };
    let is_whole = matches!(folder_runs.runs, Runs::All);
    let wave_folders = WaveFolders {
        main: folder_runs,
        others: Vec::new(),
    };
    let stored = Snapshot::read(&options.directory)?;
    let (Ended { sweep, .. }, stored) =
        wave_folders.execute(stored, Preflight::from_options(options), observer)?;
    if is_whole && !sweep.records.is_empty()
        || sweep
            .records
            .iter()
            .any(|record| record.measured.attempts > 1)
    {
        let mut runs = stored.runs_with_grid(Some(&sweep.spec), &sweep.records);
        runs.missing_data_mut().may_lack_answer = false;
        attempts_table::write(stored, &runs)?;
    }
    Ok(sweep)
}

/// Turns each run into a [`Job`] by adding its node command, name and directory.
fn list_jobs(
    spec: &SweepSpec,
    runs: Vec<RunSpec>,
    start_date: StartDate,
    options: &Options,
) -> anyhow::Result<Vec<Job>> {
    // Derive names from the whole sweep, so that they do not depend on which runs are pending.
    let names = Names::among(&spec.outline()?);

    let mut jobs = Vec::with_capacity(runs.len());
    for run in runs {
        let mut node = options.node_command(&run)?;
        if run.engine == EngineKind::Simulated {
            node.start_date = Some(start_date);
        }
        jobs.push(Job {
            node,
            name: names.run(&run),
            directory: options
                .directory
                .join(RUNS_FOLDER)
                .join(names.directory(&run)),
            max_messages: None,
            has_long_partition: false,
            run,
        });
    }
    Ok(jobs)
}
