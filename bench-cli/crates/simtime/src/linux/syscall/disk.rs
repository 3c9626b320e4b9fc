//! Reports reads, writes, syncs and changes of directories to the model of power loss, if the machine has one.
//!
//! Saved plans count outputs, so a call that does not count as one must never begin to.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use nix::libc;
use syscalls::Sysno;

use super::file::{count_output, resolve};
use super::{Action, SyscallResult, SystemCall};
use crate::disk::FileId;
use crate::disk::{Disk, Edit};
use crate::platform::memory::Ptr;
use crate::platform::procfs;

/// Calls `action` with the disk and the index of the calling program.
pub(super) fn with_disk<T>(
    call: &SystemCall,
    action: impl FnOnce(&mut Disk, usize) -> T,
) -> Option<T> {
    let options = &call.kernel.options;
    options
        .machine
        .disk()
        .map(|mut disk| action(&mut disk, options.index))
}

/// Executes the call, and `action` if it succeeds.
fn on_success(call: &mut SystemCall, action: impl FnOnce(&mut Disk, usize, u64)) -> SyscallResult {
    let result = call.execute()?;
    with_disk(call, |disk, program| action(disk, program, call.now()));
    Ok(Action::Return(result))
}

pub(super) fn awaits_tear(call: &SystemCall) -> bool {
    with_disk(call, |disk, program| disk.awaits_tear(program)) == Some(true)
}

/// Kills the program if its crash point waits for a write that can tear, and `tears` finds one.
fn is_torn(call: &mut SystemCall, tears: impl FnOnce(&mut Disk) -> bool) -> bool {
    let is_due = call.kernel.outputs_left == Some(0) && awaits_tear(call);
    let is_torn = is_due && with_disk(call, |disk, _| tears(disk)) == Some(true);
    if is_torn {
        call.kernel.outputs_left = None;
        call.kernel.kill();
    }
    is_torn
}

pub(super) fn watch(call: &SystemCall, path: &Path) -> Option<FileId> {
    with_disk(call, |disk, program| disk.watch(program, path))?
}

pub(super) fn record(call: &SystemCall, file: FileId, edit: Edit) {
    with_disk(call, |disk, program| {
        disk.edit(program, file, call.now(), edit)
    });
}

pub(super) fn read(call: &SystemCall, fd: i32) {
    with_disk(call, |disk, _| {
        disk.read(|| procfs::descriptor_path(call.tid, fd), false)
    });
}

/// Prepares for writes to `fd` that the model does not see, or whose range it does not know.
pub(super) fn expose(call: &SystemCall, fd: i32) {
    with_disk(call, |disk, program| {
        let (path, (_, flags)) = (
            procfs::descriptor_path(call.tid, fd),
            procfs::position_and_flags(call.tid, fd),
        );
        if flags & libc::O_ACCMODE != libc::O_RDONLY
            && let Some(file) = disk.watch(program, &path)
        {
            // `O_SYNC` includes the bit of `O_DSYNC`.
            disk.expose(file, &path, flags & libc::O_DSYNC != 0);
        }
    });
}

/// Executes a call that changes the file behind `fd`. The model notices by itself if it has missed a change.
pub(super) fn modify(call: &mut SystemCall, fd: i32) -> SyscallResult {
    let (path, arguments) = (
        procfs::descriptor_path(call.tid, fd),
        call.registers.arguments(),
    );
    let Some(file) = watch(call, &path) else {
        return Ok(Action::Native);
    };
    let offset = match call.number() {
        Sysno::ftruncate => return resize(call, file, &path),
        Sysno::write | Sysno::writev => None,
        Sysno::copy_file_range if arguments[3] == 0 => None,
        Sysno::pwrite64 | Sysno::pwritev | Sysno::pwritev2 => {
            Some(arguments[3]).filter(|at| *at != u64::MAX)
        }
        _ => {
            expose(call, fd);
            return Ok(Action::Native);
        }
    };
    let count = call.execute()?;
    let (position, flags) = procfs::position_and_flags(call.tid, fd);
    let call_flags = if call.number() == Sysno::pwritev2 {
        arguments[5] as i32
    } else {
        0
    };
    let appends = flags & libc::O_APPEND != 0 || call_flags & libc::RWF_APPEND != 0;
    let end = offset.map_or(Some(position), |offset| {
        (!appends).then_some(offset + count as u64)
    });
    let write = |disk: &mut Disk, program| {
        disk.write(program, (file, &path), (end, count as usize), call.now())
    };
    let Some(range) = with_disk(call, write).flatten() else {
        return Ok(Action::Return(count));
    };
    if is_torn(call, |disk| {
        path.metadata().is_ok_and(|file| file.nlink() > 0) && disk.tear(file)
    }) {
        return Ok(Action::Gone);
    }
    if count > 0
        && (flags & libc::O_DSYNC != 0 || call_flags & (libc::RWF_DSYNC | libc::RWF_SYNC) != 0)
    {
        with_disk(call, |disk, program| disk.sync_range(program, file, range));
    }
    Ok(Action::Return(count))
}

fn resize(call: &mut SystemCall, file: FileId, path: &Path) -> SyscallResult {
    on_success(call, |disk, program, now| {
        if let Ok(metadata) = path.metadata() {
            disk.edit(program, file, now, Edit::Resize(metadata.len() as usize));
        }
    })
}

pub fn fallocate(call: &mut SystemCall, fd: i32, mode: i32) -> SyscallResult {
    let path = procfs::descriptor_path(call.tid, fd);
    let Some(file) = watch(call, &path) else {
        return Ok(Action::Native);
    };
    if mode & (libc::FALLOC_FL_COLLAPSE_RANGE | libc::FALLOC_FL_INSERT_RANGE) != 0 {
        // These move data atomically, which no set of writes does.
        return on_success(call, |disk, _, _| disk.forget(file));
    }
    if mode & (libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_ZERO_RANGE) != 0 {
        with_disk(call, |disk, _| disk.expose(file, &path, false));
    }
    resize(call, file, &path)
}

pub fn truncate(call: &mut SystemCall, pathname: Ptr<u8>) -> SyscallResult {
    if let Action::Gone = count_output(call)? {
        return Ok(Action::Gone);
    }
    let path = resolve(call, libc::AT_FDCWD, &call.memory().read_path(pathname)?);
    watch(call, &path).map_or(Ok(Action::Native), |file| resize(call, file, &path))
}

/// Handles an `mmap` with `MAP_SHARED`.
pub fn mmap(
    call: &mut SystemCall,
    _addr: u64,
    _length: u64,
    prot: i32,
    flags: i32,
    fd: i32,
) -> SyscallResult {
    if flags & libc::MAP_ANONYMOUS != 0 {
        return Ok(Action::Native);
    }
    if prot & libc::PROT_WRITE != 0
        && let Some(file) = procfs::regular_file(call.tid, fd)
    {
        call.kernel.options.machine.map_for_writing(file);
    }
    read(call, fd);
    let path = procfs::descriptor_path(call.tid, fd);
    if procfs::position_and_flags(call.tid, fd).1 & libc::O_ACCMODE == libc::O_RDWR
        && let Some(file) = watch(call, &path)
    {
        with_disk(call, |disk, _| {
            disk.map(file);
            // Many databases map a file only to read it, and comparing it at each write would be slow.
            if prot & libc::PROT_WRITE != 0 {
                disk.expose(file, &path, false);
            }
        });
    }
    Ok(Action::Native)
}

pub fn msync(call: &mut SystemCall, addr: u64, length: u64, flags: i32) -> SyscallResult {
    if flags & libc::MS_SYNC == 0 {
        return Ok(Action::Native);
    }
    let mut ranges = Vec::new();
    for (mapped, range) in procfs::shared_mappings(call.tid, addr..addr.saturating_add(length)) {
        let file = with_disk(call, |disk, _| disk.watch_mapped(mapped)).flatten();
        ranges.extend(file.map(|file| (file, range.start as usize..range.end as usize)));
    }
    if is_torn(call, |disk| {
        ranges
            .iter()
            .any(|(file, range)| disk.can_tear(*file, range.clone()))
    }) {
        return Ok(Action::Gone);
    }
    on_success(call, |disk, program, _| {
        ranges
            .into_iter()
            .for_each(|(file, range)| disk.sync_range(program, file, range));
    })
}

/// Handles `fsync` and `fdatasync`. They count as outputs, so that the power can fail between a write and its sync.
pub fn fsync(call: &mut SystemCall, fd: i32) -> SyscallResult {
    if let Action::Gone = count_output(call)? {
        return Ok(Action::Gone);
    }
    let path = procfs::descriptor_path(call.tid, fd);
    on_success(call, |disk, program, _| disk.sync(program, &path))
}

pub fn sync(call: &mut SystemCall) -> SyscallResult {
    with_disk(call, |disk, program| disk.sync_device(program, None));
    Ok(Action::Native)
}

pub fn syncfs(call: &mut SystemCall, fd: i32) -> SyscallResult {
    let Ok(file) = procfs::descriptor_path(call.tid, fd).metadata() else {
        return Ok(Action::Native);
    };
    on_success(call, |disk, program, _| {
        disk.sync_device(program, Some(file.dev()))
    })
}

/// Returns the canonical path of a directory entry, if the machine can lose power.
fn entry(call: &SystemCall, dirfd: i32, pathname: Ptr<u8>) -> Option<PathBuf> {
    with_disk(call, |_, _| ())?;
    let path = resolve(call, dirfd, &call.memory().read_path(pathname).ok()?);
    Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?))
}

/// Records a new directory.
pub(super) fn on_mkdir(call: &SystemCall, dirfd: i32, pathname: Ptr<u8>) {
    let Some(path) = entry(call, dirfd, pathname) else {
        return;
    };
    // Another program may rely on the directory without a traced call.
    let is_durable = call.kernel.options.machine.program_count() > 1;
    with_disk(call, |disk, program| {
        disk.link(program, path, is_durable, call.now())
    });
}

pub fn symlinkat(
    call: &mut SystemCall,
    _target: u64,
    newdirfd: i32,
    linkpath: Ptr<u8>,
) -> SyscallResult {
    let Some(path) = entry(call, newdirfd, linkpath) else {
        return Ok(Action::Native);
    };
    on_success(call, |disk, program, now| {
        disk.link(program, path, false, now)
    })
}

pub fn linkat(
    call: &mut SystemCall,
    _olddirfd: i32,
    oldpath: u64,
    newdirfd: i32,
    newpath: Ptr<u8>,
) -> SyscallResult {
    symlinkat(call, oldpath, newdirfd, newpath)
}

/// Handles `link` and `symlink`.
#[cfg(target_arch = "x86_64")]
pub fn link(call: &mut SystemCall, oldpath: u64, newpath: Ptr<u8>) -> SyscallResult {
    symlinkat(call, oldpath, libc::AT_FDCWD, newpath)
}

fn remove(call: &mut SystemCall, dirfd: i32, pathname: Ptr<u8>) -> SyscallResult {
    super::file::record_move(call, dirfd, pathname);
    let Some(path) = entry(call, dirfd, pathname) else {
        return Ok(Action::Native);
    };
    let doomed = with_disk(call, |disk, program| disk.before_unlinking(program, &path)).flatten();
    let Some(doomed) = doomed else {
        return Ok(Action::Native);
    };
    on_success(call, |disk, program, now| {
        disk.unlink(program, path, doomed, now)
    })
}

pub fn unlinkat(call: &mut SystemCall, dirfd: i32, pathname: Ptr<u8>) -> SyscallResult {
    match count_output(call)? {
        Action::Native => remove(call, dirfd, pathname),
        gone => Ok(gone),
    }
}

#[cfg(target_arch = "x86_64")]
pub fn unlink(call: &mut SystemCall, pathname: Ptr<u8>) -> SyscallResult {
    unlinkat(call, libc::AT_FDCWD, pathname)
}

#[cfg(target_arch = "x86_64")]
pub fn rmdir(call: &mut SystemCall, pathname: Ptr<u8>) -> SyscallResult {
    remove(call, libc::AT_FDCWD, pathname)
}

pub fn renameat(
    call: &mut SystemCall,
    olddirfd: i32,
    oldpath: Ptr<u8>,
    newdirfd: i32,
    newpath: Ptr<u8>,
    flags: u32,
) -> SyscallResult {
    if let Action::Gone = count_output(call)? {
        return Ok(Action::Gone);
    }
    super::file::record_move(call, olddirfd, oldpath);
    super::file::record_move(call, newdirfd, newpath);

    let (Some(from), Some(to)) = (
        entry(call, olddirfd, oldpath),
        entry(call, newdirfd, newpath),
    ) else {
        return Ok(Action::Native);
    };
    if call.number() == Sysno::renameat2 && flags & libc::RENAME_EXCHANGE != 0 {
        return on_success(call, |disk, program, now| {
            disk.exchange(program, [from, to], now)
        });
    }
    let replaced = with_disk(call, |disk, program| disk.before_replacing(program, &to)).flatten();
    on_success(call, |disk, program, now| {
        disk.rename(program, [from, to], replaced, now)
    })
}

#[cfg(target_arch = "x86_64")]
pub fn rename(call: &mut SystemCall, oldpath: Ptr<u8>, newpath: Ptr<u8>) -> SyscallResult {
    renameat(call, libc::AT_FDCWD, oldpath, libc::AT_FDCWD, newpath, 0)
}
