//! Whether a timeout is too short for the node to keep up.
//!
//! A timer that feeds a queue faster than the queue is emptied delays most values, and so raises the median. The max is no
//! such evidence: a short timeout has more batches, and so meets a rare pause more often.

use std::time::Duration;

use super::controls::is_variation_of;
use crate::analysis::SweepRuns;
use crate::analysis::runs::Purpose;
use crate::record::RunRecord;
use crate::spec::RunSpec;

/// A median is far higher than another from this factor on. Without an overload, a shorter timeout has a lower one.
const FAR_HIGHER: u32 = 2;

impl SweepRuns {
    /// Returns whether the median is far higher at the timeout of `run` than in a correct run at a longer one. That must
    /// hold for each of its longest runs, since one long pause can raise the median of a single run.
    #[doc(hidden)]
    pub fn is_overloaded(&self, run: &RunSpec) -> bool {
        let Some(timeout) = run.batch_timeout else {
            return false;
        };

        let mut attempts = self.attempts();
        attempts.retain(|attempt| {
            attempt.variant == self.variant
                && attempt.record.run.batch_timeout >= run.batch_timeout
                && !attempt.record.is_late()
                && is_variation_of(&attempt.record.run, run)
        });
        let (mut here, mut longer): (Vec<_>, Vec<_>) = attempts
            .into_iter()
            .partition(|attempt| attempt.record.run.batch_timeout == run.batch_timeout);

        // A short run ends before a queue has grown.
        if here.iter().any(|attempt| attempt.length.is_none()) {
            here.retain(|attempt| attempt.length.is_none());
        }
        longer.retain(|attempt| attempt.record.is_ok() && attempt.purpose != Purpose::Control);

        let lowest_here = lowest_median(here.iter().map(|attempt| attempt.record));
        let lowest_longer = lowest_median(longer.iter().map(|attempt| attempt.record));
        // A median near zero is noise, so it counts as no lower than the timeout.
        let lowest_longer = lowest_longer.map(|median| median.max(timeout));
        lowest_here
            .zip(lowest_longer)
            .is_some_and(|(here, longer)| here > FAR_HIGHER * longer)
    }
}

fn lowest_median<'a>(runs: impl Iterator<Item = &'a RunRecord>) -> Option<Duration> {
    runs.filter_map(RunRecord::median_of_delivered).min()
}
