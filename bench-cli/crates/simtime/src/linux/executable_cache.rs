//! Caches what has been parsed from an executable, since all nodes usually run the same one.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

/// Identifies one version of an executable: device, inode number, and change time in seconds and nanoseconds.
type Version = (u64, u64, i64, i64);

pub struct ExecutableCache<T>(Mutex<BTreeMap<Version, T>>);

impl<T: Clone> ExecutableCache<T> {
    pub const fn new() -> Self {
        ExecutableCache(Mutex::new(BTreeMap::new()))
    }

    pub fn get_or_parse(&self, path: &Path, parse: impl FnOnce(File) -> T) -> io::Result<T> {
        let file = File::open(path)?;
        let metadata = file.metadata()?;
        let version = (
            metadata.dev(),
            metadata.ino(),
            metadata.ctime(),
            metadata.ctime_nsec(),
        );
        let mut cache = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(cache.entry(version).or_insert_with(|| parse(file)).clone())
    }
}
