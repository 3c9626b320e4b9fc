//! When the next launch group may start while the one before waits for its final reads.

use std::time::Duration;

use bench_harness::settings::Settings;
use bench_runner::runner::hold;

use crate::engine::Phase;

/// The share of the recovery in which the last values are still on their way.
const BUSY_SHARE: f64 = 0.25;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Overlap {
    Never,
    /// As soon as the operations have ended. A JVM takes seconds to launch its first node.
    AtOnce,
    /// In the quiet part of the recovery, since a launch beside busy nodes shifts timers, and delays their messages.
    WhenQuiet,
}

impl Overlap {
    /// Returns how long after a run has entered `phase` the next group may start, if that phase allows it.
    pub(super) fn wait_after(self, phase: Phase, settings: &Settings) -> Option<Duration> {
        // After faults, the nodes have work to do until the run ends.
        if !settings.nemesis.faults.is_empty() {
            return None;
        }
        match (self, phase) {
            (Overlap::AtOnce, Phase::Recovery | Phase::Checking) => Some(Duration::ZERO),
            (Overlap::WhenQuiet, Phase::Recovery) => {
                let busy = settings.recovery.mul_f64(BUSY_SHARE);
                // The launches must be over before the final reads, even if they take twice as long as they should.
                (settings.recovery - busy >= 2 * hold::patience(settings)).then_some(busy)
            }
            _ => None,
        }
    }

    /// Returns for how long the next launch group can overlap the end of a run.
    pub(crate) fn saving(self, settings: &Settings) -> Duration {
        if !settings.workload.has_last_operations() {
            return Duration::ZERO;
        }
        let wait = self.wait_after(Phase::Recovery, settings);
        wait.map_or(Duration::ZERO, |wait| settings.recovery - wait)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_launch_needs_a_quiet_recovery_that_outlasts_it() {
        let with_recovery = |seconds| Settings {
            recovery: Duration::from_secs(seconds),
            ..Settings::default()
        };
        let wait = |phase, seconds| Overlap::WhenQuiet.wait_after(phase, &with_recovery(seconds));
        assert_eq!(
            wait(Phase::Recovery, 10),
            Some(Duration::from_millis(2_500))
        );
        assert_eq!(
            [
                wait(Phase::Recovery, 2),
                wait(Phase::Operations, 10),
                wait(Phase::Checking, 10)
            ],
            [None; 3]
        );
        let savings = [Overlap::Never, Overlap::WhenQuiet, Overlap::AtOnce]
            .map(|overlap| overlap.saving(&with_recovery(10)));
        assert_eq!(savings, [0, 7_500, 10_000].map(Duration::from_millis));
    }
}
