//! The rows of `sweep.csv`, and the runs of the source as it is written if those lack it.

use std::collections::HashSet;

use bench_data::record::RunRecord;
use bench_data::spec::{RunSpec, SweepSpec};
use bench_evidence::options::list::Choice;

use super::steps::Planner;
use super::{Halt, RunBatch, SkipReason, SweepRequest};
use crate::SweepRuns;
use crate::runs::{NodeVariant, Purpose};

impl<'a> Planner<'a> {
    /// Returns the first listed run of the node as it is written.
    pub(super) fn run_as_written(&self) -> anyhow::Result<Option<RunSpec>> {
        let mut runs = self.request.listed_runs()?.into_iter();
        Ok(runs.find(|run| self.has_source_values(run)))
    }

    pub(super) fn row_as_written(&self) -> Option<&'a RunRecord> {
        let mut rows = self
            .sweep
            .grid()
            .iter()
            .filter(|row| row.run.repetition == 1);
        rows.find(|row| self.has_source_values(&row.run))
    }

    fn has_source_values(&self, run: &RunSpec) -> bool {
        run.batch_timeout.is_none() || self.request.has_source_values(run)
    }

    /// Returns whether a whole run of the node as it is written would take minutes, and the user has not asked for it.
    pub(super) fn is_storm_as_written(&self) -> bool {
        let simulated = self
            .sweep
            .simulated()
            .and_then(|simulated| simulated.storm());
        let is_storm = self
            .initial_run
            .is_some_and(|initial_run| initial_run.is_storm())
            || simulated.is_some_and(|storm| self.has_source_values(&storm.run));
        self.request.planning.may_choose_runs && is_storm
    }

    /// Returns the listed runs that are wanted and have not been made.
    pub(super) fn missing_listed(&self) -> anyhow::Result<Vec<RunSpec>> {
        if !self.request.wants_whole_grid {
            return Ok(Vec::new());
        }
        match (self.skip_reason, self.row_as_written()) {
            (None, _) => self.listed_without_rows(),
            // A later comparison needs repetitions, however clear the verdict is.
            (Some(SkipReason::ClearMiss | SkipReason::NoBatchTimeout), _)
                if !self.request.planning.answer_only && !self.is_storm_as_written() =>
            {
                let mut runs = self.listed_without_rows()?;
                runs.retain(|run| self.has_source_values(run));
                Ok(runs)
            }
            (Some(_), None) if !self.is_storm_as_written() => {
                Ok(Vec::from_iter(self.run_as_written()?))
            }
            (Some(_), _) => Ok(Vec::new()),
        }
    }

    pub(super) fn listed_without_rows(&self) -> anyhow::Result<Vec<RunSpec>> {
        Ok(without_rows(self.sweep, self.request.listed_runs()?))
    }

    pub(super) fn listed(&self) -> Result<(), Halt> {
        let runs = self.missing_listed()?;
        if runs.is_empty() {
            Ok(())
        } else {
            Halt::run("", self.rows(runs))
        }
    }

    pub(super) fn rows(&self, runs: Vec<RunSpec>) -> RunBatch {
        let batch = RunBatch::new(
            NodeVariant::ORIGINAL,
            Purpose::Grid,
            self.request.spec.clone(),
            runs,
        );
        RunBatch {
            is_for_answer: self.request.planning.answer_only,
            ..batch
        }
    }

    /// Halts until `sweep.csv` has a row, without which no other command can read the sweep.
    pub(super) fn first_row(&self) -> Result<(), Halt> {
        self.cheap_row(false)?
            .map_or(Ok(()), |batch| Halt::run("", batch))
    }

    /// Returns a listed run if there is no row yet: the node as it is written, unless that would hold up a check.
    pub(super) fn cheap_row(&self, is_checking: bool) -> anyhow::Result<Option<RunBatch>> {
        if !self.sweep.grid().is_empty() {
            return Ok(None);
        }
        let is_slow = self.is_storm_as_written()
            || is_checking && self.skip_reason.is_none() && self.initial_run_exceeds(2.0);
        let mut runs = self.request.listed_runs()?;
        runs.retain(|run| run.repetition == 1);
        let as_written = if is_slow {
            None
        } else {
            self.run_as_written()?
        };
        Ok(as_written
            .or_else(|| runs.get(runs.len() / 2).cloned())
            .map(|run| self.rows(vec![run])))
    }

    /// Measures the values of the source, if the grid lacks them.
    pub(super) fn as_written(&self) -> Result<(), Halt> {
        let runs = self.unmeasured_as_written()?;
        if runs.is_empty() || !self.sweep.grid().iter().any(RunRecord::is_ok) {
            return Ok(());
        }
        let batch = RunBatch::like(
            NodeVariant::ORIGINAL,
            Purpose::AsWritten,
            &self.request.spec,
            runs,
        )?;
        Halt::run("Measuring your unmodified code for comparison", batch)
    }

    /// Lists the runs at the values of the source that have not been made, unless the grid has rows at those values.
    pub(super) fn unmeasured_as_written(&self) -> anyhow::Result<Vec<RunSpec>> {
        let SweepRequest {
            spec, can_search, ..
        } = self.request;
        if self.request.source_values.is_empty() || !can_search {
            return Ok(Vec::new());
        }

        let mut as_written = spec.clone();
        for (parameter, choices) in &mut as_written.grid.axes {
            let Some((_, value)) = self
                .request
                .source_values
                .iter()
                .find(|(name, _)| name == parameter.name())
            else {
                continue;
            };
            // The node gets a value as the user has spelled it.
            let listed = choices
                .iter()
                .find(|choice| choice.value == *value)
                .cloned();
            *choices = vec![listed.unwrap_or_else(|| Choice::from(value.clone()))];
        }
        let listed: HashSet<_> = self
            .sweep
            .grid()
            .iter()
            .map(|row| row.run.configuration())
            .collect();
        let measured: HashSet<_> = self
            .sweep
            .as_written()
            .iter()
            .map(|record| record.run.slot())
            .collect();
        let mut runs = as_written.runs()?;
        runs.retain(|run| {
            !listed.contains(&run.configuration()) && !measured.contains(&run.slot())
        });
        Ok(runs)
    }
}

/// Returns the runs of `spec` that are no rows of `runs` yet.
pub(super) fn missing_rows(runs: &SweepRuns, spec: &SweepSpec) -> anyhow::Result<Vec<RunSpec>> {
    Ok(without_rows(runs, spec.runs()?))
}

fn without_rows(sweep: &SweepRuns, mut runs: Vec<RunSpec>) -> Vec<RunSpec> {
    let rows: HashSet<_> = sweep.grid().iter().map(|row| row.run.slot()).collect();
    runs.retain(|run| !rows.contains(&run.slot()));
    runs
}
