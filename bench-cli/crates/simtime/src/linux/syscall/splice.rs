//! Calls that move data between descriptors inside the kernel, and block on pipes and sockets.
//!
//! `copy_file_range` takes only regular files, so it cannot block; see [`file`](mod@file).

use nix::errno::Errno;
use nix::libc;
use rustix::fs::{FileType, OFlags};
use rustix::net::sockopt::Timeout;

use super::io::{self, OpenFile, READABLE, WRITABLE};
use super::{Action, SyscallError, SyscallResult, SystemCall, file, random};

/// The descriptors of a call, and the positions of its other arguments.
struct Transfer {
    fd_in: Option<i32>,
    fd_out: Option<i32>,
    /// The index and value of the argument that limits the number of bytes.
    len: Option<(usize, u64)>,
    /// The index and value of the argument with the `SPLICE_F_*` flags.
    flags: Option<(usize, u32)>,
}

pub fn splice(
    call: &mut SystemCall,
    fd_in: i32,
    _off_in: u64,
    fd_out: i32,
    _off_out: u64,
    len: u64,
    flags: u32,
) -> SyscallResult {
    let (fd_in, fd_out) = (Some(fd_in), Some(fd_out));
    transfer(
        call,
        Transfer {
            fd_in,
            fd_out,
            len: Some((4, len)),
            flags: Some((5, flags)),
        },
    )
}

pub fn tee(call: &mut SystemCall, fd_in: i32, fd_out: i32, len: u64, flags: u32) -> SyscallResult {
    let (fd_in, fd_out) = (Some(fd_in), Some(fd_out));
    transfer(
        call,
        Transfer {
            fd_in,
            fd_out,
            len: Some((2, len)),
            flags: Some((3, flags)),
        },
    )
}

pub fn sendfile(
    call: &mut SystemCall,
    out_fd: i32,
    in_fd: i32,
    _offset: u64,
    count: u64,
) -> SyscallResult {
    transfer(
        call,
        Transfer {
            fd_in: Some(in_fd),
            fd_out: Some(out_fd),
            len: Some((3, count)),
            flags: None,
        },
    )
}

/// Handles `vmsplice`, whose direction follows from the end of the pipe that `fd` is.
pub fn vmsplice(
    call: &mut SystemCall,
    fd: i32,
    _iov: u64,
    _nr_segs: u64,
    flags: u32,
) -> SyscallResult {
    let is_write = open(call, Some(fd))?
        .is_some_and(|file| file.flags.intersects(OFlags::WRONLY | OFlags::RDWR));
    let (fd_in, fd_out) = if is_write {
        (None, Some(fd))
    } else {
        (Some(fd), None)
    };
    transfer(
        call,
        Transfer {
            fd_in,
            fd_out,
            len: None,
            flags: Some((3, flags)),
        },
    )
}

/// Returns `None` for a descriptor that cannot block. That includes an invalid one, which the kernel reports.
fn open(call: &mut SystemCall, fd: Option<i32>) -> Result<Option<OpenFile>, SyscallError> {
    match fd.map(|fd| OpenFile::new(call, fd)) {
        None | Some(Err(SyscallError::Failed(_))) => Ok(None),
        Some(file) => file,
    }
}

/// Attempts the call without blocking, and waits for the side that is not ready while it fails with `EAGAIN`.
fn transfer(call: &mut SystemCall, transfer: Transfer) -> SyscallResult {
    let (input, output) = (open(call, transfer.fd_in)?, open(call, transfer.fd_out)?);
    if input
        .as_ref()
        .is_some_and(|file| random::is_random_device(&file.stat))
    {
        // These bytes would not follow from the seed. Linux 5.10 fails in the same way, so programs then use `read`.
        return Err(Errno::EINVAL.into());
    }
    call.kernel.has_spliced = true;
    // The cached result is for only one of the two descriptors.
    call.pending().readiness = None;
    let is_to_socket = output
        .as_ref()
        .is_some_and(|file| file.kind() == FileType::Socket);
    let (empty, full) = loop {
        let transferred = call.pending().transferred;
        let empty = match &input {
            Some(file) if !call.is_ready(&[(file.fd, READABLE)])? => Some(file),
            _ => None,
        };
        let full = match &output {
            Some(file) if !call.is_ready(&[(file.fd, WRITABLE)])? => Some(file),
            _ => None,
        };
        if transferred > 0 && empty.is_some() {
            return Ok(Action::Return(transferred as i64));
        }
        if let (0, None, None, Some(fd)) = (transferred, empty, full, transfer.fd_out)
            && let Action::Gone = if fd == 1 {
                file::count_output(call)?
            } else {
                file::modify(call, fd)?
            }
        {
            return Ok(Action::Gone);
        }
        match attempt(call, &transfer, input.as_ref(), output.as_ref()) {
            Ok(count @ 1..) => {
                call.pending().transferred += count as u64;
                call.kernel.epoch += 1;
                call.thread().polls.on_progress();
                // Only a transfer to a socket continues until the input is used up.
                if !is_to_socket {
                    return Ok(Action::Return(count));
                }
            }
            Err(SyscallError::Failed(Errno::EAGAIN)) => break (empty, full),
            Err(SyscallError::Failed(_)) if transferred > 0 => {
                return Ok(Action::Return(transferred as i64));
            }
            result => return result.map(|_| Action::Return(transferred as i64)),
        }
    };
    // Linux waits for a pipe before it waits for a socket, and for the input first if both are pipes.
    let is_pipe = |file: &OpenFile| file.kind() == FileType::Fifo;
    let sides = [
        (empty, READABLE, Timeout::Recv),
        (full, WRITABLE, Timeout::Send),
    ];
    let sides = sides
        .into_iter()
        .filter_map(|(file, events, option)| Some((file?, events, option)));
    let Some((file, events, option)) = sides.min_by_key(|(file, ..)| !is_pipe(file)) else {
        return Ok(Action::Retry);
    };
    // `O_NONBLOCK` on a pipe acts as `SPLICE_F_NONBLOCK`, but not in `vmsplice`. A write to a socket ignores both.
    let is_vmsplice = transfer.len.is_none();
    let has_flag = transfer
        .flags
        .is_some_and(|(_, flags)| flags & libc::SPLICE_F_NONBLOCK != 0)
        || !is_vmsplice
            && input
                .iter()
                .chain(&output)
                .any(|file| is_pipe(file) && file.is_nonblocking(0));
    let is_nonblocking = if is_pipe(file) {
        has_flag
    } else {
        file.is_nonblocking(0) || has_flag && events == READABLE
    };
    match call.pending().transferred {
        _ if !is_nonblocking => io::wait_for(call, file, events, option),
        0 => {
            call.is_poll = true;
            Err(Errno::EAGAIN.into())
        }
        transferred => Ok(Action::Return(transferred as i64)),
    }
}

/// Executes the rest of the call in a form that cannot block.
fn attempt(
    call: &mut SystemCall,
    transfer: &Transfer,
    input: Option<&OpenFile>,
    output: Option<&OpenFile>,
) -> Result<i64, SyscallError> {
    let len = transfer
        .len
        .map(|(index, len)| (index, len - call.pending().transferred));
    let flags = transfer
        .flags
        .map(|(index, flags)| (index, u64::from(flags | libc::SPLICE_F_NONBLOCK)));
    let replaced: Vec<(usize, u64)> = len.into_iter().chain(flags).collect();
    without_blocking(input, || {
        without_blocking(output, || call.execute_with(&replaced))
    })
}

fn without_blocking<T>(file: Option<&OpenFile>, attempt: impl FnOnce() -> T) -> T {
    match file {
        Some(file) => file.without_blocking(attempt),
        None => attempt(),
    }
}
