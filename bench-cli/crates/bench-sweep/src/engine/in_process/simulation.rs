//! An in-process run, with its checked history and its metrics.

use std::time::Duration;

use bench_data::record;
use bench_data::record::Metrics;
use bench_evidence::store::journal::Journal;
use bench_harness::checker::Report;
use bench_harness::history::History;
use bench_harness::network::counts::MessageCounts;
use bench_harness::results::Plots;
use bench_harness::run::SetupError;
use bench_harness::settings::Settings;
use bench_harness::{results, verdict};
use node::{Node, Time};

/// A finished and checked simulation.
#[derive(Debug)]
pub struct SimulatedRun {
    /// Every operation of the clients and the nemesis.
    pub history: History,
    /// The number of messages sent up to the last final read.
    pub counts: MessageCounts,
    /// The checkers' report.
    pub report: Report,
    /// All messages, if [`InProcessRun::with_journal`] was used.
    pub journal: Option<Journal>,
}

impl SimulatedRun {
    /// Computes the metrics from the run's EDN results, exactly as for a run in a child process.
    pub fn metrics(&self, settings: &Settings, batch_timeout: Option<Duration>) -> Metrics {
        let SimulatedRun {
            history,
            counts,
            report,
            ..
        } = self;
        let results = results::results(history, *counts, report, Plots::Skipped);
        let metrics = record::results::metrics(&results, history.workload());
        let mut metrics = metrics.expect("results have the figures that are read from them");
        metrics.add_history(
            history,
            report.workload.set.as_ref(),
            settings,
            batch_timeout,
        );
        metrics
    }
}

/// Simulates one run and checks its history.
///
/// # Errors
/// If a node does not answer during set-up.
pub fn run(
    settings: &Settings,
    config: node::Config,
    seed: u64,
) -> Result<SimulatedRun, SetupError> {
    let mut simulation = InProcessRun::new(settings, config, seed);
    simulation.run_to_end()?;
    Ok(simulation.finish(settings))
}

/// Where a node keeps its values, which decides whether they survive a kill.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Storage {
    /// In a write-ahead log, as with `--data-dir`: every acknowledged value survives.
    #[default]
    Log,
    /// In memory only: a killed node forgets everything.
    Memory,
}

/// A run in simulated time.
#[derive(Debug)]
pub struct InProcessRun {
    pub(super) cluster: bench_in_process::Simulation,
}

impl InProcessRun {
    /// Creates a simulation at time zero, with no node launched yet.
    pub(crate) fn new(settings: &Settings, config: node::Config, seed: u64) -> InProcessRun {
        InProcessRun {
            cluster: bench_in_process::Simulation::new(settings, config, seed),
        }
    }

    /// Records every message in a journal.
    #[must_use]
    pub(crate) fn with_journal(self) -> InProcessRun {
        InProcessRun {
            cluster: self.cluster.with_journal(),
        }
    }

    /// Selects whether the nodes' values survive a kill.
    #[must_use]
    pub(crate) fn with_storage(self, storage: Storage) -> InProcessRun {
        match storage {
            Storage::Log => self,
            Storage::Memory => InProcessRun {
                cluster: self.cluster.without_logs(),
            },
        }
    }

    /// Returns the nodes that have been launched and not killed.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.cluster.nodes()
    }

    /// Runs until the last final read has been answered.
    ///
    /// # Errors
    /// If a node does not answer during set-up.
    pub(crate) fn run_to_end(&mut self) -> Result<(), SetupError> {
        self.cluster.run_to_end()
    }

    /// Keeps the nodes running for up to `timeout` after the end of the run. Returns whether all became idle.
    pub(crate) fn settle(&mut self, timeout: Duration) -> bool {
        self.cluster.settle(timeout)
    }

    /// Returns the values whose broadcast was acknowledged or that appeared in a read.
    pub(crate) fn known_to_clients(&self) -> impl Iterator<Item = node::Value> + '_ {
        self.cluster.known_to_clients()
    }

    pub(crate) fn now(&self) -> Time {
        self.cluster.now()
    }

    /// Returns the number of messages sent so far.
    pub(crate) fn message_counts(&self) -> MessageCounts {
        self.cluster.message_counts()
    }

    /// Ends the simulation and checks its history.
    pub(crate) fn finish(self, settings: &Settings) -> SimulatedRun {
        let counts = self.message_counts();
        let (history, journal) = self.cluster.finish();
        let report = verdict::check(&history, settings);
        SimulatedRun {
            history,
            counts,
            report,
            journal,
        }
    }
}
