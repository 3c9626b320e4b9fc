//! Whether a timeout is too short for the node to keep up.
//!
//! A timer that feeds a queue faster than the queue is emptied delays most values, and so raises the median. The max is no
//! such evidence: a short timeout has more batches, and so meets a rare pause more often.
//!
//! | the values are | the node is overloaded if the median of each run is |
//! |---|---|
//! | late | higher than at a longer timeout; a search makes sure that it is so in two runs |
//! | late in only some runs, or lost | more than twice as high |
//!
//! A queue holds back the last values of a run. It does not explain one that is missing among later ones of its origin.

use std::time::Duration;

use bench_data::record::{RunRecord, Status};
use bench_data::spec::RunSpec;
use bench_runner::causes::Defect;
use bench_runner::judge::has_healthy_network;

use super::Symptom;
use super::controls::is_variation_of;
use crate::SweepRuns;
use crate::runs::{Attempt, Purpose};

/// A median is far higher than another from this factor on. Without an overload, a shorter timeout has a lower one.
const FAR_HIGHER: u32 = 2;

impl SweepRuns {
    /// Returns whether the median is far higher at the timeout of `run` than in a correct run at a longer one. That must
    /// hold for each of its longest runs, since one long pause can raise the median of a single run.
    pub fn is_overloaded(&self, run: &RunSpec) -> bool {
        let Some(timeout) = run.batch_timeout else {
            return false;
        };

        let (here, longer) = self.here_and_longer(run);
        // A median near zero is noise, so it counts as no lower than the timeout.
        let lowest_longer = medians(&longer).min().map(|median| median.max(timeout));
        (medians(&longest_runs(&here)).min())
            .zip(lowest_longer)
            .is_some_and(|(here, longer)| here > FAR_HIGHER * longer)
    }

    /// Returns whether `failed` has lost values at a timeout that overloads the node.
    pub(super) fn is_loss_by_overload(&self, failed: &RunRecord) -> bool {
        Symptom::of(failed) == Symptom::Loss && self.is_overloaded(&failed.run)
    }

    /// Returns whether `control` lacks only the last values of an overloaded node. The checker overlooks values that few nodes lack,
    /// so its counts cannot show that such a backlog shrinks.
    pub(super) fn shows_backlog(&self, control: &RunRecord, failed: &RunRecord) -> bool {
        let is_overlooked =
            |run: &RunRecord| run.is_simulated() && run.measured.status == Status::LostValues;
        is_overlooked(control)
            && is_overlooked(failed)
            && self.is_loss_by_overload(failed)
            && !has_skipped_value(control)
    }

    /// Returns whether a control run that is at least as overloaded as `failed` has skipped a value, despite its longer recovery.
    pub(super) fn has_skipped_for_good(&self, failed: &RunRecord) -> bool {
        self.controls().any(|control| {
            control.run.batch_timeout <= failed.run.batch_timeout
                && control.settings().recovery > failed.settings().recovery
                && is_variation_of(&control.run, &failed.run)
                && has_skipped_value(control)
        })
    }

    /// Returns whether the runs at the timeout of `run` are slower than those at some longer one.
    pub(crate) fn is_slower_than_longer_timeout(&self, run: &RunSpec) -> bool {
        let (mut here, mut longer) = self.here_and_longer(run);
        here.retain(|attempt| attempt.purpose != Purpose::Control);
        longer.sort_by_key(|attempt| attempt.record.run.batch_timeout);

        let by_timeout =
            longer.chunk_by(|a, b| a.record.run.batch_timeout == b.record.run.batch_timeout);
        slower_runs(&here, by_timeout) > 0
    }

    /// Returns the attempts in the series of `run` at its timeout, and the correct ones at longer timeouts.
    fn here_and_longer(&self, run: &RunSpec) -> (Vec<Attempt<'_>>, Vec<Attempt<'_>>) {
        let mut attempts = self.attempts();
        attempts.retain(|attempt| {
            attempt.variant == self.variant
                && attempt.record.run.batch_timeout >= run.batch_timeout
                && !attempt.record.is_late()
                && is_variation_of(&attempt.record.run, run)
        });

        let (here, mut longer): (Vec<_>, Vec<_>) = attempts
            .into_iter()
            .partition(|attempt| attempt.record.run.batch_timeout == run.batch_timeout);
        longer.retain(|attempt| attempt.record.is_ok() && attempt.purpose != Purpose::Control);
        (here, longer)
    }
}

/// Returns whether a node lacks a value, but has later ones of the same origin, although no fault has held it up.
pub(super) fn has_skipped_value(record: &RunRecord) -> bool {
    has_healthy_network(record.settings()) && record.causes().of(Defect::SkipsValue).is_some()
}

/// Counts the runs of one timeout whose median is higher than in every run at one of the `longer` timeouts. Returns 0
/// unless all of its longest runs are among them.
pub(super) fn slower_runs<'a>(
    here: &[Attempt<'_>],
    longer: impl Iterator<Item = &'a [Attempt<'a>]>,
) -> usize {
    let Some(fastest) = longer.filter_map(|runs| medians(runs).max()).min() else {
        return 0;
    };

    if medians(&longest_runs(here)).min() > Some(fastest) {
        medians(here).filter(|median| *median > fastest).count()
    } else {
        0
    }
}

/// Returns whether the median of each of the longest runs `here` is far higher than that of some `longer` run.
pub(super) fn is_far_slower<'a>(
    here: &[Attempt<'_>],
    longer: impl Iterator<Item = &'a Attempt<'a>>,
) -> bool {
    (medians(&longest_runs(here)).min())
        .zip(longer.filter_map(median_above_noise).min())
        .is_some_and(|(here, longer)| here > FAR_HIGHER * longer)
}

/// Returns the median of a run, but at least half its timeout plus one hop. A lower median is noise.
fn median_above_noise(attempt: &Attempt<'_>) -> Option<Duration> {
    let record = attempt.record;
    let without_queue = record.run.batch_timeout? / 2 + record.settings().latency.mean;
    Some(record.median_of_delivered()?.max(without_queue))
}

/// Keeps the runs with the most operations. A short run, or its control run, ends before a queue has grown.
fn longest_runs<'a>(attempts: &[Attempt<'a>]) -> Vec<Attempt<'a>> {
    let operations = |attempt: &Attempt<'_>| match attempt.length {
        Some(short) => short.operations,
        None => attempt.record.settings().time_limit,
    };
    let most = attempts.iter().map(operations).max();

    let mut longest = attempts.to_vec();
    longest.retain(|attempt| Some(operations(attempt)) == most);
    longest
}

fn medians<'a>(attempts: &'a [Attempt<'_>]) -> impl Iterator<Item = Duration> + 'a {
    let records = attempts.iter().map(|attempt| attempt.record);
    records.filter_map(RunRecord::median_of_delivered)
}
