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
//!            └──► signals, flood, forwarding, message_storm, budget, lateness
//!  run ──► attempt                             gives the nodes a machine and a folder, and starts again
//!  run ──► examined ──► explain                collects the evidence for the judge
//!  run ──► files ──► store                     writes history, results and findings
//! ```
//!
//! Any other start of a node is a [`short_run`] in the same loop, such as the checks in [`probe`].

mod attempt;
mod clock;
mod control;
mod driver;
mod examined;
pub mod figures;
mod files;
pub(crate) mod flood;
mod forwarding;
mod growth;
pub mod hold;
mod nodes;
pub mod probe;
mod refusal;
mod repetition;
pub mod short_run;
mod sweep_link;
pub mod used_files;

use std::path::PathBuf;

use bench_evidence::config::{DATA_VARIABLE, TestConfig, empty_data_folder};
use bench_evidence::error::RunError;
use bench_evidence::judge::{Circumstance, Evidence, Findings, Policy, judge};
use bench_evidence::measure::Measurements;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::store::Store;
use bench_evidence::store::journal::Journal;
use bench_evidence::store::log::Log;
use bench_harness::checker::Validity;
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::edn::Value;
use bench_harness::history::History;
use bench_harness::results;

use self::attempt::Testbed;
use self::control::Recording;
pub use self::control::{Injections, RunControl, stalled_dependencies};
use self::examined::Examined;
pub use self::repetition::Reproducibility;
use crate::failure::simulation_error;
use crate::process::orphans;
use crate::signals::CaughtSignals;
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
    /// What the run has produced, or what has ended it early.
    pub result: Result<TestResult, RunError>,
    /// The input of the judge, whichever way the run has ended.
    pub evidence: Evidence,
    pub measurements: Measurements,
    pub injections: Injections,
    control: RunControl,
    /// The first warning in the run's log, unless the result's `cause` already reports the same problem.
    pub warning: Option<String>,
    /// The run's directory, or `None` if the run ended before its history was written.
    pub directory: Option<PathBuf>,
    /// The history and the journal of a run that has no result.
    pub partial: Option<(History, Journal)>,
    /// A paragraph for each power loss that took something.
    pub power_losses: Vec<String>,
    /// The content of [`METRICS_FILE`](bench_evidence::store::METRICS_FILE), for a run with results.
    metrics: Value,
}

impl ExecutedRun {
    /// Records a run of which nothing is known but the error that ended it.
    fn aborted(spec: &TestConfig, control: &RunControl, error: RunError) -> ExecutedRun {
        ExecutedRun {
            spec: spec.clone(),
            fallback: None,
            evidence: Evidence::aborted(Findings::from_error(&error)),
            result: Err(error),
            measurements: Measurements::default(),
            injections: Injections::default(),
            control: control.clone(),
            warning: None,
            directory: None,
            partial: None,
            power_losses: Vec::new(),
            metrics: Value::Nil,
        }
    }

    /// Returns the history, as far as the run got.
    pub fn history(&self) -> Option<&History> {
        self.result
            .as_ref()
            .ok()
            .map(|result| &result.history)
            .or(self.partial.as_ref().map(|(history, _)| history))
    }

    /// Returns the journal, as far as the run got.
    pub fn journal(&self) -> Option<&Journal> {
        self.result
            .as_ref()
            .ok()
            .map(|result| &result.journal)
            .or(self.partial.as_ref().map(|(_, journal)| journal))
    }
}

/// Executes one run and writes its files. Nodes that cannot run in simulated time run in real time instead. If a node dies
/// or the run is interrupted, the store has the history until that moment, but no `results.edn`.
///
/// If `spec` asks for simulated time, calls `on_clock` once the clock is final: with `None` for simulated
/// time, or with the reason for falling back. The run's log reaches the terminal only after that call.
pub fn execute(
    spec: &TestConfig,
    control: &RunControl,
    on_clock: &mut dyn FnMut(Option<&str>),
) -> ExecutedRun {
    if let Err(interrupted) = attempt::start_wrapper_once(spec, control) {
        return ExecutedRun::aborted(spec, control, interrupted.into());
    }
    let needs_tracer = spec.output_kill.is_some()
        || control
            .plan
            .as_ref()
            .is_some_and(|plan| !plan.only_isolates());
    let attempt = if needs_tracer || control.keeps_clock {
        Attempt::Only
    } else {
        Attempt::First
    };
    let until_exact = |spec: &TestConfig, attempt, on_simulated: &mut dyn FnMut()| {
        attempt::until_exact(spec, |testbed| {
            run_once(spec, control, attempt, testbed, on_simulated)
        })
        .unwrap_or_else(|error| ExecutedRun::aborted(spec, control, error))
    };
    let run = until_exact(spec, attempt, &mut || on_clock(None));
    let (Err(RunError::NotSimulated(reason)), Attempt::First) = (&run.result, attempt) else {
        return run;
    };
    on_clock(Some(reason));
    let spec = TestConfig {
        clock: ClockKind::Real,
        ..spec.clone()
    };
    ExecutedRun {
        fallback: Some(reason.clone()),
        ..until_exact(&spec, Attempt::Fallback(reason), &mut || ())
    }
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

/// Executes the run with the clock in `spec`. Calls `on_simulated` once a simulated run can no longer fall back.
///
/// # Errors
/// If the attempt does not count, or the runner cannot continue. What the nodes do is never an error, but evidence.
fn run_once(
    given: &TestConfig,
    control: &RunControl,
    attempt: Attempt<'_>,
    testbed: &Testbed,
    on_simulated: &mut dyn FnMut(),
) -> Result<ExecutedRun, RunError> {
    system::raise_file_limit();
    let store = Store::create(&given.directory, given.settings.workload)?;
    bench_evidence::store::settings::write(&store, given)?;
    let spec = &with_data_folder(given, control, &store)?;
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
    let mut outcome = driver::drive(
        spec,
        control,
        &store,
        &mut log,
        &mut recording,
        None,
        testbed,
    );
    orphans::end_run(store.path());
    if let Err(error) = &outcome {
        let findings = findings_of(error, &store);
        outcome = testbed
            .examine_crash(given, control, &recording.history, &findings)
            .and(outcome);
    }
    if let Err(error) = &mut outcome
        && !testbed.is_discarded()
    {
        attempt::blame_date(spec, &recording.history, error)?;
    }
    // A caught signal takes precedence over any other outcome. It may have caused the error, and if it were
    // not reported now, the next run would not see it.
    let outcome = signals
        .arrived()
        .map_or(outcome, |signal| Err(RunError::Interrupted(signal)));
    let mut run = record(given, control, outcome, recording, &log, &store);
    if let Some(error) = why_discarded(&run, attempt, testbed)
        && signals.arrived().is_none()
    {
        std::fs::remove_dir_all(store.path())?;
        return Err(error);
    }
    run.evidence = run.evidence.under(
        Circumstance::Polling,
        testbed.machine.first_poller().is_some(),
    );
    if is_simulated {
        on_simulated();
    }
    log.release();
    if is_simulated && orphans::is_marked() {
        testbed.used_files(spec).leave_in(&given.directory)?;
    }
    testbed.keep_files(&store, &mut log)?;
    add_leftovers(&mut run, spec, testbed);
    if !control.is_disposable {
        run.write_files(&store)?;
    }
    match &run.result {
        Ok(_) if control.is_disposable => {}
        Ok(TestResult {
            results,
            cause,
            diagnosis,
            ..
        }) => {
            log.quiet_line(&results.pretty())?;
            log.quiet_line(&format!("{cause}\n{diagnosis}"))?;
        }
        Err(_) => run
            .evidence
            .findings
            .iter()
            .take(1)
            .try_for_each(|first| log.quiet_line(&first.evidence))?,
    }
    // A signal that came while the files were written must not get lost.
    match signals.arrived() {
        Some(signal) if !matches!(run.result, Err(RunError::Interrupted(_))) => {
            let interrupted = ExecutedRun::aborted(given, control, RunError::Interrupted(signal));
            Ok(ExecutedRun {
                directory: run.directory,
                ..interrupted
            })
        }
        _ => Ok(run),
    }
}

fn findings_of(error: &RunError, store: &Store) -> Findings {
    let mut findings = Findings::from_error(error);
    findings.add_data_race(store.path());
    findings
}

/// Turns what the driver has recorded into evidence.
fn record(
    spec: &TestConfig,
    control: &RunControl,
    outcome: Result<driver::DriverStats, RunError>,
    Recording {
        history,
        journal,
        injections,
        power,
        ..
    }: Recording,
    log: &Log,
    store: &Store,
) -> ExecutedRun {
    let warning = if outcome.is_err() || log.refused().is_empty() {
        log.first_warning().map(str::to_owned)
    } else {
        None
    };
    let stats = match outcome {
        Ok(stats) => stats,
        Err(error) => {
            let (evidence, partial) = (
                Evidence::aborted(findings_of(&error, store)),
                Some((history, journal)),
            );
            let aborted = ExecutedRun::aborted(spec, control, error);
            return ExecutedRun {
                evidence,
                injections,
                warning,
                partial,
                power_losses: power.losses,
                ..aborted
            };
        }
    };
    let Examined {
        report,
        mut evidence,
        counterexamples,
        cause,
        diagnosis,
    } = Examined::new(spec, control, &history, &stats, log.refused(), store.path());
    evidence.findings.extend(power.limit);
    ExecutedRun {
        spec: spec.clone(),
        fallback: None,
        evidence,
        measurements: Measurements::new(&report, &stats.counts),
        injections,
        control: control.clone(),
        warning,
        directory: None,
        partial: None,
        power_losses: power.losses,
        metrics: files::runner_metrics(spec, &stats),
        result: Ok(TestResult {
            validity: report.validity(),
            results: results::results(&history, stats.counts, &report, spec.plots),
            history,
            directory: store.path().to_owned(),
            journal: stats.journal,
            stories: counterexamples,
            overlooked: report.workload.overlooked,
            cause,
            diagnosis,
        }),
    }
}

/// Returns why an attempt does not count, so that another must follow.
fn why_discarded(run: &ExecutedRun, attempt: Attempt<'_>, testbed: &Testbed) -> Option<RunError> {
    if testbed.is_discarded() {
        return Some(RunError::NotSimulated("the run starts again".to_owned()));
    }
    if let Err(RunError::NotSimulated(reason)) = &run.result {
        return Some(RunError::NotSimulated(reason.clone()));
    }
    // The simulation advances the clock in large steps for a node that polls. Where it can, real time decides instead.
    let poller = testbed.machine.first_poller()?;
    if !matches!(attempt, Attempt::First) {
        return None;
    }
    let reason = "it polls without sleeping, and the time steps for that may be why the run failed";
    let error = simulation_error(
        &run.spec.names[poller],
        simtime::SimulationError::NotSimulated(reason.to_owned()),
    );
    (!judge(&run.evidence, Policy::STRICT).failures().is_empty()).then_some(error)
}

/// Adds to the evidence of a failure that the nodes met a file of an earlier run.
fn add_leftovers(run: &mut ExecutedRun, spec: &TestConfig, testbed: &Testbed) {
    let judgement = judge(&run.evidence, Policy::STRICT_CHALLENGE);
    if judgement.failures().is_empty() {
        return;
    }
    let Some(lead) = judgement.lead() else {
        return;
    };
    let Some(warning) = testbed.leftover_warning(spec) else {
        return;
    };
    run.evidence.findings.append_evidence(&lead.cause, &warning);
    if let Ok(result) = &mut run.result {
        result.diagnosis = format!("{}\n\n{warning}", result.diagnosis)
            .trim_start()
            .to_owned();
    }
}

/// Points [`DATA_VARIABLE`] at a new, empty directory if nodes may be killed, and `--node-env` names none.
fn with_data_folder(
    spec: &TestConfig,
    control: &RunControl,
    store: &Store,
) -> Result<TestConfig, RunError> {
    let mut spec = spec.clone();
    let is_killed = short_run::kills_nodes(&spec, control);
    let is_wanted = spec.node.env.contains(&empty_data_folder());
    spec.node
        .env
        .retain(|variable| *variable != empty_data_folder());
    let is_given = spec.node.env.iter().any(|(name, _)| name == DATA_VARIABLE);
    // Only a sweep passes on a folder that is meant for this run. The user's shell may have one for any program.
    let is_from_sweep = orphans::is_marked() && std::env::var_os(DATA_VARIABLE).is_some();
    if !is_given && (is_wanted || is_killed && !is_from_sweep) {
        let folder = store.file("data");
        std::fs::create_dir(&folder)?;
        spec.node
            .env
            .push((DATA_VARIABLE.to_owned(), folder.display().to_string()));
    }
    Ok(spec)
}
