//! The runs of other variants: the node behind a batcher, and on the topology `tree4`.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Limits, Parameter, SweepSpec};
use bench_evidence::causes::Defect;
use bench_evidence::measure::message_storm;
use bench_harness::settings::Topology;

use super::line::{Aim, Line, Sample, rounded};
use super::listed::missing_rows;
use super::search::Search;
use super::steps::Planner;
use super::wave::at_timeouts;
use super::{Halt, RunBatch, proposal};
use crate::SweepRuns;
use crate::check::{FRESH_RUNS, MAX_CHECKS, Ruling, rule};
use crate::passing::Judge;
use crate::runs::{NodeVariant, Purpose};

/// The parameter that gives the node's own timer its value, where `batch_timeout` is that of a batcher.
pub const TIMER: &str = "timer";

/// The timeouts of a forecast's line, as multiples of its answer. Longer ones make many nodes retry for minutes.
const LINE: [f64; 3] = [0.6, 0.8, 1.25];
pub(super) const LINE_TIMEOUTS: usize = LINE.len();
/// The runs at each of them. With single runs, a slope's margin is many times the slope.
pub(super) const LINE_RUNS: u32 = 2;

/// A tree has fewer hops than the topologies that it replaces, and so allows a longer timeout.
const TREE_FACTOR: f64 = 1.3;
const TREE_NOTE: &str = "Estimating what --topology tree4 would gain";

impl<'a> Planner<'a> {
    /// Finds the answer with a batcher, if the node needs fewer messages than any timeout of its own gives.
    pub(super) fn forecast_batcher(&mut self) -> Result<(), Halt> {
        self.batched = self.spec_with_batcher()?;
        let Some(spec) = self.batched.clone() else {
            return Ok(());
        };
        let mut is_confirmed = false;
        if self.chooses_batcher_timeouts() && self.can_probe(&spec) {
            for limits in &self.request.limits {
                let search = Search::new(self.proof, NodeVariant::BATCHER, spec.clone(), limits)?;
                is_confirmed |= self
                    .search_from_probes(&search, None)?
                    .is_none_or(|found| found.confirmed_ms.is_some());
            }
            self.searched.push(NodeVariant::BATCHER);
            if !is_confirmed {
                if self.is_forecast_futile() {
                    return Ok(());
                }
                // Without an answer, the line shows why there is none.
                self.measure_forecast(&self.line_spec(&spec)?)?;
            }
        } else {
            self.measure_forecast(&spec)?;
            self.search_after_grid(NodeVariant::BATCHER, &spec)?;
        }
        self.partitions(NodeVariant::BATCHER, &spec)
    }

    /// Returns whether the batcher's timeouts are open. A given list is theirs only if the node has no timer of its own.
    pub(super) fn chooses_batcher_timeouts(&self) -> bool {
        self.request.planning.may_choose_timeouts || self.has_timeouts()
    }

    fn spec_with_batcher(&self) -> anyhow::Result<Option<SweepSpec>> {
        let Some(mut spec) = self.request.spec_with_batcher.clone() else {
            return Ok(None);
        };
        if self.makes_clients_wait() || self.has_hopeless_bug() {
            return Ok(None);
        }
        if !self.has_timeouts() {
            return Ok(self.lacks_batching().then_some(spec));
        }
        let forecast = self
            .sweep
            .of_variant(NodeVariant::BATCHER)
            .map(SweepRuns::attempts)
            .unwrap_or_default();
        let begun = forecast
            .first()
            .and_then(|attempt| attempt.record.run.parameters.first());
        let lacks_answer = self.found.iter().any(|found| found.confirmed_ms.is_none());
        let proposed = if lacks_answer {
            proposal::timer_behind_batcher(self.sweep)
        } else {
            None
        };
        let measured = self
            .timer_behind_batcher()
            .or_else(|| self.timer_without_batches());
        let timer = begun
            .map(|(_, value)| value.to_string())
            .or(proposed)
            .or(measured.map(|ms| format!("{ms}ms")));
        let Some(timer) = timer else { return Ok(None) };
        spec.grid.give(TIMER, &timer)?;
        Ok(Some(spec))
    }

    /// Returns whether the node answers its clients only after its peers. Behind a batcher, they would hardly get an answer.
    fn makes_clients_wait(&self) -> bool {
        let first = self
            .initial_run
            .map(|initial_run| initial_run.record)
            .or(self.sweep.grid().first());
        first.is_some_and(|record| record.causes().of(Defect::ClientWaits).is_some())
            && self.sweep.of_variant(NodeVariant::BATCHER).is_none()
    }

    /// Returns whether a forecast without an answer has shown why: its fresh runs fail or starve, or the node swamps its batcher.
    fn is_forecast_futile(&self) -> bool {
        let Some(forecast) = self
            .sweep
            .of_variant(NodeVariant::BATCHER)
            .filter(|runs| runs.grid().is_empty())
        else {
            return false;
        };
        if forecast.confirmations().is_empty()
            && self
                .batched
                .as_ref()
                .is_some_and(|spec| self.starves_at_all_limits(spec))
        {
            return true;
        }
        let mut fresh = forecast
            .checks()
            .iter()
            .flat_map(|check| &check.runs)
            .peekable();
        match fresh.peek() {
            Some(_) => fresh.all(|record| !record.is_ok()),
            None => forecast
                .attempts()
                .iter()
                .any(|attempt| Sample::of(attempt).spoils_forecast()),
        }
    }

    fn starves_at_all_limits(&self, spec: &SweepSpec) -> bool {
        let mut searches = self
            .request
            .limits
            .iter()
            .map(|limits| Search::new(self.proof, NodeVariant::BATCHER, spec.clone(), limits));
        searches.all(|search| search.is_ok_and(|search| search.is_starving()))
    }

    /// Returns whether a node without a timeout misses no limit but that on messages.
    fn lacks_batching(&self) -> bool {
        match (self.decide(NodeVariant::ORIGINAL), self.initial_run) {
            (Some(decided), _) => decided.iter().any(|decision| decision.needs_batching()),
            (None, Some(initial_run)) => self
                .request
                .limits
                .iter()
                .any(|limits| only_lacks_batching(&initial_run, limits)),
            (None, None) => false,
        }
    }

    /// Returns the value for the node's own timer in a forecast, if no value of it alone reaches the limits.
    fn timer_behind_batcher(&self) -> Option<u64> {
        let mut open = self
            .found
            .iter()
            .zip(&self.request.limits)
            .filter(|(found, _)| found.confirmed_ms.is_none());
        open.find_map(|(found, limits)| match found.aim {
            // Replies wait in the batcher too, so a short timer would retry even more.
            Aim::TooCostly(ms) if found.line.delays_nothing() => Some(ms),
            Aim::TooCostly(_) => self
                .initial_run
                .filter(|initial_run| only_lacks_batching(initial_run, limits))?
                .record
                .batch_timeout_ms(),
            Aim::Roomy(_) | Aim::Squeezed(_) | Aim::TooSlow => None,
        })
    }

    /// Returns a value for a timer that sends each value in a message of its own, if none reaches the limits.
    ///
    /// The shortest without a bug leaves most time for the batcher.
    fn timer_without_batches(&self) -> Option<u64> {
        if !self.request.is_one_series_of_users_node() {
            return None;
        }

        let mut attempts = self.sweep.attempts();
        attempts.retain(|attempt| {
            attempt.variant == NodeVariant::ORIGINAL && attempt.purpose != Purpose::Partitions
        });
        // Later rows must not add a forecast to an answer that has been announced.
        attempts.retain(|attempt| !self.begins_with_answer() || attempt.purpose != Purpose::Grid);
        let runs: Vec<Sample<'_>> = attempts.iter().map(Sample::of).collect();
        let mut missed = self.request.limits.iter();
        let limits =
            missed.rfind(|limits| !runs.iter().any(|run| limits.are_met_by(run.record)))?;
        let suitable = runs.iter().filter(|run| {
            let causes = run.record.causes();
            causes.of(Defect::SendsOneByOne).is_some()
                && causes.bug().is_none()
                && only_lacks_batching(run, limits)
        });
        suitable
            .filter_map(|run| run.record.batch_timeout_ms())
            .min()
    }

    /// Measures the forecast at the timeouts of its line, after its answer is known.
    pub(super) fn forecast_line(&self) -> Result<(), Halt> {
        match &self.batched {
            Some(spec) if !self.request.planning.answer_only && !self.is_forecast_futile() => {
                self.measure_forecast(&self.line_spec(spec)?)
            }
            _ => Ok(()),
        }
    }

    /// Returns the listed runs of the forecast `spec`. Once they have begun, they stay as they are.
    fn line_spec(&self, spec: &SweepSpec) -> anyhow::Result<SweepSpec> {
        let planning = self.request.planning;
        if !(self.chooses_batcher_timeouts() && self.can_probe(spec)) {
            return Ok(spec.clone());
        }
        let stored = self
            .sweep
            .of_variant(NodeVariant::BATCHER)
            .filter(|runs| !runs.grid().is_empty());
        let stored = stored.and_then(|runs| runs.spec());
        let repetitions = match (
            stored.map(|stored| stored.grid.repetitions),
            planning.may_choose_runs,
        ) {
            (begun, true) => begun.unwrap_or(LINE_RUNS),
            (begun, false) => spec.grid.repetitions.max(begun.unwrap_or(0)),
        };
        let mut timeouts: Vec<u64> = match stored {
            Some(stored) => {
                let values = stored.grid.values(&Parameter::BatchTimeout);
                values
                    .iter()
                    .filter_map(|choice| Some(choice.value.size()? as u64))
                    .collect()
            }
            None => {
                let center = self.center_of_line(spec)?;
                LINE.iter().map(|factor| rounded(factor * center)).collect()
            }
        };
        timeouts.dedup();
        Ok(at_timeouts(spec, &timeouts, repetitions))
    }

    /// Returns the forecast's answer within the last of the limits, or else the timeout that came closest.
    fn center_of_line(&self, spec: &SweepSpec) -> anyhow::Result<f64> {
        let decided = self.decide(NodeVariant::BATCHER);
        let answers = decided.iter().flat_map(|decided| decided.iter());
        let answer = answers
            .filter_map(|decision| decision.recommendation()?.run().batch_timeout_ms())
            .next_back();
        let limits = &self.request.limits[self.request.limits.len() - 1];
        let search = Search::new(self.proof, NodeVariant::BATCHER, spec.clone(), limits)?;
        let probes = search.samples(&[Purpose::Probe]);
        let aimed = search.aim(&Line::new(&probes, limits)).timeout_ms();
        let shortest = probes
            .iter()
            .filter_map(|probe| probe.record.batch_timeout_ms())
            .min();
        Ok(answer
            .or(aimed)
            .or(shortest)
            .or(search.run.batch_timeout_ms())
            .unwrap_or(0) as f64)
    }

    fn measure_forecast(&self, spec: &SweepSpec) -> Result<(), Halt> {
        let runs = match self.sweep.of_variant(NodeVariant::BATCHER) {
            Some(forecast) => missing_rows(forecast, spec)?,
            None => spec.runs()?,
        };
        if runs.is_empty() {
            return Ok(());
        }
        let batch = RunBatch::new(NodeVariant::BATCHER, Purpose::Grid, spec.clone(), runs);
        Halt::run("Estimating what batching would gain", batch)
    }

    /// Returns the variant that `tree4` would change, if the sweep may forecast that.
    pub(super) fn variant_for_tree(&self) -> Option<NodeVariant> {
        let planning = self.request.planning;
        let is_wanted =
            planning.may_choose_topology && planning.may_choose_timeouts && !planning.answer_only;
        let variant = if self.batched.is_some() {
            NodeVariant::BATCHER
        } else {
            NodeVariant::ORIGINAL
        };
        (is_wanted && !self.has_hopeless_bug()).then_some(variant)
    }

    /// Finds a good timeout on `tree4` within the last of the limits, if the node follows a deeper topology.
    pub(super) fn forecast_tree(&self) -> Result<(), Halt> {
        let Some(base) = self.variant_for_tree() else {
            return Ok(());
        };
        let Some(decided) = self
            .decide(base)
            .filter(|decided| decided.scenarios.len() == 1)
        else {
            return Ok(());
        };
        let Some(decision) = decided.iter().next_back() else {
            return Ok(());
        };
        let Some(start) = decision
            .start_of_tree()
            .filter(|start| start.is_simulated())
        else {
            return Ok(());
        };
        let mut run = start.run.clone();
        run.settings.topology = Topology::Tree4;
        let spec = self.batched.as_ref().unwrap_or(&self.request.spec);
        let mut spec = RunBatch::like(base, Purpose::Grid, spec, vec![run])?.spec;
        spec.grid.repetitions = FRESH_RUNS;
        let search = Search::new(self.proof, base.on_tree(), spec, decision.limits())?;
        // An earlier command may have started from another answer.
        let has_searched = self
            .sweep
            .of_variant(base)
            .is_some_and(|runs| !runs.notes().searched.is_empty());
        if has_searched && search.samples(&[Purpose::Grid]).len() > 1 {
            return Ok(());
        }
        let Some(start_ms) = start.batch_timeout_ms() else {
            return search
                .whole_runs(&search.spec, Purpose::Grid, TREE_NOTE)
                .map(drop);
        };
        let mut known = search.probe(Vec::new(), TREE_FACTOR * start_ms as f64)?;
        for _ in 0..MAX_CHECKS {
            let aim = search.aim(&Line::new(&known, &search.limits));
            let ms = aim.timeout_ms().unwrap_or(start_ms);
            let check = at_timeouts(&search.spec, &[ms], FRESH_RUNS);
            let fresh = search.whole_runs(&check, Purpose::Grid, TREE_NOTE)?;
            known.extend(&fresh);
            let room = search.room(ms, &Line::new(&known, &search.limits));
            let fresh: Vec<RunRecord> = fresh.iter().map(|sample| sample.record.clone()).collect();
            if !matches!(aim, Aim::Roomy(_))
                || rule(&fresh, room, &search.limits, &Judge::default()) != Ruling::Rejected
            {
                break;
            }
        }
        Ok(())
    }
}

/// Returns whether a run misses the limit on messages and no other, and is no storm, which batching would only hide.
fn only_lacks_batching(sample: &Sample<'_>, limits: &Limits) -> bool {
    let record = sample.record;
    let missed = sample.missed(limits, 1.0);
    let most = message_storm::most_per_operation(record.settings().node_count) as f64;
    missed.contains(&Metric::MsgsPerOp)
        && !missed.iter().any(|metric| metric.is_latency())
        && record
            .msgs_per_op()
            .is_some_and(|messages| messages <= most)
}
