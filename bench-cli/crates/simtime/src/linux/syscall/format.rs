//! Formats a system call for the trace, much as `strace` does.

use nix::errno::Errno;

use super::types::{RESTART_CODES, Timespec};
use crate::platform::arch::Registers;
use crate::platform::memory::{Memory, Ptr};
use crate::platform::tracee::call_name;

/// How many bytes of a buffer are shown. This is enough for most messages.
const MAX_BYTES: usize = 256;

#[derive(Clone, Copy)]
enum Argument {
    Int,
    Size,
    Hex,
    Path,
    /// A buffer that the call reads. The next argument is its length.
    Input,
    /// A buffer that the call fills. The result is its length.
    Output,
    /// A pointer to a `struct timespec`.
    Time,
}

/// Returns the arguments of the calls that event loops make. Any other call shows all six registers.
fn signature(name: &str) -> &'static [Argument] {
    use Argument::*;
    match name {
        "getpid" | "getppid" | "gettid" | "sched_yield" | "rt_sigreturn" | "pause" | "fork"
        | "vfork" => &[],
        "close" | "dup" | "exit" | "exit_group" | "fsync" | "fdatasync" | "alarm" => &[Int],
        "dup2" | "kill" | "tkill" | "flock" => &[Int, Int],
        "tgkill" => &[Int, Int, Int],
        "read" => &[Int, Output, Size],
        "write" => &[Int, Input, Size],
        "pread64" => &[Int, Output, Size, Size],
        "pwrite64" => &[Int, Input, Size, Size],
        "readv" | "writev" => &[Int, Hex, Int],
        "recvfrom" => &[Int, Output, Size, Hex, Hex, Hex],
        "sendto" => &[Int, Input, Size, Hex, Hex, Int],
        "splice" => &[Int, Hex, Int, Hex, Size, Hex],
        "tee" => &[Int, Int, Size, Hex],
        "open" | "execve" | "readlink" => &[Path, Hex, Hex],
        "stat" | "lstat" | "access" | "mkdir" => &[Path, Hex],
        "openat" | "newfstatat" | "fstatat" | "readlinkat" => &[Int, Path, Hex, Hex],
        "statx" => &[Int, Path, Hex, Hex, Hex],
        "fstat" | "clock_gettime" => &[Int, Hex],
        "fcntl" => &[Int, Int, Hex],
        "nanosleep" => &[Time, Hex],
        "clock_nanosleep" => &[Int, Hex, Time, Hex],
        "futex" => &[Hex, Hex, Int, Time, Hex, Hex],
        "poll" => &[Hex, Int, Int],
        "ppoll" => &[Hex, Int, Time, Hex],
        "pselect6" => &[Int, Hex, Hex, Hex, Time, Hex],
        "epoll_ctl" => &[Int, Int, Int, Hex],
        "epoll_wait" | "epoll_pwait" => &[Int, Hex, Int, Int],
        "epoll_pwait2" => &[Int, Hex, Int, Time],
        "rt_sigaction" | "rt_sigprocmask" => &[Int, Hex, Hex],
        "wait4" => &[Int, Hex, Hex, Hex],
        _ => &[Hex; 6],
    }
}

/// Formats the call that began with these registers. `result` is `None` if it has not returned.
pub fn call(memory: Memory, registers: Registers, result: Option<i64>) -> String {
    let (name, values) = (call_name(registers.number()), registers.arguments());
    let arguments = signature(&name)
        .iter()
        .enumerate()
        .map(|(index, argument)| {
            let value = values[index];
            let buffer = |length: usize| {
                Some(bytes(
                    &memory
                        .read_slice(Ptr::new(value), length.min(MAX_BYTES))
                        .ok()?,
                    length,
                ))
            };
            let text = match argument {
                Argument::Int => Some((value as i32).to_string()),
                Argument::Size => Some(value.to_string()),
                Argument::Hex => None,
                Argument::Path => memory
                    .read_path(Ptr::new(value))
                    .ok()
                    .map(|path| bytes(&path, path.len())),
                Argument::Input => buffer(values[index + 1] as usize),
                Argument::Output => result.and_then(|length| buffer(length.try_into().ok()?)),
                Argument::Time => memory
                    .read(Ptr::<Timespec>::new(value))
                    .ok()
                    .and_then(|time| time.to_nanos().ok())
                    .map(seconds),
            };
            text.unwrap_or_else(|| format!("{value:#x}"))
        });
    let arguments = arguments.collect::<Vec<_>>().join(", ");
    match result {
        None => format!("{name}({arguments}) ..."),
        Some(code) if RESTART_CODES.contains(&code.wrapping_neg()) => {
            format!("{name}({arguments}) = interrupted")
        }
        Some(code @ -4095..0) => {
            format!("{name}({arguments}) = {:?}", Errno::from_raw(-code as i32))
        }
        Some(address @ 0x1_0000_0000..) => format!("{name}({arguments}) = {address:#x}"),
        Some(value) => format!("{name}({arguments}) = {value}"),
    }
}

/// Quotes the start of a buffer of `length` bytes.
pub fn bytes(start: &[u8], length: usize) -> String {
    let shown = &start[..start.len().min(MAX_BYTES)];
    // Single quotes leave JSON readable.
    let text = shown.escape_ascii().to_string().replace("\\\"", "\"");
    format!("'{text}'{}", if shown.len() < length { "..." } else { "" })
}

pub fn seconds(nanos: u64) -> String {
    format!("{}.{:09}", nanos / 1_000_000_000, nanos % 1_000_000_000)
}
