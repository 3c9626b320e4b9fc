//! Suggests the batch timeouts to measure next.

use bench_data::record::Metric;
use bench_data::spec::Limits;
use bench_evidence::spacing::round_down;

use super::{Assessed, LimitVerdict};

/// A suggested follow-up sweep, to resolve an unclear verdict or find a better timeout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NextSweep {
    /// The name of the series to extend.
    pub series: String,
    /// The batch timeouts in milliseconds.
    pub timeouts_ms: Vec<u64>,
    /// The number of runs of each timeout.
    pub repetitions: usize,
}

/// Adjacent timeouts that differ by less than this fraction need no measurement between them.
const MIN_RELATIVE_GAP: f64 = 0.06;
/// The number of runs to suggest for each timeout.
const REPETITIONS: usize = 5;

/// Returns whether the gap between two timeouts is too wide to leave unmeasured.
fn is_wide(low: u64, high: u64) -> bool {
    high.saturating_sub(low) as f64 > MIN_RELATIVE_GAP * high as f64
}

/// Suggests the timeouts to measure next: those with an unclear verdict, those in wide gaps that may hold an end of
/// the passing range, and some outside the measured range. The best timeouts are at the end of that range, because
/// longer timeouts mean fewer messages but higher latencies.
pub(super) fn next_sweep(assessed: &[Assessed], limits: &Limits) -> Option<NextSweep> {
    let unclear = assessed
        .iter()
        .filter(|assessed| assessed.verdict == LimitVerdict::Unclear);
    let mut timeouts: Vec<u64> = unclear.map(|assessed| assessed.timeout_ms()).collect();
    timeouts.extend([shorter(assessed, limits), longer(assessed, limits)].concat());
    for pair in assessed.windows(2) {
        let (low, high) = (pair[0].timeout_ms(), pair[1].timeout_ms());
        let high = crossing(&pair[0], &pair[1], limits).unwrap_or(high);
        let has_one_pass =
            (pair[0].verdict == LimitVerdict::Pass) != (pair[1].verdict == LimitVerdict::Pass);
        let is_boundary = has_one_pass || may_pass_between(&pair[0], &pair[1], limits);
        if is_boundary && is_wide(low, high) {
            timeouts.extend(between(low, high));
        }
    }
    // A shorter timeout needs more messages than the best one that has passed.
    if let Some(best) = cheapest_pass(assessed) {
        timeouts.retain(|&timeout| timeout > best.timeout_ms());
    }
    timeouts.sort_unstable();
    timeouts.dedup();
    let series = assessed.first()?.series.clone();
    (!timeouts.is_empty()).then_some(NextSweep {
        series,
        timeouts_ms: timeouts,
        repetitions: REPETITIONS,
    })
}

fn cheapest_pass(assessed: &[Assessed]) -> Option<&Assessed> {
    let passing = assessed
        .iter()
        .filter(|assessed| assessed.verdict == LimitVerdict::Pass);
    let with_messages = passing
        .filter_map(|assessed| Some((assessed.predicted(Metric::MsgsPerOp)?.mean, assessed)));
    let cheapest = with_messages.min_by(|a, b| a.0.total_cmp(&b.0));
    cheapest.map(|(_, assessed)| assessed)
}

/// Interpolates the timeout at which a latency first reaches its limit, between a timeout that is fast
/// enough and a longer one that fails. Measuring beyond it would only find more failures.
fn crossing(passing: &Assessed, failing: &Assessed, limits: &Limits) -> Option<u64> {
    if failing.verdict != LimitVerdict::Fail {
        return None;
    }
    let (low, high) = (passing.timeout_ms() as f64, failing.timeout_ms() as f64);
    let latencies = latency_bounds(limits);
    let crossings = latencies.filter_map(|(metric, limit)| {
        let (below, above) = (
            passing.predicted(metric)?.mean,
            failing.predicted(metric)?.mean,
        );
        (below < limit && limit < above)
            .then(|| (low + (high - low) * (limit - below) / (above - below)) as u64)
    });
    crossings.min()
}

/// Suggests longer timeouts if the longest measured one passes, or at worst sends too much. Suggests none without a
/// latency limit, since longer is then always better.
fn longer(assessed: &[Assessed], limits: &Limits) -> Vec<u64> {
    let longest = assessed.last().filter(|last| {
        last.verdict == LimitVerdict::Pass || last.x > 0.0 && may_only_be_costly(last, limits)
    });
    let has_passed = longest.is_some_and(|last| last.verdict == LimitVerdict::Pass);
    match longest
        .map(Assessed::timeout_ms)
        .zip(limits.timeout_bound_ms())
    {
        Some((longest @ 1.., bound)) if has_passed && 2 * longest < bound => {
            vec![longest + longest / 4, longest + longest / 2, 2 * longest]
        }
        Some((longest, bound)) if is_wide(longest, bound) => between(longest, bound),
        _ => Vec::new(),
    }
}

/// Suggests shorter timeouts if even the shortest measured one misses a latency limit.
fn shorter(assessed: &[Assessed], limits: &Limits) -> Vec<u64> {
    match assessed
        .first()
        .filter(|shortest| is_slow(shortest, limits))
    {
        Some(shortest) => shorter_than(shortest.timeout_ms(), limits),
        None => Vec::new(),
    }
}

/// Returns whether `shorter` only sends too much, while `longer` may miss for another reason.
fn may_pass_between(shorter: &Assessed, longer: &Assessed, limits: &Limits) -> bool {
    let may_be_slow =
        latency_bounds(limits).any(|(metric, limit)| may_exceed(longer, metric, limit));
    let may_miss = longer.verdict == LimitVerdict::Fail || may_be_slow;
    may_only_be_costly(shorter, limits) && may_miss && !is_costly(longer, limits)
}

fn is_slow(assessed: &Assessed, limits: &Limits) -> bool {
    latency_bounds(limits).any(|(metric, limit)| exceeds(assessed, metric, limit))
}

fn is_costly(assessed: &Assessed, limits: &Limits) -> bool {
    cost_bounds(limits).any(|(metric, limit)| exceeds(assessed, metric, limit))
}

/// Returns whether `assessed` is fast enough, but its next run may cost too much.
fn may_only_be_costly(assessed: &Assessed, limits: &Limits) -> bool {
    cost_bounds(limits).any(|(metric, limit)| may_exceed(assessed, metric, limit))
        && !is_slow(assessed, limits)
}

fn cost_bounds(limits: &Limits) -> impl Iterator<Item = (Metric, f64)> {
    limits
        .bounds
        .iter()
        .copied()
        .filter(|(metric, _)| !metric.is_latency())
}

fn may_exceed(assessed: &Assessed, metric: Metric, limit: f64) -> bool {
    assessed
        .predicted(metric)
        .is_some_and(|next| next.mean + next.margin.unwrap_or_default() >= limit)
}

fn exceeds(assessed: &Assessed, metric: Metric, limit: f64) -> bool {
    assessed
        .predicted(metric)
        .is_some_and(|predicted| predicted.mean >= limit)
}

/// Suggests timeouts below `slow_ms`, at which a latency has missed `limits`.
pub(crate) fn shorter_than(slow_ms: u64, limits: &Limits) -> Vec<u64> {
    let bound_ms = limits.timeout_bound_ms().unwrap_or(slow_ms);
    between(0, slow_ms.min(bound_ms))
}

/// Returns about three round numbers strictly between `low` and `high`.
pub(super) fn between(low: u64, high: u64) -> Vec<u64> {
    let step = round_down(((high - low) as f64 / 4.0).max(1.0)).round() as u64;
    let first = low / step * step + step;
    (first..high).step_by(step as usize).collect()
}

fn latency_bounds(limits: &Limits) -> impl Iterator<Item = (Metric, f64)> {
    [Metric::P50, Metric::Max]
        .into_iter()
        .filter_map(|metric| Some((metric, limits.bound(metric)?)))
}
