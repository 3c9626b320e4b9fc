//! Copies of a traced process's file descriptors, which the tracer polls on its behalf.

use std::os::fd::{AsFd as _, BorrowedFd, OwnedFd};

use nix::errno::Errno;
use nix::unistd::Pid;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

/// A pidfd through which the tracer copies the file descriptors of a traced process.
#[derive(Debug)]
pub struct DescriptorTable(OwnedFd);

impl DescriptorTable {
    pub fn new(pid: Pid) -> nix::Result<DescriptorTable> {
        Self::open(pid, PidfdFlags::empty())
    }

    /// Opens the file descriptor table through a thread other than the main thread. Needs Linux 6.9.
    pub fn from_thread(tid: Pid) -> nix::Result<DescriptorTable> {
        Self::open(tid, PidfdFlags::from_bits_retain(nix::libc::PIDFD_THREAD))
    }

    fn open(id: Pid, flags: PidfdFlags) -> nix::Result<DescriptorTable> {
        let id = rustix::process::Pid::from_raw(id.as_raw()).ok_or(Errno::ESRCH)?;
        pidfd_open(id, flags).map(DescriptorTable).map_err(errno)
    }

    /// Duplicates a descriptor into this process. Both refer to the same open file description.
    pub fn copy(&self, fd: i32) -> nix::Result<OwnedFd> {
        pidfd_getfd(&self.0, fd, PidfdGetfdFlags::empty()).map_err(errno)
    }
}

pub fn errno(error: rustix::io::Errno) -> Errno {
    Errno::from_raw(error.raw_os_error())
}

/// A descriptor that a thread waits for.
#[derive(Debug)]
pub struct Watch {
    pub file: OwnedFd,
    /// The events that end the wait, including `POLLERR` and `POLLHUP` if they do.
    pub events: PollFlags,
}

impl Watch {
    pub fn request(&self) -> (BorrowedFd<'_>, PollFlags) {
        (self.file.as_fd(), self.events)
    }
}

/// Returns for each descriptor whether one of its events has occurred.
pub fn ready<'a>(requests: impl Iterator<Item = (BorrowedFd<'a>, PollFlags)>) -> Vec<bool> {
    let (mut fds, events): (Vec<_>, Vec<_>) =
        requests.map(|(fd, events)| (PollFd::from_borrowed_fd(fd, events), events)).unzip();
    // EINTR means that nothing was ready.
    let _ = poll(&mut fds, Some(&Timespec::default()));
    fds.iter().zip(events).map(|(fd, events)| fd.revents().intersects(events)).collect()
}
