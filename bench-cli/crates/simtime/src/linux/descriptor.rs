//! Copies of a traced process's file descriptors, which the tracer polls on its behalf.

use std::os::fd::{AsFd as _, BorrowedFd, OwnedFd};
use std::rc::Rc;

use nix::errno::Errno;
use nix::unistd::Pid;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

/// A pidfd through which the tracer copies the file descriptors of a traced process.
#[derive(Debug)]
pub struct DescriptorTable {
    pidfd: OwnedFd,
    /// Copies of the descriptors that an event loop waits for again and again.
    kept: Vec<(i32, Rc<OwnedFd>)>,
}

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
        pidfd_open(id, flags).map(|pidfd| DescriptorTable { pidfd, kept: Vec::new() }).map_err(errno)
    }

    /// Duplicates a descriptor into this process. Both refer to the same open file description.
    pub fn copy(&self, fd: i32) -> nix::Result<Rc<OwnedFd>> {
        if let Some((_, copy)) = self.kept.iter().find(|(kept, _)| *kept == fd) {
            return Ok(Rc::clone(copy));
        }
        pidfd_getfd(&self.pidfd, fd, PidfdGetfdFlags::empty()).map(Rc::new).map_err(errno)
    }

    /// Reuses one copy of `fd` until [`DescriptorTable::forget`], which must be called before `fd` is closed.
    pub fn keep(&mut self, fd: i32) {
        if self.kept.iter().all(|(kept, _)| *kept != fd) {
            self.kept.extend(self.copy(fd).ok().map(|copy| (fd, copy)));
        }
    }

    pub fn forget(&mut self) {
        self.kept.clear();
    }
}

pub fn errno(error: rustix::io::Errno) -> Errno {
    Errno::from_raw(error.raw_os_error())
}

/// A descriptor that a thread waits for.
#[derive(Debug)]
pub struct Watch {
    pub file: Rc<OwnedFd>,
    /// The events that end the wait, including `POLLERR` and `POLLHUP` if they do.
    pub events: PollFlags,
}

impl Watch {
    pub fn request(&self) -> (BorrowedFd<'_>, PollFlags) {
        (self.file.as_fd(), self.events)
    }
}

/// Returns for each descriptor whether one of its events has occurred.
pub fn ready<'a>(requests: impl Iterator<Item = (BorrowedFd<'a>, PollFlags)> + Clone) -> Vec<bool> {
    let mut results = Vec::new();
    poll_into(requests, &mut results);
    results
}

/// Like [`ready`], but reuses `results`.
pub fn poll_into<'a>(
    requests: impl Iterator<Item = (BorrowedFd<'a>, PollFlags)> + Clone,
    results: &mut Vec<bool>,
) {
    let mut fds = Vec::with_capacity(8);
    fds.extend(requests.clone().map(|(fd, events)| PollFd::from_borrowed_fd(fd, events)));
    // EINTR means that nothing was ready.
    let _ = poll(&mut fds, Some(&Timespec::default()));
    results.clear();
    results.extend(fds.iter().zip(requests).map(|(fd, (_, events))| fd.revents().intersects(events)));
}
