//! The power loss itself. A plain kill is a legal one, so whatever the model does not fully know stays as it is.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::journal::{Entry, Metadata};
use super::{Dice, Disk, Side, Unreachable, id, image};
use crate::disk::FileId;

/// A change that a power loss has lost or torn.
#[derive(Clone, Debug)]
pub struct LostChange {
    /// When it was made, in simulated nanoseconds. Unknown for a store to mapped memory, for example.
    pub at: Option<u64>,
    /// The loss, in words.
    pub what: String,
}

impl Disk {
    /// Rewrites the files of a program that has been killed. Returns what is lost, in the order of time.
    pub(crate) fn lose_power(&mut self, program: usize, seed: u64) -> io::Result<Vec<LostChange>> {
        let spared = self.compare(program);
        let mut entries = self
            .journals
            .remove(&(program, Side::Inside))
            .unwrap_or_default()
            .entries;
        let is_pinned = |entry: &Entry| {
            spared.contains(&entry.file)
                || self
                    .files
                    .get(&entry.file)
                    .is_some_and(|file| file.is_shared)
        };
        let pinned = entries
            .iter()
            .rposition(is_pinned)
            .map_or(0, |index| index + 1);
        // A write can only be torn if its file, as it was then, survives.
        let mut own = self.files.values().filter(|file| file.owner == program);
        let is_torn = own.any(|file| file.content.as_ref().is_some_and(|content| content.is_torn));
        let (dice, mut lost) = (&mut Dice(seed), Vec::new());
        // Saved plans rely on what their seeds lose. So the journal is cut before a fence only if nothing else is lost.
        let fence = entries
            .iter()
            .rposition(|entry| self.is_fence(entry))
            .map_or(0, |index| index + 1);
        for window in std::iter::once(fence..entries.len()).chain((fence > 0).then_some(0..fence)) {
            let keeps_all = dice.below(3) == 0 || is_torn;
            let drawn = if keeps_all {
                entries.len()
            } else {
                window.start + dice.below(window.len().max(1))
            };
            // SQLite's default journal commits with an unlink that it does not sync.
            let can_be_first =
                |index: &usize| !matches!(entries[*index].change, Metadata::Unlink(..));
            let committed = (drawn.max(pinned)..entries.len())
                .find(can_be_first)
                .unwrap_or(entries.len());
            let mut cut = u64::MAX;
            for Entry {
                order, at, change, ..
            } in entries.split_off(committed).into_iter().rev()
            {
                // If another program is in the way, the earlier entries are a legal journal too.
                let Ok(undone) = self.undo(program, change) else {
                    break;
                };
                lost.extend(undone.map(|what| LostChange {
                    at: Some(at),
                    what: format!("lost {what}"),
                }));
                cut = order;
            }
            lost.extend(self.lose_data(program, &spared, cut, dice)?);
            if !lost.is_empty() || cut != u64::MAX {
                break;
            }
        }
        let root = &self.root;
        self.files.retain(|_, file| {
            file.owner != program || file.is_shared_memory() || !file.path.starts_with(root)
        });
        lost.sort_by_key(|change| change.at.unwrap_or(u64::MAX));
        Ok(lost)
    }

    /// Returns whether an entry is neither the creation nor the resizing of a file, nor a rename on the disk.
    fn is_fence(&self, entry: &Entry) -> bool {
        match &entry.change {
            Metadata::Create(_) | Metadata::Resize => false,
            Metadata::Rename { from, .. } => self.side(from) == Side::Outside,
            Metadata::Link(_) | Metadata::Unlink(..) | Metadata::Exchange(..) => true,
        }
    }

    /// Compares a program's files with the model, and notes the unsynced ones that the power loss cannot reach.
    /// Returns the files that must stay as they are.
    fn compare(&mut self, program: usize) -> HashSet<FileId> {
        let inside: HashMap<FileId, PathBuf> = files_below(&self.root).into_iter().rev().collect();
        let is_renamed = |side, id: &FileId| {
            self.journals
                .get(&(program, side))
                .is_some_and(|journal| journal.irreversible.contains(id))
        };
        let (mut spared, mut has_synced) = (HashSet::new(), false);
        for (id, file) in &mut self.files {
            let (is_own, path) = (file.owner == program, inside.get(id));
            if is_own || file.is_shared_memory() {
                file.catch_up(self.order);
            }
            if let Some(path) = path
                && is_own
            {
                file.verify(path);
                file.path.clone_from(path);
                has_synced |= file.is_synchronous;
            }
            let is_unsynced = (is_own || file.is_shared_memory()) && !file.is_synced();
            let is_inherited = file.former_owners.contains(&program);
            let is_spared = is_unsynced && (file.content.is_none() || file.is_shared_memory());
            spared.extend(is_spared.then_some(*id));
            let reason = match path {
                None if is_unsynced || is_inherited || is_renamed(Side::Outside, id) => {
                    Unreachable::Outside
                }
                Some(_) if is_inherited || is_spared && file.is_shared_memory() => {
                    Unreachable::Shared
                }
                Some(_) if is_spared || is_renamed(Side::Inside, id) => Unreachable::Unknown,
                _ => continue,
            };
            self.unreached
                .insert(*id, (path.unwrap_or(&file.path).clone(), reason));
        }
        if has_synced {
            self.commit(program, Side::Inside);
        }
        spared
    }

    fn lose_data(
        &self,
        program: usize,
        spared: &HashSet<FileId>,
        cut: u64,
        dice: &mut Dice,
    ) -> io::Result<Vec<LostChange>> {
        // Untraced changes have dice of their own, so that saved plans lose the same writes to the other files.
        let (mut spare_dice, mut seen, mut lost) = (Dice(!dice.0), spared.clone(), Vec::new());
        for (id, path) in files_below(&self.root) {
            let file = self
                .files
                .get(&id)
                .filter(|file| file.owner == program && seen.insert(id));
            let Some(content) = file.and_then(|file| file.content.as_ref()) else {
                continue;
            };
            let dice = if content.has_untraced {
                &mut spare_dice
            } else {
                &mut *dice
            };
            let ((after, changes), name) = (content.after_power_loss(cut, dice), self.name(&path));
            if !changes.is_empty() {
                let stored =
                    image::open(&path, true).and_then(|file| after.store(&file, content.cached()));
                stored.map_err(|error| {
                    io::Error::new(
                        error.kind(),
                        format!("cannot rewrite {}: {error}", path.display()),
                    )
                })?;
            }
            lost.extend(changes.into_iter().map(|(change, is_torn)| LostChange {
                at: change.at,
                what: format!(
                    "{} {}",
                    if is_torn { "tore" } else { "lost" },
                    change.edit.describe(&name)
                ),
            }));
        }
        Ok(lost)
    }
}

/// Lists regular files in sorted order, so that a seed has the same effect on any file system.
fn files_below(folder: &Path) -> Vec<(FileId, PathBuf)> {
    // Other programs may be running, and remove their files.
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut files: Vec<(FileId, PathBuf)> = entries
        .flat_map(|entry| match entry.metadata() {
            Ok(file) if file.is_dir() => files_below(&entry.path()),
            Ok(file) if file.is_file() => vec![(id(&file), entry.path())],
            _ => Vec::new(),
        })
        .collect();
    files.sort_by(|(_, first), (_, second)| first.cmp(second));
    files
}
