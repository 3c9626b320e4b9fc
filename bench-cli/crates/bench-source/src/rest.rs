//! Adds to a snapshot the files that nothing names, since a node may compute a file's name.
//!
//! They are copied, nearest first, so that an edit cannot reach a running node. Each configuration has a copy of its
//! own, so what is too large for that is linked.

use std::collections::{BTreeSet, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};

use bench_evidence::listing;

use super::snapshot::{Entry, MAX_FILE_BYTES, Snapshot};
use super::tree::{self, parent};
use super::{kinds, venv};

const MAX_COPIED_ENTRIES: usize = 2_000;
const MAX_COPIED_BYTES: u64 = 32 << 20;

/// A breadth-first walk over the folders around the node's files.
struct Walk<'a> {
    snapshot: &'a mut Snapshot,
    pending: VecDeque<PathBuf>,
    /// Links come last, when it is known which of their targets are copied.
    links: Vec<PathBuf>,
    entries_left: usize,
    bytes_left: u64,
}

impl Snapshot {
    /// Adds whatever else lies on the way from the roots to the snapshot's files. `home` is the node's own folder.
    pub(crate) fn add_rest(&mut self, home: &Path) {
        let on_the_way: BTreeSet<PathBuf> = self
            .entries
            .keys()
            .flat_map(|path| path.ancestors().skip(1))
            .map(Path::to_owned)
            .collect();
        let mut folders: Vec<&PathBuf> = on_the_way
            .iter()
            .filter(|folder| self.is_open(folder))
            .collect();
        folders.sort_by_key(|folder| *folder != home);
        let mut pending = VecDeque::new();
        for path in folders
            .into_iter()
            .flat_map(|folder| smallest_first(folder))
        {
            let leads_into_snapshot = path.is_symlink()
                && path.canonicalize().is_ok_and(|target| {
                    on_the_way.contains(&target) || self.entries.contains_key(&target)
                });
            let is_output = tree::is_generated(&path) && !venv::is_environment(&path);
            if leads_into_snapshot {
                self.add_link(&path);
            } else if !is_output {
                pending.push_back(path);
            }
        }
        self.add_unnamed(pending);
    }

    /// Adds the files whose names begin like that of `script`, such as `node.json` beside `node.py`. Nothing else
    /// in a home folder is likely to be the node's.
    pub(crate) fn add_namesakes(&mut self, script: &Path) {
        let prefix = format!("{}.", tree::stem(script));
        let mut files = smallest_first(parent(script));
        files.retain(|file| {
            file.is_file()
                && file
                    .file_name()
                    .is_some_and(|name| name.to_string_lossy().starts_with(&prefix))
        });
        self.add_unnamed(files.into());
    }

    fn is_open(&self, folder: &Path) -> bool {
        self.roots.iter().any(|root| folder.starts_with(root))
            && !tree::is_shared(folder)
            && !folder.ends_with("node_modules")
            && !folder
                .parent()
                .is_some_and(|above| above.ends_with("node_modules"))
    }

    fn add_unnamed(&mut self, pending: VecDeque<PathBuf>) {
        let walk = Walk {
            snapshot: self,
            pending,
            links: Vec::new(),
            entries_left: MAX_COPIED_ENTRIES,
            bytes_left: MAX_COPIED_BYTES,
        };
        walk.run();
    }
}

impl Walk<'_> {
    fn run(mut self) {
        loop {
            if let Some(path) = self.pending.pop_front() {
                self.visit(path);
            } else if let Some(link) = self.links.pop() {
                self.follow(link);
            } else {
                return;
            }
        }
    }

    fn visit(&mut self, path: PathBuf) {
        if self.snapshot.reaches(&path) || self.snapshot.is_borrowed(&path) {
            return;
        }
        if kinds::is_harmless(&path) {
            self.insert(path, Entry::Borrowed);
        } else if path.is_symlink() {
            self.links.push(path);
        } else if path.is_dir() {
            self.visit_folder(path);
        } else if let Some(file) = self.read(&path) {
            self.insert(path, file);
        } else {
            self.borrow(path);
        }
    }

    fn visit_folder(&mut self, folder: PathBuf) {
        let content = smallest_first(&folder);
        if self.pending.len() + content.len() > self.entries_left {
            return self.borrow(folder);
        }
        self.pending.extend(content);
        self.insert(folder, Entry::Folder);
    }

    /// Reads a regular file, if the copy has room for it.
    fn read(&mut self, file: &Path) -> Option<Entry> {
        let metadata = file.metadata().ok()?;
        if !metadata.is_file()
            || self.entries_left == 0
            || metadata.len() > self.bytes_left.min(MAX_FILE_BYTES)
        {
            return None;
        }
        let bytes = fs::read(file)
            .inspect_err(|error| log::debug!("{} is not copied: {error}", file.display()))
            .ok()?;
        self.bytes_left -= metadata.len();
        Some(Entry::File {
            bytes,
            modified: metadata.modified().ok()?,
            permissions: metadata.permissions(),
        })
    }

    fn follow(&mut self, link: PathBuf) {
        match link.canonicalize() {
            // The link is dangling, or leads to the files of many projects.
            Err(_) => self.insert(link, Entry::Borrowed),
            Ok(target)
                if tree::is_shared(&target)
                    || tree::is_link_of_tool(&link, &self.snapshot.roots) =>
            {
                self.insert(link, Entry::Borrowed);
            }
            Ok(target) => {
                self.insert(link, Entry::Link(target.clone()));
                self.pending.push_back(target);
            }
        }
    }

    fn borrow(&mut self, path: PathBuf) {
        self.snapshot.live.insert(path.clone());
        self.insert(path, Entry::Borrowed);
    }

    fn insert(&mut self, path: PathBuf, entry: Entry) {
        if !matches!(entry, Entry::Borrowed) {
            self.entries_left = self.entries_left.saturating_sub(1);
        }
        self.snapshot.unnamed.insert(path.clone());
        self.snapshot.entries.insert(path, entry);
    }
}

/// Lists a folder with its small files first, since settings are small.
fn smallest_first(folder: &Path) -> Vec<PathBuf> {
    let mut paths = listing::paths(folder);
    paths.sort_by_cached_key(|path| {
        (
            path.metadata().map_or(0, |metadata| metadata.len()),
            path.clone(),
        )
    });
    paths
}
