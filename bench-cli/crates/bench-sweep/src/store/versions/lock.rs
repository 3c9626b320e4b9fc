//! The lock that a command holds on its folder, from before its first build until it ends.

use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::bail;

/// If the folder is still empty when this value is dropped, as after an error, what the lock has created is removed.
#[derive(Debug)]
pub struct Lock {
    _folder: Option<File>,
    /// The innermost first.
    created: Vec<PathBuf>,
}

impl Lock {
    /// Creates and locks `directory`.
    ///
    /// # Errors
    /// If another command has the lock. A folder that cannot be made is reported when the sweep first writes, and on a file
    /// system without locks, the sweep does without.
    pub fn take(directory: &Path) -> anyhow::Result<Lock> {
        let missing = directory
            .ancestors()
            .take_while(|folder| folder.file_name().is_some() && !folder.exists());
        let created = missing.map(Path::to_owned).collect();
        let folder = fs::create_dir_all(directory)
            .and_then(|()| File::open(directory))
            .inspect_err(|error| log::debug!("{} is not locked: {error}", directory.display()))
            .ok();
        while let Some(Err(error)) = folder.as_ref().map(File::try_lock) {
            if let TryLockError::Error(error) = error {
                log::debug!("{} is not locked: {error}", directory.display());
                break;
            }
            // Otherwise a reader was asking just then.
            if Lock::is_held(directory) {
                bail!(
                    "another sweep is writing to {}; wait for it, or give another --out",
                    directory.display()
                );
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        Ok(Lock {
            _folder: folder,
            created,
        })
    }
}

impl Lock {
    /// Returns whether a command is working in `directory`.
    pub fn is_held(directory: &Path) -> bool {
        let asked = File::open(directory).map(|folder| folder.try_lock_shared());
        matches!(asked, Ok(Err(TryLockError::WouldBlock)))
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        let _ = self.created.iter().try_for_each(fs::remove_dir);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_lock_is_refused_and_an_unused_folder_is_removed() {
        let place = tempfile::tempdir().unwrap();
        let directory = place.path().join("results/mine");
        let lock = Lock::take(&directory).unwrap();
        assert!(
            Lock::take(&directory)
                .unwrap_err()
                .to_string()
                .starts_with("another sweep is writing")
        );
        assert!(directory.exists());
        drop(lock);
        assert!(place.path().exists() && !place.path().join("results").exists());
    }
}
