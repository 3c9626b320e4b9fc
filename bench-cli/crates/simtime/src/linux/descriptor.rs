//! Copies of a traced process's file descriptors, which the tracer polls on its behalf.

use std::ops::RangeInclusive;
use std::os::fd::{AsFd as _, BorrowedFd, OwnedFd};
use std::rc::Rc;
use std::sync::{PoisonError, RwLock, RwLockReadGuard};

use nix::errno::Errno;
use nix::unistd::Pid;
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::procfs;

/// Read-locked from a `fork` to its `execve`, during which the child has the copies of all tracer threads.
static FORKS: RwLock<()> = RwLock::new(());

/// Returns a guard to hold until a new child has called `execve`.
pub fn guard_fork() -> RwLockReadGuard<'static, ()> {
    FORKS.read().unwrap_or_else(PoisonError::into_inner)
}

/// The copies that the tracer has of a process's descriptors. A copy keeps its file open, so it must be dropped
/// when the process closes the original.
#[derive(Clone, Debug, Default)]
pub struct DescriptorTable(Vec<(i32, Rc<OwnedFd>)>);

impl DescriptorTable {
    pub fn get(&self, fd: i32) -> Option<Rc<OwnedFd>> {
        self.0
            .iter()
            .find(|(original, _)| *original == fd)
            .map(|(_, copy)| Rc::clone(copy))
    }

    pub fn insert(&mut self, fd: i32, copy: OwnedFd) -> Rc<OwnedFd> {
        let copy = Rc::new(copy);
        self.0.push((fd, Rc::clone(&copy)));
        copy
    }

    pub fn remove(&mut self, fds: RangeInclusive<u32>) {
        self.close(|fd| fds.contains(&(fd as u32)));
    }

    /// Drops the copies of the descriptors that `execve` has closed.
    pub fn on_exec(&mut self, pid: Pid) {
        self.close(|fd| procfs::descriptor_path(pid, fd).symlink_metadata().is_err());
    }

    fn close(&mut self, is_closed: impl Fn(i32) -> bool) {
        let before = self.0.len();
        self.0.retain(|(fd, _)| !is_closed(*fd));
        // Wait for the children that have inherited a copy. Until they drop it, a pipe would not reach its end.
        if self.0.len() < before {
            drop(FORKS.write());
        }
    }
}

impl Drop for DescriptorTable {
    fn drop(&mut self) {
        self.close(|_| true);
    }
}

pub fn errno(error: rustix::io::Errno) -> Errno {
    Errno::from_raw(error.raw_os_error())
}

/// A descriptor that a thread waits for.
#[derive(Debug)]
pub struct WatchedDescriptor {
    pub file: Rc<OwnedFd>,
    /// The events that end the wait, including `POLLERR` and `POLLHUP` if they do.
    pub events: PollFlags,
}

impl WatchedDescriptor {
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
    fds.extend(
        requests
            .clone()
            .map(|(fd, events)| PollFd::from_borrowed_fd(fd, events)),
    );
    // EINTR means that nothing was ready.
    let _ = poll(&mut fds, Some(&Timespec::default()));
    results.clear();
    results.extend(
        fds.iter()
            .zip(requests)
            .map(|(fd, (_, events))| fd.revents().intersects(events)),
    );
}
