//! Interval timers, POSIX timers and timerfds.

use std::os::fd::OwnedFd;
use std::rc::Rc;

use bytemuck::Zeroable as _;
use nix::errno::Errno;
use nix::libc;
use nix::unistd::Pid;

use super::types::{ClockSource, Itimerspec, Itimerval, Sigevent, Timespec, Timeval};
use super::{Action, SyscallError, SyscallResult, SystemCall, time, unsupported};
use crate::platform::clock::NEVER;
#[cfg(target_arch = "x86_64")]
use crate::platform::clock::SECOND;
use crate::platform::kernel::timers::{Notification, PosixTimer, ProcessTimer, take_ticks};
use crate::platform::memory::Ptr;

const MAX_SIGNAL: i32 = 64;

/// Arms or disarms a timer. Returns its previous interval and remaining time.
fn set(
    call: &mut SystemCall,
    index: usize,
    [interval, value]: [u64; 2],
    is_absolute: bool,
) -> Result<[u64; 2], SyscallError> {
    let clock = call.kernel.timers[index].clock;
    let expires = if value == 0 {
        NEVER
    } else {
        time::expiration(call, clock, value, is_absolute)?
    };
    let old = get(call, index);
    let timer = &mut call.kernel.timers[index];
    (
        timer.expires,
        timer.interval,
        timer.missed,
        timer.deferred_until,
    ) = (expires, interval, 0, 0);
    timer.follows_wall_clock = is_absolute && clock == ClockSource::Realtime;
    // If a periodic timer's absolute start lies before simulated time 0, count the expirations up to time 0
    // as missed, and schedule the next one in the same phase.
    let before_start = clock
        .offset(&call.kernel.clock)
        .unwrap_or_default()
        .saturating_sub(value);
    if is_absolute && value != 0 && interval != 0 && before_start != 0 {
        let periods = before_start.div_ceil(interval);
        timer.expires = periods * interval - before_start;
        timer.missed = periods;
    }
    call.kernel.expire_timers();
    Ok(old)
}

fn get(call: &SystemCall, index: usize) -> [u64; 2] {
    call.kernel.timers[index].setting(call.now()).into()
}

fn read_itimerspec(call: &SystemCall, value: Ptr<Itimerspec>) -> nix::Result<[u64; 2]> {
    let [interval, value] = call.memory().read(value)?;
    Ok([interval.to_nanos()?, value.to_nanos()?])
}

/// Zeroes the interval of a disarmed timer, as Linux does for all timers except timerfds.
fn without_idle_interval([interval, value]: [u64; 2]) -> [u64; 2] {
    [if value == 0 { 0 } else { interval }, value]
}

/// Returns the index of the process's `ITIMER_REAL`.
fn real_itimer(call: &mut SystemCall) -> usize {
    call.kernel.expire_timers();
    let (pid, timers) = (call.pid, &mut call.kernel.timers);
    let existing = timers
        .iter()
        .position(|timer| timer.pid == pid && matches!(timer.notification, Notification::Alarm));
    existing.unwrap_or_else(|| {
        timers.push(ProcessTimer::new(
            pid,
            ClockSource::Monotonic,
            Notification::Alarm,
        ));
        timers.len() - 1
    })
}

fn to_itimerval(setting: [u64; 2]) -> Itimerval {
    // Round a nonzero time up to at least 1 µs, since a remaining time of zero means "disarmed".
    setting.map(|nanos| Timeval::from_nanos(if nanos == 0 { 0 } else { nanos.max(1_000) }))
}

#[cfg(target_arch = "x86_64")]
pub fn alarm(call: &mut SystemCall, seconds: u32) -> SyscallResult {
    let index = real_itimer(call);
    let [_, remaining] = set(call, index, [0, u64::from(seconds) * SECOND], false)?;
    let rounded = ((remaining + SECOND / 2) / SECOND).max(u64::from(remaining > 0));
    Ok(Action::Return(rounded as i64))
}

pub fn getitimer(call: &mut SystemCall, which: i32, curr_value: Ptr<Itimerval>) -> SyscallResult {
    if which != libc::ITIMER_REAL {
        return Ok(Action::Native);
    }
    let index = real_itimer(call);
    call.memory()
        .write(curr_value, &to_itimerval(get(call, index)))?;
    Ok(Action::Return(0))
}

pub fn setitimer(
    call: &mut SystemCall,
    which: i32,
    new_value: Ptr<Itimerval>,
    old_value: Ptr<Itimerval>,
) -> SyscallResult {
    let [interval, value] = call.memory().read_optional(new_value)?.unwrap_or_default();
    let setting = without_idle_interval([interval.to_nanos()?, value.to_nanos()?]);
    match which {
        libc::ITIMER_REAL => {}
        libc::ITIMER_VIRTUAL | libc::ITIMER_PROF if setting[1] != 0 => {
            return Err(unsupported("calls setitimer for CPU time"));
        }
        _ => return Ok(Action::Native),
    }
    let index = real_itimer(call);
    let old = set(call, index, setting, false)?;
    call.memory()
        .write_optional(old_value, &to_itimerval(old))?;
    Ok(Action::Return(0))
}

pub fn timer_create(
    call: &mut SystemCall,
    clockid: i32,
    sevp: Ptr<Sigevent>,
    timerid: Ptr<i32>,
) -> SyscallResult {
    let id = call.process().next_timer_id;
    let default = Sigevent {
        value: id as u64,
        signo: libc::SIGALRM,
        notify: libc::SIGEV_SIGNAL,
        ..Sigevent::zeroed()
    };
    let event = call.memory().read_optional(sevp)?.unwrap_or(default);
    let clock = time::timer_clock(call, clockid)?;
    let thread = match event.notify {
        libc::SIGEV_NONE | libc::SIGEV_SIGNAL | libc::SIGEV_THREAD => None,
        libc::SIGEV_THREAD_ID => {
            let thread = call
                .kernel
                .find_thread(Pid::from_raw(call.real_id(event.thread_id)?));
            Some(
                thread
                    .filter(|thread| thread.pid == call.pid)
                    .ok_or(Errno::EINVAL)?
                    .tid,
            )
        }
        _ => return Err(Errno::EINVAL.into()),
    };
    let signal = (event.notify != libc::SIGEV_NONE).then_some(event.signo);
    if signal.is_some_and(|signal| !(1..=MAX_SIGNAL).contains(&signal)) {
        return Err(Errno::EINVAL.into());
    }
    call.memory().write(timerid, &id)?;
    call.process().next_timer_id = id.wrapping_add(1) & i32::MAX;
    let posix = PosixTimer {
        id,
        signal,
        value: event.value,
        thread,
        pending_overrun: None,
        last_overrun: 0,
    };
    call.kernel.timers.push(ProcessTimer::new(
        call.pid,
        clock,
        Notification::Posix(posix),
    ));
    Ok(Action::Return(0))
}

fn posix_timer<'a>(
    call: &'a mut SystemCall,
    timerid: i32,
) -> nix::Result<(usize, &'a mut PosixTimer)> {
    call.kernel.expire_timers();
    call.kernel
        .posix_timer(call.pid, timerid)
        .ok_or(Errno::EINVAL)
}

pub fn timer_settime(
    call: &mut SystemCall,
    timerid: i32,
    flags: i32,
    new_value: Ptr<Itimerspec>,
    old_value: Ptr<Itimerspec>,
) -> SyscallResult {
    if new_value.is_null() {
        return Err(Errno::EINVAL.into());
    }
    let setting = without_idle_interval(read_itimerspec(call, new_value)?);
    let (index, posix) = posix_timer(call, timerid)?;
    (posix.pending_overrun, posix.last_overrun) = (posix.pending_overrun.map(|_| 0), 0);
    let old = set(call, index, setting, flags & libc::TIMER_ABSTIME != 0)?;
    call.memory()
        .write_optional(old_value, &old.map(Timespec::from_nanos))?;
    Ok(Action::Return(0))
}

pub fn timer_gettime(
    call: &mut SystemCall,
    timerid: i32,
    curr_value: Ptr<Itimerspec>,
) -> SyscallResult {
    let (index, _) = posix_timer(call, timerid)?;
    call.memory()
        .write(curr_value, &get(call, index).map(Timespec::from_nanos))?;
    call.is_poll = true;
    Ok(Action::Return(0))
}

pub fn timer_getoverrun(call: &mut SystemCall, timerid: i32) -> SyscallResult {
    Ok(Action::Return(
        posix_timer(call, timerid)?.1.last_overrun.into(),
    ))
}

pub fn timer_delete(call: &mut SystemCall, timerid: i32) -> SyscallResult {
    let (index, _) = posix_timer(call, timerid)?;
    call.kernel.timers.remove(index);
    Ok(Action::Return(0))
}

pub fn timerfd_create(call: &mut SystemCall, clockid: i32, _flags: i32) -> SyscallResult {
    let fd = call.execute()? as i32;
    let (clock, file) = (time::timer_clock(call, clockid)?, call.descriptor(fd)?);
    call.kernel
        .add_timerfd(call.pid, clock, fd, &file)
        .map_err(|_| unsupported("calls timerfd_create on a kernel without TFD_IOC_SET_TICKS"))?;
    Ok(Action::Return(fd.into()))
}

fn timerfd(call: &mut SystemCall, fd: i32) -> Result<(usize, Rc<OwnedFd>), SyscallError> {
    call.kernel.expire_timers();
    let file = call.descriptor(fd)?;
    Ok((call.kernel.find_timerfd(&file).ok_or(Errno::EINVAL)?, file))
}

/// Ignores `TFD_TIMER_CANCEL_ON_SET`: a jump of the wall clock only moves the timer.
pub fn timerfd_settime(
    call: &mut SystemCall,
    fd: i32,
    flags: i32,
    new_value: Ptr<Itimerspec>,
    old_value: Ptr<Itimerspec>,
) -> SyscallResult {
    let setting = read_itimerspec(call, new_value)?;
    if flags & !(libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET) != 0 {
        return Err(Errno::EINVAL.into());
    }
    let (index, file) = timerfd(call, fd)?;
    // Setting a timer clears its count of expirations.
    take_ticks(&file);
    let old = set(call, index, setting, flags & libc::TFD_TIMER_ABSTIME != 0)?;
    call.memory()
        .write_optional(old_value, &old.map(Timespec::from_nanos))?;
    Ok(Action::Return(0))
}

pub fn timerfd_gettime(
    call: &mut SystemCall,
    fd: i32,
    curr_value: Ptr<Itimerspec>,
) -> SyscallResult {
    let (index, _) = timerfd(call, fd)?;
    call.memory()
        .write(curr_value, &get(call, index).map(Timespec::from_nanos))?;
    call.is_poll = true;
    Ok(Action::Return(0))
}
