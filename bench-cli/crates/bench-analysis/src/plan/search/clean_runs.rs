//! Makes the runs that a timeout needs beside its check: below a [rare delay](crate::proof::LateValues), or to predict the next.

use bench_data::spec::SweepSpec;
use bench_evidence::options::engine::EngineKind;

use super::Search;
use crate::check::{FRESH_RUNS, MAX_FRESH_RUNS};
use crate::decision::{Decision, Decisions};
use crate::plan::line::{Line, Sample};
use crate::plan::wave::at_timeouts;
use crate::plan::{Halt, RunBatch};
use crate::proof::{CLEAN_RUNS, CleanRuns};
use crate::runs::{NodeVariant, Purpose};

impl Search<'_> {
    /// Returns whether `ms` has enough clean runs. Halts to make the missing ones, a few at a time, since one miss settles it.
    pub(crate) fn has_clean_runs(&self, ms: u64) -> Result<bool, Halt> {
        let state = self
            .delays
            .clean_runs(&at_timeouts(&self.spec, &[ms], 1).first_run()?);
        if state != CleanRuns::TooFew {
            return Ok(state == CleanRuns::Enough);
        }

        let note = format!("Adding runs at {ms} ms, because values were late at another timeout");
        let can_simulate =
            self.spec.engine == EngineKind::Maelstrom && self.sweep.simulated().is_some();
        for runs in (FRESH_RUNS..=CLEAN_RUNS as u32).step_by(FRESH_RUNS as usize) {
            let spec = at_timeouts(&self.spec, &[ms], runs);
            if can_simulate && self.variant == NodeVariant::ORIGINAL {
                self.simulate_missing(spec, &note)?;
            } else {
                self.whole_runs(&spec, Purpose::Search, &note)?;
            }
        }
        Ok(false)
    }

    /// Halts to repeat the source's own timeout `ms` while its runs meet the limits, but do not predict the next.
    pub(crate) fn repeat_until_predicted(&self, ms: u64) -> Result<(), Halt> {
        let decisions = Decisions::new(self.proof, std::slice::from_ref(&self.limits));
        let mut candidates = decisions.iter().flat_map(Decision::candidates);
        if !candidates.any(|one| one.lacks_prediction && one.runs.len() < MAX_FRESH_RUNS) {
            return Ok(());
        }

        let note = format!("Adding runs at your {ms} ms, because the next one may miss a limit");
        for runs in (FRESH_RUNS..=MAX_FRESH_RUNS as u32).step_by(FRESH_RUNS as usize) {
            let spec = at_timeouts(&self.spec, &[ms], runs);
            self.whole_runs(&spec, Purpose::Search, &note)?;
        }
        Ok(())
    }

    /// Halts to make the clean runs of each checked timeout that is only too close to a limit. A gate waits for them.
    pub(super) fn settle_rare_delays(&self, line: &Line, known: &[Sample<'_>]) -> Result<(), Halt> {
        for ms in self.checks().iter().map(|check| check.timeout_ms()) {
            if self.may_pass(ms, line, known) && self.has_clean_runs(ms)? {
                break;
            }
        }
        Ok(())
    }

    /// Halts to make the runs of `spec` as control runs, which are the only simulated ones in a sweep under Maelstrom.
    fn simulate_missing(&self, spec: SweepSpec, note: &str) -> Result<(), Halt> {
        // The simulated search has used the sweep's own seeds.
        let spec = SweepSpec {
            engine: EngineKind::Simulated,
            seed: !spec.seed,
            ..spec
        };
        let mut runs = spec.runs()?;
        runs.retain(|run| self.sweep.controls().all(|made| made.run.seed != run.seed));
        if runs.is_empty() {
            return Ok(());
        }

        for (run, number) in runs.iter_mut().zip(self.proof.next_control_number()..) {
            run.repetition = number;
        }
        Halt::run(
            note,
            RunBatch::like(self.variant, Purpose::Control, &spec, runs)?,
        )
    }
}
