//! The length of short runs: the initial run of a sweep, and the probes at other timeouts.
//!
//! A short run has fewer operations than a full run, but the same recovery period, so a value that is missing at the
//! end is really lost. The trial runs with which `--source` finds the batch timeout also have a shorter recovery
//! period, so a value that is missing from a trial may merely be late. A trial therefore replaces the initial run only
//! if the trial was correct.

use std::time::Duration;

use bench_data::record::max_operations;
use bench_data::spec::{Limits, RunSpec};
use bench_evidence::measure::budget;
use bench_evidence::options::engine::EngineKind;

use crate::runs::Length;

/// The length of a probe as a fraction of a full run. The initial run gets half this fraction. A long batch timeout
/// can extend either run to twice this fraction.
const PROBE_FRACTION: f64 = 0.3;
/// The minimum number of operations for a meaningful median latency.
const MIN_OPERATIONS: f64 = 150.0;
/// A run should last at least this many batch timeouts, since a node's first and last batch are not typical.
const MIN_TIMEOUTS: u32 = 6;

/// The factor by which a node must exceed a limit to count as far off. A node that exceeds the message limit by this
/// factor is slow to simulate, so the planner avoids further runs of it.
pub(super) const FAR_OFF: f64 = 10.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ShortRun {
    /// The node as it is written.
    Initial,
    Probe,
}

impl ShortRun {
    pub(super) fn of(self, run: &RunSpec, seed: u64) -> RunSpec {
        let whole = run.settings.time_limit.as_secs_f64();
        let share = if self == ShortRun::Initial {
            PROBE_FRACTION / 2.0
        } else {
            PROBE_FRACTION
        };
        let timeouts = (run.batch_timeout.unwrap_or_default() * MIN_TIMEOUTS).as_secs_f64();
        let seconds = timeouts
            .clamp(share * whole, 2.0 * PROBE_FRACTION * whole)
            .max(MIN_OPERATIONS / run.settings.rate);
        let mut short = run.clone();
        short.settings.time_limit =
            Duration::from_secs(seconds.ceil() as u64).min(run.settings.time_limit);
        short.seed = run.engine.takes_seed().then(|| short.seed_from(seed));
        short
    }
}

/// Returns the full run `whole` with the `length` and `seed` of a trial that `--source` has already made, so that the
/// trial's result can be reused. Returns `None` if the trial cannot replace the initial run.
pub(super) fn run_from_trial(whole: &RunSpec, length: Length, seed: u64) -> Option<RunSpec> {
    let is_typical = whole.engine == EngineKind::Simulated
        && whole.parameters.is_empty()
        && !whole.settings.message_faults.any()
        && length.recovery < whole.settings.recovery
        && whole.settings.rate * length.operations.as_secs_f64() >= MIN_OPERATIONS
        && whole.batch_timeout.unwrap_or_default() * (MIN_TIMEOUTS / 2) <= length.operations;

    let mut short = whole.clone();
    short.settings.time_limit = length.operations;
    short.settings.recovery = length.recovery;
    short.seed = Some(seed);
    is_typical.then_some(short)
}

/// Returns whether a short run says anything about the full run `whole`. With faults, it may end before the first one.
pub(super) fn allows_short_runs(whole: &RunSpec) -> bool {
    whole.settings.nemesis.faults.is_empty() && whole.settings.workload.has_stable_latencies()
}

/// Returns whether a short run is enough faster than the full run `whole` to be worthwhile. Unlike a full run, a short
/// run cannot also serve as a row of `sweep.csv`.
pub(super) fn saves_time(whole: &RunSpec) -> bool {
    MIN_OPERATIONS / whole.settings.rate
        <= 2.0 * PROBE_FRACTION * whole.settings.time_limit.as_secs_f64()
}

/// Returns the number of messages at which the run `short` is stopped. By then it has exceeded the highest message
/// limit by the factor [`FAR_OFF`], and even the full run `whole` would miss every limit with that many messages.
pub(super) fn max_messages(short: &RunSpec, whole: &RunSpec, limits: &[Limits]) -> u64 {
    let limit = limits
        .iter()
        .map(|limits| limits.msgs_per_op().unwrap_or(f64::INFINITY))
        .fold(0.0, f64::max);
    let operations = short.settings.rate * short.settings.time_limit.as_secs_f64();
    budget::MIN_MESSAGES
        .max((limit * max_operations(&whole.settings).max(FAR_OFF * operations)).ceil() as u64)
}
