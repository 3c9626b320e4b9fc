//! Takes the run of the unmodified code, which the search for the timer has made, as a sweep's first short run.

use std::fs;
use std::time::Duration;

use bench_data::record::{RunOutcome, Status, max_operations, results};
use bench_evidence::measure::budget::RunEnd;
use bench_evidence::options::engine::EngineKind;
use bench_source::{CorrectTrial, StoppedTrial};

use super::Event;
use super::scheduler::{Completed, Events, Job};
use super::wave_folders::FolderRuns;
use crate::engine::EngineResult;
use crate::engine::child::LOG_FILE;

/// Another seed changes the messages of a flood by far less than this factor.
const MARGIN: f64 = 1.5;

/// A trial, as the result of a job.
pub(super) struct Adopted {
    result: EngineResult,
    seed: u64,
    duration: Duration,
}

/// Returns the trial that makes `job` needless.
pub(super) fn in_place_of(job: &Job, folder_runs: &FolderRuns) -> Option<Adopted> {
    let node = &folder_runs.options.kept_node;
    let run = &job.run;
    let is_initial_run = job.max_messages.is_some()
        && run.engine == EngineKind::Simulated
        && run.parameters.is_empty()
        && !run.has_batcher()
        && (run.batch_timeout.is_none() || run.has_values(&node.source_values()));
    if !is_initial_run {
        return None;
    }

    let source = node.source()?;
    match source.correct_trial() {
        Some(trial) => from_correct(trial, job),
        None => from_stopped(source.stopped_trial()?, job, folder_runs),
    }
}

/// Returns `None` unless `job` would repeat the trial exactly.
fn from_correct(trial: &CorrectTrial, job: &Job) -> Option<Adopted> {
    if job.run.settings != trial.settings || job.run.seed != Some(trial.seed) {
        return None;
    }

    let metrics = results::metrics(&trial.results, trial.settings.workload).ok()?;
    let outcome = RunOutcome::of(metrics, trial.settings.recovery, || Some(0));
    let mut result = EngineResult::from(outcome)
        .with_traffic(Some(trial.traffic))
        .with_causes(trial.causes.clone())
        .with_message_count(Some(trial.message_count));
    result.details.routes = Some(Box::new(trial.routes.clone()));
    Some(Adopted {
        result,
        seed: trial.seed,
        duration: trial.duration,
    })
}

/// Returns `None` unless `job` is sure to be stopped too, and would prove nothing more.
fn from_stopped(trial: &StoppedTrial, job: &Job, folder_runs: &FolderRuns) -> Option<Adopted> {
    let run = &job.run;
    let messages = trial.message_count.messages as f64;
    let projected = messages * run.settings.time_limit.as_millis() as f64
        / trial.message_count.elapsed_ms.max(1) as f64;
    let would_be_stopped = projected >= MARGIN * job.max_messages? as f64;

    let operations = max_operations(&folder_runs.spec.first_run().ok()?.settings);
    let limits = &folder_runs.spec.limits;
    let proves_miss = !limits.is_empty()
        && limits.iter().all(|limits| {
            limits
                .msgs_per_op()
                .is_some_and(|limit| messages >= limit * operations)
        });
    let is_decisive =
        trial.message_count.ending == RunEnd::Storm || would_be_stopped && proves_miss;
    if run.settings.time_limit != trial.settings.time_limit || !is_decisive {
        return None;
    }

    let result = EngineResult::from(RunOutcome::failed(
        Status::RunnerFailed,
        trial.reason.clone(),
    ))
    .with_causes(trial.causes.clone())
    .with_message_count(Some(trial.message_count));
    Some(Adopted {
        result,
        seed: trial.seed,
        duration: trial.duration,
    })
}

/// Records `trial` as the result of the only job of a wave.
pub(super) fn adopt(trial: Adopted, mut job: Job, events: &mut impl Events) -> anyhow::Result<()> {
    job.run.seed = Some(trial.seed);
    fs::create_dir_all(&job.directory)?;
    fs::write(
        job.directory.join(LOG_FILE),
        format!("{}\n", trial.result.outcome.reason()),
    )?;

    let completed = Completed {
        finished: trial.result,
        started_at: jiff::Timestamp::now(),
        duration: trial.duration,
        attempts: 1,
        is_late: false,
        retries: None,
    };
    events.on(Event::Started(0, &job.name))?;
    events.completed(0, &job, &completed)
}
