//! When the planner makes the runs that a [proof](crate::proof) needs.

use bench_data::spec::{Limits, RunSpec, SweepSpec};
use bench_evidence::options::engine::EngineKind;

use super::steps::Planner;
use super::{Halt, RunBatch, SweepRequest, Wave};
use crate::Proof;
use crate::decision::Decisions;
use crate::plan::proof_runs::{self, batches};
use crate::proof::ProofResult;
use crate::runs::{NodeVariant, Purpose};

const NOTE: &str = "Testing with network partitions";

impl<'a> Planner<'a> {
    /// Fills a wave of whole runs with those that the answer needs too, which saves a round.
    pub(super) fn add_further_runs(&self, wave: &mut Wave) -> anyhow::Result<()> {
        let RunBatch {
            variant,
            purpose,
            spec,
            runs,
            ..
        } = wave.batches[0].clone();
        if purpose == Purpose::Check && !self.can_postpone_partitions(&wave.batches[0]) {
            let runs = self.missing_partitions(variant, &runs[0], &spec.limits[0]);
            let spec = SweepSpec {
                seed: self.request.spec.seed,
                limits: self.request.spec.limits.clone(),
                ..spec
            };
            let with_partitions = batches(variant, &spec, &runs)?;
            // These take seconds, and can spare Maelstrom minutes.
            if spec.engine == EngineKind::Maelstrom && !with_partitions.is_empty() {
                *wave = Wave {
                    note: format!("{} with network partitions", wave.note),
                    batches: with_partitions,
                };
                return Ok(());
            }
            wave.batches.extend(with_partitions);
        }
        if matches!(purpose, Purpose::Check | Purpose::Search) {
            wave.batches
                .extend(self.cheap_row(purpose == Purpose::Check)?);
        }
        Ok(())
    }

    /// Returns whether the runs with partitions can wait until `check` has confirmed its timeout. They can if the search
    /// has already rejected a timeout that passed them: this one may be rejected too, and is unlikely to fail them.
    fn can_postpone_partitions(&self, check: &RunBatch) -> bool {
        // A confirmed forecast is announced at once, so its runs with partitions must be done by then. Under Maelstrom,
        // they come first, because they are much quicker than the check.
        if check.variant != NodeVariant::ORIGINAL || check.spec.engine == EngineKind::Maelstrom {
            return false;
        }

        let mut checked = self
            .sweep
            .checks()
            .iter()
            .flat_map(|earlier| earlier.runs.first());
        self.sweep.confirmations().is_empty()
            && checked.any(|record| self.sweep.has_passed_partitions(&record.run))
    }

    /// Counts the runs with partitions that will follow `wave` if it confirms its timeout.
    pub(super) fn postponed_partitions(&self, wave: &Wave) -> usize {
        let check = &wave.batches[0];
        if check.purpose != Purpose::Check || !self.can_postpone_partitions(check) {
            return 0;
        }
        self.missing_partitions(check.variant, &check.runs[0], &check.spec.limits[0])
            .len()
    }

    /// Makes the runs that tell whether a failure is the fault of the node or of the tried value.
    pub(super) fn blame(&self) -> Result<(), Halt> {
        if !self.request.has_runs_beyond_grid() {
            return Ok(());
        }

        let is_under_way =
            self.sweep.notes().planning.is_some() && self.sweep.notes().searched.is_empty();
        self.explain_failures(is_under_way)
    }

    /// Makes the control runs and the [references](proof_runs::reference) for the failures so far.
    pub(super) fn explain_failures(&self, doubts_luck: bool) -> Result<(), Halt> {
        let spec = &self.request.spec;
        halt(proof_runs::control(self.proof, spec)?)?;
        if self.has_fault()
            || !self.request.can_search && !self.sweep.notes().source_values.is_empty()
        {
            return Ok(());
        }
        halt(proof_runs::reference(self.proof, spec, doubts_luck)?)
    }

    /// Makes the runs that the proof of one checked configuration lacks, and returns what they prove.
    pub(super) fn prove(&self, run: &RunSpec, limits: &Limits) -> Result<ProofResult<'a>, Halt> {
        self.explain_failures(true)?;

        let proof = self.proof.prove(run, limits);
        if matches!(proof, ProofResult::Proven | ProofResult::LacksPartitions) {
            let variant = NodeVariant::ORIGINAL;
            let runs = self.missing_partitions(variant, run, limits);
            halt(proof_runs::wave(NOTE, variant, &self.request.spec, &runs)?)?;
            self.prove_as_written()?;
        }
        Ok(proof)
    }

    /// Returns whether the node has a bug on a healthy network, so that no search can help.
    pub(super) fn has_fault(&self) -> bool {
        let mut parts = [self.proof]
            .into_iter()
            .chain(self.sweep.simulated().map(Proof::new));
        self.request.is_one_series_of_users_node() && parts.any(|part| !part.faults().is_empty())
    }

    /// Gives the unmodified code the runs that it lacks if it meets the limits, so that it can pass without a patch.
    pub(super) fn prove_as_written(&self) -> Result<(), Halt> {
        for limits in &self.request.limits {
            if let Some(ms) = self.source_timeout_ms()
                && self.begins_with_answer()
            {
                let search = self.own_search(limits)?;
                search.has_clean_runs(ms)?;
                search.repeat_until_predicted(ms)?;
            }
            halt(proof_runs::as_written(
                self.proof,
                &self.request.spec,
                limits,
            )?)?;
        }
        Ok(())
    }

    /// Runs the answers to 3d and 3e with partitions, since both challenges build on 3c.
    pub(super) fn partitions(&self, variant: NodeVariant, spec: &SweepSpec) -> Result<(), Halt> {
        let mut runs = Vec::new();
        for decision in self.decide(variant).iter().flat_map(Decisions::iter) {
            let best = decision
                .recommendation()
                .map(|answer| &answer.best)
                .or(decision.too_close())
                .or_else(|| decision.within_limits_so_far(self.sweep));
            let best =
                best.filter(|best| best.confirmation.is_some() || !self.awaits_grid(variant));
            for run in best
                .iter()
                .flat_map(|best| self.missing_partitions(variant, best.run(), decision.limits()))
            {
                if !runs.contains(&run) {
                    runs.push(run);
                }
            }
        }
        halt(proof_runs::wave(NOTE, variant, spec, &runs)?)
    }

    /// Runs a node that has no timeout to choose with partitions, whatever its figures. A loss is what it must hear first.
    pub(super) fn partitions_as_written(&self) -> Result<(), Halt> {
        let SweepRequest { spec, limits, .. } = self.request;
        let has_failed = self.row_as_written().is_some_and(|row| row.has_failed());
        let challenge = limits.iter().find(|limits| limits.challenge.is_some());
        let Some((run, limits)) = self.run_as_written()?.zip(challenge) else {
            return Ok(());
        };
        if has_failed || self.floods() {
            return Ok(());
        }

        let runs = self.missing_partitions(NodeVariant::ORIGINAL, &run, limits);
        if runs.is_empty() {
            return Ok(());
        }
        let mut batches = batches(NodeVariant::ORIGINAL, spec, &runs)?;
        // A loss can be told only once there is a row.
        batches.extend(self.cheap_row(false)?);
        Err(Halt::Run(Wave {
            note: "Testing your node with network partitions".to_owned(),
            batches,
        }))
    }

    fn awaits_grid(&self, variant: NodeVariant) -> bool {
        variant == NodeVariant::ORIGINAL && self.missing_listed().is_ok_and(|runs| !runs.is_empty())
    }

    fn fails_with_partitions(&self) -> bool {
        let mut failed = self
            .proof
            .failed_with_partitions()
            .map(|attempt| &attempt.record.run);
        self.request.is_one_series_of_users_node()
            && failed.any(|run| run.batch_timeout.is_none() || self.sweep.has_source_values(run))
    }

    /// Lists the runs with partitions that the configuration of `run` lacks, if `limits` are those of a challenge.
    fn missing_partitions(
        &self,
        variant: NodeVariant,
        run: &RunSpec,
        limits: &Limits,
    ) -> Vec<RunSpec> {
        // Neither a batcher nor another timeout cures what the unmodified node gets wrong.
        if self.fails_with_partitions() {
            return Vec::new();
        }

        proof_runs::partitions(self.sweep, variant, &self.request.spec, run, limits)
    }
}

fn halt(wave: Option<Wave>) -> Result<(), Halt> {
    wave.map_or(Ok(()), |wave| Err(Halt::Run(wave)))
}
