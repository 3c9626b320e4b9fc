//! Whether a configuration serves its clients as well as the code as it is written.
//!
//! An operation that a node refuses, or that a waiting client never starts, costs neither messages nor stable latency.
//! No limit notices it, and it would pass for a saving.
//!
//! The share of failed operations may rise by at most 5 percentage points, and clients that wait may make at most 10 % fewer
//! operations, or more in runs that are too short to tell. If only other timeouts meet the limits, the result is undecided.

use bench_data::record::{RunRecord, deviation_of_operations};
use bench_data::spec::RunSpec;
use bench_data::stats::median::Spread;
use bench_evidence::judge::has_healthy_network;
use bench_evidence::options::value::ParameterValue;

use crate::SweepRuns;

/// How much the share of failed operations may rise. The refusals of a node that is starting vary by less.
pub(crate) const MAX_RISE_OF_FAILURES: f64 = 0.05;

/// The share by which the number of operations may fall. Maelstrom's generator alone varies by up to a tenth.
const MAX_DROP_OF_OPERATIONS: f64 = 0.1;

/// What clients get from a node, as the medians of its runs.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ServiceLevel {
    pub operations: f64,
    pub failed_share: f64,
}

impl ServiceLevel {
    /// Returns `None` unless one of `runs` is correct and on time, and has counted its operations.
    fn from_runs<'a>(runs: impl IntoIterator<Item = &'a RunRecord>) -> Option<ServiceLevel> {
        let mut operations = Vec::new();
        let mut failed_shares = Vec::new();
        for run in runs.into_iter().filter(|run| run.is_ok() && !run.is_late()) {
            let count = run.metrics().and_then(|metrics| metrics.operations);
            operations.extend(count.map(|count| count as f64));
            failed_shares.extend(run.failed_share());
        }

        Some(ServiceLevel {
            operations: Spread::of(operations)?.median,
            failed_share: Spread::of(failed_shares)?.median,
        })
    }
}

/// The service of a configuration, beside that of the code as it is written.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ServiceChange {
    pub before: ServiceLevel,
    pub after: ServiceLevel,
}

impl ServiceChange {
    /// Returns whether clients are served clearly less, because they are refused or have to wait.
    pub(crate) fn is_clearly_worse(&self) -> bool {
        self.load() > 1.0
    }

    /// Returns whether clearly more operations fail.
    pub fn refuses_more(&self) -> bool {
        self.load_of_failures() > 1.0
    }

    /// Returns the loss of service as a multiple of what is tolerated.
    fn load(&self) -> f64 {
        self.load_of_failures().max(self.load_of_waiting())
    }

    fn load_of_failures(&self) -> f64 {
        (self.after.failed_share - self.before.failed_share) / MAX_RISE_OF_FAILURES
    }

    fn load_of_waiting(&self) -> f64 {
        let before = self.before.operations.max(1.0);
        // The variances of the two counts add up.
        let noise = 4.0 * deviation_of_operations(2.0 * before);
        (before - self.after.operations) / noise.max(MAX_DROP_OF_OPERATIONS * before)
    }

    /// Returns the timeout between `source_timeout_ms` and `tried_ms` up to which the loss is expected to be tolerable.
    pub(crate) fn tolerable_ms(&self, source_timeout_ms: f64, tried_ms: f64) -> f64 {
        /// The rest is for the error of the interpolation.
        const AIMED_LOAD: f64 = 0.6;
        source_timeout_ms + (tried_ms - source_timeout_ms) * AIMED_LOAD / self.load()
    }
}

/// The runs of the code as it is written, with which other configurations are compared.
#[derive(Clone, Debug, Default)]
pub(crate) struct Baseline {
    source_values: Vec<(String, ParameterValue)>,
    runs: Vec<RunRecord>,
}

impl Baseline {
    pub(crate) fn new(sweep: &SweepRuns) -> Baseline {
        let mut runs = sweep.as_written();
        // Faults decide how many operations succeed, and a forecast changes no code.
        runs.retain(|record| has_healthy_network(record.settings()) && !record.run.has_batcher());
        Baseline {
            source_values: sweep.notes().source_values.clone(),
            runs: runs.into_iter().cloned().collect(),
        }
    }

    /// Compares the whole `runs` of one configuration. Returns `None` for the code as it is written, or if runs are lacking.
    pub(crate) fn compare(&self, runs: &[&RunRecord]) -> Option<ServiceChange> {
        let tried = &runs.first()?.run;
        if self.runs.is_empty() || tried.has_values(&self.source_values) || tried.has_batcher() {
            return None;
        }

        Some(ServiceChange {
            before: ServiceLevel::from_runs(self.counterparts(tried))?,
            after: ServiceLevel::from_runs(runs.iter().copied())?,
        })
    }

    /// Lists the runs under the conditions of `tried`. Prefers those that differ from it only in their timeout.
    fn counterparts(&self, tried: &RunSpec) -> Vec<&RunRecord> {
        let mut runs: Vec<&RunRecord> = self.runs.iter().collect();
        runs.retain(|record| {
            record.run.engine == tried.engine && record.run.settings == tried.settings
        });
        if runs
            .iter()
            .any(|record| record.run.differs_only_in_timeout(tried))
        {
            runs.retain(|record| record.run.differs_only_in_timeout(tried));
        }
        runs
    }
}
