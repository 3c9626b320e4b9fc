//! Whether a timeout is too short for the node to keep up.
//!
//! Without a queue, a shorter timeout delivers values sooner. So a node is overloaded if many values of each run are slower
//! than at a longer timeout. The max alone is no such evidence: a short timeout has more batches, and so meets a rare pause
//! more often. The more values a queue has delayed, the more the [`Overload`] explains.
//!
//! A queue holds back the last values of a run. It does not explain one that is missing among later ones of its origin.

use std::time::Duration;

use bench_data::record::{Quantile, RunRecord, Status};
use bench_data::spec::RunSpec;
use bench_evidence::causes::Defect;
use bench_evidence::judge::has_healthy_network;

use super::CLEAR_MISS;
use super::Proof;
use super::Symptom;
use super::controls::is_variation_of;
use crate::runs::{Attempt, NodeVariant, Purpose};

/// How far a node falls behind in each run at a timeout, compared with all correct runs at some longer one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Overload {
    /// The median is more than twice as high. That explains any delay, and lost values.
    Severe,
    /// The median is higher. That explains a limit that every run has missed.
    Mild,
    /// One value in twenty is clearly slower than the slowest there, as when only some links have a queue. That explains any delay.
    /// But frequent pauses look the same, so a longer timeout then needs twelve clean runs.
    Partial,
}

impl<'a> Proof<'a> {
    /// Lists the ways in which the timeout of `run` overloads this `variant` of the node, the surest first.
    pub(crate) fn overloads(self, variant: NodeVariant, run: &RunSpec) -> Vec<Overload> {
        let (here, longer) = self.here_and_longer(variant, run);

        let mut overloads = Vec::new();
        for (overload, quantile_here, factor, quantile_if_longer) in [
            (Overload::Severe, Quantile::P50, 2.0, Quantile::P50),
            (Overload::Mild, Quantile::P50, 1.0, Quantile::P50),
            (Overload::Partial, Quantile::P95, CLEAR_MISS, Quantile::Max),
        ] {
            if let Some(latency) = lowest(&here, quantile_here)
                && let Some(if_longer) = at_fastest_timeout(&longer, quantile_if_longer)
                && latency > if_longer.mul_f64(factor)
            {
                overloads.push(overload);
            }
        }
        overloads
    }

    /// Returns whether the timeout of `run` overloads the node so much that this explains lost values.
    pub fn is_severely_overloaded(self, run: &RunSpec) -> bool {
        self.overloads(self.runs.variant(), run)
            .contains(&Overload::Severe)
    }

    /// Returns whether `failed` has lost values at a timeout that overloads the node.
    pub(super) fn is_loss_by_overload(self, failed: &RunRecord) -> bool {
        Symptom::of(failed) == Symptom::Loss && self.is_severely_overloaded(&failed.run)
    }

    /// Returns whether `control` lacks only the last values of an overloaded node. The checker overlooks values that few nodes lack,
    /// so its counts cannot show that such a backlog shrinks.
    pub(super) fn shows_backlog(self, control: &RunRecord, failed: &RunRecord) -> bool {
        let is_overlooked =
            |run: &RunRecord| run.is_simulated() && run.measured.status == Status::LostValues;
        is_overlooked(control)
            && is_overlooked(failed)
            && self.is_loss_by_overload(failed)
            && !has_skipped_value(control)
    }

    /// Returns whether a control run that is at least as overloaded as `failed` has skipped a value, despite its longer recovery.
    pub(super) fn has_skipped_for_good(self, failed: &RunRecord) -> bool {
        self.runs.controls().any(|control| {
            control.run.batch_timeout <= failed.run.batch_timeout
                && control.settings().recovery > failed.settings().recovery
                && is_variation_of(&control.run, &failed.run)
                && has_skipped_value(control)
        })
    }

    /// Returns the longest runs in the series of `run` at its timeout, and the correct ones by ascending longer timeout.
    fn here_and_longer(
        self,
        variant: NodeVariant,
        run: &RunSpec,
    ) -> (Vec<Attempt<'a>>, Vec<Attempt<'a>>) {
        let mut attempts = self.runs.attempts();
        attempts.retain(|attempt| {
            attempt.variant == variant
                && run.batch_timeout.is_some()
                && attempt.record.run.batch_timeout >= run.batch_timeout
                && !attempt.record.is_late()
                && is_variation_of(&attempt.record.run, run)
        });
        let (mut here, mut longer): (Vec<_>, Vec<_>) = attempts
            .into_iter()
            .partition(|attempt| attempt.record.run.batch_timeout == run.batch_timeout);

        // A short run, or its control run, ends before a queue has grown.
        let longest = here.iter().map(time_of_operations).max();
        here.retain(|attempt| Some(time_of_operations(attempt)) == longest);

        longer.retain(|attempt| attempt.record.is_ok() && attempt.purpose != Purpose::Control);
        longer.sort_by_key(|attempt| attempt.record.run.batch_timeout);
        (here, longer)
    }
}

/// Returns whether a node lacks a value, but has later ones of the same origin, although no fault has held it up.
pub(super) fn has_skipped_value(record: &RunRecord) -> bool {
    has_healthy_network(record.settings()) && record.causes().of(Defect::SkipsValue).is_some()
}

fn time_of_operations(attempt: &Attempt<'_>) -> Duration {
    match attempt.length {
        Some(short) => short.operations,
        None => attempt.record.settings().time_limit,
    }
}

/// Returns the lowest value of `quantile` among `runs`, since one long pause can slow down a single run.
fn lowest(runs: &[Attempt<'_>], quantile: Quantile) -> Option<Duration> {
    let latencies = runs.iter().filter_map(|run| run.record.latencies());
    latencies
        .filter_map(|latencies| quantile.of(latencies))
        .min()
}

/// Takes the highest value of `quantile` at each timeout among `runs`, which ascend by timeout, and returns the lowest of those.
fn at_fastest_timeout(runs: &[Attempt<'_>], quantile: Quantile) -> Option<Duration> {
    runs.chunk_by(|a, b| a.record.run.batch_timeout == b.record.run.batch_timeout)
        .filter_map(|runs| {
            let values = runs.iter().map(|run| above_noise(run.record, quantile));
            values.max()?
        })
        .min()
}

/// Returns `quantile` of a run, but at least one hop and the wait for the timer. In a small cluster, the reads often miss
/// that a value was on its way, and latencies near zero differ by any factor.
fn above_noise(record: &RunRecord, quantile: Quantile) -> Option<Duration> {
    let timeout = record.run.batch_timeout?;
    let wait = match quantile {
        Quantile::P50 => timeout / 2,
        _ => timeout,
    };

    let measured = quantile.of(record.latencies()?)?;
    Some(measured.max(wait + record.settings().latency.mean))
}
