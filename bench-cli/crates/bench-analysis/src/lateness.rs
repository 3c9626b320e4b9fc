//! What the lateness of a run can excuse. The scheduler, verdicts, gates, `tune` and `confirm` all
//! ask here.
//!
//! A busy machine delivers messages late, which inflates latencies. That puts in doubt only a latency that is too high
//! by less than the lateness can add. A run on an *overloaded* machine has lost so many operations, or was so late, that
//! its figures do not count for the node, and count against it only beyond that margin. Nothing excuses a failed run.

use bench_data::record::{Metric, RunRecord, max_operations};
use bench_data::spec::{Limits, RunSpec};
use bench_runner::options::durations::milliseconds;
use bench_runner::runner::lateness::MAX_HOPS;

use crate::SweepRuns;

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

    pub(crate) fn trouble(&self, limits: &Limits) -> Option<Trouble<'_>> {
        let attempts = self.attempts();
        let last = attempts
            .iter()
            .filter(|attempt| attempt.retried.is_none())
            .map(|attempt| attempt.record);
        let example = last.clone().find(|record| is_void(limits, record))?;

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

/// Returns whether `record` misses the limits, but by so little that its lateness can be the cause.
pub fn is_excused(limits: &Limits, record: &RunRecord) -> bool {
    let could_be_met = |(metric, limit): (Metric, f64)| {
        lowest_if_punctual(metric, record).is_some_and(|low| low < limit)
    };
    limits.are_exceeded_by(record) && limits.bounds.iter().copied().all(could_be_met)
}

/// Returns whether the machine has kept `record` from deciding anything within these limits.
pub(crate) fn is_void(limits: &Limits, record: &RunRecord) -> bool {
    let has_no_result = !record.is_result() && record.storm().is_none();
    has_no_result || is_ignored(limits, record) || record.is_late() && is_excused(limits, record)
}

/// Returns whether `record` was overloaded, unless it misses a limit by more than that can explain.
pub(crate) fn is_ignored(limits: &Limits, record: &RunRecord) -> bool {
    if !record.was_overloaded() {
        return false;
    }
    let mut latencies = limits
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
    let messages = record.msgs_per_op().zip(limits.msgs_per_op());
    messages.is_none_or(|(sent, limit)| share * sent < limit)
}

/// Returns the runs of one configuration that count for its verdict. There may be none.
///
/// If lateness excuses every miss, all late runs are left out: keeping those that meet the limits would select
/// lucky ones. Runs that say nothing about the node never count.
pub fn evidence<'a>(
    limits: &Limits,
    runs: impl IntoIterator<Item = &'a RunRecord>,
) -> Vec<&'a RunRecord> {
    let mut runs: Vec<&RunRecord> = runs
        .into_iter()
        .filter(|run| run.is_result() && !is_ignored(limits, run))
        .collect();
    let are_excused = runs.iter().any(|run| is_excused(limits, run))
        && runs
            .iter()
            .all(|run| is_excused(limits, run) || limits.are_met_by(run));
    runs.retain(|run| !(are_excused && run.is_late()));
    runs
}

/// Returns whether one of the `late` runs shared its machine with another of `all` even when it was repeated. The
/// scheduler repeats every late run that did not run alone.
pub(crate) fn ran_in_parallel(late: &[&RunRecord], all: &[&RunRecord]) -> bool {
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
    use std::time::Duration;

    use bench_data::examples::with_max;
    use bench_data::record::lateness::is_late;
    use bench_data::record::{Metric, Status};
    use bench_runner::options::engine::EngineKind;

    use super::*;
    use crate::advice::{Verdict, assess};
    use crate::{Series, Warning};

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
