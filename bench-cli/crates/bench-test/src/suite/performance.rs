//! The messages and latencies of a valid run of `broadcast`, in words.

use bench_evidence::causes::RunProblems;
use bench_evidence::challenge::{ChallengeVerdict, EfficiencyLimits, RunLimits, StageVerdict};
use bench_evidence::measure::Measurements;
use bench_evidence::routes::{self, Routes, RoutesResult};
use bench_harness::checker::Validity;
use bench_harness::settings::Settings;

/// Returns the figures of a run with a network latency, followed by its routes if it misses a limit of its
/// challenge, or without a challenge one of 3d or 3e. Returns "" if the verdict's line has said it all.
pub(super) fn describe(
    settings: &Settings,
    verdict: Option<&ChallengeVerdict>,
    measured: &Measurements,
    routes: &RoutesResult,
) -> String {
    let (Some(messages), Some(ms)) = (measured.msgs_per_op(), measured.stable_latencies) else {
        return String::new();
    };
    let misses = |limits: EfficiencyLimits| {
        messages >= limits.msgs_per_op
            || u128::from(ms.median) >= limits.median_latency.as_millis()
            || u128::from(ms.max) >= limits.max_latency.as_millis()
    };
    let is_missed = match verdict {
        Some(verdict) => !verdict.is_passed(),
        None => {
            !settings.latency.mean.is_zero()
                && [
                    EfficiencyLimits::CHALLENGE_3D,
                    EfficiencyLimits::CHALLENGE_3E,
                ]
                .into_iter()
                .any(misses)
        }
    };
    let figures = format!(
        "{messages:.2} msgs/op, median {} ms, max {} ms",
        ms.median, ms.max
    );
    let is_said =
        verdict.is_some_and(|verdict| matches!(verdict.outcome, StageVerdict::Efficiency { .. }));
    if is_missed {
        format!(
            "{figures}\n{}",
            routes
                .as_ref()
                .map_or_else(|why| routes::unknown(why), Routes::describe)
        )
    } else if is_said || settings.latency.mean.is_zero() {
        String::new()
    } else {
        figures
    }
}

pub(super) fn miss(limits: RunLimits, measured: &Measurements, validity: Validity) -> RunProblems {
    let latencies = measured.stable_latencies.into_iter();
    let mut latencies = latencies.flat_map(|ms| [(ms.median, limits.median), (ms.max, limits.max)]);
    RunProblems {
        has_failed: validity == Validity::Invalid,
        load_of_messages: measured
            .msgs_per_op()
            .zip(limits.msgs_per_op)
            .map_or(0.0, |(sent, limit)| sent / limit),
        is_too_slow: latencies
            .any(|(ms, limit)| limit.is_some_and(|limit| u128::from(ms) >= limit.as_millis())),
    }
}
