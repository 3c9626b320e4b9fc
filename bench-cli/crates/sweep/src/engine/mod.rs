//! Engines, which execute runs: an [`Engine`] takes a [`RunRequest`] and returns an [`Outcome`].
//!
//! [`child`] runs each test in a child process, either real Maelstrom or this program's own `test` command
//! (which is [`bench_test::runner`], in real or simulated time). [`simulated`] runs this repository's node
//! in-process, in simulated time. [`programs`] finds what they start, [`locate`] real Maelstrom. Nothing here
//! knows of sweeps.

mod backend;
pub mod child;
pub mod in_process;
pub mod locate;
pub mod programs;

use std::ffi::OsString;
use std::future::Future;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

use bench_harness::named;
use bench_harness::settings::NodeCommand;
use bench_test::options::engine::{ClockKind, EngineKind};
use bench_test::parallel::cores;
use tokio::sync::mpsc;

pub use self::backend::Backend;
use self::locate::Launcher;
use self::programs::Programs;
use crate::record::{Distribution, Outcome};
use crate::spec::RunSpec;
use crate::supervise::stop::StopSignal;

/// A run to execute.
#[derive(Clone, Debug)]
pub struct RunRequest {
    /// The run.
    pub run: RunSpec,
    /// The program that runs as a node.
    pub node: NodeCommand,
    /// The run's own directory; empty, and existing if the backend [spawns a process](Backend::spawns_process).
    pub directory: PathBuf,
    /// How long it may take until it is killed.
    pub deadline: Duration,
}

/// A run was stopped on request and measured nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Interrupted;

/// A run that ended.
#[derive(Clone, Debug)]
pub struct EngineResult {
    /// Its outcome.
    pub outcome: Outcome,
    /// How late the engine's timers fired (99th percentile), if it says.
    pub timer_p99: Option<Duration>,
    /// Whether a node did not answer in the time that it had before the test.
    pub is_slow_start: bool,
    /// The distribution of its stable latencies, if its history is there.
    pub distribution: Option<Distribution>,
    /// Why it fell back from simulated to real time, if it did.
    pub fallback: Option<String>,
}

impl From<Outcome> for EngineResult {
    fn from(outcome: Outcome) -> EngineResult {
        EngineResult { outcome, timer_p99: None, is_slow_start: false, distribution: None, fallback: None }
    }
}

/// What a scheduler needs of an engine.
pub trait Execute: Send + Sync + 'static {
    /// Which engine it is.
    fn kind(&self) -> EngineKind;

    /// After how long a run is given up if the user does not say.
    fn default_deadline(&self, run: &RunSpec) -> Duration;

    /// Executes one run. Whatever goes wrong is an outcome; nothing of the run is left running.
    ///
    /// # Errors
    /// If it was stopped, and only then.
    fn run(
        &self,
        request: RunRequest,
        progress: Progress,
        stop: StopSignal,
    ) -> impl Future<Output = Result<EngineResult, Interrupted>> + Send;
}

/// An engine, ready to execute runs.
#[derive(Clone, Debug)]
pub struct Engine {
    kind: EngineKind,
    /// Its version, or an empty text if that is not known.
    version: String,
    /// The program whose command `test` executes a run, and its arguments before that.
    program: PathBuf,
    leading_args: Vec<OsString>,
}

/// How many runs of the embedded runner execute in parallel on each core. Twice as many kept their timers
/// within 1 ms (p99) on 2 cores: `results/parity/parallelism.md`.
const EMBEDDED_JOBS_PER_CORE: NonZeroUsize = NonZeroUsize::new(4).expect("four is not zero");

impl Engine {
    /// The engine of this kind.
    ///
    /// # Errors
    /// If it is real Maelstrom, and that is not found, or the embedded runner, and this program is not
    /// bench-cli.
    pub fn new(kind: EngineKind, programs: &Programs) -> anyhow::Result<Engine> {
        let program = match kind {
            EngineKind::Maelstrom => {
                let launcher = programs.maelstrom()?;
                let version = launcher.jar().and_then(|jar| locate::version(&jar).ok()?).unwrap_or_default();
                let Launcher { program, leading_args, .. } = launcher;
                return Ok(Engine { kind, version, program, leading_args });
            }
            EngineKind::Embedded => programs.startable()?.to_owned(),
            // Only runs of another node need the program.
            EngineKind::Simulated => programs.bench_cli.clone(),
        };
        let version = env!("CARGO_PKG_VERSION").to_owned();
        Ok(Engine { kind, version, program, leading_args: Vec::new() })
    }

    /// Its version, or an empty text if that is not known.
    pub fn version(&self) -> &str {
        &self.version
    }

    /// Returns how this engine executes `run`.
    fn backend(&self, run: &RunSpec) -> Backend {
        Backend::new(self.kind, &run.node)
    }

    /// About how long one run takes.
    pub fn expected_duration(&self, run: &RunSpec) -> Duration {
        let settings = &run.settings;
        let operations = settings.rate * settings.time_limit.as_secs_f64();
        let nodes = settings.node_count as f64;
        let in_real_time = |overhead_secs| {
            let waits = settings.workload.has_last_operations();
            let recovery = if waits { settings.recovery } else { Duration::ZERO };
            settings.time_limit + recovery + Duration::from_secs(overhead_secs)
        };
        match self.backend(run) {
            // A challenge run of 20 s took Maelstrom 40 to 48 s, 10 s of them for the recovery.
            Backend::Maelstrom => in_real_time(12),
            Backend::Runner(ClockKind::Real) => in_real_time(1),
            // Measured with a Go node that forwards each value to its neighbours; Python takes twice as long.
            Backend::Runner(ClockKind::Simulated) => {
                Duration::from_secs_f64(0.2 + operations * nodes * 25e-6)
            }
            // Measured with the default strategy, hub. Tree takes 1.4 times as long, direct 3 times.
            Backend::InProcess => Duration::from_secs_f64(operations * (0.5e-6 + nodes * 0.05e-6))
                .max(Duration::from_micros(300)),
        }
    }

    /// How many runs execute in parallel if the user does not say. A JVM with its nodes fills the machine;
    /// the embedded runner and its nodes sleep most of the time; a simulation never sleeps.
    pub fn default_jobs(&self) -> NonZeroUsize {
        let cores = cores();
        match self.kind {
            EngineKind::Embedded => cores.saturating_mul(EMBEDDED_JOBS_PER_CORE),
            EngineKind::Simulated => cores,
            EngineKind::Maelstrom => NonZeroUsize::MIN,
        }
    }
}

impl Execute for Engine {
    fn kind(&self) -> EngineKind {
        self.kind
    }

    fn default_deadline(&self, run: &RunSpec) -> Duration {
        match self.backend(run) {
            Backend::Maelstrom | Backend::Runner(_) => child::default_deadline(&run.settings),
            // The bundled node's state machine cannot hang.
            Backend::InProcess => Duration::MAX,
        }
    }

    async fn run(
        &self,
        request: RunRequest,
        progress: Progress,
        stop: StopSignal,
    ) -> Result<EngineResult, Interrupted> {
        match self.backend(&request.run) {
            Backend::Maelstrom | Backend::Runner(_) => self.run_process(request, progress, stop).await,
            Backend::InProcess => in_process::execute(request, progress, stop).await,
        }
    }
}

/// What a run is doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The engine and the nodes start.
    Starting,
    /// Clients send operations.
    Operations,
    /// Operations have ended; values still spread before the final reads.
    Recovery,
    /// The history is checked.
    Checking,
}

named!(Phase, "phase",
    Starting => "starting", Operations => "operations", Recovery => "recovery", Checking => "checking");

/// Where an engine reports the phases of one run.
#[derive(Clone, Debug)]
pub struct Progress {
    run: usize,
    sender: mpsc::UnboundedSender<(usize, Phase)>,
}

impl Progress {
    /// Reports of the run numbered `run` go to `sender`.
    pub fn new(run: usize, sender: mpsc::UnboundedSender<(usize, Phase)>) -> Progress {
        Progress { run, sender }
    }

    /// Says that the run has entered `phase`.
    pub fn enter(&self, phase: Phase) {
        // Nobody listens any more once the sweep is being abandoned; the run does not care.
        let _ = self.sender.send((self.run, phase));
    }
}
