//! Timestamps for the node's state machine: nanoseconds since an epoch that the runtime or simulation
//! chooses.

use std::ops::{Add, Sub};
use std::time::Duration;

/// A point in time, in nanoseconds since the driver's epoch.
/// The protocol never reads a clock. The runtime passes in real time, a simulation its own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Time(u64);

impl Time {
    /// The time at which the driver started its clock.
    pub const ZERO: Time = Time(0);

    /// Later than any other time. Stands for "no deadline".
    pub const NEVER: Time = Time(u64::MAX);

    /// Creates the time `nanos` nanoseconds after the epoch.
    pub const fn from_nanos(nanos: u64) -> Time {
        Time(nanos)
    }

    /// Returns the nanoseconds since the epoch.
    pub const fn as_nanos(self) -> u64 {
        self.0
    }

    /// Returns the earliest of `times`, ignoring `None` and [`Time::NEVER`].
    pub(crate) fn earliest<const N: usize>(times: [Option<Time>; N]) -> Option<Time> {
        let earliest = times.iter().fold(Time::NEVER, |earliest, time| {
            earliest.min(time.unwrap_or(Time::NEVER))
        });
        Some(earliest).filter(|earliest| *earliest < Time::NEVER)
    }

    /// Returns the time elapsed since `earlier`, or zero if `earlier` is later.
    pub const fn saturating_since(self, earlier: Time) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

impl Add<Duration> for Time {
    type Output = Time;

    /// Saturates at the end of time (584 years) instead of wrapping.
    fn add(self, duration: Duration) -> Time {
        Time(self.0.saturating_add(nanos(duration)))
    }
}

impl Sub<Duration> for Time {
    type Output = Time;

    /// Saturates at the epoch.
    fn sub(self, duration: Duration) -> Time {
        Time(self.0.saturating_sub(nanos(duration)))
    }
}

/// Returns the first of `grid`, `grid + period`, `grid + 2 * period`, … that is not before `now`.
pub(crate) fn next_point(grid: Time, period: Duration, now: Time) -> Time {
    // Avoid dividing by zero: under `auto`, a leaf with a zero period may still get flush times from a
    // restarted hub.
    let period = nanos(period).max(1);
    let periods = now.0.saturating_sub(grid.0).div_ceil(period);
    Time(grid.0.saturating_add(periods.saturating_mul(period)))
}

/// Converts a duration to nanoseconds, saturating. Avoids the `u128` arithmetic of [`Duration::as_nanos`],
/// since simulations call this many times per message.
pub(crate) const fn nanos(duration: Duration) -> u64 {
    let seconds = duration.as_secs().saturating_mul(1_000_000_000);
    seconds.saturating_add(duration.subsec_nanos() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_saturate() {
        let second = Duration::from_secs(1);
        assert_eq!((Time::from_nanos(5) + second).as_nanos(), 1_000_000_005);
        assert_eq!(Time::from_nanos(5) - second, Time::ZERO);
        assert_eq!((Time::from_nanos(5) + Duration::MAX).as_nanos(), u64::MAX);
        assert_eq!(Time::from_nanos(u64::MAX) - Duration::MAX, Time::ZERO);
    }

    #[test]
    fn the_earliest_is_one_that_is_set() {
        let at = |nanos| Some(Time::from_nanos(nanos));
        assert_eq!(Time::earliest([None, at(3), None, at(2), at(4)]), at(2));
        assert_eq!(Time::earliest([None, None]), None);
    }

    #[test]
    fn without_a_period_the_next_point_is_now() {
        assert_eq!(next_point(Time(5), Duration::ZERO, Time(17)), Time(17));
    }
}
