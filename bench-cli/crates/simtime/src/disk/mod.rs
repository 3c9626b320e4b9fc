//! Power loss: which changes below one directory have not been synced, and how ext4 may lose them.
//!
//! Programs use the real files. This module keeps a copy of what is durable, and a file's difference from that copy is
//! its unsynced writes. Traced writes keep the difference up to date, with their order and times. A file that can change
//! in other ways, such as through `mmap`, is compared instead. Data is written back in any order (`content`). Metadata
//! goes through ext4's journal (`names`, `journal`), of which a prefix survives, and any sync commits it.
//!
//! Files outside the directory are followed too, but never changed. If a power loss (`loss`) cannot reach an unsynced
//! file that is read afterwards, [`Disk::unreached_state`] names it.

mod content;
mod file;
mod image;
mod journal;
mod loss;
mod names;
#[cfg(test)]
mod tests;

use std::collections::hash_map::Entry::Vacant;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::fs;
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

pub(crate) use self::content::Edit;
use self::content::{Change, Content};
use self::file::TrackedFile;
use self::journal::{Entry, Journal, Metadata};
pub use self::loss::LostChange;

/// The device and inode number of a file.
pub(crate) type FileId = (u64, u64);

/// Why a power loss left the unsynced changes of a file as they were.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unreachable {
    /// The file is not below the tracked directory.
    Outside,
    /// Another program writes the file too.
    Shared,
    /// The file is too large to copy, or has changed in a way that the model does not follow.
    Unknown,
}

/// Where a path is. The two sides count as separate file systems, each with its own journal.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Side {
    Inside,
    Outside,
}

pub(crate) struct Disk {
    root: PathBuf,
    files: HashMap<FileId, TrackedFile>,
    /// By program, since each stands for a machine of its own.
    journals: HashMap<(usize, Side), Journal>,
    order: u64,
    /// The programs whose crash point waits for a write that can tear.
    tearing: HashSet<usize>,
    /// The unsynced files that a power loss has left as they were, until they are read or emptied.
    unreached: HashMap<FileId, (PathBuf, Unreachable)>,
    read_back: BTreeSet<(Unreachable, PathBuf)>,
}

/// SplitMix64.
struct Dice(u64);

impl Dice {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        (crate::mix(self.0) % bound as u64) as usize
    }
}

fn id(file: &fs::Metadata) -> FileId {
    (file.dev(), file.ino())
}

/// Returns the canonical path. A descriptor's link in `/proc` still names the directory of a file without a name.
fn real_path(path: &Path) -> Option<PathBuf> {
    path.canonicalize().or_else(|_| path.read_link()).ok()
}

impl Disk {
    /// `root` must be canonical.
    pub(crate) fn new(root: PathBuf) -> Disk {
        Disk {
            root,
            files: HashMap::new(),
            journals: HashMap::new(),
            order: 0,
            tearing: HashSet::new(),
            unreached: HashMap::new(),
            read_back: BTreeSet::new(),
        }
    }

    fn side(&self, canonical: &Path) -> Side {
        if canonical.starts_with(&self.root) {
            Side::Inside
        } else {
            Side::Outside
        }
    }

    fn side_of(&self, file: FileId) -> Side {
        self.files
            .get(&file)
            .map_or(Side::Outside, |file| self.side(&file.path))
    }

    fn name(&self, path: &Path) -> String {
        path.strip_prefix(&self.root)
            .unwrap_or(path)
            .display()
            .to_string()
    }

    pub(crate) fn await_tear(&mut self, program: usize, is_awaited: bool) {
        if is_awaited {
            self.tearing.insert(program)
        } else {
            self.tearing.remove(&program)
        };
    }

    pub(crate) fn awaits_tear(&self, program: usize) -> bool {
        self.tearing.contains(&program)
    }

    /// Returns the content of a file that a power loss can change.
    fn reachable(&mut self, file: FileId) -> Option<&mut Content> {
        if self.side_of(file) != Side::Inside {
            return None;
        }
        self.files.get_mut(&file)?.content.as_mut()
    }

    /// Has the next power loss tear the latest write to a file, if that spans sectors. Returns whether it does.
    pub(crate) fn tear(&mut self, file: FileId) -> bool {
        self.reachable(file).is_some_and(Content::tear)
    }

    /// Returns whether a power loss can interrupt a sync of `range` half way.
    pub(crate) fn can_tear(&mut self, file: FileId, range: Range<usize>) -> bool {
        self.reachable(file)
            .is_some_and(|content| content.can_tear(range))
    }

    /// Prepares for a change of the file that `path` leads to. Returns `None` unless it is a file that can hold state.
    pub(crate) fn watch(&mut self, program: usize, path: &Path) -> Option<FileId> {
        let metadata = path.metadata().ok().filter(fs::Metadata::is_file)?;
        let file = id(&metadata);
        if let Vacant(vacant) = self.files.entry(file) {
            let is_stored =
                |real: &PathBuf| !real.starts_with("/proc") && !real.starts_with("/sys");
            let real = real_path(path).filter(|real| metadata.nlink() > 0 && is_stored(real))?;
            vacant.insert(TrackedFile::new(real, program, None));
        }
        // An old file elsewhere may be a long log, which is not worth a copy.
        let is_copied = metadata.len() == 0 || self.side_of(file) == Side::Inside;
        let tracked = self.files.get_mut(&file)?;
        if is_copied && tracked.content.is_none() && tracked.is_synced() {
            tracked.content = file::load(path);
        }
        tracked.catch_up(self.order);
        tracked.hand_over(program);
        Some(file)
    }

    /// Prepares for changes that no traced call describes. `is_synchronous` says whether they are durable at once.
    pub(crate) fn expose(&mut self, file: FileId, path: &Path, is_synchronous: bool) {
        if let Some(file) = self.files.get_mut(&file) {
            file.expose(path);
            file.is_synchronous |= is_synchronous;
        }
    }

    /// Records a change that the model cannot follow.
    pub(crate) fn forget(&mut self, file: FileId) {
        self.files
            .get_mut(&file)
            .into_iter()
            .for_each(TrackedFile::forget);
    }

    /// Records a shared mapping of a file that is open for writing. `msync` does nothing for any other.
    pub(crate) fn map(&mut self, file: FileId) {
        self.files
            .get_mut(&file)
            .into_iter()
            .for_each(|file| file.is_mapped = true);
    }

    /// Finds a mapped file by its inode number, and takes in its changes. On btrfs and overlayfs, a mapping shows
    /// another device than `stat` does.
    pub(crate) fn watch_mapped(&mut self, (device, inode): FileId) -> Option<FileId> {
        let mapped = self
            .files
            .iter_mut()
            .filter(|(id, file)| id.1 == inode && file.is_mapped);
        let (id, file) = mapped.max_by_key(|(id, _)| id.0 == device)?;
        file.catch_up(self.order);
        Some(*id)
    }

    /// Records a write of `count` bytes that has ended at `end`, or else at the end of the file. Returns its range.
    pub(crate) fn write(
        &mut self,
        program: usize,
        (file, path): (FileId, &Path),
        (end, count): (Option<u64>, usize),
        at: u64,
    ) -> Option<Range<usize>> {
        let read = || {
            let reader = image::open(path, false).ok()?;
            let end = end.or_else(|| Some(reader.metadata().ok()?.len()))?;
            let (offset, mut bytes) = (end.checked_sub(count as u64)?, vec![0; count]);
            reader
                .read_exact_at(&mut bytes, offset)
                .ok()
                .map(|()| (offset as usize, bytes))
        };
        let Some((offset, bytes)) = read() else {
            self.forget(file);
            return None;
        };
        self.edit(program, file, at, Edit::Write { offset, bytes });
        Some(offset..offset + count)
    }

    pub(crate) fn edit(&mut self, program: usize, file: FileId, at: u64, edit: Edit) {
        let order = self.order;
        match edit {
            Edit::Resize(_) if self.side_of(file) == Side::Inside => {
                self.record(program, at, file, Metadata::Resize);
            }
            _ => self.order += 1,
        }
        if let Edit::Resize(0) = edit {
            self.unreached.remove(&file);
        }
        if let Some(file) = self.files.get_mut(&file) {
            file.push(Change {
                order,
                at: Some(at),
                edit,
            });
        }
    }

    fn record(&mut self, program: usize, at: u64, file: FileId, change: Metadata) {
        let entry = Entry {
            order: self.order,
            at,
            file,
            change,
        };
        self.journals
            .entry((program, Side::Inside))
            .or_default()
            .entries
            .push(entry);
        self.order += 1;
    }

    /// Makes a program's earlier changes of metadata durable.
    fn commit(&mut self, program: usize, side: Side) {
        self.journals.remove(&(program, side));
    }

    /// Records a successful sync of the file or directory that `path` leads to.
    pub(crate) fn sync(&mut self, program: usize, path: &Path) {
        let Ok(metadata) = path.metadata() else {
            return;
        };
        let side = if metadata.is_file()
            && let Some(file) = self.files.get_mut(&id(&metadata))
        {
            file.sync(self.order);
            file.is_shared |= file.owner != program;
            // All of the file is durable now, so an untraced change does no harm.
            if file
                .content
                .as_ref()
                .is_some_and(|content| content.cached().len() as u64 != metadata.len())
            {
                file.content = file::load(path);
            }
            self.side_of(id(&metadata))
        } else {
            real_path(path).map_or(Side::Outside, |real| self.side(&real))
        };
        self.commit(program, side);
    }

    /// Records a sync of the pages of `range`.
    pub(crate) fn sync_range(&mut self, program: usize, file: FileId, range: Range<usize>) {
        self.commit(program, self.side_of(file));
        if let Some(content) = self
            .files
            .get_mut(&file)
            .and_then(|file| file.content.as_mut())
        {
            content.sync_range(range);
        }
    }

    /// Makes a program's changes durable on one device, or on all.
    pub(crate) fn sync_device(&mut self, program: usize, device: Option<u64>) {
        let is_synced = |other: u64| device.is_none_or(|device| device == other);
        for (_, file) in self.files.iter_mut().filter(|(id, _)| is_synced(id.0)) {
            file.former_owners.remove(&program);
            if file.owner == program {
                file.sync(self.order);
            }
        }
        if self.root.metadata().is_ok_and(|root| is_synced(root.dev())) {
            self.commit(program, Side::Inside);
        }
        if let Some(journal) = self.journals.get_mut(&(program, Side::Outside)) {
            journal.irreversible.retain(|file| !is_synced(file.0));
        }
    }

    /// Records that a program reads the file that `path` leads to. If it only looks for the file, that reveals the
    /// state of an empty one, but not that of a log.
    pub(crate) fn read(&mut self, path: impl FnOnce() -> PathBuf, is_lookup: bool) {
        if !self.unreached.is_empty()
            && let Ok(metadata) = path().metadata()
            && metadata.is_file()
            && (!is_lookup || metadata.len() == 0)
            && let Some((path, reason)) = self.unreached.remove(&id(&metadata))
        {
            self.read_back.insert((reason, path));
        }
    }

    /// Returns the unsynced files that a power loss left as they were, and that were read afterwards.
    pub(crate) fn unreached_state(&self) -> Vec<(Unreachable, PathBuf)> {
        let relative = |path: &PathBuf| path.strip_prefix(&self.root).unwrap_or(path).to_owned();
        self.read_back
            .iter()
            .map(|(reason, path)| (*reason, relative(path)))
            .collect()
    }
}
