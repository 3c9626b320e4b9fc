//! Estimates how much a leaf's latencies vary, from the messages that it exchanges with the hub anyway.
//!
//! The hub's messages say when it flushes next. That gives the leaf one view of the hub's schedule through the latency
//! of its own batch, and one through the latency of the hub's message. With constant latencies, each view repeats
//! exactly, period after period. So the differences between its samples are those between latencies.

use std::time::Duration;

use crate::time::{Time, next_point};

/// A difference up to this is what a host's scheduling causes, and the usual margin covers it.
const NOISE: Duration = Duration::from_millis(5);
/// After this many differences in a row that are only noise, latencies count as constant again.
const CALM_SAMPLES: u32 = 3;
/// The mean gives a new difference at least the weight 1/8, as TCP does for round trips.
const MAX_SAMPLES: u32 = 8;
/// On average, a uniform latency differs from the nearer of two others by 5/24 of their range, whatever its scale is.
const RANGE_PER_DIFFERENCE: u32 = 5;

#[derive(Clone, Copy, Debug)]
pub(super) enum Direction {
    ToHub,
    FromHub,
}

#[derive(Debug)]
pub(super) struct Jitter {
    period: Duration,
    /// The last two samples of each direction.
    recent: [[Option<Time>; 2]; 2],
    mean_difference: Duration,
    samples: u32,
    /// How many of the latest differences were only noise.
    calm_samples: u32,
}

impl Jitter {
    pub(super) fn new(period: Duration) -> Jitter {
        Jitter {
            period,
            recent: [[None; 2]; 2],
            mean_difference: Duration::ZERO,
            samples: 0,
            calm_samples: 0,
        }
    }

    /// Records that a flush of the hub, seen in `direction`, falls on `sample`.
    pub(super) fn record(&mut self, direction: Direction, sample: Time) {
        let recent = &mut self.recent[direction as usize];
        // A stall spoils one sample. The next is then still near the one before.
        let difference = recent
            .iter()
            .flatten()
            .map(|earlier| distance(*earlier, sample, self.period))
            .min();
        *recent = [Some(sample), recent[0]];
        let Some(difference) = difference else {
            return;
        };

        self.samples = (self.samples + 1).min(MAX_SAMPLES);
        let kept = self.mean_difference - self.mean_difference / self.samples;
        self.mean_difference = kept + difference / self.samples;
        self.calm_samples = if difference <= NOISE {
            self.calm_samples.saturating_add(1)
        } else {
            0
        };
    }

    /// Returns the width of the range in which latencies lie, or `None` if they are constant.
    pub(super) fn range(&self) -> Option<Duration> {
        let varies = self.mean_difference > NOISE && self.calm_samples < CALM_SAMPLES;
        varies.then(|| self.mean_difference * RANGE_PER_DIFFERENCE)
    }
}

/// Returns how far `sample` is from the nearest time that is whole periods from `earlier`.
fn distance(earlier: Time, sample: Time, period: Duration) -> Duration {
    let nearest = next_point(earlier, period, sample - period / 2);
    sample.max(nearest).saturating_since(sample.min(nearest))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// Records one sample in each period of 400 ms, each late by its number of milliseconds.
    fn range_after(delays_ms: &[u32]) -> Option<Duration> {
        let mut jitter = Jitter::new(MS * 400);
        for (round, delay) in (1..).zip(delays_ms) {
            jitter.record(Direction::FromHub, Time::ZERO + MS * (400 * round + delay));
        }
        jitter.range()
    }

    #[test]
    fn the_noise_of_a_host_is_no_jitter() {
        assert_eq!(range_after(&[0, 3, 1, 4, 0]), None);
    }

    #[test]
    fn the_first_difference_counts_in_full() {
        assert_eq!(range_after(&[0, 40]), Some(MS * 200));
    }

    #[test]
    fn a_stall_is_soon_forgotten() {
        assert_eq!(range_after(&[100, 0, 0, 0, 0]), None);
        assert_eq!(range_after(&[0, 0, 0, 100, 0, 0, 0]), None);
    }
}
