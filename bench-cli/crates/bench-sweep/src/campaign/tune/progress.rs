//! Reports the progress of a whole search, and estimates durations from the runs measured so far.

use std::time::Duration;

use bench_analysis::Warning;
use bench_analysis::advice::describe::describe;
use bench_data::record::RunRecord;
use bench_harness::plural::count;

use super::{Budget, Tuner};
use crate::campaign::sweep::{Event, Observer, Plan};

/// Passes on the events of a batch.
pub(super) struct Relay<'a> {
    pub(crate) observer: &'a mut dyn Observer,
    /// The measured duration of a run, which replaces the estimated one.
    pub(crate) each: Option<Duration>,
    /// A batch without runs only opens the folder, and has no progress to show.
    pub(crate) has_runs: bool,
}

impl Observer for Relay<'_> {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        match (event, self.each) {
            (Event::Planned(plan), Some(expected)) => self
                .observer
                .on(Event::Planned(&Plan { expected, ..*plan })),
            (event, _) if self.has_runs || matches!(event, Event::Warned(_)) => {
                self.observer.on(event)
            }
            _ => Ok(()),
        }
    }
}

/// Returns the mean duration of the last few runs, since the cost of a run changes as the search moves on.
fn recent_duration<'a>(records: impl Iterator<Item = &'a RunRecord>) -> Option<Duration> {
    const RECENT: usize = 6;
    let mut records: Vec<&RunRecord> = records.collect();
    records.sort_by_key(|record| std::cmp::Reverse(record.measured.started_at));
    records.truncate(RECENT);
    records
        .iter()
        .filter_map(|record| record.duration())
        .sum::<Duration>()
        .checked_div(records.len() as u32)
}

impl Tuner<'_> {
    /// Returns the duration to expect of a run, from those of `records` that this search executed. Reused
    /// runs may come from a busier machine.
    pub(super) fn run_duration<'a>(
        &self,
        records: impl Iterator<Item = &'a RunRecord>,
    ) -> Option<Duration> {
        recent_duration(records.filter(|record| !self.reused.contains(&record.run.identity())))
    }

    /// Returns the duration to expect of a run that checks `leader`, if the race has run on the same engine.
    pub(super) fn check_duration(&self, leader: usize) -> Option<Duration> {
        if self.spec.sweep.engine != self.outlook.engine {
            return None;
        }
        let of_leader = self.run_duration(self.race.candidates[leader].records.iter());
        of_leader.or_else(|| self.run_duration(self.race.records()))
    }

    pub(super) fn warn(
        &mut self,
        warnings: impl IntoIterator<Item = Warning>,
    ) -> anyhow::Result<()> {
        warnings.into_iter().try_for_each(|warning| {
            self.observer
                .on(Event::Warned(&format!("warning: {warning}")))
        })
    }

    /// Returns the number of runs that the search has executed, including checks.
    pub(super) fn spent(&self) -> usize {
        self.race.records().count() - self.race.reused + self.race.checked
    }

    /// Reports the number of runs so far and the best result. `pending` is the number of runs that are about
    /// to be executed, not counting the final check, and `best` is the index of a candidate.
    pub(super) fn report(&mut self, pending: usize, best: Option<usize>) -> anyhow::Result<()> {
        if self.race.records().next().is_none() {
            return Ok(());
        }
        let done = match self.spec.budget {
            Some(Budget::Runs(most)) => format!("{} of at most {most} runs", self.spent()),
            _ => count(self.spent(), "run"),
        };
        let best = match best.and_then(|index| self.race.candidates[index].assessed.as_ref()) {
            Some(best) => {
                let left = pending + self.spec.sweep.grid.repetitions as usize;
                format!(", {left} or more to go; best so far: {}", describe(best))
            }
            None => "; nothing meets the limits so far".to_owned(),
        };
        self.observer
            .on(Event::Noted(&format!("progress: {done} done{best}")))
    }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;

    use super::*;

    #[test]
    fn estimates_follow_the_latest_runs() {
        let run = |second: i64| {
            example(100, 1).with(|record| {
                record.measured.started_at = Some(jiff::Timestamp::from_second(second).unwrap());
                record.measured.duration =
                    Some(Duration::from_secs(if second < 4 { 60 } else { 3 }));
            })
        };
        let runs: Vec<RunRecord> = (0..10).map(run).collect();
        assert_eq!(recent_duration(runs.iter()), Some(Duration::from_secs(3)));
        assert_eq!(recent_duration([].iter()), None);
    }
}
