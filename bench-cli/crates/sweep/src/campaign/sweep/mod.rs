//! A sweep: every run of a [`SweepSpec`] executed by one engine, each record on disk before the next run
//! starts.
//!
//! ```text
//! SweepSpec ── runs ──► RunSpec … ── scheduler ──► Engine ──► Outcome ──► RunRecord ──► a line of sweep.csv
//!     └── sweep.toml in the folder                                            └──► Observer: progress
//! ```

mod checks;
pub mod folder;
mod kept_node;
mod options;
pub mod origin;
mod prepared;
mod recorder;
mod resume;
mod scheduler;

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use bench_test::options::engine::ClockKind;

pub use self::checks::ensure_runnable;
pub use self::folder::{CSV_FILE, RUNS_FOLDER, SHARDS_FOLDER, StoredSweep};
pub use self::kept_node::KeptNode;
pub use self::options::{Existing, Keep, MeasuredJobs, Options};
pub use self::prepared::left;
use self::prepared::{Prepared, Work};
use self::recorder::Recorder;
use self::resume::Remaining;
pub use self::resume::ended_runs;
pub(super) use self::resume::{differences, recorded, refuse_other_records, refuse_rebuilt};
use self::scheduler::{Job, Schedule};
pub use self::scheduler::{Jobs, Pace};
use crate::engine::{Engine, Phase};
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
    /// How many runs an earlier sweep has executed.
    pub done: usize,
    /// How many runs execute in parallel.
    pub jobs: Jobs,
    /// About how long one run takes.
    pub expected: Duration,
    /// Whether an earlier sweep in the same folder was removed.
    pub replaced: bool,
}

impl Plan<'_> {
    /// About how long all runs take.
    pub fn duration(&self) -> Duration {
        self.jobs.duration(self.runs, self.expected)
    }
}

/// What happens in a sweep. Runs are known by their place among those that are to be done.
#[derive(Debug)]
pub enum Event<'a> {
    /// Something that is good to know, such as what the checks before the first run found.
    Noted(&'a str),
    /// Something may be wrong.
    Warned(&'a str),
    /// The sweep is ready to start. It does not if the observer fails.
    Planned(&'a Plan<'a>),
    /// A run begins.
    Started(usize, &'a str),
    /// A run has entered a phase.
    Entered(usize, Phase),
    /// From now on so many runs execute in parallel.
    Paced(NonZeroUsize, Pace),
    /// A run has ended, and its record is on disk.
    Completed(usize, &'a RunRecord),
    /// A run has no record: it was stopped on request, or starts again later.
    Abandoned(usize),
    /// No further run begins or ends.
    Ended,
}

/// Follows a sweep.
pub trait Observer {
    /// Something has happened.
    ///
    /// # Errors
    /// If the sweep should end.
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()>;
}

/// Ignores every event.
impl Observer for () {
    fn on(&mut self, _: Event<'_>) -> anyhow::Result<()> {
        Ok(())
    }
}

/// A sweep that has ended.
#[derive(Clone, Debug)]
pub struct SweepResult {
    /// Its description, as it is in its folder.
    pub spec: SweepSpec,
    /// The records in its CSV, those of earlier runs included.
    pub records: Vec<RunRecord>,
    /// How many runs were asked for.
    pub planned: usize,
    /// Whether it was stopped before all were done.
    pub stopped: bool,
}

/// The sweep in a directory is another one; replacing it helps.
#[derive(Debug, thiserror::Error)]
#[error("{} cannot be resumed", .0.display())]
pub struct CannotResume(pub PathBuf);

/// The version of bench-cli, which `sweep.csv` has for each run.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The most runs of a sweep. A larger one is a typing error, and would not fit into memory.
const MOST_RUNS: usize = 1_000_000;

/// Checks that a sweep can be executed, before other work that takes long.
///
/// # Errors
/// If it has far too many runs, or something that it needs does not exist.
pub fn validate(spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    if spec.run_count() > MOST_RUNS {
        bail!(
            "the sweep has more than {MOST_RUNS} runs; give fewer values, or --sample to choose among them"
        );
    }
    validate_chosen(spec, options)
}

/// The same for a sweep of which only some runs are chosen.
///
/// # Errors
/// If something that it needs does not exist.
pub fn validate_chosen(spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    checks::ensure_runnable(spec)?;
    Engine::new(spec.engine, &options.programs)?;
    options.programs.node_command(&spec.first_run()?).map(drop)
}

/// About how long one of these runs takes on average.
pub fn expected_duration(engine: &Engine, runs: &[RunSpec]) -> Duration {
    let all: Duration = runs.iter().map(|run| engine.expected_duration(run)).sum();
    all.checked_div(u32::try_from(runs.len()).unwrap_or(u32::MAX)).unwrap_or_default()
}

/// The commands that a sweep would execute for some of its runs; `None` for those without a process.
///
/// # Errors
/// If something that it needs does not exist.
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

/// The description of the sweep in `directory`, extended by `spec`.
///
/// # Errors
/// If the sweep there is another one ([`CannotResume`]).
pub fn extended(spec: &SweepSpec, directory: &Path) -> anyhow::Result<SweepSpec> {
    match folder::spec_in(directory)? {
        Some(there) => resume::extended(&there, spec).with_context(|| CannotResume(directory.to_owned())),
        None => Ok(spec.clone()),
    }
}

/// Executes the runs of a sweep that have not been executed yet.
///
/// # Errors
/// If something that it needs does not exist, what is in the directory is of another sweep
/// ([`CannotResume`]), or results cannot be written. The records that were written before are safe.
pub fn run(spec: &SweepSpec, options: &Options, observer: &mut impl Observer) -> anyhow::Result<SweepResult> {
    run_chosen(spec, None, options, observer)
}

/// The same for runs that were `chosen` from the sweep's grid, if any were, each with its repetition and
/// seed. The description in the folder names all values among which they were chosen.
///
/// # Errors
/// As [`run`].
pub fn run_chosen(
    spec: &SweepSpec,
    chosen: Option<Vec<RunSpec>>,
    options: &Options,
    observer: &mut impl Observer,
) -> anyhow::Result<SweepResult> {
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
    // One thread, which lives as long as the process: the system ties child processes to their thread. Those
    // of simulated runs are as few as the runs at a time, so that each finds its memory in the caches.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .max_blocking_threads(options.jobs_of(&engine, &spec.node).most.get())
        .build()?;
    let cpu_before = children_cpu();
    // Checked first, so that no sweep is removed that cannot be replaced.
    if options.preflight {
        for note in runtime.block_on(checks::check(spec, &planned, &engine, options))? {
            observer.on(Event::Noted(&note.to_string()))?;
        }
    }
    // Of the embedded runner, the checks start nothing but one node.
    let start_cost = children_cpu() - cpu_before;
    let prepared = Prepared::open(spec, chosen, options)?;
    runtime.block_on(prepared.run(engine, start_cost, options, observer))
}

impl Prepared {
    async fn run(
        mut self,
        engine: Arc<Engine>,
        start_cost: Duration,
        options: &Options,
        observer: &mut impl Observer,
    ) -> anyhow::Result<SweepResult> {
        let Work { spec, remaining: Remaining { runs, tried, done }, planned, .. } = self.work;
        let jobs = options.jobs_of(&engine, &spec.node);
        self.warnings.iter().try_for_each(|warning| observer.on(Event::Warned(warning)))?;
        observer.on(Event::Planned(&Plan {
            directory: &options.directory,
            runs: runs.len(),
            done,
            jobs,
            expected: expected_duration(&engine, &runs),
            replaced: options.existing == Existing::Replace,
        }))?;
        let list = list_jobs(&spec, runs, options)?;
        let mut recorder = Recorder {
            engine_version: engine.version().to_owned(),
            latencies: self.latencies,
            csv: &mut self.csv,
            options,
            tried,
            records: self.records,
            observer,
        };
        let Options { deadline, latest_start, .. } = *options;
        let schedule = Schedule { jobs, start_cost, deadline, latest_start };
        let ended = scheduler::execute(&engine, &list, &schedule, options.stop.clone(), &mut recorder).await;
        recorder.observer.on(Event::Ended)?;
        let records = recorder.records;
        self.csv.sync()?;
        let jobs = ended?;
        if spec.backend().clock() == ClockKind::Real {
            options.measured_jobs.set(jobs);
        }
        let stopped = options.stop.current() != Stop::No;
        Ok(SweepResult { spec, records, planned, stopped })
    }
}

/// The runs with all that is needed to execute them.
fn list_jobs(spec: &SweepSpec, runs: Vec<RunSpec>, options: &Options) -> anyhow::Result<Vec<Job>> {
    // Names come from the whole sweep, so they do not depend on the runs that are left.
    let names = Names::among(&spec.outline()?);
    let job = |run: RunSpec| {
        Ok(Job {
            node: options.programs.node_command(&run)?,
            name: names.run(&run),
            directory: options.directory.join(RUNS_FOLDER).join(names.directory(&run)),
            run,
        })
    };
    runs.into_iter().map(job).collect()
}
