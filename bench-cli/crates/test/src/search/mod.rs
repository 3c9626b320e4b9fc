//! Searches for a run in which a node program fails, using simulated time.
//!
//! A [`Trial`] is a run that `bench-cli test` can reproduce. Mild trials come first, so that the first
//! failure tends to be simple. A failing trial is then shrunk for as long as it fails in the same way.

mod failure;
pub mod shrink;
mod trial;

use crate::plan::{Keep, TestCase, TestPlan};
use std::collections::BTreeSet;
use std::io;
use std::num::NonZeroUsize;
use std::path::Path;
use std::time::{Duration, Instant};

use bench_harness::results::Plots;
use bench_harness::settings::{NodeCommand, Settings, node_names};
use rustix::fs::statvfs;
use rustix::process::Signal;
use tempfile::TempDir;

pub use self::failure::Failure;
use self::shrink::reduce;
pub use self::trial::Trial;
use crate::options::engine::ClockKind;
use crate::parallel::in_parallel;
use crate::runner;
use crate::runner::{CaughtSignals, RunError, TestConfig, TestResult};
use crate::store::log::Verbosity;

/// The time limit for shrinking a failure.
const MAX_SHRINK_TIME: Duration = Duration::from_secs(60);

/// Shrinking may exceed the time limit, so that it has at least the limit divided by this number.
const SHRINK_TIME_DIVISOR: u32 = 6;

/// The number of seeds tried per candidate in each shrinking pass. The cheap first pass removes whatever is
/// irrelevant to the failure.
const SEEDS_PER_PASS: [u64; 2] = [3, 16];

/// The configuration of a search for a failing run.
#[derive(Clone, Debug)]
pub struct Search {
    /// The node program under test.
    pub node: NodeCommand,
    /// The workload, the largest node count, and the faults that the node must tolerate.
    pub settings: Settings,
    /// The names of the settings that every trial takes unchanged from `settings`.
    pub fixed: BTreeSet<&'static str>,
    /// Whether trials start with the full cluster, because the node may not work in a smaller one.
    pub has_all_nodes: bool,
    /// The seed from which all trials are drawn.
    pub seed: u64,
    /// The maximum number of trials.
    pub runs: Option<u64>,
    /// How long to look for a failure. Shrinking a late one takes a little longer.
    pub time: Option<Duration>,
    /// The number of parallel runs. It does not affect which failure is found.
    pub jobs: NonZeroUsize,
}

#[derive(Debug)]
pub struct SearchResult {
    /// How many runs passed.
    pub passed: u64,
    /// How many runs failed, and passed when they were repeated.
    pub unsteady: u64,
    /// The failure, if one was found.
    pub found: Option<ShrunkFailure>,
    /// The signal that ended the search early.
    pub signal: Option<Signal>,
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
    pub failure: Failure,
}

/// The current stage of a search, for progress reports.
#[derive(Clone, Copy, Debug)]
pub enum SearchStage<'a> {
    /// Looking for a failing trial.
    Search,
    /// Shrinking. Holds the smallest failing trial so far.
    Reduce(&'a FailedTrial),
}

#[derive(Debug)]
enum TrialOutcome {
    Passed,
    /// The trial failed, but did not fail in the same way when repeated.
    Flaky,
    Failed(Box<FailedTrial>),
}

impl Search {
    /// Runs trials until one fails, and shrinks that trial. Calls `watch` after each trial.
    ///
    /// # Errors
    /// If the program cannot be launched or simulated, or if the runner itself fails.
    pub fn run(&self, watch: &mut dyn FnMut(SearchStage<'_>)) -> Result<SearchResult, RunError> {
        // Catch signals between runs as well as during them.
        let signals = CaughtSignals::catch()?;
        let began = Instant::now();
        let continues = |limit: Option<Duration>| {
            signals.arrived().is_none() && limit.is_none_or(|limit| began.elapsed() < limit)
        };
        let numbers = 0..self.runs.unwrap_or(u64::MAX);
        let trials = numbers.take_while(|_| continues(self.time)).map(|number| self.draw(number));
        let (mut passed, mut unsteady) = (0, 0);
        let first = self.first_failing(trials, None, &mut |verdict| {
            match verdict {
                TrialOutcome::Passed => passed += 1,
                TrialOutcome::Flaky => unsteady += 1,
                TrialOutcome::Failed(_) => {}
            }
            watch(SearchStage::Search);
        })?;
        let searched = began.elapsed();
        let remaining = self.time.map(|time| time.saturating_sub(searched).max(time / SHRINK_TIME_DIVISOR));
        let limit = searched + remaining.map_or(MAX_SHRINK_TIME, |time| time.min(MAX_SHRINK_TIME));
        let found = first.map(|first| {
            let smallest = self.shrink(&first, &|| continues(Some(limit)), watch);
            ShrunkFailure { first, smallest }
        });
        Ok(SearchResult { passed, unsteady, found, signal: signals.arrived() })
    }

    fn shrink(
        &self,
        first: &FailedTrial,
        continues: &(dyn Fn() -> bool + Sync),
        watch: &mut dyn FnMut(SearchStage<'_>),
    ) -> FailedTrial {
        SEEDS_PER_PASS.into_iter().fold(first.clone(), |smallest, seeds| {
            reduce(
                smallest,
                |failing| self.shrink_candidates(failing),
                |next: Trial, smallest| {
                    let trials = next.variants(seeds).take_while(|_| continues());
                    let mut watch = |_: &TrialOutcome| watch(SearchStage::Reduce(smallest));
                    // A runner error counts as not reproducing the failure.
                    self.first_failing(trials, Some(&first.failure), &mut watch).ok()?
                },
            )
        })
    }

    /// Runs trials in parallel, and returns the first that fails. If `other` is given, only failures like it
    /// count.
    fn first_failing(
        &self,
        trials: impl Iterator<Item = Trial> + Send,
        other: Option<&Failure>,
        watch: &mut dyn FnMut(&TrialOutcome),
    ) -> Result<Option<FailedTrial>, RunError> {
        let mut first = Ok(None);
        in_parallel(
            self.jobs.get(),
            trials,
            |trial| self.check(trial, other),
            |checked| {
                match checked {
                    Ok(verdict) => {
                        watch(&verdict);
                        if let TrialOutcome::Failed(failing) = verdict {
                            first = Ok(Some(*failing));
                        }
                    }
                    Err(RunError::Interrupted(_)) => return false,
                    Err(error) => first = Err(error),
                }
                matches!(first, Ok(None))
            },
        );
        first
    }

    fn check(&self, trial: Trial, other: Option<&Failure>) -> Result<TrialOutcome, RunError> {
        let Some(failure) =
            self.failure(&trial)?.filter(|found| other.is_none_or(|other| found.is_like(other)))
        else {
            return Ok(TrialOutcome::Passed);
        };
        // Repeat the trial: a failure that the seed does not reproduce is useless to the user.
        let again = self.failure(&trial)?.filter(|again| again.is_like(&failure));
        Ok(again.map_or(TrialOutcome::Flaky, |failure| {
            TrialOutcome::Failed(Box::new(FailedTrial { trial, failure }))
        }))
    }

    /// Runs a trial, and returns its failure, if any.
    fn failure(&self, trial: &Trial) -> Result<Option<Failure>, RunError> {
        let folder = scratch_folder()?;
        let spec = self.spec(trial, folder.path());
        let run = runner::run_without_fallback(&spec);
        // With more latency than the node must tolerate, running out of time is not a failure.
        let is_slower = trial.settings.latency.mean > self.settings.latency.mean;
        if is_slower && run.as_ref().is_ok_and(failure::needs_more_time) {
            return Ok(None);
        }
        match Failure::from_run(&run, &spec.settings) {
            None => run.map(|_| None),
            failure => Ok(failure),
        }
    }

    /// Returns the plan that runs a failing trial once more, to keep its files in `directory`.
    pub fn plan(&self, failed: &FailedTrial, directory: &Path) -> TestPlan {
        let strict = failed.failure.kind == failure::FailureKind::Overlooked;
        let case = TestCase { strict, ..TestCase::new(self.spec(&failed.trial, directory)) };
        TestPlan { cases: vec![case], pages_for_passing_runs: false, keep: Keep::All }
    }

    /// Returns the runner's configuration for a trial whose store is in `directory`.
    pub fn spec(&self, trial: &Trial, directory: &Path) -> TestConfig {
        TestConfig {
            settings: trial.settings.clone(),
            names: node_names(trial.settings.node_count),
            node: self.node.clone(),
            seed: trial.seed,
            clock: ClockKind::Simulated,
            max_operations: trial.operations,
            output_kill: trial.output_kill.clone(),
            directory: directory.to_owned(),
            verbosity: Verbosity { silent: true, ..Verbosity::default() },
            plots: Plots::Skipped,
        }
    }
}

/// Creates a temporary directory for a run, in `/dev/shm` if that has room. Nodes that call `fsync` run 2.5
/// times as fast there.
fn scratch_folder() -> io::Result<TempDir> {
    const MEMORY: &str = "/dev/shm";
    const ENOUGH: u64 = 1 << 30;
    let is_roomy = statvfs(MEMORY).is_ok_and(|stat| stat.f_bavail.saturating_mul(stat.f_frsize) > ENOUGH);
    let in_memory = is_roomy.then(|| tempfile::tempdir_in(MEMORY).ok()).flatten();
    in_memory.map_or_else(tempfile::tempdir, Ok)
}

impl ShrunkFailure {
    /// Returns whether `run` failed in the same way as the smallest trial.
    pub fn is_like(&self, run: Result<TestResult, RunError>) -> bool {
        self.is_like_run(&run)
    }

    /// Like [`ShrunkFailure::is_like`], but borrows the run.
    pub fn is_like_run(&self, run: &Result<TestResult, RunError>) -> bool {
        let FailedTrial { trial, failure } = &self.smallest;
        Failure::from_run(run, &trial.settings).is_some_and(|found| found.is_like(failure))
    }
}
