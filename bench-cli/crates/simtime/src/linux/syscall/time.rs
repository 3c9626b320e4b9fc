//! Reading and setting clocks, and sleeping.

use bytemuck::Zeroable as _;
use nix::errno::Errno;
use nix::libc;
use nix::unistd::Pid;

use super::types::{ClockSource, Rusage, Timespec, Timeval, Timex, Tms};
use super::{Action, Restart, SyscallError, SyscallResult, SystemCall, Wakeup, unsupported};
use crate::platform::clock::{MONOTONIC_OFFSET, SECOND};
use crate::platform::kernel::thread::Wait;
use crate::platform::memory::Ptr;

/// The unit of `times` in nanoseconds: one tick at Linux's `USER_HZ` of 100.
const CLOCK_TICK: u64 = SECOND / 100;

/// The number of flag bits in a negative (CPU-time) clock ID. The bits above them hold the bitwise complement
/// of a process or thread ID.
const CPUCLOCK_BITS: u32 = 3;
const CPUCLOCK_PERTHREAD: i32 = 4;
/// A negative clock ID with these low bits refers to a clock device's file descriptor, not to CPU time.
const CLOCKFD: i32 = 3;

/// Decodes a clock ID.
pub fn clock(call: &mut SystemCall, clockid: i32) -> Result<ClockSource, SyscallError> {
    Ok(match clockid {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI => {
            ClockSource::Realtime
        }
        libc::CLOCK_MONOTONIC
        | libc::CLOCK_MONOTONIC_RAW
        | libc::CLOCK_MONOTONIC_COARSE
        | libc::CLOCK_BOOTTIME => ClockSource::Monotonic,
        libc::CLOCK_PROCESS_CPUTIME_ID => ClockSource::ProcessCpu(call.pid),
        libc::CLOCK_THREAD_CPUTIME_ID => ClockSource::ThreadCpu(call.tid),
        libc::CLOCK_REALTIME_ALARM | libc::CLOCK_BOOTTIME_ALARM => {
            // These clocks exist only on machines with a real-time clock, so ask the real kernel.
            nix::time::clock_getres(nix::time::ClockId::from_raw(clockid))?;
            if clockid == libc::CLOCK_REALTIME_ALARM {
                ClockSource::Realtime
            } else {
                ClockSource::Monotonic
            }
        }
        ..0 if clockid & CLOCKFD != CLOCKFD => cpu_clock(call, clockid)?,
        _ => return Err(Errno::EINVAL.into()),
    })
}

fn cpu_clock(call: &mut SystemCall, clockid: i32) -> Result<ClockSource, SyscallError> {
    let is_thread = clockid & CPUCLOCK_PERTHREAD != 0;
    let id = match !(clockid >> CPUCLOCK_BITS) {
        0 => call.tid,
        id => Pid::from_raw(call.real_id(id)?),
    };
    match call.kernel.find_thread(id).map(|thread| thread.pid) {
        Some(pid) if is_thread && pid == call.pid => Ok(ClockSource::ThreadCpu(id)),
        Some(pid) if !is_thread && (pid == id || id == call.tid) => {
            Ok(ClockSource::ProcessCpu(pid))
        }
        None if !is_thread && nix::time::clock_getcpuclockid(id).is_ok() => {
            Err(unsupported(format_args!(
                "calls {} for the CPU time of a process outside the run",
                call.name()
            )))
        }
        _ => Err(Errno::EINVAL.into()),
    }
}

/// Decodes the ID of a clock that can time a sleep or a timer.
pub fn timer_clock(call: &mut SystemCall, clockid: i32) -> Result<ClockSource, SyscallError> {
    match clockid {
        libc::CLOCK_MONOTONIC_RAW | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_MONOTONIC_COARSE => {
            Err(Errno::EOPNOTSUPP.into())
        }
        libc::CLOCK_REALTIME_ALARM | libc::CLOCK_BOOTTIME_ALARM => Err(unsupported(format_args!(
            "calls {} with an alarm clock",
            call.name()
        ))),
        _ => clock(call, clockid),
    }
}

/// Converts a relative or absolute time of a clock into simulated time.
pub fn expiration(
    call: &mut SystemCall,
    clock: ClockSource,
    time: u64,
    is_absolute: bool,
) -> Result<u64, SyscallError> {
    let offset = clock
        .offset(&call.kernel.clock)
        .ok_or_else(|| unsupported(format_args!("calls {} with a CPU-time clock", call.name())))?;
    call.pending().follows_wall_clock = is_absolute && clock == ClockSource::Realtime;
    Ok(if is_absolute {
        time.saturating_sub(offset)
    } else {
        call.now().saturating_add(time)
    })
}

/// Reads a clock in nanoseconds. A loop around the call is a busy wait, so it counts as a poll.
fn read(call: &mut SystemCall, clock: ClockSource) -> u64 {
    let now = call.kernel.clock.tick();
    call.kernel.charge(call.tid);
    call.is_poll = true;
    match clock {
        ClockSource::ProcessCpu(pid) => call.kernel.process(pid).cpu_time,
        ClockSource::ThreadCpu(tid) => call.kernel.thread(tid).cpu_time,
        ClockSource::Realtime | ClockSource::Monotonic => {
            now + clock.offset(&call.kernel.clock).unwrap_or_default()
        }
    }
}

pub fn clock_gettime(call: &mut SystemCall, clockid: i32, tp: Ptr<Timespec>) -> SyscallResult {
    let clock = clock(call, clockid)?;
    call.memory()
        .write(tp, &Timespec::from_nanos(read(call, clock)))?;
    Ok(Action::Return(0))
}

pub fn clock_getres(call: &mut SystemCall, clockid: i32) -> SyscallResult {
    if clockid >= 0 {
        return Ok(Action::Native);
    }
    let id = call.real_id(!(clockid >> CPUCLOCK_BITS))?;
    let real = !id << CPUCLOCK_BITS | clockid & ((1 << CPUCLOCK_BITS) - 1);
    call.execute_with(&[(0, real as u64)]).map(Action::Return)
}

pub fn gettimeofday(call: &mut SystemCall, tv: Ptr<Timeval>, tz: Ptr<[i32; 2]>) -> SyscallResult {
    call.memory()
        .write_optional(tv, &Timeval::from_nanos(read(call, ClockSource::Realtime)))?;
    call.memory().write_optional(tz, &[0, 0])?;
    Ok(Action::Return(0))
}

#[cfg(target_arch = "x86_64")]
pub fn time(call: &mut SystemCall, tloc: Ptr<i64>) -> SyscallResult {
    let seconds = (read(call, ClockSource::Realtime) / SECOND) as i64;
    call.memory().write_optional(tloc, &seconds)?;
    Ok(Action::Return(seconds))
}

pub fn times(call: &mut SystemCall, buf: Ptr<Tms>) -> SyscallResult {
    let ticks = read(call, ClockSource::Monotonic) / CLOCK_TICK;
    let process = call.process();
    let tms = Tms {
        utime: process.cpu_time / CLOCK_TICK,
        cutime: process.children_cpu_time / CLOCK_TICK,
        stime: 0,
        cstime: 0,
    };
    call.memory().write_optional(buf, &tms)?;
    Ok(Action::Return(ticks as i64))
}

pub fn getrusage(call: &mut SystemCall, who: i32, usage: Ptr<Rusage>) -> SyscallResult {
    call.execute()?;
    let cpu_time = match who {
        libc::RUSAGE_SELF => read(call, ClockSource::ProcessCpu(call.pid)),
        libc::RUSAGE_THREAD => read(call, ClockSource::ThreadCpu(call.tid)),
        _ => call.process().children_cpu_time,
    };
    correct_usage(call, usage, cpu_time)?;
    Ok(Action::Return(0))
}

/// Replaces the times of a `struct rusage`, and clears the counters that depend on the machine's load.
pub fn correct_usage(call: &SystemCall, usage: Ptr<Rusage>, cpu_time: u64) -> nix::Result<()> {
    let Some(Rusage { maxrss, .. }) = call.memory().read_optional(usage)? else {
        return Ok(());
    };
    call.memory().write(
        usage,
        &Rusage {
            utime: Timeval::from_nanos(cpu_time),
            maxrss,
            ..Rusage::zeroed()
        },
    )
}

/// Handles `sysinfo`. Overwrites its first four fields with the simulated uptime and load averages of zero.
pub fn sysinfo(call: &mut SystemCall, info: Ptr<[u64; 4]>) -> SyscallResult {
    call.execute()?;
    call.memory().write(
        info,
        &[(MONOTONIC_OFFSET + call.now()).div_ceil(SECOND), 0, 0, 0],
    )?;
    Ok(Action::Return(0))
}

/// Validates the arguments, and then fails with `EPERM` as without `CAP_SYS_TIME`. Otherwise a privileged
/// program could set the host's real clock to the simulated time.
pub fn clock_settime(call: &mut SystemCall, clockid: i32, tp: Ptr<Timespec>) -> SyscallResult {
    if clockid >= 0 && clockid != libc::CLOCK_REALTIME {
        return Err(Errno::EINVAL.into());
    }
    let time = call.memory().read(tp)?;
    if clock(call, clockid)? == ClockSource::Realtime {
        time.to_nanos()?;
    }
    Err(Errno::EPERM.into())
}

/// Validates the arguments, and then fails with `EPERM` to protect the host's clock, like [`clock_settime`].
pub fn settimeofday(call: &mut SystemCall, tv: Ptr<Timeval>, tz: Ptr<[i32; 2]>) -> SyscallResult {
    call.memory()
        .read_optional(tv)?
        .map(Timeval::to_nanos)
        .transpose()?;
    call.memory().read_optional(tz)?;
    Err(Errno::EPERM.into())
}

pub fn adjtimex(call: &mut SystemCall, buf: Ptr<Timex>) -> SyscallResult {
    clock_adjtime(call, libc::CLOCK_REALTIME, buf)
}

/// Reports the clock's state with the simulated time. Adjustments fail with `EPERM`, like [`clock_settime`].
pub fn clock_adjtime(call: &mut SystemCall, clockid: i32, buf: Ptr<Timex>) -> SyscallResult {
    let modes = call.memory().read(buf)?.modes;
    clock(call, clockid)?;
    if clockid != libc::CLOCK_REALTIME {
        return Err(Errno::EOPNOTSUPP.into());
    }
    if modes != 0 && modes != libc::ADJ_OFFSET_SS_READ {
        return Err(Errno::EPERM.into());
    }
    let state = call.execute()?;
    let time = Timeval::from_nanos(read(call, ClockSource::Realtime));
    call.memory().write(
        buf,
        &Timex {
            time,
            ..call.memory().read(buf)?
        },
    )?;
    Ok(Action::Return(state))
}

pub fn nanosleep(
    call: &mut SystemCall,
    duration: Ptr<Timespec>,
    rem: Ptr<Timespec>,
) -> SyscallResult {
    clock_nanosleep(call, libc::CLOCK_MONOTONIC, 0, duration, rem)
}

pub fn clock_nanosleep(
    call: &mut SystemCall,
    clockid: i32,
    flags: i32,
    t: Ptr<Timespec>,
    remain: Ptr<Timespec>,
) -> SyscallResult {
    let is_absolute = flags & libc::TIMER_ABSTIME != 0;
    let deadline = match call.pending().deadline {
        Some(deadline) => deadline,
        None => {
            let clock = timer_clock(call, clockid)?;
            match (clockid, clock) {
                (libc::CLOCK_THREAD_CPUTIME_ID, _) => return Err(Errno::EOPNOTSUPP.into()),
                (_, ClockSource::ThreadCpu(tid)) if tid == call.tid => {
                    return Err(Errno::EINVAL.into());
                }
                _ => expiration(call, clock, call.memory().read(t)?.to_nanos()?, is_absolute)?,
            }
        }
    };
    call.pending().deadline = Some(deadline);
    if call.wait(deadline, |_| Ok(Wait::Nothing))? == Wakeup::TimedOut {
        return Ok(Action::Return(0));
    }
    if !is_absolute {
        call.memory()
            .write_optional(remain, &Timespec::from_nanos(deadline - call.now()))?;
    }
    Ok(Restart::WithoutHandler.into())
}
