//! The order of a sweep's steps.

use std::collections::HashSet;

use bench_test::causes::Habit;
use bench_test::options::engine::EngineKind;
use bench_test::options::list::Choice;
use bench_test::options::value::Value;

use super::line::{Aim, Line, Sample};
use super::search::{Found, Search};
use super::short_runs::{ShortRun, saves_time};
use super::{Abridged, Batch, Halt, Question, Wave};
use crate::analysis::conclusions::{self, Candidate, Decision, is_tried_with_partitions, with_partitions};
use crate::analysis::runs::{Design, Purpose};
use crate::analysis::{Conclusions, MetricDef, SweepRuns, View, conclude};
use crate::record::RunRecord;
use crate::spec::parameter::BATCH_TIMEOUT;
use crate::spec::{Limits, Parameter, RunSpec, SweepSpec};

/// A run that exceeds a limit by this factor needs no repetition.
const CLEAR_MISS: f64 = 1.25;
/// The same for a look, which reads messages a fifth too high.
const CLEAR_MISS_OF_LOOK: f64 = 1.5;

/// A node that exceeds the limit on messages by this factor makes each further run slow, and none would pass.
const FAR_OFF: f64 = 10.0;

/// One walk through the steps.
pub(super) struct Planner<'a> {
    pub question: &'a Question,
    pub sweep: &'a SweepRuns,
    /// The first run of the node as it is written.
    pub look: Option<Sample<'a>>,
    /// How the searches along the node's own timeout have ended.
    pub found: Vec<Found>,
    pub is_answered: bool,
    pub abridged: Option<Abridged>,
    pub searched: Vec<Design>,
    /// The node behind a batcher, once it is known that it gets that forecast.
    pub batched: Option<SweepSpec>,
}

impl<'a> Planner<'a> {
    pub(super) fn new(question: &'a Question, sweep: &'a SweepRuns) -> Planner<'a> {
        Planner {
            question,
            sweep,
            look: None,
            found: Vec::new(),
            is_answered: false,
            abridged: None,
            searched: Vec::new(),
            batched: None,
        }
    }

    pub(super) fn walk(&mut self) -> Result<(), Halt> {
        let spec = &self.question.spec;
        if self.begins_with_answer() {
            self.look_and_search().map_err(|halt| self.with_further_runs(halt))?;
        } else {
            self.listed()?;
            self.as_written()?;
            self.search_after_grid(Design::OWN, spec).map_err(|halt| self.with_further_runs(halt))?;
        }
        if self.abridged == Some(Abridged::Fails) || !self.has_follow_up() {
            return Ok(());
        }
        self.partitions(Design::OWN, spec)?;
        self.forecast_batcher().map_err(|halt| self.with_further_runs(halt))?;
        self.first_row()?;
        self.is_answered = true;
        self.listed()?;
        self.forecast_line()?;
        self.forecast_tree()
    }

    pub(super) fn has_follow_up(&self) -> bool {
        let Question { spec, can_search, batched, limits, .. } = self.question;
        !limits.is_empty() && (*can_search || batched.is_some() || is_tried_with_partitions(spec))
    }

    /// Returns whether short runs can stand in for the grid: it is one line, whose timeouts the user has not chosen.
    pub(super) fn begins_with_answer(&self) -> bool {
        let Question { spec, freedom, can_search, batched, .. } = self.question;
        let is_open = if self.has_timeouts() {
            *can_search && freedom.of_timeouts
        } else {
            batched.is_some() && freedom.of_runs
        };
        is_open && self.sweep.tuned.is_none() && self.can_probe(spec)
    }

    pub(super) fn can_probe(&self, spec: &SweepSpec) -> bool {
        let limits = &self.question.limits;
        let is_one_line = spec
            .grid
            .axes
            .iter()
            .all(|(parameter, values)| values.len() == 1 || *parameter == Parameter::BatchTimeout);
        // A short run may end before the first fault.
        let is_steady = spec.first_run().is_ok_and(|run| {
            run.settings.nemesis.faults.is_empty() && run.settings.workload.has_stable_latencies()
        });
        is_one_line
            && is_steady
            && spec.grid.sample.is_none()
            && !limits.is_empty()
            && limits.iter().all(|limits| limits.timeout_bound_ms().is_some())
    }

    pub(super) fn has_timeouts(&self) -> bool {
        !self.question.spec.grid.values(&Parameter::BatchTimeout).is_empty()
    }

    fn written_ms(&self) -> Option<u64> {
        self.question.written.iter().find_map(|(name, value)| match value {
            Value::Duration(timeout) if name == BATCH_TIMEOUT => Some(timeout.as_millis() as u64),
            _ => None,
        })
    }

    /// Returns the first listed run of the node as it is written.
    fn run_as_written(&self) -> anyhow::Result<Option<RunSpec>> {
        let mut runs = self.question.spec.runs()?.into_iter();
        Ok(runs.find(|run| run.batch_timeout.is_none() || self.question.is_as_written(run)))
    }

    pub(super) fn row_as_written(&self) -> Option<&'a RunRecord> {
        let mut rows = self.sweep.grid().iter().filter(|row| row.run.repetition == 1);
        rows.find(|row| row.run.batch_timeout.is_none() || self.question.is_as_written(&row.run))
    }

    fn look_and_search(&mut self) -> Result<(), Halt> {
        let spec = &self.question.spec;
        self.look = self.look()?;
        if let Some(look) = self.look.filter(|look| !look.record.is_ok() && look.record.is_result()) {
            // A shorter timeout may bring in the values that were missing.
            if !(self.has_timeouts() && look.record.has_lost_values()) {
                self.examine_failure()?;
            }
        }
        if self.abridged.is_some() {
            return Ok(());
        }
        if self.has_hopeless_bug() {
            self.abridged = Some(Abridged::ClearMiss);
            return Ok(());
        }
        if !self.has_timeouts() {
            return self.measure_without_timeout();
        }
        for &limits in &self.question.limits {
            let search = Search {
                written_ms: self.written_ms(),
                max_messages: self.max_messages(),
                ..Search::new(self.sweep, Design::OWN, spec.clone(), limits)?
            };
            let found = self.search_from_probes(&search, self.look)?;
            self.found.extend(found);
        }
        self.searched.push(Design::OWN);
        let is_hopeless =
            |found: &Found| matches!(found.aim, Aim::TooCostly(_)) && found.line.delays_nothing();
        let is_far_off = |found: &Found| {
            matches!(found.aim, Aim::TooCostly(_))
                && found.line.points.iter().all(|point| point.cost >= FAR_OFF)
        };
        if self.found.iter().any(|found| found.line.points.is_empty()) {
            self.examine_failure()?;
        } else if self.question.freedom.of_runs
            && self.found.len() == self.question.limits.len()
            && self.found.iter().all(is_hopeless)
        {
            self.abridged = Some(Abridged::NoBatchTimeout);
        } else if self.question.freedom.of_runs && !self.found.is_empty() && self.found.iter().all(is_far_off)
        {
            self.abridged = Some(Abridged::ClearMiss);
        }
        if self.abridged.is_none() && self.question.freedom.skips_rest {
            self.abridged = Some(Abridged::OnRequest);
        }
        Ok(())
    }

    /// Returns whether the look has far too many messages because of a bug that its timer cannot mend.
    pub(super) fn has_hopeless_bug(&self) -> bool {
        let is_lasting =
            |habit: Habit| habit.is_bug() && !(habit == Habit::RepeatsEarly && self.has_timeouts());
        let Some(look) = self.look.filter(|_| self.question.freedom.of_runs) else { return false };
        let is_far_off = |limits: &Limits| {
            look.record
                .msgs_per_op()
                .zip(limits.msgs_per_op)
                .is_some_and(|(sent, limit)| sent >= FAR_OFF * limit)
        };
        self.question.limits.iter().all(is_far_off)
            && look.record.causes().0.iter().any(|cause| is_lasting(cause.habit))
    }

    /// Returns a short run of the node as it is written, or its first row where that costs little more.
    fn look(&self) -> Result<Option<Sample<'a>>, Halt> {
        const NOTE: &str = "look: the node as it is written";
        let Question { spec, limits, .. } = self.question;
        let Some(full) = self.run_as_written()? else { return Ok(None) };
        let short = ShortRun::Look.of(&full, limits, spec.seed);
        let row = self.row_as_written().map(|record| Sample { record, length: None });
        let look =
            Search::new(self.sweep, Design::OWN, spec.clone(), limits[0])?.short_sample(&short).or(row);
        if look.is_some() || !self.sweep.searched.is_empty() {
            return Ok(look);
        }
        // Maelstrom takes as long to start and to recover as a short run saves.
        let mut batch = if full.engine == EngineKind::Maelstrom || !saves_time(&short, &full) {
            Batch::new(Design::OWN, Purpose::Grid, spec.clone(), vec![full])
        } else {
            Batch::like(Design::OWN, Purpose::Probe, spec, vec![short])?
        };
        batch.max_messages = self.max_messages().filter(|_| batch.is_short() || !self.has_timeouts());
        Err(Halt::Run(Wave::new(NOTE, batch)))
    }

    /// Repeats at full length what a short run has found wrong, and ends the sweep if that fails too.
    fn examine_failure(&mut self) -> Result<(), Halt> {
        let Some(run) = self.run_as_written()? else { return Ok(()) };
        let Some(row) = self.row_as_written() else {
            let batch = Batch::new(Design::OWN, Purpose::Grid, self.question.spec.clone(), vec![run]);
            return Err(Halt::Run(Wave::new("look: the node as it is written, at full length", batch)));
        };
        if row.is_result() && !row.is_ok() && self.question.ends_at_failure {
            self.abridged = Some(Abridged::Fails);
        }
        Ok(())
    }

    /// Makes the listed runs of a node without a timeout, unless one shows a clear miss.
    fn measure_without_timeout(&mut self) -> Result<(), Halt> {
        let misses_by = |record: &RunRecord, factor: f64| {
            let loads = self.question.limits.iter().map(|limits| limits.goal().loads(&[record]));
            loads.into_iter().all(|loads| {
                loads
                    .iter()
                    .any(|(metric, load)| *load >= factor && !(metric.is_latency() && record.is_late()))
            })
        };
        let is_clear = match (self.row_as_written(), self.look) {
            (Some(row), _) if row.is_result() && !row.is_ok() => {
                return self.examine_failure().and_then(|()| self.listed());
            }
            (Some(row), _) => misses_by(row, CLEAR_MISS),
            (None, look) => look.is_some_and(|look| misses_by(look.record, CLEAR_MISS_OF_LOOK)),
        };
        if is_clear {
            self.abridged = Some(Abridged::ClearMiss);
            return Ok(());
        }
        self.listed()
    }

    /// Returns the number of messages with which a run has clearly missed every limit on them, however it goes on.
    fn max_messages(&self) -> Option<u64> {
        let limits: Option<Vec<f64>> = self.question.limits.iter().map(|limits| limits.msgs_per_op).collect();
        let settings = self.question.spec.first_run().ok()?.settings;
        let operations = settings.rate * settings.time_limit.as_secs_f64();
        Some((CLEAR_MISS * limits?.into_iter().reduce(f64::max)? * operations).ceil() as u64)
    }

    /// Searches a line that the grid has yet to measure, or has measured since. Returns `None` if an earlier command has.
    pub(super) fn search_from_probes(
        &self,
        search: &Search<'a>,
        look: Option<Sample<'a>>,
    ) -> Result<Option<Found>, Halt> {
        let Some(runs) = self.sweep.of_design(search.design) else {
            return search.confirm(search.probe(Vec::new(), first_guess(look, &search.limits))?).map(Some);
        };
        if self.has_ended(search, runs) {
            return Ok(None);
        }
        // A part of the grid would make the next step depend on when the sweep was stopped.
        let has_grid = !runs.grid().is_empty()
            && missing_rows(runs, runs.spec.as_ref().unwrap_or(&search.spec))?.is_empty();
        let mut known =
            search.samples(&[Purpose::Probe, Purpose::Search, Purpose::AsWritten, Purpose::Confirm]);
        if has_grid {
            known.extend(search.samples(&[Purpose::Grid]));
        } else if search.checks().is_empty() {
            known = search.probe(Vec::from_iter(look), first_guess(look, &search.limits))?;
        } else {
            known.extend(look.filter(|look| look.length.is_none()));
        }
        search.confirm(known).map(Some)
    }

    /// Returns whether a finished command has made this search, and nothing has contradicted its answer since.
    fn has_ended(&self, search: &Search<'_>, runs: &SweepRuns) -> bool {
        let bounds = search.limits.goal().bounds;
        if !runs.searched.iter().any(|searched| searched.bounds == bounds) {
            return false;
        }
        let checks = search.checks();
        let was_confirmed =
            runs.confirmations.iter().any(|old| checks.iter().any(|check| check.folder == old.check));
        let conclusions = conclude(runs, View::new(std::slice::from_ref(&search.limits)));
        let mut candidates = conclusions.decisions().flat_map(|(_, decision)| decision.candidates());
        !was_confirmed
            || candidates.any(|candidate| {
                candidate.confirmation.is_some()
                    && candidate.judgement.is_within_limits()
                    && candidate.run().is_on_line_of(&search.run)
            })
    }

    /// Searches the most promising series of each decision on the finished grid of `design`.
    pub(super) fn search_after_grid(&mut self, design: Design, spec: &SweepSpec) -> Result<(), Halt> {
        let Question { freedom, can_search, limits, .. } = self.question;
        let Some(runs) = self.sweep.of_design(design).filter(|_| *can_search || design.batcher) else {
            return Ok(());
        };
        let mut rows = SweepRuns::from_rows(runs.grid());
        rows.add(
            Purpose::AsWritten,
            runs.as_written().into_iter().filter(|row| !runs.grid().contains(row)).cloned(),
        );
        rows.written.clone_from(&runs.written);
        for (_, decision) in conclude(&rows, View::new(limits)).decisions() {
            if !is_worth_a_search(decision, freedom.of_timeouts) {
                continue;
            }
            let Some(search) = self.best_series(decision, design, spec)? else { continue };
            if !self.has_ended(&search, runs) {
                search.confirm(search.samples(&[
                    Purpose::Grid,
                    Purpose::AsWritten,
                    Purpose::Search,
                    Purpose::Confirm,
                ]))?;
            }
        }
        self.searched.push(design);
        Ok(())
    }

    fn best_series(
        &self,
        decision: &Decision<'_>,
        design: Design,
        spec: &SweepSpec,
    ) -> anyhow::Result<Option<Search<'a>>> {
        let mut best: Option<(f64, Search<'a>)> = None;
        let mut lines: Vec<&RunSpec> = Vec::new();
        for run in decision.candidates().iter().map(Candidate::run).filter(|run| run.batch_timeout.is_some())
        {
            if lines.iter().any(|line| run.is_on_line_of(line)) {
                continue;
            }
            lines.push(run);
            let Some(of_line) = SweepSpec::like(Some(spec), &[run]) else { continue };
            let mut search = Search::new(self.sweep, design, of_line, *decision.limits())?;
            let line = Line::new(&search.samples(&[Purpose::Grid, Purpose::AsWritten]), &search.limits);
            let mut candidates = decision.candidates().iter().map(Candidate::run);
            let has_written =
                candidates.any(|other| other.is_on_line_of(run) && self.question.is_as_written(other));
            search.written_ms = self.written_ms().filter(|_| has_written && !design.batcher);
            if !self.question.freedom.of_timeouts {
                search.range_ms = line
                    .points
                    .first()
                    .zip(line.points.last())
                    .map(|(first, last)| (first.ms as u64, last.ms as u64));
            }
            let messages = search.aim(&line).timeout_ms().map_or(f64::INFINITY, |ms| line.messages_at(ms));
            if best.as_ref().is_none_or(|(fewest, _)| messages < *fewest) {
                best = Some((messages, search));
            }
        }
        Ok(best.map(|(_, search)| search))
    }

    /// Returns the listed runs that are wanted and have not been made.
    pub(super) fn missing_listed(&self) -> anyhow::Result<Vec<RunSpec>> {
        if !self.question.is_listed {
            return Ok(Vec::new());
        }
        match (self.abridged, self.row_as_written()) {
            (None, _) => missing_rows(self.sweep, &self.question.spec),
            (Some(_), Some(_)) => Ok(Vec::new()),
            (Some(_), None) => Ok(Vec::from_iter(self.run_as_written()?)),
        }
    }

    fn listed(&self) -> Result<(), Halt> {
        let runs = self.missing_listed()?;
        if runs.is_empty() { Ok(()) } else { Err(Halt::Run(Wave::new("", self.rows(runs)))) }
    }

    fn rows(&self, runs: Vec<RunSpec>) -> Batch {
        let is_lost = matches!(self.abridged, Some(Abridged::ClearMiss | Abridged::NoBatchTimeout));
        let batch = Batch::new(Design::OWN, Purpose::Grid, self.question.spec.clone(), runs);
        Batch { max_messages: self.max_messages().filter(|_| is_lost), ..batch }
    }

    /// Halts until `sweep.csv` has a row, without which no other command can read the sweep.
    fn first_row(&self) -> Result<(), Halt> {
        self.cheap_row()?.map_or(Ok(()), |batch| Err(Halt::Run(Wave::new("", batch))))
    }

    /// Returns a listed run if there is no row yet: the node as it is written, unless that would take long.
    fn cheap_row(&self) -> anyhow::Result<Option<Batch>> {
        if !self.sweep.grid().is_empty() {
            return Ok(None);
        }
        let messages = self.look.and_then(|look| MetricDef::MSGS_PER_OP.of(look.record));
        let is_heavy =
            self.question.limits.iter().any(|limits| {
                messages.zip(limits.msgs_per_op).is_some_and(|(sent, limit)| sent > 2.0 * limit)
            });
        let mut runs = self.question.spec.runs()?;
        runs.retain(|run| run.repetition == 1);
        let written = self.run_as_written()?.filter(|_| !is_heavy || self.abridged.is_some());
        Ok(written.or_else(|| runs.get(runs.len() / 2).cloned()).map(|run| self.rows(vec![run])))
    }

    /// Fills the wave of a check with the runs that the answer needs too, which saves a round.
    fn with_further_runs(&self, halt: Halt) -> Halt {
        let Halt::Run(mut wave) = halt else { return halt };
        let Some(check) = wave.batches.iter().find(|batch| batch.purpose == Purpose::Check) else {
            return Halt::Run(wave);
        };
        let spec = SweepSpec {
            seed: self.question.spec.seed,
            limits: self.question.spec.limits.clone(),
            ..check.spec.clone()
        };
        let partitioned = self.missing_partitions(check.design, &spec, &check.runs[0], &check.spec.limits[0]);
        let partitions = partitioned
            .map(|run| Batch::like(check.design, Purpose::Partitions, &spec, vec![run]))
            .transpose();
        match (partitions, self.cheap_row()) {
            (Ok(partitions), Ok(row)) => wave.batches.extend(partitions.into_iter().chain(row)),
            (Err(error), _) | (_, Err(error)) => return Halt::Invalid(error),
        }
        Halt::Run(wave)
    }

    /// Measures the values of the source, if the grid lacks them.
    fn as_written(&self) -> Result<(), Halt> {
        let Question { spec, can_search, .. } = self.question;
        if self.question.written.is_empty() || !can_search || !self.sweep.grid().iter().any(RunRecord::is_ok)
        {
            return Ok(());
        }
        let mut written = spec.clone();
        for (parameter, choices) in &mut written.grid.axes {
            let Some((_, value)) = self.question.written.iter().find(|(name, _)| name == parameter.name())
            else {
                continue;
            };
            // The node gets a value as the user has spelled it.
            let listed = choices.iter().find(|choice| choice.value == *value).cloned();
            *choices = vec![listed.unwrap_or_else(|| Choice::from(value.clone()))];
        }
        let listed: HashSet<_> = self.sweep.grid().iter().map(|row| row.run.configuration()).collect();
        let measured: HashSet<_> = self.sweep.as_written().iter().map(|record| record.run.slot()).collect();
        let mut runs = written.runs()?;
        runs.retain(|run| !listed.contains(&run.configuration()) && !measured.contains(&run.slot()));
        if runs.is_empty() {
            return Ok(());
        }
        let batch = Batch::like(Design::OWN, Purpose::AsWritten, spec, runs)?;
        Err(Halt::Run(Wave::new("for comparison: the source as it is written", batch)))
    }

    /// Runs the answers to 3d and 3e with partitions, since both challenges build on 3c.
    pub(super) fn partitions(&self, design: Design, spec: &SweepSpec) -> Result<(), Halt> {
        let mut runs = Vec::new();
        for (_, decision) in self.conclude(design).iter().flat_map(Conclusions::decisions) {
            let answer = decision
                .recommendation()
                .filter(|answer| answer.confirmation.is_some() || !self.awaits_grid(design));
            let run = answer
                .and_then(|answer| self.missing_partitions(design, spec, answer.run(), decision.limits()));
            runs.extend(run.filter(|run| !runs.contains(run)));
        }
        if runs.is_empty() {
            return Ok(());
        }
        Err(Halt::Run(Wave::new(
            "check: with partitions",
            Batch::like(design, Purpose::Partitions, spec, runs)?,
        )))
    }

    fn awaits_grid(&self, design: Design) -> bool {
        design == Design::OWN && self.missing_listed().is_ok_and(|runs| !runs.is_empty())
    }

    /// Returns the run with partitions that the configuration of `run` lacks, if `limits` are those of a challenge.
    fn missing_partitions(
        &self,
        design: Design,
        spec: &SweepSpec,
        run: &RunSpec,
        limits: &Limits,
    ) -> Option<RunSpec> {
        let is_needed = !limits.challenge().is_empty() && is_tried_with_partitions(&self.question.spec);
        let mut run = with_partitions(run).filter(|_| is_needed)?;
        run.seed = run.engine.takes_seed().then(|| run.seed_from(spec.seed));
        self.sweep.of_design(design).and_then(|runs| runs.partitioned(&run)).is_none().then_some(run)
    }

    pub(super) fn conclude(&self, design: Design) -> Option<Conclusions<'a>> {
        let runs = self.sweep.of_design(design).filter(|runs| !runs.rows().is_empty())?;
        Some(conclusions::conclude(runs, View::new(&self.question.limits)))
    }
}

/// Returns the runs of `spec` that are no rows of `runs` yet.
pub(super) fn missing_rows(runs: &SweepRuns, spec: &SweepSpec) -> anyhow::Result<Vec<RunSpec>> {
    let rows: HashSet<_> = runs.grid().iter().map(|row| row.run.slot()).collect();
    let mut missing = spec.runs()?;
    missing.retain(|run| !rows.contains(&run.slot()));
    Ok(missing)
}

/// Returns the timeout around which to probe first.
fn first_guess(look: Option<Sample<'_>>, limits: &Limits) -> f64 {
    /// On a tree or a grid, a value waits for about four timers. A network's own latency lowers that share a little.
    const SHARE_OF_BOUND: f64 = 0.11;
    let bound = limits.timeout_bound_ms().unwrap_or(0) as f64;
    let usual = SHARE_OF_BOUND * bound;
    match Line::new(look.as_slice(), limits).points[..] {
        [point] if point.latency >= 1.0 => point.ms / point.latency,
        [point] => (point.ms / point.latency).clamp(usual, bound.max(usual) / 2.0),
        _ => usual,
    }
}

fn is_worth_a_search(decision: &Decision<'_>, is_open: bool) -> bool {
    let can_pass = decision.remedy().is_none_or(|remedy| !remedy.rules_out_all_timeouts());
    let has_effect = !matches!(decision.choice(), conclusions::Choice::Indifferent);
    can_pass
        && has_effect
        && decision.as_it_is().is_none()
        && (is_open || is_written_between_listed(decision))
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
