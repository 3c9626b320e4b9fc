//! The one way to start a node outside a run of its command: to check that it answers, to let a wrapper build it, or to
//! see how it behaves.
//!
//! A [`ShortRun`] begins as a copy of such a run, and has the same variables, latency, rate and event loop. Its methods
//! change only what the start is for. It prints nothing of the nodes, and leaves no files.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use bench_evidence::config::{DATA_VARIABLE, TestConfig, empty_data_folder};
use bench_evidence::errln;
use bench_evidence::error::RunError;
use bench_evidence::measure::Measurements;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::start_date::StartDate;
use bench_evidence::output::terminal;
use bench_evidence::store::Store;
use bench_evidence::store::log::Log;
use bench_evidence::wire::breach::Breach;
use bench_evidence::wire::protocol_error::ProtocolError;
use bench_harness::address::NodeId;
use bench_harness::history::History;
use bench_harness::network::counts::MessageCounts;
use bench_harness::network::traffic::Traffic;
use bench_harness::settings::{Concurrency, Fault, MessageFaults, Nemesis, Settings, node_names};
use rustix::process::Signal;

use super::attempt::{self, Testbed};
use super::control::Recording;
pub use super::driver::EarlyEnd;
use super::examined::Examined;
use super::used_files::UsedFiles;
use super::{RunControl, driver, with_data_folder};
use crate::process::orphans;
use crate::program::folder::temporary_folder;
use crate::signals::CaughtSignals;

/// After this long, a line says what the command waits for.
const QUIET_WAIT: Duration = Duration::from_secs(3);

/// A signal has ended a short run, and must end the command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShortRunInterrupted(pub Signal);

impl From<ShortRunInterrupted> for RunError {
    fn from(ShortRunInterrupted(signal): ShortRunInterrupted) -> RunError {
        RunError::Interrupted(signal)
    }
}

impl From<ShortRunInterrupted> for anyhow::Error {
    fn from(interrupted: ShortRunInterrupted) -> anyhow::Error {
        RunError::from(interrupted).into()
    }
}

/// A start of a node, with the settings of a run of its command.
#[derive(Clone)]
pub struct ShortRun {
    config: TestConfig,
    control: RunControl,
    has_no_shortcuts: Option<bool>,
    is_measured: bool,
}

/// What a short run has shown.
#[derive(Default)]
pub struct ShortOutcome {
    /// What has ended the run before its time. It is never [`RunError::Interrupted`].
    pub error: Option<RunError>,
    pub history: History,
    pub traffic: Traffic,
    pub counts: MessageCounts,
    /// How long the set-up took, as far as it got.
    pub set_up: Duration,
    /// Empty in real time.
    pub files: UsedFiles,
    /// The figures of a [measured](ShortRun::measured) run that the checkers have found valid.
    pub measurements: Option<Measurements>,
    /// The date with which the nodes start, if their simulated one makes them crash.
    pub working_date: Option<StartDate>,
    pub(super) breaches: Vec<(NodeId, Breach)>,
    pub(super) refused_lines: Vec<ProtocolError>,
    pub(super) last_warning: Option<String>,
}

impl ShortRun {
    /// Copies a run of `node` with `settings`, on the given `clock`.
    pub fn new(node: &NodeCommand, settings: &Settings, clock: ClockKind) -> ShortRun {
        let run = TestConfig::silent(node.clone(), settings.clone(), clock, PathBuf::new());
        ShortRun::from_run(&run, &RunControl::default())
    }

    /// Copies `run`, without the plan in its `control`.
    pub(super) fn from_run(run: &TestConfig, control: &RunControl) -> ShortRun {
        let mut node = run.node.clone();
        // The node gets a data folder if its runs have one, but those must find the user's as it is.
        let has_data_folder = kills_nodes(run, control)
            || node.env.iter().any(|(name, _)| name == DATA_VARIABLE)
            || std::env::var_os(DATA_VARIABLE).is_some();
        node.env.retain(|(name, _)| name != DATA_VARIABLE);
        if has_data_folder {
            node.env.push(empty_data_folder());
        }

        let silent = TestConfig::silent(node, run.settings.clone(), run.clock, PathBuf::new());
        ShortRun {
            config: TestConfig {
                names: run.names.clone(),
                seed: run.seed,
                max_operations: run.max_operations,
                ..silent
            },
            control: RunControl {
                is_disposable: true,
                ..RunControl::default()
            },
            has_no_shortcuts: None,
            is_measured: false,
        }
    }

    #[must_use]
    pub fn without_faults(mut self) -> ShortRun {
        self.config.settings.nemesis = Nemesis::default();
        self.config.settings.message_faults = MessageFaults::default();
        self
    }

    #[must_use]
    pub fn until(mut self, end: EarlyEnd) -> ShortRun {
        self.control.early_end = Some(end);
        self
    }

    #[must_use]
    pub fn with_max_operations(mut self, max: u64) -> ShortRun {
        self.config.max_operations = Some(max);
        self
    }

    /// Shrinks the cluster. Each node keeps its number of clients.
    #[must_use]
    pub fn with_max_nodes(mut self, max: usize) -> ShortRun {
        let settings = &mut self.config.settings;
        if settings.node_count > max {
            let clients = settings.client_count().div_ceil(settings.node_count);
            settings.concurrency = Concurrency::PerNode(clients);
            settings.node_count = max;
            self.config.names = node_names(max);
        }
        self
    }

    #[must_use]
    pub fn with_seed(mut self, seed: u64) -> ShortRun {
        self.config.seed = seed;
        self
    }

    /// See [`RunControl::variation`].
    #[must_use]
    pub fn with_variation(mut self, variation: u64) -> ShortRun {
        self.control.variation = variation;
        self
    }

    /// Has the checkers examine the run, which must be a whole one.
    #[must_use]
    pub fn measured(mut self) -> ShortRun {
        self.is_measured = true;
        self
    }

    pub(super) fn in_real_time(mut self) -> ShortRun {
        self.config.clock = ClockKind::Real;
        self
    }

    pub(super) fn on_date(mut self, date: StartDate) -> ShortRun {
        self.config.node.start_date = Some(date);
        self
    }

    /// Decides on the shortcuts of simulated time, whatever earlier runs have shown of them.
    pub(super) fn with_shortcuts(mut self, are_used: bool) -> ShortRun {
        self.has_no_shortcuts = Some(!are_used);
        self
    }

    /// Makes the run. If its nodes crash at their start in simulated time, also finds out whether the date is the cause.
    pub fn execute(&self) -> Result<ShortOutcome, ShortRunInterrupted> {
        let mut outcome = self.start()?;
        if let Some(error) = &mut outcome.error {
            outcome.working_date = attempt::blame_date(&self.config, &outcome.history, error)?;
        }
        Ok(outcome)
    }

    /// Starts the nodes, and waits for the end of the run.
    pub(super) fn start(&self) -> Result<ShortOutcome, ShortRunInterrupted> {
        let signals = match CaughtSignals::catch() {
            Ok(signals) => signals,
            Err(error) => return Ok(ShortOutcome::failed(error.into())),
        };
        attempt::start_wrapper_once(&self.config, &self.control)?;

        // The tracer waits for any child of its thread, and the caller's thread may have started runs.
        let outcome = std::thread::scope(|scope| {
            let (alive, ended) = mpsc::channel::<()>();
            let worker = scope.spawn(move || {
                let _alive = alive;
                self.drive().unwrap_or_else(ShortOutcome::failed)
            });
            if ended.recv_timeout(QUIET_WAIT) == Err(RecvTimeoutError::Timeout) {
                self.announce_wait();
            }
            worker
                .join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        });

        // The signal may have caused the error.
        if let Some(signal) = signals.arrived() {
            return Err(ShortRunInterrupted(signal));
        }
        if let Some(error) = &outcome.error {
            log::info!("{} has failed: {}", self.description(), error.brief());
        }
        Ok(outcome)
    }

    fn drive(&self) -> Result<ShortOutcome, RunError> {
        let folder = temporary_folder()?;
        let config = TestConfig {
            directory: folder.path().to_owned(),
            ..self.config.clone()
        };
        attempt::with_shortcuts(&config, self.has_no_shortcuts, |testbed| {
            self.attempt(&config, testbed)
        })
    }

    fn attempt(&self, config: &TestConfig, testbed: &Testbed) -> Result<ShortOutcome, RunError> {
        let store = Store::create_unlinked(&config.directory, config.settings.workload)?;
        let config = with_data_folder(config, &self.control, &store)?;
        let mut log = Log::create(&store.file("jepsen.log"), config.verbosity)?;
        let mut recording = Recording::default();
        let control = &self.control;
        let stats = driver::drive(
            &config,
            control,
            &store,
            &mut log,
            &mut recording,
            None,
            testbed,
        );
        orphans::end_run(store.path());

        let mut outcome = ShortOutcome {
            history: recording.history,
            traffic: recording.traffic,
            counts: recording.counts,
            files: testbed.used_files(&config),
            refused_lines: log.refused().iter().map(|(_, line)| line.clone()).collect(),
            last_warning: log.last_warning().map(str::to_owned),
            ..ShortOutcome::default()
        };
        match stats {
            Ok(stats) => {
                if self.is_measured {
                    let (history, refused) = (&outcome.history, log.refused());
                    let report =
                        Examined::new(&config, control, history, &stats, refused, store.path())
                            .report;
                    if report.validity() == bench_harness::checker::Validity::Valid {
                        outcome.measurements = Some(Measurements::new(&report, &stats.counts));
                    }
                }
                outcome.set_up = stats.set_up;
                outcome.breaches = stats.breaches;
            }
            Err(error) => outcome.error = Some(error),
        }
        Ok(outcome)
    }

    fn description(&self) -> String {
        let node = match self.config.node.source {
            Some(_) => "your node".to_owned(),
            None => self.config.node.bin.display().to_string(),
        };
        match (self.control.early_end, self.config.clock) {
            (Some(EarlyEnd::FirstInitAfterBuild), _) => {
                format!("the first start of {node}, which may be building its node")
            }
            (Some(EarlyEnd::FirstInit | EarlyEnd::AllInits), _) => {
                format!("the answer of {node} to init")
            }
            (None, _) => format!("a repetition of a run of {node}"),
            (_, ClockKind::Simulated) => format!("a short simulated run of {node}"),
            (_, ClockKind::Real) => format!("a short run of {node}"),
        }
    }

    /// Says once in each command what it waits for. A sweep shows the progress of its own runs.
    fn announce_wait(&self) {
        static ANNOUNCED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

        let description = self.description();
        let mut announced = ANNOUNCED.lock().unwrap_or_else(PoisonError::into_inner);
        if !terminal::is_quiet() && !orphans::is_marked() && announced.insert(description.clone()) {
            errln!("waiting for {description}");
        }
    }
}

impl ShortOutcome {
    fn failed(error: RunError) -> ShortOutcome {
        ShortOutcome {
            error: Some(error),
            ..ShortOutcome::default()
        }
    }
}

/// Returns whether a node of `run` may be killed, so that it needs a data folder.
pub(super) fn kills_nodes(run: &TestConfig, control: &RunControl) -> bool {
    run.settings.nemesis.faults.contains(Fault::Kill)
        || run.output_kill.is_some()
        || control.plan.as_ref().is_some_and(|plan| plan.kills_nodes())
}
