//! Searches for a run in which a node fails, and shrinks that run.
//!
//! [`Explorer`] has the loop. `draw` shares the processor among three kinds of run, each of which `bench-cli test` can repeat:
//!
//! | module | runs | finds |
//! |---|---|---|
//! | `trial` | random settings and a seed, mild ones first | protocol errors |
//! | `stalls` | a plan that holds threads at lines of the node's code | races |
//! | `aimed` | a plan with faults at rare messages, and at early outputs | consensus and recovery bugs |

mod aimed;
mod candidate;
mod coverage;
mod draw;
mod execute;
mod exercised;
mod explorer;
mod failure;
mod focus;
mod knowledge;
mod ledger;
mod message_types;
mod minimise;
mod recorded;
mod simplify;
mod stalls;
mod strategy;
mod tactics;
mod trial;

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::path::Path;
use std::time::Duration;

use bench_evidence::config::{TestConfig, Verbosity, empty_data_folder};
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_harness::results::Plots;
use bench_harness::settings::{Fault, Settings, node_names};

pub use self::coverage::LineCoverage;
pub use self::explorer::{Exploration, Explorer, FirstFailure, SearchProgress};
pub use self::failure::TrialFailure;
pub use self::ledger::{Ledger, RunGroup, SearchAnswer};
pub(crate) use self::tactics::tactic_named;
pub use self::trial::Trial;
use crate::suite::{Keep, TestCase, TestSuite};

/// The configuration of a search for a failing run.
#[derive(Clone, Debug)]
pub struct Search {
    /// The node program under test.
    pub node: NodeCommand,
    /// The workload, the largest node count, and the faults that the node must tolerate.
    pub settings: Settings,
    /// The names of the settings that every trial takes unchanged from `settings`.
    pub(crate) fixed: BTreeSet<&'static str>,
    /// Whether trials start with the full cluster, because the node may not work in a smaller one.
    pub(crate) has_all_nodes: bool,
    /// The seed from which all trials are drawn.
    pub(crate) seed: u64,
    /// The maximum number of trials.
    pub(crate) runs: Option<u64>,
    /// How long to look for a failure. Shrinking it takes extra time.
    pub(crate) time: Option<Duration>,
    /// The number of parallel runs. It does not affect which failure is found.
    pub(crate) jobs: NonZeroUsize,
}

/// A failing trial, before and after shrinking.
#[derive(Clone, Debug)]
pub struct ShrunkFailure {
    /// The trial that the search found.
    pub first: FailedTrial,
    /// The smallest trial found that fails in the same way.
    pub smallest: FailedTrial,
}

/// A trial, and how it failed.
#[derive(Clone, Debug)]
pub struct FailedTrial {
    pub trial: Trial,
    pub failure: TrialFailure,
}

/// The current stage of a search, for progress reports.
#[derive(Clone, Copy, Debug)]
pub enum SearchStage<'a> {
    /// Looking for a failing trial.
    Search,
    /// Shrinking a failure. Holds the smallest failing trial so far.
    Reduce(&'a FailedTrial),
}

impl Search {
    /// Returns a test suite that repeats a failing trial and keeps the run's files in `directory`.
    pub fn suite(&self, failed: &FailedTrial, directory: &Path) -> TestSuite {
        let failure = &failed.failure;
        let case = TestCase {
            strict: failure.needs_strict(),
            challenge: failure.challenge,
            plan: failure.plan.clone(),
            ..TestCase::new(self.spec(&failed.trial, directory))
        };
        TestSuite {
            cases: vec![case],
            pages_for_passing_runs: false,
            keep: Keep::All,
        }
    }

    /// Returns the runner's configuration for a trial whose store is in `directory`.
    pub(crate) fn spec(&self, trial: &Trial, directory: &Path) -> TestConfig {
        // A node that must survive kills may count on its folder in all runs.
        let has_kills =
            trial.settings.nemesis.faults.contains(Fault::Kill) || trial.output_kill.is_some();
        let mut node = self.node.clone();
        node.env.extend(
            (self.settings.nemesis.faults.contains(Fault::Kill) && !has_kills)
                .then(empty_data_folder),
        );
        TestConfig {
            settings: trial::without_idle_distribution(&trial.settings),
            names: node_names(trial.settings.node_count),
            node,
            seed: trial.seed,
            clock: ClockKind::Simulated,
            max_operations: trial.operations,
            output_kill: trial.output_kill.clone(),
            directory: directory.to_owned(),
            verbosity: Verbosity {
                silent: true,
                ..Verbosity::default()
            },
            plots: Plots::Skipped,
        }
    }
}
