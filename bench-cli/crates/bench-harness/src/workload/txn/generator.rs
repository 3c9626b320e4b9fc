//! Generates random transactions as Maelstrom does.

use crate::rng_streams::RngStream;
use crate::settings::Settings;

/// A single read or write within a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MicroOperation {
    pub(crate) key: i64,
    /// The value to write, or `None` for a read.
    pub(crate) written: Option<i64>,
}

/// Generates transactions over a pool of keys, and retires a key after `max_writes_per_key` writes. No value
/// is written to a key twice.
#[derive(Debug)]
pub(crate) struct TxnGenerator {
    /// The active keys, each with the last value written to it. Each entry is twice as likely to be chosen as
    /// the one before it.
    pool: Vec<(i64, i64)>,
    next_key: i64,
    max_length: u64,
    max_writes: i64,
}

impl TxnGenerator {
    pub(crate) fn new(settings: &Settings) -> TxnGenerator {
        let next_key = settings.key_count as i64;
        TxnGenerator {
            pool: (0..next_key).map(|key| (key, 0)).collect(),
            next_key,
            max_length: settings.max_txn_length as u64,
            max_writes: settings.max_writes_per_key as i64,
        }
    }

    /// Generates a transaction of 1 to `max_txn_length` micro-operations.
    pub(crate) fn transaction(&mut self, rng: &mut RngStream) -> Vec<MicroOperation> {
        (0..=rng.below(self.max_length))
            .map(|_| self.micro_operation(rng))
            .collect()
    }

    /// Generates a read or a write with equal probability.
    pub(crate) fn micro_operation(&mut self, rng: &mut RngStream) -> MicroOperation {
        loop {
            let is_read = rng.below(2) == 0;
            let from_end = rng.bits().trailing_zeros() as usize;
            let Some(slot) = self.pool.iter_mut().nth_back(from_end) else {
                continue;
            };
            let (key, last) = *slot;
            if is_read {
                return MicroOperation { key, written: None };
            }
            if last < self.max_writes {
                slot.1 += 1;
                return MicroOperation {
                    key,
                    written: Some(slot.1),
                };
            }
            *slot = (self.next_key, 0);
            self.next_key += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, HashSet};

    use super::*;
    use crate::rng_streams::StreamPurpose;

    fn generate(settings: &Settings, count: usize) -> Vec<Vec<MicroOperation>> {
        let (mut generator, mut rng) = (
            TxnGenerator::new(settings),
            RngStream::new(5, StreamPurpose::Generator),
        );
        (0..count)
            .map(|_| generator.transaction(&mut rng))
            .collect()
    }

    #[test]
    fn keys_are_replaced_after_their_last_write() {
        let settings = Settings {
            key_count: 3,
            max_txn_length: 5,
            max_writes_per_key: 2,
            ..Settings::default()
        };
        let transactions = generate(&settings, 1_000);
        let lengths: HashSet<usize> = transactions.iter().map(Vec::len).collect();
        assert_eq!(lengths, (1..=5).collect());
        let mut written: BTreeMap<i64, Vec<i64>> = BTreeMap::new();
        for MicroOperation {
            key,
            written: value,
        } in transactions.into_iter().flatten()
        {
            written.entry(key).or_default().extend(value);
        }
        assert!(
            written.values().all(|values| [1, 2].starts_with(values)),
            "{written:?}"
        );
        let finished = written.values().filter(|values| **values == [1, 2]).count();
        assert!(finished >= written.len() - 3, "{written:?}");
    }

    #[test]
    fn the_last_slots_are_the_most_popular() {
        let settings = Settings {
            key_count: 3,
            max_writes_per_key: usize::MAX >> 1,
            ..Settings::default()
        };
        let all: Vec<MicroOperation> = generate(&settings, 10_000).into_iter().flatten().collect();
        let share = |predicate: &dyn Fn(&MicroOperation) -> bool| {
            all.iter().filter(|one| predicate(one)).count() as f64 / all.len() as f64
        };
        for (key, expected) in [(0, 1.0 / 7.0), (1, 2.0 / 7.0), (2, 4.0 / 7.0)] {
            assert!(
                (share(&|one| one.key == key) - expected).abs() < 0.01,
                "{key}"
            );
        }
        assert!((share(&|one| one.written.is_some()) - 0.5).abs() < 0.01);
    }
}
