//! Keeps the tests' temporary files in memory. On a disk, creating and syncing them takes a tenth of the time.
//!
//! A test about what a real file system does takes its folder from `tests/common/disk.rs` instead.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;

use rustix::fs::{StatVfsMountFlags, statvfs};
use tempfile::TempDir;

const MEMORY: &str = "/dev/shm";

/// A container often has only 64 MB there.
const MIN_FREE_BYTES: u64 = 2 << 30;

/// Creates a folder in `/dev/shm`, unless `TMPDIR` is set, or that file system is too small or mounted `noexec`.
pub fn folder() -> Option<TempDir> {
    let memory = statvfs(MEMORY).ok()?;
    let is_fit = memory.f_bavail * memory.f_frsize >= MIN_FREE_BYTES
        && !memory.f_flag.contains(StatVfsMountFlags::NOEXEC);
    if !is_fit || std::env::var_os("TMPDIR").is_some() {
        return None;
    }
    let folder = tempfile::Builder::new()
        .prefix("tmp")
        .tempdir_in(MEMORY)
        .ok()?;
    // As in /tmp, since some tests run as another user.
    fs::set_permissions(&folder, Permissions::from_mode(0o1777)).ok()?;
    Some(folder)
}
