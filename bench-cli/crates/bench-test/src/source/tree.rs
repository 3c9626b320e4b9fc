//! Reading the user's folders, and the cache in which their copies are built.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::{Context as _, ensure};

use crate::listing;

/// More files than any node has: the folder is probably a home directory.
const MAX_FILES: usize = 20_000;
/// How long unused programs and copies stay in the cache.
const MAX_AGE: Duration = Duration::from_secs(7 * 24 * 3600);

/// Returns whether `folder` holds what tools have written: builds, environments, runs or sweeps.
fn is_generated(folder: &Path) -> bool {
    let name = folder.file_name().unwrap_or_default().to_string_lossy();
    let has = |file: &str| folder.join(file).symlink_metadata().is_ok();
    name.starts_with('.') && name != ".cargo"
        || ["node_modules", "__pycache__"].contains(&&*name)
        || name == "store" && (has("latest") || has("current"))
        || name == "target" && folder.with_file_name("Cargo.toml").exists()
        || ["CACHEDIR.TAG", "pyvenv.cfg", "sweep.csv", "sweep.toml", "lib/maelstrom.jar"].into_iter().any(has)
}

/// Lists the files below `root`, in order, without generated folders.
pub(super) fn walk(root: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let (mut files, mut folders) = (Vec::new(), vec![root.to_owned()]);
    while let Some(folder) = folders.pop() {
        for path in listing::paths(&folder) {
            // A link to a folder above would never end.
            let is_loop = || {
                path.is_symlink()
                    && path
                        .canonicalize()
                        .is_ok_and(|target| folder.canonicalize().is_ok_and(|own| own.starts_with(target)))
            };
            if path.is_file() {
                files.push(path);
            } else if path.is_dir() && !is_generated(&path) && !is_loop() {
                folders.push(path);
            }
        }
        ensure!(
            files.len() <= MAX_FILES,
            "{} has more than {MAX_FILES} files; move the node into a folder of its own",
            root.display()
        );
    }
    files.sort();
    Ok(files)
}

/// Hashes `parts` with FNV-1a. Digests are stored, so the hash must be stable across Rust versions.
pub(super) fn digest<T: AsRef<[u8]>>(parts: impl IntoIterator<Item = T>) -> String {
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    let hash = parts.into_iter().fold(0xcbf2_9ce4_8422_2325, |hash, part| {
        (part.as_ref().len() as u64).to_le_bytes().iter().chain(part.as_ref()).fold(hash, step)
    });
    format!("{hash:016x}")
}

/// Returns the cache's folder, and removes what has not been used for a week.
pub(super) fn cache() -> anyhow::Result<PathBuf> {
    let given = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    let own =
        given.or_else(|| Some(std::env::home_dir()?.join(".cache"))).map(|cache| cache.join("bench-cli"));
    let create = |folder: &Path| fs::DirBuilder::new().recursive(true).mode(0o700).create(folder);
    let cache = own.filter(|folder| create(folder).is_ok());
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

/// Returns where the absolute `path` is within the copy `tree`. Whole paths keep references such as `../lib` valid.
pub(super) fn within(tree: &Path, path: &Path) -> PathBuf {
    tree.join(path.strip_prefix("/").unwrap_or(path))
}

/// Makes `tree` a copy of `files`, of which those in `contents` get that content. An unchanged file keeps its time, so
/// that builds are incremental.
pub(super) fn copy(
    tree: &Path,
    files: &[PathBuf],
    contents: &BTreeMap<&Path, Vec<u8>>,
) -> anyhow::Result<()> {
    for file in files {
        let copy = within(tree, file);
        let write = || {
            let bytes = contents.get(&**file).cloned().map_or_else(|| fs::read(file), Ok)?;
            if fs::read(&copy).is_ok_and(|old| old == bytes) {
                return Ok(());
            }
            fs::create_dir_all(copy.with_file_name(""))?;
            let _ = fs::remove_file(&copy);
            fs::write(&copy, bytes)?;
            fs::set_permissions(&copy, file.metadata()?.permissions())
        };
        write().with_context(|| format!("cannot copy {} to {}", file.display(), copy.display()))?;
    }
    Ok(())
}
