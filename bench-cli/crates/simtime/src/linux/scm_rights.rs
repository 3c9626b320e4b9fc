//! Copies a descriptor from a traced process, by making it send the descriptor over a Unix domain socket.
//!
//! `pidfd_getfd` would be one call, but Docker's default seccomp profile refuses it.

use std::mem::{MaybeUninit, offset_of};
use std::os::fd::OwnedFd;

use bytemuck::{Pod, Zeroable};
use nix::errno::Errno;
use nix::libc;
use nix::unistd::Pid;
use rustix::net::sockopt::set_socket_passcred;
use rustix::net::{
    AddressFamily, RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SocketAddrUnix,
    SocketFlags, SocketType, bind, getsockname, recvmsg, socket_with,
};
use syscalls::Sysno;

use super::arch::Registers;
use super::descriptor::errno;
use super::memory::Ptr;
use super::tracee::{TRANSFER_SIZE, TraceError, Tracee};

/// The arguments of `socketpair` and `sendmsg`, in the memory of the traced process.
#[repr(C)]
#[derive(Clone, Copy, Pod, Zeroable)]
struct Request {
    /// `struct msghdr`, for an empty datagram.
    header: [u64; 7],
    /// `struct cmsghdr`: its length, then level, type, descriptor and padding.
    control_length: u64,
    control: [i32; 4],
    /// `struct sockaddr_un`, as far as an automatic name needs it.
    address: [u8; 8],
    sockets: [i32; 2],
}

const _: () = assert!(size_of::<Request>() as u64 <= TRANSFER_SIZE);

/// Returns a descriptor for the same open file description as `fd`, or `None` if `fd` is not open. The thread
/// belongs to process `pid`, and is in a seccomp stop with these registers.
pub fn copy(
    tracee: Tracee,
    pid: Pid,
    registers: Registers,
    fd: i32,
) -> Result<Option<OwnedFd>, TraceError> {
    let (receiver, address) = listen().map_err(errno)?;
    let request: Ptr<Request> = Ptr::new(tracee.transfer_area());
    let at = |offset: usize| request.0 + offset as u64;
    let (name, control, sockets) = (
        at(offset_of!(Request, address)),
        at(offset_of!(Request, control_length)),
        at(offset_of!(Request, sockets)),
    );
    let arguments = Request {
        header: [name, address.len() as u64, 0, 0, control, 24, 0],
        control_length: 20,
        control: [libc::SOL_SOCKET, libc::SCM_RIGHTS, fd, 0],
        address,
        sockets: [-1; 2],
    };
    tracee.memory().write(request, &arguments)?;
    let call = |number, arguments| match tracee.inject(registers, number, arguments)? {
        result @ ..0 => Ok::<_, TraceError>(Err(Errno::from_raw(-result as i32))),
        _ => Ok(Ok(())),
    };
    // Seccomp profiles check the first argument of `socket`, and on aarch64 they see that of the replaced call.
    call(
        Sysno::socketpair,
        [
            libc::AF_UNIX as u64,
            libc::SOCK_DGRAM as u64,
            0,
            sockets,
            0,
            0,
        ],
    )??;
    let pair = tracee.memory().read(Ptr::<[i32; 2]>::new(sockets))?;
    let sent = match pair.contains(&fd) {
        true => Err(Errno::EBADF),
        false => call(
            Sysno::sendmsg,
            [
                pair[0] as u64,
                request.0,
                libc::MSG_DONTWAIT as u64,
                0,
                0,
                0,
            ],
        )?,
    };
    for socket in pair {
        call(Sysno::close, [socket as u64, 0, 0, 0, 0, 0])??;
    }
    match sent {
        Err(Errno::EBADF) => Ok(None),
        sent => Ok(Some(sent.and_then(|()| receive(&receiver, pid))?)),
    }
}

/// Returns a socket with an abstract name that the kernel has chosen, and its `sockaddr_un`.
fn listen() -> rustix::io::Result<(OwnedFd, [u8; 8])> {
    let socket = socket_with(
        AddressFamily::UNIX,
        SocketType::DGRAM,
        SocketFlags::CLOEXEC,
        None,
    )?;
    set_socket_passcred(&socket, true)?;
    bind(&socket, &SocketAddrUnix::new_unnamed())?;
    let bound = SocketAddrUnix::try_from(getsockname(&socket)?)?;
    // See "Autobind feature" in unix(7).
    let Some(&[a, b, c, d, e]) = bound.abstract_name() else {
        return Err(rustix::io::Errno::INVAL);
    };
    let [low, high] = (libc::AF_UNIX as u16).to_ne_bytes();
    Ok((socket, [low, high, 0, a, b, c, d, e]))
}

/// Takes the descriptor that `sender` has sent. Any process can write to an abstract socket.
fn receive(socket: &OwnedFd, sender: Pid) -> nix::Result<OwnedFd> {
    loop {
        let mut space =
            [MaybeUninit::uninit(); rustix::cmsg_space!(ScmCredentials(1), ScmRights(1))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        recvmsg(
            socket,
            &mut [],
            &mut control,
            RecvFlags::DONTWAIT | RecvFlags::CMSG_CLOEXEC,
        )
        .map_err(errno)?;
        let (mut is_from_sender, mut copy) = (false, None);
        for message in control.drain() {
            match message {
                RecvAncillaryMessage::ScmCredentials(from) => {
                    is_from_sender = from.pid.as_raw_pid() == sender.as_raw()
                }
                RecvAncillaryMessage::ScmRights(mut fds) => copy = fds.next(),
                _ => {}
            }
        }
        if is_from_sender {
            // The kernel drops the descriptor if this process has no room for it.
            return copy.ok_or(Errno::EMFILE);
        }
    }
}
