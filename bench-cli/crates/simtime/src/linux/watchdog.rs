//! A periodic signal that interrupts the tracer's `waitpid`, which has no timeout.

use std::cell::RefCell;
use std::rc::{Rc, Weak};
use std::time::Duration;

use nix::sys::signal::{SigEvent, SigevNotify};
use nix::sys::time::TimeSpec;
use nix::sys::timer::{Expiration, Timer, TimerSetTimeFlags};
use nix::time::ClockId;
use nix::unistd::gettid;

use super::slowdown::scaled;
use super::sys::{WATCHDOG_SIGNAL, catch_watchdog_signal};

/// How often the tracer looks at a thread that has not stopped.
const INTERVAL: Duration = Duration::from_millis(2);
/// The time until the next look if the thread is expected to block in the real kernel.
const SHORT_INTERVAL: Duration = Duration::from_micros(150);

/// A timer that interrupts the blocking calls of the thread that created it.
pub struct Watchdog {
    timer: RefCell<Timer>,
}

impl Watchdog {
    /// Returns the watchdog of this thread. All programs of a thread share one.
    pub fn current() -> nix::Result<Rc<Watchdog>> {
        thread_local!(static WATCHDOG: RefCell<Weak<Watchdog>> = RefCell::default());
        WATCHDOG.with_borrow_mut(|shared| {
            if let Some(watchdog) = shared.upgrade() {
                return Ok(watchdog);
            }
            catch_watchdog_signal()?;
            let thread_id = gettid().as_raw();
            let notify = SigevNotify::SigevThreadId {
                signal: WATCHDOG_SIGNAL,
                thread_id,
                si_value: 0,
            };
            let mut timer = Timer::new(ClockId::CLOCK_MONOTONIC, SigEvent::new(notify))?;
            timer.set(
                Expiration::Interval(TimeSpec::from(scaled(INTERVAL))),
                TimerSetTimeFlags::empty(),
            )?;
            let watchdog = Rc::new(Watchdog {
                timer: RefCell::new(timer),
            });
            *shared = Rc::downgrade(&watchdog);
            Ok(watchdog)
        })
    }

    /// Brings the next tick forward.
    pub fn hurry(&self) {
        let [first, interval] = [SHORT_INTERVAL, INTERVAL].map(|time| TimeSpec::from(scaled(time)));
        let _ = self.timer.borrow_mut().set(
            Expiration::IntervalDelayed(first, interval),
            TimerSetTimeFlags::empty(),
        );
    }
}
