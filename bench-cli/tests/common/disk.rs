//! A folder for tests about what a real file system does. `make test` keeps other temporary files in memory.

use tempfile::TempDir;

/// Files there outlive a reboot, so it is never in memory.
const ON_DISK: &str = "/var/tmp";

pub fn folder_on_disk() -> TempDir {
    tempfile::tempdir_in(ON_DISK).expect("a folder in /var/tmp")
}
