//! The content of one file: what is on disk, and the changes that are only in the page cache.

use std::collections::HashSet;
use std::ops::Range;

use super::Dice;
use super::image::{Image, PAGE};

/// A disk writes this many bytes atomically.
pub(super) const SECTOR: usize = 512;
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
    /// In simulated nanoseconds. `None` for a change that was found by comparing the file.
    pub(super) at: Option<u64>,
    pub(super) edit: Edit,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Content {
    durable: Image,
    /// What a reader sees: `durable` with the changes in `unsynced`.
    cached: Image,
    unsynced: Vec<Change>,
    /// Whether a change has ever been found by comparing the file.
    pub(super) has_untraced: bool,
    /// Whether the power has failed in the middle of the last change.
    pub(super) is_torn: bool,
}

impl Edit {
    fn spans_sectors(&self) -> bool {
        matches!(self, Edit::Write { offset, bytes } if offset % SECTOR + bytes.len() > SECTOR)
    }

    /// Names the edit, as in `the write of 4 bytes ("abcd") at offset 0 of n0.log`.
    pub(super) fn describe(&self, file: &str) -> String {
        match self {
            Edit::Resize(length) => format!("the resizing of {file} to {length} bytes"),
            Edit::Write { offset, bytes } => {
                let start = &bytes[..bytes.len().min(MAX_QUOTED)];
                let is_text = start
                    .iter()
                    .all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace());
                let rest = if start.len() < bytes.len() { "…" } else { "" };
                let text = String::from_utf8_lossy(start)
                    .trim_end()
                    .replace(['\n', '\r'], " ");
                let quote = if is_text {
                    format!(" (`{text}{rest}`)")
                } else {
                    String::new()
                };
                let unit = if bytes.len() == 1 { "byte" } else { "bytes" };
                format!(
                    "the write of {} {unit}{quote} at offset {offset} of {file}",
                    bytes.len()
                )
            }
        }
    }
}

impl Change {
    /// Returns the part of a write that lies in `range`.
    fn within(&self, range: Range<usize>) -> Option<Change> {
        let Edit::Write { offset, bytes } = &self.edit else {
            return None;
        };
        let (start, end) = (
            range.start.max(*offset),
            range.end.min(offset + bytes.len()),
        );
        let edit = || Edit::Write {
            offset: start,
            bytes: bytes[start - offset..end - offset].to_vec(),
        };
        (start < end).then(|| Change {
            edit: edit(),
            ..*self
        })
    }
}

/// Rounds a range of bytes out to whole pages.
fn to_pages(range: Range<usize>) -> Range<usize> {
    range.start / PAGE * PAGE..range.end.next_multiple_of(PAGE)
}

impl Content {
    pub(super) fn new(durable: Image) -> Content {
        Content {
            cached: durable.clone(),
            durable,
            ..Content::default()
        }
    }

    pub(super) fn cached(&self) -> &Image {
        &self.cached
    }

    pub(super) fn is_synced(&self) -> bool {
        self.unsynced.is_empty()
    }

    pub(super) fn push(&mut self, change: Change) {
        self.cached.apply(&change.edit);
        self.has_untraced |= change.at.is_none();
        self.unsynced.push(change);
    }

    pub(super) fn sync(&mut self) {
        self.unsynced
            .drain(..)
            .for_each(|change| self.durable.apply(&change.edit));
    }

    /// Makes the pages of `range` durable, and all resizings, since any sync commits the journal.
    pub(super) fn sync_range(&mut self, range: Range<usize>) {
        let pages = to_pages(range);
        for change in std::mem::take(&mut self.unsynced) {
            if let Edit::Resize(len) = change.edit {
                self.durable.apply(&change.edit);
                self.unsynced = self
                    .unsynced
                    .iter()
                    .filter_map(|earlier| earlier.within(0..len))
                    .collect();
            } else if let Some(synced) = change.within(pages.clone()) {
                self.durable.apply(&synced.edit);
                self.unsynced.extend(change.within(0..pages.start));
                self.unsynced.extend(change.within(pages.end..usize::MAX));
            } else {
                self.unsynced.push(change);
            }
        }
    }

    /// Returns whether a sync of `range` writes several changes, so that a power loss can come between them.
    pub(super) fn can_tear(&self, range: Range<usize>) -> bool {
        let pages = to_pages(range);
        self.unsynced
            .iter()
            .filter_map(|change| change.within(pages.clone()))
            .nth(1)
            .is_some()
    }

    pub(super) fn tear(&mut self) -> bool {
        self.is_torn = self
            .unsynced
            .last()
            .is_some_and(|change| change.edit.spans_sectors());
        self.is_torn
    }

    /// Writes back some of the unsynced changes, and none from the position `cut` on. Returns the file, and the other
    /// changes, each with whether a part of it survived.
    pub(super) fn after_power_loss(
        &self,
        cut: u64,
        dice: &mut Dice,
    ) -> (Image, Vec<(&Change, bool)>) {
        // Few writes span two sectors, so one that does is torn more often than by chance.
        let mut spanning = self
            .unsynced
            .iter()
            .position(|change| change.edit.spans_sectors());
        if spanning.is_some() && dice.below(2) != 0 {
            spanning = None;
        }
        if self.is_torn {
            spanning = self.unsynced.len().checked_sub(1);
        }
        let written_back =
            spanning.unwrap_or_else(|| dice.below(2) * dice.below(self.unsynced.len() + 1));
        let loses_all = spanning.is_some() || dice.below(3) == 0;
        // One untraced change may stand for many stores, which would all survive too often.
        let untraced = (0..self.unsynced.len()).filter(|index| self.unsynced[*index].at.is_none());
        let untraced = Vec::from_iter(untraced);
        let doomed = (!untraced.is_empty()).then(|| untraced[dice.below(untraced.len())]);
        // A sector holds all earlier writes to it, and a file grows without gaps.
        let (mut stale_sectors, mut has_lost_append) = (HashSet::new(), false);
        let (mut file, mut lost) = (self.durable.clone(), Vec::new());
        for (index, change) in self.unsynced.iter().enumerate() {
            let (mut kept, mut missing) = (false, change.order >= cut);
            match &change.edit {
                _ if missing => {}
                Edit::Resize(length) => {
                    file.apply(&change.edit);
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
                        let is_append = end > file.len();
                        let is_possible =
                            !(stale_sectors.contains(&sector) || is_append && has_lost_append);
                        let is_head = spanning == Some(index) && start == *offset;
                        if is_possible
                            && doomed != Some(index)
                            && (index < written_back || is_head || !loses_all && dice.below(2) == 0)
                        {
                            file.write(start, &bytes[start - offset..end - offset]);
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
        (file, lost)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn write(offset: usize, byte: u8, length: usize) -> Change {
        Change {
            order: 0,
            at: Some(0),
            edit: Edit::Write {
                offset,
                bytes: vec![byte; length],
            },
        }
    }

    /// Returns a file after writes, each given as offset, byte and length.
    fn content(durable: &[u8], writes: &[(usize, u8, usize)]) -> Content {
        let mut image = Image::default();
        image.write(0, durable);
        let mut content = Content::new(image);
        writes
            .iter()
            .for_each(|&(offset, byte, length)| content.push(write(offset, byte, length)));
        content
    }

    /// Returns every content that a power loss leaves.
    fn outcomes(content: &Content) -> BTreeSet<Vec<u8>> {
        let outcome = |seed| {
            let (after, lost) = content.after_power_loss(u64::MAX, &mut Dice(seed));
            assert_eq!(lost.is_empty(), after.to_vec() == content.cached().to_vec());
            after.to_vec()
        };
        (0..2_000).map(outcome).collect()
    }

    #[test]
    fn a_sync_of_a_range_covers_its_pages_and_no_others() {
        let mut file = content(&[0; 3 * PAGE], &[(PAGE - 1, 1, PAGE + 2)]);
        file.sync_range(PAGE + 7..PAGE + 8);
        let bytes =
            |file: &Vec<u8>| [PAGE - 1, PAGE, 2 * PAGE - 1, 2 * PAGE].map(|offset| file[offset]);
        let seen = Vec::from_iter(outcomes(&file).iter().map(bytes));
        assert_eq!(
            seen,
            [[0, 1, 1, 0], [0, 1, 1, 1], [1, 1, 1, 0], [1, 1, 1, 1]]
        );
    }

    #[test]
    fn a_synced_range_outlasts_an_earlier_truncation() {
        let mut file = content(&[1; 9], &[(2 * PAGE, 2, 1)]);
        file.push(Change {
            edit: Edit::Resize(0),
            ..write(0, 0, 0)
        });
        file.push(write(0, 3, 2));
        file.sync_range(0..2);
        assert_eq!(outcomes(&file), BTreeSet::from([vec![3, 3]]));
    }

    #[test]
    fn appends_survive_as_a_prefix_that_ends_with_a_write_or_a_sector() {
        let all = outcomes(&content(
            &[1; 500],
            &[(500, 2, 4), (504, 3, 20), (524, 4, 600)],
        ));
        assert_eq!(
            all.iter().map(Vec::len).collect::<Vec<_>>(),
            [500, 504, 512, 524, 1024, 1124]
        );
        assert!(all.iter().all(|one| all.last().unwrap().starts_with(one)));
    }

    #[test]
    fn overwrites_are_reordered_only_between_sectors() {
        let all = outcomes(&content(&[0; 1024], &[(0, 1, 1), (1, 1, 1), (512, 1, 1)]));
        let seen: Vec<_> = all
            .iter()
            .map(|file| [file[0], file[1], file[512]])
            .collect();
        assert_eq!(
            seen,
            [
                [0, 0, 0],
                [0, 0, 1],
                [1, 0, 0],
                [1, 0, 1],
                [1, 1, 0],
                [1, 1, 1]
            ]
        );
    }
}
