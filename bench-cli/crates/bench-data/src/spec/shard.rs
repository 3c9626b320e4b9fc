//! Divides a sweep's runs among several machines.

use std::fmt;
use std::num::NonZeroU32;
use std::str::FromStr;

use bench_evidence::as_text;

use super::run::RunSpec;
use super::sweep::SweepSpec;

/// The subfolder that holds one directory per shard.
pub const SHARDS_FOLDER: &str = "shards";

/// One of several parts of a sweep, numbered from 1: `3/16` is the third of 16.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Shard {
    index: NonZeroU32,
    count: NonZeroU32,
}

impl Shard {
    /// Creates shard `index` of `count`. Returns `None` unless 1 ≤ `index` ≤ `count`.
    pub fn new(index: u32, count: u32) -> Option<Shard> {
        let (index, count) = (NonZeroU32::new(index)?, NonZeroU32::new(count)?);
        (index <= count).then_some(Shard { index, count })
    }

    /// Returns the shards `1/count` to `count/count`.
    pub fn all(count: u32) -> impl Iterator<Item = Shard> + Clone {
        (1..=count).filter_map(move |index| Shard::new(index, count))
    }

    /// Returns the shard's number, starting at 1.
    pub fn index(self) -> u32 {
        self.index.get()
    }

    /// Returns the total number of shards.
    pub fn count(self) -> u32 {
        self.count.get()
    }

    /// Returns the name of the shard's folder, such as `3-of-16`.
    pub fn folder_name(self) -> String {
        format!("{}-of-{}", self.index, self.count)
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.index, self.count)
    }
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Shard, String> {
        let numbers = text.split_once('/').and_then(|(index, count)| {
            let number = |text: &str| text.parse::<u32>().ok();
            Shard::new(number(index)?, number(count)?)
        });
        numbers.ok_or_else(|| {
            format!("{text:?} is not a valid shard; use I/N with 1 <= I <= N, such as 3/16")
        })
    }
}

as_text!(Shard);

impl SweepSpec {
    /// Returns the runs of `shard`, or of the whole sweep, in execution order.
    ///
    /// The repetitions of a point are spread over as many shards as possible, so a missing shard loses
    /// repetitions rather than points. Shard sizes differ by at most one run. Extending a sweep may move a
    /// run to another shard.
    ///
    /// # Errors
    /// As [`SweepSpec::runs`].
    pub fn runs_of(&self, shard: Option<Shard>) -> anyhow::Result<Vec<RunSpec>> {
        match shard {
            None => self.runs(),
            Some(shard) => Ok(self
                .shards(shard.count())?
                .swap_remove(shard.index() as usize - 1)
                .1),
        }
    }

    /// Divides the sweep into `count` shards and returns each with its runs.
    ///
    /// # Errors
    /// As [`SweepSpec::runs_of`].
    pub fn shards(&self, count: u32) -> anyhow::Result<Vec<(Shard, Vec<RunSpec>)>> {
        anyhow::ensure!(
            count as usize <= super::MAX_RUNS,
            bench_evidence::options::usage::UsageError::new(format!(
                "--shard asks for {count} shards; give at most {}",
                super::MAX_RUNS
            ))
        );
        let mut shards: Vec<(Shard, Vec<RunSpec>)> =
            Shard::all(count).map(|shard| (shard, Vec::new())).collect();
        let runs = self.runs()?;
        let repetitions = self.grid.repetitions as usize;
        let points = runs.len() / repetitions;
        for (index, run) in runs.into_iter().enumerate() {
            // Assign runs to shards round-robin, ordered so that the repetitions of a point go to consecutive
            // shards.
            let turn = index % points * repetitions + index / points;
            shards[turn % count as usize].1.push(run);
        }
        Ok(shards)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::time::Duration;

    use bench_evidence::options::engine::EngineKind;
    use node::StrategyKind;

    use super::*;

    fn spec(points: u64, repetitions: u32) -> SweepSpec {
        let timeouts: Vec<Duration> = (1..=points)
            .map(|ms| Duration::from_millis(ms * 10))
            .collect();
        let mut spec = SweepSpec::bundled(EngineKind::Embedded, &[StrategyKind::Hub], &timeouts);
        spec.grid.repetitions = repetitions;
        spec
    }

    fn shards(spec: &SweepSpec, count: u32) -> Vec<Vec<RunSpec>> {
        let shards: Vec<_> = Shard::all(count)
            .map(|shard| (shard, spec.runs_of(Some(shard)).unwrap()))
            .collect();
        assert_eq!(shards, spec.shards(count).unwrap());
        shards.into_iter().map(|(_, runs)| runs).collect()
    }

    #[test]
    fn shards_are_written_as_they_are_read() {
        let shard: Shard = "3/16".parse().unwrap();
        assert_eq!(
            (shard.index(), shard.count(), shard.to_string().as_str()),
            (3, 16, "3/16")
        );
        assert_eq!(shard.folder_name(), "3-of-16");
        for wrong in ["", "3", "0/4", "5/4", "1/0", "-1/4", "1/4/2", "a/b"] {
            assert!(wrong.parse::<Shard>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn every_run_is_in_one_shard_and_shards_are_equally_long() {
        for (points, repetitions, count) in [
            (6, 3, 1),
            (6, 3, 4),
            (6, 3, 16),
            (4, 8, 4),
            (5, 1, 3),
            (2, 2, 9),
        ] {
            let spec = spec(points, repetitions);
            let shards = shards(&spec, count);
            let lengths: Vec<usize> = shards.iter().map(Vec::len).collect();
            assert!(
                lengths.iter().max().unwrap() - lengths.iter().min().unwrap() <= 1,
                "{lengths:?}"
            );
            let all: HashSet<RunSpec> = shards.concat().into_iter().collect();
            assert_eq!(all, spec.runs().unwrap().into_iter().collect());
            assert_eq!(shards.concat().len(), all.len());
        }
    }

    #[test]
    fn a_missing_shard_costs_repetitions_and_not_points() {
        // With as many points as shards, dealing in execution order would put a whole point in one shard.
        for (points, repetitions, count) in [(4, 4, 4), (6, 3, 6), (6, 5, 3), (8, 2, 4)] {
            for shard in shards(&spec(points, repetitions), count) {
                for timeout in (1..=points).map(|ms| ms * 10) {
                    let here = shard
                        .iter()
                        .filter(|run| run.batch_timeout_ms() == Some(timeout))
                        .count() as u32;
                    assert!(
                        here <= repetitions.div_ceil(count) && here < repetitions,
                        "{here} of {timeout}"
                    );
                }
            }
        }
    }
}
