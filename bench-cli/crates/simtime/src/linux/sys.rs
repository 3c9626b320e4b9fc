//! All unsafe code of the simulation.

#![allow(unsafe_code)]

use std::io;
use std::os::fd::{AsFd, AsRawFd as _};
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::ptr::NonNull;
use std::sync::OnceLock;
use std::sync::atomic::AtomicU64;

use bytemuck::Zeroable as _;
use nix::errno::Errno;
use nix::libc::{self, c_long, c_uint};
use nix::sys::personality::{self, Persona};
use nix::sys::ptrace;
use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction};
use nix::unistd::Pid;
use rustix::mm::{MapFlags, ProtFlags, mmap, munmap};

use super::syscall::types::{Siginfo, Sigset};

/// The error by which a child reports that `ptrace` was refused. `execve` never returns it.
pub const PTRACE_REFUSED: Errno = Errno::ENOTRECOVERABLE;

/// The error by which a child reports that `ptrace` does not exist.
pub const PTRACE_MISSING: Errno = Errno::EOWNERDEAD;

/// Sets up `command` to be traced by the thread that spawns it. Also disables address randomization, and sets
/// `no_new_privs`, which a seccomp filter requires.
pub fn trace(command: &mut Command) {
    let attach = || {
        // Ignore a failure: some containers forbid disabling address randomization. See
        // `has_fixed_addresses`.
        let _ = personality::set(Persona::ADDR_NO_RANDOMIZE);
        nix::sys::prctl::set_no_new_privs()
            .and_then(|()| ptrace::traceme())
            .map_err(|errno| {
                if errno == Errno::ENOSYS {
                    PTRACE_MISSING
                } else {
                    PTRACE_REFUSED
                }
                .into()
            })
    };
    // SAFETY: between fork and exec, only async-signal-safe operations are allowed. The closure makes system
    // calls, and neither allocates nor locks.
    unsafe { command.pre_exec(attach) };
}

/// Resumes a stopped thread, and delivers `signal` unless it is 0. `nix` lacks the real-time signals.
pub fn resume(tid: Pid, signal: i32) -> nix::Result<()> {
    // SAFETY: this request accesses no memory of this process.
    Errno::result(unsafe {
        libc::ptrace(
            libc::PTRACE_CONT,
            tid.as_raw(),
            0_usize,
            c_long::from(signal),
        )
    })
    .map(drop)
}

/// Like [`resume`], but the thread also stops when it next enters or leaves a system call.
pub fn resume_until_syscall(tid: Pid, signal: i32) -> nix::Result<()> {
    // SAFETY: this request accesses no memory of this process.
    Errno::result(unsafe {
        libc::ptrace(
            libc::PTRACE_SYSCALL,
            tid.as_raw(),
            0_usize,
            c_long::from(signal),
        )
    })
    .map(drop)
}

const PTRACE_GETSIGMASK: c_uint = 0x420a;
const PTRACE_SETSIGMASK: c_uint = 0x420b;

pub fn signal_mask(tid: Pid) -> nix::Result<Sigset> {
    let mut mask = Sigset::EMPTY;
    // SAFETY: the kernel writes as many bytes as the third argument says.
    let result = unsafe {
        libc::ptrace(
            PTRACE_GETSIGMASK,
            tid.as_raw(),
            size_of::<Sigset>(),
            &raw mut mask,
        )
    };
    Errno::result(result).map(|_| mask)
}

pub fn set_signal_mask(tid: Pid, mask: Sigset) -> nix::Result<()> {
    // SAFETY: the kernel reads as many bytes as the third argument says.
    let result = unsafe {
        libc::ptrace(
            PTRACE_SETSIGMASK,
            tid.as_raw(),
            size_of::<Sigset>(),
            &raw const mask,
        )
    };
    Errno::result(result).map(drop)
}

/// Reads the register set with this ELF note type. A shorter set leaves the rest of the value zero.
#[cfg(target_arch = "aarch64")]
pub fn register_set<T: bytemuck::Pod>(tid: Pid, note: usize) -> nix::Result<T> {
    let mut value = T::zeroed();
    let mut buffer = libc::iovec {
        iov_base: (&raw mut value).cast(),
        iov_len: size_of::<T>(),
    };
    // SAFETY: the kernel writes at most `iov_len` bytes, and any bytes are valid for `T`.
    let result =
        unsafe { libc::ptrace(libc::PTRACE_GETREGSET, tid.as_raw(), note, &raw mut buffer) };
    Errno::result(result).map(|_| value)
}

#[cfg(target_arch = "aarch64")]
pub fn set_register_set<T: bytemuck::Pod>(tid: Pid, note: usize, mut value: T) -> nix::Result<()> {
    let mut buffer = libc::iovec {
        iov_base: (&raw mut value).cast(),
        iov_len: size_of::<T>(),
    };
    // SAFETY: the kernel reads at most `iov_len` bytes, and writes only `iov_len`.
    Errno::result(unsafe {
        libc::ptrace(libc::PTRACE_SETREGSET, tid.as_raw(), note, &raw mut buffer)
    })
    .map(drop)
}

const _: () = assert!(size_of::<Siginfo>() == size_of::<libc::siginfo_t>());

pub fn siginfo(tid: Pid) -> nix::Result<Siginfo> {
    let mut info = Siginfo::zeroed();
    // SAFETY: `Siginfo` has the size of `siginfo_t`, and any bytes are valid for it.
    let result = unsafe {
        libc::ptrace(
            libc::PTRACE_GETSIGINFO,
            tid.as_raw(),
            0_usize,
            &raw mut info,
        )
    };
    Errno::result(result).map(|_| info)
}

pub fn set_siginfo(tid: Pid, info: &Siginfo) -> nix::Result<()> {
    // SAFETY: `Siginfo` has the size of `siginfo_t`.
    Errno::result(unsafe { libc::ptrace(libc::PTRACE_SETSIGINFO, tid.as_raw(), 0_usize, info) })
        .map(drop)
}

/// Queues a signal for a process, or for one of its threads.
pub fn queue_signal(pid: Pid, tid: Option<Pid>, info: &Siginfo) -> nix::Result<()> {
    let (pid, signal) = (pid.as_raw(), info.signo);
    // SAFETY: `Siginfo` has the size of `siginfo_t`, which the kernel only reads.
    let result = unsafe {
        match tid {
            Some(tid) => {
                libc::syscall(libc::SYS_rt_tgsigqueueinfo, pid, tid.as_raw(), signal, info)
            }
            None => libc::syscall(libc::SYS_rt_sigqueueinfo, pid, signal, info),
        }
    };
    Errno::result(result).map(drop)
}

/// Sets the count of expirations of a timerfd, and wakes its readers.
pub fn set_timerfd_ticks(file: impl AsFd, ticks: u64) -> nix::Result<()> {
    const TFD_IOC_SET_TICKS: libc::Ioctl = libc::_IOW::<u64>(b'T' as u32, 0);
    // SAFETY: the request reads one `u64`.
    Errno::result(unsafe {
        libc::ioctl(
            file.as_fd().as_raw_fd(),
            TFD_IOC_SET_TICKS,
            &raw const ticks,
        )
    })
    .map(drop)
}

/// The signal that periodically interrupts the tracer's waits. SIGURG is ignored by default, and rarely used.
pub const WATCHDOG_SIGNAL: Signal = Signal::SIGURG;

/// Makes [`WATCHDOG_SIGNAL`] interrupt system calls, in the whole process.
pub fn catch_watchdog_signal() -> nix::Result<()> {
    extern "C" fn nothing(_: libc::c_int) {}
    static CAUGHT: OnceLock<nix::Result<()>> = OnceLock::new();
    *CAUGHT.get_or_init(|| {
        // Without SA_RESTART, calls fail with EINTR.
        let action = SigAction::new(
            SigHandler::Handler(nothing),
            SaFlags::empty(),
            SigSet::empty(),
        );
        // SAFETY: the handler does nothing.
        unsafe { sigaction(WATCHDOG_SIGNAL, &action) }.map(drop)
    })
}

/// `N` words of a file, in a shared mapping.
pub struct SharedWords<const N: usize>(NonNull<[AtomicU64; N]>);

impl<const N: usize> SharedWords<N> {
    /// Maps a file that is long enough, and sealed against shrinking.
    pub fn map(file: impl AsFd, offset: u64) -> io::Result<Self> {
        let protection = ProtFlags::READ | ProtFlags::WRITE;
        // SAFETY: the kernel chooses an unused address.
        let address = unsafe {
            mmap(
                std::ptr::null_mut(),
                8 * N,
                protection,
                MapFlags::SHARED,
                file,
                offset,
            )
        }?;
        NonNull::new(address.cast())
            .map(SharedWords)
            .ok_or_else(|| io::ErrorKind::OutOfMemory.into())
    }

    pub fn words(&self) -> &[AtomicU64; N] {
        // SAFETY: the mapping is aligned and lives as long as `self`. Other processes may write to it, which
        // atomics allow.
        unsafe { self.0.as_ref() }
    }
}

impl<const N: usize> Drop for SharedWords<N> {
    fn drop(&mut self) {
        // SAFETY: no reference to the mapping outlives `self`.
        let _ = unsafe { munmap(self.0.as_ptr().cast(), 8 * N) };
    }
}
