//! What a node is made of, read once when the command begins. Builds, digests and patches all come from it.
//!
//! A snapshot has the files that the toolchain lists, whatever these name, and the [rest](super::rest) of their folders.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Permissions};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::ensure;
use bench_evidence::listing;
use bench_evidence::options::usage::UsageError;

use super::references::{self, MANIFESTS, is_build_file};
use super::tokens::{Language, searchable};
use super::tree::{self, MAX_FILES, parent};
use super::{shown, venv};

/// A larger file in a folder is taken only if something names it.
pub(crate) const MAX_FILE_BYTES: u64 = 16 << 20;
const MAX_BYTES: u64 = 1 << 30;

#[derive(Debug)]
pub(crate) enum Entry {
    Folder,
    File {
        bytes: Vec<u8>,
        modified: SystemTime,
        permissions: Permissions,
    },
    /// A link to another entry. In a copy, it stays within the copy.
    Link(PathBuf),
    /// What is not read in advance, such as an installed package. A copy [links to the user's files](super::borrowed).
    Borrowed,
}

/// The folder of each path is canonical.
#[derive(Debug, Default)]
pub(crate) struct Snapshot {
    pub(crate) entries: BTreeMap<PathBuf, Entry>,
    /// The folders whose absolute paths, in the node's files, stand for their copies.
    pub(crate) roots: BTreeSet<PathBuf>,
    /// What a folder has, but its copy lacks.
    pub(crate) left_out: BTreeSet<PathBuf>,
    /// The entries that are here only because they lie near the others.
    pub(crate) unnamed: BTreeSet<PathBuf>,
    /// The files and folders that the node would read from the user's folder, although an edit may matter.
    pub(crate) live: BTreeSet<PathBuf>,
    size: u64,
    /// The files that are listed, but whose entries have no bytes yet.
    unread: Vec<PathBuf>,
}

impl Snapshot {
    pub(crate) fn bytes(&self, path: &Path) -> Option<&[u8]> {
        match self.entries.get(path)? {
            Entry::File { bytes, .. } => Some(bytes),
            Entry::Link(target) => self.bytes(target),
            Entry::Folder | Entry::Borrowed => None,
        }
    }

    pub(crate) fn files(&self) -> impl Iterator<Item = (&PathBuf, &[u8])> {
        self.entries.iter().filter_map(|(path, entry)| match entry {
            Entry::File { bytes, .. } => Some((path, &bytes[..])),
            _ => None,
        })
    }

    /// Adds a file, a folder with its content, or a link with its target. Leaves out what cannot be read.
    pub(crate) fn add(&mut self, path: &Path) -> anyhow::Result<()> {
        self.list(path).map(|()| self.read_listed())
    }

    /// Adds a folder, even if it looks generated.
    pub(crate) fn add_content(&mut self, folder: &Path) -> anyhow::Result<()> {
        self.list_content(folder).map(|()| self.read_listed())
    }

    fn read_listed(&mut self) {
        for path in std::mem::take(&mut self.unread) {
            match (fs::read(&path), self.entries.get_mut(&path)) {
                (Ok(content), Some(Entry::File { bytes, .. })) => *bytes = content,
                _ => drop(self.entries.remove(&path)),
            }
        }
    }

    /// Like [`Snapshot::add`], but reads no file, so that a project which is too large is refused at once.
    fn list(&mut self, path: &Path) -> anyhow::Result<()> {
        let Some((folder, name)) = parent(path).canonicalize().ok().zip(path.file_name()) else {
            return Ok(());
        };
        if folder != parent(path) {
            path.ancestors()
                .skip(1)
                .filter(|above| above.is_symlink())
                .for_each(|link| drop(self.add_link(link)));
        }
        let path = folder.join(name);
        if self.is_borrowed(&folder) {
            return Ok(());
        }
        let Ok(metadata) = path.symlink_metadata() else {
            return Ok(());
        };
        if metadata.is_symlink() && name != "node_modules" {
            return self
                .add_link(&path)
                .map_or(Ok(()), |target| self.list(&target));
        }
        if self.entries.contains_key(&path) {
            return Ok(());
        }
        if path.is_dir() {
            return self.add_folder(path);
        }
        if metadata.is_file() {
            self.size += metadata.len();
            self.left_out.remove(&path);
            self.unread.push(path.clone());
            self.entries.insert(
                path.clone(),
                Entry::File {
                    bytes: Vec::new(),
                    modified: metadata.modified()?,
                    permissions: metadata.permissions(),
                },
            );
        }
        ensure!(
            self.size <= MAX_BYTES && self.entries.len() <= MAX_FILES,
            UsageError::new(format!(
                "the node's files, with {}, are too many to copy: over {MAX_FILES} files or 1 GiB; run this in the node's own folder, or give only --bin",
                shown(&path).display()
            ))
        );
        Ok(())
    }

    /// Returns whether `path` is a borrowed entry, or lies in one.
    pub(crate) fn is_borrowed(&self, path: &Path) -> bool {
        path.ancestors()
            .any(|above| matches!(self.entries.get(above), Some(Entry::Borrowed)))
    }

    /// Returns whether `path` is an entry, or has one below it.
    pub(crate) fn reaches(&self, path: &Path) -> bool {
        self.entries
            .range(path.to_owned()..)
            .next()
            .is_some_and(|(entry, _)| entry.starts_with(path))
    }

    /// Adds a link alone, and returns its target.
    pub(crate) fn add_link(&mut self, link: &Path) -> Option<PathBuf> {
        let (target, link) = (
            link.canonicalize().ok()?,
            parent(link).canonicalize().ok()?.join(link.file_name()?),
        );
        self.entries
            .insert(link.clone(), Entry::Link(target.clone()));
        Some(target).filter(|target| !link.starts_with(target))
    }

    fn add_folder(&mut self, folder: PathBuf) -> anyhow::Result<()> {
        if folder.ends_with("node_modules") {
            return self.add_packages(folder);
        }
        if venv::is_environment(&folder) {
            self.entries.insert(folder, Entry::Borrowed);
            return Ok(());
        }
        // These build folders have absolute paths, through which a build would write to the user's.
        let is_pinned = ["CMakeCache.txt", "meson-private"]
            .iter()
            .any(|name| folder.join(name).exists());
        if is_pinned || tree::is_generated(&folder) || tree::is_shared(&folder) {
            self.entries
                .extend(is_pinned.then(|| (folder.clone(), Entry::Folder)));
            self.left_out.insert(folder);
            return Ok(());
        }
        self.list_content(&folder)
    }

    fn list_content(&mut self, folder: &Path) -> anyhow::Result<()> {
        self.entries.insert(folder.to_owned(), Entry::Folder);
        for path in listing::paths(folder) {
            if tree::is_link_of_tool(&path, &self.roots) {
                self.entries.insert(path, Entry::Borrowed);
            } else if path.is_symlink() && !path.ends_with("node_modules") {
                // A link can lead anywhere. Unless something names it, only the code behind it is taken.
                let Some(target) = self
                    .add_link(&path)
                    .filter(|target| !tree::is_shared(target))
                else {
                    continue;
                };
                let behind = tree::walk(&target)
                    .unwrap_or_default()
                    .into_iter()
                    .chain([target]);
                behind
                    .filter(|file| is_code(file))
                    .try_for_each(|file| self.list(&file))?;
            } else if path
                .metadata()
                .is_ok_and(|file| file.len() > MAX_FILE_BYTES)
            {
                self.left_out.insert(path);
            } else {
                self.list(&path)?;
            }
        }
        Ok(())
    }

    /// Borrows each installed package by itself, so that a tool's cache, or a new package, lands in the copy.
    fn add_packages(&mut self, folder: PathBuf) -> anyhow::Result<()> {
        self.entries.insert(folder.clone(), Entry::Folder);
        for path in listing::paths(&folder) {
            let name = path
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned();
            let is_of_workspace = path.is_symlink()
                && path
                    .canonicalize()
                    .is_ok_and(|target| !target.iter().any(|part| part == "node_modules"));
            if name.starts_with('@') || name == ".bin" {
                self.add_packages(path)?;
            } else if is_of_workspace {
                self.list(&path)?;
            } else if !name.starts_with('.') {
                self.entries.insert(path, Entry::Borrowed);
            }
        }
        Ok(())
    }

    /// Adds the manifests and the installed packages that tools find from `folder`.
    pub(crate) fn add_manifests(&mut self, folder: &Path) -> anyhow::Result<()> {
        folder
            .ancestors()
            .try_for_each(|above| self.add(&above.join("node_modules")))?;
        tree::surroundings(folder)
            .flat_map(|above| MANIFESTS.map(|name| above.join(name)))
            .try_for_each(|path| self.add(&path))
    }

    /// Returns what a file of the snapshot names.
    pub(crate) fn named_by(&self, file: &Path) -> BTreeSet<PathBuf> {
        let bytes = self.bytes(file).unwrap_or_default();
        match Language::of(file, bytes) {
            _ if is_build_file(file) => {
                references::in_command(&String::from_utf8_lossy(bytes), parent(file))
            }
            Some(language) => references::in_code(file, &searchable(bytes), language),
            None => BTreeSet::new(),
        }
    }

    /// Adds what `files` name, and what that names in turn.
    pub(crate) fn add_named(&mut self, mut files: Vec<PathBuf>) -> anyhow::Result<()> {
        let mut seen = BTreeSet::new();
        while let Some(file) = files.pop() {
            for path in self
                .named_by(&file)
                .into_iter()
                .filter(|path| seen.insert(path.clone()))
            {
                if !self.is_generated(&path, &file) {
                    self.add(&path)?;
                    let below = self
                        .entries
                        .range(path.clone()..)
                        .take_while(|(file, _)| file.starts_with(&path));
                    files.extend(below.map(|(file, _)| file.clone()));
                }
            }
        }
        Ok(())
    }

    /// Returns whether `path`, which `file` names, lies in what a tool has written.
    fn is_generated(&self, path: &Path, file: &Path) -> bool {
        let mut between = path
            .ancestors()
            .skip(1)
            .take_while(|above| !file.starts_with(above));
        between.any(|above| tree::is_generated(above) || self.left_out.contains(above))
    }
}

fn is_code(file: &Path) -> bool {
    Language::from_path(file).is_some() || is_build_file(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_project_that_is_too_large_is_refused_before_a_file_is_read() {
        let folder = tempfile::tempdir().unwrap();
        for number in 0..=MAX_BYTES / MAX_FILE_BYTES {
            let file = fs::File::create(folder.path().join(number.to_string())).unwrap();
            file.set_len(MAX_FILE_BYTES).unwrap();
        }

        let mut snapshot = Snapshot::default();
        assert!(snapshot.add(folder.path()).unwrap_err().is::<UsageError>());
        assert!(snapshot.files().all(|(_, bytes)| bytes.is_empty()));
    }
}
