//! What is expected after the next wave: the steps that an unfinished sweep lacks, and how many runs they take.

use bench_data::spec::{Limits, Parameter};

use super::forecast::{LINE_RUNS, LINE_TIMEOUTS};
use super::steps::Planner;
use super::{NextSteps, RunBatch, SweepRequest, Wave};
use crate::SweepRuns;
use crate::check::FRESH_RUNS;
use crate::decision::could_use_tree;
use crate::runs::{
    NodeVariant, PartitionKind, Purpose, RunCount, Searcher, is_tried_with_partitions,
};

/// A step that is unfinished.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnfinishedStep {
    Listed(RunCount),
    /// The listed timeouts with a batcher.
    Forecast(RunCount),
    AsWritten,
    /// The search for the best timeout, and the fresh runs that confirm its result.
    Search,
    Partitions,
    Tree,
    /// The command that was stopped knew of more runs than its folder shows.
    Rest,
    Confirm(RunCount),
}

impl UnfinishedStep {
    /// Lists what `sweep` lacks for an answer within `limits`. Resuming it supplies all but [`UnfinishedStep::Confirm`].
    pub(crate) fn all(sweep: &SweepRuns, limits: &[Limits]) -> Vec<UnfinishedStep> {
        let missing_data = &sweep.missing_data();
        let request = if missing_data.deleted_files.is_empty() {
            SweepRequest::stored(sweep, limits)
        } else {
            None
        };
        let answer_only = sweep
            .notes()
            .planning
            .is_some_and(|planning| planning.answer_only);
        let has_ended = sweep.notes().has_earlier_search
            && sweep.has_finished_search()
            && limits.iter().all(|limits| {
                let mut own = sweep.own_limits().iter();
                own.any(|own| own.bounds == limits.bounds)
            });
        let plan = request
            .and_then(|request| request.next_steps(sweep))
            .filter(|plan| !(has_ended && plan.missing.contains(&UnfinishedStep::Search)));
        let mut missing = match (missing_data.unfinished_search, plan) {
            (Some(Searcher::Tune), _) => vec![UnfinishedStep::Search],
            (_, Some(plan)) if plan.wave.is_some() => plan.missing,
            (_, Some(plan)) if plan.is_blocked => vec![UnfinishedStep::Search],
            // Without the source, the forecast for a node with a timer cannot be planned.
            (Some(Searcher::Sweep), _) if answer_only && !sweep.forecasts().is_empty() => {
                vec![UnfinishedStep::Rest]
            }
            _ if missing_data.unfinished_grid.is_some() => {
                Vec::from_iter(missing_data.unfinished_grid.map(UnfinishedStep::Listed))
            }
            (Some(Searcher::Sweep), _) => vec![UnfinishedStep::Rest],
            (None, _) => Vec::new(),
        };
        missing.extend(missing_data.unfinished_confirm.map(UnfinishedStep::Confirm));
        missing
    }
}

impl Planner<'_> {
    pub(super) fn into_next_steps(self, wave: Option<Wave>) -> NextSteps {
        let mut steps: Vec<(UnfinishedStep, usize)> = Vec::new();
        if let Some(wave) = &wave {
            steps.extend(wave.batches.iter().map(|batch| (self.step_of(batch), 0)));
            steps.extend(self.steps_after(wave));
        }
        let mut missing = Vec::new();
        for &(step, _) in &steps {
            if !missing.contains(&step) {
                missing.push(step);
            }
        }
        NextSteps {
            wave,
            missing,
            runs_done: self.sweep.ended_on_own_engine(),
            runs_after: steps.iter().map(|(_, runs)| runs).sum(),
            has_runs_beyond_grid: self.request.has_runs_beyond_grid(),
            is_answered: self.is_answered,
            is_blocked: self.is_blocked,
            skip_reason: self.skip_reason,
            searched: self.searched,
            ..NextSteps::default()
        }
    }

    fn step_of(&self, batch: &RunBatch) -> UnfinishedStep {
        match batch.purpose {
            _ if batch.variant.tree4 => UnfinishedStep::Tree,
            Purpose::Grid if batch.variant.batcher => {
                let planned = batch.spec.run_count();
                UnfinishedStep::Forecast(RunCount {
                    done: planned - batch.runs.len(),
                    planned,
                })
            }
            Purpose::Grid => self.listed_step().0,
            Purpose::AsWritten => UnfinishedStep::AsWritten,
            Purpose::Partitions => UnfinishedStep::Partitions,
            _ => UnfinishedStep::Search,
        }
    }

    fn listed_step(&self) -> (UnfinishedStep, usize) {
        let mut left = self.missing_listed().map_or(0, |runs| runs.len());
        let done = self.sweep.grid().len();
        let is_skipped =
            self.request.planning.answer_only && self.begins_with_answer() && self.has_timeouts();
        if is_skipped {
            left = usize::from(self.row_as_written().is_none());
        }
        // The stored grid may have runs that no command has asked for.
        let count = if is_skipped || self.skip_reason.is_some() {
            None
        } else {
            self.sweep.missing_data().unfinished_grid
        };
        (
            UnfinishedStep::Listed(count.unwrap_or(RunCount {
                done,
                planned: done + left,
            })),
            left,
        )
    }

    /// Guesses the later steps, each with its runs of full length.
    fn steps_after(&self, wave: &Wave) -> Vec<(UnfinishedStep, usize)> {
        let SweepRequest {
            planning,
            can_search,
            limits,
            ..
        } = self.request;
        let runs_in_wave =
            |step: fn(&RunBatch) -> bool| wave.runs().filter(|(batch, _)| step(batch)).count();
        let is_checking = runs_in_wave(|batch| batch.purpose == Purpose::Check) > 0;
        let mut steps = Vec::new();
        let may_batch = self.batched.is_some()
            || !self.has_timeouts()
                && self.request.spec_with_batcher.is_some()
                && !self.is_answered;
        let will_search = (*can_search && self.has_timeouts() && planning.may_choose_timeouts
            || may_batch && self.chooses_batcher_timeouts())
            && !limits.is_empty();
        let follows_check = wave.batches[0].purpose == Purpose::Partitions
            && self
                .sweep
                .attempts()
                .iter()
                .any(|attempt| attempt.purpose == Purpose::Check);
        let lists_source_values = self.run_as_written().is_ok_and(|run| run.is_some());
        if !lists_source_values && runs_in_wave(|batch| batch.purpose == Purpose::AsWritten) == 0 {
            let left = self.unmeasured_as_written().map_or(0, |runs| runs.len());
            steps.extend((left > 0).then_some((UnfinishedStep::AsWritten, left)));
        }

        if will_search && !self.has_finished_searching() && !is_checking && !follows_check {
            // The last runs are those with partitions, or stand for the probes.
            let of_search = FRESH_RUNS as usize + PartitionKind::ALL.len();
            steps.push((UnfinishedStep::Search, self.searches_left() * of_search));
        } else if will_search && self.searches_each_series() && is_checking {
            let later = self.searches_left().saturating_sub(1);
            steps.extend(
                (later > 0).then_some((UnfinishedStep::Search, later * FRESH_RUNS as usize)),
            );
        }
        if self.has_timeouts() && !self.begins_with_answer() && !self.is_answered {
            let left = self.partitions_left(will_search);
            let left =
                left.saturating_sub(runs_in_wave(|batch| batch.purpose == Purpose::Partitions));
            steps.extend((left > 0).then_some((UnfinishedStep::Partitions, left)));
        }

        let postponed = self.postponed_partitions(wave);
        if postponed > 0 {
            steps.push((UnfinishedStep::Partitions, postponed));
        }
        let (listed, left) = self.listed_step();
        let left = left.saturating_sub(runs_in_wave(|batch| {
            batch.purpose == Purpose::Grid && batch.variant == NodeVariant::ORIGINAL
        }));
        if left > 0 {
            steps.push((listed, left));
        }
        let has_line = runs_in_wave(|batch| {
            batch.variant.tree4 || batch.variant.batcher && batch.purpose == Purpose::Grid
        }) > 0
            || self
                .sweep
                .of_variant(NodeVariant::BATCHER)
                .is_some_and(|forecast| !forecast.grid().is_empty());
        if let Some(batched) = &self.request.spec_with_batcher
            && may_batch
            && !has_line
            && !planning.answer_only
        {
            let repetitions = if planning.may_choose_runs {
                LINE_RUNS
            } else {
                batched.grid.repetitions
            };
            let planned = if self.chooses_batcher_timeouts() {
                LINE_TIMEOUTS * repetitions as usize
            } else {
                batched.run_count()
            };
            steps.push((
                UnfinishedStep::Forecast(RunCount { done: 0, planned }),
                planned,
            ));
        }
        if self.expects_tree()
            && runs_in_wave(|batch| batch.variant.tree4 && batch.purpose == Purpose::Grid) == 0
        {
            steps.push((UnfinishedStep::Tree, FRESH_RUNS as usize));
        }
        steps
    }

    /// Counts the searches that have yet to confirm a timeout: one for each set of limits, setting and strategy.
    fn searches_left(&self) -> usize {
        let limits = self.request.limits.len();
        if !self.searches_each_series() {
            return limits
                * self.count_values(|parameter| matches!(parameter, Parameter::Setting(_)));
        }
        let series = self.count_values(|parameter| {
            matches!(parameter, Parameter::Setting(_) | Parameter::Strategy)
        });
        (limits * series)
            .saturating_sub(self.sweep.confirmations().len())
            .max(1)
    }

    /// Counts the runs with partitions that may follow a grid: at each setting, those of the unmodified code and those of the
    /// best timeouts. If the sweep `will_search`, the search counts the latter.
    fn partitions_left(&self, will_search: bool) -> usize {
        let SweepRequest {
            spec,
            limits,
            source_values,
            ..
        } = self.request;
        let challenges = limits
            .iter()
            .filter(|limits| limits.challenge.is_some())
            .count();
        let has_faults = spec
            .first_run()
            .is_ok_and(|run| PartitionKind::Short.apply(&run).is_none());
        if challenges == 0 || has_faults || !is_tried_with_partitions(spec) {
            return 0;
        }

        let best = if will_search { 0 } else { challenges };
        let configurations = best + usize::from(!source_values.is_empty());
        let settings = self.count_values(|parameter| matches!(parameter, Parameter::Setting(_)));
        let made = self.sweep.attempts_with_partitions().count();
        (settings * configurations * PartitionKind::ALL.len()).saturating_sub(made)
    }

    /// Counts the combinations of the values of some parameters.
    fn count_values(&self, is_counted: fn(&Parameter) -> bool) -> usize {
        let axes = self.request.spec.grid.axes.iter();
        axes.filter(|(parameter, _)| is_counted(parameter))
            .map(|(_, values)| values.len().max(1))
            .product()
    }

    /// Returns whether the answer is known, or lacks only its runs with partitions and the first row.
    fn has_finished_searching(&self) -> bool {
        let confirmed = self
            .found
            .iter()
            .filter(|found| found.confirmed_ms.is_some())
            .count();
        self.is_answered || self.batched.is_none() && confirmed == self.request.limits.len()
    }

    fn expects_tree(&self) -> bool {
        let attempts = self.sweep.attempts();
        let first = attempts
            .iter()
            .map(|attempt| attempt.record)
            .find(|record| record.is_ok());
        self.variant_for_tree().is_some()
            && self.request.has_runs_beyond_grid()
            && first.is_some_and(|first| first.is_simulated() && could_use_tree(&[first]))
    }
}
