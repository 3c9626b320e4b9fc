//! The run with partitions that an answer to 3d or 3e needs.

use super::steps::Planner;
use super::{Batch, Halt, Wave};
use crate::analysis::Conclusions;
use crate::analysis::conclusions::{is_tried_with_partitions, with_partitions};
use crate::analysis::runs::{Design, Purpose};
use crate::spec::{Limits, RunSpec, SweepSpec};

impl Planner<'_> {
    /// Fills the wave of a check with the runs that the answer needs too, which saves a round.
    pub(super) fn with_further_runs(&self, halt: Halt) -> Halt {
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
}
