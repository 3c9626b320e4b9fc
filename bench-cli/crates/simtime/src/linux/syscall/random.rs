//! Emulates `getrandom` and `/dev/urandom` with bytes derived from the simulation's seed.

use chacha20::rand_core::Rng as _;
use nix::errno::Errno;
use nix::libc;
use rustix::fs::{FileType, Stat, makedev};

use super::types::Iovec;
use super::{Action, SyscallResult, SystemCall};
use crate::platform::memory::Ptr;

/// Random bytes are generated in pieces of this size, so that a huge buffer needs little memory here.
const CHUNK: u64 = 64 << 10;

/// Returns whether a file is `/dev/random` or `/dev/urandom`.
pub fn is_random_device(stat: &Stat) -> bool {
    FileType::from_raw_mode(stat.st_mode) == FileType::CharacterDevice
        && [makedev(1, 8), makedev(1, 9)].contains(&stat.st_rdev)
}

pub fn getrandom(call: &mut SystemCall, buf: u64, buflen: u64, flags: u32) -> SyscallResult {
    const CONTRADICTORY: u32 = libc::GRND_RANDOM | libc::GRND_INSECURE;
    if flags & !(libc::GRND_NONBLOCK | CONTRADICTORY) != 0 || flags & CONTRADICTORY == CONTRADICTORY
    {
        return Err(Errno::EINVAL.into());
    }
    fill(
        call,
        &[Iovec {
            base: buf,
            len: buflen.min(i32::MAX as u64),
        }],
    )
}

/// Fills the program's buffers with seeded random bytes, stopping at the first invalid address.
pub fn fill(call: &mut SystemCall, buffers: &[Iovec]) -> SyscallResult {
    let chunks = buffers.iter().flat_map(|buffer| {
        (0..buffer.len).step_by(CHUNK as usize).map(|offset| {
            (
                buffer.base.wrapping_add(offset),
                (buffer.len - offset).min(CHUNK),
            )
        })
    });
    let mut total = 0;
    for (address, len) in chunks {
        let mut bytes = vec![0; len as usize];
        call.kernel.random.fill_bytes(&mut bytes);
        let written = call
            .memory()
            .write_prefix(Ptr::new(address), &bytes)
            .unwrap_or_default();
        total += written as i64;
        match written == bytes.len() {
            false if total == 0 => return Err(Errno::EFAULT.into()),
            false => break,
            true => {}
        }
    }
    Ok(Action::Return(total))
}
