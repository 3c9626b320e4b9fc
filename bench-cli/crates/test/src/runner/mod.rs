//! The runner behind `bench-cli test`: it drives the harness with real processes, by one of two clocks.
//!
//! One loop does everything: what happens next, when, and who gets it ([`driver`]). How time advances is in
//! one function, [`nodes::Nodes::advance`]. The real clock waits until a node has written a line or the next
//! message is due. The simulated one jumps there, and lets the nodes run until all of them wait
//! ([`simulated`]). The seed decides the nodes' launch times, which are recorded ones of real Maelstrom
//! ([`bench_harness::launch`]).
//!
//! ```text
//!  run ──► driver ──► nodes ──► process ──► program                    (a node's start)
//!            │  │       │            ├─────► lines, node_log, output_tail (its pipes)
//!            │  │       │            └─────► simulated ──► simtime
//!            │  └──► harness::run ◄── node_output ◄── json            (a node's lines)
//!            └──► signals, log, lateness, journal, flood
//!  run ──► store: history, results, and the diagnosis for the terminal
//! ```
//!
//! [`probe`] starts one node with the same parts and ends when it has answered `init`.

mod clock;
mod crash_point;
mod driver;
pub mod error;
pub mod flood;
pub mod lateness;
mod measurements;
pub mod message_storm;
mod nodes;
pub mod probe;
mod repetition;
pub mod signals;

use std::path::PathBuf;
use std::time::Duration;

use bench_harness::checker::Validity;
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::edn::Value;
use bench_harness::history::History;
use bench_harness::results::Plots;
use bench_harness::settings::{Fault, NodeCommand, Settings};
use bench_harness::{history, results, verdict};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use simtime::Machine;

pub use self::crash_point::CrashPoint;
pub use self::error::RunError;
pub use self::lateness::Lateness;
pub use self::measurements::Measurements;
pub use self::repetition::Repetition;
pub use self::signals::CaughtSignals;
use crate::explain::{diagnosis, early_end};
use crate::options::engine::ClockKind;
use crate::process::output_tail::OutputTail;
use crate::process::{orphans, traced};
use crate::store::Store;
use crate::store::abort::AbortReason;
use crate::store::journal::Journal;
use crate::store::log::{Log, Verbosity};

/// The exit status of `bench-cli test` after a run that this runner could not finish, through no fault of the
/// nodes ([`RunError::is_runners`]). Maelstrom has no such status.
pub const FAILED_STATUS: u8 = 253;

/// The file of a run with what this runner measured of itself, or how the run broke.
pub const METRICS_FILE: &str = "embedded.edn";

/// The file of a run that fell back from simulated to real time, with the reason.
pub const FALLBACK_FILE: &str = "fallback.txt";

const HISTORY_FILE: &str = "history.edn";

/// The variable in which nodes that are killed find a directory for what must survive.
pub const DATA_VARIABLE: &str = "DATA_DIR";

/// The specification of one run.
#[derive(Clone, Debug)]
pub struct TestConfig {
    /// Network, workload and faults.
    pub settings: Settings,
    /// The nodes' names. Their number replaces the settings' node count.
    pub names: Vec<String>,
    /// The program that runs as a node.
    pub node: NodeCommand,
    /// The seed of all random numbers.
    pub seed: u64,
    /// The clock of the nodes and the network.
    pub clock: ClockKind,
    /// The most operations of clients before the last ones.
    pub max_operations: Option<u64>,
    /// Kills a node at an exact point, in simulated time only.
    pub output_kill: Option<CrashPoint>,
    /// The directory that holds `store/`.
    pub directory: PathBuf,
    /// What the terminal shows.
    pub verbosity: Verbosity,
    /// Whether the caller draws plots of the run afterwards. `results.edn` says so.
    pub plots: Plots,
}

/// A run that has results.
#[derive(Clone, Debug)]
pub struct TestResult {
    /// The verdict of all checkers.
    pub validity: Validity,
    /// The content of `results.edn`.
    pub results: Value,
    /// What the clients and the nemesis did.
    pub history: History,
    /// The directory with all files of the run.
    pub directory: PathBuf,
    /// All messages.
    pub journal: Journal,
    /// How late messages were delivered.
    pub lateness: Lateness,
    /// The faults that the checker has proved.
    pub stories: Vec<Counterexample>,
    /// A warning of a broken promise that the verdict lets pass, as Maelstrom's does.
    pub overlooked: Option<String>,
    /// What may explain everything else, such as an error that a node reported; empty if there is nothing.
    pub cause: String,
    /// The nodes' failures, in sentences; empty if there are none.
    pub diagnosis: String,
}

/// A run that has ended, with or without results.
#[derive(Debug)]
pub struct ExecutedRun {
    /// The specification, with the clock that the run really had.
    pub spec: TestConfig,
    /// Why the run fell back to real time, if it did.
    pub fallback: Option<String>,
    pub result: Result<TestResult, RunError>,
    pub measurements: Measurements,
    /// The directory with the run's files, if there is one.
    directory: Option<PathBuf>,
}

/// Executes one run and writes its files. Nodes that cannot run in simulated time run in real time instead.
///
/// # Errors
/// If the node cannot be run or dies, if files cannot be written, or if the run is interrupted. The store
/// then has the history until that moment, but no `results.edn`.
pub fn run(spec: &TestConfig) -> Result<TestResult, RunError> {
    execute(spec, &mut |_| ()).result
}

/// Executes one run as [`run`] does, and reports which clock it had.
///
/// If simulated time is specified, calls `on_clock` as soon as the clock is certain, with the reason if the
/// run falls back. The run's lines appear on the terminal after that call.
pub fn execute(spec: &TestConfig, on_clock: &mut dyn FnMut(Option<&str>)) -> ExecutedRun {
    let (mut spec, mut fallback, mut output) = (spec.clone(), None, RunOutput::default());
    let attempt = if spec.output_kill.is_none() { Attempt::First } else { Attempt::Only };
    let mut result =
        traced::on_machine(|machine| run_once(&spec, attempt, machine, &mut || on_clock(None), &mut output));
    if let (Err(RunError::NotSimulated(reason)), Attempt::First) = (&result, attempt) {
        on_clock(Some(reason));
        (spec.clock, fallback) = (ClockKind::Real, Some(reason.clone()));
        result = run_once(&spec, Attempt::Fallback(reason), &Machine::default(), &mut || (), &mut output);
    }
    ExecutedRun { spec, fallback, result, measurements: output.measurements, directory: output.directory }
}

/// The same for nodes that must run in simulated time, if that is specified.
///
/// # Errors
/// As for [`run`], and if the nodes cannot run in simulated time.
pub fn run_without_fallback(spec: &TestConfig) -> Result<TestResult, RunError> {
    traced::on_machine(|machine| {
        run_once(spec, Attempt::Only, machine, &mut || (), &mut RunOutput::default())
    })
}

/// What a run yields besides its result.
#[derive(Default)]
struct RunOutput {
    /// Set as soon as the history is written.
    directory: Option<PathBuf>,
    measurements: Measurements,
}

#[derive(Clone, Copy)]
enum Attempt<'a> {
    /// The run may still fall back to real time.
    First,
    /// The run must keep its clock.
    Only,
    /// The run is in real time for this reason.
    Fallback(&'a str),
}

/// Rejects the failure of a run in which a node polled with large time steps, since those may be its cause.
fn ensure_exact(
    spec: &TestConfig,
    machine: &Machine,
    has_failed: impl FnOnce() -> bool,
) -> Result<(), RunError> {
    let Some(poller) = machine.first_poller().filter(|_| has_failed()) else { return Ok(()) };
    let reason = "it polls without sleeping, and the time steps for that may be why the run failed";
    Err(RunError::of_node(&spec.names[poller], simtime::Error::NotSimulated(reason.to_owned())))
}

/// Executes the run by the specified clock. Calls `on_simulated` once a simulated run cannot fall back any
/// more. Sets `directory` once the history is there.
fn run_once(
    spec: &TestConfig,
    attempt: Attempt<'_>,
    machine: &Machine,
    on_simulated: &mut dyn FnMut(),
    output: &mut RunOutput,
) -> Result<TestResult, RunError> {
    allow_open_files();
    let store = Store::create(&spec.directory, spec.settings.workload)?;
    let spec = &with_data_folder(spec, &store)?;
    let mut log = Log::create(&store.file("jepsen.log"), spec.verbosity)?;
    let is_simulated = spec.clock == ClockKind::Simulated;
    // A sweep follows the phases of its runs by their lines.
    if is_simulated && !orphans::is_marked() {
        log.hold();
    }
    log.line(&format!("Running in {}", store.path().display()))?;
    if let Attempt::Fallback(reason) = attempt {
        store.write(FALLBACK_FILE, reason)?;
        log.quiet_line(&format!("Nodes run in real time, since {reason}"))?;
    }
    let mut history = History::default();
    let signals = CaughtSignals::catch()?;
    let mut ran = driver::drive(spec, &store, &mut log, &mut history, None, machine);
    orphans::end_run(store.path());
    if machine.needs_lockstep() {
        // Whatever else ended the run, it is repeated.
        ran = Err(RunError::NotSimulated("nodes share a file".to_owned()));
    } else if let Attempt::First = attempt {
        let has_failed = || match &ran {
            Ok(_) => verdict::check(&history, &spec.settings).validity() != Validity::Valid,
            Err(error) => !error.is_runners(),
        };
        ran = ensure_exact(spec, machine, has_failed).and(ran);
    }
    // A signal may be the cause of any error, and must not be lost before the next run.
    let ran = signals.arrived().map_or(ran, |signal| Err(RunError::Interrupted(signal)));
    drop(signals);
    if let Err(error @ RunError::NotSimulated(_)) = ran {
        std::fs::remove_dir_all(store.path())?;
        return Err(error);
    }
    if is_simulated {
        on_simulated();
    }
    log.release();
    store.write_with(HISTORY_FILE, |out| history::file::write_edn(&history, out))?;
    output.directory = Some(store.path().to_owned());
    store.write_with("history.txt", |out| history::file::write_text(&history, out))?;
    if let Err(error) = &ran {
        log.quiet_line(&error.to_string())?;
        if !matches!(error, RunError::Interrupted(_)) {
            store.write(METRICS_FILE, &AbortReason::from(error).to_edn().pretty())?;
        }
    }
    let ran = ran?;
    let report = verdict::check(&history, &spec.settings);
    output.measurements = Measurements::new(&report, &ran.counts);
    let results = results::results(&history, ran.counts, &report, spec.plots);
    let text = results.pretty();
    store.write(METRICS_FILE, &runner_metrics(spec, &ran).pretty())?;
    store.write("results.edn", &text)?;
    store.link_latest()?;
    log.quiet_line(&text)?;
    let nodes: Vec<(String, OutputTail)> = spec.names.iter().cloned().zip(ran.output_tails).collect();
    let cause = diagnosis::cause(&history, &nodes, log.refused());
    let diagnosis = diagnosis::diagnose(&history, &report, &nodes);
    log.quiet_line(&format!("{cause}\n{diagnosis}"))?;
    let explain = |story: Counterexample| match log.refused() {
        [] => early_end::explain(&history, &ran.journal, story),
        _ => Counterexample {
            advice: "This may follow from the messages that were not read.".to_owned(),
            ..story
        },
    };
    let stories = report.workload.stories.iter().cloned().map(explain).collect();
    Ok(TestResult {
        validity: report.validity(),
        results,
        history,
        directory: store.path().to_owned(),
        journal: ran.journal,
        lateness: ran.lateness,
        stories,
        overlooked: report.workload.overlooked,
        cause,
        diagnosis,
    })
}

/// Gives nodes that are killed an empty folder for what must survive, unless the user has named one.
fn with_data_folder(spec: &TestConfig, store: &Store) -> Result<TestConfig, RunError> {
    let mut spec = spec.clone();
    let is_killed = spec.settings.nemesis.faults.contains(Fault::Kill) || spec.output_kill.is_some();
    if is_killed && std::env::var_os(DATA_VARIABLE).is_none() {
        let folder = store.file("data");
        std::fs::create_dir(&folder)?;
        spec.node.env.push((DATA_VARIABLE.to_owned(), folder.display().to_string()));
    }
    Ok(spec)
}

/// Raises this process's limit of open files to its maximum, as a JVM does. Each node takes four. The usual
/// limit is for programs that call `select`.
fn allow_open_files() {
    let limit = getrlimit(Resource::Nofile);
    // If the system refuses, the old limit remains, and a run that exceeds it reports that.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit });
}

/// The runner's measurements of itself, and what the run was checked for. They have a file of their own, so
/// that `results.edn` has only Maelstrom's keys.
fn runner_metrics(spec: &TestConfig, ran: &driver::DriverStats) -> Value {
    let micros = |duration: Duration| Value::Int(duration.as_micros() as i64);
    let lateness = &ran.lateness;
    let delays = ran.counts.request_delays;
    let messages = ran.counts.clients.sent + ran.counts.servers.sent;
    let cpu_per_message = ran.cpu / (messages as u32).max(1);
    Value::record([
        // A string, because a seed may exceed a signed 64-bit integer.
        ("seed", Value::Str(spec.seed.to_string())),
        ("consistency-models", Value::Str(spec.settings.consistency_models.to_string())),
        (
            "availability",
            spec.settings.availability.map_or(Value::Nil, |demanded| Value::Str(demanded.to_string())),
        ),
        ("set-up-us", micros(ran.set_up)),
        ("cpu-us", micros(ran.cpu)),
        ("cpu-us-per-message", Value::Float(cpu_per_message.as_secs_f64() * 1e6)),
        (
            "request-delay-us",
            Value::record([
                ("count", Value::Int(delays.count as i64)),
                ("mean", micros(delays.mean())),
                ("max", micros(delays.max())),
            ]),
        ),
        (
            "timer-lateness-us",
            Value::record([
                ("count", Value::Int(lateness.count as i64)),
                ("p50", micros(lateness.p50)),
                ("p99", micros(lateness.p99)),
                ("max", micros(lateness.max)),
            ]),
        ),
    ])
}
