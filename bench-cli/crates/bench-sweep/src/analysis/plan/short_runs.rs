//! The length of short runs: the initial run of a sweep, and the probes at other timeouts.
//!
//! A short run has fewer operations than a full run, but the same recovery period, so a value that is missing at its end
//! is lost. The trials with which `--source` finds the batch timeout also shorten the recovery, so that a missing value
//! may only be late. A trial therefore replaces the initial run only if it was correct.

use std::time::Duration;

use bench_runner::options::engine::EngineKind;
use bench_runner::runner::budget;

use crate::analysis::runs::Length;
use crate::record::max_operations;
use crate::spec::{Limits, RunSpec};

/// A probe's share of the operations. The initial run has half of it, and no short run has more than twice.
const SHARE: f64 = 0.3;
/// The fewest operations that give a median.
const MIN_OPERATIONS: f64 = 150.0;
/// A run should last this many of its timeouts, since a node's first and last batch are not typical.
const MIN_TIMEOUTS: u32 = 6;

/// A node that exceeds the limit on messages by this factor makes each further run slow.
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
            SHARE / 2.0
        } else {
            SHARE
        };
        let timeouts = (run.batch_timeout.unwrap_or_default() * MIN_TIMEOUTS).as_secs_f64();
        let seconds = timeouts
            .clamp(share * whole, 2.0 * SHARE * whole)
            .max(MIN_OPERATIONS / run.settings.rate);
        let mut short = run.clone();
        short.settings.time_limit =
            Duration::from_secs(seconds.ceil() as u64).min(run.settings.time_limit);
        short.seed = run.engine.takes_seed().then(|| short.seed_from(seed));
        short
    }
}

/// Describes a trial as a shortened version of `whole`. Returns `None` if the trial cannot replace the first short run.
pub(super) fn as_trial(whole: &RunSpec, length: Length, seed: u64) -> Option<RunSpec> {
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

/// Returns whether a short run saves enough of the time of `whole` to be worth a run that is no row.
pub(super) fn saves_time(whole: &RunSpec) -> bool {
    MIN_OPERATIONS / whole.settings.rate <= 2.0 * SHARE * whole.settings.time_limit.as_secs_f64()
}

/// Returns the messages at which `short` ends: it is far off, and even `whole` would miss every limit with so many.
pub(super) fn max_messages(short: &RunSpec, whole: &RunSpec, limits: &[Limits]) -> u64 {
    let limit = limits
        .iter()
        .map(|limits| limits.msgs_per_op.unwrap_or(f64::INFINITY))
        .fold(0.0, f64::max);
    let operations = short.settings.rate * short.settings.time_limit.as_secs_f64();
    budget::MIN_MESSAGES
        .max((limit * max_operations(&whole.settings).max(FAR_OFF * operations)).ceil() as u64)
}
