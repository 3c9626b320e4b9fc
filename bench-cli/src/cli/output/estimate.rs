//! Estimates the time that a sweep has left, from the runs that have ended.

use std::collections::VecDeque;
use std::time::Duration;

use bench_analysis::plan::Wave;
use bench_analysis::runs::{Length, Purpose};
use bench_data::record::RunRecord;

/// The number of runs that an estimate rests on. Their cost changes with the design and the timeout.
const RECENT: usize = 6;

/// The time left of a plan with several waves, of which some have short runs.
pub(super) struct Estimate {
    full: Length,
    /// The length of the runs of the current wave.
    of_wave: Length,
    runs_after: usize,
    /// Our own runner makes the runs with partitions, so they say nothing of how long Maelstrom takes.
    wave_has_partitions: bool,
    /// The lengths and the durations of the latest runs, and whether their time was simulated.
    recent: VecDeque<(Length, Duration, bool)>,
}

impl Estimate {
    pub fn new(full: Length) -> Estimate {
        Estimate {
            full,
            of_wave: full,
            runs_after: 0,
            wave_has_partitions: false,
            recent: VecDeque::new(),
        }
    }

    pub fn expect(&mut self, wave: Option<&Wave>, runs_after: usize) {
        let first = wave.and_then(|wave| wave.runs().next());
        let short = first.filter(|(batch, _)| batch.is_short());
        self.of_wave = short.map_or(self.full, |(_, run)| Length::of(&run.settings));
        self.runs_after = runs_after;
        self.wave_has_partitions =
            first.is_some_and(|(batch, _)| batch.purpose == Purpose::Partitions);
    }

    pub fn runs_after(&self) -> usize {
        self.runs_after
    }

    pub fn wave_has_partitions(&self) -> bool {
        self.wave_has_partitions
    }

    pub fn count(&mut self, record: &RunRecord) {
        if self.wave_has_partitions {
            return;
        }
        let length = if self.of_wave == self.full {
            self.full
        } else {
            Length::of(record.settings())
        };
        let Some(duration) = record.duration() else {
            return;
        };
        self.recent
            .push_front((length, duration, record.is_simulated()));
        self.recent.truncate(RECENT);
    }

    /// Returns how long a run of `length` is expected to take, once any has ended.
    fn duration_of(&self, length: Length) -> Option<Duration> {
        let longest = self
            .recent
            .iter()
            .map(|(measured, ..)| measured.operations)
            .max()?;
        let mut durations = Vec::new();
        for &(measured, took, is_simulated) in self
            .recent
            .iter()
            .filter(|(measured, ..)| measured.operations == longest)
        {
            durations.push(if is_simulated {
                took.mul_f64(length.operations.div_duration_f64(measured.operations))
            } else {
                (took + length.operations + length.recovery)
                    .saturating_sub(measured.operations + measured.recovery)
            });
        }
        Some(durations.iter().sum::<Duration>() / durations.len() as u32)
    }

    /// Adds the later waves to the `unfinished` runs of this one. `each` is a guess for a run of this wave.
    pub fn time_left(
        &self,
        running: &[Duration],
        unfinished: usize,
        jobs: usize,
        each: Option<Duration>,
    ) -> Option<Duration> {
        let is_full = self.of_wave == self.full && !self.wave_has_partitions;
        let guess = if is_full { each } else { None };
        let each = self.duration_of(self.of_wave).or(guess)?;
        let later = self.duration_of(self.full).unwrap_or(each);
        Some(
            time_left(each, running, unfinished, jobs)
                + time_left(later, &[], self.runs_after, jobs),
        )
    }
}

/// Estimates the time until `unfinished` runs are done, if each takes `each` and `jobs` run in parallel.
///
/// `running` holds the elapsed times of the runs in progress. The other runs are assumed to start in batches
/// of `jobs`, and a smaller last batch takes as long as a full one.
pub(super) fn time_left(
    each: Duration,
    running: &[Duration],
    unfinished: usize,
    jobs: usize,
) -> Duration {
    let groups = unfinished
        .saturating_sub(running.len())
        .div_ceil(jobs.max(1));
    let of_running: Duration = running
        .iter()
        .map(|elapsed| each.saturating_sub(*elapsed))
        .sum();
    each.mul_f64(groups as f64) + of_running.div_f64(running.len().max(1) as f64)
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;
    use bench_evidence::options::engine::EngineKind;

    use super::*;

    #[test]
    fn the_last_launch_group_takes_as_long_as_a_full_one() {
        let seconds = Duration::from_secs;
        let left = |running: &[u64], unfinished, jobs| {
            let running: Vec<Duration> = running.iter().copied().map(seconds).collect();
            time_left(seconds(30), &running, unfinished, jobs).as_secs()
        };
        assert_eq!(
            [left(&[], 1, 8), left(&[], 9, 8), left(&[], 3, 1)],
            [30, 60, 90]
        );
        assert_eq!(
            [left(&[10, 20], 2, 8), left(&[40], 1, 8), left(&[], 0, 8)],
            [15, 0, 0]
        );
        assert_eq!(left(&[15, 15], 6, 3), 75);
    }

    #[test]
    fn a_short_run_gives_the_time_of_the_whole_plan() {
        let left = |engine, took| {
            let mut short_run = example(100, 1);
            let mut estimate = Estimate::new(Length::of(short_run.settings()));
            short_run.run.engine = engine;
            short_run.run.settings.time_limit = Duration::from_secs(4);
            short_run.measured.duration = Some(Duration::from_secs(took));
            estimate.of_wave = Length::of(short_run.settings());
            estimate.runs_after = 8;
            assert_eq!(estimate.time_left(&[], 1, 2, None), None);
            estimate.count(&short_run);
            estimate.time_left(&[], 0, 2, None).unwrap().as_secs()
        };
        assert_eq!(
            [
                left(EngineKind::Simulated, 2),
                left(EngineKind::Embedded, 15)
            ],
            [4 * 10, 4 * 31]
        );
    }
}
