//! The cache in which copies of the user's source are built.

use std::fs;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use anyhow::Context as _;
use bench_evidence::copies::{NOTES_FOLDER, location};
use bench_evidence::listing;

use super::tree::stem;

/// Only Cargo's compiled dependencies outlive a command. They stay this long unused, and take this much in all.
const MAX_AGE: Duration = Duration::from_secs(7 * 24 * 3600);
const MAX_BYTES: u64 = 4 << 30;
const LOCK: &str = ".lock";

/// The folders of this process's builds, with their locks. `test` runs a program after its `Source` is gone.
static CLAIMED: Mutex<Vec<(PathBuf, fs::File)>> = Mutex::new(Vec::new());

/// Hashes `parts` with FNV-1a. Digests are stored, so the hash must be stable across Rust versions.
pub(crate) fn digest<T: AsRef<[u8]>>(parts: impl IntoIterator<Item = T>) -> String {
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    let hash = parts.into_iter().fold(0xcbf2_9ce4_8422_2325, |hash, part| {
        (part.as_ref().len() as u64)
            .to_le_bytes()
            .iter()
            .chain(part.as_ref())
            .fold(hash, step)
    });
    format!("{hash:016x}")
}

/// Hashes a file that may be large, much faster than [`digest`].
pub fn checksum(file: &Path) -> std::io::Result<u32> {
    use std::io::{BufRead as _, BufReader};

    let mut checksum = crc32fast::Hasher::new();
    let mut reader = BufReader::with_capacity(1 << 18, fs::File::open(file)?);
    while let chunk @ [_, ..] = reader.fill_buf()? {
        checksum.update(chunk);
        let read = chunk.len();
        reader.consume(read);
    }
    Ok(checksum.finalize())
}

/// Returns a folder that this process alone builds in, until [`clean_up`]. Without other commands, it is always the
/// same, since a path in a node's environment can change a simulated run.
pub(crate) fn claim() -> anyhow::Result<PathBuf> {
    let cache = location().context(
        "--source builds in ~/.cache, but there is no home; name a folder in XDG_CACHE_HOME",
    )?;
    claim_in(&cache).with_context(|| {
        format!(
            "--source cannot build in {}; name another folder in XDG_CACHE_HOME",
            cache.display()
        )
    })
}

fn claim_in(cache: &Path) -> anyhow::Result<PathBuf> {
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(cache)?;
    #[cfg(target_os = "linux")]
    anyhow::ensure!(
        !rustix::fs::statvfs(cache)?
            .f_flag
            .contains(rustix::fs::StatVfsMountFlags::NOEXEC),
        "it is mounted with noexec"
    );
    // It keeps the cache out of backups, and out of a snapshot of a project that contains it.
    fs::write(
        cache.join("CACHEDIR.TAG"),
        "Signature: 8a477f597d28d172789f06886806bc55\n",
    )?;
    let turn = lock(cache)?;
    for number in 0.. {
        let folder = cache
            .canonicalize()?
            .join(format!("{}{number:03}", prefix_of_builds()));
        if remove_if_free(&folder) {
            let lock = lock(&folder)?;
            // Cleaning up takes these two locks in the other order.
            drop(turn);
            CLAIMED
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .push((folder.clone(), lock));
            return Ok(folder);
        }
    }
    unreachable!("some number is free")
}

/// Machines may share a cache, but not its locks.
fn prefix_of_builds() -> String {
    format!(
        "builds-{}-",
        digest([rustix::system::uname().nodename().to_bytes()])
    )
}

/// Removes `folder` unless a command is using it. Returns whether it is gone.
fn remove_if_free(folder: &Path) -> bool {
    let is_used = fs::File::open(folder.join(LOCK)).is_ok_and(|lock| lock.try_lock().is_err());
    !is_used && (remove_folder(folder) || !folder.exists())
}

/// Returns whether `folder` was removed. A later clean-up tries again.
fn remove_folder(folder: &Path) -> bool {
    fs::remove_dir_all(folder)
        .inspect_err(|error| log::debug!("{} is not removed: {error}", folder.display()))
        .is_ok()
}

/// Removes the builds of this process and of killed ones, and then what exceeds the cache's limits, oldest first.
pub fn clean_up() {
    drop(clean_up_for_exit());
}

/// Like [`clean_up`], but returns a lock that keeps other threads from finishing theirs, and so from exiting first.
pub(crate) fn clean_up_for_exit() -> MutexGuard<'static, Vec<(PathBuf, fs::File)>> {
    let mut claimed = CLAIMED.lock().unwrap_or_else(PoisonError::into_inner);
    remove(std::mem::take(&mut *claimed));
    claimed
}

fn remove(claimed: Vec<(PathBuf, fs::File)>) {
    let Some(cache) = location() else {
        return;
    };
    if claimed.is_empty() {
        return;
    }

    let _turn = lock(&cache);
    for (folder, _lock) in claimed {
        remove_folder(&folder);
    }
    let age = |folder: &PathBuf| folder.metadata().ok()?.modified().ok()?.elapsed().ok();
    let mut folders: Vec<PathBuf> = listing::paths(&cache)
        .into_iter()
        .filter(|path| path.is_dir() && !path.ends_with(NOTES_FOLDER))
        .collect();
    folders.sort_by_cached_key(age);
    let mut bytes = 0;
    for folder in folders {
        let name = stem(&folder);
        // The newest stays, or a large project would always be compiled anew.
        let is_over_limit = bytes > 0
            && !name.starts_with("builds-")
            && bytes + listing::size_of(&folder) > MAX_BYTES;
        let is_due =
            name.starts_with(&prefix_of_builds()) || is_over_limit || age(&folder) > Some(MAX_AGE);
        if !(is_due && remove_if_free(&folder)) {
            bytes += listing::size_of(&folder);
        }
    }
}

/// Creates a folder of the cache, marks it as used, and locks it against other threads and processes.
pub(crate) fn lock(folder: &Path) -> anyhow::Result<fs::File> {
    fs::create_dir_all(folder)
        .with_context(|| format!("cannot make the folder {}", folder.display()))?;
    fs::File::open(folder)?.set_modified(SystemTime::now())?;
    let lock = fs::File::create(folder.join(LOCK))?;
    // Some network file systems have no locks.
    if let Err(error) = lock.lock() {
        log::debug!("{} is not locked: {error}", folder.display());
    }
    Ok(lock)
}

/// Returns where the absolute `path` is within the copy `tree`.
pub(crate) fn within(tree: &Path, path: &Path) -> PathBuf {
    tree.join(path.strip_prefix("/").unwrap_or(path))
}
