//! Which runs are late, and what their lateness can excuse. The scheduler, verdicts, gates, `tune` and `confirm` all
//! ask here.
//!
//! A busy machine delivers messages late, which inflates latencies. That puts in doubt only a latency that is too high
//! by less than the lateness can add. A run on an *overloaded* machine has lost so many operations, or was so late, that
//! its figures do not count for the node, and count against it only beyond that margin. Nothing excuses a failed run.

use std::time::Duration;

use bench_runner::options::durations::milliseconds;
use bench_runner::options::engine::EngineKind;
use bench_runner::runner::lateness::{self, MAX_HOPS};

use super::SweepRuns;
use crate::record::Metric;
use crate::record::{RunRecord, max_operations, min_operations};
use crate::spec::{Limits, RunSpec};

/// The lateness (p99) up to which Maelstrom's measurement is the result. Sixteen published runs from three users'
/// machines have up to 18 ms.
const MAX_USUAL_FOR_MAELSTROM: Duration = Duration::from_millis(20);

/// The lateness (p99) at which a machine is overloaded, unless the network is slower. It doubles a hop of the challenges.
const MIN_OVERLOAD: Duration = Duration::from_millis(100);

/// The share of its operations that a late run must make. Published runs from Macs have 83 % or more.
const MIN_SHARE_OF_OPERATIONS: f64 = 0.75;

/// A simulated pass does not stand if all runs of Maelstrom exceed a limit by this factor, however late they were.
const FAR_MISS: f64 = 2.0;

/// The runs of a sweep that say nothing about the node, because of the machine.
#[derive(Clone, Copy, Debug)]
pub struct Trouble<'a> {
    /// One of them. If it is ok, it was late.
    pub example: &'a RunRecord,
    pub affected: usize,
    /// The number of all runs on the same engine.
    pub total: usize,
}

impl SweepRuns {
    /// Returns the correct runs at the configuration of `proposed`, if each of them has missed a limit on latency by far.
    pub(crate) fn far_too_slow(
        &self,
        proposed: &RunSpec,
        limits: &Limits,
    ) -> Option<Vec<&RunRecord>> {
        let mut runs: Vec<&RunRecord> = self.grid().iter().chain(self.further()).collect();
        runs.retain(|record| {
            record.is_ok() && record.run.configuration() == proposed.configuration()
        });
        let are_far = runs.iter().all(|record| {
            limits
                .loads(&[record])
                .iter()
                .any(|(metric, load)| metric.is_latency() && *load >= FAR_MISS)
        });
        (are_far && !runs.is_empty()).then_some(runs)
    }

    pub fn trouble(&self, limits: &Limits) -> Option<Trouble<'_>> {
        let attempts = self.attempts();
        let last = attempts
            .iter()
            .filter(|attempt| attempt.retried.is_none())
            .map(|attempt| attempt.record);
        let example = last.clone().find(|record| limits.is_void(record))?;

        let of_engine = last.filter(|record| record.run.engine == example.run.engine);
        let affected = of_engine.clone().filter(|record| {
            if example.is_ok() {
                record.is_late()
            } else {
                !record.is_result()
            }
        });
        Some(Trouble {
            example,
            affected: affected.count(),
            total: of_engine.count(),
        })
    }
}

fn is_usual(run: &RunSpec, p99: Duration) -> bool {
    run.engine == EngineKind::Maelstrom && p99 <= MAX_USUAL_FOR_MAELSTROM
}

/// Returns whether `run` is late, if 1 % of its messages were delayed by `p99` or more.
pub(crate) fn is_late(run: &RunSpec, p99: Duration) -> bool {
    lateness::is_late(p99, run.settings.latency.mean) && !is_usual(run, p99)
}

impl RunRecord {
    /// Returns whether a busy machine inflated the run's latencies. Older files also mark Maelstrom's usual lateness.
    pub fn is_late(&self) -> bool {
        self.measured.late == Some(true)
            && !self
                .measured
                .timer_p99
                .is_some_and(|p99| is_usual(&self.run, p99))
    }

    /// Returns whether resuming repeats this late run. A node that makes its own runs a little late must not be repeated for ever.
    pub(crate) fn awaits_idle_machine(&self) -> bool {
        const MAX_ATTEMPTS: u32 = 3;
        self.was_overloaded()
            || self.is_ok() && self.is_late() && self.measured.attempts < MAX_ATTEMPTS
    }

    /// Returns whether the run was correct, but so late that its latencies and its number of operations mean nothing.
    pub fn was_overloaded(&self) -> bool {
        let (Some(p99), Some(metrics)) = (self.measured.timer_p99, self.metrics()) else {
            return false;
        };
        if !self.is_ok() || !self.is_late() || p99 <= MAX_USUAL_FOR_MAELSTROM {
            return false;
        }

        let too_few = MIN_SHARE_OF_OPERATIONS * min_operations(self.settings());
        p99 >= MIN_OVERLOAD.max(self.settings().latency.mean)
            || metrics
                .operations
                .is_some_and(|operations| (operations as f64) < too_few)
    }
}

/// Returns the lowest value that `metric` could have had if the run had not been late.
pub(crate) fn lowest_if_punctual(metric: Metric, record: &RunRecord) -> Option<f64> {
    let value = metric.of(record)?;
    let Some(p99) = record
        .measured
        .timer_p99
        .filter(|_| metric.is_latency() && record.is_late())
    else {
        return Some(value);
    };
    let (late, latency) = (
        milliseconds(p99),
        milliseconds(record.settings().latency.mean),
    );
    // Assume that every hop was late. A stable latency can end a hop before the value arrives.
    let hops = (value / (latency + late) + 1.0).min(f64::from(MAX_HOPS));
    Some((value - hops * late).max(0.0))
}

impl Limits {
    /// Returns whether `record` misses the limits, but by so little that its lateness can be the cause.
    pub fn excuse(&self, record: &RunRecord) -> bool {
        let could_be_met = |(metric, limit): (Metric, f64)| {
            lowest_if_punctual(metric, record).is_some_and(|low| low < limit)
        };
        self.are_exceeded_by(record) && self.bounds.iter().copied().all(could_be_met)
    }

    /// Returns whether the machine has kept `record` from deciding anything within these limits.
    pub(crate) fn is_void(&self, record: &RunRecord) -> bool {
        let has_no_result = !record.is_result() && record.storm().is_none();
        has_no_result || self.ignores(record) || record.is_late() && self.excuse(record)
    }

    /// Returns whether `record` was overloaded, unless it misses a limit by more than that can explain.
    pub(crate) fn ignores(&self, record: &RunRecord) -> bool {
        if !record.was_overloaded() {
            return false;
        }
        let mut latencies = self
            .bounds
            .iter()
            .copied()
            .filter(|(metric, _)| metric.is_latency());
        if latencies.any(|(metric, limit)| {
            lowest_if_punctual(metric, record).is_some_and(|lowest| lowest >= limit)
        }) {
            return false;
        }

        let operations = record.metrics().and_then(|metrics| metrics.operations);
        let share = operations.map_or(1.0, |operations| {
            (operations as f64 / max_operations(record.settings())).min(1.0)
        });
        let messages = record.msgs_per_op().zip(self.msgs_per_op());
        messages.is_none_or(|(sent, limit)| share * sent < limit)
    }

    /// Returns the runs of one configuration that count for its verdict. There may be none.
    ///
    /// If lateness excuses every miss, all late runs are left out: keeping those that meet the limits would select
    /// lucky ones. Runs that say nothing about the node never count.
    pub fn evidence<'a>(
        &self,
        runs: impl IntoIterator<Item = &'a RunRecord>,
    ) -> Vec<&'a RunRecord> {
        let mut runs: Vec<&RunRecord> = runs
            .into_iter()
            .filter(|run| run.is_result() && !self.ignores(run))
            .collect();
        let is_excused = runs.iter().any(|run| self.excuse(run))
            && runs
                .iter()
                .all(|run| self.excuse(run) || self.are_met_by(run));
        runs.retain(|run| !(is_excused && run.is_late()));
        runs
    }
}

/// Returns whether one of the `late` runs shared its machine with another of `all` even when it was repeated. The
/// scheduler repeats every late run that did not run alone.
pub(super) fn ran_in_parallel(late: &[&RunRecord], all: &[&RunRecord]) -> bool {
    let overlaps = |run: &RunRecord, other: &RunRecord| {
        let apart = run
            .measured
            .started_at?
            .duration_since(other.measured.started_at?)
            .unsigned_abs();
        Some(run.measured.host == other.measured.host && apart < run.measured.duration? / 2)
    };
    let is_shared = |run: &RunRecord| {
        all.iter()
            .any(|other| !std::ptr::eq(run, *other) && overlaps(run, other) == Some(true))
    };
    late.iter()
        .any(|run| run.measured.attempts > 1 && is_shared(run))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::advice::{Verdict, assess};
    use crate::analysis::{Series, Warning};
    use crate::examples::with_max;
    use crate::record::Metric;
    use crate::record::Status;

    /// Returns runs under Maelstrom, each with its max latency and its lateness in ms. They are marked as late from
    /// 2.7 ms on, as in older files.
    fn runs(figures: &[(u64, u64)]) -> Vec<RunRecord> {
        let run = |(repetition, &(max, late))| {
            with_max(200, repetition, max).with(|record| {
                record.run.engine = EngineKind::Maelstrom;
                record.measured.timer_p99 = Some(Duration::from_millis(late));
                record.measured.late = Some(late > 2);
            })
        };
        (1..).zip(figures).map(run).collect()
    }

    /// Judges by the limits of 3d, among them a max latency of 600 ms.
    fn verdict(records: &[RunRecord]) -> Verdict {
        assess(&Series::group(records)[0], &Limits::of_3d())[0].verdict
    }

    #[test]
    fn what_maelstrom_measures_on_a_laptop_is_the_result() {
        for late in [3, 8, 18] {
            let records = runs(&[(601, late); 3]);
            assert_eq!(verdict(&records), Verdict::Fail);
            assert!(!is_late(&records[0].run, Duration::from_millis(late)));
            assert_eq!(Warning::lateness(&Series::group(&records)), []);
        }
    }

    #[test]
    fn lateness_puts_in_doubt_only_a_miss_that_it_can_explain() {
        assert_eq!(verdict(&runs(&[(650, 40); 3])), Verdict::Unclear);
        assert_eq!(verdict(&runs(&[(950, 40); 3])), Verdict::Fail);
        assert_eq!(
            verdict(&runs(&[(650, 40), (950, 40), (650, 40)])),
            Verdict::Fail
        );
        assert_eq!(verdict(&runs(&[(400, 40); 3])), Verdict::Pass);
        assert_eq!(
            verdict(&runs(&[(400, 1), (400, 1), (650, 40)])),
            Verdict::Pass
        );
        assert_eq!(
            verdict(&runs(&[(400, 1), (400, 1), (950, 40)])),
            Verdict::Unclear
        );
        assert_eq!(
            verdict(&runs(&[(590, 40), (590, 40), (610, 40)])),
            Verdict::Unclear
        );
        let chatty = |run: RunRecord| run.with(|run| run.metrics_mut().msgs_per_op = Some(30.1));
        assert_eq!(
            verdict(&Vec::from_iter(
                runs(&[(650, 40); 3]).into_iter().map(chatty)
            )),
            Verdict::Fail
        );
    }

    #[test]
    fn a_run_on_an_overloaded_machine_misses_only_by_more_than_its_lateness() {
        assert_eq!(verdict(&runs(&[(400, 125); 3])), Verdict::Unclear);
        assert_eq!(verdict(&runs(&[(1200, 125); 3])), Verdict::Unclear);
        assert_eq!(verdict(&runs(&[(9000, 125); 3])), Verdict::Fail);
        assert_eq!(
            verdict(&runs(&[(400, 1), (400, 1), (1200, 125)])),
            Verdict::Pass
        );

        for (late, msgs_per_op, expected) in [
            (40, 33.0, Verdict::Unclear),
            (40, 900.0, Verdict::Fail),
            (1, 33.0, Verdict::Fail),
        ] {
            let mut records = runs(&[(400, late); 3]);
            for record in &mut records {
                record.metrics_mut().operations = Some(188);
                record.metrics_mut().msgs_per_op = Some(msgs_per_op);
            }
            assert_eq!(
                verdict(&records),
                expected,
                "{late} ms late, {msgs_per_op} msgs/op"
            );
        }
    }

    #[test]
    fn a_doubtful_configuration_keeps_its_figures() {
        let assessed = assess(&Series::group(&runs(&[(650, 40); 3]))[0], &Limits::of_3d());
        assert_eq!(assessed[0].predicted(Metric::Max).unwrap().mean, 650.0);
    }

    #[test]
    fn lateness_never_excuses_a_failed_run() {
        for status in [Status::LostValues, Status::Invalid, Status::Crashed] {
            for others in [(400, 1), (400, 900), (650, 900)] {
                let mut records = runs(&[others, others, others, (400, 900)]);
                records[3].measured.status = status;
                assert_eq!(verdict(&records), Verdict::Fail);
            }
        }
    }

    #[test]
    fn fewer_jobs_are_advised_only_for_runs_in_parallel() {
        let is_advised = |attempts, seconds_apart| {
            let mut records = runs(&[(400, 40); 2]);
            for (index, record) in (0_i64..).zip(&mut records) {
                record.measured.attempts = attempts;
                record.measured.started_at =
                    jiff::Timestamp::from_second(index * seconds_apart).ok();
            }
            Warning::lateness(&Series::group(&records))[0]
                .to_string()
                .contains("--jobs")
        };
        assert_eq!(
            [is_advised(2, 1), is_advised(2, 31), is_advised(1, 31)],
            [true, false, false]
        );
    }
}
