//! The real or simulated clock of a run.

use std::time::{Duration, Instant};

use bench_evidence::options::engine::ClockKind;
use node::Time;

/// The clock of a run.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Clock {
    Real(Instant),
    Simulated(Time),
}

impl Clock {
    /// Creates a clock that reads [`Time::ZERO`] now. A simulated one starts later by `delay`.
    pub(crate) fn new(kind: ClockKind, delay: Duration) -> Clock {
        match kind {
            ClockKind::Real => Clock::Real(Instant::now()),
            ClockKind::Simulated => Clock::Simulated(Time::ZERO + delay),
        }
    }

    pub(crate) fn now(&self) -> Time {
        match self {
            Clock::Real(begin) => Time::ZERO + begin.elapsed(),
            Clock::Simulated(now) => *now,
        }
    }
}
