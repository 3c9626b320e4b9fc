//! The content of one file: what is on disk, and the changes that are only in the page cache.

use std::collections::HashSet;

use super::Dice;

/// A disk writes this many bytes atomically.
const SECTOR: usize = 512;
/// How many bytes of a lost write are quoted.
const MAX_QUOTED: usize = 48;

#[derive(Clone, Debug)]
pub(crate) enum Edit {
    Write { offset: usize, bytes: Vec<u8> },
    Resize(usize),
}

#[derive(Clone, Debug)]
pub(super) struct Change {
    /// Its position among all changes of files and directories.
    pub(super) order: u64,
    /// In simulated nanoseconds.
    pub(super) at: u64,
    pub(super) edit: Edit,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Content {
    pub(super) durable: Vec<u8>,
    pub(super) unsynced: Vec<Change>,
    /// Whether the power has failed in the middle of the last change.
    pub(super) is_torn: bool,
}

impl Edit {
    fn apply(&self, file: &mut Vec<u8>) {
        match self {
            Edit::Write { offset, bytes } => write(file, *offset, bytes),
            Edit::Resize(length) => file.resize(*length, 0),
        }
    }

    fn spans_sectors(&self) -> bool {
        matches!(self, Edit::Write { offset, bytes } if offset % SECTOR + bytes.len() > SECTOR)
    }

    /// Names the edit, as in `the write of 4 bytes ("abcd") at offset 0 of n0.log`.
    pub(super) fn describe(&self, file: &str) -> String {
        match self {
            Edit::Resize(length) => format!("the resizing of {file} to {length} bytes"),
            Edit::Write { offset, bytes } => {
                let start = &bytes[..bytes.len().min(MAX_QUOTED)];
                let is_text = start.iter().all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace());
                let rest = if start.len() < bytes.len() { "…" } else { "" };
                let text = String::from_utf8_lossy(start).trim_end().replace(['\n', '\r'], " ");
                let quote = if is_text { format!(" (`{text}{rest}`)") } else { String::new() };
                let unit = if bytes.len() == 1 { "byte" } else { "bytes" };
                format!("the write of {} {unit}{quote} at offset {offset} of {file}", bytes.len())
            }
        }
    }
}

fn write(file: &mut Vec<u8>, offset: usize, bytes: &[u8]) {
    file.resize(file.len().max(offset + bytes.len()), 0);
    file[offset..offset + bytes.len()].copy_from_slice(bytes);
}

impl Content {
    pub(super) fn sync(&mut self) {
        self.unsynced.drain(..).for_each(|change| change.edit.apply(&mut self.durable));
    }

    pub(super) fn tear(&mut self) -> bool {
        self.is_torn = self.unsynced.last().is_some_and(|change| change.edit.spans_sectors());
        self.is_torn
    }

    /// Returns what a reader sees.
    pub(super) fn cached(&self) -> Vec<u8> {
        let mut all = self.clone();
        all.sync();
        all.durable
    }

    /// Writes back some of the unsynced changes, and none from the position `cut` on. Returns the others, each with
    /// whether a part of it survived.
    pub(super) fn lose_power(&mut self, cut: u64, dice: &mut Dice) -> Vec<(Change, bool)> {
        // Few writes span two sectors, so one that does is torn more often than by chance.
        let spanning = self
            .unsynced
            .iter()
            .position(|change| change.edit.spans_sectors())
            .filter(|_| dice.below(2) == 0);
        let spanning = if self.is_torn { self.unsynced.len().checked_sub(1) } else { spanning };
        let written_back = spanning.unwrap_or_else(|| dice.below(2) * dice.below(self.unsynced.len() + 1));
        let loses_all = spanning.is_some() || dice.below(3) == 0;
        // A sector holds all earlier writes to it, and a file grows without gaps.
        let (mut stale_sectors, mut has_lost_append) = (HashSet::new(), false);
        let mut lost = Vec::new();
        for (index, change) in std::mem::take(&mut self.unsynced).into_iter().enumerate() {
            let (mut kept, mut missing) = (false, change.order >= cut);
            match &change.edit {
                _ if missing => {}
                Edit::Resize(length) => {
                    change.edit.apply(&mut self.durable);
                    has_lost_append &= *length > 0;
                    stale_sectors.retain(|sector| sector * SECTOR < *length);
                }
                Edit::Write { offset, bytes } => {
                    let mut start = *offset;
                    while start < offset + bytes.len() {
                        let (sector, end) = (
                            start / SECTOR,
                            (offset + bytes.len()).min((start + 1).next_multiple_of(SECTOR)),
                        );
                        let is_append = end > self.durable.len();
                        let is_possible = !(stale_sectors.contains(&sector) || is_append && has_lost_append);
                        let is_head = spanning == Some(index) && start == *offset;
                        if is_possible
                            && (index < written_back || is_head || !loses_all && dice.below(2) == 0)
                        {
                            write(&mut self.durable, start, &bytes[start - offset..end - offset]);
                            kept = true;
                        } else {
                            stale_sectors.insert(sector);
                            has_lost_append |= is_append;
                            missing = true;
                        }
                        start = end;
                    }
                }
            }
            lost.extend(missing.then_some((change, kept)));
        }
        lost
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    use std::collections::BTreeSet;

    /// Returns every content that a power loss leaves after writes, each given as offset, byte and length.
    fn outcomes(durable: &[u8], writes: &[(usize, u8, usize)]) -> BTreeSet<Vec<u8>> {
        let change = |&(offset, byte, length): &(usize, u8, usize)| Change {
            order: 0,
            at: 0,
            edit: Edit::Write { offset, bytes: vec![byte; length] },
        };
        let content = Content {
            durable: durable.to_vec(),
            unsynced: writes.iter().map(change).collect(),
            is_torn: false,
        };
        let outcome = |seed| {
            let mut after = content.clone();
            let lost = after.lose_power(u64::MAX, &mut Dice(seed));
            assert_eq!(lost.is_empty(), after.durable == content.cached());
            after.durable
        };
        (0..2_000).map(outcome).collect()
    }

    #[test]
    fn appends_survive_as_a_prefix_that_ends_with_a_write_or_a_sector() {
        let all = outcomes(&[1; 500], &[(500, 2, 4), (504, 3, 20), (524, 4, 600)]);
        assert_eq!(all.iter().map(Vec::len).collect::<Vec<_>>(), [500, 504, 512, 524, 1024, 1124]);
        assert!(all.iter().all(|one| all.last().unwrap().starts_with(one)));
    }

    #[test]
    fn overwrites_are_reordered_only_between_sectors() {
        let all = outcomes(&[0; 1024], &[(0, 1, 1), (1, 1, 1), (512, 1, 1)]);
        let seen: Vec<_> = all.iter().map(|file| [file[0], file[1], file[512]]).collect();
        assert_eq!(seen, [[0, 0, 0], [0, 0, 1], [1, 0, 0], [1, 0, 1], [1, 1, 0], [1, 1, 1]]);
    }
}
