//! Waiting for one of several descriptors: `poll`, `select` and `epoll_wait`.

use nix::errno::Errno;
use rustix::event::PollFlags;
use rustix::process::{Resource, getrlimit};

use super::call::Interest;
use super::types::{KernelTime, Pollfd, Sigset, Timespec};
use super::{Action, Restart, SyscallError, SyscallResult, SystemCall, Wakeup};
use crate::platform::memory::Ptr;
use crate::platform::{procfs, runtimes};

/// Linux's default limit on the size of a descriptor table.
const MAX_DESCRIPTORS: u32 = 1 << 20;
/// `INT_MAX / sizeof(struct epoll_event)`.
const MAX_EPOLL_EVENTS: i32 = i32::MAX / size_of::<nix::libc::epoll_event>() as i32;

enum Outcome {
    Ready,
    /// A descriptor was ready before the call could block.
    AlreadyReady,
    Ended(Wakeup),
}

fn wait_for_any(
    call: &mut SystemCall,
    interests: &[Interest],
    deadline: u64,
) -> Result<Outcome, SyscallError> {
    let is_first = call.is_first_attempt();
    let ready = if is_first {
        Outcome::AlreadyReady
    } else {
        Outcome::Ready
    };
    // Skip the readiness check on the first attempt if possible: most calls block, and the scheduler then
    // polls their file descriptors anyway.
    let must_check = !is_first || call.may_be_interrupted() || call.kernel.has_signalfd;
    if must_check && call.is_ready(interests)? {
        return Ok(ready);
    }
    match call.wait(deadline, |call| call.watch(interests)) {
        // A file descriptor is not open. Treat it as ready, so that the real kernel reports the error.
        Err(SyscallError::Failed(_)) => Ok(ready),
        wakeup => wakeup.map(Outcome::Ended),
    }
}

fn from_millis(timeout: i32) -> Option<u64> {
    u64::try_from(timeout).ok().map(|millis| millis * 1_000_000)
}

/// The timeout of `poll` or `select`, in any of its forms.
struct Timeout<const UNIT: u64> {
    nanos: Option<u64>,
    /// Where to write the remaining time when the call returns. May be null.
    pointer: Ptr<KernelTime<UNIT>>,
}

impl<const UNIT: u64> Timeout<UNIT> {
    fn read(call: &SystemCall, pointer: Ptr<KernelTime<UNIT>>) -> nix::Result<Self> {
        // `select` accepts a `tv_usec` of a second or more, whereas a `tv_nsec` that large is invalid.
        let time = call
            .memory()
            .read_optional(pointer)?
            .map(|time| if UNIT == 1 { time } else { time.normalized() });
        Ok(Timeout {
            nanos: time.map(KernelTime::to_nanos).transpose()?,
            pointer,
        })
    }
}

/// Waits for readiness, then lets the kernel write the results. `immediate` holds the replacement arguments
/// that make the call return at once, without a signal mask.
fn complete<const UNIT: u64>(
    call: &mut SystemCall,
    interests: &[Interest],
    timeout: Timeout<UNIT>,
    sigmask: Ptr<Sigset>,
    immediate: &[(usize, u64)],
) -> SyscallResult {
    let deadline = call.deadline_after(timeout.nanos);
    let action = match wait_for_any(call, interests, deadline)? {
        Outcome::AlreadyReady => return Ok(Action::Retry),
        Outcome::Ready if timeout.pointer.is_null() => return Ok(Action::Native),
        Outcome::Ready | Outcome::Ended(Wakeup::TimedOut) => {
            Action::Return(call.execute_with(immediate)?)
        }
        Outcome::Ended(Wakeup::Interrupted) => Action::Interrupt {
            restart: Restart::WithoutHandler,
            sigmask: sigmask.0,
        },
    };
    // Ignore a failure to write the remaining time, as Linux does if the timeout is in read-only memory.
    let _ = call.memory().write_optional(
        timeout.pointer,
        &KernelTime::from_nanos(deadline.saturating_sub(call.now())),
    );
    Ok(action)
}

#[cfg(target_arch = "x86_64")]
pub fn poll(call: &mut SystemCall, fds: Ptr<Pollfd>, nfds: u32, timeout: i32) -> SyscallResult {
    let timeout = Timeout {
        nanos: from_millis(timeout),
        pointer: Ptr::new(0),
    };
    poll_array(call, fds, nfds, timeout, Ptr::new(0), &[(2, 0)])
}

pub fn ppoll(
    call: &mut SystemCall,
    fds: Ptr<Pollfd>,
    nfds: u32,
    tmo_p: Ptr<Timespec>,
    sigmask: Ptr<Sigset>,
    sigsetsize: u64,
) -> SyscallResult {
    let timeout = Timeout::read(call, tmo_p)?;
    call.set_sigmask(sigmask, sigsetsize)?;
    poll_array(
        call,
        fds,
        nfds,
        timeout,
        sigmask,
        &[(2, call.tracee.zeros()), (3, 0)],
    )
}

fn poll_array(
    call: &mut SystemCall,
    fds: Ptr<Pollfd>,
    nfds: u32,
    timeout: Timeout<1>,
    sigmask: Ptr<Sigset>,
    immediate: &[(usize, u64)],
) -> SyscallResult {
    if timeout.nanos == Some(0) {
        return call.poll_natively();
    }
    let limit = || {
        getrlimit(Resource::Nofile)
            .current
            .unwrap_or(u64::MAX)
            .min(MAX_DESCRIPTORS.into())
    };
    if nfds > nix::libc::FD_SETSIZE as u32 && u64::from(nfds) > limit() {
        return Err(Errno::EINVAL.into());
    }
    let entries = call.memory().read_slice(fds, nfds as usize)?;
    let events = |entry: &Pollfd| {
        PollFlags::from_bits_retain(entry.events) | PollFlags::ERR | PollFlags::HUP
    };
    let interests: Vec<Interest> = entries
        .iter()
        .filter(|entry| entry.fd >= 0)
        .map(|entry| (entry.fd, events(entry)))
        .collect();
    let action = complete(call, &interests, timeout, sigmask, immediate)?;
    if let Action::Interrupt { .. } = action {
        let cleared: Vec<Pollfd> = entries
            .iter()
            .map(|entry| Pollfd {
                revents: 0,
                ..*entry
            })
            .collect();
        call.memory().write_slice(fds, &cleared)?;
    }
    Ok(action)
}

type FdSet = Ptr<u64>;

#[cfg(target_arch = "x86_64")]
pub fn select(
    call: &mut SystemCall,
    nfds: i32,
    readfds: FdSet,
    writefds: FdSet,
    exceptfds: FdSet,
    timeout: Ptr<super::types::Timeval>,
) -> SyscallResult {
    let timeout = Timeout::read(call, timeout)?;
    select_sets(
        call,
        nfds,
        [readfds, writefds, exceptfds],
        timeout,
        Ptr::new(0),
    )
}

/// Emulates `pselect6`. `sigmask` points to a pair: the address of the signal mask, and its size.
pub fn pselect6(
    call: &mut SystemCall,
    nfds: i32,
    readfds: FdSet,
    writefds: FdSet,
    exceptfds: FdSet,
    timeout: Ptr<Timespec>,
    sigmask: Ptr<[u64; 2]>,
) -> SyscallResult {
    let [sigmask, sigsetsize] = call.memory().read_optional(sigmask)?.unwrap_or_default();
    let timeout = Timeout::read(call, timeout)?;
    call.set_sigmask(Ptr::new(sigmask), sigsetsize)?;
    select_sets(
        call,
        nfds,
        [readfds, writefds, exceptfds],
        timeout,
        Ptr::new(sigmask),
    )
}

fn select_sets<const UNIT: u64>(
    call: &mut SystemCall,
    nfds: i32,
    sets: [FdSet; 3],
    timeout: Timeout<UNIT>,
    sigmask: Ptr<Sigset>,
) -> SyscallResult {
    if timeout.nanos == Some(0) {
        return call.poll_natively();
    }
    let mut nfds = usize::try_from(nfds).map_err(|_| Errno::EINVAL)?;
    if nfds > nix::libc::FD_SETSIZE {
        // Like Linux, ignore the bits beyond the end of the process's file descriptor table.
        nfds = nfds.min(
            procfs::descriptors(call.tid)
                .max()
                .map_or(0, |highest| highest as usize + 1),
        );
    }
    let events = [
        PollFlags::IN | PollFlags::HUP | PollFlags::ERR,
        PollFlags::OUT | PollFlags::ERR,
        PollFlags::PRI,
    ];
    let mut interests = Vec::new();
    for (set, events) in sets
        .into_iter()
        .zip(events)
        .filter(|(set, _)| !set.is_null())
    {
        let words = call.memory().read_slice(set, nfds.div_ceil(64))?;
        interests.extend(
            (0..nfds)
                .filter(|fd| words[fd / 64] >> (fd % 64) & 1 != 0)
                .map(|fd| (fd as i32, events)),
        );
    }
    complete(
        call,
        &interests,
        timeout,
        sigmask,
        &[(4, call.tracee.zeros()), (5, 0)],
    )
}

#[cfg(target_arch = "x86_64")]
pub fn epoll_wait(
    call: &mut SystemCall,
    epfd: i32,
    _events: u64,
    maxevents: i32,
    timeout: i32,
) -> SyscallResult {
    wait_for_epoll(call, epfd, maxevents, from_millis(timeout), Ptr::new(0))
}

pub fn epoll_pwait(
    call: &mut SystemCall,
    epfd: i32,
    _events: u64,
    maxevents: i32,
    timeout: i32,
    sigmask: Ptr<Sigset>,
    sigsetsize: u64,
) -> SyscallResult {
    call.set_sigmask(sigmask, sigsetsize)?;
    wait_for_epoll(call, epfd, maxevents, from_millis(timeout), sigmask)
}

pub fn epoll_pwait2(
    call: &mut SystemCall,
    epfd: i32,
    _events: u64,
    maxevents: i32,
    timeout: Ptr<Timespec>,
    sigmask: Ptr<Sigset>,
    sigsetsize: u64,
) -> SyscallResult {
    let timeout = Timeout::read(call, timeout)?.nanos;
    call.set_sigmask(sigmask, sigsetsize)?;
    wait_for_epoll(call, epfd, maxevents, timeout, sigmask)
}

fn wait_for_epoll(
    call: &mut SystemCall,
    epfd: i32,
    maxevents: i32,
    timeout: Option<u64>,
    sigmask: Ptr<Sigset>,
) -> SyscallResult {
    if timeout == Some(0) {
        return call.poll_natively();
    }
    if !(1..=MAX_EPOLL_EVENTS).contains(&maxevents) || !is_epoll(call, epfd) {
        return Ok(Action::Native);
    }
    runtimes::on_epoll_wait(call);
    let deadline = call.deadline_after(timeout);
    Ok(
        match wait_for_any(call, &[(epfd, PollFlags::IN)], deadline)? {
            Outcome::AlreadyReady => Action::Retry,
            Outcome::Ready => Action::Native,
            Outcome::Ended(Wakeup::TimedOut) => Action::Return(0),
            Outcome::Ended(Wakeup::Interrupted) => Action::Interrupt {
                restart: Restart::Never,
                sigmask: sigmask.0,
            },
        },
    )
}

/// Returns whether a descriptor is an epoll instance. Cached, since an event loop always passes the same one.
fn is_epoll(call: &mut SystemCall, epfd: i32) -> bool {
    let is_epoll = call.thread().last_epoll_fd == Some(epfd)
        || procfs::is_anonymous(call.tid, epfd, "[eventpoll]");
    call.thread().last_epoll_fd = is_epoll.then_some(epfd);
    is_epoll
}
