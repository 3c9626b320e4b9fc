//! Whether a busy machine has delivered a run's messages late.

use std::time::Duration;

use bench_runner::options::engine::EngineKind;
use bench_runner::runner::lateness;

use super::{RunRecord, min_operations};
use crate::spec::RunSpec;

/// The lateness (p99) up to which Maelstrom's measurement is the result. Sixteen published runs from three users'
/// machines have up to 18 ms.
const MAX_USUAL_FOR_MAELSTROM: Duration = Duration::from_millis(20);

/// The lateness (p99) at which a machine is overloaded, unless the network is slower. It doubles a hop of the challenges.
const MIN_OVERLOAD: Duration = Duration::from_millis(100);

/// The share of its operations that a late run must make. Published runs from Macs have 83 % or more.
const MIN_SHARE_OF_OPERATIONS: f64 = 0.75;

fn is_usual(run: &RunSpec, p99: Duration) -> bool {
    run.engine == EngineKind::Maelstrom && p99 <= MAX_USUAL_FOR_MAELSTROM
}

/// Returns whether `run` is late, if 1 % of its messages were delayed by `p99` or more.
pub fn is_late(run: &RunSpec, p99: Duration) -> bool {
    lateness::is_late(p99, run.settings.latency.mean) && !is_usual(run, p99)
}

impl RunRecord {
    /// Returns whether a busy machine inflated the run's latencies. Older files also mark Maelstrom's usual lateness.
    pub fn is_late(&self) -> bool {
        self.measured.late == Some(true)
            && !self
                .measured
                .timer_p99
                .is_some_and(|p99| is_usual(&self.run, p99))
    }

    /// Returns whether resuming repeats this late run. A node that makes its own runs a little late must not be repeated for ever.
    pub fn awaits_idle_machine(&self) -> bool {
        const MAX_ATTEMPTS: u32 = 3;
        self.was_overloaded()
            || self.is_ok() && self.is_late() && self.measured.attempts < MAX_ATTEMPTS
    }

    /// Returns whether the run was correct, but so late that its latencies and its number of operations mean nothing.
    pub fn was_overloaded(&self) -> bool {
        let (Some(p99), Some(metrics)) = (self.measured.timer_p99, self.metrics()) else {
            return false;
        };
        if !self.is_ok() || !self.is_late() || p99 <= MAX_USUAL_FOR_MAELSTROM {
            return false;
        }

        let too_few = MIN_SHARE_OF_OPERATIONS * min_operations(self.settings());
        p99 >= MIN_OVERLOAD.max(self.settings().latency.mean)
            || metrics
                .operations
                .is_some_and(|operations| (operations as f64) < too_few)
    }
}
