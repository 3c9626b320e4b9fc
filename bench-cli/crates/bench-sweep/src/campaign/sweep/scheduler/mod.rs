//! Executes runs in parallel, and delivers each result before starting the next run.
//!
//! The scheduler knows nothing about file formats or the terminal. An [`Events`] implementation handles the
//! results.

mod jobs;

use std::collections::{HashMap, VecDeque};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fs, io};

use anyhow::{Context as _, bail};
use bench_harness::settings::{Faults, NodeCommand, Settings};
use bench_test::parallel::cores;
use tokio::sync::mpsc;
use tokio::task::{Id, JoinError, JoinSet};

use self::jobs::affordable;
pub use self::jobs::{Jobs, Pace};
use super::Event;
use crate::analysis::lateness::is_late;
use crate::engine::{Backend, EngineResult, Execute, Interrupted, Phase, Progress, RunRequest};
use crate::preflight::machine;
use crate::record::{Outcome, Status};
use crate::spec::RunSpec;
use crate::supervise::process::children_cpu;
use crate::supervise::stop::{Stop, StopSignal};

/// The maximum number of attempts at a run that fails for reasons other than its node. A failure of the node
/// is a result, and is never retried. A run that parallel runs may have disturbed gets two attempts.
const MAX_ATTEMPTS: u32 = 3;

/// The result and timing of a finished run.
#[derive(Clone, Debug)]
pub(super) struct Completed {
    pub finished: EngineResult,
    /// The wall-clock time at which the last attempt started.
    pub started_at: jiff::Timestamp,
    /// The duration of the last attempt.
    pub duration: Duration,
    /// The number of attempts, including the last.
    pub attempts: u32,
    /// Whether the machine was too busy to deliver the run's messages on time.
    pub is_late: bool,
}

/// A run that is to be executed.
#[derive(Clone, Debug)]
pub(super) struct Job {
    pub run: RunSpec,
    /// The command that starts a node.
    pub node: NodeCommand,
    /// The run's name, unique within the sweep.
    pub name: String,
    /// The run's directory, which is emptied before each attempt.
    pub directory: PathBuf,
}

/// Callbacks from the scheduler. Jobs are identified by their index in the job list.
pub(super) trait Events {
    /// Handles any event other than a completed run. Returning an error aborts the sweep.
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()>;

    /// Returns the node command for a run that is about to start.
    ///
    /// # Errors
    /// If the node has changed since the sweep began. This aborts the sweep.
    fn node(&mut self, index: usize, job: &Job) -> anyhow::Result<NodeCommand>;

    /// Returns whether all nodes of a finished run came from one build. If not, the run is repeated.
    fn is_of_one_build(&mut self, index: usize, is_ok: bool) -> bool;

    /// Handles a finished run. No new run starts until this returns.
    ///
    /// # Errors
    /// If the result cannot be saved. This aborts the sweep.
    fn completed(&mut self, index: usize, job: &Job, completed: &Completed) -> anyhow::Result<()>;

    /// Returns whether the remaining runs, including the active ones, should be abandoned.
    fn is_futile(&self) -> bool {
        false
    }
}

/// The parallelism and time limits for executing runs.
#[derive(Clone, Debug)]
pub(super) struct Schedule {
    /// How many runs execute in parallel at first.
    pub jobs: Jobs,
    /// The CPU time needed to start one node, which is subtracted from the measured cost of a run.
    pub start_cost: Duration,
    /// The time after which a run is killed; `None` to derive it from the run's settings.
    pub deadline: Option<Duration>,
    /// The time after which no run starts, if there is one.
    pub latest_start: Option<Instant>,
    /// Whether the next run starts while one waits for its final reads.
    pub overlaps: bool,
}

/// Executes `jobs` in order, until all have ended or `stop` is signalled. Retries are deferred to a later
/// pass, with a quarter of the parallelism. Returns the number of parallel runs chosen in the first pass.
///
/// # Errors
/// If a run's directory cannot be created, or its result cannot be saved. Active runs are then killed.
pub(super) async fn execute<E: Execute>(
    engine: &Arc<E>,
    jobs: &[Job],
    schedule: &Schedule,
    stop: StopSignal,
    events: &mut impl Events,
) -> anyhow::Result<Jobs> {
    let (sender, mut phases) = mpsc::unbounded_channel();
    let mut scheduler = Scheduler {
        engine: engine.clone(),
        schedule,
        stop,
        phases: sender,
        tasks: JoinSet::new(),
        running: HashMap::new(),
        jobs: schedule.jobs,
        pass: 0,
        queue: (0..jobs.len()).collect(),
        again: VecDeque::new(),
        attempts: vec![0; jobs.len()],
        cpu_before: children_cpu(),
    };
    loop {
        if events.is_futile() {
            scheduler.tasks.shutdown().await;
            scheduler.running.values().try_for_each(|run| events.on(Event::Abandoned(run.index)))?;
            return Ok(scheduler.jobs);
        }
        while scheduler.has_room() {
            let Some(index) = scheduler.queue.pop_front() else { break };
            scheduler.start(index, &jobs[index], events)?;
        }
        tokio::select! {
            biased;
            Some((index, phase)) = phases.recv() => {
                scheduler.entered(index, phase, &jobs[index]);
                events.on(Event::Entered(index, phase))?;
            }
            ended = scheduler.tasks.join_next_with_id() => match ended {
                Some(ended) => scheduler.ended(ended, jobs, events)?,
                None if scheduler.again.is_empty() || !scheduler.has_room() => return Ok(scheduler.jobs),
                None => scheduler.start_next_pass(events)?,
            }
        }
    }
}

/// The queued and active runs of one call to [`execute`].
struct Scheduler<'a, E> {
    engine: Arc<E>,
    schedule: &'a Schedule,
    stop: StopSignal,
    phases: mpsc::UnboundedSender<(usize, Phase)>,
    tasks: JoinSet<Result<EngineResult, Interrupted>>,
    running: HashMap<Id, Started>,
    jobs: Jobs,
    /// The number of the current pass: 0 for first attempts, and higher for retries.
    pass: u32,
    queue: VecDeque<usize>,
    /// Runs to repeat in the next pass.
    again: VecDeque<usize>,
    /// How often each run was started.
    attempts: Vec<u32>,
    /// The total CPU time of child processes so far, sampled before the run whose CPU usage is measured.
    cpu_before: Duration,
}

impl<E: Execute> Scheduler<'_, E> {
    /// Returns the current limit on parallel runs. Each retry pass divides the limit by four.
    fn limit(&self) -> NonZeroUsize {
        let jobs = self.jobs.now.map_or(1, NonZeroUsize::get);
        NonZeroUsize::new(jobs >> (2 * self.pass)).unwrap_or(NonZeroUsize::MIN)
    }

    fn has_room(&self) -> bool {
        // Only one run may linger, which bounds the memory.
        let lingering = usize::from(self.running.values().any(|run| run.is_lingering));
        self.tasks.len() < self.limit().get() + lingering
            && self.running.values().filter(|run| !run.is_lingering).count() < self.limit().get()
            && self.stop.current() == Stop::No
            && self.schedule.latest_start.is_none_or(|latest| Instant::now() <= latest)
    }

    /// Lets the next run start once a run has invoked its last operation. After faults, the nodes still have work to do.
    fn entered(&mut self, index: usize, phase: Phase, job: &Job) {
        let is_over = matches!(phase, Phase::Recovery | Phase::Checking)
            && job.run.settings.nemesis.faults == Faults::default();
        for run in self.running.values_mut().filter(|run| run.index == index) {
            run.is_lingering = is_over && self.schedule.overlaps && self.pass == 0;
        }
    }

    /// Starts a new pass over the runs that need repeating.
    fn start_next_pass(&mut self, events: &mut impl Events) -> anyhow::Result<()> {
        self.queue = std::mem::take(&mut self.again);
        let before = self.limit();
        self.pass += 1;
        if self.limit() < before {
            events.on(Event::Paced(self.limit(), Pace::Repeated(self.queue.len())))
        } else {
            Ok(())
        }
    }

    fn start(&mut self, index: usize, job: &Job, events: &mut impl Events) -> anyhow::Result<()> {
        let node = events.node(index, job)?;
        let request = prepare(job, node, self.schedule, self.engine.as_ref())?;
        log::info!("run {} starts", job.name);
        self.attempts[index] += 1;
        events.on(Event::Started(index, &job.name))?;
        let (engine, stop) = (self.engine.clone(), self.stop.clone());
        let progress = Progress::new(index, self.phases.clone());
        let task = self.tasks.spawn(async move { engine.run(request, progress, stop).await });
        self.running.values_mut().for_each(|run| run.has_overlapped |= run.is_lingering);
        let has_overlapped = self.running.values().any(|run| run.is_lingering);
        let started = Started {
            index,
            at: jiff::Timestamp::now(),
            clock: Instant::now(),
            is_lingering: false,
            has_overlapped,
        };
        self.running.insert(task.id(), started);
        Ok(())
    }

    fn ended(
        &mut self,
        ended: Result<(Id, Result<EngineResult, Interrupted>), JoinError>,
        jobs: &[Job],
        events: &mut impl Events,
    ) -> anyhow::Result<()> {
        let (id, ended) = match ended {
            Ok(ended) => ended,
            // Record a panic in bench-cli as one failed run, so that it does not abort a long sweep.
            Err(error) => {
                let reason = format!("bench-cli itself failed: {error}");
                (error.id(), Ok(Outcome::failed(Status::Crashed, reason).into()))
            }
        };
        let started = self.running.remove(&id).expect("every task was entered when it was spawned");
        let (job, attempts) = (&jobs[started.index], self.attempts[started.index]);
        let Ok(finished) = ended else {
            log::info!("run {} was stopped", job.name);
            return events.on(Event::Abandoned(started.index));
        };
        let (status, reason) = (finished.outcome.status(), finished.outcome.reason());
        log::info!("run {} has ended, attempts: {attempts}, {status} {reason}", job.name);
        if status != Status::Ok
            && Backend::new(self.engine.kind(), &job.run.node).spawns_process()
            && machine::is_full(&job.directory)
        {
            bail!("{} has no space left; free some", job.directory.display());
        }
        let is_late = finished.timer_p99.is_some_and(|p99| is_late(&job.run, p99));
        let is_mixed = !events.is_of_one_build(started.index, status == Status::Ok);
        // Parallel runs may have delayed this one, so retry it once with less parallelism. Lateness excuses no failure.
        let was_delayed = is_late && status == Status::Ok || finished.is_slow_start;
        let was_disturbed =
            attempts == 1 && (self.limit() > NonZeroUsize::MIN || started.has_overlapped) && was_delayed;
        if was_disturbed || (finished.outcome.is_transient() || is_mixed) && attempts < MAX_ATTEMPTS {
            log::warn!("run {} starts again after attempt {attempts}: {reason}", job.name);
            self.again.push_back(started.index);
            return events.on(Event::Abandoned(started.index));
        }
        if self.jobs.now.is_none() {
            // A run that ended early or was retried does not show the typical CPU cost.
            let was_whole =
                matches!(status, Status::Ok | Status::Invalid | Status::Unknown | Status::LostValues);
            if was_whole && attempts == 1 {
                self.measure_cost(job, events)?;
            }
            self.cpu_before = children_cpu();
        }
        let duration = started.clock.elapsed();
        let completed = Completed { finished, started_at: started.at, duration, attempts, is_late };
        events.completed(started.index, job, &completed)
    }

    /// Decides how many runs execute in parallel, from the CPU time of the first one.
    fn measure_cost(&mut self, job: &Job, events: &mut impl Events) -> anyhow::Result<()> {
        let Settings { node_count, time_limit, .. } = job.run.settings;
        let starts = self.schedule.start_cost * u32::try_from(node_count).unwrap_or(u32::MAX);
        let used = (children_cpu() - self.cpu_before).saturating_sub(starts);
        // Divide by the time limit rather than the whole duration of the run, because nodes use most of their
        // CPU time while clients send operations.
        let cost = used.as_secs_f64() / time_limit.as_secs_f64();
        let chosen = affordable(cost, cores().get() as f64, self.jobs.most);
        self.jobs = Jobs { most: chosen, now: Some(chosen) };
        events.on(Event::Paced(chosen, Pace::Cost(cost)))
    }
}

struct Started {
    index: usize,
    at: jiff::Timestamp,
    clock: Instant,
    /// Whether the run has ended its operations, and no longer counts against the limit.
    is_lingering: bool,
    has_overlapped: bool,
}

/// Creates an empty directory for the run if it needs one, and builds the request for the engine.
fn prepare(
    job: &Job,
    node: NodeCommand,
    schedule: &Schedule,
    engine: &impl Execute,
) -> anyhow::Result<RunRequest> {
    let Job { run, directory, .. } = job;
    if Backend::new(engine.kind(), &run.node).spawns_process() {
        make_empty(directory)
            .with_context(|| format!("cannot make the run's directory {}", directory.display()))?;
    }
    Ok(RunRequest {
        run: run.clone(),
        node,
        // The run changes its working directory, so a relative path would be wrong.
        directory: std::path::absolute(directory)?,
        deadline: schedule.deadline.unwrap_or_else(|| engine.default_deadline(run)),
    })
}

/// Creates or empties a directory, so that old result files are not mistaken for those of the new run.
fn make_empty(directory: &Path) -> io::Result<()> {
    match fs::remove_dir_all(directory) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    fs::create_dir_all(directory)
}

#[cfg(test)]
mod tests;
