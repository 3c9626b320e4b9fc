//! Changes of metadata that are not yet committed, and how to revert them.

use std::collections::HashSet;
use std::fs::{self, File, Permissions};
use std::io;
use std::path::{Path, PathBuf};

use rustix::fs::{CWD, RenameFlags, renameat_with};

use super::content::Content;
use super::file::TrackedFile;
use super::image::Image;
use super::{Disk, id};
use crate::disk::FileId;

/// What one program has changed since its last sync.
#[derive(Default)]
pub(super) struct Journal {
    pub(super) entries: Vec<Entry>,
    /// The files whose new names the model cannot revert.
    pub(super) irreversible: HashSet<FileId>,
}

pub(super) struct Entry {
    /// Its position among all changes of files and directories.
    pub(super) order: u64,
    /// In simulated nanoseconds.
    pub(super) at: u64,
    pub(super) file: FileId,
    pub(super) change: Metadata,
}

pub(super) enum Metadata {
    Create(PathBuf),
    /// A new hard link, symbolic link or directory.
    Link(PathBuf),
    Unlink(PathBuf, Removed),
    Rename {
        from: PathBuf,
        to: PathBuf,
        replaced: Option<Removed>,
    },
    Exchange(PathBuf, PathBuf),
    /// The file's [`Content`] has the edit.
    Resize,
}

/// What a directory entry led to, before it was removed or replaced.
pub(super) enum Removed {
    File(Content, Permissions),
    Symlink(PathBuf),
    Directory(Permissions),
}

impl Disk {
    /// Reverts the latest entry of a journal, and names it.
    pub(super) fn undo(&mut self, program: usize, change: Metadata) -> io::Result<Option<String>> {
        Ok(Some(match change {
            Metadata::Resize => return Ok(None),
            Metadata::Create(path) => {
                fs::remove_file(&path)?;
                format!(
                    "the creation of {}, with all that was written to it",
                    self.name(&path)
                )
            }
            Metadata::Link(path) => {
                fs::remove_file(&path).or_else(|_| fs::remove_dir(&path))?;
                format!("the creation of {}", self.name(&path))
            }
            Metadata::Unlink(path, removed) => {
                self.restore(program, &path, removed)?;
                format!("the removal of {}", self.name(&path))
            }
            Metadata::Rename { from, to, replaced } => {
                fs::rename(&to, &from)?;
                replaced.map_or(Ok(()), |removed| self.restore(program, &to, removed))?;
                format!("the renaming of {} to {}", self.name(&from), self.name(&to))
            }
            Metadata::Exchange(first, second) => {
                renameat_with(CWD, &first, CWD, &second, RenameFlags::EXCHANGE)?;
                format!(
                    "the exchange of {} and {}",
                    self.name(&first),
                    self.name(&second)
                )
            }
        }))
    }

    fn restore(&mut self, program: usize, path: &Path, removed: Removed) -> io::Result<()> {
        match removed {
            Removed::Symlink(target) => std::os::unix::fs::symlink(target, path),
            Removed::Directory(mode) => {
                fs::create_dir(path).and_then(|()| fs::set_permissions(path, mode))
            }
            Removed::File(content, mode) => {
                let file = File::create_new(path)?;
                content.cached().store(&file, &Image::default())?;
                let tracked = TrackedFile::new(path.to_owned(), program, Some(content));
                self.files.insert(id(&file.metadata()?), tracked);
                file.set_permissions(mode)
            }
        }
    }
}
