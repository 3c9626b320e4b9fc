//! Power loss: which changes below one directory have not been synced, and how ext4 may lose them.
//!
//! Programs use the real files. This module keeps a copy of what is durable, and rewrites the files from it when the
//! power fails. Data is written back in any order (`content`). Metadata goes through ext4's journal, of which a prefix
//! survives, and any sync commits it.

mod content;

use std::collections::{HashMap, HashSet};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

pub(crate) use self::content::Edit;
use self::content::{Change, Content};
use crate::machine::FileId;

/// What a power loss did to the files of one program.
#[derive(Clone, Debug, Default)]
pub struct PowerLoss {
    /// The changes that were lost or torn, in words, each with its time in simulated nanoseconds. The latest is last.
    pub lost: Vec<(u64, String)>,
    /// The files that were left as they are, since something else than the program's writes has changed them.
    pub unmodelled: Vec<String>,
}

/// A change of metadata that is not yet committed.
enum Metadata {
    Create(PathBuf),
    Rename {
        from: PathBuf,
        to: PathBuf,
        replaced: Option<Content>,
    },
    /// The file's [`Content`] has the edit.
    Resize,
}

pub(crate) struct Disk {
    root: PathBuf,
    /// With the program that last wrote each file.
    files: HashMap<FileId, (usize, Content)>,
    /// For each program, with the position and the time of each entry.
    journals: HashMap<usize, Vec<(u64, u64, Metadata)>>,
    order: u64,
    /// The programs whose crash point waits for a write that can tear.
    tearing: HashSet<usize>,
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

impl Disk {
    /// `root` must be canonical.
    pub(crate) fn new(root: PathBuf) -> Disk {
        Disk { root, files: HashMap::new(), journals: HashMap::new(), order: 0, tearing: HashSet::new() }
    }

    pub(crate) fn contains(&self, canonical: &Path) -> bool {
        canonical.starts_with(&self.root)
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

    /// Has the next power loss tear the latest write to a file, if that spans sectors. Returns whether it does.
    pub(crate) fn tear(&mut self, file: FileId) -> bool {
        self.files.get_mut(&file).is_some_and(|(_, content)| content.tear())
    }

    /// Prepares for a change of the file that `path` leads to. Returns `None` unless it is on this disk.
    pub(crate) fn watch(&mut self, program: usize, path: &Path) -> Option<FileId> {
        let file = id(&fs::metadata(path).ok().filter(|file| file.is_file() && file.nlink() > 0)?);
        if !self.contains(&path.canonicalize().ok()?) {
            return None;
        }
        if self.files.get(&file).is_none_or(|(owner, _)| *owner != program) {
            self.files
                .insert(file, (program, Content { durable: fs::read(path).ok()?, ..Content::default() }));
        }
        Some(file)
    }

    pub(crate) fn edit(&mut self, program: usize, file: FileId, at: u64, edit: Edit) {
        let order = self.order;
        match edit {
            Edit::Resize(_) => self.record(program, at, Metadata::Resize),
            Edit::Write { .. } => self.order += 1,
        }
        if let Some((_, content)) = self.files.get_mut(&file) {
            content.unsynced.push(Change { order, at, edit });
        }
    }

    /// Records that the file that `path` leads to is new.
    pub(crate) fn create(&mut self, program: usize, path: &Path, at: u64) {
        if let (Ok(file), Ok(path)) = (fs::metadata(path), path.canonicalize())
            && self.contains(&path)
        {
            self.files.insert(id(&file), (program, Content::default()));
            self.record(program, at, Metadata::Create(path));
        }
    }

    /// Records a rename that has succeeded. `replaced` is what [`Disk::watch`] returned for `to` before.
    pub(crate) fn rename(
        &mut self,
        program: usize,
        [from, to]: [PathBuf; 2],
        replaced: Option<FileId>,
        at: u64,
    ) {
        let replaced = replaced.and_then(|file| self.files.remove(&file)).map(|(_, content)| content);
        self.record(program, at, Metadata::Rename { from, to, replaced });
    }

    fn record(&mut self, program: usize, at: u64, entry: Metadata) {
        self.journals.entry(program).or_default().push((self.order, at, entry));
        self.order += 1;
    }

    /// Makes all earlier changes of metadata durable.
    pub(crate) fn commit(&mut self, program: usize) {
        self.journals.remove(&program);
    }

    /// Makes the data of one file durable, or that of all files.
    pub(crate) fn sync(&mut self, program: usize, file: Option<FileId>) {
        self.commit(program);
        match file {
            Some(file) => self.files.get_mut(&file).into_iter().for_each(|(_, content)| content.sync()),
            None => self.files.values_mut().for_each(|(_, content)| content.sync()),
        }
    }

    /// Rewrites the files of a program that has been killed.
    pub(crate) fn lose_power(&mut self, program: usize, seed: u64) -> io::Result<PowerLoss> {
        let (dice, mut loss) = (&mut Dice(seed), PowerLoss::default());
        let mut journal = self.journals.remove(&program).unwrap_or_default();
        // A write can only be torn if its file, as it was then, survives.
        let is_torn = self.files.values().any(|(owner, content)| *owner == program && content.is_torn);
        let committed =
            if dice.below(3) == 0 || is_torn { journal.len() } else { dice.below(journal.len().max(1)) };
        let undone = journal.split_off(committed);
        let cut = undone.first().map_or(u64::MAX, |(order, ..)| *order);
        for (_, at, entry) in undone.into_iter().rev() {
            loss.lost.extend(self.undo(program, entry)?.map(|what| (at, format!("lost {what}"))));
        }
        for path in files_below(&self.root) {
            // Other programs may be running, and remove their files.
            let Ok(file) = fs::metadata(&path).map(|file| id(&file)) else { continue };
            let name = self.name(&path);
            let Some((_, content)) = self.files.get_mut(&file).filter(|(owner, _)| *owner == program) else {
                continue;
            };
            if content.cached() == fs::read(&path)? {
                let lost = content.lose_power(cut, dice);
                if !lost.is_empty() {
                    fs::write(&path, &content.durable)?;
                }
                loss.lost.extend(lost.into_iter().map(|(change, is_torn)| {
                    (
                        change.at,
                        format!("{} {}", if is_torn { "tore" } else { "lost" }, change.edit.describe(&name)),
                    )
                }));
            } else {
                loss.unmodelled.push(name);
            }
            self.files.remove(&file);
        }
        loss.lost.sort_by_key(|(at, _)| *at);
        Ok(loss)
    }

    /// Reverts an entry of the journal, and names it.
    fn undo(&mut self, program: usize, entry: Metadata) -> io::Result<Option<String>> {
        Ok(match entry {
            Metadata::Create(path) if path.exists() => {
                fs::remove_file(&path)?;
                Some(format!("the creation of {}, with all that was written to it", self.name(&path)))
            }
            Metadata::Rename { from, to, replaced } if to.exists() => {
                fs::rename(&to, &from)?;
                if let Some(content) = replaced {
                    fs::write(&to, content.cached())?;
                    self.files.insert(id(&fs::metadata(&to)?), (program, content));
                }
                Some(format!("the renaming of {} to {}", self.name(&from), self.name(&to)))
            }
            _ => None,
        })
    }

    fn name(&self, path: &Path) -> String {
        path.strip_prefix(&self.root).unwrap_or(path).display().to_string()
    }
}

/// Lists regular files in sorted order, so that a seed has the same effect on any file system.
fn files_below(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries
        .flat_map(|entry| match entry.file_type() {
            Ok(kind) if kind.is_dir() => files_below(&entry.path()),
            Ok(kind) if kind.is_file() => vec![entry.path()],
            _ => Vec::new(),
        })
        .collect();
    files.sort();
    files
}
