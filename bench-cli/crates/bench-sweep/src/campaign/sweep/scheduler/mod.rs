//! Executes runs in parallel, and delivers each result before starting the next run.
//!
//! The scheduler knows nothing about file formats or the terminal. An [`Events`] implementation handles the
//! results.

mod feedback;
mod group_size;
mod jobs;
mod known_cost;
mod launch;
mod launch_groups;
mod memory;
mod operations;
mod overlap;
mod pacing;
mod run_end;
mod usage;

use std::collections::{HashMap, VecDeque};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bench_data::record::attempts::RetryReason;
use bench_data::spec::RunSpec;
use bench_evidence::options::node::NodeCommand;
use bench_runner::runner::hold;
use tokio::sync::mpsc;
use tokio::task::{Id, JoinSet};
use tokio::time::{sleep_until, timeout};

use self::feedback::Shortfall;
use self::group_size::NextGroup;
pub use self::jobs::{Jobs, Pace};
pub(crate) use self::known_cost::KnownCost;
use self::launch::{Hold, prepare};
use self::launch_groups::LaunchGroups;
pub(crate) use self::memory::Memory;
pub(crate) use self::overlap::Overlap;
use self::pacing::{Active, Disturbance};
pub(crate) use self::pacing::{Pacing, Start};
use super::Event;
use crate::engine::child::footprint::Footprint;
use crate::engine::{EngineResult, Execute, Phase, Progress, RunInterrupted};
use crate::supervise::process::children_cpu;
use crate::supervise::stop::{Stop, StopSignal};

/// The maximum number of attempts at a run that fails for reasons other than its node. A failure of the node counts
/// as a result. Separately, a run that concurrent runs may have disturbed is normally repeated once.
pub(super) const MAX_ATTEMPTS: u32 = 3;

/// The start and the end of a run are logged under one name, which users filter by.
const LOG_TARGET: &str = module_path!();

/// The result and timing of a finished run.
#[derive(Clone, Debug)]
pub(super) struct Completed {
    pub(crate) finished: EngineResult,
    /// The wall-clock time at which the last attempt started.
    pub(crate) started_at: jiff::Timestamp,
    /// The duration of the last attempt.
    pub(crate) duration: Duration,
    /// The number of attempts, including the last.
    pub(crate) attempts: u32,
    /// Whether the machine was too busy to deliver the run's messages on time.
    pub(crate) is_late: bool,
    /// Why the run was repeated, if this attempt replaces an earlier one that the scheduler has already reported as
    /// completed.
    pub(crate) retries: Option<RetryReason>,
}

/// A run that is to be executed.
#[derive(Clone, Debug)]
pub(super) struct Job {
    pub(crate) run: RunSpec,
    /// The command that starts a node.
    pub(crate) node: NodeCommand,
    /// The run's name, unique within the sweep.
    pub(crate) name: String,
    /// The run's directory, which is emptied before each attempt.
    pub(crate) directory: PathBuf,
    /// The number of messages at which the run is cut short.
    pub(crate) max_messages: Option<u64>,
    /// Whether the run follows a plan with a long partition, instead of drawing its operations and faults.
    pub(crate) has_long_partition: bool,
}

/// Callbacks from the scheduler. Jobs are identified by their index in the job list.
pub(super) trait Events {
    /// Handles any event other than a completed run. Returning an error aborts the sweep.
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()>;

    /// Returns the node command for a run that is about to start.
    ///
    /// # Errors
    /// If the node's program has changed since the sweep began, and there is no copy of the original. This aborts the
    /// sweep.
    fn node(&mut self, index: usize, job: &Job) -> anyhow::Result<NodeCommand>;

    /// Returns whether all nodes of a finished run came from one build. If not, the run is repeated.
    fn is_of_one_build(&mut self, index: usize, job: &Job, is_ok: bool) -> bool;

    /// Frees a run's directory for its next attempt. The files that a row names move aside.
    fn vacate_directory(&mut self, _index: usize, _job: &Job) -> anyhow::Result<()> {
        Ok(())
    }

    /// Handles an attempt that says nothing about the node, and is repeated.
    fn discarded(
        &mut self,
        index: usize,
        _: &Job,
        _: &Completed,
        _: RetryReason,
    ) -> anyhow::Result<()> {
        self.on(Event::Abandoned(index))
    }

    /// Handles a finished run, which may replace an earlier attempt. No new run starts until this returns.
    ///
    /// # Errors
    /// If the result cannot be saved. This aborts the sweep.
    fn completed(&mut self, index: usize, job: &Job, completed: &Completed) -> anyhow::Result<()>;

    /// Returns whether the remaining runs, including the active ones, should be abandoned.
    fn should_stop_early(&self) -> bool {
        false
    }

    /// Returns whether a run that has not started is still of use.
    fn is_wanted(&self, _index: usize) -> bool {
        true
    }
}

/// The parallelism and time limits for executing runs.
#[derive(Clone, Debug)]
pub(super) struct Schedule {
    /// The initial number of concurrent runs, and the rules for starting them.
    pub(crate) pacing: Pacing,
    /// The CPU time needed to start one node, which is subtracted from the measured cost of a run.
    pub(crate) start_cost: Duration,
    /// The time after which a run is killed; `None` to derive it from the run's settings.
    pub(crate) deadline: Option<Duration>,
    /// The latest time at which a run may start; `None` if there is no such limit.
    pub(crate) latest_start: Option<Instant>,
}

/// Executes `jobs` roughly in order, until all have ended or `stop` is signalled. Returns the final [`Pacing`], so
/// that the next sweep can reuse what this one has measured.
///
/// # Errors
/// If a run's directory cannot be created, or its result cannot be saved. Active runs are then killed.
pub(super) async fn execute<E: Execute>(
    engine: &Arc<E>,
    jobs: &[Job],
    schedule: &Schedule,
    stop: StopSignal,
    events: &mut impl Events,
) -> anyhow::Result<Pacing> {
    let (sender, mut phases) = mpsc::unbounded_channel();
    let mut scheduler = Scheduler {
        engine: engine.clone(),
        schedule,
        stop,
        phases: sender,
        tasks: JoinSet::new(),
        running: HashMap::new(),
        pacing: schedule.pacing.clone(),
        jobs,
        groups: LaunchGroups::new(),
        queue: (0..jobs.len()).map(|index| (index, None)).collect(),
        shortfalls: Vec::new(),
        attempts: vec![0; jobs.len()],
        cpu_before: children_cpu(),
    };
    loop {
        if events.should_stop_early() && !scheduler.is_retrying_failure_alone() {
            scheduler.tasks.shutdown().await;
            scheduler
                .running
                .values()
                .try_for_each(|run| events.on(Event::Abandoned(run.index)))?;
            return Ok(scheduler.pacing);
        }
        while let Some((index, repeats)) = scheduler.admit(events)? {
            scheduler.start(index, repeats, &jobs[index], events)?;
        }
        scheduler.release();
        let next_quiet = scheduler.next_quiet();
        tokio::select! {
            biased;
            Some((index, phase)) = phases.recv() => {
                scheduler.entered(index, phase, &jobs[index], events)?;
                events.on(Event::Entered(index, phase))?;
            }
            ended = scheduler.tasks.join_next_with_id() => match ended {
                Some(ended) => scheduler.ended(ended, events)?,
                None => return Ok(scheduler.pacing),
            },
            () = sleep_until(next_quiet.unwrap_or_else(tokio::time::Instant::now)), if next_quiet.is_some() => {
                scheduler.note_quiet_runs();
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
    tasks: JoinSet<Result<EngineResult, RunInterrupted>>,
    running: HashMap<Id, Started>,
    pacing: Pacing,
    groups: LaunchGroups<'a>,
    jobs: &'a [Job],
    /// The job index of each run that is waiting to start. A run that is being repeated also has the disturbance of
    /// its earlier attempt.
    queue: VecDeque<(usize, Option<Disturbance>)>,
    /// The runs with too few operations that wait for a run alone, which shows whether they must be repeated.
    shortfalls: Vec<Shortfall>,
    /// How often each run was started.
    attempts: Vec<u32>,
    /// The total CPU time of child processes when the last run ended.
    cpu_before: Duration,
}

impl<E: Execute> Scheduler<'_, E> {
    /// Returns whether a run that failed in parallel with other runs is being retried alone, or is next in the queue
    /// for such a retry.
    fn is_retrying_failure_alone(&self) -> bool {
        let next = self.queue.front().map(|(_, repeats)| *repeats);
        self.running
            .values()
            .map(|run| run.previous_disturbance)
            .chain(next)
            .any(|repeats| repeats == Some(Disturbance::Failed))
    }

    /// Takes the next run from the queue, if it may start now.
    fn admit(
        &mut self,
        events: &mut impl Events,
    ) -> anyhow::Result<Option<(usize, Option<Disturbance>)>> {
        while self
            .queue
            .front()
            .is_some_and(|&(index, _)| self.attempts[index] == 0 && !events.is_wanted(index))
        {
            self.queue.pop_front();
        }
        let is_open = (!self.queue.is_empty() || self.needs_run_alone())
            && self.stop.current() == Stop::No
            && self
                .schedule
                .latest_start
                .is_none_or(|latest| Instant::now() <= latest)
            && (self.running.is_empty() || !self.is_retrying_failure_alone());
        if !is_open {
            return Ok(None);
        }

        let active: Vec<Active> = self.running.values().map(|run| run.active).collect();
        let latest = self.groups.latest();
        let Some(group) = self.pacing.admit(&active, latest, self.groups.runs(latest)) else {
            return Ok(None);
        };
        if group != latest && self.needs_run_alone() {
            self.choose_run_alone(events)?;
        } else if group != latest {
            self.size_next_group(group, events)?;
        }
        Ok(self
            .queue
            .pop_front()
            .inspect(|(index, _)| self.groups.join(group, &self.jobs[*index].run)))
    }

    /// Returns the next time at which an active run becomes quiet, meaning that it no longer keeps the next launch
    /// group from starting.
    fn next_quiet(&self) -> Option<tokio::time::Instant> {
        self.running
            .values()
            .filter(|run| !run.active.is_quiet)
            .filter_map(|run| run.quiet_at)
            .min()
    }

    fn note_quiet_runs(&mut self) {
        let now = tokio::time::Instant::now();
        for run in self.running.values_mut() {
            run.active.is_quiet = run.quiet_at.is_some_and(|at| at <= now);
        }
    }

    /// Chooses the runs of the next launch group, moves them to the front of the queue, and reports a change of the
    /// group size.
    fn size_next_group(&mut self, group: usize, events: &mut impl Events) -> anyhow::Result<()> {
        /// How far to search the queue beyond the maximum group size. This limits the reordering, so that the
        /// repetitions of each parameter value stay spread over the duration of the sweep.
        const LOOKAHEAD: usize = 8;
        let next = self
            .queue
            .iter()
            .take(self.pacing.jobs.most.get() + LOOKAHEAD);
        let next: Vec<&RunSpec> = next.map(|(index, _)| &self.jobs[*index].run).collect();

        let before = self.pacing.jobs.now;
        let NextGroup { positions, limit } = self.pacing.fill_group(&next, self.running.len());
        if self.pacing.start != Start::Rolling {
            log::debug!("launch group {group} has size {}: {limit}", positions.len());
        }
        for (place, position) in positions.into_iter().enumerate() {
            if position != place {
                self.queue.make_contiguous()[place..=position].rotate_right(1);
            }
        }

        match self.pacing.cores_of(next[0]) {
            Some(cores) if self.pacing.jobs.now != before => {
                events.on(Event::Paced(self.pacing.size(), Pace::Cost(cores)))
            }
            _ => Ok(()),
        }
    }

    /// Records that a run has entered `phase`. If the run is the only active one, the time that its cluster took to
    /// launch is used to limit the size of later launch groups.
    fn entered(
        &mut self,
        index: usize,
        phase: Phase,
        job: &Job,
        events: &mut impl Events,
    ) -> anyhow::Result<()> {
        let Some(run) = self.running.values_mut().find(|run| run.index == index) else {
            return Ok(());
        };
        run.active.phase = phase;
        if let Some(wait) = self.pacing.overlap.wait_after(phase, &job.run.settings) {
            run.quiet_at = Some(tokio::time::Instant::now() + wait);
        }
        let footprint = run.take_footprint();
        let launch = run.clock.elapsed();
        if phase == Phase::Operations
            && !run.had_concurrent_runs
            && self
                .pacing
                .count_launch(launch, hold::patience(&job.run.settings))
        {
            let seconds = launch.as_secs_f64();
            let most = self.pacing.jobs.most;
            events.on(Event::Noted(&format!(
                "a cluster takes {seconds:.1} s to launch, so at most {most} run at a time"
            )))?;
        }
        footprint.map_or(Ok(()), |footprint| {
            self.count_footprint(job, &footprint, events)
        })
    }

    /// Lets the runs of a group begin, once all of them are set up.
    fn release(&mut self) {
        if self
            .running
            .values()
            .all(|run| run.active.phase != Phase::Starting)
        {
            self.running.values_mut().for_each(|run| run.hold = None);
        }
    }

    fn start(
        &mut self,
        index: usize,
        repeats: Option<Disturbance>,
        job: &Job,
        events: &mut impl Events,
    ) -> anyhow::Result<()> {
        events.vacate_directory(index, job)?;
        let node = events.node(index, job)?;
        let request = prepare(job, node, self.schedule, self.engine.as_ref())?;
        let is_only_job = self.attempts.len() == 1;
        if is_only_job && self.pacing.jobs.most.get() >= self.pacing.cores {
            launch::grant_all_cores(job)?;
        }
        let is_held = self.pacing.start == Start::InTurn && self.pacing.size().get() > 1;
        let hold = is_held.then(|| Hold::new(&job.directory)).transpose()?;
        log::info!("run {} starts", job.name);
        self.attempts[index] += 1;
        events.on(Event::Started(index, &job.name))?;

        let engine = self.engine.clone();
        let mut stop = self.stop.clone();
        let delay = self
            .pacing
            .delay(self.groups.runs(self.groups.latest()).len() - 1);
        let progress = Progress::new(index, self.phases.clone());
        let own = progress.clone();
        let task = self.tasks.spawn(async move {
            if !delay.is_zero() && timeout(delay, stop.at_least(Stop::Soon)).await.is_ok() {
                return Err(RunInterrupted);
            }
            engine.run(request, own, stop).await
        });
        for other in self.running.values_mut() {
            other.had_concurrent_runs = true;
            if self.pacing.overlap != Overlap::Never && other.active.group < self.groups.latest() {
                other.progress.request_low_priority();
            }
        }
        let started = Started {
            index,
            at: jiff::Timestamp::now() + delay,
            clock: tokio::time::Instant::now() + delay,
            active: Active {
                group: self.groups.latest(),
                phase: Phase::Starting,
                is_quiet: false,
            },
            quiet_at: None,
            had_concurrent_runs: !self.running.is_empty(),
            is_footprint_counted: false,
            previous_disturbance: repeats,
            progress,
            hold,
        };
        self.running.insert(task.id(), started);
        Ok(())
    }
}

struct Started {
    index: usize,
    at: jiff::Timestamp,
    clock: tokio::time::Instant,
    active: Active,
    /// The time from which the next launch group may start although this run is still active.
    quiet_at: Option<tokio::time::Instant>,
    had_concurrent_runs: bool,
    is_footprint_counted: bool,
    /// The disturbance of the previous attempt, if this run is being repeated because of one.
    previous_disturbance: Option<Disturbance>,
    progress: Progress,
    hold: Option<Hold>,
}

impl Started {
    /// Returns the run's footprint once, as soon as the engine has measured it.
    fn take_footprint(&mut self) -> Option<Footprint> {
        let footprint = self.progress.footprint()?;
        (!std::mem::replace(&mut self.is_footprint_counted, true)).then(|| footprint.clone())
    }
}

#[cfg(test)]
mod recorded_phases;
#[cfg(test)]
mod tests;
