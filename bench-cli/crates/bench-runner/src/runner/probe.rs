//! [Short runs](super::short_run) that check whether a program starts, answers requests and can be simulated.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use bench_evidence::config::TestConfig;
use bench_evidence::error::RunError;
use bench_evidence::explain::failures::unanswered;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::start_date::StartDate;
use bench_evidence::wire::message;
use bench_evidence::wire::message::Body;
use bench_evidence::wire::protocol_error::ProtocolError;
use bench_harness::address::NodeId;
use bench_harness::payload::Payload as _;
use bench_harness::settings::{Settings, node_names};

pub use super::attempt::FirstStart;
use super::figures::ShortRunTotals;
pub use super::refusal::InitFailure;
use super::short_run::{EarlyEnd, ShortOutcome, ShortRun, ShortRunInterrupted};
use super::used_files::UsedFiles;
use super::{RunControl, attempt};

/// Busy-polling is only detected after a second without messages.
pub const MIN_SIMULATED_TIME: Duration = Duration::from_secs(2);
/// Keeps a probe cheap at any rate. A run of the challenges has as many.
const MAX_OPERATIONS: u64 = 2_000;

/// Starts `node` as the first node of a run with `settings`, and returns how long it took to answer `init`.
pub fn probe(
    node: &NodeCommand,
    settings: &Settings,
) -> Result<Result<Duration, Box<InitFailure>>, ShortRunInterrupted> {
    let start = ShortRun::new(node, settings, ClockKind::Real).without_faults();
    let outcome = start.until(EarlyEnd::FirstInit).execute()?;
    // The other nodes were never launched, so messages to them are sent but not received.
    let servers = outcome.counts.servers;
    Ok(match outcome.error {
        None => Ok(outcome.set_up),
        Some(error) => Err(Box::new(InitFailure {
            error,
            warning: outcome.last_warning,
            may_await_others: servers.sent > servers.received,
        })),
    })
}

/// Lets `node` build itself before a simulated run with `settings` in another process, if it may be a wrapper.
pub fn start_wrapper(node: &NodeCommand, settings: &Settings) -> Result<(), ShortRunInterrupted> {
    let run = TestConfig::silent(
        node.clone(),
        settings.clone(),
        ClockKind::Simulated,
        PathBuf::new(),
    );
    attempt::start_wrapper_once(&run, &RunControl::default())
}

/// Returns whether `node` is a wrapper whose first start in this command has had this `ending`.
pub fn first_start_was(node: &NodeCommand, ending: FirstStart) -> bool {
    attempt::has_ended_in(node, ending)
}

/// Starts each of `nodes` once, so that no measured run is its first start. macOS scans a new program then, which can
/// take longer than a node has to answer `init`. Gives up at the first that is slow twice.
pub fn warm_up<'a>(
    nodes: impl IntoIterator<Item = &'a NodeCommand>,
    settings: &Settings,
) -> Result<(), ShortRunInterrupted> {
    static WARM: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

    for node in nodes {
        let is_new = WARM
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(node.bin.clone());
        if is_new && starts_slowly(node, settings)? && starts_slowly(node, settings)? {
            break;
        }
    }
    Ok(())
}

fn starts_slowly(node: &NodeCommand, settings: &Settings) -> Result<bool, ShortRunInterrupted> {
    Ok(probe(node, settings)?.is_err_and(|refusal| refusal.error.is_slow_start()))
}

/// Checks that this machine supports simulated time. The error says why it does not.
pub fn can_simulate() -> Result<(), String> {
    simtime::check().map_err(|error| error.to_string())
}

/// What a short run in simulated time has shown of a node.
#[derive(Clone, Debug)]
pub struct Observation {
    pub files: UsedFiles,
    /// The error says why the nodes have not started, for which simulated time is not the cause.
    pub figures: Result<ShortRunTotals, String>,
    /// See [`ShortOutcome::working_date`].
    pub working_date: Option<StartDate>,
}

/// An observation, or the reason why the node cannot run in simulated time.
pub type Simulated = Result<Observation, String>;

impl Observation {
    pub fn from_outcome(outcome: ShortOutcome) -> Simulated {
        let has_begun = !outcome.history.events().is_empty();
        let figures = match outcome.error {
            None => Ok(ShortRunTotals::new(
                &outcome.history,
                outcome.traffic,
                false,
            )),
            Some(RunError::Node { .. } | RunError::Limit { .. }) if has_begun => {
                Ok(ShortRunTotals::new(&outcome.history, outcome.traffic, true))
            }
            Some(RunError::NotSimulated(reason)) => return Err(reason),
            Some(error) => Err(error.brief()),
        };
        Ok(Observation {
            files: outcome.files,
            figures,
            working_date: outcome.working_date,
        })
    }

    /// Returns whether the nodes have started, and have not failed afterwards.
    pub fn has_run(&self) -> bool {
        self.figures
            .as_ref()
            .is_ok_and(|figures| !figures.has_failed)
    }
}

/// Checks that a node can run the first operations of a run with `settings` in simulated time.
pub fn simulates_workload(
    node: &NodeCommand,
    settings: &Settings,
) -> Result<Simulated, ShortRunInterrupted> {
    let mut observation = match simulate_pair(node, settings, MIN_SIMULATED_TIME)? {
        Ok(observation) if !observation.has_run() => observation,
        simulated => return Ok(simulated),
    };
    // The node may not support this workload, so fall back to checking an idle node.
    let idle = ShortRun::new(node, settings, ClockKind::Simulated).with_max_nodes(1);
    Ok(simulate(idle, MIN_SIMULATED_TIME, 0)?.map(|idle| {
        observation.files.extend(idle.files);
        observation
    }))
}

/// Like [`simulates_workload`], for as long as a run of `settings` lasts, up to half a minute.
pub fn simulates_long_run(
    node: &NodeCommand,
    settings: &Settings,
) -> Result<Simulated, ShortRunInterrupted> {
    let time = settings.time_limit.min(Duration::from_secs(30));
    simulate_pair(node, settings, time)
}

/// Uses two nodes, since some system calls only happen when a peer's message arrives.
fn simulate_pair(
    node: &NodeCommand,
    settings: &Settings,
    time: Duration,
) -> Result<Simulated, ShortRunInterrupted> {
    let pair = ShortRun::new(node, settings, ClockKind::Simulated).with_max_nodes(2);
    simulate(pair, time, MAX_OPERATIONS)
}

fn simulate(
    run: ShortRun,
    time: Duration,
    max_operations: u64,
) -> Result<Simulated, ShortRunInterrupted> {
    let run = run.without_faults().with_max_operations(max_operations);
    let outcome = run
        .until(EarlyEnd::After {
            operations: 0,
            time,
        })
        .execute()?;
    Ok(Observation::from_outcome(outcome))
}

/// Returns a notice if address randomisation cannot be disabled, so that seeds may not reproduce their runs.
pub fn address_notice() -> Option<&'static str> {
    let notice = "address randomisation cannot be switched off here (a seccomp profile refuses personality(2)), so a \
                  seed may not repeat its run; in Docker or Podman, add --security-opt seccomp=unconfined";
    (!simtime::has_fixed_addresses()).then_some(notice)
}

/// A problem that [`try_workload`] found in a node.
#[derive(Debug)]
pub struct ProbeFault {
    /// What the node did.
    pub what: String,
    /// How to fix the problem, if known.
    pub remedy: Option<&'static str>,
}

/// Makes the operations of a run with `settings` in real time. Returns the node's protocol error, if any, or else one
/// problem for each type of operation that never succeeded.
///
/// # Errors
/// If the node cannot be set up or crashes, or after a signal.
pub fn try_workload(node: &NodeCommand, settings: &Settings) -> Result<Vec<ProbeFault>, RunError> {
    let run = ShortRun::new(node, settings, ClockKind::Real).without_faults();
    let outcome = run.until(EarlyEnd::Recovery).execute()?;
    if let Some(error) = outcome.error {
        return Err(error);
    }

    if let Some(line) = outcome.refused_lines.iter().find(|line| !is_for_peer(line)) {
        return Ok(vec![ProbeFault {
            what: format!("it {}", line.what()),
            remedy: Some(line.advice()),
        }]);
    }
    if let Some((_, breach)) = outcome.breaches.first() {
        return Ok(vec![ProbeFault {
            what: format!("it {}", breach.what()),
            remedy: Some(breach.advice()),
        }]);
    }
    let problems = unanswered(&outcome.history).into_iter();
    Ok(problems
        .map(|what| ProbeFault { what, remedy: None })
        .collect())
}

/// A node for the challenges may have a fixed hub, which a smaller cluster lacks.
fn is_for_peer(line: &ProtocolError) -> bool {
    let peers = node_names(Settings::default().node_count);
    matches!(line, ProtocolError::Receiver(name, _) if peers.contains(name))
}

/// Returns the `init` message, as a line of JSON, that the first node of the cluster `names` receives.
pub fn init_line(names: &[String]) -> String {
    message::line(0, "c0", &names[0], &Body::init(NodeId(0), names, 1))
        .trim_end()
        .to_owned()
}
