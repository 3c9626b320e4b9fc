//! Follows the line of each decision to the best batch timeout that passes, with the search of `tune`.

use std::path::{Path, PathBuf};

use bench_test::options::engine::EngineKind;

use super::manifest::{Confirmed, Manifest};
use super::{PARTITIONS, Question, Reach, SEARCH};
use crate::analysis::conclusions::{Candidate, Choice, Decision};
use crate::analysis::runs::Purpose;
use crate::analysis::{Metric, SweepRuns, View, conclude};
use crate::campaign::sweep::guest::Waiting;
use crate::campaign::sweep::{Observer, Options};
use crate::campaign::tune::{self, Start, TuneResult, TuneSpec};
use crate::record::RunRecord;
use crate::spec::{Limits, RunSpec, SweepSpec};

impl Question<'_> {
    pub(super) fn search(&self, reach: Reach, observer: &mut impl Observer) -> anyhow::Result<()> {
        let before = self.runs_before_search()?;
        let known: Vec<RunRecord> = before.attempts().iter().map(|attempt| attempt.record.clone()).collect();
        let options = self.options_in(SEARCH)?;
        for (_, decision) in conclude(&before, View::new(self.limits)).decisions() {
            if self.is_stopped() {
                return Ok(());
            }
            if !is_worth_a_search(decision, reach) {
                continue;
            }
            let Some(spec) = self.search_spec(decision) else { continue };
            let limits = *decision.limits();
            let with_partitions = |run: &RunSpec, options: &Options, waiting: &mut Waiting| {
                let options = Options { directory: self.options.directory.clone(), ..options.clone() };
                let runs = self.partitioned(run, &limits).into_iter().collect();
                // If this fails, the last step makes the run, or reports the error.
                let _ = Question { options: &options, ..*self }.run_chosen_in(PARTITIONS, runs, waiting);
            };
            let start = Start {
                beside_check: Some(&with_partitions),
                folder: &self.options.directory,
                grid: &self.grid.spec.grid,
                runs: &known,
                is_open: reach == Reach::AnyTimeout,
                confirmed: &self.confirmed_checks(decision.limits())?,
            };
            let result = tune::follow_line(&spec, &start, &options, observer)?;
            if result.searched.stopped {
                return Ok(());
            }
            if let Some(confirmed) = self.confirmed(&result, &options.directory, "")? {
                Manifest::update(&self.options.directory, |manifest| manifest.confirm(confirmed))?;
            }
        }
        Manifest::update(&self.options.directory, |manifest| {
            manifest.searched.retain(|searched| self.limits.iter().all(|limits| !are_same(limits, searched)));
            manifest.searched.extend(self.limits);
        })
    }

    /// Returns the grid and the source as written. An earlier search is left out, so that this one asks for the same
    /// runs again.
    fn runs_before_search(&self) -> anyhow::Result<SweepRuns> {
        let stored = self.runs();
        let planned = self.runs_as_written()?;
        let as_written = stored.as_written().into_iter().filter(|record| planned.contains(&record.run));
        let mut runs = SweepRuns::from_rows(stored.grid());
        runs.add(Purpose::AsWritten, as_written.cloned());
        runs.written.clone_from(&stored.written);
        Ok(runs)
    }

    fn search_spec(&self, decision: &Decision<'_>) -> Option<TuneSpec> {
        let runs: Vec<&RunSpec> = decision.candidates().iter().map(Candidate::run).collect();
        let mut sweep = SweepSpec::like(Some(&self.grid.spec), &runs)?;
        // A user's node takes seconds for a run, on any engine.
        sweep.grid.repetitions = tune::check_runs(EngineKind::Embedded);
        sweep.axis = None;
        Some(TuneSpec { sweep, limits: *decision.limits(), minimize: Metric::MsgsPerOp, budget: None })
    }

    /// Lists the folders of the checks that have confirmed a configuration within `limits`, oldest first.
    fn confirmed_checks(&self, limits: &Limits) -> anyhow::Result<Vec<PathBuf>> {
        let manifest = Manifest::read(&self.options.directory)?.unwrap_or_default();
        let confirmed = manifest.confirmed.iter().filter(|confirmed| are_same(&confirmed.limits, limits));
        Ok(confirmed.map(|confirmed| self.options.directory.join(&confirmed.check)).collect())
    }

    /// Returns the manifest's entry for what a search in the folder `search` recommends.
    pub(super) fn confirmed(
        &self,
        result: &TuneResult,
        search: &Path,
        scenario: &str,
    ) -> anyhow::Result<Option<Confirmed>> {
        let Some(tune::Recommendation { sweep, .. }) = &result.recommended else { return Ok(None) };
        let check = tune::check_folder(search, sweep)?.strip_prefix(&self.options.directory)?.to_owned();
        Ok(Some(Confirmed { check, scenario: scenario.to_owned(), limits: sweep.limits[0] }))
    }
}

/// Compares the bounds alone, since the name of a challenge also says how the runs differ from it.
fn are_same(first: &Limits, second: &Limits) -> bool {
    first.goal().bounds == second.goal().bounds
}

fn is_worth_a_search(decision: &Decision<'_>, reach: Reach) -> bool {
    let can_pass = decision.remedy().is_none_or(|remedy| !remedy.rules_out_all_timeouts());
    let has_effect = !matches!(decision.choice(), Choice::Indifferent);
    can_pass
        && has_effect
        && decision.as_it_is().is_none()
        && (reach == Reach::AnyTimeout || is_written_between_listed(decision))
}

/// Returns whether the source's own timeout lies between the listed ones and beats them all. The list itself then has
/// no answer.
fn is_written_between_listed(decision: &Decision<'_>) -> bool {
    let Some(recommendation) = decision.recommendation() else { return false };
    let written = recommendation.run().batch_timeout;
    let timeouts: Vec<_> =
        decision.candidates().iter().map(|candidate| candidate.run().batch_timeout).collect();
    recommendation.is_as_written
        && recommendation.best.listed.is_empty()
        && timeouts.iter().any(|timeout| *timeout < written)
        && timeouts.iter().any(|timeout| *timeout > written)
}
