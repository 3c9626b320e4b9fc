//! What `/proc` says about a traced thread.

use std::fs;
use std::io::Read as _;
use std::ops::Range;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use nix::unistd::Pid;

use super::syscall::types::Sigset;
use crate::disk::FileId;

/// The state of a thread in the real kernel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Activity {
    /// Running, preempted, or waiting for a disk.
    Running,
    /// In an interruptible sleep in the system call with this number and first argument.
    Sleeping(i64, u64),
    Stopped,
    Dead,
}

pub fn activity(tid: Pid) -> Activity {
    match state(tid) {
        Some('S') => {}
        Some('t' | 'T') => return Activity::Stopped,
        Some('Z' | 'X') | None => return Activity::Dead,
        Some(_) => return Activity::Running,
    }
    // State `S` is not conclusive: Linux sets it before the thread sleeps, and may preempt the thread in
    // between. `/proc/TID/syscall` shows a system call only once the thread really sleeps.
    let text = fs::read_to_string(format!("/proc/{tid}/syscall")).unwrap_or_default();
    let mut fields = text.split(' ');
    let number = fields
        .next()
        .and_then(|number| number.parse().ok())
        .filter(|number| *number >= 0);
    let argument = fields
        .next()
        .and_then(|argument| hex(argument.trim_start_matches("0x")));
    match number.zip(argument) {
        // Check the state again, since the thread may have reached a ptrace-stop between the two reads.
        Some((number, argument)) if state(tid) == Some('S') => Activity::Sleeping(number, argument),
        _ => Activity::Running,
    }
}

fn state(tid: Pid) -> Option<char> {
    let bytes = fs::read(format!("/proc/{tid}/task/{tid}/stat")).ok()?;
    // The state follows the parenthesized command name, which may itself contain `)`.
    let name_end = bytes.iter().rposition(|byte| *byte == b')')?;
    bytes.get(name_end + 2).copied().map(char::from)
}

/// The signal sets of a thread.
#[derive(Clone, Copy, Debug, Default)]
pub struct Signals {
    pub thread_pending: Sigset,
    pub process_pending: Sigset,
    pub blocked: Sigset,
    pub ignored: Sigset,
    pub caught: Sigset,
}

pub fn signals(tid: Pid) -> Signals {
    // Preallocate, since this runs often and `fs::read` needs six reads for a `/proc` file, whose size is 0.
    let mut bytes = Vec::with_capacity(4096);
    let _ = fs::File::open(format!("/proc/{tid}/status"))
        .and_then(|file| file.take(u64::MAX).read_to_end(&mut bytes));
    let start = bytes
        .windows(8)
        .position(|window| window == b"\nSigPnd:")
        .unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes[start..]);
    let set = |name| Sigset(field(&text, name).and_then(hex).unwrap_or_default());
    Signals {
        thread_pending: set("SigPnd:"),
        process_pending: set("ShdPnd:"),
        blocked: set("SigBlk:"),
        ignored: set("SigIgn:"),
        caught: set("SigCgt:"),
    }
}

fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines()
        .find_map(|line| line.strip_prefix(name))
        .map(str::trim)
}

fn hex(text: &str) -> Option<u64> {
    u64::from_str_radix(text, 16).ok()
}

/// Returns the file and offset behind an address, if the mapping is shared.
pub fn shared_mapping(tid: Pid, address: u64) -> Option<(FileId, u64)> {
    shared_mappings(tid, address..address.saturating_add(1))
        .pop()
        .map(|(file, offsets)| (file, offsets.start))
}

/// Returns the files and offsets behind those of `addresses` that are in shared mappings.
pub fn shared_mappings(tid: Pid, addresses: Range<u64>) -> Vec<(FileId, Range<u64>)> {
    let bytes = fs::read(format!("/proc/{tid}/maps")).unwrap_or_default();
    let parse = |line: &str| {
        let mut fields = line.split(' ');
        let (start, end) = fields.next()?.split_once('-')?;
        let start = hex(start)?;
        let overlap = addresses.start.max(start)..addresses.end.min(hex(end)?);
        if overlap.is_empty() || !fields.next()?.ends_with('s') {
            return None;
        }
        let offset = hex(fields.next()?)? + (overlap.start - start);
        let (major, minor) = fields.next()?.split_once(':')?;
        let device = rustix::fs::makedev(hex(major)? as u32, hex(minor)? as u32);
        Some((
            (device, fields.next()?.parse().ok()?),
            offset..offset + (overlap.end - overlap.start),
        ))
    };
    String::from_utf8_lossy(&bytes)
        .lines()
        .filter_map(parse)
        .collect()
}

/// Returns the files with executable mappings, and the address at which each begins.
pub fn modules(tid: Pid) -> Vec<(PathBuf, u64)> {
    let bytes = fs::read(format!("/proc/{tid}/maps")).unwrap_or_default();
    let (maps, mut base) = (String::from_utf8_lossy(&bytes), None);
    let modules = maps.lines().filter_map(|line| {
        let mut fields = line.split(' ');
        let (range, permissions, offset) = (fields.next()?, fields.next()?, fields.next()?);
        let path = &line[line.find('/')?..];
        if hex(offset)? == 0 {
            base = hex(range.split_once('-')?.0);
        }
        if !permissions.contains('x') {
            return None;
        }
        Some((path.into(), base?))
    });
    modules.collect()
}

pub fn descriptor_path(tid: Pid, fd: i32) -> PathBuf {
    format!("/proc/{tid}/fd/{fd}").into()
}

/// Returns the ID of a descriptor's file if it is a regular one.
pub fn regular_file(tid: Pid, fd: i32) -> Option<FileId> {
    let metadata = fs::metadata(descriptor_path(tid, fd))
        .ok()
        .filter(fs::Metadata::is_file)?;
    Some((metadata.dev(), metadata.ino()))
}

pub fn descriptors(tid: Pid) -> impl Iterator<Item = i32> {
    let entries = fs::read_dir(format!("/proc/{tid}/fd"))
        .into_iter()
        .flatten()
        .flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

fn descriptor_info(tid: Pid, fd: i32) -> String {
    fs::read_to_string(format!("/proc/{tid}/fdinfo/{fd}")).unwrap_or_default()
}

pub fn is_nonblocking(tid: Pid, fd: i32) -> bool {
    position_and_flags(tid, fd).1 & nix::libc::O_NONBLOCK != 0
}

/// Returns a descriptor's file offset and status flags, or zeros if it is not open.
pub fn position_and_flags(tid: Pid, fd: i32) -> (u64, i32) {
    let info = descriptor_info(tid, fd);
    let position = field(&info, "pos:").and_then(|position| position.parse().ok());
    let flags = field(&info, "flags:").and_then(|flags| i32::from_str_radix(flags, 8).ok());
    (position.unwrap_or(0), flags.unwrap_or(0))
}

/// Returns the `data` with which `fd` is registered with an epoll instance.
pub fn epoll_data(tid: Pid, epoll_fd: i32, fd: i32) -> Option<u64> {
    descriptor_info(tid, epoll_fd).lines().find_map(|line| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let ["tfd:", target, "events:", _, "data:", data, ..] = fields[..] else {
            return None;
        };
        if target.parse() != Ok(fd) {
            return None;
        }
        hex(data)
    })
}

/// Reads the auxiliary vector, and returns a function that looks up its entries.
pub fn auxiliary_vector(pid: Pid) -> impl Fn(u64) -> Option<u64> {
    let bytes = fs::read(format!("/proc/{pid}/auxv")).unwrap_or_default();
    move |key| {
        let mut pairs = bytes
            .as_chunks::<16>()
            .0
            .iter()
            .map(|pair| bytemuck::cast::<_, [u64; 2]>(*pair));
        pairs
            .find(|[found, _]| *found == key)
            .map(|[_, value]| value)
    }
}

/// Returns whether a descriptor is an anonymous inode of a kind, such as `[signalfd]`.
pub fn is_anonymous(tid: Pid, fd: i32, kind: &str) -> bool {
    let target = fs::read_link(descriptor_path(tid, fd)).unwrap_or_default();
    target
        .to_str()
        .and_then(|target| target.strip_prefix("anon_inode:"))
        == Some(kind)
}
