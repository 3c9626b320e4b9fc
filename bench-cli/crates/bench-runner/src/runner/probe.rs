//! Short trial runs that check whether a program starts, answers requests and can be simulated.
//!
//! A probed node has the environment of a real run: the working directory, the names of all nodes, the
//! services, and ten seconds to answer `init`. Only its peers may be missing.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Mutex;
use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::payload::Payload as _;
use bench_harness::settings::{
    Concurrency, Latency, LatencyDistribution, Settings, WorkloadKind, node_names,
};

use super::attempt::{self, Testbed};
use super::driver;
use super::figures::Figures;
pub use super::refusal::Refusal;
use super::used_files::UsedFiles;
use crate::config::TestConfig;
use crate::error::RunError;
use crate::explain::failures::unanswered;
use crate::options::engine::ClockKind;
use crate::options::node::NodeCommand;
use crate::process::orphans;
use crate::program::folder::temporary_folder;
use crate::store::Store;
use crate::store::log::Log;
use crate::wire::message;
use crate::wire::message::Body;
use crate::wire::protocol_error::ProtocolError;

/// Starts `node` as the first node of the cluster `names`, and returns how long it took to answer `init`.
pub fn probe(node: &NodeCommand, names: &[String]) -> Result<Duration, Box<Refusal>> {
    start(
        node,
        names,
        Settings::default(),
        ClockKind::Real,
        driver::initialise_first,
    )
    .map_err(RunError::from)?
}

/// Returns whether this command has already seen `node` answer `init` in real time.
pub fn has_answered(node: &NodeCommand) -> bool {
    attempt::has_answered(node)
}

/// Starts each of `nodes` once, so that no measured run is its first start. macOS scans a new program then, which can
/// take longer than a node has to answer `init`. Gives up at the first that is slow twice.
pub fn warm_up<'a>(nodes: impl IntoIterator<Item = &'a NodeCommand>, names: &[String]) {
    static WARM: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());
    let is_new = |node: &&NodeCommand| {
        WARM.lock()
            .is_ok_and(|mut warm| warm.insert(node.bin.clone()))
    };
    let is_slow =
        |node: &NodeCommand| probe(node, names).is_err_and(|refusal| refusal.error.is_slow_start());
    let _ = nodes
        .into_iter()
        .filter(is_new)
        .find(|node| is_slow(node) && is_slow(node));
}

/// Calls `drive` with a silent configuration that has a temporary store.
fn start<T>(
    node: &NodeCommand,
    names: &[String],
    settings: Settings,
    clock: ClockKind,
    drive: impl Fn(&TestConfig, &Store, &mut Log, &Testbed) -> T,
) -> io::Result<T> {
    let folder = temporary_folder()?;
    // Without latency, two nodes that answer each other for ever would keep simulated time from advancing.
    let has_peer = clock == ClockKind::Simulated && names.len() > 1;
    let mean = if has_peer {
        Duration::from_millis(50)
    } else {
        Duration::ZERO
    };
    let latency = Latency {
        mean,
        distribution: LatencyDistribution::Constant,
    };
    let settings = Settings {
        latency,
        ..settings
    };
    let spec = TestConfig {
        names: names.to_vec(),
        ..TestConfig::silent(node.clone(), settings, clock, folder.path().to_owned())
    };
    let store = Store::create(&spec.directory, spec.settings.workload)?;
    let mut log = Log::create(&store.file("jepsen.log"), spec.verbosity)?;
    let outcome = attempt::until_exact(&spec, |testbed| drive(&spec, &store, &mut log, testbed));
    orphans::end_run(store.path());
    Ok(outcome)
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
    pub figures: Result<Figures, String>,
}

impl Observation {
    /// Returns whether the nodes have started, and have not failed afterwards.
    pub fn has_run(&self) -> bool {
        self.figures
            .as_ref()
            .is_ok_and(|figures| !figures.has_failed)
    }
}

/// Makes a run in simulated time with a fixed seed, up to its recovery. The error says why the node cannot run there.
pub fn simulate(node: &NodeCommand, settings: Settings) -> Result<Observation, String> {
    let drive = |spec: &TestConfig, store: &Store, log: &mut Log, testbed: &Testbed| {
        let outcome = driver::drive_main_phase(spec, store, log, testbed);
        (outcome, testbed.used_files(spec))
    };
    let names = node_names(settings.node_count);
    let (outcome, files) = start(node, &names, settings, ClockKind::Simulated, drive)
        .unwrap_or_else(|error| (Err(error.into()), UsedFiles::default()));

    let figures = outcome.and_then(|run| match run.error {
        None => Ok(Figures::new(&run.history, run.traffic, false)),
        Some(RunError::Node { .. } | RunError::Limit { .. })
            if !run.history.events().is_empty() =>
        {
            Ok(Figures::new(&run.history, run.traffic, true))
        }
        Some(error) => Err(error),
    });
    match figures {
        Err(RunError::NotSimulated(reason)) => Err(reason),
        figures => Ok(Observation {
            files,
            figures: figures.map_err(|error| error.brief()),
        }),
    }
}

/// Checks that an idle node can run in simulated time. The error says why it cannot.
pub(crate) fn simulates(node: &NodeCommand) -> Result<Observation, String> {
    // Busy-polling is only detected after a second without messages.
    let idle = Settings {
        workload: WorkloadKind::Echo,
        node_count: 1,
        rate: 0.0,
        time_limit: Duration::from_secs(2),
        ..Settings::default()
    };
    simulate(node, idle)
}

/// Checks that a node can run the first operations of a workload in simulated time. The error says why it
/// cannot.
pub fn simulates_workload(node: &NodeCommand, settings: &Settings) -> Result<Observation, String> {
    let mut observation = simulate(node, small_run(settings))?;
    // The node may not support this workload, so fall back to checking an idle node.
    if !observation.has_run() {
        observation.files.extend(simulates(node)?.files);
    }
    Ok(observation)
}

/// Like [`simulates_workload`], for as long as a run of `settings` lasts, up to half a minute.
pub fn simulates_long_run(node: &NodeCommand, settings: &Settings) -> Result<Observation, String> {
    let time_limit = settings.time_limit.min(Duration::from_secs(30));
    simulate(
        node,
        Settings {
            time_limit,
            ..small_run(settings)
        },
    )
}

fn small_run(settings: &Settings) -> Settings {
    Settings {
        workload: settings.workload,
        // Use two nodes, since some system calls only happen when a peer's message arrives.
        node_count: settings.node_count.clamp(1, 2),
        concurrency: Concurrency::PerNode(4),
        rate: 20.0,
        time_limit: Duration::from_secs(2),
        ..Settings::default()
    }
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

/// Runs a workload against a single node for one second. Returns the node's protocol error, if any, or else
/// one problem for each type of operation that never succeeded.
///
/// # Errors
/// If the node cannot be set up, or crashes.
pub fn try_workload(
    node: &NodeCommand,
    workload: WorkloadKind,
) -> Result<Vec<ProbeFault>, RunError> {
    let settings = Settings {
        workload,
        concurrency: Concurrency::PerNode(4),
        rate: 100.0,
        time_limit: Duration::from_secs(1),
        ..Settings::default()
    };
    start(
        node,
        &["n0".to_owned()],
        settings,
        ClockKind::Real,
        |spec, store, log, testbed| {
            let driver::MainPhase {
                history,
                breaches,
                error,
                ..
            } = driver::drive_main_phase(spec, store, log, testbed)?;
            error.map_or(Ok(()), Err)?;
            // A node for the challenges may have a fixed hub, which is absent here.
            let peers = node_names(Settings::default().node_count);
            let is_for_peer = |line: &ProtocolError| matches!(line, ProtocolError::Receiver(name, _) if peers.contains(name));
            if let Some((_, line)) = log.refused().iter().find(|(_, line)| !is_for_peer(line)) {
                return Ok(vec![ProbeFault {
                    what: format!("it {}", line.what()),
                    remedy: Some(line.advice()),
                }]);
            }
            if let Some((_, breach)) = breaches.first() {
                return Ok(vec![ProbeFault {
                    what: format!("it {}", breach.what()),
                    remedy: Some(breach.advice()),
                }]);
            }
            Ok(unanswered(&history)
                .into_iter()
                .map(|what| ProbeFault { what, remedy: None })
                .collect())
        },
    )?
}

/// Returns the `init` message, as a line of JSON, that the first node of the cluster `names` receives.
pub fn init_line(names: &[String]) -> String {
    message::line(0, "c0", &names[0], &Body::init(NodeId(0), names, 1))
        .trim_end()
        .to_owned()
}
