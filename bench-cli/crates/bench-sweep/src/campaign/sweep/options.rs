//! Options that control how a sweep is executed.

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use bench_data::record::Status;
use bench_data::spec::SweepSpec;
use bench_data::spec::clock_dates::ClockDates;
use bench_data::spec::shard::Shard;
use bench_data::spec::{Node, RunSpec};
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::start_date::StartDate;
use bench_evidence::parallel::cores;

use super::cost_cache::CostCache;
use super::kept_node::KeptNode;
use super::scheduler::{Jobs, Memory, Overlap, Pacing, Start};
use crate::engine::programs::Programs;
use crate::engine::{Backend, Engine, Execute as _};
use crate::store::Snapshot;
use crate::supervise::stop::StopSignal;

/// What to do with an earlier sweep in the same folder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Existing {
    /// Resume the earlier sweep, skipping its finished runs.
    #[default]
    Resume,
    /// Resume the earlier sweep, and repeat its failed runs.
    RetryFailed,
    /// Remove the earlier sweep.
    Replace,
}

/// Which runs keep their logs and other files.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Keep {
    #[default]
    All,
    /// Only runs that failed keep their files.
    Failed,
    None,
}

impl Keep {
    /// Returns whether to keep the files of a run that ended with `status`.
    pub(super) fn keeps(self, status: Status) -> bool {
        match self {
            Keep::All => true,
            Keep::Failed => status != Status::Ok,
            Keep::None => false,
        }
    }
}

/// Options that control how a sweep is executed, as opposed to what it measures.
#[derive(Clone, Debug)]
pub struct Options {
    /// The output folder.
    pub directory: PathBuf,
    /// The part of the sweep to execute; `None` for all runs.
    pub shard: Option<Shard>,
    /// What to do with an earlier sweep in `directory`.
    pub existing: Existing,
    /// How many runs execute in parallel; `None` for the engine's default.
    pub jobs: Option<NonZeroUsize>,
    /// How long a run may take; `None` to derive it from its settings.
    pub deadline: Option<Duration>,
    /// Which runs keep their logs and other files.
    pub keep: Keep,
    /// Whether to check, before the first run, for problems that would make every run fail.
    pub preflight: bool,
    /// The paths of the programs to start.
    pub programs: Programs,
    /// The signal by which the user stops the sweep.
    pub stop: StopSignal,
    /// The number of parallel runs that earlier real-time sweeps chose after measuring the nodes' CPU usage.
    pub measured_jobs: MeasuredJobs,
    /// The build of the user's node, pinned so that all sweeps that share these options run the same one.
    pub kept_node: KeptNode,
    /// The time after which no run starts, if there is one.
    pub latest_start: Option<Instant>,
}

/// The number of parallel runs that the machine can sustain, once it has been measured. Clones share their
/// state, so that the many sweeps of one `tune` search need to measure it only once.
#[derive(Clone, Debug, Default)]
pub struct MeasuredJobs(BetweenSweeps);

#[derive(Clone, Debug, Default)]
struct BetweenSweeps {
    pacing: Arc<Mutex<Option<Pacing>>>,
    start_cost: Arc<OnceLock<Duration>>,
}

impl MeasuredJobs {
    pub(crate) fn get(&self) -> Option<Pacing> {
        self.0
            .pacing
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    pub(super) fn set(&self, pacing: Pacing) {
        *self.0.pacing.lock().unwrap_or_else(PoisonError::into_inner) = Some(pacing);
    }

    /// Returns the CPU time that starting a node takes, as the preflight checks have measured it.
    pub(super) fn start_cost(&self) -> Duration {
        self.0.start_cost.get().copied().unwrap_or_default()
    }

    pub(super) fn set_start_cost(&self, cost: Duration) {
        self.0.start_cost.get_or_init(|| cost);
    }
}

impl Options {
    /// Creates default options that write to `directory`, resuming any sweep that is already there.
    ///
    /// # Errors
    /// If the path of the current executable cannot be determined.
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

    /// Returns when the simulated clocks of `spec` start. A resumed sweep keeps its date, and a shard takes that of the
    /// others.
    pub(super) fn dates(&self, spec: &SweepSpec, stored: &Snapshot) -> ClockDates {
        let workload = spec
            .first_run()
            .map(|run| run.settings.workload)
            .unwrap_or_default();
        let stored = match self.existing {
            Existing::Replace => None,
            _ => (stored.dates())
                .or_else(|| super::siblings::siblings(self).find_map(|shard| shard.dates())),
        };

        if let Some(typed) = self.kept_node.typed_date {
            return stored
                .filter(|stored| stored.current == typed)
                .unwrap_or(ClockDates::new(typed));
        }
        stored.unwrap_or_else(|| ClockDates::new(self.kept_node.date_of_new_runs(workload)))
    }

    /// Returns the date of the `stored` sweep, if `--start-date` names another.
    pub(super) fn other_date_in(&self, stored: &Snapshot) -> Option<StartDate> {
        let typed = self.kept_node.typed_date?;
        let stored = stored.dates()?.current;
        (stored != typed).then_some(stored)
    }

    /// Returns the command that starts a node of `run`, and fails if its program cannot exist.
    pub(crate) fn node_command(&self, run: &RunSpec) -> anyhow::Result<NodeCommand> {
        match self.kept_node.source() {
            Some(_) => self.kept_node.command(&self.programs, run),
            None => self.programs.node_command(run),
        }
    }

    /// Returns how many runs to execute in parallel. Under Maelstrom, and for a user's node in real time, the number is
    /// undecided until the first run has measured the node's CPU usage.
    pub fn jobs_of(&self, engine: &Engine, node: &Node) -> Jobs {
        self.pacing(engine, node).jobs
    }

    /// Lets the first of `runs` start in a full group, if an earlier sweep has measured their cost under Maelstrom.
    pub fn recall_cost(&self, engine: &Engine, spec: &SweepSpec, runs: &[RunSpec]) {
        if self.measured_jobs.get().is_none()
            && let Some(cache) = self.cost_cache(engine, spec)
        {
            let mut pacing = self.first_pacing(engine, &spec.node);
            if cache.recall(runs, &mut pacing) {
                self.measured_jobs.set(pacing);
            }
        }
    }

    /// Returns `None` unless the cost of the runs decides how many Maelstrom makes at once.
    pub(super) fn cost_cache(&self, engine: &Engine, spec: &SweepSpec) -> Option<CostCache> {
        let is_paced = engine.kind() == EngineKind::Maelstrom && self.jobs.is_none();
        is_paced.then(|| CostCache::new(engine, spec))
    }

    /// Returns how long each of `runs` holds up the next, if it takes `each`.
    pub fn interval(&self, engine: &Engine, runs: &[RunSpec], each: Duration) -> Duration {
        match runs {
            [run, _, ..] => {
                each.saturating_sub(self.pacing(engine, &run.node).overlap.saving(&run.settings))
            }
            _ => each,
        }
    }

    pub(super) fn pacing(&self, engine: &Engine, node: &Node) -> Pacing {
        let backend = Backend::new(engine.kind(), node);
        if backend.clock() == ClockKind::Real
            && let Some(measured) = self.measured_jobs.get()
        {
            return measured;
        }
        self.first_pacing(engine, node)
    }

    fn first_pacing(&self, engine: &Engine, node: &Node) -> Pacing {
        let most = self.jobs.unwrap_or_else(|| engine.default_jobs());
        match Backend::new(engine.kind(), node) {
            Backend::Maelstrom if self.jobs.is_none() => {
                Pacing::for_maelstrom(cores(), Memory::measure())
            }
            Backend::Runner(ClockKind::Real) => {
                let is_known = self.jobs.is_some() || *node == Node::Bundled;
                let mut pacing = Pacing::new(Jobs {
                    most,
                    now: is_known.then_some(most),
                });
                pacing.start = Start::InTurn;
                pacing.overlap = if is_known {
                    Overlap::Never
                } else {
                    Overlap::WhenQuiet
                };
                pacing.retries_failures_alone = self.jobs.is_none();
                pacing
            }
            _ => Pacing::new(Jobs::fixed(most)),
        }
    }
}
