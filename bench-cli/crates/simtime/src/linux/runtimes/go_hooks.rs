//! Connects a Go process to the [system call buffer](crate::platform::syscall_buffer).
//!
//! Since 1.19, Go makes all reads, writes and waits in a few small functions. Hooking those catches every use of
//! the standard streams, unless the program has C code.

use nix::unistd::Pid;

use super::GoRuntime;
use crate::platform::arch::{Hook, Registers};
use crate::platform::kernel::Kernel;
use crate::platform::procfs;
use crate::platform::syscall_buffer::Registration;
use crate::platform::tracee::Tracee;

/// What has been found out and set up so far.
#[derive(Default)]
pub(super) struct GoHooks {
    /// `None` until they are first needed, and empty if they cannot be installed.
    installed: Option<Vec<Hook>>,
    /// `None` if the standard streams must be examined again.
    pub(super) registration: Option<Option<Registration>>,
}

/// Returns the hook in which a thread with these registers is held, and how it waits for standard input. Returns
/// `None` unless the thread is a Go network poller that can use the buffer.
pub fn find(kernel: &mut Kernel, tid: Pid, registers: Registers) -> Option<(Hook, Registration)> {
    let (tracee, pid) = (kernel.tracee(tid), kernel.thread(tid).pid);
    let Kernel {
        processes, stdio, ..
    } = kernel;
    let go = processes
        .iter_mut()
        .find(|process| process.pid == pid)?
        .go
        .as_mut()?;
    let epoll_fd = go.netpoll_fd.filter(|fd| *fd == registers.arguments()[0])?;
    let registration = (*go.hooks.registration.get_or_insert_with(|| {
        let data = procfs::epoll_data(tid, epoll_fd as i32, 0)?;
        (stdio.is_connected_to(tid) && procfs::is_nonblocking(tid, 0))
            .then_some(Registration { epoll_fd, data })
    }))?;
    if go.hooks.installed.is_none() {
        go.hooks.installed = Some(install(go, tracee).unwrap_or_default());
    }
    Some((
        *go.hooks
            .installed
            .iter()
            .flatten()
            .find(|hook| hook.holds(registers))?,
        registration,
    ))
}

fn install(go: &GoRuntime, tracee: Tracee) -> Option<Vec<Hook>> {
    let functions = Some(&go.functions).filter(|functions| !functions.has_other_calls)?;
    let epoll_wait = Some(&functions.epoll_wait).filter(|ranges| ranges.starts().next().is_some());
    let all = [&functions.syscall, &functions.write]
        .into_iter()
        .chain(epoll_wait)
        .enumerate();
    all.map(|(slot, ranges)| {
        ranges
            .starts()
            .find_map(|start| Hook::install(tracee, start.wrapping_add(go.bias), slot))
    })
    .collect()
}
