//! Tells whether a run of Maelstrom has lost operations to the runs beside it.
//!
//! A busy Maelstrom issues fewer operations before any message is late. That raises the msgs/op of a node that sends on a
//! timer. On a Mac, it issues fewer even alone, so runs are held against what the machine has managed alone in this
//! command.

use std::collections::BTreeMap;

use bench_data::record::deviation_of_operations;
use bench_harness::settings::Settings;

/// By how many standard deviations a run may fall short. Maelstrom adds noise of its own, so that runs alone exceed three.
const MAX_DEVIATIONS: f64 = 4.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Operations {
    pub(crate) made: u64,
    pub(crate) planned: u64,
}

impl Operations {
    /// Returns `None` if faults may have held up the clients.
    pub(crate) fn new(made: u64, settings: &Settings) -> Option<Operations> {
        let planned = (settings.rate * settings.time_limit.as_secs_f64()) as u64;
        (planned > 0 && settings.nemesis.faults.is_empty()).then_some(Operations { made, planned })
    }
}

/// For each number of planned operations, the lowest share that a run has made alone.
#[derive(Clone, Debug, Default)]
pub(super) struct OperationsAlone(BTreeMap<u64, f64>);

impl OperationsAlone {
    pub(crate) fn count(&mut self, Operations { made, planned }: Operations) {
        let lowest = self.0.entry(planned).or_insert(1.0);
        *lowest = lowest.min(made as f64 / planned as f64);
    }

    /// Returns whether a run with as many planned operations has been alone.
    pub(crate) fn can_judge(&self, operations: Operations) -> bool {
        self.0.contains_key(&operations.planned)
    }

    /// Returns whether a run alone would have made clearly more. Until one is measured, it is expected to keep its rate.
    pub(crate) fn exceed(&self, Operations { made, planned }: Operations) -> bool {
        let share = self.0.get(&planned).copied().unwrap_or(1.0);
        let deviation = deviation_of_operations(planned as f64);
        (made as f64) < share * planned as f64 - MAX_DEVIATIONS * deviation
    }
}

#[cfg(test)]
mod tests {
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    /// Counts the alarms in 1,000 pairs of a lone run and a parallel run, which reach these shares of their rate.
    fn alarms(alone: f64, in_parallel: f64) -> usize {
        let mut random = chacha20::ChaCha8Rng::seed_from_u64(1);
        let mut draw_run = |speed: f64| {
            let mut run = Operations {
                made: 0,
                planned: 2000,
            };
            let mut time = 0.0;
            while time < run.planned as f64 {
                time += 2.0 * random.random::<f64>() / speed;
                run.made += 1;
            }
            run
        };

        let mut alarms = 0;
        for _ in 0..1000 {
            let mut baseline = OperationsAlone::default();
            baseline.count(draw_run(alone));
            alarms += usize::from(baseline.exceed(draw_run(in_parallel)));
        }
        println!("{alone} alone, {in_parallel} in parallel: {alarms} alarms");
        alarms
    }

    /// With `--nocapture`, this prints how many of 1,000 parallel runs would be repeated:
    ///
    /// | share of the rate alone | in parallel | repeated |
    /// |--:|--:|--:|
    /// | 100 % | 100 % | 0 |
    /// | 85 %, as on a Mac | 85 % | 0 |
    /// | 100 % | 93 % | 832 |
    /// | 100 % | 90 % | 999 |
    #[test]
    #[ignore = "a statistical test"]
    fn statistical_lost_operations_are_found_and_a_slow_machine_is_not_blamed() {
        assert!(alarms(1.0, 1.0) <= 5);
        assert!(alarms(0.85, 0.85) <= 30);

        assert!(alarms(1.0, 0.93) >= 750);
        assert!(alarms(1.0, 0.90) >= 990);
    }
}
