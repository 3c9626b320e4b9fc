//! Processes: their IDs, their children, and the CPUs that they run on.

use nix::errno::Errno;
use nix::libc;
use nix::unistd::Pid;

use super::types::{Rusage, Siginfo};
use super::{Action, Restart, SyscallError, SyscallResult, SystemCall, time, unsupported};
use crate::platform::clock::NEVER;
use crate::platform::kernel::RefusedCall;
use crate::platform::kernel::thread::{ALL_CPUS, Thread, Wait};
use crate::platform::memory::Ptr;
use crate::platform::sys;
use crate::platform::tracee::TraceError;

/// Handles the calls whose result is a process or thread ID, such as `getpid`.
pub fn get_id(call: &mut SystemCall) -> SyscallResult {
    let real = call.execute()?;
    Ok(Action::Return(call.virtual_id(real)))
}

pub fn getpid(call: &mut SystemCall) -> SyscallResult {
    Ok(Action::Return(call.virtual_id(call.pid.as_raw().into())))
}

pub fn gettid(call: &mut SystemCall) -> SyscallResult {
    Ok(Action::Return(call.virtual_id(call.tid.as_raw().into())))
}

/// Handles `getpgid` and `getsid`, translating between virtual and real process IDs.
pub fn getpgid(call: &mut SystemCall, pid: i32) -> SyscallResult {
    let real = call.execute_with(&[(0, call.real_id(pid)? as u64)])?;
    Ok(Action::Return(call.virtual_id(real)))
}

pub fn setpgid(call: &mut SystemCall, pid: i32, pgid: i32) -> SyscallResult {
    call.execute_with(&[
        (0, call.real_id(pid)? as u64),
        (1, call.real_id(pgid)? as u64),
    ])
    .map(Action::Return)
}

/// Executes a system call after replacing the virtual process ID in its first argument with the real one.
pub fn with_pid(call: &mut SystemCall, pid: i32) -> SyscallResult {
    call.execute_with(&[(0, call.real_id(pid)? as u64)])
        .map(Action::Return)
}

/// Handles `getpriority`, `ioprio_get` and their setters, translating `who` if it is a virtual process ID. A
/// user ID is passed on unchanged.
pub fn with_who(call: &mut SystemCall, _which: i32, who: i32) -> SyscallResult {
    call.execute_with(&[(1, call.real_id(who)? as u64)])
        .map(Action::Return)
}

/// Handles `capget` and `capset`, translating the virtual process ID in the header `[version, pid]`.
pub fn capget(call: &mut SystemCall, hdrp: Ptr<[i32; 2]>) -> SyscallResult {
    let [version, pid] = call.memory().read(hdrp)?;
    if pid == 0 {
        return Ok(Action::Native);
    }
    let header = call.tracee.scratch(&[version, call.real_id(pid)?])?;
    call.execute_with(&[(0, header.0)]).map(Action::Return)
}

/// Lets the real kernel execute `clone`, unless its flags are unsupported. A ptrace event then reports the
/// new process or thread.
pub fn clone(call: &mut SystemCall, flags: u64) -> SyscallResult {
    const NAMESPACES: i32 = libc::CLONE_NEWPID | libc::CLONE_NEWNS | libc::CLONE_NEWUSER;
    let flags = flags as i32;
    // The tracer's copies of descriptors belong to a process.
    let has_other_descriptors =
        (flags & libc::CLONE_THREAD == 0) != (flags & libc::CLONE_FILES == 0);
    if flags & (libc::CLONE_UNTRACED | NAMESPACES) != 0 || has_other_descriptors {
        return Err(unsupported(format_args!(
            "calls {} with the flags {flags:#x}",
            call.name()
        )));
    }
    Ok(Action::Native)
}

/// Handles `clone3` like `clone`. `cl_args` points to a `struct clone_args`, whose first field holds the
/// flags.
pub fn clone3(call: &mut SystemCall, cl_args: Ptr<u64>) -> SyscallResult {
    call.memory()
        .read(cl_args)
        .map_or(Ok(Action::Native), |flags| clone(call, flags))
}

pub fn exit_group(call: &mut SystemCall) -> SyscallResult {
    sys::resume(call.tid, 0).map_err(TraceError::from)?;
    call.kernel.reap(call.pid);
    Ok(Action::Gone)
}

/// Waits for a child unless `WNOHANG` is set.
fn wait_for_child(call: &mut SystemCall, options: i32) -> SyscallResult {
    if options & libc::WNOHANG != 0 {
        call.is_poll = true;
        return Ok(Action::Return(0));
    }
    call.wait(NEVER, |_| Ok(Wait::Child))?;
    Ok(Restart::IfRequested.into())
}

pub fn wait4(
    call: &mut SystemCall,
    pid: i32,
    _wstatus: Ptr<i32>,
    options: i32,
    rusage: Ptr<Rusage>,
) -> SyscallResult {
    match call.execute_with(&[
        (0, call.real_id(pid)? as u64),
        (2, (options | libc::WNOHANG) as u64),
    ])? {
        0 => wait_for_child(call, options),
        child => {
            time::correct_usage(call, rusage, 0)?;
            Ok(Action::Return(call.virtual_id(child)))
        }
    }
}

pub fn waitid(
    call: &mut SystemCall,
    idtype: u32,
    id: i32,
    infop: Ptr<Siginfo>,
    options: i32,
    rusage: Ptr<Rusage>,
) -> SyscallResult {
    // Supply a `siginfo` buffer if the program passed none: with `WNOHANG`, only its `si_pid` tells whether a
    // child has changed state.
    let infop = if infop.is_null() {
        call.tracee.scratch(&[Siginfo::new(0, 0)])?
    } else {
        infop
    };
    call.execute_with(&[
        (1, call.real_id(id)? as u64),
        (2, infop.0),
        (3, (options | libc::WNOHANG) as u64),
    ])?;
    let si_pid = infop.field::<i32>(std::mem::offset_of!(Siginfo, pid) as u64);
    let child = call.memory().read(si_pid)?;
    if child != 0 {
        call.memory()
            .write(si_pid, &call.kernel.ids.to_virtual(child))?;
        time::correct_usage(call, rusage, 0)?;
        return Ok(Action::Return(0));
    }
    if idtype == libc::P_PIDFD && options & libc::WNOHANG == 0 {
        let flags = rustix::fs::fcntl_getfl(call.descriptor(id)?);
        if flags.is_ok_and(|flags| flags.contains(rustix::fs::OFlags::NONBLOCK)) {
            call.is_poll = true;
            return Err(Errno::EAGAIN.into());
        }
    }
    wait_for_child(call, options)
}

pub fn sched_yield(call: &mut SystemCall) -> SyscallResult {
    call.is_poll = true;
    Ok(Action::Return(0))
}

/// Returns the thread whose CPU affinity `pid` refers to. IDs outside the program stand for the caller.
fn affinity_owner<'a>(call: &'a mut SystemCall, pid: i32) -> Result<&'a mut Thread, SyscallError> {
    let tid = Pid::from_raw(call.real_id(pid)?);
    if call.kernel.find_thread(tid).is_some() {
        return Ok(call.kernel.thread(tid));
    }
    if pid != 0 && !std::fs::exists(format!("/proc/{tid}")).unwrap_or_default() {
        return Err(Errno::ESRCH.into());
    }
    Ok(call.thread())
}

pub fn sched_getaffinity(
    call: &mut SystemCall,
    pid: i32,
    cpusetsize: u32,
    mask: Ptr<u64>,
) -> SyscallResult {
    if cpusetsize == 0 || !cpusetsize.is_multiple_of(8) {
        return Err(Errno::EINVAL.into());
    }
    let affinity = affinity_owner(call, pid)?.affinity;
    call.memory().write(mask, &affinity)?;
    Ok(Action::Return(8))
}

pub fn sched_setaffinity(
    call: &mut SystemCall,
    pid: i32,
    cpusetsize: u32,
    mask: Ptr<u8>,
) -> SyscallResult {
    let cpus = if cpusetsize == 0 {
        0
    } else {
        u64::from(call.memory().read(mask)?) & ALL_CPUS
    };
    let thread = affinity_owner(call, pid)?;
    if cpus == 0 {
        return Err(Errno::EINVAL.into());
    }
    thread.affinity = cpus;
    call.kernel.switch_to(call.tid);
    Ok(Action::Return(0))
}

pub fn getcpu(call: &mut SystemCall, cpu: Ptr<u32>, node: Ptr<u32>) -> SyscallResult {
    call.memory()
        .write_optional(cpu, &call.thread().affinity.trailing_zeros())?;
    call.memory().write_optional(node, &0)?;
    Ok(Action::Return(0))
}

/// Fails `rseq` with `ENOSYS`, so that glibc gets the CPU number from the patched vDSO. Programs must cope
/// with that anyway, since older kernels lack `rseq`.
pub fn rseq(_: &mut SystemCall) -> SyscallResult {
    Err(Errno::ENOSYS.into())
}

/// Fails a system call with `ENOSYS`, as an older kernel would. If the program turns out to have no fallback
/// and exits, the simulation ends with an error that names the call.
pub fn refuse(call: &mut SystemCall) -> SyscallResult {
    call.kernel.refusal = Some(RefusedCall {
        call: call.number(),
        tid: call.tid,
        is_answering: false,
    });
    Err(Errno::ENOSYS.into())
}

pub fn prctl(call: &mut SystemCall, op: i32, arg2: u64) -> SyscallResult {
    const PR_SET_SYSCALL_USER_DISPATCH: i32 = 59;
    match op {
        libc::PR_SET_TSC | libc::PR_SET_SECCOMP | PR_SET_SYSCALL_USER_DISPATCH => {
            Err(unsupported(format_args!("calls prctl with operation {op}")))
        }
        // Unsupported, because the tracer cannot access the memory of an undumpable process.
        libc::PR_SET_DUMPABLE if arg2 == 0 => Err(unsupported("calls prctl to become undumpable")),
        libc::PR_GET_TSC => call
            .memory()
            .write(Ptr::new(arg2), &libc::PR_TSC_ENABLE)
            .map(|()| Ok(Action::Return(0)))?,
        libc::PR_SET_PTRACER => call
            .execute_with(&[(1, i64::from(call.real_id(arg2 as i32)?) as u64)])
            .map(Action::Return),
        _ => Ok(Action::Native),
    }
}
