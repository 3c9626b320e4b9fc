//! The kernel's structures, as system calls read and write them on 64-bit Linux.

use std::ops::{BitAnd, BitOr, Not, RangeInclusive};

use bytemuck::{Pod, Zeroable};
use nix::errno::Errno;
use nix::libc;
use nix::unistd::Pid;

use crate::platform::clock::{self, MONOTONIC_OFFSET, SECOND};

/// The kernel-internal error numbers that request a restart of the call. Programs never see them.
pub const RESTART_CODES: RangeInclusive<i64> = 512..=516;

/// A `timespec` or `timeval`: whole seconds, and a fraction counted in units of `UNIT` nanoseconds.
#[repr(transparent)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Pod, Zeroable)]
pub struct KernelTime<const UNIT: u64>([i64; 2]);

pub type Timespec = KernelTime<1>;
pub type Timeval = KernelTime<1_000>;
/// The interval and the value of a timer.
pub type Itimerspec = [Timespec; 2];
pub type Itimerval = [Timeval; 2];

impl<const UNIT: u64> KernelTime<UNIT> {
    pub fn from_nanos(nanos: u64) -> Self {
        KernelTime([(nanos / SECOND) as i64, (nanos % SECOND / UNIT) as i64])
    }

    /// Converts to nanoseconds, or fails with `EINVAL` if a field is out of range. Like the kernel's
    /// `ktime_t`, the result saturates at 292 years.
    pub fn to_nanos(self) -> nix::Result<u64> {
        match self.0.map(u64::try_from) {
            [Ok(seconds), Ok(fraction)] if fraction < SECOND / UNIT => Ok(seconds
                .saturating_mul(SECOND)
                .saturating_add(fraction * UNIT)
                .min(i64::MAX as u64)),
            _ => Err(Errno::EINVAL),
        }
    }

    /// Moves whole seconds out of the fraction.
    pub fn normalized(self) -> Self {
        let ([seconds, fraction], per_second) = (self.0, (SECOND / UNIT) as i64);
        KernelTime([
            seconds.saturating_add(fraction / per_second),
            fraction % per_second,
        ])
    }
}

/// The kind of time that a clock ID measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClockSource {
    Realtime,
    Monotonic,
    ProcessCpu(Pid),
    ThreadCpu(Pid),
}

impl ClockSource {
    /// Returns the clock's value at simulated time 0, or `None` for a CPU-time clock.
    pub fn offset(self, simulated: &clock::Clock) -> Option<u64> {
        match self {
            ClockSource::Realtime => Some(simulated.realtime_offset()),
            ClockSource::Monotonic => Some(MONOTONIC_OFFSET),
            ClockSource::ProcessCpu(_) | ClockSource::ThreadCpu(_) => None,
        }
    }
}

#[repr(transparent)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Pod, Zeroable)]
pub struct Sigset(pub u64);

impl Sigset {
    pub const EMPTY: Sigset = Sigset(0);
    pub const FULL: Sigset = Sigset(u64::MAX);
    pub const UNBLOCKABLE: Sigset = Sigset::from_signals(&[libc::SIGKILL, libc::SIGSTOP]);

    pub const fn from_signals(signals: &[i32]) -> Sigset {
        match signals {
            [] => Sigset::EMPTY,
            [signal, rest @ ..] => Sigset(1 << (*signal - 1) | Sigset::from_signals(rest).0),
        }
    }

    pub fn contains(self, signal: i32) -> bool {
        !(self & Sigset::from_signals(&[signal])).is_empty()
    }

    pub fn is_empty(self) -> bool {
        self == Sigset::EMPTY
    }
}

impl BitAnd for Sigset {
    type Output = Sigset;
    fn bitand(self, other: Sigset) -> Sigset {
        Sigset(self.0 & other.0)
    }
}

impl BitOr for Sigset {
    type Output = Sigset;
    fn bitor(self, other: Sigset) -> Sigset {
        Sigset(self.0 | other.0)
    }
}

impl Not for Sigset {
    type Output = Sigset;
    fn not(self) -> Sigset {
        Sigset(!self.0)
    }
}

/// `siginfo_t`, with the members of its union for `kill`, `sigqueue` and SIGCHLD.
#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
pub struct Siginfo {
    pub signo: i32,
    pub errno: i32,
    pub code: i32,
    pub padding: i32,
    /// The sender's process ID, or `si_timerid` in a timer's signal.
    pub pid: i32,
    /// The sender's user ID, or `si_overrun` in a timer's signal.
    pub uid: u32,
    pub value: u64,
    pub cpu_times: [i64; 2],
    pub rest: [u64; 10],
}

impl Siginfo {
    pub fn new(signo: i32, code: i32) -> Siginfo {
        Siginfo {
            signo,
            code,
            ..Siginfo::zeroed()
        }
    }
}

/// `struct signalfd_siginfo`.
#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
pub struct SignalfdSiginfo {
    pub signo: i32,
    pub errno: i32,
    pub code: i32,
    pub pid: i32,
    pub uid: u32,
    pub fd: i32,
    pub timer_id: i32,
    pub band: u32,
    pub overrun: u32,
    pub rest: [u32; 23],
}

#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
pub struct Sigaction {
    pub handler: u64,
    pub flags: u64,
    pub restorer: u64,
    pub mask: Sigset,
}

#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
pub struct Sigevent {
    pub value: u64,
    pub signo: i32,
    pub notify: i32,
    pub thread_id: i32,
    pub rest: [i32; 11],
}

#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
pub struct Pollfd {
    pub fd: i32,
    pub events: u16,
    pub revents: u16,
}

#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Pod, Zeroable)]
pub struct Iovec {
    pub base: u64,
    pub len: u64,
}

#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
pub struct Msghdr {
    pub name: u64,
    pub namelen: u32,
    pub padding: u32,
    pub iov: u64,
    pub iovlen: u64,
    pub control: u64,
    pub controllen: u64,
    pub flags: u64,
}

#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
pub struct Rusage {
    pub utime: Timeval,
    pub stime: Timeval,
    pub maxrss: i64,
    pub counters: [i64; 13],
}

#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
pub struct Tms {
    pub utime: u64,
    pub stime: u64,
    pub cutime: u64,
    pub cstime: u64,
}

/// The start of `struct timex`.
#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
pub struct Timex {
    pub modes: u32,
    pub padding: u32,
    pub before_time: [i64; 8],
    pub time: Timeval,
}

#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
pub struct Flock {
    pub kind: i16,
    pub whence: i16,
    pub padding: i32,
    pub start: i64,
    pub len: i64,
    pub pid: i32,
    pub end_padding: i32,
}

/// The start of `struct stat`. Only the fields between the inode number and the times differ by processor.
#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
pub struct Stat {
    pub dev: u64,
    pub ino: u64,
    pub between: [u64; 7],
    /// The access, modification and change time.
    pub times: [Timespec; 3],
}

/// The start of `struct statx`.
#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
pub struct Statx {
    pub before_ino: [u64; 4],
    pub ino: u64,
    pub before_times: [u64; 3],
    /// The access, birth, change and modification time. Their padding is zero, so they read as `timespec`.
    pub times: [Timespec; 4],
    pub rdev: [u32; 2],
    pub dev: [u32; 2],
}

#[cfg(test)]
mod tests {
    use std::mem::offset_of;

    use super::*;

    #[test]
    fn layouts_match_the_c_library() {
        assert_eq!(size_of::<Sigevent>(), size_of::<libc::sigevent>());
        assert_eq!(
            size_of::<SignalfdSiginfo>(),
            size_of::<libc::signalfd_siginfo>()
        );
        assert_eq!(size_of::<Msghdr>(), size_of::<libc::msghdr>());
        assert_eq!(size_of::<Rusage>(), size_of::<libc::rusage>());
        assert_eq!(
            offset_of!(SignalfdSiginfo, overrun),
            offset_of!(libc::signalfd_siginfo, ssi_overrun)
        );
        assert_eq!(offset_of!(Timex, time), offset_of!(libc::timex, time));
        assert_eq!(offset_of!(Flock, pid), offset_of!(libc::flock, l_pid));
        assert_eq!(offset_of!(Stat, times), offset_of!(libc::stat, st_atime));
        assert_eq!(offset_of!(Statx, times), offset_of!(libc::statx, stx_atime));
        assert_eq!(
            offset_of!(Statx, dev),
            offset_of!(libc::statx, stx_dev_major)
        );
    }

    #[test]
    fn times_are_validated_and_saturate() {
        assert_eq!(
            Timeval::from_nanos(2_000_003_999).to_nanos(),
            Ok(2_000_003_000)
        );
        assert_eq!(
            KernelTime::<1>([i64::MAX, 5]).to_nanos(),
            Ok(i64::MAX as u64)
        );
        assert_eq!(
            KernelTime::<1_000>([0, 1_000_000]).to_nanos(),
            Err(Errno::EINVAL)
        );
        assert_eq!(
            KernelTime::<1_000>([0, 1_000_000]).normalized().to_nanos(),
            Ok(SECOND)
        );
        assert_eq!(KernelTime::<1>([-1, 0]).to_nanos(), Err(Errno::EINVAL));
    }
}
