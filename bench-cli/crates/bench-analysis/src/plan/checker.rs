//! Checks a proposed configuration with fresh runs. The search of `sweep` and the race of `tune` both end here.

use std::path::Path;

use bench_data::record::RunRecord;
use bench_data::spec::{Limits, RunSpec, SweepSpec};

use super::check::{FRESH_RUNS, Room, Ruling, is_inconclusive, rule};
use super::{Batch, Halt, Wave};
use crate::SweepRuns;
use crate::passing::{ConfigurationVerdict, Judge, NextRun};
use crate::proof::{CLEAN_RUNS, CleanRuns, Delay, Delays, RareDelays};
use crate::runs::{Check, NodeVariant, Purpose};

pub(super) struct Checker<'a> {
    pub(super) sweep: &'a SweepRuns,
    pub(super) variant: NodeVariant,
    pub(super) limits: &'a Limits,
    pub(super) judge: &'a Judge,
    pub(super) size: Size,
    /// The runs of full length that the search knows.
    pub(super) known: Vec<&'a RunRecord>,
}

/// How many runs a check gets.
#[derive(Clone, Copy, Debug)]
pub(super) enum Size {
    /// No more than its verdict needs. It ends at its first miss, and the clean runs that a rare delay asks for are
    /// left to the search.
    Least,
    /// At least `min` while none misses, and no more than `max` after that. The clean runs are part of the check.
    Between { min: u32, max: u32 },
}

/// What the runs of a check show.
#[derive(Clone, Copy, Debug)]
pub(super) enum Outcome<'a> {
    Confirmed,
    /// The results are so close to a limit that more runs are needed to decide.
    TooFewRuns,
    /// The runs would confirm the configuration, but a [rare delay](RareDelays) asks for more.
    TooFewCleanRuns,
    /// Runs within the limits are luck, since a shorter timeout has had this delay.
    BeyondDelay(Delay<'a>),
    /// They are luck, since a somewhat shorter timeout was too slow.
    Contradicted,
    Rejected,
}

impl<'a> Checker<'a> {
    /// Halts to add runs to `check` while they can change its outcome, and then returns that.
    pub(super) fn complete(&self, check: &Check, room: Room) -> Result<Outcome<'a>, Halt> {
        let outcome = self.outcome(check, room)?;
        if matches!(outcome, Outcome::BeyondDelay(_) | Outcome::Contradicted) {
            return Ok(outcome);
        }
        if is_inconclusive(&check.runs, self.limits)
            && !self.sweep.has_confirmed(self.variant, check)
        {
            return Err(Halt::Inconclusive);
        }

        let Some(repetitions) = self.next_size(check, outcome) else {
            return Ok(outcome);
        };
        let mut longer = check.spec.clone();
        longer.grid.repetitions = repetitions;
        let wave = wave(self.variant, self.size, longer, &check.folder, &check.runs)?;
        Err(Halt::Run(wave))
    }

    /// Judges `check` by the runs that it has.
    pub(super) fn outcome(&self, check: &Check, room: Room) -> anyhow::Result<Outcome<'a>> {
        let run = check.planned()?;
        if let Some(delay) = Delays::new(self.sweep, self.variant, self.limits).ruling_out(&run) {
            return Ok(Outcome::BeyondDelay(delay));
        }
        if self.is_contradicted(&run) {
            return Ok(Outcome::Contradicted);
        }

        match rule(&check.runs, room, self.limits, self.judge) {
            Ruling::Confirmed => {}
            Ruling::NeedsMoreRuns => return Ok(Outcome::TooFewRuns),
            Ruling::Rejected => return Ok(Outcome::Rejected),
        }

        Ok(match self.clean_runs(&run) {
            CleanRuns::Enough => Outcome::Confirmed,
            CleanRuns::TooFew => Outcome::TooFewCleanRuns,
            CleanRuns::Refuted => Outcome::Rejected,
        })
    }

    fn clean_runs(&self, run: &RunSpec) -> CleanRuns {
        let failures = self.sweep.failures();
        RareDelays::new(self.sweep, self.variant, self.limits, &failures).judge(run)
    }

    /// Returns whether a somewhat shorter timeout than that of `run` was too slow. The code's own needs no such margin.
    fn is_contradicted(&self, run: &RunSpec) -> bool {
        let Some(ms) = run
            .batch_timeout_ms()
            .filter(|_| !self.sweep.has_source_values(run))
        else {
            return false;
        };
        self.known.iter().any(|other| {
            other
                .batch_timeout_ms()
                .is_some_and(|other| (ms / 2..ms).contains(&other))
                && other.run.differs_only_in_timeout(run)
                && other.is_ok()
                && !other.is_late()
                && self
                    .limits
                    .missed_by(&[other])
                    .iter()
                    .any(|metric| metric.is_latency())
        })
    }

    /// Judges those runs of `check` that say something about the node, and predicts nothing.
    pub(super) fn verdict_so_far(&self, check: &Check) -> ConfigurationVerdict {
        let results: Vec<&RunRecord> = check.runs.iter().filter(|run| run.is_result()).collect();
        self.judge.judge(self.limits, &results, NextRun::Unknown)
    }

    /// Returns the number of runs to which `check` grows, if it does.
    fn next_size(&self, check: &Check, outcome: Outcome<'_>) -> Option<u32> {
        let size = check.spec.grid.repetitions;
        let Size::Between { min, max } = self.size else {
            return matches!(outcome, Outcome::TooFewRuns).then_some(size + FRESH_RUNS);
        };

        // It doubles, since a bad configuration usually fails early.
        if size < min && self.verdict_so_far(check).is_within_limits() {
            return Some(min.min(2 * size));
        }

        // Whether the configuration leaves room below the limits is known only after its check.
        let lacks_clean_runs = || {
            check.runs.len() < CLEAN_RUNS
                && self.verdict_so_far(check).is_within_limits()
                && check
                    .planned()
                    .is_ok_and(|run| self.clean_runs(&run) == CleanRuns::TooFew)
        };
        let is_open = matches!(outcome, Outcome::TooFewRuns) || lacks_clean_runs();
        (is_open && check.is_complete() && size < max).then(|| max.min(size + FRESH_RUNS))
    }
}

/// Returns the runs of the check `spec` that are not `done`. `folder` is relative to that of `variant`.
pub(super) fn wave(
    variant: NodeVariant,
    size: Size,
    spec: SweepSpec,
    folder: &Path,
    done: &[RunRecord],
) -> anyhow::Result<Wave> {
    let mut runs = spec.runs()?;
    runs.retain(|run| {
        done.iter()
            .all(|record| record.run.repetition != run.repetition)
    });

    let note = format!(
        "Confirming {} ms{}",
        spec.first_run()?.batch_timeout_ms().unwrap_or(0),
        variant.suffix()
    );
    let ends_at_miss = match size {
        Size::Least => spec.limits.first().cloned(),
        Size::Between { .. } => None,
    };
    let batch = Batch {
        folder: variant.folder().join(folder),
        ends_at_miss,
        ..Batch::new(variant, Purpose::Check, spec, runs)
    };
    Ok(Wave::new(note, batch))
}
