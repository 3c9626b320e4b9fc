//! Finds a timeout at which Maelstrom, behind a user's script, has counted far other messages than simulated time.
//!
//! The engines count nearly the same messages, so the node has then probably run with another timeout. Latencies are
//! no such evidence, since they can differ between the engines.

use std::collections::HashMap;
use std::fmt;

use bench_runner::options::engine::EngineKind;

use crate::analysis::{MetricDef, SweepRuns};
use crate::record::RunRecord;
use crate::spec::{Limits, RunSpec};

/// Maelstrom confirms nothing if its msgs/op differ from the simulated ones by more than this factor.
const MAX_RATIO: f64 = 2.0;

/// The medians of msgs/op that the two engines have measured for one configuration.
#[derive(Clone, Debug)]
pub(crate) struct Mismatch {
    /// A run of Maelstrom.
    pub example: RunRecord,
    under_maelstrom: f64,
    simulated: f64,
}

impl Mismatch {
    /// Compares the runs of Maelstrom in `sweep` with those of its search in simulated time.
    pub fn in_sweep(sweep: &SweepRuns) -> Option<Mismatch> {
        let mut attempts = sweep.simulated.as_deref()?.attempts();
        attempts.extend(sweep.attempts());
        // A short run has other messages per operation.
        attempts.retain(|attempt| attempt.length.is_none());
        Mismatch::among(
            attempts.iter().map(|attempt| attempt.record),
            sweep.own_limits(),
        )
    }

    /// Compares the whole runs of both engines among `records`.
    pub fn among<'a>(
        records: impl Iterator<Item = &'a RunRecord> + Clone,
        limits: &[Limits],
    ) -> Option<Mismatch> {
        // A busy machine makes a node resend, so a late run counts only if it could confirm its timeout.
        let counts = |record: &RunRecord| {
            !record.is_late() || limits.iter().any(|limits| limits.are_met_by(record))
        };
        let records = records.filter(|record| {
            record.is_ok() && record.run.batch_timeout.is_some() && counts(record)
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
            let medians = [EngineKind::Maelstrom, EngineKind::Simulated].map(|engine| {
                let runs = groups.get(&key(&record.run, engine))?;
                Some(MetricDef::MSGS_PER_OP.spread(runs.iter().copied())?.median)
            });
            if let [Some(under_maelstrom), Some(simulated)] = medians
                && are_far_apart(under_maelstrom, simulated)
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
    pub fn is_gone_in(&self, later: &RunRecord) -> bool {
        let messages = later.msgs_per_op().filter(|_| later.is_ok());
        messages.is_some_and(|messages| !are_far_apart(messages, self.simulated))
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "at {} ms, Maelstrom has measured {:.2} msgs/op, but simulated time {:.2}",
            self.example.batch_timeout_ms().unwrap_or(0),
            self.under_maelstrom,
            self.simulated
        )
    }
}

fn are_far_apart(first: f64, second: f64) -> bool {
    first.max(second) > MAX_RATIO * first.min(second)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::with_max;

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
        Mismatch::among(records.iter(), &Limits::CHALLENGES).map(|mismatch| mismatch.to_string())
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
