//! Reports writes, syncs and changes of directories to the model of power loss, if the machine has one.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use nix::libc;
use syscalls::Sysno;

use super::file::{count_output, resolve};
use super::{Action, Call, SyscallResult};
use crate::disk::{Disk, Edit};
use crate::machine::FileId;
use crate::platform::memory::Ptr;
use crate::platform::procfs;

/// Calls `action` with the disk and the index of the calling program.
pub(super) fn with_disk<T>(call: &Call, action: impl FnOnce(&mut Disk, usize) -> T) -> Option<T> {
    let options = &call.kernel.options;
    options.machine.disk().map(|mut disk| action(&mut disk, options.index))
}

pub(super) fn awaits_tear(call: &Call) -> bool {
    with_disk(call, |disk, program| disk.awaits_tear(program)) == Some(true)
}

pub(super) fn watch(call: &Call, path: &Path) -> Option<FileId> {
    with_disk(call, |disk, program| disk.watch(program, path))?
}

pub(super) fn record(call: &Call, file: FileId, edit: Edit) {
    with_disk(call, |disk, program| disk.edit(program, file, call.now(), edit));
}

/// Executes a call that changes the file behind `fd`. The model notices by itself if it has missed a change.
pub(super) fn modify(call: &mut Call, fd: i32) -> SyscallResult {
    let (path, arguments) = (procfs::descriptor_path(call.tid, fd), call.registers.arguments());
    let Some(file) = watch(call, &path) else { return Ok(Action::Native) };
    let offset = match call.number() {
        Sysno::ftruncate => return resize(call, file, &path),
        Sysno::write | Sysno::writev => None,
        Sysno::copy_file_range if arguments[3] == 0 => None,
        Sysno::pwrite64 | Sysno::pwritev | Sysno::pwritev2 => Some(arguments[3]).filter(|at| *at != u64::MAX),
        _ => return Ok(Action::Native),
    };
    let count = call.execute()?;
    let (position, flags) = procfs::position_and_flags(call.tid, fd);
    let read_back = || {
        let reader = File::open(&path).ok()?;
        let end = match offset {
            Some(_) if flags & libc::O_APPEND != 0 => reader.metadata().ok()?.len(),
            Some(offset) => offset + count as u64,
            None => position,
        };
        let (offset, mut bytes) = (end.checked_sub(count as u64)?, vec![0; count as usize]);
        reader.read_exact_at(&mut bytes, offset).ok()?;
        Some(Edit::Write { offset: offset as usize, bytes })
    };
    if let Some(edit) = read_back() {
        record(call, file, edit);
        let is_due = call.kernel.outputs_left == Some(0) && awaits_tear(call);
        if is_due && with_disk(call, |disk, _| disk.tear(file)) == Some(true) {
            call.kernel.outputs_left = None;
            call.kernel.kill();
            return Ok(Action::Gone);
        }
    }
    let is_sync_write =
        call.number() == Sysno::pwritev2 && arguments[5] as i32 & (libc::RWF_DSYNC | libc::RWF_SYNC) != 0;
    // `O_SYNC` includes the bit of `O_DSYNC`.
    if flags & libc::O_DSYNC != 0 || is_sync_write {
        with_disk(call, |disk, program| disk.sync(program, Some(file)));
    }
    Ok(Action::Return(count))
}

fn resize(call: &mut Call, file: FileId, path: &Path) -> SyscallResult {
    let result = call.execute()?;
    if let Ok(metadata) = path.metadata() {
        record(call, file, Edit::Resize(metadata.len() as usize));
    }
    Ok(Action::Return(result))
}

pub fn fallocate(call: &mut Call, fd: i32) -> SyscallResult {
    let path = procfs::descriptor_path(call.tid, fd);
    watch(call, &path).map_or(Ok(Action::Native), |file| resize(call, file, &path))
}

pub fn truncate(call: &mut Call, pathname: Ptr<u8>) -> SyscallResult {
    if let Action::Gone = count_output(call)? {
        return Ok(Action::Gone);
    }
    let path = resolve(call, libc::AT_FDCWD, &call.memory().read_path(pathname)?);
    watch(call, &path).map_or(Ok(Action::Native), |file| resize(call, file, &path))
}

/// Handles `fsync` and `fdatasync`. They count as outputs, so that the power can fail between a write and its sync.
pub fn fsync(call: &mut Call, fd: i32) -> SyscallResult {
    if let Action::Gone = count_output(call)? {
        return Ok(Action::Gone);
    }
    let file = procfs::regular_file(call.tid, fd);
    with_disk(
        call,
        |disk, program| if file.is_some() { disk.sync(program, file) } else { disk.commit(program) },
    );
    Ok(Action::Native)
}

pub fn sync(call: &mut Call) -> SyscallResult {
    with_disk(call, |disk, program| disk.sync(program, None));
    Ok(Action::Native)
}

/// Handles a change of a directory that is never lost, and so makes all earlier ones durable.
pub fn commit(call: &mut Call) -> SyscallResult {
    with_disk(call, Disk::commit);
    Ok(Action::Native)
}

/// Returns the canonical path of a directory entry, if it is on the disk.
pub(super) fn entry(call: &Call, dirfd: i32, pathname: Ptr<u8>) -> Option<PathBuf> {
    with_disk(call, |disk, _| {
        let path = resolve(call, dirfd, &call.memory().read_path(pathname).ok()?);
        Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?)).filter(|path| disk.contains(path))
    })?
}

pub fn unlinkat(call: &mut Call, dirfd: i32, pathname: Ptr<u8>) -> SyscallResult {
    match count_output(call)? {
        Action::Native
            if entry(call, dirfd, pathname).is_some_and(|path| path.is_symlink() || path.exists()) =>
        {
            commit(call)
        }
        action => Ok(action),
    }
}

#[cfg(target_arch = "x86_64")]
pub fn unlink(call: &mut Call, pathname: Ptr<u8>) -> SyscallResult {
    unlinkat(call, libc::AT_FDCWD, pathname)
}

pub fn renameat(
    call: &mut Call,
    olddirfd: i32,
    oldpath: Ptr<u8>,
    newdirfd: i32,
    newpath: Ptr<u8>,
    flags: u32,
) -> SyscallResult {
    if let Action::Gone = count_output(call)? {
        return Ok(Action::Gone);
    }
    let is_exchange = call.number() == Sysno::renameat2 && flags & libc::RENAME_EXCHANGE != 0;
    let (from, to) = match (entry(call, olddirfd, oldpath), entry(call, newdirfd, newpath)) {
        (None, None) => return Ok(Action::Native),
        (Some(from), Some(to)) if !is_exchange && from != to => (from, to),
        _ => return commit(call),
    };
    let replaced = watch(call, &to);
    let result = call.execute()?;
    with_disk(call, |disk, program| disk.rename(program, [from, to], replaced, call.now()));
    Ok(Action::Return(result))
}

#[cfg(target_arch = "x86_64")]
pub fn rename(call: &mut Call, oldpath: Ptr<u8>, newpath: Ptr<u8>) -> SyscallResult {
    renameat(call, libc::AT_FDCWD, oldpath, libc::AT_FDCWD, newpath, 0)
}
