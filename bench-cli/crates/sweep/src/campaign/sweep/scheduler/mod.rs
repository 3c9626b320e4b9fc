//! Executes runs in parallel, and hands each result on before it starts the next run.
//!
//! It knows no file format and no terminal: [`Events`] does what is to be done with results.

mod jobs;

use std::collections::{HashMap, VecDeque};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fs, io};

use anyhow::{Context as _, bail};
use bench_harness::settings::{NodeCommand, Settings};
use bench_test::parallel::cores;
use bench_test::runner::lateness::is_late;
use tokio::sync::mpsc;
use tokio::task::{Id, JoinError, JoinSet};

use self::jobs::affordable;
pub use self::jobs::{Jobs, Pace};
use super::Event;
use crate::engine::{Backend, EngineResult, Execute, Interrupted, Phase, Progress, RunRequest};
use crate::preflight::machine;
use crate::record::{Outcome, Status};
use crate::spec::RunSpec;
use crate::supervise::process::children_cpu;
use crate::supervise::stop::{Stop, StopSignal};

/// How often a run is tried that something other than its node breaks. What a node did is a result, and is
/// never tried again in the hope of a better one. A run that others may have disturbed is tried twice.
const MAX_ATTEMPTS: u32 = 3;

/// A run that ended, and when it ran.
#[derive(Clone, Debug)]
pub(super) struct Completed {
    /// What the engine gave back.
    pub finished: EngineResult,
    /// The wall-clock time of its start.
    pub started_at: jiff::Timestamp,
    /// How long it took.
    pub duration: Duration,
    /// How often it was tried.
    pub attempts: u32,
    /// Whether the machine was too busy to deliver its messages in time.
    pub is_late: bool,
}

/// A run that is to be executed.
#[derive(Clone, Debug)]
pub(super) struct Job {
    /// The run.
    pub run: RunSpec,
    /// What to start as a node.
    pub node: NodeCommand,
    /// Its name, unique in the sweep.
    pub name: String,
    /// Its directory, empty when it starts.
    pub directory: PathBuf,
}

/// What is to be done as jobs go. Jobs are named by their place in the list.
pub(super) trait Events {
    /// Anything but the end of a run has happened.
    ///
    /// # Errors
    /// If the sweep should end.
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()>;

    /// The node to start for a run that begins.
    ///
    /// # Errors
    /// If it is not the node any more with which the sweep began; the sweep ends then.
    fn node(&mut self, index: usize, job: &Job) -> anyhow::Result<NodeCommand>;

    /// Whether all nodes of a run that has ended were of one build. If not, the run is repeated.
    fn is_of_one_build(&mut self, index: usize, is_ok: bool) -> bool;

    /// The run has ended. The next one starts when this returns.
    ///
    /// # Errors
    /// If its result cannot be kept; the sweep ends then.
    fn completed(&mut self, index: usize, job: &Job, completed: &Completed) -> anyhow::Result<()>;
}

/// How runs are executed.
#[derive(Clone, Debug)]
pub(super) struct Schedule {
    /// How many runs execute in parallel at first.
    pub jobs: Jobs,
    /// The processor time that one node takes to start, which does not count as the cost of a run.
    pub start_cost: Duration,
    /// When a run is given up; `None` to derive it from its settings.
    pub deadline: Option<Duration>,
    /// The time after which no run starts, if there is one.
    pub latest_start: Option<Instant>,
}

/// Executes `jobs` in order. Runs that may come out differently follow when all others have ended, with a
/// quarter as many in parallel. Returns when all have ended, or when those that ran have stopped after
/// `stop`: how many could execute in parallel.
///
/// # Errors
/// If a run's directory cannot be made or its result not be kept. Runs that are still going are killed.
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
        while scheduler.has_room() {
            let Some(index) = scheduler.queue.pop_front() else { break };
            scheduler.start(index, &jobs[index], events)?;
        }
        tokio::select! {
            biased;
            Some((index, phase)) = phases.recv() => events.on(Event::Entered(index, phase))?,
            ended = scheduler.tasks.join_next_with_id() => match ended {
                Some(ended) => scheduler.ended(ended, jobs, events)?,
                None if scheduler.again.is_empty() || !scheduler.has_room() => return Ok(scheduler.jobs),
                None => scheduler.start_over(events)?,
            }
        }
    }
}

/// The runs that are going.
struct Scheduler<'a, E> {
    engine: Arc<E>,
    schedule: &'a Schedule,
    stop: StopSignal,
    phases: mpsc::UnboundedSender<(usize, Phase)>,
    tasks: JoinSet<Result<EngineResult, Interrupted>>,
    running: HashMap<Id, Started>,
    jobs: Jobs,
    /// How often all runs have ended, and some were repeated.
    pass: u32,
    queue: VecDeque<usize>,
    /// Runs to repeat in the next pass.
    again: VecDeque<usize>,
    /// How often each run was started.
    attempts: Vec<u32>,
    /// What children had used before a run that is alone.
    cpu_before: Duration,
}

impl<E: Execute> Scheduler<'_, E> {
    /// How many runs may execute in parallel for the moment.
    fn limit(&self) -> NonZeroUsize {
        let jobs = self.jobs.now.map_or(1, NonZeroUsize::get);
        NonZeroUsize::new(jobs >> (2 * self.pass)).unwrap_or(NonZeroUsize::MIN)
    }

    fn has_room(&self) -> bool {
        self.tasks.len() < self.limit().get()
            && self.stop.current() == Stop::No
            && self.schedule.latest_start.is_none_or(|latest| Instant::now() <= latest)
    }

    /// Queues the runs that are to be repeated.
    fn start_over(&mut self, events: &mut impl Events) -> anyhow::Result<()> {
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
        let started = Started { index, at: jiff::Timestamp::now(), clock: Instant::now() };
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
            // A defect of this program should cost one run, not the night's sweep.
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
        let is_late = finished.timer_p99.is_some_and(|late| is_late(late, job.run.settings.latency.mean));
        let is_mixed = !events.is_of_one_build(started.index, status == Status::Ok);
        // Runs that execute in parallel disturb each other.
        let may_be_better =
            attempts == 1 && self.limit() > NonZeroUsize::MIN && (is_late || finished.is_slow_start);
        if may_be_better || (finished.outcome.is_transient() || is_mixed) && attempts < MAX_ATTEMPTS {
            log::warn!("run {} starts again after attempt {attempts}: {reason}", job.name);
            self.again.push_back(started.index);
            return events.on(Event::Abandoned(started.index));
        }
        if self.jobs.now.is_none() {
            // A run that ended early, or was repeated, says nothing about the cost of others.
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
        // Nodes use most of their CPU time while clients send operations.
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
}

/// Makes the run's directory, empty, and its request.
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
        // It becomes a working directory, in which a relative path would mean something else.
        directory: std::path::absolute(directory)?,
        deadline: schedule.deadline.unwrap_or_else(|| engine.default_deadline(run)),
    })
}

/// An older store in a run's directory could be taken for the run's own.
fn make_empty(directory: &Path) -> io::Result<()> {
    match fs::remove_dir_all(directory) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    fs::create_dir_all(directory)
}

#[cfg(test)]
mod tests;
