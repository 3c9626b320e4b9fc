//! Reads and writes, which block on pipes and sockets.

use std::os::fd::OwnedFd;
use std::rc::Rc;

use nix::errno::Errno;
use nix::libc;
use rustix::event::PollFlags;
use rustix::fs::{FileType, OFlags, Stat, fcntl_getfl, fcntl_setfl, fstat, stat};
use rustix::net::SocketType;
use rustix::net::sockopt::{Timeout, socket_timeout, socket_type};
use syscalls::Sysno;

use super::types::Iovec;
use super::{
    Action, Restart, SyscallError, SyscallResult, SystemCall, Wakeup, disk, file, random, signal,
    unsupported,
};
use crate::platform::clock::NEVER;
use crate::platform::descriptor::errno;
use crate::platform::memory::Ptr;
use crate::platform::{procfs, runtimes};

const IOV_MAX: u64 = 1024;
pub(super) const READABLE: PollFlags = PollFlags::IN.union(PollFlags::HUP).union(PollFlags::ERR);
pub(super) const WRITABLE: PollFlags = PollFlags::OUT.union(PollFlags::HUP).union(PollFlags::ERR);

/// The memory that a call reads or fills.
#[derive(Clone, Copy)]
pub enum Buffers {
    Single(u64, u64),
    Vector(Ptr<Iovec>, u64),
    /// The call returns something other than a byte count, as `accept` does.
    None,
}

impl Buffers {
    fn read(self, call: &SystemCall) -> nix::Result<Vec<Iovec>> {
        match self {
            Buffers::Single(base, len) => Ok(vec![Iovec { base, len }]),
            Buffers::Vector(iov, iovcnt @ ..=IOV_MAX) => {
                call.memory().read_slice(iov, iovcnt as usize)
            }
            Buffers::Vector(..) => Err(Errno::EINVAL),
            Buffers::None => Ok(Vec::new()),
        }
    }
}

/// Skips the first `transferred` bytes of `buffers`, and returns what is left of the next unfinished buffer.
fn remainder(buffers: &[Iovec], mut transferred: u64) -> Option<Iovec> {
    buffers.iter().find_map(|buffer| {
        let done = transferred.min(buffer.len);
        transferred -= done;
        (done < buffer.len).then(|| Iovec {
            base: buffer.base + done,
            len: buffer.len - done,
        })
    })
}

/// A copy of the descriptor that a call uses.
pub(super) struct OpenFile {
    pub fd: i32,
    copy: Rc<OwnedFd>,
    pub stat: Stat,
    pub flags: OFlags,
}

impl OpenFile {
    /// Returns `None` for a file on disk, which never blocks, and so is not worth a copy.
    pub fn new(call: &mut SystemCall, fd: i32) -> Result<Option<OpenFile>, SyscallError> {
        let is_on_disk = |stat: &Stat| {
            let kind = FileType::from_raw_mode(stat.st_mode);
            matches!(
                kind,
                FileType::RegularFile | FileType::Directory | FileType::BlockDevice
            )
        };
        let is_copied = call.process().descriptors.get(fd).is_some();
        if !is_copied
            && stat(procfs::descriptor_path(call.tid, fd)).is_ok_and(|stat| is_on_disk(&stat))
        {
            return Ok(None);
        }
        let copy = call.descriptor(fd)?;
        let (stat, flags) = (
            fstat(&copy).map_err(errno)?,
            fcntl_getfl(&copy).map_err(errno)?,
        );
        Ok((!is_on_disk(&stat)).then_some(OpenFile {
            fd,
            copy,
            stat,
            flags,
        }))
    }

    pub fn kind(&self) -> FileType {
        FileType::from_raw_mode(self.stat.st_mode)
    }

    pub fn is_nonblocking(&self, msg_flags: i32) -> bool {
        self.flags.contains(OFlags::NONBLOCK) || msg_flags & libc::MSG_DONTWAIT != 0
    }

    /// Sets `O_NONBLOCK` for one attempt. No other thread runs meanwhile.
    pub fn without_blocking<T>(&self, attempt: impl FnOnce() -> T) -> T {
        let _ = fcntl_setfl(&self.copy, self.flags | OFlags::NONBLOCK);
        let result = attempt();
        let _ = fcntl_setfl(&self.copy, self.flags);
        result
    }
}

pub fn close(call: &mut SystemCall, fd: u32) -> SyscallResult {
    close_range(call, fd, fd, 0)
}

/// Drops the tracer's copies, which would keep the files open.
pub fn close_range(call: &mut SystemCall, first: u32, last: u32, flags: u32) -> SyscallResult {
    if flags & libc::CLOSE_RANGE_CLOEXEC == 0 {
        call.process().descriptors.remove(first..=last);
        runtimes::on_descriptor_change(call, first);
    }
    Ok(Action::Native)
}

/// Handles `dup2` and `dup3`, which close `newfd`.
pub fn dup3(call: &mut SystemCall, oldfd: i32, newfd: u32) -> SyscallResult {
    // Writes to the standard streams are not traced, and shells redirect them to files.
    if newfd <= 2 {
        disk::expose(call, oldfd);
    }
    close(call, newfd)
}

/// Translates the flags of `preadv2` and `pwritev2` into those of `recv` and `send`.
fn to_msg_flags(flags: i32) -> i32 {
    if flags & libc::RWF_NOWAIT != 0 {
        libc::MSG_DONTWAIT
    } else {
        0
    }
}

pub fn read(call: &mut SystemCall, fd: i32, buf: u64, count: u64) -> SyscallResult {
    receive(call, fd, Buffers::Single(buf, count), 0)
}

pub fn readv(call: &mut SystemCall, fd: i32, iov: Ptr<Iovec>, iovcnt: u64) -> SyscallResult {
    receive(call, fd, Buffers::Vector(iov, iovcnt), 0)
}

pub fn pread64(call: &mut SystemCall, fd: i32, buf: u64, count: u64, offset: i64) -> SyscallResult {
    read_at(call, fd, Buffers::Single(buf, count), offset)
}

pub fn preadv(
    call: &mut SystemCall,
    fd: i32,
    iov: Ptr<Iovec>,
    iovcnt: u64,
    offset: i64,
) -> SyscallResult {
    read_at(call, fd, Buffers::Vector(iov, iovcnt), offset)
}

pub fn preadv2(
    call: &mut SystemCall,
    fd: i32,
    iov: Ptr<Iovec>,
    iovcnt: u64,
    offset: i64,
    _high: u64,
    flags: i32,
) -> SyscallResult {
    match offset {
        -1 => receive(call, fd, Buffers::Vector(iov, iovcnt), to_msg_flags(flags)),
        _ => preadv(call, fd, iov, iovcnt, offset),
    }
}

/// Handles a read at an offset. Only random devices need emulation: the call cannot block, since pipes and
/// sockets do not support offsets.
fn read_at(call: &mut SystemCall, fd: i32, buffers: Buffers, offset: i64) -> SyscallResult {
    disk::read(call, fd);
    file::record_read(call, fd);
    if offset >= 0
        && OpenFile::new(call, fd)?.is_some_and(|file| random::is_random_device(&file.stat))
    {
        return random::fill(call, &buffers.read(call)?);
    }
    Ok(Action::Native)
}

/// Handles any call that reads or accepts from a descriptor. `msg_flags` are those of `recv`.
pub fn receive(call: &mut SystemCall, fd: i32, buffers: Buffers, msg_flags: i32) -> SyscallResult {
    let interest = [(fd, READABLE)];
    if call.pending().is_reading_pipe && call.is_ready(&interest)? {
        return Ok(Action::Native);
    }
    let Some(file) = OpenFile::new(call, fd)?.filter(|file| !file.flags.contains(OFlags::WRONLY))
    else {
        disk::read(call, fd);
        file::record_read(call, fd);
        return Ok(Action::Native);
    };
    if random::is_random_device(&file.stat) {
        return random::fill(call, &buffers.read(call)?);
    }
    let is_pipe_read = file.kind() == FileType::Fifo
        && matches!(buffers, Buffers::Single(_, 1..))
        && call.number() == Sysno::read
        && call.pending().transferred == 0;
    if !is_pipe_read {
        return transfer(call, &file, buffers, msg_flags, READABLE);
    }
    // Fast path for a plain `read` of a pipe: if data is available, the real call cannot block.
    if call.is_ready(&interest)? {
        call.thread().polls.on_progress();
        return Ok(Action::Native);
    }
    if file.is_nonblocking(msg_flags) || (fd == 0 && runtimes::on_blocking_stdin_read(call)?) {
        return call.poll_natively();
    }
    call.pending().is_reading_pipe = true;
    call.wait(NEVER, |call| call.watch(&interest))?;
    Ok(Restart::IfRequested.into())
}

pub fn write(call: &mut SystemCall, fd: i32, buf: u64, count: u64) -> SyscallResult {
    send(call, fd, Buffers::Single(buf, count), 0)
}

pub fn writev(call: &mut SystemCall, fd: i32, iov: Ptr<Iovec>, iovcnt: u64) -> SyscallResult {
    send(call, fd, Buffers::Vector(iov, iovcnt), 0)
}

pub fn pwritev2(
    call: &mut SystemCall,
    fd: i32,
    iov: Ptr<Iovec>,
    iovcnt: u64,
    offset: i64,
    _high: u64,
    flags: i32,
) -> SyscallResult {
    match offset {
        -1 => send(call, fd, Buffers::Vector(iov, iovcnt), to_msg_flags(flags)),
        _ => file::modify(call, fd),
    }
}

/// Handles any call that writes to a descriptor. `msg_flags` are those of `send`.
pub fn send(call: &mut SystemCall, fd: i32, buffers: Buffers, msg_flags: i32) -> SyscallResult {
    let is_new = call.is_first_attempt() && !call.pending().has_slept;
    if is_new && (0..=2).contains(&fd) {
        // Run the call natively, as if the filter had passed it. If it blocks, the watchdog interrupts it.
        return if fd == 1 {
            file::count_output(call)
        } else {
            Ok(Action::Native)
        };
    }
    let Some(file) = OpenFile::new(call, fd)? else {
        return file::modify(call, fd);
    };
    if file.is_nonblocking(msg_flags) {
        return Ok(Action::Native);
    }
    transfer(call, &file, buffers, msg_flags, WRITABLE)
}

/// Attempts a call without blocking, and waits for `events` while it fails with `EAGAIN`.
fn transfer(
    call: &mut SystemCall,
    file: &OpenFile,
    buffers: Buffers,
    msg_flags: i32,
    events: PollFlags,
) -> SyscallResult {
    let (is_write, is_socket) = (events == WRITABLE, file.kind() == FileType::Socket);
    let is_stream = || socket_type(&file.copy) == Ok(SocketType::STREAM);
    let wants_all = is_write
        || (msg_flags & libc::MSG_WAITALL != 0 && !file.is_nonblocking(msg_flags) && is_stream());
    if wants_all && msg_flags & libc::MSG_PEEK != 0 {
        return Err(unsupported(format_args!(
            "calls {} with MSG_PEEK and MSG_WAITALL",
            call.name()
        )));
    }
    loop {
        let transferred = call.pending().transferred;
        let attempt = if transferred == 0 {
            file.without_blocking(|| call.execute())
        } else {
            let rest = if wants_all {
                remainder(&buffers.read(call)?, transferred)
            } else {
                None
            };
            let Some(Iovec { base, len }) = rest else {
                return finish_transfer(call, file, buffers, transferred);
            };
            let number = match (is_write, is_socket) {
                (true, true) => Sysno::sendto,
                (true, false) => Sysno::write,
                (false, _) => Sysno::recvfrom,
            };
            file.without_blocking(|| {
                call.inject(number, [file.fd as u64, base, len, msg_flags as u64, 0, 0])
            })
        };
        match attempt {
            Ok(count @ 1..) => {
                call.pending().transferred += count as u64;
                call.kernel.epoch += 1;
            }
            Err(SyscallError::Failed(Errno::EAGAIN)) => break,
            Err(SyscallError::Failed(_)) if transferred > 0 => {
                return Ok(Action::Return(transferred as i64));
            }
            result => return result.map(|_| Action::Return(transferred as i64)),
        }
    }
    if file.is_nonblocking(msg_flags) {
        call.is_poll = true;
        return Err(Errno::EAGAIN.into());
    }
    wait_for(
        call,
        file,
        events,
        if is_write {
            Timeout::Send
        } else {
            Timeout::Recv
        },
    )
}

/// Blocks until one of `events` occurs. A signal ends the call, and so does the timeout `option` of a socket.
pub(super) fn wait_for(
    call: &mut SystemCall,
    file: &OpenFile,
    events: PollFlags,
    option: Timeout,
) -> SyscallResult {
    let is_socket = file.kind() == FileType::Socket;
    let timeout = is_socket
        .then(|| socket_timeout(&file.copy, option).ok())
        .flatten()
        .flatten();
    let deadline = call.deadline_after(timeout.map(|timeout| timeout.as_nanos() as u64));
    match (
        call.wait(deadline, |call| call.watch(&[(file.fd, events)]))?,
        call.pending().transferred,
    ) {
        (_, transferred @ 1..) => Ok(Action::Return(transferred as i64)),
        (Wakeup::TimedOut, _) => Err(Errno::EAGAIN.into()),
        (Wakeup::Interrupted, _) if timeout.is_some() => Ok(Restart::Never.into()),
        (Wakeup::Interrupted, _) => Ok(Restart::IfRequested.into()),
    }
}

fn finish_transfer(
    call: &mut SystemCall,
    file: &OpenFile,
    buffers: Buffers,
    transferred: u64,
) -> SyscallResult {
    call.thread().polls.on_progress();
    if call.kernel.has_signalfd
        && procfs::is_anonymous(call.tid, file.fd, "[signalfd]")
        && let Some(first) = buffers.read(call)?.first()
    {
        signal::on_signalfd_read(
            call,
            Ptr::new(first.base),
            transferred.min(first.len) as usize,
        )?;
    }
    Ok(Action::Return(transferred as i64))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remainder_skips_full_and_empty_buffers() {
        let buffers = [(100, 3), (200, 0), (300, 5)].map(|(base, len)| Iovec { base, len });
        assert_eq!(remainder(&buffers, 1), Some(Iovec { base: 101, len: 2 }));
        assert_eq!(remainder(&buffers, 3), Some(Iovec { base: 300, len: 5 }));
        assert_eq!(remainder(&buffers, 8), None);
    }
}
