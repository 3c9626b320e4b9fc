//! What one run is to do.

mod crash_point;
mod validation;

use std::path::PathBuf;

use bench_harness::results::Plots;
use bench_harness::settings::{Settings, node_names};

pub use self::crash_point::CrashPoint;
pub use self::validation::ensure_valid_settings;
use crate::options::engine::ClockKind;
use crate::options::node::NodeCommand;
use crate::options::start_date::StartDate;

/// The environment variable that names a directory whose files survive when a node is killed.
pub const DATA_VARIABLE: &str = "DATA_DIR";

/// Returns the variable that asks for a new folder in [`DATA_VARIABLE`] in a run without kills.
pub fn empty_data_folder() -> (String, String) {
    (DATA_VARIABLE.to_owned(), String::new())
}

/// The specification of one run.
#[derive(Clone, Debug)]
pub struct TestConfig {
    /// Network, workload and faults.
    pub settings: Settings,
    /// The nodes' names. Their count overrides the node count in `settings`.
    pub names: Vec<String>,
    /// The program that runs as a node.
    pub node: NodeCommand,
    /// The seed of all random numbers.
    pub seed: u64,
    /// The clock of the nodes and the network.
    pub clock: ClockKind,
    /// The maximum number of client operations, excluding the final ones after recovery.
    pub max_operations: Option<u64>,
    /// The point at which to kill a node. Requires simulated time.
    pub output_kill: Option<CrashPoint>,
    /// The directory that holds `store/`.
    pub directory: PathBuf,
    /// How much output is printed to the terminal.
    pub verbosity: Verbosity,
    /// Whether the caller will draw plots of the run afterwards. This is recorded in `results.edn`.
    pub plots: Plots,
}

impl TestConfig {
    /// Returns the date on which the simulated clocks start.
    pub fn start_date(&self) -> StartDate {
        self.node
            .start_date
            .unwrap_or_else(|| StartDate::default_for(self.settings.workload))
    }
    /// Returns the configuration of a run with the seed 0 that prints nothing and gets no plots.
    pub fn silent(
        node: NodeCommand,
        settings: Settings,
        clock: ClockKind,
        directory: PathBuf,
    ) -> TestConfig {
        TestConfig {
            names: node_names(settings.node_count),
            settings,
            node,
            seed: 0,
            clock,
            max_operations: None,
            output_kill: None,
            directory,
            verbosity: Verbosity {
                silent: true,
                ..Verbosity::default()
            },
            plots: Plots::Skipped,
        }
    }
}

/// Selects what the terminal shows in addition to the run's phases and warnings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Verbosity {
    /// Whether to keep the log off stdout, so that the caller can use it. If one of the other fields is set,
    /// the log is printed to stderr instead.
    pub silent: bool,
    /// Whether to show the lines that nodes write to stderr.
    pub stderr: bool,
    /// Whether to show messages as they are sent.
    pub sends: bool,
    /// Whether to show messages as they are received.
    pub receives: bool,
}

impl Verbosity {
    /// Returns whether the terminal shows the nodes' messages or stderr.
    pub fn shows_traffic(self) -> bool {
        self.stderr || self.sends || self.receives
    }
}
