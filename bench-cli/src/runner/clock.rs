//! The clock of a run.

use std::time::Instant;

use node::Time;

pub use crate::spec::engine::ClockKind;

/// The clock of a run, which begins at [`Time::ZERO`].
#[derive(Clone, Copy, Debug)]
pub(super) enum Clock {
    Real(Instant),
    Simulated(Time),
}

impl Clock {
    /// A clock that begins now.
    pub(super) fn new(kind: ClockKind) -> Clock {
        match kind {
            ClockKind::Real => Clock::Real(Instant::now()),
            ClockKind::Simulated => Clock::Simulated(Time::ZERO),
        }
    }

    /// The time.
    pub(super) fn now(&self) -> Time {
        match self {
            Clock::Real(begin) => Time::ZERO + begin.elapsed(),
            Clock::Simulated(now) => *now,
        }
    }
}
