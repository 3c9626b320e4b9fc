//! Sending signals, and waiting for them.

use nix::errno::Errno;
use nix::libc;
use nix::unistd::Pid;

use super::types::{Sigaction, Siginfo, SignalfdSiginfo, Sigset, Timespec};
use super::{Action, Restart, SyscallError, SyscallResult, SystemCall, Wakeup};
use crate::platform::clock::NEVER;
use crate::platform::kernel::thread::{State, Wait};
use crate::platform::memory::Ptr;

/// Executes a call that may have sent a signal to any process.
fn send_to_processes(call: &mut SystemCall, replaced: &[(usize, u64)]) -> SyscallResult {
    call.kernel
        .processes
        .iter_mut()
        .for_each(|process| process.has_new_signals = true);
    call.execute_with(replaced).map(Action::Return)
}

fn send_to_thread(
    call: &mut SystemCall,
    tid: i32,
    sig: i32,
    replaced: &[(usize, u64)],
) -> SyscallResult {
    let result = call.execute_with(replaced)?;
    let tid = Pid::from_raw(tid);
    match call.kernel.find_thread(tid).map(|thread| thread.pid) {
        Some(pid) if sig == libc::SIGKILL => call.kernel.reap(pid),
        Some(pid) if sig == libc::SIGCONT => call.kernel.process(pid).has_new_signals = true,
        _ => {}
    }
    call.kernel.notify_thread(tid);
    Ok(Action::Return(result))
}

pub fn kill(call: &mut SystemCall, pid: i32, sig: i32) -> SyscallResult {
    // Signal 0 only tests whether a process exists. Answer for the processes of other nodes too, whose IDs a
    // node may have read from a shared PID file.
    if sig == 0 && call.kernel.options.machine.has_process(pid) {
        call.is_poll = true;
        return Ok(Action::Return(0));
    }
    let replaced = [(0, call.real_id(pid)? as u64)];
    if sig == 0 {
        call.is_poll = true;
        return call.execute_with(&replaced).map(Action::Return);
    }
    match call
        .kernel
        .find_process(Pid::from_raw(replaced[0].1 as i32))
    {
        Some(process) => process.has_new_signals = true,
        None => return send_to_processes(call, &replaced),
    }
    call.execute_with(&replaced).map(Action::Return)
}

pub fn rt_sigqueueinfo(
    call: &mut SystemCall,
    tgid: i32,
    _sig: i32,
    _info: Ptr<Siginfo>,
) -> SyscallResult {
    send_to_processes(call, &[(0, call.real_id(tgid)? as u64)])
}

pub fn pidfd_send_signal(call: &mut SystemCall) -> SyscallResult {
    send_to_processes(call, &[])
}

pub fn tkill(call: &mut SystemCall, tid: i32, sig: i32) -> SyscallResult {
    let tid = call.real_id(tid)?;
    send_to_thread(call, tid, sig, &[(0, tid as u64)])
}

/// Handles `tgkill` and `rt_tgsigqueueinfo`, which send a signal to one thread.
pub fn tgkill(call: &mut SystemCall, tgid: i32, tid: i32, sig: i32) -> SyscallResult {
    let (tgid, tid) = (call.real_id(tgid)?, call.real_id(tid)?);
    send_to_thread(call, tid, sig, &[(0, tgid as u64), (1, tid as u64)])
}

/// Traced only for SIGSEGV and SIGTRAP, whose dispositions the tracer may have to restore.
pub fn rt_sigaction(call: &mut SystemCall, signum: i32, act: Ptr<Sigaction>) -> SyscallResult {
    if let (libc::SIGSEGV | libc::SIGTRAP, Ok(Some(action))) =
        (signum, call.memory().read_optional(act))
    {
        let is_lasting =
            action.handler != libc::SIG_DFL as u64 && action.flags as i32 & libc::SA_RESETHAND == 0;
        *call.process().fault_action(signum) = is_lasting.then_some(action);
    }
    Ok(Action::Native)
}

#[cfg(target_arch = "x86_64")]
pub fn pause(call: &mut SystemCall) -> SyscallResult {
    call.wait(NEVER, |_| Ok(Wait::Nothing))?;
    Ok(Restart::WithoutHandler.into())
}

pub fn rt_sigsuspend(call: &mut SystemCall, mask: Ptr<Sigset>, sigsetsize: u64) -> SyscallResult {
    if mask.is_null() {
        return Ok(Action::Native);
    }
    call.set_sigmask(mask, sigsetsize)?;
    call.wait(NEVER, |_| Ok(Wait::Nothing))?;
    Ok(Action::Interrupt {
        restart: Restart::WithoutHandler,
        sigmask: mask.0,
    })
}

pub fn rt_sigtimedwait(
    call: &mut SystemCall,
    set: Ptr<Sigset>,
    info: Ptr<Siginfo>,
    timeout: Ptr<Timespec>,
    _sigsetsize: u64,
) -> SyscallResult {
    let timeout = call
        .memory()
        .read_optional(timeout)?
        .map(Timespec::to_nanos)
        .transpose()?;
    let deadline = call.deadline_after(timeout);
    // Fetch the `siginfo` even if the program did not ask for it: the tracer must know whether the signal
    // came from a timer, to reset that timer's overrun count.
    let details = call.tracee.scratch(&[Siginfo::new(0, 0)])?;
    match call.execute_with(&[(1, details.0), (2, call.tracee.zeros())]) {
        Err(SyscallError::Failed(Errno::EAGAIN)) => {}
        result => {
            let (signal, mut details) = (result?, call.memory().read(details)?);
            call.kernel.on_dequeue(call.pid, &mut details);
            call.memory().write_optional(info, &details)?;
            return Ok(Action::Return(signal));
        }
    }
    match call.wait(deadline, |call| Ok(Wait::Signals(call.memory().read(set)?)))? {
        Wakeup::TimedOut => Err(Errno::EAGAIN.into()),
        Wakeup::Interrupted => Ok(Restart::Never.into()),
    }
}

/// Handles `signalfd`. From now on, threads poll their own file descriptors, since a signalfd polled by the
/// tracer would show the tracer's signals.
pub fn signalfd(call: &mut SystemCall) -> SyscallResult {
    call.kernel.has_signalfd = true;
    call.kernel
        .unblock_all(|thread| matches!(thread.state, State::Blocked(Wait::Descriptors(_))));
    Ok(Action::Native)
}

/// Puts virtual process IDs and simulated timer overruns into the records that were read from a signalfd.
pub fn on_signalfd_read(
    call: &mut SystemCall,
    buf: Ptr<SignalfdSiginfo>,
    len: usize,
) -> nix::Result<()> {
    let mut records = call
        .memory()
        .read_slice(buf, len / size_of::<SignalfdSiginfo>())?;
    for record in &mut records {
        let is_timer = record.code == libc::SI_TIMER;
        let pid = if is_timer {
            record.timer_id
        } else {
            record.pid
        };
        let mut info = Siginfo {
            pid,
            uid: record.uid,
            ..Siginfo::new(record.signo, record.code)
        };
        call.kernel.on_dequeue(call.pid, &mut info);
        if is_timer {
            record.overrun = info.uid;
        } else {
            (record.code, record.pid, record.uid) = (info.code, info.pid, info.uid);
        }
    }
    call.memory().write_slice(buf, &records)
}
