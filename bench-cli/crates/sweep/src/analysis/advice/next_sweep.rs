//! What to measure next to know better which timeouts meet limits.

use bench_test::spacing::round_down;

use super::verdict::{Assessed, Verdict};
use crate::analysis::metric::Metric;
use crate::spec::Limits;

/// Runs that would make an unclear verdict clear, or find a better timeout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NextSweep {
    /// The series.
    pub series: String,
    /// The batch timeouts in milliseconds.
    pub timeouts_ms: Vec<u64>,
    /// The number of runs of each timeout.
    pub repetitions: usize,
}

/// Neighbours that differ by less than this fraction need no further timeout between them.
const FINE: f64 = 0.06;
/// Runs at each timeout.
const REPETITIONS: usize = 5;

/// Whether a gap between timeouts is too wide to leave unmeasured.
fn is_wide(low: u64, high: u64) -> bool {
    high.saturating_sub(low) as f64 > FINE * high as f64
}

/// What to measure next: the timeouts whose verdict is unclear, those in a wide gap at an end of the range
/// that meets the limits, and some beyond the measured ones. Longer timeouts mean fewer messages and
/// higher latencies, so the best timeouts are at the ends of that range.
pub(super) fn next_sweep(assessed: &[Assessed], limits: &Limits) -> Option<NextSweep> {
    let unclear = assessed.iter().filter(|assessed| assessed.verdict == Verdict::Unclear);
    let mut timeouts: Vec<u64> = unclear.map(|assessed| assessed.timeout_ms()).collect();
    timeouts.extend([shorter(assessed, limits), longer(assessed, limits)].concat());
    for pair in assessed.windows(2) {
        let (low, high) = (pair[0].timeout_ms(), pair[1].timeout_ms());
        let boundary = (pair[0].verdict == Verdict::Pass) != (pair[1].verdict == Verdict::Pass);
        if boundary && is_wide(low, high) {
            timeouts.extend(between(low, high));
        }
    }
    timeouts.sort_unstable();
    timeouts.dedup();
    let series = assessed.first()?.series.clone();
    (!timeouts.is_empty()).then_some(NextSweep { series, timeouts_ms: timeouts, repetitions: REPETITIONS })
}

/// Timeouts beyond the longest one if that meets the limits. None if no latency is limited: then longer is
/// always better.
fn longer(own: &[Assessed], limits: &Limits) -> Vec<u64> {
    let longest = own.last().filter(|last| last.verdict == Verdict::Pass).map(|last| last.timeout_ms());
    match longest.zip(limits.timeout_bound_ms()) {
        Some((longest @ 1.., bound)) if 2 * longest < bound => {
            vec![longest + longest / 4, longest + longest / 2, 2 * longest]
        }
        Some((longest, bound)) if is_wide(longest, bound) => between(longest, bound),
        _ => Vec::new(),
    }
}

/// Timeouts below the shortest one if that is too slow.
fn shorter(own: &[Assessed], limits: &Limits) -> Vec<u64> {
    let is_slow = |shortest: &&Assessed| {
        let mut latencies = limits.figures().into_iter().filter(|(figure, _)| *figure != Metric::MsgsPerOp);
        latencies
            .any(|(figure, limit)| shortest.figure(figure).is_some_and(|predicted| predicted.mean >= limit))
    };
    let shortest = own.first().filter(is_slow).map_or(0, Assessed::timeout_ms);
    between(0, shortest.min(limits.timeout_bound_ms().unwrap_or(shortest)))
}

/// Round timeouts inside a gap, about three.
pub(super) fn between(low: u64, high: u64) -> Vec<u64> {
    let step = round_down(((high - low) as f64 / 4.0).max(1.0)).round() as u64;
    let first = low / step * step + step;
    (first..high).step_by(step as usize).collect()
}
