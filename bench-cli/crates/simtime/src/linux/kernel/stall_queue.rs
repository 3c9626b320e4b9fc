//! The stalls of a program that have not begun, and the limit on their total.

use std::collections::BTreeMap;

use super::scheduler::mix;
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
    due: Vec<Entry>,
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
    passes: u64,
}

impl StallQueue {
    pub fn add(&mut self, index: usize, mut stall: Stall) {
        stall.duration = stall.duration.min(MAX_STALLED);
        let passes =
            if matches!(stall.location.0, Place::Symbol(_)) { mix(stall.from) % MAX_PASSES } else { 0 };
        self.future.entry(stall.from).or_default().push(Entry { index, stall, passes });
    }

    /// Arms the stalls whose time has come. Returns the version of the queue.
    pub fn advance_to(&mut self, now: u64) -> u64 {
        while let Some(first) = self.future.first_entry().filter(|first| *first.key() <= now) {
            self.due.extend(first.remove());
            self.version += 1;
        }
        self.version += u64::from(self.paused_until.take_if(|until| *until <= now).is_some());
        self.version
    }

    pub fn armed(&self) -> impl Iterator<Item = &Location> {
        self.due.iter().filter(|_| self.paused_until.is_none()).map(|entry| &entry.stall.location)
    }

    /// Handles a thread at an armed location. Returns the index and the duration of the stall that begins.
    pub fn take(&mut self, now: u64, is_here: impl Fn(&Location) -> bool) -> Option<(usize, u64)> {
        let mut ready = None;
        for (position, entry) in self.due.iter_mut().enumerate() {
            if is_here(&entry.stall.location) {
                ready = ready.or((entry.passes == 0).then_some(position));
                entry.passes = entry.passes.saturating_sub(1);
            }
        }
        let position = ready?;
        let duration = self.due[position].stall.duration;
        self.version += 1;
        self.recent.retain(|(end, _)| end + SECOND > now);
        if self.recent.iter().map(|(_, duration)| duration).sum::<u64>() + duration > MAX_STALLED {
            self.paused_until = self.recent.iter().map(|(end, _)| end + SECOND).min();
            return None;
        }
        self.recent.push((now + duration, duration));
        Some((self.due.remove(position).index, duration))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stalls_beyond_half_of_a_second_are_postponed() {
        let mut queue = StallQueue::default();
        for index in 0..3 {
            queue.add(index, Stall { location: "a.go:1".parse().unwrap(), from: 5, duration: SECOND / 4 });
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
