//! The budget of a search: a number of runs, or wall-clock time.

use std::num::NonZeroUsize;
use std::time::{Duration, Instant};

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

impl Budget {
    /// Estimates how many runs fit in the budget, if `jobs` runs execute in parallel and a single run takes
    /// the time `each`.
    pub(crate) fn runs(self, jobs: usize, each: Duration) -> usize {
        match self {
            Budget::Runs(runs) => runs,
            Budget::Time(time) => {
                (time.as_secs_f64() / each.as_secs_f64().max(1e-3) * jobs as f64) as usize
            }
        }
    }
}

/// Returns the wall-clock time during which at least one of the runs was executing.
fn busy_time<'a>(records: impl Iterator<Item = &'a RunRecord>) -> Duration {
    let began = |record: &RunRecord| {
        let at = record.measured.started_at?.as_millisecond();
        Some((
            at,
            at + i64::try_from(record.measured.duration?.as_millis()).ok()?,
        ))
    };
    let mut times: Vec<(i64, i64)> = records.filter_map(began).collect();
    times.sort_unstable();
    let mut busy = (0, i64::MIN);
    for (begin, end) in times {
        busy = (busy.0 + (end - begin.max(busy.1)).max(0), busy.1.max(end));
    }
    Duration::from_millis(busy.0 as u64)
}

impl Tuner<'_> {
    /// Returns how many more runs the budget allows. Part of the budget, at most half, is first set aside to
    /// check the best configuration `checks` times. With a time budget, this also sets the latest time at
    /// which a run may start.
    pub(super) fn unspent(&mut self, checks: usize) -> usize {
        // Reserve no time for checks until some configuration reliably meets the limits and so can be
        // checked.
        let is_idle = self.ends.is_some() && self.race.leader().is_none();
        let kept = if is_idle {
            0
        } else {
            checks * self.spec.sweep.grid.repetitions as usize
        };
        let spent = || self.race.records().chain(self.checks.iter().flatten());
        match (self.spec.budget, self.ends) {
            (Some(Budget::Runs(runs)), _) => runs.saturating_sub(self.spent() + kept.min(runs / 2)),
            (Some(Budget::Time(time)), Some(ends)) => {
                let measured: Duration = spent().filter_map(|record| record.duration()).sum();
                let each = measured
                    .checked_div(spent().count() as u32)
                    .unwrap_or(self.outlook.each);
                let jobs = self.options.measured_jobs.get();
                let jobs = jobs
                    .and_then(|pacing| pacing.jobs.now)
                    .map_or(self.outlook.jobs, NonZeroUsize::get);
                let kept = each
                    .saturating_mul(kept.div_ceil(jobs) as u32)
                    .min(time / 2);
                let left = ends
                    .saturating_duration_since(Instant::now())
                    .saturating_sub(kept);
                self.options.latest_start = Some(Instant::now() + left.saturating_sub(each));
                if left < each {
                    0
                } else {
                    Budget::Time(left).runs(jobs, each).max(1)
                }
            }
            _ => usize::MAX,
        }
    }

    /// Returns the time that earlier commands have spent on this search.
    pub(super) fn spent_before(&self) -> Duration {
        let fresh = self.attempts.checks.iter().flat_map(|check| &check.runs);
        busy_time(self.attempts.grid().iter().chain(fresh).filter(|record| {
            self.spec.has_scenario_of(&record.run) && !self.reused.contains(&record.run.identity())
        }))
    }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;

    use super::*;

    #[test]
    fn runs_that_executed_in_parallel_cost_their_time_once() {
        let run = |second: i64, seconds| {
            example(100, 1).with(|record| {
                record.measured.started_at = Some(jiff::Timestamp::from_second(second).unwrap());
                record.measured.duration = Some(Duration::from_secs(seconds));
            })
        };
        let runs = [run(100, 10), run(105, 10), run(106, 2), run(1000, 7)];
        assert_eq!(busy_time(runs.iter()), Duration::from_secs(15 + 7));
        assert_eq!(busy_time([].iter()), Duration::ZERO);
    }
}
