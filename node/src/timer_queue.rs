//! A priority queue of deadlines, addressed by index.

use crate::time::Time;

/// A point in time at which something is due.
pub trait Deadline: Copy + Ord {
    /// Later than every real deadline. Stands for "no deadline".
    const NEVER: Self;
}

impl Deadline for Time {
    const NEVER: Time = Time::NEVER;
}

/// A time with a tie-breaker.
impl Deadline for (Time, u64) {
    const NEVER: (Time, u64) = (Time::NEVER, u64::MAX);
}

/// Holds one deadline per index, for example per node. Ties go to the lowest index, so that runs are
/// deterministic.
///
/// This is a tournament tree: reading the earliest deadline is O(1), and setting one is O(log n). Most
/// updates stop after a level or two, at an entry that does not change.
#[derive(Clone, Debug)]
pub struct TimerQueue<D> {
    /// The tournament tree. The second half holds the deadlines; in the first half, entry `i` is the earlier
    /// of entries `2 * i` and `2 * i + 1`. Entry 0 is always [`Deadline::NEVER`].
    entries: Vec<D>,
}

impl<D: Deadline> Default for TimerQueue<D> {
    fn default() -> TimerQueue<D> {
        TimerQueue::new(0)
    }
}

impl<D: Deadline> TimerQueue<D> {
    /// Creates an empty queue with capacity for indices below `count`. It grows on demand.
    pub fn new(count: usize) -> TimerQueue<D> {
        TimerQueue {
            entries: vec![D::NEVER; 2 * count.next_power_of_two()],
        }
    }

    /// Returns the earliest deadline, or [`Deadline::NEVER`].
    pub fn earliest(&self) -> D {
        self.entries[1]
    }

    /// Returns the index with the earliest deadline, if any is set.
    pub(crate) fn first(&self) -> Option<usize> {
        let earliest = self.earliest();
        let mut position = 1;
        while position < self.capacity() {
            position *= 2;
            position += usize::from(self.entries[position] != earliest);
        }
        (earliest < D::NEVER).then(|| position - self.capacity())
    }

    /// Returns the index with the earliest deadline, if that deadline is not after `now`.
    pub fn due(&self, now: D) -> Option<usize> {
        if self.earliest() <= now {
            self.first()
        } else {
            None
        }
    }

    /// Returns the deadline at `index`, or [`Deadline::NEVER`].
    pub fn get(&self, index: usize) -> D {
        self.entries
            .get(self.capacity() + index)
            .copied()
            .unwrap_or(D::NEVER)
    }

    /// Sets the deadline at `index`. [`Deadline::NEVER`] clears it.
    pub fn set(&mut self, index: usize, deadline: D) {
        if index >= self.capacity() {
            self.grow(index + 1);
        }
        let (mut position, mut entry) = (self.capacity() + index, deadline);
        while position > 0 && self.entries[position] != entry {
            self.entries[position] = entry;
            entry = entry.min(self.entries[position ^ 1]);
            position /= 2;
        }
    }

    fn capacity(&self) -> usize {
        self.entries.len() / 2
    }

    fn grow(&mut self, count: usize) {
        let mut larger = TimerQueue::new(count);
        for (index, deadline) in self.entries[self.capacity()..].iter().enumerate() {
            larger.set(index, *deadline);
        }
        *self = larger;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(crate::props::config(256))]

        #[test]
        fn the_first_is_the_earliest(
            nodes in 1_usize..90,
            changes in prop::collection::vec(
                (any::<prop::sample::Index>(), prop::option::of(0_u64..50)),
                0..200
            ),
        ) {
            let mut timers = TimerQueue::new(nodes / 4);
            let mut deadlines = vec![None; nodes];
            for (node, at) in changes {
                let node = node.index(nodes);
                deadlines[node] = at.map(Time::from_nanos);
                timers.set(node, deadlines[node].unwrap_or(Time::NEVER));
                let expected = deadlines.iter().enumerate().filter_map(|(n, at)| at.map(|at| (at, n))).min();
                prop_assert_eq!(timers.first().map(|index| (timers.earliest(), index)), expected);
                if let Some((at, index)) = expected {
                    prop_assert_eq!(timers.due(at), Some(index));
                    let before = at.as_nanos().checked_sub(1).map(Time::from_nanos);
                    prop_assert_eq!(before.and_then(|before| timers.due(before)), None);
                }
                for (index, at) in deadlines.iter().enumerate() {
                    prop_assert_eq!(timers.get(index), at.unwrap_or(Time::NEVER));
                }
            }
        }
    }
}
