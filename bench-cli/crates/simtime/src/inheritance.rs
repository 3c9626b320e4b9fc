//! Keeps a child from inheriting file descriptors other than 0, 1 and 2.
//!
//! Rust opens its own descriptors with `FD_CLOEXEC`. Those that this process has inherited, for example from `make`
//! or a shell's `3>file`, lack the flag.

#![allow(unsafe_code)]

use std::os::fd::RawFd;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

/// Without `/dev/fd`, the descriptors below this one are examined.
const FALLBACK_LIMIT: RawFd = 1024;

/// Makes `command` start with only its standard streams open. The descriptors of this process do not change.
pub fn inherit_only_stdio(command: &mut Command) {
    let mut fds: Vec<RawFd> = match std::fs::read_dir("/dev/fd") {
        Ok(entries) => entries
            .flatten()
            .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
            .collect(),
        Err(_) => (0..FALLBACK_LIMIT).collect(),
    };
    // SAFETY: `F_GETFD` accesses no memory. For a closed descriptor it returns -1, which has the flag's bit.
    fds.retain(|&fd| fd > 2 && unsafe { libc::fcntl(fd, libc::F_GETFD) } & libc::FD_CLOEXEC == 0);
    // A `pre_exec` closure would replace `posix_spawn` with the slower `fork`.
    if fds.is_empty() {
        return;
    }
    let mark = move || {
        for &fd in &fds {
            // Do not close it: the number may by now be that of the pipe that reports a failed `exec`.
            // SAFETY: `F_SETFD` accesses no memory.
            unsafe { libc::fcntl(fd, libc::F_SETFD, libc::FD_CLOEXEC) };
        }
        Ok(())
    };
    // SAFETY: `fcntl` is async-signal-safe, and the closure neither allocates nor locks.
    unsafe { command.pre_exec(mark) };
}
