//! What a busy machine has done to a run. The scheduler, verdicts, gates, `tune` and `confirm` all ask here.
//!
//! A busy machine delivers messages late, which inflates latencies. [`machine_effect`] says what that means for one run,
//! and [`evidence`] selects the runs of a configuration that still count. Lateness never excuses a failed run.
//!
//! A run is spoiled if 1 % of its messages were delayed by 100 ms, or by the network's latency if that is longer. It is also
//! spoiled if the delays kept the clients below three quarters of their operations, unless the node itself answered slowly.
//! Fewer operations raise msgs/op, so a run still counts against the node if its messages exceed the limit even when they
//! are divided by the full number of operations.

use bench_data::record::{Metric, RunRecord, max_operations};
use bench_data::spec::{Limits, RunSpec};
use bench_evidence::measure::lateness::MAX_HOPS;
use bench_evidence::options::durations::milliseconds;

use crate::SweepRuns;

/// A simulated pass does not stand if all runs of Maelstrom exceed a limit by this factor, however late they were.
const FAR_MISS: f64 = 2.0;

/// How the machine has affected what a run says about the node, within some limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MachineEffect {
    /// The run counts. If it was late, it meets the limits all the same, or misses them by more than lateness can add.
    None,
    /// The run misses a limit on latency, but by less than its lateness can add.
    MayExplainMiss,
    /// The machine was overloaded, so that the run's figures count neither for nor against the node.
    Spoiled,
    /// The run could not be made, or was killed before it had a result.
    NoResult,
}

/// Says how the machine has affected what `record` shows within `limits`.
pub(crate) fn machine_effect(limits: &Limits, record: &RunRecord) -> MachineEffect {
    // A run that was stopped for a storm of messages has no figures either, but that is the node's doing.
    if !record.is_result() && record.storm().is_none() {
        MachineEffect::NoResult
    } else if record.had_overloaded_machine() && !misses_on_any_machine(limits, record) {
        MachineEffect::Spoiled
    } else if may_explain_miss(limits, record) {
        MachineEffect::MayExplainMiss
    } else {
        MachineEffect::None
    }
}

/// Returns whether `record` misses the limits, but by so little that its lateness can be the cause.
pub fn may_explain_miss(limits: &Limits, record: &RunRecord) -> bool {
    limits.are_exceeded_by(record)
        && limits.bounds.iter().all(|&(metric, limit)| {
            lowest_if_punctual(metric, record).is_some_and(|lowest| lowest < limit)
        })
}

/// Returns whether `record` misses a limit by more than an overloaded machine can explain.
fn misses_on_any_machine(limits: &Limits, record: &RunRecord) -> bool {
    let is_too_slow = limits.bounds.iter().any(|&(metric, limit)| {
        metric.is_latency()
            && lowest_if_punctual(metric, record).is_some_and(|lowest| lowest >= limit)
    });
    let has_too_many_messages = lowest_msgs_per_op(record)
        .zip(limits.msgs_per_op())
        .is_some_and(|(lowest, limit)| lowest >= limit);

    is_too_slow || has_too_many_messages
}

/// Returns the lowest value that `metric` could have had if the run had not been late.
pub(crate) fn lowest_if_punctual(metric: Metric, record: &RunRecord) -> Option<f64> {
    let value = metric.of(record)?;
    let lateness_ms = match record.measured.timer_p99 {
        Some(p99) if metric.is_latency() && record.is_late() => milliseconds(p99),
        _ => return Some(value),
    };

    // Assume that every hop was late. A stable latency can end a hop before the value arrives.
    let hop_ms = milliseconds(record.settings().latency.mean) + lateness_ms;
    let hops = (value / hop_ms + 1.0).min(f64::from(MAX_HOPS));
    Some((value - hops * lateness_ms).max(0.0))
}

/// Returns the msgs/op of `record` if its clients had made all their operations, and no further message had been sent.
fn lowest_msgs_per_op(record: &RunRecord) -> Option<f64> {
    let share_of_operations = match record.metrics()?.operations {
        Some(made) => (made as f64 / max_operations(record.settings())).min(1.0),
        None => 1.0,
    };
    Some(share_of_operations * record.msgs_per_op()?)
}

/// Returns the runs of one configuration that count for its verdict. There may be none.
///
/// If lateness may explain every miss, all late runs are left out: keeping those that meet the limits would select
/// lucky ones.
pub fn evidence<'a>(
    limits: &Limits,
    runs: impl IntoIterator<Item = &'a RunRecord>,
) -> Vec<&'a RunRecord> {
    let mut runs: Vec<&RunRecord> = runs.into_iter().collect();
    runs.retain(|run| run.is_result() && machine_effect(limits, run) != MachineEffect::Spoiled);

    let mut misses = runs.clone();
    misses.retain(|run| !limits.are_met_by(run));
    if !misses.is_empty() && misses.iter().all(|run| may_explain_miss(limits, run)) {
        runs.retain(|run| !run.is_late());
    }
    runs
}

/// The runs of a sweep that say nothing about the node, because of the machine.
#[derive(Clone, Copy, Debug)]
pub struct Trouble<'a> {
    /// One of them. If it is ok, it was late.
    pub example: &'a RunRecord,
    pub affected: usize,
    /// The number of all runs on the same engine.
    pub total: usize,
}

impl<'a> Trouble<'a> {
    /// Finds the first run that the machine has affected, and counts those on its engine that have the same problem.
    pub(crate) fn find(sweep: &'a SweepRuns, limits: &Limits) -> Option<Trouble<'a>> {
        let mut runs: Vec<&RunRecord> = (sweep.attempts().iter())
            .filter(|attempt| attempt.retried.is_none())
            .map(|attempt| attempt.record)
            .collect();
        let example = *runs
            .iter()
            .find(|run| machine_effect(limits, run) != MachineEffect::None)?;

        runs.retain(|run| run.run.engine == example.run.engine);
        let affected = if example.is_ok() {
            runs.iter().filter(|run| run.is_late()).count()
        } else {
            runs.iter().filter(|run| !run.is_result()).count()
        };
        Some(Trouble {
            example,
            affected,
            total: runs.len(),
        })
    }
}

/// Returns the correct runs at the configuration of `proposed`, if each of them has missed a limit on latency by far.
pub(crate) fn far_too_slow<'a>(
    sweep: &'a SweepRuns,
    proposed: &RunSpec,
    limits: &Limits,
) -> Option<Vec<&'a RunRecord>> {
    let mut runs: Vec<&RunRecord> = sweep.grid().iter().chain(sweep.further()).collect();
    runs.retain(|record| record.is_ok() && record.run.configuration() == proposed.configuration());

    let are_all_far = runs.iter().all(|run| misses_latency_by_far(limits, run));
    (are_all_far && !runs.is_empty()).then_some(runs)
}

fn misses_latency_by_far(limits: &Limits, record: &RunRecord) -> bool {
    let loads = limits.loads(&[record]);
    loads
        .iter()
        .any(|(metric, load)| metric.is_latency() && *load >= FAR_MISS)
}

/// Returns whether one of the `late` runs shared its machine with another of `all` even when it was repeated. The
/// scheduler repeats every late run that did not run alone.
pub(crate) fn ran_in_parallel(late: &[&RunRecord], all: &[&RunRecord]) -> bool {
    let mut repeated = late.iter().filter(|run| run.measured.attempts > 1);
    repeated.any(|run| {
        all.iter()
            .any(|other| !run.is(other) && started_together(run, other))
    })
}

/// Returns whether both runs are known to have started on one host, less than half the duration of `run` apart.
fn started_together(run: &RunRecord, other: &RunRecord) -> bool {
    let (run, other) = (&run.measured, &other.measured);
    let (Some(start), Some(other_start), Some(duration)) =
        (run.started_at, other.started_at, run.duration)
    else {
        return false;
    };

    run.host == other.host && start.duration_since(other_start).unsigned_abs() < duration / 2
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::with_max;
    use bench_data::record::lateness::is_late;
    use bench_data::record::{Metric, Status};
    use bench_evidence::options::engine::EngineKind;

    use super::*;
    use crate::advice::{LimitVerdict, assess};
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
    fn verdict(records: &[RunRecord]) -> LimitVerdict {
        assess(&Series::group(records)[0], &Limits::of_3d())[0].verdict
    }

    #[test]
    fn what_maelstrom_measures_on_a_laptop_is_the_result() {
        for late in [3, 8, 18] {
            let records = runs(&[(601, late); 3]);
            assert_eq!(verdict(&records), LimitVerdict::Fail);
            assert!(!is_late(&records[0].run, Duration::from_millis(late)));
            assert_eq!(Warning::lateness(&Series::group(&records)), []);
        }
    }

    #[test]
    fn lateness_puts_in_doubt_only_a_miss_that_it_can_explain() {
        assert_eq!(verdict(&runs(&[(650, 40); 3])), LimitVerdict::Unclear);
        assert_eq!(verdict(&runs(&[(950, 40); 3])), LimitVerdict::Fail);
        assert_eq!(
            verdict(&runs(&[(650, 40), (950, 40), (650, 40)])),
            LimitVerdict::Fail
        );
        assert_eq!(verdict(&runs(&[(400, 40); 3])), LimitVerdict::Pass);
        assert_eq!(
            verdict(&runs(&[(400, 1), (400, 1), (650, 40)])),
            LimitVerdict::Pass
        );
        assert_eq!(
            verdict(&runs(&[(400, 1), (400, 1), (950, 40)])),
            LimitVerdict::Unclear
        );
        assert_eq!(
            verdict(&runs(&[(590, 40), (590, 40), (610, 40)])),
            LimitVerdict::Unclear
        );
        let chatty = |run: RunRecord| run.with(|run| run.metrics_mut().msgs_per_op = Some(30.1));
        assert_eq!(
            verdict(&Vec::from_iter(
                runs(&[(650, 40); 3]).into_iter().map(chatty)
            )),
            LimitVerdict::Fail
        );
    }

    #[test]
    fn a_run_on_an_overloaded_machine_misses_only_by_more_than_its_lateness() {
        assert_eq!(verdict(&runs(&[(400, 125); 3])), LimitVerdict::Unclear);
        assert_eq!(verdict(&runs(&[(1200, 125); 3])), LimitVerdict::Unclear);
        assert_eq!(verdict(&runs(&[(9000, 125); 3])), LimitVerdict::Fail);
        assert_eq!(
            verdict(&runs(&[(400, 1), (400, 1), (1200, 125)])),
            LimitVerdict::Pass
        );

        for (late, msgs_per_op, expected) in [
            (40, 33.0, LimitVerdict::Unclear),
            (40, 900.0, LimitVerdict::Fail),
            (1, 33.0, LimitVerdict::Fail),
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
                assert_eq!(verdict(&records), LimitVerdict::Fail);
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
