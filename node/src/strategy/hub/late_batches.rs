//! Decides whether and when the hub makes an extra flush for batches that have missed a regular one.
//!
//! All leaves aim at the same instant, so one stall of the machine makes a whole round of batches late. An extra flush
//! saves their values a period. But where latencies vary, some batch is late in every round, and extra flushes would add
//! half as many messages again. So the hub must earn them with periods in which no batch is late.

use std::time::Duration;

use crate::time::Time;

/// The hub flushes once no further late batch has arrived for this long.
const QUIET: Duration = Duration::from_millis(25);
/// Late batches that arrive within this time after the first one count as victims of the same stall.
const STALL: Duration = Duration::from_millis(100);

/// The number of punctual periods that pay for the extra flushes of one stall.
const PERIODS_PER_STALL: u32 = 8;
/// The number of stalls that the hub can afford at its start.
const INITIAL_STALLS: u32 = 2;
/// The number of stalls for which the hub can save.
const MAX_STALLS: u32 = 4;

#[derive(Debug)]
pub(super) struct LateBatches {
    period: Duration,
    /// The punctual time that has not been spent on stalls.
    credit: Duration,
    /// When the last late batch arrived.
    last: Option<Time>,
    /// When the last stall that was paid for ends.
    stall_ends: Option<Time>,
}

impl LateBatches {
    pub(super) fn new(period: Duration) -> LateBatches {
        LateBatches {
            period,
            credit: period.saturating_mul(PERIODS_PER_STALL * INITIAL_STALLS),
            last: None,
            stall_ends: None,
        }
    }

    /// Records a late batch. Returns the new time of the extra flush, or `None` if the hub cannot afford one.
    pub(super) fn on_arrival(&mut self, now: Time) -> Option<Time> {
        let price = self.period.saturating_mul(PERIODS_PER_STALL);
        if let Some(last) = self.last.replace(now) {
            // Late batches of successive rounds are less than one and a half periods apart.
            let punctual = now
                .saturating_since(last)
                .saturating_sub(self.period + self.period / 2);
            let limit = price.saturating_mul(MAX_STALLS);
            self.credit = self.credit.saturating_add(punctual).min(limit);
        }

        if self.stall_ends.is_none_or(|end| now > end) {
            self.credit = self.credit.checked_sub(price)?;
            self.stall_ends = Some(now + STALL);
        }
        Some(now + QUIET)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Time {
        Time::ZERO + Duration::from_millis(ms)
    }

    #[test]
    fn each_batch_of_a_stall_postpones_the_flush() {
        let mut late = LateBatches::new(Duration::from_millis(400));
        for ms in [405, 410, 470, 505, 1205, 1300] {
            assert_eq!(late.on_arrival(at(ms)), Some(at(ms) + QUIET));
        }
    }

    #[test]
    fn constant_lateness_earns_no_flush() {
        let mut late = LateBatches::new(Duration::from_millis(400));
        let flushes = (1..100).filter_map(|round| late.on_arrival(at(400 * round + 5)));
        assert_eq!(flushes.count(), 2);

        assert_eq!(late.on_arrival(at(44_005)), Some(at(44_005) + QUIET));
    }

    #[test]
    fn a_long_calm_pays_for_a_few_stalls_only() {
        let mut late = LateBatches::new(Duration::from_millis(400));
        late.on_arrival(at(405));
        let flushes = (1000..1100).filter_map(|round| late.on_arrival(at(400 * round + 5)));
        assert_eq!(flushes.count(), 4);
    }
}
