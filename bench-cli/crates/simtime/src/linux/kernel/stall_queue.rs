//! The stalls of a program that have not begun, and the limit on their total.

use std::collections::{BTreeMap, VecDeque, btree_map};

use crate::mix;
use crate::platform::clock::SECOND;
use crate::stall::{Location, Place, Stall};

/// The most that a program's threads are stalled in any second. A stall inside a critical section holds up the
/// whole program, which must still answer in time.
const MAX_STALLED: u64 = SECOND / 2;
/// A stall at an unlock function lets fewer calls than this pass. Computing takes no time, so its start time
/// alone could only select the first call after a wait.
const MAX_PASSES: u64 = 32;

#[derive(Default)]
pub struct StallQueue {
    /// By start time, and then in the order of their addition.
    future: BTreeMap<u64, Vec<Entry>>,
    due: BTreeMap<Location, Due>,
    /// The number of stalls that have become due.
    count: u64,
    /// The end and the duration of the stalls that count towards [`MAX_STALLED`].
    recent: Vec<(u64, u64)>,
    /// No stall begins before this time.
    paused_until: Option<u64>,
    /// Changes whenever [`StallQueue::armed`] may.
    version: u64,
}

struct Entry {
    index: usize,
    stall: Stall,
}

/// The stalls that are due at one location.
#[derive(Default)]
struct Due {
    hits: u64,
    /// Each with its rank among all due stalls, and the number of hits from which on it may begin.
    entries: VecDeque<(u64, u64, Entry)>,
}

impl StallQueue {
    pub fn add(&mut self, index: usize, mut stall: Stall) {
        stall.duration = stall.duration.min(MAX_STALLED);
        self.future
            .entry(stall.from)
            .or_default()
            .push(Entry { index, stall });
    }

    /// Arms the stalls whose time has come. Returns the version of the queue.
    pub fn advance_to(&mut self, now: u64) -> u64 {
        while let Some(first) = self
            .future
            .first_entry()
            .filter(|first| *first.key() <= now)
        {
            for entry in first.remove() {
                let Stall { location, from, .. } = &entry.stall;
                let passes = if matches!(location.0, Place::Symbol(_)) {
                    mix(*from) % MAX_PASSES
                } else {
                    0
                };
                let due = self.due.entry(location.clone()).or_default();
                due.entries
                    .push_back((self.count, due.hits + passes, entry));
                self.count += 1;
            }
            self.version += 1;
        }
        self.version += u64::from(self.paused_until.take_if(|until| *until <= now).is_some());
        self.version
    }

    pub fn armed(&self) -> impl Iterator<Item = &Location> {
        if self.paused_until.is_none() {
            self.due.keys()
        } else {
            btree_map::Keys::default()
        }
    }

    /// Handles a thread at an armed location. Returns the index and the duration of the stall that begins.
    pub fn take(&mut self, now: u64, is_here: impl Fn(&Location) -> bool) -> Option<(usize, u64)> {
        let ready = self
            .due
            .iter_mut()
            .filter(|(location, _)| is_here(location))
            .filter_map(|(_, due)| {
                due.hits += 1;
                let position = due
                    .entries
                    .iter()
                    .position(|(_, hits, _)| *hits < due.hits)?;
                Some((due, position))
            });
        let (due, position) = ready.min_by_key(|(due, position)| due.entries[*position].0)?;
        let duration = due.entries[position].2.stall.duration;
        self.version += 1;
        self.recent.retain(|(end, _)| end + SECOND > now);
        if self
            .recent
            .iter()
            .map(|(_, duration)| duration)
            .sum::<u64>()
            + duration
            > MAX_STALLED
        {
            self.paused_until = self.recent.iter().map(|(end, _)| end + SECOND).min();
            return None;
        }
        self.recent.push((now + duration, duration));
        let (.., entry) = due.entries.remove(position)?;
        if due.entries.is_empty() {
            self.due.remove(&entry.stall.location);
        }
        Some((entry.index, duration))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stalls_beyond_half_of_a_second_are_postponed() {
        let mut queue = StallQueue::default();
        for index in 0..3 {
            queue.add(
                index,
                Stall {
                    location: "a.go:1".parse().unwrap(),
                    from: 5,
                    duration: SECOND / 4,
                },
            );
        }
        let mut take = |now| {
            queue.advance_to(now);
            queue.take(now, |_| true).map(|(index, _)| index)
        };
        assert_eq!(
            [4, 5, 6, 7, SECOND, 2 * SECOND].map(&mut take),
            [None, Some(0), Some(1), None, None, Some(2)]
        );
    }
}
