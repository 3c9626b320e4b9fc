//! Takes the flood that the search for the timer has measured as a sweep's first short run.

use std::fs;

use bench_runner::options::engine::EngineKind;
use bench_runner::runner::budget::Ending;
use bench_source::StoppedTrial;

use super::Event;
use super::parts::Part;
use super::scheduler::{Completed, Events, Job};
use crate::engine::EngineResult;
use crate::engine::child::LOG_FILE;
use crate::record::{Outcome, Status, max_operations};

/// Another seed changes the messages of a flood by far less than this factor.
const MARGIN: f64 = 1.5;

/// Returns the trial that makes `job` needless: the job is sure to be stopped too, and would prove nothing more.
pub(super) fn in_place_of<'a>(job: &Job, sweep: &'a Part) -> Option<&'a StoppedTrial> {
    let node = &sweep.options.kept_node;
    let trial = node.source()?.stopped_trial()?;
    let run = &job.run;
    let is_alike = run.engine == EngineKind::Simulated
        && run.settings.time_limit == trial.settings.time_limit
        && run.parameters.is_empty()
        && !run.has_batcher()
        && (run.batch_timeout.is_none() || run.has_values(&node.own_values()));

    let messages = trial.tally.messages as f64;
    let projected = messages * run.settings.time_limit.as_millis() as f64
        / trial.tally.elapsed_ms.max(1) as f64;
    let would_be_stopped = projected >= MARGIN * job.max_messages? as f64;

    let operations = max_operations(&sweep.spec.first_run().ok()?.settings);
    let limits = &sweep.spec.limits;
    let proves_miss = !limits.is_empty()
        && limits.iter().all(|limits| {
            limits
                .msgs_per_op
                .is_some_and(|limit| messages >= limit * operations)
        });
    (is_alike && (trial.tally.ending == Ending::Storm || would_be_stopped && proves_miss))
        .then_some(trial)
}

/// Records `trial` as the result of the only job of a wave.
pub(super) fn adopt(
    trial: &StoppedTrial,
    mut job: Job,
    events: &mut impl Events,
) -> anyhow::Result<()> {
    job.run.seed = Some(trial.seed);
    fs::create_dir_all(&job.directory)?;
    fs::write(job.directory.join(LOG_FILE), format!("{}\n", trial.reason))?;

    let result = EngineResult::from(Outcome::failed(Status::RunnerFailed, trial.reason.clone()));
    let completed = Completed {
        finished: result
            .with_causes(trial.causes.clone())
            .with_tally(Some(trial.tally)),
        started_at: jiff::Timestamp::now(),
        duration: trial.duration,
        attempts: 1,
        is_late: false,
        retries: None,
    };
    events.on(Event::Started(0, &job.name))?;
    events.completed(0, &job, &completed)
}
