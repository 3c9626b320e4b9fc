//! Reports the progress of a search, and counts the time that it has taken.

use std::collections::HashSet;
use std::time::Duration;

use bench_analysis::SweepRuns;
use bench_analysis::plan::NextSteps;
use bench_analysis::runs::Purpose;
use bench_data::record::RunRecord;
use bench_data::spec::RunSpec;

use super::TuneSpec;
use crate::campaign::sweep::{Event, Observer};
use crate::campaign::waves::Narrator;

/// Turns what the planner has decided into events.
pub(super) struct Progress<'a>(pub(super) &'a mut dyn Observer);

impl Observer for Progress<'_> {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        self.0.on(event)
    }
}

impl Narrator for Progress<'_> {
    fn planned(&mut self, next_steps: &NextSteps, _: Option<&SweepRuns>) -> anyhow::Result<()> {
        for warning in &next_steps.warnings {
            self.on(Event::Warned(&format!("warning: {warning}")))?;
        }
        for note in &next_steps.notes {
            self.on(Event::Noted(note))?;
        }

        match &next_steps.wave {
            // One of the notes has announced a check, with the figures of its configuration.
            Some(wave) if wave.batches[0].purpose != Purpose::Check => {
                self.on(Event::Noted(&wave.note))
            }
            _ => Ok(()),
        }
    }
}

/// Returns the time that earlier commands have spent on the search `spec`. The `reused` runs come from another sweep.
pub(super) fn time_spent(
    spec: &TuneSpec,
    stored: &SweepRuns,
    reused: &HashSet<RunSpec>,
) -> Duration {
    let fresh = stored.checks().iter().flat_map(|check| &check.runs);
    let records = stored.grid().iter().chain(fresh);
    busy_time(records.filter(|record| {
        spec.has_scenario_of(&record.run) && !reused.contains(&record.run.identity())
    }))
}

/// Returns the wall-clock time during which at least one of the runs was executing.
fn busy_time<'a>(records: impl Iterator<Item = &'a RunRecord>) -> Duration {
    let mut times: Vec<(i64, i64)> = records.filter_map(start_and_end).collect();
    times.sort_unstable();
    let mut busy = (0, i64::MIN);
    for (begin, end) in times {
        busy = (busy.0 + (end - begin.max(busy.1)).max(0), busy.1.max(end));
    }
    Duration::from_millis(busy.0 as u64)
}

/// Returns when the run began and ended, in milliseconds since the epoch.
fn start_and_end(record: &RunRecord) -> Option<(i64, i64)> {
    let start = record.measured.started_at?.as_millisecond();
    let duration = i64::try_from(record.measured.duration?.as_millis()).ok()?;
    Some((start, start + duration))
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
