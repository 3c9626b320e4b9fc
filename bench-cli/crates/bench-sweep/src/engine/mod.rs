//! Executes single runs: an [`Engine`] turns a [`RunRequest`] into an [`RunOutcome`].
//!
//! The [`Backend`] selects the mechanism. [`child`] spawns `maelstrom test` or `bench-cli test` (which is
//! [`bench_runner::runner`], in real or simulated time). [`in_process`] simulates the bundled node in this
//! process. [`programs`] finds the executables to spawn, and [`locate`] finds Maelstrom.

pub(crate) mod child;
pub(crate) mod environment;
pub mod in_process;
pub(crate) mod jvm;
pub mod locate;
mod namesake;
pub mod programs;
#[cfg(any(test, feature = "test-support"))]
pub mod stand_in;

use std::future::Future;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bench_data::record::{Details, Load, RunOutcome, Status};
pub use bench_data::spec::backend::Backend;
use bench_data::spec::{RunSpec, SweepSpec};
use bench_evidence::options::engine::{ClockKind, EngineKind};
use bench_evidence::options::node::NodeCommand;
use bench_evidence::parallel::cores;
use bench_harness::named;
use bench_harness::network::traffic::Traffic;
use bench_harness::settings::Settings;
use bench_runner::runner::SIMULATOR_REVISION;
use tokio::sync::mpsc;

use self::child::footprint::Footprint;
use self::locate::Launcher;
use self::programs::Programs;
use crate::supervise::stop::StopSignal;

/// A run to execute.
#[derive(Clone, Debug)]
pub struct RunRequest {
    pub run: RunSpec,
    /// The program that runs as a node.
    pub(crate) node: NodeCommand,
    /// The run's own directory. Exists and is empty if the backend [spawns a
    /// process](Backend::spawns_process).
    pub directory: PathBuf,
    /// The wall-clock time after which the run is killed. With [`Duration::MAX`], it is killed only if it hangs.
    pub(crate) deadline: Duration,
}

/// The error for a run that was stopped on request before it measured anything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunInterrupted;

/// The result of a run that was not interrupted.
#[derive(Clone, Debug)]
pub struct EngineResult {
    pub outcome: RunOutcome,
    /// The 99th percentile of how late the engine's timers fired, if the engine reports it.
    pub timer_p99: Option<Duration>,
    /// Whether a node timed out on a setup request (`init` or `topology`).
    pub is_slow_start: bool,
    pub load: Load,
    /// Has the distribution of stable latencies if the run is ok and its history is available.
    pub details: Details,
    /// Why the run fell back from simulated to real time, if it did.
    pub fallback: Option<String>,
}

impl EngineResult {
    /// Adds the load on the network, if the run is ok.
    pub(crate) fn with_traffic(mut self, traffic: Option<Traffic>) -> EngineResult {
        if self.outcome.status() == Status::Ok
            && let Some(traffic) = traffic
            && let Some(metrics) = self.outcome.metrics()
            && let Some(operations) = metrics.operations
        {
            self.load = Load::new(traffic, operations);
        }
        self
    }

    #[must_use]
    pub fn with_causes(mut self, causes: bench_evidence::causes::Causes) -> EngineResult {
        self.details.causes = causes;
        self
    }

    pub(crate) fn with_message_count(
        mut self,
        message_count: Option<bench_evidence::measure::budget::MessageCount>,
    ) -> EngineResult {
        self.details.message_count = message_count;
        self
    }
}

impl From<RunOutcome> for EngineResult {
    fn from(outcome: RunOutcome) -> EngineResult {
        EngineResult {
            outcome,
            timer_p99: None,
            is_slow_start: false,
            load: Load::default(),
            details: Details::default(),
            fallback: None,
        }
    }
}

/// The scheduler's interface to an engine.
pub(crate) trait Execute: Send + Sync + 'static {
    fn kind(&self) -> EngineKind;

    /// Returns the deadline for `run` when `--run-timeout` is not given.
    fn default_deadline(&self, run: &RunSpec) -> Duration;

    /// Executes one run, and leaves none of its processes behind. A failure is reported as an [`RunOutcome`].
    ///
    /// # Errors
    /// Only if `stop` interrupted the run.
    fn run(
        &self,
        request: RunRequest,
        progress: Progress,
        stop: StopSignal,
    ) -> impl Future<Output = Result<EngineResult, RunInterrupted>> + Send;
}

/// An engine, ready to execute runs.
#[derive(Clone, Debug)]
pub struct Engine {
    kind: EngineKind,
    /// The engine's version; empty if unknown.
    version: String,
    /// The program that starts the child process, and the arguments that precede `test` and the options of the run.
    launcher: Launcher,
}

/// The number of parallel runs per core for the embedded engine. In a measurement on 2 cores, 99 % of timers
/// were less than 1 ms late even with twice this number; see `bench-cli/benches/parallelism.md`.
const EMBEDDED_JOBS_PER_CORE: NonZeroUsize = NonZeroUsize::new(4).expect("four is not zero");

impl Engine {
    pub(crate) fn launcher(&self) -> &Launcher {
        &self.launcher
    }

    /// Creates an engine and locates the program that it spawns.
    ///
    /// # Errors
    /// If Maelstrom is needed but not found, or if the embedded engine cannot start bench-cli (see
    /// [`Programs::startable`]).
    pub fn new(kind: EngineKind, programs: &Programs) -> anyhow::Result<Engine> {
        let program = match kind {
            EngineKind::Maelstrom => {
                let launcher = programs.maelstrom()?;
                let version = launcher
                    .jar()
                    .and_then(|jar| {
                        locate::version(&jar)
                            .inspect_err(|error| {
                                log::debug!("{} cannot be read: {error}", jar.display())
                            })
                            .ok()?
                    })
                    .unwrap_or_default();
                return Ok(Engine {
                    kind,
                    version,
                    launcher,
                });
            }
            EngineKind::Embedded => programs.startable()?.to_owned(),
            // Do not check yet that bench-cli can be spawned, since the bundled node runs without it.
            EngineKind::Simulated => programs.bench_cli.clone(),
        };
        let version = env!("CARGO_PKG_VERSION").to_owned();
        Ok(Engine {
            kind,
            version,
            launcher: Launcher::from_program(program),
        })
    }

    /// Creates an engine for a wave that has no runs to execute. The engine's program need not be installed.
    pub(crate) fn without_program(kind: EngineKind) -> Engine {
        Engine {
            kind,
            version: String::new(),
            launcher: Launcher::from_program(PathBuf::new()),
        }
    }

    /// Returns the engine version to store in the rows of `spec`. If the node's program runs in simulated time, the
    /// version includes the simulator's revision.
    pub(crate) fn version_of(&self, spec: &SweepSpec) -> String {
        match spec.backend() {
            Backend::Runner(ClockKind::Simulated) => {
                format!("{}+sim{SIMULATOR_REVISION}", self.version)
            }
            _ => self.version.clone(),
        }
    }

    /// Returns how this engine executes `run`.
    fn backend(&self, run: &RunSpec) -> Backend {
        Backend::new(self.kind, &run.node)
    }

    /// Estimates the wall-clock duration of `run`.
    pub(crate) fn expected_duration(&self, run: &RunSpec) -> Duration {
        let settings = &run.settings;
        let operations = settings.rate * settings.time_limit.as_secs_f64();
        let nodes = settings.node_count as f64;
        match self.backend(run) {
            // Measured at the challenge's settings: a test of 20 s took Maelstrom 40 to 48 s in total,
            // including the recovery period of 10 s.
            Backend::Maelstrom => real_time_duration(settings, Duration::from_secs(12)),
            Backend::Runner(ClockKind::Real) => {
                real_time_duration(settings, Duration::from_secs(1))
            }
            // Measured with a Go node that forwards each value to its neighbours; Python takes twice as long.
            Backend::Runner(ClockKind::Simulated) => {
                Duration::from_secs_f64(0.2 + operations * nodes * 25e-6)
            }
            // Measured with the default `hub` strategy. The `tree` strategy takes 1.4 times as long, and
            // `direct` takes 3 times as long.
            Backend::InProcess => Duration::from_secs_f64(operations * (0.5e-6 + nodes * 0.05e-6))
                .max(Duration::from_micros(300)),
        }
    }

    /// Returns the most parallel runs that the cores allow when `--jobs` is not given.
    ///
    /// The embedded runner and its nodes mostly sleep. A simulation keeps one core busy, and so does Maelstrom's JVM
    /// while it starts.
    pub(crate) fn default_jobs(&self) -> NonZeroUsize {
        let cores = cores();
        match self.kind {
            EngineKind::Embedded => cores.saturating_mul(EMBEDDED_JOBS_PER_CORE),
            EngineKind::Simulated | EngineKind::Maelstrom => cores,
        }
    }
}

/// Returns how long a run takes in real time, if its engine needs `overhead` to start and to check it.
fn real_time_duration(settings: &Settings, overhead: Duration) -> Duration {
    let recovery = if settings.workload.has_last_operations() {
        settings.recovery
    } else {
        Duration::ZERO
    };
    settings.time_limit + recovery + overhead
}

impl Execute for Engine {
    fn kind(&self) -> EngineKind {
        self.kind
    }

    fn default_deadline(&self, run: &RunSpec) -> Duration {
        match self.backend(run) {
            Backend::Maelstrom | Backend::Runner(ClockKind::Real) => {
                child::default_deadline(&run.settings)
            }
            // A busy machine makes a simulated run slower by any factor, but does not change its result.
            Backend::Runner(ClockKind::Simulated) | Backend::InProcess => Duration::MAX,
        }
    }

    async fn run(
        &self,
        request: RunRequest,
        progress: Progress,
        stop: StopSignal,
    ) -> Result<EngineResult, RunInterrupted> {
        #[cfg(any(test, feature = "test-support"))]
        if let Some(result) = stand_in::run(&request) {
            return Ok(result);
        }
        match self.backend(&request.run) {
            Backend::Maelstrom | Backend::Runner(_) => {
                self.run_process(request, progress, stop).await
            }
            Backend::InProcess => in_process::execute(request, progress, stop).await,
        }
    }
}

/// The stage that a run has reached, for progress reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The engine and the nodes are starting.
    Starting,
    /// Clients are invoking operations.
    Operations,
    /// The quiet period before the final reads, in which values can still propagate.
    Recovery,
    /// The history is being checked.
    Checking,
}

named!(Phase, "phase",
    Starting => "starting", Operations => "operations", Recovery => "recovery", Checking => "checking");

/// The channel on which an engine reports the phases of one run.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    run: usize,
    sender: mpsc::UnboundedSender<(usize, Phase)>,
    is_low_priority_requested: Arc<AtomicBool>,
    /// The total CPU time of all reaped child processes, read just after this run's process was reaped.
    cpu_at_end: Arc<OnceLock<Duration>>,
    footprint: Arc<OnceLock<Footprint>>,
}

impl Progress {
    /// Creates a reporter that tags each phase with the index `run`.
    pub(crate) fn new(run: usize, sender: mpsc::UnboundedSender<(usize, Phase)>) -> Progress {
        Progress {
            run,
            sender,
            is_low_priority_requested: Arc::default(),
            cpu_at_end: Arc::default(),
            footprint: Arc::default(),
        }
    }

    pub(crate) fn cpu_at_end(&self) -> Option<Duration> {
        self.cpu_at_end.get().copied()
    }

    pub(crate) fn footprint(&self) -> Option<&Footprint> {
        self.footprint.get()
    }

    /// Reports the run's CPU and memory usage. The scheduler reads the footprint when the run enters its next phase.
    pub(crate) fn set_footprint(&self, footprint: Footprint) {
        self.footprint.get_or_init(|| footprint);
    }

    /// Tells the engine that a later launch group has started. The engine then lowers this run's CPU priority when
    /// the run begins its analysis, so that the analysis does not delay the new runs.
    pub(crate) fn request_low_priority(&self) {
        self.is_low_priority_requested
            .store(true, Ordering::Relaxed);
    }

    /// Reports that the run has entered `phase`.
    pub(crate) fn enter(&self, phase: Phase) {
        // The receiver is dropped when a sweep is aborted, which must not fail the run.
        let _ = self.sender.send((self.run, phase));
    }
}
