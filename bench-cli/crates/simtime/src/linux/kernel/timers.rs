//! Interval timers, POSIX timers and timerfds. The real kernel never arms one.

use std::os::fd::{AsFd as _, OwnedFd};
use std::rc::Rc;

use nix::libc;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use rustix::event::PollFlags;
use rustix::time::{Itimerspec, TimerfdTimerFlags, Timespec, timerfd_gettime, timerfd_settime};

use super::Kernel;
use crate::platform::clock::NEVER;
use crate::platform::syscall::types::{ClockSource, Siginfo};
use crate::platform::{descriptor, procfs, sys};

/// How long a POSIX timer's next expiration may be postponed while its signal is pending, in nanoseconds.
/// Without a limit the timer could stop for good, since a signal can be discarded without being delivered.
const MAX_DEFERRAL: u64 = 10_000_000;

#[derive(Debug)]
pub struct ProcessTimer {
    pub pid: Pid,
    pub clock: ClockSource,
    pub notification: Notification,
    /// The simulated time of the next expiration, or [`NEVER`] while the timer is disarmed.
    pub expires: u64,
    /// The period in nanoseconds, or 0 for a one-shot timer.
    pub interval: u64,
    /// Expirations before simulated time 0 that have not been reported.
    pub missed: u64,
    /// While its signal is pending, a timer only counts overruns, so it need not expire before this time.
    pub deferred_until: u64,
    /// Whether the timer was set to an absolute time of `CLOCK_REALTIME`.
    pub follows_wall_clock: bool,
}

/// What happens when a timer expires.
#[derive(Debug)]
pub enum Notification {
    /// `ITIMER_REAL` sends SIGALRM.
    Alarm,
    Posix(PosixTimer),
    /// A timerfd, whose expiration count the tracer sets. The tracer keeps no duplicate, which would keep the
    /// file in epoll sets after `close`. Instead it recognizes the file by `id`, stored as the interval of
    /// the disarmed real timer. `fd` is the file descriptor at which it was last found.
    File {
        id: i64,
        fd: i32,
    },
}

#[derive(Debug)]
pub struct PosixTimer {
    pub id: i32,
    /// The signal to send at each expiration, or `None` for `SIGEV_NONE`.
    pub signal: Option<i32>,
    pub value: u64,
    /// The receiver for `SIGEV_THREAD_ID`.
    pub thread: Option<Pid>,
    /// The number of further expirations since the timer's signal was queued. `None` if no signal is pending.
    pub pending_overrun: Option<u64>,
    /// What `timer_getoverrun` returns.
    pub last_overrun: u32,
}

impl ProcessTimer {
    pub fn new(pid: Pid, clock: ClockSource, notification: Notification) -> ProcessTimer {
        ProcessTimer {
            pid,
            clock,
            notification,
            expires: NEVER,
            interval: 0,
            missed: 0,
            deferred_until: 0,
            follows_wall_clock: false,
        }
    }

    /// Returns the interval and the time until the next expiration, which is 0 only for a disarmed timer.
    pub fn setting(&self, now: u64) -> (u64, u64) {
        let remaining = match now.checked_sub(self.expires) {
            _ if self.expires == NEVER => 0,
            None => self.expires - now,
            Some(late) => late
                .checked_rem(self.interval)
                .map_or(1, |phase| self.interval - phase),
        };
        (self.interval, remaining)
    }

    pub fn due(&self) -> u64 {
        if self.missed > 0 {
            0
        } else {
            self.expires.max(self.deferred_until)
        }
    }

    /// Moves a due timer past `now`. Returns how often it has expired.
    fn forward(&mut self, now: u64) -> u64 {
        let before_start = std::mem::take(&mut self.missed);
        let Some(late) = now.checked_sub(self.expires) else {
            return before_start;
        };
        let Some(missed) = late.checked_div(self.interval) else {
            self.expires = NEVER;
            return 1;
        };
        self.expires = self
            .expires
            .saturating_add((missed + 1).saturating_mul(self.interval));
        before_start + missed + 1
    }
}

impl Kernel {
    pub(super) fn first_timer(&self) -> Option<usize> {
        (0..self.timers.len()).min_by_key(|index| self.timers[*index].due())
    }

    /// Expires all timers that are due by the program's own clock.
    pub fn expire_timers(&mut self) {
        while self.expire_timer(self.clock.now()) {}
    }

    /// Expires the earliest timer if it is due by `limit`.
    pub(super) fn expire_timer(&mut self, limit: u64) -> bool {
        let Some(index) = self
            .first_timer()
            .filter(|index| self.timers[*index].due() <= limit)
        else {
            return false;
        };
        let timer = &mut self.timers[index];
        let (pid, count) = (timer.pid, timer.forward(self.clock.now()));
        self.epoch += 1;
        match &mut timer.notification {
            Notification::Alarm => {
                let _ = kill(pid, Signal::SIGALRM);
                self.process(pid).has_new_signals = true;
            }
            Notification::Posix(posix) => {
                posix.expire(pid, count);
                timer.deferred_until = self.clock.now() + MAX_DEFERRAL;
                match posix.thread {
                    Some(tid) => self.notify_thread(tid),
                    None => self.process(pid).has_new_signals = true,
                }
            }
            Notification::File { .. } => match self.timerfd(index) {
                Some(file) => drop(sys::set_timerfd_ticks(
                    &file,
                    take_ticks(&file).saturating_add(count),
                )),
                None => drop(self.timers.remove(index)),
            },
        }
        true
    }

    /// Returns a copy of a timerfd, unless all its descriptors have been closed.
    fn timerfd(&mut self, index: usize) -> Option<Rc<OwnedFd>> {
        let ProcessTimer {
            pid,
            notification: Notification::File { id, fd },
            ..
        } = self.timers[index]
        else {
            return None;
        };
        let pids: Vec<Pid> = self.processes.iter().map(|process| process.pid).collect();
        let everywhere = pids.into_iter().flat_map(|pid| {
            let timerfds = procfs::descriptors(pid)
                .filter(move |fd| procfs::is_anonymous(pid, *fd, "[timerfd]"));
            timerfds.map(move |fd| (pid, fd))
        });
        let (pid, fd, file) =
            std::iter::once((pid, fd))
                .chain(everywhere)
                .find_map(|(pid, fd)| {
                    let threads = self.threads.iter().filter(|thread| thread.pid == pid);
                    let tid = threads.max_by_key(|thread| thread.call.is_some())?.tid;
                    let file = self.descriptor(tid, fd).ok()??;
                    (timerfd_id(&file) == Some(id)).then_some((pid, fd, file))
                })?;
        let timer = &mut self.timers[index];
        (timer.pid, timer.notification) = (pid, Notification::File { id, fd });
        Some(file)
    }

    pub fn add_timerfd(
        &mut self,
        pid: Pid,
        clock: ClockSource,
        fd: i32,
        file: &OwnedFd,
    ) -> nix::Result<()> {
        // If this file descriptor belonged to a timerfd that has since been closed, forget that timer. A
        // disarmed timer never expires, so nothing else would remove it.
        let is_replaced = |timer: &ProcessTimer| {
            timer.pid == pid
                && matches!(timer.notification, Notification::File { fd: old, .. } if old == fd)
        };
        if let Some(index) = self
            .timers
            .iter()
            .position(is_replaced)
            .filter(|index| self.timerfd(*index).is_none())
        {
            self.timers.remove(index);
        }
        let id = self.epoch as i64;
        sys::set_timerfd_ticks(file, 1)?;
        // Store the ID as the real timer's interval. This also clears the expiration count, which was set
        // above only to test that the kernel supports the ioctl.
        let setting = Itimerspec {
            it_interval: Timespec {
                tv_sec: id,
                tv_nsec: 0,
            },
            it_value: Timespec::default(),
        };
        timerfd_settime(file, TimerfdTimerFlags::empty(), &setting).map_err(descriptor::errno)?;
        self.timers
            .push(ProcessTimer::new(pid, clock, Notification::File { id, fd }));
        Ok(())
    }

    pub fn find_timerfd(&self, file: &OwnedFd) -> Option<usize> {
        let wanted = timerfd_id(file)?;
        self.timers.iter().position(
            |timer| matches!(timer.notification, Notification::File { id, .. } if id == wanted),
        )
    }

    pub fn posix_timer(&mut self, pid: Pid, id: i32) -> Option<(usize, &mut PosixTimer)> {
        self.timers
            .iter_mut()
            .enumerate()
            .find_map(|(index, timer)| match &mut timer.notification {
                Notification::Posix(posix) if timer.pid == pid && posix.id == id => {
                    Some((index, posix))
                }
                _ => None,
            })
    }

    /// Notes that the signal of a POSIX timer has been delivered. Returns its overrun count.
    pub(super) fn on_timer_signal(&mut self, pid: Pid, id: i32) -> u32 {
        let Some((index, _)) = self.posix_timer(pid, id) else {
            return 0;
        };
        let timer = &mut self.timers[index];
        let deferred = if std::mem::take(&mut timer.deferred_until) == 0 {
            0
        } else {
            timer.forward(self.clock.now())
        };
        let Some((_, posix)) = self.posix_timer(pid, id) else {
            return 0;
        };
        let overrun = posix
            .pending_overrun
            .take()
            .unwrap_or_default()
            .saturating_add(deferred);
        posix.last_overrun = overrun.min(i32::MAX as u64) as u32;
        posix.last_overrun
    }
}

fn timerfd_id(file: &OwnedFd) -> Option<i64> {
    timerfd_gettime(file)
        .ok()
        .map(|setting| setting.it_interval.tv_sec)
}

/// Clears a timerfd's count of expirations, and returns it.
pub fn take_ticks(file: &OwnedFd) -> u64 {
    let mut ticks = [0; 8];
    if descriptor::ready(std::iter::once((file.as_fd(), PollFlags::IN))) == [true] {
        let _ = rustix::io::read(file, &mut ticks);
    }
    u64::from_ne_bytes(ticks)
}

impl PosixTimer {
    /// Queues the timer's signal, or counts an overrun if the last one is still pending.
    fn expire(&mut self, pid: Pid, count: u64) {
        let Some(signal) = self.signal else { return };
        let is_pending = || {
            let signals = procfs::signals(self.thread.unwrap_or(pid));
            (signals.thread_pending | signals.process_pending).contains(signal)
        };
        self.pending_overrun = Some(match self.pending_overrun {
            Some(overrun) if is_pending() => overrun.saturating_add(count),
            _ => {
                let info = Siginfo {
                    pid: self.id,
                    value: self.value,
                    ..Siginfo::new(signal, libc::SI_TIMER)
                };
                let _ = sys::queue_signal(pid, self.thread, &info);
                count - 1
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_periodic_timer_counts_missed_expirations_and_keeps_its_phase() {
        let mut timer = ProcessTimer {
            expires: 100,
            interval: 30,
            ..ProcessTimer::new(
                Pid::from_raw(1),
                ClockSource::Monotonic,
                Notification::Alarm,
            )
        };
        assert_eq!((timer.forward(100), timer.expires), (1, 130));
        assert_eq!((timer.forward(225), timer.setting(225)), (4, (30, 25)));
        timer.interval = 0;
        assert_eq!((timer.forward(900), timer.setting(900)), (1, (0, 0)));
    }
}
