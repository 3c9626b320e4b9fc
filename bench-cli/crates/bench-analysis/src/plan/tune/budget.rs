//! The budget of a search: a number of runs, or wall-clock time.

use std::time::Duration;

use bench_data::record::RunRecord;

use super::Tuner;

/// A limit on the cost of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Budget {
    /// A number of runs.
    Runs(usize),
    /// A wall-clock duration, during which runs may execute in parallel.
    Time(Duration),
}

/// What turns a [`Budget::Time`] into runs.
#[derive(Clone, Copy, Debug, Default)]
pub struct TimeBudget {
    /// The unused part of that budget.
    pub time_left: Duration,
    /// How many runs execute in parallel.
    pub jobs: usize,
    /// The duration of a run, until one is measured.
    pub expected: Duration,
}

impl Budget {
    /// Estimates how many runs fit in the budget, if `jobs` runs execute in parallel and each takes the time `each`.
    pub fn runs(self, jobs: usize, each: Duration) -> usize {
        match self {
            Budget::Runs(runs) => runs,
            Budget::Time(time) => {
                (time.as_secs_f64() / each.as_secs_f64().max(1e-3) * jobs as f64) as usize
            }
        }
    }
}

impl Tuner {
    /// Returns how many more runs the budget allows, after at most half of it is set aside for so many `checks`.
    pub(super) fn runs_left(&self, checks: usize, clock: TimeBudget) -> usize {
        match self.tuning.budget {
            None => usize::MAX,
            Some(Budget::Runs(runs)) => {
                let reserved = checks * self.tuning.spec.grid.repetitions as usize;
                runs.saturating_sub(self.race.spent() + reserved.min(runs / 2))
            }
            Some(Budget::Time(total)) => {
                let (left, each) = self.time_left(total, checks, clock);
                if left < each {
                    0
                } else {
                    Budget::Time(left).runs(clock.jobs, each).max(1)
                }
            }
        }
    }

    /// Returns the time within which a run must start, so that a time budget still has room for so many `checks`.
    pub(super) fn time_to_start(&self, checks: usize, clock: TimeBudget) -> Option<Duration> {
        let Some(Budget::Time(total)) = self.tuning.budget else {
            return None;
        };
        let (left, each) = self.time_left(total, checks, clock);
        Some(left.saturating_sub(each))
    }

    /// Returns what is left of the `total` time without that for the `checks`, and the mean duration of a run.
    fn time_left(&self, total: Duration, checks: usize, clock: TimeBudget) -> (Duration, Duration) {
        let made: Vec<&RunRecord> = (self.race.records())
            .chain(self.checks.iter().flatten())
            .collect();
        let measured: Duration = made.iter().filter_map(|record| record.duration()).sum();
        let each = measured
            .checked_div(made.len() as u32)
            .unwrap_or(clock.expected);

        // No time is set aside until there is a configuration to check.
        if self.race.leader().is_none() {
            return (clock.time_left, each);
        }
        let runs = checks * self.tuning.spec.grid.repetitions as usize;
        let reserved = each.saturating_mul(runs.div_ceil(clock.jobs) as u32);
        (
            clock.time_left.saturating_sub(reserved.min(total / 2)),
            each,
        )
    }
}
