//! The *initial run* measures the node as it is written, usually in a short run. Its result can make later runs needless.

use bench_data::record::{Metric, RunRecord};
use bench_evidence::causes::Defect;
use bench_evidence::options::engine::EngineKind;

use super::line::Sample;
use super::search::Search;
use super::short_runs::{FAR_OFF, ShortRun, max_messages, run_from_trial, saves_time};
use super::steps::Planner;
use super::{Halt, RunBatch, SkipReason, SweepRequest};
use crate::check::{FRESH_RUNS, MAX_FRESH_RUNS};
use crate::decision::Decisions;
use crate::proof::CLEAR_MISS;
use crate::runs::{NodeVariant, Purpose};
use crate::series::routes_show_idle_timer;

impl<'a> Planner<'a> {
    /// Returns whether the initial run exceeds every limit on messages by `factor`.
    pub(super) fn initial_run_exceeds(&self, factor: f64) -> bool {
        self.initial_run
            .is_some_and(|initial_run| self.exceeds(initial_run, factor))
    }

    fn exceeds(&self, sample: Sample<'_>, factor: f64) -> bool {
        let mut limits = self.request.limits.iter();
        sample.is_storm()
            || limits.all(|limits| sample.missed(limits, factor).contains(&Metric::MsgsPerOp))
    }

    /// Returns whether the initial run has far too many messages because of a bug that its timer cannot mend.
    pub(super) fn has_hopeless_bug(&self) -> bool {
        let bug = self
            .initial_run
            .and_then(|initial_run| initial_run.record.causes().bug());
        bug.is_some_and(|bug| bug.defect != Defect::RepeatsEarly || !self.has_timeouts())
            && self.initial_run_exceeds(FAR_OFF)
    }

    /// Returns whether the node as it is written fails in a way that no timeout cures: it hangs or crashes, or it fails
    /// under Maelstrom after simulated time has found no cure.
    pub(super) fn is_incurable(&self) -> bool {
        let simulated = self.sweep.simulated();
        let fails_in_simulation = simulated
            .is_some_and(|runs| runs.missing_data().skip_reason == Some(SkipReason::Fails));

        let initial_run = self.initial_run.map(|initial_run| initial_run.record);
        initial_run
            .into_iter()
            .chain(self.row_as_written())
            .any(|record| hangs_or_crashes(record) || fails_in_simulation && record.has_failed())
    }

    /// Returns whether the first run has so many messages that one with partitions would take minutes.
    pub(super) fn floods(&self) -> bool {
        let first = self
            .initial_run
            .or(self.row_as_written().map(Sample::whole));
        first.is_some_and(|first| self.exceeds(first, FAR_OFF))
    }

    /// Returns whether the initial run shows that no value waits for the node's timer, if it has one.
    pub(super) fn initial_run_is_unbatched(&self) -> bool {
        !self.has_timeouts()
            || self
                .initial_run
                .is_some_and(|initial_run| routes_show_idle_timer(&[initial_run.record]))
    }

    /// Returns a short run of the node as it is written, or its first row where that costs little more.
    pub(super) fn initial_run(&self) -> Result<Option<Sample<'a>>, Halt> {
        let SweepRequest { spec, limits, .. } = self.request;
        let Some(whole) = self.run_as_written()? else {
            return Ok(None);
        };
        let short = ShortRun::Initial.of(&whole, spec.seed);
        let search = Search::new(self.proof, NodeVariant::ORIGINAL, spec.clone(), &limits[0])?;
        let stored_trial = search
            .samples(&[Purpose::Probe])
            .into_iter()
            .find(|sample| {
                sample.record.run.batch_timeout == whole.batch_timeout
                    && sample
                        .length
                        .is_some_and(|length| length.recovery < whole.settings.recovery)
            });
        let initial_run = stored_trial
            .or(search.short_sample(&short))
            .or(self.row_as_written().map(Sample::whole));
        // The first check then brings the row along.
        let has_proposal = self.has_timeouts() && search.proposed_ms.is_some();
        if initial_run.is_some() || has_proposal || !self.sweep.notes().searched.is_empty() {
            return Ok(initial_run);
        }
        // Maelstrom takes as long to start and to recover as a short run saves.
        let batch = if whole.engine == EngineKind::Maelstrom || !saves_time(&whole) {
            self.rows(vec![whole])
        } else {
            let trial = self
                .request
                .trial
                .and_then(|(length, seed)| run_from_trial(&whole, length, seed));
            let short = trial.unwrap_or(short);
            let max_messages = Some(max_messages(&short, &whole, limits));
            RunBatch {
                max_messages,
                ..RunBatch::like(NodeVariant::ORIGINAL, Purpose::Probe, spec, vec![short])?
            }
        };
        Halt::run("Measuring your node", batch)
    }

    /// Repeats at full length what a short run has found wrong, and ends the sweep if that fails too.
    pub(super) fn examine_failure(&mut self) -> Result<(), Halt> {
        let Some(run) = self.run_as_written()? else {
            return Ok(());
        };
        let Some(row) = self.row_as_written() else {
            return Halt::run("Measuring your node in a full run", self.rows(vec![run]));
        };
        if row.has_failed() && self.request.ends_at_failure {
            self.skip_listed_runs(SkipReason::Fails);
        }
        Ok(())
    }

    /// Makes the listed runs of a node without a timeout, unless one shows a clear miss.
    /// Until there is a row, the initial run decides that.
    pub(super) fn measure_without_timeout(&mut self) -> Result<(), Halt> {
        let mut limits = self.request.limits.iter();
        match self
            .row_as_written()
            .map(Sample::whole)
            .or(self.initial_run)
        {
            Some(first) if first.record.has_failed() => self.examine_failure()?,
            Some(first) if limits.all(|limits| !first.missed(limits, CLEAR_MISS).is_empty()) => {
                self.skip_listed_runs(SkipReason::ClearMiss)
            }
            _ => {}
        }
        if self.skip_reason.is_some() {
            Ok(())
        } else {
            self.listed()
        }
    }

    /// Repeats a node without a timeout whose runs are within the limits, but too few to predict the next.
    pub(super) fn repeat_while_too_close(&self) -> Result<(), Halt> {
        let may_add_runs =
            self.request.planning.may_choose_runs && self.request.is_one_series_of_users_node();
        if self.has_timeouts() || self.skip_reason.is_some() || !may_add_runs {
            return Ok(());
        }
        let decided = self.decide(NodeVariant::ORIGINAL);
        let decisions = decided.iter().flat_map(Decisions::iter);
        let mut too_close =
            decisions.filter_map(|decision| decision.as_it_is().and(decision.too_close()));
        let Some(node) = too_close.find(|node| node.judgement.is_within_limits()) else {
            return Ok(());
        };
        let further = (node.runs.len() - node.listed.len()) as u32;
        if further as usize >= MAX_FRESH_RUNS {
            return Ok(());
        }
        let mut spec = self.request.spec.clone();
        spec.grid.repetitions += (further / FRESH_RUNS + 1) * FRESH_RUNS;
        let mut runs = spec.runs()?;
        runs.retain(|run| {
            node.runs
                .iter()
                .all(|done| done.run.repetition != run.repetition)
        });
        let batch = RunBatch::like(NodeVariant::ORIGINAL, Purpose::Search, &spec, runs)?;
        Halt::run(
            "Adding runs, because the first results are close to a limit",
            batch,
        )
    }
}

fn hangs_or_crashes(record: &RunRecord) -> bool {
    // On a busy machine, a correct node can seem to hang.
    record
        .causes()
        .fatal()
        .is_some_and(|cause| cause.defect == Defect::Crashes || !record.is_late())
}
