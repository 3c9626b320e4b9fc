//! Reads files that the caller can do without. A missing file is normal, and any other error goes to the debug log.

use std::fmt::Display;
use std::io;
use std::path::Path;

/// Reads `path` with `reader`, such as [`std::fs::read`]. Returns `None` on any error.
pub fn read<'a, T>(path: &'a Path, reader: impl FnOnce(&'a Path) -> io::Result<T>) -> Option<T> {
    match reader(path) {
        Ok(content) => Some(content),
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        Err(error) => {
            log::debug!("{} is not read: {error}", path.display());
            None
        }
    }
}

/// Returns the value that was parsed from `path`, or logs why there is none.
pub fn parsed<T, E: Display>(path: &Path, result: Result<T, E>) -> Option<T> {
    result
        .inspect_err(|error| log::debug!("{} is ignored: {error}", path.display()))
        .ok()
}
