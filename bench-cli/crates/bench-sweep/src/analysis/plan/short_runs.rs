//! How long a look and a probe last.

use std::time::Duration;

use bench_test::options::engine::EngineKind;

use crate::analysis::runs::Length;
use crate::spec::{Limits, RunSpec};

/// A run lasts at least this many of its timeouts, since a node's first and last batch are not typical.
const MIN_TIMEOUTS: u32 = 6;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ShortRun {
    /// The node as it is written.
    Look,
    Probe,
}

impl ShortRun {
    /// Returns the share of the full length, and the fewest operations that give a median.
    fn size(self) -> (f64, f64) {
        match self {
            ShortRun::Look => (0.15, 150.0),
            ShortRun::Probe => (0.3, 300.0),
        }
    }

    /// Shortens `run`. The recovery shrinks with the operations, so that a timer's messages keep their share.
    pub(super) fn of(self, run: &RunSpec, limits: &[Limits], seed: u64) -> RunSpec {
        let (share, min_operations) = self.size();
        let full = Length::of(&run.settings);
        let timeouts = run.batch_timeout.unwrap_or_default() * MIN_TIMEOUTS;
        let for_median =
            Duration::try_from_secs_f64(min_operations / run.settings.rate).unwrap_or(Duration::MAX);
        let operations =
            whole_seconds(full.operations.mul_f64(share).max(timeouts).max(for_median).min(full.operations));
        // A value that is still missing after this has missed its limit.
        let slowest = limits.iter().filter_map(Limits::timeout_bound_ms).max().map(Duration::from_millis);
        let recovery = full.recovery.mul_f64(operations.div_duration_f64(full.operations));
        let mut short = run.clone();
        short.settings.time_limit = operations.min(full.operations);
        if run.engine != EngineKind::Maelstrom {
            short.settings.recovery =
                whole_seconds(recovery.max(slowest.unwrap_or_default())).min(full.recovery);
        }
        short.seed = run.engine.takes_seed().then(|| short.seed_from(seed));
        short
    }
}

fn whole_seconds(duration: Duration) -> Duration {
    Duration::from_secs(duration.as_millis().div_ceil(1000) as u64)
}

/// Returns whether `short` saves enough of the time of `full` to be worth a run that proves nothing.
pub(super) fn saves_time(short: &RunSpec, full: &RunSpec) -> bool {
    const MAX_SHARE: f64 = 0.6;
    short.settings.time_limit <= full.settings.time_limit.mul_f64(MAX_SHARE)
}
