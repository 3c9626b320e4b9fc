//! Executes every run of a [`SweepSpec`] on one engine. Each record is saved before the next run starts.
//!
//! ```text
//! SweepSpec ── runs ──► RunSpec … ── scheduler ──► Engine ──► Outcome ──► RunRecord ──► a line of sweep.csv
//!     └── sweep.toml in the folder                                            └──► Observer: progress
//! ```

mod checks;
pub mod extension;
pub mod folder;
pub(crate) mod guest;
mod kept_node;
pub(crate) mod ledger;
mod options;
pub mod origin;
mod prepared;
mod recorder;
pub(crate) mod replaced;
mod resume;
mod scheduler;
mod space;
mod stopping;

use std::collections::HashSet;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use bench_harness::settings::node_names;
use bench_test::options::engine::ClockKind;
use bench_test::options::engine::EngineKind;
use bench_test::runner::SIMULATOR_REVISION;
use bench_test::runner::probe;

pub use self::checks::ensure_runnable;
pub use self::folder::{CSV_FILE, RUNS_FOLDER, SHARDS_FOLDER, StoredSweep};
pub use self::kept_node::KeptNode;
pub use self::options::{Existing, Keep, MeasuredJobs, Options};
pub use self::prepared::pending_runs;
use self::prepared::{Prepared, Work};
use self::recorder::Recorder;
use self::resume::Remaining;
pub use self::resume::ended_runs;
pub(super) use self::resume::{differences, ensure_not_rebuilt, ensure_records_match, recorded};
use self::scheduler::{Job, Schedule};
pub use self::scheduler::{Jobs, Pace};
pub use self::space::{disk_warning, size_note};
use self::stopping::StoppingRule;
pub use self::stopping::{Futility, IgnoredParameter, Watch};
use crate::analysis::SweepRuns;
use crate::engine::Backend;
use crate::engine::{Engine, Execute as _, Phase};
use crate::record::RunRecord;
use crate::spec::{Names, RunSpec, SweepSpec};
use crate::supervise::process::children_cpu;
use crate::supervise::stop::Stop;

/// The work that a sweep is about to do.
#[derive(Clone, Copy, Debug)]
pub struct Plan<'a> {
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

impl Plan<'_> {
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
    Planned(&'a Plan<'a>),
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
#[doc(hidden)]
#[derive(Debug)]
pub struct Ended {
    pub sweep: SweepResult,
    pub end: End,
}

/// How a sweep ended.
#[doc(hidden)]
#[derive(Debug)]
pub enum End {
    Finished,
    /// The user stopped it.
    Interrupted,
    /// More runs would tell nothing new, and the runs so far support no recommendation.
    Futile(Futility),
}

/// Which runs of a sweep are executed.
#[doc(hidden)]
#[derive(Debug)]
pub enum Runs {
    All,
    /// All, unless the sweep turns out to be [futile](Futility).
    UnlessFutile,
    /// Only these, with their own repetition numbers and seeds.
    Chosen(Vec<RunSpec>),
}

/// The error for a directory that holds an incompatible sweep. Replacing that sweep resolves the error.
#[derive(Debug, thiserror::Error)]
#[error("{} cannot be resumed", .0.display())]
pub struct CannotResume(pub PathBuf);

/// The version of bench-cli, recorded in each row of `sweep.csv`.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The maximum number of runs in a sweep. A larger sweep is probably a typo, and would not fit in memory.
const MAX_RUNS: usize = 1_000_000;

/// Checks that a sweep can be executed, without starting anything.
///
/// # Errors
/// If the sweep has too many runs, its settings are invalid, or a required program is missing.
pub fn validate(spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    if spec.run_count() > MAX_RUNS {
        bail!("the sweep has more than {MAX_RUNS} runs; give fewer values, or --sample to choose among them");
    }
    validate_chosen(spec, options)
}

/// Like [`validate`], but without the limit on the number of runs, for use with [`run_chosen`].
pub fn validate_chosen(spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    checks::ensure_runnable(spec)?;
    Engine::new(spec.engine, &options.programs)?;
    let runs = if options.kept_node.source().is_some() { spec.outline()? } else { vec![spec.first_run()?] };
    runs.iter().try_for_each(|run| options.node_command(run).map(drop))
}

/// Estimates the average duration of one of `runs`.
pub fn expected_duration(engine: &Engine, runs: &[RunSpec]) -> Duration {
    let all: Duration = runs.iter().map(|run| engine.expected_duration(run)).sum();
    all.checked_div(u32::try_from(runs.len()).unwrap_or(u32::MAX)).unwrap_or_default()
}

/// Like [`expected_duration`], but calibrates the estimate with the measured durations of the successful runs
/// in `records` that used this engine.
pub fn measured_duration(engine: &Engine, runs: &[RunSpec], records: &[RunRecord]) -> Duration {
    let usable = || records.iter().filter(|record| record.is_ok() && record.run.engine == engine.kind());
    let measured: Duration = usable().filter_map(|record| record.duration()).sum();
    let modelled: Duration = usable().map(|record| engine.expected_duration(&record.run)).sum();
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
    spec: &SweepSpec,
    runs: &[RunSpec],
    options: &Options,
) -> anyhow::Result<Vec<(String, Option<String>)>> {
    validate(spec, options)?;
    let engine = Engine::new(spec.engine, &options.programs)?;
    let command = |job: Job| (job.name, engine.command_line(&job.run, &job.node));
    Ok(list_jobs(spec, runs.to_vec(), options)?.into_iter().map(command).collect())
}

/// Returns the spec that results from extending the sweep in `directory` with `spec`.
///
/// # Errors
/// Returns [`CannotResume`] if the existing sweep is incompatible.
pub fn extended(spec: &SweepSpec, directory: &Path) -> anyhow::Result<SweepSpec> {
    match folder::spec_in(directory)? {
        Some(there) => resume::extended(&there, spec).with_context(|| CannotResume(directory.to_owned())),
        None => Ok(spec.clone()),
    }
}

/// Executes the runs of a sweep that have not been executed yet.
///
/// # Errors
/// If a required program is missing, the directory holds an incompatible sweep ([`CannotResume`]), or results
/// cannot be written. Records that were already written are kept.
pub fn run(spec: &SweepSpec, options: &Options, observer: &mut impl Observer) -> anyhow::Result<SweepResult> {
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
    execute(spec, chosen.map_or(Runs::All, Runs::Chosen), options, observer).map(|ended| ended.sweep)
}

/// Executes those of `runs` that have not been executed yet, and returns how the sweep ended.
///
/// # Errors
/// As [`run`].
#[doc(hidden)]
pub fn execute(
    spec: &SweepSpec,
    runs: Runs,
    options: &Options,
    observer: &mut impl Observer,
) -> anyhow::Result<Ended> {
    let may_stop = matches!(runs, Runs::UnlessFutile);
    let chosen = if let Runs::Chosen(runs) = runs { Some(runs) } else { None };
    let planned = match &chosen {
        Some(runs) => {
            validate_chosen(spec, options)?;
            runs.clone()
        }
        None => {
            validate(spec, options)?;
            spec.runs_of(options.shard)?
        }
    };
    let engine = Arc::new(Engine::new(spec.engine, &options.programs)?);
    // Use a single long-lived thread, since the OS ties child processes to the thread that spawned them.
    // Limit the blocking threads to one per parallel run, so that simulated runs find warm CPU caches.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .max_blocking_threads(options.jobs_of(&engine, &spec.node).most.get())
        .build()?;
    // All builds come before the first run, so that none disturbs a measurement.
    let pending = pending_of_source(&planned, options);
    let built = options.kept_node.build(&pending);
    if built.is_ok() && options.kept_node.source().is_some() && spec.backend().clock() == ClockKind::Real {
        let nodes: Vec<_> = pending.iter().filter_map(|run| options.node_command(run).ok()).collect();
        probe::warm_up(&nodes, &node_names(spec.first_run()?.settings.node_count));
    }
    let cpu_before = children_cpu();
    // Run the checks first, so that a sweep that cannot start does not remove an existing one.
    if options.preflight || built.is_err() {
        let checked = built.and_then(|()| runtime.block_on(checks::check(spec, &pending, &engine, options)));
        // Ctrl-C also ends the programs that the checks start, which says nothing about those.
        if checked.is_err() && runtime.block_on(is_stopping(options)) {
            let sweep = SweepResult {
                spec: spec.clone(),
                records: Vec::new(),
                planned: planned.len(),
                stopped: true,
            };
            return Ok(Ended { sweep, end: End::Interrupted });
        }
        for note in checked? {
            observer.on(Event::Noted(&note.to_string()))?;
        }
    }
    // On the embedded engine, the preflight checks start exactly one node. The CPU time that they used is
    // therefore the cost of starting a node.
    let start_cost = children_cpu() - cpu_before;
    let prepared = Prepared::open(spec, chosen, options)?;
    runtime.block_on(prepared.run(engine, start_cost, may_stop, options, observer))
}

/// Returns the `planned` runs, but of a source only those that are not done, since each of the others costs a build.
fn pending_of_source(planned: &[RunSpec], options: &Options) -> Vec<RunSpec> {
    if options.kept_node.source().is_none() || options.existing == Existing::Replace {
        return planned.to_vec();
    }
    let records = folder::records_in(&options.directory).unwrap_or_default();
    resume::remaining(planned.to_vec(), &records, options.existing == Existing::RetryFailed).runs
}

/// Returns whether a stop is requested, allowing for a signal that a child has handled sooner than this process.
async fn is_stopping(options: &Options) -> bool {
    tokio::time::sleep(Duration::from_millis(50)).await;
    options.stop.current() != Stop::No
}

impl Prepared {
    async fn run(
        mut self,
        engine: Arc<Engine>,
        start_cost: Duration,
        may_stop: bool,
        options: &Options,
        observer: &mut impl Observer,
    ) -> anyhow::Result<Ended> {
        let Work { spec, remaining: Remaining { runs, tried, done }, planned, .. } = self.work;
        let jobs = options.jobs_of(&engine, &spec.node);
        let too_large = disk_warning(&runs, options);
        let unsized_runs = if too_large.is_some() { 0 } else { runs.len() };
        self.warnings.extend(too_large);
        self.warnings.iter().try_for_each(|warning| observer.on(Event::Warned(warning)))?;
        observer.on(Event::Planned(&Plan {
            directory: &options.directory,
            runs: runs.len(),
            done,
            jobs,
            expected: options.interval(&engine, &runs, measured_duration(&engine, &runs, &self.records)),
            replaced: options.existing == Existing::Replace,
        }))?;
        let list = list_jobs(&spec, runs, options)?;
        let mut recorder = Recorder {
            engine_version: match spec.backend() {
                Backend::Runner(ClockKind::Simulated) => {
                    format!("{}+sim{SIMULATOR_REVISION}", engine.version())
                }
                _ => engine.version().to_owned(),
            },
            latencies: self.latencies,
            csv: &mut self.csv,
            options,
            tried,
            unsized_runs,
            records: self.records,
            rule: may_stop.then(|| StoppingRule::new(&spec, options)),
            futility: None,
            saved: HashSet::new(),
            observer,
        };
        let Options { deadline, latest_start, .. } = *options;
        let schedule = Schedule {
            pacing: options.pacing(&engine, &spec.node),
            start_cost,
            deadline,
            latest_start,
            guest: options.measured_jobs.guest(),
        };
        let ended = scheduler::execute(&engine, &list, &schedule, options.stop.clone(), &mut recorder).await;
        recorder.observer.on(Event::Ended)?;
        let Recorder { records, futility, .. } = recorder;
        self.csv.sync()?;
        let pacing = ended?;
        if self.is_whole || records.iter().any(|record| record.measured.attempts > 1) {
            let mut runs = SweepRuns::read_folder(&options.directory, Some(&spec), &records);
            runs.gaps.may_lack_answer &= done > 0;
            ledger::write(&options.directory, &runs)?;
        }
        if spec.backend().clock() == ClockKind::Real {
            options.measured_jobs.set(pacing);
        }
        let stopped = options.stop.current() != Stop::No;
        let end = if stopped { End::Interrupted } else { futility.map_or(End::Finished, End::Futile) };
        Ok(Ended { sweep: SweepResult { spec, records, planned, stopped }, end })
    }
}

/// Turns each run into a [`Job`] by adding its node command, name and directory.
fn list_jobs(spec: &SweepSpec, runs: Vec<RunSpec>, options: &Options) -> anyhow::Result<Vec<Job>> {
    // Derive names from the whole sweep, so that they do not depend on which runs are pending.
    let names = Names::among(&spec.outline()?);
    let start_date = options.start_date();
    let job = |run: RunSpec| {
        let mut node = options.node_command(&run)?;
        if run.engine == EngineKind::Simulated {
            start_date.apply_to(&mut node);
        }
        Ok(Job {
            node,
            name: names.run(&run),
            directory: options.directory.join(RUNS_FOLDER).join(names.directory(&run)),
            run,
        })
    };
    runs.into_iter().map(job).collect()
}
