//! Jumps of `CLOCK_REALTIME`.

use super::Kernel;
use super::thread::State;
use crate::platform::clock::NEVER;

impl Kernel {
    /// Sets the wall clock. As in Linux, absolute waits and timers on it keep their wall-clock time, and relative
    /// ones keep their duration.
    pub fn set_wall_clock_offset(&mut self, nanos: i64) {
        let before = self.clock.realtime_offset();
        self.clock.set_wall_clock_offset(nanos);
        let delay = before.wrapping_sub(self.clock.realtime_offset()) as i64;
        let shift = |deadline: &mut u64| {
            if *deadline != NEVER {
                *deadline = deadline.saturating_add_signed(delay);
            }
        };
        for thread in &mut self.threads {
            if let Some(call) = thread.call.as_mut().filter(|call| call.follows_wall_clock) {
                call.deadline.iter_mut().for_each(shift);
                if matches!(thread.state, State::Blocked(_)) {
                    shift(&mut thread.deadline);
                    // The caller must not get a deadline in the past.
                    thread.deadline = thread.deadline.max(self.now);
                }
            }
        }
        for timer in self
            .timers
            .iter_mut()
            .filter(|timer| timer.follows_wall_clock)
        {
            shift(&mut timer.expires);
            timer.deferred_until = timer.deferred_until.max(self.now);
        }
    }
}
