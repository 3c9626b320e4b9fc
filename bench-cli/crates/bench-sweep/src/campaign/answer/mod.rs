//! Goes on from a sweep's grid to its answer: a measured value, its evidence and its patch.
//!
//! ```text
//! grid ─► the source as written ─► search along the line (`tune`) ─► fresh runs ─► a run with partitions ─► tree4
//!   └─► without a batch timeout: all of this again, with a batcher
//! ```
//!
//! These runs lie in the subfolder `answer`, so `sweep.csv` and its fits stay those of the grid. Each step depends only
//! on the runs before it, so the same command resumes it.

mod batcher;
pub(crate) mod manifest;
mod patches;
pub(crate) mod removal;
mod search;
mod stored;
mod tree;

use std::collections::HashSet;

use bench_test::options::list::Choice;
use bench_test::source::relative;

use self::manifest::Manifest;
pub use self::patches::patch_file;
use super::sweep::{self, Event, Existing, Observer, Options, SweepResult, folder};
use super::tune::Searches;
use crate::analysis::conclusions::{is_tried_with_partitions, with_partitions};
use crate::analysis::runs::Searcher;
use crate::analysis::{SweepRuns, View, conclude};
use crate::record::RunRecord;
use crate::spec::{Limits, RunSpec, SweepSpec};
use crate::supervise::stop::Stop;

const SEARCH: &str = "answer/search";
const PARTITIONS: &str = "answer/partitions";
const BATCHER: &str = "answer/batcher";
const TREE: &str = "answer/tree4";
const PATCHES: &str = "answer/patches";

/// A finished grid, and the limits within which an answer is wanted.
#[derive(Clone, Copy, Debug)]
pub struct Question<'a> {
    pub grid: &'a SweepResult,
    pub limits: &'a [Limits],
    pub options: &'a Options,
}

/// Which batch timeouts the search after the grid may try.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// The user has listed none.
    AnyTimeout,
    /// Usually none but those that the user has listed.
    Listed,
}

/// What the user has left for the sweep to choose.
#[derive(Clone, Copy, Debug)]
pub struct Freedom {
    pub reach: Reach,
    /// Whether `--topology` was left out.
    pub of_topology: bool,
}

impl Question<'_> {
    /// Returns whether [`Question::answer`] may have runs to make.
    pub fn needs_runs(&self) -> bool {
        (is_tried_with_partitions(&self.grid.spec) || self.grid.spec.has_batcher())
            && self.grid.records.iter().any(RunRecord::is_ok)
    }

    /// Makes the runs after the grid. A step that cannot be finished does not keep the later ones from running.
    ///
    /// # Errors
    /// The first error of any step. A stop is no error.
    pub fn answer(&self, freedom: Freedom, observer: &mut impl Observer) -> anyhow::Result<()> {
        self.note_progress(false)?;
        let outcome = self.make_runs(freedom, observer);
        self.note_progress(outcome.is_ok() && !self.is_stopped())?;
        outcome
    }

    /// Stores the failures so far in `sweep.toml`, and whether more runs are to come.
    pub fn note_progress(&self, is_finished: bool) -> anyhow::Result<()> {
        let mut runs = self.runs();
        runs.gaps.search = (!is_finished).then_some(Searcher::Sweep);
        sweep::ledger::write(&self.options.directory, &runs)
    }

    fn make_runs(&self, freedom: Freedom, observer: &mut impl Observer) -> anyhow::Result<()> {
        if let Some(batched) = self.spec_with_batcher()? {
            return self.forecast_batcher(&batched, freedom, observer);
        }
        let mut steps = Vec::new();
        if self.options.kept_node.source().is_some() || self.grid.spec.has_batcher() {
            steps.push(self.measure_as_written(observer));
            steps.push(self.search(freedom.reach, observer));
        }
        if is_tried_with_partitions(&self.grid.spec) {
            steps.push(self.try_partitions(observer));
        }
        if freedom.of_topology && freedom.reach == Reach::AnyTimeout {
            steps.push(self.forecast_tree(observer));
        }
        steps.into_iter().collect()
    }

    /// Stores what `tune` has found as the answer, and tries it with partitions.
    ///
    /// # Errors
    /// If a run cannot be executed, or a file cannot be written.
    pub fn adopt(&self, searches: &Searches, observer: &mut impl Observer) -> anyhow::Result<()> {
        let mut confirmed = Vec::new();
        for (scenario, result) in &searches.found {
            confirmed.extend(self.confirmed(result, &self.options.directory, &scenario.flags)?);
        }
        Manifest::update(&self.options.directory, |manifest| {
            manifest.tuned = self.limits.first().copied();
            manifest.confirmed = confirmed;
        })?;
        if self.needs_runs() && is_tried_with_partitions(&self.grid.spec) {
            self.try_partitions(observer)?;
        }
        sweep::ledger::write(&self.options.directory, &self.runs())
    }

    /// Stores a patch for each configuration that has run.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn store_patches(&self) -> anyhow::Result<()> {
        let Options { kept_node, directory, .. } = self.options;
        let Some(source) = kept_node.source().filter(|source| !source.varied().is_empty()) else {
            return Ok(());
        };
        let base = relative(&source.patch_base()?, &directory.canonicalize()?);
        Manifest::update(directory, |manifest| manifest.source = Some(base))?;
        let runs = self.runs();
        patches::write_patches(directory, source, runs.grid().iter().chain(runs.further()))
    }

    /// Reads the attempts so far.
    fn runs(&self) -> SweepRuns {
        SweepRuns::read_folder(&self.options.directory, Some(&self.grid.spec), &self.grid.records)
    }

    /// Returns the runs of the source as it is written that the grid lacks.
    fn runs_as_written(&self) -> anyhow::Result<Vec<RunSpec>> {
        let written = self.options.kept_node.own_values();
        if written.is_empty() {
            return Ok(Vec::new());
        }
        let mut spec = self.grid.spec.clone();
        for (parameter, choices) in &mut spec.grid.axes {
            let Some((_, value)) = written.iter().find(|(name, _)| name == parameter.name()) else {
                continue;
            };
            // The node gets a value as the user has spelled it.
            let listed = choices.iter().find(|choice| choice.value == *value).cloned();
            *choices = vec![listed.unwrap_or_else(|| Choice::from(value.clone()))];
        }
        let measured: HashSet<_> =
            self.grid.records.iter().map(|record| record.run.configuration()).collect();
        let mut runs = spec.runs()?;
        runs.retain(|run| !measured.contains(&run.configuration()));
        Ok(runs)
    }

    fn measure_as_written(&self, observer: &mut impl Observer) -> anyhow::Result<()> {
        self.run_in(SEARCH, self.runs_as_written()?, "for comparison: the source as it is written", observer)
    }

    /// Runs the answers to 3d and 3e with partitions, since both challenges build on 3c.
    fn try_partitions(&self, observer: &mut impl Observer) -> anyhow::Result<()> {
        let sweep = self.runs();
        let conclusions = conclude(&sweep, View::new(self.limits));
        let mut runs = Vec::new();
        for (_, decision) in conclusions.decisions() {
            if let Some(recommendation) = decision.recommendation()
                && let Some(run) = self.partitioned(recommendation.run(), decision.limits())
                && !runs.contains(&run)
            {
                runs.push(run);
            }
        }
        self.run_in(PARTITIONS, runs, "check: with partitions", observer)
    }

    /// Returns the run with partitions that the configuration of `run` needs, if `limits` are those of a challenge.
    fn partitioned(&self, run: &RunSpec, limits: &Limits) -> Option<RunSpec> {
        let is_needed = !limits.challenge().is_empty() && is_tried_with_partitions(&self.grid.spec);
        let mut run = with_partitions(run).filter(|_| is_needed)?;
        run.seed = run.engine.takes_seed().then(|| run.seed_from(self.grid.spec.seed));
        Some(run)
    }

    fn is_stopped(&self) -> bool {
        self.options.stop.current() != Stop::No
    }

    /// Returns the options for runs in a subfolder of the answer.
    fn options_in(&self, subfolder: &str) -> anyhow::Result<Options> {
        Manifest::update(&self.options.directory, |_| ())?;
        // The grid has removed the old answer already.
        let existing = match self.options.existing {
            Existing::Replace => Existing::Resume,
            existing => existing,
        };
        let directory = self.options.directory.join(subfolder);
        Ok(Options { directory, existing, preflight: false, ..self.options.clone() })
    }

    /// Executes `runs` in a subfolder of the answer, after telling the user their `purpose`.
    fn run_in(
        &self,
        subfolder: &str,
        runs: Vec<RunSpec>,
        purpose: &str,
        observer: &mut impl Observer,
    ) -> anyhow::Result<()> {
        if !runs.is_empty() && !self.is_stopped() {
            observer.on(Event::Noted(purpose))?;
        }
        self.run_chosen_in(subfolder, runs, observer)
    }

    fn run_chosen_in(
        &self,
        subfolder: &str,
        runs: Vec<RunSpec>,
        observer: &mut impl Observer,
    ) -> anyhow::Result<()> {
        let Some(mut spec) = SweepSpec::like(Some(&self.grid.spec), &runs.iter().collect::<Vec<_>>()) else {
            return Ok(());
        };
        if self.is_stopped() {
            return Ok(());
        }
        let options = self.options_in(subfolder)?;
        spec.axis = None;
        if let Some(stored) = folder::spec_in(&options.directory)? {
            spec.grid.include(&stored.grid);
        }
        sweep::run_chosen(&spec, Some(runs), &options, observer).map(drop)
    }
}
