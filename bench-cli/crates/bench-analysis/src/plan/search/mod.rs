//! Searches one series for its best timeout: short runs find where it lies, and fresh runs of full length confirm it.
//!
//! | module | job |
//! |---|---|
//! | `probes` | makes the short runs |
//! | `longer_timeout` | finds out whether the node is overloaded, before the search gives up |
//! | `safe_range` | excludes the timeouts at which the node fails |
//! | `next_timeout` | chooses the timeout of the next check |
//! | `confirm` | makes the checks, and decides which of them confirm their timeout |
//! | `overlooked` | makes the runs that may prove the line wrong |
//! | `clean_runs` | adds the runs that a rare delay asks for |

mod clean_runs;
mod confirm;
mod longer_timeout;
mod next_timeout;
mod overlooked;
mod probes;
mod safe_range;

use bench_data::record::RunRecord;
use bench_data::spec::{Limits, RunSpec, SweepSpec};

use super::line::{Aim, Line, Sample};
use super::{Halt, RunBatch, proposal};
use crate::Proof;
use crate::SweepRuns;
use crate::proof::LateValues;
use crate::runs::{NodeVariant, Purpose};

/// The runs of one variant that differ only in their timeout, and the limits within which the best is wanted.
pub(super) struct Search<'a> {
    /// All attempts, of every variant.
    pub(crate) sweep: &'a SweepRuns,
    pub(crate) proof: Proof<'a>,
    pub(crate) variant: NodeVariant,
    /// It has one value of each parameter but the timeout.
    pub(crate) spec: SweepSpec,
    /// Any run of `spec`.
    pub(crate) run: RunSpec,
    pub(crate) limits: Limits,
    /// The timeout of the node's source.
    pub(crate) source_timeout_ms: Option<u64>,
    /// The answer of the version before. It stays unless another is clearly better, so that equal code gets equal figures.
    pub(crate) earlier_ms: Option<u64>,
    /// The timeout that the search in simulated time has found. If a check confirms it, the search is over.
    pub(crate) proposed_ms: Option<u64>,
    /// The listed timeouts, if the search must stay between them.
    pub(crate) range_ms: Option<(u64, u64)>,
    pub(crate) delays: LateValues<'a>,
}

/// How a search has ended.
#[derive(Clone, Debug)]
pub(super) struct Found {
    pub(crate) confirmed_ms: Option<u64>,
    pub(crate) aim: Aim,
    pub(crate) line: Line,
}

impl<'a> Search<'a> {
    pub(crate) fn new(
        proof: Proof<'a>,
        variant: NodeVariant,
        spec: SweepSpec,
        limits: &Limits,
    ) -> anyhow::Result<Search<'a>> {
        let sweep = proof.runs();
        let run = spec.first_run()?;
        let proposed_ms = proposal::first_timeout_ms(sweep, variant, limits);
        Ok(Search {
            sweep,
            proof,
            variant,
            spec,
            run,
            limits: limits.clone(),
            source_timeout_ms: None,
            earlier_ms: None,
            proposed_ms,
            range_ms: None,
            delays: LateValues::new(proof, variant, limits),
        })
    }

    /// Returns the shortest timeout with a delay that a longer timeout cannot cure.
    pub(crate) fn delayed_ms(&self) -> Option<u64> {
        let mut delayed = self.delays.incurable().map(|delay| delay.record);
        delayed
            .find(|record| self.has(&record.run))?
            .batch_timeout_ms()
    }

    fn has(&self, run: &RunSpec) -> bool {
        run.differs_only_in_timeout(&self.run)
    }

    fn buildable_runs(&self, spec: &SweepSpec) -> anyhow::Result<Vec<RunSpec>> {
        let mut runs = spec.runs()?;
        runs.retain(|run| {
            !self
                .unbuildable_ms()
                .any(|ms| run.batch_timeout_ms() == Some(ms))
        });
        Ok(runs)
    }

    fn unbuildable_ms(&self) -> impl Iterator<Item = u64> {
        // The timeout of a batcher needs no build.
        let timeouts: &[u64] = if self.variant.batcher {
            &[]
        } else {
            self.proof.unbuildable_ms()
        };
        timeouts.iter().copied()
    }

    /// Lists the last attempts in the series that have one of `purposes`.
    pub(crate) fn samples(&self, purposes: &[Purpose]) -> Vec<Sample<'a>> {
        let mut attempts = self.sweep.attempts();
        attempts.retain(|attempt| attempt.retried.is_none() && attempt.variant == self.variant);
        attempts
            .retain(|attempt| purposes.contains(&attempt.purpose) && self.has(&attempt.record.run));
        attempts.iter().map(Sample::of).collect()
    }

    /// Returns the result of the `short` run, if it has been made.
    pub(crate) fn short_sample(&self, short: &RunSpec) -> Option<Sample<'a>> {
        self.samples(&[Purpose::Probe]).into_iter().find(|sample| {
            sample.record.run.batch_timeout == short.batch_timeout
                && sample
                    .length
                    .is_some_and(|length| length.operations == short.settings.time_limit)
        })
    }

    pub(crate) fn aim(&self, line: &Line) -> Aim {
        if let Some((shortest, longest)) = self.range_ms {
            return line.aim(shortest, longest);
        }
        let Some(bound) = self.limits.timeout_bound_ms() else {
            return line.aim(1, line.points.last().map_or(0, |longest| longest.ms as u64));
        };
        match line.aim(1, bound) {
            // Such a timer may be longer than any latency, if values that a partition held up still arrive in time.
            Aim::TooCostly(_) if line.delays_nothing() => line.aim(
                1,
                bound.max(self.run.settings.recovery.as_millis() as u64 / 2),
            ),
            aim => aim,
        }
    }

    /// Returns the runs of `spec`. Halts to make the missing ones, for `purpose`.
    pub(crate) fn whole_runs(
        &self,
        spec: &SweepSpec,
        purpose: Purpose,
        note: &str,
    ) -> Result<Vec<Sample<'a>>, Halt> {
        let mut missing = self.buildable_runs(spec)?;
        let mut samples = self.samples(&[Purpose::Grid, Purpose::Search, Purpose::AsWritten]);
        samples.retain(|sample| {
            missing
                .iter()
                .any(|run| run.slot() == sample.record.run.slot())
        });
        missing.retain(|run| {
            samples
                .iter()
                .all(|sample| sample.record.run.slot() != run.slot())
        });
        if missing.is_empty() {
            return Ok(samples);
        }
        Halt::run(
            note,
            RunBatch::new(self.variant, purpose, spec.clone(), missing),
        )
    }
}

fn full_runs_at<'a>(samples: &[Sample<'a>], ms: u64) -> Vec<&'a RunRecord> {
    let full = samples
        .iter()
        .filter(|sample| sample.length.is_none())
        .map(|sample| sample.record);
    full.filter(|record| record.is_result() && record.batch_timeout_ms() == Some(ms))
        .collect()
}
