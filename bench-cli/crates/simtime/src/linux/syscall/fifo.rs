//! Opening a named pipe, which blocks until its other end is open, too.

use std::os::fd::AsFd as _;

use nix::errno::Errno;
use nix::libc;
use rustix::event::PollFlags;
use rustix::fs::{OFlags, fcntl_getfl, fcntl_setfl};
use syscalls::Sysno;

use super::{Action, Restart, SyscallError, SyscallResult, SystemCall, unsupported};
use crate::disk::FileId;
use crate::platform::clock::NEVER;
use crate::platform::descriptor::{self, errno};
use crate::platform::kernel::thread::Wait;

/// Emulates opening a named pipe. `index` is the position of `flags` among the system call's arguments.
pub fn open(call: &mut SystemCall, fifo: FileId, index: usize, flags: i32) -> SyscallResult {
    if !call
        .kernel
        .options
        .machine
        .claim_file(fifo, call.kernel.options.index)
    {
        return Err(unsupported("shares a named pipe with another node"));
    }
    let (mode, blocks) = (flags & libc::O_ACCMODE, flags & libc::O_NONBLOCK == 0);
    let opened = match call.pending().opened_fd {
        Some(fd) => Ok(fd),
        None => call.execute_with(&[(index, (flags | libc::O_NONBLOCK) as u64)]),
    };
    let fd = match opened {
        Err(SyscallError::Failed(Errno::ENXIO)) if blocks => return wait_for_peer(call),
        opened => opened?,
    };
    if mode != libc::O_WRONLY {
        call.kernel.fifos_with_reader.insert(fifo);
    } else if !call.kernel.fifos_with_reader.contains(&fifo) {
        return Err(unsupported(format_args!(
            "calls {} for a named pipe to a process outside the run",
            call.name()
        )));
    }
    if !blocks {
        return Ok(Action::Return(fd));
    }
    let file = call.descriptor(fd as i32)?;
    // An empty pipe reads as EOF while it has no writer. POLLHUP means that a writer has come and gone.
    let is_readable = || {
        descriptor::ready(std::iter::once((
            file.as_fd(),
            PollFlags::IN | PollFlags::HUP,
        ))) == [true]
    };
    if mode == libc::O_RDONLY && !is_readable() && rustix::io::read(&file, &mut [0]) == Ok(0) {
        // Count a newly opened read end as activity, so that a writer blocked in `open` tries again.
        call.kernel.epoch += u64::from(call.pending().opened_fd.replace(fd).is_none());
        let interrupted = wait_for_peer(call)?;
        call.inject(Sysno::close, [fd as u64, 0, 0, 0, 0, 0])?;
        return Ok(interrupted);
    }
    fcntl_getfl(&file)
        .and_then(|flags| fcntl_setfl(&file, flags - OFlags::NONBLOCK))
        .map_err(errno)?;
    Ok(Action::Return(fd))
}

fn wait_for_peer(call: &mut SystemCall) -> SyscallResult {
    call.wait(NEVER, |_| Ok(Wait::Activity))?;
    Ok(Restart::IfRequested.into())
}
