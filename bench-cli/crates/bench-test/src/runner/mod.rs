//! The runner behind `bench-cli test`: drives the harness with node processes, in real or simulated time.
//!
//! One event loop (`driver`) serves both clocks, and only `Nodes::advance` moves time forward. The real clock
//! waits until a node has written a line or the next message is due. The simulated clock jumps to the next
//! event, and lets the nodes run until all of them block ([`crate::process::traced`]). The seed selects the
//! nodes' launch times from those recorded under real Maelstrom ([`bench_harness::launch`]).
//!
//! ```text
//!  run ──► driver ──► nodes ──► process        starts nodes, reads and writes their pipes
//!            ├──► wire ──► bench_harness::run  turns their lines into messages
//!            ├──► store::{log, journal}        records events and messages
//!            └──► signals, flood, message_storm, lateness
//!  run ──► attempt                             gives the nodes a machine and a folder, and starts again
//!  run ──► judged ──► judge, explain           checks the history, and explains failures
//!  run ──► store                               writes history, results and findings
//! ```
//!
//! [`probe`] uses the same loop for short trial runs, such as checking that a node answers `init`.

mod attempt;
mod clock;
mod control;
mod driver;
pub mod flood;
mod judged;
pub mod lateness;
mod measurements;
pub mod message_storm;
mod nodes;
pub mod probe;
mod refusal;
mod repetition;

use std::path::PathBuf;
use std::time::Duration;

use bench_harness::checker::Validity;
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::edn::Value;
use bench_harness::history::History;
use bench_harness::plan::Plan;
use bench_harness::settings::Fault;
use bench_harness::{history, results};
use simtime::Machine;

use self::attempt::Testbed;
use self::control::Recording;
pub(crate) use self::control::stalled_dependencies;
pub use self::control::{Injections, PLAN_FILE, RunControl};
use self::judged::Judged;
pub use self::lateness::Lateness;
pub use self::measurements::Measurements;
pub use self::repetition::Repetition;
use crate::config::{DATA_VARIABLE, TestConfig, empty_data_folder};
use crate::error::RunError;
use crate::judge::{Cause, Finding, Findings, Policy};

use crate::options::engine::ClockKind;

use crate::process::orphans;
use crate::signals::CaughtSignals;
use crate::store::METRICS_FILE;
use crate::store::Store;
use crate::store::abort::AbortReason;
use crate::store::journal::Journal;
use crate::store::log::Log;
use crate::system;

/// The exit status of `bench-cli test` when the runner itself, not a node, prevented the run from finishing
/// ([`RunError::is_runners`]). Maelstrom has no such status.
pub const FAILED_STATUS: u8 = 253;

/// Tells apart the simulators of one version of bench-cli. Raise it when a seed gives a process another history.
pub const SIMULATOR_REVISION: u32 = 1;
/// The file in a run's directory that says why the run fell back from simulated to real time.
pub const FALLBACK_FILE: &str = "fallback.txt";

const HISTORY_FILE: &str = "history.edn";

/// The result of a run that completed and was checked.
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
    /// The messages sent during the run.
    pub journal: Journal,
    /// How late messages were delivered.
    pub lateness: Lateness,
    /// Counterexamples for the anomalies that the checker found.
    pub stories: Vec<Counterexample>,
    /// A warning about a violated guarantee that, as under Maelstrom, does not make the run invalid.
    pub overlooked: Option<String>,
    /// The likely root cause of a failure, such as an error that a node printed. Empty if none was found.
    pub cause: String,
    /// A description of the failed operations. Empty if there are none.
    pub diagnosis: String,
}

/// A run that has ended, with or without results.
pub struct ExecutedRun {
    /// The configuration, with the clock that was actually used.
    pub spec: TestConfig,
    /// Why the run fell back to real time, if it did.
    pub fallback: Option<String>,
    pub result: Result<TestResult, RunError>,
    pub measurements: Measurements,
    pub injections: Injections,
    control: RunControl,
    /// The first warning in the run's log, unless the result's `cause` already reports the same problem.
    pub warning: Option<String>,
    pub findings: Findings,
    /// The run's directory, or `None` if the run ended before its history was written.
    pub directory: Option<PathBuf>,
    /// The history and the journal of a run that has no result.
    partial: Option<(History, Journal)>,
    /// A paragraph for each power loss that took something.
    pub(crate) power_losses: Vec<String>,
}

impl ExecutedRun {
    /// Returns the history, as far as the run got.
    pub(crate) fn history(&self) -> Option<&History> {
        self.result
            .as_ref()
            .ok()
            .map(|result| &result.history)
            .or(self.partial.as_ref().map(|(history, _)| history))
    }

    /// Returns the journal, as far as the run got.
    pub(crate) fn journal(&self) -> Option<&Journal> {
        self.result
            .as_ref()
            .ok()
            .map(|result| &result.journal)
            .or(self.partial.as_ref().map(|(_, journal)| journal))
    }
}

/// Executes one run and writes its files. Nodes that cannot run in simulated time run in real time instead.
///
/// # Errors
/// If the node cannot be run or dies, if files cannot be written, or if the run is interrupted. The store
/// then has the history until that moment, but no `results.edn`.
pub fn run(spec: &TestConfig) -> Result<TestResult, RunError> {
    execute(spec, &RunControl::default(), &mut |_| ()).result
}

/// Executes one run as [`run`] does, and reports which clock was used.
///
/// If `spec` asks for simulated time, calls `on_clock` once the clock is final: with `None` for simulated
/// time, or with the reason for falling back. The run's log reaches the terminal only after that call.
pub fn execute(
    spec: &TestConfig,
    control: &RunControl,
    on_clock: &mut dyn FnMut(Option<&str>),
) -> ExecutedRun {
    let (mut spec, mut fallback, mut output) = (spec.clone(), None, RunOutput::default());
    let needs_tracer = spec.output_kill.is_some() || control.plan.is_some();
    let attempt = if needs_tracer || control.keeps_clock { Attempt::Only } else { Attempt::First };
    let mut result = attempt::until_exact(&spec, |testbed| {
        run_once(&spec, control, attempt, testbed, &mut || on_clock(None), &mut output)
    });
    if let (Err(RunError::NotSimulated(reason)), Attempt::First) = (&result, attempt) {
        on_clock(Some(reason));
        (spec.clock, fallback) = (ClockKind::Real, Some(reason.clone()));
        result = attempt::until_exact(&spec, |testbed| {
            run_once(&spec, control, Attempt::Fallback(reason), testbed, &mut || (), &mut output)
        });
    }
    let RunOutput { directory, measurements, injections, warning, mut findings, partial, power_losses } =
        output;
    // An error may have come after the run was judged, for example from a full disk.
    if let (Err(error), None) = (&result, &partial) {
        findings = Findings::from_error(error);
    }
    ExecutedRun {
        spec,
        fallback,
        result,
        measurements,
        injections,
        control: control.clone(),
        warning,
        findings,
        directory,
        partial,
        power_losses,
    }
}

/// Executes one run as [`run`] does, but never falls back to real time.
///
/// # Errors
/// As for [`run`], and if the nodes cannot run in simulated time.
pub fn run_without_fallback(spec: &TestConfig) -> Result<TestResult, RunError> {
    execute(spec, &RunControl { keeps_clock: true, ..RunControl::default() }, &mut |_| ()).result
}

/// The data that a run produces in addition to its result.
#[derive(Default)]
struct RunOutput {
    /// The run's directory, which is set as soon as the history has been written.
    directory: Option<PathBuf>,
    measurements: Measurements,
    injections: Injections,
    warning: Option<String>,
    findings: Findings,
    partial: Option<(History, Journal)>,
    power_losses: Vec<String>,
}

#[derive(Clone, Copy)]
enum Attempt<'a> {
    /// The run may still fall back to real time.
    First,
    /// The run must not fall back to real time.
    Only,
    /// The run is being repeated in real time, for the given reason.
    Fallback(&'a str),
}

/// Returns [`RunError::NotSimulated`] if the run failed and a node busy-polled. The simulation advances the
/// clock in large steps for such a node, which may have caused the failure. Where the run cannot be repeated in real
/// time, a wrong value stands.
fn ensure_exact(
    spec: &TestConfig,
    machine: &Machine,
    attempt: Attempt<'_>,
    findings: &Findings,
) -> Result<(), RunError> {
    let Some(poller) = machine.first_poller() else { return Ok(()) };
    let is_wrong = |finding: &Finding| {
        matches!(finding.cause, Cause::WrongValue(_) | Cause::Overlooked | Cause::DataRace)
    };
    let is_doubtful = match attempt {
        Attempt::First => findings.failure(Policy::STRICT).is_some(),
        _ => {
            findings.failure(Policy::SEARCH).is_some_and(|first| first.cause != Cause::NeverSucceeded)
                && !findings.iter().any(is_wrong)
        }
    };
    if !is_doubtful {
        return Ok(());
    }
    let reason = "it polls without sleeping, and the time steps for that may be why the run failed";
    Err(RunError::of_node(&spec.names[poller], simtime::Error::NotSimulated(reason.to_owned())))
}

/// Executes the run with the clock in `spec`. Calls `on_simulated` once a simulated run can no longer fall
/// back, and sets `directory` once the history is written.
fn run_once(
    spec: &TestConfig,
    control: &RunControl,
    attempt: Attempt<'_>,
    testbed: &Testbed,
    on_simulated: &mut dyn FnMut(),
    output: &mut RunOutput,
) -> Result<TestResult, RunError> {
    system::raise_file_limit();
    let store = Store::create(&spec.directory, spec.settings.workload)?;
    crate::store::settings::write(&store, spec)?;
    let (given, spec) = (spec, &with_data_folder(spec, control, &store)?);
    let mut log = Log::create(&store.file("jepsen.log"), spec.verbosity)?;
    let is_simulated = spec.clock == ClockKind::Simulated;
    // A supervising sweep reads these lines to track the run's phase, so do not hold them back from it.
    if is_simulated && !orphans::is_marked() {
        log.hold();
    }
    log.line(&format!("Running in {}", store.path().display()))?;
    if let Attempt::Fallback(reason) = attempt {
        store.write(FALLBACK_FILE, reason)?;
        log.quiet_line(&format!("Nodes run in real time, since {reason}"))?;
    }
    testbed.log_precautions(spec, &mut log)?;
    let mut recording = Recording::default();
    let signals = CaughtSignals::catch()?;
    let outcome = driver::drive(spec, control, &store, &mut log, &mut recording, None, testbed);
    let history = recording.history;
    (output.injections, output.power_losses) = (recording.injections, recording.power.losses);
    orphans::end_run(store.path());
    let mut outcome = outcome.map(|stats| {
        let mut judged = Judged::new(spec, control, &history, &stats, log.refused(), store.path());
        judged.findings.extend(recording.power.limit);
        (stats, judged)
    });
    if let Err(error) = &outcome {
        let mut findings = Findings::from_error(error);
        findings.add_data_race(store.path());
        outcome = testbed.examine_crash(given, control, &history, &findings).and(outcome);
    }
    if testbed.is_discarded() {
        outcome = Err(RunError::NotSimulated("the run starts again".to_owned()));
    } else if is_simulated {
        let findings =
            outcome.as_ref().map_or_else(Findings::from_error, |(_, judged)| judged.findings.clone());
        outcome = ensure_exact(spec, &testbed.machine, attempt, &findings).and(outcome);
    }
    // A caught signal takes precedence over any other outcome. It may have caused the error, and if it were
    // not reported now, the next run would not see it.
    let outcome = signals.arrived().map_or(outcome, |signal| Err(RunError::Interrupted(signal)));
    drop(signals);
    if let Err(error @ RunError::NotSimulated(_)) = outcome {
        std::fs::remove_dir_all(store.path())?;
        return Err(error);
    }
    if is_simulated {
        on_simulated();
    }
    log.release();
    testbed.keep_files(&store, &mut log)?;
    output.warning =
        log.first_warning().filter(|_| outcome.is_err() || log.refused().is_empty()).map(str::to_owned);
    if !control.is_disposable {
        store.write_with(HISTORY_FILE, |out| history::file::write_edn(&history, out))?;
        output.directory = Some(store.path().to_owned());
        store.write_with("history.txt", |out| history::file::write_text(&history, out))?;
    }
    let (stats, Judged { report, mut findings, counterexamples, cause, mut diagnosis }) = match outcome {
        Ok(completed) => completed,
        Err(error) => {
            log.quiet_line(&error.to_string())?;
            if !matches!(error, RunError::Interrupted(_)) {
                store.write(METRICS_FILE, &AbortReason::from(&error).to_edn().pretty())?;
            }
            let mut findings = Findings::from_error(&error);
            findings.add_data_race(store.path());
            if let Some(warning) = add_leftovers(&mut findings, spec, testbed) {
                log.quiet_line(&warning)?;
            }
            findings.write(store.path())?;
            (output.findings, output.partial) = (findings, Some((history, recording.journal)));
            return Err(error);
        }
    };

    if let Some(warning) = add_leftovers(&mut findings, spec, testbed) {
        diagnosis = format!("{diagnosis}\n\n{warning}").trim_start().to_owned();
    }
    output.measurements = Measurements::new(&report, &stats.counts);
    let results = results::results(&history, stats.counts, &report, spec.plots);
    if !control.is_disposable {
        let text = results.pretty();
        store.write(METRICS_FILE, &runner_metrics(spec, &stats).pretty())?;
        findings.write(store.path())?;
        store.write("results.edn", &text)?;
        store.link_latest()?;
        log.quiet_line(&text)?;
        log.quiet_line(&format!("{cause}\n{diagnosis}"))?;
    }
    output.findings = findings;
    Ok(TestResult {
        validity: report.validity(),
        results,
        history,
        directory: store.path().to_owned(),
        journal: stats.journal,
        lateness: stats.lateness,
        stories: counterexamples,
        overlooked: report.workload.overlooked,
        cause,
        diagnosis,
    })
}

/// Adds to the evidence of a failure that the nodes met a file of an earlier run. Returns the added text.
fn add_leftovers(findings: &mut Findings, spec: &TestConfig, testbed: &Testbed) -> Option<String> {
    let lead = findings.lead(Policy::STRICT_CHALLENGE)?.clone();
    let warning = testbed.leftover_warning(spec)?;
    let evidence = format!("{}\n\n{warning}", lead.evidence).trim_start().to_owned();
    let amend = |one: &Finding| if *one == lead { one.clone().with_evidence(&evidence) } else { one.clone() };
    let amended: Vec<Finding> = findings.iter().map(amend).collect();
    *findings = Findings::default();
    findings.extend(amended);
    Some(warning)
}

/// Points [`DATA_VARIABLE`] at a new, empty directory if nodes may be killed and the user has not set it.
fn with_data_folder(spec: &TestConfig, control: &RunControl, store: &Store) -> Result<TestConfig, RunError> {
    let mut spec = spec.clone();
    let is_killed = spec.settings.nemesis.faults.contains(Fault::Kill)
        || spec.output_kill.is_some()
        || control.plan.as_deref().is_some_and(Plan::kills_nodes);
    let is_wanted = spec.node.env.contains(&empty_data_folder());
    spec.node.env.retain(|variable| *variable != empty_data_folder());
    let is_given = spec.node.env.iter().any(|(name, _)| name == DATA_VARIABLE);
    if !is_given && (is_wanted || is_killed && std::env::var_os(DATA_VARIABLE).is_none()) {
        let folder = store.file("data");
        std::fs::create_dir(&folder)?;
        spec.node.env.push((DATA_VARIABLE.to_owned(), folder.display().to_string()));
    }
    Ok(spec)
}

/// Builds the content of [`METRICS_FILE`]: the seed, the checker's settings and the runner's own metrics.
/// They are kept out of `results.edn`, which has only Maelstrom's keys.
fn runner_metrics(spec: &TestConfig, stats: &driver::DriverStats) -> Value {
    let micros = |duration: Duration| Value::Int(duration.as_micros() as i64);
    let lateness = &stats.lateness;
    let delays = stats.counts.request_delays;
    let messages = stats.counts.clients.sent + stats.counts.servers.sent;
    let cpu_per_message = stats.cpu / (messages as u32).max(1);
    Value::record([
        // A string, because a seed may exceed a signed 64-bit integer.
        ("seed", Value::Str(spec.seed.to_string())),
        ("consistency-models", Value::Str(spec.settings.consistency_models.to_string())),
        (
            "availability",
            spec.settings.availability.map_or(Value::Nil, |demanded| Value::Str(demanded.to_string())),
        ),
        ("set-up-us", micros(stats.set_up)),
        ("cpu-us", micros(stats.cpu)),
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
