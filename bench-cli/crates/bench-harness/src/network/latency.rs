//! Random latencies of messages between nodes, in whole milliseconds as in Maelstrom.

use std::time::Duration;

use node::Time;

use crate::rng_streams::RngStream;
use crate::settings::{Latency, LatencyDistribution};

impl Latency {
    /// Draws the arrival time of a message sent at `sent`.
    ///
    /// Uniform latencies range from 0 up to, but not including, twice the mean. Exponential ones are rounded
    /// down to whole milliseconds.
    pub(crate) fn after(self, sent: Time, rng: &mut RngStream) -> Time {
        let mean = u64::try_from(self.mean.as_millis()).unwrap_or(u64::MAX);
        let millis = match self.distribution {
            LatencyDistribution::Constant => mean,
            LatencyDistribution::Uniform => rng.below(mean.saturating_mul(2)),
            LatencyDistribution::Exponential => exponential(mean, rng),
        };
        Time::from_nanos(
            sent.as_nanos()
                .saturating_add(millis.saturating_mul(MILLISECOND)),
        )
    }

    /// Returns the lowest latency that [`Latency::after`] draws.
    pub(crate) fn minimum(self) -> Duration {
        match self.distribution {
            LatencyDistribution::Constant => {
                self.mean - Duration::from_nanos(u64::from(self.mean.subsec_nanos()) % MILLISECOND)
            }
            LatencyDistribution::Uniform | LatencyDistribution::Exponential => Duration::ZERO,
        }
    }

    /// Returns a lower bound on the time until delivery. A message can arrive up to a millisecond early,
    /// because the delivery thread rounds its sleep down to whole milliseconds.
    pub(crate) fn shortest(self) -> Duration {
        self.minimum().saturating_sub(Duration::from_millis(1))
    }
}

const MILLISECOND: u64 = 1_000_000;

/// Draws ⌊mean × X⌋, where X is exponentially distributed with mean 1.
///
/// Uses von Neumann's method (1951), which only compares uniform random numbers. The usual formula needs a
/// logarithm, whose last digit can differ between platforms. The method draws descending runs of numbers
/// until one has an odd length. X is the first number of that run plus the number of runs before it.
fn exponential(mean: u64, rng: &mut RngStream) -> u64 {
    let mut whole = 0_u64;
    loop {
        let first = rng.bits();
        let (mut last, mut run) = (first, 1_u32);
        loop {
            let next = rng.bits();
            if next >= last {
                break;
            }
            last = next;
            run += 1;
        }
        if run % 2 == 1 {
            let fraction = (u128::from(mean) * u128::from(first)) >> 64;
            return mean.saturating_mul(whole).saturating_add(fraction as u64);
        }
        whole += 1;
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::rng_streams::StreamPurpose;

    const N: u32 = 100_000;

    fn millis(latency: Latency, rng: &mut RngStream) -> u64 {
        latency.after(Time::ZERO, rng).as_nanos() / MILLISECOND
    }

    fn sample_of(distribution: LatencyDistribution) -> Vec<f64> {
        let latency = Latency {
            mean: Duration::from_millis(100),
            distribution,
        };
        let mut rng = RngStream::new(5, StreamPurpose::Network);
        (0..N).map(|_| millis(latency, &mut rng) as f64).collect()
    }

    fn mean(values: &[f64]) -> f64 {
        values.iter().sum::<f64>() / f64::from(N)
    }

    #[test]
    fn constant_is_constant() {
        assert!(
            sample_of(LatencyDistribution::Constant)
                .iter()
                .all(|&ms| ms == 100.0)
        );
    }

    #[test]
    fn uniform_spans_twice_the_mean() {
        let values = sample_of(LatencyDistribution::Uniform);
        assert!((mean(&values) - 99.5).abs() < 0.7, "{}", mean(&values));
        assert_eq!(values.iter().copied().fold(f64::MAX, f64::min), 0.0);
        assert_eq!(values.iter().copied().fold(0.0, f64::max), 199.0);
    }

    #[test]
    fn exponential_has_its_mean_and_its_tail() {
        let values = sample_of(LatencyDistribution::Exponential);
        // Truncation to whole milliseconds takes half a millisecond off the mean.
        assert!((mean(&values) - 99.5).abs() < 1.2, "{}", mean(&values));
        for (limit, share) in [(100.0, (-1.0_f64).exp()), (300.0, (-3.0_f64).exp())] {
            let beyond = values.iter().filter(|&&ms| ms >= limit).count() as f64 / f64::from(N);
            assert!(
                (beyond - share).abs() < 0.005,
                "a share of {beyond} reaches {limit} ms, not {share}"
            );
        }
    }

    #[test]
    fn no_mean_is_too_long() {
        for &distribution in LatencyDistribution::ALL {
            let latency = Latency {
                mean: Duration::MAX,
                distribution,
            };
            let arrival = latency.after(
                Time::from_nanos(1),
                &mut RngStream::new(1, StreamPurpose::Network),
            );
            assert!(
                arrival > Time::from_nanos(u64::MAX / 1_000),
                "{distribution:?}: {arrival:?}"
            );
        }
    }

    #[test]
    fn a_mean_of_zero_means_no_latency() {
        for &distribution in LatencyDistribution::ALL {
            let latency = Latency {
                mean: Duration::ZERO,
                distribution,
            };
            assert_eq!(
                millis(latency, &mut RngStream::new(1, StreamPurpose::Network)),
                0
            );
        }
    }
}
