//! The first run of the node as it is written, and the runs that it makes needless.

use bench_test::causes::Habit;
use bench_test::options::engine::EngineKind;

use super::line::Sample;
use super::search::Search;
use super::short_runs::{ShortRun, saves_time};
use super::steps::Planner;
use super::{Abridged, Batch, Halt, Question, Wave};
use crate::analysis::runs::{Design, Purpose};
use crate::record::RunRecord;
use crate::spec::Limits;

/// A run that exceeds a limit by this factor needs no repetition.
const CLEAR_MISS: f64 = 1.25;
/// The same for a look, which reads messages a fifth too high.
const CLEAR_MISS_OF_LOOK: f64 = 1.5;

/// A node that exceeds the limit on messages by this factor makes each further run slow, and none would pass.
pub(super) const FAR_OFF: f64 = 10.0;

impl<'a> Planner<'a> {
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
    pub(super) fn look(&self) -> Result<Option<Sample<'a>>, Halt> {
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
        if batch.is_short() || !self.has_timeouts() {
            batch.max_messages = self.max_messages();
        }
        Err(Halt::Run(Wave::new(NOTE, batch)))
    }

    /// Repeats at full length what a short run has found wrong, and ends the sweep if that fails too.
    pub(super) fn examine_failure(&mut self) -> Result<(), Halt> {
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
    pub(super) fn measure_without_timeout(&mut self) -> Result<(), Halt> {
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
    pub(super) fn max_messages(&self) -> Option<u64> {
        let limits: Option<Vec<f64>> = self.question.limits.iter().map(|limits| limits.msgs_per_op).collect();
        let settings = self.question.spec.first_run().ok()?.settings;
        let operations = settings.rate * settings.time_limit.as_secs_f64();
        Some((CLEAR_MISS * limits?.into_iter().reduce(f64::max)? * operations).ceil() as u64)
    }
}
