//! Files: their timestamps, their locks, and which programs share them.

use std::ffi::OsStr;
use std::fs::Metadata;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::libc;
use nix::unistd::Pid;
use syscalls::Sysno;

use super::types::{Flock, Stat, Statx, Timespec};
use super::{Action, Restart, SyscallError, SyscallResult, SystemCall, disk, fifo, unsupported};
use crate::disk::Edit;
use crate::disk::FileId;
use crate::machine::Access;
use crate::paths::Intent;
use crate::platform::clock::{NEVER, SECOND};
use crate::platform::kernel::thread::Wait;
use crate::platform::memory::Ptr;
use crate::platform::{procfs, runtimes};

/// The interval between attempts to take a lock that another program may hold, in nanoseconds.
const LOCK_RETRY: u64 = 200_000;
/// Files that would reveal the real time. Opening one ends the simulation.
const CLOCK_FILES: [&[u8]; 2] = [b"/proc/uptime", b"/dev/rtc"];

/// Counts a write to stdout or a file change against the limit of
/// [`Program::kill_after`](crate::Program::kill_after). If the limit is used up, kills the program instead of
/// executing the call.
pub fn count_output(call: &mut SystemCall) -> SyscallResult {
    let Some(left) = call.kernel.outputs_left else {
        return Ok(Action::Native);
    };
    if left == 0 && disk::awaits_tear(call) {
        return Ok(Action::Native);
    }
    call.kernel.outputs_left = left.checked_sub(1);
    if left > 0 {
        return Ok(Action::Native);
    }
    call.kernel.kill();
    Ok(Action::Gone)
}

/// Handles a call that changes the file behind `fd`.
pub fn modify(call: &mut SystemCall, fd: i32) -> SyscallResult {
    let Some(file) = procfs::regular_file(call.tid, fd) else {
        return Ok(Action::Native);
    };
    call.kernel.options.machine.modify_file(file, call.now());
    match count_output(call)? {
        Action::Native => disk::modify(call, fd),
        gone => Ok(gone),
    }
}

pub fn copy_file_range(
    call: &mut SystemCall,
    _fd_in: i32,
    _off_in: u64,
    fd_out: i32,
) -> SyscallResult {
    modify(call, fd_out)
}

fn ensure_exclusive(call: &SystemCall, file: FileId, access: Access) -> Result<(), SyscallError> {
    if call
        .kernel
        .options
        .machine
        .use_file(file, call.kernel.options.index, access)
    {
        return Ok(());
    }
    Err(unsupported(
        "shares a file with a program that runs in parallel",
    ))
}

/// Translates the virtual process IDs in a path below `/proc`. Returns `None` if it has none.
fn real_path(call: &SystemCall, path: &[u8]) -> Result<Option<Vec<u8>>, SyscallError> {
    if !path.starts_with(b"/proc/") {
        return Ok(None);
    }
    let mut parts = Vec::new();
    for part in path.split(|byte| *byte == b'/') {
        let id = str::from_utf8(part).ok().and_then(|part| part.parse().ok());
        parts.push(
            id.map(|id| call.real_id(id))
                .transpose()?
                .map_or_else(|| part.to_vec(), |id| id.to_string().into_bytes()),
        );
    }
    Ok(Some(parts.join(&b'/')).filter(|real| real != path))
}

/// Executes the system call with real instead of virtual process IDs in the path at argument `index`.
fn execute_with_path(call: &mut SystemCall, index: usize) -> Result<i64, SyscallError> {
    let path = call
        .memory()
        .read_path(Ptr::new(call.registers.arguments()[index]))
        .unwrap_or_default();
    let Some(mut path) = real_path(call, &path)? else {
        return call.execute();
    };
    path.push(0);
    call.execute_with(&[(index, call.tracee.scratch(&path)?.0)])
}

/// Handles a system call such as `readlink`, whose argument `INDEX` is a path. If the path is below `/proc`,
/// replaces its virtual process IDs with real ones.
pub fn with_path<const INDEX: usize>(call: &mut SystemCall) -> SyscallResult {
    let path = call
        .memory()
        .read_path(Ptr::new(call.registers.arguments()[INDEX]))
        .unwrap_or_default();
    let dirfd = if INDEX == 0 {
        libc::AT_FDCWD
    } else {
        call.registers.arguments()[0] as i32
    };
    disk::with_disk(call, |disk, _| {
        disk.read(|| resolve(call, dirfd, &path), true)
    });
    match real_path(call, &path)? {
        Some(_) => execute_with_path(call, INDEX).map(Action::Return),
        None => Ok(Action::Native),
    }
}

/// Returns whether a path, like `/proc/self`, may name a different file in the tracer than in the traced
/// process.
fn is_virtual(path: &[u8]) -> bool {
    [&b"/proc/"[..], b"/sys/", b"/dev/fd/", b"/dev/std"]
        .iter()
        .any(|prefix| path.starts_with(prefix))
}

/// Returns the path by which the tracer reaches a file of the process.
pub(super) fn resolve(call: &SystemCall, dirfd: i32, path: &[u8]) -> PathBuf {
    let directory = match dirfd {
        libc::AT_FDCWD => format!("/proc/{}/cwd", call.tid).into(),
        _ => procfs::descriptor_path(call.tid, dirfd),
    };
    if path.is_empty() {
        directory
    } else {
        directory.join(OsStr::from_bytes(path))
    }
}

/// Returns whether a file has changed since the simulation began.
fn is_new(call: &SystemCall, file: &Metadata) -> bool {
    let changed = i128::from(file.ctime()) * i128::from(SECOND) + i128::from(file.ctime_nsec());
    call.kernel
        .options
        .machine
        .is_since_boot(changed, real_time())
}

/// Records a call for [`Machine::used_paths`](crate::Machine::used_paths), and returns the absolute path. `existing`
/// is the file there.
fn record_path(
    call: &SystemCall,
    dirfd: i32,
    path: &[u8],
    existing: Option<&Metadata>,
    intent: Intent,
) -> Option<PathBuf> {
    if path.is_empty() {
        return None;
    }
    let path = Path::new(OsStr::from_bytes(path));
    let path = if path.is_absolute() {
        path.to_owned()
    } else {
        resolve(call, dirfd, &[]).read_link().ok()?.join(path)
    };
    let (old, options) = (
        existing.filter(|file| !is_new(call, file)),
        &call.kernel.options,
    );
    options
        .machine
        .use_path(path.clone(), old, options.index, intent);
    Some(path)
}

/// Records a call that renames, replaces or removes the file at `pathname`.
pub(super) fn record_move(call: &SystemCall, dirfd: i32, pathname: Ptr<u8>) {
    let path = call.memory().read_path(pathname).unwrap_or_default();
    let file = std::fs::metadata(resolve(call, dirfd, &path)).ok();
    if !is_virtual(&path) && file.as_ref().is_none_or(Metadata::is_file) {
        record_path(call, dirfd, &path, file.as_ref(), Intent::MOVE);
    }
}

/// Records the first read of a file that was opened for reading and writing.
pub(super) fn record_read(call: &mut SystemCall, fd: i32) {
    if !call.kernel.unread_files.is_empty()
        && let Some(file) = procfs::regular_file(call.tid, fd)
        && let Some(path) = call.kernel.unread_files.remove(&file)
    {
        call.kernel
            .options
            .machine
            .use_path(path, None, call.kernel.options.index, Intent::LOOK);
    }
}

/// Counts `fstat` as a read, since it precedes `mmap`, which is not traced. That excepts a file that is appended to:
/// Python, Java and C call `fstat` on each file that they open.
fn record_fstat(call: &mut SystemCall, fd: i32) {
    if !call.kernel.unread_files.is_empty()
        && procfs::position_and_flags(call.tid, fd).1 & libc::O_APPEND == 0
    {
        record_read(call, fd);
    }
}

#[cfg(target_arch = "x86_64")]
pub fn open(call: &mut SystemCall, pathname: Ptr<u8>, flags: i32) -> SyscallResult {
    open_file(call, libc::AT_FDCWD, (0, pathname), flags)
}

#[cfg(target_arch = "x86_64")]
pub fn creat(call: &mut SystemCall, pathname: Ptr<u8>) -> SyscallResult {
    open(
        call,
        pathname,
        libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC,
    )
}

pub fn openat(call: &mut SystemCall, dirfd: i32, pathname: Ptr<u8>, flags: i32) -> SyscallResult {
    open_file(call, dirfd, (1, pathname), flags)
}

/// Handles `openat2` like `openat`. `how` points to a `struct open_how`, whose first field holds the flags.
pub fn openat2(
    call: &mut SystemCall,
    dirfd: i32,
    pathname: Ptr<u8>,
    how: Ptr<u64>,
) -> SyscallResult {
    openat(call, dirfd, pathname, call.memory().read(how)? as i32)
}

fn open_file(
    call: &mut SystemCall,
    dirfd: i32,
    (index, pathname): (usize, Ptr<u8>),
    flags: i32,
) -> SyscallResult {
    let path = call.memory().read_path(pathname)?;
    if CLOCK_FILES.contains(&&*path) {
        return Err(unsupported(format_args!(
            "calls {} for {}",
            call.name(),
            path.escape_ascii()
        )));
    }
    if runtimes::is_denied(&path) {
        return Err(Errno::EACCES.into());
    }
    let is_virtual = is_virtual(&path);
    let existing = (!is_virtual)
        .then(|| std::fs::metadata(resolve(call, dirfd, &path)).ok())
        .flatten();
    if let Some(fifo) = existing.as_ref().filter(|file| file.file_type().is_fifo())
        && flags & (libc::O_PATH | libc::O_DIRECTORY) == 0
        && matches!(call.number().name(), "open" | "openat")
    {
        return fifo::open(call, (fifo.dev(), fifo.ino()), index + 1, flags);
    }
    let mut unread = None;
    if !is_virtual && existing.as_ref().is_none_or(Metadata::is_file) {
        let is_exclusive = flags & libc::O_EXCL != 0;
        let intent = Intent {
            looks: is_exclusive || flags & libc::O_ACCMODE == libc::O_RDONLY,
            writes: is_exclusive || flags & libc::O_ACCMODE != libc::O_RDONLY,
            truncates: !is_exclusive && flags & libc::O_TRUNC != 0,
            changes: flags & libc::O_ACCMODE == libc::O_WRONLY,
            claims: is_exclusive,
        };
        let recorded = record_path(call, dirfd, &path, existing.as_ref(), intent);
        if flags & libc::O_ACCMODE == libc::O_RDWR {
            unread = recorded;
        }
    }
    if !is_virtual && flags & (libc::O_ACCMODE | libc::O_CREAT | libc::O_TRUNC) == libc::O_RDONLY {
        if let Some(file) = existing.filter(Metadata::is_file) {
            ensure_exclusive(call, (file.dev(), file.ino()), Access::Read)?;
            // A private mapping or `sendfile` would read it unseen.
            disk::with_disk(call, |disk, _| {
                disk.read(|| resolve(call, dirfd, &path), false)
            });
        }
        return Ok(Action::Native);
    }
    let truncates = flags & libc::O_TRUNC != 0;
    if let Some(file) = existing
        .as_ref()
        .filter(|file| truncates && file.is_file() && !is_new(call, file))
        && !call
            .kernel
            .options
            .machine
            .may_truncate((file.dev(), file.ino()))
    {
        return Err(unsupported(
            "saves a file that a program in parallel may use",
        ));
    }
    if truncates && let Action::Gone = count_output(call)? {
        return Ok(Action::Gone);
    }
    let creates = flags & libc::O_TMPFILE == libc::O_TMPFILE
        || (flags & libc::O_CREAT != 0 && existing.is_none());
    let on_disk = if creates || is_virtual {
        None
    } else {
        disk::watch(call, &resolve(call, dirfd, &path))
    };
    let fd = execute_with_path(call, index)?;
    if creates && !is_virtual {
        let opened = procfs::descriptor_path(call.tid, fd as i32);
        disk::with_disk(call, |disk, program| {
            disk.create(program, &opened, call.now())
        });
    } else if let Some(file) = on_disk
        && truncates
    {
        disk::record(call, file, Edit::Resize(0));
    }
    // Writes to the standard streams are not traced.
    if fd <= 2 {
        disk::expose(call, fd as i32);
    }
    if !is_virtual && let Some(file) = procfs::regular_file(call.tid, fd as i32) {
        call.kernel
            .unread_files
            .extend(unread.map(|path| (file, path)));
        let machine = &call.kernel.options.machine;
        if creates {
            machine.create_file(file);
        }
        if creates || truncates {
            machine.modify_file(file, call.now());
        }
        let is_written = creates || flags & libc::O_ACCMODE != libc::O_RDONLY;
        ensure_exclusive(
            call,
            file,
            if is_written {
                Access::Write
            } else {
                Access::Read
            },
        )?;
    }
    Ok(Action::Return(fd))
}

/// Executes a call that sets the timestamps of a file, and records the simulated time as its modification time.
pub fn utimensat(call: &mut SystemCall, dirfd: i32, pathname: Ptr<u8>) -> SyscallResult {
    let result = call.execute()?;
    let path = if pathname.is_null() {
        Vec::new()
    } else {
        call.memory().read_path(pathname)?
    };
    if let Ok(metadata) = std::fs::metadata(resolve(call, dirfd, &path)) {
        call.kernel
            .options
            .machine
            .modify_file((metadata.dev(), metadata.ino()), call.now());
    }
    Ok(Action::Return(result))
}

#[cfg(target_arch = "x86_64")]
pub fn mkdir(call: &mut SystemCall, pathname: Ptr<u8>) -> SyscallResult {
    mkdirat(call, libc::AT_FDCWD, pathname)
}

#[cfg(target_arch = "x86_64")]
pub fn utimes(call: &mut SystemCall, filename: Ptr<u8>) -> SyscallResult {
    utimensat(call, libc::AT_FDCWD, filename)
}

pub fn mkdirat(call: &mut SystemCall, dirfd: i32, pathname: Ptr<u8>) -> SyscallResult {
    let path = call.memory().read_path(pathname).unwrap_or_default();
    let resolved = resolve(call, dirfd, &path);
    // `mkdir -p` tries to create every ancestor. An empty directory that a program tries to create again
    // and again, however, is a lock.
    let has_entries = resolved
        .read_dir()
        .is_ok_and(|mut entries| entries.next().is_some());
    let is_retry = std::mem::replace(&mut call.kernel.last_mkdir, path.clone()) == path;
    let intent = Intent {
        looks: is_retry && !has_entries,
        writes: !has_entries,
        ..Intent::default()
    };
    record_path(
        call,
        dirfd,
        &path,
        resolved.metadata().ok().as_ref(),
        intent,
    );
    let action = utimensat(call, dirfd, pathname)?;
    disk::on_mkdir(call, dirfd, pathname);
    Ok(action)
}

/// Rewrites a file's `stat` timestamps so that the program does not see the real clock: each of `times` that
/// lies after the simulation's real start becomes the simulated time of the file's last modification. Returns
/// whether any timestamp was rewritten.
fn correct_times(
    call: &SystemCall,
    file: FileId,
    modified: Timespec,
    times: &mut [Timespec],
) -> bool {
    let machine = &call.kernel.options.machine;
    let real = |time: Timespec| i128::from(time.to_nanos().unwrap_or_default());
    let mut is_any = false;
    for time in times
        .iter_mut()
        .filter(|time| machine.is_since_boot(real(**time), real_time()))
    {
        *time = Timespec::from_nanos(
            machine.start_date() + machine.modification_time(file, real(modified), call.now()),
        );
        is_any = true;
    }
    is_any
}

fn real_time() -> i128 {
    std::time::UNIX_EPOCH
        .elapsed()
        .unwrap_or_default()
        .as_nanos() as i128
}

fn correct_stat(call: &mut SystemCall, statbuf: Ptr<Stat>) -> SyscallResult {
    let mut stat = call.memory().read(statbuf)?;
    if correct_times(call, (stat.dev, stat.ino), stat.times[1], &mut stat.times) {
        call.memory().write(statbuf, &stat)?;
    }
    Ok(Action::Return(0))
}

/// Returns whether a file is missing or older than the simulation, so that its timestamps need no rewriting
/// and `stat` can run natively. Interpreters call `stat` on hundreds of such files as they start.
fn is_unchanged(call: &mut SystemCall, dirfd: i32, pathname: Ptr<u8>) -> bool {
    let path = call.memory().read_path(pathname).unwrap_or_default();
    if is_virtual(&path) {
        return false;
    }
    let file = std::fs::metadata(resolve(call, dirfd, &path)).ok();
    if path.is_empty() {
        record_fstat(call, dirfd);
    } else if file.as_ref().is_none_or(Metadata::is_file) {
        record_path(call, dirfd, &path, file.as_ref(), Intent::LOOK);
        if file.is_some() {
            disk::with_disk(call, |disk, _| {
                disk.read(|| resolve(call, dirfd, &path), true)
            });
        }
    }
    file.is_none_or(|file| !is_new(call, &file))
}

/// Handles `stat` and `lstat`, replacing recent real timestamps with simulated ones.
#[cfg(target_arch = "x86_64")]
pub fn stat(call: &mut SystemCall, pathname: Ptr<u8>, statbuf: Ptr<Stat>) -> SyscallResult {
    if is_unchanged(call, libc::AT_FDCWD, pathname) {
        return Ok(Action::Native);
    }
    execute_with_path(call, 0)?;
    correct_stat(call, statbuf)
}

pub fn fstat(call: &mut SystemCall, fd: i32, statbuf: Ptr<Stat>) -> SyscallResult {
    if is_unchanged(call, fd, Ptr::new(0)) {
        return Ok(Action::Native);
    }
    call.execute()?;
    correct_stat(call, statbuf)
}

pub fn fstatat(
    call: &mut SystemCall,
    dirfd: i32,
    pathname: Ptr<u8>,
    statbuf: Ptr<Stat>,
) -> SyscallResult {
    if is_unchanged(call, dirfd, pathname) {
        return Ok(Action::Native);
    }
    execute_with_path(call, 1)?;
    correct_stat(call, statbuf)
}

pub fn statx(
    call: &mut SystemCall,
    dirfd: i32,
    pathname: Ptr<u8>,
    _flags: i32,
    _mask: u32,
    statxbuf: Ptr<Statx>,
) -> SyscallResult {
    if is_unchanged(call, dirfd, pathname) {
        return Ok(Action::Native);
    }
    execute_with_path(call, 1)?;
    let mut stat = call.memory().read(statxbuf)?;
    let file = (rustix::fs::makedev(stat.dev[0], stat.dev[1]), stat.ino);
    if correct_times(call, file, stat.times[3], &mut stat.times) {
        call.memory().write(statxbuf, &stat)?;
    }
    Ok(Action::Return(0))
}

/// Takes a file lock without blocking in the real kernel. `attempt` is the non-blocking form of the `flock`
/// or `fcntl` operation. If the lock is held and `waits` is set, the thread retries until it gets the lock.
fn lock(call: &mut SystemCall, fd: i32, attempt: i32, waits: bool) -> SyscallResult {
    let Ok(metadata) = std::fs::metadata(procfs::descriptor_path(call.tid, fd)) else {
        return Ok(Action::Native);
    };
    let file = (metadata.dev(), metadata.ino());
    // Shared locks never exclude each other, and .NET takes one on each file that it reads.
    let is_shared = call.number() == Sysno::flock && attempt & libc::LOCK_EX == 0;
    ensure_exclusive(
        call,
        file,
        if is_shared {
            Access::Read
        } else {
            Access::Write
        },
    )?;

    let result = call.execute_with(&[(1, attempt as u64)]);
    let has_been_locked = call.kernel.options.machine.lock_file(file, result.is_ok());
    if !matches!(result, Err(SyscallError::Failed(Errno::EAGAIN))) {
        return result.map(Action::Return);
    }
    if !has_been_locked {
        return Err(unsupported(format_args!(
            "calls {} for a lock that a process outside the run holds",
            call.name()
        )));
    }
    if !waits {
        call.is_poll = true;
        return Err(Errno::EAGAIN.into());
    }
    if call.number() == Sysno::fcntl && attempt == libc::F_SETLK {
        ensure_no_deadlock(call, fd)?;
    }
    call.wait_until(NEVER, call.now() + LOCK_RETRY, |_| Ok(Wait::Activity))?;
    Ok(Restart::IfRequested.into())
}

/// Fails with `EDEADLK` if the holder of a record lock waits for the caller, directly or through others.
fn ensure_no_deadlock(call: &mut SystemCall, fd: i32) -> Result<(), SyscallError> {
    let wanted: Flock = call
        .memory()
        .read(Ptr::new(call.registers.arguments()[2]))?;
    let conflict = call.tracee.scratch(&[wanted])?;
    call.inject(
        Sysno::fcntl,
        [fd as u64, libc::F_GETLK as u64, conflict.0, 0, 0, 0],
    )?;
    let holder = Pid::from_raw(call.memory().read(conflict)?.pid);
    let threads = &call.kernel.threads;
    let awaited = |pid: &Pid| {
        threads
            .iter()
            .filter(|thread| thread.pid == *pid)
            .find_map(|thread| thread.call.as_ref()?.lock_holder)
    };
    if std::iter::successors(Some(holder), awaited)
        .take(threads.len())
        .any(|pid| pid == call.pid)
    {
        return Err(Errno::EDEADLK.into());
    }
    call.pending().lock_holder = Some(holder);
    Ok(())
}

pub fn flock(call: &mut SystemCall, fd: i32, op: i32) -> SyscallResult {
    lock(call, fd, op | libc::LOCK_NB, op & libc::LOCK_NB == 0)
}

pub fn fcntl(call: &mut SystemCall, fd: i32, op: i32, arg: u64) -> SyscallResult {
    if matches!(op, libc::F_GETFL | libc::F_SETFL) {
        runtimes::on_status_flags(call, fd);
    }
    match op {
        libc::F_SETLK | libc::F_SETLKW => lock(call, fd, libc::F_SETLK, op == libc::F_SETLKW),
        libc::F_OFD_SETLK | libc::F_OFD_SETLKW => {
            lock(call, fd, libc::F_OFD_SETLK, op == libc::F_OFD_SETLKW)
        }
        libc::F_GETLK | libc::F_OFD_GETLK => {
            call.execute()?;
            let lock: Flock = call.memory().read(Ptr::new(arg))?;
            call.memory().write(
                Ptr::new(arg),
                &Flock {
                    pid: call.kernel.ids.to_virtual(lock.pid),
                    ..lock
                },
            )?;
            Ok(Action::Return(0))
        }
        libc::F_GETFL => match runtimes::extra_status_flags(call, fd) {
            0 => Ok(Action::Native),
            extra => Ok(Action::Return(call.execute()? | i64::from(extra))),
        },
        libc::F_SETFL => {
            runtimes::on_descriptor_change(call, fd as u32);
            Ok(Action::Native)
        }
        // These operations make the real kernel send signals at times that the simulation cannot control.
        libc::F_SETOWN | F_SETOWN_EX | libc::F_SETLEASE | libc::F_NOTIFY => {
            Err(unsupported("calls fcntl for signal-driven I/O"))
        }
        _ => Ok(Action::Native),
    }
}

const F_SETOWN_EX: i32 = 15;
