//! How a sweep is executed.

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use bench_test::options::engine::ClockKind;

use super::kept_node::KeptNode;
use super::scheduler::Jobs;
use crate::engine::programs::Programs;
use crate::engine::{Backend, Engine, Execute as _};
use crate::record::Status;
use crate::spec::Node;
use crate::spec::shard::Shard;
use crate::supervise::stop::StopSignal;

/// What to do with an earlier sweep in the same folder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Existing {
    /// Resume it: runs that have ended are not repeated.
    #[default]
    Resume,
    /// Resume it, and repeat its failed runs.
    RetryFailed,
    /// Remove the earlier sweep.
    Replace,
}

/// The runs whose files to keep.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Keep {
    /// Those of every run.
    #[default]
    All,
    /// Those of runs that are not ok, to see why.
    Failed,
    /// Those of no run.
    None,
}

impl Keep {
    /// Whether the files of a run that ended so stay.
    pub(super) fn keeps(self, status: Status) -> bool {
        match self {
            Keep::All => true,
            Keep::Failed => status != Status::Ok,
            Keep::None => false,
        }
    }
}

/// How a sweep is executed.
#[derive(Clone, Debug)]
pub struct Options {
    /// The output folder.
    pub directory: PathBuf,
    /// The part of the sweep to execute; `None` for all runs.
    pub shard: Option<Shard>,
    /// What to do with an earlier sweep in that folder.
    pub existing: Existing,
    /// How many runs execute in parallel; `None` for the engine's default.
    pub jobs: Option<NonZeroUsize>,
    /// How long a run may take; `None` to derive it from its settings.
    pub deadline: Option<Duration>,
    /// The runs whose files to keep.
    pub keep: Keep,
    /// Whether to look for faults that would make every run fail before the first one starts.
    pub preflight: bool,
    /// The paths of the programs to start.
    pub programs: Programs,
    /// The request to stop.
    pub stop: StopSignal,
    /// What earlier sweeps in real time with these options found out, if there were any.
    pub measured_jobs: MeasuredJobs,
    /// The user's node as the first sweep with these options found it.
    pub kept_node: KeptNode,
    /// The time after which no run starts, if there is one.
    pub latest_start: Option<Instant>,
}

/// How many runs of a node can execute in parallel. All clones share it, since a search is many sweeps.
#[derive(Clone, Debug, Default)]
pub struct MeasuredJobs(Arc<Mutex<Option<Jobs>>>);

impl MeasuredJobs {
    pub(crate) fn get(&self) -> Option<Jobs> {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn set(&self, jobs: Jobs) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(jobs);
    }
}

impl Options {
    /// A sweep into `directory`, resumed if it is there, with everything else as it is by default.
    ///
    /// # Errors
    /// If the path of this program is not known.
    pub fn new(directory: impl Into<PathBuf>) -> anyhow::Result<Options> {
        Ok(Options {
            directory: directory.into(),
            shard: None,
            existing: Existing::default(),
            jobs: None,
            deadline: None,
            keep: Keep::default(),
            preflight: true,
            programs: Programs::of_process().context("the path of this program is not known")?,
            stop: StopSignal::never(),
            measured_jobs: MeasuredJobs::default(),
            kept_node: KeptNode::default(),
            latest_start: None,
        })
    }

    /// How many runs of a sweep execute in parallel. What a user's node costs is not known before it ran.
    pub fn jobs_of(&self, engine: &Engine, node: &Node) -> Jobs {
        let backend = Backend::new(engine.kind(), node);
        let measured = self.measured_jobs.get().filter(|_| backend.clock() == ClockKind::Real);
        measured.unwrap_or_else(|| {
            let most = self.jobs.unwrap_or_else(|| engine.default_jobs());
            let is_known =
                self.jobs.is_some() || backend != Backend::Runner(ClockKind::Real) || *node == Node::Bundled;
            Jobs { most, now: is_known.then_some(most) }
        })
    }
}
