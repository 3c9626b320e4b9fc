//! What differs between Linux and other systems: `/proc`, the timeout of `poll`, and the limit on open files.
//!
//! The feature `portable` selects the code for other systems on Linux too, so that it can be tested there.

use std::io;
use std::path::Path;
use std::time::Duration;

use rustix::event::{PollFd, Timespec};
use rustix::io::Errno;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Whether this build uses what only Linux has.
pub const IS_LINUX: bool = cfg!(all(target_os = "linux", not(feature = "portable")));

/// The longest sleep during which no pipe is watched.
const MAX_SLEEP: Duration = Duration::from_micros(200);

/// `OPEN_MAX` of macOS.
const OPEN_MAX: u64 = 10_240;

/// Returns the mount point of Linux's process file system, or `None` on other systems.
pub(crate) fn procfs() -> Option<&'static Path> {
    IS_LINUX.then(|| Path::new("/proc"))
}

/// Waits until one of `pipes` is ready, for at most `timeout`. May return early, with no pipe ready.
pub(crate) fn poll(pipes: &mut [PollFd<'_>], timeout: Duration) -> io::Result<()> {
    let (wait, sleep) = if IS_LINUX {
        (timeout, Duration::ZERO)
    } else {
        split_timeout(timeout)
    };
    match rustix::event::poll(
        pipes,
        Some(&Timespec::try_from(wait).map_err(io::Error::other)?),
    ) {
        Ok(0) => std::thread::sleep(sleep),
        Ok(_) | Err(Errno::INTR) => {}
        Err(error) => return Err(error.into()),
    }
    Ok(())
}

/// Returns the timeout for `poll`, and the time to sleep after it. Without `ppoll`, a timeout is rounded up
/// to whole milliseconds, which would deliver each message late by half a millisecond on average.
fn split_timeout(timeout: Duration) -> (Duration, Duration) {
    let whole = Duration::new(timeout.as_secs(), timeout.subsec_millis() * 1_000_000);
    (
        whole,
        if whole.is_zero() {
            timeout.min(MAX_SLEEP)
        } else {
            Duration::ZERO
        },
    )
}

/// Raises the soft limit on file descriptors to the hard limit, as a JVM does, because each node needs four
/// descriptors. The default soft limit is low only to protect programs that call `select`.
pub(crate) fn raise_file_limit() {
    let limit = getrlimit(Resource::Nofile);
    // If all are refused, the old limit remains, and a run that exceeds it fails with its own error message.
    higher_limits(limit)
        .find(|&current| setrlimit(Resource::Nofile, Rlimit { current, ..limit }).is_ok());
}

/// Lists the soft limits to try, highest first; `None` is unlimited. Older versions of macOS have no hard
/// limit, yet refuse a soft limit above `OPEN_MAX` or `kern.maxfilesperproc`.
fn higher_limits(Rlimit { current, maximum }: Rlimit) -> impl Iterator<Item = Option<u64>> {
    let value = |limit: Option<u64>| limit.unwrap_or(u64::MAX);
    let finite = (0..6).map(|halvings| Some(OPEN_MAX >> halvings));
    std::iter::once(maximum)
        .chain(finite.filter(move |&limit| value(limit) < value(maximum)))
        .filter(move |&limit| value(limit) > value(current))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_in_whole_milliseconds_never_passes_its_deadline() {
        let us = Duration::from_micros;
        for (timeout, wait, sleep) in [
            (0, 0, 0),
            (70, 0, 70),
            (999, 0, 200),
            (1_000, 1_000, 0),
            (2_001_700, 2_001_000, 0),
        ] {
            assert_eq!(split_timeout(us(timeout)), (us(wait), us(sleep)));
        }
    }

    #[test]
    fn a_refused_file_limit_is_followed_by_lower_ones_above_the_current() {
        let tried =
            |current, maximum| higher_limits(Rlimit { current, maximum }).collect::<Vec<_>>();
        assert_eq!(tried(Some(2_560), None), [None, Some(10_240), Some(5_120)]);
        assert_eq!(tried(Some(1_024), Some(2_000)), [Some(2_000), Some(1_280)]);
        assert_eq!(tried(Some(20_000), None), [None]);
        assert_eq!(tried(Some(64), Some(64)), []);
        assert_eq!(tried(None, None), []);
    }
}
