//! Temporary folders that a later command removes if their owner is killed.
//!
//! The owner holds a lock on the file `NAME.lock` beside the folder, where no node meets it. The file names the host,
//! since locks on a network file system may not reach other hosts.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use bench_evidence::missing_file::WORKING_PREFIX;
use bench_evidence::optional_file;
use rustix::fs::statvfs;

const SCRATCH_PREFIX: &str = "bench-tmp-";
const LOCK_EXTENSION: &str = "lock";
const MEMORY: &str = "/dev/shm";

/// A new folder, which is removed when this value is dropped.
#[derive(Debug)]
pub struct TemporaryFolder {
    path: PathBuf,
    is_kept: bool,
    _lock: File,
}

/// Creates a folder for the files of a run, in the temporary directory.
pub fn temporary_folder() -> io::Result<TemporaryFolder> {
    TemporaryFolder::new(&std::env::temp_dir(), SCRATCH_PREFIX, std::process::id())
}

/// Creates a folder for the files of a run, in memory if there is room: nodes that sync their files run 2.5
/// times as fast there.
pub fn scratch_folder() -> io::Result<TemporaryFolder> {
    const MIN_FREE_BYTES: u64 = 1 << 30;
    let has_room = statvfs(MEMORY)
        .is_ok_and(|stat| stat.f_bavail.saturating_mul(stat.f_frsize) > MIN_FREE_BYTES);
    if has_room {
        match TemporaryFolder::new(Path::new(MEMORY), SCRATCH_PREFIX, std::process::id()) {
            Ok(folder) => return Ok(folder),
            Err(error) => log::debug!("no folder is created in {MEMORY}: {error}"),
        }
    }
    temporary_folder()
}

impl TemporaryFolder {
    /// Creates a folder whose name follows from `number`. If that name is taken, uses another of the same length, which
    /// at least keeps a node's memory addresses.
    pub(super) fn new(parent: &Path, prefix: &str, mut number: u32) -> io::Result<TemporaryFolder> {
        static CLEANED: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());
        let parent = parent.canonicalize()?;
        let mut cleaned = CLEANED.lock().unwrap_or_else(PoisonError::into_inner);
        for folder in [parent.clone(), std::env::temp_dir(), MEMORY.into()] {
            // A search has a new parent below a scratch folder in each run, which must not fill the set.
            let is_scratch = folder
                .iter()
                .any(|name| name.to_string_lossy().starts_with(SCRATCH_PREFIX));
            if !is_scratch && cleaned.insert(folder.clone()) {
                remove_abandoned(&folder);
            }
        }
        drop(cleaned);
        loop {
            match TemporaryFolder::create(parent.join(format!("{prefix}{number:08x}"))) {
                // A large step avoids the names of the next seeds.
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                    number = number.wrapping_add(0x9E37_79B9);
                }
                created => return created,
            }
        }
    }

    fn create(path: PathBuf) -> io::Result<TemporaryFolder> {
        let lock_path = path.with_extension(LOCK_EXTENSION);
        let mut lock = File::create_new(&lock_path)?;
        fs::create_dir(&path).inspect_err(|_| remove_lock(&lock_path))?;
        // Only the name of the host allows others to remove the folder, so write it last.
        if let Err(error) = lock.try_lock() {
            log::debug!("{} is not locked: {error}", lock_path.display());
        } else if let Err(error) = lock.write_all(&host()) {
            log::debug!("{} is not written: {error}", lock_path.display());
        }
        Ok(TemporaryFolder {
            path,
            is_kept: false,
            _lock: lock,
        })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Leaves the folder to the user.
    pub fn keep(mut self) -> PathBuf {
        self.is_kept = true;
        self.path.clone()
    }
}

impl Drop for TemporaryFolder {
    fn drop(&mut self) {
        if !self.is_kept
            && let Err(error) = fs::remove_dir_all(&self.path)
        {
            log::debug!("{} is not removed: {error}", self.path.display());
        }
        remove_lock(&self.path.with_extension(LOCK_EXTENSION));
    }
}

fn remove_lock(path: &Path) {
    if let Err(error) = fs::remove_file(path) {
        log::debug!("{} is not removed: {error}", path.display());
    }
}

fn host() -> Vec<u8> {
    [rustix::system::uname().nodename().to_bytes(), b"\n"].concat()
}

/// Removes this user's folders in `parent` whose owners have died.
fn remove_abandoned(parent: &Path) {
    let is_own = |file: &fs::Metadata| file.uid() == rustix::process::geteuid().as_raw();
    let remove = |lock_path: PathBuf| {
        let name = lock_path.file_name()?.to_str()?;
        let is_ours = [WORKING_PREFIX, SCRATCH_PREFIX]
            .iter()
            .any(|prefix| name.starts_with(prefix));
        lock_path
            .extension()
            .filter(|extension| is_ours && *extension == LOCK_EXTENSION)?;
        lock_path
            .symlink_metadata()
            .ok()
            .filter(|file| file.is_file() && is_own(file))?;
        let mut owner = Vec::new();
        let lock = optional_file::read(&lock_path, |path| {
            let mut lock = File::options().read(true).write(true).open(path)?;
            lock.read_to_end(&mut owner)?;
            Ok(lock)
        })?;
        // Without a link, the lock was that of an earlier folder of the same name.
        let is_abandoned =
            owner == host() && lock.try_lock().is_ok() && lock.metadata().ok()?.nlink() > 0;
        is_abandoned.then(|| {
            log::debug!("removing the abandoned folder of {}", lock_path.display());
            drop(TemporaryFolder {
                path: lock_path.with_extension(""),
                is_kept: false,
                _lock: lock,
            })
        })
    };
    for entry in parent.read_dir().into_iter().flatten().flatten() {
        remove(entry.path());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn create(parent: &Path, number: u32) -> TemporaryFolder {
        TemporaryFolder::new(parent, WORKING_PREFIX, number).expect("a folder")
    }

    #[test]
    fn a_seed_gets_the_same_name_unless_it_is_taken() {
        let parent = tempfile::tempdir().expect("a folder");
        let [first, second] = [7, 7].map(|seed| create(parent.path(), seed));
        let path = first.path().to_owned();
        assert!(path != second.path() && path.as_os_str().len() == second.path().as_os_str().len());
        drop(first);
        assert_eq!(create(parent.path(), 7).path(), path);
    }

    #[test]
    fn only_folders_of_dead_owners_on_this_host_are_removed() {
        let parent = tempfile::tempdir().expect("a folder");
        let (live, kept) = (create(parent.path(), 1), create(parent.path(), 2).keep());
        let left = |name: &str, owner: &[u8]| {
            let path = parent.path().join(name);
            fs::create_dir_all(path.join("files")).expect("a folder");
            fs::write(path.with_extension(LOCK_EXTENSION), owner).expect("a file");
            path
        };
        let (dead, foreign) = (left("bench-tmp-3", &host()), left("other-4", &host()));
        let remote = left("bench-cli-5", b"another host\n");
        remove_abandoned(parent.path());
        assert!(!dead.exists() && !dead.with_extension(LOCK_EXTENSION).exists());
        assert!(
            [live.path(), &kept, &foreign, &remote]
                .iter()
                .all(|path| path.exists())
        );
    }
}
