//! Prepares the directory of a run, and holds the run until its group begins.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bench_evidence::measure::budget;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::store::PLAN_FILE;
use bench_harness::schedule::Plan;
use bench_harness::settings::node_names;
use bench_runner::runner::hold;

use super::{Job, Schedule};
use crate::engine::{Backend, Execute, RunRequest};
use crate::store::{removal, remove_entry};

/// Keeps a run from beginning its operations, until this value is dropped.
pub(super) struct Hold(PathBuf);

impl Hold {
    pub(crate) fn new(directory: &Path) -> anyhow::Result<Hold> {
        let file = directory.join(hold::FILE);
        fs::write(&file, "").with_context(|| format!("cannot write {}", file.display()))?;
        Ok(Hold(file))
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        removal::try_remove_file(&self.0);
    }
}

/// Creates an empty directory for the run if it needs one, and builds the request for the engine.
pub(super) fn prepare(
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
    if let (Some(messages), Backend::Runner(_)) = (job.max_messages, run.backend()) {
        let file = directory.join(budget::FILE);
        fs::write(&file, messages.to_string())
            .with_context(|| format!("cannot write {}", file.display()))?;
    }
    if job.has_long_partition {
        let file = directory.join(PLAN_FILE);
        let plan = Plan::long_partition(&run.settings, run.seed.unwrap_or_default());
        fs::write(&file, plan.to_text(&node_names(run.settings.node_count)))
            .with_context(|| format!("cannot write {}", file.display()))?;
    }
    Ok(RunRequest {
        run: run.clone(),
        node,
        // The run changes its working directory, so a relative path would be wrong.
        directory: std::path::absolute(directory)?,
        deadline: schedule
            .deadline
            .unwrap_or_else(|| engine.default_deadline(run)),
    })
}

/// Lets a simulated run spread its nodes over all cores, which does not change its result.
pub(super) fn grant_all_cores(job: &Job) -> anyhow::Result<()> {
    if job.run.backend() != Backend::Runner(ClockKind::Simulated) {
        return Ok(());
    }
    let file = job.directory.join(budget::ALL_CORES_FILE);
    fs::write(&file, "").with_context(|| format!("cannot write {}", file.display()))
}

/// Creates or empties a directory, so that old result files are not mistaken for those of the new run.
fn make_empty(directory: &Path) -> anyhow::Result<()> {
    remove_entry(directory)?;
    Ok(fs::create_dir_all(directory)?)
}
