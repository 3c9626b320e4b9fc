//! The run with partitions that an answer to 3d or 3e needs.

use super::steps::Planner;
use super::{Batch, Halt, Question, Wave};
use crate::analysis::Conclusions;
use crate::analysis::conclusions::{is_tried_with_partitions, with_partitions};
use crate::analysis::runs::{Design, Purpose};
use crate::spec::{Limits, RunSpec, SweepSpec};

impl Planner<'_> {
    /// Fills a wave of whole runs with those that the answer needs too, which saves a round.
    pub(super) fn add_further_runs(&self, wave: &mut Wave) -> anyhow::Result<()> {
        let Batch { design, purpose, spec, runs, .. } = wave.batches[0].clone();
        if purpose == Purpose::Check
            && let Some(run) = self.missing_partitions(design, &runs[0], &spec.limits[0])
        {
            let spec = SweepSpec {
                seed: self.question.spec.seed,
                limits: self.question.spec.limits.clone(),
                ..spec
            };
            wave.batches.push(Batch::like(design, Purpose::Partitions, &spec, vec![run])?);
        }
        if matches!(purpose, Purpose::Check | Purpose::Search) {
            wave.batches.extend(self.cheap_row(purpose == Purpose::Check)?);
        }
        Ok(())
    }

    /// Gives the source, as it is written, the partitions in which another value has failed, or may have been lucky.
    pub(super) fn blame(&self) -> Result<(), Halt> {
        let Question { spec, written, can_search, .. } = self.question;
        let failed = self.sweep.failed_with_partitions().next();
        let is_under_way = self.sweep.freedom.is_some() && self.sweep.searched.is_empty();
        let lucky = if is_under_way { self.sweep.slower_than_partitions() } else { None };
        let Some(doubtful) = failed.or(lucky) else {
            return Ok(());
        };
        let RunSpec { settings, seed, .. } = &doubtful.record.run;
        let measured = self.sweep.as_written().into_iter().map(|record| record.run.clone());
        let mut runs = measured.chain(self.run_as_written()?).filter_map(|run| with_partitions(&run));
        match runs.find(|run| run.settings == *settings) {
            Some(run) if *can_search && !written.is_empty() && self.sweep.partitioned(&run).is_none() => {
                let run = RunSpec { seed: *seed, ..run };
                let batch = Batch::like(Design::OWN, Purpose::Partitions, spec, vec![run])?;
                Halt::run("check: as it is written, with partitions", batch)
            }
            _ => Ok(()),
        }
    }

    /// Runs the answers to 3d and 3e with partitions, since both challenges build on 3c.
    pub(super) fn partitions(&self, design: Design, spec: &SweepSpec) -> Result<(), Halt> {
        let mut runs = Vec::new();
        for (_, decision) in self.conclude(design).iter().flat_map(Conclusions::decisions) {
            let best = decision.recommendation().map(|answer| &answer.best).or(decision.too_close());
            let best = best.filter(|best| best.confirmation.is_some() || !self.awaits_grid(design));
            let run = best.and_then(|best| self.missing_partitions(design, best.run(), decision.limits()));
            runs.extend(run.filter(|run| !runs.contains(run)));
        }
        if runs.is_empty() {
            return Ok(());
        }
        Halt::run("check: with partitions", Batch::like(design, Purpose::Partitions, spec, runs)?)
    }

    fn awaits_grid(&self, design: Design) -> bool {
        design == Design::OWN && self.missing_listed().is_ok_and(|runs| !runs.is_empty())
    }

    /// Returns the run with partitions that the configuration of `run` lacks, if `limits` are those of a challenge.
    fn missing_partitions(&self, design: Design, run: &RunSpec, limits: &Limits) -> Option<RunSpec> {
        let is_needed = !limits.challenge().is_empty() && is_tried_with_partitions(&self.question.spec);
        let mut run = with_partitions(run).filter(|_| is_needed)?;
        run.repetition =
            self.sweep.of_design(design).map_or(Some(1), |runs| runs.next_with_partitions(&run))?;
        run.seed = run.engine.takes_seed().then(|| run.seed_from(self.question.spec.seed));
        Some(run)
    }
}
