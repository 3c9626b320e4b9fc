//! Records changes of directories. Except in [`Disk::create`], paths are canonical up to their last component.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::content::Content;
use super::file::TrackedFile;
use super::journal::{Metadata, Removed};
use super::{Disk, Side, id, real_path};
use crate::disk::FileId;

/// A directory entry, as it was before the call that removes or replaces it.
pub(crate) struct Doomed {
    file: FileId,
    is_last_link: bool,
    /// `None` if the model cannot bring it back.
    removed: Option<Removed>,
}

impl Disk {
    /// Records that the file that `path` leads to is new.
    pub(crate) fn create(&mut self, program: usize, path: &Path, at: u64) {
        let (Ok(metadata), Some(path)) = (path.metadata(), real_path(path)) else {
            return;
        };
        let file = id(&metadata);
        self.unreached.remove(&file);
        self.files.insert(
            file,
            TrackedFile::new(path.clone(), program, Some(Content::default())),
        );
        match self.side(&path) {
            // `O_TMPFILE` gives no name.
            _ if metadata.nlink() == 0 => {}
            Side::Inside => self.record(program, at, file, Metadata::Create(path)),
            Side::Outside => self.add_irreversible(program, Side::Outside, file),
        }
    }

    /// Records a new hard link, symbolic link or directory. If it `is_durable`, so are all earlier changes.
    pub(crate) fn link(&mut self, program: usize, path: PathBuf, is_durable: bool, at: u64) {
        let Ok(file) = path.symlink_metadata().map(|metadata| id(&metadata)) else {
            return;
        };
        // A file stays on the disk if it gets a second name elsewhere.
        if self.side(&path) == Side::Inside {
            self.name_file(&path);
        }
        match self.side(&path) {
            Side::Inside if is_durable => self.commit(program, Side::Inside),
            Side::Inside => self.record(program, at, file, Metadata::Link(path)),
            Side::Outside => self.add_irreversible(program, Side::Outside, file),
        }
    }

    /// Prepares for a rename that replaces `path`.
    pub(crate) fn before_replacing(&mut self, program: usize, path: &Path) -> Option<Doomed> {
        self.doom(program, path, self.side(path) == Side::Inside)
    }

    /// Prepares for an unlink. A power loss reverts that only together with an earlier change.
    pub(crate) fn before_unlinking(&mut self, program: usize, path: &Path) -> Option<Doomed> {
        let has_earlier = self.journals.contains_key(&(program, Side::Inside));
        let file = self.files.get(&id(&path.symlink_metadata().ok()?));
        let is_shared = file.is_some_and(|file| file.is_shared || file.owner != program);
        self.doom(
            program,
            path,
            has_earlier && !is_shared && self.side(path) == Side::Inside,
        )
    }

    fn doom(&mut self, program: usize, path: &Path, is_copied: bool) -> Option<Doomed> {
        let metadata = path.symlink_metadata().ok()?;
        let mut copy = || match metadata.file_type() {
            kind if kind.is_symlink() => path.read_link().ok().map(Removed::Symlink),
            kind if kind.is_dir() => Some(Removed::Directory(metadata.permissions())),
            _ => {
                let file = self.watch(program, path)?;
                let file = self.files.get_mut(&file)?;
                file.verify(path);
                Some(Removed::File(file.content.clone()?, metadata.permissions()))
            }
        };
        let removed = if is_copied { copy() } else { None };
        Some(Doomed {
            file: id(&metadata),
            is_last_link: metadata.nlink() == 1,
            removed,
        })
    }

    fn remove(&mut self, doomed: Doomed) -> Option<Removed> {
        if doomed.is_last_link {
            self.files.remove(&doomed.file);
            self.unreached.remove(&doomed.file);
        }
        doomed.removed
    }

    pub(crate) fn unlink(&mut self, program: usize, path: PathBuf, doomed: Doomed, at: u64) {
        let file = doomed.file;
        match self.remove(doomed) {
            Some(removed) => self.record(program, at, file, Metadata::Unlink(path, removed)),
            None if self.side(&path) == Side::Inside => self.commit(program, Side::Inside),
            None => {}
        }
    }

    pub(crate) fn rename(
        &mut self,
        program: usize,
        [from, to]: [PathBuf; 2],
        old: Option<Doomed>,
        at: u64,
    ) {
        // A rename between two names of one file does nothing.
        let is_effective = |file: &FileId| old.as_ref().is_none_or(|old| old.file != *file);
        let Some(file) = self.name_file(&to).filter(is_effective) else {
            return;
        };
        if to.is_dir() {
            for moved in self.files.values_mut() {
                if let Ok(rest) = moved.path.strip_prefix(&from) {
                    moved.path = to.join(rest);
                }
            }
        }
        match (self.side(&to), old.map(|old| self.remove(old))) {
            (Side::Inside, replaced @ (None | Some(Some(_)))) => {
                self.record(
                    program,
                    at,
                    file,
                    Metadata::Rename {
                        from,
                        to,
                        replaced: replaced.flatten(),
                    },
                );
            }
            (side, _) => {
                // The earlier entries name paths that are gone.
                if side == Side::Inside || self.side(&from) == Side::Inside {
                    self.journals
                        .entry((program, Side::Inside))
                        .or_default()
                        .entries
                        .clear();
                }
                self.add_irreversible(program, side, file);
            }
        }
    }

    pub(crate) fn exchange(&mut self, program: usize, [first, second]: [PathBuf; 2], at: u64) {
        let (Some(other), Some(file)) = (self.name_file(&first), self.name_file(&second)) else {
            return;
        };
        if self.side(&first) == Side::Inside || self.side(&second) == Side::Inside {
            self.record(program, at, file, Metadata::Exchange(first, second));
        } else {
            [file, other]
                .into_iter()
                .for_each(|file| self.add_irreversible(program, Side::Outside, file));
        }
    }

    /// Notes that `path` is the latest name of its file.
    fn name_file(&mut self, path: &Path) -> Option<FileId> {
        let file = id(&path.symlink_metadata().ok()?);
        if let Some(tracked) = self.files.get_mut(&file) {
            path.clone_into(&mut tracked.path);
        }
        Some(file)
    }

    fn add_irreversible(&mut self, program: usize, side: Side, file: FileId) {
        self.journals
            .entry((program, side))
            .or_default()
            .irreversible
            .insert(file);
    }
}
