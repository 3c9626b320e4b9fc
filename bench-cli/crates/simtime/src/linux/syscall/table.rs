//! Says for each system call whether it is emulated or passed through. All others are unsupported.

use std::sync::LazyLock;

use nix::libc;
use syscalls::Sysno::{self, *};

use super::{
    SyscallResult, SystemCall, disk, file, futex, io, poll, process, random, signal, socket,
    splice, time, timer, unsupported,
};
use crate::platform::memory::Ptr;

/// The properties of a program that select its seccomp filter.
#[derive(Clone, Copy, Debug)]
pub struct Profile {
    /// Whether the program is in a known version of Go, and gets a non-blocking stdin.
    pub is_go: bool,
    pub counts_outputs: bool,
    /// Whether the machine can lose power.
    pub tracks_disk: bool,
}

/// When the seccomp filter lets a system call run untraced. A condition holds the index of an argument, and
/// the value to compare it with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Untraced {
    Always,
    Never,
    IfEqual(u8, u32),
    UnlessEither(u8, [u32; 2]),
    IfBelow(u8, u32),
    UnlessSet(u8, u32),
}

type Handler = Box<dyn Fn(&mut SystemCall) -> SyscallResult + Send + Sync>;

enum Entry {
    /// The call runs untraced, since it involves neither time, waiting, randomness nor process IDs.
    Passed,
    /// The call has a handler. The rule lists the cases that the filter may pass through untraced.
    Emulated(Handler, fn(Profile) -> Untraced),
    Unsupported,
}

struct Table(Vec<Entry>);

static TABLE: LazyLock<Table> = LazyLock::new(|| {
    let mut table = Table(
        (0..=Sysno::last().id())
            .map(|_| Entry::Unsupported)
            .collect(),
    );
    table.add_common();
    #[cfg(target_arch = "x86_64")]
    table.add_legacy();
    table
});

/// Lets writes to the standard streams run untraced, since they are frequent; the watchdog detects those that
/// block. If outputs are counted, only writes to stderr run untraced.
fn standard_output(profile: Profile) -> Untraced {
    if profile.counts_outputs {
        Untraced::IfEqual(0, 2)
    } else {
        Untraced::IfBelow(0, 3)
    }
}

fn unless_counted(profile: Profile) -> Untraced {
    if profile.counts_outputs {
        Untraced::Never
    } else {
        unless_tracked(profile)
    }
}

fn unless_tracked(profile: Profile) -> Untraced {
    if profile.tracks_disk {
        Untraced::Never
    } else {
        Untraced::Always
    }
}

fn private_mapping(_: Profile) -> Untraced {
    Untraced::UnlessSet(3, libc::MAP_SHARED as u32)
}

/// Lets a Go program read stdin untraced, since its stdin is made non-blocking; see
/// [`runtimes`](crate::platform::runtimes).
fn go_stdin(profile: Profile) -> Untraced {
    if profile.is_go {
        Untraced::IfEqual(0, 0)
    } else {
        Untraced::Never
    }
}

/// Lets a Go program's `epoll_wait` run untraced if its timeout is zero. Go's scheduler reads the clock
/// between such calls, which is enough to advance simulated time.
fn go_netpoll(profile: Profile) -> Untraced {
    if profile.is_go {
        Untraced::IfEqual(3, 0)
    } else {
        Untraced::Never
    }
}

fn own_process(_: Profile) -> Untraced {
    Untraced::IfEqual(0, 0)
}

impl Table {
    #[rustfmt::skip]
    fn add_common(&mut self) {
        self.emulate(&[clock_gettime], time::clock_gettime);
        self.emulate(&[clock_getres], time::clock_getres);
        self.emulate(&[gettimeofday], time::gettimeofday);
        self.emulate(&[times], time::times);
        self.emulate(&[getrusage], time::getrusage);
        self.emulate(&[sysinfo], time::sysinfo);
        self.emulate(&[clock_settime], time::clock_settime);
        self.emulate(&[settimeofday], time::settimeofday);
        self.emulate(&[adjtimex], time::adjtimex);
        self.emulate(&[clock_adjtime], time::clock_adjtime);
        self.emulate(&[nanosleep], time::nanosleep);
        self.emulate(&[clock_nanosleep], time::clock_nanosleep);

        self.emulate(&[getitimer], timer::getitimer);
        self.emulate(&[setitimer], timer::setitimer);
        self.emulate(&[timer_create], timer::timer_create);
        self.emulate(&[timer_settime], timer::timer_settime);
        self.emulate(&[timer_gettime], timer::timer_gettime);
        self.emulate(&[timer_getoverrun], timer::timer_getoverrun);
        self.emulate(&[timer_delete], timer::timer_delete);
        self.emulate(&[timerfd_create], timer::timerfd_create);
        self.emulate(&[timerfd_settime], timer::timerfd_settime);
        self.emulate(&[timerfd_gettime], timer::timerfd_gettime);

        self.emulate(&[ppoll], poll::ppoll);
        self.emulate(&[pselect6], poll::pselect6);
        self.emulate_unless(&[epoll_pwait], poll::epoll_pwait, go_netpoll);
        self.emulate(&[epoll_pwait2], poll::epoll_pwait2);

        self.emulate(&[futex], futex::futex);

        self.emulate(&[kill], signal::kill);
        self.emulate(&[tkill], signal::tkill);
        self.emulate(&[tgkill, rt_tgsigqueueinfo], signal::tgkill);
        self.emulate(&[rt_sigqueueinfo], signal::rt_sigqueueinfo);
        self.emulate(&[pidfd_send_signal], signal::pidfd_send_signal);
        self.emulate_unless(&[rt_sigaction], signal::rt_sigaction, |_| Untraced::UnlessEither(0, [libc::SIGSEGV as u32, libc::SIGTRAP as u32]));
        self.emulate(&[rt_sigsuspend], signal::rt_sigsuspend);
        self.emulate(&[rt_sigtimedwait], signal::rt_sigtimedwait);
        self.emulate(&[signalfd4], signal::signalfd);

        self.emulate(&[getpid], process::getpid);
        self.emulate(&[gettid], process::gettid);
        self.emulate(&[getppid, setsid], process::get_id);
        self.emulate(&[getpgid, getsid], process::getpgid);
        self.emulate(&[setpgid], process::setpgid);
        self.emulate_unless(&[
            get_robust_list, pidfd_open, prlimit64, process_vm_readv, process_vm_writev, sched_getattr,
            sched_getparam, sched_getscheduler, sched_rr_get_interval, sched_setattr, sched_setparam,
            sched_setscheduler,
        ], process::with_pid, own_process);
        self.emulate(&[getpriority, setpriority, ioprio_get, ioprio_set], process::with_who);
        self.emulate(&[capget, capset], process::capget);
        self.emulate(&[clone], process::clone);
        self.emulate(&[clone3], process::clone3);
        self.emulate(&[exit_group], process::exit_group);
        self.emulate(&[wait4], process::wait4);
        self.emulate(&[waitid], process::waitid);
        self.emulate(&[sched_yield], process::sched_yield);
        self.emulate(&[sched_getaffinity], process::sched_getaffinity);
        self.emulate(&[sched_setaffinity], process::sched_setaffinity);
        self.emulate(&[getcpu], process::getcpu);
        self.emulate(&[prctl], process::prctl);
        self.emulate(&[rseq], process::rseq);
        self.emulate(&[io_uring_setup, futex_waitv], process::refuse);

        self.emulate(&[getrandom], random::getrandom);

        self.emulate_unless(&[read], io::read, go_stdin);
        self.emulate(&[readv], io::readv);
        self.emulate(&[pread64], io::pread64);
        self.emulate(&[preadv], io::preadv);
        self.emulate(&[preadv2], io::preadv2);
        self.emulate_unless(&[write], io::write, standard_output);
        self.emulate_unless(&[writev], io::writev, standard_output);
        self.emulate(&[pwritev2], io::pwritev2);

        self.emulate(&[splice], splice::splice);
        self.emulate(&[tee], splice::tee);
        self.emulate(&[vmsplice], splice::vmsplice);
        self.emulate(&[sendfile], splice::sendfile);

        self.emulate(&[bind], socket::bind);
        self.emulate(&[connect], socket::connect);
        self.emulate(&[accept, accept4], socket::accept);
        self.emulate(&[recvfrom], socket::recvfrom);
        self.emulate(&[recvmsg], socket::recvmsg);
        self.emulate(&[sendto], socket::sendto);
        self.emulate(&[sendmsg], socket::sendmsg);
        self.emulate(&[getsockopt], socket::getsockopt);

        self.emulate(&[openat], file::openat);
        self.emulate(&[openat2], file::openat2);
        self.emulate(&[fstat], file::fstat);
        #[cfg(target_arch = "aarch64")]
        self.emulate(&[fstatat], file::fstatat);
        #[cfg(target_arch = "x86_64")]
        self.emulate(&[newfstatat], file::fstatat);
        self.emulate(&[statx], file::statx);
        self.emulate(&[faccessat, faccessat2, readlinkat], file::with_path::<1>);
        self.emulate(&[mkdirat], file::mkdirat);
        self.emulate(&[utimensat], file::utimensat);
        self.emulate(&[pwrite64, pwritev, ftruncate], file::modify);
        self.emulate(&[copy_file_range], file::copy_file_range);
        self.emulate(&[renameat, renameat2], disk::renameat);
        self.emulate_unless(&[truncate], disk::truncate, unless_counted);
        self.emulate(&[unlinkat], disk::unlinkat);
        self.emulate_unless(&[fallocate], disk::fallocate, unless_tracked);
        self.emulate_unless(&[fsync, fdatasync], disk::fsync, unless_tracked);
        self.emulate_unless(&[sync], disk::sync, unless_tracked);
        self.emulate_unless(&[syncfs], disk::syncfs, unless_tracked);
        self.emulate_unless(&[mmap], disk::mmap, private_mapping);
        self.emulate_unless(&[msync], disk::msync, unless_tracked);
        self.emulate_unless(&[linkat], disk::linkat, unless_tracked);
        self.emulate_unless(&[symlinkat], disk::symlinkat, unless_tracked);
        self.emulate(&[close], io::close);
        self.emulate(&[close_range], io::close_range);
        self.emulate(&[dup3], io::dup3);
        self.emulate(&[flock], file::flock);
        self.emulate(&[fcntl], file::fcntl);

        // Memory management calls run untraced.
        self.pass(&[
            brk, get_mempolicy, madvise, mbind, membarrier, memfd_create, mincore, mlock, mlock2, mlockall,
            mprotect, mremap, mseal, munlock, munlockall, munmap, pkey_alloc, pkey_free, pkey_mprotect,
            set_mempolicy,
        ]);
        // These file descriptor calls run untraced. If one blocks after all, the watchdog ends the
        // simulation.
        self.pass(&[
            dup, epoll_create1, epoll_ctl, eventfd2, getpeername, getsockname,
            inotify_add_watch, inotify_init1, inotify_rm_watch, ioctl, listen, lseek, pipe2,
            setsockopt, shutdown, socket, socketpair,
        ]);
        // These file system calls run untraced.
        self.pass(&[
            chdir, fadvise64, fchdir, fchmod, fchmodat, fchmodat2, fchown, fchownat,
            fgetxattr, flistxattr, fremovexattr, fsetxattr, fstatfs, getcwd, getdents64, getxattr, lgetxattr,
            listxattr, llistxattr, lremovexattr, lsetxattr, mknodat, name_to_handle_at, readahead,
            removexattr, setxattr, statfs, sync_file_range, umask,
        ]);
        // Calls that affect only the caller run untraced. A ptrace event still reports `execve`.
        self.pass(&[
            execve, execveat, exit, getegid, geteuid, getgid, getgroups, getresgid, getresuid, getrlimit, getuid,
            personality, rt_sigpending, rt_sigprocmask, rt_sigreturn, sched_get_priority_max, sched_get_priority_min,
            set_robust_list, set_tid_address, setfsgid, setfsuid, setgid, setgroups, setregid, setresgid, setresuid,
            setreuid, setrlimit, setuid, sigaltstack, uname,
        ]);
    }

    /// Adds the legacy system calls, such as `open` and `poll`, that x86-64 has and newer architectures lack.
    #[cfg(target_arch = "x86_64")]
    #[rustfmt::skip]
    fn add_legacy(&mut self) {
        self.emulate(&[time], time::time);
        self.emulate(&[alarm], timer::alarm);
        self.emulate(&[poll], poll::poll);
        self.emulate(&[select], poll::select);
        self.emulate_unless(&[epoll_wait], poll::epoll_wait, go_netpoll);
        self.emulate(&[pause], signal::pause);
        self.emulate(&[signalfd], signal::signalfd);
        self.emulate(&[getpgrp], process::get_id);
        self.emulate(&[open], file::open);
        self.emulate(&[creat], file::creat);
        self.emulate(&[stat, lstat], file::stat);
        self.emulate(&[access, readlink], file::with_path::<0>);
        self.emulate(&[mkdir], file::mkdir);
        self.emulate(&[utime, utimes], file::utimes);
        self.emulate(&[rename], disk::rename);
        self.emulate(&[unlink], disk::unlink);
        self.emulate_unless(&[link, symlink], disk::link, unless_tracked);
        self.emulate_unless(&[rmdir], disk::rmdir, unless_tracked);
        self.emulate(&[dup2], io::dup3);
        self.pass(&[
            arch_prctl, chmod, chown, epoll_create, eventfd, fork, futimesat, getdents, inotify_init, lchown,
            map_shadow_stack, mknod, pipe, vfork,
        ]);
    }

    fn pass(&mut self, calls: &[Sysno]) {
        calls
            .iter()
            .for_each(|call| self.insert(*call, Entry::Passed));
    }

    fn emulate<A>(&mut self, calls: &[Sysno], handler: impl IntoHandler<A>) {
        self.emulate_unless(calls, handler, |_| Untraced::Never);
    }

    fn emulate_unless<A>(
        &mut self,
        calls: &[Sysno],
        handler: impl IntoHandler<A>,
        pass: fn(Profile) -> Untraced,
    ) {
        calls
            .iter()
            .for_each(|call| self.insert(*call, Entry::Emulated(handler.into_handler(), pass)));
    }

    fn insert(&mut self, call: Sysno, entry: Entry) {
        let previous = std::mem::replace(&mut self.0[call.id() as usize], entry);
        debug_assert!(
            matches!(previous, Entry::Unsupported),
            "{call} is listed twice"
        );
    }
}

/// Returns the rule of the filter for each call, in the order of their numbers.
pub fn pass_rules(profile: Profile) -> impl Iterator<Item = Untraced> {
    TABLE.0.iter().map(move |entry| match entry {
        Entry::Passed => Untraced::Always,
        Entry::Emulated(_, pass) => pass(profile),
        Entry::Unsupported => Untraced::Never,
    })
}

/// Returns whether a call's handler can continue it after it has blocked in the real kernel.
pub fn can_take_over(number: i64) -> bool {
    matches!(
        Sysno::new(number as usize),
        Some(read | write | writev | sendto | sendmsg)
    )
}

pub(super) fn dispatch(call: &mut SystemCall) -> SyscallResult {
    match TABLE.0.get(call.registers.number() as usize) {
        Some(Entry::Emulated(handler, _)) => handler(call),
        Some(Entry::Passed) => Ok(super::Action::Native),
        // A negative system call number is invalid, so let the real kernel fail it with `ENOSYS`.
        _ if call.registers.number() < 0 => Ok(super::Action::Native),
        Some(Entry::Unsupported) | None => Err(unsupported(format_args!("calls {}", call.name()))),
    }
}

/// A type that a handler's argument can have.
trait FromRegister {
    fn from_register(value: u64) -> Self;
}

impl<T> FromRegister for Ptr<T> {
    fn from_register(value: u64) -> Self {
        Ptr::new(value)
    }
}

macro_rules! integer_arguments {
    ($($integer:ty),*) => {$(
        impl FromRegister for $integer {
            fn from_register(value: u64) -> Self {
                value as $integer
            }
        }
    )*};
}
integer_arguments!(i32, u32, i64, u64);

/// A function that takes a [`SystemCall`] and the first arguments of the system call. `A` is the tuple of their types.
trait IntoHandler<A>: Copy {
    fn into_handler(self) -> Handler;
}

macro_rules! handler_with {
    ($($argument:ident $index:tt),*) => {
        impl<Function, $($argument: FromRegister),*> IntoHandler<($($argument,)*)> for Function
        where
            Function: Fn(&mut SystemCall, $($argument),*) -> SyscallResult + Copy + Send + Sync + 'static,
        {
            fn into_handler(self) -> Handler {
                Box::new(move |call| self(call, $($argument::from_register(call.registers.arguments()[$index])),*))
            }
        }
    };
}
handler_with!();
handler_with!(A 0);
handler_with!(A 0, B 1);
handler_with!(A 0, B 1, C 2);
handler_with!(A 0, B 1, C 2, D 3);
handler_with!(A 0, B 1, C 2, D 3, E 4);
handler_with!(A 0, B 1, C 2, D 3, E 4, F 5);
