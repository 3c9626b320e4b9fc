//! Every attempt of a sweep, each with its purpose. This is the only input of [`conclude`](super::conclude).
//!
//! ```text
//! grid ─► the source as written ─► search ─► checks with fresh runs ─► partitions
//! ```

use std::path::Path;
use std::path::PathBuf;

use bench_test::options::usage::PROGRAM;
use bench_test::options::value::Value;

use super::Goal;
use crate::record::attempts::{Replaced, RetryReason};
use crate::record::{RunRecord, Status};
use crate::spec::Limits;
use crate::spec::{RunSpec, SweepSpec};

/// Why a run was made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Purpose {
    /// A row of `sweep.csv`. Only these runs are fitted.
    Grid,
    /// The values that the source has, if the grid lacks them.
    AsWritten,
    /// A value between or beyond those of the grid.
    Search,
    /// A fresh run of the search's best value.
    Check,
    /// The recommended value, with partitions.
    Partitions,
}

/// One execution of a run.
#[derive(Clone, Copy, Debug)]
pub struct Attempt<'a> {
    /// Its log is relative to the sweep's folder.
    pub record: &'a RunRecord,
    pub purpose: Purpose,
    /// Why a later attempt has replaced it, if one has.
    pub retried: Option<RetryReason>,
}

/// An attempt that was not correct.
#[derive(Clone, Copy, Debug)]
pub struct Failure<'a> {
    pub kind: FailureKind,
    pub attempt: Attempt<'a>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FailureKind {
    /// The node failed at a value of the grid.
    Grid,
    /// The node failed with the values that its source has.
    AsWritten,
    /// One of those two, but the failure did not repeat.
    Flaky,
    /// The node failed at a value that only the search tried, or with partitions.
    Explored,
    /// The attempt says nothing about this build of the node.
    NoResult,
}

/// The fresh runs of one check.
#[derive(Clone, Debug)]
pub struct Check {
    pub goal: Goal,
    pub runs: Vec<RunRecord>,
    /// Whether it has all the runs that it planned.
    pub is_complete: bool,
}

/// The fresh runs that have confirmed the winner of a search.
#[derive(Clone, Debug)]
pub struct Confirmation {
    pub goal: Goal,
    /// The flags that tell this search from the others of one `tune`.
    pub scenario: String,
    pub runs: Vec<RunRecord>,
}

/// Where the patches of a sweep apply.
#[derive(Clone, Debug)]
pub struct PatchBase {
    pub source: PathBuf,
    /// The sweep's folder, as seen from `source`.
    pub sweep: PathBuf,
}

/// All attempts of a sweep, and what is stored about them.
#[derive(Clone, Debug, Default)]
pub struct SweepRuns {
    grid: Vec<RunRecord>,
    /// The attempts that are neither rows of `sweep.csv` nor of a check.
    others: Vec<(RunRecord, Purpose, Option<RetryReason>)>,
    pub spec: Option<SweepSpec>,
    /// The sweep's folder, as seen from the directory in which its node is.
    pub folder: PathBuf,
    pub checks: Vec<Check>,
    /// Oldest first.
    pub confirmations: Vec<Confirmation>,
    /// The values of the varied constants in the node's source.
    pub written: Vec<(String, Value)>,
    /// The goal of `tune`, if the grid is its search. Only what it has confirmed is recommended for that goal.
    pub tuned: Option<Goal>,
    /// The goals for which the search after the grid has ended, or was not needed.
    pub searched: Vec<Goal>,
    /// Present if the sweep varies constants of a source, and so ends in a patch.
    pub patch_base: Option<PatchBase>,
    /// Why some attempts could not be read. Any of them may have failed.
    pub unreadable: Vec<String>,
    /// Whether `--source` has found no batch timeout, so that the grid is the node as it is written.
    pub lacks_timeout: bool,
    /// Whether the timeouts are those of a timer that delays no value.
    pub is_retry_timer: bool,
    /// A forecast: the same node with a batcher. No gate sees these runs, nor the next.
    pub with_batcher: Option<Box<SweepRuns>>,
    /// A forecast: the same node on the topology `tree4`.
    pub on_tree: Vec<RunRecord>,
}

impl SweepRuns {
    /// Wraps rows that are all there is, such as those of a typed table.
    pub fn from_rows(rows: &[RunRecord]) -> SweepRuns {
        SweepRuns { grid: rows.to_vec(), ..SweepRuns::default() }
    }

    /// Adds the last attempts of runs that followed the grid.
    pub fn add(&mut self, purpose: Purpose, records: impl IntoIterator<Item = RunRecord>) {
        self.others.extend(records.into_iter().map(|record| (record, purpose, None)));
    }

    pub fn add_replaced(&mut self, purpose: Purpose, Replaced { record, reason }: Replaced) {
        self.others.push((record, purpose, Some(reason)));
    }

    /// Makes the paths of all logs relative to the sweep that has this one in its `subfolder`.
    pub(crate) fn prefix_logs(&mut self, subfolder: &Path) {
        let others = self.others.iter_mut().map(|(record, ..)| record);
        let fresh = self.checks.iter_mut().flat_map(|check| &mut check.runs);
        for record in self.grid.iter_mut().chain(others).chain(fresh).chain(&mut self.on_tree) {
            if !record.measured.log.is_empty() {
                record.measured.log = subfolder.join(&record.measured.log).display().to_string();
            }
        }
    }

    /// Returns the rows of `sweep.csv`, in the order in which their runs ended.
    pub fn grid(&self) -> &[RunRecord] {
        &self.grid
    }

    pub fn attempts(&self) -> impl Iterator<Item = Attempt<'_>> {
        let grid = self.grid.iter().map(|record| Attempt { record, purpose: Purpose::Grid, retried: None });
        grid.chain(self.attempts_beside_grid())
    }

    fn attempts_beside_grid(&self) -> impl Iterator<Item = Attempt<'_>> {
        let others =
            self.others.iter().map(|&(ref record, purpose, retried)| Attempt { record, purpose, retried });
        let fresh = self.checks.iter().flat_map(|check| &check.runs);
        others.chain(fresh.map(|record| Attempt { record, purpose: Purpose::Check, retried: None }))
    }

    /// Returns the runs that followed the grid with its settings.
    pub fn further(&self) -> Vec<&RunRecord> {
        self.attempts_beside_grid()
            .filter(|attempt| attempt.retried.is_none() && attempt.purpose != Purpose::Partitions)
            .map(|attempt| attempt.record)
            .collect()
    }

    /// Finds the last attempt at the configuration of `run` among those with partitions.
    pub fn partitioned(&self, run: &RunSpec) -> Option<&RunRecord> {
        self.attempts_beside_grid()
            .filter(|attempt| attempt.retried.is_none() && attempt.purpose == Purpose::Partitions)
            .map(|attempt| attempt.record)
            .find(|record| record.run.configuration() == run.configuration())
    }

    /// Returns the `test` command that repeats `run`, and explains it.
    pub fn test_command(&self, run: &RunSpec) -> Option<String> {
        SweepSpec::like(self.spec.as_ref(), &[run])?.seeded_test_command(
            PROGRAM,
            &Limits::default(),
            run.seed,
        )
    }

    /// Returns whether `run` has the values that the node's source has.
    pub fn is_as_written(&self, run: &RunSpec) -> bool {
        !self.written.is_empty() && run.has_values(&self.written)
    }

    /// Returns the runs of the source as it is written, without those that a search chose to add.
    pub fn as_written(&self) -> Vec<&RunRecord> {
        self.attempts()
            .filter(|attempt| attempt.retried.is_none() && attempt.purpose <= Purpose::AsWritten)
            .map(|attempt| attempt.record)
            .filter(|record| self.is_as_written(&record.run))
            .collect()
    }

    /// Returns whether the sweep was to measure the source as it is written, but has no result of that.
    pub fn lacks_as_written(&self) -> bool {
        let is_planned = self.patch_base.is_some() && !self.written.is_empty();
        is_planned && !self.as_written().iter().any(|record| record.is_result())
    }

    /// Lists every attempt that was not correct.
    pub fn failures(&self) -> Vec<Failure<'_>> {
        self.attempts()
            .filter(|attempt| !attempt.record.is_ok())
            .map(|attempt| Failure { kind: self.failure_kind(attempt), attempt })
            .collect()
    }

    fn failure_kind(&self, attempt: Attempt<'_>) -> FailureKind {
        if !attempt.is_result() {
            return FailureKind::NoResult;
        }
        let kind = match attempt.purpose {
            Purpose::Partitions => return FailureKind::Explored,
            _ if self.is_as_written(&attempt.record.run) => FailureKind::AsWritten,
            Purpose::Grid => FailureKind::Grid,
            Purpose::AsWritten => FailureKind::AsWritten,
            Purpose::Search | Purpose::Check => return FailureKind::Explored,
        };
        if attempt.retried.is_some() && !self.has_failed_again(attempt) { FailureKind::Flaky } else { kind }
    }

    fn has_failed_again(&self, earlier: Attempt<'_>) -> bool {
        let run = earlier.record.run.identity();
        self.attempts()
            .filter(|last| last.retried.is_none() && last.purpose == earlier.purpose)
            .any(|last| !last.record.is_ok() && last.is_result() && last.record.run.identity() == run)
    }
}

impl Attempt<'_> {
    /// Returns whether the attempt says something about the node as it is now.
    fn is_result(self) -> bool {
        match self.retried {
            Some(RetryReason::SlowStart | RetryReason::NoResult | RetryReason::Rebuilt) => false,
            // Users repeat such runs after mending their flags or the machine.
            Some(RetryReason::Requested) => !matches!(
                self.record.measured.status,
                Status::TimedOut | Status::BadArguments | Status::Unreadable | Status::RunnerFailed
            ),
            None | Some(RetryReason::FailedBesideOthers | RetryReason::Duplicate | RetryReason::Late) => {
                self.record.is_result()
            }
        }
    }

    /// Returns whether the attempt is a row of `sweep.csv`.
    pub fn is_row(self) -> bool {
        self.purpose == Purpose::Grid && self.retried.is_none()
    }
}
