//! The search for a run that breaks a node: any program, in simulated time.
//!
//! A [`Trial`] is a run that `bench-cli test` can repeat. Mild ones come first, so that what is found first
//! is simple. A trial that fails is then made smaller, as long as it fails in the same way.

mod failure;
pub mod shrink;
mod trial;

use crate::plan::{TestCase, TestPlan};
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

/// How long a failing run is made smaller at most.
const REDUCTION: Duration = Duration::from_secs(60);

/// One in so many parts of the time is kept for that.
const RESERVED: u32 = 6;

/// How many seeds a smaller run has to fail. The first pass removes what does not matter at all.
const SEEDS: [u64; 2] = [3, 16];

/// What a node is searched for.
#[derive(Clone, Debug)]
pub struct Search {
    /// The program.
    pub node: NodeCommand,
    /// The workload, and the most that the node must stand: nodes, and faults of the network and of nodes.
    pub settings: Settings,
    /// The names of further settings that each run has.
    pub fixed: BTreeSet<&'static str>,
    /// Whether runs are chosen with all nodes, since the node need not work in smaller clusters.
    pub has_all_nodes: bool,
    /// Decides all trials.
    pub seed: u64,
    /// The most runs.
    pub runs: Option<u64>,
    /// How long to search.
    pub time: Option<Duration>,
    /// How many runs execute in parallel. What is found does not depend on it.
    pub jobs: NonZeroUsize,
}

/// What a search has come to.
#[derive(Debug)]
pub struct SearchResult {
    /// How many runs passed.
    pub passed: u64,
    /// How many runs failed, and passed when they were repeated.
    pub unsteady: u64,
    /// What failed.
    pub found: Option<ShrunkFailure>,
    /// The signal that ended the search early.
    pub signal: Option<Signal>,
}

/// A run that fails.
#[derive(Clone, Debug)]
pub struct ShrunkFailure {
    /// The run as it was found.
    pub first: FailedTrial,
    /// The smallest that fails in the same way.
    pub smallest: FailedTrial,
}

/// A run, and how it fails.
#[derive(Clone, Debug)]
pub struct FailedTrial {
    /// The run.
    pub trial: Trial,
    /// How it fails.
    pub failure: Failure,
}

/// What a search does now.
#[derive(Clone, Copy, Debug)]
pub enum SearchStage<'a> {
    /// It looks for a run that fails.
    Search,
    /// It makes this smaller.
    Reduce(&'a FailedTrial),
}

/// What a trial has shown.
#[derive(Debug)]
enum TrialOutcome {
    Passed,
    /// It failed, and then passed.
    Flaky,
    Failed(Box<FailedTrial>),
}

impl Search {
    /// Runs trials until one fails, and makes that smaller. `watch` is told of each run that has ended.
    ///
    /// # Errors
    /// If the program cannot be run, or not in simulated time, or if bench-cli cannot continue.
    pub fn run(&self, watch: &mut dyn FnMut(SearchStage<'_>)) -> Result<SearchResult, RunError> {
        // Between two runs, too.
        let signals = CaughtSignals::catch()?;
        let began = Instant::now();
        let continues = |most: Option<Duration>| {
            signals.arrived().is_none() && most.is_none_or(|most| began.elapsed() < most)
        };
        let numbers = 0..self.runs.unwrap_or(u64::MAX);
        let most = self.time.map(|time| time - time / RESERVED);
        let trials = numbers.take_while(|_| continues(most)).map(|number| self.draw(number));
        let (mut passed, mut unsteady) = (0, 0);
        let first = self.first_failing(trials, None, &mut |verdict| {
            match verdict {
                TrialOutcome::Passed => passed += 1,
                TrialOutcome::Flaky => unsteady += 1,
                TrialOutcome::Failed(_) => {}
            }
            watch(SearchStage::Search);
        })?;
        let longest = began.elapsed() + REDUCTION;
        let most = self.time.map_or(longest, |time| time.min(longest));
        let found = first.map(|first| {
            let smallest = self.reduce(&first, &|| continues(Some(most)), watch);
            ShrunkFailure { first, smallest }
        });
        Ok(SearchResult { passed, unsteady, found, signal: signals.arrived() })
    }

    fn reduce(
        &self,
        first: &FailedTrial,
        continues: &(dyn Fn() -> bool + Sync),
        watch: &mut dyn FnMut(SearchStage<'_>),
    ) -> FailedTrial {
        SEEDS.into_iter().fold(first.clone(), |smallest, seeds| {
            reduce(
                smallest,
                |failing| self.simpler(failing),
                |next: Trial, smallest| {
                    let trials = next.variants(seeds).take_while(|_| continues());
                    let mut watch = |_: &TrialOutcome| watch(SearchStage::Reduce(smallest));
                    // An error is not like the failure.
                    self.first_failing(trials, Some(&first.failure), &mut watch).ok()?
                },
            )
        })
    }

    /// Runs trials, several at a time, until one fails: like `other`, if there is that.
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
        // Again, since nobody can repeat what depends on more than the seed.
        let again = self.failure(&trial)?.filter(|again| again.is_like(&failure));
        Ok(again.map_or(TrialOutcome::Flaky, |failure| {
            TrialOutcome::Failed(Box::new(FailedTrial { trial, failure }))
        }))
    }

    /// How a trial fails, if it does.
    fn failure(&self, trial: &Trial) -> Result<Option<Failure>, RunError> {
        let folder = scratch_folder()?;
        let spec = self.spec(trial, folder.path());
        let run = runner::run_without_fallback(&spec);
        // In a slower network than the node must stand, it may just need more time than there is.
        let is_slower = trial.settings.latency.mean > self.settings.latency.mean;
        if is_slower && run.as_ref().is_ok_and(failure::needs_more_time) {
            return Ok(None);
        }
        match Failure::of(&run, &spec.settings) {
            None => run.map(|_| None),
            failure => Ok(failure),
        }
    }

    /// Returns the plan that runs a failing trial once more, to keep its files in `directory`.
    pub fn plan(&self, failed: &FailedTrial, directory: &Path) -> TestPlan {
        let strict = failed.failure.kind == failure::FailureKind::Overlooked;
        let case = TestCase { strict, ..TestCase::new(self.spec(&failed.trial, directory)) };
        TestPlan { cases: vec![case], pages_for_passing_runs: false }
    }

    /// The trial as the runner has it, with its files in this directory.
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

/// A folder for the files of a run: in memory if there is room, since nodes that sync their files run 2.5
/// times as fast there.
fn scratch_folder() -> io::Result<TempDir> {
    const MEMORY: &str = "/dev/shm";
    const ENOUGH: u64 = 1 << 30;
    let is_roomy = statvfs(MEMORY).is_ok_and(|stat| stat.f_bavail.saturating_mul(stat.f_frsize) > ENOUGH);
    let in_memory = is_roomy.then(|| tempfile::tempdir_in(MEMORY).ok()).flatten();
    in_memory.map_or_else(tempfile::tempdir, Ok)
}

impl ShrunkFailure {
    /// Whether a run fails like this one.
    pub fn is_like(&self, run: Result<TestResult, RunError>) -> bool {
        self.is_like_run(&run)
    }

    pub fn is_like_run(&self, run: &Result<TestResult, RunError>) -> bool {
        let FailedTrial { trial, failure } = &self.smallest;
        Failure::of(run, &trial.settings).is_some_and(|found| found.is_like(failure))
    }
}
