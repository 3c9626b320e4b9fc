//! Finds a timeout at which Maelstrom, behind a user's script, has counted far other messages than simulated time.
//!
//! The engines count nearly the same messages, so the node has then probably run with another timeout. Latencies are
//! no such evidence, since they can differ between the engines.

use std::collections::HashMap;
use std::fmt;

use bench_analysis::SweepRuns;
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Limits, RunSpec};
use bench_data::stats::median::Spread;
use bench_evidence::options::engine::EngineKind;

/// Maelstrom confirms nothing if its msgs/op differ from the simulated ones by more than this factor.
const MAX_RATIO: f64 = 2.0;

/// The medians of msgs/op that the two engines have measured for one configuration.
#[derive(Clone, Debug)]
pub(crate) struct Mismatch {
    /// A run of Maelstrom.
    pub(crate) example: RunRecord,
    under_maelstrom: Count,
    simulated: Count,
}

#[derive(Clone, Copy, Debug)]
struct Count {
    msgs_per_op: f64,
    /// `None` if the results do not say.
    operations: Option<f64>,
}

impl Count {
    fn median(runs: &[&RunRecord]) -> Option<Count> {
        let operations = (runs.iter()).filter_map(|run| run.metrics()?.operations);
        Some(Count {
            msgs_per_op: Metric::MsgsPerOp.spread(runs.iter().copied())?.median,
            operations: Spread::of(operations.map(|count| count as f64))
                .map(|spread| spread.median),
        })
    }

    /// A timer sends as many messages however few operations a slow machine makes, so only those beyond that count.
    fn is_far_from(self, simulated: Count) -> bool {
        let operations = self.operations.zip(simulated.operations);
        let share = operations.map_or(1.0, |(made, usual)| (made / usual).min(1.0));
        self.msgs_per_op * share > MAX_RATIO * simulated.msgs_per_op
            || self.msgs_per_op * MAX_RATIO < simulated.msgs_per_op
    }
}

impl Mismatch {
    /// Compares the runs of Maelstrom in `sweep` with those of its search in simulated time.
    pub(crate) fn in_sweep(sweep: &SweepRuns) -> Option<Mismatch> {
        let mut attempts = sweep.simulated()?.attempts();
        attempts.extend(sweep.attempts());
        // A short run has other messages per operation.
        attempts.retain(|attempt| attempt.length.is_none());
        Mismatch::among(
            attempts.iter().map(|attempt| attempt.record),
            sweep.own_limits(),
        )
    }

    /// Compares the whole runs of both engines among `records`.
    pub(crate) fn among<'a>(
        records: impl Iterator<Item = &'a RunRecord> + Clone,
        limits: &[Limits],
    ) -> Option<Mismatch> {
        let records = records.filter(|record| {
            record.is_ok()
                && record.run.batch_timeout.is_some()
                && has_reliable_count(record, limits)
        });

        let mut groups: HashMap<_, Vec<&RunRecord>> = HashMap::new();
        let key = |run: &RunSpec, engine| (run.configuration(), engine);
        for record in records.clone() {
            groups
                .entry(key(&record.run, record.run.engine))
                .or_default()
                .push(record);
        }

        for record in records.filter(|record| record.run.engine == EngineKind::Maelstrom) {
            let counts = [EngineKind::Maelstrom, EngineKind::Simulated]
                .map(|engine| Count::median(groups.get(&key(&record.run, engine))?));
            if let [Some(under_maelstrom), Some(simulated)] = counts
                && under_maelstrom.is_far_from(simulated)
            {
                return Some(Mismatch {
                    example: record.clone(),
                    under_maelstrom,
                    simulated,
                });
            }
        }
        None
    }

    /// Returns whether `later`, another run of Maelstrom with the same values, agrees with simulated time.
    pub(crate) fn is_gone_in(&self, later: &RunRecord) -> bool {
        later.is_ok()
            && Count::median(&[later]).is_some_and(|count| !count.is_far_from(self.simulated))
    }
}

/// Returns whether the messages of `record` can be compared. A busy machine makes a node resend, so a late run counts
/// only if it could confirm its timeout. An overloaded run cannot, and its few operations raise its msgs/op.
fn has_reliable_count(record: &RunRecord, limits: &[Limits]) -> bool {
    let meets_limits = limits.iter().any(|limits| limits.are_met_by(record));
    !record.is_late() || meets_limits && !record.had_overloaded_machine()
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "at {} ms, Maelstrom has measured {:.2} msgs/op, but simulated time {:.2}",
            self.example.batch_timeout_ms().unwrap_or(0),
            self.under_maelstrom.msgs_per_op,
            self.simulated.msgs_per_op
        )
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::with_max;

    use super::*;

    /// Compares a simulated run, with 1 msgs/op and a max of 500 ms at 200 ms, with one of Maelstrom.
    fn mismatch(timeout_ms: u64, messages: f64, max_ms: u64) -> Option<String> {
        let records = [
            (EngineKind::Simulated, 200, 1.0, 500),
            (EngineKind::Maelstrom, timeout_ms, messages, max_ms),
        ]
        .map(|(engine, timeout_ms, messages, max_ms)| {
            with_max(timeout_ms, 1, max_ms).with(|record| {
                record.run.engine = engine;
                record.metrics_mut().msgs_per_op = Some(messages);
            })
        });
        Mismatch::among(records.iter(), Limits::challenges()).map(|mismatch| mismatch.to_string())
    }

    #[test]
    fn a_run_that_a_busy_machine_has_spoiled_accuses_no_script() {
        let mismatch_after = |lateness_ms| {
            let simulated = with_max(200, 1, 500).with(|record| {
                record.run.engine = EngineKind::Simulated;
                record.metrics_mut().msgs_per_op = Some(1.0);
            });
            let late = simulated.clone().with(|record| {
                record.run.engine = EngineKind::Maelstrom;
                record.measured.late = Some(true);
                record.measured.timer_p99 = Some(Duration::from_millis(lateness_ms));
                record.metrics_mut().msgs_per_op = Some(3.0);
            });
            Mismatch::among([simulated, late].iter(), Limits::challenges()).is_some()
        };
        assert!(mismatch_after(30));
        assert!(!mismatch_after(150));
    }

    #[test]
    fn few_operations_explain_more_messages_for_each_but_no_more_in_all() {
        let count = |msgs_per_op, operations| Count {
            msgs_per_op,
            operations: Some(operations),
        };
        assert!(!count(3.0, 100.0).is_far_from(count(1.0, 300.0)));
        assert!(count(7.0, 100.0).is_far_from(count(1.0, 300.0)));
        assert!(!count(1.0, 100.0).is_far_from(count(1.0, 300.0)));
    }

    #[test]
    fn only_messages_that_differ_more_than_twofold_at_one_timeout_are_a_mismatch() {
        assert_eq!(
            mismatch(200, 2.1, 500).unwrap(),
            "at 200 ms, Maelstrom has measured 2.10 msgs/op, but simulated time 1.00"
        );
        assert!(mismatch(200, 0.4, 500).is_some());

        assert_eq!(mismatch(200, 2.0, 500), None);
        assert_eq!(mismatch(200, 1.0, 5000), None);
        assert_eq!(mismatch(900, 0.2, 500), None);
    }
}
