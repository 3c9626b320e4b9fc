//! The order of a sweep's steps.

use bench_data::spec::parameter::BATCH_TIMEOUT;
use bench_data::spec::{Limits, Parameter, RunSpec, SweepSpec};
use bench_evidence::options::value::ParameterValue;

use super::line::{Aim, Line, Sample};
use super::listed::missing_rows;
use super::search::{Found, Search};
use super::short_runs::allows_short_runs;
use super::{Halt, SkipReason, SweepRequest, varies_only_timeout};
use crate::Proof;
use crate::SweepRuns;
use crate::decision::{Candidate, Decision, Decisions};
use crate::proof::Symptom;
use crate::runs::{NodeVariant, Purpose};

/// One walk through the steps.
pub(super) struct Planner<'a> {
    pub(crate) request: &'a SweepRequest,
    pub(crate) sweep: &'a SweepRuns,
    pub(crate) proof: Proof<'a>,
    /// The first run of the node as it is written.
    pub(crate) initial_run: Option<Sample<'a>>,
    /// How the searches along the node's own timeout have ended.
    pub(crate) found: Vec<Found>,
    pub(crate) is_answered: bool,
    pub(crate) is_blocked: bool,
    pub(crate) skip_reason: Option<SkipReason>,
    pub(crate) searched: Vec<NodeVariant>,
    /// The node behind a batcher, once it is known that it gets that forecast.
    pub(crate) batched: Option<SweepSpec>,
}

impl<'a> Planner<'a> {
    pub(super) fn new(request: &'a SweepRequest, proof: Proof<'a>) -> Planner<'a> {
        Planner {
            request,
            sweep: proof.runs(),
            proof,
            initial_run: None,
            found: Vec::new(),
            is_answered: false,
            is_blocked: false,
            skip_reason: None,
            searched: Vec::new(),
            batched: None,
        }
    }

    /// Takes the steps. If the machine blocks the search, only the runs that the user has asked for are left.
    pub(super) fn walk_until_blocked(&mut self) -> Result<(), Halt> {
        match self.walk() {
            Err(Halt::Inconclusive) => self.is_blocked = true,
            other => return other,
        }

        let planning = self.request.planning;
        if planning.may_choose_runs || planning.answer_only {
            self.first_row()
        } else {
            self.listed()
        }
    }

    fn walk(&mut self) -> Result<(), Halt> {
        let spec = &self.request.spec;
        self.blame()?;
        if self.has_fault() {
            self.ensure_no_overload()?;
            return self.end_at_fault();
        }

        if self.begins_with_answer() {
            self.search_from_initial_run()?;
        } else if self.searches_each_series() {
            self.search_each_series()?;
        } else {
            if !self.has_timeouts()
                && spec.has_source()
                && self.request.is_one_series_of_users_node()
                && self.request.wants_whole_grid
            {
                self.first_row()?;
                self.partitions_as_written()?;
            }
            self.listed()?;
            self.as_written()?;
            self.search_after_grid(NodeVariant::ORIGINAL, spec)?;
        }
        if matches!(
            self.skip_reason,
            Some(SkipReason::Fails | SkipReason::Storm)
        ) || !self.request.has_runs_beyond_grid()
        {
            return Ok(());
        }
        self.repeat_while_too_close()?;
        self.partitions(NodeVariant::ORIGINAL, spec)?;
        if self.skip_reason == Some(SkipReason::NoBatchTimeout) {
            self.partitions_as_written()?;
        }
        self.forecast_batcher()?;
        self.first_row()?;
        self.prove_as_written()?;
        self.is_answered = true;
        self.listed()?;
        self.forecast_line()?;
        self.forecast_tree()
    }

    /// Halts to try a longer timeout, if the node is blamed only for lost values. A queue can outlast even the recovery of
    /// a control run. If the probe shows an overload, the next walk finds no fault, and goes on to the search.
    fn ensure_no_overload(&self) -> Result<(), Halt> {
        let faults = self.proof.faults();
        let has_only_losses = faults
            .iter()
            .all(|fault| Symptom::of(fault) == Symptom::Loss);

        if self.begins_with_answer()
            && has_only_losses
            && let Some(limits) = self.request.limits.last()
        {
            let search = self.own_search(limits)?;
            search.try_longer_timeout(&search.samples(&[
                Purpose::Probe,
                Purpose::Grid,
                Purpose::AsWritten,
            ]))?;
        }
        Ok(())
    }

    /// Makes only the runs that the user has asked for, since no timeout cures the node.
    fn end_at_fault(&mut self) -> Result<(), Halt> {
        if self.begins_with_answer() && !self.missing_listed()?.is_empty() {
            self.initial_run = self.initial_run()?;
            if self.request.ends_at_failure || self.request.planning.answer_only {
                self.skip_listed_runs(SkipReason::Fails);
            }
        }
        self.is_answered = true;
        self.listed()?;
        self.first_row()?;
        if self.skip_reason.is_some() {
            Ok(())
        } else {
            self.as_written()
        }
    }

    /// Returns whether short runs can stand in for the grid: it is one series, whose timeouts the user has not chosen.
    pub(super) fn begins_with_answer(&self) -> bool {
        let SweepRequest {
            spec,
            planning,
            can_search,
            spec_with_batcher: batched,
            ..
        } = self.request;
        let is_open = if self.has_timeouts() {
            *can_search && planning.may_choose_timeouts
        } else {
            batched.is_some() && planning.may_choose_runs
        };
        is_open && self.sweep.notes().tuned.is_none() && self.can_probe(spec)
    }

    pub(super) fn can_probe(&self, spec: &SweepSpec) -> bool {
        let limits = &self.request.limits;
        varies_only_timeout(spec)
            && spec.first_run().is_ok_and(|run| allows_short_runs(&run))
            && spec.grid.sample.is_none()
            && !limits.is_empty()
            && limits
                .iter()
                .all(|limits| limits.timeout_bound_ms().is_some())
    }

    pub(super) fn has_timeouts(&self) -> bool {
        !self
            .request
            .spec
            .grid
            .values(&Parameter::BatchTimeout)
            .is_empty()
    }

    pub(super) fn source_timeout_ms(&self) -> Option<u64> {
        self.request
            .source_values
            .iter()
            .find_map(|(name, value)| match value {
                ParameterValue::Duration(timeout) if name == BATCH_TIMEOUT => {
                    Some(timeout.as_millis() as u64)
                }
                _ => None,
            })
    }

    /// Leaves out the listed runs, unless the user has asked for them.
    pub(super) fn skip_listed_runs(&mut self, reason: SkipReason) {
        let planning = self.request.planning;
        if planning.may_choose_runs || planning.answer_only && reason != SkipReason::Storm {
            self.skip_reason.get_or_insert(reason);
        }
    }

    pub(super) fn own_search(&self, limits: &Limits) -> anyhow::Result<Search<'a>> {
        Ok(Search {
            source_timeout_ms: self.source_timeout_ms(),
            earlier_ms: self.earlier_answer_ms(limits),
            ..Search::new(
                self.proof,
                NodeVariant::ORIGINAL,
                self.request.spec.clone(),
                limits,
            )?
        })
    }

    fn earlier_answer_ms(&self, limits: &Limits) -> Option<u64> {
        if self.request.limits.last() == Some(limits) {
            self.request.earlier_answer_ms
        } else {
            None
        }
    }

    /// Returns the timeout around which the first probes lie.
    pub(super) fn center_ms(&self, initial_run: Option<Sample<'_>>, limits: &Limits) -> f64 {
        match self.earlier_answer_ms(limits) {
            Some(ms) => ms as f64,
            None => first_guess(initial_run, limits),
        }
    }

    fn search_from_initial_run(&mut self) -> Result<(), Halt> {
        self.initial_run = self.initial_run()?;
        let start = self.start_of_search()?;
        match start {
            Some(start) if start.is_storm() => self.skip_listed_runs(SkipReason::Storm),
            _ if self.is_incurable() => self.examine_failure()?,
            // A shorter timeout may bring in the values that were missing.
            Some(start) if start.record.has_lost_values() && self.has_timeouts() => {}
            Some(start) if start.record.has_failed() => self.examine_failure()?,
            _ if self.has_hopeless_bug() => self.skip_listed_runs(SkipReason::ClearMiss),
            _ => {}
        }
        if self.skip_reason.is_some() {
            return Ok(());
        }
        if self.initial_run_is_unbatched() && start.is_some_and(|start| start.record.is_ok()) {
            self.partitions_as_written()?;
        }
        if !self.has_timeouts() {
            return self.measure_without_timeout();
        }
        for limits in &self.request.limits {
            self.found
                .extend(self.search_from_probes(&self.own_search(limits)?, start)?);
        }
        self.searched.push(NodeVariant::ORIGINAL);
        if self.found.iter().any(|found| found.line.points.is_empty()) {
            self.examine_failure()?;
        } else if self.is_no_batch_timeout() {
            self.skip_listed_runs(SkipReason::NoBatchTimeout);
        }
        if self.request.planning.answer_only {
            self.skip_listed_runs(SkipReason::OnRequest);
        }
        Ok(())
    }

    /// Returns the initial run. If that is a storm, which a longer timeout may end, returns a probe at such a timeout.
    fn start_of_search(&self) -> Result<Option<Sample<'a>>, Halt> {
        let limits = &self.request.limits[self.request.limits.len() - 1];
        let long_ms = limits.timeout_bound_ms().unwrap_or(0) / 2;
        if self.is_storm_as_written()
            && self.initial_run.is_some()
            && !self.has_hopeless_bug()
            && self.source_timeout_ms().is_some_and(|ms| ms < long_ms)
        {
            return Ok(self.own_search(limits)?.probes_at(&[long_ms])?.pop());
        }
        Ok(self.initial_run)
    }

    /// Returns whether the timer delays no value, and none of its values reaches the limits.
    fn is_no_batch_timeout(&self) -> bool {
        let has_all_limits = self.found.len() == self.request.limits.len();
        (has_all_limits
            || self.sweep.missing_data().skip_reason == Some(SkipReason::NoBatchTimeout))
            && self
                .found
                .iter()
                .all(|found| matches!(found.aim, Aim::TooCostly(_)) && found.line.delays_nothing())
    }

    /// Searches a series that the grid has yet to measure, or has measured since. Returns `None` if an earlier command has.
    pub(super) fn search_from_probes(
        &self,
        search: &Search<'a>,
        initial_run: Option<Sample<'a>>,
    ) -> Result<Option<Found>, Halt> {
        let center_ms = self.center_ms(initial_run, &search.limits);
        let needs_probes = search.proposed_ms.is_none();
        let Some(runs) = self.sweep.of_variant(search.variant) else {
            let known = if needs_probes {
                search.probe(Vec::new(), center_ms)?
            } else {
                Vec::new()
            };
            return search.confirm(known).map(Some);
        };
        if self.has_ended(search, runs) {
            return Ok(None);
        }
        // A part of the grid would make the next step depend on when the sweep was stopped.
        let has_grid = !runs.grid().is_empty()
            && missing_rows(runs, runs.spec().unwrap_or(&search.spec))?.is_empty();
        let mut known = search.samples(&[
            Purpose::Probe,
            Purpose::Search,
            Purpose::AsWritten,
            Purpose::Confirm,
        ]);
        if has_grid {
            known.extend(search.samples(&[Purpose::Grid]));
        } else if search.checks().is_empty() && needs_probes {
            known = search.probe(Vec::from_iter(initial_run), center_ms)?;
        } else {
            known.extend(initial_run.filter(|initial_run| initial_run.length.is_none()));
        }
        if !has_grid && needs_probes && !known.iter().any(Sample::spoils_forecast) {
            known.retain(|sample| {
                sample.length.is_some()
                    || sample.record.batch_timeout_ms() == search.source_timeout_ms
            });
            known.extend(search.second_opinion(&known)?);
        }
        let found = search.confirm_or_go_longer(known)?;
        search.try_shortest(&found)?;
        Ok(Some(found))
    }

    /// Returns whether a finished command has made this search, and nothing has contradicted its answer since.
    pub(super) fn has_ended(&self, search: &Search<'_>, runs: &SweepRuns) -> bool {
        let bounds = &search.limits.bounds;
        if !runs
            .notes()
            .searched
            .iter()
            .any(|searched| searched.bounds == *bounds)
        {
            return false;
        }
        let checks = search.checks();
        let was_confirmed = runs
            .confirmations()
            .iter()
            .any(|old| checks.iter().any(|check| check.folder == old.check));
        let proof = self
            .proof
            .of_variant(runs.variant())
            .unwrap_or(Proof::new(runs));
        let decisions = Decisions::new(proof, std::slice::from_ref(&search.limits));
        let mut candidates = decisions.iter().flat_map(Decision::candidates);
        !was_confirmed
            || candidates.any(|candidate| {
                candidate.confirmation.is_some()
                    && candidate.judgement.is_within_limits()
                    && candidate.run().differs_only_in_timeout(&search.run)
            })
    }

    /// Searches for a better timeout after the grid of `variant` is finished. For each set of limits and settings, only
    /// the series that promises the fewest messages is searched.
    pub(super) fn search_after_grid(
        &mut self,
        variant: NodeVariant,
        spec: &SweepSpec,
    ) -> Result<(), Halt> {
        let SweepRequest {
            planning,
            can_search,
            limits,
            ..
        } = self.request;
        if !*can_search && !variant.batcher {
            return Ok(());
        }
        let Some(runs) = self.sweep.of_variant(variant) else {
            return Ok(());
        };
        let mut rows = SweepRuns::from_rows(runs.grid());
        rows.add(
            Purpose::AsWritten,
            runs.as_written()
                .into_iter()
                .filter(|row| !runs.grid().contains(row))
                .cloned(),
        );
        rows.notes_mut()
            .source_values
            .clone_from(&runs.notes().source_values);
        for decision in Decisions::new(Proof::new(&rows), limits).iter() {
            if !is_worth_a_search(decision, planning.may_choose_timeouts) {
                continue;
            }
            let Some(search) = self.best_series(decision, variant, spec)? else {
                continue;
            };
            if !self.has_ended(&search, runs) {
                let whole = [
                    Purpose::Grid,
                    Purpose::AsWritten,
                    Purpose::Search,
                    Purpose::Confirm,
                ];
                let found = search.confirm(search.samples(&whole))?;
                search.try_shortest(&found)?;
            }
        }
        self.searched.push(variant);
        Ok(())
    }

    fn best_series(
        &self,
        decision: &Decision<'_>,
        variant: NodeVariant,
        spec: &SweepSpec,
    ) -> anyhow::Result<Option<Search<'a>>> {
        let mut best: Option<(f64, Search<'a>)> = None;
        let mut examined: Vec<&RunSpec> = Vec::new();
        for run in decision
            .candidates()
            .iter()
            .map(Candidate::run)
            .filter(|run| run.batch_timeout.is_some())
        {
            if examined
                .iter()
                .any(|line| run.differs_only_in_timeout(line))
            {
                continue;
            }
            examined.push(run);
            if self.proof.fails_at_every_timeout(run) {
                continue;
            }
            let Some(series_spec) = SweepSpec::like(Some(spec), &[run]) else {
                continue;
            };
            let mut search = Search::new(self.proof, variant, series_spec, decision.limits())?;
            let line = Line::new(
                &search.samples(&[Purpose::Grid, Purpose::AsWritten]),
                &search.limits,
            );
            let mut candidates = decision.candidates().iter().map(Candidate::run);
            let has_source_values = candidates.any(|other| {
                other.differs_only_in_timeout(run) && self.request.has_source_values(other)
            });
            search.source_timeout_ms = if has_source_values && !variant.batcher {
                self.source_timeout_ms()
            } else {
                None
            };
            if !self.request.planning.may_choose_timeouts {
                let ends = line.points.first().zip(line.points.last());
                search.range_ms = ends.map(|(first, last)| (first.ms as u64, last.ms as u64));
            }
            let messages = search
                .aim(&line)
                .timeout_ms()
                .map_or(f64::INFINITY, |ms| line.messages_at(ms));
            if best.as_ref().is_none_or(|(fewest, _)| messages < *fewest) {
                best = Some((messages, search));
            }
        }
        Ok(best.map(|(_, search)| search))
    }

    pub(super) fn decide(&self, variant: NodeVariant) -> Option<Decisions<'a>> {
        let proof = self.proof.of_variant(variant)?;
        let has_rows = !proof.runs().rows().is_empty();
        has_rows.then(|| Decisions::new(proof, &self.request.limits))
    }
}

/// Returns the timeout around which to probe first.
fn first_guess(initial_run: Option<Sample<'_>>, limits: &Limits) -> f64 {
    /// On a tree or a grid, a value waits for about four timers. A network's own latency lowers that share a little.
    const SHARE_OF_BOUND: f64 = 0.11;
    let bound = limits.timeout_bound_ms().unwrap_or(0) as f64;
    let usual = SHARE_OF_BOUND * bound;
    match Line::new(initial_run.as_slice(), limits).points[..] {
        [point] if point.latency >= 1.0 => point.ms / point.latency,
        [point] => (point.ms / point.latency).clamp(usual, bound.max(usual) / 2.0),
        _ => usual,
    }
}

fn is_worth_a_search(decision: &Decision<'_>, is_open: bool) -> bool {
    let can_pass = decision
        .remedy()
        .is_none_or(|remedy| !remedy.rules_out_all_timeouts());
    can_pass
        && !decision.ignores_parameter()
        && decision.as_it_is().is_none()
        && (is_open || is_source_timeout_between_listed(decision))
}

/// Returns whether the source's own timeout lies between the listed ones and beats them all. The list itself then has
/// no answer.
fn is_source_timeout_between_listed(decision: &Decision<'_>) -> bool {
    let Some(recommendation) = decision.recommendation() else {
        return false;
    };
    let source_timeout = recommendation.run().batch_timeout;
    let timeouts: Vec<_> = decision
        .candidates()
        .iter()
        .map(|candidate| candidate.run().batch_timeout)
        .collect();
    recommendation.has_source_values
        && recommendation.best.listed.is_empty()
        && timeouts.iter().any(|timeout| *timeout < source_timeout)
        && timeouts.iter().any(|timeout| *timeout > source_timeout)
}
