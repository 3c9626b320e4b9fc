//! The one rule by which a shortened run meets a limit on latency, for `test`, `check`, `sweep` and `tune`.
//!
//! A stable latency ends at the last read that missed the value, and the reads stop at the time limit. The latencies of the
//! last values are therefore cut off, and the shorter a run is, the larger is their share. A miss stands, since a latency that
//! is cut off can only be longer. A pass needs room for the cut, and a run without that room is undecided.

use std::time::Duration;

use bench_harness::settings::Settings;

use super::RunLimits;

/// The length of challenges 3d and 3e. The figures of a run that lasts as long count as they are.
pub const WHOLE_RUN_SECONDS: u64 = 20;

impl RunLimits {
    /// Returns the limits that a run with `settings` must meet, so that its cut cannot explain why it meets `self`.
    /// `spread` is how far the run's max latency lies above its median.
    #[must_use]
    pub fn with_room_for_cut(self, settings: &Settings, spread: Duration) -> RunLimits {
        let (length, whole) = (settings.time_limit, Duration::from_secs(WHOLE_RUN_SECONDS));
        if length >= whole || length.is_zero() || !settings.workload.has_stable_latencies() {
            return self;
        }

        // The values that are sent within one limit of the end may be slower than the limit without showing it. If all of
        // them belong in the slower half, the median moves towards the max by their share. A whole run has such values too.
        // If a run has cut off every latency, its median is half its length, so a third is the most that can be trusted.
        let spread = spread.min(length);
        let for_median = |limit: Duration| {
            let hidden_share = limit.div_duration_f64(length) - limit.div_duration_f64(whole);
            limit
                .saturating_sub(spread.mul_f64(hidden_share))
                .min(length / 3)
        };
        // The values that are sent earlier than one max latency before the end are seen in full. They must span another max
        // latency, so that they include the worst phase of any timer that delays them.
        let for_max = |limit: Duration| limit.min(length / 2);

        // The final reads show that no value has taken longer than this.
        let longest = length.saturating_add(settings.recovery);
        RunLimits {
            msgs_per_op: self.msgs_per_op,
            median: self.median.map(|limit| {
                if limit > longest {
                    limit
                } else {
                    for_median(limit)
                }
            }),
            max: self.max.map(|limit| {
                if limit > longest {
                    limit
                } else {
                    for_max(limit)
                }
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::WorkloadKind;

    use super::*;
    use crate::challenge::EfficiencyLimits;

    fn lasting(seconds: u64) -> Settings {
        Settings {
            time_limit: Duration::from_secs(seconds),
            ..Settings::default()
        }
    }

    fn passes(limits: RunLimits, settings: &Settings, [median, max]: [Duration; 2]) -> bool {
        let limits = limits.with_room_for_cut(settings, max - median);
        limits.median.is_none_or(|limit| median < limit)
            && limits.max.is_none_or(|limit| max < limit)
    }

    /// Returns the median and the max that a run measures, if values wait for a timer of `period_ms` and then travel for `path_ms`.
    fn measure(seconds: u64, period_ms: u64, path_ms: u64) -> [Duration; 2] {
        let end_ms = 1000 * seconds;
        let mut latencies: Vec<u64> = (0..end_ms)
            .step_by(7)
            .map(|sent| (period_ms - sent % period_ms + path_ms).min(end_ms - sent))
            .collect();
        latencies.sort_unstable();
        [latencies.len() / 2, latencies.len() - 1]
            .map(|index| Duration::from_millis(latencies[index]))
    }

    #[test]
    fn no_shortened_run_passes_a_node_that_clearly_misses_in_a_whole_one() {
        let both = RunLimits::from(EfficiencyLimits::CHALLENGE_3E);
        for limits in [
            both,
            RunLimits { max: None, ..both },
            RunLimits {
                median: None,
                ..both
            },
        ] {
            for period_ms in (100..6000).step_by(300) {
                for path_ms in [0, 200, 800, 1100, 3000] {
                    let whole = measure(WHOLE_RUN_SECONDS, period_ms, path_ms);
                    if passes(
                        limits,
                        &lasting(WHOLE_RUN_SECONDS),
                        whole.map(|latency| latency.mul_f64(0.9)),
                    ) {
                        continue;
                    }
                    for seconds in [1, 2, 3, 5, 10] {
                        assert!(
                            !passes(
                                limits,
                                &lasting(seconds),
                                measure(seconds, period_ms, path_ms)
                            ),
                            "{period_ms} + {path_ms} ms in {seconds} s, within {limits:?}"
                        );
                    }
                }
            }
        }
    }

    #[test]
    fn a_quick_node_passes_in_a_shortened_run() {
        for (limits, seconds, period_ms, path_ms) in [
            (EfficiencyLimits::CHALLENGE_3E, 1, 100, 200),
            (EfficiencyLimits::CHALLENGE_3E, 2, 600, 200),
            (EfficiencyLimits::CHALLENGE_3E, 5, 1200, 200),
            // Its median is close to the limit, but the cut cannot hide much where all values take about as long.
            (EfficiencyLimits::CHALLENGE_3D, 2, 20, 380),
        ] {
            let measured = measure(seconds, period_ms, path_ms);
            assert!(
                passes(limits.into(), &lasting(seconds), measured),
                "{measured:?} in {seconds} s"
            );
        }
    }

    #[test]
    fn limits_stay_as_they_are_where_no_cut_can_matter() {
        let of_3e = RunLimits::from(EfficiencyLimits::CHALLENGE_3E);
        let beyond_recovery = RunLimits {
            max: Some(Duration::from_secs(12)),
            ..RunLimits::default()
        };
        let echo = Settings {
            workload: WorkloadKind::Echo,
            ..lasting(1)
        };

        for (limits, settings) in [
            (of_3e, lasting(WHOLE_RUN_SECONDS)),
            (beyond_recovery, lasting(1)),
            (of_3e, echo),
        ] {
            assert_eq!(
                limits.with_room_for_cut(&settings, Duration::from_secs(1)),
                limits
            );
        }
    }
}
