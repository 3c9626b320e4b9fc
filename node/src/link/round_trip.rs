//! Estimates the round-trip time, and derives timeouts from it.

use std::time::Duration;

use crate::time::nanos;

/// The retransmission timeout until a round trip has been measured. Excludes the acknowledgement delay.
pub(super) const INITIAL_TIMEOUT: Duration = Duration::from_secs(2);
/// The minimum retransmission timeout, excluding the acknowledgement delay. A busy machine may deschedule a
/// process for this long.
const MIN_TIMEOUT: Duration = Duration::from_millis(250);
/// A margin added to timeouts, for operating system scheduling delays on both nodes.
const SLACK: Duration = Duration::from_millis(50);

/// How long a missing value may be late before it counts as lost, until a round trip has been measured.
pub(super) const INITIAL_REORDER_WINDOW: Duration = Duration::from_millis(500);

/// Samples are clamped to this, so that the estimator's arithmetic cannot overflow.
const MAX_SAMPLE_NANOS: u64 = u64::MAX / 16;

/// Round-trip time by Jacobson's estimator (RFC 6298).
#[derive(Clone, Copy, Debug)]
pub(super) struct RoundTrip {
    /// The smoothed mean, and the smoothed mean deviation from it, in nanoseconds.
    measured: Option<(u64, u64)>,
    /// The retransmission timeout, excluding the acknowledgement delay. Cached, since every message needs it.
    pub(super) timeout: Duration,
}

impl Default for RoundTrip {
    fn default() -> RoundTrip {
        RoundTrip {
            measured: None,
            timeout: INITIAL_TIMEOUT,
        }
    }
}

impl RoundTrip {
    pub(super) fn sample(&mut self, time: Duration) {
        let sample = nanos(time).min(MAX_SAMPLE_NANOS);
        let (mean, deviation) = match self.measured {
            None => (sample, sample / 2),
            Some((mean, deviation)) => (
                (mean * 7 + sample) / 8,
                (deviation * 3 + mean.abs_diff(sample)) / 4,
            ),
        };
        self.measured = Some((mean, deviation));
        let usual = mean * 3 + deviation * 4;
        // Cap the timeout, because a few very late answers inflate the deviation.
        let most = nanos(INITIAL_TIMEOUT).max(mean * 2);
        self.timeout = (Duration::from_nanos(usual.min(most)) + SLACK).max(MIN_TIMEOUT);
    }

    pub(super) fn smoothed(&self) -> Option<Duration> {
        self.measured.map(|(mean, _)| Duration::from_nanos(mean))
    }

    /// Returns the reordering window: how long a gap may stay open before its values count as lost.
    pub(super) fn reordering(&self) -> Duration {
        self.measured
            .map_or(INITIAL_REORDER_WINDOW, |(mean, deviation)| {
                Duration::from_nanos(mean / 2 + deviation * 4) + SLACK
            })
    }
}
