//! Gives a copy what is too large to be copied, such as installed packages.
//!
//! Installers replace and remove a package file by file, and would do so through a link to the user's folder. A copy
//! therefore has folders of its own, and links only to files: removing such a link leaves the user's file alone.

use std::collections::{BTreeSet, VecDeque};
use std::fs::{self, Metadata};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use bench_evidence::listing;

use super::cache::within;
use super::copy::link;
use super::kinds;
use super::node_folder::is_of_system;
use super::snapshot::Snapshot;
use super::tree::{self, MAX_FILES, parent};
use super::venv::{self, Environment};

/// Up to this size, a copy of a file takes no more room than a link, which needs a block for its long target.
const MAX_COPIED_BYTES: u64 = 4096;

/// What a borrowed folder holds, which decides how its files get into the copy.
enum Content {
    Environment(Environment),
    /// Node.js knows a module by its real path, and would load it twice if only some files were links.
    NodePackages,
    Other,
}

impl Content {
    fn of(path: &Path, snapshot: &Snapshot) -> Content {
        if venv::is_environment(path) {
            Content::Environment(Environment::new(path, snapshot))
        } else if path.iter().any(|name| name == "node_modules") {
            Content::NodePackages
        } else {
            Content::Other
        }
    }
}

/// Writes the borrowed entries of a snapshot into one copy.
pub(crate) struct Borrower<'a> {
    snapshot: &'a Snapshot,
    copy: &'a Path,
    /// The folders that only a link leads to, and that the copy has already.
    behind_links: BTreeSet<PathBuf>,
    /// How many more entries of [`Content::Other`] are written. A data set may have millions.
    entries_left: usize,
}

impl<'a> Borrower<'a> {
    pub(crate) fn new(snapshot: &'a Snapshot, copy: &'a Path) -> Borrower<'a> {
        Borrower {
            snapshot,
            copy,
            behind_links: BTreeSet::new(),
            entries_left: MAX_FILES,
        }
    }

    /// Makes the file, link or folder at `path` appear in the copy.
    pub(crate) fn borrow(&mut self, path: &Path) -> io::Result<()> {
        // The user may have removed it since the command began.
        let Ok(metadata) = path.symlink_metadata() else {
            return Ok(());
        };
        if metadata.is_symlink() {
            self.borrow_link(path)
        } else if metadata.is_dir() {
            self.borrow_tree(path)
        } else {
            self.borrow_file(path, &metadata, &Content::of(path, self.snapshot))
        }
    }

    /// Makes a link lead to the copy's own version of its target.
    fn borrow_link(&mut self, path: &Path) -> io::Result<()> {
        let own = within(self.copy, path);
        let Ok(target) = path.canonicalize() else {
            return link(&path.read_link()?, &own);
        };

        if !self.has(&target) {
            let is_of_many_projects = tree::is_shared(&target) || is_of_system(&target);
            if is_of_many_projects || !target.is_dir() {
                return link(&target, &own);
            }
            self.behind_links.insert(target.clone());
            self.borrow_tree(&target)?;
        }
        link(&within(self.copy, &target), &own)
    }

    /// Returns whether the copy has `path`, or will have it.
    fn has(&self, path: &Path) -> bool {
        self.snapshot.reaches(path) && !tree::is_shared(path)
            || self.snapshot.is_borrowed(path)
            || path
                .ancestors()
                .any(|above| self.behind_links.contains(above))
    }

    fn borrow_tree(&mut self, top: &Path) -> io::Result<()> {
        let content = Content::of(top, self.snapshot);
        fs::create_dir_all(parent(&within(self.copy, top)))?;

        let mut folders = VecDeque::from([top.to_owned()]);
        while let Some(folder) = folders.pop_front() {
            for path in self.create_folder(&folder, &content)? {
                // The user's tools may remove a file meanwhile.
                let Ok(metadata) = path.symlink_metadata() else {
                    continue;
                };
                if metadata.is_symlink() {
                    self.borrow_link(&path)?;
                } else if !metadata.is_dir() {
                    self.borrow_file(&path, &metadata, &content)?;
                } else if matches!(content, Content::Other) && has_packages(&path) {
                    self.borrow_tree(&path)?;
                } else {
                    folders.push_back(path);
                }
            }
        }
        Ok(())
    }

    /// Creates `folder` in the copy, and returns the paths that it still lacks. Results, which grow with each run, a
    /// folder that contains the copy itself, and what exceeds the limit become one link instead.
    fn create_folder(&mut self, folder: &Path, content: &Content) -> io::Result<Vec<PathBuf>> {
        let own = within(self.copy, folder);
        if own.is_symlink() {
            return Ok(Vec::new());
        }

        let paths = listing::paths(folder);
        if matches!(content, Content::Other) {
            let has_results = tree::is_store_or_sweep(folder) || kinds::has_results(folder);
            if has_results || self.copy.starts_with(folder) || paths.len() > self.entries_left {
                link(folder, &own)?;
                return Ok(Vec::new());
            }
            self.entries_left -= paths.len();
        }
        fs::create_dir_all(own)?;
        Ok(paths)
    }

    fn borrow_file(&self, file: &Path, metadata: &Metadata, content: &Content) -> io::Result<()> {
        let is_small = metadata.is_file() && metadata.len() <= MAX_COPIED_BYTES;
        let bytes = match content {
            Content::Environment(environment) if environment.is_rewritten(file, metadata) => {
                environment.content_in_copy(file, self.copy)
            }
            Content::Environment(_) | Content::Other if is_small => fs::read(file)
                .inspect_err(|error| log::debug!("{} is not copied: {error}", file.display()))
                .ok(),
            _ => None,
        };

        let own = within(self.copy, file);
        match bytes {
            Some(bytes) => write_like(&own, &bytes, metadata),
            None => link(file, &own),
        }
    }
}

fn has_packages(folder: &Path) -> bool {
    folder.ends_with("node_modules") || venv::is_environment(folder)
}

/// Writes a new file with the mode and the time of the `original`, since Python's bytecode is valid only for that time.
fn write_like(path: &Path, bytes: &[u8], original: &Metadata) -> io::Result<()> {
    let mut file = match fs::File::create_new(path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => return Ok(()),
        file => file?,
    };
    file.write_all(bytes)?;
    file.set_modified(original.modified()?)?;
    file.set_permissions(original.permissions())
}

#[cfg(test)]
mod tests;
