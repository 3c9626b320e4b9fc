//! What the scheduler does when a run has ended: classifies its result, and then records it or tries again.

use anyhow::bail;
use bench_data::record::attempts::RetryReason;
use bench_data::record::lateness::is_late;
use bench_data::record::{RunOutcome, Status};
use bench_evidence::measure::budget;
use bench_evidence::store::space;
use tokio::task::{Id, JoinError};

use super::pacing::Disturbance;
use super::{Completed, Event, Events, Job, LOG_TARGET, MAX_ATTEMPTS, Scheduler, Started};
use crate::engine::{Backend, EngineResult, Execute, RunInterrupted};

/// The id of a run's task with the run's result, or the error of a task that has panicked.
type EndedTask = Result<(Id, Result<EngineResult, RunInterrupted>), JoinError>;

impl<E: Execute> Scheduler<'_, E> {
    /// Handles a run whose task has ended: records its result, or queues it for another attempt.
    pub(super) fn ended(
        &mut self,
        task: EndedTask,
        events: &mut impl Events,
    ) -> anyhow::Result<()> {
        let (id, result) = task.unwrap_or_else(|panic| (panic.id(), Ok(failed_by_panic(&panic))));
        let started = self
            .running
            .remove(&id)
            .expect("every task was entered when it was spawned");
        let job = &self.jobs[started.index];
        let Ok(finished) = result else {
            return report_interruption(started.index, job, events);
        };

        let attempts = self.attempts[started.index];
        let status = finished.outcome.status();
        log::info!(target: LOG_TARGET, "run {} has ended, attempts: {attempts}, {status} {}",
            job.name,
            finished.outcome.reason()
        );
        // Check before the result is recorded, so that a full disk is not stored as a failure of the node.
        self.ensure_disk_has_space(job, status)?;

        let retry_reason = if !events.is_of_one_build(started.index, job, status == Status::Ok) {
            Some(RetryReason::Rebuilt)
        } else if finished.outcome.is_transient() {
            Some(RetryReason::NoResult)
        } else {
            None
        };
        let is_late = finished.timer_p99.is_some_and(|p99| is_late(&job.run, p99));
        let disturbance = self.find_disturbance(job, &finished, is_late, &started);
        self.count_for_group(started.active.group, disturbance);

        let completed = Completed {
            finished,
            started_at: started.at,
            duration: started.clock.elapsed(),
            attempts,
            is_late,
            retries: started.previous_disturbance.map(Disturbance::retry_reason),
        };
        match retry_reason {
            Some(reason) if attempts < MAX_ATTEMPTS => {
                self.retry(&started, &completed, reason, events)
            }
            _ => self.record(&started, &completed, disturbance, events),
        }
    }

    /// A run that has failed, or was refused, for lack of space says nothing about the node.
    fn ensure_disk_has_space(&self, job: &Job, status: Status) -> anyhow::Result<()> {
        let writes_files = Backend::new(self.engine.kind(), &job.run.node).spawns_process();
        let size = space::estimated_size(&job.run.settings, None);
        let is_full = || space::ensure_room(size, &job.directory).is_err();
        if status != Status::Ok && writes_files && is_full() {
            bail!("{} has no space left; free some", job.directory.display());
        }
        Ok(())
    }

    /// Returns the run's problem, if it is of a kind that concurrent runs can cause.
    fn find_disturbance(
        &mut self,
        job: &Job,
        finished: &EngineResult,
        is_late: bool,
        started: &Started,
    ) -> Option<Disturbance> {
        let few_operations = self.count_operations(job, &finished.outcome, started);
        match finished.outcome.status() {
            Status::Ok if is_late => finished.timer_p99.map(Disturbance::Late),
            Status::Ok => few_operations.map(Disturbance::FewOperations),
            _ if finished.is_slow_start => Some(Disturbance::SlowStart),
            _ if finished.outcome.is_transient() => None,
            _ => Some(Disturbance::Failed),
        }
    }

    /// Discards an attempt that says nothing about the node, and queues its run again.
    fn retry(
        &mut self,
        started: &Started,
        completed: &Completed,
        reason: RetryReason,
        events: &mut impl Events,
    ) -> anyhow::Result<()> {
        let job = &self.jobs[started.index];
        log::warn!(target: LOG_TARGET, "run {} starts again after attempt {}: {}",
            job.name,
            completed.attempts,
            completed.finished.outcome.reason()
        );
        self.queue
            .push_back((started.index, started.previous_disturbance));
        events.discarded(started.index, job, completed, reason)
    }

    /// Saves a result, and adjusts the number of concurrent runs to it. A disturbed run is saved before its
    /// repetition is queued, so that its result is not lost if the sweep is killed before the repetition ends.
    fn record(
        &mut self,
        started: &Started,
        completed: &Completed,
        disturbance: Option<Disturbance>,
        events: &mut impl Events,
    ) -> anyhow::Result<()> {
        let job = &self.jobs[started.index];
        let status = completed.finished.outcome.status();
        events.completed(started.index, job, completed)?;

        self.count_usage(job, status, started);
        if started.previous_disturbance == Some(Disturbance::Failed) {
            self.tried_alone(job, status, events)?;
        }
        self.judge_shortfalls(events)?;
        match disturbance {
            Some(disturbance) => self.repeat_if_disturbed(started, disturbance, job, events),
            None => Ok(()),
        }
    }
}

/// Turns a panic in bench-cli into one failed run, so that it does not abort a long sweep.
fn failed_by_panic(panic: &JoinError) -> EngineResult {
    RunOutcome::failed(Status::Crashed, format!("bench-cli itself failed: {panic}")).into()
}

/// Reports an interrupted run, with its numbers of messages and operations if the runner has saved them.
fn report_interruption(index: usize, job: &Job, events: &mut impl Events) -> anyhow::Result<()> {
    log::info!(target: LOG_TARGET, "run {} was stopped", job.name);
    if let Ok(so_far) = std::fs::read_to_string(job.directory.join(budget::INTERRUPTED_FILE)) {
        let note = format!("{} was stopped: {}", job.name, so_far.trim());
        events.on(Event::Noted(&note))?;
    }
    events.on(Event::Abandoned(index))
}
