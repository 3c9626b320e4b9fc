//! Lists the user's folders.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use anyhow::ensure;
use bench_evidence::listing;

/// More files than any node has: the folder is probably a home directory.
pub(crate) const MAX_FILES: usize = 20_000;
/// Returns whether `folder` holds the files of many projects, as the home folder does. It is never taken as a whole.
pub(crate) fn is_shared(folder: &Path) -> bool {
    static SHARED: LazyLock<Vec<PathBuf>> = LazyLock::new(|| {
        let folders = std::env::home_dir()
            .into_iter()
            .chain([std::env::temp_dir(), "/tmp".into()]);
        folders
            .filter_map(|folder| folder.canonicalize().ok())
            .collect()
    });
    SHARED.iter().any(|shared| shared.starts_with(folder))
}

/// Iterates over `folder`, and over the few folders above it that can belong to the same project.
pub(crate) fn surroundings(folder: &Path) -> impl Iterator<Item = &Path> {
    const MAX_LEVELS: usize = 4;
    let above = folder
        .ancestors()
        .zip(folder.ancestors().skip(1))
        .take(MAX_LEVELS);
    let above =
        above.take_while(|(child, parent)| !child.join(".git").exists() && !is_shared(parent));
    std::iter::once(folder).chain(above.map(|(_, parent)| parent))
}

/// Returns the outermost of the [`surroundings`] of `folder` that has one of the `markers`, or else `folder` itself.
pub(crate) fn project_root<'a>(folder: &'a Path, markers: &[&str]) -> &'a Path {
    surroundings(folder)
        .filter(|above| has_any(above, markers))
        .last()
        .unwrap_or(folder)
}

pub(crate) fn has_any(folder: &Path, names: &[&str]) -> bool {
    names.iter().any(|name| folder.join(name).exists())
}

/// Lists the files below `folder`. Of a folder that is no project's own, lists only the top.
pub(crate) fn files_below(folder: &Path) -> Vec<PathBuf> {
    if is_shared(folder) {
        return listing::paths(folder);
    }
    walk(folder).unwrap_or_else(|_| listing::paths(folder))
}

pub(crate) fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}

/// Returns the entry of `folder` that `name` opens, spelled as the folder lists it. A Mac also opens `node.py` as
/// `Node.py`, but Python would not import a copy of that name.
pub(crate) fn listed(folder: &Path, name: &OsStr) -> Option<PathBuf> {
    let path = Some(folder.join(name)).filter(|path| path.symlink_metadata().is_ok())?;
    let entries = listing::paths(folder);
    if entries.contains(&path) {
        return Some(path);
    }
    entries.into_iter().find(|entry| {
        entry
            .file_name()
            .is_some_and(|listed| listed.eq_ignore_ascii_case(name))
    })
}

/// Returns whether `path` lies, below `root`, in somebody else's code: a vendored library, Maelstrom's source, or
/// another checkout.
pub(crate) fn is_foreign(path: &Path, root: &Path) -> bool {
    path.ancestors()
        .take_while(|above| *above != root && above.starts_with(root))
        .any(|folder| {
            folder.ends_with("vendor") || has_any(folder, &[".git", "src/maelstrom/core.clj"])
        })
}

/// Returns the text of a file, or none if it cannot be read.
pub(crate) fn read(path: &Path) -> String {
    let bytes = fs::read(path).inspect_err(|error| log_unreadable(path, error));
    String::from_utf8_lossy_owned(bytes.unwrap_or_default())
}

/// Logs why an optional file cannot be read, unless it is missing.
pub(crate) fn log_unreadable(path: &Path, error: &io::Error) {
    if error.kind() != io::ErrorKind::NotFound {
        log::debug!("{} is not read: {error}", path.display());
    }
}

/// Returns the name of a folder, or that of a file without its extension.
pub(crate) fn stem(path: &Path) -> String {
    let name = if path.is_dir() {
        path.file_name()
    } else {
        path.file_stem()
    };
    name.map_or("node".into(), |name| name.to_string_lossy().into_owned())
}

pub(crate) fn is_hidden(path: &Path) -> bool {
    path.file_name()
        .is_some_and(|name| name.as_encoded_bytes().starts_with(b".") && name != ".cargo")
}

/// Nix, Bazel and others link their stores into a project, which may hold a whole copy of it.
pub(crate) fn is_link_of_tool(path: &Path, roots: &BTreeSet<PathBuf>) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let below_root = |above: &&Path| !roots.iter().any(|root| root.starts_with(above));
    let is_in_hidden_folder = path.ancestors().take_while(below_root).any(is_hidden);
    path.is_symlink()
        && path.is_dir()
        && (is_in_hidden_folder || name == "result" || name.starts_with("bazel-"))
}

/// Returns whether `folder` holds what tools have written: builds, environments, runs or sweeps.
pub(crate) fn is_generated(folder: &Path) -> bool {
    const FOLDERS_OF_TOOLS: [&str; 5] = [".git", ".hg", ".jj", "node_modules", "__pycache__"];
    const FILES_OF_TOOLS: [&str; 3] = ["CACHEDIR.TAG", "pyvenv.cfg", "lib/maelstrom.jar"];

    let name = folder.file_name().unwrap_or_default().to_string_lossy();
    let has = |file: &str| has_entry(folder, file);
    let is_cargo_target = name == "target" && folder.with_file_name("Cargo.toml").exists();

    FOLDERS_OF_TOOLS.contains(&&*name)
        || FILES_OF_TOOLS.into_iter().any(has)
        || is_cargo_target
        || is_store_or_sweep(folder)
}

pub(crate) fn is_store_or_sweep(folder: &Path) -> bool {
    let is_maelstrom_store =
        folder.ends_with("store") && (has_entry(folder, "latest") || has_entry(folder, "current"));
    is_maelstrom_store || is_folder_of_sweep(folder)
}

fn is_folder_of_sweep(folder: &Path) -> bool {
    let has = |file: &str| has_entry(folder, file);
    if has("sweep.toml") || has("sweep.csv") && has("runs") {
        return true;
    }
    // Git may have removed those, and left the files that it ignores.
    has(".measured")
        || has_only_working_material(folder)
        || has("origin.toml") && has("latencies.csv")
}

fn has_entry(folder: &Path, name: &str) -> bool {
    folder.join(name).symlink_metadata().is_ok()
}

/// Returns whether `folder` has the `.gitignore` that a sweep writes, in whichever release.
pub fn has_ignore_file_of_sweep(folder: &Path) -> bool {
    bench_evidence::text::read_lossy(&folder.join(".gitignore")).is_ok_and(|text| {
        text.lines()
            .next()
            .is_some_and(|heading| heading.ends_with(" of a sweep of bench-cli."))
    })
}

/// Recognises a sweep of which git has left only the ignored files. Those may be only the logs of runs.
fn has_only_working_material(folder: &Path) -> bool {
    has_ignore_file_of_sweep(folder)
        || folder.ends_with("answer") && folder.join("answer.toml").exists()
        || folder.join("log.txt").exists() && parent(folder).ends_with("runs")
}

/// Lists the files below `root`, in order, without hidden and generated folders.
pub(crate) fn walk(root: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let (mut files, mut folders) = (Vec::new(), vec![root.to_owned()]);
    while let Some(folder) = folders.pop() {
        for path in listing::paths(&folder) {
            // A link to a folder above would never end.
            let is_loop = || {
                path.is_symlink()
                    && path.canonicalize().is_ok_and(|target| {
                        folder
                            .canonicalize()
                            .is_ok_and(|own| own.starts_with(target))
                    })
            };
            if path.is_file() {
                files.push(path);
            } else if path.is_dir() && !is_hidden(&path) && !is_generated(&path) && !is_loop() {
                folders.push(path);
            }
        }
        ensure!(
            files.len() <= MAX_FILES,
            "{} has more than {MAX_FILES} files; name the node's own folder or main file in --source",
            root.display()
        );
    }
    files.sort();
    Ok(files)
}
