//! Sockets. A program may talk to itself over Unix domain sockets. Other peers are unsupported, since they
//! run in real time.
//!
//! TCP is unsupported even on the loopback interface, since its timers (Nagle's algorithm, delayed ACKs) run in
//! the real kernel.

use std::ffi::OsStr;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use nix::errno::Errno;
use nix::libc;

use super::io::{self, Buffers};
use super::types::Msghdr;
use super::{Action, SyscallError, SyscallResult, SystemCall, unsupported};
use crate::platform::memory::Ptr;

/// The socket of the name service cache daemon. Connecting to it fails with `ENOENT`, which makes glibc read
/// files such as `/etc/passwd` itself.
const NSCD_SOCKET: &[u8] = b"/var/run/nscd/socket";

enum Address {
    /// A path, or an abstract name that starts with a null byte.
    Unix(Vec<u8>),
    Internet(SocketAddr),
    /// No external peer: a netlink address, or a missing or invalid one.
    Kernel,
    Other(i32),
}

fn read_address(call: &SystemCall, addr: Ptr<u8>, addrlen: u32) -> nix::Result<Address> {
    if addr.is_null() || !(2..=size_of::<libc::sockaddr_storage>()).contains(&(addrlen as usize)) {
        return Ok(Address::Kernel);
    }
    let bytes = call.memory().read_slice(addr, addrlen as usize)?;
    let port = || u16::from_be_bytes([bytes[2], bytes[3]]);
    Ok(match i32::from(u16::from_ne_bytes([bytes[0], bytes[1]])) {
        libc::AF_UNIX if bytes.get(2) == Some(&0) => Address::Unix(bytes[2..].to_vec()),
        libc::AF_UNIX => Address::Unix(
            bytes[2..]
                .iter()
                .copied()
                .take_while(|byte| *byte != 0)
                .collect(),
        ),
        libc::AF_INET if bytes.len() >= 8 => Address::Internet(
            (
                Ipv4Addr::from(bytemuck::pod_read_unaligned::<[u8; 4]>(&bytes[4..8])),
                port(),
            )
                .into(),
        ),
        libc::AF_INET6 if bytes.len() >= 24 => Address::Internet(
            (
                Ipv6Addr::from(bytemuck::pod_read_unaligned::<[u8; 16]>(&bytes[8..24])),
                port(),
            )
                .into(),
        ),
        libc::AF_UNSPEC | libc::AF_NETLINK | libc::AF_INET | libc::AF_INET6 => Address::Kernel,
        family => Address::Other(family),
    })
}

/// Fails as unsupported if `addr` is the address of a socket outside the simulated program.
fn ensure_own_peer(call: &SystemCall, addr: Ptr<u8>, addrlen: u32) -> Result<(), SyscallError> {
    let peer = match read_address(call, addr, addrlen)? {
        Address::Kernel => return Ok(()),
        Address::Unix(name) if name == NSCD_SOCKET => return Err(Errno::ENOENT.into()),
        Address::Unix(name) if call.kernel.bound_addresses.contains(&name) => return Ok(()),
        Address::Unix(name) => match name.split_first() {
            Some((0, name)) => format!("@{}", name.escape_ascii()),
            _ if Path::new(&format!("/proc/{}/cwd", call.tid))
                .join(OsStr::from_bytes(&name))
                .exists() =>
            {
                name.escape_ascii().to_string()
            }
            // No such socket file exists, so let the real kernel return the error.
            _ => return Ok(()),
        },
        Address::Internet(address) => address.to_string(),
        Address::Other(family) => format!("an address of family {family}"),
    };
    Err(unsupported(format_args!(
        "calls {} to reach {peer}",
        call.name()
    )))
}

pub fn bind(call: &mut SystemCall, _sockfd: i32, addr: Ptr<u8>, addrlen: u32) -> SyscallResult {
    call.execute()?;
    if let Address::Unix(name) = read_address(call, addr, addrlen)? {
        call.kernel.bound_addresses.push(name);
    }
    Ok(Action::Return(0))
}

pub fn connect(call: &mut SystemCall, _sockfd: i32, addr: Ptr<u8>, addrlen: u32) -> SyscallResult {
    ensure_own_peer(call, addr, addrlen).map(|()| Action::Native)
}

/// Handles `accept` and `accept4`, which wait until the listening socket is readable.
pub fn accept(call: &mut SystemCall, sockfd: i32) -> SyscallResult {
    io::receive(call, sockfd, Buffers::None, 0)
}

pub fn recvfrom(
    call: &mut SystemCall,
    sockfd: i32,
    buf: u64,
    len: u64,
    flags: i32,
) -> SyscallResult {
    io::receive(call, sockfd, Buffers::Single(buf, len), flags)
}

pub fn recvmsg(call: &mut SystemCall, sockfd: i32, msg: Ptr<Msghdr>, flags: i32) -> SyscallResult {
    let msg = call.memory().read(msg)?;
    io::receive(
        call,
        sockfd,
        Buffers::Vector(Ptr::new(msg.iov), msg.iovlen),
        flags,
    )
}

pub fn sendto(
    call: &mut SystemCall,
    sockfd: i32,
    buf: u64,
    len: u64,
    flags: i32,
    dest_addr: Ptr<u8>,
    addrlen: u32,
) -> SyscallResult {
    ensure_own_peer(call, dest_addr, addrlen)?;
    io::send(call, sockfd, Buffers::Single(buf, len), flags)
}

pub fn sendmsg(call: &mut SystemCall, sockfd: i32, msg: Ptr<Msghdr>, flags: i32) -> SyscallResult {
    let msg = call.memory().read(msg)?;
    ensure_own_peer(call, Ptr::new(msg.name), msg.namelen)?;
    io::send(
        call,
        sockfd,
        Buffers::Vector(Ptr::new(msg.iov), msg.iovlen),
        flags,
    )
}

/// Handles `getsockopt`. For `SO_PEERCRED`, replaces the peer's real process ID with its virtual one.
pub fn getsockopt(
    call: &mut SystemCall,
    _sockfd: i32,
    level: i32,
    optname: i32,
    optval: Ptr<i32>,
    optlen: Ptr<u32>,
) -> SyscallResult {
    if (level, optname) != (libc::SOL_SOCKET, libc::SO_PEERCRED) {
        return Ok(Action::Native);
    }
    call.execute()?;
    if call.memory().read(optlen)? >= 4 {
        call.memory().write(
            optval,
            &call.kernel.ids.to_virtual(call.memory().read(optval)?),
        )?;
    }
    Ok(Action::Return(0))
}
