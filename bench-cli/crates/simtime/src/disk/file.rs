//! A file that a program has written, and how much the model knows about it.

use std::collections::HashSet;
use std::fs::File;
use std::path::{Path, PathBuf};

use super::content::{Change, Content};
use super::image::{self, Image};

pub(super) struct TrackedFile {
    /// The latest name.
    pub(super) path: PathBuf,
    /// The program that last wrote the file.
    pub(super) owner: usize,
    /// `None` if the model has no copy, or a wrong one.
    pub(super) content: Option<Content>,
    /// Whether there are unsynced changes that `content` lacks.
    has_unknown_changes: bool,
    pub(super) is_mapped: bool,
    /// The open file, if it can change without a traced call. It is then compared before each change and sync.
    exposed: Option<File>,
    /// Whether such changes are durable at once.
    pub(super) is_synchronous: bool,
    /// Whether several programs have written or synced the file.
    pub(super) is_shared: bool,
    /// The earlier owners whose unsynced changes the model counts as durable, since others have built on them.
    pub(super) former_owners: HashSet<usize>,
}

/// Copies a file, as if all of it were durable.
pub(super) fn load(path: &Path) -> Option<Content> {
    image::open(path, false)
        .and_then(|file| Image::from_file(&file))
        .ok()
        .map(Content::new)
}

impl TrackedFile {
    pub(super) fn new(path: PathBuf, owner: usize, content: Option<Content>) -> TrackedFile {
        TrackedFile {
            path,
            owner,
            content,
            has_unknown_changes: false,
            is_mapped: false,
            exposed: None,
            is_synchronous: false,
            is_shared: false,
            former_owners: HashSet::new(),
        }
    }

    pub(super) fn is_synced(&self) -> bool {
        let is_unchanged = !self.has_unknown_changes && self.exposed.is_none();
        self.content
            .as_ref()
            .map_or(is_unchanged, Content::is_synced)
    }

    /// Returns whether a program may be using the file's pages while another loses power.
    pub(super) fn is_shared_memory(&self) -> bool {
        self.is_shared && self.is_mapped && self.exposed.is_some()
    }

    pub(super) fn push(&mut self, change: Change) {
        match &mut self.content {
            Some(content) => content.push(change),
            None => self.forget(),
        }
    }

    /// Records a change that the model cannot follow.
    pub(super) fn forget(&mut self) {
        (self.content, self.has_unknown_changes) = (None, true);
    }

    /// Prepares for changes that no traced call describes.
    pub(super) fn expose(&mut self, path: &Path) {
        if self.exposed.is_none() {
            self.verify(path);
            self.exposed = image::open(path, false).ok();
        }
    }

    /// Records the differences between an exposed file and the model as unsynced changes.
    pub(super) fn catch_up(&mut self, order: u64) {
        let (Some(file), Some(content)) = (&self.exposed, &mut self.content) else {
            return;
        };
        let Ok(edits) = content.cached().edits_to(file) else {
            return self.forget();
        };
        edits.into_iter().for_each(|edit| {
            content.push(Change {
                order,
                at: None,
                edit,
            })
        });
        if self.is_synchronous {
            content.sync();
        }
    }

    /// Drops the copy if the file differs from it, since a sync may or may not have covered the difference.
    pub(super) fn verify(&mut self, path: &Path) {
        let Some(content) = &self.content else { return };
        let edits = image::open(path, false).and_then(|file| content.cached().edits_to(&file));
        if !edits.is_ok_and(|edits| edits.is_empty()) {
            self.forget();
        }
    }

    pub(super) fn sync(&mut self, order: u64) {
        self.catch_up(order);
        self.content.iter_mut().for_each(Content::sync);
        self.has_unknown_changes = false;
        self.former_owners.clear();
    }

    pub(super) fn hand_over(&mut self, program: usize) {
        if self.owner != program {
            if !self.is_synced() {
                self.former_owners.insert(self.owner);
            }
            self.content.iter_mut().for_each(Content::sync);
            (self.owner, self.is_shared) = (program, true);
        }
    }
}
