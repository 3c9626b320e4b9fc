//! The cache in which copies of the user's source are built.

use std::fs;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::Context as _;

use crate::listing;

/// The name of a copy in the cache. Below it, each file has its whole path, so that `../lib` stays valid.
pub(super) const COPY: &str = ".tree";
/// How long unused programs and copies stay in the cache.
const MAX_AGE: Duration = Duration::from_secs(7 * 24 * 3600);

/// Hashes `parts` with FNV-1a. Digests are stored, so the hash must be stable across Rust versions.
pub(super) fn digest<T: AsRef<[u8]>>(parts: impl IntoIterator<Item = T>) -> String {
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    let hash = parts.into_iter().fold(0xcbf2_9ce4_8422_2325, |hash, part| {
        (part.as_ref().len() as u64).to_le_bytes().iter().chain(part.as_ref()).fold(hash, step)
    });
    format!("{hash:016x}")
}

/// Returns the cache's folder, and removes what has not been used for a week.
pub(super) fn folder() -> anyhow::Result<PathBuf> {
    let create = |folder: &Path| fs::DirBuilder::new().recursive(true).mode(0o700).create(folder);
    let cache = location().filter(|folder| create(folder).is_ok());
    let cache = cache.context(
        "--source builds in ~/.cache, which cannot be written; name another folder in XDG_CACHE_HOME",
    )?;
    for entry in listing::paths(&cache) {
        let age =
            entry.metadata().and_then(|entry| entry.modified()).ok().and_then(|used| used.elapsed().ok());
        if age.is_some_and(|age| age > MAX_AGE) {
            let _ = fs::remove_dir_all(entry);
        }
    }
    Ok(cache.canonicalize()?)
}

/// Creates a folder of the cache, marks it as used, and locks it against other threads and processes.
pub(super) fn lock(folder: &Path) -> anyhow::Result<fs::File> {
    fs::create_dir_all(folder).with_context(|| format!("cannot make the folder {}", folder.display()))?;
    fs::File::open(folder)?.set_modified(SystemTime::now())?;
    let lock = fs::File::create(folder.join(".lock"))?;
    // Some network file systems have no locks.
    let _ = lock.lock();
    Ok(lock)
}

/// Returns where the absolute `path` is within the copy `tree`.
pub(super) fn within(tree: &Path, path: &Path) -> PathBuf {
    tree.join(path.strip_prefix("/").unwrap_or(path))
}

/// Empties `folder`, so that no build sees what an earlier command has left, unless another command is using it. The
/// folder counts as used until this process exits, since `test` runs the program after its `Source` is gone.
pub(super) fn claim(folder: &Path) -> anyhow::Result<()> {
    let _lock = lock(folder)?;
    let users = fs::File::options().read(true).append(true).create(true).open(folder.join(".users"))?;
    if users.try_lock().is_ok() {
        listing::paths(folder)
            .iter()
            .filter(|build| build.is_dir())
            .for_each(|build| drop(fs::remove_dir_all(build)));
        users.unlock()?;
    }
    let _ = users.lock_shared();
    std::mem::forget(users);
    Ok(())
}

/// Replaces each path into a copy with the user's own.
pub(crate) fn with_own_paths(text: &str) -> String {
    let (mut own, marker) = (text.to_owned(), format!("/{COPY}/"));
    let Some(cache) = text.contains(&marker).then(|| location()?.canonicalize().ok()).flatten() else {
        return own;
    };
    while let Some((start, end)) =
        own.find(&marker).and_then(|end| Some((own[..end].rfind(cache.to_str()?)?, end)))
    {
        own.replace_range(start..end + marker.len(), "/");
    }
    own
}

fn location() -> Option<PathBuf> {
    let named = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    Some(named.or_else(|| Some(std::env::home_dir()?.join(".cache")))?.join("bench-cli"))
}
